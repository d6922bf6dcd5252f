/**
 * The incomplete batches of one partition in send order, with their sequence numbers. No I/O.
 *
 * Until the first acknowledgement, and from any error until all retries are done, the oldest batch is sent alone. This
 * keeps retries in order and among the five batches that a broker remembers. It also gives OUT_OF_ORDER_SEQUENCE_NUMBER
 * a certain meaning for a batch that was sent alone: an earlier batch has failed for good, and nothing that is still
 * queued is in the log. Only then is the epoch bumped (KIP-360) and the queue renumbered, so no retry is a duplicate.
 *
 * All batches in flight are with one broker. Otherwise a new leader could acknowledge five more, and forget a batch
 * that it has replicated, before the old leader's error makes the producer send that batch again.
 *
 * A batch with acks of its own, other than all, has no sequence. Nothing is in flight beside it, which keeps the order.
 */

import { assert } from "../../../base/assert.ts";
import { exponentialBackoffMs } from "../../../base/backoff.ts";
import { errors, KafkaError } from "../../../protocol/errors.ts";
import { NO_SEQUENCE } from "../../../protocol/records/batch.ts";
import { missingPartitionError } from "../errors.ts";
import { partitionName } from "../topic-partitions.ts";
import {
  type Delivery,
  type DeliveryCallback,
  type LogState,
  ProducerBatch,
  type SentRecord,
} from "./producer-batch.ts";
import { isSequenceError, type ProducerId, Sequence } from "./sequence.ts";

export interface QueueSettings {
  readonly batch: Delivery;
  readonly batchSizeBytes: number;
  readonly lingerMs: number;
  readonly retries: number;
  readonly retryBackoffMs: number;
  readonly retryBackoffMaxMs: number;
  readonly deliveryTimeoutMs: number;
  /** A batch also fails when its partition has kept failing for this long. Time in a healthy queue does not count. */
  readonly outageTimeoutMs?: number;
  /** One batch in flight at a time, which keeps the order through retries without idempotence. */
  readonly sendsAlone?: boolean;
  /** Where the broker rules idempotence out, the producer goes on without it. */
  readonly isIdempotenceOptional?: boolean;
  /** A record that the broker rejects for its content fails alone, and its transaction can still be committed. */
  readonly isolatesRejections?: boolean;
}

/** The room that a partition's first batch starts with, unless batch.size is smaller. */
const FIRST_BATCH_BYTES = 16 * 1024;

const contentErrors: ReadonlySet<string> = new Set([
  "INVALID_RECORD",
  "INVALID_TIMESTAMP",
  "MESSAGE_TOO_LARGE",
  "RECORD_LIST_TOO_LARGE",
]);

/** The broker has rejected a batch for what its records hold. */
export const isContentError = (error: Error): boolean => error instanceof KafkaError && contentErrors.has(error.error);

/** The bytes that all queues of a producer hold. */
export interface BufferUsage {
  bytes: number;
}

export class PartitionQueue {
  readonly topic: string;
  readonly partition: number;
  /** The broker that was sent the last batch. */
  sentTo = -1;
  private readonly settings: QueueSettings;
  private readonly usage: BufferUsage;
  private readonly batches: ProducerBatch[] = [];
  private inFlightCount = 0;
  private pipelining = false;
  private sentAlone: ProducerBatch | null = null;
  private consecutiveErrors = 0;
  private retryAtMs = 0;
  private failingSinceMs = Infinity;
  /** The metadata has lacked the partition while a batch was waiting. */
  private isMissing = false;
  /** The topic has a message format from before Kafka 0.11, which has no producer ids. */
  private hasOldFormat = false;
  /** Why batches expire. A batch's own last error may be a sequence error, which only follows from another's. */
  private outageError: KafkaError | null = null;
  /** The next batch starts with room for this much. */
  private lastBatchBytes = FIRST_BATCH_BYTES / 2;
  private sequence = new Sequence();
  /** The id that the sequence belongs to. Null before the first batch, and after `forgetProducer`. */
  private producer: ProducerId | null = null;
  private isSequenceOutdated = false;

  constructor(topic: string, partition: number, settings: QueueSettings, usage: BufferUsage) {
    this.topic = topic;
    this.partition = partition;
    this.settings = settings;
    this.usage = usage;
  }

  get isEmpty(): boolean {
    return this.batches.length === 0;
  }

  /** Adds the record to the open batch. False if there is none, or the record does not fit. */
  tryAppend(record: SentRecord, callback: DeliveryCallback, delivery = this.settings.batch): boolean {
    const open = this.batches[this.batches.length - 1];
    if (open === undefined || open.options !== delivery) return false;
    const before = open.sizeBytes;
    if (!open.tryAppend(record, callback, this.settings.batchSizeBytes)) return false;
    this.usage.bytes += open.sizeBytes - before;
    return true;
  }

  appendToNewBatch(
    record: SentRecord,
    callback: DeliveryCallback,
    nowMs: number,
    delivery = this.settings.batch,
  ): void {
    const batch = new ProducerBatch(delivery, Math.min(this.settings.batchSizeBytes, 2 * this.lastBatchBytes), nowMs);
    batch.tryAppend(record, callback, this.settings.batchSizeBytes);
    this.batches.push(batch);
    this.usage.bytes += batch.sizeBytes;
  }

  /** When the next batch may be sent; Infinity if there is none, or it must wait for a response. */
  readyAtMs(ignoreLinger: boolean): number {
    const next = this.batches[this.inFlightCount];
    if (next === undefined || (this.inFlightCount > 0 && !this.mayPipeline(next))) return Infinity;
    const isFull = next !== this.batches.at(-1) || next.isClosed || next.sizeBytes >= this.settings.batchSizeBytes;
    return Math.max(this.retryAtMs, isFull || ignoreLinger ? 0 : next.createdMs + this.settings.lingerMs);
  }

  /** False while another broker has yet to respond. */
  maySendTo(brokerId: number): boolean {
    return this.inFlightCount === 0 || brokerId === this.sentTo;
  }

  isInFlightTo(brokerId: number): boolean {
    return this.inFlightCount > 0 && brokerId === this.sentTo;
  }

  /** The batch that `take` returns next. */
  peek(): ProducerBatch {
    return this.batches[this.inFlightCount] as ProducerBatch;
  }

  /** Closes the next batch and counts it as in flight. `producer` is null without idempotence. */
  take(producer: ProducerId | null): ProducerBatch {
    if (this.isSequenceOutdated) this.restartSequence();
    this.producer ??= producer;
    const batch = this.peek();
    const bytes = batch.close();
    this.isMissing = false;
    this.lastBatchBytes = batch.sizeBytes;
    if (this.producer !== null && !this.isUnsequenced(batch)) {
      if (batch.baseSequence === NO_SEQUENCE) batch.baseSequence = this.sequence.take(batch.count);
      this.sequence.stamp(bytes, this.producer, batch.baseSequence);
    }
    this.sentAlone = this.inFlightCount === 0 && !this.pipelining ? batch : null;
    this.inFlightCount++;
    return batch;
  }

  acknowledged(batch: ProducerBatch, baseOffset: number, log?: LogState): void {
    if (batch === this.sentAlone && !this.isUnsequenced(batch))
      this.pipelining = this.batches.every((each) => each === batch || !each.lastError);
    this.inFlightCount--;
    this.consecutiveErrors = 0;
    this.failingSinceMs = Infinity;
    this.outageError = null;
    this.complete(batch, null, baseOffset, log);
  }

  /** The next batch has to wait for a leader or a producer id, or the partition does not exist. */
  stalled(nowMs: number, isMissing = false): void {
    this.failingSinceMs = Math.min(this.failingSinceMs, nowMs);
    this.isMissing = isMissing;
  }

  /** Each failed batch costs an epoch. Before they run out, the queue needs another id to go on with. */
  get needsSpareId(): boolean {
    return this.sequence.needsSpareId;
  }

  setSpareId(producer: ProducerId): void {
    this.sequence.setSpareId(producer);
  }

  /** The topic or the cluster is a new one. When no batch is in flight, the queue restarts with the next id. */
  forgetProducer(): void {
    this.producer = null;
    this.isSequenceOutdated = true;
  }

  /** Fails a batch that is not in flight, unless it has expired already. */
  drop(batch: ProducerBatch, error: Error): void {
    if (this.batches.includes(batch)) this.complete(batch, error, -1);
  }

  /** Fails all batches that are not in flight. */
  dropWaiting(error: Error): void {
    for (const batch of this.batches.slice(this.inFlightCount)) this.complete(batch, error, -1);
  }

  /** Queues the batch again, splits it or fails it. `wasSent` is false if the request never left: that is no attempt. */
  failed(batch: ProducerBatch, error: KafkaError, wasSent: boolean, nowMs: number): void {
    const { retries, retryBackoffMs, retryBackoffMaxMs } = this.settings;
    this.inFlightCount--;
    this.pipelining = false;
    batch.lastError = error;
    if (isSequenceError(error)) {
      if (batch === this.sentAlone && !this.bumpEpoch()) this.complete(batch, error, -1);
    } else if (this.settings.isolatesRejections === true && isContentError(error)) {
      // A batch that had others in flight beside it is first sent again alone.
      if (batch === this.sentAlone) this.isolate(batch, error);
    } else if (error.error === "UNSUPPORTED_FOR_MESSAGE_FORMAT" && this.mayDropSequence(batch)) {
      this.hasOldFormat = true;
      batch.dropSequence();
    } else if (error.error === "MESSAGE_TOO_LARGE" && batch.count > 1) {
      this.split(batch);
    } else if (errors[error.error].retriable && (!wasSent || batch.attempts++ < retries)) {
      batch.mayBeAppended ||= wasSent;
      this.stalled(nowMs);
      this.outageError = error;
      this.retryAtMs = nowMs + exponentialBackoffMs(retryBackoffMs, this.consecutiveErrors++, retryBackoffMaxMs);
    } else this.complete(batch, error, -1);
  }

  /** Fails the batches that have exceeded delivery.timeout.ms, and returns when the next one will. */
  expire(nowMs: number): number {
    const { deliveryTimeoutMs, outageTimeoutMs = Infinity } = this.settings;
    for (let oldest = this.batches[0]; oldest !== undefined && this.inFlightCount === 0; oldest = this.batches[0]) {
      const outageEndMs = Math.max(this.failingSinceMs, oldest.createdMs) + outageTimeoutMs;
      const deadlineMs = Math.min(oldest.createdMs + deliveryTimeoutMs, outageEndMs);
      if (deadlineMs > nowMs) return deadlineMs;
      if (deadlineMs === outageEndMs && this.settings.outageTimeoutMs !== undefined) {
        const leaderless = new KafkaError("LEADER_NOT_AVAILABLE", `${this.topic}-${this.partition} has no leader.`);
        const missing = this.isMissing ? missingPartitionError([partitionName(this)]) : null;
        this.complete(oldest, missing ?? this.outageError ?? leaderless, -1);
        continue;
      }
      const cause = this.outageError?.message ?? "The partition has no leader.";
      const message = `No acknowledgement within ${deliveryTimeoutMs} ms (delivery.timeout.ms). ${cause}`;
      this.complete(oldest, new KafkaError("REQUEST_TIMED_OUT", message), -1);
    }
    return Infinity;
  }

  private restartSequence(): void {
    assert(this.inFlightCount === 0, "no batch is in flight under the old id");
    this.sequence = new Sequence();
    this.isSequenceOutdated = false;
    this.pipelining = false;
    for (const batch of this.batches) batch.baseSequence = NO_SEQUENCE;
  }

  private isUnsequenced({ options }: ProducerBatch): boolean {
    return (options.acks ?? -1) !== -1 || this.hasOldFormat;
  }

  private mayPipeline(next: ProducerBatch): boolean {
    if (!this.pipelining || this.isSequenceOutdated || this.settings.sendsAlone === true) return false;
    return !this.isUnsequenced(next) && !this.isUnsequenced(this.batches[0] as ProducerBatch);
  }

  private mayDropSequence(batch: ProducerBatch): boolean {
    return this.settings.isIdempotenceOptional === true && batch.baseSequence !== NO_SEQUENCE;
  }

  private split(batch: ProducerBatch): void {
    const halves = batch.split();
    this.batches.splice(this.batches.indexOf(batch), 1, ...halves);
    this.usage.bytes += halves.reduce((sum, half) => sum + half.sizeBytes, -batch.sizeBytes);
  }

  /**
   * Halves the oldest batch until the rejected record is alone, and fails that. The later batches take over its
   * sequence, unless the leader may have one of them under its old sequence. Then the gap stays, and leads to a new
   * epoch, which a transaction does not survive.
   */
  private isolate(batch: ProducerBatch, error: KafkaError): void {
    const isCertain = !this.batches.some((each) => each.mayBeAppended);
    if (!isCertain && this.settings.batch.isTransactional === true) {
      this.complete(
        batch,
        new KafkaError("TRANSACTION_ABORTABLE", `A retried batch was rejected: ${error.message}`),
        -1,
      );
    } else if (batch.count > 1) this.split(batch);
    else {
      if (isCertain && batch.baseSequence !== NO_SEQUENCE) {
        this.sequence.rewind(batch.baseSequence);
        for (const each of this.batches) each.baseSequence = NO_SEQUENCE;
      }
      this.complete(batch, error, -1);
    }
  }

  /** False for a transactional producer, whose epoch belongs to its coordinator, and when the epochs are used up. */
  private bumpEpoch(): boolean {
    if (this.settings.batch.isTransactional === true || !this.sequence.bumpEpoch()) return false;
    for (const batch of this.batches) batch.baseSequence = NO_SEQUENCE;
    return true;
  }

  private complete(batch: ProducerBatch, error: Error | null, baseOffset: number, log?: LogState): void {
    this.batches.splice(this.batches.indexOf(batch), 1);
    this.usage.bytes -= batch.sizeBytes;
    if (this.batches.length === 0) {
      this.failingSinceMs = Infinity;
      this.outageError = null;
    }
    batch.complete(error, this.partition, baseOffset, log);
  }
}
