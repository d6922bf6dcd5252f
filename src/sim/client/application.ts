/** One instance of an application: a consumer whose handler reports to the model, in each style that the manual has. */
import { stackOf } from "../../../base/stack.ts";
import { abortable } from "../../client/api/connection.ts";
import type {
  Consumer,
  ConsumerRunConfig,
  EachBatchPayload,
  EachMessagePayload,
  KafkaMessage,
  Producer,
  TopicPartitionOffsetAndMetadata,
} from "../../client/api/index.ts";
import type { ApplicationModel, ModelMessage } from "./application-model.ts";
import { type ClientCluster, groupAssignors } from "./client-cluster.ts";
import type { ClientProcess } from "./processes.ts";

export const GROUP = "app";
export const INPUT = "input";
export const OUTPUT = "output";
export const DEAD_LETTERS = "dead-letters";
export const RETRY_DELAYS_MS = [500, 2_000];
const NO_CRASH = "A7 only a message that keeps failing makes the consumer crash, and it starts again";
const CONCURRENCY_BOUND = "A8 no more handlers run than the options allow";
const DEADLINE = "A15 disconnect resolves within shutdownTimeout";
const HANDLER_TIMEOUT_MS = 4_000;
const SHUTDOWN_TIMEOUT_MS = 3_000;
const DEADLINE_SLACK_MS = 10;
const REBALANCE_TIMEOUT_MS = 10_000;
const HANG_MS = 25_000;
const RETRIES = 4;
const CONCURRENCY = 4;

/** The ways in which kafkajs applications commit by hand, with `autoCommit: false`. */
export const manualStyles = ["commitOffsets", "collectedOffsets", "commitIfNecessary", "transaction"] as const;

export interface ApplicationSetup {
  readonly protocol: keyof typeof groupAssignors;
  readonly style: "eachMessage" | "eachBatch" | "concurrency" | (typeof manualStyles)[number];
  readonly fromBeginning: boolean;
  /** Null without `retryTopics`. */
  readonly retryDelaysMs: readonly number[] | null;
  /** It subscribes to a pattern, which also matches retry topics. */
  readonly hasPattern: boolean;
  readonly hasHandlerTimeout: boolean;
  readonly hasShutdownTimeout: boolean;
  /** The handler awaits a send. */
  readonly sends: boolean;
  /** Such as `partitionsConsumedConcurrently`. */
  readonly options: ConsumerRunConfig;
}

export class Application {
  readonly client: ClientProcess;
  readonly consumer: Consumer;
  hasJoined = false;
  /** A handler never returns, so this instance no longer counts. */
  isStuck = false;
  runningCount = 0;
  /** Of the input, as of its last join. */
  partitions: readonly number[] = [];
  readonly #cluster: ClientCluster;
  readonly #model: ApplicationModel;
  readonly #setup: ApplicationSetup;
  readonly #count: (event: string) => void;
  readonly #producer: Producer;
  /** By partition. */
  readonly #collected = new Map<number, TopicPartitionOffsetAndMetadata>();
  #mayCrash = false;
  #isStopping = false;
  #isRebalancing = false;

  constructor(
    cluster: ClientCluster,
    model: ApplicationModel,
    setup: ApplicationSetup,
    count: (event: string) => void,
  ) {
    this.#cluster = cluster;
    this.#model = model;
    this.#setup = setup;
    this.#count = count;
    this.client = cluster.process({ retry: { retries: RETRIES } });
    const { kafka, host } = this.client;
    const transactional = { transactionalId: host, transactionTimeout: 15_000 };
    this.#producer = kafka.producer(setup.style === "transaction" ? transactional : {});
    const config = { groupId: GROUP, rebalanceTimeout: REBALANCE_TIMEOUT_MS, ...groupAssignors[setup.protocol] };
    const shutdownTimeout = setup.hasShutdownTimeout ? SHUTDOWN_TIMEOUT_MS : undefined;
    this.consumer = kafka.consumer({ ...config, shutdownTimeout, allowAutoTopicCreation: true });
    this.consumer.on(this.consumer.events.GROUP_JOIN, ({ payload }) => {
      if ("isResumed" in payload) return;
      this.partitions = payload.memberAssignment[INPUT] ?? [];
      // Another member may have gone on in them, and a commit of an owned partition moves its offset back, as in Java.
      for (const partition of this.partitions) this.#collected.delete(partition);
      this.#isRebalancing = false;
      model.assigned(this.partitions);
    });
    this.consumer.on(this.consumer.events.REBALANCING, () => {
      this.#isRebalancing = true;
    });
    this.consumer.on(this.consumer.events.CRASH, ({ payload }) => {
      count("crash");
      if (!payload.restart || !this.#mayCrash) cluster.world.fail(NO_CRASH, stackOf(payload.error));
    });
  }

  /** Resolves when the consumer has joined. */
  async start(): Promise<void> {
    const { fromBeginning, retryDelaysMs, hasPattern, hasHandlerTimeout, options } = this.#setup;
    // A pattern alone would match nothing while the input is being created again.
    const topics = hasPattern ? [INPUT, /input/] : [INPUT];
    const subscribe = (): Promise<unknown> => this.consumer.subscribe({ topics, fromBeginning });
    await this.#cluster.until("the consumer subscribes", () =>
      subscribe().then(
        () => true,
        () => false,
      ),
    );
    await this.consumer.run({
      ...options,
      ...(retryDelaysMs !== null && { retryTopics: { delays: retryDelaysMs, deadLetterTopic: DEAD_LETTERS } }),
      ...(hasHandlerTimeout && { handlerTimeout: HANDLER_TIMEOUT_MS }),
      ...this.#handlers(),
    });
    this.hasJoined = true;
  }

  /** `withProducer`: as a handler of SIGTERM that disconnects both at once. */
  async stop(withProducer: boolean): Promise<void> {
    const { world } = this.#cluster;
    const { hasShutdownTimeout, style } = this.#setup;
    this.#isStopping = true;
    // The process's own timer, which a frozen process does not run either.
    let isLate = false;
    void world.sleep(SHUTDOWN_TIMEOUT_MS + DEADLINE_SLACK_MS, this.client.life).then(async () => {
      await world.sleep(DEADLINE_SLACK_MS, this.client.life);
      isLate = true;
    });
    await Promise.all([
      withProducer && style !== "transaction" && this.#producer.disconnect(),
      this.consumer.disconnect().then(() => hasShutdownTimeout && isLate && world.fail(DEADLINE, this.client.host)),
    ]);
    await this.#cluster.until("its handlers return", () => this.isStuck || this.runningCount === 0);
  }

  #handlers(): ConsumerRunConfig {
    const eachMessage = ({ message, signal }: EachMessagePayload): Promise<void> => this.#handle(message, signal);
    switch (this.#setup.style) {
      case "eachMessage":
        return { eachMessage };
      case "concurrency":
        return { eachMessage, concurrency: CONCURRENCY };
      case "eachBatch":
        return { eachBatch: (payload) => this.#eachBatch(payload) };
      case "commitOffsets":
        return {
          autoCommit: false,
          eachMessage: ({ topic, partition, message, signal }) =>
            this.#handle(message, signal, () =>
              this.consumer.commitOffsets([{ topic, partition, offset: String(Number(message.offset) + 1) }]),
            ),
        };
      case "collectedOffsets":
        return {
          autoCommit: false,
          eachMessage: (payload) => this.#handle(payload.message, payload.signal, () => this.#commitCollected(payload)),
        };
      case "commitIfNecessary":
        return { autoCommit: false, eachBatchAutoResolve: false, eachBatch: (payload) => this.#eachBatch(payload) };
      case "transaction":
        return {
          autoCommit: false,
          partitionsConsumedConcurrently: 1,
          eachMessage: ({ partition, message, signal }) =>
            this.#handle(message, signal, () => this.#transact(partition, message)),
        };
    }
  }

  /** Its map keeps the partitions that it loses, so it also names those of other members, and of a deleted topic. */
  async #commitCollected({ topic, partition, message }: EachMessagePayload): Promise<void> {
    this.#collected.set(partition, { topic, partition, offset: String(Number(message.offset) + 1) });
    if (this.#collected.keys().some((each) => !this.partitions.includes(each)))
      this.#count("a commit named another member's partition");
    await this.consumer.commitOffsets([...this.#collected.values()]);
  }

  async #eachBatch(payload: EachBatchPayload): Promise<void> {
    const { batch, resolveOffset, heartbeat, isRunning, isStale, signal } = payload;
    const commit = async ({ offset }: KafkaMessage): Promise<void> => {
      const partitions = [{ partition: batch.partition, offset: String(Number(offset) + 1) }];
      await payload.commitOffsetsIfNecessary({ topics: [{ topic: batch.topic, partitions }] });
    };
    for (const message of batch.messages) {
      if (!isRunning() || isStale()) return;
      await this.#handle(
        message,
        signal,
        this.#setup.style === "commitIfNecessary" ? () => commit(message) : undefined,
      );
      resolveOffset(message.offset);
      await heartbeat();
    }
  }

  /** The manual's recipe, but with kafkajs's way to name the consumer. */
  async #transact(partition: number, { offset, value }: KafkaMessage): Promise<void> {
    const producer = this.#producer;
    const topics = [{ topic: INPUT, partitions: [{ partition, offset: String(Number(offset) + 1) }] }];
    try {
      await using transaction = await producer.transaction();
      await transaction.send({ topic: OUTPUT, messages: [{ value }] });
      await transaction.sendOffsets({ consumerGroupId: GROUP, topics });
      await transaction.commit();
    } catch (cause) {
      this.#count("a transaction failed");
      this.#mayCrash = true;
      await producer.disconnect();
      throw new Error("The transaction failed", { cause });
    }
  }

  async #handle(
    { value, headers }: KafkaMessage,
    signal: AbortSignal | undefined,
    commit?: () => Promise<void>,
  ): Promise<void> {
    const { world } = this.#cluster;
    const model = this.#model;
    const message = model.get(String(value));
    const isRetry = headers?.["retry_topic-attempts"] !== undefined;
    const { style, options } = this.#setup;
    const limit = style === "concurrency" ? CONCURRENCY : (options.partitionsConsumedConcurrently ?? 1);
    world.note(`${this.client.host} handles ${message.id}`);
    if (++this.runningCount > limit) world.fail(CONCURRENCY_BOUND, `${this.runningCount} in ${this.client.host}`);
    if (message.isProcessed) this.#count("duplicate");
    model.began(this.client.host, message, isRetry, world.nowMs);
    try {
      await abortable(this.#work(message), signal);
      // If this fails, the message may still be committed.
      model.processed(message);
      await commit?.().catch((failure: unknown) => {
        model.hasFault = true;
        throw failure;
      });
    } catch (failure) {
      if (signal?.aborted) this.#aborted(signal.reason);
      if (this.#isStopping) model.givenBack(message, isRetry);
      else model.failed(message, world.nowMs);
      if (!signal?.aborted || message.behaviour !== "hangsForEver") throw failure;
    } finally {
      this.runningCount--;
      model.returned(this.client.host, message, isRetry);
    }
    if (signal?.aborted && message.behaviour === "hangsForEver") await never();
  }

  #aborted({ name }: Error): void {
    this.#count(name === "TimeoutError" ? "a handler timed out" : "a shutdown cut a handler off");
    this.#model.hasFault ||= name !== "TimeoutError";
    // The hang has used up most of the 5 s in which a member that gives partitions up handles overtaken messages.
    if (this.#isRebalancing || this.#isStopping) this.#model.holdBack(this.partitions);
    this.#mayCrash ||= this.#crashesAtFailures;
  }

  get #crashesAtFailures(): boolean {
    return this.#setup.retryDelaysMs === null;
  }

  async #work(message: ModelMessage): Promise<void> {
    await this.#behave(message);
    if (!this.#setup.sends) return;
    if (!this.#isStopping) await this.#producer.connect();
    await this.#producer.send({ topic: OUTPUT, messages: [{ value: message.id }] });
  }

  async #behave(message: ModelMessage): Promise<void> {
    const { behaviour, attempts } = message;
    const { style, retryDelaysMs, hasHandlerTimeout } = this.#setup;
    const sleep = (delayMs: number): Promise<void> => this.#cluster.world.sleep(delayMs, this.client.life);
    await sleep(behaviour === "slow" ? 700 : 2);
    if (behaviour === "failsUntilCrash") {
      this.#mayCrash ||= this.#crashesAtFailures;
      const isRetriedInPlace = style === "concurrency" && retryDelaysMs === null;
      if (isRetriedInPlace && attempts > RETRIES + 1) this.#count("a key outlasted its retries");
      if (isRetriedInPlace && this.#model.holdsUpOtherKeys(message)) throw new Error("A message that others must pass");
    }
    const failures = { failsOnce: 1, failsUntilCrash: RETRIES + 2, poison: Infinity }[behaviour as string] ?? 0;
    if (attempts <= failures) throw new Error(`A ${behaviour} message`);
    const hangsAgain = behaviour === "hangsForEver" && hasHandlerTimeout && retryDelaysMs !== null;
    if (!behaviour.startsWith("hangs") || (attempts > 1 && !hangsAgain)) return;
    this.#count("a handler hung");
    // With a timeout, a hang is a failure of one message, and excuses no duplicate of another.
    this.#model.hasFault ||= !hasHandlerTimeout;
    this.isStuck ||= behaviour === "hangsForEver" && !hasHandlerTimeout;
    await (behaviour === "hangsForEver" ? never() : sleep(HANG_MS));
  }
}

const never = (): Promise<void> => new Promise(() => {});
