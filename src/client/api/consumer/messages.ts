/** Fetched records as the messages and batches that handlers get. */

import type { PartitionFeed } from "../../consumer/partition-feed.ts";
import type { ConsumerRecord } from "../../requests/fetched-records.ts";
import { asBuffer } from "../bytes.ts";
import type { IHeaders } from "../types/config.ts";
import type { Batch, KafkaMessage } from "../types/consumer.ts";

/** Of keys and values. A fetch of compressed batches may hold many times its size, and then makes several batches. */
const BATCH_BYTES_MAX = 16 << 20;

const template: KafkaMessage = {
  magicByte: 2,
  attributes: 0,
  timestamp: "",
  offset: "",
  key: null,
  value: null,
  headers: {},
  isControlRecord: false,
};

/**
 * A copy of a template instead of a literal. V8 sees that a literal's objects outlive a collection while their batch is
 * built, and may allocate all later ones in the old generation, which makes a backlog about 40 % more expensive.
 */
export function messageOf(record: ConsumerRecord, timestamp = String(record.timestamp)): KafkaMessage {
  const { key, value } = record;
  const message = { ...template };
  message.timestamp = timestamp;
  message.offset = String(record.offset);
  message.key = key === null ? null : asBuffer(key);
  message.value = value === null ? null : asBuffer(value);
  message.headers = record.headers.length === 0 ? {} : headersOf(record);
  return message;
}

/** A header without a value is null, as in kafkajs, whose types do not say so either. */
function headersOf({ headers }: ConsumerRecord): IHeaders {
  const all = new Map<string, unknown>();
  for (const { key, value } of headers) {
    const bytes = value && asBuffer(value);
    const earlier = all.get(key);
    if (Array.isArray(earlier)) earlier.push(bytes);
    else all.set(key, earlier === undefined ? bytes : [earlier, bytes]);
  }
  // Unlike an assignment, this also keeps a header named __proto__.
  return Object.fromEntries(all) as IHeaders;
}

export class FetchedBatch implements Batch {
  readonly topic: string;
  readonly partition: number;
  readonly highWatermark: string;
  readonly fetchedOffset: string;
  readonly messages: KafkaMessage[] = [];
  /** Past the markers and aborted records that follow the last message. */
  readonly #endOffset: number;
  readonly #firstOffset: string | null;

  /** Takes the feed's records, and adds them to `records`. A corrupt batch is thrown only when no message precedes it. */
  constructor(feed: PartitionFeed, records: ConsumerRecord[] | null) {
    this.topic = feed.topic;
    this.partition = feed.partition;
    this.highWatermark = String(feed.highWatermark);
    this.fetchedOffset = String(feed.offset);
    let [sizeBytes, timeMs, timestamp] = [0, Number.NaN, ""];
    try {
      while (feed.buffered !== null && sizeBytes < BATCH_BYTES_MAX) {
        for (const record of feed.read(Infinity)) {
          if (record.timestamp !== timeMs) timestamp = String(record.timestamp);
          timeMs = record.timestamp;
          sizeBytes += 1 + (record.key?.length ?? 0) + (record.value?.length ?? 0);
          this.messages.push(messageOf(record, timestamp));
          records?.push(record);
        }
      }
    } catch (failure) {
      if (this.messages.length === 0) throw failure;
      feed.seek(feed.position);
    }
    this.#endOffset = feed.offset;
    this.#firstOffset = this.messages[0]?.offset ?? null;
  }

  isEmpty(): boolean {
    return this.messages.length === 0;
  }

  firstOffset(): string | null {
    return this.#firstOffset;
  }

  lastOffset(): string {
    return String(this.#endOffset - 1);
  }

  offsetLag(): string {
    return String(Math.max(0, Number(this.highWatermark) - this.#endOffset));
  }

  offsetLagLow(): string {
    return this.#firstOffset === null ? "0" : String(Number(this.highWatermark) - 1 - Number(this.#firstOffset));
  }
}
