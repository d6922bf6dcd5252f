import { expect, test } from "bun:test";
import { LaterChanges, replaces } from "./later-changes.ts";

const row = (id, overwrites = `t ${id}`, snapshotId = 0) => ({ within: ["t", `t ${id}`], overwrites, snapshotId });
const rejected = { offset: 5, scope: row(1, null, 3), rejection: { yieldsToSnapshot: true } };

test.each([
  ["a whole change of its row", row(1, "t 1", 3), rejected, true],
  ["a part of its row", row(1, null, 3), rejected, false],
  ["another row", row(2, "t 2", 3), rejected, false],
  ["a truncation", { within: ["t"], overwrites: "t", snapshotId: 3 }, rejected, true],
  ["a later snapshot", row(2, null, 4), rejected, true],
  ["a later snapshot of another table", { within: ["u"], overwrites: null, snapshotId: 4 }, rejected, false],
  ["a snapshot that cannot rebuild its table", row(2, null, 4), { ...rejected, rejection: {} }, false],
  ["anything, if it has no scope", row(1, "t 1", 4), { ...rejected, scope: null }, false],
])("whether a record is replaced by %s is also remembered", (_, later, earlier, expected) => {
  const changes = new LaterChanges();
  changes.note("t-0", 9, later);
  expect([replaces(later, null, earlier), changes.hasReplacement("t-0", earlier)]).toEqual([expected, expected]);
});

test("a rejection that only some changes end is replaced by those, and by a delete", () => {
  const orphan = { ...rejected, rejection: { isEndedBy: ({ value }) => value === "another parent" } };
  const results = [
    replaces(row(1), { value: "the same parent" }, orphan),
    replaces(row(1), { value: "another parent" }, orphan),
    replaces(row(1), null, orphan),
    replaces({ ...row(1), deletes: true }, null, orphan),
  ];
  expect(results).toEqual([false, true, false, true]);
});

test("only a later record of the same partition counts", () => {
  const changes = new LaterChanges();
  changes.note("t-0", 5, row(1));
  changes.note("t-1", 9, row(1));
  expect(changes.hasReplacement("t-0", rejected)).toBe(false);
});

test("all partitions together remember 10,000 rows, and still a snapshot", () => {
  const changes = new LaterChanges();
  for (let id = 2; id < 10_002; id++) changes.note("t-1", 9, row(id));
  changes.note("t-0", 9, row(1));
  expect(changes.hasReplacement("t-0", rejected)).toBe(false);
  changes.note("t-2", 9, row(2, "t 2", 4));
  changes.forget("t-1");
  changes.note("t-0", 9, row(1));
  expect(["t-0", "t-2"].map((name) => changes.hasReplacement(name, rejected))).toEqual([true, true]);
});
