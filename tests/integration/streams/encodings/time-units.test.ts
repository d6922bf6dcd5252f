import { expect, test } from "bun:test";
import { RecordEncoder } from "../../../../src/common/schemas/codec/record-encoder.ts";
import { Serdes, StreamsBuilder } from "../../../../src/streams/index.ts";
import { MemoryCluster } from "./memory-cluster.ts";
import { memoryRegistry } from "./memory-registry.ts";

const inUnit = (unit) => {
  const fields = [{ name: "at", type: { type: "long", logicalType: `timestamp-${unit}` } }];
  return { schemaType: "AVRO", schema: JSON.stringify({ type: "record", name: "Timed", fields }) };
};

test("microseconds that the output's schema cannot hold are refused, also if the input has that schema too", async () => {
  const registry = memoryRegistry();
  using _ = { [Symbol.dispose]: registry.stop };
  const [micros] = ["micros", "millis"].map((unit) => registry.register("in-value", inUnit(unit)));
  const serdes = (options) => ({ valueSerde: Serdes.SchemaRegistry({ url: registry.url, ...options }) });
  const builder = new StreamsBuilder();
  builder.stream("in", serdes()).to("out", serdes(inUnit("millis")));
  const cluster = new MemoryCluster(1);
  await cluster.start(builder.build(), 0);
  const write = (at) =>
    cluster.produce("in", { timestamp: 1, key: null, value: new RecordEncoder(micros).encode({ at }) });
  await write(2_000);
  expect(cluster.log("out")[0].map(({ value }) => value.subarray(5).toHex())).toEqual(["04"]);
  await expect(write(2_001)).rejects.toThrow("does not fit timestamp-millis");
});
