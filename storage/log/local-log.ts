/**
 * The local segments of a log, and its start offset, end offset and high watermark. When it rolls or deletes a segment,
 * it also updates the producer snapshots, the leader epoch cache and the list of files to fsync. Code outside the
 * storage layer mostly uses it through `Log`.
 */

import { assert } from "../../base/assert.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { unlessDiskFull } from "../files/disk-full.ts";
import type { ProducerState } from "../producer-state/producer-state.ts";
import type { FilePool } from "../segment/file-pool.ts";
import type { Segment } from "../segment/segment.ts";
import type { SegmentList } from "../segment/segment-list.ts";
import { SegmentStore } from "../segment/segment-store.ts";
import { FlushRules } from "./flush-rules.ts";
import { GroupCommit } from "./group-commit.ts";
import type { LeaderEpochs } from "./leader-epochs.ts";
import { LogDamage } from "./log-damage.ts";
import { LogHealth } from "./log-health.ts";
import type { LogOptions } from "./log-options.ts";
import type { LoadedLog } from "./recover.ts";
import { deletable, type LogStartReason, type RetentionRule } from "./retention.ts";

export class LocalLog {
  /** The topic and the partition, such as "orders-0". */
  readonly name: string;
  readonly options: LogOptions;
  readonly health: LogHealth;
  readonly damage: LogDamage;
  readonly files: FilePool;
  readonly segments: SegmentList;
  readonly store: SegmentStore;
  readonly epochs: LeaderEpochs;
  readonly producers: ProducerState;
  readonly commit: GroupCommit;
  readonly flushes: FlushRules;
  logStartOffset: number;
  /**
   * The lowest log start offset that a restart after a crash can find. It lags `logStartOffset` until that is
   * checkpointed.
   */
  durableLogStartOffset: number;
  logEndOffset: number;
  highWatermark: number;
  truncating = false;
  truncationCount = 0;
  /**
   * The first segment is being split in two, to free the disk space of its records below the log start offset. So
   * retention must delete no segment now.
   */
  isSplitting = false;
  /** The size of the segments that were deleted since startup. */
  deletedBytes = 0;
  startWatcher: { notify(): void } | null = null;

  constructor(options: LogOptions, pool: FilePool, loaded: LoadedLog) {
    this.damage = new LogDamage(loaded.segments, loaded.salvageMark);
    const health = new LogHealth(options, this.damage);
    this.name = `${options.topic}-${options.partition}`;
    this.options = options;
    this.health = health;
    this.files = pool;
    this.segments = loaded.segments;
    this.store = new SegmentStore(options, pool, (error) => health.failed(error));
    this.epochs = loaded.epochs;
    this.producers = loaded.producers;
    this.logStartOffset = loaded.logStartOffset;
    this.durableLogStartOffset = loaded.logStartOffset;
    this.logEndOffset = loaded.logEndOffset;
    this.highWatermark = this.localLogStartOffset;
    // After an unclean shutdown, the last deletion of segments may not be fsynced, so a power loss could bring them
    // back. The log then assumes that segments from offset 0 on may still be on disk.
    const maySegmentsReturn = options.cleanShutdown === false && (options.logStartOffset ?? 0) > 0;
    this.commit = new GroupCommit(this, loaded.recoveryPoint, maySegmentsReturn ? 0 : this.segments.first.baseOffset);
    for (const segment of loaded.unsyncedSegments) this.commit.noteSealed(segment);
    for (const path of loaded.unsyncedPaths) this.commit.notePath(path);
    if (loaded.hasRenamed) this.commit.noteDirectory();
    if (loaded.wasIdle) this.commit.postpone();
    this.flushes = new FlushRules(options, () => this.commit.sync());
  }

  get localLogStartOffset(): number {
    return Math.max(this.logStartOffset, this.segments.first.baseOffset);
  }

  /**
   * Retention deletes no record from this offset on. It is the high watermark, but may be lower in a topic that is
   * mirrored from another cluster, which keeps the records that its source still has.
   */
  get retainedFrom(): number {
    return Math.min(this.highWatermark, Math.max(this.logStartOffset, this.health.owner?.retainsFrom?.() ?? Infinity));
  }

  updateHighWatermark(offset: number): number {
    this.highWatermark = Math.max(this.localLogStartOffset, Math.min(offset, this.logEndOffset));
    this.producers.highWatermarkMoved(this.highWatermark);
    return this.highWatermark;
  }

  /**
   * Raises the log start offset, which hides the records below `offset` from readers. Only committed records can be
   * hidden: with a high watermark of 100, offset 80 is accepted, and offset 120 is an error. Returns false if the log
   * already starts at `offset` or later.
   */
  advanceLogStart(offset: number, reason: LogStartReason): boolean {
    this.health.ensureUsable();
    if (offset > this.highWatermark) {
      throw new KafkaError(
        "OFFSET_OUT_OF_RANGE",
        `Cannot increment the log start offset of ${this.name} to ${offset}, above the high watermark ${this.highWatermark}`,
      );
    }
    if (offset <= this.logStartOffset) return false;
    this.options.logger.info(`${this.name}: Incremented log start offset to ${offset} due to ${reasonText[reason]}`);
    this.logStartOffset = offset;
    this.epochs.truncateFromStart(offset);
    this.producers.logStartMoved(offset);
    this.startWatcher?.notify();
    this.options.onLogStartMoved?.();
    return true;
  }

  /** Checkpoints the log start offset. Once this resolves, a crash cannot bring back the records below that offset. */
  async persistLogStart(): Promise<void> {
    while (this.durableLogStartOffset < this.logStartOffset) {
      const { logStartOffset } = this;
      // The log is fsynced first, because the checkpoint never records a log start offset above the fsynced offset.
      await this.commit.withSpace(() => this.commit.sync());
      await this.commit.withSpace(async () => this.options.checkpointLogStarts?.());
      this.health.ensureUsable();
      this.durableLogStartOffset = Math.min(logStartOffset, this.logStartOffset);
    }
  }

  /** Closes the active segment for appends, and starts a new one at that offset. */
  rollAt(baseOffset: number): void {
    const { active } = this.segments;
    active.seal();
    this.commit.noteSealed(active);
    this.addSegment(baseOffset);
    this.producers.advanceTo(this.segments.active.baseOffset);
    this.takeSnapshot();
    this.flushes.rolled();
    this.options.logger.info(`${this.name}: Rolled new log segment at offset ${baseOffset}`);
  }

  /** Starts to write a producer state snapshot. The log's next fsync waits for that file, and includes it. */
  takeSnapshot(): void {
    const { path, written } = this.producers.startSnapshot(this.options.clock);
    this.commit.notePath(path, written);
  }

  addSegment(baseOffset: number): void {
    const last = this.segments.count > 0 ? this.segments.active : null;
    if (last !== null && last.baseOffset === baseOffset) this.deleteSegments([last]);
    const segment = this.store.open(baseOffset);
    segment.activate(this.options.settings.preallocate);
    this.segments.add(segment);
    this.commit.noteDirectory();
  }

  /**
   * Deletes the oldest segments that the rule selects, at most `countMax`, and returns how many. `keptFrom` is only a
   * safety check: an assertion fails if the rule would delete a record at or above that offset.
   *
   * Example: the segments begin at 0, 100 and 200, and the high watermark is 150. Even if the rule selects all three,
   * only the first is deleted, because the second has uncommitted records. The log then starts at 100.
   */
  deleteBy(rule: RetentionRule, countMax = Infinity, keptFrom = Infinity): number {
    if (this.isSplitting) return 0;
    return this.health.guard(() => {
      const found = deletable(this, rule, countMax);
      if (found.length === this.segments.count) unlessDiskFull(() => this.rollAt(this.logEndOffset));
      // One segment file must remain, because startup derives the log end offset from it. On a full disk the new active
      // segment may have no file yet, and the segment before it is then not deleted either.
      found.splice(Math.max(0, this.segments.count - (this.segments.active.file.isMissing ? 2 : 1)));
      if (found.length === 0) return 0;
      const next = this.segments.at(found.length) as Segment;
      assert(next.baseOffset <= this.highWatermark, "retention deletes only committed records");
      assert(next.baseOffset <= keptFrom, "retention deletes no record that its caller must keep");
      if (!rule.isLocalOnly && next.baseOffset > this.logStartOffset)
        this.advanceLogStart(next.baseOffset, rule.reason);
      const what = rule.isLocalOnly ? "local copies of segments" : "segments";
      this.options.logger.info(
        `${this.name}: Deleting ${what} below offset ${next.baseOffset} (${found.length} in all) due to ${reasonText[rule.reason]}`,
      );
      this.deleteSegments(found);
      return found.length;
    });
  }

  /** Removes the segments from the log now, and their files after `file.delete.delay.ms`. */
  deleteSegments(segments: readonly Segment[]): void {
    if (segments.length === 0) return;
    const snapshots: string[] = [];
    for (const segment of segments) {
      this.segments.remove(segment);
      this.deletedBytes += segment.sizeBytes;
      this.commit.forget(segment);
      const snapshot = this.producers.snapshots.markDeleted(segment.baseOffset);
      if (snapshot !== null) snapshots.push(snapshot);
    }
    this.store.delete(segments, snapshots);
    this.commit.noteDirectory();
  }

  /** Closes the log's files without flushing them or writing anything else. */
  abandon(): void {
    this.health.closed = true;
    this.flushes.stop();
    this.store.close();
    for (const segment of this.segments.all) segment.close();
  }
}

/**
 * How the broker's log messages name each reason for a deletion, in Apache Kafka's wording where Apache has the same
 * reason.
 */
const reasonText: Readonly<Record<LogStartReason, string>> = {
  "retention time": "log retention time breach",
  "retention size": "log retention size breach",
  "log start": "log start offset breach",
  "records deleted": "client delete records request",
  leader: "leader offset increment",
  "remote deletion": "remote segment deletion",
  snapshot: "snapshot generated",
  "disk budget": "the disk budget",
};
