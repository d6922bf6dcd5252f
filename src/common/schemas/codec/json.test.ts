import { expect, test } from "bun:test";
import { ExactNumber, jsonText, parseJson } from "./json-value.ts";
import { PayloadError } from "./payload-error.ts";
import { hexOf, testCodec } from "./testing/codecs.ts";

const latest = { $schema: "https://json-schema.org/draft/2020-12/schema" };

function checker(schema, references?) {
  const codec = testCodec("JSON", schema, references);
  return (json) => codec.validate(hexOf(json));
}

test("numbers that a double would round keep their digits", () => {
  const text = '{"a":[9007199254740993,0.1234567890123456789,1e999,1.5,"x\\"y"],"__proto__":{"b":[]},"c":true}';
  expect(parseJson(text).a).toEqual([
    9007199254740993n,
    new ExactNumber("0.1234567890123456789"),
    new ExactNumber("1e999"),
    1.5,
    'x"y',
  ]);
  expect(jsonText(parseJson(text.replaceAll(",", " ,\n")))).toBe(text);
  expect(parseJson(jsonText(1e20))).toBe(1e20);
  expect(() => parseJson(`${"[".repeat(100_000)}${"]".repeat(100_000)}`)).toThrow("nested deeper than 250 levels");
  expect(() => jsonText(["abc", "def"], 8)).toThrow("longer than 8 characters");
});

const line = { properties: { price: { type: "number", multipleOf: 0.01 }, sku: { pattern: "^[A-Z]+$" } } };
const order = {
  $id: "https://example.com/order.json",
  type: "object",
  required: ["id"],
  additionalProperties: false,
  properties: {
    id: { type: "integer" },
    lines: { items: { oneOf: [{ type: "null" }, { allOf: [{ type: "object" }, { $ref: "line.json" }] }] } },
    tags: { uniqueItems: true },
  },
};

test.each([
  ['{"id":18446744073709551615,"lines":[null,{"price":19.99,"sku":"AB"}],"tags":[1,"1",[1]]}', null],
  ["{}", "field id: is required, but missing"],
  ['{"id":"1"}', "field id: must be integer"],
  ['{"id":1,"a b":1}', 'field ["a b"]: is not in the schema'],
  ['{"id":1,"lines":[null,{"price":19.999}]}', "field lines[1].price: must be a multiple of 0.01"],
  ['{"id":1,"lines":[{"sku":"ab"}]}', 'field lines[0].sku: must match pattern "^[A-Z]+$"'],
  ['{"id":1,"tags":[{"a":1,"b":2},{"b":2,"a":1.0}]}', "field tags: must not have duplicate items"],
  ['{"id":1', "not valid JSON"],
])("%s: %s", (json, message) => {
  const check = checker(order, { "line.json": line });
  if (message === null) check(json);
  else expect(() => check(json)).toThrow(message);
});

test("each draft has its own rules", () => {
  const draft4 = checker({
    $schema: "http://json-schema.org/draft-04/schema#",
    id: "a",
    minimum: 1,
    exclusiveMinimum: true,
  });
  draft4("2");
  expect(() => draft4("1")).toThrow("out of the range");
  const besideRef = { $ref: "#/definitions/a", maximum: 1, definitions: { a: { type: "integer" } } };
  checker(besideRef)("2");
  expect(() => checker({ ...latest, ...besideRef })("2")).toThrow("must be <= 1");
  const closed = checker({ ...latest, allOf: [{ properties: { a: true } }], unevaluatedProperties: false });
  expect(() => closed('{"a":1,"b":1}')).toThrow("field b: is not in the schema");
});

test("names are only names, and ajv's extensions open nothing", () => {
  const name = '"]);throw 1;//\u2028`';
  expect(() =>
    checker({ properties: { [name]: { type: "null", default: name } } })(JSON.stringify({ [name]: 1 })),
  ).toThrow("must be null");
  expect(() => checker('{"properties":{"__proto__":{"type":"null"}}}')('{"__proto__":1}')).toThrow("must be null");
  expect(() => checker({ required: ["constructor"] })("{}")).toThrow("is required");
  expect(() => checker({ $async: true, type: "null" })("1")).toThrow("must be null");
  expect(() => checker({ type: "string", nullable: true })("null")).toThrow("must be string");
  checker({ nullable: true })("1");
  const choice = checker({ enum: [null, "1", { valueOf: 1, a: [] }] });
  for (const json of ["null", '"1"', '{"a":[],"valueOf":1.0}']) choice(json);
  for (const json of ["1", '"null"', '{"valueOf":1}']) expect(() => choice(json)).toThrow("one of the values");
  expect(() => checker({ const: "a" })('"b"')).toThrow('must be the constant "a"');
});

test("a few bytes cannot cost unbounded time", () => {
  const hidden = { 0: { type: "null" } };
  for (let level = 1; level <= 60; level++)
    hidden[level] = { anyOf: Array(2).fill({ $ref: `#/default/${level - 1}` }) };
  expect(() => checker({ allOf: [{ $ref: "#/default/60" }], default: hidden })("1")).toThrow("steps allowed");
  expect(() => checker({ allOf: [{ $ref: "#" }] })("1")).toThrow(/steps allowed|refers to itself/);
  expect(() => checker({ pattern: "^(a+)+$" })(`"${"a".repeat(5_000)}!"`)).toThrow("must match pattern");
  expect(() => checker({ pattern: "(.?){1000}x" })(`"${"a".repeat(50_000)}"`)).toThrow("too much text");
  checker({ uniqueItems: true })(JSON.stringify(Array.from({ length: 50_000 }, (_, a) => ({ a }))));
});

test("a schema that cannot be checked accepts nothing, and its records stay readable", () => {
  const codec = testCodec("JSON", { pattern: "a(?=b)" });
  expect(() => codec.validate(hexOf('"a"'))).toThrow("cannot be run in linear time");
  expect(codec.decode(hexOf('"a"'))).toBe('"a"');
  expect(() => checker({ $ref: "other.json" })("1")).toThrow("can't resolve reference other.json");
});

test("a reference is found by its name, whatever the ids and folders of the documents", () => {
  const references = {
    "common/sku.json": { type: "string" },
    "common/line.json": { properties: { sku: { $ref: "common/sku.json" } } },
    "lines.json": {
      $id: "https://example.com/lines.json",
      definitions: { all: { items: { $ref: "common/line.json" } } },
    },
  };
  const check = checker({ $id: "https://example.com/order.json", $ref: "lines.json#/definitions/all" }, references);
  check('[{"sku":"a"}]');
  expect(() => check('[{"sku":1}]')).toThrow("field [0].sku: must be string");
});

const eitherName = { anyOf: [{ properties: { a: true } }, { properties: { b: true } }] };

test.each([
  [{ required: [""] }, '{"":1}', "{}"],
  [{ properties: { properties: { type: "object", nullable: true } } }, '{"properties":{}}', '{"properties":null}'],
  [{ patternProperties: { nullable: false } }, "{}", '{"nullable":1}'],
  [{ enum: [{ nullable: true }] }, '{"nullable":true}', "{}"],
  [{ ...latest, ...eitherName, unevaluatedProperties: false }, '{"a":1}', '{"a":1,"constructor":1}'],
  [{ $ref: "#/definitions/a", type: "string", definitions: { a: { type: "integer" } } }, "1", '"a"'],
  [{ uniqueItems: true }, "[9007199254740993,9007199254740992]", "[9007199254740993,90071992547409930e-1]"],
  [{ items: { uniqueItems: true } }, "[[[0.1],[0.10000000000000000001]]]", "[[1e20,100000000000000000000]]"],
  [{ uniqueItems: true }, "[1e999,null]", "[0,-0.0000000000000000]"],
])("%j accepts %s and rejects %s", (schema, valid, invalid) => {
  const check = checker(schema);
  check(valid);
  expect(() => check(invalid)).toThrow(PayloadError);
});

test("a rule that ajv would skip makes the schema unusable", () => {
  const tuple = { ...latest, prefixItems: [{ type: "integer" }] };
  expect(() => checker({ $ref: "a" }, { a: tuple })('["x"]')).toThrow('a uses "prefixItems", which draft-07 lacks');
  expect(() => checker({ ...latest, $ref: "a" }, { a: tuple })('["x"]')).toThrow("must be integer");
  checker({ $ref: "a" }, { a: { ...latest, properties: { prefixItems: true } } })("{}");
  expect(() => checker('{"dependencies":{"__proto__":["a"]}}')('{"__proto__":1}')).toThrow("is not supported");
  expect(() => checker({ dependencies: { a: [""] } })('{"a":1}')).toThrow("is not supported");
});

test("boolean subschemas, references and lists of names count toward the limits", () => {
  const ones = JSON.stringify(Array(500).fill(1));
  expect(() => checker({ items: { anyOf: [...Array(200).fill(false), { type: "integer" }] } })(ones)).toThrow("steps");
  const definitions = { 0: { type: "integer" } };
  for (let level = 1; level <= 100; level++) definitions[level] = { $ref: `#/definitions/${level - 1}`, minimum: 0 };
  expect(() => checker({ items: { $ref: "#/definitions/100" }, definitions })(ones)).toThrow("steps allowed");
  const names = Array.from({ length: 3_001 }, (_, index) => `p${index}`);
  const forbidden = Object.fromEntries(names.map((name) => [name, false]));
  for (const schema of [{ properties: forbidden }, { dependencies: { a: names } }]) {
    expect(() => checker(schema)("{}")).toThrow("more than 3000 subschemas");
  }
});

test("the steps of a large payload are limited, and suffice for the densest one", () => {
  const ones = JSON.stringify(Array(400_000).fill(1));
  checker({ items: { type: "integer" } })(ones);
  expect(() => checker({ items: { allOf: Array(10).fill({ minimum: 0 }) } })(ones)).toThrow("the 1200000 steps");
});

const count = { type: "integer" };
const bundled = { $id: "https://example.com/count", $ref: "#/$defs/whole", $defs: { whole: count } };
const tree = { $id: "https://example.com/tree", $dynamicAnchor: "node", items: { $dynamicRef: "#node" } };
const ifKind = { if: { properties: { kind: { const: "box" } } }, else: { properties: { size: true } } };

test.each([
  ["an $id beside a $ref", { items: { $ref: bundled.$id }, $defs: { bundled } }, "[1]", '["a"]'],
  [
    "a $dynamicRef with one anchor",
    { items: { $dynamicRef: "#n" }, $defs: { n: { $dynamicAnchor: "n", ...count } } },
    "[1]",
    "[[]]",
  ],
  ["a $dynamicRef that is a pointer", { items: { $dynamicRef: "#/$defs/count" }, $defs: { count } }, "[1]", "[[]]"],
  [
    "a $dynamicRef that the root overrides",
    { $id: "https://example.com/chain", $dynamicAnchor: "node", $ref: "tree", maxItems: 1, $defs: { tree } },
    "[[[]]]",
    "[[[],[]]]",
  ],
  ["unevaluatedItems after allOf", { allOf: [{ prefixItems: [count] }], unevaluatedItems: false }, "[1]", "[1,2]"],
  [
    "unevaluatedProperties with an if on its own properties",
    { properties: { kind: true }, ...ifKind, unevaluatedProperties: false },
    '{"kind":"bag","size":1}',
    '{"kind":"box","size":1}',
  ],
])("%s is validated", (_, schema, valid, invalid) => {
  const check = checker({ ...latest, ...schema });
  check(valid);
  expect(() => check(invalid)).toThrow(PayloadError);
});

test.each([
  ['"unevaluatedItems" is not supported with "contains"', { contains: count, unevaluatedItems: false }],
  [
    '"unevaluatedItems" is not supported with items under "anyOf"',
    { anyOf: [{ items: count }], unevaluatedItems: false },
  ],
  ['"unevaluatedProperties" is supported with "if" only', { ...ifKind, unevaluatedProperties: false }],
  ['"$dynamicRef" is supported only', { $ref: tree.$id, $defs: { tree, leaf: { $dynamicAnchor: "node", ...count } } }],
])("a schema that ajv would misjudge is unusable: %s", (message, schema) => {
  expect(() => checker({ ...latest, ...schema })("[]")).toThrow(message);
});

test("two relative paths may reach one file that has an $id", () => {
  const money = {
    $id: "https://example.com/money.json",
    $ref: "#/definitions/cents",
    definitions: { cents: { type: "integer" } },
  };
  const schema = { properties: { total: { $ref: "money.json" }, line: { $ref: "lines/line.json" } } };
  const line = { properties: { price: { $ref: "../money.json" } } };
  const codec = testCodec("JSON", schema, { "money.json": money, "../money.json": money, "lines/line.json": line });
  expect(codec.roundTrip('{"total":1,"line":{"price":2}}')).toBe('{"total":1,"line":{"price":2}}');
  expect(() => codec.encode('{"line":{"price":"2"}}')).toThrow("field line.price: must be integer");
});
