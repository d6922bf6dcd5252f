import { expect, test } from "bun:test";
import { crc } from "../../../../protocol/records/batch.ts";
import { encodeEntries } from "./batches.ts";
import { judge, judgeSuccessor } from "./leader-check.ts";

const batchOf = (value: number, epoch = 3) => encodeEntries({ records: [Uint8Array.of(value)] }, 40, epoch, 1_000);
const none = { epoch: -1, endOffset: -1 };
const own = { offset: 40, epoch: 3, crc: crc(batchOf(1), 0) };

test.each([
  ["the same batch", { records: batchOf(1) }, "has"],
  ["another batch with the same offset and epoch", { records: batchOf(2) }, "lacks"],
  ["a corrupt batch", { records: batchOf(1).fill(9, -2) }, "unclear"],
  ["no batch", {}, "lacks"],
  ["a log that ends earlier", { divergingEpoch: { epoch: 5, endOffset: 12 } }, "lacks"],
  ["a longer log without its own epoch yet", { divergingEpoch: { epoch: 3, endOffset: 41 } }, "unclear"],
  ["a later snapshot", { snapshotId: { epoch: 4, endOffset: 42 } }, "has"],
  ["a snapshot that has another epoch at that offset", { snapshotId: { epoch: 1_003, endOffset: 41 } }, "lacks"],
  ["a later snapshot of an earlier epoch", { snapshotId: { epoch: 2, endOffset: 90 } }, "lacks"],
])("a leader that responds with %s", (_, response, verdict) => {
  expect(judge(own, { divergingEpoch: none, snapshotId: none, records: null, ...response })).toBe(verdict);
});

test.each([
  ["the same batch", batchOf(1), "has"],
  ["another batch of that epoch", batchOf(2), "lacks"],
  ["a batch of a later epoch", batchOf(2, 4), "has"],
  ["no batch", null, "has"],
])("for a record that may be uncommitted, a leader responds with %s", (_, records, verdict) => {
  expect(judgeSuccessor(own, { records })).toBe(verdict);
});

test("a record that only a snapshot has is compared by its epoch", () => {
  const verdicts = [3, 2].map((epoch) =>
    judge({ ...own, crc: null }, { divergingEpoch: none, snapshotId: none, records: batchOf(2, epoch) }),
  );
  expect(verdicts).toEqual(["has", "lacks"]);
});
