/** Reads the first records of a subtopology's inputs, for `FirstKeys`. */
import { KafkaError } from "../../../protocol/errors.ts";
import { committedOffsets } from "../../client/admin/groups.ts";
import { allOffsets, askLeaders, listOffsets, offsetTimes } from "../../client/admin/leaders.ts";
import type { ConsumerRecord } from "../../client/requests/fetched-records.ts";
import { readRecordsAt } from "../../client/requests/partition-read.ts";
import { partitionName } from "../../client/topic-partitions.ts";
import { FirstKeys } from "../task/first-keys.ts";
import { GROWN_MARK } from "../task/key-placement.ts";
import { decodeOffsetMetadata } from "../task/offset-metadata.ts";
import type { SourceSpec } from "../topology/specs.ts";
import type { RestoreContext } from "./restore.ts";

export interface SampledInput {
  readonly source: SourceSpec;
  readonly topic: string;
}

/** Records from before a topic grew are in its lowest partitions. */
const PARTITIONS_MAX = 64;
const BYTES_PER_PARTITION = 256 << 10;
const RECORDS_PER_PARTITION = 2_000;

/** Null unless an input has grown. The reader's metadata must have the topics. */
export async function readFirstKeys(
  { client, reader, settings }: RestoreContext,
  inputs: readonly SampledInput[],
): Promise<FirstKeys | null> {
  const countOf = (topic: string): number => reader.metadata.topics.get(topic)?.partitions.length ?? 0;
  const places = inputs.flatMap((input) =>
    Array.from({ length: Math.min(countOf(input.topic), PARTITIONS_MAX) }, (_, partition) => ({ ...input, partition })),
  );
  const readHead = async (leaderId: number, place: (typeof places)[number]): Promise<ConsumerRecord[]> => {
    const offset = allOffsets(await listOffsets(client, [place], offsetTimes.earliest)).get(partitionName(place)) ?? 0;
    const options = { maxBytes: BYTES_PER_PARTITION, maxWaitMs: 0, minBytes: 0, isolationLevel: 1 };
    const { records } = await readRecordsAt(client, leaderId, { ...place, offset }, options);
    const head: ConsumerRecord[] = [];
    while (!records.isExhausted && head.length < RECORDS_PER_PARTITION)
      head.push(...records.read(RECORDS_PER_PARTITION - head.length));
    return head;
  };
  const readAll = (leaderId: number, own: typeof places): Promise<[string, ConsumerRecord[] | Error][]> =>
    Promise.all(own.map(async (place) => [partitionName(place), await readHead(leaderId, place).catch(overtaken)]));
  const [heads, offsets] = await Promise.all([
    askLeaders<(typeof places)[number], ConsumerRecord[]>(client, places, readAll),
    committedOffsets(client, settings.applicationId),
  ]);
  const committedOf = new Map(offsets.map((each) => [partitionName(each), each]));
  const keys = new FirstKeys();
  for (const place of places) {
    const { source } = place;
    const head = heads.get(partitionName(place)) ?? [];
    if (head instanceof Error) throw head;
    const { offset: committed = -1, metadata = "" } = committedOf.get(partitionName(place)) ?? {};
    const { time, marks } = decodeOffsetMetadata(metadata ?? "");
    const readFromMs = marks.get(GROWN_MARK) ?? Infinity;
    const startsAtBeginning = (source.offsetReset ?? settings.offsetReset) === "earliest";
    for (const { key, value, offset, timestamp } of head) {
      if (key === null) continue;
      const isAhead = committed < 0 ? startsAtBeginning : offset >= committed;
      const isRead = isAhead || (time >= 0 && timestamp >= readFromMs);
      keys.add(
        { ...place, offset, timestamp, key: source.keySerde.partitionKey?.(key) ?? key },
        isRead,
        value === null,
      );
    }
  }
  for (const { topic } of inputs) keys.classify(topic, countOf(topic));
  return keys.hasGrown ? keys : null;
}

/** Retention may delete the first records between the two requests. */
function overtaken(failure: Error): Error {
  const isOvertaken = failure instanceof KafkaError && failure.error === "OFFSET_OUT_OF_RANGE";
  return isOvertaken ? new KafkaError("OFFSET_NOT_AVAILABLE", failure.message) : failure;
}
