/** What a running application has used so far. */
import { readFileSync } from "node:fs";
import { usageOf } from "../measure.ts";

export const cpuSeconds = (pid: number): number => usageOf(pid).userSeconds + usageOf(pid).systemSeconds;

/** Without the pages of mapped files, which the system takes back when it needs them. */
export const anonymousMb = (pid: number): number =>
  Number(/RssAnon:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]) / 1024;

/** What the process has caused to be written to a disk; a file system in memory counts nothing. */
export const writtenMb = (pid: number): number =>
  Number(/^write_bytes: (\d+)/m.exec(readFileSync(`/proc/${pid}/io`, "utf8"))?.[1]) / 2 ** 20;
