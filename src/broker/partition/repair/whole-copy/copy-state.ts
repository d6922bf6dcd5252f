/**
 * The states, events and effects of a *whole copy*: the repair in which a replica fetches its entire log again from the
 * leader. copy-machine.ts has the transitions.
 */

import type { RepairManifest } from "../../../../../storage/log-dir/repair-manifests.ts";
import type { MachineOf } from "../../../../common/config/machines.ts";
import type { PartitionRegistration } from "../../../metadata/image.ts";

/**
 * How far a replica has come in replacing its faulty log by a new copy from the leader.
 *
 * - `waiting`: the faulty log is still in service. That log may itself be a partly fetched copy that has turned out to
 *   be corrupt too.
 * - `leaving`: the replica has stopped fetching, and has reported its log directory as lost, to leave the ISR.
 * - `copying`: it has renamed its old log, and fetches into a new one.
 * - `whole`: the current log lacks no record, so the old one can be deleted.
 */
export type RepairPhase = "waiting" | "leaving" | "copying" | "whole" | "ended";

export const NEXT_PHASES: Readonly<Record<RepairPhase, readonly RepairPhase[]>> = {
  waiting: ["leaving", "whole", "ended"],
  leaving: ["waiting", "copying", "whole", "ended"],
  copying: ["waiting", "whole", "ended"],
  whole: ["waiting", "ended"],
  ended: [],
};

export interface RepairState {
  readonly phase: RepairPhase;
  readonly manifest: RepairManifest;
  /** The manifest (the repair's state file) has changed, and must be on disk before a log is renamed or deleted. */
  readonly mustStore: boolean;
  /** Whether this broker reports the replica's log directory to the controller as lost. */
  readonly isLost: boolean;
  /**
   * The repair counts as one of the few that may run at once in its log directory, and disk space is reserved for the
   * new log.
   */
  readonly isAdmitted: boolean;
  readonly leavesAfterMs: number;
  readonly copiesAfterMs: number;
  readonly warnedInEpoch: number;
  readonly waitsFor: string;
}

/** How a replica's former files (its old log) compare with the copy that it is fetching from the leader. */
export interface FormerFacts {
  /**
   * The replica's old log had loaded without an error, and still has all its segments, so it can be put back in use.
   */
  readonly canLead: boolean;
  /** The replica's old log had loaded without an error, and the newly fetched log has reached its log end offset. */
  readonly isReached: boolean;
  /** The replica's old log has committed records that the newly fetched log lacks. */
  readonly isAhead: boolean;
  /** The newly fetched log is known to have the last record of the replica's old log, committed or not. */
  readonly isContained: boolean;
}

/** What the cluster metadata and the disk show now. A replica's repair chooses its next step from these facts. */
export interface RepairFacts {
  readonly nodeId: number;
  readonly nowMs: number;
  /**
   * A replica that has left the ISR for a repair becomes electable again if its partition loses the leader. It then
   * waits this long before it leaves the ISR again. The time is random, so that two replicas do not keep leaving the
   * ISR together.
   */
  readonly returnedWaitMs: number;
  /** The partition's metadata. Undefined once the partition is deleted, or is no longer assigned to this broker. */
  readonly partition: PartitionRegistration | undefined;
  readonly machineOf: MachineOf;
  readonly canMarkLost: boolean;
  /** The topic settings of the replica's current log. Null if that log has failed to load. */
  readonly log: { readonly minInsync: number; readonly isCompacted: boolean } | null;
  /** The log has failed to load, but a second attempt that leaves its corrupt batches in place may succeed. */
  readonly maySalvage: boolean;
  readonly former: FormerFacts | null;
  /**
   * Why this replica cannot start to fetch its log again now: other repairs on its disk, or a lack of free space. Null
   * if it can start.
   */
  readonly queueWaitsFor: string | null;
  /** The replica is fetching its log again, and the disk had too little free space for the last append. */
  readonly isDiskTight: boolean;
}

export type RepairEvent =
  /**
   * The periodic event that brings the current metadata and disk state. With `isBusy`, the disk work of an earlier step
   * is still running. The state machine then starts no further work, and only notes whether a leader election makes it
   * necessary to keep the replica's old log.
   */
  | { readonly type: "observed"; readonly facts: RepairFacts; readonly isBusy: boolean }
  | { readonly type: "requested"; readonly cause: RepairManifest["cause"]; readonly copiesAfterMs: number }
  | { readonly type: "stored"; readonly manifest: RepairManifest }
  /** The corruption in the replica's log has been repaired in another way, so the log need not be fetched again. */
  | { readonly type: "withdrawn" }
  /** The faulty log has been replaced by an empty one, which the replica now fetches from the leader. */
  | { readonly type: "replaced" }
  /** The replica is about to put its old log back in use, because the partition has no leader and may need it. */
  | { readonly type: "restoring" }
  /** The newly fetched log has reached the leader's log end offset. */
  | { readonly type: "caughtUp" }
  | { readonly type: "batchSupplied" }
  /** The replica's old log has been deleted, or has been left on disk for an operator to delete. */
  | { readonly type: "released" };

/**
 * The actions that the repair's state machine asks its caller to perform. They run in order, and a failure skips the
 * rest. The state machine runs again within half a second, and then asks for what is still needed.
 *
 * - `store`, `replace`, `restore`, `deleteKept` and `setAside` send the state machine an event that says what they have
 *   done.
 * - `report` tells the controller whether the replica's log directory counts as lost.
 * - `deletePassed` deletes the segments of the old log whose offsets the replica has fetched again.
 */
export type RepairEffect =
  | "store"
  | "pause"
  | "resume"
  | "report"
  | "replace"
  | "restore"
  | "warnCannotLead"
  | "deletePassed"
  | "fsync"
  | "deleteKept"
  | "setAside"
  | "end";

export interface RepairStep {
  readonly state: RepairState;
  readonly effects: readonly RepairEffect[];
}
