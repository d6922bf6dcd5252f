/** Whether a node can stop without taking a partition below its minimum ISR, or the quorum below its majority. */
import { explainStaleLogins, type FaultsOfNode } from "../../broker/lifecycle/health/faults.ts";
import { partitionName } from "../../client/topic-partitions.ts";
import { type ClusterAccess, isReassigning, type PartitionState, Rejected, targetOf } from "./cluster/access.ts";
import { minIsrs } from "./cluster/configs.ts";
import { healthyVoters, majorityOf, readQuorum } from "./cluster/quorum.ts";
import { onlineDirectories, requireVisible } from "./cluster/sizes.ts";
import type { StopCheck } from "./results.ts";

const PARTITIONS_NAMED = 20;

/** `faultsOf` asks brokers for their own reports. @throws Rejected for an id that the cluster does not know */
export async function safeToStop(
  access: ClusterAccess,
  id: number,
  faultsOf: (brokerIds: readonly number[]) => Promise<readonly FaultsOfNode[]>,
): Promise<StopCheck> {
  const quorum = await readQuorum(access);
  const voters = quorum.currentVoters.map(({ replicaId }) => replicaId);
  const reasons: string[] = [];
  if (voters.includes(id)) {
    const needed = majorityOf(voters.length);
    const { length } = await healthyVoters(access, quorum, [id], needed);
    if (length < needed) {
      reasons.push(`The quorum would have ${length} of its ${voters.length} voters, and needs ${needed}.`);
    }
  }
  const brokers = await access.brokers();
  const live = brokers.filter(({ isLive }) => isLive).map((broker) => broker.id);
  // A broker that has just died stays in the ISR until it is fenced, so each one must respond.
  const directories = await Promise.all(live.map((each) => onlineDirectories(access, each, each === id ? null : [])));
  const responding = live.filter((each, index) => each !== id && directories[index] !== null);
  const all = await access.partitions(null);
  const onDisk = directories.flatMap((own) => own ?? []).flatMap(({ topics }) => topics.map(({ name }) => name));
  await requireVisible(access, onDisk, new Set(all.map(({ topic }) => topic)));
  const hosted = all.filter(({ replicas }) => replicas.includes(id));
  const isKnown =
    hosted.length > 0 ||
    brokers.some((broker) => broker.id === id) ||
    [...quorum.currentVoters, ...quorum.observers].some(({ replicaId }) => replicaId === id);
  if (!isKnown) throw new Rejected(`The cluster has no node ${id}.`);
  // A stop moves leaders and coordinators, and the other brokers must then connect to those.
  reasons.push(...explainStaleLogins(await faultsOf(responding)).map(({ message, fix }) => `${message}. ${fix}`));
  const short = await belowMinimum(access, hosted, id, responding);
  reasons.push(...short.slice(0, PARTITIONS_NAMED));
  if (short.length > PARTITIONS_NAMED) reasons.push(`The same holds for ${short.length - PARTITIONS_NAMED} more.`);
  return { id, isSafe: reasons.length === 0, partitionsAtRisk: short.length, reasons };
}

/**
 * As in Kafka, the minimum is at most the number of replicas. A reassignment may complete before the node has stopped,
 * so the partition must also do without it then.
 */
async function belowMinimum(
  access: ClusterAccess,
  partitions: readonly PartitionState[],
  stopping: number,
  remaining: readonly number[],
): Promise<string[]> {
  const minIsrOf = await minIsrs(
    access,
    partitions.map(({ topic }) => topic),
  );
  return partitions.flatMap((each) => {
    const minimum = minIsrOf(each.topic) || Infinity;
    const inSync = each.isr.filter((id) => remaining.includes(id));
    const target = targetOf(each);
    const shortage = ({ length }: readonly number[], replicas: readonly number[], when = ""): string | null => {
      const needed = Math.min(minimum, replicas.length);
      if (length >= needed) return null;
      const forever =
        minimum >= target.length ? ` Its replication factor of ${target.length} never allows a stop.` : "";
      return `${partitionName(each)} would have ${length} in-sync replicas${when}, and needs ${needed}.${forever}`;
    };
    const now = shortage(inSync, each.replicas);
    if (now !== null || !isReassigning(each)) return now ?? [];
    const later = target.filter((id) => id !== stopping && (inSync.includes(id) || each.addingReplicas.includes(id)));
    return shortage(later, target, " after its reassignment") ?? [];
  });
}
