/**
 * A log against a list of batches, through appends, truncations, deletions and restarts. Every kind of read is
 * compared after each step.
 */
import { expect, test } from "bun:test";
import type { Dice } from "../../base/testing/dice.ts";
import { type Model, modelTest, runHistory, stepsOf } from "../../base/testing/model.ts";
import { batchAt, type Fixture, finish, fixture, opened } from "../testing/log-fixture.ts";
import { markerAt } from "../testing/special-batches.ts";
import { verifyPartition } from "../verify/partition.ts";
import { VerifyReport } from "../verify/report.ts";
import type { Log } from "./log.ts";

const NOW_MS = 1_700_000_000_000;

type Step =
  | { kind: "append"; count: number; timestamp: number; producerId: number; isNewEpoch: boolean }
  | { kind: "end"; producerId: number; isCommit: boolean }
  | { kind: "commit" | "truncate" | "deleteRecords"; back: number }
  | { kind: "roll" | "restart" | "crash" };

interface Batch {
  readonly first: number;
  readonly last: number;
  /** Of the first record. Each next one is a millisecond later. */
  readonly timestamp: number;
  readonly epoch: number;
  readonly producerId: number;
  readonly marker: "COMMIT" | "ABORT" | null;
  readonly bytes: Uint8Array;
}

interface Transaction {
  readonly producerId: number;
  readonly first: number;
  marker: Batch | null;
}

/** Producer 1 is idempotent, 2 and 3 are transactional, and -1 is none. */
const isTransactional = (producerId: number): boolean => producerId >= 2;

class Run {
  readonly made: Fixture;
  log!: Log;
  /** Also those below the log start offset. */
  batches: Batch[] = [];
  start = 0;
  highWatermark = 0;
  epoch = 0;
  /** A producer snapshot does not say whether a marker below it is replicated, here as in Apache Kafka. */
  rebuiltAt = 0;
  /** The log start offset when the producers were last rebuilt. */
  rebuiltFrom = 0;

  constructor(made: Fixture) {
    this.made = made;
  }

  get end(): number {
    return (this.batches.at(-1)?.last ?? -1) + 1;
  }

  dataOf(producerId: number): Batch[] {
    return this.batches.filter((each) => each.producerId === producerId && each.marker === null);
  }

  sequenceAfter(producerId: number): number {
    return this.dataOf(producerId).reduce((sum, { first, last }) => sum + last - first + 1, 0);
  }

  /**
   * A rebuild drops the snapshots up to the log start offset, as Apache Kafka's `truncateAndReload` does. If only a
   * marker of the producer remains, the log knows its epoch but no sequence, and rejects its next batch.
   */
  mayHaveLostSequence(producerId: number): boolean {
    const lastData = this.dataOf(producerId).at(-1)?.last ?? Infinity;
    const hasMarkerAfter = this.batches.some((each) => each.producerId === producerId && each.first > lastData);
    return lastData < this.rebuiltFrom && hasMarkerAfter;
  }

  /** As the batches from `offset` on show them. Once it has rebuilt its producers, a log may know nothing of deleted ones. */
  transactionsFrom(offset: number): Transaction[] {
    const all: Transaction[] = [];
    for (const batch of this.batches.filter(({ producerId, last }) => isTransactional(producerId) && last >= offset)) {
      const open = all.find(({ producerId, marker }) => producerId === batch.producerId && marker === null);
      if (open !== undefined && batch.marker !== null) open.marker = batch;
      if (open === undefined && batch.marker === null)
        all.push({ producerId: batch.producerId, first: batch.first, marker: null });
    }
    return all;
  }

  /** The start of the batch that is `back` batches from the end, but not below `lowest`. */
  boundary(back: number, lowest: number): number {
    const offset = back === 0 ? this.end : (this.batches.at(-back)?.first ?? 0);
    return Math.max(offset, this.batches.find(({ first }) => first >= lowest)?.first ?? this.end);
  }

  append(step: Extract<Step, { kind: "append" | "end" }>): void {
    const { end: first } = this;
    const { producerId } = step;
    if (step.kind === "append" && step.isNewEpoch) this.epoch++;
    const { count, timestamp } = step.kind === "append" ? step : { count: 1, timestamp: NOW_MS };
    const common = { timestamp, epoch: this.epoch, producerId };
    const marker = step.kind === "append" ? null : step.isCommit ? "COMMIT" : "ABORT";
    const producer = {
      producerEpoch: 0,
      baseSequence: this.sequenceAfter(producerId),
      isTransactional: isTransactional(producerId),
    };
    const bytes =
      marker === null
        ? batchAt(first, { ...common, count, ...(producerId > 0 && producer) })
        : markerAt(first, marker, common);
    try {
      const result = this.log.append(bytes, marker === null ? "client" : "coordinator");
      expect(result).toMatchObject({ duplicate: false, firstOffset: first, lastOffset: first + count - 1 });
    } catch (failure) {
      if (this.mayHaveLostSequence(producerId) && /the last sequence is -1$/.test(String(failure))) return;
      throw failure;
    }
    this.batches.push({ ...common, first, last: first + count - 1, marker, bytes });
  }

  async apply(step: Step, dice: Dice): Promise<void> {
    const { log, made } = this;
    if (step.kind === "append" || step.kind === "end") this.append(step);
    else if (step.kind === "roll") log.roll();
    else if (step.kind === "commit") {
      this.highWatermark = log.updateHighWatermark(this.boundary(step.back, this.highWatermark));
    } else if (step.kind === "deleteRecords") {
      this.start = Math.max(this.start, this.highWatermark - step.back);
      log.advanceLogStart(this.start, "records deleted");
    } else if (step.kind === "truncate") {
      const offset = this.boundary(step.back, this.highWatermark);
      expect(await finish(made.clock, log.truncateTo(offset))).toBe(offset < this.end);
      if (offset < this.end) [this.rebuiltAt, this.rebuiltFrom] = [offset, this.start];
      this.batches = this.batches.filter(({ last }) => last < offset);
    } else await this.restart(step.kind === "restart", dice);
  }

  async restart(isClean: boolean, dice: Dice): Promise<void> {
    const { log, made } = this;
    await finish(made.clock, isClean ? log.close() : log.sync());
    made.disk.crash();
    if (isClean) await this.verify();
    if (dice.chance(0.3)) this.removeRebuiltFiles(dice);
    // A broker checkpoints recovery points less often than high watermarks, so after a crash they can be far behind.
    const recoveryPoint = isClean ? log.recoveryPoint : dice.pick([0, log.recoveryPoint]);
    const checkpoints = { logStartOffset: this.start, highWatermark: this.highWatermark, recoveryPoint };
    this.log = await finish(made.clock, opened(made, { cleanShutdown: isClean, ...checkpoints }));
    // A clean shutdown leaves a snapshot at the end.
    if (!isClean || this.start === this.end) this.rebuiltFrom = this.start;
    // The end of a transaction that was complete before the restart counts as replicated.
    this.highWatermark = this.log.updateHighWatermark(this.end);
  }

  /** An operator may delete the files that startup rebuilds from the batches. */
  removeRebuiltFiles(dice: Dice): void {
    const { disk } = this.made;
    const { directory } = this.log;
    for (const { name } of disk.list(directory)) {
      const isRebuilt = /\.index$|\.timeindex$|^leader-epoch-checkpoint$/.test(name);
      if (!isRebuilt || !dice.chance(0.6)) continue;
      disk.unlink(`${directory}/${name}`);
      // A segment is reindexed by recovering it, which rebuilds the producers as after a crash.
      if (name.endsWith("index")) this.rebuiltFrom = this.start;
    }
  }

  /** `odradek verify` finds no corruption in the closed log. */
  async verify(): Promise<void> {
    const report = new VerifyReport();
    const { directory, name } = this.log;
    const unknown = { recoveryPoint: null, highWatermark: null, topicId: null, checkRecord: null };
    const known = { directory, name, clean: true, compacted: false, logStart: this.start };
    await verifyPartition({ disk: this.made.disk, report, breathe: async () => {}, ...known, ...unknown });
    expect(report.findings.filter(({ severity }) => severity === "damage")).toEqual([]);
  }

  checkOffsets(): void {
    const { log, start, end, highWatermark } = this;
    const stableIfReplicatedTo = (offset: number, from: number): number => {
      const unstable = this.transactionsFrom(from).filter(({ marker }) => marker === null || marker.first >= offset);
      return Math.min(highWatermark, ...unstable.map(({ first }) => Math.max(first, start)));
    };
    expect([log.logStartOffset, log.highWatermark, log.logEndOffset]).toEqual([start, highWatermark, end]);
    expect(log.lastStableOffset).toBeGreaterThanOrEqual(stableIfReplicatedTo(highWatermark, 0));
    expect(log.lastStableOffset).toBeLessThanOrEqual(
      stableIfReplicatedTo(Math.max(highWatermark, this.rebuiltAt), start),
    );
    for (const offset of [start - 1, end + 1])
      expect(() => log.readCopy(offset, 1, end, true)).toThrow("outside the range");
    for (const { last, epoch } of this.batches.filter(({ last }) => last >= start)) {
      expect(log.epochs.entries().findLast(({ startOffset }) => startOffset <= last)?.epoch).toBe(epoch);
    }
  }

  checkRange(dice: Dice): void {
    const { log } = this;
    const from = dice.between(this.start, this.end);
    const upTo = this.boundary(dice.below(4), from);
    const wanted = from >= upTo ? [] : this.batches.filter(({ last }) => last >= from && last < upTo);
    const bytes = Buffer.concat(wanted.map((each) => each.bytes));
    expect(log.bytesBetween(from, upTo)).toBe(bytes.length);
    const read = log.readCopy(from, 1 << 20, upTo, false);
    expect([read.length > 0, Buffer.compare(read, bytes.subarray(0, read.length))]).toEqual([bytes.length > 0, 0]);
    expect(log.readCopy(from, 1, upTo, true)).toEqual(wanted[0]?.bytes ?? new Uint8Array());
    if (from >= upTo) return;
    const aborted = this.transactionsFrom(0)
      .filter(({ first, marker }) => marker?.marker === "ABORT" && marker.last >= from && first < upTo)
      .map(({ producerId, first, marker }) => ({ producerId, firstOffset: first, lastOffset: marker?.last as number }));
    const found = log.abortedTransactions(from, upTo).sort((a, b) => a.firstOffset - b.firstOffset);
    if (this.start === 0) expect(found).toMatchObject(aborted);
    const hiddenBy = (list: typeof aborted) =>
      wanted.filter(({ producerId, first, marker }) =>
        list.some(
          (each) =>
            marker === null && each.producerId === producerId && each.firstOffset <= first && first < each.lastOffset,
        ),
      );
    expect(hiddenBy(found)).toEqual(hiddenBy(aborted));
  }

  checkTimes(dice: Dice): void {
    if (this.end === 0) return;
    const records = this.batches.flatMap(({ first, last, timestamp, epoch }) =>
      Array.from({ length: last - first + 1 }, (_, n) => ({
        offset: first + n,
        timestamp: timestamp + n,
        leaderEpoch: epoch,
      })),
    );
    const wanted = NOW_MS + dice.between(-1, 25);
    const first = records.find(({ offset, timestamp }) => offset >= this.start && timestamp >= wanted);
    expect(this.log.offsetForTimestamp(wanted)).toEqual(first ?? null);
    // As in Apache Kafka, the largest timestamp can be that of a deleted record in the first segment.
    if (this.start > 0) return;
    expect(this.log.offsetOfMaxTimestamp()).toEqual(records.reduce((a, b) => (b.timestamp > a.timestamp ? b : a)));
  }

  /** Each of a producer's last five batches is recognized when it is sent again. */
  checkRetry(dice: Dice): void {
    const producerId = dice.between(1, 3);
    const batch = this.dataOf(producerId).at(-dice.between(1, 5));
    if (batch === undefined || this.start > 0) return;
    const retried = batch.bytes.slice();
    new DataView(retried.buffer).setBigInt64(0, BigInt(this.end));
    expect(this.log.append(retried, "client")).toMatchObject({
      duplicate: true,
      firstOffset: batch.first,
      lastOffset: batch.last,
    });
  }
}

const model: Model<{ segmentBytes: number; indexIntervalBytes: number; preallocate: boolean }, Step> = {
  generate(dice) {
    const append = (): Step => ({
      kind: "append",
      count: dice.between(1, 3),
      timestamp: NOW_MS + dice.below(20),
      producerId: dice.pick([-1, -1, 1, 1, 2, 3]),
      isNewEpoch: dice.chance(0.1),
    });
    return {
      setup: {
        segmentBytes: dice.pick([300, 700, 4_000]),
        indexIntervalBytes: dice.pick([0, 200]),
        preallocate: dice.chance(0.2),
      },
      steps: stepsOf<Step>(dice, 50, [
        [12, append],
        [3, () => ({ kind: "end", producerId: dice.between(2, 3), isCommit: dice.chance(0.4) })],
        [3, () => ({ kind: dice.pick(["commit", "truncate"]), back: dice.below(5) })],
        [dice.pick([0, 1]), () => ({ kind: "deleteRecords", back: dice.below(9) })],
        [2, () => ({ kind: dice.pick(["roll", "restart", "crash"]) })],
      ]),
    };
  },
  async run({ setup, steps }, { dice, count }) {
    const run = new Run(fixture(setup));
    run.log = await opened(run.made);
    for (const step of steps) {
      await run.apply(step, dice);
      count(step.kind);
      run.checkOffsets();
      run.checkRange(dice);
      run.checkTimes(dice);
      run.checkRetry(dice);
    }
  },
};

modelTest("a log reads as the list of its batches", model, {
  seeds: 15,
  longSeeds: 1000,
  mustReach: ["crash", "truncate", "deleteRecords"],
});

test("a truncation does not move the last stable offset back behind replicated transactions", async () => {
  const append = { kind: "append", count: 1, timestamp: NOW_MS, isNewEpoch: false } as const;
  await runHistory(model, {
    setup: { segmentBytes: 700, indexIntervalBytes: 0, preallocate: false },
    steps: [
      { ...append, producerId: 3 },
      { kind: "end", producerId: 3, isCommit: true },
      { kind: "commit", back: 0 },
      { ...append, producerId: -1 },
      { kind: "truncate", back: 1 },
    ],
  });
});

test("the transaction index is accepted after a rebuild forgot a transaction that began below the log start", async () => {
  const append = { kind: "append", count: 1, timestamp: NOW_MS, isNewEpoch: false } as const;
  const forgetting = [
    { ...append, producerId: 2 },
    { ...append, producerId: -1 },
    { kind: "commit", back: 0 },
    { kind: "deleteRecords", back: 0 },
    { ...append, producerId: 3 },
    { ...append, producerId: -1 },
    { kind: "truncate", back: 1 },
  ] as const;
  // The first entry has a later last stable offset than the log shows, and the second a later first offset.
  const aborts = [
    [{ kind: "end", producerId: 3, isCommit: false }],
    [
      { ...append, producerId: 2 },
      { kind: "end", producerId: 2, isCommit: false },
    ],
  ] as const;
  for (const abort of aborts) {
    await runHistory(model, {
      setup: { segmentBytes: 4_000, indexIntervalBytes: 0, preallocate: false },
      steps: [...forgetting, ...abort, { kind: "restart" }, { ...append, producerId: -1 }],
    });
  }
});

test("a lookup by timestamp continues after a deleted batch that had to be verified first", async () => {
  const made = fixture({ segmentBytes: 4_000, indexIntervalBytes: 200 });
  const log = await opened(made);
  for (const [offset, timestamp] of [19, 18, 4, 4, 4, 4].entries())
    log.append(batchAt(offset, { timestamp }), "client");
  await finish(made.clock, log.close());
  const again = await finish(made.clock, opened(made));
  again.updateHighWatermark(6);
  again.advanceLogStart(1, "records deleted");
  expect(again.offsetForTimestamp(10)?.offset).toBe(1);
});
