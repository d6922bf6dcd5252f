/**
 * Stores how far compaction has removed a log's tombstones and transaction markers, which leave no other trace
 * (ADR 79). A mark may be too high, which can cost a needless copy. It must never be too low, so it is fsynced before
 * the removal.
 */
import { readCheckedJson, writeCheckedJson } from "../files/checked-json.ts";
import { diskFullError, isDiskFull } from "../files/disk-full.ts";
import { EXPIRY_MARKS_FILE } from "../files/own-files.ts";
import type { LogOptions } from "./log-options.ts";

/** The highest offsets at which this log, or a log that it was copied from, has removed one; -1 if it has not. */
export interface ExpiredOffsets {
  readonly tombstone: number;
  readonly marker: number;
}

/** How far the leaders of a copy had compacted. The copy has no record that a tombstone below `offset` deletes. */
export interface SourceCompaction {
  readonly offset: number;
  /** The offset belongs to the log of this epoch's leader. After an unclean election it may mean other records. */
  readonly leaderEpoch: number;
}

export interface StoredMarks extends ExpiredOffsets {
  /** The end of the last compaction that maintained this file. */
  readonly cleanedTo: number;
  readonly source: SourceCompaction | null;
}

const noMarks: StoredMarks = { tombstone: -1, marker: -1, cleanedTo: 0, source: null };

function raised(marks: StoredMarks, change: Partial<StoredMarks>): StoredMarks {
  const tombstone = Math.max(marks.tombstone, change.tombstone ?? -1);
  return { ...marks, ...change, tombstone, marker: Math.max(marks.marker, change.marker ?? -1) };
}

export class ExpiryMarks {
  private readonly options: LogOptions;
  private readonly failed: (error: unknown) => void;
  private marks: StoredMarks;
  private writing: Promise<void> | null = null;

  constructor(options: LogOptions, hasFile: boolean, logEndOffset: number, failed: (error: unknown) => void) {
    this.options = options;
    this.failed = failed;
    const read = hasFile ? readCheckedJson<StoredMarks>(options.disk, this.path) : "missing";
    const stored = typeof read === "string" ? noMarks : read;
    // A log that was restored from a stray directory has lost its cleaner checkpoint.
    const lacksHistory = read === "missing" && options.compactedTo === undefined && options.settings.cleanupCompact;
    const compactedTo = read === "corrupt" || lacksHistory ? Infinity : (options.compactedTo ?? 0);
    // Apache Kafka and releases up to 0.8 do not maintain the file, and may have removed anything that they compacted.
    const last = Math.min(compactedTo, logEndOffset) - 1;
    this.marks = last >= stored.cleanedTo ? raised(stored, { tombstone: last, marker: last }) : stored;
  }

  get current(): StoredMarks {
    return this.marks;
  }

  /** Never lowers an expired offset. The change is visible at once, and durable when this resolves. */
  store(change: Partial<StoredMarks>): Promise<void> {
    this.marks = raised(this.marks, change);
    const write = (): Promise<void> => writeCheckedJson(this.options.disk, this.path, this.marks);
    const written = (this.writing?.then(write) ?? write()).catch((error: unknown) => {
      throw isDiskFull(error) ? diskFullError(error) : error;
    });
    this.writing = written.catch(this.failed);
    return written;
  }

  private get path(): string {
    return `${this.options.path}/${EXPIRY_MARKS_FILE}`;
  }
}
