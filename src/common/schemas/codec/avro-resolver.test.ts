import { expect, test } from "bun:test";
import { Decimal } from "../../numbers/decimal-number.ts";
import { AvroResolver } from "./avro-resolver.ts";
import { codecOf } from "./schema-codec.ts";

const record = (fields, more = {}) => ({ type: "record", name: "R", fields, ...more });
const symbols = (list, more = {}) => ({ type: "enum", name: "E", symbols: list, ...more });
const fixed = (size) => ({ type: "fixed", name: "F", size });
const typeOf = (schema) =>
  codecOf({ schemaType: "AVRO", schema: JSON.stringify(schema), dependencies: [] }).at([]).root;
const resolve = (value, writer, reader) => new AvroResolver().resolve(value, typeOf(writer), typeOf(reader));
const [a, b] = [
  { name: "a", type: "int" },
  { name: "b", type: "bytes", default: "\u00ff" },
];
const next = { name: "next", type: ["null", "R"] };

test.each([
  ["an added field", { a: 1 }, record([a]), record([b, a]), { a: 1, b: "/w==" }],
  ["a removed field", { a: 1, b: "" }, record([a, b]), record([a]), { a: 1 }],
  [
    "aliases",
    { a: 1 },
    record([a]),
    record([{ name: "z", type: "long", aliases: ["a"] }], { name: "S", aliases: ["R"] }),
    { z: 1 },
  ],
  [
    "recursion",
    { next: { next: null } },
    record([next]),
    record([next, b]),
    { b: "/w==", next: { b: "/w==", next: null } },
  ],
  ["an unknown symbol", "Y", symbols(["X", "Y"]), symbols(["X"], { default: "X" }), "X"],
  ["a long as a double", 2n ** 60n, "long", "double", 2 ** 60],
  ["an int as a float", 16_777_217, "int", "float", 16_777_216],
  ["text as bytes", ["é"], { type: "array", items: "string" }, { type: "array", items: "bytes" }, ["w6k="]],
  ["bytes as text", { k: "w6k=" }, { type: "map", values: "bytes" }, { type: "map", values: "string" }, { k: "é" }],
  ["the same branch first", 1, "int", ["double", "int"], { int: 1 }],
  ["a named branch", { int: 1 }, ["int", "long"], ["null", "long"], 1],
  ["a fixed of the same size", "AAA=", fixed(2), fixed(2), "AAA="],
  ["NaN in a union", "NaN", ["null", "float"], "double", "NaN"],
])("resolves %s", (_name, value, writer, reader, expected) => {
  expect(resolve(value, writer, reader)).toEqual(expected);
});

test.each([
  ["field a: is missing, and has no default", { b: "" }, record([b]), record([a])],
  ["field a: null cannot be read as int", { a: null }, record([{ ...a, type: ["null", "int"] }]), record([a])],
  ["long cannot be read as int", 1, "long", "int"],
  ["has no symbol Y", "Y", symbols(["X", "Y"]), symbols(["X"])],
])("rejects: %s", (message, value, writer, reader) => {
  expect(() => resolve(value, writer, reader)).toThrow(message);
});

test.each([1, 3])("a fixed of 2 bytes cannot be read as one of %d", (size) => {
  expect(() => resolve("AAA=", fixed(2), fixed(size))).toThrow("cannot be read as");
});

const logical = (logicalType, type = "long", more = {}) => ({ type, logicalType, ...more });
const [MILLIS, MICROS, DAY] = [logical("timestamp-millis"), logical("timestamp-micros"), logical("date", "int")];
const decimal = (scale) => logical("decimal", "bytes", { precision: 9, scale });
const typed = (value, writer, reader) =>
  new AvroResolver(false, "typed").resolve(value, typeOf(writer), typeOf(reader));
const NOON = new Date("2027-01-09T12:00:00.123Z");

test.each([
  [NOON, MICROS, MILLIS, NOON],
  [NOON, MILLIS, ["null", MICROS], 1_000n * BigInt(NOON.getTime())],
  ["2027-01-09", DAY, MILLIS, new Date("2027-01-09")],
  [1, DAY, logical("local-timestamp-micros"), 86_400_000_000n],
  [7, logical("time-millis", "int"), logical("time-micros"), 7_000n],
  [NOON.getTime(), "long", MILLIS, NOON],
  [7, MICROS, "long", 7n],
  ["12.50", decimal(2), decimal(4), new Decimal("12.50")],
])("%p as %j keeps its meaning in %j", (value, writer, reader, expected) => {
  expect(typed(value, writer, reader)).toStrictEqual(expected);
});

test.each([
  [1_001, MICROS, MILLIS, "the timestamp-micros 1001 does not fit timestamp-millis"],
  [2n ** 62n, MILLIS, MICROS, "does not fit timestamp-micros"],
  [1, MILLIS, logical("local-timestamp-millis"), "timestamp-millis cannot be read as local-timestamp-millis"],
  [1, logical("time-millis", "int"), DAY, "time-millis cannot be read as date"],
  ["12.50", "string", decimal(2), "text cannot be read as decimal"],
  ["0.65", decimal(2), "string", "decimal cannot be read as text"],
])("%p as %j is no %j", (value, writer, reader, message) => {
  expect(() => typed(value, writer, reader)).toThrow(message);
});

test("each record gets a default of its own, and a field that is passed over may be of any type", () => {
  const list = { name: "list", type: { type: "array", items: "int" }, default: [1] };
  const gone = { name: "gone", type: { type: "map", values: ["null", "string"] } };
  const [writer, reader] = [typeOf(record([gone, a])), typeOf(record([list, a]))];
  const resolver = new AvroResolver();
  resolver.resolve({ gone: { k: "v" }, a: 1 }, writer, reader).list.push(2);
  expect(resolver.resolve({ gone: {}, a: 2 }, writer, reader)).toEqual({ list: [1], a: 2 });
});
