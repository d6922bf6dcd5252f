/** What a broker does about a replica's log. docs/internals/storage.md has the same rules as a table. */
import { candidatesOf } from "../../metadata/candidates.ts";
import { isReserved } from "../../metadata/controller/brokers.ts";
import { LOST_DIRECTORY, NO_LEADER, type PartitionRegistration } from "../../metadata/image.ts";

export interface ReplicaFacts {
  /** A log directory has the log, even a corrupt one. */
  readonly hasLog: boolean;
  /**
   * What shows that the replica has had a log. "mark": a log directory has its mark, or the metadata has it as lost.
   * "directory": the metadata has it in a log directory that is not in `log.dirs`.
   */
  readonly evidence: "none" | "mark" | "directory";
  /** "replaced": another replica leads, and this one is not in the ISR. "candidate": a clean election may choose it. */
  readonly standing: "replaced" | "candidate" | "outsider";
  readonly isGivenUp: boolean;
}

/** "create", "copy" and "giveUp" all begin with an empty log. */
export type ReplicaState = "open" | "create" | "copy" | "giveUp" | "wait";

/**
 * An empty log must not lead in place of one that had records: the other replicas would truncate to match it. A log
 * directory may just have been left out of `log.dirs`, so even an outsider waits for it. As long as no log is created,
 * the metadata keeps naming that directory, and no controller elects the replica.
 */
export function replicaState({ hasLog, evidence, standing, isGivenUp }: ReplicaFacts): ReplicaState {
  if (hasLog) return "open";
  if (evidence === "none") return "create";
  if (standing === "replaced" || (standing === "outsider" && evidence === "mark")) return "copy";
  return isGivenUp ? "giveUp" : "wait";
}

/** `assigned` is the replica's directory id in the metadata. */
export function evidenceOf(assigned: string, ownIds: Iterable<string>, isMarked: boolean): ReplicaFacts["evidence"] {
  if (!isReserved(assigned) && ![...ownIds].includes(assigned)) return "directory";
  return isMarked || assigned === LOST_DIRECTORY ? "mark" : "none";
}

export function standingOf(role: PartitionRegistration, nodeId: number): ReplicaFacts["standing"] {
  if (role.leader !== NO_LEADER && role.leader !== nodeId && !role.isr.includes(nodeId)) return "replaced";
  return candidatesOf(role).includes(nodeId) ? "candidate" : "outsider";
}
