/**
 * Notices that compaction may have removed a tombstone before the sink read it. No I/O.
 *
 * A tombstone stays for `delete.retention.ms`. So offsets that are missing from a compacted log hide one only if the
 * sink was last caught up longer ago than that. Its committed offset has that time in its metadata. A transaction's
 * markers and aborted records are in the log, and so are not missing.
 */
import type { PartitionFeed } from "../../../client/consumer/partition-feed.ts";

const MARK = /(?:^|,)odradek_read=(\d+)(?:,|$)/;
/** The mark of an idle partition is committed again this many times in each `delete.retention.ms`. */
const RENEWALS = 4;

type Feed = Pick<PartitionFeed, "offset" | "endOffset" | "highWatermark" | "missingEnd">;

export class CompactionWatch {
  readonly #feed: Feed;
  readonly #retentionMs: number;
  /** No tombstone from before this time is at or above the committed offset. 0 if that is not known. */
  #committedMs: number;
  /** The same for an offset that is not committed yet. */
  #latest = { offset: 0, ms: 0 };
  /** The missing offsets below it need no further check. */
  #checkedEnd = 0;
  /** A sink that has read nothing has no row that an earlier tombstone was for. */
  #isNew: boolean;

  /** `metadata` is that of the committed offset, and null if the sink has no offset. */
  constructor(feed: Feed, retentionMs: number, metadata: string | null, nowMs: number) {
    this.#feed = feed;
    this.#retentionMs = retentionMs;
    this.#isNew = metadata === null;
    this.#committedMs = metadata === null ? nowMs : Number(MARK.exec(metadata)?.[1] ?? 0);
  }

  /** Call it after each response to a fetch that was sent at `sentMs`. */
  fetched(sentMs: number): void {
    const { offset, endOffset } = this.#feed;
    if (endOffset >= 0 && offset >= endOffset) this.reached(offset, sentMs);
  }

  /** The records from `offset` on are not older than `ms`. */
  reached(offset: number, ms: number): void {
    if (ms > this.#latest.ms && offset >= this.#latest.offset) this.#latest = { offset, ms };
  }

  /** Call it when records have been taken, before `reached` for them. `isBuffered`: their response has more. */
  mayLackTombstones(isBuffered: boolean, nowMs: number): boolean {
    const { missingEnd, highWatermark } = this.#feed;
    const isHarmless = this.#isNew || missingEnd <= this.#checkedEnd;
    this.#isNew &&= isBuffered || highWatermark < 0;
    this.#checkedEnd = Math.max(this.#checkedEnd, missingEnd);
    if (isHarmless || nowMs - this.#msAt(missingEnd - 1) <= this.#retentionMs) return false;
    // The snapshot that repairs the copy begins after now, and so after all that the log has.
    [this.#checkedEnd, this.#committedMs] = [Math.max(missingEnd, highWatermark), nowMs];
    return true;
  }

  /** Whether the mark should be committed although the offset has not changed. */
  isDue(offset: number): boolean {
    return this.#msAt(offset) - this.#committedMs > this.#retentionMs / RENEWALS;
  }

  /** For the metadata of this offset's commit. */
  markAt(offset: number): string {
    this.#committedMs = this.#msAt(offset);
    return `odradek_read=${this.#committedMs}`;
  }

  #msAt(offset: number): number {
    return Math.max(this.#committedMs, offset >= this.#latest.offset ? this.#latest.ms : 0);
  }
}
