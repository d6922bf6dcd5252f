/** At startup: checks the leader epoch checkpoint against the batches, and corrects or rebuilds it from them. */

import { nextSlice } from "../../base/slices.ts";
import * as batch from "../../protocol/records/batch.ts";
import { LOG_STARTS_FILE } from "../files/checkpoint.ts";
import { REPLAY_BUFFER_BYTES } from "../producer-state/producer-rebuild.ts";
import { firstOffsetOf, isIntact, lastOffsetOf, leaderEpochOf } from "../segment/batch-facts.ts";
import { CorruptFile } from "../segment/corrupt-file.ts";
import type { Segment } from "../segment/segment.ts";
import type { SegmentList } from "../segment/segment-list.ts";
import { type EpochEntry, LEADER_EPOCHS_FILE, type LeaderEpochs } from "./leader-epochs.ts";
import type { LogOptions } from "./log-options.ts";

/** A batch and the checkpoint have different leader epochs for one offset. */
export class EpochMismatch extends CorruptFile {}

export class EpochRecovery {
  private readonly options: LogOptions;
  private readonly segments: SegmentList;
  private readonly epochs: LeaderEpochs;
  private readonly wasEmpty: boolean;

  constructor(options: LogOptions, segments: SegmentList, epochs: LeaderEpochs) {
    this.options = options;
    this.segments = segments;
    this.epochs = epochs;
    this.wasEmpty = epochs.latest === null;
  }

  /**
   * Takes the epoch of a recovered batch, and returns the log's epoch so far. Without fsync before acknowledgement,
   * batches may have reached the disk while the epochs that they began, or an earlier truncation of epochs, have not.
   * A batch with a lower epoch than the one before it is corrupt. For fsynced records the checkpoint is right.
   */
  recover(bytes: Uint8Array, at: number, before: number): number {
    const { cleanShutdown = true, recoveryPoint = 0, highWatermark } = this.options;
    const epoch = leaderEpochOf(bytes, at);
    if (epoch < before || epoch < 0) return before;
    const last = lastOffsetOf(bytes, at);
    // Without a high watermark the log may be Apache's, which writes the checkpoint in the background.
    const isFsynced = highWatermark !== undefined && last < Math.max(recoveryPoint, highWatermark);
    const { earliest } = this.epochs;
    if (isFsynced && !this.wasEmpty && earliest !== null) {
      // A batch below the first entry was deleted, but is still in its segment. Assigning its epoch would remove all
      // later entries, which the fsynced batches after it do not restore.
      return this.epochs.epochFor(last) ?? Math.min(epoch, earliest.epoch);
    }
    if (cleanShutdown || last < recoveryPoint) this.assignIfNewer(bytes, at);
    else this.epochs.correct(epoch, batch.baseOffset(bytes, at), last);
    return epoch;
  }

  /**
   * Neither the checkpoint nor the epoch field of a batch has a checksum. They must agree on both sides of each epoch's
   * start offset, and no epoch may start below the log start offset. If they disagree, either could be wrong.
   */
  compareWithBatches(logEndOffset: number): void {
    if (this.wasEmpty) return; // any entries came from the batches, deleted ones too
    const { path, logStartOffset = 0 } = this.options;
    const entries = this.epochs.entries();
    const from = entries[0]?.startOffset ?? logStartOffset;
    if (from < logStartOffset) {
      throw new CorruptFile(
        `${path} is corrupt: it starts at offset ${logStartOffset} in ${LOG_STARTS_FILE} but at ${from} in ` +
          `${LEADER_EPOCHS_FILE} (run odradek verify for details; remove its line and the checksum from the first file to start at its first segment)`,
      );
    }
    for (const [n, { epoch, startOffset }] of entries.entries()) {
      const { before, from } = this.batchesAround(startOffset);
      // The first epoch may start above the log start offset, whose checkpoint can be stale after a crash.
      const isWrong = (n > 0 && this.contradicts(before)) || this.contradicts(from);
      if (!isWrong && startOffset <= logEndOffset) continue;
      throw new (isWrong ? EpochMismatch : CorruptFile)(
        `${path} is corrupt: epoch ${epoch} starts at offset ${startOffset} in ${LEADER_EPOCHS_FILE} but not in the ` +
          "batches (run odradek verify for details; delete the file to rebuild it from the batches)",
      );
    }
  }

  /**
   * Whether the last batch has a message format from before Kafka 0.11, and so no epoch. Some releases, such as 2.0.1,
   * note each leader's epoch in the checkpoint all the same. A follower that trusted it would keep diverged records.
   */
  endsInOldFormat(): boolean {
    const last = this.segments.all.findLast(({ sizeBytes }) => sizeBytes > 0);
    if (last === undefined) return false;
    const walk = last.searchFor(Number.POSITIVE_INFINITY);
    let old: { readonly position: number; readonly sizeBytes: number } | null = null;
    while (walk.next()) {
      old = batch.magic(walk.bytes, walk.at) < 2 ? { position: walk.position, sizeBytes: walk.sizeBytes } : null;
    }
    // Corruption can change the magic byte of a newer batch, but that batch then lacks an old format's checksum.
    return old !== null && isIntact(this.options.disk.read(last.file.get(), old.position, old.sizeBytes), 0);
  }

  /** Without a checkpoint, only the epochs of reindexed segments are known. Other batches would contradict them. */
  dropPartialList(): void {
    if (this.wasEmpty) this.epochs.clear();
  }

  /** Rebuilds a corrupt or missing checkpoint from the batches. Epochs without a batch are lost. */
  async rebuildIfNeeded(allSegmentsRecovered: boolean): Promise<void> {
    const fault = this.fault(allSegmentsRecovered);
    if (fault === null) return;
    this.epochs.clear();
    // If all records are deleted, startup itself has dropped the only entry, which is no reason for a warning.
    if (this.wasEmpty) {
      this.options.logger.warn(`Rebuilding the leader epochs of ${this.options.path} from its batches: ${fault}`);
    }
    const buffer = new Uint8Array(REPLAY_BUFFER_BYTES);
    for (const segment of this.segments.all) {
      const walk = segment.headersFrom(0, buffer);
      while (walk.next()) this.assignIfNewer(walk.bytes, walk.at);
      await nextSlice(this.options.clock, "log recovery");
    }
  }

  private fault(allSegmentsRecovered: boolean): string | null {
    if (this.epochs.fault !== null) return this.epochs.fault;
    if (!this.wasEmpty && this.epochs.latest !== null) return null;
    if (this.wasEmpty && allSegmentsRecovered) return null; // that has collected their epochs
    const walk = this.segments.first.headersFrom(0);
    return walk.next() && leaderEpochOf(walk.bytes, walk.at) >= 0 ? "the checkpoint is empty" : null;
  }

  private contradicts(found: EpochEntry | null): boolean {
    if (found === null || found.epoch === batch.NO_LEADER_EPOCH) return false;
    return found.epoch !== this.epochs.epochFor(found.startOffset);
  }

  /** The epoch and an offset of the last batch below `offset`, and of the first batch at or above it. */
  private batchesAround(offset: number): { readonly before: EpochEntry | null; readonly from: EpochEntry | null } {
    const { segments } = this;
    let before: EpochEntry | null = null;
    for (let n = Math.max(0, segments.floorIndex(offset - 1)); n < segments.count; n++) {
      const walk = (segments.at(n) as Segment).searchFor(offset - 1);
      while (walk.next()) {
        const epoch = leaderEpochOf(walk.bytes, walk.at);
        const first = firstOffsetOf(walk.bytes, walk.at);
        if (first < offset) before = { epoch, startOffset: Math.min(walk.lastOffset, offset - 1) };
        if (walk.lastOffset >= offset) return { before, from: { epoch, startOffset: Math.max(first, offset) } };
      }
    }
    return { before, from: null };
  }

  private assignIfNewer(bytes: Uint8Array, at: number): void {
    const epoch = leaderEpochOf(bytes, at);
    if (epoch >= 0 && epoch > (this.epochs.latest?.epoch ?? -1)) this.epochs.assign(epoch, batch.baseOffset(bytes, at));
  }
}
