/**
 * The steps that take topics from one replica to three without stopping their writes. The controller takes them for
 * the internal topics, and `odradek cluster grow` for any. Each reads the cluster's state, so it can be repeated.
 *
 * Kafka caps a partition's minimum ISR at its number of replicas, so the minimum can rise before the copying, and an
 * interruption leaves nothing to restore. For the time of a copy, the mover lowers it: see `lowered-minimums.ts`.
 */

import { ownerOf } from "../../../broker/config/own-topics.ts";
import { FACTOR_FLOOR_SETTING } from "../../../broker/config/replication-defaults.ts";
import { isInternalTopic } from "../../../broker/metadata/topic-names.ts";
import type { ClusterAccess, PartitionState } from "../cluster/access.ts";
import { configChange, MIN_ISR, minIsrs, writeConfigs } from "../cluster/configs.ts";

export const GROWN_FACTOR = 3;
export const GROWN_MIN_ISR = 2;

export interface TopicReplication {
  readonly topic: string;
  /** The fewest replicas of a partition, without those that are being added. */
  readonly factor: number;
  readonly minIsr: number;
  /** A minimum of two would stop no partition's writes: each has two replicas in sync, or only one replica. */
  readonly bearsMinIsr: boolean;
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
    bearsMinIsr: partitions.every(({ replicas, isr }) => replicas.length === 1 || isr.length >= GROWN_MIN_ISR),
  }));
}

function settledReplicas({ replicas, addingReplicas }: PartitionState): number {
  return replicas.length - addingReplicas.length;
}

export const needsReplicas = ({ factor }: TopicReplication): boolean => factor < GROWN_FACTOR;
export const needsMinIsr = ({ minIsr }: TopicReplication): boolean => minIsr < GROWN_MIN_ISR;

/** Returns the topics whose minimum has risen. */
export async function raiseMinIsr(access: ClusterAccess, topics: readonly TopicReplication[]): Promise<string[]> {
  const ready = topics.filter((each) => needsMinIsr(each) && each.bearsMinIsr);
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
 * Gives new topics three replicas and a minimum ISR of two, which existing topics inherit. If that would stop a topic's
 * writes now, nothing changes, and the topic's name is returned. `presentMinIsr` is the brokers' default.
 *
 * A topic that stays at two replicas would stop whenever a node restarts, so it keeps its present minimum as its own
 * setting. That is no temporary value: it is right until the topic grows.
 */
export async function growDefaults(
  access: ClusterAccess,
  presentMinIsr: number,
  growing: ReadonlySet<string>,
): Promise<string | null> {
  const defaults: [string, string][] = [[FACTOR_FLOOR_SETTING, String(GROWN_FACTOR)]];
  if (presentMinIsr < GROWN_MIN_ISR) {
    const low = (await readReplication(access, null)).filter(needsMinIsr);
    const staysAtTwo = ({ topic, factor }: TopicReplication): boolean => factor === 2 && !growing.has(topic);
    const endangered = low.find((each) => !each.bearsMinIsr && !staysAtTwo(each));
    if (endangered !== undefined) return endangered.topic;
    await setMinIsr(access, low.filter(staysAtTwo), presentMinIsr);
    defaults.push([MIN_ISR, String(GROWN_MIN_ISR)]);
  }
  await writeConfigs(access, [configChange("broker", "", defaults)]);
  return null;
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
