/** The lag of the groups that this node coordinates. Loaded once the cluster has groups. */
import { inSlices, mapSteps, Slices } from "../../../../base/slices.ts";
import type { Services } from "../../../broker/apis/handler/services.ts";
import type { Peers } from "../../../broker/internode/peers.ts";
import { orElse } from "../../../common/http/errors.ts";
import type { Lag } from "../api-types.ts";
import { listGroupsAt, type StoredOffset, storedOffsets } from "../kafka/groups.ts";
import { LAG_WORK, measureLag, type PartitionLag, type TimestampCache, totalLag } from "../kafka/lag.ts";
import { Session } from "../kafka/session.ts";

const GROUPS_PER_STEP = 16;

export interface GroupLag {
  readonly id: string;
  readonly partitions: readonly PartitionLag[];
  readonly total: Lag;
}

/** Null while the coordinator is loading. */
export async function measureOwnGroups(
  services: Services,
  peers: Peers,
  cache: TimestampCache,
): Promise<GroupLag[] | null> {
  const session = Session.own(services, peers);
  const groups = await listGroupsAt(session, services.nodeId).catch(orElse(null));
  if (groups === null) return null;
  const slices = new Slices(services.clock, LAG_WORK);
  const offsets: StoredOffset[][] = [];
  for (let from = 0; from < groups.length; from += GROUPS_PER_STEP) {
    const some = groups.slice(from, from + GROUPS_PER_STEP);
    offsets.push(...(await Promise.all(some.map((group) => storedOffsets(session, group).catch(orElse([]))))));
    if (slices.isOver()) await slices.next();
  }
  const lags = await measureLag(session, offsets, cache);
  const totals = mapSteps(groups.entries(), ([index, group]) => {
    const partitions = lags[index] ?? [];
    return { id: group.id, partitions, total: totalLag(partitions) };
  });
  return inSlices(services.clock, LAG_WORK, totals);
}
