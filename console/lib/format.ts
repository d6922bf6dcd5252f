/** Numbers, sizes and times for people. A value that is unknown is a dash. */
import type { Page, TotalLag } from "../../src/services/http/api-types.ts";

type Maybe = number | null | undefined;

export const UNKNOWN = "–";

const whole = new Intl.NumberFormat("en-US");
const short = new Intl.NumberFormat("en-US", { notation: "compact", maximumSignificantDigits: 3 });
const threeDigits = (value: number): number => (value >= 100 ? Math.round(value) : Number(value.toPrecision(3)));
const known =
  (format: (value: number) => string) =>
  (value: Maybe): string =>
    value === null || value === undefined ? UNKNOWN : format(value);

export const count = known(whole.format);
export const compact = known(short.format);
export const plural = (value: number, noun: string): string => `${count(value)} ${noun}${value === 1 ? "" : "s"}`;

/** Records are counted by their offsets, of which transaction markers and compacted records take some too. */
export const recordsAtMost = (offsets: Maybe): string =>
  offsets ? `up to ${plural(offsets, "record")}` : offsets === 0 ? "no records" : "an unknown number of records";

/** While some partitions are offline, the lag of the others is a lower bound. */
export const totalLag = ({ lag, knownLag }: TotalLag): string =>
  knownLag === undefined ? count(lag) : `≥ ${count(knownLag.lag)}`;

/** A share group finishes records in any order, so its age is always a minimum. */
export const totalAge = ({ type, lagSeconds, isMinimumAge }: TotalLag & { readonly type?: string }): string =>
  lagSeconds && (isMinimumAge || type === "share") ? `≥ ${seconds(lagSeconds)}` : seconds(lagSeconds);

/** Of a list that may lack the items of some brokers. */
export function totalOf({ total, missingBrokers = [] }: Page<unknown>): string {
  if (missingBrokers.length === 0) return count(total);
  return total === 0 ? UNKNOWN : `≥ ${count(total)}`;
}

export const bytes = known((value) => {
  const units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
  const power = Math.min(Math.floor(Math.log2(Math.max(value, 1)) / 10), units.length - 1);
  return `${threeDigits(value / 1024 ** power)} ${units[power]}`;
});

export const byteRate = known((value) => `${bytes(value)}/s`);
export const rate = known((value) => `${compact(value)}/s`);

export const duration = known((ms) => {
  const units = [
    ["d", 86_400_000],
    ["h", 3_600_000],
    ["min", 60_000],
    ["s", 1000],
  ] as const;
  const [unit, size] = units.find(([, each]) => ms >= each) ?? [ms === 0 ? "s" : "ms", 1];
  return `${size === 1 ? threeDigits(ms) : Number((ms / size).toFixed(1))} ${unit}`;
});

export const seconds = known((value) => duration(value * 1000));

/** Local time as 2025-01-31 23:59:59.999. A producer may set any timestamp, also one that is no date. */
export const timestamp = known((ms) => {
  const local = new Date(ms - new Date(ms).getTimezoneOffset() * 60_000);
  return ms < 0 || Number.isNaN(local.getTime()) ? String(ms) : local.toISOString().replace("T", " ").slice(0, -1);
});

export const dateTime = known((ms) => timestamp(ms).replace(/\.\d+$/, ""));
export const timeOfDay = (ms: number): string => dateTime(ms).slice(-8);

const HALF_DAY_MS = 43_200_000;
/** With the date only if that is in doubt. */
export const recentTime = (ms: number): string => (Date.now() - ms < HALF_DAY_MS ? timeOfDay(ms) : dateTime(ms));

/** DYNAMIC_TOPIC_CONFIG and PreparingRebalance become "dynamic topic config" and "preparing rebalance". */
export const words = (name: string): string =>
  name
    .replace(/([a-z])([A-Z])/g, "$1 $2")
    .replaceAll("_", " ")
    .toLowerCase();

export const sum = (values: readonly Maybe[]): number => values.reduce<number>((all, each) => all + (each ?? 0), 0);
