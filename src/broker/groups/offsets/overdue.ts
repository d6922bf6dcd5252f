/**
 * Offsets that are past their retention stay while their group has unread records. Otherwise a consumer that returns
 * after eight days would skip records that its topic still has. A group's offsets stay together, because an application
 * that finds only some of them would skip or repeat records in its other partitions.
 * Those of a streams group stay even if all is read: its state has the input, which must not be read again.
 *
 * Only the leaders know where their logs end. So an expiry check first collects the overdue groups, then looks up their
 * partitions, and then decides for each group, the most recently used first.
 */
import { NameMap } from "../../../../base/name-map.ts";
import type { TopicPartition } from "../../../../protocol/topic-partition.ts";
import type { ShareGroupPorts } from "../share/share-groups.ts";

/** For each partition of `__consumer_offsets`, so that a service with a new group id at each start fills nothing. */
export const OVERDUE_GROUPS_MAX = 100;
export const OVERDUE_OFFSETS_MAX = 10_000;

export type OffsetLookup = ShareGroupPorts["endOffsets"];

export interface GroupOffset extends TopicPartition {
  readonly offset: number;
}

const partitionName = ({ topic, partition }: TopicPartition): string => `${topic}-${partition}`;

/** The overdue groups of one expiry check. */
export class OverdueGroups {
  /** The groups that lost offsets with unread records, because there were too many. */
  evicted = 0;
  private readonly groups: { groupId: string; dueMs: number }[] = [];
  private readonly partitions = new NameMap<TopicPartition>();
  /** By partition name: the end offset, or 0 if the log is empty. Absent if the leader did not respond. */
  private readonly ends = new NameMap<number>();
  private phase: "collecting" | "lookingUp" | "deciding" = "collecting";
  private keptGroups = 0;
  private keptOffsets = 0;

  get needsLookup(): boolean {
    return this.phase === "collecting" && this.groups.length > 0;
  }

  get isLookingUp(): boolean {
    return this.phase === "lookingUp";
  }

  /** Whether the offsets stay. `dueMs` is when the retention of the most recent one ended. */
  keeps(groupId: string, dueMs: number, offsets: readonly GroupOffset[], isStoppedApplication: boolean): boolean {
    if (this.phase === "collecting") {
      this.groups.push({ groupId, dueMs });
      for (const each of offsets) this.partitions.set(partitionName(each), each);
      return true;
    }
    const isUnread = (each: GroupOffset): boolean => each.offset < (this.ends.get(partitionName(each)) ?? Infinity);
    if (!isStoppedApplication && !offsets.some(isUnread)) return false;
    const fits = this.keptGroups < OVERDUE_GROUPS_MAX && this.keptOffsets < OVERDUE_OFFSETS_MAX;
    this.keptGroups++;
    this.keptOffsets += offsets.length;
    if (!fits) this.evicted++;
    return fits;
  }

  /** Starts the lookup, and returns the groups in the order in which to decide on them once it is complete. */
  lookUp(offsetsOf: OffsetLookup): Iterator<string> {
    this.phase = "lookingUp";
    const partitions = [...this.partitions.values()];
    void Promise.all([offsetsOf(partitions, "start"), offsetsOf(partitions, "end")]).then(([starts, ends]) => {
      for (const [at, partition] of partitions.entries()) {
        const [start, end] = [starts[at], ends[at]];
        if (start?.error !== "NONE" || end?.error !== "NONE") continue;
        this.ends.set(partitionName(partition), start.offset < end.offset ? end.offset : 0);
      }
      this.phase = "deciding";
    });
    this.groups.sort((a, b) => b.dueMs - a.dueMs);
    return this.groups.values().map(({ groupId }) => groupId);
  }
}
