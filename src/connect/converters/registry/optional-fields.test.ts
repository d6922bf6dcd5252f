import { expect, test } from "bun:test";
import { withOptionalFields } from "./optional-fields.ts";

const required = { type: "string", optional: false };
const optional = { type: "string", optional: true };
const defaulted = { ...required, defaultValue: "a" };
const structOf = (schema) => ({ type: "struct", optional: false, fields: schema ? [{ name: "a", schema }] : [] });
const arrayOf = (schema) => ({ type: "array", optional: false, valueSchema: structOf(schema) });

test.each([
  ["stays required", required, required, required],
  ["is new", null, required, optional],
  ["is new with a default value", null, defaulted, defaulted],
  ["was optional", optional, required, optional],
  ["was optional, and has a default value", optional, defaulted, { ...defaulted, optional: true }],
  ["has lost its default value", defaulted, required, optional],
  ["is new in an array's items", arrayOf(null), arrayOf(required), arrayOf(optional)],
])("a field that %s", (_, earlier, now, written) => {
  expect(withOptionalFields(structOf(now), structOf(earlier))).toEqual(structOf(written));
});
