/** Reads a log for the repair of another replica. */
import type { Log } from "../log/log.ts";
import { CorruptLog } from "../segment/corrupt-log.ts";
import type { SourceReply } from "./patch.ts";

export const RANGE_READ_BYTES: number = 1 << 20;

/** It also reads above the high watermark, because the other replica compares the leader epochs. */
export async function serveRange(log: Log, offset: number, endOffset: number): Promise<SourceReply> {
  if (offset < log.localLogStartOffset) return { has: "nothing", upToOffset: log.localLogStartOffset };
  if (offset >= log.logEndOffset) return { has: "nothing", upToOffset: endOffset };
  try {
    await log.read(offset, RANGE_READ_BYTES, endOffset, true).prepare(false);
    const bytes = new Uint8Array(log.readCopy(offset, RANGE_READ_BYTES, endOffset, true));
    if (bytes.length === 0 && log.logEndOffset < endOffset) return { has: "nothing", upToOffset: endOffset };
    return { has: "batches", bytes, lastExpiredOffset: log.compaction.lastExpiredOffset };
  } catch (error) {
    if (!(error instanceof CorruptLog)) throw error;
    const segment = log.damage.suspects.find(({ baseOffset }) => baseOffset === error.segmentOffset);
    const range = segment?.badRangeAt(Math.max(offset, segment.baseOffset));
    // Until its own survey has run, this log does not know which batches it lacks.
    return range === undefined ? { has: "unknown" } : { has: "nothing", upToOffset: range.endOffset };
  }
}
