/** Finds the partitions that sinks have paused, in the marks of their offsets. Standalone workers write those too. */
import { eachFew, type Steps } from "../../../../base/slices.ts";
import { LASTING_PAUSE_MS, parsePauseCause } from "../../../../protocol/own/pause-mark.ts";
import type { ActiveGroup } from "../../../broker/groups/topic-readers.ts";
import type { PausedPartition } from "../verdict/application-facts.ts";
import { connectorOf } from "./stalled-groups.ts";

/** Of one coordinator. Each has two texts from its mark. */
const PARTITIONS_MAX = 500;
/** So that one sink with many partitions hides no other. */
const OF_GROUP_MAX = 20;

export function* pausedPartitions(groups: readonly ActiveGroup[], nowMs: number): Steps<PausedPartition[]> {
  const found: PausedPartition[] = [];
  for (const { group, clientId, offsets } of groups) {
    const limit = Math.min(PARTITIONS_MAX, found.length + OF_GROUP_MAX);
    yield* eachFew(offsets, ({ topic, partition, offset, metadata }) => {
      const pause = metadata && found.length < limit ? parsePauseCause(metadata) : null;
      if (!pause || nowMs - pause.sinceMs < LASTING_PAUSE_MS) return;
      const { sinceMs, cause, remedy } = pause;
      found.push({ group, connector: connectorOf(clientId), topic, partition, offset, sinceMs, cause, remedy });
    });
  }
  return found;
}
