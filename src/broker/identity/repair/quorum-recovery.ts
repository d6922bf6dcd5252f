/**
 * Recovers a quorum that has lost its majority, on the files of one stopped controller. It replaces the controller's
 * metadata log with one snapshot, in which that controller is the only voter. The rename of the snapshot is the one
 * step that decides, so an interrupted recovery has either happened or not.
 */

import { ZERO_UUID } from "../../../../base/uuid.ts";
import { removeFile } from "../../../../storage/files/remove-tree.ts";
import type { StaticConfig } from "../../config/static-config.ts";
import { applyRecords } from "../../metadata/apply.ts";
import { isComparisonFeature } from "../../metadata/candidates.ts";
import { type MetadataImage, NO_LEADER, type PartitionRegistration } from "../../metadata/image.ts";
import { machinesWithVoters } from "../../metadata/machines.ts";
import { record } from "../../metadata/records/record.ts";
import { writeRecord } from "../../metadata/records/serde.ts";
import { partitionRecord, snapshotRecords, targetOf } from "../../metadata/snapshot.ts";
import { encodeSnapshot, parseSnapshotName, snapshotFileName } from "../../raft/driver/snapshot.ts";
import { writeSnapshot } from "../../raft/driver/snapshots.ts";
import type { Voter, VoterSet } from "../../raft/state.ts";
import { supportedKraftVersions } from "../../raft/voters.ts";
import { METADATA_LOG } from "../format.ts";
import { readMetaProperties } from "../meta-properties.ts";
import {
  copyMetadataLog,
  type RepairPorts,
  readStoredMetadata,
  resetRecoveryPoint,
  type StoredMetadata,
} from "./metadata-files.ts";
import { SKIPPED_EPOCHS } from "./skipped-epochs.ts";

/**
 * The lost controllers may have handed out epochs and producer ids that the survivor has not seen, and that brokers'
 * logs and clients still hold. If the survivor knows leader epoch 7 and a log ends in epoch 9, the next leader must not
 * get epoch 8. So recovery skips more of them than a survivor is likely to have missed.
 */
const SKIPPED_PRODUCER_IDS = 1_000_000;

export interface RecoveryPlan {
  readonly directory: string;
  readonly stored: StoredMetadata;
  readonly survivor: Voter;
  readonly otherVoters: VoterSet;
  /** The brokers that are taken out of the ISRs, so that their empty or outdated replicas are not waited for. */
  readonly lostBrokers: readonly number[];
  /** The partitions whose in-sync replicas are all on `lostBrokers`. Their ISRs stay as they are. */
  readonly endangered: readonly string[];
  readonly recovered: MetadataImage;
}

/** The recovery cannot be made from this node. */
export class CannotRecover extends Error {
  override readonly name = "CannotRecover";
}

/**
 * Changes nothing. A lost voter takes the brokers of its machine with it, unless the survivor or one of `keptBrokers`,
 * whose partitions have survived, is on that machine too.
 * @throws CannotRecover
 */
export function planRecovery(
  { disk }: RepairPorts,
  config: StaticConfig,
  keptBrokers: readonly number[] = [],
): RecoveryPlan {
  const { nodeId, metadataLogDir: directory } = config;
  if (!config.isController) throw new CannotRecover(`Node ${nodeId} is not a controller: see process.roles.`);
  const properties = readMetaProperties(disk, directory);
  const stored = readStoredMetadata(disk, directory);
  if (properties === null || stored.image.features.metadataVersion === null) {
    throw new CannotRecover(`${directory} holds no metadata. Run this on a controller whose disk has survived.`);
  }
  if (properties.nodeId !== nodeId || properties.directoryId === null) {
    throw new CannotRecover(`${directory} is not the directory of node ${nodeId}: see its meta.properties.`);
  }
  const endpoints = config.advertisedControllerListeners.map(({ name, host, port }) => ({ name, host, port }));
  const { directoryId } = properties;
  const survivor = { id: nodeId, directoryId, endpoints, kraftVersions: supportedKraftVersions };
  const otherVoters = (stored.voters ?? staticVoters(config)).filter(({ id }) => id !== nodeId);
  const machineOf = machinesWithVoters(stored.image, [survivor, ...otherVoters]);
  const voterIds = otherVoters.map(({ id }) => id);
  const lostMachines = new Set(voterIds.map(machineOf)).difference(new Set([nodeId, ...keptBrokers].map(machineOf)));
  const lostBrokers = [...stored.image.brokers.keys()]
    .filter((id) => lostMachines.has(machineOf(id)) || (voterIds.includes(id) && !keptBrokers.includes(id)))
    .sort((a, b) => a - b);
  return { directory, stored, survivor, otherVoters, lostBrokers, ...recoveredImage(stored, lostBrokers) };
}

function staticVoters({ quorumVoters, controllerListenerNames: [name = ""] }: StaticConfig): VoterSet {
  return quorumVoters.map(({ id, host, port }) => {
    return { id, directoryId: ZERO_UUID, endpoints: [{ name, host, port }], kraftVersions: supportedKraftVersions };
  });
}

export function recoveredImage(
  { image, committedImage }: Pick<StoredMetadata, "image" | "committedImage">,
  lost: readonly number[],
): Pick<RecoveryPlan, "recovered" | "endangered"> {
  const target = targetOf(image);
  const endangered: string[] = [];
  const nextProducerId = Math.max(0, image.nextProducerId) + SKIPPED_PRODUCER_IDS;
  const records = [record("ProducerIdsRecord", { brokerId: -1, brokerEpoch: -1, nextProducerId })];
  for (const topic of image.topicsById.values()) {
    for (const [index, before] of topic.partitions) {
      const committed = committedImage.topicsById.get(topic.id)?.partitions.get(index);
      const after = withoutBrokers(before, lost) ?? withCommittedIsr(before, committed, lost);
      if (after === null) endangered.push(`${topic.name}-${index}`);
      const leaderEpoch = before.leaderEpoch + SKIPPED_EPOCHS;
      const partitionEpoch = before.partitionEpoch + SKIPPED_EPOCHS;
      records.push(partitionRecord(topic.id, index, { ...(after ?? before), leaderEpoch, partitionEpoch }, target));
    }
  }
  return { recovered: withoutLogReports(applyRecords(image, records), lost), endangered: endangered.sort() };
}

/** Until a lost broker registers again, no election waits to compare its logs with the survivor's. */
function withoutLogReports(image: MetadataImage, lost: readonly number[]): MetadataImage {
  const brokers = Array.from(image.brokers, ([id, broker]) => {
    const features = new Map([...broker.features].filter(([name]) => !lost.includes(id) || !isComparisonFeature(name)));
    return [id, { ...broker, features }] as const;
  });
  return { ...image, brokers: new Map(brokers) };
}

/**
 * Otherwise the survivor would leave the ISR when it registers again, and the partition would wait for the lost
 * replicas. Null if no other replica is known to have all committed records.
 */
function withoutBrokers(partition: PartitionRegistration, lost: readonly number[]): PartitionRegistration | null {
  const remaining = (ids: readonly number[]): number[] => ids.filter((id) => !lost.includes(id));
  const [isr, elr] = [remaining(partition.isr), remaining(partition.elr)];
  if (isr.length === 0 && elr.length === 0) return remaining(partition.lastKnownElr).length > 0 ? partition : null;
  const leader = lost.includes(partition.leader) ? (isr[0] ?? NO_LEADER) : partition.leader;
  return { ...partition, isr, elr, leader, lastKnownElr: remaining(partition.lastKnownElr), formerIsr: [] };
}

/**
 * An active controller that is stopped right after the others have died takes its own broker out of the ISRs, in
 * records that are never committed. So where the latest ISR is lost, the last one that was committed counts.
 */
function withCommittedIsr(
  latest: PartitionRegistration,
  committed: PartitionRegistration | undefined,
  lost: readonly number[],
): PartitionRegistration | null {
  const isr = committed?.isr.filter((id) => latest.replicas.includes(id) && !lost.includes(id)) ?? [];
  return isr.length === 0
    ? null
    : { ...latest, isr, leader: isr[0] as number, elr: [], lastKnownElr: [], formerIsr: [] };
}

/** The caller holds the directory's lock. Returns the path of the copy of the log as it was. */
export function executeRecovery(ports: RepairPorts, plan: RecoveryPlan): Promise<string> {
  return replaceWithSnapshot(ports, { ...plan, voters: [plan.survivor] });
}

export interface Replacement extends Pick<RecoveryPlan, "directory" | "recovered"> {
  readonly stored: Pick<StoredMetadata, "end" | "highestEpoch">;
  /** Null keeps a static quorum. */
  readonly voters: VoterSet | null;
}

export async function replaceWithSnapshot(ports: RepairPorts, replacement: Replacement): Promise<string> {
  const { disk, clock } = ports;
  const { directory, stored, voters, recovered } = replacement;
  const path = `${directory}/${METADATA_LOG}`;
  const copy = await copyMetadataLog(ports, directory);
  // The snapshot stands for one more record, of a new epoch. A node that has committed another record at that offset
  // can thus tell that the survivor lacks it, and stops.
  const id = { offset: stored.end.offset + 1, epoch: stored.highestEpoch + SKIPPED_EPOCHS };
  const content = {
    epoch: id.epoch,
    lastContainedLogTimeMs: recovered.provenance.timestampMs,
    kraftVersion: voters === null ? 0 : 1,
    voters: voters ?? [],
    records: snapshotRecords(recovered).map(writeRecord),
    nowMs: clock.nowMs(),
  };
  await writeSnapshot(disk, path, id, encodeSnapshot(content));
  // Not earlier: until the snapshot exists, a repeated recovery needs the recovery point to know what was committed.
  await resetRecoveryPoint(disk, directory);
  // Older snapshots go first: startup accepts missing records only below the earliest snapshot.
  const outdated = disk.list(path).filter(({ name }) => name !== snapshotFileName(id));
  for (const { name } of outdated) if (parseSnapshotName(name) !== null) removeFile(disk, `${path}/${name}`);
  await disk.syncDirectory(path);
  for (const { name, directory: isDirectory } of outdated) if (!isDirectory) removeFile(disk, `${path}/${name}`);
  await disk.syncDirectory(path);
  return copy;
}
