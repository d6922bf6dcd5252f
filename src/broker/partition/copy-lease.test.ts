import { expect, test } from "bun:test";
import { RecordBatchBuilder } from "../../../protocol/records/builder.ts";
import { hasMissed, inheritedMarks, isBriefAbsence, lacksRecords, renewedLease } from "./copy-lease.ts";

function batchOf(baseOffset, lastOffset, count) {
  const builder = new RecordBatchBuilder({ baseOffset, lastOffset });
  for (let n = 0; n < count; n++) builder.appendAt(n, 0, Uint8Array.of(1), null);
  return builder.build();
}

test.each([
  ["consecutive batches", [batchOf(5, 6, 2), batchOf(7, 7, 1)], false],
  ["a batch that begins before the fetch offset", [batchOf(4, 6, 3)], false],
  ["a gap at the fetch offset", [batchOf(6, 6, 1)], true],
  ["a gap between batches", [batchOf(5, 5, 1), batchOf(7, 7, 1)], true],
  ["a gap inside a batch", [batchOf(5, 7, 2)], true],
  ["a mirror's gap above the high watermark", [batchOf(5, 9, 5), batchOf(20, 20, 1)], false],
  ["a partial batch", [batchOf(6, 6, 1).subarray(0, 62)], false],
  ["a corrupt batch", [batchOf(5, 6, 2).fill(0, 57, 61)], false],
])("whether records are missing: %s", (_, batches, expected) => {
  expect(lacksRecords(Buffer.concat(batches), 5, 10)).toBe(expected);
});

test("a lease begins with an empty log, and ends with its leader epoch or after a pause on either clock", () => {
  const at = (ticksMs, wallMs = ticksMs) => ({ ticksMs: () => ticksMs, nowMs: () => wallMs });
  expect(renewedLease(null, false, 3, at(0))).toBeNull();
  const lease = renewedLease(renewedLease(null, true, 3, at(0)), false, 3, at(299_000));
  expect(renewedLease(lease, false, 3, at(598_000))).not.toBeNull();
  expect(renewedLease(lease, false, 4, at(299_001))).toBeNull();
  expect(renewedLease(lease, false, 3, at(599_000, 0))).toBeNull();
  expect(renewedLease(lease, false, 3, at(299_001, 599_000))).toBeNull();
});

test.each([
  [{}, { tombstone: 99 }, false],
  [{}, { tombstone: 100 }, true],
  [{ compactedTo: 900 }, { tombstone: 899 }, false],
  [{ compactedTo: 900 }, { tombstone: 900 }, true],
  [{}, { marker: 100 }, false],
  [{ hasOpenTransaction: true }, { marker: 99 }, false],
  [{ hasOpenTransaction: true, compactedTo: 900 }, { marker: 100 }, true],
])("whether a follower at offset 100 with %j has missed an expired %j", (follower, leader, expected) => {
  const log = { endOffset: 100, compactedTo: 0, hasOpenTransaction: false, ...follower };
  expect(hasMissed(log, { tombstone: -1, marker: -1, ...leader })).toBe(expected);
});

test("a copy counts as compacted only as far as each of its leaders was", () => {
  const under = (cleanedTo) => inheritedMarks({ endOffset: 100, compactedTo: 900 }, { cleanedTo }, 7).source?.offset;
  expect([2_000, 500, 0].map(under)).toEqual([900, 500, undefined]);
});

test.each([
  [99, 99, true],
  [100, 0, false],
  [0, 100, false],
  [-100, -100, false],
])("whether an absence is brief with records of %i ms ago in a file of %i ms ago", (recordMs, fileMs, expected) => {
  const segment = { sizeBytes: 1, largestTimestamp: () => 5_000 - recordMs, modifiedMs: () => 5_000 - fileMs };
  const log = { settings: { deleteRetentionMs: 1_000 }, segmentsBetween: () => [segment, { sizeBytes: 0 }] };
  expect(isBriefAbsence(log, 5_000)).toBe(expected);
});
