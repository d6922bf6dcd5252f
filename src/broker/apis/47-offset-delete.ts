/**
 * OffsetDelete (key 47), v0: deletes the committed offsets of topics that a group no longer subscribes to (KIP-496).
 * Errors in the order checked (KafkaApis.handleOffsetDeleteRequest, OffsetMetadataManager.deleteOffsets): of a
 * partition UNKNOWN_TOPIC_OR_PARTITION; of the request COORDINATOR_NOT_AVAILABLE, INVALID_GROUP_ID, NOT_COORDINATOR,
 * COORDINATOR_LOAD_IN_PROGRESS, GROUP_ID_NOT_FOUND, NON_EMPTY_GROUP; of a partition GROUP_SUBSCRIBED_TO_TOPIC.
 */
import type { Names } from "../../../base/name-map.ts";
import { code } from "../../../protocol/errors.ts";
import {
  OffsetDelete,
  type OffsetDeleteRequestTopic,
  type OffsetDeleteResponse,
  type OffsetDeleteResponseTopic,
} from "../../../protocol/generated/offset-delete.ts";
import type { MetadataImage } from "../metadata/image.ts";
import { CONSUMER_OFFSETS } from "../metadata/topic-names.ts";
import { api } from "./handler/api.ts";
import { forbidden, inHandler, onGroup } from "./security/access.ts";

export const offsetDelete = api({
  message: OffsetDelete,
  versions: [0, 0],
  listeners: ["broker"],
  coordinator: () => CONSUMER_OFFSETS,
  access: [onGroup("DELETE"), inHandler("TOPIC", "READ")],
  errorResponse: (_, errorCode) => ({ errorCode, throttleTimeMs: 0, topics: [] }),
  handle(services, request, context) {
    const { groups, image } = services;
    const denied = forbidden(services, context, "READ", "TOPIC", request.topics, ({ name }) => name);
    const { topics, rejected } = knownTopics(image(), request.topics, denied);
    const deleted = groups.deleteOffsets({ groupId: request.groupId, topics });
    return deleted instanceof Promise ? deleted.then((each) => merge(rejected, each)) : merge(rejected, deleted);
  },
});

function knownTopics(
  image: MetadataImage,
  named: readonly OffsetDeleteRequestTopic[],
  denied: Names,
): { topics: OffsetDeleteRequestTopic[]; rejected: OffsetDeleteResponseTopic[] } {
  const topics: OffsetDeleteRequestTopic[] = [];
  const rejected: OffsetDeleteResponseTopic[] = [];
  for (const { name, partitions } of named) {
    if (denied.has(name)) {
      const errorCode = code("TOPIC_AUTHORIZATION_FAILED");
      rejected.push({ name, partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })) });
      continue;
    }
    const errorCode = code("UNKNOWN_TOPIC_OR_PARTITION");
    const exists = image.topicsByName.get(name)?.partitions;
    const known = partitions.filter(({ partitionIndex }) => exists?.has(partitionIndex));
    const unknown = partitions.filter(({ partitionIndex }) => !exists?.has(partitionIndex));
    if (known.length > 0) topics.push({ name, partitions: known });
    if (unknown.length > 0 || exists === undefined) {
      rejected.push({ name, partitions: unknown.map(({ partitionIndex }) => ({ partitionIndex, errorCode })) });
    }
  }
  return { topics, rejected };
}

/** A top-level error replaces the partitions' errors. */
function merge(rejected: readonly OffsetDeleteResponseTopic[], deleted: OffsetDeleteResponse): OffsetDeleteResponse {
  if (deleted.errorCode !== 0 || rejected.length === 0) return deleted;
  const topics = [...rejected];
  for (const topic of deleted.topics) {
    const index = topics.findIndex(({ name }) => name === topic.name);
    const same = topics[index];
    if (same === undefined) topics.push(topic);
    else topics[index] = { name: same.name, partitions: [...same.partitions, ...topic.partitions] };
  }
  return { ...deleted, topics };
}
