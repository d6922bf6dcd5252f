/** A Streams application as plain data, and how a seed makes one. `build.ts` runs it, and `oracle.ts` recomputes it. */
import type { Dice } from "../../../base/testing/dice.ts";

/** Of every input and every result. `ref` is another key, for groupings and foreign-key joins. */
export interface Value {
  readonly id: string;
  readonly amount: number;
  readonly ref: string;
  /** The first function that gets the record takes so long, each time. */
  readonly slowMs?: number;
}

export const STREAM_TOPICS = ["events", "clicks"] as const;
export const TABLE_TOPICS = ["rows", "others"] as const;
/** Their rows never change, so a stream's join with them has one right result, whichever input arrives first. */
export const LABEL_TOPICS = ["labels", "global-labels"] as const;
export const INPUT_TOPICS = [...STREAM_TOPICS, ...TABLE_TOPICS, ...LABEL_TOPICS] as const;
export type InputTopic = (typeof INPUT_TOPICS)[number];

export const KEYS: readonly string[] = ["a", "b", "c", "d", "e", "f"];
/** Goes to every partition of a stream, and a filter drops it. */
export const TICK = "tick";
/** The keys and refs of the last records, which only close windows. No result of theirs is compared. */
export const END = "end";

export const WINDOW_MS = 600_000;
export const GRACE_MS = 300_000;
/** A repartition mixes the backlogs of several tasks. Only so long a grace makes the result independent of that. */
export const ENDLESS_GRACE_MS = 1_000 * 86_400_000;

export type JoinKind = "inner" | "left" | "outer";

export type Stream =
  | { readonly op: "stream"; readonly topic: (typeof STREAM_TOPICS)[number] }
  | { readonly op: "filter" | "double" | "async" | "rekey" | "repartition"; readonly of: Stream }
  | { readonly op: "merge"; readonly of: Stream; readonly other: Stream }
  | { readonly op: "joinLabels" | "joinVersioned" | "joinGlobal"; readonly kind: "inner" | "left"; readonly of: Stream }
  | { readonly op: "joinStreams"; readonly kind: JoinKind; readonly of: Stream; readonly other: Stream };

export type Table =
  | { readonly op: "table"; readonly topic: (typeof TABLE_TOPICS)[number] }
  | { readonly op: "sum" | "toTable"; readonly of: Stream }
  | { readonly op: "cogroup"; readonly of: Stream; readonly other: Stream }
  | { readonly op: "where" | "twice" | "stored" | "regroup" | "suppress"; readonly of: Table }
  | { readonly op: "joinTables"; readonly kind: JoinKind; readonly of: Table; readonly other: Table }
  | { readonly op: "joinForeign"; readonly kind: "inner" | "left"; readonly of: Table; readonly other: Table };

export interface Windows {
  readonly op: "windows";
  readonly kind: "tumbling" | "hopping" | "sliding" | "session";
  readonly of: Stream;
  /** Only one result for each window. */
  readonly isFinal: boolean;
}

export type Output =
  | { readonly kind: "stream"; readonly of: Stream }
  | { readonly kind: "table"; readonly of: Table }
  | { readonly kind: "windows"; readonly of: Windows };

export const passes = ({ amount }: Value): boolean => amount % 3 !== 1;
export const doubled = (value: Value): Value => ({ ...value, amount: 2 * value.amount });

export function joined(left: Value | null, right: Value | null): Value {
  const amount = (left?.amount ?? 0) + 7 * (right?.amount ?? 0);
  return { id: `${left?.id ?? "-"}+${right?.id ?? "-"}`, amount, ref: ((left ?? right) as Value).ref };
}

/** The result of an aggregate. It refers to its own key. */
export const total = (key: string, amount: number): Value => ({ id: "total", amount, ref: key });

/** Whether a task gets the stream's records in the order of their timestamps. */
export function isOrdered(stream: Stream): boolean {
  if (stream.op === "stream") return true;
  if (stream.op === "rekey" || stream.op === "repartition" || stream.op === "joinStreams") return false;
  return isOrdered(stream.of) && (stream.op !== "merge" || isOrdered(stream.other));
}

function randomStream(dice: Dice, depth: number, mustBeOrdered = false): Stream {
  const source: Stream = { op: "stream", topic: dice.pick(STREAM_TOPICS) };
  if (depth === 0) return source;
  const inner = (ordered = mustBeOrdered): Stream => randomStream(dice, depth - 1, ordered);
  const unordered = (weight: number): number => (mustBeOrdered ? 0 : weight);
  const kind = dice.pick(["inner", "left"] as const);
  return dice.weighted<() => Stream>([
    [4, () => source],
    [3, () => ({ op: dice.pick(["filter", "double", "async"] as const), of: inner() })],
    [unordered(3), () => ({ op: dice.pick(["rekey", "repartition"] as const), of: inner() })],
    [1, () => ({ op: "merge", of: inner(), other: inner() })],
    // At the first start, a repartitioned record could arrive before the table is read.
    [2, () => ({ op: dice.pick(["joinLabels", "joinLabels", "joinVersioned"] as const), kind, of: inner(true) })],
    [1, () => ({ op: "joinGlobal", kind, of: inner() })],
    [unordered(1), () => ({ op: "joinStreams", kind: "inner", of: inner(), other: inner() })],
    [
      unordered(2),
      () => ({ op: "joinStreams", kind: dice.pick(["left", "outer"] as const), of: inner(true), other: inner(true) }),
    ],
  ])();
}

function randomTable(dice: Dice, depth: number): Table {
  const source: Table = { op: "table", topic: dice.pick(["rows", "rows", "others"] as const) };
  if (depth === 0) return source;
  const inner = (): Table => randomTable(dice, depth - 1);
  const stream = (): Stream => randomStream(dice, Math.min(depth - 1, 1));
  return dice.weighted<() => Table>([
    [1, () => source],
    [3, () => ({ op: "sum", of: stream() })],
    [0.5, () => ({ op: "toTable", of: { op: "stream", topic: dice.pick(STREAM_TOPICS) } })],
    [1, () => ({ op: "cogroup", of: stream(), other: stream() })],
    [3, () => ({ op: dice.pick(["where", "twice", "stored", "suppress"] as const), of: inner() })],
    [3, () => ({ op: "regroup", of: inner() })],
    [
      5,
      () => ({ op: "joinTables", kind: dice.pick(["inner", "left", "outer"] as const), of: inner(), other: inner() }),
    ],
    [2, () => ({ op: "joinForeign", kind: dice.pick(["inner", "left"] as const), of: inner(), other: inner() })],
  ])();
}

export function randomOutput(dice: Dice): Output {
  const windows = (): Windows => {
    const of = randomStream(dice, 1);
    const kind = dice.pick(["tumbling", "hopping", "sliding", "session"] as const);
    return { op: "windows", kind, of, isFinal: isOrdered(of) && dice.chance(0.4) };
  };
  return dice.weighted<() => Output>([
    [2, () => ({ kind: "stream", of: randomStream(dice, 2) })],
    [4, () => ({ kind: "table", of: randomTable(dice, dice.between(1, 3)) })],
    [3, () => ({ kind: "windows", of: windows() })],
  ])();
}
