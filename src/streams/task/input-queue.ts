/** The records of one partition for a task. The first is decoded early, because its timestamp decides its turn. */
import type { ConsumerRecord } from "../../client/requests/fetched-records.ts";
import { withoutSchemaHeaders } from "../schema-headers.ts";
import { deserialize } from "../serdes.ts";
import { copyHeader } from "../state/state-store.ts";
import type { Origin, SourceSpec, StreamRecord } from "../topology/specs.ts";
import type { Failures } from "./failures.ts";
import { RecordLoader } from "./record-loader.ts";

export interface PartitionInput {
  readonly topic: string;
  readonly partition: number;
  /** Of the record that `peek` returns or will return; -1 until it is known. */
  readonly position: number;
  /** The broker has, or may have, records that have not been fetched. */
  readonly isBehind: boolean;
  peek(): ConsumerRecord | null;
  advance(): void;
}

export interface Head {
  readonly record: StreamRecord;
  readonly origin: Origin;
}

const noHeaders: Origin["headers"] = [];

export class InputQueue {
  readonly source: SourceSpec;
  readonly input: PartitionInput;
  /** The highest timestamp that has been processed. */
  time = -1;
  readonly #failures: Failures;
  readonly #loader: RecordLoader;
  readonly #checksKeys: boolean;
  #head: Head | null = null;

  constructor(source: SourceSpec, input: PartitionInput, failures: Failures, wake: () => void, checksKeys: boolean) {
    this.#checksKeys = checksKeys;
    this.source = source;
    this.input = input;
    this.#failures = failures;
    this.#loader = new RecordLoader(source.name, source, failures, wake);
  }

  /** A serde is loading what it needs for the first record. */
  get isLoading(): boolean {
    return this.#loader.isLoading;
  }

  /** @throws RecordError */
  head(): Head | null {
    while (this.#head === null && !this.isLoading) {
      const raw = this.input.peek();
      if (raw === null) break;
      this.#head = this.#decode(raw);
      if (this.#head === null && !this.isLoading) this.input.advance();
    }
    return this.#head;
  }

  /** Moves past the head. */
  advance(): void {
    const { timestamp } = (this.#head as Head).record;
    if (timestamp > this.time) this.time = timestamp;
    this.skip();
  }

  /** Moves past the head, whose time does not count. */
  skip(): void {
    this.#head = null;
    this.input.advance();
  }

  #decode(raw: ConsumerRecord): Head | null {
    const { name, keySerde, valueSerde, timestampExtractor } = this.source;
    const origin = this.#originOf(raw);
    try {
      const framed = withoutSchemaHeaders(this.source, raw);
      if (!this.#loader.isReady(framed)) return null;
      const key = deserialize(keySerde, framed.key, raw.topic);
      const value = deserialize(valueSerde, framed.value, raw.topic);
      const record = { key, value, timestamp: raw.timestamp, headers: framed.headers };
      if (timestampExtractor !== undefined) record.timestamp = timestampExtractor(record);
      if (Number.isSafeInteger(record.timestamp) && record.timestamp >= 0) {
        return { record, origin: this.#checksKeys && key !== null ? this.#withKey(origin, raw, key) : origin };
      }
      throw new RangeError(`Its timestamp must be an integer of at least 0, but is ${record.timestamp}`);
    } catch (cause) {
      this.#failures.failed("decode", name, origin, cause);
      return null;
    }
  }

  #withKey(origin: Origin, raw: ConsumerRecord, decoded: unknown): Origin {
    const { topic, partition, offset, timestamp, key, value, headers } = origin;
    const bytes = key ?? new Uint8Array(raw.key as Uint8Array);
    const placed = { source: this.source, topic, partition, offset, decoded, key: bytes, timestamp };
    return { topic, partition, offset, timestamp, key, value, headers, placed };
  }

  /** A cache keeps it, so it must hold no view of the fetch response. */
  #originOf({ topic, partition, offset, timestamp, key, value, headers }: ConsumerRecord): Origin {
    if (this.#failures.settings.deadLetterTopic === null) {
      return { topic, partition, offset, timestamp, key: null, value: null, headers: noHeaders };
    }
    const copy = (bytes: Uint8Array | null): Uint8Array | null => (bytes === null ? null : new Uint8Array(bytes));
    return {
      topic,
      partition,
      offset,
      timestamp,
      key: copy(key),
      value: copy(value),
      headers: headers.map(copyHeader),
    };
  }
}
