/** Converts between the Fetch messages of every version and the partitions that a fetch reads. */
import { ZERO_UUID } from "../../../../base/uuid.ts";
import type { WithFileRanges } from "../../../../protocol/bytes/file-range.ts";
import { code } from "../../../../protocol/errors.ts";
import type { FetchableTopicResponse, FetchRequest, FetchResponse } from "../../../../protocol/generated/fetch.ts";
import type { FetchedPartition } from "../../partition/fetch/pass.ts";
import { rejectedPartition } from "../../partition/fetch/read.ts";
import type { PartitionName } from "../../partition/fetch/session-partitions.ts";
import type { FetchReply, FetchTarget, PartitionRead } from "../../partition/fetch/sessions.ts";

export type SentFetch = WithFileRanges<FetchResponse>;

const STORAGE_ERROR_SINCE = 6;

/** Consumers before v6 treat KAFKA_STORAGE_ERROR as an unknown, fatal error. */
export function withSupportedError(data: FetchedPartition, version: number): FetchedPartition {
  if (version >= STORAGE_ERROR_SINCE || data.errorCode !== code("KAFKA_STORAGE_ERROR")) return data;
  return { ...data, errorCode: code("NOT_LEADER_OR_FOLLOWER") };
}

export const replicaOf = (request: FetchRequest, version: number): number =>
  version >= 15 ? request.replicaState.replicaId : request.replicaId;

export function responseOf({ error, sessionId, reads }: FetchReply<FetchedPartition>): SentFetch {
  return {
    throttleTimeMs: 0,
    errorCode: code(error),
    sessionId,
    responses: groupByTopic(reads),
    nodeEndpoints: [],
  };
}

export function targetsOf(
  request: FetchRequest,
  version: number,
  nameOf: (topicId: string) => string | null,
): FetchTarget[] {
  const targets: FetchTarget[] = [];
  for (const topic of request.topics) {
    const name = version >= 13 ? nameOf(topic.topicId) : topic.topic;
    for (const partition of topic.partitions) {
      targets.push({
        topic: name,
        topicId: topic.topicId,
        partition: partition.partition,
        fetchOffset: partition.fetchOffset,
        maxBytes: partition.partitionMaxBytes,
        logStartOffset: partition.logStartOffset,
        currentLeaderEpoch: partition.currentLeaderEpoch,
        lastFetchedEpoch: partition.lastFetchedEpoch,
        highWatermark: partition.highWatermark,
      });
    }
  }
  return targets;
}

export function forgottenOf(request: FetchRequest): PartitionName[] {
  const names: PartitionName[] = [];
  for (const { topic, topicId, partitions } of request.forgottenTopicsData) {
    for (const partition of partitions) names.push({ topic, topicId, partition });
  }
  return names;
}

/** Consecutive partitions of one topic share an entry. The partition order is preserved. */
function groupByTopic(reads: readonly PartitionRead<FetchedPartition>[]): SentFetch["responses"] {
  const responses: SentFetch["responses"] = [];
  let last: WithFileRanges<FetchableTopicResponse> | null = null;
  for (const { target, data } of reads) {
    const topic = target.topic ?? "";
    if (last === null || last.topicId !== target.topicId || last.topic !== topic) {
      last = { topic, topicId: target.topicId, partitions: [] };
      responses.push(last);
    }
    last.partitions.push(data);
  }
  return responses;
}

/** Before v13 the error is also set on every partition. */
export function errorResponseFor(request: FetchRequest, errorCode: number, version: number): SentFetch {
  const responses =
    version >= 13
      ? []
      : request.topics.map((topic) => ({
          topic: topic.topic,
          topicId: ZERO_UUID,
          partitions: topic.partitions.map(({ partition }) => rejectedPartition(partition, errorCode)),
        }));
  return { throttleTimeMs: 0, errorCode, sessionId: request.sessionId, responses, nodeEndpoints: [] };
}
