/** How long the jobs outside the long tier take. Every run leaves its times, and seconds.json is the record. */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import type { Result } from "./run.ts";

/**
 * By job, in seconds. `cpu` is what a job costs, if that was measured. `wall` includes its waits, and decides how early
 * it starts.
 */
export type JobTimes = Readonly<Record<string, { readonly cpu?: number; readonly wall: number }>>;

/** A folder whose files are in two tiers is a job in both runs of CI, and gets the sum. */
export function timesOf(results: readonly Pick<Result, "name" | "seconds" | "cpuSeconds">[]): JobTimes {
  return Object.fromEntries(
    Array.from(
      Map.groupBy(results, ({ name }) => name),
      ([name, runs]) => {
        const sum = (key: "seconds" | "cpuSeconds"): number =>
          Math.ceil(runs.reduce((total, run) => total + run[key], 0));
        return [name, { cpu: sum("cpuSeconds"), wall: sum("seconds") }];
      },
    ),
  );
}

export const wallSeconds = (times: JobTimes): Record<string, number> =>
  Object.fromEntries(Object.entries(times).map(([name, { wall }]) => [name, wall]));

export function readTimes(path: string): JobTimes {
  const times: JobTimes = JSON.parse(readFileSync(path, "utf8"));
  if (Object.values(times).every((each) => each?.wall >= 0)) return times;
  throw new Error(`${path} does not have the times of a test run`);
}

/** One line for each job. */
export function writeTimes(path: string, times: JobTimes): void {
  const lines = Object.entries(times)
    .sort(([a], [b]) => a.localeCompare(b))
    .map(([name, time]) => `  ${JSON.stringify(name)}: ${JSON.stringify(time, null, 1).replace(/\s+/g, " ")}`);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, `{\n${lines.join(",\n")}\n}\n`);
}

/** Replaces the times of the measured jobs, and drops those of jobs that are not among `names`. */
export function updateTimes(path: string, measured: JobTimes, names: readonly string[]): void {
  const entries = Object.entries({ ...readTimes(path), ...measured });
  writeTimes(path, Object.fromEntries(entries.filter(([name]) => names.includes(name))));
}
