/** Reads single records by their offsets, for a sink that must know what its partition has there. */
import { KafkaError } from "../../../../protocol/errors.ts";
import type { Client } from "../../../client/client.ts";
import { BoundedReader } from "../../../client/consumer/bounded-read.ts";
import type { ConsumerRecord } from "../../../client/requests/fetched-records.ts";
import { readRecordsAt } from "../../../client/requests/partition-read.ts";
import { partitionName } from "../../../client/topic-partitions.ts";
import { RetriableError } from "../../api/errors.ts";
import type { TopicPartition } from "../../api/records.ts";

/** Offsets that are close to each other share a request. */
const FETCH = { maxBytes: 64 << 10, maxWaitMs: 0 };

/** An offset without a record is left out. @throws RetriableError */
export async function fetchRecordsAt(
  client: Client,
  { topic, partition }: TopicPartition,
  offsets: readonly number[],
): Promise<ConsumerRecord[]> {
  const [reader, wanted] = [new BoundedReader(client, () => false), new Set(offsets)];
  const found: ConsumerRecord[] = [];
  let [nextOffset, leaderId] = [0, -1];
  const read = (offset: number) => (brokerId: number) => {
    leaderId = brokerId;
    return readRecordsAt(client, brokerId, { topic, partition, offset }, FETCH);
  };
  for (const offset of [...wanted].sort((a, b) => a - b)) {
    if (offset < nextOffset) continue;
    const result = await reader.read({ topic, partition }, read(offset), leaderId < 0 ? undefined : () => leaderId);
    if (result instanceof KafkaError) {
      if (result.error === "OFFSET_OUT_OF_RANGE") continue;
      const message = `Cannot read offset ${offset} of ${partitionName({ topic, partition })}: ${result.message}`;
      throw new RetriableError(message, { cause: result });
    }
    const { records } = result;
    while (!records.isExhausted) found.push(...records.read(Infinity).filter((each) => wanted.has(each.offset)));
    nextOffset = records.nextOffset;
  }
  return found;
}
