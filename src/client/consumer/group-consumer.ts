/**
 * The core of every consumer in a group: its membership, the partitions that it owns, where they start, what happens
 * when their topic is created again, and their commits. Its user decides when records are processed, and so when a
 * partition is added, committed and removed (ADR 57).
 */
import { assert } from "../../../base/assert.ts";
import { ZERO_UUID } from "../../../base/uuid.ts";
import { askLeaders, offsetTimes } from "../admin/leaders.ts";
import type { TopicPartition } from "../admin/topics.ts";
import type { Client, RetryOptions } from "../client.ts";
import { CoordinatorConnection } from "../coordinator-connection.ts";
import { sendListPositions } from "../requests/list-offsets.ts";
import { type TopicInfo, TopicMetadata } from "../topic-metadata.ts";
import { partitionName } from "../topic-partitions.ts";
import { ClassicMembership } from "./classic-membership.ts";
import { CommitQueue, type CommitQueueOptions } from "./commit-queue.ts";
import { fetchCommitted } from "./committed-offsets.ts";
import { FetchLoop, type FetchLoopOptions } from "./fetch-loop.ts";
import { HeartbeatMembership } from "./heartbeat-membership.ts";
import type { AssignedPartition, AssignmentListener, Membership } from "./membership.ts";
import { Outages } from "./outages.ts";
import type { PartitionFeed, Position } from "./partition-feed.ts";
import type { PartitionProgress, ProgressOptions } from "./partition-progress.ts";
import { fetchSettings, type GroupSettings, groupSettings, type OffsetReset } from "./settings.ts";
import { StartPositions, type StartQuery } from "./start-positions.ts";
import { type GrowingTopics, Subscription, type Topics } from "./subscription.ts";

export interface GroupConsumerOptions<Owned>
  extends Pick<FetchLoopOptions, "watch" | "rewrite" | "onFetch" | "onOutOfRange">,
    Pick<CommitQueueOptions, "onCommitted">,
    Pick<ProgressOptions, "isAutomatic"> {
  readonly topics: Topics | GrowingTopics;
  readonly listener: AssignmentListener;
  /** `PartitionProgress`, or a subclass with the user's own state. */
  readonly Progress: new (
    feed: PartitionFeed,
    options: ProgressOptions,
  ) => Owned;
  /** These replace the settings from the client's properties. */
  readonly settings?: Partial<GroupSettings>;
  /** Those of an earlier membership of the same consumer. */
  readonly starts?: StartPositions;
  /** With it, `findStarts` turns `earliest` and `latest` into offsets. Otherwise the first fetch does. */
  readonly startLookup?: RetryOptions | undefined;
  /** A partition whose topic is created again is not read on, until it is removed and added. */
  readonly staysWithTopicId?: boolean;
  resetOf(topic: string): OffsetReset;
  warn(message: string): void;
  /** A reset policy or a truncated log has moved the partition. */
  onMoved?(owned: Owned): void;
  /** A partition has moved to the start of a topic that was created again. */
  onRecreated?(): void;
}

export interface PartitionStart extends StartQuery {
  readonly committed: (Position & { readonly metadata: string | null }) | undefined;
  readonly assignedTopicId: string | undefined;
  readonly position: Position | OffsetReset;
}

/** By partition name: offsets that the application stores itself. A negative one asks for the reset policy. */
type StoredOffsets = (topics: ReadonlyMap<string, TopicInfo>) => Promise<ReadonlyMap<string, number>>;

export class GroupConsumer<Owned extends PartitionProgress = PartitionProgress> {
  readonly settings: GroupSettings;
  readonly metadata: TopicMetadata;
  readonly coordinator: CoordinatorConnection;
  readonly membership: Membership;
  readonly loop: FetchLoop;
  readonly commits: CommitQueue;
  /** By partition name. */
  readonly owned = new Map<string, Owned>();
  readonly #client: Client;
  readonly #options: GroupConsumerOptions<Owned>;
  readonly #subscription: Subscription;
  readonly #starts: StartPositions;
  readonly #outages: Outages;
  #hasReadMarks = false;

  constructor(client: Client, options: GroupConsumerOptions<Owned>) {
    const { listener, warn } = options;
    const settings = { ...groupSettings(client.properties), ...options.settings };
    const metadata = new TopicMetadata(client, client.properties.boolean("allow.auto.create.topics", true));
    const coordinator = new CoordinatorConnection(client, "group", settings.groupId);
    const subscription = new Subscription(client, metadata, options.topics, warn);
    this.#client = client;
    this.#options = options;
    this.#subscription = subscription;
    this.#starts = options.starts ?? new StartPositions();
    this.#outages = new Outages(client, warn);
    this.settings = settings;
    this.metadata = metadata;
    this.coordinator = coordinator;
    this.membership =
      settings.protocol === "classic"
        ? new ClassicMembership(client, coordinator, settings, subscription, listener)
        : new HeartbeatMembership("consumer", client, coordinator, settings, subscription, listener);
    const member = (): Membership => this.membership;
    const metadataOf = ({ topic, topicId }: PartitionFeed): string =>
      options.resetOf(topic) === "latest" ? this.#starts.markOf(topic, topicId) : "";
    this.commits = new CommitQueue({ ...options, coordinator, settings, owned: this.owned, member, metadataOf });
    this.loop = new FetchLoop({
      ...options,
      client,
      settings: fetchSettings(client.properties),
      metadata,
      outages: this.#outages,
      continuesAtLogStart: client.properties.string("auto.offset.reset") === undefined,
      onRecreated: (feed) => this.#recreated(feed),
      onMoved: (feed, cause) => this.#moved(feed, cause),
    });
  }

  /** The fetch loop has been retrying a partition for longer than the client's retry timeout. */
  get hasUnreadablePartition(): boolean {
    return [...this.owned].some(([name, { feed }]) => feed.isBusy && this.#outages.isLong(name));
  }

  /** Those of the partitions that this member owns. */
  ownedOf(partitions: readonly TopicPartition[]): Owned[] {
    return partitions.flatMap((partition) => this.owned.get(partitionName(partition)) ?? []);
  }

  /** At each assignment, also an empty one. `add` takes the results. */
  async findStarts(added: readonly AssignedPartition[], storedOffsets?: StoredOffsets): Promise<PartitionStart[]> {
    const names = [...new Set([...this.#subscription.names, ...added.map(({ topic }) => topic)])];
    // The ids are read just before the offsets. An older id would discard an offset of a topic that was created again,
    // and a later one would apply an offset of the deleted topic to the new one.
    if (added.length > 0) await this.#client.retry(() => this.metadata.refresh(names, false));
    const topics = new Map(this.metadata.topics);
    for (const name of this.#subscription.laterNames) this.#starts.observeNew(name);
    this.#starts.observe(names, topics);
    const offsets = await fetchCommitted(this.coordinator, this.settings.groupId, added);
    const needsMarks = (each: TopicPartition): boolean =>
      this.#options.resetOf(each.topic) === "latest" && !(this.#hasReadMarks && offsets.has(partitionName(each)));
    if (added.some(needsMarks)) await this.#readMarks();
    const stored = await storedOffsets?.(topics);
    const starts = added.map(({ topic, partition, topicId: assignedTopicId }) => {
      const name = partitionName({ topic, partition });
      const [committed, reset] = [offsets.get(name), this.#options.resetOf(topic)];
      const query = { topic, partition, committed, reset, topicId: topics.get(topic)?.topicId };
      return {
        ...query,
        assignedTopicId,
        position: storedPosition(query, stored?.get(name)) ?? this.#starts.of(query),
      };
    });
    return this.#lookUp(starts);
  }

  /** Begins to fetch the partition. */
  add(start: PartitionStart): Owned {
    const { Progress, isAutomatic, staysWithTopicId } = this.#options;
    const { position, reset, topicId, committed } = start;
    assert(!this.owned.has(partitionName(start)), "a partition is removed before it is added again");
    const id = staysWithTopicId ? { topicId: topicId ?? ZERO_UUID } : { knownTopicId: topicId };
    const feed = this.loop.add(start, position, { reset, ...id });
    // The application may still have records from before the rebalance, and name their offsets in a commit.
    if (!staysWithTopicId && feed.topicId !== undefined) feed.readTopicId = this.#starts.lastReadTopicId(start);
    const owned = new Progress(feed, { committed, assignedTopicId: start.assignedTopicId, isAutomatic });
    if (feed.position === position && feed.offset >= 0 && feed.offset !== committed?.offset) owned.markStart();
    owned.followPosition();
    this.owned.set(partitionName(start), owned);
    this.#starts.owns(owned);
    return owned;
  }

  /** Ends the fetches and commits of the partition. */
  release(owned: Owned): void {
    owned.lose();
    this.loop.remove(owned.feed);
  }

  remove(partitions: readonly Owned[]): void {
    for (const owned of partitions) {
      this.release(owned);
      this.owned.delete(partitionName(owned.feed));
    }
  }

  /**
   * Before a commit that another member may start from. A broker before Kafka 4.2 takes an offset by the topic's name,
   * also one of a deleted topic, so the member checks the ids itself. One attempt.
   */
  async checkTopicIds(partitions: readonly Owned[]): Promise<void> {
    const topics = new Set(partitions.filter((each) => each.isUncommitted).map(({ feed }) => feed.topic));
    if (topics.size > 0) await this.metadata.refresh([...topics], false);
    for (const { feed } of partitions) this.loop.followTopicId(feed);
  }

  /** Also before this member's first commit, which replaces a mark with its own. */
  async #readMarks(): Promise<void> {
    const offsets = await fetchCommitted(this.coordinator, this.settings.groupId, null);
    this.#starts.learn([...offsets.values()], this.#subscription.patterns);
    this.#hasReadMarks = true;
  }

  /** A partition that fails is left to the fetch loop. */
  async #lookUp(starts: PartitionStart[]): Promise<PartitionStart[]> {
    const [client, retry] = [this.#client, this.#options.startLookup];
    if (retry === undefined) return starts;
    const { isolationLevel } = fetchSettings(client.properties);
    const queries = starts.flatMap(({ topic, partition, position }) =>
      position === "earliest" || position === "latest" ? { topic, partition, timestamp: offsetTimes[position] } : [],
    );
    const found = await askLeaders<(typeof queries)[number], Position>(
      client,
      queries,
      (leaderId, own) => sendListPositions(client, leaderId, own, { isolationLevel }),
      retry,
      ({ topic, partition }) => this.metadata.leaderOf(topic, partition).leaderId,
    );
    return starts.map((start) => {
      const position = found.get(partitionName(start));
      return position === undefined || position instanceof Error || position.offset < 0
        ? start
        : { ...start, position };
    });
  }

  #moved(feed: PartitionFeed, cause: "reset" | "truncation"): void {
    const owned = this.owned.get(partitionName(feed));
    if (owned === undefined) return;
    if (cause === "reset") owned.markStart();
    owned.followPosition();
    this.#options.onMoved?.(owned);
  }

  #recreated(feed: PartitionFeed): void {
    const hasPartition = this.metadata.topics.get(feed.topic)?.partitions[feed.partition] !== undefined;
    const owned = this.owned.get(partitionName(feed));
    // A commit for another member's partition could undo that member's, so it needs a reason.
    owned?.forgetOffsets(hasPartition && (!owned.isOfOtherTopic || this.commits.hasCommittedByName));
    this.#options.onRecreated?.();
  }
}

/** The group's offset has a leader epoch, with which the fetch loop notices a log that was truncated below it. */
function storedPosition({ committed, reset }: StartQuery, offset: number | undefined): Position | OffsetReset | null {
  if (offset === undefined) return null;
  if (offset < 0) return committed === undefined ? null : reset;
  return offset === committed?.offset ? committed : { offset, leaderEpoch: -1 };
}
