/** The groups that the cluster's status reports as stalled. */
import { KafkaError } from "../../../../protocol/errors.ts";
import type { ApplicationOverview } from "../../../broker/apis/handler/cluster-status.ts";
import type { Stall } from "../admin-types.ts";
import type { StoredOffset } from "../kafka/groups.ts";
import type { Session } from "../kafka/session.ts";

export type StallOf = (groupId: string, offsets: readonly Omit<StoredOffset, "lag">[]) => Stall | null;

/** A page of groups does not wait longer for a broker that hangs. It then has the last known stalls. */
const STALLS_WAIT_MS = 1_500;

/** Longer than the status waits for a broker. */
const APPLICATIONS_WAIT_MS = 6_000;

/** @throws KafkaError */
export async function applicationsOf({ services }: Session): Promise<ApplicationOverview> {
  const overview = await services.status?.applications(APPLICATIONS_WAIT_MS);
  if (overview !== undefined) return overview;
  throw new KafkaError("REQUEST_TIMED_OUT", "The brokers have not reported their groups and connectors in time.");
}

/**
 * The status is up to half a minute old, so a stall counts only while the group still has that offset. The offsets
 * are those that the caller may describe, which also hides a stall in any other topic.
 */
export async function stallsOf({ services }: Session): Promise<StallOf> {
  const overview = await services.status?.applications(STALLS_WAIT_MS);
  return (groupId, offsets) => {
    const stall = overview?.stalls.get(groupId);
    if (stall === undefined) return null;
    const { topic, partition, offset, sinceMs, count } = stall;
    const isStill = offsets.some(
      (each) => each.topic === topic && each.partition === partition && each.offset === offset,
    );
    return isStill ? { topic, partition, offset, sinceMs, count } : null;
  };
}
