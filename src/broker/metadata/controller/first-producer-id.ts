/**
 * Where a new cluster's producer ids begin. In Apache Kafka that is 0. A producer that outlives its cluster keeps its
 * id, so a new cluster at the same address would give it to a second producer, and drop batches as duplicates.
 */
import { portableXxHash32 } from "../../../../base/xxhash32.ts";

export const PRODUCER_ID_BLOCK_SIZE = 1000;
/** Clusters with a mirror have ranges from 2^32 on (ADR 35). */
const FIRST_IDS = { from: 1_000_000_000, to: 2_000_000_000 };

/** A broker's incarnation id is random, while a container image may give every cluster the same cluster id. */
export function firstProducerId(incarnationId: string): number {
  const blockCount = (FIRST_IDS.to - FIRST_IDS.from) / PRODUCER_ID_BLOCK_SIZE;
  const block = portableXxHash32(new TextEncoder().encode(incarnationId)) % blockCount;
  return FIRST_IDS.from + block * PRODUCER_ID_BLOCK_SIZE;
}

/**
 * A mirror or a restore resets the copied producers with ids below this. It includes all first ids, so that the copy's
 * markers and end offsets do not depend on which of two clusters has drawn the higher one.
 */
export function ownProducerIdsEnd(nextProducerId: number): number {
  return nextProducerId < FIRST_IDS.from ? Math.max(0, nextProducerId) : Math.max(nextProducerId, FIRST_IDS.to);
}
