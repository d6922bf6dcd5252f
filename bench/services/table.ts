/** Keeps the figures of the services' load in services.json, and makes their table in bench/README.md. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { spreadOf, text } from "../measure.ts";
import { figure } from "../report/doc-tables.ts";
import { type Run, withSection } from "../results.ts";

/** Of one round. Costs are those of all three brokers, for one record. */
export interface ServicesFigures {
  readonly cpuMicros: number;
  /** Of the main threads, which for Apache do nothing. */
  readonly loopMicros: number;
  /** How often a thread went to sleep, and so had to be woken. */
  readonly wakeUps: number;
  /** From the time at which a record was due to be sent until the consumer had it. */
  readonly p50Ms: number;
  readonly p99Ms: number;
}

type BySystem = Record<string, readonly ServicesFigures[]>;

export interface ServicesResults {
  readonly run: Run;
  readonly recordsPerSecond: number;
  readonly warmUpSeconds: number;
  readonly byVariant: Record<string, BySystem>;
}

const root = join(import.meta.dir, "../..");
const store = join(root, "bench/results/services.json");

const median = (rounds: readonly ServicesFigures[] = [], key: keyof ServicesFigures): number =>
  spreadOf(rounds.map((figures) => figures[key])).median;

/** Every figure with its range. */
export function servicesReport({ byVariant }: ServicesResults): string[] {
  return Object.entries(byVariant).flatMap(([title, bySystem]) => [
    `${title}:`,
    ...Object.entries(bySystem).map(([label, rounds]) => {
      const keys = Object.keys(rounds[0] ?? {}) as (keyof ServicesFigures)[];
      return `  ${label}: ${keys.map((key) => `${key} ${text(spreadOf(rounds.map((each) => each[key])))}`).join(", ")}`;
    }),
  ]);
}

/** Without Apache's figures: three JVMs saturate the two cores of the published runs, so a ratio would be unfair. */
export function servicesTable(results: ServicesResults): string[] {
  const { byVariant, run, recordsPerSecond, warmUpSeconds } = results;
  const own = (key: keyof ServicesFigures) => (bySystem: BySystem) => figure(median(bySystem.Odradek, key));
  const columns: (readonly [string, (bySystem: BySystem) => string])[] = [
    ["Brokers' CPU for a record, µs", own("cpuMicros")],
    ["Wake-ups for a record", own("wakeUps")],
    ["Until consumed, p50 ms", own("p50Ms")],
    ["p99 ms", own("p99Ms")],
  ];
  return [
    `| ${figure(recordsPerSecond)} records/s | ${columns.map(([heading]) => heading).join(" | ")} |`,
    `|---|${"--:|".repeat(columns.length)}`,
    ...Object.entries(byVariant).map(
      ([title, all]) => `| ${title} | ${columns.map(([, of]) => of(all)).join(" | ")} |`,
    ),
    "",
    `After ${warmUpSeconds} s of warm-up. ${run.versions}, commit ${run.commit}; cores: ${run.machine}.`,
  ];
}

/** Path → content of every file that is derived from services.json. */
export function derivedServicesFiles(): Map<string, string> {
  const results: ServicesResults = JSON.parse(readFileSync(store, "utf8"));
  const file = join(root, "bench/README.md");
  return new Map([[file, withSection(readFileSync(file, "utf8"), "services", servicesTable(results))]]);
}

/** Returns the paths written. */
export function writeServicesTables(): string[] {
  const files = derivedServicesFiles();
  for (const [path, content] of files) writeFileSync(path, content);
  return [...files.keys()];
}

export function keepServices(results: ServicesResults): void {
  writeFileSync(store, `${JSON.stringify(results, null, 1)}\n`);
  writeServicesTables();
}
