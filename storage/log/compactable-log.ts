/** The cleaner's view of a log: it reads sealed segments and replaces them with compacted ones. */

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
  /** Throws if the log is closed or offline. A DiskError from `use` takes it offline. */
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

  /** @internal */
  get marks(): ExpiryMarks {
    return this.log.marks;
  }

  /** @internal The highest offset at which a tombstone or transaction marker may have been removed; -1 if none was. */
  get lastExpiredOffset(): number {
    const { tombstone, marker } = this.marks.current;
    return Math.max(tombstone, marker);
  }

  /** @internal See `LogOwner`. */
  get keepsTombstonesFrom(): number {
    return this.log.keepsTombstonesFrom();
  }

  /** @internal See `LogOwner`. */
  get compactsBelow(): number {
    return this.log.compactsBelow();
  }

  /** From the segment that holds `from` on, those that begin below `to`. */
  segmentsBetween(from: number, to: number): Segment[] {
    if (from === to) return [];
    return this.log.segments.from(from).filter(({ baseOffset }) => baseOffset < to);
  }

  /** @internal The base offset of the next segment; Infinity for the active one. */
  endOffsetOf({ baseOffset }: Segment): number {
    const { segments } = this.log;
    return segments.at(segments.floorIndex(baseOffset) + 1)?.baseOffset ?? Infinity;
  }

  /** As `segmentsBetween`, up to the active one. */
  sealedFrom(from: number): Segment[] {
    const { baseOffset } = this.active;
    return from > baseOffset ? [] : this.segmentsBetween(from, baseOffset);
  }

  /** Rebuilds missing transaction indexes. Without an entry, aborted records would replace committed ones for good. */
  completeAborted(upTo: number): void | Promise<void> {
    const steps = this.log.completeAborted(this.log.logStartOffset(), upTo);
    return inSlices(this.log.options.clock, "transaction index check", steps);
  }

  /** Aborted transactions whose entries lie from the segment of `from` on, and that begin below `upTo`. */
  abortedTransactions(from: number, upTo: number): AbortedTransaction[] {
    const found: AbortedTransaction[] = [];
    const start = this.log.logStartOffset();
    for (const segment of this.log.segments.from(from)) {
      if (!segment.aborted.checked) new AbortedCheck(segment, this.log.segments, start).step(Number.POSITIVE_INFINITY);
      if (segment.aborted.collect(start, upTo, found)) break;
    }
    return found;
  }

  /** The start of the compaction gap before the batch at `offset`, or `offset` if there is no gap. */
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

  /** Creates an empty `.cleaned` segment. */
  openCleaned(baseOffset: number): Segment {
    const segment = this.log.store.openFresh(baseOffset, CLEANED_SUFFIX);
    segment.activate(false);
    return segment;
  }

  /** Removes the files of an output that will not be used. */
  discard(output: Segment): void {
    if (!output.file.path.endsWith(CLEANED_SUFFIX)) return; // the swap has begun; startup completes it
    try {
      output.unlink();
    } catch (error) {
      if (!(error instanceof DiskError)) throw error; // the next startup removes them
    }
  }

  /**
   * Replaces the inputs with the fsynced output, and resolves when that is durable. It renames the output to `.swap`,
   * the inputs to `.deleted`, and the output to its final names. After a crash, interrupted-work.ts completes or rolls
   * back the swap.
   *
   * Example: the inputs begin at 0 and 100, and the next segment at 200. The output begins at 0, and has those records
   * below 200 that compaction has kept, at their old offsets.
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

/** The log was truncated, deleted or closed, or the broker is shutting down. This is not a failure. */
export class CompactionStopped extends Error {
  override readonly name = "CompactionStopped";
}

/** The last write of an active producer. */
export interface LastOfProducer {
  /** -1 if only a marker is left. */
  readonly lastDataOffset: number;
  readonly producerEpoch: number;
}
