/**
 * The keys of the first records in the partitions of a subtopology's inputs. If partitions were added to a topic, these
 * records are where its former count put them, and a key's later records can be in another partition.
 *
 * Kafka does not record that a topic has grown. It shows in the records: some are not where Java's partitioner puts
 * them, and each of those is where it would put them with fewer partitions. Another partitioner fails that test within
 * a few keys, because it also misplaces keys in the last partition.
 *
 * No I/O.
 */
import { partitionForKey } from "../../../protocol/partitioner.ts";
import { fromLatin1, latin1 } from "../bytes.ts";
import type { PlacedKey } from "../topology/specs.ts";

/** The sampled records of one key in one partition. */
export interface KeyPlace extends Pick<PlacedKey, "source" | "topic" | "partition"> {
  readonly firstMs: number;
  lastMs: number;
  /** False if the application has begun after these records. */
  isRead: boolean;
  /** The last of them is a tombstone. */
  isDeleted: boolean;
}

/** Whether the key is in a partition that Java's partitioner chose only before partitions were added. */
export function isInFormerPartition(key: Uint8Array, partition: number, partitionCount: number): boolean {
  if (partitionForKey(key, partitionCount) === partition) return false;
  for (let count = partition + 1; count < partitionCount; count++)
    if (partitionForKey(key, count) === partition) return true;
  return false;
}

/** So many keys in former partitions are no ticks. */
const MANY_KEYS = 8;
/** A producer sends a tick to all partitions within this time. */
const TICK_MS = 1_000;

export class FirstKeys {
  /** By the key's bytes, as Latin-1. */
  readonly places = new Map<string, KeyPlace[]>();
  readonly #grown = new Set<string>();

  /** Whether any of the topics has grown. */
  get hasGrown(): boolean {
    return this.#grown.size > 0;
  }

  isGrown(topic: string): boolean {
    return this.#grown.has(topic);
  }

  /** In the order of each partition's offsets. `record.key` has the bytes that choose the partition. */
  add(record: Omit<PlacedKey, "decoded">, isRead: boolean, isDeleted = false): void {
    const { source, topic, partition, key, timestamp } = record;
    const places = this.places.getOrInsertComputed(latin1(key), () => []);
    const known = places.find((each) => each.topic === topic && each.partition === partition);
    if (known === undefined) {
      places.push({ source, topic, partition, firstMs: timestamp, lastMs: timestamp, isRead, isDeleted });
      return;
    }
    known.lastMs = Math.max(known.lastMs, timestamp);
    known.isRead ||= isRead;
    known.isDeleted = isDeleted;
  }

  /** After the last `add`, for each topic. */
  classify(topic: string, partitionCount: number): void {
    const former: { readonly firstMs: number; readonly isTick: boolean }[] = [];
    let lastPartitionFromMs = Infinity;
    for (const [id, places] of this.places) {
      const key = fromLatin1(id);
      const own = places.filter((each) => each.topic === topic);
      for (const { partition, firstMs } of own)
        if (partition === partitionCount - 1) lastPartitionFromMs = Math.min(lastPartitionFromMs, firstMs);
      const misplaced = own.filter(({ partition }) => partitionForKey(key, partitionCount) !== partition);
      if (misplaced.length === 0) continue;
      if (misplaced.every(({ partition }) => isInFormerPartition(key, partition, partitionCount))) {
        const times = own.map(({ firstMs }) => firstMs);
        const isTick = own.length > 1 && Math.max(...times) - Math.min(...times) < TICK_MS;
        former.push({ firstMs: Math.min(...misplaced.map(({ firstMs }) => firstMs)), isTick });
      }
      // A key that is sent to several partitions, such as a tick, shows no other partitioner.
      else if (own.length === 1) return;
    }
    // A few keys may be there on purpose. They count only if they are older than all that the last partition has.
    const hasOldKey = former.some(({ firstMs, isTick }) => !isTick && firstMs < lastPartitionFromMs);
    if (former.length >= MANY_KEYS || hasOldKey) this.#grown.add(topic);
  }

  placesOf(key: Uint8Array): readonly KeyPlace[] {
    return this.places.get(latin1(key)) ?? [];
  }
}
