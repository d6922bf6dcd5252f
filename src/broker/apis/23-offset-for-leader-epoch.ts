/**
 * OffsetForLeaderEpoch (key 23), v2-4: the end offset of a leader epoch, with which a follower or consumer detects
 * truncation (KIP-101, KIP-320). v3 replica id, v4 flexible. Errors in the order checked
 * (ReplicaManager.lastOffsetForLeaderEpoch): KAFKA_STORAGE_ERROR, NOT_LEADER_OR_FOLLOWER, UNKNOWN_TOPIC_OR_PARTITION,
 * FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH. An unknown epoch is not an error, and returns -1 for epoch and offset.
 */
import { CLUSTER_NAME } from "../../../protocol/acls.ts";
import { code } from "../../../protocol/errors.ts";
import type {
  EpochEndOffset,
  OffsetForLeaderTopic,
  OffsetForLeaderTopicResult,
} from "../../../protocol/generated/offset-for-leader-epoch.ts";
import { OffsetForLeaderEpoch } from "../../../protocol/generated/offset-for-leader-epoch.ts";
import type { LeaderCompaction } from "../partition/copy-lease.ts";
import { errorCodeOf } from "../partition/error-codes.ts";
import { api } from "./handler/api.ts";
import type { Services } from "./handler/services.ts";
import { allows, forbidden, inHandler, noNames, only, without } from "./security/access.ts";

export const offsetForLeaderEpoch = api({
  message: OffsetForLeaderEpoch,
  versions: [2, 4],
  listeners: ["broker"],
  access: [inHandler("CLUSTER", "CLUSTER_ACTION"), inHandler("TOPIC", "DESCRIBE")],
  errorResponse: (request, errorCode) => ({ throttleTimeMs: 0, topics: errorTopics(request.topics, errorCode) }),
  handle: (services, request, context) => {
    const ofNode = allows(services, context, "CLUSTER_ACTION", "CLUSTER", CLUSTER_NAME, true);
    const denied = ofNode ? noNames : forbidden(services, context, "DESCRIBE", "TOPIC", request.topics, nameOf);
    const topics = without(request.topics, denied, nameOf).map(({ topic, partitions }) => ({
      topic,
      partitions: partitions.map(({ partition, currentLeaderEpoch, leaderEpoch }) =>
        endOf(services, topic, partition, currentLeaderEpoch, leaderEpoch),
      ),
    }));
    const rejected = errorTopics(only(request.topics, denied, nameOf), code("TOPIC_AUTHORIZATION_FAILED"));
    const response = { throttleTimeMs: 0, topics: [...topics, ...rejected] };
    if (!ofNode || request.wantsLease !== true) return response;
    return { ...response, compaction: grantLease(services, request.replicaId, topics[0]) };
  },
});

function grantLease(
  { replicas }: Services,
  followerId: number,
  result: OffsetForLeaderTopicResult | undefined,
): LeaderCompaction | undefined {
  const first = result?.partitions[0];
  if (result === undefined || first?.errorCode !== code("NONE")) return undefined;
  const { followers, log, name } = replicas.online(result.topic, first.partition);
  if (followers?.grantCopyLease(followerId) !== true) return undefined;
  const { tombstone, marker } = log.compaction.marks.current;
  const directory = replicas.directories.find(({ logs }) => logs.get(name) === log);
  return { tombstone, marker, cleanedTo: directory?.cleaner.cleanedTo(name) ?? 0 };
}

const nameOf = ({ topic }: OffsetForLeaderTopic): string => topic;

function errorTopics(topics: readonly OffsetForLeaderTopic[], errorCode: number): OffsetForLeaderTopicResult[] {
  return topics.map(({ topic, partitions }) => ({
    topic,
    partitions: partitions.map(({ partition }) => ({ errorCode, partition, leaderEpoch: -1, endOffset: -1 })),
  }));
}

function endOf(
  { replicas }: Services,
  topic: string,
  partition: number,
  currentLeaderEpoch: number,
  leaderEpoch: number,
): EpochEndOffset {
  try {
    const replica = replicas.online(topic, partition);
    replica.check(currentLeaderEpoch, true);
    const found = replica.endOfEpoch(leaderEpoch);
    return { errorCode: code("NONE"), partition, leaderEpoch: found.epoch, endOffset: found.endOffset };
  } catch (cause) {
    return { errorCode: errorCodeOf(cause), partition, leaderEpoch: -1, endOffset: -1 };
  }
}
