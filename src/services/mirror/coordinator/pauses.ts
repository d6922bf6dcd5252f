/** Pausing and resuming topics, and the truncation that a resume may need. */

import { inParallelUntilFailure } from "../../../../base/parallel.ts";
import { firstNames } from "../../../../base/text.ts";
import type { TopicImage } from "../../../broker/metadata/image.ts";
import type { Client } from "../../../client/client.ts";
import { check } from "../../../client/errors.ts";
import { partitionName } from "../../../client/topic-partitions.ts";
import { LOCAL_REQUESTS, policyViolation, waitFor } from "../context.ts";
import { isStopped } from "../controller.ts";
import type { LeaderRequest } from "../leader/requests.ts";
import { sourceMetadata } from "../source.ts";
import { type LostOffsets, row, type TopicRow } from "../state.ts";
import type { MirrorCommand, Pause } from "../types.ts";
import { invalid, patternOf } from "../validate.ts";
import { missedIn, pauseOf, progressOf } from "./describe.ts";
import type { Mirror, Survey } from "./mirror.ts";
import { applyRewinds, noteRewinds } from "./rewinds.ts";
import { acceptHistory, lostHistoryText } from "./source-history.ts";
import { lateStartWarnings, noteLateStarts } from "./starts.ts";
import { deleteCopies, followTopics, sourceOffsets } from "./topics.ts";

const LEADERS_TIMEOUT_MS = 20_000;
/** How often a topic's progress is written: while the source grows, and while it does not. */
const CHECKPOINT_MS = { growing: 10_000, idle: 60_000 };

/** @throws INVALID_REQUEST if a pattern selects nothing */
export function selected(mirror: Mirror, pattern: string | undefined): TopicImage[] {
  if (pattern === undefined) return mirror.topics();
  const compiled = patternOf(pattern);
  const topics = mirror.topics().filter(({ name }) => compiled.matches(name));
  if (topics.length === 0) throw invalid(`No read-only topic of mirror ${mirror.name} matches ${pattern}.`);
  return topics;
}

/** Whether each leader has compared its log with the source, or has failed to. */
const hasVerdict = (survey: Survey, { name }: TopicImage): boolean =>
  survey.get(name)?.every((status) => status && (status.isVerified || status.halt || status.error)) ?? true;

/** Pauses the topics whose leaders have stopped, and writes the progress of the others now and then. */
export async function recordProgress(mirror: Mirror, survey: Survey): Promise<void> {
  const { context, name } = mirror;
  const nowMs = context.ports.clock.ticksMs();
  const patches: [string, Partial<TopicRow>][] = [];
  for (const topic of mirror.topics()) {
    const before = mirror.rowOf(topic);
    const statuses = survey.get(topic.name);
    if (before === undefined || statuses === undefined) continue;
    const pause = before.pause === null && hasVerdict(survey, topic) ? pauseOf(statuses) : null;
    const progress = progressOf(mirror, topic, statuses);
    const isGrowing = String(progress.sourceEndOffsets) !== String(before.sourceEndOffsets);
    const dueMs = (mirror.checkpointedMs.get(topic.name) ?? -Infinity) + CHECKPOINT_MS[isGrowing ? "growing" : "idle"];
    const hasNewGap = missedIn(progress.missed) > missedIn(before.missed);
    const hasNewEpoch = progress.copiedEpochs.some((epoch, n) => epoch !== (before.copiedEpochs?.[n] ?? null));
    const isUrgent = pause !== null || hasNewGap || hasNewEpoch;
    if (!isUrgent && (nowMs < dueMs || progress.sourceSeenMs === before.sourceSeenMs)) continue;
    if (pause !== null) context.ports.logger.warn(`Mirror ${name} paused topic ${topic.name}. ${pause.message}`);
    mirror.checkpointedMs.set(topic.name, nowMs);
    patches.push([topic.name, { ...progress, pause: pause ?? before.pause }]);
  }
  await context.state.patchTopics(name, patches);
  await noteLateStarts(mirror, survey);
  mirror.warnings.set("starts", lateStartWarnings(survey));
}

export async function pause(mirror: Mirror, pattern: string | undefined): Promise<void> {
  const { context, name } = mirror;
  const topics = selected(mirror, pattern);
  await recordProgress(mirror, await mirror.survey());
  const byOperator: Pause = { reason: "operator", message: "Paused by an operator.", partitions: [] };
  const running = topics.filter((topic) => {
    const before = mirror.rowOf(topic)?.pause;
    // A wait for schemas ends by itself, and the operator's pause must outlast it.
    return before === null || before?.reason === "schemas";
  });
  if (pattern === undefined) await context.state.write([row("mirror", name, "", { ...mirror.row, state: "paused" })]);
  else
    await context.state.patchTopics(
      name,
      running.map((topic) => [topic.name, { pause: byOperator }]),
    );
  await waitFor(context, LEADERS_TIMEOUT_MS, async () => {
    const survey = await mirror.survey();
    const isCopying = ({ name: topic, partitions }: TopicImage): boolean =>
      survey.get(topic)?.some((status, n) => !(status?.isPaused ?? partitions.get(n)?.leader === -1)) ?? false;
    const late = topics
      .filter((topic) => mirror.rowOf(topic) !== undefined && isCopying(topic))
      .map((topic) => topic.name);
    return late.length === 0
      ? null
      : `The pause is stored, but not all leaders of ${firstNames(late)} have confirmed it.`;
  });
}

/** @throws POLICY_VIOLATION, with what a truncation would remove, if a topic pauses again */
export async function resume(mirror: Mirror, command: Extract<MirrorCommand, { action: "resume" }>): Promise<void> {
  const { context, name } = mirror;
  const { topics: pattern, truncate = false, force = false } = command;
  if (pattern !== undefined && mirror.row.state === "paused")
    throw policyViolation(`Mirror ${name} is paused as a whole; resume it first.`);
  const { lostHistory } = mirror.row;
  if (lostHistory !== undefined && !force) throw policyViolation(lostHistoryText(name, lostHistory));
  if (lostHistory !== undefined) await acceptHistory(mirror);
  const topics = selected(mirror, pattern).filter((topic) => !isStopped(context.image(), topic.name));
  await recordProgress(mirror, await mirror.survey());
  const reasonOf = (topic: TopicImage) => mirror.rowOf(topic)?.pause?.reason;
  const removed = topics.filter((topic) => reasonOf(topic) === "removed");
  if (truncate && removed.length > 0) {
    context.ports.logger.warn(`Mirror ${name} deletes ${firstNames(removed.map((topic) => topic.name))} as requested`);
    await deleteCopies(mirror, removed);
  }
  // Only the comparison of the registries ends a wait for schemas.
  const halted = topics.filter((topic) => ![undefined, "removed", "schemas"].includes(reasonOf(topic)));
  const discarded = halted.filter((topic) => truncate && reasonOf(topic) !== "operator");
  const accepted = halted.filter((topic) => force && reasonOf(topic) === "expired");
  const patches = new Map<string, Partial<TopicRow>>();
  if (discarded.length + accepted.length > 0) {
    await mirror.withSource(async (client) => {
      for (const [topic, acceptedOffsets] of await offsetsOf(client, accepted, "latest"))
        patches.set(topic, { acceptedOffsets });
      for (const [topic, startOffsets] of await discard(mirror, client, discarded))
        patches.set(topic, { startOffsets });
    });
  }
  await context.state.patchTopics(
    name,
    halted.flatMap((topic) => {
      const before = mirror.rowOf(topic); // none if the topic was created again
      const pause = mirror.schemas.pauseOf(topic.name);
      return before
        ? [[topic.name, { ...patches.get(topic.name), pause, generation: before.generation + 1 }] as const]
        : [];
    }),
  );
  if (mirror.row.state === "paused")
    await context.state.write([row("mirror", name, "", { ...mirror.row, state: "running" })]);
  const names = new Set(topics.map((topic) => topic.name));
  const resumed = mirror.topics().filter((topic) => names.has(topic.name));
  await awaitVerdicts(mirror, resumed);
  const paused = resumed.flatMap((topic) => {
    const again = mirror.rowOf(topic)?.pause;
    if (again?.reason === "schemas") return `${topic.name} stays paused. ${again.message}`;
    return again ? `${topic.name} stays paused. ${again.message} ${lossOf(again)}` : [];
  });
  if (paused.length > 0) throw policyViolation(paused.slice(0, 20).join("\n"));
}

/** Gives the leaders some seconds to compare their logs, and records the pauses. */
export async function awaitVerdicts(mirror: Mirror, topics: readonly TopicImage[]): Promise<void> {
  let survey: Survey = new Map();
  await waitFor(mirror.context, LEADERS_TIMEOUT_MS / 2, async () => {
    survey = await mirror.survey();
    return topics.every((topic) => mirror.rowOf(topic)?.pause || hasVerdict(survey, topic)) ? null : "";
  }).catch(() => {}); // the description shows what is still unknown
  await recordProgress(mirror, survey);
}

function lossOf({ reason, partitions }: Pause): string {
  const lost = partitions.filter(({ losesFrom, losesTo }) => losesTo > losesFrom);
  const ranges = lost.map(
    ({ partition, losesFrom, losesTo }) => `offsets ${losesFrom} to ${losesTo - 1} of partition ${partition}`,
  );
  const accept = reason === "expired" ? " With --force it keeps them, and deleted keys may remain." : "";
  const again = partitions.some(({ recopies }) => recopies) ? ", and copies the topic again" : "";
  return `With --truncate this cluster loses ${ranges.length === 0 ? "no records" : firstNames(ranges)}${again}.${accept}`;
}

async function offsetsOf(
  client: Client,
  topics: readonly TopicImage[],
  time: "earliest" | "latest",
): Promise<Map<string, number[]>> {
  const found = await sourceOffsets(client, topics, time);
  for (const [topic, offsets] of found) {
    if (offsets.includes(null)) throw policyViolation(`The source did not report the offsets of ${topic}.`);
  }
  return found as Map<string, number[]>;
}

/**
 * Removes what the pauses have shown, and returns the new `startOffsets` of the topics that stay. Nothing is removed
 * while the source cannot supply the topics.
 */
async function discard(mirror: Mirror, client: Client, topics: readonly TopicImage[]): Promise<Map<string, number[]>> {
  const { context, name } = mirror;
  const pauseIn = (topic: TopicImage): Pause => mirror.rowOf(topic)?.pause as Pause;
  const isRecopied = (topic: TopicImage): boolean => pauseIn(topic).partitions.some(({ recopies }) => recopies);
  const [recopied, truncated] = [topics.filter(isRecopied), topics.filter((topic) => !isRecopied(topic))];
  (
    await sourceMetadata(
      client,
      mirror.row.sourceClusterId,
      topics.map((topic) => topic.name),
    )
  ).topics.forEach(check);
  const unwanted = recopied.find((topic) => !patternOf(mirror.row.settings.topics).matches(topic.name));
  if (unwanted !== undefined) throw policyViolation(`${unwanted.name} no longer matches the mirror's topics.`);
  const starts = await offsetsOf(client, truncated, "earliest");
  for (const topic of topics) {
    const loss = lossOf({ ...pauseIn(topic), reason: "diverged" });
    context.ports.logger.warn(`Mirror ${name} truncates topic ${topic.name} as requested. ${loss}`);
    mirror.sourceEnds.delete(topic.name);
  }
  const truncations: Truncation[] = [];
  const lost = new Map<string, LostOffsets>();
  const result = new Map<string, number[]>();
  for (const topic of truncated) {
    const { generation, startOffsets: before } = mirror.rowOf(topic) as TopicRow;
    const startOffsets = Array.from({ length: topic.partitions.size }, (_, partition) => before[partition] ?? 0);
    for (const { partition, reason, losesFrom, losesTo } of pauseIn(topic).partitions) {
      const restarts = reason === "deleted";
      const offset = restarts ? (starts.get(topic.name)?.[partition] as number) : losesFrom;
      startOffsets[partition] = restarts ? offset : Math.min(offset, startOffsets[partition] as number);
      lost.set(partitionName({ topic: topic.name, partition }), { from: offset, to: losesTo });
      truncations.push({
        request: "truncate",
        mirror: name,
        topicId: topic.id,
        partition,
        generation,
        offset,
        restarts,
      });
    }
    result.set(topic.name, startOffsets);
  }
  if (topics.length > 0) await mirror.points.discard();
  await noteRewinds(mirror, lost);
  await inParallelUntilFailure(truncations, LOCAL_REQUESTS, (request) => truncateAtLeader(mirror, request));
  await applyRewinds(mirror);
  mirror.comparedGroupsMs = Number.NEGATIVE_INFINITY;
  if (recopied.length > 0) {
    await deleteCopies(mirror, recopied);
    await followTopics(mirror, client);
  }
  return result;
}

type Truncation = Extract<LeaderRequest, { request: "truncate" }>;

function truncateAtLeader(mirror: Mirror, request: Truncation): Promise<void> {
  const { topicId, partition } = request;
  return waitFor(mirror.context, LEADERS_TIMEOUT_MS, async () => {
    const topic = mirror.context.image().topicsById.get(topicId);
    const isDone = await mirror
      .ask<boolean>(topic?.partitions.get(partition)?.leader ?? -1, request)
      .catch(() => false);
    return isDone ? null : `Not all in-sync replicas of ${topic?.name}-${partition} have been truncated; try again.`;
  });
}
