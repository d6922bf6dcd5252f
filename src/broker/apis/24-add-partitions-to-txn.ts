/**
 * AddPartitionsToTxn (key 24), v0-5: adds partitions to a transaction before it writes to them. v2 PRODUCER_FENCED, v3
 * flexible, v4 many transactions at a time, from brokers that verify a write or add its partition (KIP-890), v5
 * TRANSACTION_ABORTABLE. Errors in the order checked, of each transaction (KafkaApis.handleAddPartitionsToTxnRequest):
 * UNKNOWN_TOPIC_OR_PARTITION with OPERATION_NOT_ATTEMPTED for the others, INVALID_REQUEST (no transactional id),
 * COORDINATOR_LOAD_IN_PROGRESS, NOT_COORDINATOR, CONCURRENT_TRANSACTIONS, INVALID_PRODUCER_ID_MAPPING, PRODUCER_FENCED
 * (before v2 INVALID_PRODUCER_EPOCH). For a verification CONCURRENT_TRANSACTIONS comes last, then
 * TRANSACTION_ABORTABLE.
 */
import { NameMap, NameSet } from "../../../base/name-map.ts";
import { code, type ErrorName } from "../../../protocol/errors.ts";
import {
  AddPartitionsToTxn,
  type AddPartitionsToTxnRequest,
  type AddPartitionsToTxnResponse,
  type AddPartitionsToTxnResult,
  type AddPartitionsToTxnTopic,
  type AddPartitionsToTxnTopicResult,
  type AddPartitionsToTxnTransaction,
} from "../../../protocol/generated/add-partitions-to-txn.ts";
import { isInternalTopic, TRANSACTION_STATE } from "../metadata/topic-names.ts";
import type { Partitions } from "../txn/transaction.ts";
import { supportedError } from "./22-init-producer-id.ts";
import { api, type RequestContext } from "./handler/api.ts";
import type { Services } from "./handler/services.ts";
import { allows, authorize, forbidden, inHandler, noNames, onCluster } from "./security/access.ts";

type ErrorOf = (topic: string, partition: number) => ErrorName;

const empty: AddPartitionsToTxnResponse = {
  throttleTimeMs: 0,
  errorCode: 0,
  resultsByTransaction: [],
  resultsByTopicV3AndBelow: [],
};

export const addPartitionsToTxn = api({
  message: AddPartitionsToTxn,
  versions: [0, 5],
  listeners: ["broker"],
  coordinator: () => TRANSACTION_STATE,
  isFromNode: (_, version) => version >= 4,
  access: [inHandler("CLUSTER", "CLUSTER_ACTION"), inHandler("TRANSACTIONAL_ID", "WRITE"), inHandler("TOPIC", "WRITE")],
  errorResponse(request, errorCode, _, version) {
    if (version >= 4) return { ...empty, errorCode };
    return { ...empty, resultsByTopicV3AndBelow: topicResults(request.v3AndBelowTopics, () => errorCode) };
  },
  async handle(services, request, context) {
    const { apiVersion } = context;
    const fromBroker = apiVersion >= 4;
    if (fromBroker) authorize(services, [onCluster("CLUSTER_ACTION")], request, context, "broker");
    const transactions = fromBroker ? request.transactions : [ofClient(request)];
    const results = await Promise.all(
      transactions.map(async (transaction): Promise<AddPartitionsToTxnResult> => {
        const errorOf = await addOrVerify(services, transaction, fromBroker ? null : context);
        const codeOf = (topic: string, partition: number) =>
          code(supportedError(errorOf(topic, partition), apiVersion >= 2));
        return { transactionalId: transaction.transactionalId, topicResults: topicResults(transaction.topics, codeOf) };
      }),
    );
    if (fromBroker) return { ...empty, resultsByTransaction: results };
    return { ...empty, resultsByTopicV3AndBelow: results[0]?.topicResults ?? [] };
  },
});

function ofClient(request: AddPartitionsToTxnRequest): AddPartitionsToTxnTransaction {
  return {
    transactionalId: request.v3AndBelowTransactionalId,
    producerId: request.v3AndBelowProducerId,
    producerEpoch: request.v3AndBelowProducerEpoch,
    verifyOnly: false,
    topics: request.v3AndBelowTopics,
  };
}

/** `client` is null for a broker's request, because that broker has already authorized its client. */
async function addOrVerify(
  services: Services,
  transaction: AddPartitionsToTxnTransaction,
  client: RequestContext | null,
): Promise<ErrorOf> {
  const { image, transactions } = services;
  const version = client === null ? 2 : 0;
  if (client !== null && !allows(services, client, "WRITE", "TRANSACTIONAL_ID", transaction.transactionalId)) {
    return () => "TRANSACTIONAL_ID_AUTHORIZATION_FAILED";
  }
  const { topicsByName } = image();
  const denied = client === null ? noNames : deniedTopics(services, transaction.topics, client);
  const exists = (topic: string, partition: number) => topicsByName.get(topic)?.partitions.has(partition) ?? false;
  const isMissing = ({ name, partitions }: AddPartitionsToTxnTopic) => partitions.some((each) => !exists(name, each));
  if (denied.size > 0 || transaction.topics.some(isMissing)) {
    return (topic, partition) => {
      if (denied.has(topic)) return "TOPIC_AUTHORIZATION_FAILED";
      return exists(topic, partition) ? "OPERATION_NOT_ATTEMPTED" : "UNKNOWN_TOPIC_OR_PARTITION";
    };
  }
  const { transactionalId, producerId, producerEpoch } = transaction;
  const addition = {
    transactionalId,
    producerId,
    producerEpoch,
    partitions: partitionsOf(transaction.topics),
    version,
  };
  if (transaction.verifyOnly) return transactions.verifyPartitions(addition);
  const error = await transactions.addPartitions(addition);
  return () => error;
}

/** Internal topics are always denied, even without an authorizer, as in Apache Kafka. */
function deniedTopics(services: Services, topics: readonly AddPartitionsToTxnTopic[], client: RequestContext) {
  const denied = forbidden(services, client, "WRITE", "TOPIC", topics, ({ name }) =>
    isInternalTopic(name) ? null : name,
  );
  const internal = topics.map(({ name }) => name).filter(isInternalTopic);
  return internal.length === 0 ? denied : new NameSet([...denied, ...internal]);
}

function partitionsOf(topics: readonly AddPartitionsToTxnTopic[]): Partitions {
  const byTopic = new NameMap<Set<number>>();
  for (const { name, partitions } of topics) {
    const known = byTopic.get(name);
    if (known === undefined) byTopic.set(name, new Set(partitions));
    else for (const partition of partitions) known.add(partition); // a client may name a topic twice
  }
  return byTopic;
}

function topicResults(
  topics: readonly AddPartitionsToTxnTopic[],
  codeOf: (topic: string, partition: number) => number,
): AddPartitionsToTxnTopicResult[] {
  return topics.map(({ name, partitions }) => ({
    name,
    resultsByPartition: partitions.map((partitionIndex) => ({
      partitionIndex,
      partitionErrorCode: codeOf(name, partitionIndex),
    })),
  }));
}
