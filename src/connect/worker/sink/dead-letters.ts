/** A sink's dead-letter topic. It receives a bad record as it was in Kafka, with Apache's headers about the error. */

import { messageOf } from "../../../../base/message-of.ts";
import type { RecordHeader } from "../../../../protocol/records/builder.ts";
import { Producer } from "../../../client/producer/producer.ts";
import type { ConsumerRecord } from "../../../client/requests/fetched-records.ts";
import { DataError, RetriableError } from "../../api/errors.ts";
import type { SinkPlan } from "../config/connector-config.ts";
import { type Step, traceOf } from "../record-errors.ts";
import type { TaskRun } from "../task-run.ts";
import { ensureTopic } from "../topics.ts";

const HEADER_PREFIX = "__connect.errors.";
const TEXT_CHARACTERS_MAX = 4_000;

export class DeadLetters {
  readonly #run: TaskRun;
  readonly #producer: Producer;
  readonly #topic: string;
  readonly #hasHeaders: boolean;
  #failure: Error | null = null;

  /** Null if the sink has no such topic. Creates it with one partition, as Apache does. */
  static async open(run: TaskRun, plan: SinkPlan): Promise<DeadLetters | null> {
    const name = plan.deadLetters["errors.deadletterqueue.topic.name"];
    if (name === "") return null;
    const setting = "errors.deadletterqueue.topic.replication.factor";
    const replicationFactor = plan.deadLetters[setting];
    const admin = await run.connect(plan.admin);
    await ensureTopic(
      admin,
      { name, partitions: 1, replicationFactor, configs: {} },
      `${setting}=${replicationFactor}`,
    );
    admin.close();
    const producer = await Producer.create(await run.connect(plan.producer), run.warn);
    await producer.prepare(name);
    return new DeadLetters(run, producer, name, plan.deadLetters["errors.deadletterqueue.context.headers.enable"]);
  }

  private constructor(run: TaskRun, producer: Producer, topic: string, hasHeaders: boolean) {
    this.#run = run;
    this.#producer = producer;
    this.#topic = topic;
    this.#hasHeaders = hasHeaders;
  }

  async send(record: ConsumerRecord, step: Step, error: unknown): Promise<void> {
    const { key, value } = record;
    const headers = this.#hasHeaders ? [...record.headers, ...this.#headersOf(record, step, error)] : record.headers;
    const timestamp = record.timestamp < 0 ? Date.now() : record.timestamp;
    const place = placeOf(record);
    const delivered = (cause: Error | null): void => {
      if (cause === null) return;
      this.#failure ??= new Error(`Cannot write ${place} to the dead-letter topic ${this.#topic}: ${cause.message}`, {
        cause,
      });
      this.#run.fail(this.#failure);
    };
    this.#run.count("deadletterqueue-produce-requests");
    if (!this.#producer.send(this.#topic, { timestamp, key, value, headers }, delivered)) {
      await this.#producer.waitForSpace();
    }
  }

  /** @throws if any dead letter was lost: its offset must not be committed */
  async flush(): Promise<void> {
    await this.#producer.flush();
    if (this.#failure !== null) throw this.#failure;
  }

  #headersOf({ topic, partition, offset }: ConsumerRecord, step: Step, error: unknown): RecordHeader[] {
    const { id, redact } = this.#run;
    const texts = {
      topic,
      partition,
      offset,
      "connector.name": id.connector,
      "task.id": id.task,
      stage: step.stage,
      "class.name": step.className,
      "exception.class.name": exceptionClassOf(error),
      "exception.message": redact(messageOf(error)).slice(0, TEXT_CHARACTERS_MAX),
      "exception.stacktrace": redact(traceOf(error)).slice(0, TEXT_CHARACTERS_MAX),
    };
    return Object.entries(texts).map(([name, text]) => ({ key: HEADER_PREFIX + name, value: Buffer.from(`${text}`) }));
  }
}

export function placeOf({ topic, partition, offset }: Pick<ConsumerRecord, "topic" | "partition" | "offset">): string {
  return `the record at offset ${offset} of ${topic}-${partition}`;
}

function exceptionClassOf(error: unknown): string {
  if (error instanceof DataError) return "org.apache.kafka.connect.errors.DataException";
  if (error instanceof RetriableError) return "org.apache.kafka.connect.errors.RetriableException";
  return error instanceof Error ? error.name : "Error";
}
