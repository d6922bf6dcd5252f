/**
 * A closed segment that has lost its last batches whole looks like one that compaction has shortened. Only its offset
 * index tells them apart, and startup is about to rebuild that (ADR 80).
 */
import { ignoreUnreadable } from "../files/unreadable.ts";
import { CorruptLog } from "../segment/corrupt-log.ts";
import type { Segment } from "../segment/segment.ts";

/** More than a transaction marker has, so that a survey allows for one among the lost batches. */
const FILLER_BYTES = 128;

/** The index has no checksum, so both the position and the offset of its last entry must lie in the missing part. */
export function isCutShort(segment: Segment, nextBaseOffset: number): boolean {
  const { offsets, sizeBytes } = segment;
  try {
    if (offsets.entries.count === 0 || offsets.fault() !== null) return false;
    const { position, offset } = offsets.last;
    return position > 0 && position >= sizeBytes && offset < nextBaseOffset && offset >= segment.readNextOffset();
  } catch (error) {
    if (!(error instanceof CorruptLog)) ignoreUnreadable(error);
    return false; // the rebuild of the indexes meets the same error
  }
}

/** Appends zeros in place of the lost batches. They are an ordinary bad range, also after a restart. */
export async function markCut({ file, sizeBytes }: Segment): Promise<void> {
  file.disk.truncate(file.get(), sizeBytes + FILLER_BYTES);
  await file.sync();
}
