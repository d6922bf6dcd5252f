/**
 * Chooses the leader of a partition by comparing its replicas' logs, when no running replica is known to be complete
 * (docs/internals/replication.md). The controller decides with it, and `odradek doctor` and the console explain a
 * partition that waits.
 *
 * A *candidate* is a replica that was given every committed record. After a restart its disk may be an old copy, which
 * passes every local check. At most one machine's disks are assumed to be wrong unnoticed, so the better of two
 * candidates on different machines is complete.
 */
import { byMachine } from "../../common/config/machines.ts";

/** Where a replica's log ends. */
export interface LogEnd {
  readonly endOffset: number;
  /** The leader epoch of the last record, and where it begins. Both are -1 if the log has no record with an epoch. */
  readonly lastEpoch: number;
  readonly lastEpochStartOffset: number;
  /** After a crash, that of the last checkpoint. */
  readonly highWatermark: number;
}

export interface ComparedReplica {
  readonly id: number;
  /** See `independentIn`. It is missing in the report of an earlier release. */
  readonly machine?: number;
  readonly isCandidate: boolean;
  /** Its broker has `odradek.flush.before.ack=true`, so a power loss has taken no committed record. */
  readonly fsyncs: boolean;
  /** A candidate that is being repaired. It cannot be elected, but its log shows what may have been committed. */
  readonly isInRepair?: boolean;
  /** "pending": its broker runs, and has yet to report. "offline": its broker runs, but cannot open the log. */
  readonly log: LogEnd | "down" | "pending" | "offline";
}

export interface ReportedReplica extends ComparedReplica {
  readonly log: LogEnd;
}

export interface Comparison {
  /** The best log of the running replicas; null if none has one. */
  readonly best: ReportedReplica | null;
  /** The brokers that must report before `best` is elected. */
  readonly waitsFor: readonly number[];
  /** Whether `best` counts as having every committed record. */
  readonly isComplete: boolean;
  /** Whether the controller elects `best` without `unclean.leader.election.enable` or an operator's request. */
  readonly isDecided: boolean;
}

/** Of equal logs, the first in `all` wins. `firstElection` is that of the partition's metadata. */
export function compareLogs(all: readonly ComparedReplica[], minInsync: number, firstElection?: number): Comparison {
  const replicas = all.map((each) => (each.isInRepair === true && hasLog(each) ? withoutLog(each, all) : each));
  const reported = replicas.filter(hasLog);
  const candidates = reported.filter(({ isCandidate }) => isCandidate);
  const credible = candidates.filter(({ log }) => !candidates.some((other) => lacksCommitted(log, other.log)));
  const bestCandidate = latestOf(credible) ?? latestOf(candidates);
  const better = latestOf(reported.filter((each) => disproves(each, bestCandidate)));
  const witnesses = byMachine(credible.filter(({ fsyncs }) => fsyncs));
  if (firstElection === undefined && better === null && witnesses.length >= 2) {
    return { best: bestCandidate, waitsFor: [], isComplete: true, isDecided: true };
  }
  const idsWhere = (holds: (replica: ComparedReplica) => boolean): number[] =>
    replicas
      .filter(holds)
      .map(({ id }) => id)
      .sort((a, b) => a - b);
  if (bestCandidate === null) {
    const away = idsWhere(({ isCandidate, log }) => isCandidate && log !== "offline");
    const waitsFor = away.length > 0 ? away : idsWhere(({ isCandidate }) => isCandidate);
    return { best: latestOf(reported), waitsFor, isComplete: false, isDecided: false };
  }
  if (firstElection !== undefined) {
    // The old cluster would have elected a member of its ISR, and never another replica. None of them has fsynced.
    const waitsFor = idsWhere(({ log, isCandidate }) => isCandidate && (log === "pending" || log === "down"));
    const isDecided = waitsFor.length === 0;
    return { best: bestCandidate, waitsFor, isComplete: isDecided, isDecided };
  }
  const longer = latestOf(reported.filter(({ log }) => continues(log, bestCandidate.log)));
  // With min.insync.replicas above 1 a second replica has every committed record, even if it is not known which.
  const lacksCandidate = idsWhere(({ isCandidate }) => isCandidate).length < Math.min(2, minInsync);
  const needsAll = better !== null || lacksCandidate;
  const waitsFor = idsWhere(
    ({ log, isCandidate }) => log === "pending" || (log === "down" && (isCandidate || needsAll)),
  );
  const isDecided = waitsFor.length === 0;
  return { best: better ?? longer ?? bestCandidate, waitsFor, isComplete: isDecided && better === null, isDecided };
}

export const hasLog = (replica: ComparedReplica): replica is ReportedReplica => typeof replica.log === "object";

/** A replica in repair is waited for, unless a candidate that can be elected has all its records. */
function withoutLog(replica: ReportedReplica, all: readonly ComparedReplica[]): ComparedReplica {
  const electable = all.filter(hasLog).filter(({ isCandidate, isInRepair }) => isCandidate && isInRepair !== true);
  const isCovered = electable.some(({ log }) => !isLater(replica.log, log) && !lacksCommitted(log, replica.log));
  return { ...replica, log: isCovered ? "offline" : "pending" };
}

function latestOf(replicas: readonly ReportedReplica[]): ReportedReplica | null {
  let latest: ReportedReplica | null = null;
  for (const each of replicas) if (latest === null || isLater(each.log, latest.log)) latest = each;
  return latest;
}

/** A log from which retention has deleted every record has no epoch, but still has its end offset. */
const haveOtherEpochs = (one: LogEnd, other: LogEnd): boolean =>
  one.lastEpoch !== other.lastEpoch && one.lastEpoch >= 0 && other.lastEpoch >= 0;

export function isLater(log: LogEnd, other: LogEnd): boolean {
  return haveOtherEpochs(log, other) ? log.lastEpoch > other.lastEpoch : log.endOffset > other.endOffset;
}

/** Whether `log` has all records of `other`, and more. Records without an epoch, as in old formats, may differ. */
function continues(log: LogEnd, other: LogEnd): boolean {
  const isSameEpoch = log.lastEpoch >= 0 && log.lastEpoch === other.lastEpoch;
  return log.endOffset > other.endOffset && (isSameEpoch || other.endOffset === 0);
}

/** Whether `log` lacks a record below the high watermark of `other`. */
function lacksCommitted(log: LogEnd, other: LogEnd): boolean {
  if (log.endOffset < other.highWatermark) return true;
  if (!haveOtherEpochs(log, other)) return false;
  // The later of the two epochs is in only one of the logs, so they differ from its start on.
  return (log.lastEpoch > other.lastEpoch ? log : other).lastEpochStartOffset < other.highWatermark;
}

/**
 * Whether a replica that is no candidate shows that the best candidate has lost committed records. A later epoch alone
 * does not: that replica may have led briefly, and written records that were never committed.
 */
function disproves({ log, isCandidate }: ReportedReplica, candidate: ReportedReplica | null): boolean {
  return candidate !== null && !isCandidate && isLater(log, candidate.log) && lacksCommitted(candidate.log, log);
}
