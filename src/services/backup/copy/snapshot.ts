/** Reads everything that a backup is of, in the order that keeps it consistent: groups, and then end offsets. */

import { firstNames } from "../../../../base/text.ts";
import type { MetadataResponseTopic } from "../../../../protocol/generated/metadata.ts";
import { ownerOf } from "../../../broker/config/own-topics.ts";
import type { Client } from "../../../client/client.ts";
import { check } from "../../../client/errors.ts";
import { TopicMetadata } from "../../../client/topic-metadata.ts";
import type { Pattern } from "../../../common/regex/patterns.ts";
import { groupConfigKind } from "../../cluster-state/configs.ts";
import { awaitAcknowledgedCommits } from "../../cluster-state/coordinators.ts";
import { isDenied, isRejected } from "../../cluster-state/entries.ts";
import { readFeatureLevels } from "../../cluster-state/features.ts";
import { inventoryOf } from "../../cluster-state/inventory.ts";
import { KIND_NAMES, stateKinds } from "../../cluster-state/kinds.ts";
import { userKind } from "../../cluster-state/users.ts";
import { SCHEMAS_TOPIC } from "../../registry/records.ts";
import type { Manifest, TopicState } from "../archive/format.ts";
import { readDynamicSettings } from "../dynamic-settings.ts";
import { backUpMaskingRules } from "../masking-rules.ts";
import { applicationsAmong } from "../streams-applications.ts";
import { backUpPolicies } from "../topic-policies.ts";
import { restoredTimeMs, unfinishedAmong, wholeBackupText } from "../unfinished.ts";
import { readUsersWithKeys } from "../users.ts";
import { isTopicDenied, readAccess, readGroups, readSettings, readTopicSettings } from "./cluster-state.ts";
import { type Cut, readCut } from "./cut.ts";

/** How often the snapshot is read again because topics or partitions were created or deleted meanwhile. */
const ATTEMPTS = 5;
/** A few are enough to tell a cluster that has lost everything from one that has lost the selected topics. */
const OTHER_TOPIC_IDS_MAX = 16;

export interface TopicFilter {
  /** Null for all. */
  readonly topics: Pattern | null;
  readonly exclude?: Pattern | null;
  /** Leaves out those of Connect's topics that may have connectors' passwords. */
  readonly omitsPasswords?: boolean;
}

/** What a backup has only on request. */
export interface Extras {
  readonly users?: "names" | "credentials" | null;
  readonly hasDynamicSettings?: boolean;
}

type ClusterState = Pick<
  Manifest,
  | "acls"
  | "quotas"
  | "topicPolicies"
  | "users"
  | "dynamicSettings"
  | "beingRestored"
  | "groupConfigs"
  | "leftOut"
  | "features"
>;

interface TopicShape extends Pick<TopicState, "name" | "topicId" | "replicationFactor"> {
  readonly partitionCount: number;
}

interface ClusterTopics {
  readonly clusterId: string;
  /** The selected ones. */
  readonly topics: readonly TopicShape[];
  /** Of all topics. */
  readonly topicIds: ReadonlySet<string>;
  readonly otherTopicIds: string[];
  /** The names of those that `omitsPasswords` has left out. */
  readonly withPasswords: readonly string[];
}

export interface Snapshot extends ClusterTopics, Pick<Manifest, "groups" | "shareGroups"> {
  readonly state: ClusterState;
  readonly topics: readonly (TopicShape & Pick<TopicState, "settings" | "defaults">)[];
  readonly metadata: TopicMetadata;
  readonly cut: Cut;
}

/** Names that begin with two underscores are the cluster's own. Records cannot be read without their schemas. */
function isSelected({ name, isInternal }: MetadataResponseTopic, { topics, exclude }: TopicFilter): boolean {
  if (name === null || isInternal || name.startsWith("__") || exclude?.matches(name)) return false;
  return name === SCHEMAS_TOPIC || (topics?.matches(name) ?? true);
}

/** Connect's offsets have no passwords, and without them a source that is created again would start over. */
async function passwordTopics(client: Client, topics: readonly MetadataResponseTopic[]): Promise<string[]> {
  const names = topics.map(({ name }) => name as string).filter((name) => !/[-._]offsets?$/.test(name));
  const settings = await readSettings(client, names);
  return names.filter((name) => ownerOf(name, new Map(Object.entries(settings.get(name) ?? {}))) === "connect");
}

export function readTopics(client: Client, filter: TopicFilter): Promise<ClusterTopics> {
  return client.retry(async () => {
    const response = await client.metadata(null);
    const all = response.topics.toSorted((a, b) => ((a.name ?? "") < (b.name ?? "") ? -1 : 1));
    const matching = all.filter((topic) => isSelected(topic, filter));
    matching.forEach(check);
    const withPasswords = filter.omitsPasswords ? await passwordTopics(client, matching) : [];
    const selected = matching.filter(({ name }) => !withPasswords.includes(name as string));
    return {
      withPasswords,
      clusterId: response.clusterId ?? "",
      topics: selected.map(({ name, topicId, partitions }) => ({
        name: name as string,
        topicId,
        // A partition that is being reassigned has more replicas.
        replicationFactor: partitions.reduce((least, each) => Math.min(least, each.replicaNodes.length), 0x7fff),
        partitionCount: partitions.length,
      })),
      topicIds: new Set(all.map(({ topicId }) => topicId)),
      otherTopicIds: all
        .filter((topic) => !isSelected(topic, filter) || withPasswords.includes(topic.name as string))
        .slice(0, OTHER_TOPIC_IDS_MAX)
        .map(({ topicId }) => topicId),
    };
  });
}

/** The names of the topics that `after` has, and that `before` lacks or has with other partitions. */
function changedTopics(before: ClusterTopics, after: ClusterTopics): string[] {
  const keyOf = ({ name, topicId, partitionCount }: TopicShape): string => `${name} ${topicId} ${partitionCount}`;
  const known = new Set(before.topics.map(keyOf));
  return after.topics.filter((topic) => !known.has(keyOf(topic))).map(({ name }) => name);
}

async function readExtras(client: Client, { users, hasDynamicSettings }: Extras, problems: string[]) {
  // Earlier releases needed no DescribeConfigs on groups, so its lack is only named.
  const groupConfigs = await groupConfigKind
    .read(client)
    .catch((failure) => (isDenied(failure) || isRejected(failure) ? null : Promise.reject(failure)));
  const isAsked = { always: true, never: false, users: Boolean(users), "broker-settings": hasDynamicSettings };
  const others = KIND_NAMES.filter(
    (kind) => !isAsked[stateKinds[kind].backup] || (kind === "groupConfig" && !groupConfigs),
  );
  return {
    features: await readFeatureLevels(client),
    groupConfigs: groupConfigs ?? [],
    leftOut: await inventoryOf(client, others, "counts"),
    ...(users && { users: await (users === "credentials" ? readUsersWithKeys(client) : userKind.read(client)) }),
    ...(hasDynamicSettings && { dynamicSettings: await readDynamicSettings(client, problems) }),
  };
}

/** A principal that may describe this topic has rights on topics of any name. */
const ANY_TOPIC = "any-topic-7f3c9d1e";

/**
 * The list of all topics leaves out those that the principal may not describe, without an error. A principal that is
 * limited to some topics gets no report: its backup is meant to be partial, and the cluster may have no schemas.
 */
async function reportHiddenSchemas(client: Client, { topics }: ClusterTopics, filter: TopicFilter, problems: string[]) {
  if (filter.exclude?.matches(SCHEMAS_TOPIC) || topics.some(({ name }) => name === SCHEMAS_TOPIC)) return;
  if ((await isTopicDenied(client, ANY_TOPIC)) || !(await isTopicDenied(client, SCHEMAS_TOPIC))) return;
  problems.push(
    `The schemas are missing: reading them needs Read on ${SCHEMAS_TOPIC}. An application's preset without --prefix ` +
      "hides that topic and Connect's, even from the preset backup, so give the backup a user of its own. " +
      `If you need no schemas, add --exclude ${SCHEMAS_TOPIC}.`,
  );
}

async function readOnce(
  client: Client,
  found: ClusterTopics,
  options: TopicFilter & Extras,
  problems: string[],
): Promise<Snapshot> {
  await reportHiddenSchemas(client, found, options, problems);
  const settings = await readTopicSettings(
    client,
    found.topics.map(({ name }) => name),
  );
  const selected = found.topics.map((topic) => ({ ...topic, settings: {}, ...settings.get(topic.name) }));
  // A copy of half a topic would become the last backup that has it, and hide the whole one from the next restore.
  const beingRestored = unfinishedAmong(selected);
  const topics = selected.filter((topic) => restoredTimeMs(topic.settings) === null);
  if (beingRestored.length > 0) problems.push(`This backup lacks topics, because ${wholeBackupText(beingRestored)}.`);
  const names = topics.map(({ name }) => name);
  const { leftOut, ...asked } = await readExtras(client, options, problems);
  if (found.withPasswords.length > 0)
    leftOut.push(`the connectors in ${firstNames(found.withPasswords)}, which need --connector-passwords`);
  const state = {
    ...(await readAccess(client, problems)),
    ...(await backUpPolicies(client, problems)),
    ...(await backUpMaskingRules(client, problems)),
    ...asked,
    leftOut,
    ...(beingRestored.length > 0 && { beingRestored }),
  };
  await awaitAcknowledgedCommits(client);
  // Before the end offsets, so that no group is ahead of the records, or of the output that it committed with them.
  const { groups: earlier, shareGroups } = await readGroups(client, new Set(names), problems);
  const metadata = new TopicMetadata(client, false);
  await client.retry(() => metadata.refresh(names));
  const partitions = topics.flatMap(({ name, partitionCount }) =>
    Array.from({ length: partitionCount }, (_, partition) => ({ topic: name, partition })),
  );
  const groupIds = earlier.map(({ groupId }) => groupId);
  const cut = await readCut(client, partitions, applicationsAmong(groupIds, names));
  const groups = cut.groups ?? earlier.map((group) => cut.applications.get(group.groupId) ?? group);
  return { ...found, state, topics, groups, shareGroups, metadata, cut };
}

/** A transaction below the cut may have written to a partition that is newer than the list of topics. */
export async function readSnapshot(
  client: Client,
  filter: TopicFilter & Extras,
  problems: string[],
): Promise<Snapshot> {
  let before = await readTopics(client, filter);
  for (let attempt = 1; ; attempt++) {
    const [result] = await Promise.allSettled([readOnce(client, before, filter, problems)]);
    const after = await readTopics(client, filter);
    const created = changedTopics(before, after);
    if (result.status === "rejected") {
      const hasLostTopic = changedTopics(after, before).length > 0;
      if (!hasLostTopic || attempt === ATTEMPTS) throw result.reason;
    } else if (created.length === 0) return result.value;
    else if (attempt === ATTEMPTS) {
      problems.push(
        `Topics or partitions were created during each of ${ATTEMPTS} attempts to read the end offsets, last ${firstNames(created)}. This backup lacks what transactions have written to those.`,
      );
      return result.value;
    }
    before = after;
  }
}
