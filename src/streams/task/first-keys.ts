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
}

/** Whether the key is in a partition that Java's partitioner chose only before partitions were added. */
export function isInFormerPartition(key: Uint8Array, partition: number, partitionCount: number): boolean {
  if (partitionForKey(key, partitionCount) === partition) return false;
  for (let count = partition + 1; count < partitionCount; count++)
    if (partitionForKey(key, count) === partition) return true;
  return false;
}

export class FirstKeys {
  readonly #places = new Map<string, KeyPlace[]>();
  readonly #withFormerKeys = new Set<string>();
  readonly #withOtherKeys = new Set<string>();

  /** Whether any of the topics has grown. */
  get hasGrown(): boolean {
    return [...this.#withFormerKeys].some((topic) => this.isGrown(topic));
  }

  isGrown(topic: string): boolean {
    return this.#withFormerKeys.has(topic) && !this.#withOtherKeys.has(topic);
  }

  /** In the order of each partition's offsets. `record.key` has the bytes that choose the partition. */
  add(record: Omit<PlacedKey, "decoded">, isRead: boolean): void {
    const { source, topic, partition, key, timestamp } = record;
    const places = this.#places.getOrInsertComputed(latin1(key), () => []);
    const known = places.find((each) => each.topic === topic && each.partition === partition);
    if (known !== undefined) {
      known.lastMs = Math.max(known.lastMs, timestamp);
      known.isRead ||= isRead;
      return;
    }
    places.push({ source, topic, partition, firstMs: timestamp, lastMs: timestamp, isRead });
  }

  /** After the last `add`. A key that is sent to several partitions, such as a tick, shows no other partitioner. */
  classify(partitionCountOf: (topic: string) => number): void {
    for (const [id, places] of this.#places) {
      const key = fromLatin1(id);
      for (const [topic, own] of Map.groupBy(places, (each) => each.topic)) {
        const count = partitionCountOf(topic);
        const misplaced = own.filter(({ partition }) => partitionForKey(key, count) !== partition);
        if (misplaced.length === 0) continue;
        if (misplaced.every(({ partition }) => isInFormerPartition(key, partition, count)))
          this.#withFormerKeys.add(topic);
        else if (own.length === 1) this.#withOtherKeys.add(topic);
      }
    }
  }

  /** The key's places in other partitions. */
  elsewhere(key: Uint8Array, partition: number): KeyPlace[] {
    return this.#places.get(latin1(key))?.filter((each) => each.partition !== partition) ?? [];
  }
}
