/**
 * The replication throttles of the balancer's moves. They are Kafka's own configs, with marks that brokers ignore, so
 * that any later process can tell them from an operator's and remove them:
 *
 * - A topic's lists of throttled replicas name, for each moving partition, also the broker `MARK`, which does not exist.
 * - They name the partition `MARK` while the topic's minimum ISR is lowered.
 * - The rates are set for all brokers at once, and written with a leading "+".
 */

import { eachStep, inSlices } from "../../../base/slices.ts";
import type { TopicPartition } from "../../../protocol/topic-partition.ts";
import { REPLICATION_RATES, THROTTLED_REPLICAS } from "../../broker/config/throttle-names.ts";
import { type LoweredMinimum, MARK, markedMinimum, markOf } from "../../broker/metadata/lowered-minimum.ts";
import type { ClusterAccess, Configs } from "./cluster/access.ts";
import { configChange, writeConfigs } from "./cluster/configs.ts";
import type { Move } from "./results.ts";

const [LEADERS] = THROTTLED_REPLICAS;

export type Copy = Pick<Move, "topic" | "partition" | "from" | "to">;

export async function loweredMinimums(
  access: ClusterAccess,
  topics: Iterable<string>,
): Promise<Map<string, LoweredMinimum>> {
  const found = new Map<string, LoweredMinimum>();
  for (const [topic, configs] of await access.topicConfigs([...topics], THROTTLED_REPLICAS)) {
    const lowered = markedMinimum(configs);
    if (lowered !== null) found.set(topic, lowered);
  }
  return found;
}

function entriesOf(configs: Configs, list: string): string[] {
  return (configs.get(list) ?? "").split(",").flatMap((entry) => entry.trim() || []);
}

/** A list that is "*" has no room for marks. */
export function holdsMarks(configs: Configs): boolean {
  return THROTTLED_REPLICAS.some((list) => !entriesOf(configs, list).includes("*"));
}

function markedIn(entries: readonly string[]): number[] {
  return entries.flatMap((entry) => (entry.endsWith(`:${MARK}`) ? Number.parseInt(entry, 10) : []));
}

/** The partitions that a balancer is moving, or has left throttled. Null reads all topics. */
export async function markedPartitions(
  access: ClusterAccess,
  topics: readonly string[] | null = null,
): Promise<TopicPartition[]> {
  const marked: TopicPartition[] = [];
  const steps = eachStep(await access.topicConfigs(topics, THROTTLED_REPLICAS), ([topic, configs]) => {
    const own = new Set(THROTTLED_REPLICAS.flatMap((list) => markedIn(entriesOf(configs, list))));
    for (const partition of own) marked.push({ topic, partition });
  });
  await inSlices(access.clock, "balancer", steps);
  return marked;
}

/**
 * Makes `copies` the only marked partitions of these topics. An operator's entries for other partitions stay. Returns
 * the topics that can hold marks: a list that is "*" has no room for them.
 */
export async function throttleOnly(
  access: ClusterAccess,
  topics: Iterable<string>,
  copies: readonly Copy[],
  lowered: ReadonlyMap<string, LoweredMinimum>,
): Promise<Set<string>> {
  const byTopic = Map.groupBy(copies, ({ topic }) => topic);
  const changes = [...(await access.topicConfigs([...new Set(topics)], THROTTLED_REPLICAS))].map(([topic, configs]) => {
    const own = byTopic.get(topic) ?? [];
    const values = THROTTLED_REPLICAS.flatMap((list): [string, string | null][] => {
      const entries = entriesOf(configs, list);
      if (entries.includes("*")) return [];
      const replaced = [MARK, ...markedIn(entries), ...own.map(({ partition }) => partition)];
      const kept = entries.filter((entry) => !replaced.includes(Number.parseInt(entry, 10)));
      const added = own.flatMap(({ partition, from, to }) => {
        const ids = list === LEADERS ? from : to.filter((id) => !from.includes(id));
        return [...ids, MARK].map((id) => `${partition}:${id}`);
      });
      const change = lowered.get(topic);
      if (change !== undefined) added.push(markOf(change));
      return [[list, [...kept, ...added].join(",") || null]];
    });
    return configChange("topic", topic, values);
  });
  const possible = changes.filter(({ configs }) => configs.length > 0);
  await writeConfigs(access, possible);
  return new Set(possible.map(({ resourceName }) => resourceName));
}

export function hasOwnRate(configs: Configs): boolean {
  return REPLICATION_RATES.some((name) => configs.get(name)?.startsWith("+"));
}

/** 0 removes the rates. A rate that an operator has set stays, and applies instead. */
export async function setRate(access: ClusterAccess, bytesPerSecond: number): Promise<void> {
  const configs = await access.clusterConfigs();
  const own = REPLICATION_RATES.filter((name) => configs.get(name)?.startsWith("+") ?? true);
  const changes = own.map((name) => [name, bytesPerSecond === 0 ? null : `+${bytesPerSecond}`] as const);
  if (changes.length > 0) await writeConfigs(access, [configChange("broker", "", changes)]);
}
