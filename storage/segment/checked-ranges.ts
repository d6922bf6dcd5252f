/** Remembers which bytes of a segment have been validated, so that reads need not validate them again. */

/** The most validated ranges tracked per segment. One that is dropped is merely validated again. */
const RANGES_MAX = 1024;

interface CheckedRange {
  from: number;
  to: number;
}

/** The byte ranges of a segment that are known to be valid. */
export class CheckedRanges {
  /** Ascending, with gaps between them. */
  private list: CheckedRange[] = [];
  /** Where the last range ends, if appends have extended it since the list was last used; otherwise -1. */
  private appendedTo = -1;
  /** Where the batches begin that failed validation; null if there is none. */
  private corrupt: Set<number> | null = null;

  /** The list, brought up to date with `appendedTo`. */
  private get ranges(): CheckedRange[] {
    if (this.appendedTo >= 0) (this.list.at(-1) as CheckedRange).to = this.appendedTo;
    this.appendedTo = -1;
    return this.list;
  }

  covers(from: number, to: number): boolean {
    if (from >= to) return true;
    const range = this.ranges[this.firstReaching(from)];
    return range !== undefined && range.from <= from && to <= range.to;
  }

  /** The first position at or after `from` that is not checked. */
  endFrom(from: number): number {
    const range = this.ranges[this.firstReaching(from)];
    return range !== undefined && range.from <= from ? range.to : from;
  }

  foundCorrupt(position: number): void {
    this.forget(0, position + 1); // offsets that do not ascend may be the fault of the batch before
    this.corrupt ??= new Set();
    if (this.corrupt.size < RANGES_MAX) this.corrupt.add(position);
  }

  /** @internal A survey has found where all bad ranges begin. */
  resetCorrupt(positions: readonly number[]): void {
    this.forget(0, Number.POSITIVE_INFINITY);
    this.corrupt = positions.length === 0 ? null : new Set(positions.slice(0, RANGES_MAX));
  }

  /** Where the first corrupt batch at or after `position` begins; Infinity if none is known. */
  corruptFrom(position: number): number {
    return this.corrupt === null ? Infinity : Math.min(...[...this.corrupt].filter((each) => each >= position));
  }

  add(from: number, to: number): void {
    if (from >= to) return;
    if (this.appendedTo === from || this.ranges.at(-1)?.to === from) {
      this.appendedTo = to;
      return;
    }
    if (this.ranges.length >= RANGES_MAX) this.forgetSmallest();
    const at = this.firstReaching(from);
    const end = this.firstAfter(to, at);
    const [first, last] = [this.ranges[at], this.ranges[end - 1]];
    if (end === at || first === undefined || last === undefined) {
      this.ranges.splice(at, 0, { from, to });
      return;
    }
    first.from = Math.min(first.from, from);
    first.to = Math.max(last.to, to);
    if (end > at + 1) this.ranges.splice(at + 1, end - at - 1);
  }

  forget(from: number, to: number): void {
    if (from >= to) return;
    const at = this.firstReaching(from);
    const touched = this.ranges.slice(at, this.firstAfter(to, at));
    const pieces = touched.flatMap((range) => [
      { from: range.from, to: Math.min(range.to, from) },
      { from: Math.max(range.from, to), to: range.to },
    ]);
    this.ranges.splice(at, touched.length, ...pieces.filter((range) => range.from < range.to));
  }

  private firstReaching(position: number): number {
    let [low, high] = [0, this.ranges.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.ranges[middle] as CheckedRange).to < position) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  private firstAfter(position: number, start: number): number {
    let at = start;
    while (at < this.ranges.length && (this.ranges[at] as CheckedRange).from <= position) at++;
    return at;
  }

  /** Drops the smaller half, to amortize the sort. */
  private forgetSmallest(): void {
    const bySize = [...this.ranges].sort((a, b) => b.to - b.from - (a.to - a.from));
    const kept = new Set(bySize.slice(0, RANGES_MAX / 2));
    this.list = this.ranges.filter((range) => kept.has(range));
  }
}
