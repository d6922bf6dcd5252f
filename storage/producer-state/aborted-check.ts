/**
 * Validates a transaction index before its first use. The index has no checksum, and a wrong entry would expose aborted
 * records or hide committed ones. It is compared with the segment's batches, starting from the producer state at the
 * base offset. Where compaction has removed batches, an entry is accepted unless contradicted.
 *
 * Producer state is rebuilt from the log start offset, here as in Apache Kafka. So the writer of an entry, or of the
 * snapshot at the base offset, may have known only a part of a transaction that began below it. The entry need only be
 * right about readable batches.
 */

import type { KafkaError } from "../../protocol/errors.ts";
import * as batch from "../../protocol/records/batch.ts";
import { snapshotName } from "../files/names.ts";
import { ignoreUnreadable } from "../files/unreadable.ts";
import type { HeaderWalk } from "../segment/batch-walk.ts";
import { CorruptLog } from "../segment/corrupt-log.ts";
import type { AbortedTransaction } from "../segment/log-read.ts";
import type { Segment } from "../segment/segment.ts";
import type { SegmentList } from "../segment/segment-list.ts";
import { decodeProducerSnapshot } from "./producer-snapshot.ts";

const HEADERS_BYTES = 4096;

export class AbortedCheck {
  private readonly segment: Segment;
  private readonly segments: SegmentList;
  private readonly walk: HeaderWalk;
  /** Entries by the offset of their marker. */
  private readonly entries: Map<number, AbortedTransaction>;
  /** Open transactions: producer → first offset. Compaction may have removed the marker of one open at the base. */
  private readonly open: Map<number, number>;
  /** Producer → its first batch in this segment after its last marker. */
  private readonly seen = new Map<number, number>();
  /** The same, among the batches that reach the log start offset. */
  private readonly readable = new Map<number, number>();
  private readonly logStartOffset: number;
  /** Whether the open transactions at the base offset are known. */
  private readonly complete: boolean;
  /** Producer → its last marker. */
  private readonly ended = new Map<number, number>();

  constructor(segment: Segment, segments: SegmentList, logStartOffset: number) {
    this.segment = segment;
    this.logStartOffset = logStartOffset;
    this.segments = segments;
    this.entries = new Map(segment.aborted.all().map((entry) => [entry.lastOffset, entry]));
    const before = openBefore(segment);
    this.complete = before !== null;
    this.open = before ?? new Map();
    this.walk = segment.headersFrom(0, new Uint8Array(HEADERS_BYTES));
    if (this.entries.size < segment.aborted.all().length) throw this.corruption();
  }

  /** Returns true once every entry is validated. @throws CORRUPT_MESSAGE */
  step(budgetBytes: number): boolean {
    const { walk, entries } = this;
    const until = walk.position + budgetBytes;
    while (entries.size > 0 && walk.position < until) {
      if (!walk.next()) throw this.corruption();
      const { bytes, at } = walk;
      if (batch.magic(bytes, at) < 2 || !batch.isTransactional(bytes, at)) continue;
      const producerId = batch.producerId(bytes, at);
      if (batch.isControl(bytes, at)) this.marker(producerId, batch.baseOffset(bytes, at));
      else this.data(producerId, batch.baseOffset(bytes, at));
    }
    if (entries.size > 0) return false;
    this.segment.aborted.checked = true;
    return true;
  }

  private data(producerId: number, offset: number): void {
    if (!this.open.has(producerId)) this.open.set(producerId, offset);
    if (!this.seen.has(producerId)) this.seen.set(producerId, offset);
    const isReadable = this.walk.lastOffset >= this.logStartOffset;
    if (isReadable && !this.readable.has(producerId)) this.readable.set(producerId, offset);
  }

  /** Whether the log starts within this segment, and after the first batch of the transaction. */
  private isCut(first: number): boolean {
    return Math.max(first, this.segment.baseOffset) < this.logStartOffset;
  }

  private marker(producerId: number, offset: number): void {
    const entry = this.entries.get(offset);
    if (entry !== undefined && this.open.get(producerId) !== entry.firstOffset) this.forgetIfCompacted(producerId);
    const first = this.open.get(producerId) ?? null;
    this.open.delete(producerId);
    this.seen.delete(producerId);
    if (entry !== undefined) {
      const isValid = entry.producerId === producerId && this.isFirst(entry, first) && this.isStable(entry);
      if (!isValid) throw this.corruption();
      this.entries.delete(offset);
    }
    this.readable.delete(producerId);
    this.ended.set(producerId, offset);
  }

  private isFirst({ producerId, firstOffset, lastOffset }: AbortedTransaction, first: number | null): boolean {
    if (firstOffset === first) return true;
    if (firstOffset < 0 || firstOffset >= lastOffset || firstOffset < (this.ended.get(producerId) ?? -1)) return false;
    if (first !== null && this.isCut(first)) return firstOffset <= (this.readable.get(producerId) ?? lastOffset);
    if (first !== null && firstOffset > first) return false;
    return this.mayBegin(firstOffset, producerId) || this.mayBeginBelowStart(firstOffset, producerId);
  }

  /**
   * Whether a transaction may have begun at an offset below the log start. Consumers would then skip every batch of the
   * producer from the log start on, so no other transaction of it may have ended since. Remote segments are not read.
   */
  private mayBeginBelowStart(offset: number, producerId: number): boolean {
    const { logStartOffset, segments } = this;
    const isAllLocal = segments.first.baseOffset <= logStartOffset;
    return offset < logStartOffset && isAllLocal && !this.hasEarlier("marker", producerId, logStartOffset);
  }

  /** The last stable offset must be the start of the oldest open transaction, or the offset after the marker. */
  private isStable(entry: AbortedTransaction): boolean {
    const { lastOffset, lastStableOffset } = entry;
    for (const [producerId, first] of this.open) if (first < lastStableOffset) this.forgetIfCompacted(producerId);
    const firsts = Array.from(this.open, ([producerId, first]) =>
      this.isCut(first) ? (this.readable.get(producerId) ?? Infinity) : first,
    );
    const expected = Math.min(lastOffset + 1, ...firsts);
    if (lastStableOffset === expected) return true;
    if (lastStableOffset > expected) return expected > lastOffset && this.isNextBeginning(entry);
    if (lastStableOffset < 0) return false;
    if (lastStableOffset < this.logStartOffset) return true; // it ends no search, so it hides no later entry
    return [...this.open.values()].some((first) => this.isCut(first)) || this.mayBegin(lastStableOffset, null);
  }

  /** Apache's followers record the start of another producer's next transaction if it came in the same fetch. */
  private isNextBeginning({ producerId, lastOffset, lastStableOffset }: AbortedTransaction): boolean {
    const walk = this.segment.searchFor(lastOffset + 1);
    while (walk.next()) {
      const { bytes, at } = walk;
      const base = batch.baseOffset(bytes, at);
      if (base >= lastStableOffset) return base > lastStableOffset || isDataOfAnother(bytes, at, producerId);
      if (base > lastOffset && isDataOfAnother(bytes, at, producerId)) return false;
    }
    const { segments, segment } = this;
    // No batch up to the next segment: compaction has removed it.
    return segment !== segments.active && segments.at(segments.floorIndex(lastStableOffset)) === segment;
  }

  /**
   * Forgets a transaction that was open at the base offset if compaction has removed all of its data, because its
   * marker may then have been removed too.
   */
  private forgetIfCompacted(producerId: number): void {
    const { open, segment } = this;
    const first = open.get(producerId);
    if (first === undefined || first >= segment.baseOffset || this.hasEarlier("data", producerId, first)) return;
    const seen = this.seen.get(producerId);
    if (seen === undefined) open.delete(producerId);
    else open.set(producerId, seen);
  }

  /** Whether an earlier segment has such a transactional batch of the producer from that offset on. */
  private hasEarlier(kind: "data" | "marker", producerId: number, from: number): boolean {
    const { segments, segment } = this;
    for (const earlier of segments.from(from)) {
      if (earlier === segment) return false;
      const walk = earlier.searchFor(from);
      while (walk.next()) {
        const { bytes, at } = walk;
        if (walk.lastOffset < from || !batch.isTransactional(bytes, at)) continue;
        if (batch.isControl(bytes, at) !== (kind === "marker")) continue;
        if (batch.producerId(bytes, at) === producerId) return true;
      }
    }
    return false;
  }

  /** Whether a transaction that the scan did not see may have started at the offset. */
  private mayBegin(offset: number, producerId: number | null): boolean {
    const { segments, segment, complete } = this;
    if (complete && offset < segments.first.baseOffset) return false; // it would be known
    const walk = segments.at(segments.floorIndex(offset))?.searchFor(offset);
    while (walk?.next()) {
      if (walk.lastOffset < offset) continue;
      const { bytes, at } = walk;
      if (batch.baseOffset(bytes, at) > offset) return true; // compaction has removed what was there
      if (batch.count(bytes, at) === 0 && !batch.isTransactional(bytes, at)) return true; // a bad range was dropped
      if (complete || offset >= segment.baseOffset || batch.baseOffset(bytes, at) < offset) return false;
      const isData = batch.isTransactional(bytes, at) && !batch.isControl(bytes, at);
      return isData && (producerId === null || batch.producerId(bytes, at) === producerId);
    }
    return true;
  }

  private corruption(): KafkaError {
    return new CorruptLog(
      `${this.segment.aborted.file.path} is corrupt: it does not match the transaction markers in the log ` +
        "(to have it rebuilt, stop the node, delete the file and start the node)",
      this.segment.baseOffset,
    );
  }
}

const isDataOfAnother = (bytes: Uint8Array, at: number, producerId: number): boolean =>
  batch.isTransactional(bytes, at) && !batch.isControl(bytes, at) && batch.producerId(bytes, at) !== producerId;

/** The open transactions at the segment's base offset; null if unknown. */
export function openBefore({ baseOffset, file }: Segment): Map<number, number> | null {
  const path = `${file.path.slice(0, file.path.lastIndexOf("/"))}/${snapshotName(baseOffset)}`;
  const { disk } = file;
  const info = disk.info(path);
  if (info === null) return baseOffset === 0 ? new Map() : null;
  const snapshot = disk.open(path, { readOnly: true });
  try {
    const producers = decodeProducerSnapshot(disk.read(snapshot, 0, info.sizeBytes));
    if (typeof producers === "string") return null;
    const open = producers.filter(({ currentTxnFirstOffset }) => currentTxnFirstOffset >= 0);
    return new Map(open.map(({ producerId, currentTxnFirstOffset }) => [producerId, currentTxnFirstOffset]));
  } catch (error) {
    ignoreUnreadable(error);
    return null;
  } finally {
    disk.close(snapshot);
  }
}
