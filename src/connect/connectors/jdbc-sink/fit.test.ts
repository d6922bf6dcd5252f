import { expect, test } from "bun:test";
import { cuts, holds } from "./fit.ts";
import { keyTextLength, kindOfDeclaration } from "./mysql/types.ts";

test.each([
  ["bigint", "integer"],
  ["smallint", "boolean"],
  ["double precision", "integer"],
  ["numeric(2)", "bigint"],
  ["numeric", "numeric(2)"],
  ["timestamp", "date"],
  ["text", "uuid"],
  ["bigint[]", "integer[]"],
])("%s holds %s, but not the other way around", (wide, narrow) => {
  expect([holds(wide, narrow), holds(narrow, wide)]).toEqual([true, false]);
});

test.each([
  ["real", "integer"],
  ["double precision", "bigint"],
  ["text", "bytea"],
  ["text", "text[]"],
  ["numeric", "real"],
])("neither %s nor %s holds the other", (a, b) => {
  expect([holds(a, b), holds(b, a)]).toEqual([false, false]);
});

test.each([
  ["numeric(2)", "text", "12.50", false],
  ["numeric(2)", "text", "12.505", true],
  ["numeric(2)", "double precision", 1e-7, true],
  ["numeric", "text", "NEGATIVE_INFINITY", false],
  ["numeric", "text", "007", true],
  ["smallint", "integer", -32768, false],
  ["smallint", "integer", 32768, true],
  ["double precision", "bigint", 9007199254740993n, true],
  ["real", "numeric", 12.5, false],
  ["jsonb", "text", "{}", false],
])("whether %s cuts the %s %p", (column, kind, value, expected) => {
  expect(cuts(column, kind, { name: "v", schema: null, value })).toBe(expected);
});

test("MySQL's unsigned integers are of the next kind, and a key's texts share the bytes of an index", () => {
  const declarations = ["tinyint(1)", "int(11)", "int unsigned", "bigint unsigned", "decimal(65,2)", "time(6)"];
  expect(declarations.map(kindOfDeclaration)).toEqual([
    "boolean",
    "integer",
    "bigint",
    "numeric(0)",
    "numeric(2)",
    "time",
  ]);
  const texts = (count) => Array.from({ length: count }, () => ({ name: "k", schema: null, value: "" }));
  expect([1, 3, 4, 16].map((count) => keyTextLength(texts(count)))).toEqual([255, 255, 192, 48]);
});
