/** The controller's part of mirroring. It writes only records that Apache Kafka loads (ADR 35). */

import { configResourceTypes } from "../../../protocol/config-resources.ts";
import { errorName, KafkaError } from "../../../protocol/errors.ts";
import type { CreatableTopic, CreatableTopicResult } from "../../../protocol/generated/create-topics.ts";
import type { Reply } from "../../../protocol/own/messages/json-reply.ts";
import { isBrokersTopic } from "../../broker/config/own-topics.ts";
import {
  MIRROR_SETTING,
  MIRROR_STOPPED_SETTING,
  RESTORE_PREFIX,
  SWITCH_PREFIX,
} from "../../broker/config/rows/own-topic.ts";
import { ownProducerIdsEnd } from "../../broker/metadata/controller/first-producer-id.ts";
import { createPartitions } from "../../broker/metadata/controller/partitions.ts";
import type { ControllerCall } from "../../broker/metadata/controller/quorum-controller.ts";
import { atomicResult, type ControllerResult } from "../../broker/metadata/controller/result.ts";
import { type ControllerState, withinOneOperation } from "../../broker/metadata/controller/state.ts";
import { createTopics } from "../../broker/metadata/controller/topics.ts";
import { configOf, type MetadataImage, type TopicImage } from "../../broker/metadata/image.ts";
import { type MetadataRecord, record } from "../../broker/metadata/records/record.ts";
import { partitionRecord, targetOf } from "../../broker/metadata/snapshot.ts";

/** A promotion skips this many leader epochs, so that the old source cannot write in an epoch that is used here. */
export const PROMOTION_EPOCHS = 100_000;
const EPOCH_MAX = 0x7fff_ffff - PROMOTION_EPOCHS;

export interface EpochFloor {
  readonly topicId: string;
  readonly partition: number;
  readonly epoch: number;
}

export type MetadataChange =
  | { readonly change: "create"; readonly mirror: string; readonly topic: CreatableTopic }
  | { readonly change: "grow"; readonly topic: string; readonly count: number }
  /** `adopt` makes a topic read-only, `stop` ends its copying, and `release` makes it writable. */
  | { readonly change: "adopt" | "stop" | "release"; readonly mirror: string; readonly topicId: string }
  | { readonly change: "epochs"; readonly floors: readonly EpochFloor[] }
  /** The result is the next producer id before the change. */
  | { readonly change: "producerIds"; readonly from: number };

export function mirrorOf(image: MetadataImage, topic: string): string | null {
  return configOf(image, configResourceTypes.topic, topic).get(MIRROR_SETTING) ?? null;
}

/** The owner of the topics that a switch has made read-only. */
export const demotedBy = (mirror: string): string => `${SWITCH_PREFIX}${mirror}`;

/** Whether any topic is read-only because of this mirror. */
export function hasTopicsOf(image: MetadataImage, mirror: string): boolean {
  return [...image.topicsByName.keys()].some((topic) =>
    [mirror, demotedBy(mirror)].includes(mirrorOf(image, topic) ?? ""),
  );
}

export function isStopped(image: MetadataImage, topic: string): boolean {
  return configOf(image, configResourceTypes.topic, topic).has(MIRROR_STOPPED_SETTING);
}

const done = (records: readonly MetadataRecord[], result: unknown = null): ControllerResult<Reply> =>
  atomicResult(withinOneOperation(records), { errorCode: 0, result });

function check({
  errorCode,
  errorMessage,
}: {
  readonly errorCode: number;
  readonly errorMessage: string | null;
}): void {
  if (errorCode !== 0) throw new KafkaError(errorName(errorCode), errorMessage);
}

const setting = (resourceName: string, name: string, value: string | null): MetadataRecord =>
  record("ConfigRecord", { resourceType: configResourceTypes.topic, resourceName, name, value });

export function alterMirrorMetadata(
  state: ControllerState,
  request: MetadataChange,
  call: ControllerCall,
): ControllerResult<Reply> {
  const { image } = state;
  switch (request.change) {
    case "create": {
      // A restore could otherwise fill one of these before the brokers create it, and keep it read-only.
      if (isBrokersTopic(request.topic.name))
        throw new KafkaError("POLICY_VIOLATION", `Only the brokers write to ${request.topic.name}.`);
      const creation = { topics: [request.topic], timeoutMs: 0, validateOnly: false };
      const created = createTopics(state, creation, call, !request.mirror.startsWith(RESTORE_PREFIX));
      created.reply.topics.forEach(check);
      const { name, topicId } = created.reply.topics[0] as CreatableTopicResult;
      return done([...created.records, setting(name, MIRROR_SETTING, request.mirror)], topicId);
    }
    case "grow": {
      const topics = [{ name: request.topic, count: request.count, assignments: null }];
      const grown = createPartitions(state, { topics, timeoutMs: 0, validateOnly: false }, call, true);
      grown.reply.results.forEach(check);
      return done(grown.records);
    }
    case "epochs":
      return done(request.floors.flatMap((floor) => raisedInMirror(image, floor)));
    case "producerIds": {
      const before = ownProducerIdsEnd(image.nextProducerId);
      if (!Number.isSafeInteger(request.from) || image.nextProducerId >= request.from) return done([], before);
      return done(
        [record("ProducerIdsRecord", { brokerId: -1, brokerEpoch: -1, nextProducerId: request.from })],
        before,
      );
    }
    case "adopt":
    case "stop":
    case "release":
      return done(changeTopic(image, request.change, request.mirror, request.topicId));
    default:
      throw new KafkaError("INVALID_REQUEST", "Unknown change of mirror metadata.");
  }
}

/** Each change may be repeated. */
function changeTopic(
  image: MetadataImage,
  change: "adopt" | "stop" | "release",
  mirror: string,
  topicId: string,
): MetadataRecord[] {
  const topic = image.topicsById.get(topicId);
  if (topic === undefined) throw new KafkaError("UNKNOWN_TOPIC_ID", "The topic was deleted.");
  const { name } = topic;
  const owner = mirrorOf(image, name);
  if (owner !== null && owner !== mirror && !(change === "adopt" && owner === demotedBy(mirror))) {
    throw new KafkaError("POLICY_VIOLATION", `Topic ${name} belongs to mirror ${owner}.`);
  }
  const skipEpochs = (count: number): MetadataRecord[] =>
    [...topic.partitions].flatMap(([id, { leaderEpoch }]) => raised(image, topic, id, leaderEpoch + count));
  if (change === "adopt") return owner !== mirror ? [setting(name, MIRROR_SETTING, mirror), ...skipEpochs(1)] : [];
  if (owner === null) return [];
  if (change === "stop") {
    return isStopped(image, name)
      ? []
      : [setting(name, MIRROR_STOPPED_SETTING, "true"), ...skipEpochs(PROMOTION_EPOCHS)];
  }
  // A demoted topic has only this cluster's own records, so there is nothing to stop or to seal.
  if (owner.startsWith(SWITCH_PREFIX)) return [setting(name, MIRROR_SETTING, null), ...skipEpochs(1)];
  if (!isStopped(image, name)) throw new KafkaError("POLICY_VIOLATION", `Topic ${name} is still being copied.`);
  return [setting(name, MIRROR_SETTING, null), setting(name, MIRROR_STOPPED_SETTING, null)];
}

function raisedInMirror(image: MetadataImage, { topicId, partition, epoch }: EpochFloor): MetadataRecord[] {
  const topic = image.topicsById.get(topicId);
  if (topic === undefined || mirrorOf(image, topic.name) === null || isStopped(image, topic.name)) return [];
  // A promotion must still find epochs to skip.
  return raised(image, topic, partition, epoch, EPOCH_MAX - PROMOTION_EPOCHS);
}

/** A PartitionChangeRecord adds 1 to the leader epoch; a PartitionRecord sets it. */
function raised(
  image: MetadataImage,
  topic: TopicImage,
  id: number,
  leaderEpoch: number,
  max = EPOCH_MAX,
): MetadataRecord[] {
  const before = topic.partitions.get(id);
  if (!Number.isInteger(leaderEpoch) || leaderEpoch > max) {
    throw new KafkaError(
      "INVALID_REQUEST",
      `The leader epoch of ${topic.name}-${id} cannot be raised to ${leaderEpoch}.`,
    );
  }
  if (before === undefined || before.leaderEpoch >= leaderEpoch) return [];
  const after = { ...before, leaderEpoch, partitionEpoch: before.partitionEpoch + 1 };
  return [partitionRecord(topic.id, id, after, targetOf(image))];
}
