/**
 * Decides which whole copies of one log directory may start (ADR 78). Each round of steps builds a new queue from the
 * copies that are running, so the space that is reserved for a copy is free again as soon as its repair has ended.
 */
import { RESERVED_TOPICS } from "../../../metadata/topic-names.ts";

export const COPIES_MAX = 4;
/** A copy that has not grown for this long keeps its reserved space, but no longer counts towards `COPIES_MAX`. */
export const STALLED_MS = 30_000;
const HEADROOM_BYTES_MAX = 1 << 30;
const PARTS_OF_DISK = 50;

export interface CopySpace {
  /** The disk's free space, less `odradek.disk.reserve.bytes`. */
  readonly spareBytes: number;
  readonly totalBytes: number;
}

export interface CopyDemand {
  /** What the copy has yet to write, if it gets as large as the log that it replaces. */
  readonly remainingBytes: number;
  /** The space that the copy needs if it may delete the former segments that it has passed; else `remainingBytes`. */
  readonly leastBytes: number;
  readonly isStalled: boolean;
}

const headroomOf = ({ totalBytes }: CopySpace): number => Math.min(HEADROOM_BYTES_MAX, totalBytes / PARTS_OF_DISK);

/**
 * The free space that copies may use. They leave 2 % of the disk, at most 1 GiB, to the producers. Each append of a
 * copy checks this again, because the leader's log may be larger than the one that it replaces.
 */
export const bytesForCopies = (space: CopySpace): number => space.spareBytes - headroomOf(space);

/** Sorts the internal topics first, because the whole cluster's groups, transactions and schemas depend on them. */
export const internalFirst = (a: { readonly topic: string }, b: { readonly topic: string }): number =>
  Number(RESERVED_TOPICS.includes(b.topic)) - Number(RESERVED_TOPICS.includes(a.topic));

export class CopyQueue {
  private readonly measure: () => CopySpace;
  private space: CopySpace | null = null;
  private reservedBytes = 0;
  private running = 0;

  constructor(measure: () => CopySpace) {
    this.measure = measure;
  }

  add({ remainingBytes, isStalled }: CopyDemand): void {
    this.reservedBytes += remainingBytes;
    if (!isStalled) this.running++;
  }

  /**
   * Why the copy cannot start, or null if it can. A copy that fits only by deleting its former segments as it goes
   * waits until no other copy runs. For example, with 3 GB free, a log of ten segments of 1 GB is copied alone.
   */
  waitsFor(demand: () => CopyDemand): string | null {
    const others = "other copies on its disk";
    if (this.running >= COPIES_MAX) return others;
    this.space ??= this.measure();
    const { remainingBytes, leastBytes } = demand();
    const freeBytes = bytesForCopies(this.space) - this.reservedBytes;
    if (remainingBytes <= freeBytes) return null;
    if (this.running > 0) return others;
    return leastBytes <= freeBytes ? null : `${Math.ceil((leastBytes - freeBytes) / 2 ** 20)} MiB more free disk space`;
  }
}
