/** Partitions records as the Java producer does, and writes them with acks=all. */
import { ZERO_UUID } from "../../../base/uuid.ts";
import { code, type ErrorName, KafkaError } from "../../../protocol/errors.ts";
import { partitionForKey } from "../../../protocol/partitioner.ts";
import { HEADER_SIZE } from "../../../protocol/records/batch.ts";
import { RecordBatchBuilder } from "../../../protocol/records/builder.ts";
import { partitionName } from "../../client/admin/topics.ts";
import { NO_LEADER, type TopicImage } from "../../metadata/image.ts";
import { topicNameProblem } from "../../metadata/topic-names.ts";
import type { TopicPartition } from "../api-types.ts";
import { checked, failureIn, TooManyRequests } from "../errors.ts";
import { apis } from "../kafka/forwardable.ts";
import { atLeaders, partitionsOf, requestMetadata, unknownTopic } from "../kafka/partitions.ts";
import type { Session } from "../kafka/session.ts";
import { limits } from "../limits.ts";
import { type EncodedRecord, sizeOf } from "./codec.ts";

export interface Written {
  readonly partition: number;
  readonly offset: number | KafkaError;
}

interface Batch {
  /** Of its records in the request. */
  readonly indexes: readonly number[];
  readonly bytes: Uint8Array;
}

interface Queue extends TopicPartition {
  readonly batches: Batch[];
}

const ACKS_ALL = -1;
/** The most that a record takes besides its key, value and headers. */
const RECORD_OVERHEAD_BYTES = 36;
/** How long to wait for a new topic or a new leader. */
const RETRY_MS = 5_000;
const BACKOFF_MS = 25;
const leaderErrors: ReadonlySet<ErrorName> = new Set([
  "NOT_LEADER_OR_FOLLOWER",
  "LEADER_NOT_AVAILABLE",
  "UNKNOWN_TOPIC_OR_PARTITION",
]);

/** One result for each record, in order. @throws KafkaError if no record was written */
export async function produceRecords(
  session: Session,
  name: string,
  records: readonly EncodedRecord[],
): Promise<Written[]> {
  session.require("WRITE", "TOPIC", name);
  const { clock } = session.services;
  const topic = session.image.topicsByName.get(name) ?? (await autoCreate(session, name));
  let queues = queuesOf(session, topic, records);
  const written = new Array<Written>(records.length);
  const deadlineMs = clock.ticksMs() + RETRY_MS;
  while (queues.length > 0) {
    const results = await atLeaders(session, queues, (leader, own) => sendFirstBatches(session, leader, own));
    let retries = false;
    for (const queue of queues) {
      const { partition, batches } = queue;
      const result = results.get(partitionName(queue)) ?? new KafkaError("UNKNOWN_SERVER_ERROR");
      if (typeof result === "number") {
        for (const [delta, index] of (batches.shift() as Batch).indexes.entries())
          written[index] = { partition, offset: result + delta };
      } else if (leaderErrors.has(result.error) && clock.ticksMs() < deadlineMs) {
        retries = true;
      } else {
        // Later batches fail too, so that a partition never has a record without those before it.
        for (const index of batches.splice(0).flatMap(({ indexes }) => indexes))
          written[index] = { partition, offset: result };
      }
    }
    queues = queues.filter(({ batches }) => batches.length > 0);
    if (retries) await session.sleep(BACKOFF_MS);
  }
  if (written.every(({ offset }) => offset instanceof KafkaError)) throw written[0]?.offset;
  return written;
}

/** By a producer's Metadata request, which checks the CREATE permission. */
async function autoCreate(session: Session, name: string): Promise<TopicImage> {
  const problem = topicNameProblem(name);
  if (problem !== null) throw new KafkaError("INVALID_TOPIC_EXCEPTION", problem);
  const [answer] = await requestMetadata(session, name, true);
  const isPending = [code("UNKNOWN_TOPIC_OR_PARTITION"), code("LEADER_NOT_AVAILABLE")].includes(answer?.errorCode ?? 0);
  if (!isPending) checked(answer);
  const waitMs = session.services.config.get("auto.create.topics.enable") ? RETRY_MS : 0;
  for (let waitedMs = 0; ; waitedMs += BACKOFF_MS) {
    const topic = session.image.topicsByName.get(name);
    if (topic !== undefined) return topic;
    if (waitedMs >= waitMs) throw unknownTopic(name);
    await session.sleep(BACKOFF_MS);
  }
}

function queuesOf(session: Session, topic: TopicImage, records: readonly EncodedRecord[]): Queue[] {
  const { clock, config } = session.services;
  let sticky: number | undefined;
  const byPartition = Map.groupBy(records.keys(), (index) => {
    const { partition, key } = records[index] as EncodedRecord;
    if (partition !== undefined) return partition;
    if (key !== null) return partitionForKey(key, topic.partitions.size);
    sticky ??= anyPartition(session, topic);
    return sticky;
  });
  const bytesMax = config.topic(topic.name).get("max.message.bytes");
  const nowMs = clock.nowMs();
  return partitionsOf(topic, [...byPartition.keys()]).map((each) => {
    return { ...each, batches: batchesOf(records, byPartition.get(each.partition) ?? [], bytesMax, nowMs) };
  });
}

/** The records of a request that have no key stay together, in a partition with a leader if there is one. */
function anyPartition({ services }: Session, { partitions }: TopicImage): number {
  const first = services.random.below(partitions.size);
  for (let step = 0; step < partitions.size; step++) {
    const partition = (first + step) % partitions.size;
    if (partitions.get(partition)?.leader !== NO_LEADER) return partition;
  }
  return first;
}

/** A record that is too large gets a batch of its own, which the leader rejects. */
function batchesOf(
  records: readonly EncodedRecord[],
  indexes: readonly number[],
  bytesMax: number,
  nowMs: number,
): Batch[] {
  const groups: { indexes: number[]; size: number }[] = [];
  for (const index of indexes) {
    const size = RECORD_OVERHEAD_BYTES + sizeOf(records[index] as EncodedRecord);
    const last = groups.at(-1);
    if (last === undefined || last.size + size > bytesMax) {
      groups.push({ indexes: [index], size: HEADER_SIZE + size });
    } else {
      last.indexes.push(index);
      last.size += size;
    }
  }
  return groups.map((group) => {
    const builder = new RecordBatchBuilder({}, group.size);
    for (const index of group.indexes) {
      const { timestamp = nowMs, key, value, headers } = records[index] as EncodedRecord;
      builder.append(timestamp, key, value, headers);
    }
    return { indexes: group.indexes, bytes: builder.build() };
  });
}

async function sendFirstBatches(
  session: Session,
  leader: number,
  queues: Queue[],
): Promise<[string, number | KafkaError][]> {
  const { topic: name } = queues[0] as Queue;
  const partitionData = queues.map(({ partition, batches }) => ({
    index: partition,
    records: (batches[0] as Batch).bytes,
  }));
  const topicData = [{ name, topicId: ZERO_UUID, partitionData }];
  const request = { transactionalId: null, acks: ACKS_ALL, timeoutMs: limits.timeoutMs, topicData };
  const requestBytes = partitionData.reduce((sum, { records }) => sum + records.length, 0);
  try {
    const { responses } = await session.callAt(leader, apis.produce, request, { requestBytes });
    return (responses[0]?.partitionResponses ?? []).map((each) => [
      `${name}-${each.index}`,
      failureIn(each) ?? each.baseOffset,
    ]);
  } catch (failure) {
    if (!(failure instanceof TooManyRequests)) throw failure;
    return queues.map((queue) => [partitionName(queue), failure]); // earlier batches may have been written
  }
}
