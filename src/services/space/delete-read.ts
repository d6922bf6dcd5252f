/**
 * Keeps a broker within its disk budget (a limit on the size of its logs) by deleting records that all consumers have
 * read, oldest first.
 */
import { assert } from "../../../base/assert.ts";
import { expiryTimeMs } from "../../../base/expiry-time.ts";
import { Slices } from "../../../base/slices.ts";
import { endOfOlderBatches } from "../../../storage/log/exact-retention.ts";
import type { Log } from "../../../storage/log/log.ts";
import { deletable, isOldDespiteTimestamp, readByAll } from "../../../storage/log/retention.ts";
import type { NewLogStart } from "../../../storage/log/split-segment.ts";
import { type ReclaimEffort, unlessLogFails } from "../../../storage/log-dir/reclaim.ts";
import type { SpaceHost } from "./host.ts";

/**
 * How long the consumer groups' offsets are trusted while segments are split to delete their consumed records. A group
 * may be reset meanwhile, and need those records again. So once some space has been freed, no split begins later than
 * this after the first split began.
 */
const OFFSETS_VALID_MS = 1_000;

/**
 * A log whose topic allows the broker to delete consumed records before their retention ends, when the broker's logs
 * exceed their disk budget (a limit on their total size).
 */
export interface ReadLogPrefix {
  readonly log: Log;
  /**
   * Every consumer has read the records below this offset. The offset decreases if a consumer begins to fetch earlier
   * records.
   */
  readonly readOffset: () => number;
  readonly minAgeMs: number;
}

/**
 * Deletes the oldest segments that all consumers have read, until `wantedBytes` are freed. If that is not enough, it
 * splits partly read segments: it copies their unread records to a new segment, and deletes the old one. `splitEffort`
 * limits how many bytes a split may copy for each byte that it frees. If it returns null, no segment is split.
 *
 * Example: the segments of a log begin at 0, 100 and 200, and its slowest reader is at offset 150. The first segment is
 * deleted. A split then removes the offsets 100 to 149 from the second. Everything from 150 on stays.
 */
export async function deleteReadRecords(
  { clock, clusterClock, replicas }: SpaceHost,
  prefixes: readonly ReadLogPrefix[],
  wantedBytes: number,
  splitEffort: () => ReclaimEffort | null,
): Promise<void> {
  const nowMs = expiryTimeMs(clusterClock);
  const slices = new Slices(clock, "disk budget");
  const step = async (log: Log, work: () => unknown): Promise<void> => {
    if (slices.isOver()) await slices.next();
    if (!log.local.truncating && !log.damage.exists) await unlessLogFails(log, work);
  };
  const whole: (ReadLogPrefix & { timestamp: number })[] = [];
  const partial: typeof whole = [];
  for (const prefix of prefixes) {
    const { local } = prefix.log;
    assert(prefix.minAgeMs >= 0, "the budget deletes only from topics that allow it");
    await step(prefix.log, () => {
      const segments = deletable(local, readByAll(local, prefix.readOffset(), prefix.minAgeMs, nowMs));
      for (const segment of segments) whole.push({ ...prefix, timestamp: segment.largestTimestamp() });
      const next = local.segments.at(segments.length);
      if (next !== undefined) partial.push({ ...prefix, timestamp: next.firstBatchTimestamp() });
    });
  }
  let leftBytes = wantedBytes;
  for (const { log, readOffset, minAgeMs } of whole.sort((a, b) => a.timestamp - b.timestamp)) {
    if (leftBytes <= 0) return;
    await step(log, () => {
      const { sizeBytes, logStartOffset } = log;
      const offset = readOffset();
      log.local.deleteBy(readByAll(log.local, offset, minAgeMs, nowMs), 1, Math.max(logStartOffset, offset));
      leftBytes -= sizeBytes - log.sizeBytes;
    });
  }
  const deadlineMs = clock.ticksMs() + OFFSETS_VALID_MS;
  const effort = splitEffort();
  for (const prefix of partial.sort((a, b) => a.timestamp - b.timestamp)) {
    if (effort === null || leftBytes <= 0) return;
    const { log } = prefix;
    const { deletedBytes } = log.local;
    const directory = replicas.directories.find(({ logs }) => logs.get(log.name) === log);
    await step(log, () => directory?.split(log, effort, () => startAfterRead(prefix, nowMs)));
    leftBytes -= log.local.deletedBytes - deletedBytes;
    if (leftBytes < wantedBytes && clock.ticksMs() > deadlineMs) return;
  }
}

async function startAfterRead({ log, readOffset, minAgeMs }: ReadLogPrefix, nowMs: number): Promise<NewLogStart> {
  const isAllOld = isOldDespiteTimestamp(log.local.segments.first, minAgeMs, nowMs);
  const limit = readOffset();
  const offset = await endOfOlderBatches(log.local, isAllOld ? Infinity : nowMs - minAgeMs, limit);
  assert(offset <= Math.max(log.logStartOffset, limit), "the budget deletes no unread batch");
  return { offset, reason: "disk budget", isStillAllowed: () => offset <= Math.max(log.logStartOffset, readOffset()) };
}
