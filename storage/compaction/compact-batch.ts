/**
 * Filters one batch for compaction (Apache's Cleaner and MemoryRecords.filterTo). Offsets never change: a batch keeps
 * its base and last offset, whichever records are removed.
 */
import { assert } from "../../base/assert.ts";
import * as batch from "../../protocol/records/batch.ts";
import { type BatchOptions, RecordBatchBuilder } from "../../protocol/records/builder.ts";
import { codecOf } from "../../protocol/records/codecs.ts";
import { RecordCursor } from "../../protocol/records/cursor.ts";
import { readLegacyRecords } from "../../protocol/records/legacy.ts";
import type { LastOfProducer } from "../log/compactable-log.ts";
import { hasProducer, lastOffsetOf, leaderEpochOf, maxTimestampOf } from "../segment/batch-facts.ts";
import type { CleanedTransactions } from "./cleaned-transactions.ts";
import type { OffsetMap } from "./offset-map.ts";

export interface CompactionRules {
  readonly nowMs: number;
  /** New delete horizons count from this time. It is after `nowMs` while the clocks of a cluster disagree. */
  readonly latestMs?: number | undefined;
  readonly deleteRetentionMs: number;
  /** One past the last offset of the round. */
  readonly upperBoundOffset: number;
  /** Tombstones and markers from this offset on do not expire. */
  readonly keepsTombstonesFrom: number;
  readonly producers: Pick<ReadonlyMap<number, LastOfProducer>, "get">;
  readonly map: OffsetMap;
  readonly transactions: CleanedTransactions;
}

export interface CompactionCounts {
  recordsRead: number;
  recordsKept: number;
  /** Records without a key, which a compacted topic should not have. */
  withoutKey: number;
}

/** Whether the batch header is retained if all its records are removed. */
type Emptied = "stays" | "goes";

interface BatchRetention {
  readonly emptied: Emptied;
  /** Remove all records. */
  readonly discard: boolean;
  /** A marker whose transaction has no data left. It gets a delete horizon. */
  readonly orphanedMarker: boolean;
}

export class BatchCompactor {
  readonly counts: CompactionCounts = { recordsRead: 0, recordsKept: 0, withoutKey: 0 };
  /** The last offsets of the last batches whose tombstones and whose marker have expired; -1 if there is none. */
  readonly expired = { tombstone: -1, marker: -1 };
  private readonly rules: CompactionRules;
  private readonly cursor = new RecordCursor();
  // The retained records, one entry each.
  private readonly offsets: number[] = [];
  private readonly timestamps: number[] = [];
  private readonly contents: number[] = [];
  private readonly ends: number[] = [];

  constructor(rules: CompactionRules) {
    this.rules = rules;
  }

  /**
   * Returns the same bytes, a rebuilt batch, or null to drop it. `keepLegacyTombstones` is for magic 0 and 1, which
   * have no delete horizon.
   */
  compact(bytes: Uint8Array, at: number, keepLegacyTombstones: boolean): Uint8Array | null {
    const isExpired = this.isExpired(bytes, at, keepLegacyTombstones);
    const retention = this.retentionOf(bytes, at, isExpired);
    if (isExpired) this.expired[retention.orphanedMarker ? "marker" : "tombstone"] = lastOffsetOf(bytes, at);
    if (retention.discard && retention.emptied === "goes") return null;
    if (batch.magic(bytes, at) < 2) return this.compactLegacy(bytes, at, retention, !isExpired);
    const { tombstones, all } = this.selectRecords(bytes, at, retention.discard, !isExpired);
    const count = this.offsets.length;
    this.counts.recordsKept += count;
    if (count === 0) return retention.emptied === "stays" ? emptyBatch(bytes, at) : null;
    const horizonDue = (tombstones || retention.orphanedMarker) && !batch.hasDeleteHorizon(bytes, at);
    if (all && !horizonDue) return bytes.subarray(at, at + batch.sizeBytes(bytes, at));
    return this.rebuild(bytes, at, this.horizonOf(bytes, at, horizonDue));
  }

  private isExpired(bytes: Uint8Array, at: number, keepLegacyTombstones: boolean): boolean {
    if (lastOffsetOf(bytes, at) >= this.rules.keepsTombstonesFrom) return false;
    if (batch.magic(bytes, at) < 2) return !keepLegacyTombstones;
    return batch.hasDeleteHorizon(bytes, at) && batch.baseTimestamp(bytes, at) <= this.rules.nowMs;
  }

  private retentionOf(bytes: Uint8Array, at: number, isExpired: boolean): BatchRetention {
    const { transactions, upperBoundOffset } = this.rules;
    const lastOffset = lastOffsetOf(bytes, at);
    const isControl = batch.magic(bytes, at) >= 2 && batch.isControl(bytes, at);
    const orphaned = isControl ? transactions.control(bytes, at) : transactions.data(bytes, at, lastOffset);
    // A marker is kept for `delete.retention.ms` after its transaction's last record was removed.
    const timeUp = !isControl || isExpired;
    const needed = this.isLastOfProducer(bytes, at, lastOffset) || lastOffset + 1 === upperBoundOffset;
    return { emptied: needed ? "stays" : "goes", discard: orphaned && timeUp, orphanedMarker: orphaned && isControl };
  }

  /** Such a batch holds the producer's last sequence, or the epoch that fences its predecessors. */
  private isLastOfProducer(bytes: Uint8Array, at: number, lastOffset: number): boolean {
    if (!hasProducer(bytes, at)) return false;
    const last = this.rules.producers.get(batch.producerId(bytes, at));
    if (last === undefined) return false;
    if (last.lastDataOffset >= 0) return lastOffset === last.lastDataOffset;
    return batch.isControl(bytes, at) && batch.producerEpoch(bytes, at) === last.producerEpoch;
  }

  /** Fills the lists of retained records. */
  private selectRecords(
    bytes: Uint8Array,
    at: number,
    discard: boolean,
    keepTombstones: boolean,
  ): { tombstones: boolean; all: boolean } {
    const { cursor, offsets, timestamps, contents, ends } = this;
    offsets.length = 0;
    timestamps.length = 0;
    contents.length = 0;
    ends.length = 0;
    const isControl = batch.isControl(bytes, at);
    let tombstones = false;
    let all = true;
    cursor.open(bytes, at);
    while (cursor.next()) {
      this.counts.recordsRead++;
      if (discard || !(isControl || this.shouldRetainCurrent(keepTombstones))) {
        all = false;
        continue;
      }
      if (cursor.valueLength < 0) tombstones = true;
      offsets.push(cursor.offsetByPosition);
      timestamps.push(cursor.timestamp);
      contents.push(cursor.contentAt);
      ends.push(cursor.endAt);
    }
    return { tombstones, all };
  }

  private shouldRetainCurrent(keepTombstones: boolean): boolean {
    const { bytes, offsetByPosition: offset, keyAt, keyLength, valueLength } = this.cursor;
    const key = keyLength < 0 ? null : bytes;
    return this.shouldRetain(offset, key, keyAt, keyLength, valueLength >= 0 || keepTombstones);
  }

  private shouldRetain(
    offset: number,
    key: Uint8Array | null,
    keyAt: number,
    keyLength: number,
    isRetainable: boolean,
  ): boolean {
    const { map } = this.rules;
    if (offset > map.latestOffset) return true;
    if (key === null) {
      this.counts.withoutKey++;
      return false;
    }
    return isRetainable && map.isLast(key, keyAt, keyLength, offset);
  }

  /** Builds a batch from the retained records. */
  private rebuild(bytes: Uint8Array, at: number, deleteHorizonMs: number | null): Uint8Array {
    const { cursor, offsets, timestamps, contents, ends } = this;
    const baseOffset = batch.baseOffset(bytes, at);
    const codec = codecOf(batch.compressionId(bytes, at));
    assert(codec !== null, "the batch has been read");
    const sizeHint = batch.HEADER_SIZE + cursor.bytes.length;
    const builder = new RecordBatchBuilder(
      {
        ...optionsOf(bytes, at),
        ...(deleteHorizonMs === null ? {} : { deleteHorizonMs }),
        codec,
        lastOffset: batch.lastOffset(bytes, at),
      },
      codec === "none" ? Math.min(sizeHint, batch.sizeBytes(bytes, at) + 16 * offsets.length) : sizeHint,
    );
    for (let n = 0; n < offsets.length; n++) {
      const offsetDelta = (offsets[n] as number) - baseOffset;
      builder.appendContent(
        offsetDelta,
        timestamps[n] as number,
        cursor.bytes,
        contents[n] as number,
        ends[n] as number,
      );
    }
    return builder.build();
  }

  private horizonOf(bytes: Uint8Array, at: number, due: boolean): number | null {
    if (due) return this.newHorizonMs;
    return batch.hasDeleteHorizon(bytes, at) ? batch.baseTimestamp(bytes, at) : null;
  }

  private get newHorizonMs(): number {
    const { nowMs, latestMs = nowMs, deleteRetentionMs } = this.rules;
    return latestMs + deleteRetentionMs;
  }

  /** Converts the retained records of a magic 0 or 1 message set to a magic 2 batch. */
  private compactLegacy(
    bytes: Uint8Array,
    at: number,
    { emptied }: BatchRetention,
    keepTombstones: boolean,
  ): Uint8Array | null {
    const records = readLegacyRecords(bytes, at);
    this.counts.recordsRead += records.length;
    const kept = records.filter(({ offset, key, value }) =>
      this.shouldRetain(offset, key, 0, key?.length ?? -1, value !== null || keepTombstones),
    );
    this.counts.recordsKept += kept.length;
    const first = kept[0];
    if (first === undefined) return emptied === "stays" ? emptyLegacyBatch(bytes, at) : null;
    const tombstones = kept.some(({ value }) => value === null);
    const attributes = bytes[at + 17] as number;
    const logAppendTime = batch.magic(bytes, at) === 1 && (attributes & 0x08) !== 0;
    const builder = new RecordBatchBuilder({
      baseOffset: first.offset,
      codec: codecOf(attributes & 0x07) ?? "none",
      timestampType: logAppendTime ? "LogAppendTime" : "CreateTime",
      logAppendTimeMs: maxTimestampOf(bytes, at),
      ...(tombstones ? { deleteHorizonMs: this.newHorizonMs } : {}),
    });
    for (const { offset, timestamp, key, value } of kept)
      builder.appendAt(offset - first.offset, timestamp, key, value);
    return builder.build();
  }
}

/** The header fields of a magic 2 batch. */
function optionsOf(bytes: Uint8Array, at: number): BatchOptions {
  return {
    baseOffset: batch.baseOffset(bytes, at),
    partitionLeaderEpoch: batch.partitionLeaderEpoch(bytes, at),
    timestampType: batch.timestampType(bytes, at),
    logAppendTimeMs: batch.maxTimestamp(bytes, at),
    producerId: batch.producerId(bytes, at),
    producerEpoch: batch.producerEpoch(bytes, at),
    baseSequence: batch.baseSequence(bytes, at),
    isTransactional: batch.isTransactional(bytes, at),
    isControl: batch.isControl(bytes, at),
  };
}

/** The header alone, which keeps offsets, producer and sequence. */
export function emptyBatch(bytes: Uint8Array, at: number): Uint8Array {
  const empty = new Uint8Array(batch.HEADER_SIZE);
  batch.writeHeader(empty, 0, {
    baseOffset: batch.baseOffset(bytes, at),
    lastOffsetDelta: batch.lastOffsetDelta(bytes, at),
    sizeBytes: batch.HEADER_SIZE,
    partitionLeaderEpoch: batch.partitionLeaderEpoch(bytes, at),
    compressionId: 0,
    timestampType: batch.timestampType(bytes, at),
    isTransactional: batch.isTransactional(bytes, at),
    isControl: batch.isControl(bytes, at),
    baseTimestamp: batch.NO_TIMESTAMP,
    maxTimestamp: batch.maxTimestamp(bytes, at),
    producerId: batch.producerId(bytes, at),
    producerEpoch: batch.producerEpoch(bytes, at),
    baseSequence: batch.baseSequence(bytes, at),
    count: 0,
  });
  return empty;
}

/** Apache marks the partition uncleanable here. A magic 2 header preserves the last offset instead. */
function emptyLegacyBatch(bytes: Uint8Array, at: number): Uint8Array {
  const empty = new Uint8Array(batch.HEADER_SIZE);
  batch.writeHeader(empty, 0, {
    baseOffset: lastOffsetOf(bytes, at),
    lastOffsetDelta: 0,
    sizeBytes: batch.HEADER_SIZE,
    partitionLeaderEpoch: leaderEpochOf(bytes, at),
    compressionId: 0,
    timestampType: "CreateTime",
    isTransactional: false,
    isControl: false,
    baseTimestamp: batch.NO_TIMESTAMP,
    maxTimestamp: maxTimestampOf(bytes, at),
    producerId: batch.NO_PRODUCER_ID,
    producerEpoch: batch.NO_PRODUCER_EPOCH,
    baseSequence: batch.NO_SEQUENCE,
    count: 0,
  });
  return empty;
}
