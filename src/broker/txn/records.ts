/**
 * Encodes and decodes the records of `__transaction_state`, as Kafka's TransactionLog does. A key begins with its type
 * (int16), and a value with its version (int16).
 */

import { Reader } from "../../../protocol/bytes/reader.ts";
import { Writer } from "../../../protocol/bytes/writer.ts";
import { TransactionLogKey } from "../../../protocol/generated/records/transaction/transaction-log-key.ts";
import { TransactionLogValue } from "../../../protocol/generated/records/transaction/transaction-log-value.ts";
import type { ShardRecord } from "../coordinator/outcome.ts";
import { NO_PRODUCER_EPOCH, type Partitions, type Transaction, transactionStatuses } from "./transaction.ts";

const transactionLog = 0;
const firstFlexible = 1;
/** The states in which InitProducerId leaves a transactional id. */
const statusesWithLastEpoch: ReadonlySet<Transaction["status"]> = new Set(["Empty", "PrepareAbort", "CompleteAbort"]);

export type TransactionRecord =
  | { readonly type: "transaction"; readonly transactionalId: string; readonly transaction: Transaction | null }
  /** A type or version of a later Kafka release. It is skipped, and stays in the log. */
  | { readonly type: "other" };

/** @throws DecodeError if a record of a known type is malformed. */
export function readRecord(key: Uint8Array, value: Uint8Array | null): TransactionRecord {
  const fromKey = new Reader(key);
  if (fromKey.int16() !== transactionLog) return { type: "other" };
  const { transactionalId } = TransactionLogKey.read(fromKey, 0);
  if (value === null) return { type: "transaction", transactionalId, transaction: null };
  const from = new Reader(value);
  const version = from.int16();
  if (version < TransactionLogValue.versions[0] || version > TransactionLogValue.versions[1]) return { type: "other" };
  return { type: "transaction", transactionalId, transaction: fromValue(transactionalId, from, version) };
}

/** With the last producer epoch, the next coordinator recognizes a repeated InitProducerId (KAFKA-20357). */
function lastEpochToStore({ status, lastProducerEpoch }: Transaction): number | undefined {
  return lastProducerEpoch !== NO_PRODUCER_EPOCH && statusesWithLastEpoch.has(status) ? lastProducerEpoch : undefined;
}

function fromValue(transactionalId: string, from: Reader, version: number): Transaction {
  const value = TransactionLogValue.read(from, version);
  const partitions: Partitions = new Map(
    (value.transactionPartitions ?? []).map(({ topic, partitionIds }) => [topic, new Set(partitionIds)]),
  );
  return {
    transactionalId,
    status: transactionStatuses[value.transactionStatus] ?? "Empty",
    producerId: value.producerId,
    producerEpoch: value.producerEpoch,
    previousProducerId: value.previousProducerId,
    nextProducerId: value.nextProducerId,
    lastProducerEpoch: value.lastProducerEpoch ?? NO_PRODUCER_EPOCH,
    timeoutMs: value.transactionTimeoutMs,
    partitions,
    startedMs: value.transactionStartTimestampMs,
    updatedMs: value.transactionLastUpdateTimestampMs,
    version: value.clientTransactionVersion,
  };
}

/** From the cluster's transaction.version 1 on, the value is flexible and has the tagged fields. */
export function transactionRecord(transaction: Transaction, transactionVersion: number): ShardRecord {
  const flexible = transactionVersion >= 1;
  const to = new Writer();
  to.int16(flexible ? firstFlexible : 0);
  const value: TransactionLogValue = {
    producerId: transaction.producerId,
    previousProducerId: flexible ? transaction.previousProducerId : -1,
    nextProducerId: flexible ? transaction.nextProducerId : -1,
    producerEpoch: transaction.producerEpoch,
    nextProducerEpoch: NO_PRODUCER_EPOCH,
    transactionTimeoutMs: transaction.timeoutMs,
    transactionStatus: transactionStatuses.indexOf(transaction.status),
    transactionPartitions:
      transaction.status === "Empty"
        ? null
        : [...transaction.partitions].map(([topic, indexes]) => ({ topic, partitionIds: [...indexes] })),
    transactionLastUpdateTimestampMs: transaction.updatedMs,
    transactionStartTimestampMs: transaction.startedMs,
    clientTransactionVersion: flexible ? transaction.version : 0,
    lastProducerEpoch: lastEpochToStore(transaction),
  };
  TransactionLogValue.write(to, value, flexible ? firstFlexible : 0);
  return { key: keyOf(transaction.transactionalId), value: to.finishBytes() };
}

export function transactionTombstone(transactionalId: string): ShardRecord {
  return { key: keyOf(transactionalId), value: null };
}

function keyOf(transactionalId: string): Uint8Array {
  const to = new Writer(64);
  to.int16(transactionLog);
  TransactionLogKey.write(to, { transactionalId }, 0);
  return to.finishBytes();
}
