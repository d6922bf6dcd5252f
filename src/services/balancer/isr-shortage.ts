/** Whether a partition accepts writes without some brokers. `safe-to-stop` and the verdict share this rule. */
import { type PartitionState, targetOf } from "./cluster/access.ts";

export interface IsrShortage {
  readonly inSync: number;
  readonly needed: number;
  readonly isAfterReassignment: boolean;
}

/**
 * Null if the partition accepts writes with only the brokers for which `remains` holds. As in Kafka, the minimum is at
 * most the number of replicas. A reassignment may complete at any time, so its target must do without the others too.
 */
export function isrShortage(
  partition: Omit<PartitionState, "topic" | "partition">,
  minIsr: number,
  remains: (id: number) => boolean,
): IsrShortage | null {
  const shortage = (members: readonly number[], replicas: readonly number[], isAfterReassignment: boolean) => {
    const [inSync, needed] = [members.filter(remains).length, Math.min(minIsr, replicas.length)];
    return inSync >= needed ? null : { inSync, needed, isAfterReassignment };
  };
  const { isr, replicas, addingReplicas, removingReplicas } = partition;
  const now = shortage(isr, replicas, false);
  if (now !== null || addingReplicas.length + removingReplicas.length === 0) return now;
  const target = targetOf(partition);
  const later = target.filter((id) => isr.includes(id) || addingReplicas.includes(id));
  return shortage(later, target, true);
}
