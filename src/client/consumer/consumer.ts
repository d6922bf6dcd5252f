/**
 * A consumer of assigned partitions, or a member of a consumer group.
 *
 * Records count as processed when `poll` or `close` is called again. Only processed records are committed, and a
 * rebalance waits until the records of the last poll are processed: delivery is at least once.
 */
import type { TopicPartition } from "../admin/topics.ts";
import type { Client } from "../client.ts";
import { ClientError } from "../errors.ts";
import type { ConsumerRecord, Shortcut } from "../requests/fetched-records.ts";
import { TopicMetadata } from "../topic-metadata.ts";
import { partitionName } from "../topic-partitions.ts";
import { FetchLoop } from "./fetch-loop.ts";
import { GroupConsumer } from "./group-consumer.ts";
import { Outages } from "./outages.ts";
import type { PartitionFeed } from "./partition-feed.ts";
import { PartitionProgress } from "./partition-progress.ts";
import { Poller } from "./poller.ts";
import { CLOSE_TIMEOUT_MS, type FetchSettings, fetchSettings, type OffsetReset, offsetReset } from "./settings.ts";
import { Subscription, type Topics } from "./subscription.ts";

const MISSING_TOPIC_REFRESH_MS = 200;
const PARTITIONS_REFRESH_MS = 5_000;

export interface ConsumerEvents {
  /** A problem that the consumer keeps retrying. The same message may come many times. */
  warn(message: string): void;
  /** The number of assigned partitions has changed, or a rebalance has ended. */
  assignmentChanged?(partitionCount: number): void;
}

export class Consumer {
  readonly #client: Client;
  readonly #events: ConsumerEvents;
  readonly #settings: FetchSettings;
  readonly #metadata: TopicMetadata;
  readonly #poller: Poller;
  readonly #reset: OffsetReset;
  /** The partitions that are read without a group, by name. */
  readonly #assigned = new Map<string, PartitionFeed>();
  #loop: FetchLoop;
  #group: GroupConsumer | null = null;
  /** In a group: the partition of the last poll, while its records are not processed. */
  #delivered: PartitionProgress | undefined;
  /** Set while a revocation waits for those records, and commits: no other records are returned meanwhile. */
  #onProcessed: (() => void) | null = null;
  #isClosed = false;

  constructor(client: Client, events: ConsumerEvents) {
    this.#client = client;
    this.#events = events;
    this.#settings = fetchSettings(client.properties);
    this.#metadata = new TopicMetadata(client, client.properties.boolean("allow.auto.create.topics", true));
    this.#poller = new Poller(client.ports.clock);
    this.#reset = offsetReset(client.properties);
    this.#loop = new FetchLoop({
      client,
      settings: this.#settings,
      metadata: this.#metadata,
      outages: new Outages(client, events.warn),
      warn: events.warn,
      watch: (task) => this.#poller.watch(task),
    });
  }

  /** Reads one partition without a group. */
  assign(partition: TopicPartition, from: number | "earliest" | "latest"): void {
    const start = async (): Promise<void> => {
      await this.#client.retry(() => this.#metadata.refresh([partition.topic]));
      const position = typeof from === "number" ? { offset: from, leaderEpoch: -1 } : from;
      this.#assigned.set(partitionName(partition), this.#loop.add(partition, position, { reset: this.#reset }));
    };
    this.#poller.watch(start());
  }

  /** Reads every partition of the topics without a group, also those that appear later, unless `startOf` is null. */
  assignAll(topics: Topics, startOf?: (partition: TopicPartition) => number | "earliest" | null): void {
    const subscription = new Subscription(this.#client, this.#metadata, topics, this.#events.warn);
    const follow = async (): Promise<void> => {
      // What appears after the first refresh is new, and is read from its beginning.
      for (let from = this.#reset; !this.#isClosed && !this.#client.isClosed; from = "earliest") {
        await subscription.refresh();
        for (const topic of subscription.names) {
          for (const partition of this.#metadata.topics.get(topic)?.partitions.keys() ?? []) {
            const name = partitionName({ topic, partition });
            if (this.#assigned.has(name)) continue;
            const start = startOf === undefined ? from : startOf({ topic, partition });
            if (start === null) continue;
            const position = typeof start === "number" ? { offset: start, leaderEpoch: -1 } : start;
            this.#assigned.set(name, this.#loop.add({ topic, partition }, position, { reset: this.#reset }));
            this.#poller.notify();
          }
        }
        await this.#client.sleep(subscription.hasMissingTopics ? MISSING_TOPIC_REFRESH_MS : PARTITIONS_REFRESH_MS);
      }
    };
    this.#poller.watch(follow());
  }

  /** The next offset to read in a partition that is read without a group; -1 while that is unknown. */
  positionOf(partition: TopicPartition): number {
    return this.#assigned.get(partitionName(partition))?.offset ?? -1;
  }

  /** Joins the group that `group.id` names. */
  subscribe(topics: Topics): void {
    const group: GroupConsumer = new GroupConsumer(this.#client, {
      topics,
      listener: {
        assigned: async (added) => {
          for (const start of await group.findStarts(added)) group.add(start);
          this.#assignmentChanged(group);
        },
        revoked: (removed, isLost) => this.#revoke(group, group.ownedOf(removed), isLost),
      },
      Progress: PartitionProgress,
      isAutomatic: true,
      resetOf: () => this.#reset,
      warn: this.#events.warn,
      watch: (task) => this.#poller.watch(task),
    });
    const { commitIntervalMs } = group.settings;
    this.#group = group;
    this.#loop = group.loop;
    this.#poller.watch(group.membership.run());
    if (commitIntervalMs !== null) this.#poller.watch(this.#commitEvery(commitIntervalMs));
  }

  /** Records of one partition. None after the timeout or an interrupt. `shortcut` is not for a group. */
  poll(timeoutMs: number, countMax = Infinity, shortcut?: Shortcut): Promise<ConsumerRecord[]> {
    const owned = this.#group?.owned;
    const isReadable = (feed: PartitionFeed): boolean => !owned?.get(partitionName(feed))?.isOfOtherTopic;
    this.#endDelivery();
    this.#onProcessed?.();
    return this.#poller.poll(timeoutMs, () => {
      if (this.#onProcessed !== null) return [];
      const records = this.#loop.take(Math.min(countMax, this.#settings.pollRecordsMax), isReadable, shortcut);
      const [first] = records;
      if (first === undefined) return records;
      this.#delivered = owned?.get(partitionName(first));
      this.#delivered?.beginDelivery(first.offset);
      this.#delivered?.advance(first.offset);
      return records;
    });
  }

  interrupt(): void {
    this.#poller.interrupt();
  }

  /**
   * Commits, and leaves the group. `unprocessed`: this record of the last poll and those after it are not committed.
   * @throws ClientError if the commit fails
   */
  async close(unprocessed: ConsumerRecord | null = null): Promise<void> {
    this.#isClosed = true;
    if (unprocessed === null) this.#endDelivery();
    else this.#delivered?.advance(unprocessed.offset);
    try {
      await this.#commit();
    } catch (cause) {
      const { message } = this.#client.explain(cause) as Error;
      throw new ClientError(`The offsets were not committed, so records may be read again: ${message}`, { cause });
    } finally {
      await this.#group?.membership.leave();
    }
  }

  #endDelivery(): void {
    this.#delivered?.endDelivery();
    this.#delivered = undefined;
  }

  async #revoke(group: GroupConsumer, partitions: readonly PartitionProgress[], isLost: boolean): Promise<void> {
    const processed = Promise.withResolvers<void>();
    this.#onProcessed = processed.resolve;
    if (isLost) for (const each of partitions) each.lose();
    if (this.#delivered !== undefined) await processed.promise;
    await this.#commit().catch((failure: unknown) => this.#commitFailed(failure));
    group.remove(partitions);
    this.#onProcessed = null;
    this.#assignmentChanged(group);
  }

  #assignmentChanged(group: GroupConsumer): void {
    this.#poller.notify();
    this.#events.assignmentChanged?.(group.owned.size);
  }

  async #commitEvery(intervalMs: number): Promise<void> {
    for (;;) {
      await this.#client.sleep(intervalMs);
      if (this.#isClosed || this.#client.isClosed) return;
      await this.#commit().catch((failure: unknown) => this.#commitFailed(failure));
    }
  }

  #commitFailed(failure: unknown): void {
    this.#events.warn(`Cannot commit offsets: ${(this.#client.explain(failure) as Error).message}`);
  }

  async #commit(): Promise<void> {
    const group = this.#group;
    if (group === null || group.settings.commitIntervalMs === null) return;
    for (const each of group.owned.values()) each.followPosition();
    await group.commits.commit(() => group.commits.uncommitted(), CLOSE_TIMEOUT_MS);
  }
}
