/** The commands as functions of the state: registration, compatibility levels and deletion. */
import { expect, test } from "bun:test";
import { avro, required, start } from "./testing/commands.ts";

// Version 1 requires a, and version 2 has a default for a and for b.
const candidates = [
  avro("L", "a", "b", "c"),
  avro("L", "a", "b", required("c")),
  avro("L", "a", required("b")),
  avro("L", "b"),
];
test.each([
  ["NONE", [true, true, true, true]],
  ["BACKWARD", [true, false, true, true]],
  ["BACKWARD_TRANSITIVE", [true, false, false, true]],
  ["FORWARD", [true, true, true, true]],
  ["FORWARD_TRANSITIVE", [true, true, true, false]],
  ["FULL", [true, false, true, true]],
  ["FULL_TRANSITIVE", [true, false, false, false]],
])("level %s", (compatibilityLevel, accepted) => {
  const results = candidates.map((candidate) => {
    const { run, register } = start();
    register("s", avro("L", required("a")));
    register("s", avro("L", "a", "b"));
    run({ type: "setConfig", subject: "s", changes: { compatibilityLevel } });
    const result = register("s", candidate);
    return result.version ?? result;
  });
  expect(results).toEqual(accepted.map((isAccepted) => (isAccepted ? 3 : "incompatible")));
});

test("a schema has one id in each context, and registering it again writes nothing", () => {
  const { log, register } = start();
  const subjects = [
    ["a", "X"],
    ["b", "Y"],
    ["c", "X"],
    [":.eu:a", "Y"],
  ];
  expect(subjects.map(([subject, name]) => register(subject, avro(name)).id)).toEqual([1, 2, 1, 1]);
  expect(log.map(({ key }) => key.keytype)).toEqual(["SCHEMA", "SCHEMA", "SCHEMA", "CONTEXT", "SCHEMA"]);
  expect(register("b", avro("Y"))).toMatchObject({ id: 2, version: 1 });
  expect(log).toHaveLength(5);
});

test("a soft-deleted schema returns with its id as a new version, which replaces the old one", () => {
  const { state, register, deleteVersion } = start();
  register("s", avro("X"));
  deleteVersion("s", 1);
  expect(register("s", avro("X"))).toMatchObject({ id: 1, version: 2 });
  expect(state.versionsOf("s").map(({ version }) => version)).toEqual([2]);
});

test("a soft-deleted version is not compared for compatibility", () => {
  const { register, deleteSubject } = start();
  register("s", avro("X"));
  expect(register("s", avro("X", required("a")))).toBe("incompatible");
  deleteSubject("s");
  expect(register("s", avro("X", required("a")))).toMatchObject({ id: 2, version: 2 });
});

test("a subject is deleted softly and then permanently, which also removes its settings", () => {
  const { state, run, register, deleteSubject } = start();
  register("s", avro("X"));
  run({ type: "setConfig", subject: "s", changes: { normalize: true } });
  run({ type: "setMode", subject: "s", mode: "READWRITE", force: false });
  const results = [true, false, false, true, true].map((permanent) => deleteSubject("s", permanent));
  expect(results).toEqual(["subjectNotSoftDeleted", [1], "subjectSoftDeleted", [1], "subjectNotFound"]);
  expect([state.configs.size, state.modes.size]).toEqual([0, 0]);
});

test("a subject's delete record covers its soft-deleted versions too, since compaction keeps only the last", () => {
  const { log, register, deleteSubject, deleteVersion } = start();
  register("s", avro("X"));
  register("s", avro("X", "a"));
  deleteVersion("s", 2);
  expect(deleteSubject("s")).toEqual([1]);
  expect(log.at(-1).value).toEqual({ subject: "s", version: 2 });
});

test("a version cannot be deleted while a live version refers to it", () => {
  const { register, deleteSubject, deleteVersion } = start();
  register("inner", avro("Inner"));
  const references = [{ name: "Inner", subject: "inner", version: 1 }];
  register("outer", { ...avro("Outer", { name: "inner", type: "Inner" }), references });
  expect([deleteVersion("inner", 1), deleteSubject("inner")]).toEqual(["referenced", "referenced"]);
  deleteSubject("outer");
  expect(deleteVersion("inner", 1)).toBe(1);
});

const order = {
  ...avro("Order", { name: "total", type: "Money" }),
  references: [{ name: "Money", subject: "money", version: 1 }],
};

test("a soft-deleted version keeps what it refers to from a permanent delete, and from an import", () => {
  const { run, register, deleteSubject, deleteVersion } = start();
  register("money", avro("Money", "net", "tax"));
  register("order", order);
  deleteSubject("order");
  deleteSubject("money");
  const beginImport = () => run({ type: "setMode", subject: "money", mode: "IMPORT", force: false });
  const attempts = [deleteSubject("money", true), deleteVersion("money", 1, true), beginImport()];
  expect(attempts).toEqual(["referenced", "referenced", "referenced"]);
  expect([deleteSubject("order", true), deleteSubject("money", true)]).toEqual([[1], [1]]);
});

test("the number of a referenced version that an earlier release has removed is not given again", () => {
  const { state, log, register, deleteSubject } = start();
  register("money", avro("Money", "net", "tax"));
  register("order", order);
  deleteSubject("order");
  state.apply({ key: log[0].key, value: null }, 0);
  expect(register("money", avro("Money", "tax", "net")).version).toBe(2);
  expect(register("order", order)).toBe("invalidSchema");
});

test("an import needs an empty subject, and keeps the given id and version", () => {
  const { state, run, register, deleteSubject } = start();
  const beginImport = () => run({ type: "setMode", subject: "s", mode: "IMPORT", force: false });
  register("s", avro("Old"));
  expect([register("s", { ...avro("Old", "a"), id: 50 }), beginImport()]).toEqual(["notPermitted", "notPermitted"]);
  deleteSubject("s");
  beginImport();
  expect(register("s", { ...avro("New"), id: 50, version: 7 })).toMatchObject({ id: 50, version: 7 });
  expect(state.versionsOf("s")).toHaveLength(1);
  expect(register("t", avro("Next")).id).toBe(51);
});

test("version -1 makes an earlier schema the latest again, once", () => {
  const { state, register } = start();
  register("s", avro("X", "a"));
  register("s", avro("X", "b"));
  expect(register("s", avro("X", "a")).version).toBe(1);
  const again = { ...avro("X", "a"), version: -1 };
  const expected = { id: 3, version: 3, metadata: { properties: { "confluent:version": "3" } } };
  expect([register("s", again), register("s", again)]).toMatchObject([expected, expected]);
  expect(state.latest("s").schema).toBe(state.version("s", 1).schema);
  expect(register("s", avro("X", "c")).metadata).toEqual({ properties: { "confluent:version": "4" } });
  expect(register("s", { ...avro("X", required("z")), version: -1 })).toBe("incompatible");
});

test("a request to change tags is rejected, unless it changes none", () => {
  const { register } = start();
  for (const member of [{ schemaTagsToAdd: [{}] }, { schemaTagsToRemove: [{}] }, { propagateSchemaTags: true }]) {
    expect(() => register("s", { ...avro("X"), ...member })).toThrow(`${Object.keys(member)} is not supported`);
  }
  expect(register("s", { ...avro("X"), schemaTagsToAdd: [], propagateSchemaTags: false }).version).toBe(1);
});

test("an alias cannot change what a reference resolves to", () => {
  const { run, register, stored, deleteSubject } = start();
  const setAlias = (alias) => run({ type: "setConfig", subject: "money", changes: { alias } });
  const references = [{ name: "Money", subject: "money", version: 1 }];
  const order = { ...avro("Order", { name: "total", type: "Money" }), references };
  register("money", avro("Money", "net", "tax"));
  register("money2", avro("Money", "tax", "net"));
  register("order", order);
  deleteSubject("order");
  expect([setAlias("money2"), setAlias(null)]).toEqual(["referenced", {}]);
  deleteSubject("order", true);
  expect(setAlias("money2")).toEqual({ alias: "money2" });
  expect(register("order", order)).toBe("invalidSchema");
  // An earlier release accepted this reference.
  stored("order", order);
  expect([setAlias("money3"), setAlias(null), run({ type: "deleteConfig", subject: "money" })]).toEqual(
    Array(3).fill("referenced"),
  );
  expect(setAlias("money2")).toEqual({ alias: "money2" });
});
