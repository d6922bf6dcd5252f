/** Finds the cleanable range of a log and decides whether it is due (Apache's LogCleanerManager, LogToClean). */
import type { Log } from "../log/log.ts";
import type { Segment } from "../segment/segment.ts";

export interface Cleanable {
  readonly log: Log;
  /** Everything below has been compacted. */
  readonly firstDirtyOffset: number;
  /** A segment's base offset, at most that of the active segment. */
  readonly upperBoundOffset: number;
  readonly cleanableBytes: number;
  /** Clean plus cleanable bytes. */
  readonly totalBytes: number;
  /** The dirty ratio. */
  readonly ratio: number;
  /** Records have been waiting for longer than `max.compaction.lag.ms`. */
  readonly overdue: boolean;
  /** The checkpointed offset is outside the log and must be reset. */
  readonly checkpointInvalid: boolean;
}

/** `cleanedTo` is the log's cleaner checkpoint; undefined if it has none. */
export function cleanableOf(log: Log, cleanedTo: number | undefined, nowMs: number): Cleanable {
  const { compaction, logStartOffset, logEndOffset } = log;
  const checkpointed = cleanedTo ?? logStartOffset;
  const checkpointInvalid = checkpointed < logStartOffset || checkpointed > logEndOffset;
  const firstDirtyOffset = checkpointInvalid ? logStartOffset : checkpointed;
  const limit = Math.min(compaction.compactsBelow, firstUncleanable(log, firstDirtyOffset, nowMs));
  const uncleanable = Math.max(firstDirtyOffset, limit);
  const bound = compaction.sealedFrom(uncleanable)[0] ?? compaction.active;
  const upperBoundOffset = bound.baseOffset;
  const dirty = compaction.segmentsBetween(Math.min(firstDirtyOffset, upperBoundOffset), upperBoundOffset);
  const clean = compaction.segmentsBetween(0, firstDirtyOffset);
  const cleanableBytes = bytesOf(dirty);
  const totalBytes = bytesOf(clean) + cleanableBytes;
  const ratio = totalBytes === 0 ? 0 : cleanableBytes / totalBytes;
  const overdue = isOverdue(log, firstDirtyOffset, nowMs);
  return { log, firstDirtyOffset, upperBoundOffset, cleanableBytes, totalBytes, ratio, overdue, checkpointInvalid };
}

export function isDue({ log, overdue, cleanableBytes, totalBytes, ratio }: Cleanable): boolean {
  if (totalBytes === 0) return false;
  return (overdue && cleanableBytes > 0) || ratio > log.compaction.settings.minCleanableRatio;
}

/** Open transactions, the active segment and segments within `min.compaction.lag.ms` are not compacted. */
function firstUncleanable(log: Log, firstDirtyOffset: number, nowMs: number): number {
  const { compaction, lastStableOffset } = log;
  const bound = Math.min(lastStableOffset, compaction.active.baseOffset);
  const lagMs = compaction.settings.minCompactionLagMs;
  if (lagMs <= 0) return bound;
  const young = compaction.sealedFrom(firstDirtyOffset).find((segment) => segment.largestTimestamp() > nowMs - lagMs);
  return Math.min(bound, young?.baseOffset ?? bound);
}

function isOverdue(log: Log, firstDirtyOffset: number, nowMs: number): boolean {
  const { compaction } = log;
  const latestMs = nowMs - Math.max(compaction.settings.maxCompactionLagMs, 0);
  return compaction.sealedFrom(firstDirtyOffset).some((segment) => {
    const timestamp = segment.firstBatchTimestamp();
    return timestamp > 0 && timestamp < latestMs;
  });
}

function bytesOf(segments: readonly Segment[]): number {
  return segments.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
}
