/** Converts and transforms the records that a sink has fetched, and handles those that it rejects. */

import type { RecordHeader } from "../../../../protocol/records/builder.ts";
import type { ConsumerRecord } from "../../../client/requests/fetched-records.ts";
import { RetriableError } from "../../api/errors.ts";
import type { Header, RecordPosition, SinkRecord } from "../../api/records.ts";
import { hasCaptureHeader } from "../../values/reading-header.ts";
import type { RecordErrors, Step } from "../record-errors.ts";
import type { Steps } from "../steps.ts";
import { type DeadLetters, placeOf } from "./dead-letters.ts";

const PUT: Step = { stage: "TASK_PUT", className: "org.apache.kafka.connect.sink.SinkTask" };
const noHeaders: readonly Header[] = Object.freeze([]);

/** It keeps the fetched bytes for a dead letter, where neither a copy nor JSON shows them. */
class Origin implements RecordPosition {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly #fetched: ConsumerRecord;

  constructor(fetched: ConsumerRecord) {
    this.topic = fetched.topic;
    this.partition = fetched.partition;
    this.offset = fetched.offset;
    this.#fetched = fetched;
  }

  static fetchedOf(origin: RecordPosition): ConsumerRecord | null {
    return #fetched in origin ? origin.#fetched : null;
  }
}

export class RecordReader {
  /** Called for a change event that a converter or a transform has failed on, and that was skipped. */
  onSkippedChange: (origin: RecordPosition) => void = () => {};
  readonly #steps: Steps;
  readonly #errors: RecordErrors;
  readonly #deadLetters: DeadLetters | null;

  constructor(steps: Steps, errors: RecordErrors, deadLetters: DeadLetters | null) {
    this.#steps = steps;
    this.#errors = errors;
    this.#deadLetters = deadLetters;
  }

  /**
   * The hot path: it awaits only a converter that returns a promise. A bad record that `isEarly` is just left out,
   * because it is read again when it is its turn.
   */
  async read(batch: readonly ConsumerRecord[], isEarly: (position: RecordPosition) => boolean): Promise<SinkRecord[]> {
    const { key: keyStep, value: valueStep, header: headerStep, transforms } = this.#steps;
    const records: SinkRecord[] = [];
    for (let i = 0; i < batch.length; i++) {
      const fetched = batch[i] as ConsumerRecord;
      const { topic, partition, offset, timestamp } = fetched;
      let step: Step = keyStep;
      try {
        let key = keyStep.converter.toConnectData(topic, fetched.key);
        if (key instanceof Promise) key = await key;
        step = valueStep;
        let value = valueStep.converter.toConnectData(topic, fetched.value);
        if (value instanceof Promise) value = await value;
        step = headerStep;
        let record: SinkRecord | null = {
          topic,
          partition,
          key: key.value,
          keySchema: key.schema,
          value: value.value,
          valueSchema: value.schema,
          timestamp: timestamp < 0 ? null : timestamp,
          headers: fetched.headers.length === 0 ? noHeaders : await this.#decodeHeaders(topic, fetched.headers),
          origin: this.#deadLetters === null ? { topic, partition, offset } : new Origin(fetched),
        };
        for (const transform of transforms) {
          step = transform;
          record = transform.apply(record);
          if (record === null) break;
        }
        if (record !== null) records.push(record);
      } catch (error) {
        if (await this.#errors.retries(fetched, step, error)) i--;
        else if (error instanceof RetriableError || !isEarly(fetched)) {
          await this.#skip(fetched, fetched, step, error);
          if (hasCaptureHeader(fetched)) this.onSkippedChange({ topic, partition, offset });
        }
      }
    }
    return records;
  }

  /** @throws unless errors are tolerated */
  reject({ origin }: SinkRecord, error: Error): Promise<void> {
    return this.#skip(origin, Origin.fetchedOf(origin), PUT, error);
  }

  #skip(origin: RecordPosition, fetched: ConsumerRecord | null, step: Step, error: unknown): Promise<void> {
    const sendDeadLetter = async (): Promise<void> => {
      if (this.#deadLetters === null) return;
      if (fetched === null) throw new TypeError("reject() needs the origin object of a record that put() received.");
      await this.#deadLetters.send(fetched, step, error);
    };
    const { topic, partition, offset } = origin;
    const details = (): string => `topic='${topic}', partition=${partition}, offset=${offset}`;
    return this.#errors.skip({ step, error, place: placeOf(origin), details, sendDeadLetter });
  }

  async #decodeHeaders(topic: string, headers: readonly RecordHeader[]): Promise<Header[]> {
    const decoded: Header[] = [];
    for (const { key, value } of headers) {
      const data = this.#steps.header.converter.toConnectData(topic, value);
      decoded.push({ key, ...(data instanceof Promise ? await data : data) });
    }
    return decoded;
  }
}
