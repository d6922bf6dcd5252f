/** Reads what a backup keeps besides records: topic settings, group offsets, ACLs and quotas. */

import { messageOf } from "../../../../base/message-of.ts";
import { code } from "../../../../protocol/errors.ts";
import { configSources } from "../../../client/admin/configs.ts";
import { committedOffsets, nullIfNoGroup } from "../../../client/admin/groups.ts";
import type { Client } from "../../../client/client.ts";
import { RESTORED_FROM_SETTING } from "../../../common/config/restored-from.ts";
import { readAllAcls } from "../../cluster-state/acls.ts";
import { isDenied } from "../../cluster-state/entries.ts";
import { listGroupKeys, readOffsets } from "../../cluster-state/offsets.ts";
import { quotaKind } from "../../cluster-state/quotas.ts";
import { INHERITED, INHERITED_IF_TIERED, readTopicConfigs } from "../../cluster-state/topics.ts";
import type { GroupState, Manifest, TopicState } from "../archive/format.ts";
import { applicationsAmong } from "../streams-applications.ts";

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
  const isWanted = (name: string): boolean => INHERITED.includes(name) || INHERITED_IF_TIERED.includes(name);
  for (const [topic, entries] of await readTopicConfigs(client, topics, isWanted)) {
    const [settings, defaults]: [Record<string, string>, Record<string, string>] = [{}, {}];
    const isTiered = entries.some(({ name, value }) => name === "remote.storage.enable" && value === "true");
    const inherited = isTiered ? [...INHERITED, ...INHERITED_IF_TIERED] : INHERITED;
    for (const { name, value, configSource } of entries) {
      // It is about this topic's id, which a restore replaces.
      if (name === RESTORED_FROM_SETTING) continue;
      const source = configSources[configSource];
      if (value === null || (source !== "DYNAMIC_TOPIC_CONFIG" && !inherited.includes(name))) continue;
      (source === "DEFAULT_CONFIG" ? defaults : settings)[name] = value;
    }
    all.set(topic, { settings, defaults });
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

function groupStateOf(groupId: string, committed: GroupState["offsets"], topics: ReadonlySet<string>): GroupState {
  const offsets = committed
    .filter(({ topic }) => topics.has(topic))
    .map(({ topic, partition, offset, metadata }) => ({ topic, partition, offset, metadata }));
  return { groupId, offsets };
}

/** Those with offsets in the topics, and Streams applications, whose first commit may come before the cut. */
export async function readGroups(
  client: Client,
  topics: ReadonlySet<string>,
  problems: string[],
): Promise<Required<Pick<Manifest, "groups" | "shareGroups">>> {
  const keys = await listGroupKeys(client);
  const [shared, others] = [keys.filter(({ isShare }) => isShare), keys.filter(({ isShare }) => !isShare)];
  const applications = applicationsAmong(
    others.map(({ groupId }) => groupId),
    topics,
  );
  const reportMissing = (groupId: string, cause: unknown): void =>
    void problems.push(`The offsets of share group ${groupId} are missing: ${messageOf(cause)}`);
  const kept = (groups: readonly GroupState[]): GroupState[] =>
    groups
      .map(({ groupId, offsets }) => groupStateOf(groupId, offsets, topics))
      .filter(({ groupId, offsets }) => offsets.length > 0 || applications.has(groupId))
      .sort((a, b) => (a.groupId < b.groupId ? -1 : 1));
  return {
    shareGroups: kept(await readOffsets(client, shared, { onFailure: reportMissing, isForCopy: true })),
    groups: kept(await readOffsets(client, others)),
  };
}

/** Whether the principal may not describe the topic. The broker does not say whether it exists. */
export async function isTopicDenied(client: Client, topic: string): Promise<boolean> {
  const { topics } = await client.retry(() => client.metadata([topic]));
  return topics[0]?.errorCode === code("TOPIC_AUTHORIZATION_FAILED");
}

/** A principal that may read only topics and groups still gets a backup of those. */
export async function readAccess(client: Client, problems: string[]): Promise<Pick<Manifest, "acls" | "quotas">> {
  const noneIfDenied =
    (what: string, operation: string) =>
    (failure: unknown): [] => {
      if (!isDenied(failure)) throw failure;
      problems.push(`The ${what} are missing: reading them needs ${operation} on the cluster.`);
      return [];
    };
  return {
    acls: (await readAllAcls(client).catch(noneIfDenied("ACLs", "Describe"))) ?? [],
    quotas: await quotaKind.read(client).catch(noneIfDenied("quotas", "DescribeConfigs")),
  };
}
