/** Names that readers cannot load, and the types of plain JSON. */
import { expect, test } from "bun:test";
import { parseJsonValue } from "../../values/json-input.ts";
import { structOf, typed, validated } from "../sink-support/testing/sink.ts";
import connector from "./connector.ts";
import { namedColumnsOf } from "./format/schema-rules.ts";
import { nameOfType } from "./format/types.ts";
import { type Lake, lakes, TOLERANT, UPSERT } from "./testing/lake.ts";
import { drain, Member } from "./testing/worker.ts";

const lakeWith = lakes();
const json = (...texts: string[]) => texts.map((text) => ({ value: parseJsonValue(text) }));
const partitionedBy = (terms: string) => ({ "iceberg.tables.default-partition-by": terms });
const declaring = (types: string) => ({ "odradek.iceberg.column-types": types });
const typesOf = async (lake: Lake) =>
  Object.fromEntries(
    namedColumnsOf((await lake.table()).schema).map(({ name, column }) => [name, nameOfType(column.type)]),
  );
const JUNE = 1_780_272_000_000_000n;

test.each([
  ['{"user":{"id":1}}', '{"user.id":2}', 'the full name "user.id"'],
  ['{"user.id":1}', '{"user":{"id":2}}', 'the full name "user.id"'],
  ['{"user":{"id":1}}', '{"User.ID":2}', "differ only in case"],
  ['{"l":[1]}', '{"l.element":2}', 'the full name "l.element"'],
  ['{"l":[{"x":1}]}', '{"l.X":2}', "differ only in case"],
  ['{"l":[{"x":1}]}', '{"l":[{"Element":2}]}', "differ only in case"],
  ['{"a":1}', '{"b\\ud800":2}', "half of a surrogate pair"],
  ['{"a":1}', '{"b":{"\\u0000":2}}', "NUL character"],
  ['{"a":1}', `{"${"b".repeat(1_001)}":2}`, "longer than 1000 characters"],
])("after %s, a record is rejected whose name readers could not load (%#)", async (first, second, reason) => {
  const lake = lakeWith(TOLERANT);
  const { write, seen } = await lake.start();
  await write(json(first, second));
  expect(seen.rejected).toEqual([{ offset: 1, message: expect.stringContaining(reason) }]);
  expect([(await lake.table()).metadata.schemas.length, (await lake.rows()).length]).toEqual([1, 1]);
});

test("a name that is only the short name of another column is allowed, as by Java", async () => {
  const lake = lakeWith();
  await (await lake.start()).write(json('{"l":[{"x":1,"element":2}]}', '{"l.x":3}'));
  expect(await lake.rows()).toHaveLength(2);
});

test("a first record that breaks a rule, or does not fit its own table, creates none", async () => {
  const lake = lakeWith({ ...TOLERANT, ...UPSERT, ...partitionedBy("day(at)") });
  const { write, seen } = await lake.start();
  const keyed = (key: string, value: string) => ({ key: parseJsonValue(key), value: parseJsonValue(value) });
  await write([
    keyed('{"id":1}', '{"a":{"b":1},"a.b":2}'),
    keyed('{"id":1}', '{"AT_day":1}'),
    keyed('{"id":1.5}', '{"at":"2026-06-01"}'),
    keyed('{"id":1}', '{"at":"yesterday"}'),
    keyed('{"id":1}', '{"at":true}'),
  ]);
  expect(seen.rejected.map(({ message }) => message)).toEqual([
    expect.stringContaining('the full name "a.b"'),
    expect.stringContaining("has the name of one of the table's partition fields"),
    "The key column id cannot be a double",
    expect.stringContaining("does not fit the column's type timestamptz"),
    expect.stringContaining("Cannot partition by day of the column at"),
  ]);
  expect(await lake.table()).toBeNull();
});

test("a new field cannot take the name of a partition field, nor a value break a manifest", async () => {
  const lake = lakeWith({ ...TOLERANT, ...UPSERT, ...partitionedBy("bucket(id, 2), truncate(n, 10), city") });
  const { write, seen } = await lake.start();
  const more = [{}, { id_bucket: 1 }, { n: -(2n ** 63n) }, { city: "x".repeat(4_097) }, { city: "x".repeat(4_096) }];
  await write(more.map((fields, id) => ({ key: { id }, value: { id, n: 1, city: "a", ...fields } })));
  expect(seen.rejected.map(({ message }) => message)).toEqual([
    'The field "id_bucket" has the name of one of the table\'s partition fields',
    expect.stringContaining("is below the range of long"),
    expect.stringContaining("is longer than the 4096"),
  ]);
  expect((await lake.rows()).map(({ id }) => id)).toEqual([0n, 4n]);
});

test("two partition fields cannot have one name in a manifest", async () => {
  const { write, seen } = await lakeWith(partitionedBy("a-b, a_x2Db")).start();
  expect(await write(json('{"a-b":1,"a_x2Db":1}'))).toMatchObject([{ offset: 0 }]);
  expect(seen.warning).toContain("Two partition fields would have the name");
});

test("a field with the name of one of Spark's metadata columns gets another", async () => {
  const lake = lakeWith({ ...UPSERT, ...partitionedBy("_partition") });
  const { write } = await lake.start();
  await write([{ key: { _pos: 1 }, value: { _file: "f", _partition: 2, in: { _file: "g" } } }]);
  await write([{ key: { _pos: 1 }, value: { _pos: 1, _file: "h", _partition: 2, _deleted: false } }]);
  expect(await lake.rows()).toEqual([{ _pos_: 1n, _file_: "h", _partition_: 2n, in: null, _deleted_: false }]);
});

test("a nested field named __proto__ is read back, as a merge must", async () => {
  const lake = lakeWith();
  await (await lake.start()).write(json('{"in":{"__proto__":"a","b":1}}'));
  expect(Object.values((await lake.rows())[0].in)).toEqual(["a", 1n]);
});

test("a timestamp column that the source alters to a date gets that day's midnight", async () => {
  const lake = lakeWith();
  const { write } = await lake.start();
  const at = (type: string, name: string) => structOf({ at: typed(type, `io.debezium.time.${name}`) });
  await write([{ valueSchema: at("int64", "MicroTimestamp"), value: { at: 1 } }]);
  await write([{ valueSchema: at("int32", "Date"), value: { at: 20_605 } }]);
  expect((await lake.rows()).map(({ at }) => at).sort()).toEqual([JUNE, 1n].sort());
});

test("a number that is written with a point makes a double, and negative zero is kept", async () => {
  const lake = lakeWith();
  const { write } = await lake.start();
  await write(json('{"id":0,"price":10.0,"count":1,"in":{"x":1e2,"y":[[1.0]],"z":1},"zero":-0.0}'));
  expect(await typesOf(lake)).toMatchObject({
    price: "double",
    count: "long",
    "in.x": "double",
    "in.y.element.element": "double",
    "in.z": "long",
  });
  const zeros = ["0.0", "-0.0", "0.0", "0.0", "-0.0", "0.0"];
  await write(json(...zeros.map((zero, at) => `{"id":${at + 1},"price":10.5,"zero":${zero}}`)));
  expect((await lake.rows()).map(({ zero }) => zero)).toEqual([-0, ...zeros.map(Number)]);
  expect((await lake.table()).metadata.schemas).toHaveLength(1);
});

test("a list of mixed values is text, and integers beyond a long are decimals", async () => {
  const lake = lakeWith();
  await (await lake.start()).write(json(`{"mixed":[1,"a",{"b":2}],"big":[1,${2n ** 64n}],"huge":${10n ** 38n}}`));
  expect(await lake.rows()).toEqual([{ mixed: ["1", "a", '{"b":2}'], big: [1n, 2n ** 64n], huge: `${10n ** 38n}` }]);
});

test("a long column becomes a double at its first fraction, also under another task's batch", async () => {
  const lake = lakeWith(UPSERT);
  const row = (id: number, price: number) => ({ key: { id }, value: { id, price, in: [{ price }] } });
  lake.produce([row(0, 10), row(2, 11), row(4, 12)], 0);
  lake.produce([], 1);
  const members = [await Member.join(lake, [0]), await Member.join(lake, [1])];
  await drain(lake, members);
  lake.produce([{ key: { id: 2 } }], 0);
  await drain(lake, members);
  lake.produce([row(1, 13)], 1);
  await members[1].read(1);
  lake.produce([row(6, 10.5)], 0);
  await members[0].read(0);
  await drain(lake, members);
  const prices = { 0: 10, 1: 13, 4: 12, 6: 10.5 };
  expect(await lake.rows()).toEqual(
    Object.entries(prices).map(([id, price]) => ({ id: BigInt(id), price, in: [{ price }] })),
  );
  expect(members.map(({ seen }) => seen.rewinds)).toEqual([0, 1]);
});

test("a column stays a long if a double would change a value, or if it was declared or is a partition's", async () => {
  const lake = lakeWith({ ...TOLERANT, ...declaring("declared long"), ...partitionedBy("part") });
  const { write, seen } = await lake.start();
  await write(json(`{"big":${2n ** 53n + 1n},"declared":1,"part":1,"userId":1}`));
  await write(json('{"declared":1.5}', '{"part":1.5}', '{"userId":1.5}', '{"big":1.5}', '{"big":2.5}'));
  const explained = seen.rejected.map(({ message }) => message.includes("an integer that a double cannot hold"));
  expect(explained).toEqual([false, false, false, true, true]);
  expect(Object.values(await typesOf(lake))).toEqual(["long", "long", "long", "long"]);
});

test.each([
  ["a.b", '{"id":1,"a.b":null}', '{"id":2,"a.b":"x"}', ["id", "a.b"]],
  ["in.a.b", '{"id":1,"in":{"a.b":null}}', '{"id":2,"in":{"a.b":"x"}}', ["id", "in"]],
])(
  "the partition's column %s has a dot in its name, if the first record has it as null",
  async (path, first, second, names) => {
    const lake = lakeWith({ ...declaring(`${path} string`), ...partitionedBy(path) });
    await (await lake.start()).write(json(first, second));
    expect((await lake.rows()).map(Object.keys)).toEqual([names, names]);
  },
);

test("a declaration, and its unit, apply to a field whose column has another name", async () => {
  const lake = lakeWith(
    declaring("_deleted timestamptz(seconds), _file.at timestamptz(micros), a timestamptz(seconds)"),
  );
  await (await lake.start()).write(json('{"_deleted":1780272000,"_file":{"at":1780272000000000},"a_":5}'));
  expect(await lake.rows()).toEqual([{ _deleted_: JUNE, _file_: { at: JUNE }, a_: 5n }]);
});

test.each(['"2026-06-01T12:00:00Z"', '"2026-06-01 12:00"', "1780315200000"])(
  "JSON with the time %s is partitioned by day",
  async (at) => {
    const lake = lakeWith(partitionedBy("region, day(at), bucket(id, 8)"));
    await (await lake.start()).write(json(`{"id":1,"region":"eu","at":${at}}`));
    expect(await lake.rows()).toEqual([{ id: 1n, region: "eu", at: JUNE + 43_200_000_000n }]);
    expect((await (await lake.table()).liveFiles())[0].partition.slice(0, 2)).toEqual(["eu", 20_605]);
  },
);

test("declared types are those of new columns, and a partition's column exists without a value", async () => {
  const types = "At: timestamptz(seconds), items.price DECIMAL(9,2), attrs map<string, bigint>, n int, meta.zone text";
  const lake = lakeWith({ ...declaring(`${types}, unused date`), ...partitionedBy("meta.zone, hour(meta.seen)") });
  const { write } = await lake.start();
  await write(json('{"id":1,"n":1,"at":1780272000}', '{"id":2,"n":2,"items":[{"price":1.5}],"attrs":{"a":1}}'));
  expect(await typesOf(lake)).toMatchObject({ n: "int", "meta.zone": "string", "meta.seen": "timestamptz" });
  const nulls = { at: null, meta: null, items: null, attrs: null };
  expect(await lake.rows()).toEqual([
    { ...nulls, id: 1n, n: 1, at: JUNE },
    { ...nulls, id: 2n, n: 2, items: [{ price: 150n }], attrs: [{ key: "a", value: 1n }] },
  ]);
  lake.raw["iceberg.table.db.t.column-types"] = "id string, n int, attrs map<string, long>";
  expect((await lake.start()).seen.logs).toEqual([
    "Table db.t keeps the type long of its column id, although string is declared for it",
  ]);
});

test.each([
  ...["at", "at datetime", "a int, A long", "p decimal(39, 0)", "p decimal(2, 3)", "d date(seconds)", "l list<>"].map(
    declaring,
  ),
  partitionedBy("bucket(id, 2), bucket(ID, 4)"),
])("%j is rejected", async (settings) => {
  await expect(validated(connector, lakeWith(settings).raw)).rejects.toThrow(Object.keys(settings)[0]);
});
