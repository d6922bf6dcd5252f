/**
 * The rules for a replica whose log is faulty, and must be fetched again from the leader: when it may leave the ISR,
 * and when it may give up that log.
 *
 * A *candidate* is a replica that the controller may elect in a clean election, because it was in the last ISR or is an
 * eligible leader replica (ELR). The *former files* are the replica's old log, which it keeps while it fetches a new
 * log, the *copy*. A replica is *marked as lost* while the metadata has its log directory as lost (KIP-858).
 */
import { candidatesOf } from "../../../metadata/candidates.ts";
import { LOST_DIRECTORY, NO_LEADER, type PartitionRegistration } from "../../../metadata/image.ts";

/** Whether the replica has reported its log directory as lost (KIP-858). No controller elects such a replica. */
export const isMarkedLost = ({ directories, replicas }: PartitionRegistration, nodeId: number): boolean =>
  directories[replicas.indexOf(nodeId)] === LOST_DIRECTORY;

/**
 * Whether a replica with a faulty log may leave the ISR, in order to fetch its log again. A leader may leave if any
 * other replica is in the ISR, because consumers cannot read past its corrupt batch. A follower stays if the ISR would
 * fall below `min.insync.replicas`, unless all replicas are in the ISR, in which case waiting could not make the ISR
 * larger.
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
 * Whether another replica leads, and the controller can no longer elect this one, because the metadata has its log
 * directory as lost (KIP-858). If the metadata version is too old to mark directories as lost (`canMarkLost` is false),
 * the replica must instead be neither in the last ISR nor an eligible leader replica.
 */
export function hasLeft(partition: PartitionRegistration, nodeId: number, canMarkLost: boolean): boolean {
  if (partition.leader === NO_LEADER || partition.isr.includes(nodeId)) return false;
  return canMarkLost ? isMarkedLost(partition, nodeId) : !candidatesOf(partition).includes(nodeId);
}

/**
 * Whether a replica that has reported its log directory as lost must become electable again, because the partition has
 * no leader. A replica that still uses its old log must always become electable then, since that log may be the only
 * one left.
 *
 * With `isCopy`, the replica's log is only partly fetched again. The replica then stays unelectable if it is in the
 * last ISR or is an eligible leader replica, because it could win a clean election although it lacks committed records.
 */
export function mustReturn(partition: PartitionRegistration, nodeId: number, isCopy: boolean): boolean {
  return partition.leader === NO_LEADER && !(isCopy && candidatesOf(partition).includes(nodeId));
}

/**
 * Whether a clean election must consider the old log that this replica keeps while it fetches a new one. That is so if
 * the partition has no leader, and the replica has reported its log directory as lost, but is still in the last ISR or
 * is an eligible leader replica.
 *
 * Example: the ISR was 1 and 2, with 100 committed records. Broker 2 has fetched 30 of them again when leader 1 dies.
 * Broker 1 may never return, so the old log of broker 2 may be the only one with all 100.
 */
export function needsFormerLog(partition: PartitionRegistration, nodeId: number): boolean {
  return partition.leader === NO_LEADER && isMarkedLost(partition, nodeId) && candidatesOf(partition).includes(nodeId);
}

/**
 * Whether a log that has failed to load must be loaded with its corrupt batches in place, so that it can lead. That is
 * so if the partition has no leader, and every replica that a clean election could choose has reported its log
 * directory as lost.
 */
export function needsCorruptLog(partition: PartitionRegistration, nodeId: number): boolean {
  if (partition.replicas.length === 1 || !needsFormerLog(partition, nodeId)) return false;
  return candidatesOf(partition).every((id) => isMarkedLost(partition, id));
}

/**
 * Whether the controller is about to elect the only other eligible replica, without comparing that replica's log with
 * the log of broker `nodeId`. If brokers 1 and 2 are eligible, and the log of broker 1 has failed to load, the
 * controller elects broker 2, although the files of broker 1 may have more records.
 */
export function leavesOneCandidate(partition: PartitionRegistration, nodeId: number): boolean {
  const candidates = candidatesOf(partition);
  if (partition.leader !== NO_LEADER || !candidates.includes(nodeId)) return false;
  return candidates.filter((id) => id !== nodeId && !isMarkedLost(partition, id)).length === 1;
}
