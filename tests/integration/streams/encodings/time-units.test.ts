import { expect, test } from "bun:test";
import { RecordEncoder } from "../../../../src/common/schemas/codec/record-encoder.ts";
import { Serdes, StreamsBuilder } from "../../../../src/streams/index.ts";
import { MemoryCluster } from "./memory-cluster.ts";
import { memoryRegistry } from "./memory-registry.ts";

const record = (name, fields) => ({
  type: "record",
  name,
  fields: Object.entries(fields).map(([name, type]) => ({ name, type })),
});
const timed = (unit, name = "Timed") => record(name, { at: { type: "long", logicalType: `timestamp-${unit}` } });
const avro = (type) => ({ schemaType: "AVRO", schema: JSON.stringify(type) });

/** The payload that `change` makes of a value of the first input schema, in hexadecimal. */
async function written(inputs, output, value, change = (each) => each) {
  const registry = memoryRegistry();
  using _ = { [Symbol.dispose]: registry.stop };
  const [first] = inputs.map((type) => registry.register("in-value", avro(type)));
  const serdes = (options) => ({ valueSerde: Serdes.SchemaRegistry({ url: registry.url, ...options }) });
  const builder = new StreamsBuilder();
  builder
    .stream("in", serdes())
    .mapValues(change)
    .to("out", serdes(avro(output)));
  const cluster = new MemoryCluster(1);
  await cluster.start(builder.build(), 0);
  await cluster.produce("in", { timestamp: 1, key: null, value: new RecordEncoder(first).encode(value) });
  return cluster.log("out")[0][0].value.subarray(5).toHex();
}

test("microseconds that the output's schema cannot hold are refused, also if the input has that schema too", async () => {
  const inputs = [timed("micros"), timed("millis")];
  expect(await written(inputs, timed("millis"), { at: 2_000 })).toBe("04");
  await expect(written(inputs, timed("millis"), { at: 2_001 })).rejects.toThrow("does not fit timestamp-millis");
});

test("an old record gets the default of a later input version", async () => {
  const older = record("Order", { id: "int" });
  const later = { ...older, fields: [...older.fields, { name: "note", type: "string", default: "" }] };
  expect(await written([older, later], record("Order", { id: "int", note: "string" }), { id: 1 })).toBe("0200");
});

test.each(["Timed", "Other"])("a time in another unit is refused in a record that is taken out as %s", async (name) => {
  const takeOut = (unit) =>
    written(
      [record("Change", { after: timed("micros") })],
      timed(unit, name),
      { after: { at: 1 } },
      ({ after }) => after,
    );
  expect(await takeOut("micros")).toBe("02");
  for (const unit of ["millis", "nanos"]) await expect(takeOut(unit)).rejects.toThrow("in another unit");
});

test("a time in another unit is refused in a record that is put into another", async () => {
  const putIn = (unit) =>
    written([timed("micros")], record("Change", { after: ["null", timed(unit)] }), { at: 1 }, (after) => ({ after }));
  expect(await putIn("micros")).toBe("0202");
  await expect(putIn("millis")).rejects.toThrow("in another unit");
});

test("a copy keeps two records whose times have the same name and different units", async () => {
  const both = record("Both", { a: timed("micros", "A"), b: timed("nanos", "B") });
  expect(await written([both], both, { a: { at: 1 }, b: { at: 2 } }, (value) => ({ ...value }))).toBe("0204");
});
