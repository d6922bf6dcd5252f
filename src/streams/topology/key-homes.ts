/**
 * Which bytes choose the partition of a key. With the schema registry, one key has other bytes in each topic, because
 * they start with a schema id. So the topics that are joined by key all use the bytes of one of them, their home: the
 * source topic, whose producers have chosen already, or else the first repartition topic.
 */

import { hooksOf, withoutWindow } from "../serde-hooks.ts";
import type { Serde } from "../serdes.ts";
import type { Windowed } from "../windows.ts";
import { type Plan, storesOf } from "./plan.ts";
import type { NodeSpec, SinkSpec, SourceSpec, StoreSpec } from "./specs.ts";
import { sourceTopics } from "./topics.ts";

export interface KeyHome {
  readonly source: SourceSpec;
  readonly topic: string;
  /** The application sends records to partitions by it. */
  readonly isFollowed: boolean;
}

const nodesOf = ({ subtopologies }: Plan): NodeSpec[] => subtopologies.flatMap(({ nodes }) => nodes);

export const firstUserOf = (plan: Plan, store: StoreSpec): NodeSpec =>
  nodesOf(plan).find((node) => storesOf(node).includes(store)) as NodeSpec;

const writes = (node: NodeSpec, source: SourceSpec): node is SinkSpec =>
  node.kind === "sink" && node.isInternal && source.isInternal && node.topic === source.topics[0];

/** The sources whose records reach the node, the nearest first, also through repartition topics. */
function sourcesBefore(plan: Plan, start: NodeSpec): SourceSpec[] {
  const nodes = nodesOf(plan);
  const reached = new Set([start]);
  for (const node of reached) {
    const feeds = (each: NodeSpec): boolean =>
      node.kind === "source" ? writes(each, node) : node.parents.includes(each.name);
    for (const parent of nodes.filter(feeds)) reached.add(parent);
  }
  return [...reached].filter((node) => node.kind === "source");
}

export const inputTopicsOf = (plan: Plan, node: NodeSpec): string[] =>
  sourcesBefore(plan, node).flatMap(({ isInternal, topics }) => (isInternal ? [] : topics));

/** The sources that must have each key in the same partition, this one included. */
export function joinedByKey(plan: Plan, source: SourceSpec): SourceSpec[] {
  const groups = plan.subtopologies.flatMap(({ copartitioned }) => copartitioned);
  // The responses of a foreign-key join return to the partition that they came from.
  return (groups.find((each) => each.includes(source)) ?? [source]).filter(
    (each) => !nodesOf(plan).some((node) => writes(node, each) && node.partitionOf !== undefined),
  );
}

/** Null if each key has the same bytes in all topics, as with plain serdes. */
export function homeOfSource(plan: Plan, applicationId: string, source: SourceSpec): KeyHome | null {
  const group = joinedByKey(plan, source);
  const home = group.find(({ isInternal }) => !isInternal) ?? group[0];
  if (home === undefined || hooksOf(home.keySerde).stableKey === undefined) return null;
  const [topic] = sourceTopics(applicationId, home);
  return topic === undefined ? null : { source: home, topic, isFollowed: group.some(({ isInternal }) => isInternal) };
}

export function homeOfSink(plan: Plan, applicationId: string, sink: SinkSpec): KeyHome | null {
  if (!sink.isInternal || sink.partitionOf !== undefined) return null;
  const reader = plan.subtopologies.flatMap(({ sources }) => sources).find((source) => writes(sink, source));
  const home = reader === undefined ? null : homeOfSource(plan, applicationId, reader);
  return home?.source === reader ? null : home;
}

export function homeOfStore(plan: Plan, applicationId: string, store: StoreSpec): KeyHome | null {
  const [source] = sourcesBefore(plan, firstUserOf(plan, store));
  return source === undefined ? null : homeOfSource(plan, applicationId, source);
}

/** `keySerde` is the one that `key` belongs to. Null if the home cannot have the key. */
export function partitionBytes({ source, topic }: KeyHome, keySerde: Serde<unknown>, key: unknown): Uint8Array | null {
  const inner = hooksOf(keySerde).inner === undefined ? key : (key as Windowed<unknown>).key;
  return hooksOf(withoutWindow(source.keySerde)).stableKey?.(inner, topic) ?? null;
}

/** Whether the source's records reach a store of their own task. */
export function feedsStore(plan: Plan, source: SourceSpec): boolean {
  const nodes = plan.subtopologies.find(({ sources }) => sources.includes(source))?.nodes ?? [];
  return nodes.some((node) => storesOf(node).length > 0 && sourcesBefore(plan, node).includes(source));
}
