/** How far the groups and consumers of a partition have read, as the disk budget counts it. */
import type { Replica } from "../../broker/partition/replica.ts";
import type { CountedGroup } from "./census.ts";
import type { ConsumerPosition, ReplicaReaders } from "./describe-readers.ts";

/** A group without an offset needs the whole partition, however far it has fetched: it may crash, and start over. */
export function readOffsetOf({ offsets }: CountedGroup, replica: Replica): number {
  const offset = offsets.get(replica.partition) ?? 0;
  // An offset beyond the partition's end is left from another log, and says nothing about these records.
  return offset > Math.max(replica.logEndOffset, replica.isLeader ? 0 : replica.leaderHighWatermark) ? 0 : offset;
}

/** The consumers at all replicas of a partition, the slowest first. Null if some may be missing. */
export function positionsIn(replicas: readonly ReplicaReaders[]): ConsumerPosition[] | null {
  if (!replicas.some(({ isLeader }) => isLeader) || replicas.some(({ positions }) => positions === null)) return null;
  return replicas.flatMap(({ positions }) => positions ?? []).sort((a, b) => a.offset - b.offset);
}
