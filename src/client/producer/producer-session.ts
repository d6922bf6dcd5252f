/** The producer id of an idempotent producer, and the open transaction of a transactional one. */

import { code, KafkaError } from "../../../protocol/errors.ts";
import { AddOffsetsToTxn, type AddOffsetsToTxnRequest } from "../../../protocol/generated/add-offsets-to-txn.ts";
import { AddPartitionsToTxn } from "../../../protocol/generated/add-partitions-to-txn.ts";
import { EndTxn } from "../../../protocol/generated/end-txn.ts";
import { InitProducerId, type InitProducerIdRequest } from "../../../protocol/generated/init-producer-id.ts";
import type { Client } from "../client.ts";
import { isError } from "../consumer/membership.ts";
import { CoordinatorConnection } from "../coordinator-connection.ts";
import {
  ClientError,
  check,
  isMissingTopic,
  isRetriable,
  missingPartitionError,
  nullIfUnavailable,
} from "../errors.ts";
import { byTopic, partitionName } from "../topic-partitions.ts";
import type { PartitionQueue } from "./partition-queue.ts";
import type { ProducerId } from "./sequence.ts";
import type { ProducerSettings } from "./settings.ts";

/** The last versions of the transaction protocol in which the client adds partitions itself (before KIP-890). */
const ADD_PARTITIONS_VERSION_MAX = 3;
const END_TXN_VERSION_MAX = 4;
/** The result of the other partitions, if one has an error. That error is the one to report. */
const NOT_ATTEMPTED = code("OPERATION_NOT_ATTEMPTED");
const BUMP_VERSION_MIN = 3;
/** As Java's producer sends it. */
const NO_TRANSACTION_TIMEOUT_MS = 0x7fff_ffff;

export interface ProducerSession {
  /** Null without idempotence. */
  readonly producer: ProducerId | null;
  readonly transaction: Transaction | null;
  /** Of the cluster that has given an idempotent producer its id, if the client knew it. */
  readonly clusterId?: string | null;
}

/** With `previous`, the coordinator rejects the request if another producer has the transactional id (KIP-360). */
export async function openSession(
  client: Client,
  settings: ProducerSettings,
  previous: { readonly producer: ProducerId; readonly failure: unknown } | null = null,
): Promise<ProducerSession> {
  if (!settings.isIdempotent) return { producer: null, transaction: null };
  const { transactionalId, transactionTimeoutMs, blockMsMax: timeoutMs } = settings;
  if (transactionalId === null) {
    const { clusterId } = client;
    const granted = client.retry(() => newProducerId(client), { timeoutMs });
    const producer = await (settings.isIdempotenceOptional === true ? granted.catch(nullIfUnavailable) : granted);
    return { producer, transaction: null, clusterId };
  }
  const first = initRequest(transactionalId, transactionTimeoutMs);
  const request = (version: number): InitProducerIdRequest => {
    if (previous === null) return first;
    const { producer, failure } = previous;
    if (version >= BUMP_VERSION_MIN) return { ...first, producerId: producer.id, producerEpoch: producer.epoch };
    // An older coordinator would let a fenced producer take the id back.
    if (!isError(failure, "INVALID_PRODUCER_EPOCH")) return first;
    throw new ClientError("Another producer has taken the transactional id.", { cause: failure });
  };
  const coordinator = new CoordinatorConnection(client, "transaction", transactionalId);
  const response = await coordinator.send(InitProducerId, request, (result) => [result], { retry: { timeoutMs } });
  const producer = { id: response.producerId, epoch: response.producerEpoch };
  return { producer, transaction: new Transaction(coordinator, transactionalId, producer) };
}

/** One attempt, for an idempotent producer. @throws KafkaError */
export async function newProducerId(client: Client): Promise<ProducerId> {
  const response = await client.sendToAny(InitProducerId, initRequest(null, NO_TRANSACTION_TIMEOUT_MS));
  check(response);
  return { id: response.producerId, epoch: response.producerEpoch };
}

function initRequest(transactionalId: string | null, transactionTimeoutMs: number): InitProducerIdRequest {
  return {
    transactionalId,
    transactionTimeoutMs,
    producerId: -1,
    producerEpoch: -1,
    enable2Pc: false,
    keepPreparedTxn: false,
  };
}

/** A transaction begins with the first batch after the previous one has ended. */
export class Transaction {
  /**
   * A TxnOffsetCommit with topic ids got no response, so it may still arrive after its transaction has ended. It
   * would then begin the next transaction, with its old offsets. A new producer epoch fences it.
   */
  hasUnansweredOffsets = false;
  readonly #coordinator: CoordinatorConnection;
  readonly #id: string;
  readonly #producer: ProducerId;
  readonly #partitions = new Set<PartitionQueue>();
  #hasGroup = false;
  #lastAdd: Promise<void> = Promise.resolve();

  constructor(coordinator: CoordinatorConnection, id: string, producer: ProducerId) {
    this.#coordinator = coordinator;
    this.#id = id;
    this.#producer = producer;
  }

  /** Calls resolve in their order, so batches keep theirs. After a failure all later calls reject. */
  add(queues: readonly PartitionQueue[]): Promise<void> {
    this.#lastAdd = this.#lastAdd.then(async () => {
      const missing = queues.filter((queue) => !this.#partitions.has(queue));
      if (missing.length === 0) return;
      const request = {
        transactions: [],
        v3AndBelowTransactionalId: this.#id,
        v3AndBelowProducerId: this.#producer.id,
        v3AndBelowProducerEpoch: this.#producer.epoch,
        v3AndBelowTopics: byTopic(missing, (name, items) => ({
          name,
          partitions: items.map((each) => each.partition),
        })),
      };
      // A partition that is rejected because of another one's error is worth another attempt.
      const when = (failure: unknown): boolean =>
        isRetriable(failure) || (failure instanceof KafkaError && failure.error === "OPERATION_NOT_ATTEMPTED");
      await this.#coordinator
        .send(
          AddPartitionsToTxn,
          request,
          (response) =>
            response.resultsByTopicV3AndBelow
              .flatMap((topic) => topic.resultsByPartition)
              .map((result) => ({ errorCode: result.partitionErrorCode }))
              .sort((a, b) => Number(a.errorCode === NOT_ATTEMPTED) - Number(b.errorCode === NOT_ATTEMPTED)),
          { versionMax: ADD_PARTITIONS_VERSION_MAX, retry: { when } },
        )
        .catch((failure: unknown) => {
          if (!isMissingTopic(failure)) throw failure;
          // All later calls reject in the same way, so their batches must not be retried.
          const cause = missingPartitionError(missing.map(partitionName));
          throw new ClientError(cause.message, { cause });
        });
      for (const queue of missing) this.#partitions.add(queue);
    });
    return this.#lastAdd;
  }

  /** Lets the transaction commit offsets of a group. Resolves with the fields that TxnOffsetCommit needs. */
  async addGroup(groupId: string): Promise<AddOffsetsToTxnRequest> {
    const { id: producerId, epoch: producerEpoch } = this.#producer;
    const request = { transactionalId: this.#id, producerId, producerEpoch, groupId };
    await this.#coordinator.send(AddOffsetsToTxn, request, (response) => [response]);
    this.#hasGroup = true;
    return request;
  }

  /** No batch may be in flight. */
  async end(committed: boolean): Promise<void> {
    if (this.#partitions.size === 0 && !this.#hasGroup) return;
    const { id: producerId, epoch: producerEpoch } = this.#producer;
    const request = { transactionalId: this.#id, producerId, producerEpoch, committed };
    await this.#coordinator.send(EndTxn, request, (response) => [response], { versionMax: END_TXN_VERSION_MAX });
    this.#partitions.clear();
    this.#hasGroup = false;
  }
}
