/** One record batch of a producer, from its first record until it is acknowledged or has failed. */
import * as batch from "../../../protocol/records/batch.ts";
import {
  type BatchOptions,
  type EncodedRecord,
  type NewRecord,
  RecordBatchBuilder,
} from "../../../protocol/records/builder.ts";
import { readRecords } from "../../../protocol/records/cursor.ts";

export type SentRecord = NewRecord | EncodedRecord;

/** Called once for each record. The offset is -1 after an error and with acks=0. */
export type DeliveryCallback = (error: Error | null, partition: number, offset: number, log?: LogState) => void;

/** From the response that acknowledged a batch. */
export interface LogState {
  readonly logAppendTimeMs: number;
  readonly logStartOffset: number;
}

/** How a batch is built and sent. Records share a batch only if they name the same object. */
export interface Delivery extends BatchOptions {
  /** Default: the producer's. */
  readonly acks?: number;
  readonly replicationTimeoutMs?: number;
  /** Called before each attempt. If it returns an error, the batch fails with that instead of being sent. */
  readonly objection?: (topic: string) => Error | null;
  /** Turns the finished batch into the one to send, for a codec that is asynchronous. */
  readonly rewrite?: (batch: Uint8Array) => Promise<Uint8Array>;
}

export class ProducerBatch {
  readonly createdMs: number;
  /** Assigned at the first send of an idempotent producer, and kept for retries. */
  baseSequence: number = batch.NO_SEQUENCE;
  attempts = 0;
  /** An attempt has ended without a certain result. The leader may have the batch, or may still receive it. */
  mayBeAppended = false;
  /** Why the last attempt failed. */
  lastError: Error | null = null;
  /** Before compression. */
  sizeBytes: number = batch.HEADER_SIZE;

  readonly options: Delivery;

  private readonly callbacks: DeliveryCallback[] = [];
  private content: RecordBatchBuilder | Uint8Array;
  private rewritten: Uint8Array | "pending" | null = null;

  constructor(options: Delivery, sizeHintBytes: number, createdMs: number) {
    this.options = options;
    this.createdMs = createdMs;
    this.content = new RecordBatchBuilder(options, sizeHintBytes);
  }

  get count(): number {
    return this.callbacks.length;
  }

  get isClosed(): boolean {
    return this.content instanceof Uint8Array;
  }

  /** False if the batch is closed or would exceed `sizeBytesMax`. The first record always fits. */
  tryAppend(record: SentRecord, callback: DeliveryCallback, sizeBytesMax: number): boolean {
    const builder = this.content;
    if (builder instanceof Uint8Array) return false;
    const roomBytes = sizeBytesMax - this.sizeBytes;
    if ("contentAt" in record) {
      const { timestamp, bytes, contentAt, endAt } = record;
      if (this.count > 0 && builder.sizeOfContent(timestamp, endAt - contentAt) > roomBytes) return false;
      builder.appendContent(this.count, timestamp, bytes, contentAt, endAt);
    } else {
      const { timestamp, key, value, headers } = record;
      if (this.count > 0 && builder.sizeOf(timestamp, key, value, headers) > roomBytes) return false;
      builder.append(timestamp, key, value, headers);
    }
    this.sizeBytes = builder.sizeBytes;
    this.callbacks.push(callback);
    return true;
  }

  /** Compresses the records on the first call, and returns the bytes of the batch. */
  close(): Uint8Array {
    if (!(this.content instanceof Uint8Array)) this.content = this.content.build();
    return this.rewritten instanceof Uint8Array ? this.rewritten : this.content;
  }

  /** Undoes the stamp of an idempotent producer. */
  dropSequence(): void {
    this.baseSequence = batch.NO_SEQUENCE;
    batch.setProducerState(this.close(), 0, -1, -1, batch.NO_SEQUENCE);
  }

  /** It cannot be sent before `rewrite` has ended. */
  get needsRewrite(): boolean {
    return this.options.rewrite !== undefined && !(this.rewritten instanceof Uint8Array);
  }

  /** Closes the batch, and applies the `rewrite` of its options. Null if that has begun already. */
  rewrite(): Promise<void> | null {
    const { rewrite } = this.options;
    if (rewrite === undefined || this.rewritten !== null) return null;
    this.rewritten = "pending";
    return rewrite(this.close()).then((bytes) => {
      this.rewritten = bytes;
    });
  }

  /** Two closed batches with the same records and sequences, for a batch that the broker has rejected. */
  split(): ProducerBatch[] {
    this.close();
    const records = readRecords(this.content as Uint8Array);
    const middle = records.length >> 1;
    return [0, middle].map((start) => {
      const half = new ProducerBatch(this.options, this.sizeBytes, this.createdMs);
      for (let i = start; i < (start === 0 ? middle : records.length); i++) {
        half.tryAppend(records[i] as NewRecord, this.callbacks[i] as DeliveryCallback, Infinity);
      }
      if (this.baseSequence !== batch.NO_SEQUENCE)
        half.baseSequence = batch.incrementSequence(this.baseSequence, start);
      half.mayBeAppended = this.mayBeAppended;
      half.close();
      return half;
    });
  }

  complete(error: Error | null, partition: number, baseOffset: number, log?: LogState): void {
    const { callbacks } = this;
    for (let i = 0; i < callbacks.length; i++) {
      (callbacks[i] as DeliveryCallback)(error, partition, baseOffset < 0 ? -1 : baseOffset + i, log);
    }
  }
}
