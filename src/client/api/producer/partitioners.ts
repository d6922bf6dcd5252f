/** The built-in partitioners. A message's own `partition` wins; one without a key goes to the online partitions in turn. */
import { partitionForKey } from "../../../../protocol/partitioner.ts";
import { bytesOf } from "../bytes.ts";
import type { ICustomPartitioner } from "../types/producer.ts";
import { partitionOf } from "./pending-send.ts";

const SEED = 0x9747b28c;
const MULTIPLIER = 0x5bd1e995;

function partitionerBy(forKey: (key: Uint8Array, partitionCount: number) => number): ICustomPartitioner {
  return () => {
    const turns = new Map<string, number>();
    return ({ topic, partitionMetadata: partitions, message }) => {
      const named = partitionOf(message);
      if (named !== undefined) return named;
      const key = bytesOf(message.key);
      if (key !== null) return forKey(key, partitions.length);
      // Short-lived producers would otherwise all write to the first partition.
      let turn = turns.get(topic) ?? Math.floor(Math.random() * partitions.length);
      for (let tried = 1; tried < partitions.length && partitions[turn % partitions.length]?.leader === -1; tried++)
        turn++;
      turns.set(topic, (turn + 1) % partitions.length);
      return turn % partitions.length;
    };
  };
}

/**
 * As kafkajs 1 placed keys: MurmurHash2 whose products are doubles, which round, and which also mixes in a partial last
 * word. It differs from Java's for most keys.
 */
function legacyPartitionForKey(key: Uint8Array, partitionCount: number): number {
  const wordAt = (at: number): number =>
    (key[at] ?? 0) | ((key[at + 1] ?? 0) << 8) | ((key[at + 2] ?? 0) << 16) | ((key[at + 3] ?? 0) << 24);
  let hash = SEED ^ key.length;
  for (let at = 0; at < key.length; at += 4) {
    const word = wordAt(at) * MULTIPLIER;
    hash = (hash * MULTIPLIER) ^ ((word ^ (word >>> 24)) * MULTIPLIER);
  }
  if (key.length % 4 > 0) hash = (hash ^ wordAt(key.length & ~3)) * MULTIPLIER;
  hash = (hash ^ (hash >>> 13)) * MULTIPLIER;
  return ((hash ^ (hash >>> 15)) & 0x7fff_ffff) % partitionCount;
}

const DefaultPartitioner = partitionerBy(partitionForKey);

/**
 * The built-in partitioners. `DefaultPartitioner`, also named `JavaCompatiblePartitioner`, puts a key where Java's
 * producer does. `LegacyPartitioner` puts it where kafkajs 1 did.
 */
export const Partitioners: Readonly<
  Record<"DefaultPartitioner" | "JavaCompatiblePartitioner" | "LegacyPartitioner", ICustomPartitioner>
> = {
  DefaultPartitioner,
  JavaCompatiblePartitioner: DefaultPartitioner,
  LegacyPartitioner: partitionerBy(legacyPartitionForKey),
};

/** Whether it is the application's own, and not a built-in one. */
export const isOwnPartitioner = (create: ICustomPartitioner | undefined): boolean =>
  create !== undefined && !Object.values(Partitioners).includes(create);
