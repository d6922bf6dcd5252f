/** The tables of README.md and docs/performance.md. Each stands between `<!-- bench NAME -->` and `<!-- /bench -->`. */

import type { Measured, Row } from "../row.ts";
import { FLUSHED, UNFLUSHED } from "../subject.ts";
import { compare, durability, OURS } from "./report.ts";

/** One line of a table: a column of a row. `floor` names the column that holds its physical limit. */
export type Pick = readonly [row: string, column: string, label: string, floor?: string];

const rate = (row: string, label: string): Pick => [row, "recordsPerSecond", label];

const wide = rate("default-wide", "1 KB records, 25 of 100 partitions a request");
const record = rate("default-record", "One record a request");
const serial = rate("default-serial", "One record a request, one at a time");
const batches16k = rate("default-16k", "16 KB batches");
const wide16k = rate("default-wide-16k", "16 KB batches, 25 of 100 partitions a request");
const batches900k = rate("default-900k", "900 KB batches");
const lz4 = rate("default-lz4", "64 KB batches, lz4");
const producerTool = rate("perf-test-1p", "`kafka-producer-perf-test.sh`, 1 KB, 1 partition");
const consumerTool: Pick = ["perf-test-1p", "consumed", "`kafka-consumer-perf-test.sh`, 1 partition"];
const tools: readonly Pick[] = [
  producerTool,
  rate("perf-test-12p", "The same, 12 partitions"),
  consumerTool,
  ["perf-test-12p", "consumed", "The same, 12 partitions"],
];
const fetches = rate("default-fetch", "Fetch cached records");

const throughput: readonly Pick[] = [
  wide,
  record,
  serial,
  batches16k,
  wide16k,
  batches900k,
  lz4,
  rate("default-zstd", "64 KB batches, zstd"),
];

const latency: readonly Pick[] = [
  ["default-steady", "p50Ms", "Until acknowledged, p50"],
  ["default-steady", "p99Ms", "Until acknowledged, p99"],
  ["default-steady", "consumedP50Ms", "Until consumed, p50"],
  ["default-steady", "consumedP99Ms", "Until consumed, p99"],
];

/** The README's table and chart. All are rates, so higher is better. Keep one in which Apache is ahead. */
export const headline: readonly Pick[] = [producerTool, consumerTool, record, wide16k, fetches];

/** Between single rounds, a ratio differs by a third. */
const HEADLINE_ROUNDS_MIN = 5;

export const withPublishedRounds = (row: Row): Row =>
  headline.some(([name]) => name === row.name) ? { ...row, roundsMin: HEADLINE_ROUNDS_MIN } : row;

const backlog = Object.entries({ Large: "16 KB batches", Small: "one-record batches" }).flatMap(
  ([size, what]): Pick[] => [
    ["backlog", `first${size}`, `First read from the page cache, ${what}`],
    ["backlog", `cold${size}`, "The same from disk", `disk${size}`],
    ["backlog", `again${size}`, "The same again"],
  ],
);

const others: readonly Pick[] = [
  ["topics-list", "wall", "`kafka-topics.sh --list`, each system's own script (ms)"],
  ["console-lines", "produceWall", "`kafka-console-producer.sh`, a million lines (ms)"],
  ["console-lines", "consumeWall", "`kafka-console-consumer.sh`, a million lines (ms)"],
  ["http-produce", "share", "HTTP produce in batches of 100 ÷ kafkajs"],
  ["http-console", "share", "Produce with the console polling at ten times its rate ÷ without"],
  ["zookeeper-1", "oneAtATime", "ZooKeeper endpoint beside ZooKeeper 3.9, 10 reads per write (requests/s)"],
];

const rounded = (value: number): number => Number(value.toPrecision(3));
export const figure = (value: number): string =>
  Number.isNaN(value) ? "" : value.toLocaleString("en", { maximumSignificantDigits: 3 });
/** Of the two figures as they are printed. It has at least two significant digits. */
export function ratio(ours: number, theirs: number): string {
  const value = rounded(ours) / rounded(theirs);
  if (Number.isNaN(value)) return "";
  return value < 0.1 ? value.toPrecision(2) : value.toFixed(2);
}

/** The medians of one pick. A figure that was not measured is NaN. */
export interface Line {
  readonly measured: Measured;
  readonly pick: Pick;
  of(subject: string, column?: string): number;
}

/** Heading → cell. */
export type Layout = Readonly<Record<string, (line: Line) => string>>;

const theirs = ({ measured, of }: Line): number => of(measured.bySubject.has("ZooKeeper") ? "ZooKeeper" : "Apache");

const against: Layout = {
  Odradek: ({ of }) => figure(of(OURS)),
  Apache: (line) => figure(theirs(line)),
  Ratio: (line) => ratio(line.of(OURS), theirs(line)),
};
const both = (column: string) => (line: Line) =>
  [OURS, "Apache"].map((subject) => figure(line.of(subject, column))).join("/");

/** The lowest and the highest ratio of one round. */
function rangeOf({ measured, pick: [, key, title] }: Line): string {
  const rounds = measured.bySubject.get(OURS)?.length ?? 0;
  const range = compare(measured, { key, title }).ratios.get("Apache");
  if (range === undefined) return "";
  return rounds === 1 ? "one round" : `${range.min.toFixed(2)}–${range.max.toFixed(2)} in ${rounds} rounds`;
}

/** The share of Apache's CPU time in its just-in-time compilers, which falls as it warms up. */
const compiling: Layout = {
  "Apache compiling, %": ({ of, pick: [, key] }) =>
    figure(Math.round(of("Apache", key === "consumed" ? "consumedCompilerPercent" : "compilerPercent"))),
};

const bothDurabilities: Layout = {
  ...against,
  Range: rangeOf,
  "Apache with fsync": ({ of }) => figure(of(FLUSHED)),
  "Ratio at equal durability": ({ of }) => ratio(of(OURS), of(FLUSHED)),
};
const limit = ({ of }: Line): string => figure(of("floor"));
/** The CPU seconds that the event loop takes in a second of the load. */
const loopBusy = ({ of }: Line): number =>
  (of(OURS, "mbPerSecond") / 1_000) * of(OURS, "cpuPerGb") * (of(OURS, "loopShare") / 100);

export const layouts = {
  headline: { ...bothDurabilities, ...compiling },
  tools: {
    ...against,
    Limit: limit,
    "÷ limit": ({ of }) => ratio(of(OURS), of("floor")),
    ...compiling,
  },
  throughput: {
    ...against,
    "Ratio, both with fsync": ({ of }) => ratio(of(OURS), of(FLUSHED)),
    "Both without": ({ of }) => ratio(of(UNFLUSHED), of("Apache")),
    Limit: limit,
    ...compiling,
  },
  latency: against,
  fetch: { ...against, Limit: limit, "CPU s/GB": both("cpuPerGb"), ...compiling },
  backlog: {
    ...against,
    "Disk alone": ({ of, pick }) => (pick[3] === undefined ? "" : figure(of(OURS, pick[3]))),
  },
  ceiling: {
    "Event loop busy, %": (line) => figure(Math.round(100 * loopBusy(line))),
    "Records per second of its CPU time": (line) => figure(line.of(OURS) / loopBusy(line)),
    "MB per second of it": (line) => figure(line.of(OURS, "mbPerSecond") / loopBusy(line)),
  },
  others: { "Odradek's durability": ({ measured }) => durability(measured.row.sync), ...against },
} satisfies Record<string, Layout>;

/** Document → table → its lines. */
export const picksByDocument: Readonly<Record<string, Partial<Record<keyof typeof layouts, readonly Pick[]>>>> = {
  "README.md": { headline },
  "docs/performance.md": {
    tools,
    throughput,
    latency,
    fetch: [fetches, rate("default-tls-fetch", "The same over TLS")],
    backlog,
    ceiling: [wide, record, batches16k, wide16k, batches900k, lz4, fetches],
    others,
  },
};

/** A pick without a recorded result is left out. */
export function linesOf(all: readonly Measured[], picks: readonly Pick[]): Line[] {
  return picks.flatMap((pick) => {
    const [name, key, label] = pick;
    const measured = all.find(({ row }) => row.name === name);
    if (measured === undefined) return [];
    const of = (subject: string, column = key): number =>
      compare(measured, { key: column, title: label }).bySubject.get(subject)?.median ?? Number.NaN;
    return Number.isNaN(of(OURS)) ? [] : [{ measured, pick, of }];
  });
}

export function docTable(all: readonly Measured[], picks: readonly Pick[], layout: Layout): string[] {
  const headings = Object.keys(layout);
  const lines = linesOf(all, picks).map((line) => [line.pick[2], ...Object.values(layout).map((cell) => cell(line))]);
  const rule = `|---|${"--:|".repeat(headings.length)}`;
  return [`| Workload | ${headings.join(" | ")} |`, rule, ...lines.map((cells) => `| ${cells.join(" | ")} |`)];
}

/** The README's list items about start time and memory. */
export function footprint(all: readonly Measured[]): string[] {
  const item = (column: string, label: string, unit: string, remark = ""): string[] =>
    linesOf(all, [["startup", column, label]]).map(
      ({ of }) =>
        `- **${label} ${figure(of(OURS))} ${unit}**, where Apache Kafka takes ${figure(of("Apache"))} ${unit}.${remark}`,
    );
  const native = " Apache's native image for development reports a faster start, of 110 to 140 ms (KIP-974).";
  return [...item("cleanMs", "It restarts in", "ms", native), ...item("idleMb", "It idles in", "MB")];
}
