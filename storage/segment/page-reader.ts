/** Reads a file of which some pages may return I/O errors. It tries such a page once, because that can take seconds. */
import type { Disk, FileId } from "../../base/ports.ts";
import { isUnreadable } from "../files/unreadable.ts";

const PAGE_BYTES = 4096;
const BLOCK_BYTES = 256 << 10;
/** With more unreadable pages in one file, 4 MiB, the disk counts as failed. A record of ZFS has up to 1 MiB. */
const BAD_PAGES_MAX = 1024;

export const nextPage = (position: number): number => position - (position % PAGE_BYTES) + PAGE_BYTES;

export class PageReader {
  readonly sizeBytes: number;
  /** Counts the calls of `bytesAt` that have met an unreadable page. */
  failures = 0;
  private readonly disk: Pick<Disk, "readInto">;
  private readonly file: FileId;
  /** By the position at which they end. */
  private readonly badPages = new Set<number>();
  private buffer = new Uint8Array(0);
  private from = 0;
  private to = 0;

  constructor(disk: Pick<Disk, "readInto">, file: FileId, sizeBytes: number) {
    this.disk = disk;
    this.file = file;
    this.sizeBytes = sizeBytes;
  }

  /** Valid until the next call. Null if the file ends before, or a page is unreadable. @throws DiskError */
  bytesAt(position: number, length: number): Uint8Array | null {
    const end = position + length;
    if (end > this.sizeBytes) return null;
    if (position < this.from || end > this.to) this.fill(position, Math.max(end, position + BLOCK_BYTES));
    if (end <= this.to) return this.buffer.subarray(position - this.from, end - this.from);
    if (this.badPages.has(nextPage(this.to))) this.failures++;
    return null;
  }

  /** A copy of [from, to), with zeros in place of the unreadable pages. */
  copy(from: number, to: number): Uint8Array {
    const bytes = new Uint8Array(to - from);
    for (let at = from; at < to; at = nextPage(at)) {
      bytes.set(this.bytesAt(at, Math.min(to, nextPage(at)) - at) ?? [], at - from);
    }
    return bytes;
  }

  /** Buffers the bytes up to `wantedEnd`, or up to the first unreadable page. */
  private fill(position: number, wantedEnd: number): void {
    let end = Math.min(wantedEnd, this.sizeBytes);
    for (const page of this.badPages) if (page > position) end = Math.min(end, page - PAGE_BYTES);
    this.from = position;
    this.to = position;
    if (end <= position) return;
    if (this.buffer.length < end - position) this.buffer = new Uint8Array(end - position);
    if (this.readUpTo(end)) return;
    for (let at = position; at < end; at = nextPage(at)) {
      if (this.readUpTo(Math.min(end, nextPage(at)))) continue;
      this.badPages.add(nextPage(at));
      return;
    }
  }

  private readUpTo(end: number): boolean {
    try {
      this.to += this.disk.readInto(this.file, this.to, this.buffer.subarray(this.to - this.from, end - this.from));
      return true;
    } catch (error) {
      if (!isUnreadable(error) || this.badPages.size >= BAD_PAGES_MAX) throw error;
      return false;
    }
  }
}
