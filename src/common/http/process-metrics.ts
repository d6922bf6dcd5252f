/** The figures of this process, under the names that Prometheus' client libraries use. */
import { readdir, readFile, stat } from "node:fs/promises";
import { totalmem } from "node:os";
import { type Family, sample } from "./exposition.ts";

/** Those that can be null come from /proc, which only Linux has. */
export interface ProcessFigures {
  readonly userSeconds: number;
  readonly systemSeconds: number;
  readonly startSeconds: number;
  readonly residentBytes: number;
  readonly anonymousBytes: number;
  readonly heapUsedBytes: number;
  readonly heapBytes: number;
  readonly memoryLimitBytes: number;
  readonly virtualBytes: number | null;
  readonly openFiles: number | null;
  readonly openFilesMax: number | null;
}

export async function processMetrics(): Promise<Family[]> {
  const [virtualKib, anonymousKib, openFilesMax, openFiles] = await Promise.all([
    numberIn("/proc/self/status", /^VmSize:\s+(\d+) kB/m),
    numberIn("/proc/self/status", /^RssAnon:\s+(\d+) kB/m),
    numberIn("/proc/self/limits", /^Max open files +(\d+)/m),
    countOpenFiles().catch(() => null),
  ]);
  const { user, system } = process.cpuUsage();
  const { rss, heapUsed, heapTotal } = process.memoryUsage();
  return processFamilies({
    userSeconds: user / 1e6,
    systemSeconds: system / 1e6,
    startSeconds: Math.round(performance.timeOrigin / 1000),
    residentBytes: rss,
    anonymousBytes: anonymousKib === null ? rss : anonymousKib * 1024,
    heapUsedBytes: heapUsed,
    heapBytes: heapTotal,
    memoryLimitBytes: Math.min(process.constrainedMemory() || Infinity, totalmem()),
    virtualBytes: virtualKib === null ? null : virtualKib * 1024,
    openFiles,
    openFilesMax,
  });
}

/** A file of /proc; empty where there is none. */
export const procText = (path: string): Promise<string> => readFile(path, "latin1").catch(() => "");

async function numberIn(path: string, pattern: RegExp): Promise<number | null> {
  const digits = pattern.exec(await procText(path))?.[1];
  return digits === undefined ? null : Number(digits);
}

/** Linux 6.2 and later give the count as the directory's size, which saves listing 100,000 connections. */
async function countOpenFiles(): Promise<number> {
  const { size } = await stat("/proc/self/fd");
  return size > 0 ? size : (await readdir("/proc/self/fd")).length;
}

export function processFamilies(figures: ProcessFigures): Family[] {
  const { userSeconds, systemSeconds } = figures;
  const rows: [name: string, help: string, value: number | null][] = [
    ["process_cpu_seconds_total", "User and system CPU time of all threads.", userSeconds + systemSeconds],
    ["process_cpu_user_seconds_total", "User CPU time.", userSeconds],
    ["process_cpu_system_seconds_total", "System CPU time.", systemSeconds],
    ["process_start_time_seconds", "When the process started, since 1970.", figures.startSeconds],
    ["process_resident_memory_bytes", "Resident memory, with the pages of mapped log files.", figures.residentBytes],
    ["process_virtual_memory_bytes", "Virtual memory. Only on Linux.", figures.virtualBytes],
    ["process_open_fds", "Open files and connections. Only on Linux.", figures.openFiles],
    ["process_max_fds", "The limit of open files and connections. Only on Linux.", figures.openFilesMax],
    ["odradek_memory_anonymous_bytes", "Resident memory, on Linux without mapped files.", figures.anonymousBytes],
    ["odradek_heap_used_bytes", "The JavaScript objects of the main thread.", figures.heapUsedBytes],
    ["odradek_heap_size_bytes", "The JavaScript heap of the main thread, used or not.", figures.heapBytes],
    ["odradek_memory_limit_bytes", "The container's memory limit, or the machine's memory.", figures.memoryLimitBytes],
  ];
  return rows.flatMap(([name, help, value]): Family[] =>
    value === null
      ? []
      : [{ name, help, type: name.endsWith("_total") ? "counter" : "gauge", samples: [sample(value, {})] }],
  );
}
