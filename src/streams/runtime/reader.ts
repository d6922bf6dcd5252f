/**
 * The partitions of an instance in the client's fetch loop: task inputs, changelogs and global tables. Each has a
 * buffer of its own, so a task can wait for one of its inputs while the others are full.
 */

import { messageOf } from "../../../base/message-of.ts";
import type { TopicPartition } from "../../client/admin/topics.ts";
import type { Client } from "../../client/client.ts";
import { FetchLoop } from "../../client/consumer/fetch-loop.ts";
import { Outages } from "../../client/consumer/outages.ts";
import type { PartitionFeed, Position } from "../../client/consumer/partition-feed.ts";
import { PartitionProgress } from "../../client/consumer/partition-progress.ts";
import { fetchSettings } from "../../client/consumer/settings.ts";
import { StartPositions } from "../../client/consumer/start-positions.ts";
import type { ConsumerRecord } from "../../client/requests/fetched-records.ts";
import { TopicMetadata } from "../../client/topic-metadata.ts";
import { StreamsError } from "../errors.ts";
import type { Settings } from "../settings.ts";
import type { PartitionInput } from "../task/input-queue.ts";

const DECODED_AT_ONCE = 128;
/** A leader change is usually over sooner. */
const WARN_AFTER_MS = 5_000;

export class ReadPartition implements PartitionInput {
  readonly topic: string;
  readonly partition: number;
  readonly feed: PartitionFeed;
  /** Where the log began when the position was last found to be out of range; -1 if it never was. */
  resetTo = -1;
  #records: ConsumerRecord[] = [];
  #at = 0;

  constructor(feed: PartitionFeed) {
    this.topic = feed.topic;
    this.partition = feed.partition;
    this.feed = feed;
  }

  /** -1 until the reset has found one. */
  get position(): number {
    return this.#records[this.#at]?.offset ?? this.feed.offset;
  }

  /** `position` as it is committed. The decoded records may be of a topic that has been created again since. */
  get committable(): Position & { readonly topicId: string | undefined } {
    const { feed } = this;
    return {
      ...feed.positionAt(this.position),
      topicId: this.#at < this.#records.length ? feed.readTopicId : feed.topicId,
    };
  }

  /** Up to where the broker's records are visible; -1 until a fetch has said so. */
  get endOffset(): number {
    return this.feed.endOffset;
  }

  get isBehind(): boolean {
    const { offset, endOffset } = this.feed;
    return endOffset < 0 || offset < endOffset;
  }

  peek(): ConsumerRecord | null {
    if (this.#at === this.#records.length && this.feed.buffered !== null) {
      this.#records = this.feed.read(DECODED_AT_ONCE);
      this.#at = 0;
    }
    return this.#records[this.#at] ?? null;
  }

  advance(): void {
    if (++this.#at < this.#records.length) return;
    this.#records = [];
    this.#at = 0;
  }
}

export interface ReaderEvents {
  wake(): void;
  warn(message: string): void;
  /** A failure that waiting does not end. */
  failed(failure: unknown): void;
}

export class Reader {
  readonly metadata: TopicMetadata;
  readonly #loop: FetchLoop;
  /** They outlast the tasks, so that an instance chooses the end of a log only once. */
  readonly #starts = new StartPositions();
  /** Of the tasks' inputs. Only their start positions are kept there: the writer commits a task's offsets. */
  readonly #inputs = new WeakMap<PartitionFeed, PartitionProgress>();
  /** All other partitions. */
  readonly #followed = new WeakMap<PartitionFeed, ReadPartition>();

  constructor(client: Client, events: ReaderEvents) {
    const warn = (message: string, partition: string): void => events.warn(`Cannot read ${partition}: ${message}`);
    const failed = (cause: unknown): void => {
      if (!client.isClosed) events.failed(new StreamsError(messageOf(cause), { cause }));
    };
    this.metadata = new TopicMetadata(client, false);
    this.#loop = new FetchLoop({
      client,
      settings: fetchSettings(client.properties),
      metadata: this.metadata,
      outages: new Outages(client, warn, { warnAfterMs: WARN_AFTER_MS, timeoutMs: Infinity }),
      watch: (task) => void task.catch(failed).finally(() => events.wake()),
      warn: (message) => events.warn(message),
      onMoved: (feed, cause) => {
        if (cause !== "reset") return;
        this.#inputs.get(feed)?.markStart();
        const followed = this.#followed.get(feed);
        if (followed !== undefined) followed.resetTo = feed.offset;
      },
    });
  }

  /** A task's input. `place` has the id of the topic that `committed` was read for. */
  addInput(
    place: TopicPartition & { readonly topicId: string | undefined },
    committed: Position | null,
    reset: Settings["offsetReset"],
  ): ReadPartition {
    const query = { ...place, committed: committed ?? undefined, reset };
    this.#starts.observe([place.topic], this.metadata.topics);
    const feed = this.#loop.add(place, this.#starts.of(query), { reset, knownTopicId: place.topicId });
    const progress = new PartitionProgress(feed, { committed: query.committed, isAutomatic: false });
    if (feed.offset >= 0 && feed.offset !== committed?.offset) progress.markStart();
    this.#inputs.set(feed, progress);
    this.#starts.owns(progress);
    return new ReadPartition(feed);
  }

  /** An offset of -1 starts where `reset` says. */
  add(place: TopicPartition, offset: number, reset: Settings["offsetReset"]): ReadPartition {
    const feed = this.#loop.add(place, offset < 0 ? reset : { offset, leaderEpoch: -1 }, { reset });
    return this.#followed.getOrInsertComputed(feed, () => new ReadPartition(feed));
  }

  remove({ feed }: ReadPartition): void {
    this.#loop.remove(feed);
  }

  /** Starts a request to each broker that has none, for its partitions whose buffers are empty. */
  fetch(): void {
    this.#loop.fetch(true);
  }
}
