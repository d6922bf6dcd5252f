/**
 * DescribeTopicPartitions (key 75), v0 (KIP-966): topics by name, page by page, with eligible leader replicas. Without
 * topics: all of them. A page ends at the limit of the request or of max.request.partition.size.limit.
 * Top-level errors: INVALID_REQUEST for a cursor outside the requested topics or below 0; per topic:
 * UNKNOWN_TOPIC_OR_PARTITION, INVALID_TOPIC_EXCEPTION. As Kafka's DescribeTopicPartitionsRequestHandler.
 */
import { compareText } from "../../../base/compare-text.ts";
import { NameSet } from "../../../base/name-map.ts";
import { eachFew, type Steps, sortSteps } from "../../../base/slices.ts";
import { ZERO_UUID } from "../../../base/uuid.ts";
import { code, KafkaError } from "../../../protocol/errors.ts";
import {
  DescribeTopicPartitions,
  type DescribeTopicPartitionsRequest,
  type DescribeTopicPartitionsResponse,
  type DescribeTopicPartitionsResponsePartition,
  type DescribeTopicPartitionsResponseTopic,
} from "../../../protocol/generated/describe-topic-partitions.ts";
import type { MetadataImage, PartitionRegistration, TopicImage } from "../metadata/image.ts";
import { isInternalTopic, topicNameProblem } from "../metadata/topic-names.ts";
import { leaderEndpoint, offlineReplicas } from "../metadata/topic-view.ts";
import { api, type RequestContext } from "./handler/api.ts";
import type { Services } from "./handler/services.ts";
import { respondInSlices } from "./responses/sliced-response.ts";
import { allows, inHandler } from "./security/access.ts";
import { operationsOmitted, operationsOn } from "./security/authorized-operations.ts";

export const describeTopicPartitions = api({
  message: DescribeTopicPartitions,
  versions: [0, 0],
  listeners: ["broker"],
  access: [inHandler("TOPIC", "DESCRIBE")],
  errorResponse: ({ topics }, errorCode) => ({
    throttleTimeMs: 0,
    topics: topics.map(({ name }) => ({
      errorCode,
      name,
      topicId: ZERO_UUID,
      isInternal: false,
      partitions: [],
      topicAuthorizedOperations: operationsOmitted,
    })),
    nextCursor: null,
  }),
  handle: (services, request, context) =>
    respondInSlices(services.clock, context, described(services, request, context)),
});

function* described(
  services: Services,
  request: DescribeTopicPartitionsRequest,
  context: RequestContext,
): Steps<DescribeTopicPartitionsResponse> {
  const limit = Math.min(services.config.get("max.request.partition.size.limit"), request.responsePartitionLimit);
  const image = services.image();
  const isAll = request.topics.length === 0;
  const allowed: string[] = [];
  const denied: string[] = [];
  yield* eachFew(yield* namesFromCursor(image, request), (name) => {
    (allows(services, context, "DESCRIBE", "TOPIC", name, isAll) ? allowed : denied).push(name);
  });
  const response = page(image, request, allowed, Math.max(limit, 1), context.listener);
  yield* eachFew(response.topics, (topic) => {
    topic.topicAuthorizedOperations = operationsOn(services, context, "TOPIC", topic.name as string);
  });
  if (!isAll) for (const name of denied) response.topics.push(deniedTopic(name));
  return response;
}

function page(
  image: MetadataImage,
  request: DescribeTopicPartitionsRequest,
  names: readonly string[],
  limit: number,
  listener: string,
): DescribeTopicPartitionsResponse {
  const response: DescribeTopicPartitionsResponse = { throttleTimeMs: 0, topics: [], nextCursor: null };
  let left = limit;
  for (const name of names) {
    if (left === 0) {
      // The next page begins with this topic, whether it exists or not.
      response.nextCursor = { topicName: name, partitionIndex: 0 };
      break;
    }
    const topic = image.topicsByName.get(name);
    if (topic === undefined) {
      if (request.topics.length > 0) response.topics.push(unknownTopic(name));
      continue;
    }
    const start = name === request.cursor?.topicName ? request.cursor.partitionIndex : 0;
    const described = describeTopic(image, topic, start, left, listener);
    response.topics.push(described);
    const end = Math.min(topic.partitions.size, start + left);
    if (end < topic.partitions.size) {
      response.nextCursor = { topicName: name, partitionIndex: end };
      break;
    }
    left -= described.partitions.length;
  }
  return response;
}

/** In order, from the topic of the cursor on. */
function* namesFromCursor(image: MetadataImage, { topics, cursor }: DescribeTopicPartitionsRequest): Steps<string[]> {
  const requested = topics.length === 0 ? image.topicsByName.keys() : topics.map(({ name }) => name);
  const names = new NameSet();
  yield* eachFew(requested, (name) => name >= (cursor?.topicName ?? "") && names.add(name));
  if (cursor !== null && topics.length > 0 && !names.has(cursor.topicName)) {
    const message = `DescribeTopicPartitionsRequest topic list should contain the cursor topic: ${cursor.topicName}`;
    throw new KafkaError("INVALID_REQUEST", message);
  }
  if (cursor !== null && cursor.partitionIndex < 0) {
    const at = `Cursor(topicName='${cursor.topicName}', partitionIndex=${cursor.partitionIndex})`;
    throw new KafkaError("INVALID_REQUEST", `DescribeTopicPartitionsRequest cursor partition must be valid: ${at}`);
  }
  return yield* sortSteps([...names], compareText);
}

function describeTopic(
  image: MetadataImage,
  topic: TopicImage,
  start: number,
  limit: number,
  listener: string,
): DescribeTopicPartitionsResponseTopic {
  const partitions: DescribeTopicPartitionsResponsePartition[] = [];
  const end = Math.min(topic.partitions.size, start + limit);
  for (let index = start; index < end; index++) {
    const partition = topic.partitions.get(index);
    if (partition !== undefined) partitions.push(describePartition(image, index, partition, listener));
  }
  return {
    errorCode: code("NONE"),
    name: topic.name,
    topicId: topic.id,
    isInternal: isInternalTopic(topic.name),
    partitions,
    topicAuthorizedOperations: operationsOmitted,
  };
}

function describePartition(
  image: MetadataImage,
  partitionIndex: number,
  partition: PartitionRegistration,
  listener: string,
): DescribeTopicPartitionsResponsePartition {
  return {
    errorCode: code("NONE"),
    partitionIndex,
    leaderId: leaderEndpoint(image, partition, listener) === undefined ? -1 : partition.leader,
    leaderEpoch: partition.leaderEpoch,
    replicaNodes: [...partition.replicas],
    isrNodes: [...partition.isr],
    eligibleLeaderReplicas: [...partition.elr],
    lastKnownElr: [...partition.lastKnownElr],
    offlineReplicas: offlineReplicas(image, partition, listener),
  };
}

/** Does not reveal whether the topic exists. */
function deniedTopic(name: string): DescribeTopicPartitionsResponseTopic {
  return { ...unknownTopic(name), errorCode: code("TOPIC_AUTHORIZATION_FAILED"), isInternal: false };
}

function unknownTopic(name: string): DescribeTopicPartitionsResponseTopic {
  return {
    errorCode: code(topicNameProblem(name) === null ? "UNKNOWN_TOPIC_OR_PARTITION" : "INVALID_TOPIC_EXCEPTION"),
    name,
    topicId: ZERO_UUID,
    isInternal: isInternalTopic(name),
    partitions: [],
    topicAuthorizedOperations: operationsOmitted,
  };
}
