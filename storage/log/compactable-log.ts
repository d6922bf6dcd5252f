/** The log cleaner's view of a log: it reads closed segments, and replaces them with compacted ones. */

import { assert } from "../../base/assert.ts";
import { DiskError } from "../../base/ports.ts";
import { inSlices, type Steps } from "../../base/slices.ts";
import { CLEANED_SUFFIX, SWAP_SUFFIX } from "../files/names.ts";
import { AbortedCheck } from "../producer-state/aborted-check.ts";
import type { ProducerState } from "../producer-state/producer-state.ts";
import type { AbortedTransaction } from "../segment/log-read.ts";
import type { Segment } from "../segment/segment.ts";
import type { SegmentList } from "../segment/segment-list.ts";
import type { SegmentStore } from "../segment/segment-store.ts";
import type { LogSettings } from "../settings.ts";
import type { ExpiryMarks } from "./expiry-marks.ts";
import type { GroupCommit } from "./group-commit.ts";
import type { LogOptions } from "./log-options.ts";

export interface LogParts {
  readonly options: LogOptions;
  readonly marks: ExpiryMarks;
  readonly segments: SegmentList;
  readonly store: SegmentStore;
  readonly commit: GroupCommit;
  readonly producers: ProducerState;
  logStartOffset(): number;
  keepsTombstonesFrom(): number;
  compactsBelow(): number;
  completeAborted(from: number, upTo: number): Steps;
  /** Runs `use`, but throws if the log is closed or offline. A DiskError from `use` takes the log offline. */
  guard<T>(use: () => T): T;
  failed(error: unknown): void;
}

export class CompactableLog {
  readonly settings: LogSettings;
  private readonly log: LogParts;

  constructor(log: LogParts) {
    this.log = log;
    this.settings = log.options.settings;
  }

  get active(): Segment {
    return this.log.segments.active;
  }

  /** @internal The stored offsets up to which compaction has removed tombstones and transaction markers. */
  get marks(): ExpiryMarks {
    return this.log.marks;
  }

  /** @internal The highest offset at which a tombstone or transaction marker may have been removed; -1 if none was. */
  get lastExpiredOffset(): number {
    const { tombstone, marker } = this.marks.current;
    return Math.max(tombstone, marker);
  }

  /** @internal Compaction keeps the tombstones and transaction markers from this offset on, however old they are. */
  get keepsTombstonesFrom(): number {
    return this.log.keepsTombstonesFrom();
  }

  /**
   * @internal Compaction reads only the records below this offset, because in a topic that is mirrored from another
   * cluster, a failover may still abort the transactions of later records.
   */
  get compactsBelow(): number {
    return this.log.compactsBelow();
  }

  /** The segments that overlap the offsets from `from` up to, but not including, `to`. */
  segmentsBetween(from: number, to: number): Segment[] {
    if (from === to) return [];
    return this.log.segments.from(from).filter(({ baseOffset }) => baseOffset < to);
  }

  /** @internal The base offset of the next segment; Infinity for the active one. */
  endOffsetOf({ baseOffset }: Segment): number {
    const { segments } = this.log;
    return segments.at(segments.floorIndex(baseOffset) + 1)?.baseOffset ?? Infinity;
  }

  /** The segment that has the offset `from`, and all later ones, without the active segment. */
  sealedFrom(from: number): Segment[] {
    const { baseOffset } = this.active;
    return from > baseOffset ? [] : this.segmentsBetween(from, baseOffset);
  }

  /**
   * Rebuilds the missing entries of the transaction indexes below `upTo`. If an aborted transaction had no entry,
   * compaction would take its record for committed, and delete the earlier, committed value of the same key.
   */
  completeAborted(upTo: number): void | Promise<void> {
    const steps = this.log.completeAborted(this.log.logStartOffset(), upTo);
    return inSlices(this.log.options.clock, "transaction index check", steps);
  }

  /**
   * The aborted transactions that begin below `upTo`, from the transaction indexes of the segment that has `from` and
   * of the later segments.
   */
  abortedTransactions(from: number, upTo: number): AbortedTransaction[] {
    const found: AbortedTransaction[] = [];
    const start = this.log.logStartOffset();
    for (const segment of this.log.segments.from(from)) {
      if (!segment.aborted.checked) new AbortedCheck(segment, this.log.segments, start).step(Number.POSITIVE_INFINITY);
      if (segment.aborted.collect(start, upTo, found)) break;
    }
    return found;
  }

  /**
   * If compaction has removed the records just before the batch at `offset`, the first offset of that gap. Otherwise
   * `offset` itself.
   */
  startOfGapBefore(offset: number): number {
    const { segments } = this.log;
    const start = this.log.logStartOffset();
    return this.log.guard(() => {
      for (let n = segments.floorIndex(offset - 1); n >= 0; n--) {
        const segment = segments.at(n) as Segment;
        const end = segment.readNextOffset(offset);
        if (end > segment.baseOffset) return Math.max(start, end);
      }
      return start;
    });
  }

  lastOfProducer(producerId: number): LastOfProducer | undefined {
    const entry = this.log.producers.entry(producerId);
    if (entry === null) return undefined;
    return { lastDataOffset: entry.last?.lastOffset ?? -1, producerEpoch: entry.producerEpoch };
  }

  /** Creates an empty segment with the suffix `.cleaned`, to be filled with the records that compaction keeps. */
  openCleaned(baseOffset: number): Segment {
    const segment = this.log.store.openFresh(baseOffset, CLEANED_SUFFIX);
    segment.activate(false);
    return segment;
  }

  /** Deletes the files of `output`, a newly written `.cleaned` segment, when it will not replace the old segments. */
  discard(output: Segment): void {
    // A segment that is no longer named `.cleaned` is already replacing the old segments, so it must stay. The next
    // startup completes the replacement.
    if (!output.file.path.endsWith(CLEANED_SUFFIX)) return;
    try {
      output.unlink();
    } catch (error) {
      // A disk error is ignored, because the next startup deletes leftover `.cleaned` files.
      if (!(error instanceof DiskError)) throw error;
    }
  }

  /**
   * Replaces the segments `inputs` with `output`, their compacted and fsynced version, and resolves when that is
   * durable. It renames the new segment to `.swap`, the old ones to `.deleted`, and the new one to its final names.
   * After a crash, interrupted-work.ts completes or rolls back these steps.
   *
   * Example: the old segments begin at 0 and 100, and the next segment at 200. The new one begins at 0, and has those
   * records below 200 that compaction has kept, at their old offsets.
   */
  async replace(inputs: readonly Segment[], output: Segment): Promise<void> {
    const { segments, store, commit, producers, options } = this.log;
    const present = this.log.guard(() => new Set(segments.all));
    if (!inputs.every((segment) => present.has(segment))) throw new CompactionStopped("its segments were deleted");
    assert(!inputs.includes(segments.active), "the active segment is not compacted");
    assert(output.file.path.endsWith(CLEANED_SUFFIX), "startup would discard the output until the swap begins");
    try {
      output.rename((path) => path.slice(0, -CLEANED_SUFFIX.length) + SWAP_SUFFIX);
      segments.replace(inputs, output);
      for (const segment of inputs) {
        commit.forget(segment);
        const snapshot =
          segment.baseOffset === output.baseOffset ? null : producers.snapshots.markDeleted(segment.baseOffset);
        store.delete([segment], snapshot === null ? [] : [snapshot]);
      }
      output.rename((path) => path.slice(0, -SWAP_SUFFIX.length));
      await commit.withSpace(() => options.disk.syncDirectory(options.path));
    } catch (error) {
      this.log.failed(error);
      throw error;
    }
  }
}

/**
 * Ends a compaction early, because the log was truncated, deleted or closed, or the broker is shutting down. This is
 * not a failure.
 */
export class CompactionStopped extends Error {
  override readonly name = "CompactionStopped";
}

/** The last write of a producer that has not expired. Compaction keeps that batch's header for the producer state. */
export interface LastOfProducer {
  /** The last offset of the producer's last data batch; -1 if its state has only a transaction marker. */
  readonly lastDataOffset: number;
  readonly producerEpoch: number;
}
