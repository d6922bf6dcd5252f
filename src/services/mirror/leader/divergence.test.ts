/** What a mirror concludes from the source's epochs and offsets, at each boundary. */
import { expect, test } from "bun:test";
import { MemoryDisk } from "../../../../base/testing/memory-disk.ts";
import { LeaderEpochs } from "../../../../storage/log/leader-epochs.ts";
import { FilePool } from "../../../../storage/segment/file-pool.ts";
import { lastEpoch } from "./batches.ts";
import { checkRange, EpochCheck } from "./divergence.ts";

/** By default offsets 0 to 9 are in epoch 0, and 10 to 19 in epoch 2. */
function copy({ logStartOffset = 0, logEndOffset = 20, starts = { 0: 0, 2: 10 } } = {}) {
  const epochs = new LeaderEpochs(new FilePool(new MemoryDisk()), "/t-0");
  for (const [epoch, offset] of Object.entries(starts)) epochs.assign(Number(epoch), offset);
  const log = { epochs, logStartOffset, logEndOffset };
  const copied = {
    replica: { log, rules: { compacted: false } },
    position: logEndOffset,
    checkedEpoch: lastEpoch(log),
    unchecked: "epoch",
    outcome: "continues",
    stopIfIncomparable: () => false,
    stop: (kind, _, offset) => (copied.outcome = offset === undefined ? kind : `${kind} at ${offset}`),
    meetGap: (start) => (copied.outcome = `gap up to ${start}`),
  };
  return copied;
}

const inEpoch0 = { starts: { 0: 0 } };

test.each([
  ["the source ends where the copy does", {}, 2, [[2, 20]], "continues"],
  ["the source's epoch ends one record earlier", {}, 3, [[2, 19]], "diverged at 19"],
  ["the source has fewer records in the same epoch", {}, 2, [[2, 19]], "recreated"],
  ["the source is in an earlier epoch", {}, 1, [[-1, -1]], "recreated"],
  ["the source is in epoch 0 again", {}, 0, [[-1, -1]], "recreated"],
  ["the source has no epochs", {}, -1, [[-1, -1]], "continues"],
  ["only epoch 0 is common", {}, 3, [[0, 15]], "diverged at 10"],
  ["epoch 0 ends earlier on the source", inEpoch0, 1, [[0, 15]], "diverged at 15"],
  ["the source has lost all records", inEpoch0, 1, [[0, 0]], "diverged at 0"],
  ["the copy begins in an epoch that the source never had", { starts: { 2: 0 } }, 3, [[1, 30]], "diverged at 0"],
  ["the logs part at the copy's start", { logStartOffset: 12 }, 3, [[2, 12]], "diverged at 12"],
  ["the logs part below the copy's start", { logStartOffset: 12 }, 3, [[2, 11]], "recreated"],
  [
    "the source has an epoch that the copy lacks, so it is asked for the one before",
    {},
    3,
    [
      [1, 30],
      [0, 7],
    ],
    "diverged at 7",
  ],
])("%s", (_, log, sourceEpoch, responses, expected) => {
  const copied = copy(log);
  const check = new EpochCheck(copied, { leaderEpoch: sourceEpoch });
  for (const [leaderEpoch, offset] of responses) {
    expect([copied.outcome, copied.unchecked]).toEqual(["continues", "epoch"]);
    check.ended({ leaderEpoch, offset });
  }
  expect([copied.outcome, copied.unchecked]).toEqual([expected, expected === "continues" ? "batch" : "epoch"]);
});

test.each([
  [21, 30, "gap up to 21"],
  [0, 19, "diverged at 19"],
  [20, 30, "continues"],
  [20, 20, "continues"],
])("a copy that ends at 20 is out of the source's range %d to %d: %s", (start, end, expected) => {
  const copied = Object.assign(copy(), { unchecked: "batch" });
  checkRange(copied, { leaderEpoch: 3 }, start, end);
  expect([copied.outcome, copied.unchecked]).toEqual([expected, expected === "continues" ? null : "batch"]);
});

test("a position in the source's range is fetched again", () => {
  expect(() => checkRange(copy(), { leaderEpoch: 3 }, 19, 20)).toThrow(
    expect.objectContaining({ error: "OFFSET_OUT_OF_RANGE" }),
  );
});

test("a log that retention has emptied has no last epoch", () => {
  expect([19, 20].map((logStartOffset) => copy({ logStartOffset }).checkedEpoch)).toEqual([2, -1]);
});
