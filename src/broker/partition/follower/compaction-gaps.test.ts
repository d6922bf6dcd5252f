import { expect, test } from "bun:test";
import { setBaseOffset } from "../../../../protocol/records/batch.ts";
import { buildBatch } from "../../../../protocol/records/builder.ts";
import { MustBeCopied, needsLease, prepareFormerBatch, requestLease } from "./compaction-gaps.ts";

const clock = { ticksMs: () => 0, nowMs: () => 0 };
const NOTHING_REMOVED = { tombstone: -1, marker: -1, cleanedTo: 0 };
const source = { offset: 50, leaderEpoch: 2 };

/** A batch of one record. */
function batchAt(offset) {
  const bytes = buildBatch([{ timestamp: 1, key: null, value: null }]);
  setBaseOffset(bytes, 0, offset);
  return bytes;
}

/** A follower whose log ends at offset 10, under a leader of epoch 3 whose high watermark is 100. */
function following(given) {
  const { lease, reports, source = null, compacted = true, start = 0, leaderStart = 0, sharedBelow = 100 } = given;
  const [stored, repairs] = [[], []];
  const lastSegment = { sizeBytes: 1, largestTimestamp: () => -(given.absentMs ?? 0), modifiedMs: () => 0 };
  const log = {
    logEndOffset: 10,
    durableLogStartOffset: start,
    tiered: { isEnabled: given.isTiered },
    producers: { hasOpenTransaction: false },
    compaction: {
      marks: { current: { source }, store: (marks) => Bun.sleep(0).then(() => stored.push(marks)) },
      lastExpiredOffset: given.lastExpired ?? -1,
      settings: { deleteRetentionMs: 1_000 },
      segmentsBetween: () => [lastSegment],
    },
  };
  const copyLease = lease ? { kind: lease, leaderEpoch: 3, ticksMs: 0, wallMs: 0 } : null;
  const replica = { log, copyLease, rules: { compacted }, repairs: { request: (_, cause) => repairs.push(cause) } };
  const send = async (_, { topics }) => {
    const endOffset = topics[0].partitions[0].leaderEpoch === 3 ? 100 : sharedBelow;
    return { topics: [{ partitions: [{ errorCode: 0, endOffset }] }], compaction: reports };
  };
  const leader = { replica, leaderEpoch: 3, channel: { send } };
  const state = { replica, leaderEpoch: 3, leaderStartOffset: leaderStart, leaderHighWatermark: 100 };
  const { records = batchAt(given.next ?? 10), highWatermark = 100 } = given;
  return {
    ...{ replica, leader, stored, repairs },
    needsLease: () => needsLease(state, { records, highWatermark, logStartOffset: leaderStart }, clock),
    takeLease: async () => (await requestLease(leader, state, clock))(),
  };
}

test.each([
  [{}, false],
  [{ next: 11 }, true],
  [{ next: 11, lease: "granted" }, false],
  [{ next: 11, lease: "unsupported" }, false],
  [{ lease: "unsupported", absentMs: 500 }, false],
  [{ next: 11, isTiered: true }, false],
  [{ source, highWatermark: 10 }, true],
  [{ source, records: null }, false],
  [{ source, records: [] }, false],
  [{ source: { ...source, offset: 10 } }, false],
  [{ start: 10 }, true],
  [{ leaderStart: 10 }, true],
  [{ start: 10, highWatermark: 10 }, false],
  [{ start: 10, compacted: false }, false],
])("a follower with %j needs a lease: %p", (given, expected) => expect(following(given).needsLease()).toBe(expected));

test("an empty log has an implied lease", () => {
  const { needsLease, replica } = following({ start: 10 });
  needsLease();
  expect(replica.copyLease.kind).toBe("implied");
});

test("a gap after a long absence, under a leader without leases, copies the replica again", () => {
  const { needsLease, repairs } = following({ next: 11, lease: "unsupported", absentMs: 500 });
  expect(needsLease).toThrow(MustBeCopied);
  expect(repairs).toEqual(["compaction"]);
});

const reports = { ...NOTHING_REMOVED, tombstone: 40 };

test.each([
  [{ reports, source }, "granted", 40],
  [{ reports, lease: "implied" }, "granted", 40],
  [{ reports, leaderStart: 10 }, "granted", 40],
  [{ lease: "implied" }, "granted", 99],
  [{}, "unsupported", -1],
])("with %j the lease is %s, and the log inherits the tombstone mark %d", async (given, kind, tombstone) => {
  const { takeLease, replica, stored } = following(given);
  await takeLease();
  expect([replica.copyLease, stored]).toMatchObject([{ kind }, [{ tombstone }]]);
});

test.each([{ reports }, { reports, source, sharedBelow: 40 }])("with %j a tombstone was missed", async (given) => {
  const { takeLease, repairs, stored } = following(given);
  await expect(takeLease()).rejects.toThrow(MustBeCopied);
  expect([repairs, stored]).toEqual([["compaction"], []]);
});

test.each([
  { reports: { ...NOTHING_REMOVED, tombstone: 10 } },
  { reports: { ...NOTHING_REMOVED, marker: 10 } },
  { reports: NOTHING_REMOVED, lastExpired: 10 },
  { compacted: true },
])("with %j a batch of the former files is rejected", (given) =>
  expect(prepareFormerBatch(following(given).leader, batchAt(10))).rejects.toThrow("could revive a deleted key"),
);

test.each([
  [{ reports: { ...NOTHING_REMOVED, tombstone: 9 }, source }, [{ source: null }]],
  [{ compacted: false }, []],
])("with %j the former files may be used, and their lack of a batch is an error", async (given, marks) => {
  const { leader, stored } = following(given);
  const append = await prepareFormerBatch(leader, new Uint8Array(0));
  const failure = await append().catch((error) => error.message);
  expect([failure, stored]).toEqual(["the leader cannot read offset 10", marks]);
});
