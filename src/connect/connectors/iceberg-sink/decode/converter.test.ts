import { afterAll, expect, test } from "bun:test";
import { prefixOf } from "../../../../common/schemas/codec/framing.ts";
import { codecOf } from "../../../../common/schemas/codec/schema-codec.ts";
import { printProto } from "../../../../common/schemas/protobuf/print.ts";
import { DataError } from "../../../api/errors.ts";
import { toProtoFile } from "../../../converters/protobuf/to-proto-file.ts";
import { toJsonSchemaText } from "../../../converters/registered-json/to-json-schema.ts";
import { parseSettings } from "../../../settings/parse-settings.ts";
import { decimalSchema } from "../../../values/decimal.ts";
import { lakes } from "../testing/lake.ts";
import { detectingConverter } from "./converter.ts";

const lakeWith = lakes();
const schemas = [];
const registry = Bun.serve({
  hostname: "127.0.0.1",
  port: 0,
  fetch({ url }) {
    const found = schemas[Number(/ids\/(\d+)/.exec(url)?.[1]) - 1];
    return found ? Response.json(found) : Response.json({ error_code: 40403, message: "none" }, { status: 404 });
  },
});
afterAll(() => registry.stop(true));

function readerOf(role, raw = {}) {
  const converter = detectingConverter.create(parseSettings(detectingConverter.settings, raw), role, raw);
  return async (data) => converter.toConnectData("t", typeof data === "string" ? Buffer.from(data) : data);
}
const readRegistered = (bytes) => readerOf("value", { "schema.registry.url": registry.url.origin })(bytes);

/** The table's column types and its row, for one value of a schema. */
async function tableOf(schemaType, schema, json, indexes = [0]) {
  const id = schemas.push({ schemaType, schema });
  const codec = codecOf({ id, schemaType, schema, dependencies: [] }).at(indexes);
  const payload = schemaType === "JSON" ? Buffer.from(json) : codec.encode(json, "plain");
  const data = await readRegistered(Buffer.concat([prefixOf(id, codec.messageIndexes), payload]));
  const lake = lakeWith();
  await (await lake.start()).write([{ value: data.value, valueSchema: data.schema }]);
  const types = (await lake.table()).schema.fields.map(({ name, type }) => `${name} ${type.type ?? type}`);
  return [types.join(", "), (await lake.rows())[0]];
}

test("an object is JSON, with or without Connect's envelope, and anything else is bytes", async () => {
  const read = readerOf("value");
  const envelope = '{"schema":{"type":"int32","optional":false},"payload":%}';
  expect(await read(' {"a":1}')).toEqual({ schema: null, value: { a: 1 } });
  expect(await read('{"schema":"public","table":"t"}')).toEqual({
    schema: null,
    value: { schema: "public", table: "t" },
  });
  expect(await read(envelope.replace("%", "7"))).toMatchObject({ schema: { type: "int32" }, value: 7 });
  expect(await read("text")).toMatchObject({ schema: { type: "bytes" }, value: Buffer.from("text") });
  for (const invalid of ['{"a":', envelope.replace("%", "null")])
    await expect(read(invalid)).rejects.toThrow(DataError);
  await expect(read(Buffer.from([0, 0, 0, 0, 9, 2]))).rejects.toThrow("seems to have schema id 9");
  await expect(readRegistered(Buffer.from([0, 0, 0, 9, 9, 2]))).rejects.toThrow("The registry has no schema id 2313");
});

test("a key is text, but a binary number is bytes whatever its value", async () => {
  const keys = ["žluť", Buffer.from([0, 0, 0, 65]), Buffer.from([0, 0, 0, 0, 1, 0, 0, 200])];
  const read = await Promise.all(keys.map(readerOf("key")));
  expect(read.map(({ schema }) => schema.type)).toEqual(["string", "bytes", "bytes"]);
});

test("Protobuf's types become columns, and a recursive one becomes JSON", async () => {
  const schema = `syntax = "proto3";
    import "confluent/type/decimal.proto"; import "google/protobuf/wrappers.proto"; import "google/type/date.proto";
    message First {}
    message M {
      enum Kind { A = 0; B = 1; }
      uint32 count = 1; Kind kind = 2; bytes data = 3; repeated float list = 4; map<int64, bool> map = 5;
      confluent.type.Decimal price = 6; google.protobuf.Int32Value maybe = 7; google.type.Date day = 8; M next = 9;
      oneof choice { string a = 10; string b = 11; }
    }`;
  const day = { year: 1970, month: 1, day: 3 };
  const value = {
    count: 2 ** 32 - 1,
    kind: "B",
    data: "AQ==",
    list: [0.5],
    map: { 7: true },
    price: 1.5,
    day,
    next: {},
    b: "b",
  };
  expect(await tableOf("PROTOBUF", schema, value, [1])).toEqual([
    "count long, kind string, data binary, list list, map map, price decimal(38, 18), maybe int, day date, next string, a string, b string",
    {
      ...value,
      count: 2n ** 32n - 1n,
      data: Uint8Array.of(1),
      map: [{ key: 7n, value: true }],
      price: 15n * 10n ** 17n,
      maybe: null,
      day: 2,
      next: expect.stringContaining('"kind":"A"'),
      a: null,
    },
  ]);
});

test("an Avro record inside one of its own type becomes JSON", async () => {
  const fields = [
    { name: "n", type: ["null", "long"] },
    { name: "next", type: ["null", "Node"] },
    { name: "named", type: { type: "map", values: ["null", "string", { type: "array", items: "Node" }] } },
  ];
  const leaf = { n: 2, next: null, named: { a: "x" } };
  const value = { n: 1, next: { n: null, next: leaf, named: {} }, named: { b: [leaf] } };
  expect(await tableOf("AVRO", JSON.stringify({ type: "record", name: "Node", fields }), value)).toEqual([
    "n long, next string, named map",
    {
      n: 1n,
      next: JSON.stringify(value.next),
      named: [{ key: "b", value: { string: null, array: [JSON.stringify(leaf)] } }],
    },
  ]);
});

test("JSON Schema's types become columns, and a choice of types becomes JSON", async () => {
  const properties = {
    n: { type: ["null", "number"] },
    small: { oneOf: [{ type: "null" }, { type: "integer", "connect.type": "int16" }] },
    day: { $ref: "#/$defs/day" },
    either: { anyOf: [{ type: "string" }, { type: "integer" }] },
    counts: { type: "object", additionalProperties: { type: "integer" } },
    children: { type: "array", items: { $ref: "#" } },
  };
  const schema = JSON.stringify({ type: "object", properties, $defs: { day: { type: "string", format: "date" } } });
  const json = '{"n":1,"small":2,"day":"1970-01-03","either":"x","counts":{"a":1},"children":[{"n":3}]}';
  expect(await tableOf("JSON", schema, json)).toEqual([
    "n double, small int, day date, either string, counts map, children list",
    { n: 1, small: 2, day: 2, either: '"x"', counts: [{ key: "a", value: 1n }], children: ['{"n":3}'] },
  ]);
  await expect(tableOf("JSON", schema, '{"small":"two"}')).rejects.toThrow("type int32 (field small)");
  await expect(tableOf("JSON", schema, "{")).rejects.toThrow("does not match schema id");
  expect(await tableOf("JSON", '{"type":"object"}', '{"a":1}')).toEqual(["a long", { a: 1n }]);
});

test("a small schema that expands to too many columns is rejected", async () => {
  const levels = Array.from({ length: 25 }, (_, at) => `message M${at} { M${at + 1} a = 1; M${at + 1} b = 2; }`);
  const schema = `syntax = "proto3"; ${levels.join("")} message M25 { int32 n = 1; }`;
  await expect(tableOf("PROTOBUF", schema, {})).rejects.toThrow("more than 2000 columns");
});

test("what Connect's own Protobuf and JSON Schema converters write keeps its types", async () => {
  const at = { type: "int64", optional: true, name: "io.debezium.time.MicroTimestamp" };
  const fields = [
    { name: "price", schema: decimalSchema(2) },
    { name: "at", schema: at },
  ];
  const schema = { type: "struct", optional: false, name: "shop.Value", fields };
  const proto = printProto(toProtoFile(schema, { nulls: "label", scrubNames: false }).file);
  const jsonSchema = toJsonSchemaText(schema, { allowsAdditionalProperties: true });
  const expected = ["price decimal(38, 2), at timestamp", { price: 1250n, at: 5n }];
  expect(await tableOf("PROTOBUF", proto, { price: 12.5, at: 5 })).toEqual(expected);
  for (const price of ['"BOI="', "12.50"]) {
    expect(await tableOf("JSON", jsonSchema, `{"price":${price},"at":5}`)).toEqual(expected);
  }
});
