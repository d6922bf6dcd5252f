/** Chooses a partition's leader: from the ISR, then from the ELR (KIP-966), and then by comparing the logs. */
import { type ComparedReplica, type Comparison, compareLogs } from "../best-log.ts";
import { isPoorLeader } from "../broker-health.ts";
import { appliedMinInsync, candidatesOf, comparedReplicas } from "../candidates.ts";
import { NO_LEADER } from "../image.ts";
import type { PartitionChange, Target } from "./partition-change.ts";
import { elrEnabled, isActive } from "./state.ts";

export interface Elected {
  readonly leader: number;
  /** The leader may lack committed records. */
  readonly unclean: boolean;
}

const nobody: Elected = { leader: NO_LEADER, unclean: false };

export function chooseLeader(target: Target, elr: readonly number[]): Elected {
  const { image, partition, isr, acceptable, election, assignment } = target;
  const { replicas } = assignment;
  const valid = (id: number) => (isr.includes(id) || (isr.length === 0 && elr.includes(id))) && acceptable(id);
  // A poor leader is elected only if no other replica can be, and it is not deposed here: see step-aside.ts.
  const good = replicas.filter((id) => !isPoorLeader(image, partition, id));
  const preferred = election === "preferred" ? good.filter((id) => id === replicas[0]) : [];
  const leader = [...preferred, partition.leader, ...good, ...replicas].find(valid);
  if (leader !== undefined && !haveFailedTogether(target, valid)) return { leader, unclean: false };
  if (target.comparesLogs) return byLogs(target);
  const lastKnown = lastKnownLeader(target, elr);
  if (lastKnown !== undefined) return { leader: lastKnown, unclean: true };
  const any = election === "unclean" ? replicas.find(acceptable) : undefined;
  return any === undefined ? nobody : { leader: any, unclean: true };
}

/**
 * After a blackout, the brokers that are still down are in the ISR until their sessions expire. If one of them were
 * named the leader, it could in theory commit without the brokers that have returned, and those would stop being
 * candidates. So the partition has no leader until one of the remaining replicas sends a heartbeat.
 */
function haveFailedTogether(target: Target, valid: (brokerId: number) => boolean): boolean {
  const { comparesLogs, followsBrokerChange, partition, assignment, heartbeats } = target;
  if (!comparesLogs || (partition.leader !== NO_LEADER && followsBrokerChange !== true)) return false;
  return !assignment.replicas.some((id) => valid(id) && heartbeats.isResponsive(id));
}

function byLogs(target: Target): Elected {
  const { partition, election, assignment, acceptable } = target;
  const { best, isDecided, isComplete } = compareReported(target);
  if (best !== null && isDecided) return { leader: best.id, unclean: !isComplete };
  if (election !== "unclean") return nobody;
  const running = assignment.replicas.filter((id) => logOf(target, id) !== "down" && logOf(target, id) !== "offline");
  if (running.every((id) => logOf(target, id) !== "pending"))
    return best === null ? nobody : { leader: best.id, unclean: true };
  // A single replica needs no comparison, unless its report may show that the election is a clean one.
  const [only = NO_LEADER] = running;
  const isObvious = running.length === 1 && acceptable(only) && !candidatesOf(partition).includes(only);
  return isObvious ? { leader: only, unclean: true } : nobody;
}

export function compareReported(change: PartitionChange): Comparison {
  const { image, partition, topicName, topicId, partitionId, heartbeats } = change;
  const directories = change.directories ?? partition.directories;
  const replicas = comparedReplicas(image, { ...partition, directories }, (id, isInRepair) => {
    // `logOf` hides the log of a replica that cannot be elected.
    const isHidden = isInRepair && isActive(image, id);
    const report = isHidden ? heartbeats.logs.of(id, topicId, partitionId, partition.leaderEpoch) : undefined;
    return report?.log ?? logOf(change, id);
  });
  const isPoor = ({ id }: ComparedReplica): number => Number(isPoorLeader(image, partition, id));
  return compareLogs(
    replicas.sort((a, b) => isPoor(a) - isPoor(b)),
    appliedMinInsync(image, topicName, partition.replicas),
    partition.firstElection,
  );
}

/** A broker with a hung disk sends heartbeats and no report. It must not block an election that can do without it. */
function logOf(change: PartitionChange, id: number): ComparedReplica["log"] {
  const log = reportedLogOf(change, id);
  if (log !== "pending") return log;
  const { partition, topicId, partitionId, heartbeats } = change;
  const reports = partition.replicas.flatMap(
    (each) => heartbeats.logs.of(each, topicId, partitionId, partition.leaderEpoch) ?? [],
  );
  return heartbeats.isReportOverdue(id, Math.min(...reports.map(({ sinceMs }) => sinceMs))) ? "down" : log;
}

function reportedLogOf(change: PartitionChange, id: number): ComparedReplica["log"] {
  const { image, partition, topicId, partitionId, heartbeats, acceptable, leaving } = change;
  if (id === leaving || change.assignment?.replicas.includes(id) === false) return "down";
  if (!acceptable(id) && !isActive(image, id)) return heartbeats.isStarting(id) ? "pending" : "down";
  const log = heartbeats.logs.of(id, topicId, partitionId, partition.leaderEpoch)?.log ?? "pending";
  // The replica is about to be assigned to another directory, which may show that it has lost its disk.
  return (!acceptable(id) || id === change.hasLostDisk) && log !== "offline" ? "pending" : log;
}

/** Apache Kafka's rule: with an empty ISR and ELR, the last leader is taken to have the most complete log. */
function lastKnownLeader(target: Target, elr: readonly number[]): number | undefined {
  const { image, partition, isr, acceptable } = target;
  if (!elrEnabled(image) || elr.length > 0 || isr.length > 0 || partition.lastKnownElr.length !== 1) return undefined;
  return partition.lastKnownElr.find((id) => keepsLog(target, id) && acceptable(id));
}

/**
 * Whether the broker has a replica before and after this change, on the same disk. `addingReplicas` does not say which
 * logs are empty, because an adding replica can catch up and lead before its reassignment completes.
 */
export function keepsLog({ partition, assignment, hasLostDisk }: Target, brokerId: number): boolean {
  return partition.replicas.includes(brokerId) && assignment.replicas.includes(brokerId) && brokerId !== hasLostDisk;
}
