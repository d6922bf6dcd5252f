/** Shows that a leader has not been replaced, whatever its own metadata says. */
import type { Replica } from "../replica.ts";

/**
 * Returns a function to poll. It is true once every other ISR member has sent a fetch since this call, so none of them
 * had taken over by then. The first fetch to arrive does not count, as it may have been sent earlier.
 */
export function watchFetchesOfIsr(replica: Replica): () => boolean {
  const { followers } = replica;
  const fetchCount = (id: number): number => followers?.progressOf(id)?.fetchCount ?? 0;
  const before = new Map(replica.replicaIds.map((id) => [id, fetchCount(id)]));
  const hasFetched = (id: number): boolean => id === replica.role.leader || fetchCount(id) >= (before.get(id) ?? 0) + 2;
  return () => {
    if (followers === null || followers.maximalIsr.every(hasFetched)) return true;
    replica.changes.notify(); // fetches skip an idle partition, and would not be counted
    return false;
  };
}
