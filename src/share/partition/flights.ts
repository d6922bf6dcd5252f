/**
 * What a share group knows of the records that it has fetched and not finished: batches in the order of their offsets,
 * as they were acquired. A batch is one span as long as its records fare alike, and is split where they do not: there
 * is never an object for each record unless each has its own fate.
 */
import { assert } from "../../../base/assert.ts";

/** As KIP-932 and KIP-1191 name them; in the log of the share coordinator they are 0 to 4. */
export type RecordState = "available" | "acquired" | "acknowledged" | "archiving" | "archived";

/** Nobody holds the records. */
export const NO_MEMBER = "";

/** A change of state that is being written, and taken back where that fails. */
export interface Change {
  /** Who held the records, and holds them again if it fails. */
  readonly memberId: string;
  readonly deliveryCountMax: number;
  /** The state of records that the group gives up. */
  readonly givenUp: "archiving" | "archived";
  /** What is written. */
  readonly batches: StateBatch[];
}

export interface StateBatch {
  readonly firstOffset: number;
  readonly lastOffset: number;
  readonly state: RecordState;
  readonly deliveryCount: number;
}

/** Neighbouring records that fare alike. */
export interface Span {
  first: number;
  last: number;
  state: RecordState;
  /** How often they were acquired. */
  deliveryCount: number;
  memberId: string;
  /** Monotonic ms; Infinity where nobody holds them. It runs on while a change is being written. */
  lockedUntilMs: number;
  change: Change | null;
  /** Of archiving records: a member rejected them. False: they reached the delivery limit. */
  isRejected: boolean;
}

/** Records that are archiving: they are archived once the dead-letter topic has them. */
export type DeadLetters = Readonly<Pick<Span, "first" | "last" | "deliveryCount" | "isRejected">>;

export interface Flight {
  first: number;
  readonly last: number;
  spans: Span[];
  /** Its records are looked at one by one, whether or not they still fare alike. */
  isSplit: boolean;
  /** Nothing is known of these offsets: an earlier leader had fetched them, and nobody has finished them since. */
  readonly isUnseen: boolean;
  /** Records when it was acquired. */
  readonly size: number;
}

export function spanOf(first: number, last: number, state: RecordState, deliveryCount: number): Span {
  return {
    first,
    last,
    state,
    deliveryCount,
    memberId: NO_MEMBER,
    lockedUntilMs: Infinity,
    change: null,
    isRejected: false,
  };
}

export function flightOf(spans: Span[], isUnseen = false): Flight {
  const { first } = spans[0] as Span;
  const { last } = spans.at(-1) as Span;
  return { first, last, spans, isSplit: spans.length > 1, isUnseen, size: last - first + 1 };
}

export const isFinished = ({ state, change }: Span): boolean =>
  change === null && (state === "acknowledged" || state === "archived");

export const canBeAcquired = ({ state, change }: Span): boolean => state === "available" && change === null;

export const lengthOf = ({ first, last }: Range): number => last - first + 1;

/** Ascending, without overlap. Holes between them are offsets that the log does not have. */
export class Flights {
  private list: Flight[] = [];

  get isEmpty(): boolean {
    return this.list.length === 0;
  }
  get count(): number {
    return this.list.length;
  }
  get first(): Flight | undefined {
    return this.list[0];
  }
  get last(): Flight | undefined {
    return this.list.at(-1);
  }

  [Symbol.iterator](): Iterator<Flight> {
    return this.list[Symbol.iterator]();
  }

  /** Those with an offset of the range. A list of its own: what follows may change the flights. */
  within(first: number, last: number): Flight[] {
    const from = indexFrom(this.list, first);
    let to = from;
    while (to < this.list.length && (this.list[to] as Flight).first <= last) to++;
    return this.list.slice(from, to);
  }

  add(flight: Flight): void {
    const at = indexFrom(this.list, flight.first);
    const next = this.list[at];
    assert(next === undefined || next.first > flight.last, "batches in flight do not overlap");
    if (next === undefined) this.list.push(flight);
    else this.list.splice(at, 0, flight);
  }

  remove(flight: Flight): void {
    const at = indexFrom(this.list, flight.first);
    assert(this.list[at] === flight, "the batch is in flight");
    this.list.splice(at, 1);
  }

  /** Forgets everything below the offset. */
  dropBelow(offset: number): void {
    this.list.splice(0, indexFrom(this.list, offset));
    const { first } = this;
    if (first === undefined || first.first >= offset) return;
    first.spans = first.spans.filter(({ last }) => last >= offset);
    const span = first.spans[0] as Span;
    span.first = Math.max(span.first, offset);
    first.first = offset;
    first.isSplit = true;
  }
}

export interface Range {
  readonly first: number;
  readonly last: number;
}

/** Each flight with the ranges that touch it. The ranges ascend, and do not overlap. */
export function* touched<Each extends Range>(
  flights: Flights,
  ranges: readonly Each[],
): Iterable<readonly [Flight, readonly Each[]]> {
  const [first] = ranges;
  const last = ranges.at(-1);
  if (first === undefined || last === undefined) return;
  let from = 0;
  for (const flight of flights.within(first.first, last.last)) {
    while ((ranges[from] as Each).last < flight.first) from++;
    let to = from;
    while (to < ranges.length && (ranges[to] as Each).first <= flight.last) to++;
    if (to > from) yield [flight, ranges.slice(from, to)];
  }
}

/** The spans in the ranges, each with its range. What reaches out of one is cut: the flight is split from now on. */
export function* spansIn<Each extends Range>(flight: Flight, ranges: readonly Each[]): Iterable<readonly [Span, Each]> {
  const offsets = ranges.flatMap(({ first, last }) => [first, last + 1]);
  let next = 0;
  for (const span of cut(flight, offsets)) {
    while ((ranges[next] as Each).last < span.first) next++;
    const range = ranges[next] as Each;
    if (range.first <= span.first) yield [span, range];
  }
}

/**
 * Cuts the spans so that one begins at each of these offsets, which ascend, if the flight has it. Returns the spans
 * from the first offset up to the last, which is not among them.
 */
function cut(flight: Flight, offsets: readonly number[]): readonly Span[] {
  flight.isSplit = true;
  const { spans } = flight;
  const first = offsets[0] as number;
  const end = offsets.at(-1) as number;
  const from = indexFrom(spans, first);
  const pieces: Span[] = [];
  let to = from;
  let next = 0;
  for (; to < spans.length && (spans[to] as Span).first < end; to++) {
    let rest = spans[to] as Span;
    const { last } = rest;
    for (; next < offsets.length && (offsets[next] as number) <= last; next++) {
      const offset = offsets[next] as number;
      if (offset <= rest.first) continue;
      rest.last = offset - 1;
      pieces.push(rest);
      rest = { ...rest, first: offset, last };
    }
    pieces.push(rest);
  }
  if (pieces.length > to - from) flight.spans = [...spans.slice(0, from), ...pieces, ...spans.slice(to)];
  return pieces.filter((piece) => piece.first >= first && piece.last < end);
}

/** The first that ends at the offset or after it. */
function indexFrom(ranges: readonly { readonly last: number }[], offset: number): number {
  let low = 0;
  let high = ranges.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((ranges[middle] as { readonly last: number }).last < offset) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Neighbours that fare alike become one span again. */
export function join(flight: Flight): void {
  if (flight.spans.length === 1) return;
  const joined: Span[] = [];
  for (const span of flight.spans) {
    const before = joined.at(-1);
    if (before !== undefined && areAlike(before, span)) before.last = span.last;
    else joined.push(span);
  }
  flight.spans = joined;
}

const areAlike = (a: Span, b: Span): boolean =>
  a.state === b.state &&
  a.deliveryCount === b.deliveryCount &&
  a.memberId === b.memberId &&
  a.lockedUntilMs === b.lockedUntilMs &&
  a.isRejected === b.isRejected &&
  a.change === b.change;
