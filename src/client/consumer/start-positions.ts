/**
 * Where a consumer starts in a partition that it is assigned. What it knows outlasts rebalances and restarts, so that
 * it never chooses the end of a log twice, which would skip the records in between. No I/O.
 */
import { ZERO_UUID } from "../../../base/uuid.ts";
import type { TopicPartition } from "../../../protocol/topic-partition.ts";
import type { TopicInfo } from "../topic-metadata.ts";
import { partitionName } from "../topic-partitions.ts";
import type { Position } from "./partition-feed.ts";
import type { PartitionProgress } from "./partition-progress.ts";
import type { OffsetReset } from "./settings.ts";

export interface StartQuery extends TopicPartition {
  /** The group's offset. */
  readonly committed: Position | undefined;
  /** From metadata that was read just before that offset. */
  readonly topicId: string | undefined;
  readonly reset: OffsetReset;
}

export class StartPositions {
  /** By topic name, as of the consumer's first assignment; undefined if the topic did not exist. */
  readonly #firstSeen = new Map<string, TopicInfo | undefined>();
  /** By partition name: its last ownership by this consumer. */
  readonly #lastOwned = new Map<string, PartitionProgress>();

  /** At each assignment, before `of`. */
  observe(names: Iterable<string>, topics: ReadonlyMap<string, TopicInfo>): void {
    for (const name of names) if (!this.#firstSeen.has(name)) this.#firstSeen.set(name, topics.get(name));
  }

  owns(progress: PartitionProgress): void {
    this.#lastOwned.set(partitionName(progress.feed), progress);
  }

  of(query: StartQuery): Position | OffsetReset {
    return this.#recall(query) ?? query.committed ?? this.#resetOf(query);
  }

  /** The consumer goes on where it was, unless the group has committed another offset since. */
  #recall(query: StartQuery): Position | null {
    const { committed } = query;
    const topicId = query.topicId === ZERO_UUID ? undefined : query.topicId;
    const last = this.#lastOwned.get(partitionName(query));
    if (last === undefined || last.feed.topicId !== topicId) return null;
    // Without topic ids, an offset that has vanished is the only sign of a topic that was created again.
    const hasExpired = committed === undefined && topicId !== undefined;
    return hasExpired || (committed?.offset ?? -1) === last.committed.offset ? last.resumePosition : null;
  }

  /**
   * A partition that was added since the first assignment, or whose topic was created again, has only records that
   * were written after the consumer started. It is read from its beginning, also if the policy is `latest`.
   */
  #resetOf({ topic, partition, topicId, reset }: StartQuery): OffsetReset {
    const first = this.#firstSeen.get(topic);
    const isNew = first === undefined || first.topicId !== topicId || partition >= first.partitions.length;
    return isNew && reset === "latest" ? "earliest" : reset;
  }
}
