/** One Produce request to one broker. No other client builds one. */

import { ZERO_UUID } from "../../../base/uuid.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { ApiVersions } from "../../../protocol/generated/api-versions.ts";
import { type PartitionProduceResponse, Produce, type ProduceRequest } from "../../../protocol/generated/produce.ts";
import type { TopicPartition } from "../../../protocol/topic-partition.ts";
import { ownVersionsRequest } from "../../../protocol/versions-request.ts";
import type { Client } from "../client.ts";
import { topicFailureOf } from "../errors.ts";
import type { ConnectionCheck } from "../network/connection-check.ts";
import type { PartitionResults } from "../partition-leaders.ts";
import { byTopic, partitionName } from "../topic-partitions.ts";

export interface PartitionBatch extends TopicPartition {
  /** If all batches have one, a broker that knows topic ids rejects a topic that was created again. */
  readonly topicId?: string;
  readonly records: Uint8Array;
}

export interface ProduceOptions {
  /** Default: all. */
  readonly acks?: number;
  readonly transactionalId?: string | null;
  /** The broker has `request.timeout.ms` for replication, and its response this much more. */
  readonly graceMs?: number;
  /** The broker's time for replication, instead of `request.timeout.ms`. */
  readonly replicationTimeoutMs?: number | undefined;
  /** For batches with a producer id, which holds in one cluster. */
  readonly check?: ConnectionCheck | undefined;
}

/** The last version in which the client adds partitions to its transaction (before KIP-890). It names topics. */
const VERSION_MAX = 11;
const ACKS_ALL = -1;
export const purpose = "produce";

/** What a leader has said of a batch that it has accepted. With acks=0, all three are -1. */
export type Appended = Pick<PartitionProduceResponse, "baseOffset" | "logAppendTimeMs" | "logStartOffset">;

const UNACKNOWLEDGED: Appended = { baseOffset: -1, logAppendTimeMs: -1, logStartOffset: -1 };

/** One attempt, with at most one batch for each partition. Each gets its base offset (-1 with acks=0) or an error. */
export async function sendProduce(
  client: Client,
  brokerId: number,
  batches: readonly PartitionBatch[],
  options: ProduceOptions = {},
): Promise<PartitionResults<number>> {
  return (await sendBatches(client, brokerId, batches, options)).map((result, at) => [
    partitionName(batches[at] as PartitionBatch),
    result instanceof KafkaError ? result : result.baseOffset,
  ]);
}

/** As `sendProduce`, with whole results in the order of the batches. */
export async function sendBatches(
  client: Client,
  brokerId: number,
  batches: readonly PartitionBatch[],
  produceOptions: ProduceOptions,
): Promise<(Appended | KafkaError)[]> {
  const { acks = ACKS_ALL, transactionalId = null, graceMs = 0 } = produceOptions;
  const { replicationTimeoutMs = client.requestTimeoutMs } = produceOptions;
  const topicData = byTopic(batches, (name, items) => ({
    name,
    topicId: items[0]?.topicId ?? ZERO_UUID,
    partitionData: items.map(({ partition, records }) => ({ index: partition, records })),
  }));
  const request = { transactionalId, acks, timeoutMs: replicationTimeoutMs, topicData };
  if (acks === 0) {
    const result = await sendUnacknowledged(client, brokerId, request);
    return batches.map(() => result);
  }
  const usesIds = transactionalId === null && topicData.every(({ topicId }) => topicId !== ZERO_UUID);
  const timeoutMs = client.requestTimeoutMs + graceMs;
  const options = { purpose, versionMax: usesIds ? Infinity : VERSION_MAX, timeoutMs, check: produceOptions.check };
  const { responses } = await client.send(brokerId, Produce, request, options);
  const first = responses[0]?.partitionResponses[0];
  if (batches.length === 1 && first?.index === batches[0]?.partition)
    return batches.map(({ topic }) => resultOf(first, topic));
  const received = new Map<string, PartitionProduceResponse>();
  for (const { name, topicId, partitionResponses } of responses) {
    const topic = name || topicData.find((each) => each.topicId === topicId)?.name;
    for (const each of partitionResponses) received.set(`${topic}-${each.index}`, each);
  }
  return batches.map((batch) => resultOf(received.get(partitionName(batch)), batch.topic));
}

function resultOf(response: PartitionProduceResponse | undefined, topic: string): Appended | KafkaError {
  if (response === undefined) return new KafkaError("UNKNOWN_SERVER_ERROR", "The response omits the partition.");
  const errorMessage = response.recordErrors[0]?.batchIndexErrorMessage ?? response.errorMessage;
  const failure = topicFailureOf({ errorCode: response.errorCode, errorMessage }, topic, "Write");
  return failure === null || failure.error === "DUPLICATE_SEQUENCE_NUMBER" ? response : failure;
}

/**
 * With acks=0 a broker sends no response, and reports an error by closing the connection. A small request behind the
 * batches shows that they were read: this bounds what the socket buffers, and reveals a leader change.
 */
async function sendUnacknowledged(
  client: Client,
  brokerId: number,
  request: ProduceRequest,
): Promise<Appended | KafkaError> {
  const broker = await client.broker(brokerId);
  const written = client.send(broker, Produce, request, { purpose, versionMax: VERSION_MAX, expectsResponse: false });
  const read = client.send(broker, ApiVersions, ownVersionsRequest, { purpose, versionMax: 0 }).then(
    () => UNACKNOWLEDGED,
    () => new KafkaError("UNKNOWN_SERVER_ERROR", "The broker closed the connection; with acks=0 it gives no reason."),
  );
  await written;
  return read;
}
