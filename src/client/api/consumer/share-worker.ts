/**
 * One membership of a public share consumer: it runs the handlers, and makes a failed job wait for its next delivery.
 */
import { BoundedMap } from "../../../../base/bounded-map.ts";
import type { Client } from "../../client.ts";
import { type Acknowledgement, ShareConsumer as Member } from "../../consumer/share-consumer.ts";
import type { ConsumerRecord } from "../../requests/fetched-records.ts";
import { partitionName } from "../../topic-partitions.ts";
import type { Connection } from "../connection.ts";
import { processTracer } from "../tracing.ts";
import { translate } from "../translate-errors.ts";
import type { ShareConsumerConfig, ShareConsumerRunConfig } from "../types/consumer.ts";
import { consumerEvents } from "./events.ts";
import { Cancellation } from "./handler-call.ts";
import { blameFor, HandlerTimeoutError } from "./handlers.ts";
import { messageOf } from "./messages.ts";
import { GroupFailureRules } from "./share-failure-rules.ts";
import { SharePace } from "./share-pace.ts";
import { WaitingJobs } from "./share-waits.ts";
import { ShutdownDeadline } from "./shutdown-deadline.ts";
import type { Session } from "./supervisor.ts";
import { TurnTaker } from "./turn-taker.ts";

const POLL_TIMEOUT_MS = 60_000;
/** Without `shutdownTimeout`. It is the default of Java's `max.poll.interval.ms`. */
const STOP_WAIT_MS = 300_000;
/** The default of `share.delivery.count.limit`. */
const ATTEMPTS_BEFORE_WARNING = 5;
/** A job that another member finishes is never removed from the count of attempts. */
const COUNTED_JOBS_MAX = 100_000;
const COUNTS_EVERY_DELIVERY =
  "This broker counts every delivery of a job, as Apache Kafka does. Each restart of the worker that holds a job uses " +
  "one up, and at share.delivery.count.limit (5) the broker gives the job up. To keep such jobs, give the group a dead-letter queue.";

/** A job is "aborted" when `stop` waits for it no longer. */
type Outcome = Acknowledgement | "outage" | "aborted";

const jobName = (record: ConsumerRecord): string => `${record.offset}:${record.timestamp}:${partitionName(record)}`;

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
  readonly #waiting: WaitingJobs;
  /** The application has chosen how long a failed job waits. */
  readonly #hasOwnDelays: boolean;
  /** By `jobName`: the number of its last failed attempt here, which the broker may not have counted. */
  readonly #attempts = new BoundedMap<string, number>(COUNTED_JOBS_MAX);
  readonly #rules: GroupFailureRules;
  readonly #assigned = Promise.withResolvers<void>();
  #isRunning = true;
  #isClosed = false;
  #crash: Error | null = null;

  constructor(
    client: Client,
    connection: Connection,
    { groupId, shutdownTimeout, retry }: ShareConsumerConfig,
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
    this.#member.onCountsEveryDelivery = () => connection.warn(COUNTS_EVERY_DELIVERY);
    this.#rules = new GroupFailureRules(client, groupId);
    this.#waiting = new WaitingJobs(client, groupId);
    this.#hasOwnDelays = retry?.initialRetryTime !== undefined;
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
      const name = jobName(record);
      const attempt = Math.max(record.deliveryCount ?? 1, (this.#attempts.get(name) ?? 0) + 1);
      const outcome = await this.#handle(record, attempt);
      if (outcome === "accept" || outcome === "reject") {
        this.#member.acknowledge(record, outcome);
        this.#attempts.delete(name);
        this.#waiting.passed(record);
        pace.finished(startMs);
      } else if (outcome !== "aborted") this.#retryLater(this.#member.detach(record), attempt, outcome === "release");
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
    if (this.#crash !== null) throw this.#crash;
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
    // The waiting and the aborted jobs are given back, so that a deploy does not count toward their limit.
    this.#isClosed = true;
    this.#waiting.clear();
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

  /**
   * The broker has no delay of its own, and drops a job that has used up its deliveries. So a failure uses one up only
   * if it can be the job's fault, and the user has chosen a dead-letter queue or a limit.
   */
  #retryLater(record: ConsumerRecord, attempt: number, mayCount: boolean): void {
    const { retry, ports, warn } = this.#connection;
    this.#attempts.set(jobName(record), attempt);
    const read = mayCount ? this.#rules.current() : null;
    this.#waiting.add(record, retry.delayMs(attempt - 1, ports.random), async () => {
      const { acknowledgement = "giveBack", problem = null } = (await read) ?? {};
      if (this.#isClosed) return;
      if (acknowledgement === "release") return this.#member.acknowledge(record, "release");
      this.#member.giveBack(record, acknowledgement);
      if (problem === null || attempt < ATTEMPTS_BEFORE_WARNING || attempt === record.deliveryCount) return;
      warn(
        `A job of ${partitionName(record)} keeps failing. It is retried until it succeeds, and can hold up its partition. ` +
          `To set such jobs aside, give the group a dead-letter queue (${problem}). To drop one, call reject().`,
      );
    });
    void read?.then((rules) => {
      // A member that may not read the settings sees from the delivery count that the broker counts the failures.
      const isCounted =
        rules.acknowledgement === "fail" ? attempt > 1 && attempt === record.deliveryCount : rules.problem === null;
      if (isCounted && !this.#hasOwnDelays) this.#waiting.shorten(record, rules);
    });
  }

  /** Every job would fail in this way until the application is set up differently, so it ends as a consumer does. */
  #crashIfLasting(error: Error, attempt: number): void {
    const { retry } = this.#connection;
    if (attempt <= retry.retries || !this.#isRunning) return;
    this.#crash = retry.exceeded(error);
    this.halt();
  }

  async #handle(record: ConsumerRecord, deliveryCount: number): Promise<Outcome> {
    const { topic, partition } = record;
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
      if (cancellation.reason instanceof HandlerTimeoutError) {
        const startMs = ports.clock.ticksMs() - (this.#config.handlerTimeout ?? 0);
        cancellation.reason.wasInOutage ||= this.#connection.lastProduceOutageMs >= startMs;
        events.emit(consumerEvents.HANDLER_TIMEOUT, () => ({
          groupId: this.#groupId,
          topic,
          partition,
          offset: String(record.offset),
        }));
      }
      const error = translate(failure);
      const { message: reason, stack } = error;
      this.#connection.logger.error(`Error when calling eachMessage: ${reason}`, {
        topic,
        partition,
        offset: message.offset,
        deliveryCount,
        stack,
      });
      if (outcome !== "accept") return outcome;
      if (cancellation.reason?.name === "AbortError") return "aborted";
      const blame = blameFor(error);
      if (blame === "setup") this.#crashIfLasting(error, deliveryCount);
      return blame === "outage" || blame === "setup" ? "outage" : "release";
    } finally {
      this.#cancellations.delete(cancellation);
    }
  }
}
