/**
 * After `sendfile`, a socket refers to the file's cached pages until the peer has read them. On one machine, that holds
 * even after the broker has closed the connection. A truncation zeroes the rest of the folio in which it cuts, so the
 * peer would receive a corrupt batch. A direct write removes the folio from the page cache first, and sockets keep it
 * unchanged. Without direct I/O, as on tmpfs, only `SentRange` protects them.
 */
import type { Disk } from "../../base/ports.ts";
import type { Segment } from "./segment.ts";

const PAGE_BYTES = 4096;

/** Writes the page at the position again, with the same bytes. Returns false if the file ends within that page. */
export async function detachPage(disk: Disk, segment: Segment, position: number): Promise<boolean> {
  if (disk.sendFile === undefined || disk.writeDurably === undefined) return true;
  const start = position - (position % PAGE_BYTES);
  const page = disk.allocate?.(PAGE_BYTES) ?? new Uint8Array(PAGE_BYTES);
  if (disk.readInto(segment.file.get(), start, page) < PAGE_BYTES) return false;
  const modifiedMs = segment.modifiedMs();
  const file = disk.open(segment.file.path, { create: false, direct: true });
  try {
    await disk.writeDurably(file, start, page);
  } finally {
    disk.close(file);
  }
  if (!segment.file.isClosed) segment.setModified(modifiedMs); // retention may have deleted it meanwhile
  return true;
}
