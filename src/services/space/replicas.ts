/** Reads the sizes and the retention of a broker's replicas. */
import { inParallelSlices } from "../../../base/parallel.ts";
import { eachFew, inSlices } from "../../../base/slices.ts";
import { offsetKeeping } from "../../../storage/log/exact-retention.ts";
import type { Log } from "../../../storage/log/log.ts";
import type { RetentionLimits } from "../../../storage/log/retention.ts";
import { unlessLogFails } from "../../../storage/log-dir/reclaim.ts";
import type { Replica } from "../../broker/partition/replica.ts";
import type { SpaceHost } from "./host.ts";

/** In slices. A replica whose log is closed or fails is skipped. */
export function forEachReplica(
  { clock }: SpaceHost,
  replicas: readonly Replica[],
  use: (replica: Replica) => unknown,
): Promise<void> {
  return inParallelSlices(replicas, 1, clock, (replica) => unlessLogFails(replica.log, () => use(replica)));
}

/** In slices. */
export async function replicasWhere(
  { clock, replicas }: SpaceHost,
  isWanted: (replica: Replica) => boolean,
): Promise<Replica[]> {
  const found: Replica[] = [];
  await inSlices(
    clock,
    "measuring disk space",
    eachFew(replicas.all(), (each) => isWanted(each) && found.push(each)),
  );
  return found;
}

export function localBytesFrom(log: Log, offset: number): number {
  const from = Math.max(offset, log.localLogStartOffset);
  return from >= log.logEndOffset ? 0 : log.bytesBetween(from, log.logEndOffset);
}

/** The first offset that these limits would keep at that time. The remote tier keeps whole segments. */
export async function firstRetained(
  replica: Replica,
  { retentionMs, retentionBytes }: RetentionLimits,
  nowMs: number,
): Promise<number> {
  const { log, tier } = replica;
  let offset = log.logStartOffset;
  if (retentionMs >= 0) {
    const timestamp = Math.max(0, Math.floor(nowMs - retentionMs));
    await log.prepareTimestampLookup(timestamp)?.();
    const found = tier?.segmentStartFor(replica, timestamp) ?? log.offsetForTimestamp(timestamp)?.offset;
    offset = Math.max(offset, found ?? log.highWatermark);
  }
  if (retentionBytes >= 0) offset = Math.max(offset, firstWithin(replica, retentionBytes));
  return Math.min(offset, log.highWatermark);
}

/** In the remote tier, this assumes that all records have the same size. */
function firstWithin(replica: Replica, bytes: number): number {
  const { log, tier, topicId, partition } = replica;
  if (log.sizeBytes > bytes) return log.local.health.guardRead(() => offsetKeeping(log.local, bytes));
  const copiedEnd = tier?.copiedEndOffset(replica) ?? null;
  if (tier === null || copiedEnd === null) return log.logStartOffset;
  const keptShare = (bytes - localBytesFrom(log, copiedEnd)) / Math.max(1, tier.sizeOf(topicId, partition).bytes);
  return Math.floor(copiedEnd - Math.min(1, keptShare) * (copiedEnd - log.logStartOffset));
}
