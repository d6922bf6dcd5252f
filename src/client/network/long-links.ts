/**
 * Fetching over a link that is long or slow (ADR 64). A connection has one fetch at a time, so it is idle for a round
 * trip after each response, and its TCP window limits it in between. Several connections fill those gaps.
 */
import { portableXxHash32 } from "../../../base/xxhash32.ts";
import type { TopicPartition } from "../../../protocol/topic-partition.ts";

/** The connections to a distant broker, once it has had a backlog. */
export const DISTANT_CONNECTIONS = 8;
/** The zones of one region are closer than this. */
const DISTANT_ROUND_TRIP_MS = 8;
/** A response of this size shows a backlog. */
export const BACKLOG_BYTES: number = 512 << 10;

export const isDistant = (roundTripMs: number): boolean => roundTripMs >= DISTANT_ROUND_TRIP_MS;

/**
 * Which of `count` connections fetches a partition. A broker often leads every second or fourth partition of a topic,
 * so each run of `count` partitions begins at another connection.
 */
export function connectionOf({ topic, partition }: TopicPartition, count: number): number {
  if (count === 1) return 0;
  return (portableXxHash32(new TextEncoder().encode(topic)) + partition + Math.floor(partition / count)) % count;
}
