/**
 * How far a consumer has processed one partition, and how far that is committed. Nothing else changes these offsets.
 *
 * With records 10 to 19 at a handler that has finished three of them, the feed's position is 20, `resolved` is 13, and
 * `committed` may still be 10. No I/O.
 */
import { assert } from "../../../base/assert.ts";
import type { PartitionFeed, Position } from "./partition-feed.ts";

const NO_POSITION: Position = { offset: -1, leaderEpoch: -1 };

export interface ProgressOptions {
  /** The group's offset, if it has one. */
  readonly committed?: Position | undefined;
  /** A group of KIP-848 assigns by topic id. */
  readonly assignedTopicId?: string | undefined;
  /**
   * Every record before the feed's position counts as processed, except during a delivery. Otherwise only the
   * application knows which records are processed.
   */
  readonly isAutomatic: boolean;
}

export class PartitionProgress {
  readonly feed: PartitionFeed;
  readonly #isAutomatic: boolean;
  readonly #assignedTopicId: string | undefined;
  #resolved = -1;
  #committed: Position;
  #start: Position | null = null;
  #sentOffset = -1;
  #seekCount = 0;
  #isLost = false;
  /** Of the records that are with the application: the first that it has not processed, and `seekCount` when it got them. */
  #delivery: { nextOffset: number; readonly seekCount: number } | null = null;

  constructor(feed: PartitionFeed, { committed = NO_POSITION, assignedTopicId, isAutomatic }: ProgressOptions) {
    this.feed = feed;
    this.#committed = committed;
    this.#assignedTopicId = assignedTopicId;
    this.#isAutomatic = isAutomatic;
  }

  /** The offset after the last processed record; -1 if there is none yet. */
  get resolved(): number {
    return this.#resolved;
  }

  /** The first offset that the application has yet to process; -1 until a reset policy has found it. */
  get nextOffset(): number {
    const delivery = this.#delivery;
    return delivery?.seekCount === this.#seekCount ? Math.max(delivery.nextOffset, this.#resolved) : this.feed.offset;
  }

  /** The group's offset, as far as this member knows; the offset -1 if it has none. */
  get committed(): Position {
    return this.#committed;
  }

  /** Where this consumer has chosen to start, until another offset is committed. */
  get start(): Position | null {
    return this.#start;
  }

  /** The last offset that a transaction has sent, or -1. It may or may not have been committed. */
  get sentOffset(): number {
    return this.#sentOffset;
  }

  /** Work that began at a lower count is about records from before a seek, or of a deleted topic. */
  get seekCount(): number {
    return this.#seekCount;
  }

  /** Another member may own the partition already. */
  get isLost(): boolean {
    return this.#isLost;
  }

  /** An offset behind that of a transaction is not committed: it could undo the transaction's. */
  get isUncommitted(): boolean {
    const [resolved, committed] = [this.#resolved, this.#committed];
    if (resolved < 0 || resolved < this.#sentOffset || this.#isLost) return false;
    return resolved !== committed.offset || this.feed.positionAt(resolved).leaderEpoch !== committed.leaderEpoch;
  }

  /**
   * The feed has moved to a topic that was created again, but the assignment names the id of the deleted one. The
   * coordinator gives the new partition to a member at once, without waiting for this one to release the old partition.
   */
  get isOfOtherTopic(): boolean {
    return this.#assignedTopicId !== undefined && this.#assignedTopicId !== this.feed.topicId;
  }

  /** The application has records of a topic that was deleted and created again since. */
  get hasReadDeletedTopic(): boolean {
    const { readTopicId, topicId } = this.feed;
    return readTopicId !== undefined && readTopicId !== topicId;
  }

  /** Where this consumer goes on if it gets the partition back, and no other member has committed meanwhile. */
  get resumePosition(): Position | null {
    if (this.#isAutomatic && this.#resolved >= 0) return this.feed.positionAt(this.#resolved);
    return this.#start ?? (this.#committed.offset >= 0 ? this.#committed : null);
  }

  /** The feed's position was chosen by a reset policy, or remembered: it is not the group's offset. */
  markStart(): void {
    assert(this.feed.offset >= 0, "a start position is an offset");
    this.#start = this.feed.position as Position;
  }

  /** The records from this offset on go to the application. */
  beginDelivery(offset: number): void {
    assert(this.#delivery === null, "a partition has one delivery at a time");
    assert(offset >= 0 && offset <= this.feed.offset, "delivered records come from the feed");
    this.#delivery = { nextOffset: offset, seekCount: this.#seekCount };
  }

  /** The delivered records before this offset are processed. After a seek, that no longer counts. */
  advance(nextOffset: number): void {
    const delivery = this.#delivery;
    assert(delivery !== null, "only delivered records are processed");
    assert(nextOffset >= delivery.nextOffset, "a delivery moves forward");
    delivery.nextOffset = nextOffset;
    if (delivery.seekCount === this.#seekCount) this.#resolved = nextOffset;
  }

  /** The delivered records are processed, or the feed has been rewound to the first that is not. */
  endDelivery(): void {
    assert(this.#delivery !== null, "a delivery ends once");
    this.#delivery = null;
    this.followPosition();
  }

  /** Outside a delivery, all records before the feed's position are processed, or were never to be. */
  followPosition(): void {
    const { offset } = this.feed;
    if (this.#isAutomatic && this.#delivery === null && offset >= 0 && !this.isOfOtherTopic) this.#resolved = offset;
  }

  /** The application names the offset itself, so it may lie before or after the records that it was given. */
  resolve(nextOffset: number): void {
    assert(nextOffset >= 0, "a resolved offset is not negative");
    this.#resolved = nextOffset;
  }

  /** The application commits its own offset. No automatic commit undoes that until a record is processed. */
  yieldToGivenOffset(): void {
    if (this.#isAutomatic && !this.isUncommitted) this.#resolved = -1;
  }

  setCommitted(position: Position): void {
    this.#committed = position;
    if (position.offset !== this.#start?.offset) this.#start = null;
  }

  sentInTransaction(offset: number): void {
    assert(!this.#isLost, "a transaction sends offsets only of owned partitions");
    this.#sentOffset = offset;
  }

  /** `committed` is the group's offset after the transaction. If it is the one that was sent, reading goes on there. */
  transactionEnded(sentOffset: number, committed: Position | undefined): void {
    this.#sentOffset = -1;
    if (committed?.offset !== sentOffset) return;
    this.setCommitted(committed);
    this.#resolved = sentOffset;
    this.feed.seek(committed);
    this.feed.validatedEpoch = -1;
  }

  /**
   * Its topic was created again, so the old offsets are void. A commit to an old broker names the topic, and may have
   * reached the new one: with `commitsStart`, the next commit replaces it with 0.
   */
  forgetOffsets(commitsStart: boolean): void {
    this.restartAt(commitsStart ? 0 : -1);
    this.setCommitted(NO_POSITION);
  }

  /** -2 is the start of the log, and -1 its end. */
  seek(offset: number): void {
    this.restartAt(Math.max(-1, offset));
    this.feed.seek(offset >= 0 ? { offset, leaderEpoch: -1 } : offset === -2 ? "earliest" : "latest");
  }

  /** Nothing is committed for it from now on. */
  lose(): void {
    this.#isLost = true;
  }

  protected restartAt(resolved: number): void {
    this.#seekCount++;
    this.#sentOffset = -1;
    this.#resolved = resolved;
  }
}
