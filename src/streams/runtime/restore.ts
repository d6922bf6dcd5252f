/**
 * Brings a store up to date with a topic: its changelog, or the topic of a global table. `restore-start.ts`
 * says where it begins.
 */
import { assert } from "../../../base/assert.ts";
import type { Client } from "../../client/client.ts";
import { RecordError } from "../errors.ts";
import { withoutSchemaHeaders } from "../schema-headers.ts";
import type { Settings } from "../settings.ts";
import { type ByteStore, isWindowed } from "../state/byte-store.ts";
import { UndecodableRecord } from "../state/global-store.ts";
import type { FollowedRecord, StateStore } from "../state/state-store.ts";
import type { Failures } from "../task/failures.ts";
import { RecordLoader } from "../task/record-loader.ts";
import type { Reader, ReadPartition } from "./reader.ts";
import { findStart, markerCount, type RestoreStart } from "./restore-start.ts";

/** How far one partition of a store has been restored from its changelog. */
export interface RestoreProgress {
  /** The store's name. */
  readonly store: string;
  /** The store's changelog topic. */
  readonly topic: string;
  /** The partition of the changelog. */
  readonly partition: number;
  /** The offset at which the restoration began. */
  readonly startOffset: number;
  /** The next offset to restore. */
  readonly offset: number;
  /** The offset at which the restoration will end. */
  readonly endOffset: number;
  /** The number of records that have been restored so far. */
  readonly restored: number;
  /** Whether the restoration has ended. */
  readonly isDone: boolean;
}

export interface RestoreContext {
  readonly client: Client;
  readonly reader: Reader;
  readonly failures: Failures;
  readonly settings: Settings;
  wake(): void;
  warn(message: string): void;
  onRestore(progress: RestoreProgress, isStandby?: boolean): void;
}

interface Restoring {
  readonly input: ReadPartition;
  /** Of a global table. Other stores get their schemas when their task opens. */
  readonly loader: RecordLoader | null;
  readonly logStartOffset: number;
  readonly startOffset: number;
  readonly endOffset: number;
  restored: number;
  isDone: boolean;
}

const CHECKPOINT_AGE_MS_MAX = 600_000;
const RECORDS_PER_STEP = 500;

/** Which stores write a checkpoint: all, or those for which it is worth its cost. */
export type CheckpointScope = "all" | "cheap";

/**
 * Null unless these stores hold too much uncommitted state together. RocksDB's limit is reached far more often than
 * LMDB's, and must not make the LMDB files rewrite their pages each time.
 */
export function neededCheckpoint(stores: readonly ByteStore[]): CheckpointScope | null {
  const shareOf = (appends: boolean): number =>
    stores.reduce((total, each) => total + (each.commitsByAppending === appends ? each.pendingShare : 0), 0);
  if (shareOf(false) >= 1) return "all";
  return shareOf(true) >= 1 ? "cheap" : null;
}

export class Restoration {
  readonly store: StateStore;
  /** Of the changelog, if the store has begun with a gap. Otherwise 0. */
  readonly retentionMs: number;
  /** It has begun from a local file that has rows. */
  readonly hasKeptFile: boolean;
  readonly #context: RestoreContext;
  readonly #topicId: string;
  readonly #partitions: Restoring[];
  /** By partition. */
  readonly #offsets: (number | null)[] = [];
  /** A global table and a standby task go on after their end offsets. */
  readonly #follows: boolean;
  /** As in the last checkpoint. It advances only while the store has all of its topic. */
  #currentAtMs: number;
  #checkpointByMs: number;
  #savedOffsetSum: number;

  /**
   * The end is the high watermark, not the last stable offset: records of an open transaction of the task's last owner
   * may still be committed. The reader's metadata must have the topic.
   */
  static async begin(
    context: RestoreContext,
    store: StateStore,
    partition: number | null,
    follows = partition === null,
  ): Promise<Restoration> {
    const start = await findStart(context, store, partition);
    const partitions = start.ranges.map(
      ({ place, logStartOffset, startOffset, endOffset }): Restoring => ({
        input: context.reader.add(place, startOffset, "earliest"),
        loader:
          partition === null ? new RecordLoader(store.spec.name, store.spec, context.failures, context.wake) : null,
        logStartOffset,
        startOffset,
        endOffset,
        restored: 0,
        isDone: false,
      }),
    );
    return new Restoration(context, store, start, partitions, follows);
  }

  private constructor(
    context: RestoreContext,
    store: StateStore,
    start: RestoreStart,
    partitions: Restoring[],
    follows: boolean,
  ) {
    this.#currentAtMs = start.currentAtMs;
    this.#checkpointByMs = context.client.ports.clock.ticksMs() + CHECKPOINT_AGE_MS_MAX;
    this.#context = context;
    this.store = store;
    this.#topicId = start.topicId;
    this.retentionMs = start.retentionMs;
    this.hasKeptFile = !store.bytes.isEmpty;
    this.#partitions = partitions;
    this.#follows = follows;
    for (const each of partitions) this.#advanced(each);
    this.#savedOffsetSum = this.offsetSum;
  }

  /** The topic had records once, and none when the restoration began. */
  get isLogEmptied(): boolean {
    return this.#partitions.every(({ logStartOffset, endOffset }) => logStartOffset === endOffset && endOffset > 0);
  }

  get isDone(): boolean {
    return this.#partitions.every(({ isDone }) => isDone);
  }

  /** No record had ever been written when the restoration began. */
  get isLogEmpty(): boolean {
    return this.#partitions.every(({ endOffset }) => endOffset === 0);
  }

  /** It has read its whole topic, and found no committed record. Windows that retention has deleted do not count. */
  get hasFoundNothing(): boolean {
    const { spec, bytes } = this.store;
    const isWhole = ({ startOffset, logStartOffset }: Restoring): boolean =>
      startOffset === (isWindowed(spec) ? 0 : logStartOffset);
    return this.restored === 0 && this.#partitions.every(isWhole) && bytes.isEmpty;
  }

  /** Of all partitions together: how far it has restored, or written by its last checkpoint. */
  get offsetSum(): number {
    return this.#offsets.reduce((sum: number, offset) => sum + Math.max(0, offset ?? 0), 0);
  }

  /** Of all partitions together: the offsets that it has yet to apply, by the last fetch. */
  get lag(): number {
    const lagOf = ({ input, endOffset }: Restoring): number => Math.max(endOffset, input.endOffset) - input.position;
    return this.#partitions.reduce((sum, each) => sum + Math.max(0, lagOf(each)), 0);
  }

  get restored(): number {
    return this.#partitions.reduce((sum, { restored }) => sum + restored, 0);
  }

  /** For a global table: also follows the partitions that the reader's metadata has gained since it began. */
  followAddedPartitions(): void {
    const { reader, failures, wake } = this.#context;
    const { topic, spec } = this.store;
    const count = reader.metadata.topics.get(topic)?.partitions.length ?? 0;
    for (let partition = this.#partitions.length; partition < count; partition++) {
      const input = reader.add({ topic, partition }, 0, "earliest");
      const loader = new RecordLoader(spec.name, spec, failures, wake);
      const range = { logStartOffset: 0, startOffset: 0, endOffset: 0 };
      this.#partitions.push({ input, loader, ...range, restored: 0, isDone: true });
      this.#offsets[partition] = 0;
      wake();
    }
  }

  /** Applies some fetched records. Returns whether it got further. */
  step(): boolean {
    let hasMoved = false;
    for (const each of this.#partitions) {
      if (each.isDone && !this.#follows) continue;
      this.#noteGap(each.input);
      this.#apply(each);
      if (each.input.position < 0 || each.input.position === this.#offsets[each.input.partition]) continue;
      hasMoved = true;
      this.#advanced(each);
    }
    return hasMoved;
  }

  /** `writtenTo` is the end of what the task has committed to the changelog since the restoration, or -1. */
  checkpoint(isForced: boolean, writtenTo = -1): void {
    const [first] = this.#partitions;
    if (writtenTo >= 0 && first !== undefined) {
      assert(this.isDone && !this.#follows, "only the active task writes to a changelog, after it has restored it");
      this.#offsets[first.input.partition] = writtenTo;
    }
    const { bytes } = this.store;
    const { clock } = this.#context.client.ports;
    const isDue = isForced || bytes.isWorthCheckpoint || clock.ticksMs() >= this.#checkpointByMs;
    const isCurrent = this.isDone && !(this.#follows && this.#partitions.some(({ input }) => input.isBehind));
    // A store without writes must not look old at the next start.
    const needsNewTime = isCurrent && clock.nowMs() - this.#currentAtMs >= CHECKPOINT_AGE_MS_MAX;
    // Nor must it look incomplete after records that have changed no row.
    const hasChanged = bytes.pendingWrites > 0 || (isForced && this.offsetSum !== this.#savedOffsetSum);
    if ((!hasChanged && !needsNewTime) || !isDue) return;
    this.#savedOffsetSum = this.offsetSum;
    if (isCurrent) this.#currentAtMs = clock.nowMs();
    bytes.checkpoint({ topicId: this.#topicId, offsets: this.#offsets, currentAtMs: this.#currentAtMs });
    this.#checkpointByMs = clock.ticksMs() + CHECKPOINT_AGE_MS_MAX;
  }

  stop(): void {
    for (const { input } of this.#partitions) this.#context.reader.remove(input);
  }

  /** Retention can overtake a reader that is slow or cut off. */
  #noteGap({ partition, resetTo }: ReadPartition): void {
    const { spec, bytes } = this.store;
    const hasSkipped = resetTo > (this.#offsets[partition] ?? 0) + markerCount(this.#context.settings);
    if (hasSkipped && isWindowed(spec)) bytes.gap = { offset: resetTo };
  }

  #apply(restoring: Restoring): void {
    const { input, loader } = restoring;
    for (let count = 0; count < RECORDS_PER_STEP; count++) {
      const raw = input.peek();
      const record = raw === null || loader === null ? raw : withoutSchemaHeaders(this.store.spec, raw);
      if (record === null || loader?.isReady(record) === false) return;
      try {
        if (record.key !== null) this.store.follow(record as FollowedRecord);
        else this.#context.failures.dropped(this.store.spec.name, record, "its key is null");
      } catch (cause) {
        if (cause instanceof UndecodableRecord)
          this.#context.failures.failedInGlobalTable(this.store.spec.name, record, cause.cause);
        else throw cause instanceof RangeError ? new RecordError("decode", this.store.spec.name, record, cause) : cause;
      }
      input.advance();
      restoring.restored++;
    }
  }

  #advanced(restoring: Restoring): void {
    const { input, startOffset, endOffset, restored } = restoring;
    const { topic, partition, position: offset } = input;
    this.#offsets[partition] = offset;
    if (restoring.isDone) return;
    restoring.isDone = offset >= endOffset;
    if (restoring.isDone && !this.#follows) this.#context.reader.remove(input);
    const store = this.store.spec.name;
    this.#context.onRestore({
      store,
      topic,
      partition,
      startOffset,
      offset,
      endOffset,
      restored,
      isDone: restoring.isDone,
    });
  }
}
