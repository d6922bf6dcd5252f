/** Checks and stores what `create`, `alter` and a switch say about a mirror. */

import { messageOf } from "../../../../base/message-of.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import type { MetadataResponse } from "../../../../protocol/generated/metadata.ts";
import { firstNames, type MirrorContext, policyViolation } from "../context.ts";
import { mirrorOf } from "../controller.ts";
import { connect, storeSource } from "../source.ts";
import { LATER_SETTINGS, type MirrorRow, row } from "../state.ts";
import type { MirrorChanges, MirrorSettings, SourceConfig } from "../types.ts";
import { invalid } from "../validate.ts";
import type { Mirror } from "./mirror.ts";
import { awaitVerdicts } from "./pauses.ts";
import { moveProducerIds } from "./producer-ids.ts";
import { followTopics, matching } from "./topics.ts";
import { sourceUsers } from "./users.ts";

const MIRRORS_MAX = 100;

async function probe(context: MirrorContext, source: SourceConfig, needsUsers: boolean): Promise<MetadataResponse> {
  const client = await Promise.try(() => {
    context.config.providers.checkDeclared(Object.entries(source.properties));
    return connect(context, source);
  }).catch((cause) => {
    throw invalid(`The source's properties are invalid: ${messageOf(cause)}`);
  });
  try {
    const metadata = await client.retry(() => client.metadata(null));
    if (needsUsers) await sourceUsers(client);
    return metadata;
  } catch (cause) {
    throw policyViolation(`Broker ${context.nodeId} cannot use the source: ${messageOf(cause)}`);
  } finally {
    client.close();
  }
}

function settingsOf(
  context: MirrorContext,
  changes: MirrorChanges,
  before: MirrorSettings | undefined,
): MirrorSettings {
  const { config, image } = context;
  const brokerCount = image().brokers.size;
  const byDefault = Math.max(config.get("default.replication.factor"), Math.min(3, brokerCount));
  const replicationFactor = changes.replicationFactor ?? before?.replicationFactor ?? byDefault;
  if (replicationFactor > brokerCount)
    throw invalid(`A replication factor of ${replicationFactor} needs more than ${brokerCount} brokers.`);
  return {
    topics: (changes.topics ?? before?.topics) as string,
    groups: changes.groups ?? before?.groups ?? ".*",
    acls: changes.acls ?? before?.acls ?? false,
    users: changes.users ?? before?.users ?? LATER_SETTINGS.users,
    quotas: changes.quotas ?? before?.quotas ?? LATER_SETTINGS.quotas,
    onGap: changes.onGap ?? before?.onGap ?? LATER_SETTINGS.onGap,
    throttle: changes.throttle ?? before?.throttle ?? 0,
    replicationFactor,
  };
}

/** Returns the row for these changes, once the source has responded. It stores nothing. */
export async function checkedRow(
  mirror: Mirror,
  changes: MirrorChanges,
  before: MirrorRow | undefined,
): Promise<MirrorRow> {
  const { context, name } = mirror;
  const { source, failback = false } = changes;
  const isNew = before === undefined;
  if (isNew && context.state.mirrorNames().filter((each) => each !== name).length >= MIRRORS_MAX)
    throw policyViolation(`A cluster can have ${MIRRORS_MAX} mirrors.`);
  const settings = settingsOf(context, changes, before?.settings);
  if (settings.acls && !context.hasAuthorizer)
    throw policyViolation("ACLs cannot be copied: this cluster has no authorizer.");
  let defined = { ...before, settings, state: before?.state ?? "running" } as MirrorRow;
  if (source !== undefined) {
    const { clusterId, topics } = await probe(context, source, settings.users);
    if (!clusterId) throw policyViolation("The source reports no cluster id.");
    if (clusterId === context.clusterId)
      throw policyViolation(`The source is this cluster, or has its cluster id ${clusterId}.`);
    if (before !== undefined && clusterId !== before.sourceClusterId) {
      throw policyViolation(
        `These properties lead to cluster ${clusterId}, but the mirror's source is ${before.sourceClusterId}.`,
      );
    }
    const isTaken = (topic: string): boolean =>
      context.image().topicsByName.has(topic) && mirrorOf(context.image(), topic) !== name;
    const taken = matching(topics, settings.topics)
      .map((topic) => topic.name)
      .filter(isTaken);
    if (isNew && !failback && taken.length > 0) {
      const fix = "Delete them or leave them out; or add --failback, which makes them read-only and continues them";
      throw policyViolation(`These topics exist in this cluster: ${firstNames(taken)}. ${fix}.`);
    }
    defined = {
      ...defined,
      sourceClusterId: clusterId,
      bootstrapServers: source.properties["bootstrap.servers"] as string,
    };
  } else if (changes.users) await mirror.withSource(sourceUsers);
  return defined;
}

export async function store(
  { context, name }: Mirror,
  defined: MirrorRow,
  source: SourceConfig | undefined,
): Promise<void> {
  if (source !== undefined) {
    await moveProducerIds(context);
    await storeSource(context, name, source);
  }
  await context.state.write([row("mirror", name, "", defined)]);
}

export async function define(mirror: Mirror, changes: MirrorChanges, isNew: boolean): Promise<void> {
  const { context, name } = mirror;
  const { failback = false, startAt } = changes;
  const existing = context.state.get("mirror", name);
  // A switch leaves a promoted mirror at the primary, whose name a later failback uses again.
  const replaces = isNew && failback && existing?.state === "promoted";
  if (isNew && existing !== undefined && !replaces)
    throw new KafkaError("DUPLICATE_RESOURCE", `A mirror named ${name} exists already.`);
  const defined = await checkedRow(mirror, changes, isNew ? undefined : mirror.row);
  if (replaces) await context.state.remove(name);
  await store(mirror, defined, changes.source);
  for (const step of ["users", "quotas"] as const) if (!defined.settings[step]) mirror.warnings.delete(step);
  const addsTopics =
    isNew || failback || startAt !== undefined || (defined.state === "running" && changes.topics !== undefined);
  if (!addsTopics) return;
  await mirror.withSource((client) => followTopics(mirror, client, { failback, startAt }));
  if (failback && defined.state === "running") await awaitVerdicts(mirror, mirror.topics());
}
