/** OffsetFetch: reads a group's committed offsets from the given state. */
import { ZERO_UUID } from "../../../../base/uuid.ts";
import { code } from "../../../../protocol/errors.ts";
import type {
  OffsetFetchRequestGroup,
  OffsetFetchResponseGroup,
  OffsetFetchResponsePartitions,
  OffsetFetchResponseTopics,
} from "../../../../protocol/generated/offset-fetch.ts";
import { requireConsumerReader } from "../consumer/offsets.ts";
import type { GroupState } from "../state.ts";
import { requireStreamsReader } from "../streams/offsets.ts";
import { hasPending } from "./pending.ts";
import type { CommittedOffset, TopicOffsets } from "./store.ts";

/**
 * Null topics selects all of the group's offsets. With `requireStable`, a partition with a pending transactional offset
 * gets UNSTABLE_OFFSET_COMMIT.
 *
 * @throws KafkaError UNKNOWN_MEMBER_ID, STALE_MEMBER_EPOCH.
 */
export function fetchOffsets(
  state: GroupState,
  request: OffsetFetchRequestGroup,
  requireStable: boolean,
  isHidden: IsHidden,
): OffsetFetchResponseGroup {
  const { groupId } = request;
  const consumerGroup = state.consumerGroups.get(groupId);
  if (consumerGroup !== undefined) requireConsumerReader(consumerGroup, request);
  const streamsGroup = state.streamsGroups.get(groupId);
  if (streamsGroup !== undefined) requireStreamsReader(streamsGroup, request);
  const isKnown =
    consumerGroup !== undefined || streamsGroup !== undefined || state.groups.get(groupId)?.isIn("Dead") === false;
  const offsets = isKnown ? state.offsets.get(groupId) : undefined;
  const isUnstable = (topic: string, partition: number): boolean =>
    requireStable && hasPending(state, groupId, topic, partition);
  const topics =
    request.topics === null
      ? allTopics(offsets, isUnstable, isHidden)
      : requestedTopics(request, offsets, isUnstable, isHidden);
  return { groupId, topics, errorCode: 0 };
}

/** Whether the offset is of a deleted topic, and only waits for its tombstone. */
type IsHidden = (topic: string, committed: CommittedOffset) => boolean;
type IsUnstable = (topic: string, partition: number) => boolean;

function allTopics(
  offsets: TopicOffsets | undefined,
  isUnstable: IsUnstable,
  isHidden: IsHidden,
): OffsetFetchResponseTopics[] {
  const topics: OffsetFetchResponseTopics[] = [];
  for (const [name, committed] of offsets ?? []) {
    const partitions = [...committed]
      .filter(([, offset]) => !isHidden(name, offset))
      .map(([partition, offset]) => (isUnstable(name, partition) ? unstable(partition) : found(partition, offset)));
    if (partitions.length > 0) topics.push({ name, topicId: ZERO_UUID, partitions });
  }
  return topics;
}

function requestedTopics(
  request: OffsetFetchRequestGroup,
  offsets: TopicOffsets | undefined,
  isUnstable: IsUnstable,
  isHidden: IsHidden,
): OffsetFetchResponseTopics[] {
  return (request.topics ?? []).map(({ name, topicId, partitionIndexes }) => {
    const committed = offsets?.get(name);
    const partitions = partitionIndexes.map((partition) => {
      if (isUnstable(name, partition)) return unstable(partition);
      const offset = committed?.get(partition);
      const isFound = offset !== undefined && !hasOtherTopicId(offset, topicId) && !isHidden(name, offset);
      return isFound ? found(partition, offset) : notFound(partition);
    });
    return { name, topicId, partitions };
  });
}

/** Whether the offset belongs to a deleted topic of the same name. */
function hasOtherTopicId(offset: CommittedOffset, topicId: string): boolean {
  return offset.topicId !== ZERO_UUID && topicId !== ZERO_UUID && offset.topicId !== topicId;
}

function found(partitionIndex: number, committed: CommittedOffset): OffsetFetchResponsePartitions {
  const { offset, leaderEpoch, metadata } = committed;
  return { partitionIndex, committedOffset: offset, committedLeaderEpoch: leaderEpoch, metadata, errorCode: 0 };
}

export function notFound(partitionIndex: number, errorCode = 0): OffsetFetchResponsePartitions {
  return { partitionIndex, committedOffset: -1, committedLeaderEpoch: -1, metadata: "", errorCode };
}

const unstable = (partition: number): OffsetFetchResponsePartitions =>
  notFound(partition, code("UNSTABLE_OFFSET_COMMIT"));
