/** A backup has a share group's start offsets, but not the jobs that it had finished after them. */
import { firstNames } from "../../../../base/text.ts";
import { partitionName } from "../../../client/topic-partitions.ts";
import type { GroupEntry } from "../../cluster-state/offsets.ts";

/** Null unless a share group has records after its offsets. `endOf` takes a partition's name. */
export function redeliveryNotice(groups: readonly GroupEntry[], endOf: (partition: string) => number): string | null {
  const queues = groups.flatMap(({ groupId, isShare, offsets }) => {
    const count = offsets.reduce((sum, each) => sum + Math.max(0, endOf(partitionName(each)) - each.offset), 0);
    return isShare && count > 0 ? `${groupId} (up to ${count.toLocaleString("en-US")})` : [];
  });
  if (queues.length === 0) return null;
  return `A share group goes on from its oldest unfinished job, so the later jobs that it had finished are delivered again: ${firstNames(queues)}.`;
}
