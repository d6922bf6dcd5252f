/**
 * Validates batches before they are served. Ranges that this process appended or recovered are known to be valid. Any
 * other range is validated before its first read, and again after its pages were evicted. The offset index has no
 * checksum, so an entry is used only if it agrees with the batch that it points at.
 */

import * as batch from "../../protocol/records/batch.ts";
import { haveValidCrcs } from "../../protocol/records/crc-chain.ts";
import { readAtLeast } from "../files/unreadable.ts";
import { isIntact, lastOffsetOf, leaderEpochOf } from "../segment/batch-facts.ts";
import { WholeWalk } from "../segment/batch-walk.ts";
import { CorruptLog } from "../segment/corrupt-log.ts";
import type { Segment } from "../segment/segment.ts";
import type { LeaderEpochs } from "./leader-epochs.ts";

/** Small enough to stay in the CPU cache between the read and the CRC. */
const BLOCK_BYTES = 256 << 10;

/** The log state that a range is validated against. */
export interface CheckContext {
  readonly epochs: Pick<LeaderEpochs, "epochFor" | "nextStartAfter">;
  /** No batch of the segment reaches this offset: the next segment's base, or the end of the log. */
  readonly endOffset: number;
}

/**
 * Checks the batches that begin in [from, to) and marks them as checked. `from` is the start of a batch. Returns the
 * end of the last one.
 * @throws CORRUPT_MESSAGE
 */
export function checkBatches(segment: Segment, from: number, to: number, context: CheckContext): number {
  const end = new RangeCheck(segment, from, context).run(to);
  segment.checked.add(from, end);
  return end;
}

class RangeCheck {
  private readonly segment: Segment;
  private readonly context: CheckContext;
  private position: number;
  /** The lowest offset that the batch at `position` may have. */
  private next: number;

  constructor(segment: Segment, from: number, context: CheckContext) {
    this.segment = segment;
    this.context = context;
    this.position = from;
    this.next = from === 0 ? segment.baseOffset : Number.NEGATIVE_INFINITY;
  }

  run(to: number): number {
    const { checkBuffer } = this.segment.file.pool;
    while (this.position < to) {
      const until = Math.min(to, this.position + BLOCK_BYTES);
      if (!this.checkBlock(checkBuffer, until)) this.checkEach(until);
    }
    this.compareWithNext(this.position);
    return this.position;
  }

  /**
   * The fast path: one read and one CRC for all batches that begin before `until` and fit into the buffer. Returns false
   * if it made no progress: the batches are corrupt, of an old magic, or too large.
   */
  private checkBlock(buffer: Uint8Array, until: number): boolean {
    const wanted = until - this.position;
    let bytes = this.read(buffer, wanted + batch.HEADER_SIZE);
    if (bytes.length < batch.HEADER_SIZE) return false;
    const firstBytes = batch.sizeBytes(bytes, 0);
    if (firstBytes > bytes.length && firstBytes <= buffer.length) bytes = this.read(buffer, firstBytes);
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    const { epochs } = this.context;
    const firstOffset = batch.baseOffset(bytes, 0);
    const epoch = batch.partitionLeaderEpoch(bytes, 0);
    if (!this.isEpochOf(firstOffset, epoch)) return false;
    const epochEnd = epochs.nextStartAfter(firstOffset);
    let { next } = this;
    let at = 0;
    while (at < wanted && at + batch.HEADER_SIZE <= bytes.length) {
      const size = batch.LOG_OVERHEAD + view.getInt32(at + 8);
      const base = view.getInt32(at) * 0x1_0000_0000 + view.getUint32(at + 4);
      const lastOffsetDelta = view.getInt32(at + 23);
      if (size < batch.HEADER_SIZE || at + size > bytes.length || bytes[at + 16] !== 2) break;
      if (base < next || lastOffsetDelta < 0 || base >= epochEnd || view.getInt32(at + 12) !== epoch) break;
      next = base + lastOffsetDelta + 1;
      at += size;
    }
    if (at === 0 || !haveValidCrcs(bytes.subarray(0, at))) return false;
    this.position += at;
    this.next = next;
    return true;
  }

  private read(buffer: Uint8Array, length: number): Uint8Array {
    const { file, sizeBytes } = this.segment;
    const into = buffer.subarray(0, Math.min(length, sizeBytes - this.position));
    return buffer.subarray(0, readAtLeast(file.disk, file.get(), this.position, into, batch.HEADER_UP_TO_MAGIC));
  }

  /** Full validation, which names the fault. */
  private checkEach(until: number): void {
    const { file, sizeBytes } = this.segment;
    const walk = new WholeWalk(file.disk, file.get(), this.position, sizeBytes, until - this.position);
    while (this.position < until) {
      const { position } = this;
      if (!walk.next()) throw this.corruptionError(position, "the batch is incomplete");
      const fault = this.faultOf(walk.bytes, walk.at);
      if (fault !== null) throw this.corruptionError(position, fault);
      this.next = lastOffsetOf(walk.bytes, walk.at) + 1;
      this.position += walk.sizeBytes;
    }
  }

  private isEpochOf(offset: number, epoch: number): boolean {
    return epoch === batch.NO_LEADER_EPOCH || (this.context.epochs.epochFor(offset) ?? epoch) === epoch;
  }

  /** The CRC covers neither offsets nor epoch, so they are compared with the previous batch and the epoch cache. */
  private faultOf(bytes: Uint8Array, at: number): string | null {
    if (!isIntact(bytes, at)) return "CRC mismatch";
    const last = lastOffsetOf(bytes, at);
    if (batch.magic(bytes, at) < 2) return last < this.next ? `offset ${last} follows ${this.next - 1}` : null;
    const base = batch.baseOffset(bytes, at);
    if (base < this.next || last < base) return `offset ${base} follows ${this.next - 1}`;
    const epoch = leaderEpochOf(bytes, at);
    if (this.isEpochOf(base, epoch)) return null;
    return `the batch has leader epoch ${epoch}, expected ${this.context.epochs.epochFor(base)}`;
  }

  /** Detects a wrong offset in the last batch by comparing it with the next one. */
  private compareWithNext(position: number): void {
    const { segment, context } = this;
    let bound = context.endOffset;
    if (position < segment.sizeBytes) {
      const header = segment.headersFrom(position);
      if (header.next() && batch.magic(header.bytes, header.at) >= 2) {
        bound = Math.min(bound, batch.baseOffset(header.bytes, header.at));
      }
    }
    if (this.next > bound) throw this.corruptionError(position, `offset ${bound} follows ${this.next - 1}`);
  }

  private corruptionError(position: number, why: string): CorruptLog {
    const isKnown = this.segment.badRanges.some(({ fromPosition }) => fromPosition === position);
    this.segment.isSurveyed &&= isKnown;
    this.segment.checked.foundCorrupt(position);
    return new CorruptLog(`${this.segment.file.path} is corrupt at byte ${position}: ${why}`, this.segment.baseOffset);
  }
}
