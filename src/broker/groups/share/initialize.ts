/**
 * A share group's new partitions must be initialized in the share coordinator before they are assigned. A heartbeat
 * records them as initializing and sends the request; a second record stores the result. If no result is recorded, the
 * request is retried after group.share.initialize.retry.interval.ms.
 */
import { distinct, NameSet } from "../../../../base/name-map.ts";
import type { InitializeShareGroupStateRequest } from "../../../../protocol/generated/initialize-share-group-state.ts";
import type { OperationContext } from "../context.ts";
import { elapsedMs } from "../elapsed.ts";
import type { GroupState } from "../state.ts";
import { ShareChange, UNKNOWN_NAME } from "./change.ts";
import type { ShareGroup } from "./group.ts";
import {
  inOrder,
  mergeTopics,
  type NamedPartitions,
  noPartitionsYet,
  noTopics,
  subtractTopics,
  type TopicsWithPartitions,
} from "./partitions.ts";

/** The start offset is determined when the partition is first fetched. */
const UNINITIALIZED_OFFSET = -1;
/** A group may read many short-lived topics, and all their names would be in one record. */
const FORMER_TOPICS_MAX = 100;

/** Returns null if there are no new partitions. */
export function beginInitializing(change: ShareChange): InitializeShareGroupStateRequest | null {
  const { group } = change;
  const topics = newPartitions(change);
  if (topics.size === 0) return null;
  markInitializing(change, topics);
  const { initialized, formerTopics = [] } = group.partitions ?? noPartitionsYet;
  const readNames = new NameSet([...formerTopics, ...initialized.values().map(({ name }) => name)]);
  const offsets = inOrder(topics).map(([topicId, { name, partitions }]) => {
    // A partition that is added to a topic which the group reads starts at 0, so that none of its records is skipped.
    // So does one of a topic that was created again.
    const startOffset = readNames.has(name) ? 0 : UNINITIALIZED_OFFSET;
    return [topicId, partitions.map((partition) => [partition, startOffset] as const)] as const;
  });
  return initializeRequest(group, offsets);
}

export function initializeRequest(
  { groupId, epoch }: ShareGroup,
  topics: readonly (readonly [topicId: string, readonly (readonly [partition: number, startOffset: number])[]])[],
): InitializeShareGroupStateRequest {
  return {
    groupId,
    topics: topics.map(([topicId, partitions]) => ({
      topicId,
      partitions: partitions.map(([partition, startOffset]) => ({ partition, stateEpoch: epoch, startOffset })),
    })),
  };
}

/** Returns the subscribed partitions that are neither initialized nor recently marked as initializing. */
function newPartitions({ group, context }: ShareChange): TopicsWithPartitions {
  const { initialized, initializing, storedMs } = group.partitions ?? noPartitionsYet;
  const isRecent = elapsedMs(storedMs, context.nowMs) < context.settings.shareInitializeRetryMs;
  const found = new Map<string, NamedPartitions>();
  for (const { id, name, partitions } of context.topics.existing(group.subscribers.keys())) {
    const done = initialized.get(id)?.partitions ?? [];
    if (done.length >= partitions.size) continue;
    const taken = new Set([...done, ...((isRecent && initializing.get(id)?.partitions) || [])]);
    const missing = Array.from({ length: partitions.size }, (_, at) => at).filter((at) => !taken.has(at));
    if (missing.length > 0) found.set(id, { name, partitions: missing });
  }
  return found;
}

/** A topic that is initialized again is no longer marked as deleting. */
export function markInitializing(change: ShareChange, topics: TopicsWithPartitions): void {
  if (topics.size === 0) return;
  const before = change.group.partitions ?? noPartitionsYet;
  const initializing = mergeTopics(before.initializing, topics);
  const deleting = new Set([...before.deleting].filter((topicId) => !initializing.has(topicId)));
  change.storePartitions({ ...before, initializing, deleting });
}

export type PartitionsById = ReadonlyMap<string, readonly number[]>;

/** Marks the partitions as initialized. */
export function endInitializing(
  context: OperationContext,
  state: GroupState,
  groupId: string,
  topics: PartitionsById,
): void {
  const group = state.shareGroups.get(groupId);
  if (group === undefined || topics.size === 0) return;
  const named = new Map(
    [...topics].map(([topicId, partitions]) => {
      return [topicId, { name: context.topics.nameOf(topicId) ?? UNKNOWN_NAME, partitions }];
    }),
  );
  const { initializing, initialized, deleting, formerTopics } = group.partitions ?? noPartitionsYet;
  const names = new NameSet(named.values().map(({ name }) => name));
  new ShareChange(context, group).storePartitions({
    initializing: subtractTopics(initializing, topics),
    initialized: mergeTopics(initialized, named),
    deleting,
    formerTopics: formerTopics?.filter((name) => !names.has(name)),
  });
}

/** Unmarks partitions whose initialization failed, so that the next heartbeat retries. */
export function abortInitializing(
  context: OperationContext,
  state: GroupState,
  groupId: string,
  topics: PartitionsById,
): void {
  const group = state.shareGroups.get(groupId);
  const partitions = group?.partitions;
  if (!group || !partitions || partitions.initializing.size === 0 || topics.size === 0) return;
  new ShareChange(context, group).storePartitions({
    ...partitions,
    initializing: subtractTopics(partitions.initializing, topics),
  });
}

/** Removes deleted topics from all share groups. The share coordinator deletes its own state for them. */
export function removeDeletedTopics(
  context: OperationContext,
  state: GroupState,
  topics: readonly { readonly id: string }[],
): void {
  const removed = new Set(topics.map(({ id }) => id));
  const without = (some: TopicsWithPartitions): TopicsWithPartitions =>
    new Map([...some].filter(([topicId]) => !removed.has(topicId)));
  for (const group of state.shareGroups.values()) {
    if (group.partitions === null) continue;
    const { initializing, initialized, deleting, formerTopics = [] } = group.partitions;
    if (![...initializing.keys(), ...initialized.keys(), ...deleting].some((topicId) => removed.has(topicId))) continue;
    const names = [...initialized].filter(([topicId]) => removed.has(topicId)).map(([, { name }]) => name);
    new ShareChange(context, group).storePartitions({
      formerTopics: distinct([...formerTopics, ...names]).slice(-FORMER_TOPICS_MAX),
      initializing: without(initializing),
      initialized: without(initialized),
      deleting: new Set([...deleting].filter((topicId) => !removed.has(topicId))),
    });
  }
}

export const allPartitions = ({ partitions }: ShareGroup): TopicsWithPartitions =>
  partitions === null ? noTopics : mergeTopics(partitions.initialized, partitions.initializing);
