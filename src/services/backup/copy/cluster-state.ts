/** Reads what a backup keeps besides records: topic settings, group offsets, ACLs and quotas. */

import { KafkaError } from "../../../../protocol/errors.ts";
import { describeAcls } from "../../../client/admin/acls.ts";
import { configSources, describeConfigs } from "../../../client/admin/configs.ts";
import { committedOffsets, listGroups, nullIfNoGroup } from "../../../client/admin/groups.ts";
import { committedOffsetsOf } from "../../../client/admin/many-groups.ts";
import { readQuotas } from "../../../client/admin/quotas.ts";
import type { Client } from "../../../client/client.ts";
import type { CommittedOffset } from "../../../client/requests/group-offsets.ts";
import type { GroupState, Manifest, TopicState } from "../archive/format.ts";
import { applicationsAmong } from "../streams-applications.ts";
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

/** The same for a tiered topic, because they decide how much disk it needs. */
const INHERITED_IF_TIERED = ["local.retention.ms", "local.retention.bytes", "segment.bytes"];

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
      const isTiered = entries.some(({ name, value }) => name === "remote.storage.enable" && value === "true");
      const inherited = isTiered ? [...INHERITED, ...INHERITED_IF_TIERED] : INHERITED;
      for (const { name, value, configSource } of entries) {
        const source = configSources[configSource];
        if (value === null || (source !== "DYNAMIC_TOPIC_CONFIG" && !inherited.includes(name))) continue;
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
  return groupStateOf(groupId, (await committedOffsets(client, groupId).catch(nullIfNoGroup)) ?? [], topics);
}

function groupStateOf(groupId: string, committed: readonly CommittedOffset[], topics: ReadonlySet<string>): GroupState {
  const offsets = committed
    .filter(({ topic }) => topics.has(topic))
    .map(({ topic, partition, offset, metadata }) => ({ topic, partition, offset, metadata }));
  return { groupId, offsets };
}

/** Those with offsets in the topics, and Streams applications, whose first commit may come before the cut. */
export async function readGroups(client: Client, topics: ReadonlySet<string>): Promise<GroupState[]> {
  const all = await listFromAllCoordinators(client, "__consumer_offsets", () => listGroups(client));
  const ids = all.filter(({ protocolType }) => protocolType !== "share").map(({ groupId }) => groupId);
  const applications = applicationsAmong(ids, topics);
  const groups = [...(await committedOffsetsOf(client, ids))]
    .map(([groupId, offsets]) => groupStateOf(groupId, offsets, topics))
    .filter(({ groupId, offsets }) => offsets.length > 0 || applications.has(groupId));
  return groups.sort((a, b) => (a.groupId < b.groupId ? -1 : 1));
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
