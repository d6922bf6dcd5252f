/**
 * A consumer instance: its group membership and its positions. It holds no records between two requests.
 *
 * The records of a response count as processed at the next read, commit or delete. Automatic commits cover only
 * processed records, and a rebalance waits for them, so delivery is at least once. Callers use it one at a time.
 */
import { KafkaError } from "../../../../protocol/errors.ts";
import type { Peers } from "../../../broker/internode/peers.ts";
import type { Client } from "../../../client/client.ts";
import { ClassicMembership } from "../../../client/consumer/classic-membership.ts";
import { CommitQueue, type NextPosition } from "../../../client/consumer/commit-queue.ts";
import { deletedTopicError, fetchCommitted } from "../../../client/consumer/committed-offsets.ts";
import { isError } from "../../../client/consumer/membership.ts";
import { PartitionFeed, type Position } from "../../../client/consumer/partition-feed.ts";
import { PartitionProgress } from "../../../client/consumer/partition-progress.ts";
import { CLOSE_TIMEOUT_MS, type GroupSettings, groupSettings } from "../../../client/consumer/settings.ts";
import type { Topics } from "../../../client/consumer/subscription.ts";
import { CoordinatorConnection } from "../../../client/coordinator-connection.ts";
import { asKafkaError } from "../../../client/errors.ts";
import { ClientProperties } from "../../../client/properties.ts";
import { type NextOffset, NO_MEMBER } from "../../../client/requests/group-offsets.ts";
import { partitionName } from "../../../client/topic-partitions.ts";
import type { Reservation } from "../../../common/http/memory.ts";
import type { ResponseDelivery } from "../../../common/http/socket.ts";
import type { TopicPartition } from "../api-types.ts";
import type { Session } from "../kafka/session.ts";
import { errorCodes, ProxyError } from "./errors.ts";
import { InstanceSubscription } from "./subscription.ts";

export interface ConsumerSettings {
  readonly format: string;
  readonly offsetReset: "earliest" | "latest" | "none";
  readonly commitsAutomatically: boolean;
  readonly isCommitted: boolean;
  /** A response waits for this many bytes, until its timeout. */
  readonly minBytes: number;
  readonly timeoutMs: number;
}

/** No fetch loop fills its feed: a read moves the position with `seek`, once its response is sent. */
export class AssignedPartition extends PartitionProgress {
  readonly topic: string;
  readonly partition: number;

  /** `topicId` is undefined until the topic exists. */
  constructor(place: TopicPartition, topicId: string | undefined, committed?: Position) {
    super(new PartitionFeed(place, committed ?? "none", { reset: "none", topicId }), { committed, isAutomatic: false });
    this.topic = place.topic;
    this.partition = place.partition;
  }
}

interface SentResponse {
  /** The positions before it. */
  readonly offsets: Map<AssignedPartition, number>;
  readonly delivery: ResponseDelivery;
}

interface Member {
  readonly topics: Topics;
  readonly client: Client;
  readonly peers: Peers;
  readonly membership: ClassicMembership;
  readonly subscription: InstanceSubscription;
  /** Its first rebalance has ended. */
  hasJoined: boolean;
  failure: KafkaError | null;
}

/** About what an instance takes in memory, and each partition that it knows. */
const INSTANCE_BYTES = 24 << 10;
const PARTITION_BYTES = 1_000;
const JOIN_WAIT_MS = 10_000;
const JOIN_CHECK_MS = 20;
/** Some proxies end every connection with a reset. Their clients must not get the same records for ever. */
const REPEATS_MAX = 3;

export class ConsumerInstance {
  readonly settings: ConsumerSettings;
  /** By partition name, in the order of their turns. */
  readonly partitions = new Map<string, AssignedPartition>();
  readonly #session: Session;
  readonly #properties: ClientProperties;
  readonly #group: GroupSettings;
  readonly #client: Client;
  readonly #coordinator: CoordinatorConnection;
  readonly #commits: CommitQueue;
  readonly #memory: Reservation;
  readonly #releaseMemory: () => void;
  #member: Member | null = null;
  /** Resolved when the records of the last response are processed. */
  #processing: PromiseWithResolvers<void> | null = null;
  #revoking: Promise<void> | null = null;
  #lastResponse: SentResponse | null = null;
  #lostInARow = 0;

  /** @throws TooManyRequests */
  constructor(session: Session, groupId: string, settings: ConsumerSettings, memory: Reservation) {
    this.settings = settings;
    this.#session = session;
    this.#memory = memory;
    this.#releaseMemory = memory.hold();
    memory.add(INSTANCE_BYTES);
    this.#properties = new ClientProperties([
      ["group.id", groupId],
      ["default.api.timeout.ms", "15000"],
      ["metadata.max.age.ms", "5000"],
    ]);
    this.#group = groupSettings(this.#properties);
    this.#client = session.openClient(this.#properties);
    this.#coordinator = new CoordinatorConnection(this.#client, "group", groupId);
    this.#commits = new CommitQueue({
      coordinator: this.#coordinator,
      settings: this.#group,
      owned: this.partitions,
      member: () => this.#member?.membership ?? NO_MEMBER,
    });
  }

  get groupId(): string {
    return this.#group.groupId;
  }

  get subscribedTopics(): readonly string[] {
    const topics = this.#member?.topics ?? [];
    return "matches" in topics ? (this.#member as Member).subscription.names : topics;
  }

  /** While partitions are being revoked, none may be read. */
  get isRebalancing(): boolean {
    return this.#revoking !== null;
  }

  /** Replaces the subscription. @throws KafkaError */
  async subscribe(topics: Topics): Promise<void> {
    if (this.#member === null && this.partitions.size > 0) throw mutuallyExclusive();
    await this.unsubscribe();
    if ("matches" in topics || topics.length > 0) this.#join(topics);
  }

  /** Also ends a manual assignment. @throws KafkaError if the automatic commit fails */
  async unsubscribe(): Promise<void> {
    this.rewindIfLost();
    this.#markProcessed();
    try {
      await this.#commitAutomatically();
    } finally {
      await this.#leave();
    }
  }

  /** A partition that stays assigned keeps its position. @throws KafkaError */
  async assign(partitions: readonly TopicPartition[]): Promise<void> {
    if (partitions.length === 0) return this.unsubscribe();
    if (this.#member !== null) throw mutuallyExclusive();
    await this.#commitAutomatically();
    this.#reserve(partitions.length);
    const added = await this.#startsOf(partitions.filter((each) => !this.partitions.has(partitionName(each))));
    const kept = new Set(partitions.map(partitionName));
    for (const name of this.partitions.keys()) if (!kept.has(name)) this.partitions.delete(name);
    for (const each of added) this.partitions.set(partitionName(each), each);
  }

  /** Waits a while for the first assignment of a subscription. @throws KafkaError */
  async joined(signal: AbortSignal): Promise<void> {
    const { clock } = this.#session.services;
    const deadlineMs = clock.ticksMs() + JOIN_WAIT_MS;
    while (this.#member?.hasJoined === false && !signal.aborted && clock.ticksMs() < deadlineMs) {
      await this.requireMembership();
      await this.#session.sleep(JOIN_CHECK_MS);
    }
  }

  /** @throws KafkaError with which the membership has failed. The instance then joins again. */
  async requireMembership(): Promise<void> {
    const member = this.#member;
    if (!member?.failure) return;
    await this.#leave();
    this.#join(member.topics);
    throw member.failure;
  }

  /** Before a read. @throws KafkaError */
  async beginRead(): Promise<void> {
    if (this.#member === null && this.partitions.size === 0) {
      throw new ProxyError(errorCodes.illegalState, "The consumer has no subscription and no assigned partitions.");
    }
    this.#markProcessed();
    // The positions stay uncommitted, so the next read or the delete commits them.
    await this.#commitAutomatically().catch(ignoreKafkaError);
  }

  /** A position in a deleted topic means nothing in a new one of that name: `offsetReset` applies again. */
  followTopicIds(): void {
    const { topicsByName } = this.#session.image;
    for (const [name, state] of this.partitions) {
      const topicId = topicsByName.get(state.topic)?.id;
      state.feed.topicId ??= topicId;
      if (topicId === undefined || topicId === state.feed.topicId) continue;
      // A new object, so that a read that is under way drops its records.
      this.partitions.set(name, new AssignedPartition(state, topicId));
    }
  }

  /** Records are about to be sent. */
  markUnprocessed(): void {
    this.#processing ??= Promise.withResolvers();
  }

  responseSent(response: SentResponse): void {
    this.#lastResponse = response;
  }

  /** Call before each request. If the last records have not reached the client, the positions go back. */
  rewindIfLost(): void {
    const response = this.#lastResponse;
    if (response === null) return;
    this.#lastResponse = null;
    this.#lostInARow = response.delivery.wasReset ? this.#lostInARow + 1 : 0;
    if (this.#lostInARow === 0 || this.#lostInARow > REPEATS_MAX) return;
    for (const [state, offset] of response.offsets) state.seek(offset);
  }

  /** @throws ProxyError if a partition is not assigned; no position has changed then */
  seek(offsets: readonly NextOffset[]): void {
    this.followTopicIds();
    const states = offsets.map((each) => this.requireAssigned(each));
    for (const [index, state] of states.entries()) state.seek((offsets[index] as NextOffset).offset);
  }

  /** @throws ProxyError */
  requireAssigned(partition: TopicPartition): AssignedPartition {
    const state = this.partitions.get(partitionName(partition));
    if (state !== undefined) return state;
    throw new ProxyError(
      errorCodes.illegalState,
      `Partition ${partitionName(partition)} is not assigned to the consumer.`,
    );
  }

  /** Null commits the positions. @throws KafkaError */
  async commit(offsets: readonly NextOffset[] | null): Promise<void> {
    try {
      this.followTopicIds();
      const named =
        offsets ??
        [...this.partitions.values()].flatMap(({ topic, partition, feed: { offset } }) =>
          offset < 0 ? [] : { topic, partition, offset },
        );
      const [rejected] = await this.#commit(named.map((each) => this.#commits.positionOf(each)));
      if (rejected !== undefined) throw deletedTopicError(rejected.topic);
    } finally {
      // With automatic commits, a rebalance would commit more than the caller has named.
      if (offsets === null || !this.settings.commitsAutomatically) this.#markProcessed();
    }
  }

  /** A partition without a committed offset is left out. @throws KafkaError */
  async committed(partitions: readonly TopicPartition[]): Promise<NextOffset[]> {
    const found = await fetchCommitted(this.#coordinator, this.#group.groupId, partitions);
    return partitions.flatMap(({ topic, partition }) => {
      const { offset, metadata = "" } = found.get(partitionName({ topic, partition })) ?? {};
      return offset === undefined ? [] : { topic, partition, offset, metadata };
    });
  }

  /** Commits nothing: the caller may have failed while it processed the last records. */
  async close(): Promise<void> {
    await this.#leave();
    this.#client.close();
    this.#releaseMemory();
  }

  #join(topics: Topics): void {
    const session = this.#session;
    const peers = session.peers.dedicated();
    const client = session.openClient(this.#properties, peers);
    const subscription = new InstanceSubscription(client, session, topics, (count) => {
      if (this.#member === member) this.#reserve(count);
    });
    const coordinator = new CoordinatorConnection(client, "group", this.#group.groupId);
    const membership = new ClassicMembership(client, coordinator, this.#group, subscription, {
      assigned: async (added) => {
        const states = await this.#startsOf(added);
        if (this.#member !== member) return;
        for (const each of states) this.partitions.set(partitionName(each), each);
        member.hasJoined = true;
      },
      revoked: async (removed, isLost) => {
        if (this.#member !== member) return;
        this.#revoking = this.#revoke(member, removed, isLost);
        await this.#revoking;
        this.#revoking = null;
      },
    });
    const member: Member = { topics, client, peers, membership, subscription, hasJoined: false, failure: null };
    this.#member = member;
    membership.run().catch((failure: unknown) => (member.failure = asKafkaError(client, failure)));
  }

  async #revoke(member: Member, partitions: readonly TopicPartition[], isLost: boolean): Promise<void> {
    await this.#processing?.promise;
    if (this.#member !== member) return;
    // After a failure the next owner reads the records again.
    if (!isLost) await this.#commitAutomatically(partitions).catch(() => {});
    if (this.#member === member) for (const each of partitions) this.partitions.delete(partitionName(each));
  }

  async #leave(): Promise<void> {
    const member = this.#member;
    this.#member = null;
    this.partitions.clear();
    this.#markProcessed();
    this.#reserve(0);
    if (member === null) return;
    await member.membership.leave();
    member.client.close();
    member.peers.close();
  }

  #markProcessed(): void {
    this.#processing?.resolve();
    this.#processing = null;
  }

  #reserve(partitionCount: number): void {
    this.#memory.add(INSTANCE_BYTES + PARTITION_BYTES * partitionCount - this.#memory.bytes);
  }

  async #startsOf(partitions: readonly TopicPartition[]): Promise<AssignedPartition[]> {
    const committed = await fetchCommitted(this.#coordinator, this.#group.groupId, partitions);
    const { topicsByName } = this.#session.image;
    return partitions.map(
      (each) => new AssignedPartition(each, topicsByName.get(each.topic)?.id, committed.get(partitionName(each))),
    );
  }

  async #commitAutomatically(partitions: readonly TopicPartition[] = [...this.partitions.values()]): Promise<void> {
    if (!this.settings.commitsAutomatically) return;
    this.followTopicIds();
    await this.#commit(
      this.#commits.uncommitted(partitions.flatMap((each) => this.partitions.get(partitionName(each)) ?? [])),
    );
  }

  #commit(positions: readonly NextPosition[]): Promise<NextPosition[]> {
    return this.#commits.commit(() => positions, CLOSE_TIMEOUT_MS).catch(explainCommitFailure);
  }
}

const mutuallyExclusive = (): ProxyError =>
  new ProxyError(
    errorCodes.illegalState,
    "A subscription and a manual assignment are mutually exclusive; delete the subscription first.",
  );

function ignoreKafkaError(failure: unknown): void {
  if (!(failure instanceof KafkaError)) throw failure;
}

function explainCommitFailure(failure: unknown): never {
  if (!isError(failure, "REBALANCE_IN_PROGRESS", "ILLEGAL_GENERATION", "UNKNOWN_MEMBER_ID")) throw failure;
  const message =
    "The offsets were not committed: the group is rebalancing, or this consumer is not one of its members.";
  throw new ProxyError(errorCodes.illegalState, message, (failure as KafkaError).error);
}
