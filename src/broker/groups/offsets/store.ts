/**
 * Committed offsets by group, topic and partition. The maps are immutable, so an earlier value serves as the committed
 * snapshot and as the rollback state for a failed append. Pending transactional offsets are kept separately, by
 * producer id.
 */
import { PersistentMap } from "../../../../base/persistent-map.ts";
import type { OffsetCommitValue } from "../../../../protocol/generated/records/group/offset-commit-value.ts";
import { type CommittedOffset, PartitionOffsets } from "./partition-offsets.ts";

export type { CommittedOffset };
export type TopicOffsets = PersistentMap<string, PartitionOffsets>;
export type Offsets = PersistentMap<string, TopicOffsets>;

export const noOffsets: Offsets = PersistentMap.empty();

export function offsetOf(
  offsets: Offsets,
  groupId: string,
  topic: string,
  partition: number,
): CommittedOffset | undefined {
  return offsets.get(groupId)?.get(topic)?.get(partition);
}

export function withOffset(
  offsets: Offsets,
  groupId: string,
  topic: string,
  partition: number,
  committed: CommittedOffset,
): Offsets {
  const topics: TopicOffsets = offsets.get(groupId) ?? PersistentMap.empty();
  const partitions = topics.get(topic) ?? PartitionOffsets.none;
  return offsets.with(groupId, topics.with(topic, partitions.with(partition, committed)));
}

/** Also removes the topic and group entries that become empty. */
export function withoutOffset(offsets: Offsets, groupId: string, topic: string, partition: number): Offsets {
  const topics = offsets.get(groupId);
  const partitions = topics?.get(topic);
  if (topics === undefined || partitions === undefined) return offsets;
  const left = partitions.without(partition);
  if (left === partitions) return offsets;
  const topicsLeft = left.size > 0 ? topics.with(topic, left) : topics.without(topic);
  return topicsLeft.size > 0 ? offsets.with(groupId, topicsLeft) : offsets.without(groupId);
}

export function* eachOffset(
  offsets: Offsets,
): Generator<{ groupId: string; topic: string; partition: number; committed: CommittedOffset }> {
  for (const [groupId, topics] of offsets) {
    for (const [topic, partitions] of topics) {
      for (const [partition, committed] of partitions) yield { groupId, topic, partition, committed };
    }
  }
}

export function fromRecord(value: OffsetCommitValue, recordOffset: number): CommittedOffset {
  return {
    offset: value.offset,
    leaderEpoch: value.leaderEpoch,
    metadata: value.metadata,
    committedMs: value.commitTimestamp,
    expiresMs: value.expireTimestamp === -1 ? null : value.expireTimestamp,
    topicId: value.topicId,
    recordOffset,
  };
}
