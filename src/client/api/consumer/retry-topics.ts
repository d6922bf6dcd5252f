/**
 * Writes a message whose handler has failed to the next retry topic, or to the dead-letter topic. The message counts as
 * processed only when all in-sync replicas have that copy.
 */
import { code } from "../../../../protocol/errors.ts";
import type { NewRecord } from "../../../../protocol/records/builder.ts";
import { CLOSE_TIMEOUT_MS } from "../../consumer/settings.ts";
import { contentBytes, Producer } from "../../producer/producer.ts";
import type { Delivery } from "../../producer/producer-batch.ts";
import { producerSettings } from "../../producer/settings.ts";
import type { ConsumerRecord } from "../../requests/fetched-records.ts";
import { KafkaJSNonRetriableError } from "../errors.ts";
import { INT32_MAX } from "../options.ts";
import { disconnectedMessages, translate } from "../translate-errors.ts";
import type { EachMessagePayload } from "../types/consumer.ts";
import { causesOf, type HandlerHost, isClusterFailure } from "./handlers.ts";
import { dueMsOf, failureHeaders, type Origin, originOf } from "./retry-headers.ts";
import type { RetryPlan, Stage } from "./retry-plan.ts";
import { setUpRetryTopics } from "./retry-setup.ts";

/** A message of this size may have fitted into its topic only because it was compressed. */
const COMPRESSED_FROM_BYTES = 64 << 10;
const compressed: Delivery = { codec: "gzip", isTransactional: false };
/** A partition that waits for its next message waits this much longer at most, so that one fetch serves several. */
const SLACK_MS_MAX = 1_000;

/** The error says that no retry can help. One that has only used up its own retries does not, whatever its flag. */
const isFinal = (error: Error & { readonly retriable?: boolean }): boolean =>
  error.retriable === false && error.name !== "KafkaJSNumberOfRetriesExceeded";

/** The application has disconnected a client that the handler uses. Every message would fail in this way. */
const isDisconnected = (error: Error): boolean =>
  causesOf(error).some(({ message }) =>
    Object.values(disconnectedMessages).some((text) => String(message).includes(text)),
  );

export class RetryTopics {
  readonly #plan: RetryPlan;
  readonly #host: HandlerHost;
  #producer: Producer | null = null;
  #isRepairing = false;

  constructor(plan: RetryPlan, host: HandlerHost) {
    this.#plan = plan;
    this.#host = host;
  }

  /** The subscribed topic that this one holds the messages of. */
  sourceOf(topic: string): string {
    return this.#stageOf(topic).source;
  }

  /** Before the first message: creates the topics that do not exist. @throws KafkaJSNonRetriableError */
  async open(): Promise<void> {
    const { client, connection } = this.#host;
    await setUpRetryTopics(this.#plan, connection, client);
    this.#producer = await Producer.create(client, connection.warn, {
      ...producerSettings(client.properties.with([["enable.idempotence", "false"]])),
      lingerMs: 0,
      sendsAlone: true,
      createsTopics: false,
      requestBytesMax: INT32_MAX,
      deliveryTimeoutMs: Infinity,
      blockMsMax: Infinity,
    });
  }

  /** How long a message must still wait; null if it is due. */
  dueInMs(record: ConsumerRecord): number | null {
    const { delayMs } = this.#stageOf(record.topic);
    if (delayMs === 0) return null;
    // The header may be from a run with longer delays, and is in the past for a dead letter that was sent back.
    const dueMs = Math.min(dueMsOf(record) ?? 0, record.timestamp + delayMs);
    const leftMs = dueMs - this.#host.client.ports.clock.nowMs();
    // A timer takes at most 24 days, after which the caller asks again.
    return leftMs > 0 ? Math.min(leftMs + Math.min(delayMs / 10, SLACK_MS_MAX), INT32_MAX) : null;
  }

  /**
   * Calls the handler, which sees a retried message as it was in its own topic. Rejects if the handler has failed
   * because of the cluster or a shutdown, or if the copy cannot be written.
   */
  async handle(record: ConsumerRecord, payload: EachMessagePayload, call: () => Promise<void> | void): Promise<void> {
    const stage = this.#stageOf(record.topic);
    const origin = (stage.failureCount > 0 ? originOf(record) : null) ?? record;
    payload.topic = origin.topic;
    payload.partition = origin.partition;
    payload.message.offset = String(origin.offset);
    payload.message.timestamp = String(origin.timestamp);
    try {
      await call();
    } catch (failure) {
      const error = translate(failure);
      // An application that shuts down closes what its handler needs, so such a failure says nothing about the message.
      if (!this.#host.isRunning || isDisconnected(error) || isClusterFailure(error)) throw failure;
      await this.#forward(record, origin, stage, error);
    }
  }

  #stageOf(topic: string): Stage {
    return this.#plan.stages.get(topic) as Stage;
  }

  async #forward(record: ConsumerRecord, origin: Origin, stage: Stage, error: Error): Promise<void> {
    const next = isFinal(error) ? null : stage.next;
    const topic = next?.topic ?? this.#plan.deadLetterTopic;
    const timestamp = this.#host.client.ports.clock.nowMs();
    const headers = failureHeaders(record.headers, {
      origin,
      groupId: this.#host.groupId,
      error,
      failureCount: stage.failureCount + 1,
      dueMs: timestamp + (next?.delayMs ?? 0),
    });
    const copy = { timestamp, key: record.key, value: record.value, headers };
    await this.#watch(topic, this.#send(topic, copy, origin.partition)).catch((failure: unknown) => {
      const reason = translate(failure).message;
      throw new KafkaJSNonRetriableError(
        `The handler failed (${error.message}), and so did the write to ${topic}: ${reason}`,
      );
    });
    this.#host.connection.logger[next === null ? "error" : "warn"](
      `Error when calling eachMessage: ${error.message}; the message was written to ${topic}.`,
      { topic: origin.topic, partition: origin.partition, offset: String(origin.offset), stack: error.stack },
    );
  }

  /** A copy waits through an outage, but not for a consumer that stops, or for a topic that was deleted. */
  async #watch(topic: string, sent: Promise<void>): Promise<void> {
    const host = this.#host;
    let isPending = true;
    const settled = sent.finally(() => {
      isPending = false;
    });
    for (;;) {
      await host.connection.within(CLOSE_TIMEOUT_MS, settled);
      if (!isPending) return settled;
      if (!host.isRunning) throw new KafkaJSNonRetriableError("the consumer has stopped waiting for it.");
      void this.#createIfDeleted(topic);
    }
  }

  async #createIfDeleted(topic: string): Promise<void> {
    const { client, connection } = this.#host;
    if (this.#isRepairing) return;
    this.#isRepairing = true;
    const response = await client.metadata([topic]).catch(() => null);
    if (response?.topics[0]?.errorCode === code("UNKNOWN_TOPIC_OR_PARTITION"))
      await setUpRetryTopics(this.#plan, connection, client).catch((failure: unknown) => this.#host.fail(failure));
    this.#isRepairing = false;
  }

  async #send(topic: string, record: NewRecord, partition: number): Promise<void> {
    const producer = this.#producer as Producer;
    if (producer.partitionCount(topic) === 0) await producer.prepare(topic);
    const delivery = contentBytes(record) >= COMPRESSED_FROM_BYTES ? compressed : undefined;
    await new Promise<void>((resolve, reject) => {
      const callback = (error: Error | null): void => (error === null ? resolve() : reject(error));
      producer.send(topic, record, callback, partition % producer.partitionCount(topic), delivery);
    });
  }
}
