/**
 * Before a transaction's first batch is appended to a partition, the broker verifies that the coordinator has added
 * that partition to the transaction (KIP-890). With transaction.version 2 the same request adds it.
 */
import { NameMap } from "../../../../base/name-map.ts";
import { type ErrorName, KafkaError } from "../../../../protocol/errors.ts";
import type { AddPartitionsToTxnTopic } from "../../../../protocol/generated/add-partitions-to-txn.ts";
import type { TransactionFacts, Verification } from "../../../../storage/producer-state/verification.ts";
import { errorNameOf } from "../../partition/error-codes.ts";
import { partitionKey } from "../../txn/verifier.ts";
import type { Services } from "../handler/services.ts";

export interface TransactionalBatch {
  readonly topic: string;
  readonly partition: number;
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly baseSequence: number;
}

export interface TransactionalRequest {
  readonly transactionalId: string;
  /** Verification also adds the partitions to the transaction. */
  readonly adds: boolean;
  /** The client supports TRANSACTION_ABORTABLE. */
  readonly supportsAbortable: boolean;
  readonly batches: readonly TransactionalBatch[];
}

export class TransactionCheck {
  private readonly services: Services;
  private readonly request: TransactionalRequest;
  private readonly isEnabled: boolean;
  private readonly verified = new NameMap<Verification>();
  private readonly errors = new NameMap<ErrorName>();

  /** @throws INVALID_PRODUCER_ID_MAPPING for records of several producers. */
  constructor(services: Services, request: TransactionalRequest) {
    this.services = services;
    this.request = request;
    this.isEnabled = services.config.get("transaction.partition.verification.enable");
    const [first, ...others] = request.batches;
    if (first !== undefined && !others.every((each) => isSameProducer(each, first))) {
      throw new KafkaError("INVALID_PRODUCER_ID_MAPPING", "Transactional records contained more than one producer ID");
    }
  }

  /** Returns null if no partition needs the coordinator. Otherwise resolves when all results are known. */
  verify(): Promise<void> | null {
    if (!this.request.adds && !this.isEnabled) return null;
    this.start();
    return this.verified.size === 0 ? null : this.sendToCoordinator();
  }

  /**
   * As `verify`, but with transaction.version 2 it retries while the producer's previous transaction is completing.
   * That is faster than a retry by the client.
   */
  verifyWithRetry(): Promise<void> | null {
    const pending = this.verify();
    return pending === null && !this.isConcurrent ? null : this.repeat(pending);
  }

  /** The verification state that the log checks at the append. */
  factsOf(topic: string, partition: number): TransactionFacts {
    return this.isEnabled ? { verified: this.verified.get(partitionKey(topic, partition)) ?? null } : {};
  }

  errorOf(topic: string, partition: number): ErrorName | null {
    return this.errors.get(partitionKey(topic, partition)) ?? null;
  }

  private get isConcurrent(): boolean {
    return this.request.adds && [...this.errors.values()].includes("CONCURRENT_TRANSACTIONS");
  }

  private async repeat(first: Promise<void> | null): Promise<void> {
    const { clock, config } = this.services;
    const limitMs = Math.min(
      config.get("add.partitions.to.txn.retry.backoff.max.ms"),
      config.get("request.timeout.ms"),
    );
    const startedMs = clock.ticksMs();
    let pending = first;
    for (;;) {
      await pending;
      if (!this.isConcurrent || clock.ticksMs() - startedMs >= limitMs) return;
      await new Promise<void>((resolve) => {
        clock.after(config.get("add.partitions.to.txn.retry.backoff.ms"), resolve);
      });
      pending = this.verify();
    }
  }

  private start(): void {
    this.verified.clear();
    this.errors.clear();
    const { replicas, clusterClock } = this.services;
    const { batches, adds } = this.request;
    for (const each of batches) {
      const key = partitionKey(each.topic, each.partition);
      if (!Number.isSafeInteger(each.producerId)) {
        this.errors.set(key, "INVALID_PRODUCER_ID_MAPPING"); // no coordinator issues or accepts such an id
        continue;
      }
      try {
        const replica = replicas.online(each.topic, each.partition);
        replica.checkLeader();
        const verification = replica.log.producers.startVerification({ ...each, adds }, clusterClock.nowMs());
        if (verification !== null) this.verified.set(key, verification);
      } catch (cause) {
        this.errors.set(key, errorNameOf(cause));
      }
    }
  }

  private async sendToCoordinator(): Promise<void> {
    const { transactionalId, adds, supportsAbortable, batches } = this.request;
    const pending = batches.filter(({ topic, partition }) => this.verified.has(partitionKey(topic, partition)));
    const { producerId, producerEpoch } = pending[0] as TransactionalBatch;
    const verification = { transactionalId, producerId, producerEpoch, adds, topics: byTopic(pending) };
    for (const [key, error] of await this.services.verifier.verify(verification)) {
      this.errors.set(key, error === "TRANSACTION_ABORTABLE" && !supportsAbortable ? "INVALID_TXN_STATE" : error);
    }
  }
}

const isSameProducer = (a: TransactionalBatch, b: TransactionalBatch): boolean =>
  a.producerId === b.producerId && a.producerEpoch === b.producerEpoch;

function byTopic(batches: readonly TransactionalBatch[]): AddPartitionsToTxnTopic[] {
  const topics = new NameMap<number[]>();
  for (const { topic, partition } of batches) {
    const partitions = topics.get(topic);
    if (partitions === undefined) topics.set(topic, [partition]);
    else partitions.push(partition);
  }
  return [...topics].map(([name, partitions]) => ({ name, partitions }));
}
