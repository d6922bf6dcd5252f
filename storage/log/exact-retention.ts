/** Finds where a log would start if retention went by batches instead of whole segments. It deletes nothing. */
import { Slices } from "../../base/slices.ts";
import { isIntact, lastOffsetOf, maxTimestampOf } from "../segment/batch-facts.ts";
import { WholeWalk } from "../segment/batch-walk.ts";
import type { LocalLog } from "./local-log.ts";
import { checkBatches } from "./read-check.ts";
import { type NewLogStart, offsetAtPosition, positionOf } from "./split-segment.ts";

const BLOCK_BYTES = 64 << 10;

/** The offset of the last batch from which the local log still has that many bytes. */
export function offsetKeeping({ segments, logEndOffset }: LocalLog, bytes: number): number {
  let excess = segments.sizeBytes - bytes;
  for (const segment of segments.all) {
    if (excess <= 0) return segment.baseOffset;
    if (excess < segment.sizeBytes) {
      const lastOffset = offsetAtPosition(segment, excess + 1) - 1; // of the batch that has the first byte to keep
      return offsetAtPosition(segment, positionOf(segment, lastOffset));
    }
    excess -= segment.sizeBytes;
  }
  return logEndOffset;
}

/**
 * The end of the first segment's batches that are older than `beforeMs`, up to `limit`. It stops at a batch that has no
 * timestamp or is corrupt.
 */
export async function endOfOlderBatches(log: LocalLog, beforeMs: number, limit: number): Promise<number> {
  const { truncationCount, options } = log;
  const segment = log.segments.first;
  const slices = new Slices(options.clock, "retention");
  const isCurrent = (): boolean =>
    log.health.isUsable && !log.truncating && log.truncationCount === truncationCount && log.segments.first === segment;
  if (!isCurrent()) return log.logStartOffset;
  let offset = log.logStartOffset;
  const walk = new WholeWalk(
    options.disk,
    segment.file.get(),
    positionOf(segment, offset),
    segment.writtenBytes,
    BLOCK_BYTES,
  );
  segment.file.pin();
  try {
    while (walk.next()) {
      const timestamp = maxTimestampOf(walk.bytes, walk.at);
      const end = lastOffsetOf(walk.bytes, walk.at) + 1;
      if (timestamp < 0 || timestamp >= beforeMs || end > Math.min(limit, log.highWatermark)) break;
      if (!isIntact(walk.bytes, walk.at)) break;
      offset = end;
      if (slices.isOver()) await slices.next();
      if (!isCurrent()) return log.logStartOffset;
    }
  } finally {
    segment.file.unpin();
  }
  // The CRC does not cover offsets. A corrupt one would lie above that of the next batch.
  const last = offset > log.logStartOffset ? segment.locate(offset - 1) : null;
  if (last === null || last.position > walk.position) return log.logStartOffset;
  const endOffset = log.segments.at(1)?.baseOffset ?? log.logEndOffset;
  checkBatches(segment, last.position, last.position + last.sizeBytes, { epochs: log.epochs, endOffset });
  return offset;
}

/** Call it after the retention of whole segments. */
export async function exactRetentionStart(log: LocalLog, nowMs: number): Promise<NewLogStart> {
  const { cleanupDelete, retentionBytes, retentionMs } = log.options.settings;
  const bySize = cleanupDelete && retentionBytes >= 0 ? offsetKeeping(log, retentionBytes) : 0;
  const byTime = cleanupDelete && retentionMs >= 0 ? await endOfOlderBatches(log, nowMs - retentionMs, Infinity) : 0;
  return {
    offset: Math.min(Math.max(bySize, byTime), log.retainedFrom),
    reason: bySize > byTime ? "retention size" : "retention time",
  };
}
