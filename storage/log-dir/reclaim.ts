/** Frees the space of records that retention or DeleteRecords has given up, where they share a segment with others. */
import { DiskError } from "../../base/ports.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { isDiskFull } from "../files/disk-full.ts";
import { CompactionStopped } from "../log/compactable-log.ts";
import { applyExactRetention } from "../log/exact-retention.ts";
import type { Log } from "../log/log.ts";
import { positionOf, SegmentSplit } from "../log/split-segment.ts";

/** A piece takes at most a third of the free space, because coordinators stop writing at half of the reserve. */
const PARTS_OF_FREE_SPACE = 3;

export interface ReclaimEffort {
  /** A segment with fewer deleted bytes is left as it is. */
  readonly bytesMin: number;
  /** How many bytes may be copied to free one. */
  readonly copiedPerFreedMax: number;
}

export async function reclaimLog(
  log: Log,
  nowMs: number,
  effort: ReclaimEffort,
  isStopped: () => boolean,
): Promise<void> {
  const { local } = log;
  const { disk, path } = local.options;
  if (log.tiered.isEnabled || log.damage.exists) return;
  await unlessLogFails(log, async () => {
    await applyExactRetention(local, nowMs);
    log.applyRetention(nowMs);
    const { first } = local.segments;
    if (local.truncating || log.logStartOffset <= first.baseOffset) return;
    const freedBytes = positionOf(first, log.logStartOffset);
    if (freedBytes < effort.bytesMin || first.sizeBytes - freedBytes > freedBytes * effort.copiedPerFreedMax) return;
    if (disk.space(path).usableBytes < effort.bytesMin) return; // even the fsync of a roll would wait for space
    await new SegmentSplit(log, isStopped).run(() => disk.space(path).usableBytes / PARTS_OF_FREE_SPACE);
  });
}

/** Reports corruption and disk errors as a read does. After those, and on a full disk, the next pass tries again. */
export async function unlessLogFails(log: Log, work: () => unknown): Promise<void> {
  try {
    if (log.local.health.isUsable) await work();
  } catch (error) {
    if (error instanceof CompactionStopped || isDiskFull(error)) return;
    if (!(error instanceof KafkaError || error instanceof DiskError)) throw error;
    if (log.local.health.isUsable) log.local.health.readFailed(error);
  }
}
