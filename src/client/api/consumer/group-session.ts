/**
 * One membership of a public consumer in its group. Heartbeats run beside the handlers. A rebalance waits for the
 * running handlers of the revoked partitions and commits their offsets, so delivery is at least once.
 */
import type { TopicPartition } from "../../admin/topics.ts";
import type { Client } from "../../client.ts";
import type { FetchLoop } from "../../consumer/fetch-loop.ts";
import { GroupConsumer } from "../../consumer/group-consumer.ts";
import type { AssignedPartition, AssignmentListener } from "../../consumer/membership.ts";
import { CLOSE_TIMEOUT_MS, type OffsetReset } from "../../consumer/settings.ts";
import type { StartPositions } from "../../consumer/start-positions.ts";
import { OVERDUE_MS } from "../../overdue.ts";
import { nested } from "../../topic-partitions.ts";
import { partitionMetadataOf } from "../bytes.ts";
import { decompressCustom } from "../codecs.ts";
import type { Connection } from "../connection.ts";
import type { LocalMembers } from "../local-members.ts";
import type { InContext } from "../platform.ts";
import type { TopicPartitions } from "../types/config.ts";
import type { Cluster, ConsumerConfig, ConsumerRunConfig, PartitionAssigner } from "../types/consumer.ts";
import { assignorsOf } from "./assigners.ts";
import { BatchDispatcher } from "./batch-dispatcher.ts";
import { Committer } from "./committer.ts";
import type { Controls } from "./controls.ts";
import { reportTimeout } from "./handler-call.ts";
import type { Dispatcher, HandlerHost, RunningHandler } from "./handlers.ts";
import { KeyDispatcher } from "./key-dispatcher.ts";
import type { MatchedTopics } from "./matched-topics.ts";
import { OwnedPartition } from "./owned-partition.ts";
import { findStuckHandler, onlyStuckHandlersRun, type ProgressWatch } from "./progress-watch.ts";
import { RebalanceCallback } from "./rebalance-callback.ts";
import type { RetryPlan } from "./retry-plan.ts";
import { RetryTopics } from "./retry-topics.ts";
import { SessionEvents } from "./session-events.ts";
import type { RunSettings } from "./settings.ts";
import { ShutdownDeadline } from "./shutdown-deadline.ts";
import type { Session } from "./supervisor.ts";
import { TransactionMember } from "./transaction-member.ts";
import { TurnTaker } from "./turn-taker.ts";

/** These outlast a session. */
export interface GroupSessionOptions {
  readonly connection: Connection;
  readonly config: ConsumerRunConfig;
  readonly controls: Controls;
  readonly members: LocalMembers;
  readonly assigners: readonly PartitionAssigner[];
  /** Where each subscribed topic starts without a committed offset. */
  readonly resets: ReadonlyMap<string, OffsetReset>;
  readonly starts: StartPositions;
  /** Null if the consumer's topics are fixed. */
  readonly matched: MatchedTopics | null;
  readonly retryPlan: RetryPlan | null;
  readonly settings: RunSettings;
  readonly onRebalance: ConsumerConfig["onRebalance"];
  /** The asynchronous context of `run`'s caller. */
  readonly inContext: InContext;
  /** `controls` has changed. The session may be a later one by now. */
  onControls(): void;
}

export class GroupSession implements Session, HandlerHost {
  readonly connection: Connection;
  readonly client: Client;
  readonly groupId: string;
  readonly config: ConsumerRunConfig;
  readonly committer: Committer;
  readonly turns: TurnTaker;
  readonly loop: FetchLoop;
  readonly retryTopics: RetryTopics | null;
  readonly owned: ReadonlyMap<string, OwnedPartition>;
  readonly member: TransactionMember;
  readonly rebalanceCallback: RebalanceCallback | undefined;
  isRunning = true;
  hasFailed = false;
  readonly #options: GroupSessionOptions;
  readonly #group: GroupConsumer<OwnedPartition>;
  readonly #dispatcher: Dispatcher;
  readonly #events: SessionEvents;
  readonly #ended = Promise.withResolvers<void>();
  readonly #closed = Promise.withResolvers<void>();
  readonly #deadline = new ShutdownDeadline();
  readonly #watch: ProgressWatch;
  /** The session timeout after the last heartbeat that the coordinator has accepted. */
  #renewedUntilMs = -Infinity;
  /** While a rebalance waits for a handler: when the other partitions stop too. */
  #revocationLimitMs = Infinity;
  #nextFailureReportMs = -Infinity;
  /** A handler has made no progress for too long. */
  #isStuck = false;
  #isStopping = false;
  #onJoined: () => void = () => {};
  #onFailure: (error: Error) => Promise<unknown> = async () => {};

  constructor(client: Client, options: GroupSessionOptions) {
    const { connection, config, resets, starts, retryPlan, matched, onRebalance, inContext } = options;
    const { rebalanceTimeoutMs, serverAssignor, progressTimeoutMs } = options.settings;
    const groupId = client.properties.string("group.id") as string;
    const onFatal = (failure: unknown): void => this.fail(failure);
    const cluster: Cluster = {
      findTopicPartitionMetadata: (topic) =>
        group.metadata.topics.get(topic)?.partitions.map(partitionMetadataOf) ?? [],
    };
    const assignors = assignorsOf(options.assigners, { cluster, groupId, logger: connection.logger }, retryPlan);
    const group: GroupConsumer<OwnedPartition> = new GroupConsumer(client, {
      topics:
        matched === null
          ? [...resets.keys()]
          : { patterns: matched.firstMatches, find: () => this.#findTopics(matched) },
      listener: this.#listener(),
      Progress: OwnedPartition,
      settings: { rebalanceTimeoutMs, serverAssignor, assignors },
      isAutomatic: config.autoCommit ?? true,
      starts,
      // The offsets are found before `run` resolves, so that a message sent after it is not missed.
      startLookup: { retries: 0 },
      resetOf: (topic) => resets.get(topic) as OffsetReset,
      warn: connection.warn,
      watch: (task) => void task.then(() => this.#dispatcher.advance(), onFatal),
      rewrite: decompressCustom,
      onFetch: (nodeId) => this.#events.fetchStarted(nodeId),
      onCommitted: (positions) => this.committer.report(positions),
      onRecreated: () => void this.committer.commitResolved(),
      // A start position is committed before its first message is handled, so that no other member chooses a later one.
      onMoved: (owned) => {
        if (this.isRunning && owned.isUncommitted) this.hold(owned, this.committer.commitResolved());
      },
    });
    this.connection = connection;
    this.client = client;
    this.groupId = groupId;
    this.config = config;
    this.loop = group.loop;
    this.owned = group.owned;
    const hasRetryTopics = (topic: string): boolean => Boolean(retryPlan?.stages.get(topic)?.next);
    this.committer = new Committer({
      connection,
      client,
      group,
      config,
      hasRetryTopics,
      onFatal,
      isRunning: () => this.isRunning,
      subscribesTo: (topic) => resets.has(topic),
    });
    this.turns = new TurnTaker(client.ports.clock);
    this.retryTopics = retryPlan && new RetryTopics(retryPlan, this);
    this.member = new TransactionMember({ host: this, group, topics: resets });
    this.rebalanceCallback =
      onRebalance && new RebalanceCallback({ host: this, timeoutMs: rebalanceTimeoutMs, inContext, onRebalance });
    this.#options = options;
    this.#group = group;
    this.#events = new SessionEvents(connection, groupId, group.membership);
    this.#dispatcher =
      config.concurrency === undefined ? new BatchDispatcher(this) : new KeyDispatcher(this, config.concurrency);
    const { running } = this.#dispatcher;
    this.#watch = { client, running, timeoutMs: progressTimeoutMs, lastOutageMs: () => this.lastOutageMs };
  }

  get sessionEndMs(): number {
    return Math.min(this.#renewedUntilMs, this.#revocationLimitMs);
  }

  get lastHeartbeatMs(): number {
    return this.#renewedUntilMs - this.#group.settings.sessionTimeoutMs;
  }

  get lastOutageMs(): number {
    return this.#group.coordinator.lastOutageMs;
  }

  outageLasts(): void {
    if (!this.isRunning) return;
    const isCutOff = this.client.ports.clock.ticksMs() - this.lastHeartbeatMs >= this.client.retryTimeoutMs;
    // Otherwise a handler has reported it, whose producer may even use another cluster.
    if (isCutOff || this.#group.hasUnreadablePartition) this.#events.outageBegan();
  }

  get handlersReturned(): Promise<unknown> {
    return Promise.all([...this.owned.values()].map(({ handling }) => handling));
  }

  run(onJoined: () => void, onFailure: (error: Error) => Promise<unknown>): Promise<void> {
    this.#onFailure = onFailure;
    this.#onJoined = onJoined;
    const join = async (): Promise<void> => {
      await this.retryTopics?.open();
      if (this.isRunning) await this.#group.membership.run();
    };
    join().catch((failure: unknown) => this.fail(failure));
    void findStuckHandler(this.#watch).then((handler) => handler && this.#giveUp(handler));
    return this.#ended.promise;
  }

  halt(): void {
    this.isRunning = false;
    this.#ended.resolve();
  }

  stopping(): void {
    const { shutdownTimeoutMs } = this.#options.settings;
    this.#isStopping = true;
    if (shutdownTimeoutMs !== null) this.#deadline.start(this.client, shutdownTimeoutMs);
  }

  /** When a service is down, every message fails. CRASH is emitted only as often as restarts would emit it. */
  reportFailure(error: Error): void {
    const { logger, ports, retry } = this.connection;
    if (!this.isRunning || ports.clock.ticksMs() < this.#nextFailureReportMs) return;
    this.#nextFailureReportMs = Infinity;
    logger.error(
      `A message has failed all its retries. It holds up its key, and is retried until it succeeds: ${error.message}`,
      {
        groupId: this.groupId,
      },
    );
    void this.#onFailure(error).then(() => {
      this.#nextFailureReportMs = ports.clock.ticksMs() + retry.totalMs;
      if (this.isRunning) this.#events.crashedInPlace(error);
    });
  }

  fail(failure: unknown): void {
    this.isRunning = false;
    this.hasFailed = true;
    this.#ended.reject(failure);
  }

  async close(): Promise<void> {
    const { connection, groupId } = this;
    const deadline = this.#deadline;
    this.#dispatcher.advance();
    await this.#waitForHandlers();
    await Promise.race([this.#reportRemoved([...this.owned.values()]), deadline.handlers.promise]);
    const committed = this.#commitLast([...this.owned.values()]);
    await connection.within(2 * CLOSE_TIMEOUT_MS, Promise.race([committed, deadline.commit.promise]));
    if (this.committer.isAutomatic && this.committer.uncommitted().length > 0) {
      connection.logger.error("The last offsets were not committed, so messages may be delivered again.", { groupId });
    }
    for (const owned of this.owned.values()) this.#group.release(owned);
    const left = Promise.all([this.#group.membership.leave(), this.loop.closeSessions()]);
    this.#closed.resolve();
    await connection.within(CLOSE_TIMEOUT_MS, Promise.race([left, deadline.leave.promise]));
  }

  /** Aborts the signals of the handlers that still run. Their messages do not count as processed. */
  cutOffHandlers(): void {
    this.hasFailed = true;
    for (const { cancellation } of this.#dispatcher.running) cancellation.cutOff();
  }

  setPaused({ feed }: OwnedPartition, isPaused: boolean): void {
    const { topic, partition } = this.#sourceOf(feed);
    this.#options.controls.setPaused([{ topic, partitions: [partition] }], isPaused);
    this.#options.onControls();
  }

  /** Applies the pauses and seeks to the owned partitions. */
  followControls(): void {
    const { controls } = this.#options;
    let hasSought = false;
    for (const owned of this.owned.values()) {
      owned.feed.isPaused = controls.isPaused(this.#sourceOf(owned.feed));
      const offset = owned.isRevoked || !this.isRunning ? undefined : controls.takeSeek(owned.feed);
      if (offset !== undefined) owned.seek(offset);
      hasSought ||= offset !== undefined;
    }
    if (hasSought) void this.committer.commitResolved();
    // Not within the caller, which may be about to pause or seek other partitions.
    this.client.ports.clock.turnEnd(() => this.#dispatcher.advance());
  }

  paused(): TopicPartitions[] {
    const feeds = [...this.owned.values()].map(({ feed }) => feed);
    return nested(feeds.filter((feed) => feed.isPaused && this.#sourceOf(feed).topic === feed.topic));
  }

  runHandler<Result>(owned: OwnedPartition, handle: () => Result): Result {
    const { inContext, members } = this.#options;
    return inContext(() => members.runHandler(this.member, owned.feed, handle));
  }

  hold(owned: OwnedPartition, work: Promise<unknown>): void {
    owned.holdCount++;
    work.then(
      () => {
        owned.holdCount--;
        this.#dispatcher.advance();
      },
      (failure: unknown) => this.fail(failure),
    );
  }

  handled(owned: OwnedPartition): void {
    owned.handling = null;
    owned.handlingSinceMs = Infinity;
    owned.endDelivery();
    this.member.followTransaction(owned);
  }

  async #findTopics(matched: MatchedTopics): Promise<string[]> {
    const names = await matched.refresh(this.client);
    for (const name of matched.names) this.#group.metadata.neverCreated.add(name);
    return names;
  }

  /** A partition of a retry topic is paused with that of its source. */
  #sourceOf({ topic, partition }: TopicPartition): TopicPartition {
    return { topic: this.retryTopics?.sourceOf(topic) ?? topic, partition };
  }

  /**
   * Also beside a stuck handler, the others must end before their partitions move. Otherwise one of them could write an
   * old state of its key after the next owner has written a newer one.
   */
  async #waitForHandlers(): Promise<void> {
    const { connection } = this;
    const { rebalanceTimeoutMs, shutdownTimeoutMs } = this.#options.settings;
    const returned = this.#isStuck ? onlyStuckHandlersRun(this.#watch) : this.handlersReturned;
    const ended = Promise.race([returned, this.#deadline.handlers.promise]);
    await connection.within(rebalanceTimeoutMs, ended);
    if (this.#deadline.hasStarted) await ended;
    if (this.#dispatcher.running.size > 0 && !this.#isStuck) {
      const limit = this.#deadline.hasStarted
        ? `shutdownTimeout (${shutdownTimeoutMs} ms)`
        : `rebalanceTimeout (${rebalanceTimeoutMs} ms)`;
      connection.logger.warn(`A handler has not returned within ${limit}; it must not await stop() or disconnect().`);
    }
    if (this.#isStopping) this.cutOffHandlers();
  }

  /** Heartbeats would keep the partitions from the other members for ever. */
  #giveUp(handler: RunningHandler): void {
    if (!this.isRunning) return;
    const { owned, offset } = handler;
    const { topic, partition } = owned.feed;
    this.connection.logger.warn(
      `A handler has made no progress for ${this.#watch.timeoutMs} ms. The consumer leaves its group, and rejoins when the handler returns. If it needs longer, raise rebalanceTimeout or call heartbeat() in it. To count a hang as a failure of its message, set handlerTimeout.`,
      { groupId: this.groupId, topic, partition, offset: String(offset) },
    );
    reportTimeout(this, handler);
    this.#isStuck = true;
    this.hasFailed = true;
    this.halt();
  }

  #listener(): AssignmentListener {
    return {
      keepsSession: true,
      assigned: (added) => this.#assigned(added),
      revoked: (removed, isLost) => this.#revoked(removed, isLost),
      renewed: (sentMs) => {
        const { clock } = this.client.ports;
        const wasOver = clock.ticksMs() >= this.#renewedUntilMs;
        this.#renewedUntilMs = Math.max(this.#renewedUntilMs, sentMs + this.#group.settings.sessionTimeoutMs);
        // Nothing is fetched once the session is over, so only a later heartbeat can tell that an outage has ended.
        this.#events.heartbeat(() => wasOver || this.#group.hasUnreadablePartition);
        if (this.isRunning) this.committer.commitProgress();
        if (wasOver) clock.turnEnd(() => this.#dispatcher.advance());
      },
      rebalancing: () => this.#events.rebalancing(),
    };
  }

  async #assigned(all: readonly AssignedPartition[]): Promise<void> {
    const { resets } = this.#options;
    const added = all.filter(({ topic }) => resets.has(topic));
    if (added.length < all.length) this.#events.unsubscribed(all, [...resets.keys()]);
    const starts = await this.#group.findStarts(added);
    if (!this.isRunning) return;
    const partitions = starts.map((start) => this.#group.add(start));
    const unsaved = partitions.filter(({ isUncommitted }) => isUncommitted);
    this.followControls();
    // This also repeats the commits that a cooperative group has rejected while it rebalanced.
    const saved = this.committer.commitResolved();
    for (const owned of unsaved) this.hold(owned, saved);
    const reported = this.rebalanceCallback?.assigned(partitions);
    if (reported !== undefined) {
      for (const owned of partitions) this.hold(owned, reported);
      await reported;
      if (!this.isRunning) return;
    }
    if (unsaved.length > 0) await saved;
    this.#events.joined([...this.owned.values()].map(({ feed }) => feed));
    this.#onJoined();
  }

  async #revoked(partitions: readonly TopicPartition[], isLost: boolean): Promise<void> {
    const removed = this.#group.ownedOf(partitions);
    if (isLost) for (const owned of removed) owned.lose();
    // A session that closes keeps its partitions until it has committed.
    if (!this.isRunning) return this.#closed.promise;
    for (const owned of removed) owned.isRevoked = true;
    this.#dispatcher.advance();
    // At the rebalance timeout, the member loses its other partitions too. Their handlers must have ended by then.
    const { clock } = this.client.ports;
    this.#revocationLimitMs = clock.ticksMs() + this.#options.settings.rebalanceTimeoutMs / 2;
    await Promise.all(removed.map(({ handling }) => handling));
    await this.#reportRemoved(removed);
    if (clock.ticksMs() >= this.#revocationLimitMs) clock.turnEnd(() => this.#dispatcher.advance());
    this.#revocationLimitMs = Infinity;
    await this.#commitLast(removed);
    this.#group.remove(removed);
    // A commit that has begun meanwhile must not be retried with the epoch of the next assignment.
    await this.#group.commits.settled();
  }

  #reportRemoved(removed: readonly OwnedPartition[]): Promise<void> | undefined {
    return this.rebalanceCallback?.removed(removed, this.client.ports.clock.ticksMs() >= this.#renewedUntilMs);
  }

  /** Before these partitions go to another member, which must not start at an offset of a deleted topic. */
  async #commitLast(partitions: readonly OwnedPartition[]): Promise<void> {
    if (this.committer.isAutomatic) await this.connection.within(OVERDUE_MS, this.#group.checkTopicIds(partitions));
    await this.committer.commitResolved();
  }
}
