/** Transforms and converts a source's records, and hands them to the producer. */

import { KafkaError } from "../../../../protocol/errors.ts";
import type { RecordHeader } from "../../../../protocol/records/builder.ts";
import type { Client } from "../../../client/client.ts";
import { contentBytes, type Producer } from "../../../client/producer/producer.ts";
import type { DeliveryCallback } from "../../../client/producer/producer-batch.ts";
import { DataError } from "../../api/errors.ts";
import type { Header, SourceRecord } from "../../api/records.ts";
import { rowPlaceOf } from "../../connectors/change-capture/row-place.ts";
import { javaString } from "../../values/java-text.ts";
import type { SourcePlan } from "../config/connector-config.ts";
import { mapText } from "../offsets/offset-store.ts";
import type { BadRecord, RecordErrors, Step } from "../record-errors.ts";
import { type Steps, stepsOf } from "../steps.ts";
import type { TaskRun } from "../task-run.ts";
import { ensureTopic } from "../topics.ts";
import type { Deliveries } from "./deliveries.ts";
import type { PendingPoll } from "./pending-offsets.ts";

const PRODUCE: Step = { stage: "KAFKA_PRODUCE", className: "org.apache.kafka.clients.producer.KafkaProducer" };
const noHeaders: readonly RecordHeader[] = [];
/**
 * A record of this size gets its own delivery callback, so that a rejection names it exactly. Smaller ones share a
 * callback, which saves an allocation for each.
 */
const LARGE_RECORD_BYTES = 32 * 1024;
const SIZE_REMEDY =
  "Raise the connector's producer.override.max.request.size and the topic's max.message.bytes above the record's size";
const ROW_SIZE_REMEDY = `${SIZE_REMEDY}, or add the large column to column.exclude.list`;
const STEP_REMEDY =
  "Correct the cause, or set errors.tolerance=all to skip such records and lose them. Then restart the task.";

const newCallbacks = (): Map<string, DeliveryCallback> => new Map();
const isTooLarge = (error: Error): boolean => error instanceof KafkaError && error.error === "MESSAGE_TOO_LARGE";
const asSentence = (text: string): string => (text.endsWith(".") ? text : `${text}.`);

export class RecordWriter {
  readonly #run: TaskRun;
  readonly #plan: SourcePlan;
  readonly #producer: Producer;
  readonly #errors: RecordErrors;
  readonly #steps: Steps;
  readonly #deliveries: Deliveries | null;
  #admin: Client | null = null;

  constructor(run: TaskRun, plan: SourcePlan, producer: Producer, errors: RecordErrors, deliveries: Deliveries | null) {
    this.#deliveries = deliveries;
    this.#run = run;
    this.#plan = plan;
    this.#producer = producer;
    this.#errors = errors;
    this.#steps = stepsOf(plan);
  }

  /** The hot path: it awaits only a converter that returns a promise, a new topic, and a full buffer. */
  async write(records: readonly SourceRecord[], poll: PendingPoll): Promise<void> {
    const producer = this.#producer;
    const { key: keyStep, value: valueStep, header: headerStep, transforms } = this.#steps;
    // By the topic after the transforms, and then by the topic before them.
    const callbacks = new Map<string, Map<string, DeliveryCallback>>();
    const nowMs = Date.now();
    for (let i = 0; i < records.length; i++) {
      const polled = records[i] as SourceRecord;
      const sourceTopic = polled.topic;
      let record: SourceRecord | null = polled;
      if (record.awaitsEarlier) {
        await producer.flush();
        if (this.#run.failure !== null) return;
      }
      let step: Step = PRODUCE;
      let key: Uint8Array | null | Promise<Uint8Array | null>;
      let value: typeof key;
      let headers = noHeaders;
      try {
        for (const transform of transforms) {
          step = transform;
          record = transform.apply(record);
          if (record === null) break;
        }
        if (record === null) continue;
        step = PRODUCE;
        checkRecord(record);
        step = headerStep;
        if (record.headers !== undefined && record.headers.length > 0) {
          headers = await this.#encodeHeaders(record.topic, record.headers);
        }
        step = keyStep;
        key = keyStep.converter.fromConnectData(record.topic, record.keySchema ?? null, record.key ?? null);
        if (key instanceof Promise) key = await key;
        step = valueStep;
        value = valueStep.converter.fromConnectData(record.topic, record.valueSchema ?? null, record.value ?? null);
        if (value instanceof Promise) value = await value;
      } catch (error) {
        if (await this.#errors.retries(polled, step, error)) i--;
        else await this.#skip(polled, step, error);
        continue;
      }
      const { topic } = record;
      const partition = record.partition ?? undefined;
      if ((partition ?? 0) >= producer.partitionCount(topic)) await this.#prepare(topic, partition ?? 0);
      poll.outstanding++;
      const timestamp = record.timestamp ?? -1;
      const encoded = { timestamp: timestamp < 0 ? nowMs : timestamp, key, value, headers };
      const bytes = contentBytes(encoded);
      const shared = callbacks.getOrInsertComputed(topic, newCallbacks);
      const isLarge = bytes >= LARGE_RECORD_BYTES || producer.sizeError(bytes) !== null;
      let delivered = isLarge ? this.#callbackOf(poll, polled, topic, bytes) : shared.get(sourceTopic);
      if (delivered === undefined) {
        delivered = this.#callbackOf(poll, polled, topic, null);
        shared.set(sourceTopic, delivered);
      }
      if (key !== null) this.#deliveries?.sending(sourceTopic, topic, producer.partitionCount(topic));
      if (!producer.send(topic, encoded, delivered, partition)) await producer.waitForSpace();
      if (this.#run.failure !== null) return;
    }
    poll.outstanding--;
    for (const topic of callbacks.keys()) this.#run.topicUsed(topic);
  }

  /** @throws unless errors are tolerated */
  async #skip(record: SourceRecord, step: Step, error: unknown): Promise<void> {
    try {
      await this.#errors.skip(badRecord(record, step, error));
    } catch (failure) {
      if (!(failure instanceof DataError)) throw failure;
      throw new DataError(`${asSentence(failure.message)} ${STEP_REMEDY}`, { cause: error });
    }
    this.#deliveries?.skipped(record.topic, `${step.className} failed on it`);
  }

  /**
   * A failed record stays outstanding, so no later offset is stored. `bytes` is null if later records share the
   * callback. The callback must not keep the record, whose memory buffer.memory does not count.
   */
  #callbackOf(poll: PendingPoll, record: SourceRecord, topic: string, bytes: number | null): DeliveryCallback {
    const sourceTopic = record.topic;
    const row = rowPlaceOf(record);
    return (error) => {
      if (error === null) {
        poll.outstanding--;
        this.#run.hasDelivered = this.#plan.transactionMs === null;
        return;
      }
      const place = placeOf(topic, row !== null && bytes === null ? `${row}, or a later row` : row, bytes);
      if (this.#isTolerated(error)) {
        poll.outstanding--;
        this.#deliveries?.skipped(sourceTopic, "it was too large");
        this.#errors.skip({ step: PRODUCE, error, place, details: () => "not kept" }).catch(this.#run.fail);
        return;
      }
      const sizeRemedy = row === null ? SIZE_REMEDY : ROW_SIZE_REMEDY;
      const remedy = isTooLarge(error) ? sizeRemedy : "Correct the cause";
      const problem = `Cannot write a record to Kafka: ${asSentence(error.message)} It is ${place}.`;
      this.#run.fail(new Error(`${problem} ${remedy}. Then restart the task.`, { cause: error }));
    };
  }

  /** Any other error, such as a missing ACL, is not the fault of one record: to skip would lose all of them. */
  #isTolerated(error: Error): boolean {
    return isTooLarge(error) && this.#errors.isTolerant && this.#plan.transactionMs === null;
  }

  async #encodeHeaders(topic: string, headers: readonly Header[]): Promise<RecordHeader[]> {
    const encoded: RecordHeader[] = [];
    for (const { key, schema, value } of headers) {
      if (typeof key !== "string") throw new DataError("The key of a header must be a string.");
      const bytes = this.#steps.header.converter.fromConnectData(topic, schema ?? null, value ?? null);
      encoded.push({ key, value: bytes instanceof Promise ? await bytes : bytes });
    }
    return encoded;
  }

  async #prepare(topic: string, partition: number): Promise<void> {
    const { topicCreation, admin, forbiddenTopic } = this.#plan;
    if (topic === forbiddenTopic) throw new Error(`A connector of the REST API may not use the config topic ${topic}.`);
    if (topicCreation !== null) {
      this.#admin ??= await this.#run.connect(admin);
      await ensureTopic(this.#admin, topicCreation(topic), "topic.creation.*");
    }
    await this.#producer.prepare(topic);
    const count = this.#producer.partitionCount(topic);
    if (partition >= count) throw new Error(`A record is for partition ${partition} of ${topic}, which has ${count}.`);
  }
}

function checkRecord({ topic, partition, timestamp }: SourceRecord): void {
  if (typeof topic !== "string" || topic === "") throw new DataError("The record has no topic.");
  if (!Number.isSafeInteger(timestamp ?? 0) || (timestamp ?? 0) < -1) {
    throw new DataError(`Invalid record timestamp ${timestamp}`);
  }
  if (!Number.isInteger(partition ?? 0) || (partition ?? 0) < 0) throw new DataError(`Invalid partition ${partition}`);
}

function badRecord(record: SourceRecord, step: Step, error: unknown): BadRecord {
  const details = (): string => {
    try {
      const [key, value] = [javaString(record.keySchema, record.key), javaString(record.valueSchema, record.value)];
      return `sourceOffset=${mapText(record.sourceOffset)}, key=${key}, value=${value}`;
    } catch {
      return "it cannot be printed";
    }
  };
  return { step, error, place: placeOf(record.topic, rowPlaceOf(record), null), details };
}

function placeOf(topic: string, row: string | null, bytes: number | null): string {
  const size = bytes === null ? "" : ` of ${bytes} bytes`;
  return `a record${size} for the topic ${topic}${row === null ? "" : ` (${row})`}`;
}
