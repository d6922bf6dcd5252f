/**
 * A search's progress through one partition. A log can only be read forward, so a backward scan reads it in windows,
 * from the last to the first, and keeps the last matches of each. No I/O.
 */
import type { Sized } from "./match-formats.ts";
import { KeptMatches, type Match, type Step, type StepRequest } from "./scanner.ts";

const MATCH_BYTES_MIN = 16 << 10;
const WINDOW_BYTES = 4 << 20;
const WINDOW_OFFSETS_MAX = 1 << 22;

/** A partition's share of the matches. */
export interface MatchShare {
  /** Of the first step. It doubles up to `countMax` with each step that reaches it. */
  readonly count: number;
  readonly countMax: number;
  readonly bytes: number;
}

interface Window<Line extends Sized> {
  readonly start: number;
  next: number;
  readonly kept: KeptMatches<Match<Line>>;
  bytes: number;
  firstTimestamp: number | null;
}

export class PartitionScan<Line extends Sized = string> {
  readonly partition: number;
  /** Matches that have not been taken, the next one last. */
  pending: Match<Line>[] = [];
  /** The `rank` that the unread records are expected to have at least. */
  frontier = -Infinity;
  readonly #isBackward: boolean;
  readonly #bytesMax: number;
  readonly #countLimit: number;
  /** What is unread: from `low` to before `high`. */
  #low: number;
  #high: number;
  #countMax: number;
  #windowSize: number;
  #window: Window<Line> | null = null;

  constructor(partition: number, low: number, high: number, isBackward: boolean, share: MatchShare) {
    this.partition = partition;
    this.#low = low;
    this.#high = high;
    this.#isBackward = isBackward;
    this.#countLimit = share.countMax;
    this.#countMax = Math.min(share.count, share.countMax);
    this.#windowSize = this.#countMax;
    this.#bytesMax = Math.max(share.bytes, MATCH_BYTES_MIN);
  }

  get isRead(): boolean {
    return this.#low >= this.#high;
  }

  /** The end of what is unread. */
  get end(): number {
    return this.#high;
  }

  get unreadOffsets(): number {
    return Math.max(0, this.#high - this.#low - (this.#window === null ? 0 : this.#window.next - this.#window.start));
  }

  /** Where a later search continues: at the first match that has not been taken. */
  get position(): number {
    const next = this.pending.at(-1)?.offset;
    return this.#isBackward ? (next ?? this.#high - 1) + 1 : (next ?? this.#low);
  }

  /** Of the next match, or else of the unread records. The lowest rank comes first. */
  get rank(): number {
    const next = this.pending[this.pending.length - 1];
    return next === undefined ? this.frontier : this.#rankOf(next.timestamp);
  }

  get pendingBytes(): number {
    return this.pending.reduce((sum, { line }) => sum + line.length, 0);
  }

  nextRequest(): StepRequest {
    const common = { partition: this.partition, to: this.#high, countMax: this.#countMax, bytesMax: this.#bytesMax };
    if (!this.#isBackward) return { ...common, from: this.#low, keeps: "first" };
    const start = Math.max(this.#low, this.#high - this.#windowSize);
    const kept = new KeptMatches<Match<Line>>({ ...common, keeps: "last" });
    this.#window ??= { start, next: start, kept, bytes: 0, firstTimestamp: null };
    return { ...common, from: this.#window.next, keeps: "last" };
  }

  /** Takes the result of `nextRequest`. */
  advance(step: Step<Line>): void {
    if (this.#window === null) {
      this.#low = step.next;
      this.#found(step.matches.toReversed(), step.lastTimestamp);
      return;
    }
    const window = this.#window;
    const { kept } = window;
    // What the step dropped lies between the earlier matches and its own.
    if (step.hasDropped) kept.clear();
    for (const match of step.matches) kept.add(match);
    window.next = step.next;
    window.bytes += step.bytes;
    window.firstTimestamp ??= step.firstTimestamp;
    if (window.next < this.#high) return;
    const first = kept.hasDropped ? kept.matches[0] : undefined;
    const grown = Math.ceil(this.#windowSize * Math.min(4, WINDOW_BYTES / Math.max(1, window.bytes)));
    this.#windowSize = Math.min(first === undefined ? grown : this.#high - first.offset, WINDOW_OFFSETS_MAX);
    this.#high = first?.offset ?? window.start;
    this.#window = null;
    this.#found(kept.matches, first?.timestamp ?? window.firstTimestamp);
  }

  /** Frees the pending matches, which will be read again when it is their turn. */
  forget(): void {
    const { position, rank } = this;
    if (this.#isBackward) this.#high = position;
    else this.#low = position;
    this.frontier = rank;
    this.pending = [];
  }

  /** Retention has moved the start of the log, or a truncation its end. */
  limitTo(start: number, end: number): void {
    this.#low = Math.max(this.#low, start);
    this.#high = Math.min(this.#high, end);
    this.#window = null;
  }

  #found(matches: Match<Line>[], timestamp: number | null): void {
    this.pending = matches;
    if (timestamp !== null) this.frontier = this.#rankOf(timestamp);
    if (matches.length >= this.#countMax) this.#countMax = Math.min(2 * this.#countMax, this.#countLimit);
  }

  #rankOf(timestamp: number): number {
    return this.#isBackward ? -timestamp : timestamp;
  }
}
