/**
 * TxnOffsetCommit (key 28), v0-6: stores a group's offsets, which take effect when the transaction commits. v2 leader
 * epochs, v3 group membership (KIP-447), v4 TRANSACTION_ABORTABLE, v5 adds the group to the transaction (KIP-890), v6
 * topic ids instead of names, and the errors of OffsetCommit for a missing group and a stale epoch (KIP-1319).
 * Errors in the order checked (KafkaApis.handleTxnOffsetCommitRequest, GroupCoordinatorService.
 * commitTransactionalOffsets, OffsetMetadataManager.commitTransactionalOffset), per partition: UNKNOWN_TOPIC_ID,
 * UNKNOWN_TOPIC_OR_PARTITION, INVALID_GROUP_ID, NOT_COORDINATOR, the transaction coordinator's error,
 * COORDINATOR_LOAD_IN_PROGRESS, GROUP_ID_NOT_FOUND, UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID, STALE_MEMBER_EPOCH or
 * ILLEGAL_GENERATION, OFFSET_METADATA_TOO_LARGE.
 */
import { code } from "../../../protocol/errors.ts";
import type { OffsetCommitRequest, OffsetCommitResponse } from "../../../protocol/generated/offset-commit.ts";
import {
  TxnOffsetCommit,
  type TxnOffsetCommitRequest,
  type TxnOffsetCommitResponse,
} from "../../../protocol/generated/txn-offset-commit.ts";
import { coordinatorError } from "../coordinator/errors.ts";
import { commitError } from "../groups/offsets/responses.ts";
import { CONSUMER_OFFSETS } from "../metadata/topic-names.ts";
import { CommitResponseBuilder, knownTopics } from "./groups/committed-topics.ts";
import { api } from "./handler/api.ts";
import type { Services } from "./handler/services.ts";
import { TransactionCheck } from "./produce/transaction-verification.ts";
import { allows, inHandler, onGroup, onTransaction } from "./security/access.ts";

const LOADING_VERSION = 2;
const ABORTABLE_VERSION = 4;
const ADDING_VERSION = 5;
const TOPIC_IDS_VERSION = 6;
const NO_SEQUENCE = -1;

export const txnOffsetCommit = api({
  message: TxnOffsetCommit,
  versions: [0, 6],
  listeners: ["broker"],
  coordinator: () => CONSUMER_OFFSETS,
  access: [onTransaction("WRITE"), onGroup("READ"), inHandler("TOPIC", "READ")],
  errorResponse: ({ topics }, errorCode) => ({
    throttleTimeMs: 0,
    topics: topics.map(({ name, topicId, partitions }) => ({
      name,
      topicId,
      partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })),
    })),
  }),
  async handle(services, request, context) {
    const { apiVersion } = context;
    const mayRead = (topic: string) => allows(services, context, "READ", "TOPIC", topic);
    const byId = apiVersion >= TOPIC_IDS_VERSION;
    const reply = new CommitResponseBuilder(byId);
    const topics = knownTopics(services.image(), request.topics, reply, byId, mayRead);
    if (topics.length === 0) return responseOf(reply.response, apiVersion);
    const { groupId, memberId, groupInstanceId, generationIdOrMemberEpoch } = request;
    const member = { groupId, memberId, groupInstanceId, generationIdOrMemberEpoch };
    const committed = await commit(services, request, { ...member, retentionTimeMs: -1, topics }, apiVersion);
    return responseOf(reply.merge(committed), apiVersion);
  },
});

async function commit(
  services: Services,
  { transactionalId, producerId, producerEpoch }: TxnOffsetCommitRequest,
  request: OffsetCommitRequest,
  apiVersion: number,
): Promise<OffsetCommitResponse> {
  if (request.groupId === "") return commitError(request, "INVALID_GROUP_ID");
  const offsetsPartition = { topic: CONSUMER_OFFSETS, partition: services.groups.partitionFor(request.groupId) };
  const check = new TransactionCheck(services, {
    transactionalId,
    adds: apiVersion >= ADDING_VERSION,
    supportsAbortable: apiVersion >= ABORTABLE_VERSION,
    batches: [{ ...offsetsPartition, producerId, producerEpoch, baseSequence: NO_SEQUENCE }],
  });
  await check.verify();
  const verificationError = check.errorOf(offsetsPartition.topic, offsetsPartition.partition);
  if (verificationError !== null) return commitError(request, coordinatorError(verificationError));
  const { verified } = check.factsOf(offsetsPartition.topic, offsetsPartition.partition);
  return services.groups.commitOffsetsInTransaction(request, { producerId, producerEpoch, verified }, apiVersion);
}

/** Older producers fail on errors that they do not know. */
function errorFor(errorCode: number, apiVersion: number): number {
  if (errorCode === code("COORDINATOR_LOAD_IN_PROGRESS") && apiVersion < LOADING_VERSION) {
    return code("COORDINATOR_NOT_AVAILABLE");
  }
  return errorCode === code("STALE_MEMBER_EPOCH") && apiVersion < TOPIC_IDS_VERSION
    ? code("ILLEGAL_GENERATION")
    : errorCode;
}

function responseOf({ topics }: OffsetCommitResponse, apiVersion: number): TxnOffsetCommitResponse {
  return {
    throttleTimeMs: 0,
    topics: topics.map(({ name, topicId, partitions }) => ({
      name,
      topicId,
      partitions: partitions.map(({ partitionIndex, errorCode }) => ({
        partitionIndex,
        errorCode: errorFor(errorCode, apiVersion),
      })),
    })),
  };
}
