/**
 * The steps that take topics from one replica to three without stopping their writes. The controller takes them for
 * the internal topics, and `odradek cluster grow` for any. Each reads the cluster's state, so it can be repeated.
 *
 * Kafka caps a partition's minimum ISR at its number of replicas, but counts those that are still being copied. So the
 * minimum must be low while a topic grows, and may rise only when the new replicas are in sync.
 */

import { ownerOf } from "../../../broker/config/own-topics.ts";
import { FACTOR_FLOOR_SETTING } from "../../../broker/config/replication-defaults.ts";
import { isInternalTopic } from "../../../broker/metadata/topic-names.ts";
import { type ClusterAccess, isReassigning, type PartitionState } from "../cluster/access.ts";
import { configChange, MIN_ISR, minIsrs, writeConfigs } from "../cluster/configs.ts";

export const GROWN_FACTOR = 3;
export const GROWN_MIN_ISR = 2;

export interface TopicReplication {
  readonly topic: string;
  /** The fewest replicas of a partition, without those that are being added. */
  readonly factor: number;
  readonly minIsr: number;
  /** Every partition has all its replicas in sync, and none is moving. */
  readonly isInSync: boolean;
}

/** Null reads all topics. */
export async function readReplication(
  access: ClusterAccess,
  topics: readonly string[] | null,
): Promise<TopicReplication[]> {
  const byTopic = Map.groupBy(await access.partitions(topics), ({ topic }) => topic);
  const minIsrOf = await minIsrs(access, byTopic.keys());
  return [...byTopic].map(([topic, partitions]) => ({
    topic,
    factor: partitions.reduce((least, each) => Math.min(least, settledReplicas(each)), Infinity),
    minIsr: minIsrOf(topic),
    isInSync: partitions.every((each) => !isReassigning(each) && each.isr.length === each.replicas.length),
  }));
}

function settledReplicas({ replicas, addingReplicas }: PartitionState): number {
  return replicas.length - addingReplicas.length;
}

export const needsReplicas = ({ factor }: TopicReplication): boolean => factor < GROWN_FACTOR;
export const needsMinIsr = ({ minIsr }: TopicReplication): boolean => minIsr < GROWN_MIN_ISR;

/**
 * Before the copying: writes down the minimum of 1 that a topic with one replica has in effect. A minimum above two
 * stays, because a repeated run could not know what it was.
 */
export async function keepWritable(access: ClusterAccess, topics: readonly TopicReplication[]): Promise<void> {
  const capped = topics.filter(({ factor, minIsr }) => factor < minIsr && minIsr === GROWN_MIN_ISR);
  await setMinIsr(access, capped, 1);
}

/** After the copying. Returns the topics whose minimum has risen. */
export async function raiseMinIsr(access: ClusterAccess, topics: readonly TopicReplication[]): Promise<string[]> {
  const ready = topics.filter((each) => !needsReplicas(each) && needsMinIsr(each) && each.isInSync);
  // An application's topic should follow later changes of the default. The cluster's own keep their minimum.
  const isDefault = ready.length > 0 && Number((await access.clusterConfigs()).get(MIN_ISR)) === GROWN_MIN_ISR;
  const inherits = ({ topic }: TopicReplication): boolean =>
    isDefault && !isInternalTopic(topic) && ownerOf(topic, new Map()) === null;
  for (const [isInherited, some] of Map.groupBy(ready, inherits)) {
    await setMinIsr(access, some, isInherited ? null : GROWN_MIN_ISR);
  }
  return ready.map(({ topic }) => topic);
}

/** An operator who has lowered the floor again keeps that choice. */
export async function hasGrownDefaults(access: ClusterAccess): Promise<boolean> {
  return (await access.clusterConfigs()).has(FACTOR_FLOOR_SETTING);
}

/**
 * Gives new topics three replicas and a minimum ISR of two. Existing topics inherit that minimum, so those that it
 * would stop, now or when one node restarts, first get their present minimum as their own setting.
 * `presentMinIsr` is the brokers' default.
 */
export async function growDefaults(access: ClusterAccess, presentMinIsr: number): Promise<void> {
  const defaults: [string, string][] = [[FACTOR_FLOOR_SETTING, String(GROWN_FACTOR)]];
  if (presentMinIsr < GROWN_MIN_ISR) {
    const topics = await readReplication(access, null);
    const endangered = topics.filter((each) => needsMinIsr(each) && (each.factor === 2 || !each.isInSync));
    await setMinIsr(access, endangered, 1);
    defaults.push([MIN_ISR, String(GROWN_MIN_ISR)]);
  }
  await writeConfigs(access, [configChange("broker", "", defaults)]);
}

/** The controller limits the records of one request. */
const TOPICS_PER_REQUEST = 1_000;

async function setMinIsr(
  access: ClusterAccess,
  topics: readonly TopicReplication[],
  minIsr: number | null,
): Promise<void> {
  const changes = topics.map(({ topic }) => configChange("topic", topic, [[MIN_ISR, minIsr?.toString() ?? null]]));
  while (changes.length > 0) await writeConfigs(access, changes.splice(0, TOPICS_PER_REQUEST));
}
