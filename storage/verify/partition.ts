/** Verifies a partition's directory without changing it: every batch and record, and the other files against them. */
import type { Disk } from "../../base/ports.ts";
import { KafkaError } from "../../protocol/errors.ts";
import * as batch from "../../protocol/records/batch.ts";
import { RecordCursor } from "../../protocol/records/cursor.ts";
import {
  CLEANED_SUFFIX,
  DELETED_SUFFIX,
  INDEX_SUFFIX,
  indexName,
  LOG_SUFFIX,
  logName,
  offsetOf,
  SNAPSHOT_SUFFIX,
  SWAP_SUFFIX,
  snapshotName,
  TIME_INDEX_SUFFIX,
  TXN_INDEX_SUFFIX,
  timeIndexName,
  txnIndexName,
} from "../files/names.ts";
import { EXPIRY_MARKS_FILE } from "../files/own-files.ts";
import { isTokenFileName } from "../journal/format.ts";
import { type EpochEntry, LEADER_EPOCHS_FILE } from "../log/leader-epochs.ts";
import { PARTITION_METADATA_FILE } from "../log/partition-metadata.ts";
import { overlapStart } from "../log/split-overlap.ts";
import type { ProducerEntry } from "../producer-state/producer-entry.ts";
import { decodeProducerSnapshot } from "../producer-state/producer-snapshot.ts";
import { lastOffsetOf, leaderEpochOf, maxTimestampOf } from "../segment/batch-facts.ts";
import { WholeWalk } from "../segment/batch-walk.ts";
import { contentFault, placementFault, type RecordCheck, recordsOf } from "./batches.ts";
import { Gaps } from "./gaps.ts";
import { OffsetIndexCheck, TimeIndexCheck } from "./indexes.ts";
import { type AbortedHere, ProducerRecomputation } from "./producers.ts";
import type { VerifyReport } from "./report.ts";
import { verifyEpochs, verifyExpiryMarks, verifyTopicId } from "./small-files.ts";
import { verifyTxnIndex } from "./txn-index.ts";

export interface PartitionToVerify {
  readonly disk: Disk;
  readonly report: VerifyReport;
  readonly directory: string;
  /** "orders-0" */
  readonly name: string;
  /** The last shutdown was clean, so the log needs no recovery. */
  readonly clean: boolean;
  /** From the checkpoints, null where they do not name the partition. */
  readonly recoveryPoint: number | null;
  readonly highWatermark: number | null;
  readonly logStart: number | null;
  /** From here on every batch is of a known leader epoch (default: the log start). */
  readonly epochsFrom?: number;
  /** There are no other replicas, so after a clean shutdown the high watermark is the log end offset. */
  readonly alone?: boolean;
  /** The recovery point covers only committed records, so it may be below the end after a clean shutdown too. */
  readonly mayEndUncommitted?: boolean;
  /** No leader had a later epoch; null where that is not known. */
  readonly leaderEpoch?: number | null;
  readonly onEpoch?: (epoch: number) => void;
  /** Above what was synced a gap between two segments is a loss (default true). */
  readonly gapsAreLosses?: boolean;
  /** The topic is compacted. A replica may have compaction gaps even if this is false. */
  readonly compacted: boolean;
  /** What the metadata says. */
  readonly topicId: string | null;
  readonly checkRecord: RecordCheck | null;
  /** Files of other components, such as the snapshots of the metadata log. */
  readonly isForeign?: (name: string) => boolean;
  /** Lets other work run between batches. */
  readonly breathe: () => Promise<void>;
}

/** Where the valid part of the log ends; null where there is no segment. */
export async function verifyPartition(partition: PartitionToVerify): Promise<{ readonly end: number | null }> {
  return new PartitionCheck(partition).run();
}

class PartitionCheck {
  private readonly options: PartitionToVerify;
  private readonly names: string[];
  private readonly epochs: readonly EpochEntry[] | null;
  private readonly cursor = new RecordCursor();
  private hasMisnumbered = false;
  private readonly snapshots: { readonly offset: number; readonly entries: ProducerEntry[] }[] = [];
  private readonly producers: ProducerRecomputation;
  private readonly bases: number[];
  /** An invalid batch below this offset is corruption. Above it, it is a torn write that recovery truncates. */
  private readonly syncedTo: number;
  private readonly gaps: Gaps;
  private next = 0;
  private cutAt: number | null = null;

  constructor(options: PartitionToVerify) {
    this.options = options;
    const { disk, directory, report } = options;
    report.counts.partitions++;
    this.names = disk
      .list(directory)
      .filter((entry) => !entry.directory)
      .map(({ name }) => name)
      .sort();
    this.bases = this.withSuffix(LOG_SUFFIX);
    this.epochs = verifyEpochs(disk, directory, report);
    verifyTopicId(disk, directory, options.topicId, report);
    verifyExpiryMarks(disk, directory, report);
    this.syncedTo = options.clean
      ? Number.POSITIVE_INFINITY
      : Math.max(options.recoveryPoint ?? 0, options.highWatermark ?? 0);
    this.gaps = new Gaps(report, options.compacted);
    this.readSnapshots();
    const first = this.bases[0] ?? 0;
    const start = first === 0 ? [] : (this.snapshots.find(({ offset }) => offset === first)?.entries ?? null);
    const { name, compacted, logStart } = options;
    const cutAt = logStart !== null && logStart > first ? logStart : 0;
    this.producers = new ProducerRecomputation(name, compacted ? null : start, compacted, cutAt);
  }

  async run(): Promise<{ readonly end: number | null }> {
    const { report, directory } = this.options;
    this.reportUnexpectedFiles();
    if (this.bases.length === 0) {
      report.note(directory, "the log has no segment");
      return { end: null };
    }
    this.next = this.bases[0] as number;
    for (const base of this.bases) {
      this.next = this.gaps.followed(base, this.next);
      const lost = this.options.gapsAreLosses !== false && base > this.next && this.next >= this.syncedTo;
      if (lost && this.cutAt === null) this.cutAt = 0;
      if (this.cutAt !== null)
        report.note(
          `${directory}/${logName(base)}`,
          "the segment follows an incomplete write; it is deleted at the next startup",
        );
      else await this.segment(base);
    }
    this.next = this.gaps.ended(this.options.clean ? this.options.recoveryPoint : null, this.next);
    this.compareSnapshots(Number.POSITIVE_INFINITY);
    this.compareOffsets();
    this.compareEpochs();
    return { end: this.next };
  }

  private async segment(base: number): Promise<void> {
    const { disk, report, directory, clean, recoveryPoint, breathe } = this.options;
    const path = `${directory}/${logName(base)}`;
    const isLast = base === this.bases.at(-1);
    const trusted = clean || (!isLast && (this.bases[this.bases.indexOf(base) + 1] as number) <= (recoveryPoint ?? 0));
    const second = base === this.bases[0] ? this.bases[1] : undefined;
    const overlap = second === undefined ? null : overlapStart(disk, path, `${directory}/${logName(second)}`);
    if (overlap !== null)
      report.note(
        path,
        "an interrupted split has left the next segment's batches here too; they are truncated at the next startup",
        overlap,
      );
    const context = { disk, report, baseOffset: base, trusted: trusted && overlap === null };
    const offsets = new OffsetIndexCheck(context, `${directory}/${indexName(base)}`);
    const times = new TimeIndexCheck(context, `${directory}/${timeIndexName(base)}`);
    const aborted: AbortedHere[] = [];
    report.file();
    if (base < this.next) report.damage(path, `base offset ${base} is below the expected offset ${this.next}`);
    if (base > this.next) this.gaps.beforeSegment(path, this.next, base);
    this.next = Math.max(this.next, base);
    const file = disk.open(path, { readOnly: true });
    try {
      const sizeBytes = overlap ?? disk.sizeBytes(file);
      const walk = new WholeWalk(disk, file, 0, sizeBytes);
      let sinceYield = 0;
      while (this.cutAt === null && walk.next()) {
        if (this.batch(path, base, walk, aborted)) {
          offsets.batch(walk.position, lastOffsetOf(walk.bytes, walk.at));
          times.batch(
            batch.baseOffset(walk.bytes, walk.at),
            lastOffsetOf(walk.bytes, walk.at),
            maxTimestampOf(walk.bytes, walk.at),
          );
        }
        report.read(walk.sizeBytes);
        sinceYield += walk.sizeBytes;
        if (sinceYield < 4 << 20) continue;
        sinceYield = 0;
        await breathe();
      }
      const end = this.cutAt ?? walk.position + walk.sizeBytes;
      if (end < sizeBytes) this.unreadable(path, end, sizeBytes - end);
      else if (this.cutAt === null) {
        offsets.end();
        times.end();
      }
    } finally {
      disk.close(file);
    }
    const known = { exact: this.producers.exact, logStart: this.options.logStart ?? 0 };
    verifyTxnIndex({ ...context, ...known, path: `${directory}/${txnIndexName(base)}` }, aborted);
  }

  /** False where the batch's bytes cannot be trusted. */
  private batch(path: string, segmentBase: number, walk: WholeWalk, aborted: AbortedHere[]): boolean {
    const { report, checkRecord, logStart } = this.options;
    const known = this.options.epochsFrom ?? logStart ?? (this.bases[0] as number);
    // After a crash the log start offset checkpoint may be older than the epochs.
    const epochsFrom = Math.max(known, this.epochs?.[0]?.startOffset ?? 0);
    const { bytes, at, position } = walk;
    const content = contentFault(bytes, at);
    if (content !== null && this.next >= this.syncedTo) {
      this.cutAt = position;
      return false;
    }
    if (content !== null) {
      report.damage(path, `the batch for offset ${this.next}: ${content}`, position);
      this.next = Math.max(this.next, plausibleEnd(bytes, at, this.next));
      return false;
    }
    const base = batch.baseOffset(bytes, at);
    this.next = this.gaps.followed(base, this.next);
    const epochs = base < this.syncedTo ? this.epochs : null;
    const placement = placementFault(bytes, at, segmentBase, { next: this.next, gaps: true, epochs, epochsFrom });
    if (placement !== null) report.damage(path, `invalid batch: ${placement}`, position);
    else if (base > this.next && batch.magic(bytes, at) >= 2)
      this.gaps.beforeBatch({ path, position, next: this.next, base, end: plausibleEnd(bytes, at, this.next) });
    this.compareSnapshots(base);
    const records = recordsOf(bytes, at, this.cursor, checkRecord, () => this.noteMisnumbered(path, base, position));
    report.counts.batches++;
    if (typeof records === "string")
      report.damage(path, `the batch at offset ${batch.baseOffset(bytes, at)}: ${records}`, position);
    else report.counts.records += records;
    // A range that a salvage has dropped ends with an empty batch, or with a new transaction marker.
    if (records === 0 || (base > this.next && batch.magic(bytes, at) >= 2 && batch.isControl(bytes, at)))
      this.producers.batchesWereRemoved();
    this.options.onEpoch?.(leaderEpochOf(bytes, at));
    this.replay(path, walk, aborted);
    const end = placement === null ? lastOffsetOf(bytes, at) + 1 : plausibleEnd(bytes, at, this.next);
    this.next = Math.max(this.next, end);
    return true;
  }

  /** Once for each log, because such a producer writes all its batches that way. */
  private noteMisnumbered(path: string, base: number, position: number): void {
    if (this.hasMisnumbered) return;
    this.hasMisnumbered = true;
    const message = `the producer of the batch at offset ${base} gave its records wrong offset deltas, as an old Sarama does; no record is lost`;
    this.options.report.note(path, message, position);
  }

  private replay(path: string, { bytes, at, position }: WholeWalk, aborted: AbortedHere[]): void {
    try {
      const ended = this.producers.batch(bytes, at);
      if (ended !== null) aborted.push(ended);
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error;
      this.options.report.damage(path, error.message, position);
    }
  }

  private unreadable(path: string, position: number, bytes: number): void {
    const { report } = this.options;
    if (this.next >= this.syncedTo) {
      this.cutAt = position;
      report.note(
        path,
        `the last ${bytes} bytes are not a valid batch; they are truncated at the next startup`,
        position,
      );
    } else
      report.damage(path, `the remaining ${bytes} bytes are not a valid batch; expected offset ${this.next}`, position);
  }

  private readSnapshots(): void {
    const { disk, directory, report } = this.options;
    for (const offset of this.withSuffix(SNAPSHOT_SUFFIX)) {
      const path = `${directory}/${snapshotName(offset)}`;
      const file = disk.open(path, { readOnly: true });
      try {
        report.file();
        const bytes = disk.read(file, 0, disk.sizeBytes(file));
        report.read(bytes.length);
        const entries = decodeProducerSnapshot(bytes);
        // Recovery reads the older one where one above the recovery point is torn.
        if (typeof entries !== "string") this.snapshots.push({ offset, entries });
        else if (offset <= this.syncedTo) report.damage(path, entries);
        else report.note(path, `${entries}; the snapshot is deleted at the next startup`);
      } finally {
        disk.close(file);
      }
    }
  }

  /** Checks the snapshots at or below `upTo`. */
  private compareSnapshots(upTo: number): void {
    for (let first = this.snapshots[0]; first !== undefined && first.offset <= upTo; first = this.snapshots[0]) {
      this.snapshots.shift();
      const path = `${this.options.directory}/${snapshotName(first.offset)}`;
      if (first.offset > this.next && !this.options.compacted) {
        if (this.options.clean)
          this.options.report.damage(path, `the snapshot is beyond the log end offset ${this.next}`);
        continue;
      }
      // A power loss may undo the deletion of snapshots below the first segment. The next startup removes them.
      if (first.offset < (this.bases[0] ?? 0)) continue;
      for (const entry of first.entries) {
        const fault = this.producers.fault(entry);
        if (fault !== null) this.options.report.damage(path, fault);
      }
    }
  }

  private compareOffsets(): void {
    const { report, directory, clean, recoveryPoint, highWatermark, logStart, alone, mayEndUncommitted } = this.options;
    const end = this.next;
    const beyond = (what: string, offset: number | null) => {
      if (offset !== null && offset > end)
        report.damage(directory, `the ${what} is ${offset}, but the log ends at ${end}`);
    };
    if (clean && alone === true && highWatermark !== null && highWatermark !== end)
      report.damage(
        directory,
        `the high watermark after a clean shutdown is ${highWatermark}, but the log ends at ${end}`,
      );
    else beyond("high watermark", highWatermark);
    beyond("log start offset", logStart);
    if (clean && !mayEndUncommitted && recoveryPoint !== null && recoveryPoint !== end)
      report.damage(
        directory,
        `the recovery point after a clean shutdown is ${recoveryPoint}, but the log ends at ${end}`,
      );
    else beyond("recovery point", recoveryPoint);
    const earliest = this.epochs?.[0];
    if (logStart === null || earliest === undefined || earliest.startOffset >= logStart) return;
    if (clean)
      report.damage(
        directory,
        `the log start offset is ${logStart}, but the leader epochs start at ${earliest.startOffset}`,
      );
  }

  private compareEpochs(): void {
    const { report, directory, clean, leaderEpoch = null } = this.options;
    const latest = this.epochs?.at(-1);
    if (latest === undefined) return;
    const path = `${directory}/${LEADER_EPOCHS_FILE}`;
    if (leaderEpoch !== null && latest.epoch > leaderEpoch)
      report.damage(
        path,
        `epoch ${latest.epoch} is above the partition's leader epoch ${leaderEpoch} in the metadata log`,
      );
    if (latest.startOffset <= this.next) return;
    const message = `epoch ${latest.epoch} begins at ${latest.startOffset}, the log ends at ${this.next}`;
    if (clean) report.damage(path, message);
    else report.note(path, `${message}; the epoch is removed at the next startup`);
  }

  private reportUnexpectedFiles(): void {
    const { report, directory, isForeign } = this.options;
    for (const name of this.names) {
      if (isTokenFileName(name)) continue;
      const path = `${directory}/${name}`;
      const base = offsetOf(name);
      const isIndex = [INDEX_SUFFIX, TIME_INDEX_SUFFIX, TXN_INDEX_SUFFIX].some((suffix) => name.endsWith(suffix));
      const isLeftOver = [DELETED_SUFFIX, CLEANED_SUFFIX, SWAP_SUFFIX, ".tmp"].some((suffix) => name.endsWith(suffix));
      if (isLeftOver)
        report.note(path, "left over from a deletion, compaction or index rebuild; it is deleted at the next startup");
      else if (isIndex && base !== null && !this.bases.includes(base))
        report.note(path, "orphaned index: its segment does not exist");
      else if (!isKnown(name) && isForeign?.(name) !== true) report.note(path, "not a Kafka file");
    }
    for (const base of this.bases) {
      for (const needed of [indexName(base), timeIndexName(base)]) {
        if (!this.names.includes(needed))
          report.note(`${directory}/${needed}`, "the index is missing; it is rebuilt at the next startup");
      }
    }
  }

  private withSuffix(suffix: string): number[] {
    return this.names
      .filter((name) => name.endsWith(suffix) && offsetOf(name) !== null)
      .map((name) => offsetOf(name) ?? 0);
  }
}

/** Estimates a corrupt batch's end offset, so that the next batch is not reported too. */
function plausibleEnd(bytes: Uint8Array, at: number, next: number): number {
  const records = batch.magic(bytes, at) === 2 ? batch.lastOffsetDelta(bytes, at) + 1 : 1;
  return records > 0 && records < 1 << 24 ? next + records : next;
}

function isKnown(name: string): boolean {
  if (name === LEADER_EPOCHS_FILE || name === PARTITION_METADATA_FILE || name === EXPIRY_MARKS_FILE) return true;
  const suffixes = [LOG_SUFFIX, INDEX_SUFFIX, TIME_INDEX_SUFFIX, TXN_INDEX_SUFFIX, SNAPSHOT_SUFFIX];
  return offsetOf(name) !== null && suffixes.some((suffix) => name.endsWith(suffix));
}
