/**
 * The work of a streams group's coordinator, done by the leader of a classic group: it finds the topics, counts the
 * tasks, and creates the internal topics. The counts are those that the coordinator would compute.
 */

import { messageOf } from "../../../base/message-of.ts";
import type { Status, Subtopology, TopicInfo, Topology } from "../../../protocol/generated/streams-group-heartbeat.ts";
import { createTopic } from "../../client/admin/topics.ts";
import type { Client } from "../../client/client.ts";
import { isError } from "../../client/consumer/membership.ts";
import { isOutage } from "../../client/errors.ts";
import { TopicMetadata } from "../../client/topic-metadata.ts";
import { hasPatterns } from "../topology/plan.ts";
import { type MatchedTopics, matchedTopics } from "../topology/topics.ts";
import { type MemberOptions, statusCodes } from "./group-member.ts";
import { groupTopology, inputsOf } from "./group-topology.ts";

export interface Layout {
  /** Empty if the tasks can run. */
  readonly status: readonly Status[];
  readonly matched: MatchedTopics;
  /** By subtopology: the partition count of each topic that it reads. */
  readonly inputs: Readonly<Record<string, Readonly<Record<string, number>>>>;
}

type Existing = (topic: string) => number | undefined;

class NotReady extends Error {
  readonly statusCode: number;

  constructor(status: keyof typeof statusCodes, detail: string) {
    super(detail);
    this.statusCode = statusCodes[status];
  }
}

const internalTopicsOf = (each: Subtopology): TopicInfo[] => [
  ...each.repartitionSourceTopics,
  ...each.stateChangelogTopics,
];

export async function prepareTopics({ client, plan, settings }: MemberOptions): Promise<Layout> {
  const metadata = new TopicMetadata(client, false);
  if (hasPatterns(plan)) await client.retry(() => metadata.refresh(null));
  const matched = matchedTopics(plan, settings.applicationId, [...metadata.topics.keys()]);
  const topology = groupTopology(plan, settings, matched);
  const internal = topology.subtopologies.flatMap(internalTopicsOf);
  const names = [...topology.subtopologies.flatMap((each) => each.sourceTopics), ...internal.map(({ name }) => name)];
  await client.retry(() => metadata.refresh(names));
  const existing: Existing = (topic) => metadata.topics.get(topic)?.partitions.length;
  try {
    const counts = internalPartitionCounts(topology, existing);
    for (const topic of internal) {
      const count = counts.get(topic.name) as number;
      if (count > 0 && existing(topic.name) === undefined) await create(client, topic, count);
    }
    const inputs = topology.subtopologies.map((each) => [
      each.subtopologyId,
      Object.fromEntries(inputsOf(each).map((topic) => [topic, counts.get(topic) ?? existing(topic)])),
    ]);
    return { status: [], matched, inputs: Object.fromEntries(inputs) };
  } catch (failure) {
    if (!(failure instanceof NotReady)) throw failure;
    return { status: [{ statusCode: failure.statusCode, statusDetail: failure.message }], matched, inputs: {} };
  }
}

async function create(client: Client, topic: TopicInfo, numPartitions: number): Promise<void> {
  const { name, replicationFactor, topicConfigs } = topic;
  const configs = topicConfigs.map(({ key, value }) => ({ name: key, value }));
  try {
    await createTopic(client, {
      name,
      numPartitions,
      replicationFactor: replicationFactor || -1,
      assignments: [],
      configs,
    });
  } catch (failure) {
    if (isError(failure, "TOPIC_ALREADY_EXISTS")) return;
    if (isOutage(failure)) throw failure;
    throw new NotReady("missingInternalTopics", `Cannot create the internal topic ${name}: ${messageOf(failure)}`);
  }
}

/** @throws NotReady */
export function internalPartitionCounts({ subtopologies }: Topology, existing: Existing): Map<string, number> {
  const missing = subtopologies.flatMap((each) => each.sourceTopics).filter((topic) => existing(topic) === undefined);
  if (missing.length > 0) throw new NotReady("missingSourceTopics", `Source topics ${missing.join(", ")} are missing.`);
  const repartitioned = subtopologies.flatMap((each) => each.repartitionSourceTopics);
  const fixed = new Map(repartitioned.flatMap(({ name, partitions }) => (partitions > 0 ? [[name, partitions]] : [])));
  const counts = repartitionCounts(subtopologies, new Map(fixed), existing);
  const countOf = (topic: string): number => existing(topic) ?? (counts.get(topic) as number);
  for (const { copartitionGroups, sourceTopics, repartitionSourceTopics } of subtopologies) {
    for (const group of copartitionGroups) {
      const internal = group.repartitionSourceTopics.map((index) => (repartitionSourceTopics[index] as TopicInfo).name);
      const external = group.sourceTopics.map((index) => sourceTopics[index] as string);
      const given = [...external, ...internal.filter((topic) => fixed.has(topic))].sort();
      if (new Set(given.map(countOf)).size > 1) {
        const listed = given.map((topic) => `${topic}=${countOf(topic)}`).join(", ");
        throw new NotReady(
          "incorrectlyPartitionedTopics",
          `These topics do not have the same number of partitions: ${listed}`,
        );
      }
      const count = Math.max(...(given.length > 0 ? given : internal).map(countOf));
      for (const topic of internal) counts.set(topic, count);
    }
  }
  for (const each of subtopologies) {
    for (const { name } of each.stateChangelogTopics) counts.set(name, Math.max(0, ...inputsOf(each).map(countOf)));
  }
  for (const [topic, count] of counts) {
    if (count === 0 || (existing(topic) ?? count) === count) continue;
    const detail = `The internal topic ${topic} has ${existing(topic)} partitions, but needs ${count}`;
    throw new NotReady("incorrectlyPartitionedTopics", detail);
  }
  return counts;
}

/** As many as the largest input of the writing subtopology that is known when its turn comes. */
function repartitionCounts(
  subtopologies: readonly Subtopology[],
  counts: Map<string, number>,
  existing: Existing,
): Map<string, number> {
  const unknown = (each: Subtopology): string[] => each.repartitionSinkTopics.filter((topic) => !counts.has(topic));
  for (let known = -1; known < counts.size;) {
    known = counts.size;
    for (const each of subtopologies) {
      const inputs = [
        ...each.sourceTopics.map(existing),
        ...each.repartitionSourceTopics.map(({ name }) => counts.get(name)),
      ];
      const most = Math.max(0, ...inputs.map((count) => count ?? 0));
      if (most > 0) for (const topic of unknown(each)) counts.set(topic, most);
    }
  }
  const [topic] = subtopologies.flatMap(unknown);
  if (topic === undefined) return counts;
  throw new NotReady("noMatchingTopic", `No topic matches a source's pattern yet, so ${topic} cannot be created.`);
}
