/**
 * A group's partitions that have state in the share coordinator, by topic id. Only initialized partitions are assigned.
 */
import { hashOrder, javaUuidHash } from "../../../../base/java-hash.ts";

export interface SharePartitions {
  /** Initialization was requested. The request may no longer be in flight. */
  readonly initializing: TopicsWithPartitions;
  readonly initialized: TopicsWithPartitions;
  /** Ids of topics whose state is being deleted. */
  readonly deleting: ReadonlySet<string>;
  /** The names of deleted topics that the group has read, oldest first. */
  readonly formerTopics?: readonly string[] | undefined;
  /** When this was stored, or loaded. */
  readonly storedMs: number;
}

export interface NamedPartitions {
  readonly name: string;
  /** Ascending. */
  readonly partitions: readonly number[];
}

export type TopicsWithPartitions = ReadonlyMap<string, NamedPartitions>;

export const noTopics: TopicsWithPartitions = new Map();
export const noPartitionsYet: SharePartitions = {
  initializing: noTopics,
  initialized: noTopics,
  deleting: new Set(),
  storedMs: 0,
};

/** Topic names are taken from `more`. */
export function mergeTopics(some: TopicsWithPartitions, more: TopicsWithPartitions): TopicsWithPartitions {
  const all = new Map(some);
  for (const [topicId, { name, partitions }] of more) {
    const known = all.get(topicId)?.partitions ?? [];
    all.set(topicId, { name, partitions: ascending([...known, ...partitions]) });
  }
  return all;
}

/** Removes `less` from `some`, and drops topics that become empty. */
export function subtractTopics(
  some: TopicsWithPartitions,
  less: ReadonlyMap<string, readonly number[]>,
): TopicsWithPartitions {
  const left = new Map<string, NamedPartitions>();
  for (const [topicId, { name, partitions }] of some) {
    const removed = new Set(less.get(topicId));
    const kept = removed.size === 0 ? partitions : partitions.filter((partition) => !removed.has(partition));
    if (kept.length > 0 || !less.has(topicId)) left.set(topicId, { name, partitions: kept });
  }
  return left;
}

export const ascending = (partitions: Iterable<number>): number[] => [...new Set(partitions)].sort((a, b) => a - b);

/** Sorts by topic id in Java's HashMap order, so that requests and records match Apache Kafka's. */
export function inOrder<Value>(topics: Iterable<readonly [topicId: string, Value]>): (readonly [string, Value])[] {
  return hashOrder([...topics], ([topicId]) => javaUuidHash(topicId));
}
