/**
 * The state machine of one `__transaction_state` partition. Operations return an Outcome, and `apply` applies its
 * records. Prepared transactions are also kept in `ending`; markers.ts sends their markers once that state is
 * committed.
 */
import { PersistentMap } from "../../../base/persistent-map.ts";
import type { Logger } from "../../../base/ports.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { Draft } from "../coordinator/draft.ts";
import type { AppliedRecord, Outcome, Shard, TicketResponse } from "../coordinator/outcome.ts";
import { abortAndFence, complete, type EndTransaction, endTransaction } from "./end.ts";
import { type InitProducer, initProducer } from "./init-producer.ts";
import { readRecord, transactionRecord, transactionTombstone } from "./records.ts";
import type { TransactionSettings } from "./settings.ts";
import {
  changed,
  FENCING_EPOCH,
  includesAll,
  isEnding,
  NO_PRODUCER_EPOCH,
  newTransaction,
  type Partitions,
  type Transaction,
  union,
} from "./transaction.ts";

export interface TransactionState {
  readonly transactions: PersistentMap<string, Transaction>;
  /** The transactions in PrepareCommit or PrepareAbort. */
  readonly ending: PersistentMap<string, Transaction>;
  /** Each `lastProducerEpoch` that is not -1. Only some records have it, and none before transaction.version 1. */
  readonly lastEpochs: PersistentMap<string, number>;
}

const emptyState: TransactionState = {
  transactions: PersistentMap.empty(),
  ending: PersistentMap.empty(),
  lastEpochs: PersistentMap.empty(),
};

export type TransactionEvent = "abortTimedOut" | "removeExpired";

export interface Producer {
  readonly producerId: number;
  readonly producerEpoch: number;
}

export interface AddPartitions extends Producer {
  readonly transactionalId: string;
  readonly partitions: Partitions;
  /** The producer's transaction version. */
  readonly version: number;
}

type TransactionOutcome<Reply> = Outcome<Reply, TransactionEvent>;

const IDS_PER_SLICE = 256;

export class TransactionShard implements Shard<TransactionState, TransactionEvent> {
  state: TransactionState = emptyState;
  /** The checks of all transactional ids that are under way. */
  private readonly passes = new Map<TransactionEvent, { readonly ids: Iterator<string>; removed: number }>();
  /**
   * For how long the checks have seen each transaction open, at least. While two clocks are a month apart, its start
   * time would let it block `read_committed` consumers for that month.
   */
  private readonly seenOpen = new Map<string, { readonly startedMs: number; readonly openMs: number }>();
  private readonly settings: TransactionSettings;
  private readonly log: Logger;

  constructor(settings: TransactionSettings, log: Logger) {
    this.settings = settings;
    this.log = log;
  }

  // Operations, which throw KafkaError

  /** The reply is null if the previous producer's transaction is being aborted, and the client must retry. */
  initProducer(request: InitProducer, nowMs: number): TransactionOutcome<Producer | null> {
    const draft = new Draft<TransactionEvent>();
    const { transactionalId, freshProducerId } = request;
    let transaction = this.state.transactions.get(transactionalId);
    if (transaction === undefined) {
      if (freshProducerId === null) throw new KafkaError("COORDINATOR_LOAD_IN_PROGRESS");
      transaction = newTransaction(transactionalId, freshProducerId, nowMs);
    }
    const next = initProducer(transaction, request, nowMs, this.settings.transactionVersion);
    this.put(draft, next);
    return draft.outcome(isEnding(next) ? null : next);
  }

  addPartitions(request: AddPartitions, nowMs: number): TransactionOutcome<void> {
    const draft = new Draft<TransactionEvent>();
    const transaction = this.require(request.transactionalId);
    if (isEnding(transaction)) throw new KafkaError("CONCURRENT_TRANSACTIONS");
    checkProducer(transaction, request);
    const isOpen = transaction.status === "Ongoing";
    if (isOpen && includesAll(transaction.partitions, request.partitions)) return draft.outcome(undefined);
    const next = changed(transaction, nowMs, {
      status: "Ongoing",
      partitions: union(transaction.partitions, request.partitions),
      startedMs: isOpen ? transaction.startedMs : nowMs,
      version: request.version,
    });
    this.put(draft, next);
    return draft.outcome(undefined);
  }

  /** The reply is the id and epoch for the producer's next transaction. */
  endTransaction(request: EndTransaction, nowMs: number): TransactionOutcome<Producer> {
    const draft = new Draft<TransactionEvent>();
    const transaction = this.require(request.transactionalId);
    const next = endTransaction(transaction, request, nowMs);
    if (next === transaction) return draft.outcome(transaction);
    this.put(draft, next);
    return draft.outcome(complete(next, nowMs));
  }

  /** Called when all markers are written. Does nothing if the transaction is no longer the prepared one. */
  completeTransaction({ transactionalId, producerId, producerEpoch }: Transaction, nowMs: number) {
    const draft = new Draft<TransactionEvent>();
    const ending = this.state.ending.get(transactionalId);
    if (ending?.producerId === producerId && ending.producerEpoch === producerEpoch) {
      this.put(draft, complete(ending, nowMs));
    }
    return draft.outcome<void>(undefined);
  }

  // Callbacks of the runtime

  apply({ key, value }: AppliedRecord): void {
    const record = readRecord(key, value);
    if (record.type === "other") return;
    const { transactionalId, transaction } = record;
    const { transactions, ending, lastEpochs } = this.state;
    if (transaction === null) {
      this.state = {
        transactions: transactions.without(transactionalId),
        ending: ending.without(transactionalId),
        lastEpochs: lastEpochs.without(transactionalId),
      };
      return;
    }
    const known = {
      ...transaction,
      lastProducerEpoch: lastEpochs.get(transactionalId) ?? transaction.lastProducerEpoch,
    };
    this.state = {
      transactions: transactions.with(transactionalId, known),
      ending: isEnding(known) ? ending.with(transactionalId, known) : ending.without(transactionalId),
      lastEpochs,
    };
  }

  /** `__transaction_state` has no transactional records. */
  applyMarker(): void {}

  loaded(): TransactionOutcome<void> {
    const draft = new Draft<TransactionEvent>();
    draft.setTimer("abortTimedOut", this.settings.timeoutCheckIntervalMs, "abortTimedOut");
    draft.setTimer("removeExpired", this.settings.expiryCheckIntervalMs, "removeExpired");
    return draft.outcome(undefined);
  }

  unloaded(): TicketResponse[] {
    return [];
  }

  fire(event: TransactionEvent, nowMs: number, expiryMs: number = nowMs): TransactionOutcome<void> {
    const draft = new Draft<TransactionEvent>();
    draft.splittable();
    const pass = this.passes.get(event) ?? { ids: this.state.transactions.keys(), removed: 0 };
    this.passes.set(event, pass);
    for (let checked = 0; checked < IDS_PER_SLICE; checked++) {
      const next = pass.ids.next();
      if (next.done === true) {
        this.passes.delete(event);
        if (pass.removed > 0) this.log.info(`Removed ${pass.removed} expired transactional ids`);
        break;
      }
      const transaction = this.state.transactions.get(next.value); // it may have changed since the pass began
      if (transaction === undefined) continue;
      if (event === "abortTimedOut") this.abortIfTimedOut(draft, transaction, nowMs, expiryMs);
      else if (this.removeIfExpired(draft, transaction, expiryMs)) pass.removed++;
    }
    const { timeoutCheckIntervalMs, expiryCheckIntervalMs } = this.settings;
    const intervalMs = event === "abortTimedOut" ? timeoutCheckIntervalMs : expiryCheckIntervalMs;
    draft.setTimer(event, this.passes.has(event) ? 0 : intervalMs, event);
    return draft.outcome(undefined);
  }

  settled(): TransactionOutcome<void> {
    return new Draft<TransactionEvent>().outcome(undefined);
  }

  private abortIfTimedOut(
    draft: Draft<TransactionEvent>,
    transaction: Transaction,
    nowMs: number,
    expiryMs: number,
  ): void {
    const { transactionalId, status, startedMs, timeoutMs } = transaction;
    const seen = this.seenOpen.get(transactionalId);
    this.seenOpen.delete(transactionalId);
    if (status !== "Ongoing") return;
    const openMs = seen?.startedMs === startedMs ? seen.openMs + this.settings.timeoutCheckIntervalMs : 0;
    this.seenOpen.set(transactionalId, { startedMs, openMs });
    // It began under a clock that was ahead. Its timeout counts from now, instead of from when that time comes.
    if (startedMs > nowMs + timeoutMs) this.put(draft, changed(transaction, nowMs, { startedMs: nowMs }));
    if (startedMs + timeoutMs >= expiryMs && openMs <= timeoutMs) return;
    this.log.info(
      `Starting rollback of ongoing transaction for transactionalId ${transactionalId} due to timeout (${timeoutMs} ms)`,
    );
    this.put(draft, abortAndFence(transaction, nowMs, this.settings.transactionVersion, null));
  }

  private removeIfExpired(draft: Draft<TransactionEvent>, transaction: Transaction, expiryMs: number): boolean {
    const untilMs = expiryMs - this.settings.idExpirationMs;
    if (transaction.status === "Ongoing" || isEnding(transaction) || transaction.updatedMs > untilMs) return false;
    this.seenOpen.delete(transaction.transactionalId);
    draft.write(transactionTombstone(transaction.transactionalId));
    return true;
  }

  private put(draft: Draft<TransactionEvent>, next: Transaction): void {
    const { transactionalId, lastProducerEpoch } = next;
    const { lastEpochs } = this.state;
    const noted =
      lastProducerEpoch === NO_PRODUCER_EPOCH
        ? lastEpochs.without(transactionalId)
        : lastEpochs.with(transactionalId, lastProducerEpoch);
    this.state = { ...this.state, lastEpochs: noted };
    draft.write(transactionRecord(next, this.settings.transactionVersion));
  }

  private require(transactionalId: string): Transaction {
    const transaction = this.state.transactions.get(transactionalId);
    if (transaction === undefined) throw new KafkaError("INVALID_PRODUCER_ID_MAPPING");
    return transaction;
  }
}

/** @throws KafkaError INVALID_PRODUCER_ID_MAPPING, PRODUCER_FENCED, CONCURRENT_TRANSACTIONS. */
export function checkProducer(transaction: Transaction, { producerId, producerEpoch }: Producer): void {
  if (transaction.producerId !== producerId) throw new KafkaError("INVALID_PRODUCER_ID_MAPPING");
  if (transaction.producerEpoch !== producerEpoch || producerEpoch === FENCING_EPOCH) {
    throw new KafkaError("PRODUCER_FENCED");
  }
  if (isEnding(transaction)) throw new KafkaError("CONCURRENT_TRANSACTIONS");
}
