/** The results of a program, computed from all committed input at once. It knows nothing of partitions or stores. */
import {
  doubled,
  END,
  type InputTopic,
  type JoinKind,
  joined,
  type Output,
  passes,
  type Stream,
  type Table,
  TICK,
  total,
  type Value,
  WINDOW_MS,
  type Windows,
} from "./programs.ts";

export interface Input<V = Value | null> {
  readonly key: string;
  readonly value: V;
  readonly timeMs: number;
}

/** In the order of their timestamps, which all differ. */
export type Inputs = Readonly<Record<InputTopic, readonly Input[]>>;
type Rows = Map<string, Value>;

export const resultLine = (key: string, { id, amount }: Value): string => `${key} ${id} ${amount}`;
export const windowKey = (key: string, start: number, end: number): string => `${key}@${start}-${end}`;
export const isCompared = (line: string): boolean => !line.startsWith(END);

/** Sorted: each record of a stream, or each row of a table. */
export function expectedLines(output: Output, inputs: Inputs): string[] {
  const pairs =
    output.kind === "stream"
      ? recordsOf(output.of, inputs).map(({ key, value }) => [key, value] as const)
      : [...(output.kind === "table" ? rowsOf(output.of, inputs) : windowsOf(output.of, inputs))];
  return pairs
    .map(([key, value]) => resultLine(key, value))
    .filter(isCompared)
    .sort();
}

const hasResult = (kind: JoinKind, left: unknown, right: unknown): boolean =>
  (left !== undefined || kind === "outer") && (right !== undefined || kind !== "inner");

const sumOf = (records: readonly Pick<Input<Value>, "value">[]): number =>
  records.reduce((sum, { value }) => sum + value.amount, 0);

function latest(records: readonly Input[]): Rows {
  const rows: Rows = new Map();
  for (const { key, value } of records) {
    if (value === null) rows.delete(key);
    else rows.set(key, value);
  }
  return rows;
}

function sums(records: readonly Pick<Input<Value>, "key" | "value">[]): Rows {
  const groups = Map.groupBy(records, ({ key }) => key);
  return new Map(Array.from(groups, ([key, own]) => [key, total(key, sumOf(own))]));
}

function recordsOf(stream: Stream, inputs: Inputs): Input<Value>[] {
  if (stream.op === "stream") return inputs[stream.topic].filter(({ key }) => key !== TICK) as Input<Value>[];
  const records = recordsOf(stream.of, inputs);
  switch (stream.op) {
    case "filter":
      return records.filter(({ value }) => passes(value));
    case "double":
    case "async":
      return records.map((each) => ({ ...each, value: doubled(each.value) }));
    case "rekey":
      return records.map((each) => ({ ...each, key: each.value.ref }));
    case "repartition":
      return records;
    case "merge":
      // As in Java, a stream that is merged with itself has each record once.
      if (JSON.stringify(stream.of) === JSON.stringify(stream.other)) return records;
      return [...records, ...recordsOf(stream.other, inputs)];
    case "joinStreams":
      return joinStreams(stream.kind, records, recordsOf(stream.other, inputs));
    default: {
      const isGlobal = stream.op === "joinGlobal";
      const labels = latest(inputs[isGlobal ? "global-labels" : "labels"]);
      return records.flatMap((each) => {
        const label = labels.get(isGlobal ? each.value.ref : each.key);
        return hasResult(stream.kind, each, label) ? { ...each, value: joined(each.value, label ?? null) } : [];
      });
    }
  }
}

function joinStreams(kind: JoinKind, left: Input<Value>[], right: Input<Value>[]): Input<Value>[] {
  const partnersOf = (record: Input<Value>, others: Input<Value>[]): Input<Value>[] =>
    others.filter(({ key, timeMs }) => key === record.key && Math.abs(timeMs - record.timeMs) <= WINDOW_MS);
  const pairs = left.flatMap((each) =>
    partnersOf(each, right).map(({ value, timeMs }) => ({
      key: each.key,
      value: joined(each.value, value),
      timeMs: Math.max(each.timeMs, timeMs),
    })),
  );
  const leftAlone = kind === "inner" ? [] : left.filter((each) => partnersOf(each, right).length === 0);
  const rightAlone = kind === "outer" ? right.filter((each) => partnersOf(each, left).length === 0) : [];
  return [
    ...pairs,
    ...leftAlone.map((each) => ({ ...each, value: joined(each.value, null) })),
    ...rightAlone.map((each) => ({ ...each, value: joined(null, each.value) })),
  ];
}

function rowsOf(table: Table, inputs: Inputs): Rows {
  const entriesOf = (of: Table): [string, Value][] => [...rowsOf(of, inputs)];
  switch (table.op) {
    case "table":
      return latest(inputs[table.topic]);
    case "toTable":
      return latest(recordsOf(table.of, inputs));
    case "sum":
      return sums(recordsOf(table.of, inputs));
    case "cogroup":
      return sums([...recordsOf(table.of, inputs), ...recordsOf({ op: "double", of: table.other }, inputs)]);
    case "where":
      return new Map(entriesOf(table.of).filter(([, value]) => passes(value)));
    case "twice":
    case "stored":
      return new Map(entriesOf(table.of).map(([key, value]) => [key, doubled(value)]));
    case "suppress":
      return rowsOf(table.of, inputs);
    case "regroup":
      return sums(entriesOf(table.of).map(([, value]) => ({ key: value.ref, value })));
    default: {
      const [left, right] = [rowsOf(table.of, inputs), rowsOf(table.other, inputs)];
      const rows: Rows = new Map();
      for (const key of new Set([...left.keys(), ...right.keys()])) {
        const own = left.get(key);
        const other = right.get(table.op === "joinForeign" ? (own?.ref ?? "") : key);
        if (hasResult(table.kind, own, other)) rows.set(key, joined(own ?? null, other ?? null));
      }
      return rows;
    }
  }
}

function windowsOf({ kind, of }: Windows, inputs: Inputs): Rows {
  const rows: Rows = new Map();
  // Time windows do not include their end.
  const lastOf = (end: number): number => (kind === "tumbling" || kind === "hopping" ? end - 1 : end);
  for (const [key, records] of Map.groupBy(recordsOf(of, inputs), (each) => each.key)) {
    const times = records.map(({ timeMs }) => timeMs).sort((left, right) => left - right);
    for (const [start, end] of boundsOf(kind, times)) {
      const inside = records.filter(({ timeMs }) => timeMs >= start && timeMs <= lastOf(end));
      if (inside.length > 0) rows.set(windowKey(key, start, end), total(key, sumOf(inside)));
    }
  }
  return rows;
}

/** May repeat a window, and list empty ones. */
function boundsOf(kind: Windows["kind"], times: readonly number[]): [start: number, end: number][] {
  const from = (start: number): [number, number] => [start, start + WINDOW_MS];
  if (kind === "sliding") return times.flatMap((timeMs) => [from(timeMs - WINDOW_MS), from(timeMs + 1)]);
  if (kind === "tumbling") return times.map((timeMs) => from(timeMs - (timeMs % WINDOW_MS)));
  if (kind === "hopping") {
    const advanceMs = WINDOW_MS / 2;
    return times.flatMap((timeMs) => [0, advanceMs].map((backMs) => from(timeMs - (timeMs % advanceMs) - backMs)));
  }
  const sessions: [number, number][] = [];
  for (const timeMs of times) {
    const last = sessions.at(-1);
    if (last !== undefined && timeMs - last[1] <= WINDOW_MS) last[1] = timeMs;
    else sessions.push([timeMs, timeMs]);
  }
  return sessions;
}
