/**
 * Alters and deletes share group offsets. The share coordinator holds the offsets; the group records the start and the
 * end of each operation.
 */
import { ZERO_UUID } from "../../../../base/uuid.ts";
import { type ErrorName, errors, KafkaError } from "../../../../protocol/errors.ts";
import type {
  AlterShareGroupOffsetsRequest,
  AlterShareGroupOffsetsRequestTopic,
  AlterShareGroupOffsetsResponseTopic,
} from "../../../../protocol/generated/alter-share-group-offsets.ts";
import type { DeleteShareGroupOffsetsResponseTopic } from "../../../../protocol/generated/delete-share-group-offsets.ts";
import type { DeleteShareGroupStateRequest } from "../../../../protocol/generated/delete-share-group-state.ts";
import type { InitializeShareGroupStateRequest } from "../../../../protocol/generated/initialize-share-group-state.ts";
import type { OperationContext } from "../context.ts";
import type { GroupState } from "../state.ts";
import { ShareChange } from "./change.ts";
import { requireShareGroup, shareGroupToJoin } from "./find.ts";
import type { ShareGroup } from "./group.ts";
import { allPartitions, initializeRequest, markInitializing, type PartitionsById } from "./initialize.ts";
import {
  ascending,
  inOrder,
  mergeTopics,
  type NamedPartitions,
  noTopics,
  type SharePartitions,
  subtractTopics,
  type TopicsWithPartitions,
} from "./partitions.ts";

export interface AlteredOffsets {
  readonly topics: readonly AlterShareGroupOffsetsResponseTopic[];
  readonly toInitialize: InitializeShareGroupStateRequest;
}

/** Creates the group if it does not exist. @throws KafkaError GROUP_ID_NOT_FOUND, NON_EMPTY_GROUP */
export function alterOffsets(
  context: OperationContext,
  state: GroupState,
  request: AlterShareGroupOffsetsRequest,
): AlteredOffsets {
  const group = shareGroupToJoin(state, request.groupId);
  requireEmpty(group);
  const initializing = new Map<string, NamedPartitions>();
  const offsets = new Map<string, Map<number, number>>();
  const topics = request.topics.map((requested): AlterShareGroupOffsetsResponseTopic => {
    const topic = context.topics.byName(requested.topicName);
    const exists = (partition: number): boolean => topic !== undefined && partition < topic.partitions.size;
    if (topic !== undefined) {
      const existing = requested.partitions.filter(({ partitionIndex }) => exists(partitionIndex));
      // As in Kafka, the share coordinator rejects negative partitions, so they are not recorded.
      const partitions = ascending(existing.map(({ partitionIndex }) => partitionIndex).filter((index) => index >= 0));
      initializing.set(topic.id, { name: topic.name, partitions });
      if (existing.length > 0) offsets.set(topic.id, offsetsOf(existing));
    }
    return {
      topicName: requested.topicName,
      topicId: topic?.id ?? ZERO_UUID,
      partitions: requested.partitions.map(({ partitionIndex }) => {
        return { partitionIndex, ...errorFields(exists(partitionIndex) ? null : "UNKNOWN_TOPIC_OR_PARTITION") };
      }),
    };
  });
  const change = new ShareChange(context, group);
  // The new epoch fences a partition leader that still has the former state, and tells a reset from a repeated request.
  change.bumpEpoch();
  change.endAssignment(0); // an empty group's assignment epoch is its group epoch
  markInitializing(change, initializing);
  const listed = inOrder(offsets).map(([topicId, partitions]) => [topicId, [...partitions]] as const);
  return { topics, toInitialize: initializeRequest(change.group, listed) };
}

const offsetsOf = (partitions: AlterShareGroupOffsetsRequestTopic["partitions"]): Map<number, number> =>
  new Map(partitions.map(({ partitionIndex, startOffset }) => [partitionIndex, startOffset]));

export interface DeletedOffsets {
  /** Topics that have no offsets to delete. */
  readonly rejected: readonly DeleteShareGroupOffsetsResponseTopic[];
  /** Null if there is nothing to delete. */
  readonly toDelete: DeleteShareGroupStateRequest | null;
}

/** @throws KafkaError GROUP_ID_NOT_FOUND, NON_EMPTY_GROUP */
export function beginDeletingOffsets(
  context: OperationContext,
  state: GroupState,
  groupId: string,
  topicNames: readonly string[],
): DeletedOffsets {
  const group = requireShareGroup(state, groupId);
  requireEmpty(group);
  if (group.partitions === null) return { rejected: [], toDelete: null };
  const initialized = new Map(group.partitions.initialized);
  const deleting = new Set(group.partitions.deleting);
  const rejected: DeleteShareGroupOffsetsResponseTopic[] = [];
  const topics: DeleteShareGroupStateRequest["topics"] = [];
  for (const topicName of topicNames) {
    const topic = context.topics.byName(topicName);
    const isDeleting = topic !== undefined && deleting.has(topic.id);
    // An unfinished deletion is retried for the whole topic.
    const partitions =
      topic && (initialized.get(topic.id)?.partitions ?? (isDeleting ? allOf(topic.partitions.size) : undefined));
    if (topic === undefined || partitions === undefined) {
      const error = errorFields("UNKNOWN_TOPIC_OR_PARTITION");
      const message = topic === undefined ? error.errorMessage : "There is no offset information to delete.";
      rejected.push({ topicName, topicId: ZERO_UUID, ...error, errorMessage: message });
      continue;
    }
    topics.push({ topicId: topic.id, partitions: partitions.map((partition) => ({ partition })) });
    initialized.delete(topic.id);
    deleting.add(topic.id);
  }
  new ShareChange(context, group).storePartitions({ ...group.partitions, initialized, deleting });
  return { rejected, toDelete: topics.length === 0 ? null : { groupId, topics } };
}

/** Records that the share coordinator has deleted the topics' state. */
export function endDeletingOffsets(
  context: OperationContext,
  state: GroupState,
  groupId: string,
  topics: PartitionsById,
): void {
  const group = state.shareGroups.get(groupId);
  if (!group?.partitions) return;
  const deleting = new Set([...group.partitions.deleting].filter((topicId) => !topics.has(topicId)));
  new ShareChange(context, group).storePartitions({
    ...group.partitions,
    initialized: stillInitialized(group.partitions, topics),
    deleting,
  });
}

/** Like `endDeletingOffsets`, for a group deletion. Needed only if a member joined during the deletion. */
export function endDeletingGroup(
  context: OperationContext,
  state: GroupState,
  groupId: string,
  topics: PartitionsById,
): void {
  const group = state.shareGroups.get(groupId);
  if (!group?.partitions || group.members.size === 0) return;
  new ShareChange(context, group).storePartitions({
    ...group.partitions,
    initialized: stillInitialized(group.partitions, topics),
  });
}

/**
 * Partitions that were initialized again during a slow deletion lost their new state too. Removing them here makes the
 * next heartbeat initialize them.
 */
function stillInitialized({ initialized, deleting }: SharePartitions, deleted: PartitionsById): TopicsWithPartitions {
  return subtractTopics(initialized, new Map([...deleted].filter(([topicId]) => !deleting.has(topicId))));
}

/**
 * Returns the request that deletes the group's state in the share coordinator, or null if it has none. It must succeed
 * before the group is deleted.
 *
 * @throws KafkaError NON_EMPTY_GROUP
 */
export function beginDeletingGroup(context: OperationContext, group: ShareGroup): DeleteShareGroupStateRequest | null {
  requireEmpty(group);
  if (group.partitions === null) return null;
  // Retry unfinished deletions.
  const unfinished = new Map<string, NamedPartitions>();
  for (const topicId of group.partitions.deleting) {
    const name = context.topics.nameOf(topicId);
    const topic = name === undefined ? undefined : context.topics.byName(name);
    if (topic !== undefined) unfinished.set(topicId, { name: topic.name, partitions: allOf(topic.partitions.size) });
  }
  const all = mergeTopics(allPartitions(group), unfinished);
  const change = new ShareChange(context, group);
  change.storePartitions({ initializing: noTopics, initialized: noTopics, deleting: new Set(all.keys()) });
  if (all.size === 0) return null;
  const topics = inOrder(all).map(([topicId, { partitions }]) => {
    return { topicId, partitions: partitions.map((partition) => ({ partition })) };
  });
  return { groupId: group.groupId, topics };
}

const allOf = (count: number): number[] => Array.from({ length: count }, (_, partition) => partition);

function requireEmpty({ members }: ShareGroup): void {
  if (members.size > 0) throw new KafkaError("NON_EMPTY_GROUP");
}

export function errorFields(error: ErrorName | null): { errorCode: number; errorMessage: string | null } {
  const { code, message } = errors[error ?? "NONE"];
  return { errorCode: code, errorMessage: message };
}
