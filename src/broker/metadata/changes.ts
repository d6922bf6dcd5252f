/**
 * The difference between two images, for the replica manager, the group coordinator and the configs. Structure that
 * both images share is skipped, so the cost is proportional to the change. As Kafka's MetadataDelta.
 */

import { PersistentMap } from "../../../base/persistent-map.ts";
import { atOnce, type Steps } from "../../../base/slices.ts";
import type { MetadataImage, PartitionRegistration, TopicImage } from "./image.ts";

export interface ImageChanges {
  readonly before: MetadataImage;
  readonly after: MetadataImage;
  readonly createdTopics: readonly TopicImage[];
  /** From the old image. A topic that was recreated under the same name is in both lists, with different ids. */
  readonly deletedTopics: readonly TopicImage[];
  /** Topics in both images with partitions added or changed. */
  readonly changedTopics: readonly TopicChange[];
  /** Resources with a value set, changed or deleted. */
  readonly changedConfigs: readonly ConfigResource[];
  readonly changedBrokers: readonly number[];
  readonly changedControllers: readonly number[];
  readonly featuresChanged: boolean;
  readonly clientQuotasChanged: boolean;
  readonly aclsChanged: boolean;
  readonly scramCredentialsChanged: boolean;
  readonly delegationTokensChanged: boolean;
  readonly producerIdsChanged: boolean;
}

export interface TopicChange {
  readonly before: TopicImage;
  readonly after: TopicImage;
  /** The ids of new and changed partitions. Partitions are never deleted individually. */
  readonly partitions: readonly number[];
}

export interface ConfigResource {
  readonly resourceType: number;
  readonly resourceName: string;
}

export function changesBetween(before: MetadataImage, after: MetadataImage): ImageChanges {
  return atOnce(changeSteps(before, after));
}

export function* changeSteps(before: MetadataImage, after: MetadataImage): Steps<ImageChanges> {
  const changedConfigs: ConfigResource[] = [];
  yield* PersistentMap.differenceSteps(before.configs, after.configs, (_, old, now) => {
    const { resourceType, resourceName } = (now ?? old)!;
    if (!sameEntries(old?.values, now?.values)) changedConfigs.push({ resourceType, resourceName });
  });
  return {
    before,
    after,
    ...(yield* topicChanges(before, after)),
    changedConfigs,
    changedBrokers: changedKeys(before.brokers, after.brokers),
    changedControllers: changedKeys(before.controllers, after.controllers),
    featuresChanged: before.features !== after.features,
    clientQuotasChanged: before.clientQuotas !== after.clientQuotas,
    aclsChanged: before.acls !== after.acls,
    scramCredentialsChanged: before.scramCredentials !== after.scramCredentials,
    delegationTokensChanged: before.delegationTokens !== after.delegationTokens,
    producerIdsChanged: before.nextProducerId !== after.nextProducerId,
  };
}

/** Compares by id, so a recreated topic is a different topic. */
function* topicChanges(
  before: MetadataImage,
  after: MetadataImage,
): Steps<Pick<ImageChanges, "createdTopics" | "deletedTopics" | "changedTopics">> {
  const createdTopics: TopicImage[] = [];
  const deletedTopics: TopicImage[] = [];
  const changedTopics: TopicChange[] = [];
  yield* PersistentMap.differenceSteps(before.topicsById, after.topicsById, (_, old, now) => {
    if (old === undefined) createdTopics.push(now!);
    else if (now === undefined) deletedTopics.push(old);
    else {
      const partitions: number[] = [];
      for (const [id, partition] of now.partitions) {
        if (!samePartition(old.partitions.get(id), partition)) partitions.push(id);
      }
      if (partitions.length > 0) changedTopics.push({ before: old, after: now, partitions });
    }
  });
  return { createdTopics, deletedTopics, changedTopics };
}

/** Loading a snapshot creates new objects, so the epochs decide whether a partition changed. */
function samePartition(old: PartitionRegistration | undefined, now: PartitionRegistration): boolean {
  if (old === now) return true;
  return old !== undefined && old.partitionEpoch === now.partitionEpoch && old.leaderEpoch === now.leaderEpoch;
}

function sameEntries(a: ReadonlyMap<string, string> | undefined, b: ReadonlyMap<string, string> | undefined): boolean {
  if (a === undefined || b === undefined || a.size !== b.size) return false;
  for (const [name, value] of a) if (b.get(name) !== value) return false;
  return true;
}

function changedKeys<Value>(before: ReadonlyMap<number, Value>, after: ReadonlyMap<number, Value>): readonly number[] {
  if (before === after) return [];
  const changed = [...after].filter(([id, value]) => before.get(id) !== value).map(([id]) => id);
  return [...changed, ...[...before.keys()].filter((id) => !after.has(id))];
}
