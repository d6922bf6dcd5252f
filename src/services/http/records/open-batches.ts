/**
 * The fetches that pages have ended in, for the pages that follow them. librdkafka writes batches of 10,000 records,
 * and each page of one would otherwise fetch, check and decompress all of it, and count it toward the caller's quota.
 */
import { free } from "../../../../base/free-buffer.ts";
import type { FetchedRecords } from "../../../client/requests/fetched-records.ts";
import { limits } from "../../../common/http/limits.ts";

/** A smaller fetch costs little to repeat. */
const BYTES_MIN = 64 << 10;
/** After a longer pause the log is read again, which compaction may have changed. */
const AGE_MS_MAX = 5_000;

interface Entry {
  readonly fetched: FetchedRecords;
  readonly bytes: number;
  readonly sinceMs: number;
}

export class OpenBatches {
  /** The oldest is first. */
  readonly #entries = new Map<string, Entry>();
  #bytes = 0;

  /** Returns whether it has taken over the buffers. */
  add(key: string, fetched: FetchedRecords, nowMs: number): boolean {
    const bytes = fetched.buffers.reduce((sum, { length }) => sum + length, 0);
    if (bytes < BYTES_MIN || bytes > limits.openBatchBytes / 2 || this.#entries.has(key)) return false;
    this.#entries.set(key, { fetched, bytes, sinceMs: nowMs });
    this.#bytes += bytes;
    this.#dropOldest(nowMs);
    return true;
  }

  /** The caller takes over the buffers. */
  take(key: string, nowMs: number): FetchedRecords | null {
    this.#dropOldest(nowMs);
    const entry = this.#entries.get(key);
    if (entry === undefined) return null;
    this.#entries.delete(key);
    this.#bytes -= entry.bytes;
    return entry.fetched;
  }

  #dropOldest(nowMs: number): void {
    for (const [key, { fetched, bytes, sinceMs }] of this.#entries) {
      if (this.#bytes <= limits.openBatchBytes && nowMs - sinceMs < AGE_MS_MAX) return;
      this.#entries.delete(key);
      this.#bytes -= bytes;
      fetched.buffers.forEach(free);
    }
  }
}
