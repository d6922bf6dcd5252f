/** Reads and writes the committed offsets of a group. */

import { ZERO_UUID } from "../../../base/uuid.ts";
import { code, KafkaError } from "../../../protocol/errors.ts";
import {
  OffsetCommit,
  type OffsetCommitRequestTopic,
  type OffsetCommitResponse,
  type OffsetCommitResponseTopic,
} from "../../../protocol/generated/offset-commit.ts";
import { OffsetFetch } from "../../../protocol/generated/offset-fetch.ts";
import { TxnOffsetCommit, type TxnOffsetCommitRequest } from "../../../protocol/generated/txn-offset-commit.ts";
import type { TopicPartition } from "../admin/topics.ts";
import type { CoordinatorConnection } from "../coordinator-connection.ts";
import { isRetriable, nullIfUnsupported } from "../errors.ts";
import { ChannelError } from "../network/channel-error.ts";
import type { Transaction } from "../producer/producer-session.ts";
import {
  BY_NAME,
  type CommittedOffset,
  fetchedOffsets,
  type GroupMember,
  type NextOffset,
  offsetCommitRequest,
  offsetFetchRequest,
} from "../requests/group-offsets.ts";
import { partitionName } from "../topic-partitions.ts";
import { isError } from "./membership.ts";

/** The last version in which only the client adds the offsets topic to its transaction (before KIP-890). */
const TXN_OFFSET_COMMIT_VERSION_MAX = 4;
/** The one later version that is used, because it has topic ids. */
const txnOffsetCommitById: typeof TxnOffsetCommit = { ...TxnOffsetCommit, versions: [6, 6] };

/**
 * By `partitionName`; a partition without an offset is left out. Waits for offsets that an open transaction holds. Null
 * asks for all of the group's offsets, and does not wait.
 */
export async function fetchCommitted(
  coordinator: CoordinatorConnection,
  groupId: string,
  partitions: readonly TopicPartition[] | null,
): Promise<Map<string, CommittedOffset>> {
  if (partitions?.length === 0) return new Map();
  const response = await coordinator.send(
    OffsetFetch,
    offsetFetchRequest(groupId, partitions, partitions !== null),
    (each) => [each, ...each.groups, ...(each.groups[0] ?? each).topics.flatMap((topic) => topic.partitions)],
    BY_NAME,
  );
  return new Map(fetchedOffsets(response).map((each) => [partitionName(each), each]));
}

/**
 * If all positions have a topic id, a broker that takes ids (Kafka 4.2) cannot store an offset for a topic that was
 * created again under the same name. Resolves with the ids that the broker does not know; all others are committed.
 */
export async function commit(
  coordinator: CoordinatorConnection,
  { groupId, instanceId }: Pick<GroupMember, "groupId" | "instanceId">,
  member: Pick<GroupMember, "memberId" | "epoch">,
  positions: readonly NextOffset[],
  timeoutMs: number,
  onSentByName: () => void = () => {},
): Promise<string[]> {
  if (positions.length === 0) return [];
  const request = offsetCommitRequest(
    { groupId, instanceId, memberId: member.memberId, epoch: member.epoch },
    positions,
  );
  const { topics } = request;
  const committed = await coordinator.send(
    OffsetCommit,
    (version) => {
      if (version <= BY_NAME.versionMax) onSentByName();
      return { ...request, memberId: member.memberId, generationIdOrMemberEpoch: member.epoch };
    },
    resultsOfKnownTopics,
    {
      versionMax: hasIds(topics) ? Infinity : BY_NAME.versionMax,
      timeoutMs,
      retry: { timeoutMs, when: (each) => isRetriable(each) || isError(each, "STALE_MEMBER_EPOCH") },
    },
  );
  return committed.topics.filter(isUnknown).map(({ topicId }) => topicId);
}

/**
 * The offsets become visible when the transaction commits. The member's fields are read for each attempt. If all
 * positions have a topic id, a broker that takes ids (Kafka 4.4) rejects those of a topic that was created again.
 * @throws KafkaError. The transaction must also abort after UNKNOWN_TOPIC_ID, because the broker may not have checked
 * the member.
 */
export async function commitInTransaction(
  transaction: Transaction,
  coordinator: CoordinatorConnection,
  member: GroupMember,
  positions: readonly NextOffset[],
): Promise<void> {
  const producer = await transaction.addGroup(member.groupId);
  const request = (): TxnOffsetCommitRequest => ({ ...offsetCommitRequest(member, positions), ...producer });
  const { topics } = request();
  const onFailure = (failure: unknown): void => {
    transaction.hasUnansweredOffsets ||= failure instanceof ChannelError && failure.sent;
  };
  const response = hasIds(topics)
    ? await coordinator.send(txnOffsetCommitById, request, resultsOfKnownTopics, { onFailure }).catch(nullIfUnsupported)
    : null;
  if (response === null) {
    await coordinator.send(TxnOffsetCommit, request, resultsOfKnownTopics, {
      versionMax: TXN_OFFSET_COMMIT_VERSION_MAX,
    });
    return;
  }
  const unknownId = response.topics.find(isUnknown)?.topicId;
  const deleted = topics.find(({ topicId }) => topicId === unknownId);
  if (deleted !== undefined) throw deletedTopicError(deleted.name);
}

export const deletedTopicError = (topic: string): KafkaError =>
  new KafkaError("UNKNOWN_TOPIC_ID", `Topic ${topic} was deleted after its messages were read.`);

const hasIds = (topics: readonly OffsetCommitRequestTopic[]): boolean =>
  topics.every(({ topicId }) => topicId !== ZERO_UUID);

const isUnknown = ({ partitions }: OffsetCommitResponseTopic): boolean =>
  partitions.some(({ errorCode }) => errorCode === code("UNKNOWN_TOPIC_ID"));

/** UNKNOWN_TOPIC_ID is a retriable error, but the id of a deleted topic never comes back. */
const resultsOfKnownTopics = ({ topics }: Pick<OffsetCommitResponse, "topics">): { errorCode: number }[] =>
  topics.flatMap((topic) => (isUnknown(topic) ? [] : topic.partitions));
