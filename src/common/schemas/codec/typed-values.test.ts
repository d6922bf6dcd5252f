/** What the codecs take from an application, and give to it, besides the values of round-trips.test.ts. */
import { expect, test } from "bun:test";
import { runInNewContext } from "node:vm";
import { Decimal } from "../../numbers/decimal-number.ts";
import { parseSchema } from "../parse.ts";
import { AvroResolver } from "./avro-resolver.ts";
import { codecOf } from "./schema-codec.ts";
import { registered } from "./testing/codecs.ts";
import { randomAvro } from "./testing/random-avro.ts";

const NOON = new Date("2030-01-31T12:00:00.123Z");
const logical = (type, logicalType) => ({ type, logicalType });
const MILLIS = logical("long", "timestamp-millis");
const UUID = { type: "fixed", name: "Id", size: 16, logicalType: "uuid" };
const PRICE = { type: "bytes", logicalType: "decimal", precision: 9, scale: 2 };

/** Through a schema whose one field has this type. */
function roundTrip(schemaType, type, value) {
  const schemas = {
    AVRO: () => ({ type: "record", name: "R", fields: [{ name: "f", type }] }),
    PROTOBUF: () => `syntax = "proto3"; import "google/protobuf/timestamp.proto"; import "confluent/type/decimal.proto";
      message M { ${type} f = 1; }`,
    JSON: () => ({ properties: { f: type } }),
  };
  const codec = codecOf(registered(schemaType, schemas[schemaType]())).at([0]);
  const bytes = codec.encode({ f: value }, "plain");
  return codec.decode(bytes, 0, bytes.length, "typed").f;
}

test.each([
  ["AVRO", "long", 7, 7n],
  ["AVRO", "long", "9007199254740993", 9007199254740993n],
  ["AVRO", "int", 7n, 7],
  ["AVRO", "double", "NaN", Number.NaN],
  ["AVRO", "double", new Decimal("12.50"), 12.5],
  ["AVRO", "bytes", "AP8=", Buffer.of(0, 255)],
  ["AVRO", "bytes", runInNewContext("Uint8Array.of(1)"), Buffer.of(1)],
  ["AVRO", PRICE, 12.5, new Decimal("12.50")],
  ["AVRO", ["null", PRICE], "12.5", new Decimal("12.50")],
  ["AVRO", MILLIS, NOON.getTime(), NOON],
  ["AVRO", MILLIS, runInNewContext(`new Date(${NOON.getTime()})`), NOON],
  ["AVRO", ["null", MILLIS], NOON.toJSON(), NOON],
  ["AVRO", ["string", "double", MILLIS], NOON, { long: NOON }],
  ["AVRO", logical("long", "timestamp-micros"), NOON, BigInt(NOON.getTime()) * 1_000n],
  ["AVRO", logical("long", "timestamp-nanos"), NOON, BigInt(NOON.getTime()) * 1_000_000n],
  ["AVRO", logical("int", "date"), -1, new Date("1969-12-31")],
  ["AVRO", ["null", MILLIS], "2030-01-31T13:00:00+01:00", new Date("2030-01-31T12:00:00Z")],
  ["AVRO", logical("long", "timestamp-micros"), "1970-01-01T00:00:01.000002Z", 1_000_002n],
  ["AVRO", logical("int", "date"), "2030-01-31", new Date("2030-01-31")],
  ["AVRO", MILLIS, "+010000-01-01T00:00:00.000Z", new Date("+010000-01-01T00:00:00Z")],
  ["AVRO", UUID, "123E4567-E89B-12D3-A456-426614174000", "123e4567-e89b-12d3-a456-426614174000"],
  ["AVRO", ["null", UUID], Buffer.alloc(16), "00000000-0000-0000-0000-000000000000"],
  ["PROTOBUF", "uint64", "18446744073709551615", 2n ** 64n - 1n],
  ["PROTOBUF", "int64", undefined, 0n],
  ["PROTOBUF", "int32", "7", 7],
  ["PROTOBUF", "double", "1.5", 1.5],
  ["PROTOBUF", "bytes", "-_8", Buffer.of(0xfb, 0xff)],
  ["PROTOBUF", "confluent.type.Decimal", "12.50", new Decimal("12.50")],
  ["PROTOBUF", "google.protobuf.Timestamp", new Date(-1), "1969-12-31T23:59:59.999Z"],
  ["JSON", { type: "integer" }, 7n, 7],
  ["JSON", { type: "integer" }, 9007199254740993n, 9007199254740993n],
  ["JSON", { type: "number" }, new Decimal("12345678901234567890.10"), new Decimal("12345678901234567890.10")],
  ["JSON", { type: "number" }, new Decimal("0.10000000000000001"), 0.1],
  ["JSON", { type: "number" }, new Decimal("1e-999"), new Decimal("1e-999")],
  ["JSON", { type: "number" }, 1e300, 1e300],
  ["JSON", { type: "string" }, NOON, NOON.toJSON()],
  ["JSON", { type: "string" }, Buffer.of(0, 255), "AP8="],
  ["JSON", { type: "string" }, undefined, undefined],
])("%s %j takes %p", (schemaType, type, value, expected) => {
  expect(roundTrip(schemaType, type, value)).toStrictEqual(expected);
});

test.each([
  ["AVRO", "long", 2 ** 53, "expected a long written in full"],
  ["AVRO", "long", 2n ** 63n, "expected a long, found 9223372036854775808"],
  ["AVRO", "long", NOON, "expected a long, found the Date 2030-01-31T12:00:00.123Z"],
  ["AVRO", MILLIS, new Date(Number.NaN), "expected a valid Date"],
  ["AVRO", MILLIS, 2n ** 63n - 1n, "field f: 9223372036854775807 ms is beyond the range of a Date"],
  ["AVRO", logical("int", "date"), NOON, "expected a Date at midnight UTC"],
  ["AVRO", MILLIS, "2030-01-31T12:00:00", "expected a time with its zone"],
  ["AVRO", MILLIS, "2030-02-30T12:00:00Z", "expected a time that exists"],
  ["AVRO", MILLIS, "2030-01-31T12:00:00.0001Z", "expected a time in whole milliseconds"],
  ["AVRO", PRICE, new Decimal("1.005"), "2 of them after the point, found 1.005"],
  ["AVRO", PRICE, Buffer.of(1), "expected a decimal"],
  ["AVRO", { type: "map", values: "int" }, new Map([["a", 1]]), "expected an object, found a Map"],
  ["AVRO", "string", undefined, "field f: is missing"],
  ["PROTOBUF", "uint32", -1, "expected an unsigned 32-bit integer"],
  ["PROTOBUF", "map<string, int32>", new Map([["a", 1]]), "expected an object, found a Map"],
  ["PROTOBUF", "map<int32, int32>", { "01": 1 }, "expected an integer as the key"],
  ["PROTOBUF", "M", NOON, "expected an object (M), found the Date"],
  ["JSON", {}, new Set([1]), "expected a JSON value, found a Set"],
  ["JSON", { uniqueItems: true }, [1, 1], "must not have duplicate items"],
])("%s %j rejects %p", (schemaType, type, value, message) => {
  expect(() => roundTrip(schemaType, type, value)).toThrow(message);
});

test("a value that contains itself is rejected", () => {
  const value = {};
  value.f = value;
  expect(() => roundTrip("AVRO", ["null", "R"], value)).toThrow("nested deeper");
  expect(() => roundTrip("PROTOBUF", "M", value)).toThrow("nested deeper");
});

test("a large value gets the steps of its size", () => {
  const items = Array.from({ length: 200_000 }, (_, index) => index);
  expect(roundTrip("AVRO", { type: "array", items: "int" }, items)).toEqual(items);
  expect(roundTrip("PROTOBUF", "repeated M", Array(50_000).fill({}))).toHaveLength(50_000);
});

test("no name in a schema becomes code", () => {
  const name = '"]);throw 1;//\u2028\\';
  const schema = `syntax = "proto3"; message M { optional int32 a = 1 [json_name = ${JSON.stringify(name)}]; }`;
  const codec = codecOf(registered("PROTOBUF", schema)).at([0]);
  expect(codec.decode(codec.encode({ [name]: 1 }, "standard"), 0, 2, "standard")).toEqual({ [name]: 1 });
});

test("resolving to the same schema gives the typed value", () => {
  const resolver = new AvroResolver(false, "typed");
  for (let seed = 0; seed < 200; seed++) {
    const { schema, typed } = randomAvro(seed);
    const codec = codecOf(registered("AVRO", schema)).at([0]);
    const bytes = codec.encode(typed, "plain");
    const plain = codec.decode(bytes, 0, bytes.length, "plain");
    expect(resolver.resolve(plain, codec.root, parseSchema("AVRO", schema).root), schema).toStrictEqual(typed);
  }
});

test("a Timestamp of a day that does not exist is an error", () => {
  expect(() => roundTrip("PROTOBUF", "google.protobuf.Timestamp", "2024-02-30T00:00:00Z")).toThrow("RFC 3339");
});
