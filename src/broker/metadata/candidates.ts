/** What the metadata says about the replicas whose logs are compared in an election (best-log.ts). */

import { configResourceTypes } from "../../../protocol/config-resources.ts";
import { overrideIn } from "../config/topic-overrides.ts";
import type { ComparedReplica } from "./best-log.ts";
import {
  configOf,
  LOST_DIRECTORY,
  type MetadataImage,
  type PartitionRegistration,
  type VersionRange,
} from "./image.ts";
import { independentIn } from "./machines.ts";

/**
 * A broker's registration lists these among its supported features, which are never finalized. That is the only place
 * in which any controller stores facts of a broker's own file.
 */
export const REPORTS_LOG_ENDS = "odradek.log.ends";
export const FSYNCS = "odradek.flush.before.ack";
export const STATIC_MIN_INSYNC = "odradek.min.insync.replicas";
export const LISTS_READERS = "odradek.readers";
/** From this level of `LISTS_READERS` on, a broker also serves PauseProducers. */
export const PAUSES_PRODUCERS_LEVEL = 2;
const LEVEL_MAX = 0x7fff;

export const MIN_INSYNC = "min.insync.replicas";

export function comparisonFeatures(fsyncs: boolean, staticMinInsync: number): [string, VersionRange][] {
  return [
    [REPORTS_LOG_ENDS, { min: 0, max: 1 }],
    [FSYNCS, { min: 0, max: fsyncs ? 1 : 0 }],
    [STATIC_MIN_INSYNC, { min: 0, max: Math.min(staticMinInsync, LEVEL_MAX) }],
  ];
}

export const isComparisonFeature = (name: string): boolean =>
  name === REPORTS_LOG_ENDS || name === FSYNCS || name === STATIC_MIN_INSYNC;

/** A partition with a replica on a broker of Apache Kafka, or of release 0.7 or earlier, follows Apache's rules. */
export function comparesLogs({ brokers }: MetadataImage, { replicas }: PartitionRegistration): boolean {
  return replicas.length > 1 && replicas.every((id) => brokers.get(id)?.features.has(REPORTS_LOG_ENDS) !== false);
}

/** The replicas that were given every committed record. Their disks may have lost some since. */
export function candidatesOf({ replicas, isr, elr, lastKnownElr, formerIsr = [] }: PartitionRegistration): number[] {
  return replicas.filter(
    (id) => isr.includes(id) || elr.includes(id) || lastKnownElr.includes(id) || formerIsr.includes(id),
  );
}

/** The lowest `min.insync.replicas` that one of these brokers applies as the topic's leader. */
export function appliedMinInsync(image: MetadataImage, topic: string, replicas: readonly number[]): number {
  return Math.min(replicas.length, ...minInsyncOfEach(image, topic, replicas));
}

/** The `min.insync.replicas` of the topic on each of these brokers, whose files may differ from the controller's. */
export function minInsyncOfEach(image: MetadataImage, topic: string, replicas: readonly number[]): number[] {
  const override = storedMinInsync(image, configResourceTypes.topic, topic);
  return replicas.map((id) => Math.min(replicas.length, override ?? minInsyncOfBroker(image, id).applied));
}

/** A broker that does not register the value of its file counts as having 1 there. */
export function minInsyncOfBroker(image: MetadataImage, id: number): { ofFile: number; applied: number } {
  const { broker } = configResourceTypes;
  const ofFile = image.brokers.get(id)?.features.get(STATIC_MIN_INSYNC)?.max ?? 1;
  return {
    ofFile,
    applied: storedMinInsync(image, broker, String(id)) ?? storedMinInsync(image, broker, "") ?? ofFile,
  };
}

const storedMinInsync = (image: MetadataImage, type: number, name: string): number | undefined =>
  overrideIn(configOf(image, type, name), MIN_INSYNC);

export function comparedReplicas(
  image: MetadataImage,
  partition: PartitionRegistration,
  logOf: (brokerId: number, isInRepair: boolean) => ComparedReplica["log"],
): ComparedReplica[] {
  const candidates = candidatesOf(partition);
  return partition.replicas.map((id, index) => {
    const fsyncs = image.brokers.get(id)?.features.get(FSYNCS)?.max === 1;
    const isCandidate = candidates.includes(id);
    const isInRepair = isCandidate && partition.directories[index] === LOST_DIRECTORY;
    return {
      id,
      machine: independentIn(image)(id),
      isCandidate,
      fsyncs,
      ...(isInRepair && { isInRepair }),
      log: logOf(id, isInRepair),
    };
  });
}
