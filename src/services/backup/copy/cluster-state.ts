/** Reads what a backup keeps besides records: topic settings, group offsets, ACLs and quotas. */
import { KafkaError } from "../../../../protocol/errors.ts";
import { DescribeClientQuotas } from "../../../../protocol/generated/describe-client-quotas.ts";
import { describeAcls } from "../../../client/admin/acls.ts";
import { askAny } from "../../../client/admin/cluster.ts";
import { configSources, describeConfigs } from "../../../client/admin/configs.ts";
import { committedOffsets, listGroups, nullIfNoGroup } from "../../../client/admin/groups.ts";
import type { Client } from "../../../client/client.ts";
import { check, nullIfUnsupported } from "../../../client/errors.ts";
import type { GroupState, Manifest, Quota, TopicState } from "../archive/format.ts";
import { applicationsAmong } from "../streams-applications.ts";
import { SMALL_REQUESTS, type Transfer } from "../transfer.ts";
import { listFromAllCoordinators } from "./coordinators.ts";

const TOPICS_PER_REQUEST = 200;

/** These decide which records exist, so they are kept also where a topic inherits them from its broker. */
export const INHERITED = [
  "cleanup.policy",
  "retention.ms",
  "retention.bytes",
  "delete.retention.ms",
  "min.compaction.lag.ms",
  "max.compaction.lag.ms",
  "max.message.bytes",
  "message.timestamp.type",
  "compression.type",
];

type TopicSettings = Required<Pick<TopicState, "settings" | "defaults">>;

/**
 * By topic. A value that the broker calls a default need not be Kafka's: `retention.ms` has that source also where it
 * comes from `log.retention.hours`.
 */
export async function readTopicSettings(
  client: Client,
  topics: readonly string[],
): Promise<Map<string, TopicSettings>> {
  const all = new Map<string, TopicSettings>();
  for (let at = 0; at < topics.length; at += TOPICS_PER_REQUEST) {
    for (const [topic, entries] of await describeConfigs(client, "topic", topics.slice(at, at + TOPICS_PER_REQUEST))) {
      const [settings, defaults]: [Record<string, string>, Record<string, string>] = [{}, {}];
      for (const { name, value, configSource } of entries) {
        const source = configSources[configSource];
        if (value === null || (source !== "DYNAMIC_TOPIC_CONFIG" && !INHERITED.includes(name))) continue;
        (source === "DEFAULT_CONFIG" ? defaults : settings)[name] = value;
      }
      all.set(topic, { settings, defaults });
    }
  }
  return all;
}

/** By topic, without the defaults. */
export async function readSettings(
  client: Client,
  topics: readonly string[],
): Promise<Map<string, Record<string, string>>> {
  return new Map([...(await readTopicSettings(client, topics))].map(([topic, { settings }]) => [topic, settings]));
}

export async function readGroup(client: Client, groupId: string, topics: ReadonlySet<string>): Promise<GroupState> {
  const offsets = ((await committedOffsets(client, groupId).catch(nullIfNoGroup)) ?? [])
    .filter(({ topic }) => topics.has(topic))
    .map(({ topic, partition, offset, metadata }) => ({ topic, partition, offset, metadata }));
  return { groupId, offsets };
}

/** Those with offsets in the topics, and Streams applications, whose first commit may come before the cut. */
export async function readGroups(
  client: Client,
  topics: ReadonlySet<string>,
  transfer: Transfer,
): Promise<GroupState[]> {
  const all = await listFromAllCoordinators(client, "__consumer_offsets", () => listGroups(client));
  const ids = all.filter(({ protocolType }) => protocolType !== "share").map(({ groupId }) => groupId);
  const applications = applicationsAmong(ids, topics);
  const groups: GroupState[] = [];
  await transfer.each(ids, SMALL_REQUESTS, async (groupId) => {
    const group = await readGroup(client, groupId, topics);
    if (group.offsets.length > 0 || applications.has(groupId)) groups.push(group);
  });
  return groups.sort((a, b) => (a.groupId < b.groupId ? -1 : 1));
}

export async function readQuotas(client: Client): Promise<Quota[]> {
  const response = await askAny(client, DescribeClientQuotas, { components: [], strict: false }).catch(
    nullIfUnsupported,
  );
  if (response !== null) check(response);
  return response?.entries ?? [];
}

/** A principal that may read only topics and groups still gets a backup of those. */
export async function readAccess(client: Client, problems: string[]): Promise<Pick<Manifest, "acls" | "quotas">> {
  const noneIfDenied =
    (what: string, operation: string) =>
    (failure: unknown): [] => {
      const error = failure instanceof KafkaError ? failure.error : null;
      if (error === "CLUSTER_AUTHORIZATION_FAILED")
        problems.push(`The ${what} are missing: reading them needs ${operation} on the cluster.`);
      else if (error !== "SECURITY_DISABLED") throw failure;
      return [];
    };
  return {
    acls: await describeAcls(client, null).catch(noneIfDenied("ACLs", "Describe")),
    quotas: await readQuotas(client).catch(noneIfDenied("quotas", "DescribeConfigs")),
  };
}
