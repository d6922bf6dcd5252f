/** Takes a mirror's recovery points, and stores the last one that the copy has reached in every partition. */
import { messageOf } from "../../../../base/message-of.ts";
import { firstNames } from "../../../../base/text.ts";
import { ZERO_UUID } from "../../../../base/uuid.ts";
import { code } from "../../../../protocol/errors.ts";
import type { Client } from "../../../client/client.ts";
import type { PointTopic, RecoveryPoint } from "../recovery-points/point.ts";
import { PointReader } from "../recovery-points/reader.ts";
import { type MirrorPoint, removePoint, storedPoint, storePoint } from "../stored-point.ts";
import type { RecoveryPointStatus } from "../types.ts";
import type { Mirror, Survey } from "./mirror.ts";

const INTERVAL_MS = 3_000;
const PENDING_MAX = 16;
/** A point holds back compaction and deletions. So it is given up after copying this long without a newer one. */
const STALLED_MS_MAX = 3_600_000;
/** A longer time between two attempts is an outage of the source, in which the point must stay. */
const ROUND_MS_MAX = 60_000;
/** It allows for a few rounds, and for the clocks of two clusters. */
const STALE_MS = 30_000;
const BUSY =
  "Transactions committed during every attempt. An Odradek source holds them for a moment, if the mirror's principal " +
  "has Describe on its cluster. If it has, and odradek.recovery.point.hold.ms is set there, remove that.";

interface PendingPoint {
  readonly point: MirrorPoint;
  /** By topic and partition: where the copy ended before the point was taken. */
  readonly copiedOffsets: ReadonlyMap<string, readonly number[]>;
}

/** A point lacks the topics that the source has deleted, and those that its ACLs hide. This returns the latter. */
async function hiddenAmong(source: Client, names: readonly string[], point: RecoveryPoint): Promise<string[]> {
  const lacking = new Set(names).difference(new Set(point.topics.map(({ name }) => name)));
  if (lacking.size === 0) return [];
  const { topics } = await source.metadata([...lacking]);
  return topics.flatMap(({ name, errorCode }) =>
    errorCode === code("TOPIC_AUTHORIZATION_FAILED") ? (name ?? []) : [],
  );
}

export class RecoveryPoints {
  readonly #mirror: Mirror;
  #reader: { readonly source: Client; readonly points: PointReader } | null = null;
  /** Oldest first. */
  #pending: PendingPoint[] = [];
  #triedMs = Number.NEGATIVE_INFINITY;
  #isTaking = false;
  #stalledMs = 0;
  #failure: string | null = null;

  constructor(mirror: Mirror) {
    this.#mirror = mirror;
  }

  /** It runs beside the rounds, and stores nothing. A failure only shows in the status. */
  async take(source: Client, survey: Survey): Promise<void> {
    const { context, name, row } = this.#mirror;
    const elapsedMs = context.ports.clock.ticksMs() - this.#triedMs;
    if (elapsedMs < INTERVAL_MS || this.#isTaking) return;
    this.#isTaking = true;
    const pending = this.#pending;
    const isProtected = storedPoint(context.state, name)?.hasTransactions === true;
    this.#triedMs = context.ports.clock.ticksMs();
    this.#stalledMs += Math.min(elapsedMs, ROUND_MS_MAX);
    if (this.#reader?.source !== source) this.#reader = { source, points: new PointReader() };
    const scope = { topics: row.settings.topics, topicNames: [...survey.keys()], groups: row.settings.groups };
    const copies = this.#copies();
    try {
      const read = await this.#reader.points.read(source, scope);
      this.#failure = read === null ? BUSY : null;
      const hiddenTopics = read === null ? [] : await hiddenAmong(source, scope.topicNames, read);
      const isCopied = ({ name: topic, topicId }: PointTopic): boolean =>
        [topicId, ZERO_UUID].includes(context.state.get("topic", name, topic)?.sourceTopicId ?? "");
      // A source that has just lost its history would give a point that every copy has reached.
      if (read === null || pending !== this.#pending || !read.topics.some(isCopied)) return;
      const { producerIds: _, hasTransactions, ...rest } = read;
      const copiedOffsets = new Map(
        Array.from(survey, ([topic, statuses]) => [topic, statuses.map((each) => each?.highWatermark ?? 0)]),
      );
      // The oldest ones stay, so that a copy that is always far behind still reaches a point.
      if (this.#pending.length >= PENDING_MAX) this.#pending.splice(this.#mostCrowded(), 1);
      const isProvisional = hasTransactions && !isProtected;
      const point = { ...rest, scope, copies, hiddenTopics, hasTransactions, isProvisional };
      this.#pending.push({ point, copiedOffsets });
    } catch (cause) {
      if (!source.isClosed) this.#failure = messageOf(source.explain(cause));
    } finally {
      this.#isTaking = false;
    }
  }

  /** The last point that this cluster has whole, stored or not. */
  latest(survey: Survey): MirrorPoint | null {
    const point = this.#reached(survey);
    return point?.isProvisional ? null : point;
  }

  #reached(survey: Survey): MirrorPoint | null {
    const { context, name } = this.#mirror;
    const reached = this.#pending.findLast((each) => this.#lackingTopics(each, survey).length === 0);
    return reached?.point ?? storedPoint(context.state, name);
  }

  /** Stores the latest point. */
  async advance(survey: Survey): Promise<void> {
    const { context, name } = this.#mirror;
    const point = this.#reached(survey);
    if (point === null) return;
    const index = this.#pending.findIndex((each) => each.point === point);
    if (index >= 0) {
      this.#pending.splice(0, index);
      // The point may have topics that had no copy yet when it was taken.
      const copies = [...new Map([...this.#copies(), ...(point.copies ?? [])])];
      await storePoint(context.state, name, { ...point, copies });
      this.#pending.shift();
      this.#stalledMs = 0;
      // The replicas get some time to learn of it, before a point relies on that.
      if (point.isProvisional) this.#triedMs = context.ports.clock.ticksMs() - INTERVAL_MS / 2;
    } else if (this.#stalledMs > STALLED_MS_MAX) {
      context.ports.logger.warn(`Mirror ${name} gives up its recovery point: it has reached no newer one for an hour`);
      await removePoint(context.state, name);
    }
  }

  /** Before the copy loses records, and when the mirror ends. */
  async discard(): Promise<void> {
    this.#pending = [];
    await removePoint(this.#mirror.context.state, this.#mirror.name);
  }

  status(survey: Survey): RecoveryPointStatus {
    const point = this.latest(survey);
    const later = this.#pending.filter((each) => each.point.timeMs > (point?.timeMs ?? -Infinity));
    // The newest point is usually still being copied.
    const lacking = later.length < 2 ? [] : this.#lackingTopics(later.at(-2) as PendingPoint, survey);
    const waiting = lacking.length === 0 ? null : `The next one waits for the copy of ${firstNames(lacking)}.`;
    return { timeMs: point?.timeMs ?? null, ageSeconds: this.ageSeconds(point), problem: this.#failure ?? waiting };
  }

  /**
   * Why the point is much older than the copy, or null. The point of a healthy mirror is some seconds older, however
   * long ago the source was lost.
   */
  staleReason(point: MirrorPoint, survey: Survey): string | null {
    const { context, name } = this.#mirror;
    const newest = this.#pending.at(-1);
    const lacking = new Set(newest === undefined ? [] : this.#lackingTopics(newest, survey));
    const held: string[] = [];
    let copiedMs = 0;
    for (const [topic, statuses] of survey) {
      const row = context.state.get("topic", name, topic);
      const reason = (row?.pause ?? statuses.find((each) => each?.halt)?.halt)?.reason;
      // No point lacks the records of a topic that is paused but idle, or that the source has deleted.
      const mayBeHarmless = reason === "operator" || reason === "removed";
      if (reason !== undefined && (lacking.has(topic) || !mayBeHarmless)) held.push(topic);
      for (const each of [row, ...statuses]) copiedMs = Math.max(copiedMs, each?.caughtUpMs ?? 0);
    }
    if (held.length > 0) return `it waits for ${firstNames(held)}, whose copy is paused`;
    const behindMs = copiedMs - point.timeMs;
    return behindMs > STALE_MS ? `it is ${Math.round(behindMs / 1_000)} s older than the latest copied records` : null;
  }

  ageSeconds(point: MirrorPoint | null): number | null {
    return point && Math.max(0, Math.floor((this.#mirror.context.ports.clock.nowMs() - point.timeMs) / 1_000));
  }

  #copies(): [name: string, topicId: string][] {
    return this.#mirror.topics().map(({ name, id }) => [name, id]);
  }

  /** The index of the pending point whose neighbours are closest to each other. */
  #mostCrowded(): number {
    const times = this.#pending.map(({ point }) => point.timeMs);
    const spans = times.map((_, n) => (times[n + 1] ?? Infinity) - (times[n - 1] ?? -Infinity));
    return spans.indexOf(Math.min(...spans));
  }

  #lackingTopics({ point, copiedOffsets }: PendingPoint, survey: Survey): string[] {
    const { context, name } = this.#mirror;
    const isReached = (topic: PointTopic): boolean => {
      const row = context.state.get("topic", name, topic.name);
      if (row === undefined || row.isPromoted) return row !== undefined;
      if (![topic.topicId, ZERO_UUID].includes(row.sourceTopicId)) return false;
      return topic.endOffsets.every((endOffset, n) => {
        const status = survey.get(topic.name)?.[n];
        if (status === undefined || status.halt !== null || (row.pause?.reason ?? "operator") !== "operator")
          return false;
        // In a failback, a log counts only once it has been compared with the source.
        if (row.addedMs === null && !status.isVerified && status.caughtUpMs === null) return false;
        // What was fetched after the point may lack values that the source has compacted in favour of later ones.
        const copiedOffset = Math.max(copiedOffsets.get(topic.name)?.[n] ?? 0, status.startOffset);
        const hasValues = copiedOffset >= Math.min(endOffset, status.uncompactedFrom ?? Infinity);
        return status.highWatermark >= endOffset && hasValues;
      });
    };
    return point.topics.filter((topic) => !isReached(topic)).map((topic) => topic.name);
  }
}
