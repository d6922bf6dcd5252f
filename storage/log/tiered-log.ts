/**
 * What tiered storage needs of a log: the files of its closed segments, their deletion after the upload, and a way to
 * empty the local log and continue it after records that only the remote tier has.
 */
import { inSlices } from "../../base/slices.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { producerSnapshotAt } from "../producer-state/producer-rebuild.ts";
import type { LogRead } from "../segment/log-read.ts";
import type { Segment } from "../segment/segment.ts";
import type { EpochEntry } from "./leader-epochs.ts";
import type { LocalLog } from "./local-log.ts";
import type { Reads } from "./reads.ts";
import { copiedOnly, limitRules, oldestBytes, type RetentionLimits, type RetentionRule } from "./retention.ts";
import { type LogHistory, startAfterHistory } from "./truncation.ts";

export interface ClosedSegment {
  readonly baseOffset: number;
  /** The base offset of the next segment. */
  readonly nextOffset: number;
  readonly sizeBytes: number;
  readonly maxTimestamp: number;
  readonly hasAborted: boolean;
}

export class TieredLog {
  private readonly local: LocalLog;
  private readonly reads: Reads;

  constructor(local: LocalLog, reads: Reads) {
    this.local = local;
    this.reads = reads;
  }

  /** Whether the topic has `remote.storage.enable`. */
  get isEnabled(): boolean {
    return (this.local.options.settings.tiering ?? "off") !== "off";
  }

  /**
   * A counter that rises whenever a truncation begins. An upload to tiered storage compares it with its earlier value,
   * to notice that the log has changed.
   */
  get truncationCount(): number {
    return this.local.truncationCount;
  }

  /**
   * The segment that has the offset, or the first segment if the offset is below all segments. Null if the result would
   * be the active segment.
   */
  closedSegmentAt(offset: number): ClosedSegment | null {
    const { segments, health } = this.local;
    const index = Math.max(0, segments.floorIndex(offset));
    const next = segments.at(index + 1);
    if (next === undefined) return null;
    const segment = segments.at(index) as Segment;
    const { baseOffset, sizeBytes, aborted } = segment;
    const maxTimestamp = health.guard(() => segment.largestTimestamp());
    return { baseOffset, nextOffset: next.baseOffset, sizeBytes, maxTimestamp, hasAborted: aborted.isWritten };
  }

  /** The number and the bytes of the closed segments that have records at or above the offset. */
  closedSizeFrom(offset: number): { readonly segments: number; readonly bytes: number } {
    const segments = this.local.segments.from(offset).slice(0, -1);
    return { segments: segments.length, bytes: segments.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0) };
  }

  get activeSizeBytes(): number {
    return this.local.segments.active.sizeBytes;
  }

  /**
   * Reads batches of a segment for its upload. Unlike `Log.read`, it also returns records below the log start offset,
   * because a segment is uploaded whole.
   */
  read(segment: ClosedSegment, offset: number, maxBytes: number): LogRead {
    this.find(segment);
    const request = { offset, maxBytes, upToOffset: segment.nextOffset, minOneBatch: true };
    return this.local.health.guardRead(() => this.reads.view(request));
  }

  /**
   * Rebuilds the segment's transaction index if entries are missing. Call it before the remote segment's metadata
   * records whether the segment has aborted transactions.
   */
  async completeTransactionIndex(closed: ClosedSegment): Promise<void> {
    const steps = this.reads.completion(closed.baseOffset, closed.nextOffset);
    await inSlices(this.local.options.clock, "transaction index check", steps);
  }

  /**
   * The bytes of the segment's transaction index, which are empty if it has no aborted transactions.
   * @throws CORRUPT_MESSAGE if the index contradicts the segment's batches
   */
  transactionIndexOf(closed: ClosedSegment): Uint8Array {
    const segment = this.find(closed);
    return this.local.health.guardRead(() => {
      if (!segment.aborted.checked) this.reads.checkAborted(segment);
      return segment.aborted.content();
    });
  }

  /** The leader epochs and the producer state of the records below `offset`, which must be a segment's base offset. */
  async historyBelow(offset: number): Promise<LogHistory> {
    const { options, segments, epochs, health, logStartOffset } = this.local;
    health.ensureUsable();
    const below: EpochEntry[] = epochs.entries().filter(({ startOffset }) => startOffset < offset);
    const producerSnapshot = await producerSnapshotAt(options, segments, offset);
    return { logStartOffset, endOffset: offset, epochs: below, producerSnapshot };
  }

  /**
   * Empties the local log, and continues it after records that only the remote tier has. If `history` describes the
   * offsets 0 to 499, the log start offset is 0, and the next record gets offset 500.
   *
   * @throws CORRUPT_MESSAGE if the history's producer snapshot is invalid. Nothing has been removed then.
   */
  startAfter(history: LogHistory): Promise<void> {
    return startAfterHistory(this.local, history);
  }

  /**
   * Deletes the local segments that exceed the local retention limits and are uploaded, that is, below
   * `copiedEndOffset`. The log start offset stays. An active segment that exceeds the limits is rolled, so that it can
   * be uploaded, unless `mayRoll` is false.
   */
  applyLocalRetention(limits: RetentionLimits, copiedEndOffset: number, nowMs: number, mayRoll = true): void {
    const { local } = this;
    local.health.ensureUsable();
    if (local.truncating) return;
    for (const make of limitRules(limits, nowMs, true)) {
      this.deleteLocalCopies(make(local), copiedEndOffset);
      const { active, count } = local.segments;
      if (!mayRoll || count > 1 || active.sizeBytes === 0 || local.highWatermark < local.logEndOffset) continue;
      local.health.guard(() => {
        if (make(local).deletes(active, undefined)) local.rollAt(local.logEndOffset);
      });
    }
  }

  /**
   * Frees `bytes` of disk space by deleting the oldest local segments, even if local retention would keep them. It
   * deletes only uploaded segments, that is, those below `copiedEndOffset`.
   */
  evict(bytes: number, copiedEndOffset: number): void {
    if (!this.local.truncating) this.deleteLocalCopies(oldestBytes(bytes), copiedEndOffset);
  }

  /**
   * Deletes the local segments that the rule selects, as far as the remote tier has them. If the segments begin at 0,
   * 100 and 200, and the records below 100 are uploaded, at most the first segment is deleted.
   */
  private deleteLocalCopies(rule: RetentionRule, copiedEndOffset: number): void {
    this.local.deleteBy(copiedOnly(rule, copiedEndOffset), Infinity, copiedEndOffset);
  }

  private find({ baseOffset, sizeBytes }: ClosedSegment): Segment {
    const { segments, name, truncating } = this.local;
    const segment = segments.at(segments.floorIndex(baseOffset));
    if (segment?.baseOffset === baseOffset && segment.sizeBytes === sizeBytes && !truncating) return segment;
    throw new KafkaError("OFFSET_OUT_OF_RANGE", `Segment ${baseOffset} of ${name} was deleted or truncated`);
  }
}
