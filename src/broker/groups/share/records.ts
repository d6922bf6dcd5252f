/** Reads and writes share group records, in version 0 as Kafka 4.3 does. */
import type { Reader } from "../../../../protocol/bytes/reader.ts";
import { ShareGroupCurrentMemberAssignmentKey as CurrentKey } from "../../../../protocol/generated/records/group/share-group-current-member-assignment-key.ts";
import { ShareGroupCurrentMemberAssignmentValue as CurrentValue } from "../../../../protocol/generated/records/group/share-group-current-member-assignment-value.ts";
import { ShareGroupMemberMetadataKey as MemberKey } from "../../../../protocol/generated/records/group/share-group-member-metadata-key.ts";
import { ShareGroupMemberMetadataValue as MemberValue } from "../../../../protocol/generated/records/group/share-group-member-metadata-value.ts";
import { ShareGroupMetadataKey as EpochKey } from "../../../../protocol/generated/records/group/share-group-metadata-key.ts";
import { ShareGroupMetadataValue as EpochValue } from "../../../../protocol/generated/records/group/share-group-metadata-value.ts";
import { ShareGroupStatePartitionMetadataKey as PartitionsKey } from "../../../../protocol/generated/records/group/share-group-state-partition-metadata-key.ts";
import {
  ShareGroupStatePartitionMetadataValue as PartitionsValue,
  type TopicPartitionsInfo,
} from "../../../../protocol/generated/records/group/share-group-state-partition-metadata-value.ts";
import { ShareGroupTargetAssignmentMemberKey as TargetKey } from "../../../../protocol/generated/records/group/share-group-target-assignment-member-key.ts";
import { ShareGroupTargetAssignmentMemberValue as TargetValue } from "../../../../protocol/generated/records/group/share-group-target-assignment-member-value.ts";
import { ShareGroupTargetAssignmentMetadataKey as AssignmentKey } from "../../../../protocol/generated/records/group/share-group-target-assignment-metadata-key.ts";
import { ShareGroupTargetAssignmentMetadataValue as AssignmentValue } from "../../../../protocol/generated/records/group/share-group-target-assignment-metadata-value.ts";
import type { ShardRecord } from "../../coordinator/outcome.ts";
import type { TopicPartitions } from "../consumer/assignors/assignor.ts";
import { type OfGroup, type OfMember, tombstone, withValue } from "../modern/records.ts";
import { framedKey, framedValue } from "../record-frame.ts";
import type { ShareGroup } from "./group.ts";
import type { ShareMember } from "./member.ts";
import { ascending, inOrder, type SharePartitions, type TopicsWithPartitions } from "./partitions.ts";

export type ShareRecord =
  | OfGroup<"epoch", EpochValue>
  | OfGroup<"assignment", AssignmentValue>
  | OfGroup<"partitions", Omit<SharePartitions, "storedMs">>
  | OfMember<"member", ShareMember["subscription"]>
  | OfMember<"target", TopicPartitions>
  | OfMember<"current", Omit<ShareMember, "memberId" | "subscription">>;

/** Returns null for an unknown key type or value version. `key` is positioned after the type. */
export function readShareRecord(keyType: number, key: Reader, bytes: Uint8Array | null): ShareRecord | null {
  switch (keyType) {
    case EpochKey.apiKey:
      return withValue(EpochValue, bytes, (value) => ({ type: "epoch", ...EpochKey.read(key, 0), value }));
    case AssignmentKey.apiKey:
      return withValue(AssignmentValue, bytes, (value) => {
        return { type: "assignment", ...AssignmentKey.read(key, 0), value };
      });
    case MemberKey.apiKey:
      return withValue(MemberValue, bytes, (value) => ({ type: "member", ...MemberKey.read(key, 0), value }));
    case TargetKey.apiKey:
      return withValue(TargetValue, bytes, (value) => {
        return { type: "target", ...TargetKey.read(key, 0), value: value && byTopic(value.topicPartitions) };
      });
    case CurrentKey.apiKey:
      return withValue(CurrentValue, bytes, (value) => {
        return { type: "current", ...CurrentKey.read(key, 0), value: value && currentFrom(value) };
      });
    case PartitionsKey.apiKey:
      return withValue(PartitionsValue, bytes, (value) => {
        return { type: "partitions", ...PartitionsKey.read(key, 0), value: value && partitionsFrom(value) };
      });
    default:
      return null;
  }
}

const byTopic = (topics: readonly { readonly topicId: string; readonly partitions: number[] }[]): TopicPartitions =>
  new Map(topics.map(({ topicId, partitions }) => [topicId, new Set(partitions)]));

const listed = (partitions: TopicPartitions): { topicId: string; partitions: number[] }[] =>
  inOrder(partitions).map(([topicId, some]) => ({ topicId, partitions: [...some] }));

function currentFrom({ memberEpoch, previousMemberEpoch, state, assignedPartitions }: CurrentValue) {
  const assigned = byTopic(assignedPartitions);
  return { epoch: memberEpoch, previousEpoch: previousMemberEpoch, state, assigned };
}

function partitionsFrom(value: PartitionsValue): Omit<SharePartitions, "storedMs"> {
  const named = (topics: readonly TopicPartitionsInfo[]): TopicsWithPartitions =>
    new Map(
      topics.map(({ topicId, topicName, partitions }) => {
        return [topicId, { name: topicName, partitions: ascending(partitions) }];
      }),
    );
  return {
    initializing: named(value.initializingTopics),
    initialized: named(value.initializedTopics),
    deleting: new Set(value.deletingTopics.map(({ topicId }) => topicId)),
    ...(value.formerTopics && { formerTopics: value.formerTopics }),
  };
}

export function epochRecord({ groupId, epoch, metadataHash }: ShareGroup): ShardRecord {
  return { key: framedKey(EpochKey, { groupId }), value: framedValue(EpochValue, { epoch, metadataHash }, 0) };
}

export function assignmentRecord({ groupId, assignmentEpoch, assignedMs }: ShareGroup): ShardRecord {
  const value: AssignmentValue = { assignmentEpoch, assignmentTimestamp: assignedMs };
  return { key: framedKey(AssignmentKey, { groupId }), value: framedValue(AssignmentValue, value, 0) };
}

export function memberRecord(groupId: string, { memberId, subscription }: ShareMember): ShardRecord {
  return { key: framedKey(MemberKey, { groupId, memberId }), value: framedValue(MemberValue, subscription, 0) };
}

export function targetRecord(groupId: string, memberId: string, target: TopicPartitions): ShardRecord {
  const value: TargetValue = { topicPartitions: listed(target) };
  return { key: framedKey(TargetKey, { groupId, memberId }), value: framedValue(TargetValue, value, 0) };
}

export function currentRecord(groupId: string, member: ShareMember): ShardRecord {
  const value: CurrentValue = {
    memberEpoch: member.epoch,
    previousMemberEpoch: member.previousEpoch,
    state: member.state,
    assignedPartitions: listed(member.assigned),
  };
  const key = framedKey(CurrentKey, { groupId, memberId: member.memberId });
  return { key, value: framedValue(CurrentValue, value, 0) };
}

/** `nameOf` names the topics whose state is being deleted. */
export function partitionsRecord(
  groupId: string,
  { initializing, initialized, deleting, formerTopics = [] }: Omit<SharePartitions, "storedMs">,
  nameOf: (topicId: string) => string,
): ShardRecord {
  const named = (topics: TopicsWithPartitions): TopicPartitionsInfo[] =>
    inOrder(topics).map(([topicId, { name, partitions }]) => ({
      topicId,
      topicName: name,
      partitions: [...partitions],
    }));
  const ids = inOrder([...deleting].map((topicId) => [topicId, null]));
  const value: PartitionsValue = {
    initializingTopics: named(initializing),
    initializedTopics: named(initialized),
    deletingTopics: ids.map(([topicId]) => ({ topicId, topicName: nameOf(topicId) })),
    ...(formerTopics.length > 0 && { formerTopics: [...formerTopics] }),
  };
  return { key: framedKey(PartitionsKey, { groupId }), value: framedValue(PartitionsValue, value, 0) };
}

/** The tombstones that remove a member, in Kafka's order. */
export function memberTombstones(groupId: string, memberId: string): ShardRecord[] {
  const key = { groupId, memberId };
  return [framedKey(CurrentKey, key), framedKey(TargetKey, key), framedKey(MemberKey, key)].map(tombstone);
}

/** The tombstones that delete an empty group. */
export function groupTombstones(groupId: string): ShardRecord[] {
  const key = { groupId };
  return [framedKey(AssignmentKey, key), framedKey(PartitionsKey, key), framedKey(EpochKey, key)].map(tombstone);
}
