/** The types of the public consumers. */
import type {
  Abortable,
  Connectable,
  ConnectionEventMap,
  ConnectionEvents,
  GroupDescription,
  IHeaders,
  InstrumentationEvent,
  Logger,
  Offsets,
  PartitionMetadata,
  RetryOptions,
  TopicPartitions,
} from "./config.ts";

/** The options of `kafka.shareConsumer()`, which `kafka.consumer()` takes too. All times are in ms. */
export interface ShareConsumerConfig {
  /** The id of the group. Its members share the messages. */
  groupId: string;
  /** How often the consumer refreshes the partitions and leaders of its topics. Default: 300000. */
  metadataMaxAge?: number | undefined;
  /** Whether the consumer asks the broker to create a missing topic. Default: true. */
  allowAutoTopicCreation?: boolean | undefined;
  /** How many bytes the broker collects before it responds to a fetch. Default: 1. */
  minBytes?: number | undefined;
  /** The most bytes that one fetch asks for. Default: 10 MiB. */
  maxBytes?: number | undefined;
  /** How long the broker waits for `minBytes`. Default: 5000. */
  maxWaitTimeInMs?: number | undefined;
  /** Overrides the `retry` options of `Kafka` for this consumer. */
  retry?: RetryOptions | undefined;
  /** How many requests to one broker may await their responses at once. Default: 5. */
  maxInFlightRequests?: number | null | undefined;
  /** The consumer's rack. The broker may then name a follower in this rack to fetch from. */
  rackId?: string | undefined;
  /**
   * `stop` and `disconnect` resolve within this time. Its last fifth, at most 5000, is for committing and leaving: a
   * handler that still runs then has its `signal` aborted. Default: handlers get `rebalanceTimeout`, and those of a
   * share consumer 300000, or a longer `handlerTimeout`.
   */
  shutdownTimeout?: number | undefined;
}

/** The options of `kafka.consumer()`. All times are in ms. */
export interface ConsumerConfig extends ShareConsumerConfig {
  /**
   * How a classic group divides the partitions, in order of preference. Default: round robin, under the names of
   * kafkajs and of Java, and then Java's range.
   */
  partitionAssigners?: PartitionAssigner[] | undefined;
  /** How long the group waits for a heartbeat before it gives this member's partitions to others. Default: 30000. */
  sessionTimeout?: number | undefined;
  /**
   * How long a rebalance waits for a handler, and how long a handler may make no progress. Default: 60000, or
   * `handlerTimeout` plus 15000 if that is more.
   */
  rebalanceTimeout?: number | undefined;
  /** The time between two heartbeats, which must be less than `sessionTimeout`. Default: 3000. */
  heartbeatInterval?: number | undefined;
  /** The most bytes that one fetch asks for from each partition. Default: 1 MiB. */
  maxBytesPerPartition?: number | undefined;
  /** Whether the messages of open and aborted transactions are delivered too. Default: false. */
  readUncommitted?: boolean | undefined;
  /** "consumer" is the protocol of KIP-848, in which the broker assigns. Default: "classic". */
  groupProtocol?: "classic" | "consumer" | undefined;
  /** The name of the broker's assignor, with `groupProtocol: "consumer"`. */
  groupRemoteAssignor?: string | undefined;
  /** Makes this a static member, which keeps its partitions through a restart. */
  groupInstanceId?: string | undefined;
  /**
   * Whether a pattern also matches topics that are created after `subscribe`. The consumer finds them within
   * `metadataMaxAge`, and reads them from their beginning. Default: true.
   */
  matchNewTopics?: boolean | undefined;
  /**
   * Called when the consumer gets partitions, before their first message, and when it gives them up, after their last.
   * The rebalance waits for it, for up to `rebalanceTimeout`. If it fails, the consumer emits `CRASH` and starts again.
   */
  onRebalance?: ((rebalance: Rebalance) => Promise<void> | void) | undefined;
}

/** A change of a consumer's partitions. */
export interface Rebalance {
  /** Offsets of "revoked" partitions can still be committed. "lost" ones may have another owner already. */
  type: "assigned" | "revoked" | "lost";
  /** The partitions that are added or removed; never empty. */
  partitions: TopicPartition[];
}

/** A group's committed offset in one partition. */
export interface CommittedPosition extends TopicPartition {
  /** The offset of the next message to read, or null if the group has none. */
  offset: string | null;
  /** The text that was committed with the offset, or null. */
  metadata: string | null;
}

/** How far a consumer is behind in one partition. */
export interface PartitionLag extends TopicPartition {
  /** The first offset that the consumer has not processed. */
  offset: string;
  /** The end of the log. Without `readUncommitted`, the start of the oldest open transaction if there is one. */
  high: string;
  /** The number of offsets between the two. */
  lag: number;
}

/** What an assigner may ask about the topics of the group. */
export interface Cluster {
  /** Returns the partitions of a topic. */
  findTopicPartitionMetadata(topic: string): PartitionMetadata[];
}

/** A member of the group, as an assigner sees it. */
export interface GroupMember {
  /** The id that the group knows the member by. */
  memberId: string;
  /** What the member's `Assigner.protocol` returned as `metadata`. */
  memberMetadata: Buffer;
}

/** The partitions that an assigner gives to one member. */
export interface GroupMemberAssignment {
  /** The id that the group knows the member by. */
  memberId: string;
  /** The partitions, encoded with `AssignerProtocol.MemberAssignment`. */
  memberAssignment: Buffer;
}

/** What a member tells the group about one of its assigners when it joins. */
export interface GroupState {
  /** The assigner's name. */
  name: string;
  /** The member's subscription, encoded with `AssignerProtocol.MemberMetadata`. */
  metadata: Buffer;
}

/** Divides the partitions among the members of a classic group. */
export interface Assigner {
  /** The assigner's name. A group uses an assigner that all its members have. */
  name: string;
  /** The version of the assigner's encoding. */
  version: number;
  /** Returns the partitions of each member. It runs on the group's leader in each rebalance. */
  assign(group: { members: GroupMember[]; topics: string[] }): Promise<GroupMemberAssignment[]>;
  /** Returns what this member sends when it joins the group. */
  protocol(subscription: { topics: string[] }): GroupState;
}

/** Creates an assigner, for the option `partitionAssigners`. */
export type PartitionAssigner = (context: { cluster: Cluster; groupId: string; logger: Logger }) => Assigner;

/** A member's decoded subscription. */
export interface MemberMetadata {
  /** The version of the encoding. */
  version: number;
  /** The topics that the member subscribes to. */
  topics: string[];
  /** Bytes of the assigner's own. */
  userData: Buffer;
}

/** A member's decoded assignment. */
export interface MemberAssignment {
  /** The version of the encoding. */
  version: number;
  /** The numbers of the member's partitions, by topic. */
  assignment: Record<string, number[]>;
  /** Bytes of the assigner's own. */
  userData: Buffer;
}

/**
 * A received message. In kafkajs this is a union, one half of which has no headers. Here it is an interface that always
 * has them, because programs extend it and read `headers` without a check.
 */
export interface KafkaMessage {
  /** The message's key, or null if it has none. */
  key: Buffer | null;
  /** The message's content, or null for a tombstone. */
  value: Buffer | null;
  /** The message's time in ms since the epoch, as a decimal string. */
  timestamp: string;
  /** The message's offset in its partition, as a decimal string. */
  offset: string;
  /** The message's headers. A repeated name has an array. */
  headers: IHeaders;
  /** The record's attribute bits, which Kafka does not use. */
  attributes: number;
  /** The version of the record format, which is the number 2. A message written by hand may lack it. */
  magicByte?: number;
  /** Whether the record is a transaction marker. A message written by hand may lack it. */
  isControlRecord?: boolean;
  /** Never set. kafkajs has it for the message formats before Kafka 0.11. */
  size?: number;
}

/** Consecutive messages of one partition. */
export interface Batch {
  /** The topic that the messages come from. */
  topic: string;
  /** The partition that the messages come from. */
  partition: number;
  /** The end of the partition when the batch was fetched. */
  highWatermark: string;
  /** The offset from which the batch was fetched, as a string. A batch written by hand may lack it. */
  fetchedOffset?: string;
  /** The messages, in the order of their offsets. */
  messages: KafkaMessage[];
  /** Whether the batch has no messages. */
  isEmpty(): boolean;
  /** The offset of the first message, or null if there is none. */
  firstOffset(): string | null;
  /** The last offset that the batch covers. */
  lastOffset(): string;
  /** How many offsets of the partition follow the batch. */
  offsetLag(): string;
  /** How many offsets of the partition follow the batch's first message. */
  offsetLagLow(): string;
}

/** What `eachMessage` gets, and what `messages()` yields. */
export interface EachMessagePayload {
  /** The topic that the message comes from. */
  topic: string;
  /** The partition that the message comes from. */
  partition: number;
  /** The message to handle. */
  message: KafkaMessage;
  /**
   * Tells the consumer that a slow handler makes progress; heartbeats run by themselves. In `eachBatch` this throws
   * while a rebalance waits for the handler.
   */
  heartbeat(): Promise<void>;
  /** Pauses this partition, and returns the function that resumes it. */
  pause(): () => void;
  /**
   * Aborted at `handlerTimeout`, and when the consumer stops without waiting for the handler. The message then does not
   * count as processed. The consumer always sets it; only a payload written by hand may lack it.
   */
  signal?: AbortSignal;
}

/** What `eachBatch` gets. */
export interface EachBatchPayload extends Pick<EachMessagePayload, "heartbeat" | "pause" | "signal"> {
  /** The messages to handle. */
  batch: Batch;
  /** Marks the message with this offset as processed, and all earlier ones of the partition too. */
  resolveOffset(offset: string): void;
  /**
   * Commits the given offsets. Without any, it commits the resolved ones if `autoCommitInterval` or
   * `autoCommitThreshold` is reached.
   */
  commitOffsetsIfNecessary(offsets?: Offsets): Promise<void>;
  /** Returns the offsets that are resolved, but not yet committed. */
  uncommittedOffsets(): Offsets;
  /** False once the consumer is stopping. The handler should then return. */
  isRunning(): boolean;
  /** True after a seek, and once a rebalance waits for this handler. The handler should then return. */
  isStale(): boolean;
}

/** A payload as the consumer passes it, which always has its `signal`. */
export type WithSignal<Payload> = Payload & { signal: AbortSignal };

/** Handles one message, which counts as processed when the handler returns. */
export type EachMessageHandler = (payload: EachMessagePayload) => Promise<void> | void;
/** Handles the messages of one batch. */
export type EachBatchHandler = (payload: EachBatchPayload) => Promise<void> | void;

/** Where a message goes when its handler fails. */
export interface RetryTopicsConfig {
  /** One retry after each of these times, from a topic of its own. Default: none. */
  delays?: readonly number[] | undefined;
  /** The topic for a message that has failed every retry. */
  deadLetterTopic: string;
  /** The retry topics are named PREFIX.TOPIC.retry-N. Default: the group id. */
  prefix?: string | undefined;
}

/** When a consumer commits the offsets of processed messages. */
export interface CommitConfig extends Abortable {
  /**
   * Whether they are committed after each batch, at each heartbeat during a long one, before a rebalance and at `stop`.
   * If false, call `commitOffsets`. Default: true.
   */
  autoCommit?: boolean | undefined;
  /** Commits within a batch when this many ms have passed since the last commit, instead of at each heartbeat. */
  autoCommitInterval?: number | null | undefined;
  /** Commits within a batch when this many messages are processed and uncommitted, instead of at each heartbeat. */
  autoCommitThreshold?: number | null | undefined;
}

/** The options of `run`. Give either `eachMessage` or `eachBatch`. */
export interface ConsumerRunConfig extends CommitConfig {
  /**
   * Whether a whole batch counts as processed when `eachBatch` returns. If false, call `resolveOffset`. Default: true.
   */
  eachBatchAutoResolve?: boolean | undefined;
  /** The handlers of this many partitions run at once. Default: 1. */
  partitionsConsumedConcurrently?: number | undefined;
  /**
   * This many `eachMessage` handlers run at once, also within a partition. Messages with the same key stay in order.
   */
  concurrency?: number | undefined;
  /**
   * With `concurrency`: how many bytes of messages the consumer holds, for all partitions together. Default: 32 MiB.
   */
  bufferMemory?: number | undefined;
  /**
   * A message whose `eachMessage` fails goes to another topic, and its partition goes on. That gives up order by key.
   */
  retryTopics?: RetryTopicsConfig | undefined;
  /** A call of the handler that takes longer counts as failed, and its `signal` is aborted. Default: no limit. */
  handlerTimeout?: number | undefined;
  /** Called with each fetched batch of a partition. */
  eachBatch?: EachBatchHandler | undefined;
  /** Called with each message. If it throws, the message is delivered again. */
  eachMessage?: EachMessageHandler | undefined;
}

/** The options of `run`, with handlers that rely on their `signal`. */
export interface ConsumerRunOptions extends Omit<ConsumerRunConfig, "eachBatch" | "eachMessage"> {
  /** Called with each fetched batch of a partition. */
  eachBatch?: ((payload: WithSignal<EachBatchPayload>) => Promise<void> | void) | undefined;
  /** Called with each message. If it throws, the message is delivered again. */
  eachMessage?: ((payload: WithSignal<EachMessagePayload>) => Promise<void> | void) | undefined;
}

/** A subscription to one topic or pattern. */
export interface ConsumerSubscribeTopic {
  /** The topic's name, or a pattern of names. */
  topic: string | RegExp;
  /** Whether a partition without a committed offset is read from its start, instead of its end. Default: false. */
  fromBeginning?: boolean | undefined;
}

/** A subscription to several topics or patterns. */
export interface ConsumerSubscribeTopics {
  /** The topics' names, or patterns of names. */
  topics: (string | RegExp)[];
  /** Whether a partition without a committed offset is read from its start, instead of its end. Default: false. */
  fromBeginning?: boolean | undefined;
}

/** One partition of a topic. */
export interface TopicPartition {
  /** The topic's name. */
  topic: string;
  /** The partition's number. */
  partition: number;
}

/** A position in a partition. */
export interface TopicPartitionOffset extends TopicPartition {
  /** The offset of the next message to read, as a decimal string. */
  offset: string;
}

/** An offset to commit. */
export interface TopicPartitionOffsetAndMetadata extends TopicPartitionOffset {
  /** Text of your own, which the broker stores with the offset. */
  metadata?: string | null | undefined;
}

/** The numbers of a member's partitions, by topic. */
export type IMemberAssignment = Record<string, number[]>;

/** Identifies the consumer in an event. */
interface Member {
  /** The group's id. */
  groupId: string;
  /** The id that the group knows the member by. */
  memberId: string;
}

/** Describes a batch in an event. */
export interface IBatchProcessEvent extends TopicPartition {
  /** The end of the partition when the batch was fetched. */
  highWatermark: string;
  /** How many offsets of the partition follow the batch. */
  offsetLag: string;
  /** How many offsets of the partition follow the batch's first message. */
  offsetLagLow: string;
  /** The number of messages in the batch. */
  batchSize: number;
  /** The offset of the first message. */
  firstOffset: string;
  /** The last offset that the batch covers. */
  lastOffset: string;
}

/** The group's coordinator has accepted a heartbeat. */
export type ConsumerHeartbeatEvent = InstrumentationEvent<Member & { groupGenerationId: number }>;
/** The consumer has committed these offsets. */
export type ConsumerCommitOffsetsEvent = InstrumentationEvent<Member & Offsets & { groupGenerationId: number }>;
/** The consumer has joined its group, and has the partitions of `memberAssignment`. */
export type ConsumerGroupJoinEvent = InstrumentationEvent<
  Member & {
    duration: number;
    isLeader: boolean;
    leaderId: string;
    groupProtocol: string;
    memberAssignment: IMemberAssignment;
    /** An outage has ended, and the member has kept its partitions: there was no rebalance. */
    isResumed?: true;
  }
>;
/** The consumer is fetching from a broker. */
export type ConsumerFetchStartEvent = InstrumentationEvent<{ nodeId: number }>;
/** A fetch from a broker has ended. */
export type ConsumerFetchEvent = InstrumentationEvent<{ nodeId: number; numberOfBatches: number; duration: number }>;
/** The consumer begins to handle a batch. */
export type ConsumerStartBatchProcessEvent = InstrumentationEvent<IBatchProcessEvent>;
/** The consumer has handled a batch, which took `duration` ms. */
export type ConsumerEndBatchProcessEvent = InstrumentationEvent<IBatchProcessEvent & { duration: number }>;
/** The consumer has stopped because of `error`. `restart` says whether it starts again. */
export type ConsumerCrashEvent = InstrumentationEvent<{ error: Error; groupId: string; restart: boolean }>;
/** The handler of this message has exceeded `handlerTimeout`, or has made no progress for `rebalanceTimeout`. */
export type ConsumerHandlerTimeoutEvent = InstrumentationEvent<TopicPartitionOffset & { groupId: string }>;
/** The group has begun a rebalance. */
export type ConsumerRebalancingEvent = InstrumentationEvent<Member>;
/** The group has assigned topics to this member that it does not subscribe to. */
export type ConsumerReceivedUnsubcribedTopicsEvent = InstrumentationEvent<
  Member & { generationId: number; assignedTopics: string[]; topicsSubscribed: string[]; topicsNotSubscribed: string[] }
>;

/** The type of each event of a consumer, by its name. */
export interface ConsumerEventMap extends ConnectionEventMap<"consumer"> {
  /** The event of `events.HEARTBEAT`. */
  "consumer.heartbeat": ConsumerHeartbeatEvent;
  /** The event of `events.COMMIT_OFFSETS`. */
  "consumer.commit_offsets": ConsumerCommitOffsetsEvent;
  /** The event of `events.GROUP_JOIN`. */
  "consumer.group_join": ConsumerGroupJoinEvent;
  /** The event of `events.FETCH_START`. */
  "consumer.fetch_start": ConsumerFetchStartEvent;
  /** The event of `events.FETCH`. */
  "consumer.fetch": ConsumerFetchEvent;
  /** The event of `events.START_BATCH_PROCESS`. */
  "consumer.start_batch_process": ConsumerStartBatchProcessEvent;
  /** The event of `events.END_BATCH_PROCESS`. */
  "consumer.end_batch_process": ConsumerEndBatchProcessEvent;
  /** The event of `events.STOP`. */
  "consumer.stop": InstrumentationEvent<null>;
  /** The event of `events.CRASH`. */
  "consumer.crash": ConsumerCrashEvent;
  /** The event of `events.HANDLER_TIMEOUT`. */
  "consumer.handler_timeout": ConsumerHandlerTimeoutEvent;
  /** The event of `events.REBALANCING`. */
  "consumer.rebalancing": ConsumerRebalancingEvent;
  /** The event of `events.RECEIVED_UNSUBSCRIBED_TOPICS`. */
  "consumer.received_unsubscribed_topics": ConsumerReceivedUnsubcribedTopicsEvent;
}

/** The names of a consumer's events. */
export interface ConsumerEvents extends ConnectionEvents<"consumer"> {
  /** The group's coordinator has accepted a heartbeat. */
  readonly HEARTBEAT: "consumer.heartbeat";
  /** The consumer has committed offsets. */
  readonly COMMIT_OFFSETS: "consumer.commit_offsets";
  /** The consumer has joined its group, and has its partitions. */
  readonly GROUP_JOIN: "consumer.group_join";
  /** The consumer is fetching from a broker. */
  readonly FETCH_START: "consumer.fetch_start";
  /** A fetch from a broker has ended. */
  readonly FETCH: "consumer.fetch";
  /** The consumer begins to handle a batch. */
  readonly START_BATCH_PROCESS: "consumer.start_batch_process";
  /** The consumer has handled a batch. */
  readonly END_BATCH_PROCESS: "consumer.end_batch_process";
  /** The consumer has stopped. */
  readonly STOP: "consumer.stop";
  /** The consumer has stopped because of an error, and may start again. */
  readonly CRASH: "consumer.crash";
  /** A handler has exceeded `handlerTimeout`, or has made no progress for `rebalanceTimeout`. */
  readonly HANDLER_TIMEOUT: "consumer.handler_timeout";
  /** The group has begun a rebalance. */
  readonly REBALANCING: "consumer.rebalancing";
  /** The group has assigned topics to this member that it does not subscribe to. */
  readonly RECEIVED_UNSUBSCRIBED_TOPICS: "consumer.received_unsubscribed_topics";
}

/** Partitions to pause or resume. */
export interface PauseTarget {
  /** The topic's name. */
  topic: string;
  /** The numbers of the partitions. Default: all. */
  partitions?: number[] | undefined;
}

/** A member of a consumer group. Create one with `kafka.consumer()`, and call `connect`, `subscribe` and `run`. */
export interface Consumer extends Connectable<ConsumerEventMap> {
  /** The names of the events, for `on`. */
  readonly events: ConsumerEvents;
  /** Adds topics to those that the consumer reads. Call it before `run`. */
  subscribe(subscription: ConsumerSubscribeTopics | ConsumerSubscribeTopic): Promise<void>;
  /**
   * Starts to deliver messages to a handler. Resolves when the consumer has joined its group, or has crashed; it waits
   * an outage out. The signal stops it.
   */
  run(config?: ConsumerRunConfig): Promise<void>;
  /**
   * Returns the messages for a `for await` loop, instead of `run`. A message is processed when the loop asks for the
   * next. Leaving the loop stops the consumer.
   */
  messages(config?: CommitConfig): AsyncIterableIterator<EachMessagePayload>;
  /** The same as `messages()` without options. */
  [Symbol.asyncIterator](): AsyncIterableIterator<EachMessagePayload>;
  /** Waits for the running handlers, commits, and leaves the group. */
  stop(): Promise<void>;
  /**
   * Commits offsets for the group. Each is that of the next message to read: the last processed offset plus 1.
   * It leaves out the partitions of the consumer's topics that it does not own, and logs a warning for them.
   */
  commitOffsets(offsets: TopicPartitionOffsetAndMetadata[]): Promise<void>;
  /**
   * Makes a running consumer continue a partition at this offset. The offset -2 is the start of the log, and -1 its
   * end.
   */
  seek(position: TopicPartitionOffset): void;
  /** Returns the state and the members of the consumer's group. */
  describeGroup(): Promise<GroupDescription>;
  /** Stops delivering the messages of these partitions. The consumer keeps them, and stays in its group. */
  pause(targets: PauseTarget[]): void;
  /** Delivers the messages of paused partitions again. */
  resume(targets: PauseTarget[]): void;
  /** Returns the partitions that are paused. */
  paused(): TopicPartitions[];
}

/** What the handler of a share consumer gets. */
export interface SharedMessagePayload extends TopicPartition, Pick<EachMessagePayload, "signal"> {
  /** The message to handle. */
  message: KafkaMessage;
  /**
   * How often the message has been delivered; 1 at the first delivery. Without a dead-letter queue, it may leave out
   * the attempts that have failed in other members.
   */
  deliveryCount: number;
  /**
   * Instead of accepting the message: offers it to the group again, after a delay. A handler that throws does the same.
   */
  release(): void;
  /** Instead of accepting the message: it is never delivered again. */
  reject(): void;
}

/** The options of a share consumer's `run`. */
export interface ShareConsumerRunConfig extends Abortable {
  /** Called with each message. Returning accepts the message, and throwing offers it to the group again. */
  eachMessage(payload: SharedMessagePayload): Promise<void> | void;
  /** A call of the handler that takes longer counts as a throw, and its `signal` is aborted. Default: no limit. */
  handlerTimeout?: number | undefined;
  /** How many handlers run at once. Default: 1. */
  concurrency?: number | undefined;
}

/** A member of a share group: a queue whose members share partitions, and acknowledge each message. */
export interface ShareConsumer
  extends Connectable<
    ConnectionEventMap<"consumer"> &
      Pick<ConsumerEventMap, "consumer.stop" | "consumer.crash" | "consumer.handler_timeout">
  > {
  /** The names of the events, for `on`. */
  readonly events: ConnectionEvents<"consumer"> & Pick<ConsumerEvents, "STOP" | "CRASH" | "HANDLER_TIMEOUT">;
  /**
   * Names the topics that the consumer reads. Call it before `run`. `fromBeginning` sets the group's
   * `share.auto.offset.reset` to `earliest`, for all partitions that the group has not begun to read.
   */
  subscribe(subscription: { topics: string[]; fromBeginning?: boolean | undefined }): Promise<void>;
  /**
   * Starts to deliver messages to the handler. Resolves once the group will get every message that is sent from then
   * on, or when the consumer has crashed.
   */
  run(config: ShareConsumerRunConfig): Promise<void>;
  /** Waits for the running handlers, and leaves the group. */
  stop(): Promise<void>;
}

/**
 * What `kafka.consumer()` returns. It is a type of its own, so that a mock of `Consumer` can call a handler with a
 * payload that has no `signal`.
 */
export interface KafkaConsumer extends Consumer {
  /** As `Consumer.run`. The handler always gets a `signal`. */
  run(config?: ConsumerRunOptions): Promise<void>;
  /** Returns the partitions that the consumer has now, including those of its retry topics. */
  assignment(): TopicPartition[];
  /** Asks the broker for the group's offsets in these partitions, by default in those of `assignment()`. */
  committed(partitions?: TopicPartition[]): Promise<CommittedPosition[]>;
  /** Asks the brokers where the partitions of `assignment()` end, and returns how far the consumer is behind. */
  lag(): Promise<PartitionLag[]>;
}

/** The options of a share consumer's `run`, with a handler that relies on its `signal`. */
export interface ShareConsumerRunOptions extends ShareConsumerRunConfig {
  /** Called with each message. Returning accepts the message, and throwing offers it to the group again. */
  eachMessage(payload: WithSignal<SharedMessagePayload>): Promise<void> | void;
}

/** What `kafka.shareConsumer()` returns. */
export interface KafkaShareConsumer extends ShareConsumer {
  /** As `ShareConsumer.run`. The handler always gets a `signal`. */
  run(config: ShareConsumerRunOptions): Promise<void>;
}
