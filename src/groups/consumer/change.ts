/**
 * A consumer group while one operation changes it: each change is a record in the operation's outcome as well, so that
 * `apply` arrives at the same group.
 */
import { metadataChanged, subscriptionCause } from "../rebalance-history.ts";
import type { Turn } from "../turn.ts";
import type { TopicPartitions } from "./assignors/assignor.ts";
import { type ConsumerGroup, type MatchedTopics, stateOf, withMember, withoutMember } from "./group.ts";
import type { ConsumerMember, Subscription } from "./member.ts";
import {
  assignmentRecord,
  currentRecord,
  epochRecord,
  memberRecord,
  memberTombstones,
  patternRecord,
  targetRecord,
} from "./records.ts";

export class GroupChange {
  readonly turn: Turn;
  private current: ConsumerGroup;
  /** Of the epoch that this change may begin. */
  private cause = metadataChanged;

  constructor(turn: Turn, group: ConsumerGroup) {
    this.turn = turn;
    this.current = group;
  }

  get group(): ConsumerGroup {
    return this.current;
  }

  subscribe(member: ConsumerMember, subscription: Subscription): ConsumerMember {
    this.cause = subscriptionCause(member.memberId, member.epoch > 0);
    const next = { ...member, subscription };
    this.turn.draft.write(memberRecord(this.current.groupId, next));
    this.current = withMember(this.current, next);
    return next;
  }

  /** Its epoch, and what it has of the assignment. */
  advance(member: ConsumerMember): void {
    this.turn.draft.write(currentRecord(this.current.groupId, member));
    this.current = withMember(this.current, member);
    this.endIfSettled();
  }

  remove(memberId: string, outcome = "left the group"): void {
    this.cause = { cause: `member ${outcome}`, memberId };
    for (const record of memberTombstones(this.current.groupId, memberId)) this.turn.draft.write(record);
    this.current = withoutMember(this.current, memberId);
  }

  /** What a pattern matches; null: nobody is subscribed by it any more. */
  matched(pattern: string, topics: MatchedTopics | null): void {
    const { groupId, patterns } = this.current;
    this.turn.draft.write(patternRecord(groupId, pattern, topics));
    this.current = {
      ...this.current,
      patterns: topics === null ? patterns.without(pattern) : patterns.with(pattern, topics),
    };
  }

  /** A new assignment is due. */
  beginEpoch(): void {
    const metadataHash = this.turn.topics.hashFor(this.current);
    this.current = { ...this.current, epoch: this.current.epoch + 1, epochKey: {}, metadataHash };
    this.turn.draft.write(epochRecord(this.current));
    this.turn.activity.rebalances.consumer++;
    this.turn.activity.history.begin(this.current.groupId, this.turn.nowMs, this.cause);
    this.endIfSettled();
  }

  target(memberId: string, partitions: TopicPartitions): void {
    this.turn.draft.write(targetRecord(this.current.groupId, memberId, partitions));
    this.current = { ...this.current, targets: this.current.targets.with(memberId, partitions) };
  }

  /** The targets are those of the group's epoch now. */
  endAssignment(assignedMs = this.turn.nowMs): void {
    this.current = { ...this.current, assignmentEpoch: this.current.epoch, assignedMs };
    this.turn.draft.write(assignmentRecord(this.current));
  }

  /** An empty group needs no assignor, and its next member does not wait for the assignment interval. */
  beginEpochAfterRemoval(): void {
    this.beginEpoch();
    if (this.current.members.size === 0) this.endAssignment(0);
  }

  private endIfSettled(): void {
    this.turn.activity.history.endIfSettled(this.current.groupId, this.turn.nowMs, () => stateOf(this.current));
  }
}
