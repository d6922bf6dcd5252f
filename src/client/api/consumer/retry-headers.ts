/**
 * The headers of a message in a retry or dead-letter topic. Their names and encodings are those of Spring Kafka's
 * `KafkaHeaders` and `RetryTopicHeaders`, which Kafka's web tools display. No I/O.
 */
import type { RecordHeader } from "../../../../protocol/records/builder.ts";
import type { ConsumerRecord } from "../../requests/fetched-records.ts";
import { asBuffer } from "../bytes.ts";
import { causesOf } from "./handlers.ts";

const ORIGINAL = "kafka_dlt-original-";
const EXCEPTION = "kafka_dlt-exception-";
const RETRY = "retry_topic-";
/** Of an error's text, so that it does not make the message too large. */
const TEXT_CHARACTERS_MAX = 4_000;

/** Where a message was before its first failure. */
export type Origin = Pick<ConsumerRecord, "topic" | "partition" | "offset" | "timestamp" | "timestampType">;

export interface Failure {
  readonly origin: Origin;
  readonly groupId: string;
  readonly error: Error;
  /** How often the handler has failed on the message, this time included. */
  readonly failureCount: number;
  /** When the message is to be handled again, in ms since the epoch. */
  readonly dueMs: number;
}

const text = (value: unknown): Buffer => Buffer.from(String(value).slice(0, TEXT_CHARACTERS_MAX));

function int64(value: number): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeBigInt64BE(BigInt(value));
  return bytes;
}

const int32 = (value: number): Buffer => int64(value).subarray(4);

/** The message's own headers, followed by those of this failure. Those of an earlier failure are replaced. */
export function failureHeaders(own: readonly RecordHeader[], failure: Failure): RecordHeader[] {
  const { origin, groupId, error, failureCount, dueMs } = failure;
  const values = {
    [`${ORIGINAL}topic`]: text(origin.topic),
    [`${ORIGINAL}partition`]: int32(origin.partition),
    [`${ORIGINAL}offset`]: int64(origin.offset),
    [`${ORIGINAL}timestamp`]: int64(origin.timestamp),
    [`${ORIGINAL}timestamp-type`]: text(origin.timestampType ?? "NoTimestampType"),
    [`${ORIGINAL}consumer-group`]: text(groupId),
    [`${EXCEPTION}fqcn`]: text(error.name),
    [`${EXCEPTION}cause-fqcn`]: text(causesOf(error).at(-1)?.name),
    [`${EXCEPTION}message`]: text(error.message),
    [`${EXCEPTION}stacktrace`]: text(error.stack ?? ""),
    // Spring reads the two times as signed integers of any length, and counts the attempt that comes next.
    [`${RETRY}original-timestamp`]: int64(origin.timestamp),
    [`${RETRY}backoff-timestamp`]: int64(dueMs),
    [`${RETRY}attempts`]: int32(failureCount + 1),
  };
  const kept = own.filter(({ key }) => !Object.hasOwn(values, key));
  return [...kept, ...Object.entries(values).map(([key, value]) => ({ key, value }))];
}

function lastHeader({ headers }: ConsumerRecord, name: string): Buffer | null {
  const value = headers.findLast(({ key }) => key === name)?.value ?? null;
  return value && asBuffer(value);
}

function integerOf(record: ConsumerRecord, name: string, sizeBytes: 4 | 8): number | null {
  const bytes = lastHeader(record, name);
  if (bytes?.length !== sizeBytes) return null;
  const value = sizeBytes === 4 ? bytes.readInt32BE() : Number(bytes.readBigInt64BE());
  return Number.isSafeInteger(value) ? value : null;
}

/** Null if the message does not say. Spring writes as few bytes as the number needs, which is six for today. */
export function dueMsOf(record: ConsumerRecord): number | null {
  const name = `${RETRY}backoff-timestamp`;
  const bytes = lastHeader(record, name);
  return bytes?.length === 6 ? bytes.readIntBE(0, 6) : integerOf(record, name, 8);
}

/** Null for a message without these headers, which something else has written to the retry topic. */
export function originOf(record: ConsumerRecord): Origin | null {
  const topic = lastHeader(record, `${ORIGINAL}topic`)?.toString();
  const partition = integerOf(record, `${ORIGINAL}partition`, 4) ?? -1;
  const offset = integerOf(record, `${ORIGINAL}offset`, 8) ?? -1;
  if (topic === undefined || partition < 0 || offset < 0) return null;
  const type = lastHeader(record, `${ORIGINAL}timestamp-type`)?.toString();
  return {
    topic,
    partition,
    offset,
    timestamp: integerOf(record, `${ORIGINAL}timestamp`, 8) ?? record.timestamp,
    timestampType: type === "CreateTime" || type === "LogAppendTime" ? type : null,
  };
}
