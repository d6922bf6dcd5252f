/**
 * One partition's log: an ordered list of segments, of which the last one grows. `sync` fsyncs everything appended
 * so far; `persist` makes it durable in the next commit round of the directory. The log knows nothing of replication:
 * its owner sets the high watermark.
 */

import { assert } from "../../base/assert.ts";
import type { Lease } from "../../base/lease.ts";
import { DiskError } from "../../base/ports.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { baseOffset, NO_TIMESTAMP } from "../../protocol/records/batch.ts";
import { diskFullError } from "../files/disk-full.ts";
import { EXPIRY_MARKS_FILE } from "../files/own-files.ts";
import type { AppendOrigin } from "../producer-state/append-origin.ts";
import type { ProducerChanges, ProducerState } from "../producer-state/producer-state.ts";
import { noTransaction, type TransactionFacts } from "../producer-state/verification.ts";
import { FilePool } from "../segment/file-pool.ts";
import type { AbortedTransaction, LogRead, TimestampedOffset } from "../segment/log-read.ts";
import type { SegmentList } from "../segment/segment-list.ts";
import { type AppendResult, ensureFits, measureAppend, noteEpochs } from "./append.ts";
import type { CommitRounds } from "./commit-rounds.ts";
import type { CommitListener } from "./commit-ticket.ts";
import { CompactableLog } from "./compactable-log.ts";
import { ExpiryMarks } from "./expiry-marks.ts";
import type { GroupCommit } from "./group-commit.ts";
import type { LeaderEpochs } from "./leader-epochs.ts";
import { LocalLog } from "./local-log.ts";
import type { LogDamage } from "./log-damage.ts";
import type { LogHealth } from "./log-health.ts";
import type { LogOptions, LogOwner, SetAsideRequest } from "./log-options.ts";
import { LogTail } from "./log-tail.ts";
import { PARTITION_METADATA_FILE, partitionMetadataText, readPartitionMetadata } from "./partition-metadata.ts";
import { type ReadRequest, Reads } from "./reads.ts";
import { type LoadedLog, loadLog } from "./recover.ts";
import { belowLogStart, type LogStartReason, retentionRules } from "./retention.ts";
import { scanLog } from "./scan.ts";
import { TieredLog } from "./tiered-log.ts";
import { offsetForTimestamp, offsetOfMaxTimestamp } from "./timestamps.ts";
import { truncateFullyAndStartAt, truncateTo } from "./truncation.ts";

export class Log {
  readonly topic: string;
  readonly partition: number;
  readonly epochs: LeaderEpochs;
  readonly producers: ProducerState;
  readonly compaction: CompactableLog;
  readonly tiered: TieredLog;
  /** @internal */
  readonly damage: LogDamage;
  /** @internal For `storage/repair/`. */
  readonly local: LocalLog;
  private readonly options: LogOptions;
  private readonly health: LogHealth;
  private readonly segments: SegmentList;
  private readonly commit: GroupCommit;
  private readonly rounds: CommitRounds | undefined;
  private readonly tail: LogTail;
  private readonly reads: Reads;
  private readonly cleanEndOffset: number;
  private id: string | null;

  /** Loads the log, and after an unclean shutdown recovers it from the recovery point on. */
  static async open(options: LogOptions): Promise<Log> {
    const pool = options.files ?? new FilePool(options.disk);
    const created = options.disk.info(options.path) === null;
    const loaded = await loadLog(options, pool, created);
    const log = new Log(options, pool, loaded);
    if (created) log.commit.noteDirectory(options.path.slice(0, options.path.lastIndexOf("/")) || "/");
    if (loaded.wasIdle) return log;
    // Data that the last process left in the page cache is durable only after this fsync.
    const isRecovered = options.cleanShutdown === false || options.salvages !== undefined;
    if (isRecovered || loaded.unsyncedSegments.length > 0) await log.sync();
    return log;
  }

  private constructor(options: LogOptions, pool: FilePool, loaded: LoadedLog) {
    const local = new LocalLog(options, pool, loaded);
    const { health } = local;
    this.topic = options.topic;
    this.partition = options.partition;
    this.options = options;
    this.local = local;
    this.damage = local.damage;
    this.health = health;
    this.segments = local.segments;
    this.commit = local.commit;
    this.epochs = local.epochs;
    this.producers = local.producers;
    this.rounds = options.rounds;
    this.cleanEndOffset = options.cleanShutdown === true ? local.logEndOffset : -1;
    this.tail = new LogTail(local);
    this.reads = new Reads(options, loaded, local, health.guardRead.bind(health));
    this.tiered = new TieredLog(local, this.reads);
    this.id = readPartitionMetadata(options.disk, options.path, loaded.fileNames.includes(PARTITION_METADATA_FILE));
    const failed = (error: unknown): void => health.failed(error);
    this.compaction = new CompactableLog({
      options,
      marks: new ExpiryMarks(options, loaded.fileNames.includes(EXPIRY_MARKS_FILE), local.logEndOffset, failed),
      segments: local.segments,
      store: local.store,
      commit: local.commit,
      producers: local.producers,
      logStartOffset: () => local.logStartOffset,
      completeAborted: (from, upTo) => this.reads.completion(from, upTo),
      keepsTombstonesFrom: () => health.owner?.keepsTombstonesFrom() ?? Infinity,
      compactsBelow: () => health.owner?.compactsBelow?.() ?? Infinity,
      guard: (use) => health.guard(use),
      failed,
    });
  }

  get logStartOffset(): number {
    return this.local.logStartOffset;
  }

  /** The log start offset that survives a crash. `persistLogStart` raises it to the current log start offset. */
  get durableLogStartOffset(): number {
    return this.local.durableLogStartOffset;
  }

  persistLogStart(): Promise<void> {
    return this.local.persistLogStart();
  }

  /** The first offset on this disk. Records from the log start offset up to it are in the remote tier only. */
  get localLogStartOffset(): number {
    return this.local.localLogStartOffset;
  }

  /** The offset that the next record gets. */
  get logEndOffset(): number {
    return this.local.logEndOffset;
  }

  /** All records below this offset survive a power loss, in the segments or in the journal. */
  get durableOffset(): number {
    return this.commit.durableOffset;
  }

  /** All records below this offset are fsynced in the segments. */
  get flushedOffset(): number {
    return this.commit.flushedOffset;
  }

  /** The offset to checkpoint: recovery reads nothing below it. */
  get recoveryPoint(): number {
    return this.commit.recoveryPoint;
  }

  /** As last set by the owner, within [logStartOffset, logEndOffset]. */
  get highWatermark(): number {
    return this.local.highWatermark;
  }

  /** The first offset of an open transaction, or the high watermark if lower. */
  get lastStableOffset(): number {
    const { highWatermark, logStartOffset } = this.local;
    const unstable = Math.min(this.producers.firstUnstableOffset ?? highWatermark, this.damage.undecidedFrom);
    return Math.min(Math.max(unstable, logStartOffset), highWatermark);
  }

  /** @internal Whether it was loaded after a clean shutdown, and has not grown since. */
  get isAsAtCleanShutdown(): boolean {
    return this.local.logEndOffset <= this.cleanEndOffset;
  }

  get sizeBytes(): number {
    return this.segments.sizeBytes;
  }

  get segmentCount(): number {
    return this.segments.count;
  }

  /** The segments from the log start on, oldest first. */
  segmentTimes(): readonly { readonly baseOffset: number; modifiedMs(): number }[] {
    return this.segments.from(this.local.logStartOffset);
  }

  /** Bytes that still fit into the active segment. A follower uses it to roll where its leader did. */
  get segmentRoomBytes(): number {
    return this.options.settings.segmentBytes - this.segments.active.sizeBytes;
  }

  /** Whether the log start offset must be checkpointed: after a power loss, the first base offset may be below it. */
  get startsInsideSegment(): boolean {
    const firstBaseOffset = Math.min(this.segments.first.baseOffset, this.commit.durableFirstBaseOffset);
    return this.local.logStartOffset > firstBaseOffset || this.tiered.isEnabled;
  }

  get directory(): string {
    return this.options.path;
  }

  /** The topic id in `partition.metadata`, null where there is none yet. */
  get topicId(): string | null {
    return this.id;
  }

  /**
   * Appends whole batches whose offsets and leader epochs are assigned and whose content has been validated. Checks
   * producer epochs and sequences as Apache does and throws their KafkaErrors; a duplicate batch returns its first
   * result. On return the page cache has them, unless they `mayWait` for the next commit round: for a caller that asks
   * for one, and acknowledges nothing before it is durable. The log keeps a view of the bytes only with their `lease`.
   */
  append(
    bytes: Uint8Array,
    origin: AppendOrigin,
    transaction = noTransaction,
    mayWait = false,
    lease?: Lease,
  ): AppendResult {
    try {
      if (!this.tail.append(bytes, origin, mayWait, lease))
        return this.appendGeneral(bytes, origin, transaction, mayWait, lease);
    } catch (error) {
      throw origin === "client" && error instanceof KafkaError ? this.producers.errorForClient(bytes, error) : error;
    }
    const lastOffset = this.local.logEndOffset - 1;
    return { duplicate: false, firstOffset: baseOffset(bytes, 0), lastOffset, timestamp: NO_TIMESTAMP };
  }

  /** The general path, for the batches that `LogTail` does not take. */
  private appendGeneral(
    bytes: Uint8Array,
    origin: AppendOrigin,
    transaction: TransactionFacts,
    mayWait: boolean,
    lease: Lease | undefined,
  ): AppendResult {
    this.health.ensureUsable();
    assert(!this.local.truncating, "nothing is appended while the log is being truncated");
    if (this.damage.rejectsWrites && origin !== "replication") {
      throw new KafkaError("KAFKA_STORAGE_ERROR", `${this.name} is corrupt, and waits for its repair`);
    }
    const { firstOffset, lastOffset, maxTimestamp, segmentBase } = measureAppend(bytes, this.local.logEndOffset);
    // A follower accepts whatever its leader accepted, even if `segment.bytes` was lowered since.
    if (origin !== "replication") ensureFits(bytes, this.options.settings.segmentBytes, this.name);
    const changes = this.checkProducers(bytes, origin, transaction);
    if (changes.duplicate !== null) {
      if (!mayWait) this.health.guard(() => this.segments.active.gathered.write());
      const { lastOffset: last, offsetDelta, timestamp } = changes.duplicate;
      return { duplicate: true, firstOffset: last - offsetDelta, lastOffset: last, timestamp };
    }
    this.options.admit?.(bytes.length, origin, this.topic, this.health.owner);
    try {
      const { active } = this.segments;
      if (active.mustRollFor(bytes.length, maxTimestamp, lastOffset)) this.local.rollAt(segmentBase);
      // Retention judges records without timestamps by their file's modification time.
      const needsStamp = maxTimestamp < 0 && this.options.clock.isAheadOfSystem?.() === true;
      const gathered = mayWait && !needsStamp ? (this.rounds?.gather(this.commit, bytes, lease) ?? null) : null;
      this.segments.active.append(gathered ?? bytes, lastOffset, gathered !== null);
      if (needsStamp) this.segments.active.touch();
      noteEpochs(bytes, this.epochs);
      this.producers.apply(changes);
      for (const completed of changes.completed) {
        const lastStableOffset = this.producers.lastStableOffset(completed);
        if (completed.aborted) this.segments.active.aborted.append({ ...completed, lastStableOffset });
        this.producers.complete(completed);
      }
    } catch (error) {
      this.health.failed(error);
      throw error;
    }
    this.local.logEndOffset = lastOffset + 1;
    this.producers.advanceTo(this.local.logEndOffset);
    this.commit.note();
    this.commit.markOnce(this.name, this.id);
    this.local.flushes.appended(this.local.logEndOffset - this.flushedOffset);
    if (!this.damage.rejectsWrites) this.tail.open(this.segments.active);
    return { duplicate: false, firstOffset, lastOffset, timestamp: NO_TIMESTAMP };
  }

  private checkProducers(bytes: Uint8Array, origin: AppendOrigin, transaction: TransactionFacts): ProducerChanges {
    try {
      return this.producers.check(bytes, origin, transaction);
    } catch (error) {
      if (origin !== "client" || !(error instanceof KafkaError)) throw error;
      const epochStartOffset = this.epochs.latest?.startOffset ?? 0;
      const retried = this.health.guardRead(() => this.producers.findRetried(bytes, this.segments, epochStartOffset));
      if (retried === null) throw error;
      return retried;
    }
  }

  /**
   * Resolves when everything appended before the call is durable, possibly in the journal alone. `isIdle` means that no
   * request waits for the records, so the commit round may start later. Rejects with the same errors as `sync`.
   */
  persist(isIdle = false): Promise<void> {
    const { commit } = this;
    if (this.rounds === undefined || !commit.isUsable || this.local.truncating) return commit.sync();
    return commit.isDurable(this.logEndOffset) ? Promise.resolve() : this.rounds.persist(commit, isIdle);
  }

  /**
   * Like `persist`, but reports to the listener, always after this call has returned. If one commit round covers
   * several calls, the listener gets the sum of their `bytes`.
   */
  persistFor(listener: CommitListener, bytes: number, isIdle: boolean): void {
    const { commit, local } = this;
    const { rounds } = this;
    if (rounds !== undefined && !local.truncating && (commit.ticket !== null || this.needsRound)) {
      rounds.persistFor(commit, listener, bytes, isIdle);
      return;
    }
    this.persist().then(
      () => listener.committed(bytes, null),
      (failure: unknown) => listener.committed(bytes, failure),
    );
  }

  private get needsRound(): boolean {
    return this.commit.isUsable && !this.commit.isDurable(this.local.logEndOffset);
  }

  /** Resolves when everything appended before the call is fsynced. A failure is final: the directory is offline. */
  sync(): Promise<void> {
    return this.commit.sync();
  }

  /**
   * Batches from the one that contains `offset`, below `upToOffset`, at most `maxBytes` (with `minOneBatch` the first
   * batch comes whole), all of one segment. Throws OFFSET_OUT_OF_RANGE outside [localLogStartOffset, logEndOffset].
   * With `skipsEmpty`, empty batches at the start are left out if a batch with records follows them.
   */
  read(offset: number, maxBytes: number, upToOffset: number, minOneBatch: boolean, skipsEmpty = false): LogRead {
    const request = this.readRequest(offset, maxBytes, upToOffset, minOneBatch);
    return this.health.guardRead(() => this.reads.view(request, skipsEmpty));
  }

  /** The same range as a copy that JavaScript may read: for coordinators, raft and tools. */
  readCopy(offset: number, maxBytes: number, upToOffset: number, minOneBatch: boolean): Uint8Array {
    const request = this.readRequest(offset, maxBytes, upToOffset, minOneBatch);
    return this.health.guardRead(() => this.reads.copy(request));
  }

  /** Bytes of the batches in [offset, upToOffset): what a fetch at `offset` could get. */
  bytesBetween(offset: number, upToOffset: number): number {
    return this.health.guardRead(() => this.reads.bytesBetween(offset, Math.min(upToOffset, this.local.logEndOffset)));
  }

  /** Transactions that were aborted among the records in [offset, upToOffset). */
  abortedTransactions(offset: number, upToOffset: number): AbortedTransaction[] {
    return this.health.guardRead(() => this.reads.aborted(offset, upToOffset));
  }

  /** The first record at or after the timestamp, null where there is none. */
  offsetForTimestamp(timestamp: number): TimestampedOffset | null {
    const segments = this.segments.from(this.local.logStartOffset);
    return this.health.guardRead(() =>
      offsetForTimestamp(segments, timestamp, this.local.logStartOffset, this.reads.checkRange),
    );
  }

  /** The first record with the largest timestamp (ListOffsets -3), null in an empty log. */
  offsetOfMaxTimestamp(): TimestampedOffset | null {
    return this.health.guardRead(() =>
      offsetOfMaxTimestamp(this.segments.from(this.local.logStartOffset), this.reads.checkRange),
    );
  }

  /**
   * Returns a task that loads the segments' max timestamps without blocking, or null if they are loaded. Run it before
   * a lookup by timestamp; pass Infinity before `offsetOfMaxTimestamp`.
   */
  prepareTimestampLookup(timestamp: number): (() => Promise<void>) | null {
    return this.health.guardRead(() => this.reads.prepareTimestampLookup(timestamp, this.local.logStartOffset));
  }

  /** Sets the high watermark, clamped to the log. Returns the new value. */
  updateHighWatermark(offset: number): number {
    return this.local.updateHighWatermark(offset);
  }

  /** The watcher is notified whenever the log start offset advances, also by retention. It replaces an earlier one. */
  watchStart(watcher: { notify(): void }): void {
    this.local.startWatcher = watcher;
  }

  /** @internal */
  setOwner(owner: LogOwner): void {
    this.health.owner = owner;
  }

  /** @internal Validates all batches, and yields the number of bytes after each step. */
  scan(): AsyncGenerator<number> {
    return scanLog(this.local, this.reads);
  }

  /** Hides the records below `offset` at once; retention deletes their files. False if the log starts there already. */
  advanceLogStart(offset: number, reason: LogStartReason): boolean {
    return this.local.advanceLogStart(offset, reason);
  }

  /**
   * Removes everything from `offset` on, after readers have released their views of it. The log then ends with its last
   * batch, even if a compaction gap follows: recovery would find no other end. Resolves false if nothing was removed.
   */
  truncateTo(offset: number): Promise<boolean> {
    return truncateTo(this.local, offset);
  }

  /** @internal Copies the records from that offset on. Null if the log is in no log directory. */
  setAside(request: SetAsideRequest): Promise<void> | null {
    return this.options.setAside?.(this, request) ?? null;
  }

  /** Empties the log; the next append gets `offset`. */
  truncateFullyAndStartAt(offset: number, logStartOffset: number = offset): Promise<void> {
    return truncateFullyAndStartAt(this.local, offset, logStartOffset);
  }

  /** Starts a new segment, unless the active one is empty or the log is being truncated. */
  roll(): boolean {
    this.health.ensureUsable();
    if (this.segments.active.sizeBytes === 0 || this.local.truncating) return false;
    this.health.guard(() => this.local.rollAt(this.local.logEndOffset));
    return true;
  }

  /** Deletes whole segments by log start, size and time, at most `countMax`. Returns how many. */
  applyRetention(nowMs: number, countMax = Infinity): number {
    this.health.ensureUsable();
    if (this.local.truncating) return 0; // the segment being truncated must stay open
    let deleted = 0;
    for (const rule of retentionRules(this.options.settings, nowMs)) {
      deleted += this.local.deleteBy(rule(this.local), countMax - deleted);
    }
    return deleted;
  }

  /**
   * Advances the log start offset and deletes the segments below it: for the metadata log, after a snapshot. If the
   * segments begin at 0, 100 and 200, a snapshot at offset 150 hides the records below 150, and deletes one segment.
   */
  deleteBefore(offset: number, reason: LogStartReason = "snapshot"): number {
    this.advanceLogStart(offset, reason);
    return this.local.deleteBy(belowLogStart(this.local.logStartOffset));
  }

  /** Writes `partition.metadata`; throws INCONSISTENT_TOPIC_ID where it names another topic. */
  assignTopicId(topicId: string): void {
    if (this.id === topicId) return;
    if (this.id !== null) {
      throw new KafkaError("INCONSISTENT_TOPIC_ID", `${this.name} has topic id ${this.id}, not ${topicId}`);
    }
    this.id = topicId;
    const path = `${this.options.path}/${PARTITION_METADATA_FILE}`;
    this.commit.putFile(path, partitionMetadataText(topicId));
  }

  /** Fsyncs, writes a producer snapshot and trims the indexes. */
  async close(): Promise<void> {
    if (this.health.closed) return;
    this.commit.isClosing = true;
    await this.sync();
    await this.commit.idle();
    await this.rounds?.running;
    // A log that has not changed since a clean shutdown still has sealed files, so nothing needs to be written.
    const isIdle = !this.commit.hasSynced;
    const isUnchanged = this.options.cleanShutdown !== false && isIdle;
    if (isUnchanged && !this.options.settings.preallocate) return this.local.abandon();
    this.health.guard(() => {
      if (!isIdle) this.epochs.includeEnd();
      this.local.takeSnapshot();
      this.segments.active.seal();
      this.commit.noteSealed(this.segments.active);
    });
    await this.sync();
    // After a clean shutdown, Apache assumes that a log without snapshots has no producers. So if the disk was too
    // full for the snapshot, this shutdown must not count as clean.
    if (!this.producers.hasCurrentSnapshot) throw diskFullError(new DiskError("write", this.options.path, "ENOSPC"));
    this.health.guard(() => this.commit.removeToken());
    this.local.abandon();
  }

  /** The log is about to be deleted: work that waits for free space fails instead. */
  stopWaitingForSpace(): void {
    this.commit.isClosing = true;
  }

  /** Closes the files after the running fsync: the directory is about to be renamed or removed. */
  async retire(): Promise<void> {
    this.health.closed = true;
    await this.commit.retire();
    this.local.abandon();
  }

  /** The directory has failed: every later use throws the error. */
  takeOffline(error: DiskError): void {
    this.health.failure ??= error;
    try {
      this.local.abandon();
    } catch (again) {
      if (!(again instanceof DiskError)) throw again; // the disk is known to fail
    }
  }

  get name(): string {
    return this.local.name;
  }

  private readRequest(offset: number, maxBytes: number, upToOffset: number, minOneBatch: boolean): ReadRequest {
    if (offset < this.local.localLogStartOffset || offset > this.local.logEndOffset) {
      const message = `Offset ${offset} is outside the range ${this.localLogStartOffset} to ${this.logEndOffset} of ${this.name}`;
      throw new KafkaError("OFFSET_OUT_OF_RANGE", message);
    }
    return { offset, maxBytes, upToOffset: Math.min(upToOffset, this.local.logEndOffset), minOneBatch };
  }
}
