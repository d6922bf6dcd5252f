import { expect, test } from "bun:test";
import { importVersion } from "../registry/id-import.ts";
import { schemaRecord } from "../registry/records.ts";
import { RegistryState } from "../registry/state.ts";
import { RegistryComparison } from "./same-ids.ts";

const record = (name, type = "int") => JSON.stringify({ type: "record", name, fields: [{ name: "a", type }] });
const toMoney = [{ name: "Money", subject: "money", version: 1 }];

function registryWith(...versions) {
  const state = new RegistryState();
  for (const [subject, version, id, schema, references = []] of versions)
    state.apply(schemaRecord(subject, version, id, { schemaType: "AVRO", schema, references }), 0);
  return state;
}

const source = registryWith(["money", 1, 1, record("Money")], ["t-value", 1, 2, record("T", "Money"), toMoney]);

function copied(target, to = "t") {
  const comparison = new RegistryComparison(source, target);
  const imports = comparison.plan(comparison.versionsOf("t"), "t", to);
  for (const each of imports) for (const stored of importVersion(target, each).records) target.apply(stored, 0);
  expect(new RegistryComparison(source, target).meaningOf(source.latest("t-value"))).toBe("same");
  return imports.map(({ subject, version, id }) => `${subject} ${version} ${id}`);
}

test("references come first, and a renamed topic gets its own subject", () => {
  const target = registryWith();
  expect(copied(target)).toEqual(["money 1 1", "t-value 1 2"]);
  expect(copied(target)).toEqual([]);
  expect(copied(target, "u")).toEqual(["u-value 1 2"]);
});

test("a taken version moves, and so does the id of a schema that is only referred to", () => {
  expect(copied(registryWith(["t-value", 1, 1, record("Own")]))).toEqual(["money 1 3", "t-value 2 2"]);
  expect(copied(registryWith(["money", 1, 7, record("Money")]))).toEqual(["t-value 1 2"]);
});

test("another spelling is the same schema, and another reference is not", () => {
  const spelled = JSON.stringify(JSON.parse(record("T", "Money")), null, 2);
  expect(copied(registryWith(["money", 1, 1, record("Money")], ["x-value", 1, 2, spelled, toMoney]))).toEqual([
    "t-value 1 2",
  ]);
  const other = ["money", 1, 1, record("Money", "string")];
  expect(() => copied(registryWith(other, ["x-value", 1, 2, spelled, toMoney]))).toThrow("under its schema id 2");
  expect(() => copied(registryWith(other))).toThrow("refers to version 1 of money");
});

test("an import is rejected if its id or version was taken after the plan, or the subject is read-only", () => {
  const comparison = new RegistryComparison(source, registryWith());
  const [money] = comparison.plan(comparison.versionsOf("t"), "t", "t");
  expect(() => importVersion(registryWith(["x", 1, 1, record("X")]), money)).toThrow("Schema id 1");
  expect(() => importVersion(registryWith(["money", 1, 5, record("X")]), money)).toThrow("Version 1");
  const readOnly = registryWith();
  readOnly.modes.set("money", { mode: "READONLY" });
  expect(() => importVersion(readOnly, money)).toThrow("read-only");
});

test.each([
  ["t-key", '"string"', true],
  ["t-shop.Order", record("shop.Order"), true],
  ["t-shop.Order", '{"type":"record","namespace":"shop","name":"Order","fields":[]}', true],
  ["t-Order", '{"type":"object","title":"Order"}', true],
  ["t-shop.Order", 'syntax = "proto3";\npackage shop;\nmessage Order {}', true],
  ["t-imported.1f", record("Order"), true],
  ["t-archive", record("Order"), false],
  ["t-a", record("Order"), false],
  ["t-Order", 'syntax = "proto3";\nmessage OrderLine {}', false],
])("whether the subject %s of %s is the topic's", (subject, schema, isOwn) => {
  const comparison = new RegistryComparison(registryWith([subject, 1, 1, schema]), registryWith());
  expect(comparison.versionsOf("t").length > 0).toBe(isOwn);
});
