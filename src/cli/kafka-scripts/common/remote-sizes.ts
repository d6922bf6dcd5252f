/** The bytes of each partition in tiered storage. No Kafka API reports them, so they come from the metadata topic. */

import { Catalog } from "../../../broker/tiered/metadata/catalog.ts";
import { METADATA_TOPIC, readRecord } from "../../../broker/tiered/metadata/records.ts";
import { allOffsets, listOffsets, offsetTimes } from "../../../client/admin/leaders.ts";
import { listTopics, partitionsOf } from "../../../client/admin/topics.ts";
import type { Client } from "../../../client/client.ts";
import { Consumer } from "../../../client/consumer/consumer.ts";
import { partitionName } from "../../../client/topic-partitions.ts";

/** By partition name. Empty if the cluster has no tiered storage, or hides its metadata topic from the caller. */
export async function remoteSizes(client: Client): Promise<Map<string, number>> {
  const topics = await listTopics(client);
  const metadata = topics.find(({ name }) => name === METADATA_TOPIC);
  if (metadata === undefined) return new Map();
  const partitions = partitionsOf(metadata);
  const starts = allOffsets(await listOffsets(client, partitions, offsetTimes.earliest));
  const ends = allOffsets(await listOffsets(client, partitions, offsetTimes.latest));
  const unread = new Map([...ends].filter(([name, end]) => end > (starts.get(name) as number)));
  const catalog = new Catalog();
  const consumer = new Consumer(client, { warn: () => {} });
  try {
    for (const each of partitions) if (unread.has(partitionName(each))) consumer.assign(each, "earliest");
    while (unread.size > 0) {
      const records = await consumer.poll(client.requestTimeoutMs);
      if (records.length === 0) throw new Error(`${[...unread.keys()][0]} could not be read to its end`);
      for (const record of records) {
        const parsed = record.value === null ? null : readRecord(record.value);
        if (parsed !== null) catalog.apply(parsed);
        const name = partitionName(record);
        if (record.offset + 1 >= (unread.get(name) ?? 0)) unread.delete(name);
      }
    }
  } finally {
    await consumer.close();
  }
  // A deleted topic's segments stay listed for a while, and a new topic may have its name.
  const ids = new Set(topics.map(({ topicId }) => topicId));
  const current = [...catalog.all()].filter(({ id }) => ids.has(id.topicId));
  return new Map(current.map(({ id, readableBytes }) => [partitionName(id), readableBytes]));
}
