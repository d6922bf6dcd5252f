/**
 * Decides which replicas of one log directory may start to fetch their logs again (ADR 78). The broker builds a new
 * queue from the running repairs each time that it advances those repairs, so a repair that has ended holds no reserved
 * space.
 */
import { RESERVED_TOPICS } from "../../../metadata/topic-names.ts";

export const COPIES_MAX = 4;
/**
 * A repair whose new log has not grown for this long no longer counts towards `COPIES_MAX`, the limit of concurrent
 * repairs on a disk. It keeps its reserved disk space.
 */
export const STALLED_MS = 30_000;
const HEADROOM_BYTES_MAX = 1 << 30;
const PARTS_OF_DISK = 50;

export interface CopySpace {
  /** The disk's free space, less `odradek.disk.reserve.bytes`. */
  readonly spareBytes: number;
  readonly totalBytes: number;
}

export interface CopyDemand {
  /** The bytes that the replica has yet to fetch, if its new log gets as large as the old one. */
  readonly remainingBytes: number;
  /**
   * The least free disk space with which the replica can fetch its log again. That is the size of the old log's largest
   * segment if old segments may be deleted as soon as their offsets are fetched again, and `remainingBytes` otherwise.
   */
  readonly leastBytes: number;
  readonly isStalled: boolean;
}

const headroomOf = ({ totalBytes }: CopySpace): number => Math.min(HEADROOM_BYTES_MAX, totalBytes / PARTS_OF_DISK);

/**
 * The free space that replicas may use to fetch their logs again. They leave 2 % of the disk, at most 1 GiB, to the
 * producers. The space is checked again before each append of fetched records, because the leader's log may be larger
 * than the replica's old log.
 */
export const bytesForCopies = (space: CopySpace): number => space.spareBytes - headroomOf(space);

/** Orders the repairs of internal topics first, because groups, transactions and schemas depend on those topics. */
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
   * Why a replica cannot start to fetch its log again, or null if it can. If the new log fits only by deleting the old
   * segments along the way, the replica waits until no other repair runs on the disk. For example, with 3 GB free, a
   * log of ten segments of 1 GB is fetched alone.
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
