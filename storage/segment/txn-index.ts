/**
 * `.txnindex`: the aborted transactions whose markers lie in the segment, in marker order: version 0, producer id,
 * first and last offset, and the last stable offset when the marker came (34 bytes). Created with its first entry.
 */
import { assert } from "../../base/assert.ts";
import type { KafkaError } from "../../protocol/errors.ts";
import { int16, int64, putInt16, putInt64 } from "../../protocol/records/batch.ts";
import type { AbortedTransaction } from "../log/log-read.ts";
import { type FilePool, PooledFile } from "./file-pool.ts";

export const TXN_ENTRY_BYTES = 34;

export class TxnIndex {
  readonly file: PooledFile;
  /** Its entries were compared with the log, or come from this process. */
  checked = false;
  /** What the comparison has found; it need not be made for each who asks. */
  damage: KafkaError | null = null;
  private count: number;
  /** What the device may still have behind the end has to go from there too, also where nothing is left. */
  private wasCut = false;

  constructor(pool: FilePool, path: string) {
    this.file = new PooledFile(pool, path);
    this.count = Math.floor((pool.disk.info(path)?.sizeBytes ?? 0) / TXN_ENTRY_BYTES);
    this.checked = this.count === 0;
  }

  /** Something of it has to be made durable. */
  get isWritten(): boolean {
    return this.count > 0 || this.wasCut;
  }

  append(aborted: AbortedTransaction): void {
    const last = this.count === 0 ? null : this.entry(this.count - 1);
    assert(last === null || last.lastOffset < aborted.lastOffset, "markers are in offset order");
    const bytes = new Uint8Array(TXN_ENTRY_BYTES);
    putInt16(bytes, 0, 0);
    putInt64(bytes, 2, aborted.producerId);
    putInt64(bytes, 10, aborted.firstOffset);
    putInt64(bytes, 18, aborted.lastOffset);
    putInt64(bytes, 26, aborted.lastStableOffset);
    this.file.disk.write(this.file.get(), this.count * TXN_ENTRY_BYTES, [bytes]);
    this.count++;
  }

  all(): AbortedTransaction[] {
    const bytes = this.bytes(0, this.count);
    return Array.from({ length: this.count }, (_, n) => abortedAt(bytes, n * TXN_ENTRY_BYTES));
  }

  /** Adds those that touch [offset, upToOffset); true where no later segment can hold another. */
  collect(offset: number, upToOffset: number, into: AbortedTransaction[]): boolean {
    for (let n = this.endedBefore(offset); n < this.count; n++) {
      const aborted = this.entry(n);
      if (aborted.firstOffset < upToOffset) into.push(aborted);
      if (aborted.lastStableOffset >= upToOffset) return true;
    }
    return false;
  }

  truncateTo(offset: number): void {
    this.cut(this.endedBefore(offset));
  }

  reset(): void {
    this.cut(0);
  }

  /** What is wrong with the file, null where nothing is. */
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

  private cut(count: number): void {
    if (!this.file.exists()) return;
    this.file.disk.truncate(this.file.get(), count * TXN_ENTRY_BYTES);
    this.count = count;
    this.wasCut = true;
    this.damage = null;
    if (count === 0) this.checked = true;
  }

  /** How many markers lie below the offset: of a hundred thousand, too, since each fetch of committed records asks. */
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
    if (count === 0) return new Uint8Array(0); // there may be no file
    return this.file.disk.read(this.file.get(), n * TXN_ENTRY_BYTES, count * TXN_ENTRY_BYTES);
  }
}

export const abortedAt = (bytes: Uint8Array, at: number): AbortedTransaction => ({
  producerId: int64(bytes, at + 2),
  firstOffset: int64(bytes, at + 10),
  lastOffset: int64(bytes, at + 18),
  lastStableOffset: int64(bytes, at + 26),
});
