/**
 * Decides the steps by which a replica replaces its faulty log by a new copy from the leader (ADR 78). It is a pure
 * function of the repair's state and an event.
 *
 * 1. When its disk has the free space, and fewer than four copies are running on it, the replica stops fetching, and
 *    reports its log directory as lost (KIP-858). The controller then takes its leadership, removes it from the ISR
 *    and does not elect it.
 * 2. It renames its old log (the *former files*), and fetches into an empty log (the *copy*) like any new replica.
 * 3. When the copy has caught up, it deletes the former files, and reports its real log directory.
 *
 * If the partition loses its leader meanwhile, the replica puts its former files back in use, and starts over later.
 *
 * Example: broker 2 has the offsets 0 to 99 of orders-0, and one segment is missing. It leaves the ISR, renames its
 * directory, and fetches from offset 0. The leader has 120 records by then. When the copy has those 120 and is fsynced,
 * broker 2 deletes the renamed directory, and joins the ISR again.
 */
import { assert } from "../../../../../base/assert.ts";
import type { RepairManifest } from "../../../../../storage/log-dir/repair-manifests.ts";
import { candidatesOf } from "../../../metadata/candidates.ts";
import { NO_LEADER, type PartitionRegistration, RECOVERING } from "../../../metadata/image.ts";
import {
  NEXT_PHASES,
  type RepairEffect,
  type RepairEvent,
  type RepairFacts,
  type RepairState,
  type RepairStep,
} from "./copy-state.ts";
import {
  hasLeft,
  isMarkedLost,
  leavesOneCandidate,
  mayLeave,
  mustReturn,
  needsCorruptLog,
  needsFormerLog,
} from "./rules.ts";

/** What the broker finds on disk and in the metadata when it begins a replica's repair, or resumes it at startup. */
export interface RepairStart {
  readonly manifest: RepairManifest;
  readonly isLoaded: boolean;
  readonly isMarked: boolean;
  readonly hasFormer: boolean;
  /**
   * The replica began to fetch a new log from the leader, but gave that log up and put its old, faulty log back in use.
   */
  readonly hasAbandonedCopy: boolean;
}

/**
 * Derives the repair's phase from the directories on disk. A renamed old log means that the replica is fetching a new
 * one. A partly fetched log that was given up means that the faulty old log is in use again. If neither directory
 * exists, the repair ends. Should the log still be faulty, the broker detects the fault again, and requests a new
 * repair.
 */
export function initialState({ manifest, isLoaded, isMarked, hasFormer, hasAbandonedCopy }: RepairStart): RepairState {
  const withOwnLog = hasAbandonedCopy ? "waiting" : "whole";
  return {
    phase: hasFormer ? "copying" : withOwnLog,
    manifest,
    mustStore: false,
    isLost: !isLoaded || (hasFormer && isMarked),
    isAdmitted: hasFormer,
    leavesAfterMs: 0,
    copiesAfterMs: 0,
    warnedInEpoch: -1,
    waitsFor: "the controller",
  };
}

export const hasBadLog = ({ phase }: RepairState): boolean => phase === "waiting" || phase === "leaving";

export function step(state: RepairState, event: RepairEvent): RepairStep {
  if (state.phase === "ended") return to(state);
  const next = transition(state, event);
  const { phase, manifest } = next.state;
  assert(phase === state.phase || NEXT_PHASES[state.phase].includes(phase), "a repair makes only legal transitions");
  assert(manifest.keepsFiles || !state.manifest.keepsFiles, "a repair never forgets that it must keep its files");
  assert(phase !== "copying" || next.state.isAdmitted, "a copy has a place in its disk's queue");
  const isResumed = state.phase === "leaving" && phase !== "leaving";
  return isResumed ? to(next.state, "resume", ...next.effects) : next;
}

const to = (state: RepairState, ...effects: RepairEffect[]): RepairStep => ({ state, effects });

function transition(state: RepairState, event: RepairEvent): RepairStep {
  switch (event.type) {
    case "observed": {
      const noted = noteElections(state, event.facts, event.isBusy);
      return event.isBusy ? to(noted) : observed(noted, event.facts);
    }
    case "requested": {
      const { manifest, isAdmitted } = state;
      // The cause in the repair's state file says what is wrong with the old log, so a later request for "compaction"
      // does not replace it. That request comes if the new log misses a tombstone that the leader has compacted away.
      const keepsCause = event.cause === "compaction" && (isAdmitted || hasBadLog(state));
      const caused = keepsCause ? state : { ...state, manifest: { ...manifest, cause: event.cause } };
      return to(hasBadLog(state) ? caused : { ...caused, phase: "waiting", copiesAfterMs: event.copiesAfterMs });
    }
    case "stored":
      return to({ ...state, mustStore: event.manifest !== state.manifest });
    case "withdrawn":
      return to({ ...state, phase: "whole", isAdmitted: false });
    case "replaced":
      return to({ ...state, phase: "copying" });
    case "restoring":
      return to({ ...state, phase: "waiting", isAdmitted: false });
    case "caughtUp":
      return to(state.phase === "copying" ? { ...state, phase: "whole" } : state);
    case "batchSupplied":
      return to(withFlag(state, "suppliedBatch", true));
    case "released":
      // The old log is gone. If the newly fetched log has turned out to be corrupt meanwhile, the repair goes on, and
      // fetches the log once more.
      if (hasBadLog(state)) return to({ ...state, isAdmitted: false });
      return to({ ...state, phase: "ended", isLost: false }, "end", "report");
  }
}

function withFlag(
  state: RepairState,
  flag: "keepsFiles" | "missedElection" | "suppliedBatch",
  holds: boolean,
): RepairState {
  return holds && !state.manifest[flag]
    ? { ...state, manifest: { ...state.manifest, [flag]: true }, mustStore: true }
    : state;
}

function noteElections(state: RepairState, { partition, nodeId, log }: RepairFacts, isBusy: boolean): RepairState {
  if (partition === undefined) return state;
  const isUnclean = partition.leaderRecoveryState === RECOVERING || partition.overruled?.includes(nodeId) === true;
  // A null `log` means that the log has failed to load, except while this repair closes and reopens it (`isBusy`).
  const isMissed = log === null && !isBusy && leavesOneCandidate(partition, nodeId);
  return withFlag(withFlag(state, "keepsFiles", isUnclean), "missedElection", isMissed);
}

function observed(state: RepairState, facts: RepairFacts): RepairStep {
  const next = decide(state, facts);
  // Writing the repair's state file can block on a full disk. So the replica first tells the controller whether its log
  // directory is lost, and can thus become electable again even on a full disk.
  const isUrgent = (effect: RepairEffect): boolean => effect === "pause" || effect === "report";
  if (!next.state.mustStore && !next.effects.includes("replace") && !next.effects.includes("restore")) return next;
  return to(next.state, ...next.effects.filter(isUrgent), "store", ...next.effects.filter((each) => !isUrgent(each)));
}

function decide(state: RepairState, facts: RepairFacts): RepairStep {
  const { partition, nodeId, log, former } = facts;
  if (partition === undefined) {
    const { keepsFiles, missedElection } = state.manifest;
    return to(
      { ...state, phase: "whole", isAdmitted: false },
      keepsFiles || missedElection ? "setAside" : "deleteKept",
    );
  }
  if (mustRestore(state, facts)) return to(state, "restore");
  if (log !== null && (state.phase === "whole" || hasEveryRecord(state, facts, partition))) return finish(state, facts);
  // The repair was requested only because the replica may have missed a tombstone, and the replica is in the ISR again
  // before the repair has begun. It has either become the leader, or caught up with another leader, so it keeps its
  // log.
  if (former === null && state.manifest.cause === "compaction" && !state.isLost && partition.isr.includes(nodeId)) {
    return finish({ ...state, phase: "whole", isAdmitted: false }, facts);
  }
  if (
    log !== null &&
    state.isLost &&
    isMarkedLost(partition, nodeId) &&
    mustReturn(partition, nodeId, former !== null)
  ) {
    const returned = { ...state, isLost: false, isAdmitted: former !== null };
    const phase = state.phase === "leaving" ? "waiting" : state.phase;
    return to({ ...returned, phase, leavesAfterMs: facts.nowMs + facts.returnedWaitMs }, "report");
  }
  if (
    former !== null &&
    state.isLost &&
    needsFormerLog(partition, nodeId) &&
    state.warnedInEpoch !== partition.leaderEpoch
  ) {
    return to({ ...state, warnedInEpoch: partition.leaderEpoch }, "warnCannotLead");
  }
  if (hasBadLog(state)) return leave(state, facts, partition);
  // A partly fetched log must not be elected, so the metadata should mark its log directory as lost. That mark may be
  // gone, because the replica withdrew it while the partition had no leader, or because Apache Kafka has run on this
  // directory. Once there is a leader, the replica reports its directory as lost again.
  const isElectable = former !== null && !state.isLost && !isMarkedLost(partition, nodeId);
  if (isElectable && facts.canMarkLost && partition.leader !== NO_LEADER)
    return to({ ...state, isLost: true }, "report");
  const needsRoom = log !== null && former !== null && facts.isDiskTight;
  return needsRoom && mayDeletePassed(state, partition, nodeId, facts.machineOf)
    ? to(state, "fsync", "deletePassed")
    : to(state);
}

/**
 * Whether the replica must put its old log back in use, because the partition has no leader and may need those records.
 * For example, the replica has fetched only 30 records again, and its old log has 100. Also true if the old log has
 * failed to load, and no other replica can lead: that log is then loaded with its corrupt batches.
 */
export function mustRestore(state: RepairState, facts: RepairFacts): boolean {
  const { partition, nodeId, former } = facts;
  if (partition?.leader !== NO_LEADER || state.phase === "whole") return false;
  if (former === null) return state.isLost && needsCorruptLog(partition, nodeId) && facts.maySalvage;
  return !hasEveryRecord(state, facts, partition) && former.canLead;
}

/**
 * Whether the newly fetched log can replace the replica's old log, although it has not caught up with a leader. For
 * example, the leader has died, the old log ends at offset 100, and the new one has reached 100 too.
 */
function hasEveryRecord(
  state: RepairState,
  { nodeId, former, log }: RepairFacts,
  partition: PartitionRegistration,
): boolean {
  if (former === null || log === null) return false;
  const isCandidate = candidatesOf(partition).includes(nodeId);
  // The controller can elect the new log, which means that the replica has joined the ISR or won an unclean election
  // with it. So the old log must not be put back in use.
  if (isCandidate && !state.isLost && !isMarkedLost(partition, nodeId)) return true;
  if (partition.leader !== NO_LEADER || state.phase !== "copying") return false;
  // In a compacted topic, reaching the old log's end offset is not enough. The leader may have removed a key's record
  // at offset 50 for a newer one at 110, so a new log up to 100 lacks that key. That cannot happen if this replica is
  // still eligible for a clean election, because no committed record then lies beyond its old log's end.
  return (isCandidate || !log.isCompacted) && former.isReached;
}

/**
 * Whether a replica that lacks disk space for its new log may delete the old log's segments whose offsets it has
 * fetched again. The old log can then never lead, so other replicas on two machines must have every committed record.
 * On broker 3, an ISR of 1 and 2 allows it, and an ISR of only broker 1 does not.
 */
export function mayDeletePassed(
  { manifest }: RepairState,
  { isr, leader }: PartitionRegistration,
  nodeId: number,
  machineOf: RepairFacts["machineOf"],
): boolean {
  if (manifest.keepsFiles || manifest.missedElection || manifest.suppliedBatch) return false;
  return leader !== NO_LEADER && new Set(isr.filter((id) => id !== nodeId).map(machineOf)).size >= 2;
}

/**
 * Ends the repair. The replica's old log is deleted, unless it may have committed records that the new log lacks. If
 * the old log has 100 committed records, and an unclean election has left the leader with 80, the old log stays until
 * an operator deletes it.
 */
function finish(state: RepairState, { former }: RepairFacts): RepairStep {
  const lacksRecords = former !== null && (former.isAhead || (state.manifest.missedElection && !former.isContained));
  const next = withFlag(hasBadLog(state) ? state : { ...state, phase: "whole" }, "keepsFiles", lacksRecords);
  return to(next, "fsync", next.manifest.keepsFiles ? "setAside" : "deleteKept");
}

function leave(state: RepairState, facts: RepairFacts, partition: PartitionRegistration): RepairStep {
  const { nodeId, canMarkLost, nowMs } = facts;
  const reason = reasonToStay(state, facts, partition);
  if (reason !== null) return to({ ...state, waitsFor: reason });
  const queueWaitsFor = state.isAdmitted ? null : facts.queueWaitsFor;
  const obstacle =
    nowMs < state.copiesAfterMs ? "the end of a backoff, because it was corrupt repeatedly" : queueWaitsFor;
  const next = { ...state, isAdmitted: state.isAdmitted || obstacle === null, waitsFor: obstacle ?? "the controller" };
  if (state.phase === "waiting") {
    // While its repair cannot start, a corrupt replica stays in service, because most of its records are valid. A
    // corrupt leader leaves the ISR at once if the ISR keeps `min.insync.replicas` without it, because consumers cannot
    // read past the corrupt batch.
    const hasMinIsrWithout = partition.isr.length > (facts.log?.minInsync ?? 0);
    const isUrgent = partition.leader === nodeId && state.manifest.cause === "corruption" && hasMinIsrWithout;
    if (obstacle !== null && !state.isLost && !isUrgent) return to(next);
    return to({ ...next, phase: "leaving", isLost: state.isLost || canMarkLost }, "pause", "report");
  }
  if (obstacle !== null || !hasLeft(partition, nodeId, canMarkLost)) return to(next);
  return to({ ...next, waitsFor: "its leader to respond" }, "replace");
}

function reasonToStay(state: RepairState, facts: RepairFacts, partition: PartitionRegistration): string | null {
  const { nodeId, log } = facts;
  if (partition.replicas.length === 1) return "an operator, because it is the only replica";
  if (partition.leader === NO_LEADER) return "a leader";
  if (log === null || state.phase === "leaving") return null;
  if (!facts.canMarkLost && !hasLeft(partition, nodeId, false)) return "metadata.version 3.7-IV2 or later";
  if (state.isLost) return null;
  if (!mayLeave(partition, nodeId, log.minInsync)) return "another replica to join the ISR";
  // This broker has told the controller that the replica's directory is no longer lost, but the metadata may still say
  // that it is. The controller could apply that report at any moment, so the replica waits until the metadata shows it,
  // and only then reports the directory as lost again.
  return isMarkedLost(partition, nodeId) || facts.nowMs < state.leavesAfterMs ? "the controller" : null;
}
