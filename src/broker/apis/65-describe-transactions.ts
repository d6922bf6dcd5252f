/**
 * DescribeTransactions (key 65), v0: the state of transactional ids that this node coordinates (KIP-664). Errors of
 * each in the order checked: INVALID_REQUEST (an empty one), COORDINATOR_LOAD_IN_PROGRESS, NOT_COORDINATOR,
 * TRANSACTIONAL_ID_NOT_FOUND.
 */

import { hashOrder, topicPartitionHash } from "../../../base/java-hash.ts";
import { NameMap } from "../../../base/name-map.ts";
import { errorName } from "../../../protocol/errors.ts";
import {
  DescribeTransactions,
  type TopicData,
  type TransactionState,
} from "../../../protocol/generated/describe-transactions.ts";
import { TRANSACTION_STATE } from "../metadata/topic-names.ts";
import { undescribed } from "../txn/describe.ts";
import { api, type RequestContext } from "./handler/api.ts";
import type { Services } from "./handler/services.ts";
import { allows, inHandler } from "./security/access.ts";

export const describeTransactions = api({
  message: DescribeTransactions,
  versions: [0, 0],
  listeners: ["broker"],
  coordinator: () => TRANSACTION_STATE,
  access: [inHandler("TRANSACTIONAL_ID", "DESCRIBE"), inHandler("TOPIC", "DESCRIBE")],
  errorResponse: ({ transactionalIds }, errorCode) => ({
    throttleTimeMs: 0,
    transactionStates: transactionalIds.map((id) => undescribed(id, errorName(errorCode))),
  }),
  handle: (services, { transactionalIds }, context) => {
    const describe = (id: string): TransactionState => {
      const described = services.transactions.describeTransaction(id);
      return { ...described, topics: inHashSetOrder(described.topics) };
    };
    const transactionStates = transactionalIds.map(
      (id) => denial(services, context, id) ?? visible(services, context, describe(id)),
    );
    return { throttleTimeMs: 0, transactionStates };
  },
  async forward(services, { transactionalIds }, context, send) {
    const denials = transactionalIds.map((id) => denial(services, context, id));
    const { transactionStates } = await send({
      transactionalIds: transactionalIds.filter((_, n) => denials[n] === null),
    });
    const described = transactionStates.map((state) => visible(services, context, state));
    return { throttleTimeMs: 0, transactionStates: [...described, ...denials.filter((each) => each !== null)] };
  },
});

function denial(services: Services, context: RequestContext, id: string): TransactionState | null {
  if (allows(services, context, "DESCRIBE", "TRANSACTIONAL_ID", id)) return null;
  return undescribed(id, "TRANSACTIONAL_ID_AUTHORIZATION_FAILED");
}

function visible(services: Services, context: RequestContext, state: TransactionState): TransactionState {
  return {
    ...state,
    topics: state.topics.filter(({ topic }) => allows(services, context, "DESCRIBE", "TOPIC", topic)),
  };
}

function inHashSetOrder(topics: readonly TopicData[]): TopicData[] {
  const all = topics.flatMap(({ topic, partitions }) => partitions.map((partition) => ({ topic, partition })));
  const byTopic = new NameMap<TopicData>();
  for (const { topic, partition } of hashOrder(all, (each) => topicPartitionHash(each.topic, each.partition))) {
    const data = byTopic.get(topic) ?? { topic, partitions: [] };
    byTopic.set(topic, data);
    data.partitions.push(partition);
  }
  return [...byTopic.values()];
}
