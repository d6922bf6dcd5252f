/** Builds the responses of DescribeTransactions and ListTransactions. */

import { NameSet } from "../../../base/name-map.ts";
import { SMALL_COUNT, type Steps } from "../../../base/slices.ts";
import { code, type ErrorName } from "../../../protocol/errors.ts";
import type { TransactionState as DescribedTransaction } from "../../../protocol/generated/describe-transactions.ts";
import type {
  ListTransactionsRequest,
  ListTransactionsResponse,
} from "../../../protocol/generated/list-transactions.ts";
import { compilePattern } from "../../common/regex/patterns.ts";
import type { TransactionState } from "./shard.ts";
import { type Partitions, type Transaction, transactionStatuses } from "./transaction.ts";

export function undescribed(transactionalId: string, error: ErrorName): DescribedTransaction {
  return {
    errorCode: code(error),
    transactionalId,
    transactionState: "",
    transactionTimeoutMs: 0,
    transactionStartTimeMs: 0,
    producerId: 0,
    producerEpoch: 0,
    topics: [],
  };
}

/** `left`: the partitions of a prepared transaction that do not have their marker yet. */
export function describedTransaction(
  { transactions }: TransactionState,
  transactionalId: string,
  left: Partitions | null,
): DescribedTransaction {
  const transaction = transactions.get(transactionalId);
  if (transaction === undefined) return undescribed(transactionalId, "TRANSACTIONAL_ID_NOT_FOUND");
  return {
    errorCode: 0,
    transactionalId,
    transactionState: transaction.status,
    transactionTimeoutMs: transaction.timeoutMs,
    transactionStartTimeMs: transaction.startedMs,
    producerId: transaction.producerId,
    producerEpoch: transaction.producerEpoch,
    topics: [...(left ?? transaction.partitions)].map(([topic, partitions]) => ({
      topic,
      partitions: [...partitions],
    })),
  };
}

export function* listedTransactions(
  states: readonly TransactionState[],
  request: ListTransactionsRequest,
  nowMs: number,
): Steps<ListTransactionsResponse> {
  const { transactionalIdPattern } = request;
  const pattern = transactionalIdPattern ? compilePattern(transactionalIdPattern) : null;
  const wantedStates = new NameSet(request.stateFilters);
  const wantedProducers = new NameSet(request.producerIdFilters);
  const unknownStateFilters = [...wantedStates].filter((name) => !isStatus(name));
  if (typeof pattern === "string") {
    return {
      throttleTimeMs: 0,
      errorCode: code("INVALID_REGULAR_EXPRESSION"),
      unknownStateFilters: [],
      transactionStates: [],
    };
  }
  const isWanted = ({ transactionalId, status, producerId, startedMs }: Transaction): boolean => {
    if (wantedProducers.size > 0 && !wantedProducers.has(producerId)) return false;
    if (wantedStates.size > 0 && !wantedStates.has(status)) return false;
    if (request.durationFilter >= 0 && nowMs - startedMs <= request.durationFilter) return false;
    return pattern?.matches(transactionalId) ?? true;
  };
  const transactionStates: ListTransactionsResponse["transactionStates"] = [];
  let visited = 0;
  // Each recovery point asks for the committing transactions, which must not cost a pass over the idle ids.
  const wantsOnlyCommitting = wantedStates.size === 1 && wantedStates.has("PrepareCommit");
  for (const { transactions, ending } of states) {
    for (const [transactionalId, transaction] of wantsOnlyCommitting ? ending : transactions) {
      if (++visited > SMALL_COUNT) yield;
      if (!isWanted(transaction)) continue;
      const { producerId, status } = transaction;
      transactionStates.push({ transactionalId, producerId, transactionState: status });
    }
  }
  return { throttleTimeMs: 0, errorCode: 0, unknownStateFilters, transactionStates };
}

const isStatus = (name: string): boolean => (transactionStatuses as readonly string[]).includes(name);
