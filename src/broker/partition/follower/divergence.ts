/** What a follower does with the records that its leader lacks, before it truncates them. */
import type { Replica } from "../replica.ts";

/** Sets the records from `offset` on aside. Null if they are surely uncommitted, or if a mirror has removed them. */
export function keepDiverged(
  { log, role, rules, followsUncleanElection }: Replica,
  nodeId: number,
  offset: number,
  isWanted: () => boolean,
): Promise<void> | null {
  if (offset >= log.logEndOffset || rules.mirror !== null) return null;
  const isCommitted = offset < log.highWatermark || followsUncleanElection || role.overruled?.includes(nodeId) === true;
  // The leader was elected from the same ISR, so it has every committed record. Producers wait for this follower.
  if (!isCommitted && role.isr.includes(nodeId)) return null;
  return log.setAside({ offset, kind: isCommitted ? "committed" : "unconfirmed", isWanted });
}

/**
 * Where the records of leader epochs begin that the metadata has not reached; null if there are none. They are from a
 * history that the quorum has lost, and a leader cannot say where such an epoch ends.
 */
export function startOfUnknownEpochs({ log, rules }: Replica, leaderEpoch: number): number | null {
  if (rules.mirror !== null) return null;
  return log.epochs.entries().find(({ epoch }) => epoch > leaderEpoch)?.startOffset ?? null;
}
