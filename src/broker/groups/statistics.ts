/** Counts of the groups and offsets that this node coordinates, computed on demand. */
import type { Steps } from "../../../base/slices.ts";
import type { HostStatus } from "../coordinator/shard-host.ts";
import type { GroupActivity } from "./activity.ts";
import { listedGroups } from "./describe.ts";
import type { GroupState } from "./state.ts";

export interface GroupStatistics {
  /** By type, then by state, as ListGroups names them. */
  readonly groups: ReadonlyMap<string, ReadonlyMap<string, number>>;
  /** Committed offsets: one per group and partition. */
  readonly offsets: number;
  /** The `__consumer_offsets` partitions that this node leads, by status. */
  readonly partitions: ReadonlyMap<HostStatus, number>;
  readonly activity: GroupActivity;
}

/** The states are immutable, so the counts are of one moment. */
export function* countGroups(states: readonly GroupState[]): Steps<Pick<GroupStatistics, "groups" | "offsets">> {
  const groups = new Map<string, Map<string, number>>();
  let offsets = 0;
  for (const state of states) {
    for (const { groupType, groupState } of listedGroups([state])) {
      const byState = groups.get(groupType) ?? new Map<string, number>();
      groups.set(groupType, byState.set(groupState, (byState.get(groupState) ?? 0) + 1));
      yield;
    }
    for (const topics of state.offsets.values()) {
      for (const partitions of topics.values()) offsets += partitions.size;
      yield;
    }
  }
  return { groups, offsets };
}
