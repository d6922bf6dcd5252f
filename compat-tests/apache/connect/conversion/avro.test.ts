/**
 * The Avro converter with the registry of a node in this process. Confluent's converter is not on Maven Central, so the
 * expected schemas are written out here.
 */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { prefixOf } from "../../../../src/common/schemas/codec/framing.ts";
import { RegistryClient } from "../../../../src/common/schemas/codec/registry-client.ts";
import { ConfigError, DataError, RetriableError } from "../../../../src/connect/api/errors.ts";
import { createEvents } from "../../../../src/connect/connectors/postgres-source/events/events.ts";
import { EVENT_SETTINGS } from "../../../../src/connect/connectors/postgres-source/events/settings.ts";
import { avroConverter } from "../../../../src/connect/converters/avro/converter.ts";
import { protobufConverter } from "../../../../src/connect/converters/protobuf/converter.ts";
import { parseSettings } from "../../../../src/connect/settings/parse-settings.ts";
import { startHttpCluster } from "../../../../tests/harness/http.ts";
import { until } from "../../../../tests/harness/wait.ts";
import { arrayOf, date, decimal, hex, mapOf, of, optional, structOf, timestamp } from "./case.ts";
import { canonical, neutralPair } from "./neutral.ts";
import { RandomValues } from "./random-values.ts";

let cluster: Awaited<ReturnType<typeof startHttpCluster>>;
let registry: RegistryClient;
beforeAll(async () => {
  cluster = await startHttpCluster(1);
  registry = new RegistryClient({ url: cluster.nodes[0].httpUrl });
  // The first change creates the topic of the schemas, and can time out on a busy machine.
  await until(() => register("ready-value", "boolean").catch(() => false));
}, 120_000);
afterAll(() => cluster.stop());

function converterOf(settings = {}, role: "key" | "value" = "value") {
  const raw = { "schema.registry.url": cluster.nodes[0].httpUrl, ...settings };
  const converter = avroConverter.create(parseSettings(avroConverter.settings, raw), role, raw);
  return {
    converter,
    write: async (topic, schema, value) => converter.fromConnectData(topic, schema, value),
    read: async (bytes) => converter.toConnectData("any", bytes),
  };
}

const register = (subject, schema) =>
  registry.register(subject, { schemaType: "AVRO", schema: JSON.stringify(schema) });
const latestText = async (subject) => (await registry.version(subject, "latest"))!.schema;
const payloadOf = (bytes) => Buffer.from(bytes).toString("hex", 5);
const framed = (id, digits) => Buffer.concat([prefixOf(id, null), hex(digits)]);
const record = (name, fields) => ({ type: "record", name, fields });
const [string, int32] = [of("string"), of("int32")];

async function failureOf(promise: Promise<unknown>): Promise<string> {
  return await promise.then(
    () => "no error",
    (error) => `${error.name}: ${error.message}`,
  );
}

test("a schema has Confluent's form, and its value Avro's encoding", async () => {
  const schema = structOf(
    {
      small: of("int8"),
      note: optional(string),
      count: optional(of("int64", { defaultValue: 7, doc: "How many" })),
      price: decimal(2),
      day: date,
      at: optional(timestamp),
      tags: mapOf(string, of("boolean")),
      byId: mapOf(int32, string),
      inner: optional(structOf({ x: arrayOf(of("float32")) })),
    },
    { name: "shop.Order", version: 3, parameters: { owner: "sales" } },
  );
  const value = {
    ...{ small: -1, note: "é", count: null, price: hex("04d2"), day: 1, at: null },
    ...{ tags: new Map([["a", true]]), byId: new Map([[2, "b"]]), inner: { x: [0.5] } },
  };
  const { write, read } = converterOf();
  const bytes = await write("orders", schema, value);
  const connect = "org.apache.kafka.connect.data";
  const namespace = "io.confluent.connect.avro";
  const price = { type: "bytes", scale: 2, precision: 64, "connect.version": 1, "connect.parameters": { scale: "2" } };
  const logical = (type, name, logicalType) => ({
    type,
    "connect.version": 1,
    "connect.name": `${connect}.${name}`,
    logicalType,
  });
  const entry = [
    { name: "key", type: "int" },
    { name: "value", type: "string" },
  ];
  const inner = [{ name: "x", type: { type: "array", items: "float" } }];
  expect(await latestText("orders-value")).toBe(
    JSON.stringify({
      type: "record",
      name: "Order",
      namespace: "shop",
      fields: [
        { name: "small", type: { type: "int", "connect.type": "int8" } },
        { name: "note", type: ["null", "string"], default: null },
        {
          name: "count",
          type: [{ type: "long", "connect.doc": "How many", "connect.default": 7 }, "null"],
          default: 7,
        },
        { name: "price", type: { ...price, "connect.name": `${connect}.Decimal`, logicalType: "decimal" } },
        { name: "day", type: logical("int", "Date", "date") },
        { name: "at", type: ["null", logical("long", "Timestamp", "timestamp-millis")], default: null },
        { name: "tags", type: { type: "map", values: "boolean" } },
        {
          name: "byId",
          type: { type: "array", items: { type: "record", name: "MapEntry", namespace, fields: entry } },
        },
        {
          name: "inner",
          type: ["null", { type: "record", name: "ConnectDefault", namespace, fields: inner }],
          default: null,
        },
      ],
      "connect.version": 3,
      "connect.parameters": { owner: "sales" },
      "connect.name": "shop.Order",
    }),
  );
  expect(payloadOf(bytes)).toBe(
    "01 0204c3a9 000e 0404d2 02 00 0202610100 0204026200 02020000003f00".replaceAll(" ", ""),
  );
  expect(await read(bytes)).toEqual({ schema, value: { ...value, count: 7 } });
});

test("random schemas and values are read as they were written", async () => {
  const { write, read } = converterOf({ "ignore.default.for.nullables": "true" });
  const values = new RandomValues(11);
  for (let index = 0; index < 60; index++) {
    const schema = values.struct(3);
    const value = values.value(schema);
    const result = await read(await write(`random${index}`, schema, value));
    expect(canonical(neutralPair(result.schema, result.value))).toBe(canonical(neutralPair(schema, value)));
  }
});

test("Debezium's envelope defines its row once, and a new column is a new version", async () => {
  const raw = { "topic.prefix": "db" };
  const events = createEvents(parseSettings(EVENT_SETTINGS, raw), raw, {
    database: "shop",
    sourcePartition: {},
    warn() {},
  });
  const names = ["int4", "numeric", "numeric", "timestamp"];
  const types = new Map(
    names.map((name, oid) => [
      oid + 1,
      { oid: oid + 1, name, base: null, elementOid: null, delimiter: ",", enumLabels: null },
    ]),
  );
  const columns = names.map((_, index) => ({
    ...{ name: `c${index}`, typeOid: index + 1, typeModifier: -1, isGenerated: false, defaultExpression: null },
    ...{ isIdentity: true, isNullable: index > 0 },
  }));
  const position = {
    offset: {},
    offsetBefore: {},
    lsn: 20,
    lastCommitLsn: 10,
    txId: 7,
    timeMicros: 1.7e15,
    snapshot: "false",
  };
  const [keys, values] = [converterOf({}, "key"), converterOf()];
  for (const count of [3, 4]) {
    const table = {
      oid: 1,
      schema: "s",
      name: "t",
      replicaIdentity: "f",
      columns: columns.slice(0, count),
      keyColumns: ["c0"],
    };
    const records = [];
    events
      .table(table, types)
      .insert(records, ["1", "12.50", null, "2024-01-01 00:00:00.000001"].slice(0, count), position);
    const [{ topic, keySchema, key, valueSchema, value }] = records;
    expect(await keys.read(await keys.write(topic, keySchema, key))).toEqual({ schema: keySchema, value: key });
    const result = await values.read(await values.write(topic, valueSchema, value));
    const withDefaults = { ...value, source: { ...value.source, snapshot: "false" } };
    expect(canonical(neutralPair(result.schema, result.value))).toBe(canonical(neutralPair(valueSchema, withDefaults)));
  }
  const { name, namespace, fields } = JSON.parse(await latestText("db.s.t-value"));
  expect([namespace, name, fields[0].type[1].name]).toEqual(["db.s.t", "Envelope", "Value"]);
  expect(fields[1]).toEqual({ name: "after", type: ["null", "Value"], default: null });
  expect(await registry.request("GET", "/subjects/db.s.t-value/versions")).toEqual([1, 2]);
  expect(await registry.request("GET", "/subjects/db.s.t-key/versions")).toEqual([1]);
});

test("another producer's enums, unions, fixed types, docs and defaults are read, and written back", async () => {
  const id = await register("foreign-value", {
    ...record("a.Event", [
      { name: "kind", type: { type: "enum", name: "Kind", symbols: ["X", "Y"] }, default: "Y", doc: "Which" },
      { name: "either", type: ["null", "long", "string", record("Point", [{ name: "x", type: "double" }])] },
      {
        name: "amount",
        type: { type: "fixed", name: "Amount", size: 3, logicalType: "decimal", precision: 5, scale: 1 },
      },
    ]),
  });
  const payload = "00" + "06000000000000f87f" + "fffffe";
  const { schema, value } = await converterOf().read(framed(id, payload));
  expect(value).toEqual({ kind: "X", either: { long: null, string: null, Point: { x: NaN } }, amount: hex("fffffe") });
  expect(schema).toMatchObject({
    name: "a.Event",
    parameters: { "io.confluent.connect.avro.field.doc.kind": "Which" },
  });
  expect(schema.fields.map((field) => field.schema)).toMatchObject([
    { type: "string", name: "a.Kind", defaultValue: "Y", parameters: { "io.confluent.connect.avro.Enum.X": "X" } },
    { type: "struct", name: "io.confluent.connect.avro.Union", optional: true },
    { type: "bytes", parameters: { scale: "1", "connect.decimal.precision": "5", "connect.fixed.size": "3" } },
  ]);
  const enhanced = converterOf({ "enhanced.avro.schema.support": "true" });
  expect(payloadOf(await enhanced.write("copy", schema, { ...value, amount: hex("fe") }))).toBe(payload);
  expect(Object.keys((await enhanced.read(framed(id, payload))).value.either)).toEqual(["long", "string", "a.Point"]);
});

test("primitives, nulls and values without a schema", async () => {
  const { write, read } = converterOf();
  expect(payloadOf(await write("raw", of("bytes"), hex("0102")))).toBe("0102");
  expect((await read(await write("raw", of("bytes"), hex("0102")))).value).toEqual(hex("0102"));
  const longs = [0, -1, 2 ** 30, -(2 ** 31) - 1, 2 ** 52, 2 ** 53 - 1, 1 - 2 ** 53, 2n ** 63n - 1n, -(2n ** 63n)];
  expect((await read(await write("longs", arrayOf(of("int64")), longs))).value).toEqual(longs);
  expect(payloadOf(await write("text", optional(string), "a"))).toBe("020261");
  expect([await write("text", optional(string), null), await write("text", null, null)]).toEqual([null, null]);
  expect(await read(null)).toEqual({ schema: null, value: null });
  const value = { a: [1, 2.5, null, true, "s", 2n ** 62n, hex("ff")], b: new Map([[1, {}]]) };
  expect(await read(await write("schemaless", null, value))).toEqual({ schema: null, value });
});

test("a known schema needs no request and no promise, and is the same object each time", async () => {
  const { converter, write, read } = converterOf();
  const schema = structOf({ a: int32 });
  const bytes = await write("cached", schema, { a: 1 });
  expect(converter.fromConnectData("cached", schema, { a: 1 })).toEqual(bytes);
  const first = await read(bytes);
  expect(converter.toConnectData("cached", bytes).schema).toBe(first.schema);
});

test("without registration it finds the schema, or writes with the latest or a given one", async () => {
  const fields = [
    { name: "extra", type: "string", default: "d" },
    { name: "a", type: ["null", "long"] },
  ];
  const id = await register("managed-value", record("Managed", fields));
  const manual = { "auto.register.schemas": "false" };
  const schema = structOf({ a: int32 });
  for (const choice of [{ "use.latest.version": "true" }, { "use.schema.id": String(id) }]) {
    const { write } = converterOf({ ...manual, ...choice });
    expect(await write("managed", schema, { a: 1 })).toEqual(framed(id, "02640202"));
    expect(await failureOf(write("managed", structOf({ a: int32, b: int32 }), { a: 1, b: 2 }))).toBe(
      "DataError: The Avro record Managed has no field for b",
    );
  }
  expect(await failureOf(converterOf(manual).write("found", schema, { a: 1 }))).toMatch(
    /^DataError: The subject found-value/,
  );
  const bytes = await converterOf().write("found", schema, { a: 1 });
  expect(await converterOf(manual).write("found", schema, { a: 1 })).toEqual(bytes);
});

test("names, subjects and metadata follow the settings", async () => {
  const schema = structOf({ "1st é": of("int8") }, { name: "n.my-row" });
  const value = { "1st é": 1 };
  expect(await failureOf(converterOf().write("names", schema, value))).toMatch(
    /^DataError: "my-row" .*scrub.invalid.names/,
  );
  const strategy = "io.confluent.kafka.serializers.subject.TopicRecordNameStrategy";
  const settings = {
    "scrub.invalid.names": "true",
    "connect.meta.data": "false",
    "value.subject.name.strategy": strategy,
  };
  await converterOf(settings).write("names", schema, value);
  expect(await latestText("names-n.my_row")).toBe(
    '{"type":"record","name":"my_row","namespace":"n","fields":[{"name":"x1st__C3_A9","type":"int"}]}',
  );
  for (const invalid of [
    { "schema.registry.url": "localhost:8081" },
    { "generalized.sum.type.support": "true" },
    { "latest.cache.ttl.sec": "60" },
    { "request.header.X-Tenant": "a" },
    { "value.subject.name.strategy": "com.example.Mine" },
  ]) {
    expect(() => converterOf(invalid)).toThrow(ConfigError);
  }
});

test("scrub.invalid.names also covers a namespace, such as a topic.prefix with a hyphen", async () => {
  const { write, read } = converterOf({ "scrub.invalid.names": "true" });
  const schema = structOf({ a: int32 }, { name: "my-shop.2024.Value" });
  expect((await read(await write("hyphen", schema, { a: 1 }))).schema.name).toBe(schema.name);
  expect(JSON.parse(await latestText("hyphen-value")).namespace).toBe("my_shop.x2024");
});

test("a default value that Avro cannot express is left out of the schema", async () => {
  const { write, read } = converterOf();
  const schema = structOf({
    a: of("float64", { optional: true, defaultValue: Number.NaN }),
    b: of("float32", { defaultValue: Number.POSITIVE_INFINITY }),
    c: { ...arrayOf(of("float64")), defaultValue: [1, Number.NaN] },
  });
  const value = { a: 1, b: Number.POSITIVE_INFINITY, c: [] };
  expect((await read(await write("not-finite", schema, value))).value).toEqual(value);
});

test.each([
  ["avro", "BACKWARD"],
  ["avro", "BACKWARD_TRANSITIVE"],
  ["protobuf", "BACKWARD"],
])("in %s with %s, fields that are new, renamed or now required are written", async (format, level) => {
  const topic = `relaxed-${format}-${level}`;
  await registry.request("PUT", `/config/${topic}-value`, { compatibility: level });
  const plugin = format === "avro" ? avroConverter : protobufConverter;
  const raw = { "schema.registry.url": cluster.nodes[0].httpUrl };
  const start = () => plugin.create(parseSettings(plugin.settings, raw), "value", raw);
  const history = [
    { id: int32, name: string },
    { id: int32, name: string, note: optional(string) },
    { id: int32, name: string, note: string },
    { id: int32, title: string, note: string },
    { id: int32, title: string, note: string, state: of("string", { defaultValue: "new" }) },
    { id: int32, title: string, note: string, state: string },
    { id: int32, title: string, note: string, state: string, count: int32 },
  ];
  const converter = start();
  for (const fields of history) {
    const row = optional(structOf(fields, { name: "shop.Row" }));
    const schema = structOf({ before: row, after: row }, { name: "shop.Envelope" });
    const after = Object.fromEntries(
      Object.entries(fields).map(([name, { type }]) => [name, type === "string" ? name : 7]),
    );
    const bytes = await converter.fromConnectData(topic, schema, { before: null, after });
    expect((await converter.toConnectData(topic, bytes)).value).toEqual({ before: null, after });
    // A task that restarts registers no further version.
    expect(await start().fromConnectData(topic, schema, { before: null, after })).toEqual(bytes);
  }
  expect(await registry.request("GET", `/config/${topic}-value`)).toEqual({ compatibilityLevel: level });
  if (format === "avro") expect(await latestText(`${topic}-value`)).toContain('{"name":"id","type":"int"}');
});

test("bad data is a DataError that names its cause", async () => {
  const { write, read } = converterOf();
  const schema = structOf({ a: int32 });
  const good = await write("bad", schema, { a: 1 });
  let doubling: object = record("R0", []);
  for (let level = 1; level < 30; level++) {
    doubling = record(`R${level}`, [
      { name: "a", type: doubling },
      { name: "b", type: `R${level - 1}` },
    ]);
  }
  const huge = await register("huge-value", doubling);
  const twice = structOf({ a: structOf({ x: int32 }, { name: "S" }), b: structOf({ x: string }, { name: "S" }) });
  for (const [attempt, cause] of [
    [() => read(Buffer.from("plain text")), "Unknown magic byte"],
    [() => read(framed(999_999, "00")), "no schema id 999999"],
    [() => read(good.subarray(0, 5)), "field a: the data ends too early"],
    [() => read(Buffer.concat([good, hex("00")])), "1 bytes remain"],
    [() => read(framed(huge, "")), "more than 100000 types"],
    [() => write("bad", schema, { a: null }), "found null (field a)"],
    [() => write("bad", schema, { a: "1" }), "found a string (field a)"],
    [() => write("bad", schema, { a: 2 ** 31 }), "found a number (field a)"],
    [() => write("bad", schema, null), "null value for non-optional"],
    [() => write("bad", structOf({ a: string }), { a: "x" }), "incompatible"],
    [() => write("bad", structOf({ a: string }), { a: "x" }), "odradek schemas compatibility bad-value NONE"],
    [() => write("twice", twice, {}), "two different schemas with the name S"],
  ] as const) {
    expect(await failureOf(attempt())).toMatch(new RegExp(`^${DataError.name}: .*${RegExp.escape(cause)}`, "s"));
  }
});

test("a registry's failure or denial is retriable, and not remembered", async () => {
  const statuses = [503, 401, 422];
  const authorizations: unknown[] = [];
  await using server = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch(request) {
      authorizations.push(request.headers.get("authorization"));
      const status = statuses.shift() ?? 200;
      return Response.json(status === 422 ? { error_code: 42205, message: "read-only" } : { id: 5 }, { status });
    },
  });
  const { write } = converterOf({ "schema.registry.url": server.url.origin, "basic.auth.user.info": "u:p" });
  expect(await write("t", string, "a").catch((error) => error)).toBeInstanceOf(RetriableError);
  expect(await failureOf(write("t", string, "a"))).toMatch(/^RetriableError: .*401/);
  expect(await failureOf(write("t", string, "a"))).toMatch(/^RetriableError: read-only/);
  const equalSchemas = [string, { ...string }, { ...string }];
  for (const bytes of await Promise.all(equalSchemas.map((schema) => write("t", schema, "a")))) {
    expect(bytes).toEqual(framed(5, "0261"));
  }
  expect(authorizations).toEqual(Array(4).fill(`Basic ${btoa("u:p")}`));
});
