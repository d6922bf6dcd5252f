/** odradek schemas types. The compiler checks its output against what the codecs really decode. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { runCommand } from "../../../src/cli/testing/run.ts";
import { codecOf } from "../../../src/common/schemas/codec/schema-codec.ts";
import { registered } from "../../../src/common/schemas/codec/testing/codecs.ts";
import { randomAvro } from "../../../src/common/schemas/codec/testing/random-avro.ts";
import { randomProtobuf } from "../../../src/common/schemas/codec/testing/random-protobuf.ts";
import { Decimal, Serdes, typedTopic } from "../../../src/lib/client.ts";
import { startHttpCluster } from "../../harness/http.ts";
import { temporary } from "../../harness/place.ts";
import { run } from "../../harness/process.ts";

const root = join(import.meta.dir, "../../..");
const { path: cwd, remove } = temporary("types");
const DECIMAL_MODULE = join(root, "src/common/numbers/decimal-number.ts");
const field = (name, type, doc?) => ({ name, type, doc });
const record = (name, ...fields) => JSON.stringify({ type: "record", name, fields });

const ORDER = record(
  "shop.Order",
  field("id", "long", "Unique. */"),
  field("at", { type: "long", logicalType: "timestamp-millis" }),
  field("total", { type: "bytes", logicalType: "decimal", precision: 9, scale: 2 }),
  field("note", ["null", "string"]),
);
const TREE = JSON.stringify({
  title: "tree",
  type: "object",
  required: ["id", "kind"],
  properties: {
    id: { type: "integer", format: "int64" },
    kind: { type: "string", enum: ["leaf", "branch"] },
    "first-child": { oneOf: [{ type: "null" }, { $ref: "#" }] },
    place: { $ref: "#/definitions/place" },
    tags: { type: "object", additionalProperties: { type: ["string", "boolean"] } },
    pair: { type: "array", items: [{ type: "number" }, { const: 1 }], minItems: 1, additionalItems: false },
  },
  definitions: { place: { allOf: [{ properties: { x: { type: "number" } } }, { required: ["y"] }] } },
});

let cluster: Awaited<ReturnType<typeof startHttpCluster>>;
let url: string;
beforeAll(async () => {
  cluster = await startHttpCluster(1);
  url = cluster.nodes[0].httpUrl;
});
afterAll(async () => {
  await cluster.stop();
  remove();
});

function save(files) {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(cwd, name)), { recursive: true });
    writeFileSync(join(cwd, name), text);
  }
}

const types = (line: string) => runCommand("schemas", ["types", ...line.split(" ")], { cwd });

async function output(line: string) {
  const { exitCode, stdout, stderr } = await types(line);
  expect({ exitCode, stderr }).toEqual({ exitCode: 0, stderr: "" });
  return stdout;
}

/** An expression whose type is that of the value at run time. */
function sourceOf(value) {
  if (typeof value === "bigint") return `${value}n`;
  if (value instanceof Decimal) return `new Decimal("${value}")`;
  if (value instanceof Date) return `new Date(${value.getTime()})`;
  if (Buffer.isBuffer(value)) return `Buffer.alloc(${value.length})`;
  if (Array.isArray(value)) return `[${value.map(sourceOf)}]`;
  if (typeof value !== "object" || value === null)
    return typeof value === "string" ? JSON.stringify(value.slice(0, 99)) : String(value);
  return `{${Object.entries(value).map(([name, member]) => `${JSON.stringify(name)}: ${sourceOf(member)}`)}}`;
}

async function compile(lines) {
  const compilerOptions = { typeRoots: [join(root, "node_modules")], noUnusedLocals: false };
  save({
    "check.ts": `import { Decimal } from "${DECIMAL_MODULE}";\n${lines.join("\n")}\n`,
    "tsconfig.json": JSON.stringify({
      extends: join(root, "tsconfig.json"),
      compilerOptions,
      include: [],
      files: ["check.ts"],
    }),
  });
  const { stdout, stderr, exitCode } = await run([join(root, "node_modules/.bin/tsc"), "-p", cwd]);
  return exitCode === 0 ? "" : `Exit code ${exitCode}: ${stdout}${stderr}`;
}

test("the types fit decoded values of all three formats, and no others", async () => {
  const lines = [];
  const fit = async (name, line, type, source) => {
    await output(`${line} --output ${name}.ts --import-from ${DECIMAL_MODULE}`);
    lines.push(`export const ${name}: import("./${name}.ts").${type} = ${source};`);
  };
  for (let seed = 0; seed < 40; seed++) {
    for (const [schemaType, file, type, { schema, typed }] of [
      ["AVRO", "random.avsc", "R0", randomAvro(seed)],
      ["PROTOBUF", "random.proto", "M0", randomProtobuf(seed)],
    ]) {
      const codec = codecOf(registered(schemaType, schema)).at([0]);
      const bytes = codec.encode(typed, "plain");
      // TypeScript finds these two on every object, so it lets no value leave such a field out.
      const rename = (text) => text.replaceAll(/\b(constructor|toString)\b/g, "$1_");
      save({ [file]: rename(schema) });
      await fit(`${schemaType}${seed}`, file, type, rename(sourceOf(codec.decode(bytes, 0, bytes.length, "typed"))));
    }
  }
  for (const [topic, schemaType, schema, type, value] of [
    ["orders", "AVRO", ORDER, "OrdersValue", { id: 7, at: 0, total: "12.50", note: null }],
    [
      "trees",
      "JSON",
      TREE,
      "TreesValue",
      {
        id: 2n ** 63n,
        kind: "leaf",
        "first-child": { id: 2, kind: "branch", pair: [2.5] },
        place: { x: new Decimal("0.12345678901234567891"), y: [] },
        tags: { a: true },
      },
    ],
  ]) {
    const typed = typedTopic(topic, { value: Serdes.SchemaRegistry({ url, schema, schemaType }) });
    const decoded = await typed.decode((await typed.encode([{ value }])).messages[0]);
    await fit(topic, `--subject ${topic}-value --url ${url}`, type, sourceOf(decoded.value));
  }
  const wrong = [
    "orders.id = 7;",
    "orders.total = 12.5;",
    'orders.at = "";',
    'trees.kind = "root";',
    'trees.id = "1";',
    "trees.pair = [1, 2];",
  ];
  expect(await compile([...lines, ...wrong.map((line) => `// @ts-expect-error\n${line}`)])).toBe("");
});

test("the test broker seeds what a typed topic encodes, and it decodes what the test broker reads", async () => {
  const lines = [
    `import type { Producer, TypedTopic } from "${join(root, "src/lib/client.ts")}";`,
    `import type { TestBroker } from "${join(root, "src/test-broker/kit/index.ts")}";`,
    "declare const broker: TestBroker, producer: Producer, orders: TypedTopic<string, { total: Decimal }>;",
    'const encoded = await orders.encode([{ key: "a", value: { total: new Decimal("1") } }]);',
    "await Promise.all([producer.send(encoded), broker.seed(orders.name, encoded.messages)]);",
    "for (const record of await broker.readBytes(orders.name)) await orders.decode(record);",
  ];
  expect(await compile(lines)).toBe("");
});

test("a module has the schema's names and comments", async () => {
  save({ "order.avsc": ORDER });
  expect(
    await output("order.avsc"),
  ).toBe(`// Written by \`odradek schemas types\`. Do not edit: change the schema, and run it again.

import type { Decimal } from "odradek/client";

export interface Order {
  /** Unique. *\\/ */
  id: bigint;
  at: Date;
  total: Decimal;
  note: null | string;
}

export const orderSchema = {
  schemaType: "AVRO",
  schema: ${JSON.stringify(ORDER)},
} as const;
`);
  await output("order.avsc --output order.d.ts");
  expect(readFileSync(join(cwd, "order.d.ts"), "utf8")).not.toContain("export const");
});

test("files use each other, a shared type is declared once, and different types get different names", async () => {
  save({
    "a/invoice.avsc": record("bill.Invoice", field("order", "shop.Order"), field("day", JSON.parse(record("Date")))),
    "a/order.avsc": ORDER,
    "a/trip.proto": 'syntax = "proto3"; package travel; import "geo/place.proto"; message Order { Place to = 1; }',
    "lib/geo/place.proto": 'syntax = "proto3"; message Place { optional sint64 zip = 1; }',
    "a/list.json": '{"type": "array", "items": {"$ref": "item.json"}}',
    "a/item.json": '{"type": "string"}',
  });
  const line = "a/invoice.avsc a/order.avsc a/trip.proto a/list.json --include lib";
  const text = await output(line);
  const names = [...text.matchAll(/^export (?:type|interface) (\w+)/gm)].map(([, name]) => name);
  expect(names).toEqual(["Invoice", "ShopOrder", "BillDate", "List", "Item", "TravelOrder", "Place"]);
  expect(await output("a/list.json a/trip.proto a/order.avsc a/invoice.avsc --include lib")).toBe(text);
});

test("a JSON file is known by its location and its $id", async () => {
  const object = (properties, more = {}) => JSON.stringify({ type: "object", properties, ...more });
  save({
    "j/order.json": object({
      a: { $ref: "a/a.json" },
      b: { $ref: "../b/b.json" },
      c: { $ref: "https://example.com/c/unit.json" },
    }),
    "j/a/a.json": object({ text: { $ref: "common.json" } }),
    "j/a/common.json": '{"type": "string"}',
    "b/b.json": object({ flag: { $ref: "common.json" }, again: { $ref: "../j/a/common.json" } }),
    "b/common.json": '{"type": "boolean"}',
    "j/unit.json": '{"$id": "https://example.com/other/unit.json", "type": "null"}',
    "j/c/unit.json": '{"$id": "https://example.com/c/unit.json", "type": "integer", "minimum": 0, "maximum": 9}',
  });
  const text = await output("j/order.json");
  const typeOf = (field) =>
    new RegExp(`export type ${new RegExp(`${field}\\?: (\\w+)`).exec(text)[1]} = (.*);`).exec(text)[1];
  expect(["text", "flag", "again", "c"].map(typeOf)).toEqual(["string", "boolean", "string", "number"]);
});

test("a generated constant is the schema of a serde, also with the types of other files", async () => {
  save({ "k/invoice.avsc": record("bill.Invoice", field("order", ["null", "shop.Order"])), "k/order.avsc": ORDER });
  await output("k/invoice.avsc k/order.avsc --output k/schemas.ts");
  const { invoiceSchema } = await import(join(cwd, "k/schemas.ts"));
  const invoices = typedTopic("invoices", { value: Serdes.SchemaRegistry({ url, ...invoiceSchema }) });
  expect((await invoices.encode([{ value: { order: null } }])).messages[0].value).toHaveLength(6);
});

test("--check tells a current file from a missing or outdated one, and writes nothing", async () => {
  const register = (schema) =>
    runCommand("schemas", ["register", "s-value", "-", "--type", "avro", "--url", url], { stdin: schema });
  const line = `--subject s-value --url ${url} --output out/s.ts`;
  await register(record("S", field("a", "int")));
  expect(await types(`${line} --check`)).toMatchObject({ exitCode: 2, stdout: expect.stringContaining("is missing") });
  expect(await output(line)).toBe("Wrote out/s.ts.\n");
  expect(await output(`${line} --check`)).toBe("out/s.ts is up to date.\n");
  const before = readFileSync(join(cwd, "out/s.ts"), "utf8");
  await register(record("S", field("a", "long")));
  expect(await types(`${line} --check`)).toMatchObject({ exitCode: 2, stdout: expect.stringContaining("out of date") });
  expect(readFileSync(join(cwd, "out/s.ts"), "utf8")).toBe(before);
  expect(await output(`--subject s-value:1 --url ${url}`)).toBe(before);
  expect(await output(`--all --url ${url}`)).toContain("  a: bigint;\n}\n\nexport type SValue = S;");
});

test.each([
  ["--json", "Give schema files, --subject or --all."],
  ["good.avsc --check", "--check needs --output"],
  ["bad.avsc", "bad.avsc: "],
  ["absent.avsc", "absent.avsc"],
  ["own.ts", "Cannot tell the format of own.ts"],
  ["good.avsc --output own.ts", "own.ts was not written by this command"],
  ["--subject nope --url URL", "The subject nope is not registered."],
])("%s fails", async (line, message) => {
  save({ "good.avsc": ORDER, "bad.avsc": '"Unknown"', "own.ts": "export {};" });
  expect(await types(line.replace("URL", url))).toMatchObject({
    exitCode: 1,
    stderr: expect.stringContaining(message),
  });
});
