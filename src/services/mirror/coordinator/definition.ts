/** Checks and stores what `create`, `alter` and a switch say about a mirror. */

import { messageOf } from "../../../../base/message-of.ts";
import { firstNames } from "../../../../base/text.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import type { Client } from "../../../client/client.ts";
import { isMirrored } from "../../cluster-state/kinds.ts";
import { type MirrorContext, policyViolation } from "../context.ts";
import { mirrorOf } from "../controller.ts";
import { connect, storeSource } from "../source.ts";
import { LATER_SETTINGS, type MirrorRow, row } from "../state.ts";
import type { MirrorChanges, MirrorSettings, Promotion, SourceConfig, StateDifference } from "../types.ts";
import { invalid } from "../validate.ts";
import { checkMasks, compareSites } from "./comparison.ts";
import { type EarlierStep, Failback, NO_HANDOVER } from "./failback.ts";
import { followKind } from "./follow-state.ts";
import { followedKinds, sourceUsers } from "./followed-kinds.ts";
import { askHandover } from "./handover.ts";
import type { Mirror } from "./mirror.ts";
import { awaitVerdicts } from "./pauses.ts";
import { moveProducerIds } from "./producer-ids.ts";
import { followTopics, matching } from "./topics.ts";

const MIRRORS_MAX = 100;
const UNKNOWN_MASKS =
  "If the source has masking rules, the copies may show more than the originals. Reading the rules needs DescribeConfigs on its cluster.";

async function probe<Result>(
  context: MirrorContext,
  source: SourceConfig,
  work: (client: Client) => Promise<Result>,
): Promise<Result> {
  const client = await Promise.try(() => {
    context.config.providers.checkDeclared(Object.entries(source.properties));
    return connect(context, source);
  }).catch((cause) => {
    throw invalid(`The source's properties are invalid: ${messageOf(cause)}`);
  });
  try {
    return await work(client);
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
  const deleteDelayMs = changes.deleteDelayMs ?? before?.deleteDelayMs ?? 0;
  return {
    ...(deleteDelayMs > 0 && { deleteDelayMs }),
    ...((changes.otherRegistry ?? before?.otherRegistry) && { otherRegistry: true }),
    topics: (changes.topics ?? before?.topics) as string,
    groups: changes.groups ?? before?.groups ?? ".*",
    acls: changes.acls ?? before?.acls ?? false,
    users: changes.users ?? before?.users ?? LATER_SETTINGS.users,
    quotas: changes.quotas ?? before?.quotas ?? LATER_SETTINGS.quotas,
    policies: changes.policies ?? before?.policies ?? LATER_SETTINGS.policies,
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
    const { clusterId, topics } = await probe(context, source, async (client) => {
      const metadata = await client.retry(() => client.metadata(null));
      if (settings.users) await sourceUsers(client);
      return metadata;
    });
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

/** A switch leaves a promoted mirror at the primary, whose name a later failback uses again. */
function checkNameIsFree({ context, name }: Mirror, isFailback: boolean): void {
  const existing = context.state.get("mirror", name);
  if (existing !== undefined && !(isFailback && (existing.state === "promoted" || existing.demotedMs !== undefined)))
    throw new KafkaError("DUPLICATE_RESOURCE", `A mirror named ${name} exists already.`);
}

interface FailbackPlan {
  readonly defined: MirrorRow;
  readonly failback: Failback | null;
  readonly differences: readonly StateDifference[];
  readonly warnings: readonly string[];
}

/** It stores nothing. An option that the command does not give is as in the mirror that was failed over. */
export async function planFailback(mirror: Mirror, changes: MirrorChanges): Promise<FailbackPlan> {
  const { context, name } = mirror;
  const source = changes.source as SourceConfig;
  checkNameIsFree(mirror, true);
  const response = await probe(context, source, (client) =>
    askHandover(context, client, name, changes.topics as string),
  );
  const handover = response === "unknown" ? null : response;
  const given = Object.fromEntries(Object.entries(changes).filter(([, value]) => value !== undefined));
  const carried = { ...handover?.settings, replicationFactor: undefined, ...given, failback: true };
  const defined = await checkedRow(mirror, carried, undefined);
  const failback = handover && new Failback(context, defined.settings, handover);
  const differences = await probe(context, source, (client) =>
    compareSites(mirror, client, defined.settings, failback),
  );
  return { defined, failback, differences, warnings: handover === null ? [NO_HANDOVER] : [] };
}

/** For `alter --failback`: the source also decides about the topics and kinds that it adds. It stores nothing. */
async function planFurtherFailback(mirror: Mirror, changes: MirrorChanges): Promise<FailbackPlan> {
  const { context, name } = mirror;
  const defined = await checkedRow(mirror, changes, mirror.row);
  const topics = new Set(context.state.all("topic", name).keys());
  // The mirror that an interrupted switch has stored has claimed nothing yet.
  const earlier = mirror.row.demotedMs === undefined ? { settings: mirror.row.settings, topics } : undefined;
  const plan = async (client: Client): Promise<FailbackPlan> => {
    const failback = await failbackOf(mirror, client, defined.settings, earlier);
    const differences = await compareSites(mirror, client, defined.settings, failback ?? undefined);
    return { defined, failback, differences, warnings: failback === null ? [NO_HANDOVER] : [] };
  };
  return changes.source === undefined ? mirror.withSource(plan) : probe(context, changes.source, plan);
}

export async function failbackOf(
  mirror: Mirror,
  source: Client,
  settings: MirrorSettings = mirror.row.settings,
  earlier?: EarlierStep,
): Promise<Failback | null> {
  const { context, name } = mirror;
  const handover = await askHandover(context, source, name, settings.topics);
  return handover === null || handover === "unknown" ? null : new Failback(context, settings, handover, earlier);
}

/** Resolves with what the command reports besides the mirror's description. */
export async function define(
  mirror: Mirror,
  changes: MirrorChanges,
  isNew: boolean,
): Promise<Pick<Promotion, "warnings" | "differences">> {
  const { context, name } = mirror;
  const { failback = false, startAt } = changes;
  if (isNew) checkNameIsFree(mirror, failback);
  const plan = failback ? await (isNew ? planFailback : planFurtherFailback)(mirror, changes) : null;
  const defined = plan?.defined ?? (await checkedRow(mirror, changes, isNew ? undefined : mirror.row));
  if (isNew) await context.state.clear(name);
  // Before the mirror's row, so that no round ever takes a revoked entry for this cluster's own.
  const warnings = [...(plan?.warnings ?? []), ...((await plan?.failback?.claim(mirror)) ?? [])];
  await store(mirror, defined, changes.source);
  const kinds = Object.values(followedKinds);
  for (const kind of kinds) if (!isMirrored(kind.name, defined.settings)) mirror.warnings.delete(kind.name);
  const isRunning = defined.state === "running";
  const addsTopics =
    isNew ||
    failback ||
    startAt !== undefined ||
    (isRunning && (changes.topics ?? changes.otherRegistry) !== undefined);
  if (!addsTopics) return { warnings };
  await mirror.withSource(async (client) => {
    await followTopics(mirror, client, { failback, startAt, isByCommand: true });
    // The command returns with revoked rights gone, or with the error. The rounds try again.
    for (const kind of isRunning ? kinds : [])
      await followKind(mirror, client, kind).catch((cause) => mirror.errors.set(kind.name, messageOf(cause)));
    await plan?.failback?.removeDeletedTopics(mirror);
    if (!(await checkMasks(mirror, client))) warnings.push(UNKNOWN_MASKS);
  });
  if (failback && isRunning) await awaitVerdicts(mirror, mirror.topics());
  return { warnings, ...(plan && { differences: plan.differences }) };
}
