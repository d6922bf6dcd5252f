/** Combines a mirror's rows, its leaders' reports and the coordinator's own view of the source. */

import { firstNames } from "../../../../base/text.ts";
import type { TopicImage } from "../../../broker/metadata/image.ts";
import { isStopped } from "../controller.ts";
import type { PartitionStatus } from "../leader/requests.ts";
import { type Missed, NONE_MISSED } from "../state.ts";
import type { MirrorDescription, Pause, SwitchDescription, TopicDescription } from "../types.ts";
import { patternOf } from "../validate.ts";
import type { Mirror, Survey } from "./mirror.ts";
import { rewindProblem } from "./rewinds.ts";

type Statuses = readonly (PartitionStatus | undefined)[];

/** The latest that anyone knows of a topic on the source. */
export interface Progress {
  readonly sourceEndOffsets: readonly (number | null)[];
  /** The oldest of the partitions; null if one was never seen. */
  readonly sourceSeenMs: number | null;
  readonly caughtUpMs: number | null;
  readonly missed: readonly Missed[];
  readonly copiedEpochs: readonly (number | null)[];
}

const oldest = (times: readonly (number | null)[]): number | null =>
  times.reduce((a, b) => (a === null || b === null ? null : Math.min(a, b)), Infinity);

export function progressOf(mirror: Mirror, topic: TopicImage, statuses: Statuses = []): Progress {
  const row = mirror.rowOf(topic);
  const read = mirror.sourceEnds.get(topic.name);
  const partitions = Array.from({ length: topic.partitions.size }, (_, partition) => {
    const status = statuses[partition];
    const sightings = [
      { offset: row?.sourceEndOffsets[partition] ?? null, timeMs: row?.sourceSeenMs ?? null },
      { offset: read?.offsets[partition] ?? null, timeMs: read?.timeMs ?? null },
      { offset: status?.sourceEndOffset ?? null, timeMs: status?.sourceSeenMs ?? null },
    ].filter(({ offset }) => offset !== null);
    const latest = sightings.sort((a, b) => (a.timeMs ?? 0) - (b.timeMs ?? 0)).at(-1) ?? { offset: null, timeMs: null };
    const [stored = NONE_MISSED, reported = NONE_MISSED] = [row?.missed?.[partition], status?.missed];
    const missed = reported.count > stored.count ? reported : stored;
    const copiedEpoch = status?.copiedEpoch ?? row?.copiedEpochs?.[partition] ?? null;
    return { ...latest, missed, copiedEpoch, caughtUpMs: status?.caughtUpMs ?? row?.caughtUpMs ?? null };
  });
  return {
    sourceEndOffsets: partitions.map(({ offset }) => offset),
    missed: partitions.some(({ missed }) => missed.count > 0) ? partitions.map(({ missed }) => missed) : [],
    copiedEpochs: partitions.map(({ copiedEpoch }) => copiedEpoch),
    sourceSeenMs: oldest(partitions.map(({ timeMs }) => timeMs)),
    caughtUpMs: oldest(partitions.map(({ caughtUpMs }) => caughtUpMs)),
  };
}

export const missedIn = (missed: readonly Missed[] = []): number => missed.reduce((sum, { count }) => sum + count, 0);

/** Null unless a leader has stopped. A new copy of one partition is a new copy of the topic. */
export function pauseOf(statuses: Statuses): Pause | null {
  const halts = statuses.flatMap((status) => status?.halt ?? []);
  const recopied = halts.find(({ recopies }) => recopies);
  const first = recopied ?? halts[0];
  if (first === undefined) return null;
  const message = `Partition ${first.partition}: ${first.message}`;
  if (recopied === undefined) return { reason: first.reason, message, partitions: halts };
  const partitions = statuses.flatMap((status) => {
    if (status === undefined) return [];
    const { reason, message: own } = status.halt ?? { ...recopied, message: "It is copied again with its topic." };
    return {
      partition: status.partition,
      reason,
      message: own,
      losesFrom: status.startOffset,
      losesTo: status.endOffset,
      recopies: true,
    };
  });
  return { reason: first.reason, message, partitions };
}

export function describeTopic(mirror: Mirror, topic: TopicImage, statuses: Statuses): TopicDescription {
  const { context } = mirror;
  const row = mirror.rowOf(topic);
  const { sourceEndOffsets, caughtUpMs, missed } = progressOf(mirror, topic, statuses);
  const partitions = sourceEndOffsets.map((sourceEndOffset, partition) => {
    return {
      partition,
      endOffset: statuses[partition]?.highWatermark ?? null,
      sourceEndOffset,
      missedRecords: missed[partition]?.count ?? 0,
    };
  });
  const lagRecords = partitions.reduce<number | null>((sum, { endOffset, sourceEndOffset }) => {
    return sum === null || endOffset === null || sourceEndOffset === null
      ? null
      : sum + Math.max(0, sourceEndOffset - endOffset);
  }, 0);
  const sinceMs = oldest(partitions.map((_, n) => statuses[n]?.lagSinceMs ?? caughtUpMs ?? row?.addedMs ?? null));
  const isMissing = statuses.some((status) => status?.isMissing);
  const lagSeconds =
    sinceMs === null || isMissing ? null : Math.max(0, Math.floor((context.ports.clock.nowMs() - sinceMs) / 1_000));
  const pause = row?.pause ?? pauseOf(statuses);
  const isPaused = pause !== null || mirror.row.state === "paused";
  const failing = statuses.find((status) => status?.error);
  const leaderless = [...topic.partitions].find(([, { leader }]) => leader < 0)?.[0];
  const error =
    mirror.topicErrors.get(topic.name) ??
    (failing && !isPaused ? `Partition ${failing.partition}: ${failing.error}` : null) ??
    (leaderless === undefined ? null : `Partition ${leaderless} has no leader in this cluster.`);
  const copying = isPaused ? "paused" : error === null ? "copying" : "failed";
  const state = isStopped(context.image(), topic.name) ? "promoting" : copying;
  const missingSchemaIds = mirror.schemas.missingIds(topic.name);
  return {
    topic: topic.name,
    state,
    lagRecords,
    lagSeconds,
    missedRecords: missedIn(missed),
    pause,
    error,
    ...(missingSchemaIds.length > 0 && { missingSchemaIds }),
    partitions,
  };
}

export function switchOf({ switchCount, row: { state, switchStage, switchStep } }: Mirror): SwitchDescription | null {
  const isRunning = switchCount > 0;
  if (state === "promoted" || switchStep === "done") return null;
  const stage = switchStep ?? switchStage ?? (isRunning ? "checking" : null);
  return stage && { stage, isRunning };
}

function switchWarnings({ name, switchCount, row: { demotedMs, switchStep, state } }: Mirror): string[] {
  const repeat = `Run odradek mirror switch ${name} again`;
  if (demotedMs !== undefined) return [`An unfinished switch has made the topics read-only. ${repeat}, at the source.`];
  return switchStep === "reversing" && state !== "promoted" && switchCount === 0
    ? [`The source does not mirror this cluster yet. ${repeat}.`]
    : [];
}

/** A copy cannot be left half followed, so a narrower pattern only keeps new topics out. */
function unmatchedWarnings({ name, row: { settings } }: Mirror, topics: Iterable<TopicDescription>): string[] {
  const pattern = patternOf(settings.topics);
  const copied = [...topics].filter(({ topic, state }) => state === "copying" && !pattern.matches(topic));
  if (copied.length === 0) return [];
  const names = firstNames(copied.map(({ topic }) => topic));
  return [
    `These topics no longer match, but are still copied: ${names}. ` +
      `Stop that with odradek mirror pause ${name} --topics, ` +
      `or make the copies writable with odradek mirror failover ${name} --topics.`,
  ];
}

export function describe(mirror: Mirror, survey: Survey): MirrorDescription {
  const { name, context } = mirror;
  const { state, sourceClusterId, bootstrapServers, settings, lostHistory } = mirror.row;
  const bare = { lagRecords: null, lagSeconds: null, missedRecords: 0, pause: null, error: null, partitions: [] };
  const topics = new Map<string, TopicDescription>();
  for (const [topic, error] of mirror.topicErrors) topics.set(topic, { topic, state: "failed", ...bare, error });
  for (const [topic, { isPromoted, missed }] of context.state.all("topic", name)) {
    if (isPromoted) topics.set(topic, { topic, state: "promoted", ...bare, missedRecords: missedIn(missed) });
  }
  for (const { name: topic } of mirror.demotedTopics()) topics.set(topic, { topic, state: "paused", ...bare });
  for (const topic of mirror.topics())
    topics.set(topic.name, describeTopic(mirror, topic, survey.get(topic.name) ?? []));
  const switching = switchOf(mirror);
  return {
    name,
    state,
    ...(switching && { switch: switching }),
    ...(state !== "promoted" && { recoveryPoint: mirror.points.status(survey) }),
    ...(state === "paused" && lostHistory !== undefined && { lostHistory }),
    ...(Object.keys(mirror.lowerFeatures).length > 0 && { lowerFeatures: mirror.lowerFeatures }),
    ...(mirror.certificateEndMs !== null && { certificateEndMs: mirror.certificateEndMs }),
    sourceClusterId,
    bootstrapServers,
    settings,
    errors: [...mirror.errors.values()],
    warnings: [
      ...switchWarnings(mirror),
      ...unmatchedWarnings(mirror, topics.values()),
      rewindProblem(mirror) ?? [],
      ...mirror.warnings.values(),
    ].flat(),
    topics: [...topics.values()].sort((a, b) => (a.topic < b.topic ? -1 : 1)),
  };
}
