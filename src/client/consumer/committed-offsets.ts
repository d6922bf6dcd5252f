/** Reads and writes the committed offsets of a group. */

import { groupBy } from "../../../base/portable.ts";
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
import { byTopic, partitionName } from "../topic-partitions.ts";
import { isError, type Membership } from "./membership.ts";
import type { Position } from "./partition-feed.ts";
import type { GroupSettings } from "./settings.ts";

/** The last version of both APIs that names topics, not their ids. */
const versionMax = 9;
/** The last version in which only the client adds the offsets topic to its transaction (before KIP-890). */
const TXN_OFFSET_COMMIT_VERSION_MAX = 4;
/** The one later version that is used, because it has topic ids. */
const txnOffsetCommitById: typeof TxnOffsetCommit = { ...TxnOffsetCommit, versions: [6, 6] };

export interface CommittedOffset extends Position {
  readonly metadata?: string;
  /** In a commit: the topic that the offset belongs to. */
  readonly topicId?: string | undefined;
}

export type GroupMember = Pick<GroupSettings, "groupId" | "instanceId"> & Pick<Membership, "memberId" | "epoch">;

/** By `partitionName`; a partition without an offset is left out. Waits for offsets that an open transaction holds. */
export async function fetchCommitted(
  coordinator: CoordinatorConnection,
  groupId: string,
  partitions: readonly TopicPartition[],
): Promise<Map<string, CommittedOffset>> {
  const topics = byTopic(partitions, (name, items) => ({
    name,
    topicId: ZERO_UUID,
    partitionIndexes: items.map(({ partition }) => partition),
  }));
  const response = await coordinator.send(
    OffsetFetch,
    (version) =>
      version < 8
        ? { groupId, topics, groups: [], requireStable: version >= 7 }
        : {
            groupId: "",
            topics: [],
            groups: [{ groupId, memberId: null, memberEpoch: -1, topics }],
            requireStable: true,
          },
    (each) => [each, ...each.groups, ...(each.groups[0] ?? each).topics.flatMap((topic) => topic.partitions)],
    { versionMax },
  );
  const positions = new Map<string, CommittedOffset>();
  for (const { name: topic, partitions } of (response.groups[0] ?? response).topics) {
    for (const {
      partitionIndex: partition,
      committedOffset: offset,
      committedLeaderEpoch: leaderEpoch,
      metadata,
    } of partitions) {
      if (offset >= 0)
        positions.set(partitionName({ topic, partition }), { offset, leaderEpoch, metadata: metadata ?? "" });
    }
  }
  return positions;
}

/**
 * If all positions have a topic id, a broker that takes ids (Kafka 4.2) cannot store an offset for a topic that was
 * created again under the same name. Resolves with the ids that the broker does not know; all others are committed.
 */
export async function commit(
  coordinator: CoordinatorConnection,
  { groupId, instanceId }: Pick<GroupSettings, "groupId" | "instanceId">,
  member: Pick<Membership, "memberId" | "epoch">,
  positions: readonly (TopicPartition & CommittedOffset)[],
  timeoutMs: number,
  onSentByName: () => void = () => {},
): Promise<string[]> {
  if (positions.length === 0) return [];
  const topics = commitTopics(positions);
  const committed = await coordinator.send(
    OffsetCommit,
    (version) => {
      if (version <= versionMax) onSentByName();
      const { epoch: generationIdOrMemberEpoch, memberId } = member;
      return { groupId, generationIdOrMemberEpoch, memberId, groupInstanceId: instanceId, retentionTimeMs: -1, topics };
    },
    resultsOfKnownTopics,
    {
      versionMax: hasIds(topics) ? Infinity : versionMax,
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
  positions: readonly (TopicPartition & CommittedOffset)[],
): Promise<void> {
  const producer = await transaction.addGroup(member.groupId);
  const topics = commitTopics(positions);
  const request = (): TxnOffsetCommitRequest => ({
    ...producer,
    generationIdOrMemberEpoch: member.epoch,
    memberId: member.memberId,
    groupInstanceId: member.instanceId,
    topics,
  });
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

/** Partitions move to a topic that was created again one by one, so a name can have an entry for each of two ids. */
function commitTopics(positions: readonly (TopicPartition & CommittedOffset)[]): OffsetCommitRequestTopic[] {
  return byTopic(positions, (name, all) => {
    const knownId = all.find(({ topicId }) => topicId !== undefined)?.topicId ?? ZERO_UUID;
    return [...groupBy(all, ({ topicId }) => topicId ?? knownId)].map(([topicId, items]) => ({
      name,
      topicId,
      partitions: items.map(({ partition, offset, leaderEpoch, metadata = "" }) => ({
        partitionIndex: partition,
        committedOffset: offset,
        committedLeaderEpoch: leaderEpoch,
        committedMetadata: metadata,
      })),
    }));
  }).flat();
}
