/**
 * Where the restoration of a store begins. The local file stays if it belongs to the same topic, and the topic
 * still has all records that follow it. Otherwise the file is cleared.
 */
import { describeConfigs } from "../../client/admin/configs.ts";
import { allOffsets, listOffsets, offsetTimes } from "../../client/admin/leaders.ts";
import type { TopicPartition } from "../../client/admin/topics.ts";
import type { Client } from "../../client/client.ts";
import { isError } from "../../client/consumer/membership.ts";
import { partitionName } from "../../client/topic-partitions.ts";
import type { Settings } from "../settings.ts";
import { isWindowed } from "../state/byte-store.ts";
import { GlobalStore } from "../state/global-store.ts";
import type { StateStore } from "../state/state-store.ts";
import type { RestoreContext } from "./restore.ts";

interface RestoreRange {
  readonly place: TopicPartition;
  readonly logStartOffset: number;
  readonly startOffset: number;
  readonly endOffset: number;
}

export interface RestoreStart {
  readonly topicId: string;
  readonly ranges: readonly RestoreRange[];
  /** As in a checkpoint. */
  readonly currentAtMs: number;
  /** Of the changelog, if the store has a gap. Otherwise 0. */
  readonly retentionMs: number;
}

const TOMBSTONE_RETENTION_MS_DEFAULT = 86_400_000;

/** The offsets that follow a commit's last record in a changelog. A checkpoint points at its transaction's marker. */
export const markerCount = ({ isExactlyOnce }: Settings): number => (isExactlyOnce ? 1 : 0);

/** A null partition means all, for a global table. The reader's metadata must have the topic. */
export async function findStart(
  context: RestoreContext,
  store: StateStore,
  partition: number | null,
): Promise<RestoreStart> {
  const { client, reader, settings } = context;
  const { topic, spec, bytes } = store;
  const info = reader.metadata.topics.get(topic);
  const indexes = partition === null ? (info?.partitions.map((_, index) => index) ?? []) : [partition];
  const places = indexes.map((index) => ({ topic, partition: index }));
  const [starts, ends] = await Promise.all(
    [offsetTimes.earliest, offsetTimes.latest].map(async (time) => allOffsets(await listOffsets(client, places, time))),
  );
  const topicId = info?.topicId ?? "";
  const saved = bytes.load();
  const markers = partition === null ? 0 : markerCount(settings);
  const logs = places.map((place) => {
    const [start, end] = [starts, ends].map((each) => each?.get(partitionName(place))) as [number, number];
    const savedAt = saved?.offsets[place.partition] ?? 0;
    return { place, start, end, savedAt, isBehind: savedAt + markers < end };
  });
  const isInLog =
    saved?.topicId === topicId && logs.every(({ start, end, savedAt }) => savedAt <= end && savedAt + markers >= start);
  const logStart = logs[0]?.start ?? 0;
  // A file with windows that the changelog has deleted is their only copy. So its age does not count.
  const isBehind = logs.some((log) => log.isBehind) && !(isWindowed(spec) && logStart > 0);
  const nowMs = client.ports.clock.nowMs();
  const isUsable =
    isInLog &&
    !(await isTooOld(context, store, nowMs - saved.currentAtMs, isBehind)) &&
    (!(store instanceof GlobalStore) || (await store.loadRows()));
  if (partition !== null && saved !== null && saved.topicId !== topicId) {
    context.warn(
      `Discarding partition ${partition} of the store ${spec.name}: ${topic} was deleted and created again.`,
    );
  }
  if (!isUsable) await bytes.clear();
  if (!isUsable && isWindowed(spec) && logStart > 0) bytes.gap = { offset: logStart };
  const retentionMs = bytes.gap === null ? 0 : Number((await settingsOfTopic(client, topic))("retention.ms") ?? 0);
  const ranges = logs.map(({ place, start, end, savedAt }) => ({
    place,
    logStartOffset: start,
    startOffset: isUsable ? Math.max(savedAt, start) : start,
    endOffset: end,
  }));
  return { topicId, ranges, currentAtMs: isUsable ? saved.currentAtMs : nowMs, retentionMs: Math.max(0, retentionMs) };
}

/**
 * Compaction removes a tombstone after `delete.retention.ms`. A file that is older may still have the row, and
 * restoring the rest of the topic would not delete it.
 */
async function isTooOld(
  { client, settings, warn }: RestoreContext,
  store: StateStore,
  ageMs: number,
  isBehind: boolean,
): Promise<boolean> {
  const { stateAgeMsMax } = settings;
  const limitMs = Math.min(stateAgeMsMax, isBehind ? await tombstoneRetentionMs(client, store.topic) : Infinity);
  if (ageMs <= limitMs) return false;
  const setting =
    limitMs === stateAgeMsMax ? "state.cleanup.dir.max.age.ms" : `the delete.retention.ms of ${store.topic}`;
  warn(`Discarding a local file of the store ${store.spec.name}: it is older than ${setting}.`);
  return true;
}

async function tombstoneRetentionMs(client: Client, topic: string): Promise<number> {
  const setting = await settingsOfTopic(client, topic);
  return setting("cleanup.policy") === "delete"
    ? Infinity
    : Number(setting("delete.retention.ms") ?? TOMBSTONE_RETENTION_MS_DEFAULT);
}

async function settingsOfTopic(client: Client, topic: string): Promise<(name: string) => string | undefined> {
  const described = await describeConfigs(client, "topic", [topic]).catch((failure) => {
    // A global table's topic needs no more than Read.
    if (isError(failure, "TOPIC_AUTHORIZATION_FAILED")) return null;
    throw failure;
  });
  return (wanted) => described?.get(topic)?.find(({ name }) => name === wanted)?.value ?? undefined;
}
