/**
 * The transaction coordinator of one broker. It validates requests, routes them to their shard, and maps failures to
 * the errors of Kafka's TransactionCoordinator. markers.ts sends the markers.
 */

import { absoluteInt32, javaHash } from "../../../base/java-hash.ts";
import type { Clock, Logger } from "../../../base/ports.ts";
import type { RecentValues } from "../../../base/recent-values.ts";
import { inSlices } from "../../../base/slices.ts";
import { code, type ErrorName } from "../../../protocol/errors.ts";
import type { TransactionState as DescribedTransaction } from "../../../protocol/generated/describe-transactions.ts";
import type {
  ListTransactionsRequest,
  ListTransactionsResponse,
} from "../../../protocol/generated/list-transactions.ts";
import { coordinatorError, errorNameOf } from "../coordinator/errors.ts";
import type { TransactionEnd } from "../coordinator/outcome.ts";
import type { PartitionWriter } from "../coordinator/partition-writer.ts";
import { CoordinatorRuntime } from "../coordinator/runtime.ts";
import { describedTransaction, listedTransactions, undescribed } from "./describe.ts";
import type { EndTransaction } from "./end.ts";
import { TransactionHold } from "./hold.ts";
import { type InitProducer, needsProducerId } from "./init-producer.ts";
import { type MarkerOptions, Markers } from "./markers.ts";
import type { TransactionSettings } from "./settings.ts";
import {
  type AddPartitions,
  checkProducer,
  type Producer,
  type TransactionEvent,
  TransactionShard,
  type TransactionState,
} from "./shard.ts";
import { includes, type Transaction } from "./transaction.ts";
import type { MaybePromise, ProducerResult, TransactionCoordinator } from "./transaction-coordinator.ts";

const transactionTopic = "__transaction_state";

/** The most bytes that loading applies in one turn of the event loop. */
const loadSliceBytes = 256 * 1024;

export interface TransactionCoordinatorOptions extends Pick<MarkerOptions, "leaderOf" | "send"> {
  readonly settings: TransactionSettings;
  readonly writer: PartitionWriter;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly released?: (bytes: number) => void;
  /** Rejects with KafkaError if the controller allocates no block. */
  takeProducerId(): MaybePromise<number>;
}

const failure = (error: ErrorName): ProducerResult => ({ error, producerId: -1, producerEpoch: -1 });
const accepted = ({ producerId, producerEpoch }: Producer): ProducerResult => ({
  error: "NONE",
  producerId,
  producerEpoch,
});

export class TransactionCoordinatorService implements TransactionCoordinator {
  readonly hold: TransactionHold;
  private readonly options: TransactionCoordinatorOptions;
  private readonly runtime: CoordinatorRuntime<TransactionState, TransactionEvent, TransactionShard>;
  private readonly markers: Markers;
  /** 0 until the topic exists. */
  private partitions = 0;
  private closed = false;

  constructor(options: TransactionCoordinatorOptions) {
    this.options = options;
    const { settings, writer, clock, logger } = options;
    this.hold = new TransactionHold(clock);
    this.markers = new Markers({
      clock,
      logger,
      leaderOf: (topic, partition) => options.leaderOf(topic, partition),
      send: (brokerId, request) => options.send(brokerId, request),
      complete: (partition, transaction) => this.complete(partition, transaction),
    });
    this.runtime = new CoordinatorRuntime(
      {
        topic: transactionTopic,
        writer,
        clock,
        logger,
        released: options.released,
        writeTimeoutMs: () => settings.writeTimeoutMs,
        loadBytesMax: () => Math.min(settings.loadBytes, loadSliceBytes),
        codec: () => "none",
      },
      () => new TransactionShard(settings, logger),
      (partition, leaderEpoch, state) => {
        if (state === null) this.markers.drop(partition);
        else this.markers.update(partition, leaderEpoch, state.ending);
      },
    );
  }

  // Metadata events

  onTopic(partitions: number): void {
    this.partitions = partitions;
  }

  onElection(partition: number, leaderEpoch: number): void {
    void this.runtime.elect(partition, leaderEpoch);
  }

  onResignation(partition: number, leaderEpoch: number | null): void {
    this.runtime.resign(partition, leaderEpoch);
  }

  get loadMs(): RecentValues {
    return this.runtime.loadMs;
  }

  close(): void {
    this.closed = true;
    this.hold.end();
    this.markers.close();
    this.runtime.close();
  }

  partitionFor(transactionalId: string): number {
    return absoluteInt32(javaHash(transactionalId)) % (this.partitions || this.options.settings.topicPartitions);
  }

  // Producers

  initProducer(request: Omit<InitProducer, "freshProducerId">): MaybePromise<ProducerResult> {
    const { transactionalId, timeoutMs } = request;
    if (transactionalId === "") return failure("INVALID_REQUEST");
    if (timeoutMs <= 0 || timeoutMs > this.options.settings.timeoutMaxMs) return failure("INVALID_TRANSACTION_TIMEOUT");
    return this.withProducerId(
      transactionalId,
      needsProducerId,
      (freshProducerId) =>
        this.runtime.write(this.partitionFor(transactionalId), (shard, nowMs) =>
          shard.initProducer({ ...request, freshProducerId }, nowMs),
        ),
      (producer) => (producer === null ? failure("CONCURRENT_TRANSACTIONS") : accepted(producer)),
    );
  }

  addPartitions(request: AddPartitions): MaybePromise<ErrorName> {
    if (request.transactionalId === "") return "INVALID_REQUEST";
    const add = () =>
      this.runtime.write(this.partitionFor(request.transactionalId), (shard, nowMs) =>
        shard.addPartitions(request, nowMs),
      );
    return this.retryAfterMarkers(
      request.transactionalId,
      () =>
        this.respond<void, ErrorName>(
          add,
          () => "NONE",
          (error) => error,
        ),
      (error) => error,
    );
  }

  verifyPartitions(request: AddPartitions): (topic: string, partition: number) => ErrorName {
    const { transactionalId } = request;
    if (transactionalId === "") return () => "INVALID_REQUEST";
    try {
      const { partitions } = this.runtime.read(this.partitionFor(transactionalId), (_, { transactions }) => {
        const transaction = transactions.get(transactionalId);
        if (transaction !== undefined) checkProducer(transaction, request);
        return transaction ?? { partitions: null };
      });
      if (partitions === null) return () => "INVALID_PRODUCER_ID_MAPPING";
      return (topic, partition) => (includes(partitions, topic, partition) ? "NONE" : "TRANSACTION_ABORTABLE");
    } catch (cause) {
      const error = this.errorFor(cause);
      return () => error;
    }
  }

  endTransaction(request: Omit<EndTransaction, "freshProducerId">): MaybePromise<ProducerResult> {
    const { transactionalId } = request;
    if (transactionalId === "") return failure("INVALID_REQUEST");
    return this.withProducerId(
      transactionalId,
      (transaction) => transaction !== undefined && needsProducerId(transaction),
      (freshProducerId) =>
        this.runtime.write(this.partitionFor(transactionalId), (shard, nowMs) =>
          shard.endTransaction({ ...request, freshProducerId }, nowMs),
        ),
      accepted,
    );
  }

  async writeMarker(partition: number, end: TransactionEnd): Promise<number> {
    try {
      await this.runtime.endTransaction(partition, end);
      return code("NONE");
    } catch (cause) {
      const error = errorNameOf(cause);
      const isElsewhere = error === "NOT_COORDINATOR" || error === "COORDINATOR_LOAD_IN_PROGRESS";
      return code(isElsewhere ? "NOT_LEADER_OR_FOLLOWER" : error);
    }
  }

  // Administration

  describeTransaction(transactionalId: string): DescribedTransaction {
    if (this.closed) return undescribed(transactionalId, "COORDINATOR_NOT_AVAILABLE");
    if (transactionalId === "") return undescribed(transactionalId, "INVALID_REQUEST");
    try {
      const partition = this.partitionFor(transactionalId);
      const left = this.markers.leftOf(partition, transactionalId);
      return this.runtime.read(partition, (_, state) => describedTransaction(state, transactionalId, left));
    } catch (cause) {
      return undescribed(transactionalId, this.errorFor(cause));
    }
  }

  listTransactions(request: ListTransactionsRequest): MaybePromise<ListTransactionsResponse> {
    const empty = { throttleTimeMs: 0, errorCode: 0, unknownStateFilters: [], transactionStates: [] };
    if (this.closed) return { ...empty, errorCode: code("COORDINATOR_NOT_AVAILABLE") };
    const states: TransactionState[] = [];
    for (const partition of this.runtime.partitions()) {
      try {
        states.push(this.runtime.read(partition, (_, state) => state));
      } catch (cause) {
        const error = this.errorFor(cause);
        if (error !== "NOT_COORDINATOR") return { ...empty, errorCode: code(error) };
      }
    }
    const { clock } = this.options;
    return inSlices(clock, "ListTransactions", listedTransactions(states, request, clock.nowMs()));
  }

  /**
   * Returns false if the write failed and must be retried, even after NOT_COORDINATOR. A broker that has lost the
   * partition stops at its resignation, and one whose disk is full remains the coordinator.
   */
  private async complete(partition: number, transaction: Transaction): Promise<boolean> {
    try {
      await this.runtime.write(partition, (shard, nowMs) => shard.completeTransaction(transaction, nowMs));
      return true;
    } catch (cause) {
      this.errorFor(cause); // logs an unexpected error
      return false;
    }
  }

  /** Allocates a producer id only for a new transactional id or an exhausted epoch, and then runs the operation. */
  private withProducerId<Reply>(
    transactionalId: string,
    needsId: (transaction: Transaction | undefined) => boolean,
    run: (freshProducerId: number | null) => MaybePromise<Reply>,
    response: (reply: Reply) => ProducerResult,
  ): MaybePromise<ProducerResult> {
    const write = (): MaybePromise<Reply> => {
      const isNeeded = this.runtime.read(this.partitionFor(transactionalId), ({ state }) =>
        needsId(state.transactions.get(transactionalId)),
      );
      if (!isNeeded) return run(null);
      const taken = this.options.takeProducerId();
      return typeof taken === "number" ? run(taken) : taken.then(run);
    };
    return this.retryAfterMarkers(
      transactionalId,
      () => this.respond(write, response, failure),
      ({ error }) => error,
    );
  }

  /** Waits briefly for the previous transaction's markers instead of returning CONCURRENT_TRANSACTIONS (ADR 19). */
  private retryAfterMarkers<Response>(
    transactionalId: string,
    run: () => MaybePromise<Response>,
    errorOf: (response: Response) => ErrorName,
  ): MaybePromise<Response> {
    const { released } = this.hold;
    if (released !== null) return released.then(() => this.retryAfterMarkers(transactionalId, run, errorOf));
    const orLater = (response: Response): MaybePromise<Response> => {
      if (errorOf(response) !== "CONCURRENT_TRANSACTIONS") return response;
      const over = this.markers.awaitMarkers(this.partitionFor(transactionalId), transactionalId);
      return over === null ? response : over.then(() => this.retryAfterMarkers(transactionalId, run, errorOf));
    };
    const response = run();
    return response instanceof Promise ? response.then(orLater) : orLater(response);
  }

  private respond<Reply, Response>(
    run: () => MaybePromise<Reply>,
    response: (reply: Reply) => Response,
    onError: (error: ErrorName) => Response,
  ): MaybePromise<Response> {
    try {
      const reply = run();
      if (!(reply instanceof Promise)) return response(reply);
      return reply.then(response, (cause) => onError(this.errorFor(cause)));
    } catch (cause) {
      return onError(this.errorFor(cause));
    }
  }

  private errorFor(cause: unknown): ErrorName {
    const name = errorNameOf(cause);
    if (name === "UNKNOWN_SERVER_ERROR")
      this.options.logger.error(`Unexpected error in the transaction coordinator: ${String(cause)}`);
    return coordinatorError(name);
  }
}
