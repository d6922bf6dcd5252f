/** The public consumer: its subscription, and the methods that steer its running session. */
import type { Client } from "../../client.ts";
import { StartPositions } from "../../consumer/start-positions.ts";
import { isMissingTopic, missingPartitionError } from "../../errors.ts";
import { partitionName } from "../../topic-partitions.ts";
import { describeGroups } from "../admin/group-descriptions.ts";
import { Connection, type Context } from "../connection.ts";
import { KafkaJSError, KafkaJSNonRetriableError } from "../errors.ts";
import type { LocalMembers } from "../local-members.ts";
import {
  checkOptions,
  checkTopicPartition,
  expect,
  is,
  parseOffset,
  parsePartition,
  type Rules,
  rule,
} from "../options.ts";
import { captureContext } from "../platform.ts";
import type { GroupDescription } from "../types/config.ts";
import type {
  CommitConfig,
  Consumer,
  ConsumerConfig,
  ConsumerEventMap,
  ConsumerRunConfig,
  ConsumerSubscribeTopic,
  ConsumerSubscribeTopics,
  KafkaConsumer,
  PauseTarget,
  TopicPartition,
  TopicPartitionOffset,
  TopicPartitionOffsetAndMetadata,
} from "../types/consumer.ts";
import { PartitionAssigners } from "./assigners.ts";
import { Controls } from "./controls.ts";
import { consumerEvents } from "./events.ts";
import { GroupSession } from "./group-session.ts";
import { MessageIterator } from "./iterator.ts";
import { MatchedTopics } from "./matched-topics.ts";
import type { OwnedPartition } from "./owned-partition.ts";
import { committedPositions, lagOf } from "./positions.ts";
import { isRetryTopicName, retryPlan } from "./retry-plan.ts";
import { checkRunOptions, commitRules } from "./run-options.ts";
import { groupProperties, groupRules, runSettings } from "./settings.ts";
import { findTopics } from "./subscribe.ts";
import { Supervisor } from "./supervisor.ts";

type Reset = "earliest" | "latest";
type Subscription = Partial<ConsumerSubscribeTopic & ConsumerSubscribeTopics>;
const subscribeRules: Rules<Subscription> = {
  topic: rule("a name or a RegExp", () => true),
  topics: is.array,
  fromBeginning: is.boolean,
};

const ITERATOR = Symbol("the iterator of messages()");

/** What exists from `run` on. */
interface Run {
  readonly supervisor: Supervisor<GroupSession>;
  readonly controls: Controls;
  readonly iterator: MessageIterator | null;
}

export function createConsumer(context: Context, given: ConsumerConfig): KafkaConsumer {
  const config = checkOptions("consumer", given, groupRules, context.logger.warn);
  const properties = groupProperties(config);
  const connection = new Connection(context, {
    namespace: "Consumer",
    events: consumerEvents,
    retry: [config.retry],
    properties,
  });
  const state = new ConsumerState(connection, config, context.members, () => consumer);
  const describe = async (client: Client): Promise<GroupDescription> =>
    (await describeGroups(client, [config.groupId])).groups[0] as GroupDescription;
  const owned = (): OwnedPartition[] => [...(state.session?.owned.values() ?? [])].filter(({ isLost }) => !isLost);
  const assignment = (): TopicPartition[] => owned().map(({ feed: { topic, partition } }) => ({ topic, partition }));
  const consumer: KafkaConsumer = {
    ...connection.methods<ConsumerEventMap>(() => state.stop()),
    events: consumerEvents,
    subscribe: (subscription) => state.subscribe(subscription),
    run: (runConfig = {}) => state.run(runConfig as ConsumerRunConfig),
    messages: (commitConfig = {}) => state.messages(commitConfig),
    [Symbol.asyncIterator]: () => state.messages({}),
    stop: () => state.stop(),
    commitOffsets: (offsets = []) => state.commitOffsets(offsets),
    seek: (position) => state.seek(position),
    describeGroup: () => connection.call(describe),
    pause: (targets = []) => state.setPaused(targets, true),
    resume: (targets = []) => state.setPaused(targets, false),
    paused: () => state.session?.paused() ?? [],
    assignment,
    committed: (partitions = assignment()) =>
      connection.call((client) => committedPositions(client, config.groupId, partitions)),
    lag: () => connection.call((client) => lagOf(client, owned())),
  };
  return consumer;
}

class ConsumerState {
  readonly #connection: Connection;
  readonly #config: ConsumerConfig;
  readonly #members: LocalMembers;
  /** The object that the application has. */
  readonly #consumer: () => Consumer;
  readonly #topics = new Map<string, Reset>();
  /** The topics that `subscribe` was given by name. A pattern has matched the others. */
  readonly #named = new Set<string>();
  readonly #patterns = new Map<RegExp, Reset>();
  /** By topic, as of `subscribe`. */
  readonly #partitionCounts = new Map<string, number>();
  #run: Run | null = null;

  constructor(connection: Connection, config: ConsumerConfig, members: LocalMembers, consumer: () => Consumer) {
    this.#connection = connection;
    this.#config = config;
    this.#members = members;
    this.#consumer = consumer;
  }

  get session(): GroupSession | null {
    return this.#run?.supervisor.session ?? null;
  }

  get #isRunning(): boolean {
    return this.#run?.supervisor.hasEnded === false;
  }

  async subscribe(given: Subscription): Promise<void> {
    const subscription = checkOptions("subscribe", given, subscribeRules, this.#connection.warn);
    if (this.#isRunning)
      throw new KafkaJSNonRetriableError("Cannot subscribe while the consumer is running; call stop() first.");
    const wanted = subscription.topics ?? [subscription.topic as string];
    const reset = subscription.fromBeginning ? "earliest" : "latest";
    // Applications call `run` without awaiting this.
    const added = wanted.filter((topic) => is.name.accepts(topic) && !this.#topics.has(topic as string)) as string[];
    for (const topic of added) this.#topics.set(topic, reset);
    for (const topic of wanted) if (typeof topic === "string") this.#named.add(topic);
    try {
      for (const [topic, count] of await this.#connection.call((client) => findTopics(client, wanted))) {
        this.#topics.set(topic, reset);
        this.#partitionCounts.set(topic, count);
      }
      for (const topic of wanted) if (topic instanceof RegExp) this.#patterns.set(topic, reset);
    } catch (failure) {
      for (const topic of added) this.#topics.delete(topic);
      throw failure;
    }
  }

  async run(given: ConsumerRunConfig & { readonly [ITERATOR]?: MessageIterator }): Promise<void> {
    const { warn } = this.#connection;
    const config = checkRunOptions(given, warn);
    if (this.#run?.supervisor.isStopping) await this.#run.supervisor.ended;
    if (this.#isRunning) warn("Ignoring a call of run(): the consumer is already running.");
    else await this.#start(config, given[ITERATOR] ?? null).supervisor.started;
  }

  messages(given: CommitConfig): MessageIterator {
    const config = checkOptions("messages", given, commitRules, this.#connection.warn);
    if (this.#isRunning) throw new KafkaJSNonRetriableError("The consumer is already running.");
    config.signal?.throwIfAborted();
    const iterator: MessageIterator = new MessageIterator(async () => {
      if (this.#run?.iterator === iterator) await this.stop();
    });
    // Through the public `run`, which instrumentation for kafkajs wraps, such as OpenTelemetry's.
    const options = { ...config, eachMessage: iterator.handler, [ITERATOR]: iterator };
    this.#consumer()
      .run(options)
      .catch((error: Error) => iterator.end(error));
    return iterator;
  }

  async stop(): Promise<void> {
    const run = this.#run;
    const stopped = run?.supervisor.stop();
    run?.iterator?.interrupt();
    await stopped;
  }

  async commitOffsets(given: readonly TopicPartitionOffsetAndMetadata[]): Promise<void> {
    expect("list of offsets", given, is.array);
    const offsets = given.map(({ topic, partition, offset, metadata }) => {
      expect("metadata", metadata ?? "", is.string);
      return checkTopicPartition({ topic, partition, offset: parseOffset(offset), metadata: metadata ?? "" });
    });
    // The first join ends only after `onRebalance`, which may be the caller.
    if (!this.session?.rebalanceCallback?.isRunning) await this.#started().supervisor.started;
    if (this.session === null)
      throw new KafkaJSError("The offsets were not committed: the consumer is not in its group.");
    await this.session.committer.commitGiven(offsets).catch((failure: unknown) => {
      throw this.#connection.explainRetried(
        isMissingTopic(failure) ? missingPartitionError(offsets.map(partitionName)) : failure,
      );
    });
  }

  seek(given: TopicPartitionOffset): void {
    const position = checkTopicPartition(given);
    this.#started().controls.seek(position, parseOffset(position.offset, -2));
    this.session?.followControls();
  }

  setPaused(given: readonly PauseTarget[], isPaused: boolean): void {
    const targets = expect("list of topics", given, is.array).map(({ topic, partitions }) => ({
      topic: expect("topic", topic, is.name),
      partitions: partitions === undefined ? undefined : expect("partitions", partitions, is.array).map(parsePartition),
    }));
    this.#started().controls.setPaused(targets, isPaused);
    this.session?.followControls();
  }

  #started(): Run {
    if (this.#run === null) throw new KafkaJSNonRetriableError("The consumer has not been started: call run() first.");
    return this.#run;
  }

  #start(config: ConsumerRunConfig, iterator: MessageIterator | null): Run {
    config.signal?.throwIfAborted();
    const [connection, members] = [this.#connection, this.#members];
    const { groupId, partitionAssigners, matchNewTopics = true } = this.#config;
    const subscribed = this.#topics;
    const matched = [...subscribed.keys()].filter((topic) => !this.#named.has(topic));
    const plan =
      config.retryTopics &&
      retryPlan(groupId, [...subscribed.keys()], config.retryTopics, connection.warn, new Set(matched));
    if (plan === undefined && matched.some(isRetryTopicName)) {
      connection.warn(
        `A pattern has matched the retry topics ${matched.filter(isRetryTopicName).join(", ")}, which repeat the messages that have failed in another group.`,
      );
    }
    // A retry topic has only messages of this group.
    const resets = [...(plan?.stages.values() ?? [])].map(
      ({ topic, source }) => [topic, topic === source ? (subscribed.get(topic) as Reset) : "earliest"] as const,
    );
    const sourceCounts = [...this.#partitionCounts].flatMap(([topic, count]) =>
      plan?.stages.get(topic)?.failureCount === 0 ? count : [],
    );
    const controls = new Controls();
    const topics = {
      connection,
      resets: new Map(plan === undefined ? subscribed : resets),
      starts: new StartPositions(),
      retryPlan: plan ?? null,
    };
    const patterns = this.#patterns;
    const options = {
      ...topics,
      matched: matchNewTopics && patterns.size > 0 ? new MatchedTopics({ ...topics, patterns, matched }) : null,
      config,
      controls,
      members,
      assigners: partitionAssigners ?? [PartitionAssigners.roundRobin, PartitionAssigners.range],
      settings: runSettings(this.#config, config, sourceCounts, connection.warn),
      onRebalance: this.#config.onRebalance,
      inContext: captureContext(),
      onControls: () => this.session?.followControls(),
    };
    // A session stays known to transactions until its successor begins, so that they are fenced meanwhile.
    let last: GroupSession | null = null;
    const open = (client: Client): GroupSession => {
      if (last !== null) members.remove(last.member);
      last = new GroupSession(client, options);
      members.add(this.#consumer(), last.member);
      return last;
    };
    const supervisor = new Supervisor(connection, groupId, open, config.signal);
    void supervisor.ended.then(async (error) => {
      iterator?.end(error);
      last?.cutOffHandlers();
      await last?.handlersReturned;
      if (last !== null) members.remove(last.member);
    });
    this.#run = { supervisor, controls, iterator };
    return this.#run;
  }
}
