/**
 * Decodes the records that a fetch returned for one partition, a few at a time, so that only one batch is
 * decompressed at once. Skips control batches, aborted transactions and records before the fetch offset. No I/O.
 */
import { KafkaError } from "../../../protocol/errors.ts";
import type { AbortedTransaction } from "../../../protocol/generated/fetch.ts";
import * as batch from "../../../protocol/records/batch.ts";
import { controlTypes, type RecordHeader } from "../../../protocol/records/builder.ts";
import { INFLATED_BYTES_MAX } from "../../../protocol/records/codecs.ts";
import { type ReadRecord, RecordCursor } from "../../../protocol/records/cursor.ts";
import { isValidLegacy, legacyFields, readLegacyRecords } from "../../../protocol/records/legacy.ts";

/** Key, value and header values are views of the fetch response. */
export interface ConsumerRecord {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly timestamp: number;
  /** Null in message format v0. */
  readonly timestampType: batch.TimestampType | null;
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly RecordHeader[];
  /** Only in a share group. */
  readonly deliveryCount?: number;
}

export interface FetchedPartition {
  readonly topic: string;
  readonly partition: number;
  readonly fetchOffset: number;
  /** May end with a partial batch. */
  readonly records: Uint8Array;
  /** Null unless the fetch was read_committed. */
  readonly abortedTransactions: readonly AbortedTransaction[] | null;
  readonly checkCrcs: boolean;
}

/** What one batch may cost to decode. A reader that shares its process with a broker lowers them. */
export interface DecodeLimits {
  readonly decompressedBytes: number;
  /** Of one record. */
  readonly headers: number;
}

/**
 * Takes a record straight from the cursor, which spares its object and views, or else returns false. It is asked for
 * the first records of a read, and never for the last of a batch, so a read that it has taken from returns a record.
 */
export type Shortcut = (cursor: RecordCursor, partition: number) => boolean;

const defaultLimits: DecodeLimits = { decompressedBytes: INFLATED_BYTES_MAX, headers: Infinity };
export const noHeaders: readonly RecordHeader[] = [];

export class FetchedRecords {
  /** The offset to fetch or commit next: past everything that was returned or skipped. */
  nextOffset: number;
  /** Of the batch that was read last, or -1. */
  leaderEpoch: number = batch.NO_LEADER_EPOCH;
  /** Above the last offset that the batches so far lack, as after compaction. 0 if they lack none. */
  missingEnd = 0;
  isExhausted = false;
  limits = defaultLimits;
  /** A record that it rules out is returned without key, value and headers, whose views cost more than the rest. */
  rulesOut: ((record: RecordCursor) => boolean) | null = null;

  private readonly fetched: FetchedPartition;
  private readonly cursor = new RecordCursor();
  /** Not reached yet; the lowest first offset is last. */
  private readonly aborted: AbortedTransaction[];
  private readonly abortedProducers = new Set<number>();
  private nextBatchAt = 0;
  private batchEndOffset = 0;
  private timestampType: batch.TimestampType | null = null;
  /** The rest of an open message set of format v0 or v1, in reverse order. */
  private legacy: ReadRecord[] = [];
  private hasLegacy = false;

  constructor(fetched: FetchedPartition) {
    this.fetched = fetched;
    this.nextOffset = fetched.fetchOffset;
    this.aborted = (fetched.abortedTransactions ?? []).toSorted((a, b) => b.firstOffset - a.firstOffset);
  }

  /** What the records of the open batch are views of: the response, and the batch if it was decompressed. */
  get buffers(): Uint8Array[] {
    const { records } = this.fetched;
    const { buffer } = this.cursor.bytes;
    return buffer === records.buffer ? [records] : [records, new Uint8Array(buffer)];
  }

  /** Whether the last record is a view of the response itself. Otherwise it may keep a decompressed batch in memory. */
  get isInResponse(): boolean {
    return this.cursor.bytes === this.fetched.records && !this.hasLegacy;
  }

  /** The open batch, if it was decompressed into a buffer of its own. Null for the message formats v0 and v1. */
  get decompressed(): Uint8Array | null {
    const { bytes } = this.cursor;
    return bytes.buffer === this.fetched.records.buffer || this.hasLegacy ? null : bytes;
  }

  /** Of the open batch; 0 unless it was compressed. */
  get decompressedBytes(): number {
    return this.cursor.bytes === this.fetched.records ? 0 : this.cursor.bytes.length;
  }

  /** Whether a whole batch has offsets from `nextOffset` on. */
  get hasUnread(): boolean {
    return this.nextOffset < this.batchEndOffset || this.hasNextBatch();
  }

  get sizeBytes(): number {
    return this.fetched.records.length;
  }

  /**
   * Returns up to `countMax` records, and none only when it is exhausted.
   * @throws KafkaError for a batch that is corrupt or beyond the limits, after the records before it have been returned
   */
  read(countMax: number, shortcut: Shortcut | null = null): ConsumerRecord[] {
    const records: ConsumerRecord[] = [];
    while (records.length < countMax && !this.isExhausted) {
      const record = this.nextInBatch(records.length === 0 ? shortcut : null);
      if (record === null) {
        this.nextOffset = Math.max(this.nextOffset, this.batchEndOffset);
        if (!this.hasNextBatch()) this.isExhausted = true;
        else if (records.length > 0) break;
        else this.openNextBatch();
      } else if (record.offset >= this.nextOffset) {
        records.push(record);
        this.nextOffset = record.offset + 1;
      }
    }
    return records;
  }

  /**
   * Moves to the next record, and makes no object or view for it. The cursor describes that record until the next call.
   * Null if it is exhausted, or at a message of the format v0 or v1, which only `read` returns. @throws as `read` does
   */
  skim(): RecordCursor | null {
    while (!this.advance()) {
      if (this.legacy.length > 0 || this.isExhausted) return null;
      this.nextOffset = Math.max(this.nextOffset, this.batchEndOffset);
      if (this.hasNextBatch()) this.openNextBatch();
      else this.isExhausted = true;
    }
    this.nextOffset = this.cursor.offset + 1;
    return this.cursor;
  }

  private advance(): boolean {
    const { cursor } = this;
    let hasRecord = cursor.next();
    // A fetch can begin deep in a large batch.
    while (hasRecord && cursor.offset < this.nextOffset) hasRecord = cursor.next();
    if (hasRecord && cursor.headersCount > this.limits.headers) {
      throw this.tooLarge(cursor.offset, `has more than ${this.limits.headers} headers`);
    }
    return hasRecord;
  }

  private nextInBatch(shortcut: Shortcut | null): ConsumerRecord | null {
    const { cursor, timestampType } = this;
    const { topic, partition } = this.fetched;
    let hasRecord = this.advance();
    while (shortcut !== null && hasRecord && !cursor.isAtLast && shortcut(cursor, partition)) {
      this.nextOffset = cursor.offset + 1;
      hasRecord = this.advance();
    }
    if (!hasRecord) {
      const message = this.legacy.pop();
      return message === undefined ? null : { topic, partition, timestampType, ...message };
    }
    const { offset, timestamp } = cursor;
    if (this.rulesOut?.(cursor)) {
      return { topic, partition, offset, timestamp, timestampType, key: null, value: null, headers: noHeaders };
    }
    const headers = cursor.headersCount === 0 ? noHeaders : cursor.headers();
    return { topic, partition, offset, timestamp, timestampType, key: cursor.key(), value: cursor.value(), headers };
  }

  private hasNextBatch(): boolean {
    const { records } = this.fetched;
    const remaining = records.length - this.nextBatchAt;
    return remaining >= batch.HEADER_UP_TO_MAGIC && batch.sizeBytes(records, this.nextBatchAt) <= remaining;
  }

  private openNextBatch(): void {
    const { records: bytes, topic, partition, checkCrcs } = this.fetched;
    const at = this.nextBatchAt;
    const magic = batch.magic(bytes, at);
    const isValid =
      magic < 2
        ? isValidLegacy(bytes, at)
        : batch.sizeBytes(bytes, at) >= batch.HEADER_SIZE && (!checkCrcs || batch.isValid(bytes, at));
    if (!isValid || magic > 2) {
      const where = `${topic}-${partition} at offset ${batch.baseOffset(bytes, at)}`;
      throw new KafkaError("CORRUPT_MESSAGE", `The record batch of ${where} is corrupt.`);
    }
    this.nextBatchAt += batch.sizeBytes(bytes, at);
    if (magic < 2) {
      this.timestampType = legacyFields(bytes, at).timestampType;
      this.hasLegacy = true;
      this.legacy = readLegacyRecords(bytes, at).reverse();
      return;
    }
    this.timestampType = batch.timestampType(bytes, at);
    this.leaderEpoch = batch.partitionLeaderEpoch(bytes, at);
    const baseOffset = batch.baseOffset(bytes, at);
    this.batchEndOffset = batch.lastOffset(bytes, at) + 1;
    if (batch.count(bytes, at) < this.batchEndOffset - baseOffset) this.missingEnd = this.batchEndOffset;
    else if (baseOffset > this.nextOffset) this.missingEnd = baseOffset;
    if (!this.isVisible(bytes, at)) return;
    const { decompressedBytes } = this.limits;
    try {
      this.cursor.open(bytes, at, decompressedBytes);
    } catch (cause) {
      if (!(cause instanceof KafkaError) || cause.error !== "MESSAGE_TOO_LARGE") throw cause;
      const problem = `ends a batch that decompresses to more than ${decompressedBytes} bytes`;
      throw this.tooLarge(this.batchEndOffset - 1, problem);
    }
  }

  private tooLarge(offset: number, problem: string): KafkaError {
    const { topic, partition } = this.fetched;
    return new KafkaError("MESSAGE_TOO_LARGE", `The record of ${topic}-${partition} at offset ${offset} ${problem}.`);
  }

  /** A producer's batches are hidden from the first offset of an aborted transaction up to its abort marker. */
  private isVisible(bytes: Uint8Array, at: number): boolean {
    const { aborted, abortedProducers, cursor } = this;
    while ((aborted.at(-1)?.firstOffset ?? Infinity) < this.batchEndOffset) {
      abortedProducers.add((aborted.pop() as AbortedTransaction).producerId);
    }
    const isAborted = batch.isTransactional(bytes, at) && abortedProducers.has(batch.producerId(bytes, at));
    if (!batch.isControl(bytes, at)) return !isAborted;
    if (isAborted) {
      cursor.open(bytes, at);
      if (cursor.next() && batch.int16(cursor.bytes, cursor.keyAt + 2) === controlTypes.ABORT) {
        abortedProducers.delete(batch.producerId(bytes, at));
      }
      cursor.close();
    }
    return false;
  }
}
