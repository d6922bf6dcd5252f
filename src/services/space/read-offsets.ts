/** How far the groups and consumers of a partition have read, as the disk budget counts it. */
import type { Replica } from "../../broker/partition/replica.ts";
import type { CountedGroup, CountedReplica } from "./census.ts";
import type { ConsumerPosition } from "./describe-readers.ts";

/** A group without an offset needs the whole partition, however far it has fetched: it may crash, and start over. */
export function readOffsetOf({ offsets }: CountedGroup, replica: Replica): number {
  const offset = offsets.get(replica.partition) ?? 0;
  // An offset beyond the partition's end is left from another log, and says nothing about these records.
  return offset > Math.max(replica.logEndOffset, replica.isLeader ? 0 : replica.leaderHighWatermark) ? 0 : offset;
}

/** Whether the leader has responded, and all replicas know their consumers. */
export const areConsumersKnown = (replicas: readonly CountedReplica[]): boolean =>
  replicas.some(({ isLeader }) => isLeader) && replicas.every(({ positions }) => positions !== null);

/**
 * A consumer does not announce that it has left a partition. So its position stops counting when a successor has begun
 * since its last fetch: another member of its group after a rebalance, or the same client at another replica.
 *
 * A fetch names only a client id and a host, and readers may share those. If there are more such connections than
 * members, or than successors, one of them may be a slow reader without a group, so they all count.
 */
export function slowestConsumer(
  replicas: readonly CountedReplica[],
  groups: readonly CountedGroup[],
  toleranceMs: number,
): ConsumerPosition | undefined {
  const all = replicas.flatMap((replica) => (replica.positions ?? []).map((position) => ({ ...position, replica })));
  const connected = all.filter(({ connectionId }) => connectionId !== null);
  const counts = ({ client, replica, quietMs, connectionId }: (typeof all)[number]): boolean => {
    if (connectionId === null) return true;
    const later = connected.filter((each) => each.quietMs < quietMs && each.readingMs < quietMs + toleranceMs);
    const alike = connected.filter((each) => each.client === client && each.replica === replica);
    if (later.filter((each) => each.client === client && each.replica !== replica).length >= alike.length) return false;
    const members = groups.flatMap(({ clients }) => clients);
    if (members.filter((each) => each === client).length < (replica.connections.get(client)?.size ?? 0)) return true;
    const own = groups.flatMap(({ clients }) => (clients.includes(client) ? clients : []));
    return !later.some((each) => own.includes(each.client));
  };
  return all.sort((a, b) => a.offset - b.offset).find(counts);
}
