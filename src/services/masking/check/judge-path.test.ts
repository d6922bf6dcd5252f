import { expect, test } from "bun:test";
import { maskingRuleOf } from "../../../broker/config/policies/masking-rule.ts";
import { parseSchema } from "../../../common/schemas/parse.ts";
import { judgePath } from "./judge-path.ts";
import { fieldsIn, shapeOfSchema, shapeOfValue } from "./shapes.ts";
import { pathsOf, typingMistakesOf } from "./typing-mistakes.ts";

const hide = (path) => ({ fields: [{ path, remove: true }] });
const records = [{ card: { cvv: 1 }, phone: "", note: null, items: [{ sku: "" }] }, { card: null }];
const topic = {
  topic: "t",
  ofSchemas: { key: [], value: [] },
  ofRecords: { key: [], value: records.map(shapeOfValue) },
  headers: ["Token"],
};

test.each([
  ...["value.card", "value.**.CVV", "value.items.sku", "value.note", "headers.token", "key"].map((path) => [
    hide(path),
    /^fine/,
  ]),
  [hide("value.cvv"), /^leak.*viewers see value.card.cvv/],
  [hide("value.phoen"), /^leak.*viewers see value.phone/],
  [hide("value.card.ccv"), /^note.*nearest is value.card.cvv/],
  [{ ...hide("value.cvv"), show: ["value.phone"] }, /^note.*hides nothing/],
  [hide("key.id"), /^note.*No recent key/],
  [{ show: ["value.note"] }, /^fine/],
  [{ show: ["value.card"] }, /^note.*is an object/],
  [{ show: ["headers.token"] }, /^note.*nearest is headers.Token/],
])("%j", (spec, expected) => {
  const rule = maskingRuleOf("r", { topics: "t", ...spec });
  const verdict = judgePath(pathsOf(rule.spec).at(-1), [topic], [rule]);
  expect(verdict === null ? "fine" : `${verdict.isLeak ? "leak" : "note"} ${verdict.message}`).toMatch(expected);
});

test.each([
  ...[
    "value.a, value.b",
    "value.a value.b",
    "value.a\u00a0",
    "value.a\u200b",
    "value. a",
    "value.a\n",
    'value."a"',
  ].map((path) => ["t", path, 1]),
  ...["a, b", "a b", "a | b", "a\u00a0", "/a/"].map((topics) => [topics, "value.a", 1]),
  ["a{1,3}|[b,c].*", "value.First Name.größe", 0],
])("topics %j with path %j has %d sure mistakes", (topics, path, count) => {
  expect(typingMistakesOf({ topics, ...hide(path) })).toHaveLength(count);
});

test.each([
  [
    "AVRO",
    '{"type":"record","name":"R","fields":[{"name":"a","type":["null","R"]},{"name":"b","type":{"type":"map","values":"int"}}]}',
  ],
  ["PROTOBUF", 'syntax = "proto3"; message R { R a = 1; map<string, int32> b = 2; }'],
  [
    "JSON",
    '{"allOf":[{"properties":{"a":{"$ref":"#"}}},{"$ref":"#/definitions/B"}],"definitions":{"B":{"properties":{"b":{"type":"object"}}}}}',
  ],
])("a recursive %s schema with a map has open ends", (type, text) => {
  expect(fieldsIn(shapeOfSchema(parseSchema(type, text)), "value")).toEqual(["value.a.*", "value.b.*"]);
});
