/** Hanging transactions (KIP-664): a partition has an open transaction that no coordinator will end. */

import type { Client } from "../client.ts";
import { check } from "../errors.ts";
import { partitionName } from "../topic-partitions.ts";
import { listTopics, type TopicPartition, topicMetadata } from "./topics.ts";
import { describeProducers, describeTransaction, listTransactions, type PartitionProducer } from "./transactions.ts";

export async function partitionsToSearch(
  client: Client,
  topic: string | undefined,
  partition: number | undefined,
  brokerId: number | undefined,
): Promise<TopicPartition[]> {
  if (topic !== undefined && partition !== undefined) return [{ topic, partition }];
  const topics = await (topic === undefined ? listTopics(client) : topicMetadata(client, [topic]));
  return topics.flatMap(({ name, partitions }) =>
    partitions
      .filter(({ replicaNodes }) => brokerId === undefined || replicaNodes.includes(brokerId))
      .map(({ partitionIndex }) => ({ topic: name, partition: partitionIndex })),
  );
}

/** Among the producers that have not written for `ageMinMs`. Without `brokerId` the leaders are asked. */
export async function findHanging(
  client: Client,
  partitions: readonly TopicPartition[],
  brokerId: number | undefined,
  ageMinMs: number,
): Promise<PartitionProducer[]> {
  const lastWriteMaxMs = client.ports.clock.nowMs() - ageMinMs;
  const open = (await describeProducers(client, partitions, brokerId)).filter(
    ({ currentTxnStartOffset, lastTimestamp }) => currentTxnStartOffset >= 0 && lastTimestamp <= lastWriteMaxMs,
  );
  if (open.length === 0) return [];
  const ongoing = await ongoingPartitions(client, open);
  const suspects = open.filter((each) => !ongoing.has(`${each.producerId} ${partitionName(each)}`));
  // One that ended between the two requests is no longer open.
  const keyOf = (each: PartitionProducer): string =>
    `${each.producerId} ${partitionName(each)} ${each.currentTxnStartOffset}`;
  const distinct = [...new Map(suspects.map((each) => [partitionName(each), each])).values()];
  const stillOpen = new Set(
    distinct.length === 0 ? [] : (await describeProducers(client, distinct, brokerId)).map(keyOf),
  );
  return suspects.filter((each) => stillOpen.has(keyOf(each)));
}

/** "producerId topic-partition" for each partition that a coordinator has in a transaction of these producers. */
async function ongoingPartitions(client: Client, open: readonly PartitionProducer[]): Promise<Set<string>> {
  // The transactions of a coordinator that is offline would look as if they hung.
  const { topics } = await client.retry(() => client.metadata(["__transaction_state"]));
  for (const { partitions } of topics) partitions.forEach(check);
  const ongoing = new Set<string>();
  const producerIdFilters = [...new Set(open.map(({ producerId }) => producerId))];
  for (const { transactionalId } of await listTransactions(client, { producerIdFilters })) {
    const state = await describeTransaction(client, transactionalId);
    for (const { topic, partitions } of state.topics) {
      for (const partition of partitions) ongoing.add(`${state.producerId} ${partitionName({ topic, partition })}`);
    }
  }
  return ongoing;
}
