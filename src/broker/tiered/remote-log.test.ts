/** Which remote segments make up a log, and which of them retention removes, at each boundary. */
import { expect, test } from "bun:test";
import { MemoryDisk } from "../../../base/testing/memory-disk.ts";
import { LeaderEpochs } from "../../../storage/log/leader-epochs.ts";
import { FilePool } from "../../../storage/segment/file-pool.ts";
import { applyTotalRetention } from "./expiration.ts";
import { isInLineage, RemoteLog } from "./remote-log.ts";
import { states } from "./segment.ts";

const twoSegments = ["0-9", "10-19"];

/** Each segment has 100 bytes, and its end offset as its timestamp. The local log has 50 bytes more. */
function remoteLog(ranges, given = {}) {
  const epochs = new LeaderEpochs(new FilePool(new MemoryDisk()), "/t-0");
  epochs.assign(0, 0);
  const segments = new Map(
    ranges.map((range) => {
      const [startOffset, endOffset] = range.split("-").map(Number);
      const facts = { sizeBytes: 100, maxTimestamp: endOffset, state: states.copyFinished };
      return [range, { id: range, startOffset, endOffset, epochs: [{ epoch: 0, startOffset }], ...facts }];
    }),
  );
  const log = {
    epochs,
    logStartOffset: 0,
    localLogStartOffset: 20,
    highWatermark: 30,
    tiered: { closedSizeFrom: () => ({ bytes: 0 }), activeSizeBytes: 50 },
    advanceLogStart: (offset) => (log.logStartOffset = offset),
    ...given,
  };
  const recorded = { segments, version: 1 };
  return new RemoteLog({ log, rules: { deletes: true } }, { get: () => recorded });
}

const idsOf = ({ segments }) => segments.map(({ id }) => id);

test("a segment is readable while it has the log start offset, and adds an offset to those before it", () => {
  expect(idsOf(remoteLog(twoSegments, { logStartOffset: 9 }))).toEqual(twoSegments);
  expect(idsOf(remoteLog(twoSegments, { logStartOffset: 10 }))).toEqual(["10-19"]);
  expect(idsOf(remoteLog(["0-9", "5-9", "5-10"]))).toEqual(["0-9", "5-10"]);
  expect(idsOf(remoteLog(["0-9", "5-9"]))).toEqual(["0-9"]);
});

test("an offset is in the first segment that ends at or above it", () => {
  const remote = remoteLog(twoSegments);
  expect([0, 9, 10, 19, 20].map((offset) => remote.indexFor(offset))).toEqual([0, 0, 1, 1, 2]);
});

test("the copied offsets end at the first gap, or at a segment that reaches the limit", () => {
  const local = { localLogStartOffset: 0 };
  expect(remoteLog(["0-9", "11-19"], local).copiedEndOffset()).toBe(10);
  expect([19, 20].map((limit) => remoteLog(twoSegments, local).copiedEndOffset(limit))).toEqual([10, 20]);
});

test("the last copied offset is -1 at first, and is remembered when all segments have expired", () => {
  const remote = remoteLog(twoSegments);
  expect([remoteLog([]).lastCopiedOffset, remote.lastCopiedOffset]).toEqual([-1, 19]);
  Object.assign(remote.replica.log, { logStartOffset: 25, localLogStartOffset: 25 });
  expect(remote.lastCopiedOffset).toBe(19);
});

test("a truncation goes back to the start of the segment that it cuts only if that start is not local", () => {
  const kept = (localLogStartOffset) => remoteLog(twoSegments, { localLogStartOffset }).keptEndOffset(15);
  expect([kept(10), kept(11)]).toEqual([15, 10]);
});

test("a segment whose only record of an epoch is in another epoch here is not in the lineage", () => {
  const { epochs } = remoteLog([]).replica.log;
  const endingIn = (epoch) => ({
    endOffset: 9,
    epochs: [
      { epoch: 0, startOffset: 0 },
      { epoch, startOffset: 9 },
    ],
  });
  epochs.assign(2, 9);
  expect([isInLineage(endingIn(2), epochs), isInLineage(endingIn(1), epochs)]).toEqual([true, false]);
});

test.each([
  ["no limits", -1, -1, 30, 0],
  ["a size that one byte less than a segment exceeds", 151, -1, 30, 0],
  ["a size that a whole segment exceeds", 150, -1, 30, 10],
  ["a size of 0", 0, -1, 30, 20],
  ["the first segment's age", -1, 991, 30, 0],
  ["a millisecond less than its age", -1, 990, 30, 10],
  ["a time of 0", -1, 0, 30, 20],
  ["an uncommitted last record", 0, 0, 19, 10],
  ["a committed last record", 0, 0, 20, 20],
])("retention with %s", (_, bytes, ms, highWatermark, expected) => {
  const remote = remoteLog(twoSegments, { highWatermark, local: { retainedFrom: highWatermark } });
  const settings = new Map(Object.entries({ "retention.bytes": bytes, "retention.ms": ms }));
  applyTotalRetention({ config: { topic: () => settings }, clock: { nowMs: () => 1_000 } }, remote);
  expect(remote.replica.log.logStartOffset).toBe(expected);
});
