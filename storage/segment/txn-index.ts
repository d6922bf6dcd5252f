/**
 * `.txnindex`: the aborted transactions whose markers are in the segment, in marker order. An entry has 34 bytes:
 * version 0, producer id, first and last offset, and the last stable offset at the marker. The file is created with its
 * first entry.
 */

import { assert } from "../../base/assert.ts";
import type { KafkaError } from "../../protocol/errors.ts";
import { int16, int64, putInt16, putInt64 } from "../../protocol/records/batch.ts";
import { unlessDiskFull } from "../files/disk-full.ts";
import { type FilePool, PooledFile } from "./file-pool.ts";
import type { AbortedTransaction } from "./log-read.ts";

export const TXN_ENTRY_BYTES = 34;

export class TxnIndex {
  readonly file: PooledFile;
  /** Its entries were compared with the log, or come from this process. */
  checked = false;
  /** The cached error of a failed validation. */
  corruption: KafkaError | null = null;
  /** Counts truncations and rebuilds, so that work in several steps can notice them. */
  changes = 0;
  isRebuilt = false;
  /** Of the entries in the file. */
  private written: number;
  /** The entries after those, for which the disk was too full. */
  private readonly unwritten: Uint8Array[] = [];
  /** A truncation must be fsynced too, even if no entry is left. */
  private wasTruncated = false;
  private mayExist: boolean;

  constructor(pool: FilePool, path: string, mayExist = true) {
    this.file = new PooledFile(pool, path);
    this.mayExist = mayExist;
    const info = mayExist ? pool.disk.info(path) : null;
    this.written = Math.floor((info?.sizeBytes ?? 0) / TXN_ENTRY_BYTES);
    this.checked = this.count === 0;
  }

  private get count(): number {
    return this.written + this.unwritten.length;
  }

  /** Whether the file must be fsynced with its segment. */
  get isWritten(): boolean {
    return this.count > 0 || this.wasTruncated;
  }

  /** The offset of the last entry's marker. Null without entries. */
  get lastMarkerOffset(): number | null {
    return this.count === 0 ? null : this.entry(this.count - 1).lastOffset;
  }

  append(aborted: AbortedTransaction): void {
    const last = this.lastMarkerOffset;
    assert(last === null || last < aborted.lastOffset, "markers are in offset order");
    const bytes = new Uint8Array(TXN_ENTRY_BYTES);
    putInt16(bytes, 0, 0);
    putInt64(bytes, 2, aborted.producerId);
    putInt64(bytes, 10, aborted.firstOffset);
    putInt64(bytes, 18, aborted.lastOffset);
    putInt64(bytes, 26, aborted.lastStableOffset);
    this.mayExist = true;
    this.unwritten.push(bytes);
    this.flush();
  }

  /** Returns false if the disk is full. */
  flush(): boolean {
    if (this.unwritten.length === 0) return true;
    return unlessDiskFull(() => {
      this.file.disk.write(this.file.get(), this.written * TXN_ENTRY_BYTES, this.unwritten);
      this.written += this.unwritten.splice(0).length;
    });
  }

  /** The content of the file, once all is written. */
  content(): Uint8Array {
    return this.bytes(0, this.count);
  }

  all(): AbortedTransaction[] {
    const bytes = this.bytes(0, this.count);
    return Array.from({ length: this.count }, (_, n) => abortedAt(bytes, n * TXN_ENTRY_BYTES));
  }

  /** Adds the transactions that overlap [offset, upToOffset). Returns true if no later segment can have another. */
  collect(offset: number, upToOffset: number, into: AbortedTransaction[]): boolean {
    for (let n = this.endedBefore(offset); n < this.count; n++) {
      const aborted = this.entry(n);
      if (aborted.firstOffset < upToOffset) into.push(aborted);
      if (aborted.lastStableOffset >= upToOffset) return true;
    }
    return false;
  }

  /** Whether it has an entry for the marker at that offset. */
  has(markerOffset: number): boolean {
    const n = this.endedBefore(markerOffset);
    return n < this.count && this.entry(n).lastOffset === markerOffset;
  }

  /** Replaces all entries with those that were computed from the log. */
  replace(entries: readonly AbortedTransaction[]): void {
    this.reset();
    this.written = 0;
    for (const entry of entries) this.append(entry);
    this.checked = true;
    this.isRebuilt = true;
  }

  truncateTo(offset: number): void {
    this.truncate(this.endedBefore(offset));
  }

  reset(): void {
    this.truncate(0);
  }

  /** A quick sanity check. Null if it passes. */
  fault(baseOffset: number): string | null {
    const bytes = this.bytes(0, this.count);
    for (let n = 0; n < this.count; n++) {
      const version = int16(bytes, n * TXN_ENTRY_BYTES);
      if (version !== 0) return `transaction index entry ${n} has unsupported version ${version}`;
      const { lastOffset } = abortedAt(bytes, n * TXN_ENTRY_BYTES);
      if (lastOffset < baseOffset)
        return `transaction index entry ${n} ends at offset ${lastOffset}, below the base offset`;
    }
    return null;
  }

  close(): void {
    this.file.close();
  }

  private truncate(count: number): void {
    this.changes++;
    this.unwritten.splice(Math.max(0, count - this.written));
    if (!this.mayExist || !this.file.exists()) return;
    this.written = Math.min(this.written, count);
    this.file.disk.truncate(this.file.get(), this.written * TXN_ENTRY_BYTES);
    this.wasTruncated = true;
    this.corruption = null;
    if (count === 0) this.checked = true;
  }

  /** Counts the markers below the offset. It is a binary search, because every read_committed fetch calls it. */
  private endedBefore(offset: number): number {
    let low = 0;
    let high = this.count;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.entry(middle).lastOffset < offset) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  private entry(n: number): AbortedTransaction {
    return abortedAt(this.bytes(n, 1), 0);
  }

  private bytes(n: number, count: number): Uint8Array {
    const inFile = Math.min(count, this.written - n);
    const rest = this.unwritten.slice(Math.max(0, n - this.written), Math.max(0, n + count - this.written));
    if (inFile <= 0) return Buffer.concat(rest); // there may be no file
    const bytes = this.file.disk.read(this.file.get(), n * TXN_ENTRY_BYTES, inFile * TXN_ENTRY_BYTES);
    return rest.length === 0 ? bytes : Buffer.concat([bytes, ...rest]);
  }
}

export const abortedAt = (bytes: Uint8Array, at: number): AbortedTransaction => ({
  producerId: int64(bytes, at + 2),
  firstOffset: int64(bytes, at + 10),
  lastOffset: int64(bytes, at + 18),
  lastStableOffset: int64(bytes, at + 26),
});
