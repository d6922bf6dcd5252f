/** The states, events and effects of a replica's whole copy. copy-machine.ts has the transitions. */
import type { RepairManifest } from "../../../../../storage/log-dir/repair-manifests.ts";
import type { PartitionRegistration } from "../../../metadata/image.ts";

/**
 * - `waiting`: the current log must be replaced, but is still in service. It may be an unfinished copy that has
 *   turned out to be corrupt too.
 * - `leaving`: the replica has stopped fetching, and has reported its directory as lost.
 * - `copying`: its former files are kept aside, and it fetches into a new log.
 * - `whole`: the current log lacks no record, so the former files can be deleted.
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
  /** The manifest has a change that must be on disk before any file is renamed or deleted. */
  readonly mustStore: boolean;
  /** Whether this broker reports the replica's log directory to the controller as lost. */
  readonly isLost: boolean;
  /** The disk's queue has admitted the copy, and reserves its space. */
  readonly isAdmitted: boolean;
  readonly leavesAfterMs: number;
  readonly copiesAfterMs: number;
  readonly warnedInEpoch: number;
  readonly waitsFor: string;
}

/** How the former files compare with the current log. */
export interface FormerFacts {
  /** The former files had loaded without an error, and none has been deleted since, so they can be the log again. */
  readonly canLead: boolean;
  /** The former files had loaded without an error, and the copy has reached their log end offset. */
  readonly isReached: boolean;
  /** The former files have committed records that the copy lacks. */
  readonly isAhead: boolean;
  /** The copy is known to have the last record of the former files, whether that record is committed or not. */
  readonly isContained: boolean;
}

/** What the metadata and the disk show. */
export interface RepairFacts {
  readonly nodeId: number;
  readonly nowMs: number;
  /**
   * How long a replica that withdraws its lost mark now waits before it leaves again. The time is random, so that two
   * replicas that have left at the same moment do not do so again.
   */
  readonly returnedWaitMs: number;
  /** Undefined once this broker has no replica of the partition. */
  readonly partition: PartitionRegistration | undefined;
  readonly canMarkLost: boolean;
  /** Null if the current log has failed to load. */
  readonly log: { readonly minInsync: number; readonly isCompacted: boolean } | null;
  /** The log has failed to load, and may load with its corrupt batches in place. */
  readonly maySalvage: boolean;
  readonly former: FormerFacts | null;
  /**
   * Why the log directory's queue would not start this copy now, such as a lack of space. Null if it would start it.
   */
  readonly queueWaitsFor: string | null;
  /** The copy has run out of space. */
  readonly isDiskTight: boolean;
}

export type RepairEvent =
  /** With `isBusy`, earlier effects are still running. The machine then notes elections, and starts no effect. */
  | { readonly type: "observed"; readonly facts: RepairFacts; readonly isBusy: boolean }
  | { readonly type: "requested"; readonly cause: RepairManifest["cause"]; readonly copiesAfterMs: number }
  | { readonly type: "stored"; readonly manifest: RepairManifest }
  /** The corruption in the replica's own log has been repaired in another way, so no copy is needed. */
  | { readonly type: "withdrawn" }
  /** The current log is now an empty one. */
  | { readonly type: "replaced" }
  /** The former files are about to become the current log. */
  | { readonly type: "restoring" }
  /** The copy has reached its leader's log end offset. */
  | { readonly type: "caughtUp" }
  | { readonly type: "batchSupplied" }
  /** The kept files are deleted, or left to the operator. */
  | { readonly type: "released" };

/**
 * The effects of a step run in order, and a failure skips the rest. The next observation tries again.
 *
 * - `store`, `replace`, `restore`, `deleteKept` and `setAside` report back with an event.
 * - `report` tells the controller whether the replica is lost.
 * - `deletePassed` deletes the former segments that the copy has passed.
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
