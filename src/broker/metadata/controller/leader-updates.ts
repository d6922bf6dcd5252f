/**
 * The partition changes that follow when a broker joins or leaves. As
 * ReplicationControlManager.generateLeaderAndIsrUpdates.
 */
import { SMALL_COUNT, type Steps } from "../../../../base/slices.ts";
import { type MetadataImage, NO_LEADER, type PartitionRegistration, type TopicImage } from "../image.ts";
import type { MetadataRecord } from "../records/record.ts";
import { baseChange, type Election, hasDirectoryOnline, partitionChange } from "./partition-change.ts";
import { type ControllerState, isActive, type TopicConfigRules } from "./state.ts";

export interface BrokerChange {
  /** This broker leaves every ISR and gives up its leaderships. */
  readonly remove?: number;
  /** This broker may be elected although the image still shows it as fenced. */
  readonly add?: number;
  /** This broker leaves every ISR and ELR, because its logs may have lost records. */
  readonly uncleanShutdown?: number;
}

export type PartitionFilter = (partition: PartitionRegistration) => boolean;

/** The records for all partitions that the filter selects, in the order of the image. */
export function* leaderUpdates(
  state: Pick<ControllerState, "image" | "topicConfigs" | "heartbeats">,
  move: BrokerChange,
  selects: PartitionFilter,
): Steps<MetadataRecord[]> {
  const { image, topicConfigs } = state;
  const gone = [move.remove, move.uncleanShutdown];
  const records: MetadataRecord[] = [];
  yield* eachPartition(image, (topic, partitionId, partition) => {
    if (!selects(partition)) return;
    const up = (id: number) => !gone.includes(id) && (id === move.add || isActive(image, id));
    const change = partitionChange({
      ...baseChange(state, topic, partitionId, partition),
      election: electionOf(topicConfigs, image, topic.name, partition),
      followsBrokerChange: true,
      leaving: move.remove ?? move.uncleanShutdown,
      isr: partition.isr.filter((id) => !gone.includes(id)),
      uncleanShutdown: move.uncleanShutdown === undefined ? [] : [move.uncleanShutdown],
      acceptable: (id) => up(id) && hasDirectoryOnline(image, partition, id),
    });
    if (change !== null) records.push(change);
  });
  return records;
}

/**
 * One step for each partition, but none in a small cluster. A visit that returns true ends the walk, with that result.
 */
export function* eachPartition(
  image: MetadataImage,
  visit: (topic: TopicImage, partitionId: number, partition: PartitionRegistration) => unknown,
): Steps<boolean> {
  let count = 0;
  for (const topic of image.topicsById.values()) {
    for (const [partitionId, partition] of topic.partitions) {
      if (visit(topic, partitionId, partition) === true) return true;
      if (++count > SMALL_COUNT) yield;
    }
  }
  return false;
}

/** The kind of an automatic election. After an import, a broker that is missing has merely not been started yet. */
export function electionOf(
  rules: TopicConfigRules,
  image: MetadataImage,
  topic: string,
  partition: PartitionRegistration,
): Election {
  if (partition.firstElection !== undefined) return "online";
  return rules.effective(image, topic, "unclean.leader.election.enable").value === true ? "unclean" : "online";
}

export function hasInIsr(brokerId: number): PartitionFilter {
  return ({ isr }) => isr.includes(brokerId);
}

export function hasInElr(brokerId: number): PartitionFilter {
  return ({ elr }) => elr.includes(brokerId);
}

export function hasInIsrOrElr(brokerId: number): PartitionFilter {
  return ({ isr, elr }) => isr.includes(brokerId) || elr.includes(brokerId);
}

/** Selects leaderless partitions with a replica on this broker. After a full outage this skips many others. */
export function leaderlessWithReplicaOn(brokerId: number): PartitionFilter {
  return ({ leader, replicas }) => leader === NO_LEADER && replicas.includes(brokerId);
}

export function leadsAny(image: MetadataImage, brokerId: number): Steps<boolean> {
  return eachPartition(image, (_topic, _id, { leader }) => leader === brokerId);
}
