/** The transaction coordinator's interface for request handlers and metadata events. */
import type { RecentValues } from "../../../base/recent-values.ts";
import type { ErrorName } from "../../../protocol/errors.ts";
import type { TransactionState as DescribedTransaction } from "../../../protocol/generated/describe-transactions.ts";
import type {
  ListTransactionsRequest,
  ListTransactionsResponse,
} from "../../../protocol/generated/list-transactions.ts";
import type { TransactionEnd } from "../coordinator/outcome.ts";
import type { TopicCoordinator } from "../coordinator/topic-roles.ts";
import type { EndTransaction } from "./end.ts";
import type { TransactionHold } from "./hold.ts";
import type { InitProducer } from "./init-producer.ts";
import type { AddPartitions, Producer } from "./shard.ts";

export type MaybePromise<T> = T | Promise<T>;

/** With an error, the producer id and epoch are -1. */
export interface ProducerResult extends Producer {
  readonly error: ErrorName;
}

/** No method throws or rejects: errors are returned in the result. */
export interface TransactionCoordinator extends TopicCoordinator {
  /** How long the recent loads of its partitions took. */
  readonly loadMs: RecentValues;
  readonly hold: TransactionHold;
  initProducer(request: Omit<InitProducer, "freshProducerId">): MaybePromise<ProducerResult>;
  addPartitions(request: AddPartitions): MaybePromise<ErrorName>;
  /** Checks that partitions are in the producer's open transaction. Returns a lookup of each one's error. */
  verifyPartitions(request: AddPartitions): (topic: string, partition: number) => ErrorName;
  endTransaction(request: Omit<EndTransaction, "freshProducerId">): MaybePromise<ProducerResult>;
  describeTransaction(transactionalId: string): DescribedTransaction;
  listTransactions(request: ListTransactionsRequest): MaybePromise<ListTransactionsResponse>;

  /**
   * Writes a marker to a `__transaction_state` partition that a client added to a transaction. Resolves to an error
   * code.
   */
  writeMarker(partition: number, end: TransactionEnd): Promise<number>;

  /** The `__transaction_state` partition that owns this id. */
  partitionFor(transactionalId: string): number;
  close(): void;
}
