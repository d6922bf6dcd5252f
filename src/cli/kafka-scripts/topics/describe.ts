/** `topics --describe`. */
import { javaHash } from "../../../../base/java-hash.ts";
import { ZERO_UUID } from "../../../../base/uuid.ts";
import { type ConfigEntry, configSources, describeConfigs } from "../../../client/admin/configs.ts";
import { listReassignments, type Reassignment } from "../../../client/admin/replicas.ts";
import {
  describeTopics,
  type PartitionDescription,
  type TopicDescription,
  topicMetadata,
} from "../../../client/admin/topics.ts";
import type { Client } from "../../../client/client.ts";
import { nullIfUnavailable } from "../../../client/errors.ts";
import { partitionName } from "../../../client/topic-partitions.ts";
import type { ToolContext } from "../../frame/context.ts";
import { inNameOrder, inPresizedOrder } from "../common/java.ts";
import type { TopicsOptions } from "./command.ts";

interface PartitionReport {
  readonly partition: number;
  readonly leader: number | null;
  readonly replicas: readonly number[];
  readonly isr: readonly number[];
  readonly addingReplicas: readonly number[] | null;
  readonly removingReplicas: readonly number[] | null;
  readonly elr: readonly number[] | null;
  readonly lastKnownElr: readonly number[] | null;
}

interface TopicReport {
  readonly name: string;
  readonly topicId: string;
  readonly partitionCount: number;
  readonly replicationFactor: number;
  /** Those that differ from the built-in default. */
  readonly configs: Readonly<Record<string, string | null>>;
  readonly partitions: readonly PartitionReport[];
}

type Filter = (partition: PartitionReport, minIsr: number) => boolean;

const filters = {
  "under-replicated-partitions": (partition) => partition.isr.length < replicationFactorOf(partition),
  "unavailable-partitions": ({ leader }) => leader === null,
  "under-min-isr-partitions": ({ leader, isr }, minIsr) => leader === null || isr.length < minIsr,
  "at-min-isr-partitions": ({ isr }, minIsr) => isr.length === minIsr,
} as const satisfies Record<string, Filter>;

export async function describe(
  client: Client,
  names: string[],
  options: TopicsOptions,
  context: ToolContext,
): Promise<void> {
  // Apache's tool describes a topic id through Metadata, which has no ELR.
  const byId = (options["topic-id"] ?? ZERO_UUID) !== ZERO_UUID;
  const [topics, configs, reassignments] = await Promise.all([
    byId ? topicMetadata(client, names) : describeTopics(client, names, options["partition-size-limit-per-response"]),
    describeConfigs(client, "topic", names),
    visibleReassignments(client),
  ]);
  const chosen: Filter[] = Object.entries(filters).flatMap(([flag, filter]) =>
    options[flag as keyof typeof filters] ? [filter] : [],
  );
  const reports = inPresizedOrder(topics, ({ name }) => javaHash(name)).flatMap((topic) => {
    const entries = configs.get(topic.name) ?? [];
    const report = topicReport(topic, entries, (partition) =>
      partitionReport(partition, client, reassignments.get(`${topic.name}-${partition.partitionIndex}`)),
    );
    if (options["topics-with-overrides"])
      return Object.keys(report.configs).length > 0 ? [{ ...report, partitions: [] }] : [];
    if (chosen.length === 0) return [report];
    const minIsr = Number(entries.find(({ name }) => name === "min.insync.replicas")?.value);
    const partitions = report.partitions.filter((partition) => chosen.some((filter) => filter(partition, minIsr)));
    return partitions.length > 0 ? [{ ...report, partitions }] : [];
  });
  if (options.json) return context.printJson(reports);
  for (const report of reports) {
    if (chosen.length === 0) context.print(topicLine(report));
    for (const partition of report.partitions) context.print(partitionLine(report.name, partition));
  }
}

/** None if the principal may not describe the cluster. */
async function visibleReassignments(client: Client): Promise<Map<string, Reassignment>> {
  const reassignments = await listReassignments(client).catch(nullIfUnavailable);
  return new Map(reassignments?.map((each) => [partitionName(each), each]));
}

function topicReport(
  topic: TopicDescription,
  entries: readonly ConfigEntry[],
  reportOf: (partition: PartitionDescription) => PartitionReport,
): TopicReport {
  const partitions = topic.partitions.map(reportOf).sort((left, right) => left.partition - right.partition);
  const overrides = inNameOrder(entries, ({ name }) => name).filter(
    ({ configSource }) => configSources[configSource] !== "DEFAULT_CONFIG",
  );
  return {
    name: topic.name,
    topicId: topic.topicId,
    partitionCount: partitions.length,
    replicationFactor: partitions[0] === undefined ? 0 : replicationFactorOf(partitions[0]),
    configs: Object.fromEntries(overrides.map(({ name, value }) => [name, value])),
    partitions,
  };
}

function partitionReport(
  partition: PartitionDescription,
  client: Client,
  reassignment: Reassignment | undefined,
): PartitionReport {
  const hasElr = partition.eligibleLeaderReplicas !== undefined;
  return {
    partition: partition.partitionIndex,
    leader: client.brokers.has(partition.leaderId) ? partition.leaderId : null,
    replicas: partition.replicaNodes,
    isr: partition.isrNodes,
    addingReplicas: reassignment?.addingReplicas ?? null,
    removingReplicas: reassignment?.removingReplicas ?? null,
    elr: hasElr ? (partition.eligibleLeaderReplicas ?? []) : null,
    lastKnownElr: hasElr ? (partition.lastKnownElr ?? []) : null,
  };
}

/** Replicas that a reassignment is adding do not count yet. */
function replicationFactorOf({ replicas, addingReplicas }: PartitionReport): number {
  return replicas.filter((id) => !addingReplicas?.includes(id)).length;
}

function topicLine({ name, topicId, partitionCount, replicationFactor, configs }: TopicReport): string {
  const id = topicId === ZERO_UUID ? "" : `\tTopicId: ${topicId}`;
  const overrides = Object.entries(configs).map(([key, value]) => `${key}=${value}`);
  return `Topic: ${name}${id}\tPartitionCount: ${partitionCount}\tReplicationFactor: ${replicationFactor}\tConfigs: ${overrides}`;
}

function partitionLine(topic: string, report: PartitionReport): string {
  const { partition, leader, replicas, isr, addingReplicas, removingReplicas, elr, lastKnownElr } = report;
  const moving =
    addingReplicas === null ? "" : `\tAdding Replicas: ${addingReplicas}\tRemoving Replicas: ${removingReplicas}`;
  const eligible = `\tElr: ${elr ?? "N/A"}\tLastKnownElr: ${lastKnownElr ?? "N/A"}`;
  return `\tTopic: ${topic}\tPartition: ${partition}\tLeader: ${leader ?? "none"}\tReplicas: ${replicas}\tIsr: ${isr}${moving}${eligible}`;
}
