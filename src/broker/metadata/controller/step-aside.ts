/**
 * What the controller does with the health report in a heartbeat (ADR 46). It records confirmed faults, and takes the
 * broker, or a silent or slow peer, out of each partition that is better off without it. Every change is one that
 * fencing could make too, so the rules that keep committed records safe are the same. The leader of a pinned
 * partition stays, because it may have acknowledged records that are not committed (ADR 81).
 */

import { SMALL_COUNT, type Steps } from "../../../../base/slices.ts";
import { applyRecords } from "../apply.ts";
import {
  allWell,
  type BrokerHealth,
  directoryAmong,
  healthOf,
  healthRecords,
  isDiskFault,
  isNodeFault,
  replicaState,
  sufficesAfterEarlyLeave,
} from "../broker-health.ts";
import { type BrokerRegistration, NO_LEADER } from "../image.ts";
import { isPinned } from "../leader-pins.ts";
import { countIndependent } from "../machines.ts";
import type { MetadataRecord } from "../records/record.ts";
import type { HealthReports, ReportedFault } from "./health-reports.ts";
import { eachPartition } from "./leader-updates.ts";
import { baseChange, neededInSync, type PartitionChange, partitionChange } from "./partition-change.ts";
import { peerVerdicts } from "./peer-verdicts.ts";
import { type ControllerState, isActive, RECORDS_PER_OPERATION_MAX } from "./state.ts";

/** After this time, even a strained disk is better than a stalled one. */
const LONG_STALL_MS = 10_000;
/** Disks that failed together recover together. The first to report it must not take over from all the others. */
const RECOVERED_MS = 2_000;

/** The broker's report is in `state.heartbeats.reports`. */
export function* stepAside(state: ControllerState, broker: BrokerRegistration): Steps<MetadataRecord[]> {
  // Both start from the image, so only one may write. The next heartbeat continues.
  const records = yield* forFaultsOfPeers(state, broker.id);
  return records.length > 0 ? records : yield* forOwnFaults(state, broker);
}

function* forFaultsOfPeers(state: ControllerState, reporterId: number): Steps<MetadataRecord[]> {
  const { image, heartbeats } = state;
  const verdicts = peerVerdicts(state, reporterId);
  const records = verdicts.flatMap(({ broker, node }) => {
    const before = healthOf(image, broker.id);
    return node === before.node ? [] : healthRecords(image, broker, { ...before, node });
  });
  const faulty = verdicts.filter(({ node }) => isNodeFault(node));
  if (faulty.length === 0) return records;
  yield* eachPartition(image, (topic, partitionId, partition) => {
    const mustStay = (id: number): boolean => id === partition.leader && isPinned(image, id, topic.id, partitionId);
    const leaving = faulty.filter(({ broker }) => partition.isr.includes(broker.id) && !mustStay(broker.id));
    if (leaving.length === 0 || partition.leader === NO_LEADER) return false;
    const base = baseChange(state, topic, partitionId, partition);
    const isr = partition.isr.filter((id) => leaving.every(({ broker }) => broker.id !== id));
    const healthy = isr.filter(
      (id) => canWrite(base, heartbeats.reports, id) && leaving.every(({ witnesses }) => witnesses.includes(id)),
    );
    if (!sufficesAfterEarlyLeave(image, healthy, neededInSync(base))) return false;
    const acceptable = (id: number): boolean => healthy.includes(id) || (id === partition.leader && isr.includes(id));
    const changed = partitionChange({ ...base, isr, acceptable });
    if (changed !== null) records.push(changed);
    return records.length >= RECORDS_PER_OPERATION_MAX;
  });
  return records;
}

function* forOwnFaults(state: ControllerState, broker: BrokerRegistration): Steps<MetadataRecord[]> {
  const { reports } = state.heartbeats;
  const records = healthRecords(state.image, broker, healthToRecord(state, broker));
  const { faults, unreachable } = reports.of(broker.id) ?? { faults: new Map(), unreachable: new Map() };
  const faulty = [...faults.keys()].filter((id) => reports.confirmedFault(broker.id, id) !== undefined);
  const leaders = [...unreachable.keys()].filter((id) => reports.cannotReach(broker.id, id));
  if (faulty.length + leaders.length === 0) return records;
  const recorded = records.length === 0 ? state : { ...state, image: applyRecords(state.image, records) };
  let count = 0;
  for (const topic of recorded.image.topicsById.values()) {
    for (const [partitionId, partition] of topic.partitions) {
      if (++count > SMALL_COUNT) yield;
      if (records.length === RECORDS_PER_OPERATION_MAX) return records; // the next heartbeat continues
      const isInSync = partition.isr.includes(broker.id);
      if (partition.leader === NO_LEADER || !(isInSync || partition.elr.includes(broker.id))) continue;
      const directory = isInSync ? directoryAmong(faulty, recorded.image, partition, broker.id) : undefined;
      const fault = directory === undefined ? undefined : reports.confirmedFault(broker.id, directory);
      if (fault === undefined && !leaders.includes(partition.leader)) continue;
      const base = baseChange(recorded, topic, partitionId, partition);
      const change =
        fault === undefined
          ? (withoutLeader(base, reports) ?? withoutFollower(base, reports, broker.id))
          : withoutDisk(base, reports, broker.id, fault);
      const changed = change === null ? null : partitionChange(change);
      if (changed !== null) records.push(changed);
    }
  }
  return records;
}

/**
 * An entry begins with a confirmed fault, and lasts until the broker no longer reports it. A broker that is still
 * fenced needs no confirmation: it has nothing to give up, and should not be elected as soon as it is unfenced.
 */
function healthToRecord({ image, heartbeats: { reports } }: ControllerState, broker: BrokerRegistration): BrokerHealth {
  const { id, fenced } = broker;
  const { directories, links } = reports.of(id)?.health ?? allWell;
  const before = healthOf(image, id);
  const keptDirectories = Object.entries(directories).filter(
    ([directory, state]) =>
      directory in before.directories ||
      reports.confirmedFault(id, directory) !== undefined ||
      (fenced && isDiskFault(state)),
  );
  const keptLinks = Object.entries(links).filter(
    ([leader]) => leader in before.links || reports.cannotReach(id, Number(leader)),
  );
  return { directories: Object.fromEntries(keptDirectories), links: Object.fromEntries(keptLinks), node: before.node };
}

/** Whether the broker is active, has reported to this controller, and neither it nor the disk is faulty. */
function canWrite({ image, partition, acceptable }: PartitionChange, reports: HealthReports, id: number): boolean {
  const report = reports.of(id);
  if (isNodeFault(healthOf(image, id).node)) return false;
  return report !== undefined && acceptable(id) && !isDiskFault(replicaState(image, partition, id, report.health));
}

const hasPinnedLeader = ({ image, partition, topicId, partitionId }: PartitionChange): boolean =>
  isPinned(image, partition.leader, topicId, partitionId);

const wasHeardAfter = (reports: HealthReports, id: number, sinceMs: number): boolean =>
  (reports.of(id)?.receivedMs ?? sinceMs) > sinceMs;

/** Takes a replica with a disk fault out of the ISR, if the healthy members satisfy `min.insync.replicas` alone. */
function withoutDisk(
  base: PartitionChange,
  reports: HealthReports,
  brokerId: number,
  { fault, sinceMs }: ReportedFault,
): PartitionChange | null {
  const { image, partition } = base;
  if (brokerId === partition.leader && hasPinnedLeader(base)) return null;
  const minInsync = neededInSync(base);
  const reportedMs = reports.of(brokerId)?.receivedMs ?? sinceMs;
  const lastedMs = reportedMs - sinceMs;
  const isHealthy = (id: number): boolean => {
    // A silent broker may be dead, or blocked by its own disk.
    if (!canWrite(base, reports, id) || !wasHeardAfter(reports, id, sinceMs)) return false;
    if (reportedMs - (reports.of(id)?.recoveredMs ?? Number.NEGATIVE_INFINITY) < RECOVERED_MS) return false;
    // Under overload all disks are late, and none is much better. A broker that sends no report cannot rule that out.
    const health = reports.of(id)?.health ?? allWell;
    const isStrained = health === allWell || directoryAmong(health.strained, image, partition, id) !== undefined;
    return !isStrained || fault === "full" || (fault === "stalled" && lastedMs >= LONG_STALL_MS);
  };
  const isr = partition.isr.filter((id) => id !== brokerId);
  const healthy = isr.filter(isHealthy);
  if (healthy.length < minInsync) return null;
  return { ...base, isr, acceptable: (id) => healthy.includes(id) || (id === partition.leader && id !== brokerId) };
}

/** Elects a follower if none of those in sync can reach the leader, and the leader is the more likely cause. */
function withoutLeader(base: PartitionChange, reports: HealthReports): PartitionChange | null {
  if (hasPinnedLeader(base)) return null;
  const { image, partition } = base;
  const minInsync = neededInSync(base);
  const { leader, replicas, elr } = partition;
  const isCutOff = (id: number): boolean => isActive(image, id) && reports.cannotReach(id, leader);
  const followers = partition.isr.filter((id) => id !== leader);
  // The replicas that are cut off must be enough to commit among themselves, or their leader would be no better.
  if (!followers.every(isCutOff) || replicas.filter(isCutOff).length < minInsync) return null;
  const machines = (ids: readonly number[]): number => countIndependent(image, ids);
  const suspicions = (id: number): number => machines(reports.suspecting(id).filter((each) => isActive(image, each)));
  const isLessSuspect = (id: number): boolean =>
    suspicions(id) < suspicions(leader) &&
    machines([...(reports.of(id)?.unreachable.keys() ?? [])]) <= suspicions(leader);
  // If the leader has already shrunk the ISR to itself, the eligible leader replicas have all committed records.
  const successors = (followers.length > 0 ? followers : elr).filter(
    (id) => isCutOff(id) && canWrite(base, reports, id) && isLessSuspect(id),
  );
  if (successors.length === 0) return null;
  // The old leader stays in an ISR that needs it. It leaves once another replica has caught up with the new leader.
  const staysInSync = followers.length > 0 && followers.length < minInsync;
  return { ...base, isr: staysInSync ? partition.isr : followers, acceptable: (id) => successors.includes(id) };
}

/** Takes a follower that cannot reach its leader out of the ISR, without waiting for `replica.lag.time.max.ms`. */
function withoutFollower(base: PartitionChange, reports: HealthReports, brokerId: number): PartitionChange | null {
  const { leader } = base.partition;
  const isr = base.partition.isr.filter((id) => id !== brokerId);
  // Once these reports are confirmed too, the leader may be the one to go.
  if (isr.some((id) => reports.suspects(id, leader) && !reports.cannotReach(id, leader))) return null;
  const connected = isr.filter((id) => canWrite(base, reports, id) && !reports.suspects(id, leader));
  return connected.includes(leader) && connected.length >= neededInSync(base) ? { ...base, isr } : null;
}
