/**
 * The appends at the end of a segment that wait in memory for the next commit round, which writes them with one call.
 * Small reads are served from here; any other use of the file writes them first. Writing the same bytes twice is
 * harmless, so that never waits for a write that another thread has under way.
 */

import { assert } from "../../base/assert.ts";
import { DiskError } from "../../base/ports.ts";
import { diskFullError, isDiskFull } from "../files/disk-full.ts";
import type { PooledFile } from "./file-pool.ts";

export class GatheredAppends {
  /** Where the chunks begin in the file; infinite if there are none. */
  from = Number.POSITIVE_INFINITY;
  /** The file lacks the bytes from here on; infinite if it lacks none. */
  unwrittenFrom = Number.POSITIVE_INFINITY;
  /** The last attempt to write them found the disk full. */
  isBlocked = false;
  private readonly file: PooledFile;
  /** Views of memory that a commit round holds: its own, or the requests'. */
  private chunks: Uint8Array[] = [];
  private end = 0;
  /** A read may be the first to see a write fail. The next write or round must then fail as well. */
  private failure: DiskError | null = null;

  constructor(file: PooledFile) {
    this.file = file;
  }

  add(position: number, bytes: Uint8Array): void {
    assert(this.chunks.length === 0 || position === this.end, "gathered appends are contiguous");
    this.chunks.push(bytes);
    this.from = Math.min(this.from, position);
    this.unwrittenFrom = Math.min(this.unwrittenFrom, position);
    this.end = position + bytes.length;
    this.file.unwritten = this;
  }

  /** @throws the DiskError of an earlier write */
  ensureWritable(): void {
    if (this.failure !== null) throw this.failure;
  }

  /** Moves the chunks to the end of `range`, which ends where they do. */
  moveTo(range: Uint8Array): void {
    if (this.chunks.length === 0) return;
    const start = range.length - (this.end - this.from);
    assert(start >= 0, "the range holds all gathered appends");
    let at = start;
    for (const chunk of this.chunks) {
      range.set(chunk, at);
      at += chunk.length;
    }
    this.chunks = [start === 0 ? range : range.subarray(start)];
  }

  /** Whether `read` can serve the bytes from this position on. */
  holds(position: number): boolean {
    return position >= this.from && !this.isBlocked;
  }

  read(position: number, length: number, bytes: Uint8Array = new Uint8Array(length)): Uint8Array {
    assert(position >= this.from && position + length <= this.end, "a read fills all of its memory");
    let end = this.end - position;
    for (let n = this.chunks.length - 1; end > 0; n--) {
      const chunk = this.chunks[n] as Uint8Array;
      const start = end - chunk.length;
      if (start >= 0 && end <= length) bytes.set(chunk, start);
      else if (start < length) bytes.set(chunk.subarray(Math.max(0, -start), length - start), Math.max(0, start));
      end = start;
    }
    return bytes;
  }

  /** The bytes from `unwrittenFrom` on. */
  unwritten(): Uint8Array[] {
    let first = this.chunks.length;
    let position = this.end;
    while (position > this.unwrittenFrom) position -= (this.chunks[--first] as Uint8Array).length;
    const chunks = this.chunks.slice(first);
    // A round may have merged written bytes with later ones.
    if (chunks.length > 0 && position < this.unwrittenFrom) {
      chunks[0] = (chunks[0] as Uint8Array).subarray(this.unwrittenFrom - position);
    }
    return chunks;
  }

  /** Writes what the file lacks, now. @throws KAFKA_STORAGE_ERROR if the disk is full; DiskError */
  write(): void {
    if (this.unwrittenFrom >= this.end) return;
    this.ensureWritable();
    try {
      this.file.disk.write(this.file.getAsWritten(), this.unwrittenFrom, this.unwritten());
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      if (!isDiskFull(error)) {
        this.failure = error;
        throw error;
      }
      this.block();
      throw diskFullError(error);
    }
    this.written(this.end);
  }

  /** The disk is full. The bytes have their offsets already, so they stay in memory until there is room. */
  block(): void {
    if (this.unwrittenFrom >= this.end) return;
    this.isBlocked = true;
    this.detach();
  }

  /** Copies the chunks out of the round's memory, which is about to be reused. */
  detach(): void {
    if (this.chunks.length > 0) this.moveTo(new Uint8Array(this.end - this.from));
  }

  /** The file has everything below `end`. */
  written(end: number): void {
    this.unwrittenFrom = end >= this.end ? Number.POSITIVE_INFINITY : Math.max(this.unwrittenFrom, end);
    if (end < this.end) return;
    this.isBlocked = false;
    this.file.unwritten = null;
  }

  /** A round gives up the memory of the chunks below `end`. If it could not write them, they are copied. */
  releaseBelow(end: number): void {
    if (this.unwrittenFrom < end) {
      this.detach();
      return;
    }
    let count = 0;
    for (const { length } of this.chunks) {
      if (this.from + length > end) break;
      this.from += length;
      count++;
    }
    if (count < this.chunks.length) this.chunks.splice(0, count);
    else this.clear();
  }

  /** Forgets the chunks, written or not. */
  clear(): void {
    if (this.chunks.length === 0) return;
    this.written(this.end);
    this.chunks = [];
    this.from = Number.POSITIVE_INFINITY;
  }
}
