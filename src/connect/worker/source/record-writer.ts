/** Transforms and converts a source's records, and hands them to the producer. */

import { KafkaError } from "../../../../protocol/errors.ts";
import type { RecordHeader } from "../../../../protocol/records/builder.ts";
import type { Client } from "../../../client/client.ts";
import type { Producer } from "../../../client/producer/producer.ts";
import type { DeliveryCallback } from "../../../client/producer/producer-batch.ts";
import { DataError } from "../../api/errors.ts";
import type { Header, SourceRecord } from "../../api/records.ts";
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
    const callbacks = new Map<string, DeliveryCallback>();
    const callbackOf = (sourceTopic: string): DeliveryCallback => this.#callbackOf(poll, sourceTopic);
    const topics = new Set<string>();
    const nowMs = Date.now();
    for (let i = 0; i < records.length; i++) {
      let record: SourceRecord | null = records[i] as SourceRecord;
      const sourceTopic = record.topic;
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
        if (await this.#errors.retries(records[i], step, error)) i--;
        else {
          await this.#errors.skip(badRecord(records[i] as SourceRecord, step, error));
          this.#deliveries?.skipped(sourceTopic, `${step.className} failed on it`);
        }
        continue;
      }
      const { topic } = record;
      const partition = record.partition ?? undefined;
      if ((partition ?? 0) >= producer.partitionCount(topic)) await this.#prepare(topic, partition ?? 0);
      topics.add(topic);
      poll.outstanding++;
      const timestamp = record.timestamp ?? -1;
      const encoded = { timestamp: timestamp < 0 ? nowMs : timestamp, key, value, headers };
      const delivered = callbacks.getOrInsertComputed(sourceTopic, callbackOf);
      if (key !== null) this.#deliveries?.sending(sourceTopic, topic, producer.partitionCount(topic));
      if (!producer.send(topic, encoded, delivered, partition)) await producer.waitForSpace();
      if (this.#run.failure !== null) return;
    }
    poll.outstanding--;
    for (const topic of topics) this.#run.topicUsed(topic);
  }

  /** A failed record stays outstanding, so no later offset is stored. */
  #callbackOf(poll: PendingPoll, sourceTopic: string): DeliveryCallback {
    return (error) => {
      if (error === null) poll.outstanding--;
      else if (this.#isTolerated(error)) {
        poll.outstanding--;
        this.#deliveries?.skipped(sourceTopic, "it was too large");
        const place = "a record that was too large";
        this.#errors.skip({ step: PRODUCE, error, place, details: () => "not kept" }).catch(this.#run.fail);
      } else this.#run.fail(new Error(`Cannot write a record to Kafka: ${error.message}`, { cause: error }));
    };
  }

  /** Any other error, such as a missing ACL, is not the fault of one record: to skip would lose all of them. */
  #isTolerated(error: Error): boolean {
    const isTooLarge = error instanceof KafkaError && error.error === "MESSAGE_TOO_LARGE";
    return isTooLarge && this.#errors.isTolerant && this.#plan.transactionMs === null;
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
  return { step, error, place: `a record for the topic ${record.topic}`, details };
}
