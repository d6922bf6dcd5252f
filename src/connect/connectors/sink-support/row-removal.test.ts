import { expect, test } from "bun:test";
import { NEW_SNAPSHOT, newCopy, stepCopy } from "./copy-machine.ts";
import { assertMayRemoveRows } from "./row-removal.ts";

const snapshot = { ...NEW_SNAPSHOT, mode: "merge", hasRows: true };
const whole = { ...newCopy({ topic: "t", sourceTopic: "t" }), id: 1, snapshot, end: { offsets: [3], timestamp: 0 } };
const written = (state) => stepCopy(state, { type: "written", id: 1, deletes: true, hasTables: true });

test("a whole snapshot may remove rows", () => {
  expect(written(whole).effect).toBe("prune");
  assertMayRemoveRows(whole, written(whole));
});

const PARTIAL = [
  ["has no end", { end: null }],
  ["has a rejected row", { rejected: { keys: ["k"], reason: "" } }],
  ["has lost a record", { snapshot: { ...snapshot, isSpoiled: true } }],
  ["was missed", { snapshot: { ...snapshot, hasRows: false } }],
];

test.each(PARTIAL)("one that %s may not", (_, change) => {
  expect(() => assertMayRemoveRows({ ...whole, ...change }, { effect: "prune" })).toThrow("only a whole snapshot");
});

test.each(PARTIAL)("the machine chooses no removal for one that %s", (_, change) => {
  const state = { ...whole, ...change };
  assertMayRemoveRows(state, written(state));
  expect(written(state).effect).toBeOneOf([undefined, "discard"]);
});

test("a merge does not replace its table, and a shared table keeps its rows", () => {
  expect(() => assertMayRemoveRows(whole, { effect: "replace" })).toThrow("in the way in which");
  expect(() => assertMayRemoveRows({ ...whole, isShared: true }, { effect: "prune" })).toThrow("several topics");
});
