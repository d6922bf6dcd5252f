/** Each kind of corruption gives exactly its findings: damage where the data was fsynced, and otherwise a note. */
import { describe, expect, test } from "bun:test";
import type { MemoryDisk } from "../../base/testing/memory-disk.ts";
import { putInt32, putInt64, setBaseOffset, setPartitionLeaderEpoch, writeCrc } from "../../protocol/records/batch.ts";
import * as checkpoint from "../files/checkpoint.ts";
import { indexName, logName, snapshotName, timeIndexName, txnIndexName } from "../files/names.ts";
import { CLEAN_SHUTDOWN_FILE } from "../log-dir/clean-shutdown.ts";
import { LOCK_FILE } from "../log-dir/log-dir.ts";
import { diskWith, imageOf } from "../testing/images.ts";
import { batchAt, finish, fixture, opened } from "../testing/log-fixture.ts";
import { legacyMessageAt, markerAt } from "../testing/special-batches.ts";
import { type DirectoryKnowledge, usedByAnother, verifyCheckpoints, verifyPartitions } from "./directory.ts";
import { type PartitionToVerify, verifyPartition } from "./partition.ts";
import { VerifyReport } from "./report.ts";

const LOG = "/data/orders-0";
const TOPIC_ID = "S7lkWmYJQbS8F3X3Ho0dCw";
const EPOCHS = "leader-epoch-checkpoint";
const SIZE = batchAt(0).length;
const utf8 = new TextEncoder();

/**
 * Segment 0 has offsets 0 to 2, in epoch 0. Segment 3 has an aborted transaction, and segment 6 two batches, in
 * epoch 2.
 */
const image = await (async () => {
  const made = fixture({ indexIntervalBytes: 0 });
  const log = await opened(made);
  log.assignTopicId(TOPIC_ID);
  for (let offset = 0; offset < 8; offset++) {
    if (offset === 3 || offset === 6) log.roll();
    const common = { epoch: offset < 3 ? 0 : 2, timestamp: 1_700_000_000_000 + offset };
    const producer = offset === 3 ? { producerId: 7, producerEpoch: 0, baseSequence: 0, isTransactional: true } : {};
    const bytes =
      offset === 5 ? markerAt(5, "ABORT", { ...common, producerId: 7 }) : batchAt(offset, { ...common, ...producer });
    log.append(bytes, "replication");
  }
  await finish(made.clock, log.close());
  return imageOf(made.disk);
})();

type Change = string | Uint8Array | null | ((bytes: Uint8Array) => unknown);

/** A function changes the bytes in place, or returns others. Names are relative to the log unless they are absolute. */
function changed(changes: Record<string, Change>): MemoryDisk {
  const contents = Object.entries(changes).map(([name, change]) => {
    const path = name.startsWith("/") ? name : `${LOG}/${name}`;
    if (typeof change !== "function") return [path, typeof change === "string" ? utf8.encode(change) : change];
    const bytes = (image.get(path) as Uint8Array).slice();
    const result = change(bytes);
    return [path, result instanceof Uint8Array ? result : bytes];
  });
  return diskWith(image, Object.fromEntries(contents));
}

const flip = (at: number) => (bytes: Uint8Array) => bytes.with(at, (bytes.at(at) as number) ^ 1);
const cut = (count: number) => (bytes: Uint8Array) => bytes.slice(0, -count);
const extended =
  (...more: number[]) =>
  (bytes: Uint8Array) =>
    Uint8Array.of(...bytes, ...more);
const segment = (base: number) => [logName, indexName, timeIndexName, txnIndexName].map((name) => name(base));
const without = (...names: string[]) => Object.fromEntries(names.map((name) => [name, null]));
const epochs = (...lines: string[]) => ({ [EPOCHS]: checkpoint.checkpointText(lines) });

function linesOf({ findings }: VerifyReport): string[] {
  return findings.map(({ severity, path, position, message }) => {
    const name = (path.split("/").at(-1) as string).replace(/^0+(?=\d)/, "");
    return `${severity} ${name}${position === null ? "" : `@${position}`}: ${message}`;
  });
}

async function verified(changes: Record<string, Change>, options: Partial<PartitionToVerify> = {}) {
  const [disk, report] = [changed(changes), new VerifyReport()];
  const offsets = { recoveryPoint: 8, highWatermark: 8, logStart: 0 };
  const known = { clean: true, compacted: false, topicId: TOPIC_ID, checkRecord: null, breathe: async () => {} };
  const { end } = await verifyPartition({
    disk,
    report,
    directory: LOG,
    name: "orders-0",
    ...offsets,
    ...known,
    ...options,
  });
  expect(disk.openFiles).toBe(0);
  return { report, end };
}

const crashedAt = (recoveryPoint: number) => ({ clean: false, recoveryPoint, highWatermark: null });

test("a valid log has no finding, and every file, byte, batch and record is counted", async () => {
  const epochsSeen = new Set<number>();
  const { report, end } = await verified(
    {},
    { alone: true, leaderEpoch: 2, onEpoch: (epoch) => epochsSeen.add(epoch) },
  );
  const bytes = [...image.values()].reduce((sum, { length }) => sum + length, 0);
  expect([linesOf(report), report.damaged, end, [...epochsSeen]]).toEqual([[], false, 8, [0, 2]]);
  expect(report.counts).toEqual({ partitions: 1, files: image.size, bytes, batches: 8, records: 8 });
});

const partitionCases: Record<string, [Record<string, Change>, Partial<PartitionToVerify>?]> = {
  "a flipped record": [{ [logName(0)]: flip(2 * SIZE - 2) }],
  "an unknown magic byte": [{ [logName(6)]: (bytes) => bytes.with(SIZE + 16, 3) }],
  "a flipped record at the recovery point": [{ [logName(0)]: flip(2 * SIZE - 2) }, crashedAt(1)],
  "a flipped record just below the recovery point": [{ [logName(0)]: flip(2 * SIZE - 2) }, crashedAt(2)],
  "a flipped record below the high watermark": [
    { [logName(6)]: flip(SIZE - 2) },
    { ...crashedAt(0), highWatermark: 7 },
  ],
  "a torn tail after a clean shutdown": [{ [logName(6)]: cut(5) }],
  "a torn tail after a crash": [{ [logName(6)]: cut(5) }, crashedAt(7)],
  "a base offset that is too low": [{ [logName(0)]: (bytes) => setBaseOffset(bytes, SIZE, 0) }],
  "a base offset that is too high": [{ [logName(6)]: (bytes) => setBaseOffset(bytes, 0, 16) }],
  "a last base offset that is too high": [{ [logName(6)]: (bytes) => setBaseOffset(bytes, SIZE, 17) }],
  "a base offset far from its segment": [{ [logName(6)]: (bytes) => setBaseOffset(bytes, SIZE, 2 ** 32) }],
  "a gap that compaction left": [{ [logName(0)]: batchAt(2), [indexName(0)]: "", [timeIndexName(0)]: "" }],
  "a missing segment": [without(...segment(3))],
  "a missing segment of a compacted log": [without(...segment(3)), { compacted: true }],
  "a missing segment above the recovery point": [without(...segment(3)), crashedAt(3)],
  "a missing segment that Apache may have left": [without(...segment(3)), { ...crashedAt(3), gapsAreLosses: false }],
  "a deleted first segment": [{ ...without(...segment(0)), ...epochs("2 3") }, { logStart: 3 }],
  "deleted segments whose snapshot is left": [without(...segment(0), ...segment(3)), { logStart: null }],
  "an overlapping segment": [{ [logName(2)]: "", [indexName(2)]: "", [timeIndexName(2)]: "" }],
  "no segment": [without(...segment(0), ...segment(3), ...segment(6))],
  "a wrong record count": [{ [logName(6)]: (bytes) => [putInt32(bytes, 57, 2), writeCrc(bytes, 0)] }],
  "a record outside its batch": [{ [logName(6)]: (bytes) => [bytes.set([2], 64), writeCrc(bytes, 0)] }],
  "a record that its topic's check rejects": [{}, { checkRecord: (_, isControl) => (isControl ? "no markers" : null) }],
  "old messages": [
    {
      [logName(0)]: Buffer.concat(
        [0, 2, 2].map((offset) => legacyMessageAt(offset, { magic: 0, key: "k", value: "v" })),
      ),
      [indexName(0)]: "",
      [timeIndexName(0)]: "",
    },
  ],
  "a batch of another epoch": [{ [logName(6)]: (bytes) => setPartitionLeaderEpoch(bytes, 0, 1) }],
  "a batch of another epoch above the recovery point": [
    { [logName(6)]: (bytes) => setPartitionLeaderEpoch(bytes, 0, 1) },
    crashedAt(6),
  ],
  "a batch without an epoch": [{ [logName(6)]: (bytes) => setPartitionLeaderEpoch(bytes, 0, -1) }],
  "an epoch that begins late": [epochs("0 0", "2 4")],
  "epochs that do not ascend": [epochs("0 0", "0 3")],
  "epoch offsets that do not ascend": [epochs("0 0", "2 0")],
  "an epoch that is no number": [epochs("x 0")],
  "an epoch offset that is no number": [epochs("0 -1")],
  "a torn epoch checkpoint": [{ [EPOCHS]: cut(1) }],
  "no epoch checkpoint": [without(EPOCHS)],
  "an epoch at the log end": [epochs("0 0", "2 3", "3 8")],
  "an epoch beyond the log end": [epochs("0 0", "2 3", "3 9")],
  "an epoch beyond the log end after a crash": [epochs("0 0", "2 3", "3 9"), crashedAt(8)],
  "an epoch that no leader had": [{}, { leaderEpoch: 1 }],
  "epochs below the log start": [{}, { logStart: 1 }],
  "epochs below the log start after a crash": [{}, { ...crashedAt(8), logStart: 1 }],
  "a low high watermark": [{}, { highWatermark: 7 }],
  "a low high watermark without followers": [{}, { highWatermark: 7, alone: true }],
  "a low high watermark without followers after a crash": [{}, { ...crashedAt(7), highWatermark: 7, alone: true }],
  "a low recovery point": [{}, { recoveryPoint: 7 }],
  "a low recovery point of the metadata log": [{}, { recoveryPoint: 7, mayEndUncommitted: true }],
  "no checkpointed offsets": [{}, { recoveryPoint: null, highWatermark: null, logStart: null, alone: true }],
  "offsets beyond the log end": [{}, { ...crashedAt(9), highWatermark: 9, logStart: 9 }],
  "an index entry with another offset": [{ [indexName(0)]: (bytes) => putInt32(bytes, 0, 2) }],
  "an index entry inside a batch": [{ [indexName(0)]: (bytes) => putInt32(bytes, 4, 5) }],
  "an index entry beyond the segment": [{ [indexName(0)]: extended(0, 0, 0, 9, 0, 0, 9, 0) }],
  "a torn index below the recovery point": [{ [indexName(0)]: cut(1) }, crashedAt(3)],
  "a torn index above the recovery point": [{ [indexName(0)]: cut(1), [indexName(6)]: cut(1) }, crashedAt(2)],
  "an untrimmed index": [
    { [indexName(6)]: extended(...Array(8).fill(0)), [timeIndexName(6)]: extended(...Array(12).fill(0)) },
  ],
  "an untrimmed index after a crash": [{ [indexName(6)]: extended(...Array(8).fill(0)) }, crashedAt(8)],
  "a time index entry with another time": [{ [timeIndexName(0)]: (bytes) => putInt64(bytes, 0, 5) }],
  "a repeated time index entry": [{ [timeIndexName(6)]: (bytes) => Uint8Array.of(...bytes, ...bytes.slice(-12)) }],
  "a time index entry below the segment": [{ [timeIndexName(6)]: (bytes) => putInt32(bytes, 8, -1) }],
  "a missing index": [without(timeIndexName(0))],
  "a missing transaction index": [without(txnIndexName(3))],
  "a missing transaction index above the recovery point": [without(txnIndexName(3)), crashedAt(5)],
  "a missing transaction index below a compacted log's start": [
    { ...without(txnIndexName(3)), ...epochs("2 6") },
    { compacted: true, logStart: 6 },
  ],
  "an aborted transaction with another start": [{ [txnIndexName(3)]: (bytes) => putInt64(bytes, 10, 4) }],
  "an aborted transaction with another start in a compacted log": [
    { [txnIndexName(3)]: (bytes) => putInt64(bytes, 10, 4) },
    { compacted: true },
  ],
  "an aborted transaction with another end": [{ [txnIndexName(3)]: (bytes) => putInt64(bytes, 18, 4) }],
  "a transaction index of another version and length": [{ [txnIndexName(3)]: (bytes) => extended(0)(flip(1)(bytes)) }],
  "a flipped snapshot at the recovery point": [{ [snapshotName(6)]: flip(20) }, crashedAt(6)],
  "a flipped snapshot above the recovery point": [{ [snapshotName(6)]: flip(20) }, crashedAt(5)],
  "a snapshot of a later state": [{ [snapshotName(1)]: image.get(`${LOG}/${snapshotName(6)}`) ?? null }],
  "a snapshot inside a transaction": [{ [snapshotName(4)]: image.get(`${LOG}/${snapshotName(6)}`) ?? null }],
  "a snapshot beyond the log end": [{ [snapshotName(9)]: image.get(`${LOG}/${snapshotName(6)}`) ?? null }],
  "a snapshot beyond the log end after a crash": [
    { [snapshotName(9)]: image.get(`${LOG}/${snapshotName(6)}`) ?? null },
    crashedAt(8),
  ],
  "another topic's id": [{}, { topicId: "another" }],
  "an unknown topic id": [{}, { topicId: null }],
  "text after the topic id": [{ "partition.metadata": extended(10, 120) }],
  "text instead of the topic id": [{ "partition.metadata": "x" }],
  "other files": [
    { "notes.log": "", "1.txt": "", own: "", [`${logName(0)}.deleted`]: "", [indexName(1)]: "", "x.index": "" },
    { isForeign: (name) => name === "own" },
  ],
};

test.each(Object.entries(partitionCases))("%s", async (_, [changes, options]) => {
  expect(linesOf((await verified(changes, options)).report)).toMatchSnapshot();
});

describe("a log directory", () => {
  const offsets = (offset: number, topic = "orders") => [{ topic, partition: 0, offset }];
  const offsetsText = (list: checkpoint.PartitionOffset[], isSynced = false) =>
    checkpoint.offsetLinesText(list.length, list.map(checkpoint.offsetLine).join(""), isSynced);
  const [points, watermarks, starts, cleaned, marker] = [
    checkpoint.RECOVERY_POINTS_FILE,
    checkpoint.HIGH_WATERMARKS_FILE,
    checkpoint.LOG_STARTS_FILE,
    checkpoint.CLEANER_OFFSETS_FILE,
    CLEAN_SHUTDOWN_FILE,
  ].map((name) => `/data/${name}`) as [string, string, string, string, string];
  const stopped = {
    [points]: offsetsText(offsets(8)),
    [watermarks]: offsetsText(offsets(8), true),
    [marker]: '{"version":0,"brokerEpoch":5}',
  };
  const copy = (name: string) =>
    Object.fromEntries(
      [...image].map(([path, bytes]) => [
        path.replace("orders-0", name),
        path.endsWith(logName(6)) ? flip(70)(bytes) : bytes,
      ]),
    );
  const id = "0".repeat(32);
  const crashed = { [marker]: null, [points]: offsetsText(offsets(3)) };

  const cases: Record<string, [Record<string, Change>, Partial<DirectoryKnowledge>?]> = {
    "that was shut down cleanly": [{ "/data/remote-log-index-cache/x": "", "/data/skipped-0/x": "" }],
    "with an empty marker": [{ [marker]: "" }],
    "with text before the marker": [{ [marker]: ' {"version":0,"brokerEpoch":5}' }],
    "with text after the marker": [{ [marker]: '{"version":0,"brokerEpoch":5}x' }],
    "with a torn checkpoint": [{ [points]: "0\n1\n" }],
    "with a negative offset": [{ [starts]: offsetsText(offsets(-1)), [cleaned]: offsetsText(offsets(0)) }],
    "with a huge offset": [{ [cleaned]: offsetsText(offsets(2 ** 60)) }],
    "with checkpoints beyond the log": [
      { [points]: offsetsText(offsets(9)), [watermarks]: offsetsText(offsets(9)), [starts]: offsetsText(offsets(9)) },
    ],
    "that lacks a checkpointed partition": [
      { [starts]: offsetsText([...offsets(0, "gone"), ...offsets(0, "skipped")]) },
    ],
    "that lacks it after a crash": [{ ...crashed, [starts]: offsetsText(offsets(0, "gone")) }],
    "with corruption below our high watermark": [{ ...crashed, [logName(6)]: flip(70) }],
    "with corruption below Apache's high watermark": [
      { ...crashed, [logName(6)]: flip(70), [watermarks]: offsetsText(offsets(8)) },
    ],
    "with a gap that Apache left": [{ ...crashed, ...without(...segment(3)), [watermarks]: offsetsText(offsets(8)) }],
    "with a gap above our recovery point": [{ ...crashed, ...without(...segment(3)), [watermarks]: null }],
    "with a gap in a log that was compacted": [{ ...without(...segment(3)), [cleaned]: offsetsText(offsets(6)) }],
    "with a gap in a compacted topic": [without(...segment(3)), { compacts: () => true }],
    "that contradicts the metadata": [
      { [watermarks]: offsetsText(offsets(7), true) },
      { isAlone: () => true, leaderEpoch: () => 1, topicId: () => "another" },
    ],
    "whose metadata may be older after a crash": [crashed, { leaderEpoch: () => 1 }],
    "with a foreign directory": [{ "/data/backups/x": "" }],
    "with corrupt logs that were deleted, stray or moving": [
      { ...copy(`orders-0.${id}-delete`), ...copy(`orders-0.${id}-stray`), ...copy(`orders-0.${id}-future`) },
    ],
  };

  test.each(Object.entries(cases))("%s", async (_, [changes, known]) => {
    const [disk, report] = [changed({ ...stopped, ...changes }), new VerifyReport()];
    const unknown = { topicId: () => null, leaderEpoch: () => null, checkRecord: () => null };
    const knowledge = { ...unknown, isAlone: () => false, compacts: () => false, ...known };
    const directory = { disk, report, path: "/data", knowledge, skipTopic: "skipped", breathe: async () => {} };
    await verifyPartitions(directory, verifyCheckpoints(disk, "/data", report));
    expect(linesOf(report)).toMatchSnapshot();
    expect(disk.openFiles).toBe(0);
  });

  test("is locked while it is verified", () => {
    expect(usedByAnother(changed({}), "/data")).not.toBeNull();
    const disk = changed({ [`/data/${LOCK_FILE}`]: "" });
    const release = usedByAnother(disk, "/data");
    expect(usedByAnother(disk, "/data")).toBeNull();
    release?.();
    expect(usedByAnother(disk, "/data")).not.toBeNull();
  });
});

test("a report lists ten findings of a file, counts the others, and shows its progress", () => {
  const progress: number[] = [];
  const report = new VerifyReport(({ bytes }) => progress.push(bytes));
  for (let n = 0; n < 12; n++) report.note("/a", "note");
  expect([report.damaged, report.needsRecovery]).toEqual([false, false]);
  report.damage("/b", "damage");
  for (const bytes of [5, 6]) report.read(bytes);
  expect([report.findings.length, report.untold, report.damaged, progress]).toEqual([11, 2, true, [5, 11]]);
});
