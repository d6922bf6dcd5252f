/** A corrupt transaction index must neither expose aborted records nor hide committed ones. */
import { expect, test } from "bun:test";
import { putInt64 } from "../../protocol/records/batch.ts";
import { buildControlBatch } from "../../protocol/records/builder.ts";
import { snapshotName, txnIndexName } from "../files/names.ts";
import type { Log } from "../log/log.ts";
import { append, type Fixture, finish, fixture, opened, settle } from "../testing/log-fixture.ts";

const index = "/data/orders-0/00000000000000000000.txnindex";
const FIRST_OFFSET_AT = 10;
const LAST_OFFSET_AT = 18;
const STABLE_OFFSET_AT = 26;

let sequence = 0;
const data = (log: Log, producerId: number) =>
  append(log, { producerId, producerEpoch: 0, baseSequence: sequence++, isTransactional: true });

function marker(log: Log, producerId: number, type: "COMMIT" | "ABORT"): void {
  const place = { baseOffset: log.logEndOffset, partitionLeaderEpoch: 0, producerId, producerEpoch: 0 };
  const facts = { ...place, isTransactional: true };
  log.append(buildControlBatch(type, new Uint8Array(6), 1_700_000_000_000, facts), "coordinator");
}

/** Offsets: 0 and 1 committed at 2; 3 of another producer stays open; 4 and 5 aborted at 6. */
async function written(): Promise<Fixture> {
  const made = fixture();
  const log = await opened(made);
  sequence = 0;
  data(log, 9);
  data(log, 9);
  marker(log, 9, "COMMIT");
  append(log, { producerId: 8, producerEpoch: 0, baseSequence: 0, isTransactional: true });
  data(log, 9);
  data(log, 9);
  marker(log, 9, "ABORT");
  const closing = log.close();
  await settle(made.clock);
  await closing;
  return made;
}

test("accepts a valid entry", async () => {
  const log = await opened(await written(), { cleanShutdown: true });
  expect(log.abortedTransactions(0, 7)).toEqual([
    { producerId: 9, firstOffset: 4, lastOffset: 6, lastStableOffset: 3 },
  ]);
});

test("startup rebuilds an index that a power loss in a split has left with the next segment's entries", async () => {
  const made = await written();
  const log = await opened(made, { cleanShutdown: true });
  log.roll();
  marker(log, 8, "ABORT");
  await finish(made.clock, log.close());
  const { disk } = made;
  disk.plant(index, Buffer.concat([disk.contentOf(index), disk.contentOf(`/data/orders-0/${txnIndexName(7)}`)]));
  expect((await opened(made, { cleanShutdown: true })).abortedTransactions(0, 8)).toEqual([
    { producerId: 9, firstOffset: 4, lastOffset: 6, lastStableOffset: 3 },
    { producerId: 8, firstOffset: 3, lastOffset: 7, lastStableOffset: 8 },
  ]);
});

test.each([
  ["a later batch of the transaction", FIRST_OFFSET_AT, 5],
  ["an earlier transaction", FIRST_OFFSET_AT, 0],
  ["another producer's batch", FIRST_OFFSET_AT, 3],
  ["a transaction that is no longer open", STABLE_OFFSET_AT, 0],
  ["no open transaction", STABLE_OFFSET_AT, 7],
])("rejects an entry that names %s", async (_, at, offset) => {
  const made = await written();
  const bytes = made.disk.contentOf(index).slice();
  putInt64(bytes, at, offset);
  made.disk.plant(index, bytes);
  const log = await opened(made, { cleanShutdown: true });
  expect(() => log.abortedTransactions(0, 7)).toThrow(/txnindex is corrupt/);
});

test.each<[string, (entry: Uint8Array) => Uint8Array | null]>([
  ["is missing", () => null],
  ["is empty", () => new Uint8Array()],
  ["ends within its entry", (entry) => entry.slice(0, 20)],
  ["names another marker", (entry) => entry.with(LAST_OFFSET_AT + 7, 2)],
])("rebuilds an index that %s", async (_, change) => {
  const made = await written();
  const entry = made.disk.contentOf(index);
  const changed = change(entry);
  if (changed === null) made.disk.unlink(index);
  else made.disk.plant(index, changed);
  const log = await opened(made, { cleanShutdown: true });
  expect(log.abortedTransactions(4, 5)).toEqual([
    { producerId: 9, firstOffset: 4, lastOffset: 6, lastStableOffset: 3 },
  ]);
  expect(made.disk.contentOf(index)).toEqual(entry);
});

test.each([true, false])(
  "rebuilds the index of a later segment, with its producer snapshot: %p",
  async (hasSnapshot) => {
    const made = fixture();
    const log = await opened(made);
    sequence = 0;
    for (const _ of [0, 1]) {
      data(log, 9);
      log.roll();
    }
    marker(log, 9, "ABORT");
    await finish(made.clock, log.close());
    const path = `/data/orders-0/${txnIndexName(2)}`;
    const entry = made.disk.contentOf(path);
    for (const each of hasSnapshot ? [path] : [path, `/data/orders-0/${snapshotName(2)}`]) made.disk.unlink(each);
    const again = await opened(made, { cleanShutdown: true });
    const read = again.read(0, 1000, 3, true);
    await finish(made.clock, Promise.resolve(read.prepare(true)));
    expect(made.disk.contentOf(path)).toEqual(entry);
    expect(read.aborted()).toMatchObject([{ firstOffset: 0, lastOffset: 2 }]);
  },
);

test("a transaction stays open when the only producer snapshot is deleted", async () => {
  const made = await written();
  made.disk.unlink(`/data/orders-0/${snapshotName(7)}`);
  const log = await opened(made, { cleanShutdown: true });
  log.updateHighWatermark(7);
  expect(log.lastStableOffset).toBe(3);
});

test.each([
  [FIRST_OFFSET_AT, 5, 5],
  [STABLE_OFFSET_AT, 7, 4],
])("an entry may leave out only the batches below the log start: field %d", async (at, offset, lowestStart) => {
  const read = async (logStartOffset: number) => {
    const made = await written();
    const bytes = made.disk.contentOf(index).slice();
    putInt64(bytes, at, offset);
    made.disk.plant(index, bytes);
    const log = await opened(made, { cleanShutdown: true });
    log.updateHighWatermark(7);
    log.advanceLogStart(logStartOffset, "records deleted");
    return log.abortedTransactions(logStartOffset, 7);
  };
  expect(await read(lowestStart)).toHaveLength(1);
  await expect(read(lowestStart - 1)).rejects.toThrow(/txnindex is corrupt/);
});

/**
 * Producer 9 aborts at the start of a second segment. That segment's snapshot is lost, and a truncation writes it again
 * from a log start offset of 1. Returns the aborted transactions, after `firstOffset` has replaced the entry's.
 */
async function abortedAfterRebuild(fillFirstSegment: (log: Log) => void, firstOffset?: number) {
  const made = fixture();
  const log = await opened(made);
  sequence = 0;
  fillFirstSegment(log);
  const base = log.logEndOffset;
  log.roll();
  marker(log, 9, "ABORT");
  append(log);
  log.updateHighWatermark(base + 1);
  log.advanceLogStart(1, "records deleted");
  await finish(made.clock, log.close());
  const snapshot = `/data/orders-0/${snapshotName(base)}`;
  made.disk.unlink(snapshot);
  if (firstOffset !== undefined) {
    const path = snapshot.replace(".snapshot", ".txnindex");
    const bytes = made.disk.contentOf(path).slice();
    putInt64(bytes, FIRST_OFFSET_AT, firstOffset);
    made.disk.plant(path, bytes);
  }
  const again = await opened(made, { cleanShutdown: true, logStartOffset: 1 });
  await finish(made.clock, again.truncateTo(base + 1));
  expect(made.disk.info(snapshot)).not.toBeNull();
  return again.abortedTransactions(1, base + 1);
}

test("accepts a first offset that a rebuilt snapshot has forgotten", async () => {
  const aborted = await abortedAfterRebuild((log) => {
    data(log, 9);
    data(log, 9);
  });
  expect(aborted).toMatchObject([{ producerId: 9, firstOffset: 0 }]);
});

test("accepts a last stable offset that a rebuilt snapshot has forgotten", async () => {
  const aborted = await abortedAfterRebuild((log) => {
    append(log, { producerId: 8, producerEpoch: 0, baseSequence: 0, isTransactional: true });
    data(log, 9);
  });
  expect(aborted).toMatchObject([{ firstOffset: 1, lastStableOffset: 0 }]);
});

test("rejects a first offset below the log start that would hide a committed transaction", async () => {
  const fill = (log: Log) => {
    data(log, 9);
    data(log, 9);
    marker(log, 9, "COMMIT");
    data(log, 9);
  };
  expect(await abortedAfterRebuild(fill)).toMatchObject([{ firstOffset: 3 }]);
  await expect(abortedAfterRebuild(fill, 0)).rejects.toThrow(/txnindex is corrupt/);
});

test.each([
  [3, true],
  [4, false],
  [5, false],
])(
  "accepts an Apache follower's entry that names a later transaction of the same fetch: %d, %p",
  async (stable, isRight) => {
    const made = fixture();
    const log = await opened(made);
    sequence = 0;
    data(log, 9);
    marker(log, 9, "ABORT"); // at 1
    append(log);
    append(log, { producerId: 8, producerEpoch: 0, baseSequence: 0, isTransactional: true }); // at 3
    append(log, { producerId: 7, producerEpoch: 0, baseSequence: 0, isTransactional: true });
    const closing = log.close();
    await settle(made.clock);
    await closing;
    const bytes = made.disk.contentOf(index).slice();
    putInt64(bytes, STABLE_OFFSET_AT, stable);
    made.disk.plant(index, bytes);
    const again = await opened(made, { cleanShutdown: true });
    if (isRight) expect(again.abortedTransactions(0, 5)).toMatchObject([{ producerId: 9, lastStableOffset: stable }]);
    else expect(() => again.abortedTransactions(0, 5)).toThrow(/txnindex is corrupt/);
  },
);

test("accepts such an entry after compaction has removed that transaction and the rest of the segment", async () => {
  const made = fixture();
  const log = await opened(made);
  sequence = 0;
  data(log, 9);
  marker(log, 9, "ABORT"); // at 1
  append(log);
  const began = append(log, { producerId: 8, producerEpoch: 0, baseSequence: 0, isTransactional: true }); // at 3
  log.roll();
  append(log);
  const closing = log.close();
  await settle(made.clock);
  await closing;
  const bytes = made.disk.contentOf(index).slice();
  putInt64(bytes, STABLE_OFFSET_AT, 3);
  made.disk.plant(index, bytes);
  const first = index.replace(".txnindex", ".log");
  made.disk.plant(first, made.disk.contentOf(first).slice(0, -began.length));
  const again = await opened(made, { cleanShutdown: true });
  expect(again.abortedTransactions(0, 5)).toMatchObject([{ producerId: 9, lastStableOffset: 3 }]);
});

test("a read at the log end does not scan all aborted transactions", async () => {
  const made = fixture({ segmentIndexBytes: 100_000 });
  const log = await opened(made);
  sequence = 0;
  for (let n = 0; n < 1000; n++) {
    data(log, 9);
    marker(log, 9, "ABORT");
  }
  const before = made.disk.counts.get("read") ?? 0;
  expect(log.abortedTransactions(1996, 2000).map(({ lastOffset }) => lastOffset)).toEqual([1997, 1999]);
  expect((made.disk.counts.get("read") ?? 0) - before).toBeLessThan(20);
});

test("validates the indexes of later segments before the turn that responds", async () => {
  const made = fixture({ segmentIndexBytes: 100_000 });
  const log = await opened(made);
  sequence = 0;
  append(log);
  for (let segment = 0; segment < 2; segment++) {
    log.roll();
    for (let n = 0; n < 200; n++) append(log, { valueBytes: 9000 });
    data(log, 9);
    marker(log, 9, "ABORT");
  }
  log.roll();
  append(log);
  await Promise.all([log.close(), settle(made.clock)]);
  const again = await opened(made, { cleanShutdown: true });
  const read = again.read(0, 1000, again.logEndOffset, true);
  await Promise.all([read.prepare(true), settle(made.clock)]);
  const readsOf = (use: () => void) => {
    const reads = () => (made.disk.counts.get("read") ?? 0) + (made.disk.counts.get("readInto") ?? 0);
    const before = reads();
    use();
    return reads() - before;
  };
  expect(readsOf(() => expect(read.aborted()).toEqual([]))).toBeLessThan(20);
  expect(read.prepare(true)).toBeNull();
  // The first marker ends the search, so this read does not visit the next segment.
  expect(readsOf(() => again.abortedTransactions(0, again.logEndOffset))).toBeGreaterThan(200);
});

test("caches the error of a corrupt index", async () => {
  const made = fixture({ segmentIndexBytes: 100_000 });
  const log = await opened(made);
  sequence = 0;
  for (let n = 0; n < 200; n++) append(log, { valueBytes: 9000 });
  data(log, 9);
  marker(log, 9, "ABORT");
  log.roll();
  await Promise.all([log.close(), settle(made.clock)]);
  const bytes = made.disk.contentOf(index);
  putInt64(bytes, FIRST_OFFSET_AT, 7);
  made.disk.plant(index, bytes);
  const again = await opened(made, { cleanShutdown: true });
  const countReads = () => {
    const before = made.disk.counts.get("read") ?? 0;
    expect(() => again.abortedTransactions(0, 201)).toThrow(/txnindex is corrupt/);
    return (made.disk.counts.get("read") ?? 0) - before;
  };
  expect(countReads()).toBeGreaterThan(200);
  expect(countReads()).toBeLessThan(5);
  expect(again.read(0, 1000, 201, true).prepare(true)).toBeNull();
  await Promise.all([again.truncateTo(150), settle(made.clock)]);
  expect(again.abortedTransactions(0, 150)).toEqual([]);
});
