/** The large values that a key change leaves out, if the schema changes between its delete and its insert. */
import { expect, test } from "bun:test";
import { decimalFromText, decimalSchema } from "../../values/decimal.ts";
import { readingHeader } from "../sink-support/readings.ts";
import { structOf, typed } from "../sink-support/testing/sink.ts";
import { schemaUpdatesOf } from "./format/metadata.ts";
import { lakes, UPSERT } from "./testing/lake.ts";

const lakeWith = lakes();
const UNAVAILABLE = "__debezium_unavailable_value";
const keyHeader = (name, id) => ({ key: `__debezium.${name}`, schema: null, value: new Map([["id", id]]) });
const [TO_11, FROM_1] = [keyHeader("newkey", 11), keyHeader("oldkey", 1)];
const put = (id, fields, ...headers) => ({ key: { id }, value: fields && { id, ...fields }, headers });
const rowOf = async (lake, id) => (await lake.rows()).find((row) => Number(row.id) === id);

/** Moves the row with the key 1 to the key 11, and returns it. */
async function moved(first, between, insertion = put(11, { v: UNAVAILABLE }, FROM_1)) {
  const lake = lakeWith(UPSERT);
  const { write } = await lake.start();
  await write([first]);
  lake.produce([insertion], 1);
  await write([put(1, null, TO_11)]);
  await between(write, lake);
  await (await lake.start([1])).write();
  return await rowOf(lake, 11);
}

/** As another engine does. */
async function alter(lake, change) {
  const table = await lake.table();
  const fields = table.schema.fields.map((column) =>
    column.name === "v" ? { ...column, ...change(table.metadata["last-column-id"] + 1) } : column,
  );
  await table.commit(() => ({ updates: schemaUpdatesOf(table.metadata, { ...table.schema, fields }) }));
}

const WIDENINGS = [
  ["a list", [1, 2], [0.5]],
  ["a nested list", [[1], [2, null]], [[0.5]]],
  ["a field of a struct", { n: 1, text: "a" }, { n: 0.5, text: "b" }],
];

test.each(WIDENINGS)("a value is kept after %s got a wider type", async (_, whole, fraction) => {
  const row = await moved(put(1, { v: whole }), (write) => write([put(2, { v: fraction })]));
  expect(row.v).toEqual(whole);
});

test.each(WIDENINGS)("a value is kept after %s got a wider type and another name", async (_, whole, fraction) => {
  const between = async (write, lake) => {
    await write([put(2, { v: fraction })]);
    await alter(lake, () => ({ name: "w" }));
  };
  expect((await moved(put(1, { v: whole }), between, put(11, { w: UNAVAILABLE }, FROM_1))).w).toEqual(whole);
});

test.each(WIDENINGS)("a value is kept after %s got a wider type in a rebuild", async (_, whole, fraction) => {
  const lake = lakeWith(UPSERT);
  const [open, last] = ["open", "last"].map((phase) => readingHeader({ phase, id: 5, topic: "shop.t" }));
  const event = (op, id, fields, ...headers) => {
    return { key: { id }, value: { op, source: {}, before: null, after: fields && { id, ...fields } }, headers };
  };
  lake.produce([], 1);
  const { write } = await lake.start();
  await write([event("c", 9, { other: "old" })]);
  await write([event("r", 1, { v: whole }, open)]);
  lake.produce([event("c", 11, { v: UNAVAILABLE }, FROM_1, open)], 1);
  await write([event("d", 1, null, TO_11, open)]);
  await write([event("r", 2, { v: fraction }, open)]);
  await (await lake.start([1])).write();
  await write([event("r", 3, { v: null }, last)]);
  await write();
  expect((await rowOf(lake, 11)).v).toEqual(whole);
});

const withSchema = (record, schema) => ({ ...record, valueSchema: structOf({ id: typed("int64"), v: schema }) });

test("a value goes through each wider type in turn, and is kept if its column then gets another name", async () => {
  const between = async (write, lake) => {
    await write([withSchema(put(2, { v: decimalFromText("12.50", 2) }), decimalSchema(2))]);
    await write([withSchema(put(2, { v: "text" }), typed("string"))]);
    await alter(lake, () => ({ name: "w" }));
  };
  const row = await moved(withSchema(put(1, { v: 7 }), typed("int32")), between, put(11, { w: UNAVAILABLE }, FROM_1));
  expect(row.w).toBe("7.00");
});

test("an old value that the insert replaces need not fit the wider type", async () => {
  const lake = lakeWith(UPSERT);
  const { write } = await lake.start();
  await write([put(1, { v: "large", n: 2n ** 53n + 1n })]);
  lake.produce([put(11, { v: UNAVAILABLE, n: 5 }, FROM_1)], 1);
  await write([put(1, null, TO_11)]);
  await write([put(2, { n: 0.5 })]);
  await (await lake.start([1])).write();
  expect(await rowOf(lake, 11)).toMatchObject({ v: "large", n: 5 });
});

test("a column that another engine has dropped and added again stays empty", async () => {
  const between = async (write, lake) => {
    await write([put(2, { n: 0.5 })]);
    await alter(lake, (id) => ({ id, type: "string" }));
  };
  expect((await moved(put(1, { v: 7, n: 1 }), between)).v).toBeNull();
});

test("a field does not get its sibling's value if its id was a wider column's in a rebuild that was given up", async () => {
  const between = async (write, lake) => {
    const table = await lake.table();
    const left = { "odradek.column-replaces.4": "3 long" };
    await table.commit(() => ({ updates: [{ action: "set-properties", updates: left }] }));
    await write([put(2, { v: { b: 0.5 } })]);
    await write([put(2, { v: { a: 0.5 } })]);
  };
  expect((await moved(put(1, { v: { a: 7 } }), between)).v).toEqual({ a: 7, b: null });
});
