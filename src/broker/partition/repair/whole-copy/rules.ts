/**
 * When a replica that must be copied again may leave its partition, and when it may give up its log.
 *
 * A *candidate* is a replica that the controller may elect in a clean election, because it was in the last ISR or is an
 * eligible leader replica (ELR). The *former files* are a replica's old log, which it keeps while it fetches a new
 * copy.
 */
import { candidatesOf } from "../../../metadata/candidates.ts";
import { LOST_DIRECTORY, NO_LEADER, type PartitionRegistration } from "../../../metadata/image.ts";

/** Whether the replica has reported its log directory as lost (KIP-858). No controller elects such a replica. */
export const isMarkedLost = ({ directories, replicas }: PartitionRegistration, nodeId: number): boolean =>
  directories[replicas.indexOf(nodeId)] === LOST_DIRECTORY;

/**
 * Whether the replica may leave the ISR in order to be copied. A leader may leave if any other replica is in the ISR,
 * because consumers cannot read past its corrupt batch. A follower stays if its leaving would take the ISR below
 * `min.insync.replicas`, as long as it can wait for another replica to return.
 *
 * Example: the replicas are 1, 2 and 3, the ISR is 1 and 2, and `minInsync` is 2. Leader 1 may leave. Follower 2 waits
 * until 3 is in the ISR again.
 */
export function mayLeave({ leader, isr, replicas }: PartitionRegistration, nodeId: number, minInsync: number): boolean {
  if (leader === NO_LEADER) return false;
  if (!isr.includes(nodeId)) return true;
  const needed = leader === nodeId ? 1 : Math.min(minInsync, replicas.length - 1);
  return isr.length - 1 >= needed;
}

/**
 * Whether another replica leads, and the controller can no longer elect this one. Before KIP-858 no replica can be
 * marked as lost, so it must have stopped being a candidate instead.
 */
export function hasLeft(partition: PartitionRegistration, nodeId: number, canMarkLost: boolean): boolean {
  if (partition.leader === NO_LEADER || partition.isr.includes(nodeId)) return false;
  return canMarkLost ? isMarkedLost(partition, nodeId) : !candidatesOf(partition).includes(nodeId);
}

/**
 * Whether a replica that is marked as lost must withdraw that mark, because the partition has no leader. If the replica
 * still has its own log, that log may be the only one left, so it always returns. An unfinished copy returns only if it
 * is no candidate: as a candidate it could win a clean election, although it lacks committed records.
 */
export function mustReturn(partition: PartitionRegistration, nodeId: number, isCopy: boolean): boolean {
  return partition.leader === NO_LEADER && !(isCopy && candidatesOf(partition).includes(nodeId));
}

/**
 * Whether a clean election must compare this replica's former files. That is so if the partition has no leader, and the
 * replica is marked as lost but is still a candidate.
 *
 * Example: the ISR was 1 and 2, with 100 committed records. Broker 2 began a copy and has fetched 30, when leader 1
 * dies. Broker 1 may never return, so the former files of broker 2 may be the only log with all 100.
 */
export function needsFormerLog(partition: PartitionRegistration, nodeId: number): boolean {
  return partition.leader === NO_LEADER && isMarkedLost(partition, nodeId) && candidatesOf(partition).includes(nodeId);
}

/**
 * Whether a log that has failed to load must be loaded with its corrupt batches in place, so that it can lead. That is
 * so if the partition has no leader, and every candidate is marked as lost.
 */
export function needsCorruptLog(partition: PartitionRegistration, nodeId: number): boolean {
  if (partition.replicas.length === 1 || !needsFormerLog(partition, nodeId)) return false;
  return candidatesOf(partition).every((id) => isMarkedLost(partition, id));
}

/**
 * Whether the controller is about to elect a leader from one log alone. With the candidates 1 and 2, and no readable
 * log on broker 1, it elects broker 2 without a comparison, although broker 1's files may have more records.
 */
export function leavesOneCandidate(partition: PartitionRegistration, nodeId: number): boolean {
  const candidates = candidatesOf(partition);
  if (partition.leader !== NO_LEADER || !candidates.includes(nodeId)) return false;
  return candidates.filter((id) => id !== nodeId && !isMarkedLost(partition, id)).length === 1;
}
