/**
 * A windowed store expires its rows by stream time, and its changelog deletes them by the wall clock. After a long
 * stop, or while old input is processed, the changelog can therefore lack windows that are still open. So a task
 * commits two numbers with its offsets, by which its next owner can tell what a gap in the changelog has cost:
 *
 * - the changelog's offset below which all rows have expired, and
 * - the latest time of any row.
 *
 * No I/O.
 */
import { storeHash, wasFilled } from "../deploy/store-shapes.ts";
import type { ByteStore } from "../state/byte-store.ts";
import type { StoreSpec } from "../topology/specs.ts";

const PREFIX = "o.w.";
/** An offset's metadata has 4,096 bytes by default. A task with more marks than this commits none of these. */
const MARKS_MAX = 40;
/** The offset is known to this fraction of the store's retention. */
const STEPS_PER_RETENTION = 16;

/** What the task that has restored a store knows of the changelog's missing records. */
export interface GapEvidence {
  /** The changelog has no record left. */
  readonly isLogEmptied: boolean;
  /** The changelog's retention cannot have deleted a row with a later time. */
  readonly retainedFromMs: number;
  /** The task's committed stream time, for offsets that an earlier release or Java has committed. */
  readonly streamTime: number;
  /** The application has given the store's rows up. */
  readonly isDiscarded: boolean;
}

export function deleteWindowMarks(marks: Map<string, number>): void {
  for (const name of marks.keys()) if (name.startsWith(PREFIX)) marks.delete(name);
}

export class WindowMarks {
  readonly #name: string;
  readonly #bytes: ByteStore;
  readonly #stepMs: number;
  readonly #offsetMark: string;
  readonly #timeMark: string;
  #expiredBelow = 0;
  /** No record below an offset has a row with a later time. Oldest first. */
  readonly #commits: { readonly offset: number; readonly timeMs: number }[] = [];

  constructor({ name, retentionMs = 0 }: StoreSpec, bytes: ByteStore) {
    this.#name = name;
    this.#bytes = bytes;
    this.#stepMs = Math.max(1, retentionMs / STEPS_PER_RETENTION);
    this.#offsetMark = `${PREFIX}o${storeHash(name)}`;
    this.#timeMark = `${PREFIX}t${storeHash(name)}`;
  }

  /** Narrows the store's gap to the times that it may have cost. Returns whether any of them has not expired. */
  restored(marks: ReadonlyMap<string, number>, evidence: GapEvidence): boolean {
    const bytes = this.#bytes;
    const { gap } = bytes;
    this.#expiredBelow = marks.get(this.#offsetMark) ?? 0;
    if (gap === null) return false;
    const latestMs = marks.get(this.#timeMark);
    const { isLogEmptied, retainedFromMs, streamTime, isDiscarded } = evidence;
    bytes.observedMs = Math.max(bytes.observedMs, latestMs ?? -1);
    const deletedUpToMs = isLogEmptied && latestMs !== undefined ? Infinity : retainedFromMs;
    const upToMs = gap.upToMs ?? Math.min(latestMs ?? streamTime, deletedUpToMs);
    const hasLost = gap.offset > this.#expiredBelow && upToMs >= bytes.liveFromMs;
    const isKept = hasLost && !isDiscarded && wasFilled(marks, this.#name) !== false;
    bytes.gap = isKept ? { offset: gap.offset, upToMs } : null;
    if (!isKept) this.#expiredBelow = Math.max(this.#expiredBelow, gap.offset);
    return isKept;
  }

  /** The store's changelog is committed up to this offset. */
  committed(offset: number): void {
    const timeMs = this.#bytes.observedMs;
    const stepOf = (ms: number): number => Math.floor(ms / this.#stepMs);
    const last = this.#commits.at(-1);
    if (last !== undefined && stepOf(last.timeMs) === stepOf(timeMs)) this.#commits.pop();
    this.#commits.push({ offset, timeMs });
  }

  /** Before each commit. */
  mark(marks: Map<string, number>): void {
    const { liveFromMs, observedMs } = this.#bytes;
    for (let oldest = this.#commits[0]; oldest !== undefined && oldest.timeMs < liveFromMs; oldest = this.#commits[0]) {
      this.#expiredBelow = Math.max(this.#expiredBelow, oldest.offset);
      this.#commits.shift();
    }
    if (marks.size < MARKS_MAX) marks.set(this.#offsetMark, this.#expiredBelow).set(this.#timeMark, observedMs);
  }
}
