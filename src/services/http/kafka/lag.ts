/** Measures lag in records, and in seconds as the age of a group's next record. */
import { Slices } from "../../../../base/slices.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import { countsDeletedRecords, type LagInLog, lagAt, lagSum } from "../../../client/admin/lag-rules.ts";
import { partitionName } from "../../../client/topic-partitions.ts";
import { orElse } from "../../../common/http/errors.ts";
import type { Lag, TopicPartition, TotalLag } from "../api-types.ts";
import { expand, type StoredOffset } from "./groups.ts";
import { offsetBounds } from "./offset-bounds.ts";
import { fetchRecords, type Position } from "./partitions.ts";
import { Session } from "./session.ts";

export interface PartitionLag extends Omit<StoredOffset, "lag">, Lag {
  readonly startOffset: number | null;
  readonly endOffset: number | null;
}

export const LAG_WORK = "lag measurement";
/** A lookup reads one batch. Each measurement makes at most this many, for the largest lags of each group. */
const LOOKUPS_MAX = 100;
const CONTROL_BATCHES_MAX = 4;
const CACHED_MAX = 10_000;
/** A timestamp further in the future says nothing about a record's age. */
const CLOCK_SKEW_MS = 1_000;

/** Record timestamps by topic id, partition and offset: a group that stands still costs no reads. */
export type TimestampCache = Map<string, number>;

/** Adds the other partitions of the same topics. Of two positions in a partition, the later one in the list counts. */
export function withAllPartitions<Given extends TopicPartition>(
  { image }: Session,
  positions: readonly Given[],
): (TopicPartition & Partial<Given>)[] {
  const topics = [...new Set(positions.map(({ topic }) => topic))];
  const all = topics.flatMap((topic) => expand(topic, [...(image.topicsByName.get(topic)?.partitions.keys() ?? [])]));
  return [...new Map([...all, ...positions].map((each) => [partitionName(each), each])).values()] as (TopicPartition &
    Partial<Given>)[];
}

/**
 * The offset of the group's first unfinished record, or a later one. A share group's start offset stays before records
 * that it has acknowledged: with a start at 0, the end at 51 and a lag of 1, the unfinished record is at 50 or before.
 */
export const latestPosition = (
  { offset, lag }: { readonly offset: number; readonly lag?: number | null },
  endOffset: number | null,
): number => (typeof lag === "number" && endOffset !== null ? Math.max(offset, endOffset - lag) : offset);

/** One list of lags for each list of offsets. Without a cache, the lag in seconds is not measured. */
export async function measureLag(
  session: Session,
  groups: readonly (readonly StoredOffset[])[],
  cache: TimestampCache | null,
): Promise<PartitionLag[][]> {
  const { clock } = session.services;
  const [starts, ends] = await offsetBounds(session, groups.flat());
  const slices = new Slices(clock, LAG_WORK);
  const measured: PartitionLag[][] = [];
  /** The largest lag of each group, then the second largest, and so on. */
  const byRank: { -readonly [Key in keyof PartitionLag]: PartitionLag[Key] }[][] = [];
  for (const offsets of groups) {
    const lags = offsets.map((stored) => {
      const endOffset = ends.get(stored);
      const lag = lagAt(stored, endOffset);
      return { ...stored, startOffset: starts.get(stored), endOffset, lag, lagSeconds: lag === 0 ? 0 : null };
    });
    measured.push(lags);
    const lagging = lags.filter(({ lag }) => lag).sort((a, b) => Number(b.lag) - Number(a.lag));
    for (const [rank, each] of lagging.entries()) {
      byRank[rank] ??= [];
      byRank[rank].push(each);
    }
    if (slices.isOver()) await slices.next();
  }
  if (cache === null) return measured;
  // ListOffsets shows timestamps to a caller with DESCRIBE on the topic, so the node may read them on its behalf.
  const own = Session.own(session.services, session.peers);
  let lookups = 0;
  for (const each of byRank.flat()) {
    if (slices.isOver()) await slices.next();
    const position = latestPosition(each, each.endOffset);
    const offset = Math.max(position, each.startOffset ?? 0);
    const key = `${session.image.topicsByName.get(each.topic)?.id} ${each.partition} ${offset}`;
    let timestamp = cache.get(key) ?? null;
    if (timestamp === null && lookups++ < LOOKUPS_MAX) {
      timestamp = await timestampAt(own, { ...each, offset }, Number(each.endOffset)).catch(orElse(null));
      if (cache.size >= CACHED_MAX) cache.clear();
      if (timestamp !== null && timestamp !== Infinity) cache.set(key, timestamp);
    }
    if (timestamp === null || timestamp < 0) continue;
    // All that it has not read was deleted, which is no age of 0.
    if (timestamp === Infinity && offset > position) continue;
    const ageMs = timestamp === Infinity ? 0 : session.services.clusterClock.nowMs() - timestamp;
    if (ageMs >= -CLOCK_SKEW_MS) each.lagSeconds = Math.max(0, Math.round(ageMs / 100) / 10);
  }
  return measured;
}

/** Of the first record from the position on; Infinity if only transaction markers remain. */
async function timestampAt(session: Session, position: Position, endOffset: number): Promise<number | null> {
  for (let read = 0; read < CONTROL_BATCHES_MAX && position.offset < endOffset; read++) {
    const fetched = (await fetchRecords(session, [position], { maxBytes: 1 })).get(partitionName(position));
    if (fetched === undefined || fetched instanceof KafkaError) return null;
    const [record] = fetched.read(1);
    if (record !== undefined) return record.timestamp;
    position.offset = fetched.nextOffset;
  }
  return position.offset < endOffset ? null : Infinity;
}

/** The sum of the records and the largest known age. An unknown part never makes a group look caught up. */
export function totalLag(lags: readonly (Lag & LagInLog)[]): TotalLag {
  const hasAllAges = lags.length > 0 && lags.every(({ lagSeconds }) => lagSeconds !== null);
  const seconds = lags.reduce((max, { lagSeconds }) => Math.max(max, lagSeconds ?? 0), 0);
  const lag = lags.reduce((sum, each) => sum + (each.lag ?? 0), 0);
  const unknownPartitions = lags.filter((each) => each.lag === null).length;
  const isMinimumAge = seconds > 0 && (!hasAllAges || lags.some(countsDeletedRecords));
  return {
    ...(isMinimumAge && { isMinimumAge }),
    lag: lagSum(lags),
    ...(unknownPartitions > 0 && unknownPartitions < lags.length && { knownLag: { lag, unknownPartitions } }),
    lagSeconds: hasAllAges || seconds > 0 ? seconds : null,
  };
}
