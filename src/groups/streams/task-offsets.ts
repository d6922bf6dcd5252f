/** How far the state stores of a member are: the assignor prefers the member that has most of a task's state. */
import { NameMap } from "../../../base/name-map.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import type { StreamsGroupHeartbeatRequest, TaskOffset } from "../../../protocol/generated/streams-group-heartbeat.ts";
import { fitting } from "./problem.ts";

/** Each list is sorted by subtopology and partition. */
export interface ReportedOffsets {
  readonly taskOffsets: TaskOffset[];
  readonly taskEndOffsets: TaskOffset[];
}

export const noOffsets: ReportedOffsets = { taskOffsets: [], taskEndOffsets: [] };

/** A list that the request leaves out has not changed. @throws KafkaError INVALID_REQUEST */
export function reportOffsets(
  byMember: Map<string, ReportedOffsets>,
  { memberId, taskOffsets, taskEndOffsets }: StreamsGroupHeartbeatRequest,
): void {
  if (taskOffsets === null && taskEndOffsets === null) return;
  const before = byMember.get(memberId) ?? noOffsets;
  byMember.set(memberId, {
    taskOffsets: taskOffsets === null ? before.taskOffsets : sorted(taskOffsets),
    taskEndOffsets: taskEndOffsets === null ? before.taskEndOffsets : sorted(taskEndOffsets),
  });
}

function sorted(offsets: readonly TaskOffset[]): TaskOffset[] {
  const seen = new NameMap<Set<number>>();
  for (const { subtopologyId, partition } of offsets) {
    const partitions = seen.getOrInsertComputed(subtopologyId, () => new Set());
    if (partitions.has(partition)) {
      const why = `Task offsets contain a duplicate entry for subtopology ${subtopologyId} and partition ${partition}.`;
      throw new KafkaError("INVALID_REQUEST", fitting(why));
    }
    partitions.add(partition);
  }
  return offsets.toSorted((left, right) => {
    if (left.subtopologyId === right.subtopologyId) return left.partition - right.partition;
    return left.subtopologyId < right.subtopologyId ? -1 : 1;
  });
}
