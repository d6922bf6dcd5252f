/**
 * Builds the PartitionChangeRecord that takes a partition to a target ISR, including the resulting election, ELR
 * (KIP-966) and epoch bumps. A reassignment completes once the ISR contains all adding replicas. As Kafka's
 * PartitionChangeBuilder.
 */
import { isPoorLeader } from "../broker-health.ts";
import { supports } from "../features.ts";
import {
  hasOnlineDirectory,
  type MetadataImage,
  NO_LEADER,
  NO_LEADER_CHANGE,
  type PartitionRegistration,
  RECOVERING,
  type TopicImage,
} from "../image.ts";
import { type MetadataRecord, record } from "../records/record.ts";
import { type Assignment, completedReassignment } from "./reassignment-replicas.ts";
import {
  type ControllerState,
  defaultDirectory,
  elrEnabled,
  isActive,
  type TopicConfigRules,
  versionsOf,
} from "./state.ts";

/** Preferred: elect the first replica if it is eligible. Unclean: fall back to any acceptable replica. */
export type Election = "preferred" | "online" | "unclean";

export interface PartitionChange {
  readonly image: MetadataImage;
  readonly topicId: string;
  readonly partitionId: number;
  readonly partition: PartitionRegistration;
  readonly election: Election;
  readonly isr: readonly number[];
  /** Replicas that may have lost records, and so must not be in the ELR. */
  readonly uncleanShutdown: readonly number[];
  /** The topic's min.insync.replicas, at most its replication factor. */
  readonly minInsync: number;
  /** Whether the replica's broker and directory are online, so that it can be elected. */
  readonly acceptable: (brokerId: number) => boolean;
  /** The new assignment, if a reassignment starts or is cancelled. */
  readonly assignment?: Assignment;
  /** The log directory of each current replica, if any of them changes. */
  readonly directories?: readonly string[];
  /** A broker whose replica restarts empty on another disk. No other replica may truncate to match it. */
  readonly hasLostDisk?: number | null;
  /** The recovery state that the leader reports. */
  readonly leaderRecoveryState?: number;
}

/** A change that targets the partition's current state. Callers override the fields that they change. */
export function baseChange(
  { image, topicConfigs }: Pick<ControllerState, "image" | "topicConfigs">,
  topic: TopicImage,
  partitionId: number,
  partition: PartitionRegistration,
): PartitionChange {
  return {
    image,
    topicId: topic.id,
    partitionId,
    partition,
    election: "online",
    isr: partition.isr,
    uncleanShutdown: [],
    minInsync: minInsyncOf(topicConfigs, image, topic),
    acceptable: (id) => isActive(image, id) && hasDirectoryOnline(image, partition, id),
  };
}

/** The replica's own log directory is online on its broker. */
export function hasDirectoryOnline(image: MetadataImage, partition: PartitionRegistration, brokerId: number): boolean {
  const broker = image.brokers.get(brokerId);
  const directory = partition.directories[partition.replicas.indexOf(brokerId)];
  return broker !== undefined && directory !== undefined && hasOnlineDirectory(broker, directory);
}

/** The effective min.insync.replicas, capped at the replica count of partition 0. */
function minInsyncOf(rules: TopicConfigRules, image: MetadataImage, { name, partitions }: TopicImage): number {
  const minInsync = Number(rules.effective(image, name, "min.insync.replicas"));
  return Math.min(minInsync, partitions.get(0)?.replicas.length ?? minInsync);
}

interface Elected {
  readonly leader: number;
  readonly unclean: boolean;
}

/** The target state of the partition before the election. */
interface Target extends PartitionChange {
  readonly assignment: Assignment;
}

export function partitionChange(change: PartitionChange): MetadataRecord | null {
  const { image, partition, topicId, partitionId } = change;
  const target = withCompletedReassignment(change);
  const elr = elrEnabled(image);
  const eligible = elr ? nextElr(target) : [...partition.elr];
  const { leader, unclean } = elect(target, eligible);
  const moved = leader !== partition.leader;
  const fromElr = moved && eligible.includes(leader);
  const uncleanIsr = moved && unclean ? [leader] : null;
  const wantedIsr = fromElr ? [leader] : [...target.isr];
  const isr = uncleanIsr ?? changedIsr(wantedIsr, partition, elr);
  // An unclean election invalidates the ELR.
  const nextEligible = uncleanIsr !== null || !elr ? [] : eligible.filter((id) => !(fromElr && id === leader));
  const named = moved || losesReplicas(target) ? leader : NO_LEADER_CHANGE;
  const { replicas, removingReplicas, addingReplicas } = target.assignment;
  const value = {
    partitionId,
    topicId,
    isr,
    leader: named === NO_LEADER_CHANGE && mustBumpEpoch(change, isr) ? leader : named,
    replicas: changedIds(replicas, partition.replicas),
    removingReplicas: changedIds(removingReplicas, partition.removingReplicas),
    addingReplicas: changedIds(addingReplicas, partition.addingReplicas),
    leaderRecoveryState: changedRecovery(change, uncleanIsr !== null),
    directories: changedDirectories(target),
    eligibleLeaderReplicas: changedIds(nextEligible, partition.elr),
    lastKnownElr: elr ? lastKnownElr(target, named) : null,
  };
  const changes =
    value.isr !== null ||
    value.leader !== NO_LEADER_CHANGE ||
    value.replicas !== null ||
    value.removingReplicas !== null ||
    value.addingReplicas !== null ||
    value.eligibleLeaderReplicas !== null ||
    value.lastKnownElr !== null ||
    value.leaderRecoveryState !== NO_RECOVERY_CHANGE ||
    value.directories !== null;
  return changes ? record("PartitionChangeRecord", value, versionsOf(image).partitionChange) : null;
}

function withCompletedReassignment(change: PartitionChange): Target {
  const assignment = change.assignment ?? change.partition;
  const completed = completedReassignment(assignment, change.isr);
  if (completed === null) return { ...change, assignment };
  const { replicas, isr } = completed;
  return { ...change, isr, assignment: { replicas, addingReplicas: [], removingReplicas: [] } };
}

/** Removing a replica bumps the leader epoch even if the leader stays, so that the removed replica notices. */
function losesReplicas({ partition, assignment }: Target): boolean {
  return !partition.replicas.every((id) => assignment.replicas.includes(id));
}

const NO_RECOVERY_CHANGE = -1;

function changedRecovery({ partition, leaderRecoveryState }: PartitionChange, unclean: boolean): number {
  if (leaderRecoveryState !== undefined && leaderRecoveryState !== partition.leaderRecoveryState) {
    return leaderRecoveryState;
  }
  return unclean && partition.leaderRecoveryState !== RECOVERING ? RECOVERING : NO_RECOVERY_CHANGE;
}

/**
 * Replicas that leave an ISR that is below min.insync.replicas still have every committed record. They stay eligible
 * until they are removed from the assignment. Apache Kafka keeps them even then, which can leave the partition without
 * a leader forever.
 */
function nextElr({ partition, assignment, isr, minInsync, uncleanShutdown }: Target): number[] {
  if (isr.length >= minInsync) return [];
  const left = new Set([...partition.elr, ...partition.isr]).difference(new Set([...isr, ...uncleanShutdown]));
  return [...left].filter((id) => assignment.replicas.includes(id)).sort((a, b) => a - b);
}

function elect(target: Target, elr: readonly number[]): Elected {
  const { image, partition, isr, acceptable, election, assignment } = target;
  const { replicas } = assignment;
  const valid = (id: number) => (isr.includes(id) || (isr.length === 0 && elr.includes(id))) && acceptable(id);
  // A poor leader is elected only if no other replica can be, and it is not deposed here: see step-aside.ts.
  const good = replicas.filter((id) => !isPoorLeader(image, partition, id));
  const preferred = election === "preferred" ? good.filter((id) => id === replicas[0]) : [];
  const leader = [...preferred, partition.leader, ...good, ...replicas].find(valid);
  if (leader !== undefined) return { leader, unclean: false };
  const lastKnown = lastKnownLeader(target, elr);
  if (lastKnown !== undefined) return { leader: lastKnown, unclean: true };
  const any = election === "unclean" ? replicas.find(acceptable) : undefined;
  return any === undefined ? { leader: NO_LEADER, unclean: false } : { leader: any, unclean: true };
}

/** With an empty ISR and ELR, the last leader has the most complete log. */
function lastKnownLeader(target: Target, elr: readonly number[]): number | undefined {
  const { image, partition, isr, acceptable } = target;
  if (!elrEnabled(image) || elr.length > 0 || isr.length > 0 || partition.lastKnownElr.length !== 1) return undefined;
  return partition.lastKnownElr.find((id) => keepsLog(target, id) && acceptable(id));
}

/**
 * Whether the broker has a replica before and after this change, on the same disk. `addingReplicas` does not say which
 * logs are empty, because an adding replica can catch up and lead before its reassignment completes.
 */
function keepsLog({ partition, assignment, hasLostDisk }: Target, brokerId: number): boolean {
  return partition.replicas.includes(brokerId) && assignment.replicas.includes(brokerId) && brokerId !== hasLostDisk;
}

/** Without ELR the ISR never becomes empty, because only its last members may lead again. */
function changedIsr(isr: number[], partition: PartitionRegistration, elr: boolean): number[] | null {
  return (isr.length > 0 || elr) && !same(isr, partition.isr) ? isr : null;
}

/** Before metadata.version 3.6-IV0 an ISR shrink needs a leader epoch bump, so the record repeats the leader. */
function mustBumpEpoch({ image, partition }: PartitionChange, isr: readonly number[] | null): boolean {
  if (isr === null || supports.isrShrinkWithoutEpochBump(image.features.metadataVersion ?? 0)) return false;
  return !partition.isr.every((id) => isr.includes(id));
}

/** One directory per replica, in assignment order. A new replica gets its broker's default directory. */
function changedDirectories({ image, partition, assignment, directories }: Target): string[] | null {
  if (!supports.directoryAssignment(image.features.metadataVersion ?? 0)) return null;
  const known = directories ?? partition.directories;
  const wanted = assignment.replicas.map((id) => known[partition.replicas.indexOf(id)] ?? defaultDirectory(image, id));
  const unchanged =
    wanted.length === partition.directories.length && wanted.every((id, index) => id === partition.directories[index]);
  return unchanged ? null : wanted;
}

/** Records the last leader when the partition becomes leaderless, until the next election or until it loses its log. */
function lastKnownElr(target: Target, leader: number): number[] | null {
  const { partition } = target;
  if (partition.leader === NO_LEADER && partition.lastKnownElr.some((id) => !keepsLog(target, id))) return [];
  if (leader === NO_LEADER && partition.lastKnownElr.length === 0) {
    return keepsLog(target, partition.leader) ? [partition.leader] : null;
  }
  return leader >= 0 && partition.lastKnownElr.length > 0 ? [] : null;
}

function changedIds(wanted: readonly number[], before: readonly number[]): number[] | null {
  return same(wanted, before) ? null : [...wanted];
}

function same(a: readonly number[], b: readonly number[]): boolean {
  return a.length === b.length && a.every((id, index) => id === b[index]);
}
