/**
 * Where groups continue. Consumer and streams groups have committed offsets. A share group has start offsets, below
 * which every record is done; what it has acknowledged above them does not travel, and is delivered again.
 */

import { inParallelUntilFailure } from "../../../base/parallel.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import type { ListedGroup } from "../../../protocol/generated/list-groups.ts";
import { alterOffsets, listGroups } from "../../client/admin/groups.ts";
import { listOffsets, offsetTimes } from "../../client/admin/leaders.ts";
import { committedOffsetsOf } from "../../client/admin/many-groups.ts";
import { alterShareGroupOffsets, type ShareOffset, shareGroupOffsets } from "../../client/admin/share-groups.ts";
import type { Client } from "../../client/client.ts";
import { partitionName } from "../../client/topic-partitions.ts";
import { listFromAllCoordinators } from "./coordinators.ts";
import type { StateKind } from "./entries.ts";

const SHARE_REQUESTS = 16;
const READ_COMMITTED = 1;

export interface GroupKey {
  readonly groupId: string;
  readonly isShare?: boolean | undefined;
}

export interface GroupPosition {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly metadata: string;
}

export interface GroupEntry extends GroupKey {
  readonly offsets: GroupPosition[];
}

export const groupKeyOf = ({ groupId, protocolType }: ListedGroup): GroupKey =>
  protocolType === "share" ? { groupId, isShare: true } : { groupId };

export async function listGroupKeys(client: Client): Promise<GroupKey[]> {
  return (await listFromAllCoordinators(client, "__consumer_offsets", () => listGroups(client))).map(groupKeyOf);
}

/**
 * The stored start offset trails the last acknowledgement, so the copy of an empty queue would deliver its last jobs
 * again. Without a lag, every record is done up to an end offset that was read earlier.
 */
async function shareOffsetsToCopy(client: Client, groupId: string): Promise<ShareOffset[]> {
  const read = (): Promise<ShareOffset[]> => shareGroupOffsets(client, groupId);
  const first = await read();
  const drained = first.filter(({ lag }) => lag === 0);
  const hasUnstarted = first.some(({ startOffset }) => startOffset === null);
  if (drained.length === 0 && !hasUnstarted) return first;
  const ends = await listOffsets(client, drained, offsetTimes.latest, READ_COMMITTED);
  // A partition whose share coordinator is down is reported as not started, without an error.
  const second = await (hasUnstarted ? listFromAllCoordinators(client, "__share_group_state", read) : read());
  return second.map((each) => {
    const end = ends.get(partitionName(each));
    return each.lag === 0 && typeof end === "number"
      ? { ...each, startOffset: Math.max(each.startOffset ?? 0, end) }
      : each;
  });
}

export interface OffsetsReading {
  /** With it, a group that cannot be read is left out. */
  readonly onFailure?: (groupId: string, cause: unknown) => void;
  /** The offsets are for another cluster. Otherwise those of share groups are exactly the stored ones. */
  readonly isForCopy?: boolean;
}

export async function readOffsets(
  client: Client,
  groups: readonly GroupKey[],
  { onFailure, isForCopy }: OffsetsReading = {},
): Promise<GroupEntry[]> {
  const readShared = isForCopy ? shareOffsetsToCopy : shareGroupOffsets;
  const [shared, others] = [groups.filter(({ isShare }) => isShare), groups.filter(({ isShare }) => !isShare)];
  const ids = others.map(({ groupId }) => groupId);
  const found: GroupEntry[] = Array.from(await committedOffsetsOf(client, ids, onFailure), ([groupId, offsets]) => ({
    groupId,
    offsets: offsets.map(({ topic, partition, offset, metadata }) => ({ topic, partition, offset, metadata })),
  }));
  await inParallelUntilFailure(shared, SHARE_REQUESTS, async ({ groupId }) => {
    try {
      const offsets = (await readShared(client, groupId)).flatMap(({ topic, partition, startOffset }) =>
        startOffset === null ? [] : { topic, partition, offset: startOffset, metadata: "" },
      );
      found.push({ groupId, isShare: true, offsets });
    } catch (cause) {
      if (onFailure === undefined) throw cause;
      onFailure(groupId, cause);
    }
  });
  return found;
}

/** Resolves with false, and changes nothing, if the group has members. */
export async function writeOffsets(client: Client, { groupId, isShare, offsets }: GroupEntry): Promise<boolean> {
  try {
    await (isShare ? alterShareGroupOffsets : alterOffsets)(client, groupId, offsets);
    return true;
  } catch (failure) {
    if (failure instanceof KafkaError && ["UNKNOWN_MEMBER_ID", "NON_EMPTY_GROUP"].includes(failure.error)) return false;
    throw failure;
  }
}

/** The groups that have offsets in these topics, with only those offsets. */
export function offsetsWithin(groups: readonly GroupEntry[], topics: ReadonlySet<string>): GroupEntry[] {
  return groups
    .map((group) => ({ ...group, offsets: group.offsets.filter(({ topic }) => topics.has(topic)) }))
    .filter(({ offsets }) => offsets.length > 0);
}

export const offsetsKind: StateKind<GroupEntry> = {
  name: "offsets",
  idOf: ({ groupId }) => groupId,
  contentOf: ({ offsets }) =>
    offsets
      .map((each) => `${partitionName(each)}=${each.offset}`)
      .sort()
      .join(),
  read: async (client) =>
    (await readOffsets(client, await listGroupKeys(client))).filter(({ offsets }) => offsets.length > 0),
};
