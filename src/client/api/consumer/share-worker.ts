/**
 * One membership of a public share consumer: it runs the handlers, and makes a failed job wait for its next delivery.
 */
import { withResolvers } from "../../../../base/portable.ts";
import type { Cancel } from "../../../../base/ports.ts";
import type { Client } from "../../client.ts";
import { type Acknowledgement, ShareConsumer as Member } from "../../consumer/share-consumer.ts";
import type { ConsumerRecord } from "../../requests/fetched-records.ts";
import type { Connection } from "../connection.ts";
import { processTracer } from "../tracing.ts";
import { translate } from "../translate-errors.ts";
import type { ShareConsumerConfig, ShareConsumerRunConfig } from "../types/consumer.ts";
import { consumerEvents } from "./events.ts";
import { Cancellation } from "./handler-call.ts";
import { HandlerTimeoutError } from "./handlers.ts";
import { messageOf } from "./messages.ts";
import { SharePace } from "./share-pace.ts";
import { ShutdownDeadline } from "./shutdown-deadline.ts";
import type { Session } from "./supervisor.ts";
import { TurnTaker } from "./turn-taker.ts";

const POLL_TIMEOUT_MS = 60_000;
/** Without `shutdownTimeout`. It is the default of Java's `max.poll.interval.ms`. */
const STOP_WAIT_MS = 300_000;

/** A job is "aborted" when `stop` waits for it no longer. */
type Outcome = Acknowledgement | "failed" | "aborted";

export class ShareWorker implements Session {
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
  /** The jobs that wait for their next delivery. They keep their locks, but occupy no handler. */
  readonly #waiting = new Map<ConsumerRecord, { readonly outcome: Outcome; readonly cancel: Cancel }>();
  readonly #assigned = withResolvers<void>();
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
    this.#member = new Member(client, topics, {
      warn: connection.warn,
      assignmentChanged: () => this.#assigned.resolve(),
    });
    this.#turns = new TurnTaker(client.ports.clock);
  }

  async run(onJoined: () => void): Promise<void> {
    void this.#whenStarted().then(() => this.#isRunning && onJoined());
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
      const outcome = await this.#handle(record);
      if (outcome === "accept" || outcome === "reject") {
        this.#member.acknowledge(record, outcome);
        pace.finished(startMs);
      } else if (outcome === "aborted") this.#member.acknowledge(record, "release");
      else this.#releaseLater(this.#member.withoutContent(record), outcome);
      runningCount--;
      onFinished();
    };
    this.#member.fetchRecordsMax = () => pace.recordsWanted(concurrency - runningCount);
    try {
      while (this.#isRunning) {
        await (runningCount === concurrency ? nextFinish() : null);
        for (const record of await this.#member.poll(POLL_TIMEOUT_MS, concurrency - runningCount)) {
          await this.#turns.turnIfDue(clock.ticksMs());
          if (this.#isRunning) void start(record);
          else this.#member.putBack(record);
        }
      }
    } finally {
      this.#isRunning = false;
      while (runningCount > 0) await nextFinish();
    }
  }

  stopping(): void {
    if (this.#shutdownTimeoutMs === undefined) {
      const waitMs = Math.max(STOP_WAIT_MS, this.#config.handlerTimeout ?? 0);
      void this.#client.sleep(waitMs).then(this.#deadline.handlers.resolve);
    } else this.#deadline.start(this.#client, this.#shutdownTimeoutMs);
    void this.#deadline.handlers.promise.then(() => {
      for (const cancellation of this.#cancellations) cancellation.cutOff();
    });
  }

  halt(): void {
    this.#isRunning = false;
    this.#member.interrupt();
  }

  async close(): Promise<void> {
    // A deploy cuts the wait of a failed job short, so that attempt does not count toward the job's limit.
    for (const [record, { outcome, cancel }] of this.#waiting) {
      cancel();
      if (outcome === "release") this.#member.acknowledge(record, outcome);
    }
    const closed = this.#member
      .close({ givesBack: true })
      .catch((failure: unknown) => this.#connection.logger.error(translate(failure).message));
    await Promise.race([closed, this.#deadline.leave.promise]);
  }

  async #whenStarted(): Promise<void> {
    await this.#assigned.promise;
    await this.#member.whenStarted().catch((failure: unknown) => {
      if (!this.#isRunning) return;
      this.#connection.warn(
        `Cannot read the group's start offsets, so a new group may skip the messages that are sent now: ${translate(failure).message}`,
      );
    });
  }

  /** The broker has no delay of its own: it would use up all deliveries of a job within milliseconds. */
  #releaseLater(record: ConsumerRecord, outcome: Outcome): void {
    const { retry, ports } = this.#connection;
    const delayMs = retry.delayMs((record.deliveryCount ?? 1) - 1, ports.random);
    const cancel = ports.clock.after(delayMs, () => {
      this.#waiting.delete(record);
      this.#member.acknowledge(record, "release");
    });
    this.#waiting.set(record, { outcome, cancel });
  }

  async #handle(record: ConsumerRecord): Promise<Outcome> {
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
        events.emit(consumerEvents.HANDLER_TIMEOUT, () => ({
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
        deliveryCount,
        stack,
      });
      if (outcome !== "accept") return outcome;
      return cancellation.reason?.name === "AbortError" ? "aborted" : "failed";
    } finally {
      this.#cancellations.delete(cancellation);
    }
  }
}
