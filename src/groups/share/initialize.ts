/**
 * Partitions that are new to a share group are initialized with the share coordinator first. A heartbeat notes them and
 * asks; what comes of it is noted as well. Where that note is missing they are asked for again, after a while.
 */
import type { InitializeShareGroupStateRequest } from "../../../protocol/generated/initialize-share-group-state.ts";
import { elapsedMs } from "../elapsed.ts";
import type { GroupState } from "../state.ts";
import type { Turn } from "../turn.ts";
import { ShareChange, UNKNOWN_NAME } from "./change.ts";
import type { ShareGroup } from "./group.ts";
import {
  apart,
  inOrder,
  type NamedPartitions,
  noPartitionsYet,
  noTopics,
  type TopicsWithPartitions,
  together,
} from "./partitions.ts";

/** The share coordinator finds out where a group begins when the partition is first read. */
const BEGINNING_UNKNOWN = -1;

/** Null where nothing is new. */
export function beginInitializing(change: ShareChange): InitializeShareGroupStateRequest | null {
  const { group } = change;
  const topics = newPartitions(change);
  if (topics.size === 0) return null;
  noteInitializing(change, topics);
  const offsets = inOrder(topics).map(([topicId, { partitions }]) => {
    // A partition that is added to a topic which the group reads starts at 0, so that none of its records is skipped.
    const startOffset = group.partitions?.initialized.has(topicId) === true ? 0 : BEGINNING_UNKNOWN;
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

/** Those of topics that the group is subscribed to that are neither initialized nor just being so. */
function newPartitions({ group, turn }: ShareChange): TopicsWithPartitions {
  const { initialized, initializing, storedMs } = group.partitions ?? noPartitionsYet;
  const isRecent = elapsedMs(storedMs, turn.nowMs) < turn.settings.shareInitializeRetryMs;
  const found = new Map<string, NamedPartitions>();
  for (const { id, name, partitions } of turn.topics.existing(group.subscribers.keys())) {
    const done = initialized.get(id)?.partitions ?? [];
    if (done.length >= partitions.size) continue;
    const taken = new Set([...done, ...((isRecent && initializing.get(id)?.partitions) || [])]);
    const missing = Array.from({ length: partitions.size }, (_, at) => at).filter((at) => !taken.has(at));
    if (missing.length > 0) found.set(id, { name, partitions: missing });
  }
  return found;
}

/** What is initialized anew is no longer being deleted. */
export function noteInitializing(change: ShareChange, topics: TopicsWithPartitions): void {
  if (topics.size === 0) return;
  const before = change.group.partitions ?? noPartitionsYet;
  const initializing = together(before.initializing, topics);
  const deleting = new Set([...before.deleting].filter((topicId) => !initializing.has(topicId)));
  change.keep({ initializing, initialized: before.initialized, deleting });
}

export type PartitionsById = ReadonlyMap<string, readonly number[]>;

/** The share coordinator keeps their state now. */
export function endInitializing(turn: Turn, state: GroupState, groupId: string, topics: PartitionsById): void {
  const group = state.shareGroups.get(groupId);
  if (group === undefined || topics.size === 0) return;
  const named = new Map(
    [...topics].map(([topicId, partitions]) => {
      return [topicId, { name: turn.topics.nameOf(topicId) ?? UNKNOWN_NAME, partitions }];
    }),
  );
  const { initializing, initialized, deleting } = group.partitions ?? noPartitionsYet;
  new ShareChange(turn, group).keep({
    initializing: apart(initializing, topics),
    initialized: together(initialized, named),
    deleting,
  });
}

/** The share coordinator would not: the next heartbeat tries again. */
export function giveUpInitializing(turn: Turn, state: GroupState, groupId: string, topics: PartitionsById): void {
  const group = state.shareGroups.get(groupId);
  const partitions = group?.partitions;
  if (!group || !partitions || partitions.initializing.size === 0 || topics.size === 0) return;
  new ShareChange(turn, group).keep({ ...partitions, initializing: apart(partitions.initializing, topics) });
}

/** Deleted topics are forgotten; the share coordinator hears of them by itself. */
export function forgetTopics(turn: Turn, state: GroupState, topics: readonly { readonly id: string }[]): void {
  const gone = new Set(topics.map(({ id }) => id));
  const without = (some: TopicsWithPartitions): TopicsWithPartitions =>
    new Map([...some].filter(([topicId]) => !gone.has(topicId)));
  for (const group of state.shareGroups.values()) {
    if (group.partitions === null) continue;
    const { initializing, initialized, deleting } = group.partitions;
    if (![...initializing.keys(), ...initialized.keys(), ...deleting].some((topicId) => gone.has(topicId))) continue;
    new ShareChange(turn, group).keep({
      initializing: without(initializing),
      initialized: without(initialized),
      deleting: new Set([...deleting].filter((topicId) => !gone.has(topicId))),
    });
  }
}

export const allPartitions = ({ partitions }: ShareGroup): TopicsWithPartitions =>
  partitions === null ? noTopics : together(partitions.initialized, partitions.initializing);
