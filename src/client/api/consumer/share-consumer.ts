/** The public member of a share group (KIP-932), on the share consumer of the client layer. */
import type { Client } from "../../client.ts";
import { type Acknowledgement, ShareConsumer as Member } from "../../consumer/share-consumer.ts";
import type { ConsumerRecord } from "../../requests/fetched-records.ts";
import { Connection, type Context } from "../connection.ts";
import { KafkaJSNonRetriableError } from "../errors.ts";
import { connectionEvents } from "../events.ts";
import { checkOptions, expect, is, type Rules } from "../options.ts";
import { processTracer } from "../tracing.ts";
import { translate } from "../translate-errors.ts";
import type { ShareConsumer, ShareConsumerConfig, ShareConsumerRunConfig } from "../types/consumer.ts";
import { consumerEvents } from "./events.ts";
import { Cancellation } from "./handler-call.ts";
import { HandlerTimeoutError } from "./handlers.ts";
import { messageOf } from "./messages.ts";
import { sharedProperties, sharedRules } from "./settings.ts";
import { SharePace } from "./share-pace.ts";
import { ShutdownDeadline } from "./shutdown-deadline.ts";
import { findTopics } from "./subscribe.ts";
import { type Session, Supervisor } from "./supervisor.ts";
import { TurnTaker } from "./turn-taker.ts";

const { STOP, CRASH, HANDLER_TIMEOUT } = consumerEvents;
const events = { ...connectionEvents("consumer"), STOP, CRASH, HANDLER_TIMEOUT };
const runRules: Rules<ShareConsumerRunConfig> = {
  eachMessage: is.function,
  concurrency: is.integer(1),
  handlerTimeout: is.amount(1),
  signal: is.signal,
};
const POLL_TIMEOUT_MS = 60_000;

export function createShareConsumer(context: Context, given: ShareConsumerConfig): ShareConsumer {
  const config = checkOptions("shareConsumer", given, sharedRules, context.logger.warn);
  const properties = sharedProperties(config);
  const connection = new Connection(context, { namespace: "ShareConsumer", events, retry: [config.retry], properties });
  const { groupId } = config;
  const topics = new Set<string>();
  let supervisor: Supervisor<ShareSession> | null = null;
  const requireIdle = (): void => {
    if (supervisor?.hasEnded === false)
      throw new KafkaJSNonRetriableError("The consumer is running; call stop() first.");
  };
  const stop = async (): Promise<void> => supervisor?.stop();
  return {
    ...(connection.methods(stop) as Pick<ShareConsumer, keyof ReturnType<Connection["methods"]>>),
    events,
    async subscribe(subscription) {
      checkOptions("subscribe", subscription, { topics: is.array }, connection.warn);
      expect("option topics", subscription.topics, is.array);
      requireIdle();
      for (const [topic] of await connection.call((client) => findTopics(client, subscription.topics)))
        topics.add(topic);
    },
    async run(options) {
      const runConfig = checkOptions("run", options, runRules, connection.warn);
      expect("option eachMessage", runConfig.eachMessage, is.function);
      requireIdle();
      runConfig.signal?.throwIfAborted();
      const open = (client: Client): ShareSession =>
        new ShareSession(client, connection, config, [...topics], runConfig);
      supervisor = new Supervisor(connection, groupId, open, runConfig.signal);
      await supervisor.started;
    },
    stop,
  };
}

class ShareSession implements Session {
  /** `run` waits for the handlers. */
  readonly handlersReturned = Promise.resolve();
  readonly #connection: Connection;
  readonly #groupId: string;
  readonly #config: ShareConsumerRunConfig;
  readonly #member: Member;
  readonly #turns: TurnTaker;
  readonly #client: Client;
  readonly #shutdownTimeoutMs: number | undefined;
  readonly #deadline = new ShutdownDeadline();
  /** Of the handlers that are running. */
  readonly #cancellations = new Set<Cancellation>();
  #onJoined: () => void = () => {};
  #isRunning = true;

  constructor(
    client: Client,
    connection: Connection,
    { groupId, shutdownTimeout }: ShareConsumerConfig,
    topics: readonly string[],
    config: ShareConsumerRunConfig,
  ) {
    this.#connection = connection;
    this.#groupId = groupId;
    this.#config = config;
    this.#client = client;
    this.#shutdownTimeoutMs = shutdownTimeout;
    this.#member = new Member(client, topics, { warn: connection.warn, assignmentChanged: () => this.#onJoined() });
    this.#turns = new TurnTaker(client.ports.clock);
  }

  async run(onJoined: () => void): Promise<void> {
    this.#onJoined = onJoined;
    const { clock } = this.#connection.ports;
    const { concurrency = 1 } = this.#config;
    const pace = new SharePace(clock);
    let runningCount = 0;
    let onFinished = (): void => {};
    const nextFinish = (): Promise<void> =>
      new Promise((resolve) => {
        onFinished = resolve;
      });
    const start = async (record: ConsumerRecord): Promise<void> => {
      const startMs = clock.ticksMs();
      runningCount++;
      this.#member.acknowledge(record, await this.#handle(record));
      runningCount--;
      pace.finished(startMs);
      onFinished();
    };
    this.#member.fetchRecordsMax = () => pace.recordsWanted(concurrency - runningCount);
    try {
      while (this.#isRunning) {
        await (runningCount === concurrency ? nextFinish() : null);
        for (const record of await this.#member.poll(POLL_TIMEOUT_MS, concurrency - runningCount)) {
          await this.#turns.turnIfDue(clock.ticksMs());
          if (this.#isRunning) void start(record);
        }
      }
    } finally {
      while (runningCount > 0) await nextFinish();
    }
  }

  stopping(): void {
    if (this.#shutdownTimeoutMs === undefined) return;
    this.#deadline.start(this.#client, this.#shutdownTimeoutMs);
    void this.#deadline.handlers.promise.then(() => {
      for (const cancellation of this.#cancellations) cancellation.cutOff();
    });
  }

  halt(): void {
    this.#isRunning = false;
    this.#member.interrupt();
  }

  async close(): Promise<void> {
    const closed = this.#member
      .close()
      .catch((failure: unknown) => this.#connection.logger.error(translate(failure).message));
    await Promise.race([closed, this.#deadline.leave.promise]);
  }

  async #handle(record: ConsumerRecord): Promise<Acknowledgement> {
    const { topic, partition, deliveryCount = 1 } = record;
    const message = messageOf(record);
    let outcome: Acknowledgement = "accept";
    const settle = (chosen: Acknowledgement) => (): void => {
      outcome = chosen;
    };
    const { events, ports } = this.#connection;
    const cancellation = new Cancellation();
    const call = (): Promise<void> | void =>
      this.#config.eachMessage({
        topic,
        partition,
        message,
        deliveryCount,
        release: settle("release"),
        reject: settle("reject"),
        get signal() {
          return cancellation.signal;
        },
      });
    const handle = (): Promise<void> => cancellation.run(call, ports.clock, this.#config.handlerTimeout);
    this.#cancellations.add(cancellation);
    try {
      await (processTracer.isOn
        ? processTracer.trace({ groupId: this.#groupId, topic, partition, messages: [message] }, handle)
        : handle());
      return outcome;
    } catch (failure) {
      if (cancellation.reason instanceof HandlerTimeoutError)
        events.emit(HANDLER_TIMEOUT, () => ({
          groupId: this.#groupId,
          topic,
          partition,
          offset: String(record.offset),
        }));
      const { message: reason, stack } = translate(failure);
      this.#connection.logger.error(`Error when calling eachMessage: ${reason}`, {
        topic,
        partition,
        offset: message.offset,
        stack,
      });
      return outcome === "accept" ? "release" : outcome;
    } finally {
      this.#cancellations.delete(cancellation);
    }
  }
}
