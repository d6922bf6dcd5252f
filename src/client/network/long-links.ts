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
const RESPONSE_BYTES_MIN = 16 << 10;

export const isDistant = (roundTripMs: number): boolean => roundTripMs >= DISTANT_ROUND_TRIP_MS;

/**
 * Which of `count` connections fetches a partition. A broker often leads every second or fourth partition of a topic,
 * so each run of `count` partitions begins at another connection.
 */
export function connectionOf({ topic, partition }: TopicPartition, count: number): number {
  if (count === 1) return 0;
  return (portableXxHash32(new TextEncoder().encode(topic)) + partition + Math.floor(partition / count)) % count;
}

/** The size of a response that a connection carries in a given time, judged by its last large response. */
export class ResponseSize {
  private readonly targetMs: number;
  private sizeBytes = 1 << 20;

  constructor(targetMs: number) {
    this.targetMs = targetMs;
  }

  get bytes(): number {
    return this.sizeBytes;
  }

  /** `elapsedMs` counts from the request. A small response says nothing, because its long poll may have waited. */
  received(sizeBytes: number, elapsedMs: number): void {
    const isLate = elapsedMs > 2 * this.targetMs && sizeBytes >= RESPONSE_BYTES_MIN;
    if (sizeBytes < this.sizeBytes / 2 && !isLate) return;
    const carried = Math.floor((sizeBytes * this.targetMs) / Math.max(1, elapsedMs));
    this.sizeBytes = Math.max(RESPONSE_BYTES_MIN, carried);
  }
}
