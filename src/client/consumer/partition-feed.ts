/** One partition that a fetch loop reads: its position, and the fetched records that are not taken yet. No I/O. */
import { ZERO_UUID } from "../../../base/uuid.ts";
import type { TopicPartition } from "../admin/topics.ts";
import type { ConsumerRecord, FetchedRecords, Shortcut } from "../requests/fetched-records.ts";
import type { SessionPosition } from "../requests/session-fetch.ts";
import { partitionName } from "../topic-partitions.ts";
import { ReadEpochs } from "./read-epochs.ts";
import type { OffsetReset } from "./settings.ts";

export interface Position {
  /** Of the next record. */
  readonly offset: number;
  /** Of the record before it, or -1. */
  readonly leaderEpoch: number;
}

/**
 * A reader whose position belongs to a copy or a state, so that the loop must not move it. The loop asks the leader
 * what has become of the log, and the owner decides. A method that throws fails the partition, which is retried.
 */
export interface PositionOwner {
  /** While false, the partition is not fetched. */
  readonly isReady?: boolean;
  /** The leader epoch whose end must be looked up before the next fetch. */
  readonly uncheckedEpoch?: number | null;
  /** Undefined if the leader does not tell. */
  epochEnded?(end: Position | undefined): void;
  /** The leader has rejected the position, and its log has these bounds. */
  outOfRange(startOffset: number, endOffset: number): void;
}

export interface FeedOptions {
  /** Where to go on when the position is not in the log. */
  readonly reset: OffsetReset;
  /** With it, fetches fail if the topic is created again. Without it, the new topic is read from its beginning. */
  readonly topicId?: string | undefined;
  /** Of a feed that follows a topic that is created again: the id that its first position belongs to. */
  readonly knownTopicId?: string | undefined;
  /** Takes the place of `reset`. */
  readonly owner?: PositionOwner;
}

/** What a Fetch request has asked for one partition. */
export interface FeedQuery extends SessionPosition {
  readonly feed: PartitionFeed;
  readonly position: Position | OffsetReset;
}

export class PartitionFeed implements TopicPartition {
  readonly topic: string;
  readonly partition: number;
  readonly name: string;
  readonly reset: OffsetReset;
  readonly owner: PositionOwner | undefined;
  readonly followsRecreation: boolean;
  /** Of the topic that the position belongs to. */
  topicId: string | undefined;
  /** A broker with stale metadata can still name these. */
  readonly deletedTopicIds: string[] = [];
  /** Or where to reset it to. */
  position: Position | OffsetReset;
  buffered: FetchedRecords | null = null;
  /** Up to where the broker's records are visible; -1 until a fetch has said so. */
  endOffset = -1;
  highWatermark = -1;
  /** See `FetchedRecords.missingEnd`. */
  missingEnd = 0;
  isPaused = false;
  /** It is part of a request, or waits for a retry. */
  isBusy = false;
  /** Since its last successful fetch. */
  failureCount = 0;
  /** The leader epoch in which the position was last known to be part of the leader's log. */
  validatedEpoch = -1;
  /** The follower to fetch from (KIP-392), until that time. */
  replica: { readonly brokerId: number; readonly untilMs: number } | null = null;
  /** `topicId` at the last `read`. It differs once the topic is known to have been created again. */
  readTopicId: string | undefined;
  /** `validatedEpoch` at the last `read`. */
  #readValidatedEpoch = -1;
  readonly #readEpochs = new ReadEpochs();
  #query: FeedQuery | null = null;

  constructor({ topic, partition }: TopicPartition, position: Position | OffsetReset, options: FeedOptions) {
    this.topic = topic;
    this.partition = partition;
    this.name = partitionName(this);
    this.position = position;
    this.reset = options.reset;
    this.owner = options.owner;
    this.topicId = options.topicId ?? (options.knownTopicId === ZERO_UUID ? undefined : options.knownTopicId);
    this.followsRecreation = options.topicId === undefined;
  }

  /** Of the next record; -1 until a reset has found it. */
  get offset(): number {
    return typeof this.position === "object" ? this.position.offset : -1;
  }

  /** It stays the same object while nothing changes, which tells a fetch session that the last result still holds. */
  get query(): FeedQuery {
    const { position, topicId = ZERO_UUID, validatedEpoch: leaderEpoch } = this;
    const last = this.endOffset < 0 ? null : this.#query;
    if (last?.position === position && last.topicId === topicId && last.leaderEpoch === leaderEpoch) return last;
    const { name, topic, partition, offset } = this;
    this.#query = { feed: this, position, name, topic, partition, topicId, offset, leaderEpoch };
    return this.#query;
  }

  /** The result of the last query was not used, so the next one must get a result even if nothing has changed. */
  renewQuery(): void {
    this.#query = null;
  }

  /** The epoch whose end shows whether the position is part of this leader's log; null if that needs no check. */
  uncheckedEpoch(currentLeaderEpoch: number): number | null {
    if (this.owner !== undefined) return this.owner.uncheckedEpoch ?? null;
    const epoch = typeof this.position === "object" ? this.position.leaderEpoch : -1;
    return epoch >= 0 && epoch < currentLeaderEpoch && this.validatedEpoch !== currentLeaderEpoch ? epoch : null;
  }

  /** Buffered records of one batch, past which the position moves. None only if the buffer is now empty. */
  read(countMax: number, shortcut?: Shortcut): ConsumerRecord[] {
    const { buffered } = this;
    if (buffered === null) return [];
    const records = buffered.read(countMax, shortcut);
    if (buffered.nextOffset !== this.offset) {
      const from = this.position as Position;
      this.position = { offset: buffered.nextOffset, leaderEpoch: buffered.leaderEpoch };
      if (this.readTopicId !== this.topicId) this.#readEpochs.clear();
      this.#readEpochs.add(from, this.position);
      this.readTopicId = this.topicId;
      this.#readValidatedEpoch = this.validatedEpoch;
    }
    if (buffered.missingEnd > this.missingEnd) this.missingEnd = buffered.missingEnd;
    if (buffered.isExhausted) this.buffered = null;
    return records;
  }

  /** The offset with its leader epoch, which is known for the position and for the records that were read. */
  positionAt(offset: number): Position {
    if (typeof this.position === "object" && offset === this.position.offset) return this.position;
    return { offset, leaderEpoch: this.readTopicId === this.topicId ? this.#readEpochs.before(offset) : -1 };
  }

  /** Goes back among the records that were read. If the leader has changed since, it checks that position too. */
  rewind(offset: number): void {
    this.seek(this.positionAt(offset));
    this.validatedEpoch = this.#readValidatedEpoch;
  }

  /** Drops the buffer. The response to a request in flight is ignored, because it is for another position object. */
  seek(position: Position | OffsetReset): void {
    this.position = typeof position === "object" ? { ...position } : position;
    this.buffered = null;
  }
}
