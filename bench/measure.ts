/** What the system says of a broker's process: processor time and memory; and how a list of figures is printed. */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { cpus } from "node:os";

/** Of /proc/PID/stat: clock ticks are 1/100 s on Linux. */
const TICKS_PER_SECOND = 100;

export interface Usage {
  readonly userSeconds: number;
  readonly systemSeconds: number;
}

export function usageOf(pid: number): Usage {
  const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return {
    userSeconds: Number(fields[11]) / TICKS_PER_SECOND,
    systemSeconds: Number(fields[12]) / TICKS_PER_SECOND,
  };
}

/** Of all threads, to a hundredth of a second. */
export function processSeconds(pid: number): number {
  const { userSeconds, systemSeconds } = usageOf(pid);
  return userSeconds + systemSeconds;
}

const runSecondsIn = (thread: string): number => Number.parseInt(readFileSync(`${thread}/schedstat`, "utf8"), 10) / 1e9;

/** Of the process's main thread. */
export const mainThreadSeconds = (pid: number): number => runSecondsIn(`/proc/${pid}/task/${pid}`);

/** `measure` gets each present thread's folder in /proc. */
function sumOverThreads(pid: number, measure: (thread: string) => number): number {
  let sum = 0;
  for (const id of readdirSync(`/proc/${pid}/task`)) {
    try {
      sum += measure(`/proc/${pid}/task/${id}`);
    } catch {
      // the thread has just ended
    }
  }
  return sum;
}

/**
 * Of a JVM's just-in-time compiler threads, and 0 for any other process. On two cores a JVM keeps its two such threads.
 * On more cores it starts and ends further ones, and the time of a thread that has ended is missing.
 */
export const jvmCompilerSeconds = (pid: number): number =>
  sumOverThreads(pid, (thread) =>
    /^C[12] CompilerThre/.test(readFileSync(`${thread}/comm`, "utf8")) ? runSecondsIn(thread) : 0,
  );

/** How often the process's present threads have gone to sleep. */
export const wakeUpsOf = (pid: number): number =>
  sumOverThreads(pid, (thread) =>
    Number(/^voluntary_ctxt_switches:\s+(\d+)/m.exec(readFileSync(`${thread}/status`, "utf8"))?.[1]),
  );

export interface CpuUsed {
  /** Of all threads. */
  readonly seconds: number;
  readonly mainThreadSeconds: number;
  /** The part of `seconds` that a JVM spent compiling, which falls as it warms up. 0 without a JVM. */
  readonly compilerPercent: number;
}

/** Returns a function that gives the CPU time which the processes have used together since this call. */
export function watchCpu(pids: readonly number[]): () => CpuUsed {
  const sum = (of: (pid: number) => number): number => pids.reduce((total, pid) => total + of(pid), 0);
  const [all, main, compiler] = [sum(processSeconds), sum(mainThreadSeconds), sum(jvmCompilerSeconds)];
  return () => {
    const seconds = sum(processSeconds) - all;
    const compilerPercent = (100 * (sum(jvmCompilerSeconds) - compiler)) / seconds || 0;
    return { seconds, mainThreadSeconds: sum(mainThreadSeconds) - main, compilerPercent };
  };
}

export function residentMb(pid: number): number {
  return Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]) / 1024;
}

/** The peak begins anew, where the system lets it. */
export function resetPeak(pid: number): void {
  try {
    writeFileSync(`/proc/${pid}/clear_refs`, "5");
  } catch {
    // then it is the peak since the process began
  }
}

export function peakResidentMb(pid: number): number {
  return Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]) / 1024;
}

export interface Spread {
  readonly min: number;
  readonly median: number;
  readonly max: number;
}

export function spreadOf(values: readonly number[]): Spread {
  const sorted = [...values].sort((a, b) => a - b);
  const at = (index: number) => sorted[index] ?? Number.NaN;
  const middle = (sorted.length - 1) / 2;
  return { min: at(0), median: (at(Math.floor(middle)) + at(Math.ceil(middle))) / 2, max: at(sorted.length - 1) };
}

export function text({ min, median, max }: Spread): string {
  const size = Math.abs(median);
  const digits = size >= 100 ? 0 : size >= 10 ? 1 : size >= 0.01 || size === 0 ? 2 : 5;
  return `${median.toFixed(digits)} (${min.toFixed(digits)}–${max.toFixed(digits)})`;
}

export interface Latencies {
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly maxMs: number;
}

export function latenciesOf(latencies: readonly number[]): Latencies {
  const sorted = Float64Array.from(latencies).sort();
  const at = (part: number) => sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * part))] ?? 0;
  return { p50Ms: at(0.5), p99Ms: at(0.99), maxMs: at(1) };
}

interface MachineCpu {
  readonly atMs: number;
  readonly idleMs: number;
}

export function machineCpu(): MachineCpu {
  return { atMs: performance.now(), idleMs: cpus().reduce((sum, { times }) => sum + times.idle, 0) };
}

/** Of all processes, on average. */
export function busyCoresSince(before: MachineCpu): number {
  const now = machineCpu();
  return cpus().length - (now.idleMs - before.idleMs) / (now.atMs - before.atMs);
}
