/**
 * Moves a log to another log directory of this broker (AlterReplicaLogDirs, KIP-113). A future log in
 * `TOPIC-N.UUID-future` copies nearly all records, and the controller stores the new directory in the metadata
 * (KIP-858). Then the future log is renamed to `TOPIC-N`, catches up, and replaces the current log within one event
 * loop turn. Between the rename and the replacement, the broker has two logs named `TOPIC-N`. After a crash, startup
 * keeps the longer one, which has all acknowledged records.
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
/**
 * The future log may lag by this many bytes when it is about to replace the current log. Those last bytes are copied
 * synchronously.
 */
const LAST_SLICE_BYTES = 1 << 20;
/** The future log is fsynced after this many bytes, to limit dirty pages. */
const SYNC_BYTES = 32 << 20;

export interface LogMoveOptions {
  readonly replica: Replica;
  readonly source: LogDirectory;
  readonly target: LogDirectory;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Asks the controller to assign the replica to the target directory, and resolves when the metadata shows that. */
  readonly assign: () => Promise<void>;
  /** Stops the replica fetcher from appending to this log or truncating it, until `resume` is called. */
  readonly pause: () => Promise<void>;
  readonly resume: () => void;
  /**
   * `replica.alter.log.dirs.io.max.bytes.per.second`, for all of the broker's moves between log directories together.
   */
  readonly quota: ReplicationQuota;
  /** Called when the future log has been created in the target directory, before any record is copied into it. */
  readonly logOpened?: ((log: Log) => void) | undefined;
}

class MoveStopped extends Error {}

export class LogMove {
  readonly target: LogDirectory;
  private readonly options: LogMoveOptions;
  private stopped = false;
  private readonly cancelled = Promise.withResolvers<never>();
  private copy: Log | null = null;
  /**
   * Set just before the controller is asked to assign the replica to the target directory. From then on, the metadata
   * may have that assignment.
   */
  private assigning = false;

  constructor(options: LogMoveOptions) {
    this.options = options;
    // Nothing may ever await this promise, and its rejection must not count as unhandled.
    this.cancelled.promise.catch(() => {});
    this.target = options.target;
  }

  /**
   * The log directory that this broker reports to the controller for the replica: the move's source, and its target
   * once the future log has nearly caught up.
   */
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

  /** By how many offsets the future log is behind the current log. */
  get lag(): number {
    return Math.max(0, this.options.replica.logEndOffset - (this.copy?.logEndOffset ?? 0));
  }

  /** The future log in the target directory. Null until it has been created. */
  get future(): Log | null {
    return this.copy;
  }

  /** Cancels the move, unless the future log has already replaced the current log. */
  stop(): void {
    this.stopped = true;
    this.cancelled.reject(new MoveStopped("the move was cancelled"));
  }

  /** Resolves with true when the log has moved, and with false if the move was cancelled or has failed. */
  async run(): Promise<boolean> {
    const { replica, source, target, logger } = this.options;
    try {
      // The log cleaner is paused during the move. Otherwise it could remove a record and its tombstone after only the
      // record was copied, and the deleted key would come back.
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
    // The move may have been cancelled while it waited for the log cleaner to pause.
    if (this.stopped) throw new MoveStopped("the move was cancelled");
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
      // A log stores the offsets up to which compaction has removed tombstones. They are copied to the future log once
      // more, because the replica fetcher may have raised them before it was paused.
      await inheritMarks(copy, replica.log);
      // Copying the last records is not throttled, because the partition's replication is paused meanwhile.
      await this.catchUp(copy, false);
      this.swap(copy);
    } finally {
      this.options.resume();
    }
    const cleanedTo = source.cleaner.cleanedTo(replica.name);
    // The future log has become the partition's log, so the move can no longer be given up. On a full disk, the
    // remaining steps wait for free space.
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

  /** Copies records to the future log and fsyncs it, until it lags by at most `LAST_SLICE_BYTES`. */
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
   * Restarts the future log (`copy`) if retention has deleted the records that it needs next. If the future log ends at
   * 100, and the current log now starts at 300, the future log is emptied, and continues with the batch that has offset
   * 300.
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
   * Replaces the current log by the future log (`copy`). If the future log ends at 990 and the current log at 1,000,
   * the ten missing records are copied first. This method is synchronous, so that nothing is appended to either log
   * meanwhile.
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

/**
 * The log start offset, or, if that offset lies inside a batch, the base offset of that batch.
 */
function firstOffsetOf(log: Log): number {
  const bytes = wholeBatchesOf(log, log.logStartOffset);
  return bytes.length === 0 ? log.logStartOffset : Math.min(log.logStartOffset, batch.baseOffset(bytes, 0));
}
