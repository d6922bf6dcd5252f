/**
 * One run of a restore. Its topics stay read-only until all of them have all their records and the groups have their
 * offsets. Every step may be repeated, so the same command continues a run that was interrupted.
 */

import { alterConfigs } from "../../../client/admin/configs.ts";
import type { SocketClient } from "../../../client/client.ts";
import type { GroupEntry } from "../../cluster-state/offsets.ts";
import { sharedTopicDefaults } from "../../topic-policies/facts.ts";
import type { Archive } from "../archive/archive.ts";
import { type DynamicSettings, type Manifest, timeText } from "../archive/format.ts";
import { lossText } from "../archive/losses.ts";
import { restoreDynamicSettings, unchangedDefaults } from "../dynamic-settings.ts";
import { BackupError } from "../errors.ts";
import { restoredMaskWarnings, restoreMaskingRules } from "../masking-rules.ts";
import { applicationsToReset } from "../streams-applications.ts";
import { reportIfForbidden, restorePolicies, violationsAmong } from "../topic-policies.ts";
import { DOWNLOADS, SMALL_REQUESTS, type Transfer } from "../transfer.ts";
import { wholeBackupText } from "../unfinished.ts";
import { restoreUsers } from "../users.ts";
import { groupsIn, restoreAccess, restoredGroups, restoreGroups, withoutCommitted } from "./cluster-state.ts";
import { type ExtrasPlan, planExtras } from "./extras.ts";
import { inexactGroupsNotice } from "./inexact-groups.ts";
import { leftBehind } from "./left-behind.ts";
import { recordOrigin } from "./origin.ts";
import { type RestoreContext, restorePartition, segmentsToRestore } from "./partition-restore.ts";
import { type PartitionPlan, planRestore, type RestorePoint, type TopicPlan } from "./plan.ts";
import { redeliveryNotice } from "./queues.ts";
import { planSchemas, restoreSchemas } from "./schemas.ts";
import { type Stage, select, type Wanted } from "./selection.ts";
import { chooseSettings, deletingRetention, type SettingsChoice, UNLIMITED } from "./settings.ts";
import { Target } from "./target.ts";

/** Partitions that are restored together, each with two segments in memory. */
const LANES = 3;
/** Retention must not delete old records while they arrive. */
const WHILE_RESTORING = { "retention.ms": UNLIMITED, "retention.bytes": UNLIMITED } as const;

export interface RestoreOptions extends Wanted {
  readonly client: SocketClient;
  readonly archive: Archive;
  readonly transfer: Transfer;
  /** They replace the backup's in every topic. */
  readonly settings: Readonly<Record<string, string>>;
  /** The keys of damaged segments to do without. */
  readonly skipped?: readonly string[];
  /** The readers use another registry than the cluster's, so schemas are neither compared nor added to it. */
  readonly hasOtherRegistry?: boolean;
  readonly isDryRun: boolean;
  /** Receives what the restore is about to do, before it changes anything. */
  readonly onPlan?: (plan: RestoreReport) => Promise<void>;
}

export interface RestoredTopic {
  readonly topic: string;
  readonly restoredAs: string;
  readonly sizeBytes: number;
  /** The retention settings that are left at -1, with the value that each had; null if the backup lacks it. */
  readonly retentionOff: Readonly<Record<string, string | null>>;
  readonly partitions: readonly Pick<PartitionPlan, "partition" | "startOffset" | "endOffset">[];
}

export interface RestoreReport {
  readonly time: string;
  /** Of the group offsets; null if no backup is that old. */
  readonly groupsTime: string | null;
  readonly topics: readonly RestoredTopic[];
  readonly groups: readonly string[];
  /** They had members, so their offsets were not set. */
  readonly skippedGroups: readonly string[];
  /** Of these two, those that the cluster did not have yet. */
  readonly users: readonly string[];
  readonly dynamicSettings: readonly DynamicSettings[];
  /** The state that the options, or the cluster's own entries, leave out. It is no problem. */
  readonly leftBehind: readonly string[];
  /** What was not restored. */
  readonly problems: readonly string[];
}

interface TopicWork extends TopicPlan {
  readonly target: string;
  readonly stage: Stage;
  readonly choice: SettingsChoice;
  readonly retentionOff: Record<string, string | null>;
}

const sizeOf = ({ partitions }: TopicPlan): number =>
  partitions.flatMap(segmentsToRestore).reduce((sum, each) => sum + each.sizeBytes, 0);

/** The backed-up cluster may have given out further ids, to producers that still run. */
const SKIPPED_PRODUCER_IDS = 1_000_000;

const highest = (partitions: readonly PartitionPlan[], field: "highestEpoch" | "highestProducerId"): number =>
  partitions.reduce((most, each) => Math.max(most, each[field]), -1);

const partitionsOf = (topics: readonly TopicWork[]): (readonly [TopicWork, PartitionPlan])[] =>
  topics.flatMap((topic) => topic.partitions.map((plan) => [topic, plan] as const));

/** Says what a time outside the backups means. @throws BackupError if it is before all records */
function checkTime(
  point: RestorePoint,
  topics: readonly TopicPlan[],
  options: RestoreOptions,
  problems: string[],
): void {
  const { notice } = options.transfer.events;
  const time = timeText(point.timeMs);
  if (point.timeMs < (options.untilMs ?? 0)) notice(`The last backup is of ${time}, before --until.`);
  if (point.before !== null) return;
  const first = point.after as Manifest;
  const firstTime = timeText(first.timeMs);
  const partitions = topics.flatMap((topic) => topic.partitions);
  if (partitions.every(({ startOffset, endOffset }) => endOffset === startOffset)) {
    throw new BackupError(`--until ${time} is before the first backup, of ${firstTime}, and before all its records.`);
  }
  if (partitions.some(({ startOffset }) => startOffset > 0)) {
    notice(`${time} is before the first backup, of ${firstTime}. Records that were deleted in between are missing.`);
  }
  if (groupsIn(first).length > 0) problems.push(`No group offsets are restored: the first backup is of ${firstTime}.`);
}

/** A restore of the last backup says which topics only earlier ones have. */
function noteLosses({ before }: RestorePoint, { topics, untilMs, transfer }: RestoreOptions): void {
  if (untilMs !== undefined) return;
  // A name is that of a topic, or of a partition.
  const isMatch = (name: string): boolean =>
    topics === null || topics.matches(name) || topics.matches(name.replace(/-\d+$/, ""));
  for (const loss of (before?.losses ?? []).filter(({ names }) => names.some(isMatch))) {
    transfer.events.notice(
      `This backup lacks the earlier records of ${lossText(loss)}. The last one that has them is of ${timeText(loss.lastGoodMs)}.`,
    );
  }
}

/** Fits a topic's settings and replication factor to this cluster, and says what that changes. */
function adapted(
  topic: TopicPlan,
  { client, transfer, settings: overrides }: RestoreOptions,
  clusterDefaults: Readonly<Record<string, string>> | null,
  hasTiering: boolean,
): Omit<TopicWork, "target" | "stage"> {
  const { name } = topic;
  const { notice } = transfer.events;
  const choice = chooseSettings(topic, overrides, clusterDefaults, hasTiering);
  if (choice.skipped.length > 0) notice(`These settings of ${name} are not restored: ${choice.skipped.join(", ")}.`);
  const replicationFactor = Math.max(1, Math.min(topic.replicationFactor, client.brokers.size));
  if (replicationFactor < topic.replicationFactor) {
    notice(
      `Topic ${name} had ${topic.replicationFactor} replicas, and gets ${replicationFactor}: there are no more brokers.`,
    );
  }
  return { ...topic, choice, replicationFactor, retentionOff: {} };
}

/** Fills `retentionOff`. A value from --config is what the operator has asked for, so it only gets a warning. */
async function checkRetention(
  { reader, transfer }: RestoreContext,
  topics: readonly TopicWork[],
  { client, settings: overrides }: RestoreOptions,
): Promise<void> {
  const { notice } = transfer.events;
  await transfer.each(topics, DOWNLOADS, async (topic) => {
    const { target, choice, retentionOff } = topic;
    for (const [name, value] of await deletingRetention(reader, topic, choice.effective, client.ports.clock.nowMs())) {
      if (Object.hasOwn(overrides, name)) {
        notice(`Retention will delete the records of ${topic.name} that exceed --config ${name}=${value}.`);
        continue;
      }
      retentionOff[name] = value;
      const why =
        value === null ? `the backup does not have its ${name}` : `${name}=${value} would delete restored records`;
      notice(
        `Retention of ${target} is off (${name}=${UNLIMITED}), because ${why}. To turn it on: odradek configs --alter --topic ${target} --add-config ${name}=${value ?? "MILLISECONDS"}`,
      );
    }
  });
}

/** @throws BackupError, StoreError, KafkaError, ClientError */
export async function restore(options: RestoreOptions): Promise<RestoreReport> {
  const { client, archive, transfer } = options;
  const { notice } = transfer.events;
  const selection = await select(client, archive, options);
  const { point, owner, topics: selected, hasOtherTopics, lacking } = selection;
  const backup = (point.before ?? point.after) as Manifest;
  const target = new Target(client);
  const { hasTiering } = await target.probe();
  const whole = await planRestore(archive, transfer, point, new Set(selected.keys()), options.skipped);
  const schemas = await planSchemas(options, selection, whole);
  const plan = { ...whole, topics: whole.topics.filter(({ name }) => !schemas.refusedTopics.has(name)) };
  const { problems, reader } = plan;
  if (lacking.length > 0) problems.push(`This backup lacks topics, because ${wholeBackupText(lacking)}.`);
  checkTime(point, plan.topics, options, problems);
  problems.push(...applicationsToReset(point.before?.groups ?? [], plan.topics, point.after === null));
  const inexact = inexactGroupsNotice(point, plan.topics);
  if (inexact !== null) notice(inexact);
  noteLosses(point, options);
  const extras = await planExtras(client, backup, options, { hasOtherTopics, problems, notice });
  const clusterDefaults = unchangedDefaults(await sharedTopicDefaults(client), extras.dynamicSettings);
  const topics = plan.topics.map(
    (each) => ({ ...adapted(each, options, clusterDefaults, hasTiering), ...selected.get(each.name) }) as TopicWork,
  );
  const unreleased = topics.filter(({ stage }) => stage !== "released");
  const context = { reader, target, transfer, owner };
  if (options.isDryRun) await checkRetention(context, unreleased, options);
  const copies = topics.map((topic) => [topic.name, topic.target] as const);
  for (const each of await restoredMaskWarnings(client, backup, copies, options.topics === null)) notice(each);
  const ends = new Map(
    partitionsOf(topics).map(([topic, each]) => [`${topic.target}-${each.partition}`, each.endOffset]),
  );
  const redelivery = redeliveryNotice(groupsOf(point, topics), (partition) => ends.get(partition) ?? 0);
  if (redelivery !== null) notice(redelivery);
  const planned = {
    ...reportOf(point, topics, extras, problems),
    leftBehind: await leftBehind(client, point, options),
  };
  await options.onPlan?.(planned);
  if (options.isDryRun) return planned;

  await restoreSchemas(target, schemas, transfer, problems);
  // Before the topics, which may need a default such as message.max.bytes.
  const dynamicSettings = await restoreDynamicSettings(client, extras.dynamicSettings, problems);
  // Before the records, which can be read as they arrive.
  if (options.topics === null) await restoreMaskingRules(client, backup, problems);
  await copy(
    context,
    unreleased.filter(({ stage }) => stage !== "stopped"),
  );
  await seal(context, unreleased);
  const released = new Set(topics.flatMap(({ stage, target: name }) => (stage === "released" ? name : [])));
  const groups = await withoutCommitted(client, groupsOf(point, topics), released);
  const skippedGroups = await restoreGroups(client, transfer, groups, problems);
  if (options.topics === null) await restoreAccess(client, backup, problems);
  // After the ACLs, so that no user can ever do more than in the backup.
  await restoreUsers(client, extras.users);
  // This late, because records expire while a long restore runs.
  await checkRetention(context, unreleased, options);
  await setRetention(context, unreleased, problems);
  const unrenamed = unreleased.filter((topic) => topic.target === topic.name);
  await transfer.each(unrenamed, SMALL_REQUESTS, (topic) => recordOrigin(client, topic, notice));
  if (options.topics === null) await restorePolicies(client, backup, problems);
  await release(context, unreleased);
  for (const each of await violationsAmong(client, new Set(topics.map((topic) => topic.target)))) notice(each);
  return { ...planned, ...reportOf(point, topics, { ...extras, dynamicSettings }, problems, skippedGroups) };
}

function groupsOf({ before }: RestorePoint, topics: readonly TopicWork[]): GroupEntry[] {
  const ends = partitionsOf(topics).map(
    ([{ name, target: topic }, { partition, endOffset }]) => [`${name}-${partition}`, { topic, endOffset }] as const,
  );
  return restoredGroups(groupsIn(before), new Map(ends));
}

function reportOf(
  point: RestorePoint,
  topics: readonly TopicWork[],
  { users, dynamicSettings }: ExtrasPlan,
  problems: readonly string[],
  skippedGroups: ReadonlySet<string> = new Set(),
): Omit<RestoreReport, "leftBehind"> {
  return {
    time: timeText(point.timeMs),
    groupsTime: point.before === null ? null : timeText(point.before.timeMs),
    topics: topics.map((topic) => ({
      topic: topic.name,
      restoredAs: topic.target,
      sizeBytes: sizeOf(topic),
      retentionOff: topic.retentionOff,
      partitions: topic.partitions.map(({ partition, startOffset, endOffset }) => ({
        partition,
        startOffset,
        endOffset,
      })),
    })),
    groups: groupsOf(point, topics).flatMap(({ groupId }) => (skippedGroups.has(groupId) ? [] : groupId)),
    skippedGroups: [...skippedGroups].sort(),
    users: [...new Set(users.map(({ name }) => name))].sort(),
    dynamicSettings,
    problems,
  };
}

async function copy(context: RestoreContext, topics: readonly TopicWork[]): Promise<void> {
  const { target, transfer, owner } = context;
  await transfer.each(topics, SMALL_REQUESTS, async ({ target: topic, partitions, replicationFactor, choice }) => {
    await target.send({
      action: "create",
      owner,
      topic,
      partitions: partitions.length,
      replicationFactor,
      settings: { ...choice.own, ...WHILE_RESTORING },
    });
    await target.send({ action: "raiseEpochs", owner, topic, epoch: highest(partitions, "highestEpoch") + 1 });
  });
  transfer.total = topics.reduce((sum, topic) => sum + sizeOf(topic), 0);
  await transfer.each(partitionsOf(topics), LANES, ([topic, plan], lane) =>
    restorePartition(context, topic.target, plan, lane),
  );
}

async function seal({ target, transfer, owner }: RestoreContext, topics: readonly TopicWork[]): Promise<void> {
  await transfer.each(
    topics,
    SMALL_REQUESTS,
    async ({ target: topic }) => void (await target.send({ action: "stop", owner, topic })),
  );
  const highestId = highest(
    topics.flatMap(({ partitions }) => partitions),
    "highestProducerId",
  );
  const from = highestId < 0 ? 0 : highestId + SKIPPED_PRODUCER_IDS;
  const ownIdsEnd = await target.send({ action: "reserveProducerIds", from });
  await transfer.each(partitionsOf(topics), SMALL_REQUESTS, async ([{ target: topic }, plan], lane) => {
    // It is lower than planned where compaction has removed the last records.
    plan.endOffset = await target.sendToLeader(
      { action: "seal", owner, topic, partition: plan.partition, ownIdsEnd },
      lane,
    );
  });
}

async function setRetention(
  { target, transfer }: RestoreContext,
  topics: readonly TopicWork[],
  problems: string[],
): Promise<void> {
  const { client } = target;
  await transfer.each(topics, SMALL_REQUESTS, async ({ target: topic, choice, retentionOff }) => {
    await alterConfigs(
      client,
      "topic",
      topic,
      Object.keys(WHILE_RESTORING).map((name) => [name, name in retentionOff ? UNLIMITED : (choice.own[name] ?? null)]),
    ).catch((failure) => reportIfForbidden(failure, topic, problems));
  });
}

async function release({ target, transfer, owner }: RestoreContext, topics: readonly TopicWork[]): Promise<void> {
  await transfer.each(topics, SMALL_REQUESTS, async ({ target: topic }) => {
    await target.send({ action: "release", owner, topic });
  });
  await transfer.each(topics, SMALL_REQUESTS, ({ target: topic }) => target.awaitWritable(owner, topic));
}
