/**
 * OffsetCommit (key 8), v2-10: stores a group's offsets. v5 without a retention time, v6 leader epochs, v7 static
 * members (KIP-345), v8 flexible, v9 the consumer protocol (KIP-848), v10 topic ids (KIP-848).
 * Errors in the order checked (KafkaApis.handleOffsetCommitRequest, OffsetMetadataManager.commitOffset), per partition:
 * UNKNOWN_TOPIC_ID, UNKNOWN_TOPIC_OR_PARTITION, COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR,
 * COORDINATOR_LOAD_IN_PROGRESS, GROUP_ID_NOT_FOUND (before v9 ILLEGAL_GENERATION), UNKNOWN_MEMBER_ID,
 * FENCED_INSTANCE_ID, ILLEGAL_GENERATION, REBALANCE_IN_PROGRESS, OFFSET_METADATA_TOO_LARGE.
 */

import {
  OffsetCommit,
  type OffsetCommitRequest,
  type OffsetCommitResponse,
} from "../../../protocol/generated/offset-commit.ts";
import { CONSUMER_OFFSETS } from "../metadata/topic-names.ts";
import { CommitResponseBuilder, knownTopics } from "./groups/committed-topics.ts";
import { commitOrReset } from "./groups/offset-resets.ts";
import { api, type RequestContext } from "./handler/api.ts";
import { andThen, type MaybePromise, type Next } from "./handler/forwarding.ts";
import type { Services } from "./handler/services.ts";
import { allows, inHandler, onGroup } from "./security/access.ts";

export const offsetCommit = api({
  message: OffsetCommit,
  versions: [2, 10],
  listeners: ["broker"],
  coordinator: () => CONSUMER_OFFSETS,
  access: [onGroup("READ"), inHandler("TOPIC", "READ")],
  errorResponse: (request, errorCode) => ({
    throttleTimeMs: 0,
    topics: request.topics.map(({ name, topicId, partitions }) => ({
      name,
      topicId,
      partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })),
    })),
  }),
  handle: (services, request, context) =>
    authorized(services, request, context, (allowed) => commitOrReset(services, allowed, context)),
  forward: authorized,
});

function authorized(
  services: Services,
  request: OffsetCommitRequest,
  context: RequestContext,
  next: Next<OffsetCommitRequest, OffsetCommitResponse>,
): MaybePromise<OffsetCommitResponse> {
  const mayRead = (topic: string) => allows(services, context, "READ", "TOPIC", topic);
  const reply = new CommitResponseBuilder(context.apiVersion >= 10);
  const topics = knownTopics(services.image(), request.topics, reply, context.apiVersion >= 10, mayRead);
  if (topics.length === 0) return reply.response;
  return andThen(next({ ...request, topics }), (committed) => reply.merge(committed));
}
