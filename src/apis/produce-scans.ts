/** Hands the batches of a Produce request to worker threads, and keeps what they found until the append. */
import type { BatchScanner, RecordScan } from "../../base/batch-scanner.ts";
import type { TopicProduceData } from "../../protocol/generated/produce.ts";
import * as batch from "../../protocol/records/batch.ts";
import { codecOf } from "../../protocol/records/codecs.ts";
import type { Replica } from "../partition/replica.ts";

/** By the bytes of the batch. */
export type Scans = ReadonlyMap<Uint8Array, RecordScan | null>;

/**
 * Null if no thread took a batch. `replicaOf` returns nothing for a partition that the client may not write to, so that
 * nothing is decompressed for it.
 */
export function startScans(
  scanner: BatchScanner,
  topics: readonly TopicProduceData[],
  replicaOf: (topic: TopicProduceData, partition: number) => Replica | undefined,
): Promise<Scans> | null {
  let started: Promise<[Uint8Array, RecordScan | null]>[] | null = null;
  for (const topic of topics) {
    for (const { index, records } of topic.partitionData) {
      if (records === null || !isOneBatch(records)) continue;
      const codec = codecOf(batch.compressionId(records, 0));
      if (!scanner.wants(records.length, codec !== "none")) continue;
      const replica = replicaOf(topic, index);
      // To recompress the records, the event loop decompresses them itself.
      if (replica === undefined || (replica.rules.codec ?? codec) !== codec) continue;
      const scanning = scanner.scan(records);
      if (scanning === null) continue;
      started ??= [];
      started.push(scanning.then((scan) => [records, scan]));
    }
  }
  return started && Promise.all(started).then((entries) => new Map(entries));
}

function isOneBatch(records: Uint8Array): boolean {
  const { length } = records;
  return length >= batch.HEADER_SIZE && batch.magic(records, 0) === 2 && batch.sizeBytes(records, 0) === length;
}
