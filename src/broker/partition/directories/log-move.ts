/**
 * Moves a log to another log directory of this broker (AlterReplicaLogDirs, KIP-113). A future log in
 * `TOPIC-N.UUID-future` copies nearly all records, and the controller records the new directory (KIP-858). Then the
 * future log takes the plain name, catches up, and replaces the current log within one event loop turn. Meanwhile the
 * broker has two logs with that name. The longer one has all acknowledged records, and startup keeps it.
 */

import { assert } from "../../../../base/assert.ts";
import { messageOf } from "../../../../base/message-of.ts";
import { type Clock, DiskError, type Logger } from "../../../../base/ports.ts";
import { sleep } from "../../../../base/sleep.ts";
import { nextSlice } from "../../../../base/slices.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import * as batch from "../../../../protocol/records/batch.ts";
import { forEachBatch } from "../../../../protocol/records/cursor.ts";
import { withDiskSpace } from "../../../../storage/files/disk-full.ts";
import type { Log } from "../../../../storage/log/log.ts";
import type { LogDirectory } from "../../../../storage/log-dir/log-dir.ts";
import type { Replica } from "../replica.ts";
import type { ReplicationQuota } from "../replication-quota.ts";

const SLICE_BYTES = 1 << 20;
/** The most that the swap copies synchronously. */
const LAST_SLICE_BYTES = 1 << 20;
/** The future log is fsynced after this many bytes, to limit dirty pages. */
const SYNC_BYTES = 32 << 20;

export interface LogMoveOptions {
  readonly replica: Replica;
  readonly source: LogDirectory;
  readonly target: LogDirectory;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Resolves when the metadata has the replica in the target directory. */
  readonly assign: () => Promise<void>;
  /** Stops the follower's fetcher from changing the log until `resume`. */
  readonly pause: () => Promise<void>;
  readonly resume: () => void;
  /** `replica.alter.log.dirs.io.max.bytes.per.second`, for all moves of the node together. */
  readonly quota: ReplicationQuota;
  /** Called for the future log, before it has records. */
  readonly logOpened?: ((log: Log) => void) | undefined;
}

class MoveStopped extends Error {}

export class LogMove {
  readonly target: LogDirectory;
  private readonly options: LogMoveOptions;
  private stopped = false;
  private readonly cancelled = Promise.withResolvers<never>();
  private copy: Log | null = null;
  /** Once true, the metadata may name the target directory. */
  private assigning = false;

  constructor(options: LogMoveOptions) {
    this.options = options;
    this.cancelled.promise.catch(() => {}); // it may never be awaited
    this.target = options.target;
  }

  /** The directory to report to the controller. */
  get directory(): LogDirectory {
    return this.assigning ? this.options.target : this.options.source;
  }

  get topic(): string {
    return this.options.replica.topic;
  }
  get topicId(): string {
    return this.options.replica.topicId;
  }
  get partition(): number {
    return this.options.replica.partition;
  }

  /** The offset lag of the future log. */
  get lag(): number {
    return Math.max(0, this.options.replica.logEndOffset - (this.copy?.logEndOffset ?? 0));
  }

  /** Null before it is created. */
  get future(): Log | null {
    return this.copy;
  }

  /** Cancels the move, unless the swap has begun. */
  stop(): void {
    this.stopped = true;
    this.cancelled.reject(new MoveStopped("the move was cancelled"));
  }

  /** True when the log has moved; never rejects. */
  async run(): Promise<boolean> {
    const { replica, source, target, logger } = this.options;
    try {
      // Compaction could remove a record and its tombstone after only the record was copied.
      await source.cleaner.without(replica.name, () => this.move());
      logger.info(`Moved ${replica.name} from log directory ${source.path} to ${target.path}`);
      return true;
    } catch (cause) {
      this.assigning = false;
      const reason = messageOf(cause);
      if (!(cause instanceof MoveStopped))
        logger.warn(`Failed to move ${replica.name}; it stays in ${source.path}: ${reason}`);
      if (target.offline === null) await target.moving.drop(replica.topic, replica.partition).catch(() => {});
      if (!(cause instanceof MoveStopped || cause instanceof DiskError || cause instanceof KafkaError)) throw cause;
      return false;
    }
  }

  private async move(): Promise<void> {
    const { replica, source, target } = this.options;
    const { topic, partition, topicId } = replica;
    if (this.stopped) throw new MoveStopped("the move was cancelled"); // while waiting for the cleaner
    let copy = await target.moving.create(topic, partition, topicId);
    this.copy = copy;
    this.options.logOpened?.(copy);
    await this.catchUp(copy, true);
    this.assigning = true;
    await Promise.race([this.options.assign(), this.cancelled.promise]);
    this.checkCanContinue(copy);
    await inheritMarks(copy, replica.log);
    copy = await target.moving.settle(copy);
    this.copy = copy;
    await this.options.pause();
    try {
      await inheritMarks(copy, replica.log); // the fetcher may have raised them
      await this.catchUp(copy, false); // unthrottled: replication is paused
      this.swap(copy);
    } finally {
      this.options.resume();
    }
    const cleanedTo = source.cleaner.cleanedTo(replica.name);
    // The copy is the partition's log now, so a full disk cannot end the move.
    const onFull = (error: unknown): void => {
      if (this.stopped) throw error;
    };
    await withDiskSpace({ clock: this.options.clock, onFull }, async () => {
      await copy.sync(); // until then only the old log has the latest acknowledged records on disk
      if (cleanedTo !== undefined) await target.cleaner.cleaned(replica.name, cleanedTo);
      await target.checkpoint();
      await target.moving.isWhole(copy);
    });
    if (source.offline !== null) return;
    await source.moving.discard(topic, partition);
    await withDiskSpace({ clock: this.options.clock, onFull }, () => source.checkpoint());
  }

  /** Copies and fsyncs until at most LAST_SLICE_BYTES are missing. */
  private async catchUp(copy: Log, isThrottled: boolean): Promise<void> {
    const { clock, quota } = this.options;
    let unsyncedBytes = 0;
    for (;;) {
      this.checkCanContinue(copy);
      if (await this.restartIfBehindLogStart(copy)) continue;
      const excessMs = isThrottled ? quota.excessMs : 0;
      if (excessMs > 0) {
        await sleep(clock, excessMs);
        continue;
      }
      const missing = this.missingBytes(copy);
      if (missing <= LAST_SLICE_BYTES && unsyncedBytes === 0) return;
      if (missing > LAST_SLICE_BYTES) unsyncedBytes += this.copySlice(copy);
      if (unsyncedBytes >= SYNC_BYTES || missing <= LAST_SLICE_BYTES) {
        await copy.sync();
        unsyncedBytes = 0;
      } else await nextSlice(clock, "moving a log");
    }
  }

  /**
   * Restarts the copy if retention has deleted the records that it needs next. If the copy ends at 100, and the
   * original now starts at 300, the copy is emptied, and continues with the batch that has offset 300.
   */
  private async restartIfBehindLogStart(copy: Log): Promise<boolean> {
    const { log } = this.options.replica;
    assert(copy !== log, "a move restarts only a copy that no client reads");
    if (copy.logEndOffset >= log.localLogStartOffset) return false;
    if (log.localLogStartOffset > log.logStartOffset) {
      await copy.tiered.startAfter(await log.tiered.historyBelow(log.localLogStartOffset));
      return true;
    }
    const first = firstOffsetOf(log);
    if (copy.logEndOffset === first) return false;
    await copy.truncateFullyAndStartAt(first);
    return true;
  }

  /**
   * Replaces the original by the copy. If the copy ends at 990 and the original at 1,000, it first copies those ten
   * records. It is synchronous, so that nothing is appended to either log meanwhile.
   */
  private swap(copy: Log): void {
    const { replica, source, target } = this.options;
    const { log } = replica;
    while (copy.logEndOffset < log.logEndOffset) this.copySlice(copy);
    for (const { epoch, startOffset } of log.epochs.entries()) {
      if (startOffset >= copy.logEndOffset || copy.epochs.latest === null) copy.epochs.assign(epoch, startOffset);
    }
    copy.updateHighWatermark(log.highWatermark);
    if (log.logStartOffset > copy.logStartOffset) copy.advanceLogStart(log.logStartOffset, "leader");
    copy.producers.takeOver(log.producers);
    assert(copy.logEndOffset === log.logEndOffset, "a log moves with all its records");
    source.moving.giveUp(log);
    target.moving.takeOver(copy);
    replica.moveTo(copy);
  }

  private copySlice(copy: Log): number {
    const { log } = this.options.replica;
    const bytes = wholeBatchesOf(log, Math.max(copy.logEndOffset, log.logStartOffset));
    copy.append(bytes, "replication");
    this.options.quota.record(bytes.length);
    return bytes.length;
  }

  private missingBytes(copy: Log): number {
    const { log } = this.options.replica;
    return log.bytesBetween(Math.max(copy.logEndOffset, log.logStartOffset), log.logEndOffset);
  }

  private checkCanContinue(copy: Log): void {
    const { replica, source } = this.options;
    if (this.stopped || source.offline !== null) throw new MoveStopped("the move was cancelled");
    const { log } = replica;
    const { latest } = copy.epochs;
    const end = latest === null ? null : log.epochs.endOffsetFor(latest.epoch, log.logEndOffset);
    const isPrefix = end === null || (end.epoch === latest?.epoch && end.endOffset >= copy.logEndOffset);
    if (copy.logEndOffset > log.logEndOffset || !isPrefix) {
      throw new KafkaError("UNKNOWN_SERVER_ERROR", "the log was truncated below the records that were already copied");
    }
  }
}

function inheritMarks(copy: Log, { compaction }: Log): Promise<void> | null {
  const { current } = compaction.marks;
  const isNeeded = compaction.settings.cleanupCompact || current !== copy.compaction.marks.current;
  return isNeeded ? copy.compaction.marks.store(current) : null;
}

function wholeBatchesOf(log: Log, offset: number): Uint8Array {
  const bytes = log.readCopy(offset, SLICE_BYTES, log.logEndOffset, true);
  const end = forEachBatch(bytes, () => {});
  return end === bytes.length ? bytes : bytes.subarray(0, end);
}

/** The base offset of the first batch, or the log start offset if that is lower or the log is empty. */
function firstOffsetOf(log: Log): number {
  const bytes = wholeBatchesOf(log, log.logStartOffset);
  return bytes.length === 0 ? log.logStartOffset : Math.min(log.logStartOffset, batch.baseOffset(bytes, 0));
}
