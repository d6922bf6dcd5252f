/** What a follower does with the records that its leader lacks, before it truncates them. */
import type { Replica } from "../replica.ts";

/** Sets the records from `offset` on aside. Null if they are surely uncommitted, or if a mirror has removed them. */
export function keepDiverged(
  { log, role, rules, followsUncleanElection, isRestartingCleanly }: Replica,
  nodeId: number,
  offset: number,
  isWanted: () => boolean,
): Promise<void> | null {
  if (offset >= log.logEndOffset || rules.mirror !== null) return null;
  const isCommitted = offset < log.highWatermark || followsUncleanElection || role.overruled?.includes(nodeId) === true;
  // In the ISR, or around a clean restart, the high watermark is current and the leader was elected from the same ISR.
  // A log without epochs is truncated before any leader has compared it, so nothing is known of its records.
  const isCurrent = log.epochs.latest !== null && (role.isr.includes(nodeId) || isRestartingCleanly);
  if (!isCommitted && isCurrent) return null;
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
