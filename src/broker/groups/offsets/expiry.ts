/**
 * The expiry of committed offsets. An offset's retention begins at its commit, or when its topic last had a subscriber
 * in the group, whichever is later. Apache Kafka counts from the commit in most cases. There, a stop of seconds can
 * expire the offset of a partition that has been quiet for the retention time. `overdue.ts` says which offsets stay longer.
 */
import type { TopicPartition } from "../../../../protocol/topic-partition.ts";
import type { OperationContext } from "../context.ts";
import { offsetTombstone } from "../records.ts";
import type { GroupState } from "../state.ts";
import type { GroupOffset, OverdueGroups } from "./overdue.ts";
import { hasPending, hasPendingInGroup } from "./pending.ts";
import { topicsInUse } from "./remove.ts";
import type { CommittedOffset } from "./store.ts";

/**
 * For groups with members: by group id and topic, since when no member has subscribed to a topic that has offsets.
 * Without it, every rebalance would restart the retention of those offsets. It is not stored, so a new coordinator
 * counts from the group's last rebalance, which is never too early.
 */
export type AbandonedTopics = Map<string, Map<string, number>>;

interface Subscribers {
  readonly hasMembers: boolean;
  /** No member has left or changed its subscription since. */
  readonly changedMs: number;
  reads(topic: string): boolean;
}

function subscribersOf(state: GroupState, groupId: string): Subscribers {
  const modern = state.consumerGroups.get(groupId) ?? state.streamsGroups.get(groupId);
  const reads = topicsInUse(state, groupId);
  if (modern !== undefined && reads !== null) {
    return { hasMembers: modern.members.size > 0, changedMs: modern.epochMs, reads };
  }
  const classic = state.groups.get(groupId);
  const changedMs = classic?.stateTimestampMs ?? 0;
  if (classic === undefined || classic.isIn("Empty")) return { hasMembers: false, changedMs, reads: () => false };
  // The subscriptions of other protocol types cannot be parsed, so any offset may be in use.
  return {
    hasMembers: true,
    changedMs,
    reads: (topic) => !classic.usesConsumerProtocol || classic.isSubscribedTo(topic),
  };
}

/** Called when a group's members may have changed, because a subscription can begin and end between two checks. */
export function forgetSubscribed(abandoned: AbandonedTopics, state: GroupState, groupId: string): void {
  const topics = abandoned.get(groupId);
  if (topics === undefined) return;
  const { hasMembers, reads } = subscribersOf(state, groupId);
  for (const topic of topics.keys()) if (!hasMembers || reads(topic)) topics.delete(topic);
  if (topics.size === 0) abandoned.delete(groupId);
}

type Retention = Pick<OperationContext, "abandonedTopics" | "settings">;

/** When the retention of the group's offsets in a topic began, apart from their commits. Null if it has not. */
function unreadSince({ abandonedTopics }: Retention, state: GroupState, groupId: string) {
  // During a classic rebalance, the subscriptions are those of the previous generation.
  const isRebalancing = state.groups.get(groupId)?.isIn("PreparingRebalance", "CompletingRebalance") === true;
  const { hasMembers, changedMs, reads } = subscribersOf(state, groupId);
  const sinceMs = (topic: string): number | null => {
    if (isRebalancing || reads(topic)) return null;
    return (hasMembers ? abandonedTopics.get(groupId)?.get(topic) : undefined) ?? changedMs;
  };
  return { isRebalancing, hasMembers, sinceMs };
}

function endOfRetention({ settings }: Retention, { committedMs, expiresMs }: CommittedOffset, sinceMs: number): number {
  return expiresMs ?? Math.max(committedMs, sinceMs) + settings.offsetsRetentionMs;
}

/** Returns a test of whether an offset of the group is past its retention, and stays only for unread records. */
export function overdueTest(retention: Retention, state: GroupState, groupId: string, expiryMs: number) {
  const { sinceMs } = unreadSince(retention, state, groupId);
  return (topic: string, committed: CommittedOffset): boolean => {
    const startMs = retention.settings.keepsUnreadOffsets ? sinceMs(topic) : null;
    return startMs !== null && expiryMs >= endOfRetention(retention, committed, startMs);
  };
}

/** Writes tombstones for expired offsets. Returns true if the group has no offsets left. */
export function expireOffsets(
  context: OperationContext,
  state: GroupState,
  groupId: string,
  overdue: OverdueGroups,
): boolean {
  const { abandonedTopics, expiryMs, settings } = context;
  const topics = state.offsets.get(groupId);
  if (topics === undefined) return !hasPendingInGroup(state, groupId);
  const { isRebalancing, hasMembers, sinceMs } = unreadSince(context, state, groupId);
  if (isRebalancing) return false;
  const abandoned = new Map<string, number>();
  const expired: TopicPartition[] = [];
  // The offsets that may have unread records, and those of them that are past their retention.
  const unsubscribed: GroupOffset[] = [];
  const due: GroupOffset[] = [];
  let dueMs = 0;
  let count = 0;
  for (const [topic, partitions] of topics) {
    count += partitions.size;
    const startMs = sinceMs(topic);
    if (startMs === null) continue;
    if (hasMembers) abandoned.set(topic, startMs);
    const existing = settings.keepsUnreadOffsets ? context.topics.byName(topic)?.partitions : undefined;
    for (const [partition, committed] of partitions) {
      const each = { topic, partition, offset: committed.offset };
      const mayStay = existing?.has(partition) === true && committed.expiresMs === null && committed.offset >= 0;
      if (mayStay) unsubscribed.push(each);
      const endMs = endOfRetention(context, committed, startMs);
      if (expiryMs < endMs || hasPending(state, groupId, topic, partition)) continue;
      (mayStay ? due : expired).push(each);
      dueMs = Math.max(dueMs, endMs);
    }
  }
  const isStoppedApplication = !hasMembers && state.streamsGroups.has(groupId);
  const stays = due.length > 0 && overdue.keeps(groupId, dueMs, unsubscribed, isStoppedApplication);
  const removed = stays ? expired : expired.concat(due);
  for (const { topic, partition } of removed) context.draft.write(offsetTombstone(groupId, topic, partition));
  context.activity.offsetExpirations += removed.length;
  if (abandoned.size > 0) abandonedTopics.set(groupId, abandoned);
  else abandonedTopics.delete(groupId);
  return removed.length === count && !hasPendingInGroup(state, groupId);
}
