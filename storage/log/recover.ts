/**
 * Loads a log's directory. After a clean shutdown that is little more than listing it. Otherwise every segment from the
 * recovery point on is read, its batches are validated and its indexes rebuilt, and the log is truncated after the last
 * valid batch. Everything below the recovery point was fsynced: corruption there is never truncated.
 */

import { assert } from "../../base/assert.ts";
import { inSlices, nextSlice } from "../../base/slices.ts";
import * as batch from "../../protocol/records/batch.ts";
import { HIGH_WATERMARKS_FILE, RECOVERY_POINTS_FILE } from "../files/checkpoint.ts";
import {
  DELETED_SUFFIX,
  INDEX_SUFFIX,
  indexName,
  LOG_SUFFIX,
  logName,
  offsetOf,
  SWAP_SUFFIX,
  snapshotName,
  TIME_INDEX_SUFFIX,
  TXN_INDEX_SUFFIX,
  txnIndexName,
} from "../files/names.ts";
import { SALVAGE_MARK_FILE } from "../files/own-files.ts";
import { isTokenFileName } from "../journal/format.ts";
import { ensureReplayed } from "../journal/read.ts";
import { rebuildProducers, SLICE_BYTES } from "../producer-state/producer-rebuild.ts";
import { decodeProducerSnapshot } from "../producer-state/producer-snapshot.ts";
import { ProducerState } from "../producer-state/producer-state.ts";
import { isIntact, lastOffsetOf, leaderEpochOf, maxTimestampOf } from "../segment/batch-facts.ts";
import { WholeWalk } from "../segment/batch-walk.ts";
import { CorruptFile } from "../segment/corrupt-file.ts";
import type { FilePool } from "../segment/file-pool.ts";
import { indexFault } from "../segment/index-check.ts";
import type { Segment } from "../segment/segment.ts";
import { SegmentList } from "../segment/segment-list.ts";
import { SegmentStore } from "../segment/segment-store.ts";
import type { BadRange } from "../segment/survey.ts";
import { isCutShort, markCut } from "./cut-segment.ts";
import { EpochRecovery } from "./epoch-recovery.ts";
import { deletedByHand, fileNames, finishInterruptedWork, finishSplit } from "./interrupted-work.ts";
import { LEADER_EPOCHS_FILE, LeaderEpochs } from "./leader-epochs.ts";
import type { LogOptions } from "./log-options.ts";
import { checkBatches } from "./read-check.ts";
import { readSalvageMark, type SalvageMark, salvageSegment, widenSalvageMark } from "./salvage.ts";
import { removeOverlap } from "./split-overlap.ts";

/** Records below the recovery point are corrupt or missing: the partition must not be served from this directory. */
export class LogDamaged extends CorruptFile {
  override readonly name = "LogDamaged";
  readonly path: string;
  readonly position: number;
  readonly offset: number;
  constructor(path: string, position: number, offset: number) {
    super(
      `${path} is corrupt at byte ${position}: offset ${offset} was fsynced but is in no valid batch (run odradek verify ` +
        `to list all corruption; to discard the records from there on, set this partition to ${offset} in ` +
        `${RECOVERY_POINTS_FILE} and ${HIGH_WATERMARKS_FILE}, delete any .kafka_cleanshutdown, and restart)`,
    );
    this.path = path;
    this.position = position;
    this.offset = offset;
  }
}

/** A segment's file was deleted by hand. Serving the log without it would hide its records, on the followers too. */
class SegmentMissing extends CorruptFile {
  constructor(directory: string, baseOffset: number) {
    super(
      `${directory}/${logName(baseOffset)} is missing, although its index files exist. Put it back and restart. To go ` +
        "on without its records, delete those index files too.",
    );
  }
}

/** The log has a salvage mark, so only a broker, which can repair it, may load it. */
export class LogSalvaged extends CorruptFile {
  constructor(directory: string) {
    super(
      `${directory} was loaded with corrupt batches before, and its repair has not finished (${SALVAGE_MARK_FILE})`,
    );
  }
}

export interface LoadedLog {
  readonly salvageMark: SalvageMark | null;
  readonly segments: SegmentList;
  readonly epochs: LeaderEpochs;
  readonly producers: ProducerState;
  readonly logStartOffset: number;
  readonly logEndOffset: number;
  readonly recoveryPoint: number;
  /** Sealed segments that may be in the page cache only. */
  readonly unsyncedSegments: readonly Segment[];
  /** Producer snapshots that were written but not fsynced. */
  readonly unsyncedPaths: readonly string[];
  /** Files may have been renamed, and the directory is not fsynced. */
  readonly hasRenamed: boolean;
  /** Whether the log got no record since the last checkpoint before an unclean shutdown, and so needs no fsync. */
  readonly wasIdle: boolean;
  readonly fileNames: readonly string[];
  /** From this offset on, this process has written the transaction indexes. */
  readonly indexedFrom: number;
}

export async function loadLog(options: LogOptions, pool: FilePool, isNew: boolean): Promise<LoadedLog> {
  if (isNew) options.disk.makeDirectory(options.path);
  const found = fileNames(options.disk, options.path);
  if (found.includes(SALVAGE_MARK_FILE) && options.salvages === undefined) throw new LogSalvaged(options.path);
  return new Loader(options, pool, found).load();
}

/** The largest segment that `recoverIdle` handles. Reading a larger one twice costs more than an fsync. */
const IDLE_SEGMENT_BYTES_MAX = 1 << 20;

interface Recovered {
  readonly invalidBytes: number;
  readonly end: number;
}

/** Offsets that the batch at `position` skips, from `offset` on. */
interface Gap {
  readonly position: number;
  readonly offset: number;
  readonly width: number;
}

class Loader {
  private readonly options: LogOptions;
  private readonly pool: FilePool;
  /** The log's files before loading changed any. */
  private readonly found: readonly string[];
  private readonly segments = new SegmentList();
  private readonly store: SegmentStore;
  private readonly epochs: LeaderEpochs;
  private readonly epochRecovery: EpochRecovery;
  private readonly unsynced: string[] = [];
  private readonly reindexed = new Set<Segment>();
  private readonly clean: boolean;
  private readonly recoveryPoint: number;
  private readonly logStart: number;
  /** Everything below this offset was fsynced: records that are missing there were lost to corruption. */
  private readonly fsyncedOffset: number;
  private salvageMark: SalvageMark | null;
  private recovered = 0;
  private toRecover = 0;

  constructor(options: LogOptions, pool: FilePool, found: readonly string[]) {
    this.options = options;
    this.pool = pool;
    this.found = found;
    this.store = new SegmentStore(options, pool, () => {});
    this.clean = (options.cleanShutdown ?? true) && options.salvages === undefined;
    this.salvageMark = found.includes(SALVAGE_MARK_FILE) ? readSalvageMark(options.disk, options.path) : null;
    this.recoveryPoint = options.recoveryPoint ?? 0;
    this.logStart = options.logStartOffset ?? 0;
    // A checkpointed offset that is not above the log start offset may just have been raised along with it. It does not
    // prove that any record was fsynced.
    const fsyncedOffset = Math.max(this.recoveryPoint, options.highWatermark ?? 0);
    this.fsyncedOffset = fsyncedOffset > this.logStart ? fsyncedOffset : 0;
    this.epochs = new LeaderEpochs(pool, options.path, found.includes(LEADER_EPOCHS_FILE));
    this.epochRecovery = new EpochRecovery(options, this.segments, this.epochs);
  }

  async load(): Promise<LoadedLog> {
    const { disk, path } = this.options;
    const { found } = this;
    // `LogDirectory` replays the journal before it loads a log. For a log that is opened alone, check that no replay is
    // pending: loading deletes the token that the replay needs.
    if (this.options.rounds === undefined && found.some(isTokenFileName)) ensureReplayed(disk, path);
    // Apache's brokers can leave orphaned indexes behind.
    const deleted = this.options.gapsAreLosses === false ? null : deletedByHand(found, this.fsyncedOffset);
    if (deleted !== null && deleted >= this.logStart) throw new SegmentMissing(path, deleted);
    if (found.some((name) => name.endsWith(SWAP_SUFFIX))) await finishSplit(disk, path, found);
    const left = finishInterruptedWork(disk, path, found);
    let names = left ?? fileNames(disk, path);
    const removal = removeOverlap(disk, path, names.sort());
    if (removal !== null) names = await removal.then(() => fileNames(disk, path));
    await this.openSegments(names.sort());
    const idleProducers = this.clean || left === null ? null : await this.recoverIdle(names);
    if (!this.clean && idleProducers === null) await this.recoverTail();
    const allSegmentsRecovered = this.segments.all.every((segment) => this.reindexed.has(segment));
    if (this.clean && !allSegmentsRecovered) this.epochRecovery.dropPartialList();
    const logEndOffset = this.findEnd();
    this.segments.active.activate(this.options.settings.preallocate);
    if (this.epochRecovery.endsInOldFormat()) this.epochs.clear();
    else {
      // Compare the leader epoch checkpoint with the batches only after a clean shutdown. After an unclean one, either
      // may be older than the other.
      if (this.clean) this.epochRecovery.compareWithBatches(logEndOffset);
      this.epochs.dropEmpty(logEndOffset);
      await this.epochRecovery.rebuildIfNeeded(allSegmentsRecovered);
    }
    const isTiered = (this.options.settings.tiering ?? "off") !== "off";
    const logStartOffset = isTiered ? this.logStart : Math.max(this.logStart, this.segments.first.baseOffset);
    this.epochs.truncateFromStart(logStartOffset); // retention may have run after the last fsync
    const producers = idleProducers ?? this.newProducers(this.reindexed.size === 0 ? names : undefined);
    producers.snapshots.deleteStrays(this.segments.baseOffsets());
    const rebuilt = { segments: this.segments, logStartOffset, upTo: logEndOffset };
    // The bad ranges of an earlier startup are not known yet. Retention must not delete them by the age of the rest.
    if (this.salvageMark !== null)
      for (const each of this.segments.from(this.salvageMark.staleFrom)) each.timesDisagree = true;
    if (idleProducers === null) this.unsynced.push(...(await rebuildProducers(producers, rebuilt, this.options.clock)));
    // The last process may have renamed files of sealed segments without an fsync of the directory.
    const isSynced = this.segments.count === 1 && this.epochs.isSaved && this.unsynced.length === 0;
    const wasIdle = idleProducers !== null && isSynced;
    const recoveryPoint = this.clean || wasIdle ? logEndOffset : Math.min(this.recoveryPoint, logEndOffset);
    const { segments, epochs } = this;
    const unsyncedSegments = segments.all.filter((each) => this.reindexed.has(each) && each !== segments.active);
    // After an unclean shutdown the existing snapshots may be in the page cache only, too.
    const unsyncedPaths = [...new Set([...this.unsynced, ...(this.clean ? [] : producers.snapshots.paths())])];
    return {
      salvageMark: this.salvageMark,
      segments,
      epochs,
      producers,
      logStartOffset,
      logEndOffset,
      recoveryPoint,
      unsyncedSegments,
      unsyncedPaths,
      hasRenamed: !this.clean || left === null || this.reindexed.size > 0,
      wasIdle,
      fileNames: names,
      indexedFrom: this.clean ? logEndOffset : (segments.from(this.recoveryPoint)[0]?.baseOffset ?? logEndOffset),
    };
  }

  private async openSegments(names: readonly string[]): Promise<void> {
    const { disk, path, logger } = this.options;
    const present = new Set(names);
    const bases = names.filter((name) => name.endsWith(LOG_SUFFIX)).map((name) => offsetOf(name) ?? -1);
    const unflushedFrom = bases.findLast((base) => base <= this.recoveryPoint) ?? 0;
    for (const name of names) {
      const isIndex = [INDEX_SUFFIX, TIME_INDEX_SUFFIX, TXN_INDEX_SUFFIX].some((suffix) => name.endsWith(suffix));
      const base = isIndex ? offsetOf(name) : null;
      if (base === null || present.has(logName(base))) continue;
      logger.warn(`Found an orphaned index file ${path}/${name} with no corresponding log file, deleting it`);
      disk.unlink(`${path}/${name}`);
    }
    for (const [n, base] of bases.entries()) {
      if (base < 0) continue;
      const missing = [INDEX_SUFFIX, TIME_INDEX_SUFFIX].find(
        (suffix) => !present.has(logName(base).replace(LOG_SUFFIX, suffix)),
      );
      const open = (): Segment => this.store.openListed(base, present.has(txnIndexName(base)));
      if (!this.clean && base >= unflushedFrom) {
        this.segments.add(open()); // `recoverTail` rebuilds its indexes in any case
        continue;
      }
      const segment = missing === undefined ? open() : null;
      const fault = segment === null ? `the ${missing} file is missing` : indexFault(segment, bases[n + 1] ?? null);
      if (segment !== null && fault === null) this.segments.add(segment);
      else {
        logger.warn(`Found a corrupted index of ${path}/${logName(base)}, rebuilding index files: ${fault}`);
        if (segment !== null) await this.markIfCut(segment, bases[n + 1] ?? Infinity);
        segment?.close();
        await this.rebuildIndexes(base, bases[n + 1] ?? null);
      }
    }
  }

  private async markIfCut(segment: Segment, nextBase: number): Promise<void> {
    if (nextBase > this.fsyncedOffset || !this.isLoss(segment, nextBase) || !isCutShort(segment, nextBase)) return;
    this.options.logger.warn(`${segment.file.path} has lost its batches from byte ${segment.sizeBytes} on`);
    await markCut(segment);
  }

  /**
   * Startup trusts plausible indexes below the recovery point, so they must not look plausible before they are fsynced.
   * Until then the offset index has a name that every startup deletes, Apache's too: after a crash it is missing, and
   * all indexes of the segment are rebuilt again.
   */
  private async rebuildIndexes(baseOffset: number, nextBaseOffset: number | null): Promise<void> {
    const { disk, path } = this.options;
    const offsetIndex = `${path}/${indexName(baseOffset)}`;
    if (disk.info(offsetIndex) !== null) disk.unlink(offsetIndex);
    await this.pool.syncDirectory(path);
    const segment = this.store.open(baseOffset, "", DELETED_SUFFIX);
    this.segments.add(segment);
    const { invalidBytes, end } = await this.recoverSegment(segment, nextBaseOffset);
    if (invalidBytes > 0) throw new LogDamaged(segment.file.path, segment.sizeBytes, end);
    await segment.syncAll();
    await this.pool.syncDirectory(path);
    segment.offsets.entries.file.rename(offsetIndex);
  }

  /**
   * The short way for a log that got no record since the last checkpoint: its one small segment to recover is valid and
   * ends at an offset that was fsynced. The page cache can then be trusted, and nothing needs to be written. Returns
   * the producers, or null if the log needs a full recovery.
   */
  private async recoverIdle(names: readonly string[]): Promise<ProducerState | null> {
    const { segments, options } = this;
    if (segments.count === 0 || this.reindexed.size > 0 || options.recoverAll === true) return null;
    if (options.salvages !== undefined) return null;
    const { active } = segments;
    if (segments.from(this.recoveryPoint).length > 1 || !this.endsAtFsyncedOffset(active)) return null;
    // Replaying a segment deletes the snapshots above its base offset. Hide the one at the fsynced end from the replay,
    // because it is still valid.
    const atEnd = active.sizeBytes > 0 ? snapshotName(this.fsyncedOffset) : "";
    const producers = this.newProducers(names.filter((name) => name !== atEnd));
    await this.replaySegment(active, producers);
    if (names.includes(atEnd)) {
      // A power loss may have torn it, for example during a shutdown.
      const { snapshots } = producers;
      const isTorn = typeof decodeProducerSnapshot(snapshots.read(this.fsyncedOffset)) === "string";
      if (isTorn) snapshots.delete(this.fsyncedOffset);
      else snapshots.adopt(this.fsyncedOffset);
    }
    this.recovered = 1;
    this.toRecover = 1;
    this.progress();
    return producers;
  }

  private endsAtFsyncedOffset(segment: Segment): boolean {
    if (segment.sizeBytes > IDLE_SEGMENT_BYTES_MAX) return false;
    const walk = new WholeWalk(this.options.disk, segment.file.get(), 0, segment.sizeBytes);
    let next = segment.baseOffset;
    while (walk.next()) {
      if (!isIntact(walk.bytes, walk.at)) return false;
      const lastOffset = lastOffsetOf(walk.bytes, walk.at);
      if (batch.baseOffset(walk.bytes, walk.at) < next || lastOffset < next || !segment.holds(lastOffset)) return false;
      next = lastOffset + 1;
    }
    return walk.position + walk.sizeBytes === segment.sizeBytes && next === this.fsyncedOffset;
  }

  /**
   * Reads every segment from the recovery point on, and truncates the log after the last valid batch.
   *
   * Example: the log is known to be fsynced up to offset 100. An invalid batch at 120 is a torn write, so the log is
   * truncated to 120. One at 80 is corruption, so nothing is truncated, and the log fails to load.
   */
  private async recoverTail(): Promise<void> {
    const from = this.options.recoverAll === true ? 0 : this.recoveryPoint;
    const unflushed = this.segments.count === 0 ? [] : this.segments.from(from);
    this.toRecover = unflushed.length;
    this.progress();
    // After a failed fsync the page cache may hold clean pages that never reached the disk: read from the disk.
    for (const segment of unflushed) this.options.disk.forget(segment.file.get());
    for (const [n, segment] of unflushed.entries()) {
      const { invalidBytes, end } = await this.recoverSegment(segment, unflushed[n + 1]?.baseOffset ?? null);
      this.recovered++;
      this.progress();
      const nextBase = unflushed[n + 1]?.baseOffset ?? end;
      const gap = end < nextBase && this.isLoss(segment, nextBase);
      const isLast = n === unflushed.length - 1;
      if (end < this.fsyncedOffset && (invalidBytes > 0 || gap || (isLast && !this.mayEndInGap()))) {
        throw new LogDamaged(segment.file.path, segment.sizeBytes, end);
      }
      if (invalidBytes === 0 && !gap) {
        // Its last bytes may be corrupt, so an empty segment records the log end offset.
        if (isLast && segment.badRanges.length > 0) this.segments.add(this.store.open(end));
        continue;
      }
      const { logger } = this.options;
      assert(end >= this.fsyncedOffset, "recovery removes nothing that is known to be fsynced");
      if (invalidBytes > 0) this.truncate(segment, invalidBytes);
      let droppedBytes = invalidBytes;
      for (const later of unflushed.slice(n + 1)) {
        logger.warn(`Deleting segment ${later.file.path}: it follows the last valid batch of the log`);
        droppedBytes += later.sizeBytes;
        this.segments.remove(later);
        later.unlink();
      }
      this.options.onRecoveryCut?.(droppedBytes);
      return;
    }
  }

  /**
   * Whether the offsets between the segment's last batch and `nextBase` were lost: a power loss may drop the end of a
   * segment and keep the next one. A gap that compaction explains, or that is too wide for one segment, is no loss.
   */
  private isLoss(segment: Segment, nextBase: number): boolean {
    const { gapsAreLosses = true, compactedTo = 0 } = this.options;
    return gapsAreLosses && nextBase > compactedTo && segment.holds(nextBase - 1);
  }

  private truncate(segment: Segment, bytes: number): void {
    this.options.logger.warn(
      `Found invalid messages in log segment ${segment.file.path}: truncating ${bytes} bytes after the last valid batch`,
    );
    segment.cutFile(segment.sizeBytes);
  }

  /** Rebuilds the segment's indexes from its batches, up to the first invalid one. */
  private async recoverSegment(segment: Segment, nextBaseOffset: number | null): Promise<Recovered> {
    const producers = this.newProducers();
    const recovered = await (this.options.salvages !== undefined
      ? this.salvage(segment, producers, nextBaseOffset)
      : this.replaySegment(segment, producers));
    segment.addLastTimestamp();
    segment.offsets.entries.seal();
    segment.times.entries.seal();
    const snapshot = producers.takeSnapshot();
    if (snapshot !== null) this.unsynced.push(snapshot);
    return recovered;
  }

  private async salvage(segment: Segment, producers: ProducerState, nextBase: number | null): Promise<Recovered> {
    const { fsyncedOffset, options, segments } = this;
    const { sizeBytes, baseOffset } = segment;
    const before = { segments, logStartOffset: this.logStart, upTo: baseOffset };
    this.unsynced.push(...(await rebuildProducers(producers, before, options.clock)));
    let epoch = -1;
    this.reindexed.add(segment);
    segment.file.pin();
    try {
      const steps = salvageSegment({
        segment,
        producers,
        fsyncedOffset,
        endOffset: nextBase ?? Infinity,
        indexIntervalBytes: options.settings.indexIntervalBytes,
        endOfBadTail: (range) => this.endOfBadTail(segment, range),
        onBatch: (bytes) => {
          epoch = this.epochRecovery.recover(bytes, 0, epoch);
        },
      });
      const { end, undecidedFrom } = await inSlices(options.clock, "log recovery", steps);
      if (segment.badRanges.length > 0) {
        this.salvageMark = await widenSalvageMark(options, this.salvageMark, {
          staleFrom: baseOffset,
          undecidedFrom,
          salvagedFrom: baseOffset,
        });
      }
      return { invalidBytes: sizeBytes - segment.sizeBytes, end };
    } finally {
      segment.file.unpin();
    }
  }

  /** A high watermark is the end of a batch, but after a crash a recovery point may be one below that. */
  private endOfBadTail(segment: Segment, { fromPosition, firstOffset, isUnreadable }: BadRange): number {
    const { fsyncedOffset, options } = this;
    if (options.cleanShutdown !== false && this.recoveryPoint > firstOffset) return this.recoveryPoint;
    // An I/O error may pass, and the bytes may then turn out to have later records.
    if (options.salvages === "anyEnd" && !isUnreadable) {
      if (options.highWatermark === fsyncedOffset) return fsyncedOffset;
      const header = segment.headersFrom(fromPosition);
      const end = header.next()
        ? firstOffset + header.lastOffset + 1 - batch.baseOffset(header.bytes, header.at)
        : null;
      // The base offset is right if a gap precedes the batch. Otherwise it may be the corrupt field.
      for (const each of end === null ? [] : [header.lastOffset + 1, end])
        if (each === fsyncedOffset || each === fsyncedOffset + 1) return each;
    }
    throw new LogDamaged(segment.file.path, fromPosition, firstOffset);
  }

  /**
   * Reads the segment up to its first invalid batch. Applies each batch to `producers`, and rebuilds the index entries
   * in memory without writing them.
   */
  private async replaySegment(segment: Segment, producers: ProducerState): Promise<Recovered> {
    const { disk, clock, settings } = this.options;
    const { logStart, segments } = this;
    const written = await rebuildProducers(
      producers,
      { segments, logStartOffset: logStart, upTo: segment.baseOffset },
      clock,
    );
    this.unsynced.push(...written);
    this.reindexed.add(segment);
    segment.resetIndexes();
    const sizeBytes = segment.sizeBytes;
    const walk = new WholeWalk(disk, segment.file.get(), 0, sizeBytes);
    let valid = 0;
    let paused = 0;
    let next = segment.baseOffset;
    let epoch = this.epochs.epochFor(next - 1) ?? -1;
    let headersFit = true;
    let gapCount = 0;
    let gap: Gap | null = null;
    while (walk.next() && isIntact(walk.bytes, walk.at)) {
      const lastOffset = lastOffsetOf(walk.bytes, walk.at);
      // The previous batch has skipped offsets that this one has, so its base offset is corrupt.
      if (gap !== null && gap.offset < this.fsyncedOffset && lastOffset > gap.offset && lastOffset < next) {
        throw new LogDamaged(segment.file.path, gap.position, gap.offset);
      }
      if (lastOffset < next || !segment.holds(lastOffset)) break;
      const baseOffset = batch.magic(walk.bytes, walk.at) >= 2 ? batch.baseOffset(walk.bytes, walk.at) : next;
      if (baseOffset < next && next < this.fsyncedOffset) throw new LogDamaged(segment.file.path, walk.position, next);
      gap = baseOffset > next ? { position: walk.position, offset: next, width: baseOffset - next } : null;
      if (gap !== null) gapCount++;
      segment.note(lastOffset, maxTimestampOf(walk.bytes, walk.at), walk.position, settings.indexIntervalBytes);
      segment.countBytes(walk.sizeBytes);
      epoch = this.epochRecovery.recover(walk.bytes, walk.at, epoch);
      headersFit &&= baseOffset >= next && leaderEpochOf(walk.bytes, walk.at) === epoch;
      const ended = producers.replay(walk.bytes, walk.at);
      if (ended?.aborted) segment.aborted.append(ended);
      next = lastOffset + 1;
      producers.advanceTo(next);
      valid = walk.position + walk.sizeBytes;
      if (valid - paused > SLICE_BYTES) {
        paused = valid;
        await nextSlice(clock, "log recovery");
      }
    }
    if (gap !== null && gapCount === 1 && this.hasMoved(segment, gap, next))
      throw new LogDamaged(segment.file.path, gap.position, gap.offset);
    segment.sizeBytes = valid;
    if (headersFit) segment.checked.add(0, valid); // otherwise a read will find the wrong epoch or base offset
    return { invalidBytes: sizeBytes - valid, end: next };
  }

  /**
   * Whether the segment's last batch, which follows its only gap and ends at `end`, has a corrupt base offset. A gap
   * alone proves nothing, because a follower or a mirror copies those of its source. So without the gap, the batch must
   * end exactly at the next segment or at the checkpoint.
   */
  private hasMoved(segment: Segment, gap: Gap, end: number): boolean {
    const { fsyncedOffset, options } = this;
    if (gap.offset >= fsyncedOffset) return false;
    const endWithoutGap = end - gap.width;
    if (endWithoutGap === this.segments.from(segment.baseOffset)[1]?.baseOffset) return true;
    // The checkpoint of a compacted log can lie in a gap, if it came from a leader that had not compacted that far.
    if (options.settings.cleanupCompact || !this.isLoss(segment, endWithoutGap)) return false;
    if (options.highWatermark === fsyncedOffset) return endWithoutGap === fsyncedOffset;
    // A recovery point may be one below the end of a batch.
    return end > fsyncedOffset + 1 && (endWithoutGap === fsyncedOffset || endWithoutGap === fsyncedOffset + 1);
  }

  private findEnd(): number {
    const { path, logger } = this.options;
    if (this.segments.count === 0 && this.fsyncedOffset > 0) throw new LogDamaged(path, 0, this.logStart);
    if (this.segments.count > 0) {
      const end = this.segments.active.readNextOffset();
      if (this.clean) this.checkEnd(end);
      if (end >= this.logStart) return end;
      if (this.options.highWatermark !== undefined) throw new LogDamaged(path, this.segments.active.sizeBytes, end);
      logger.warn(
        `Deleting all segments of ${path}: the log end offset ${end} is below the log start offset ${this.logStart}`,
      );
      for (const segment of [...this.segments.all]) {
        this.segments.remove(segment);
        segment.unlink();
      }
      this.epochs.clear();
    }
    this.segments.add(this.store.open(this.logStart));
    return this.logStart;
  }

  /**
   * After a clean shutdown only the last batches are read: they must be valid, and the log must end where it did.
   * @throws CORRUPT_MESSAGE, LogDamaged
   */
  private checkEnd(end: number): void {
    const { active } = this.segments;
    const from = active.searchFor(Number.POSITIVE_INFINITY).position;
    checkBatches(active, from, active.sizeBytes, { epochs: this.epochs, endOffset: end });
    const { fsyncedOffset, recoveryPoint } = this;
    const isShort = fsyncedOffset > 0 && end < (recoveryPoint === 0 ? fsyncedOffset : recoveryPoint);
    // This compares with `recoveryPoint`, because `fsyncedOffset` is 0 once all fsynced records have been deleted.
    const isLong = recoveryPoint > 0 && end > recoveryPoint;
    if (isShort && this.mayEndInGap()) this.epochs.truncateFromEnd(end);
    else if (isShort || isLong)
      throw new LogDamaged(active.file.path, active.sizeBytes, Math.min(end, recoveryPoint || fsyncedOffset));
  }

  /**
   * An Apache follower that truncated into a compaction gap checkpoints that offset as its end. So if the log has other
   * gaps, it may end in one.
   */
  private mayEndInGap(): boolean {
    if (this.options.gapsAreLosses !== false || this.options.salvages !== undefined) return false;
    let next = Number.POSITIVE_INFINITY;
    for (const segment of this.segments.all) {
      const walk = segment.headersFrom(0);
      while (walk.next()) {
        if (batch.magic(walk.bytes, walk.at) >= 2 && batch.baseOffset(walk.bytes, walk.at) > next) return true;
        next = walk.lastOffset + 1;
      }
    }
    return false;
  }

  private newProducers(names?: readonly string[]): ProducerState {
    const { disk, clock, logger, path: directory, topic, settings } = this.options;
    const expirationMs = () => settings.producerIdExpirationMs;
    const partition = `${topic}-${this.options.partition}`;
    return new ProducerState({ disk, clock, logger, partition, directory, expirationMs }, names);
  }

  private progress(): void {
    this.options.onProgress?.(this.recovered, this.toRecover);
  }
}
