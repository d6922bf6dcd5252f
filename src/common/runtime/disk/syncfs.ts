/** Linux's `syncfs`, on a thread of its own, and the rule for where it may stand in for fdatasyncs (ADR 71). */
import { dlopen } from "bun:ffi";
import { fstatSync, readFileSync, statfsSync } from "node:fs";
import { errnoName, systemError } from "../libc.ts";
import type { FileSystemCalls } from "./system-calls.ts";

const EXT4_MAGIC = 0xef53;
const WAIT_BEFORE = 1;
const WRITE = 2;
/** No file has a page here, so a wait for it returns at once. */
const BEYOND_ALL_PAGES = 2 ** 52;
const IDLE_MS = 30_000;

const rangeSignature = { sync_file_range: { args: ["i32", "i64", "i64", "u32"], returns: "i32" } } as const;

/**
 * `syncfs` reports writeback errors from Linux 5.8 on, and the file system's own from 5.17 on. Other file systems than
 * ext4 were not verified, and FUSE and network ones promise less.
 */
export function trustsSyncfs(kernelRelease: string, fileSystemType: number): boolean {
  const [major = 0, minor = 0] = kernelRelease.split(".").map((part) => Number.parseInt(part, 10));
  return fileSystemType === EXT4_MAGIC && (major > 5 || (major === 5 && minor >= 17));
}

/** As `SystemCalls.fileSystemOf`. */
export function fileSystems(library: string, errno: () => number): (fd: number) => FileSystemCalls | null {
  const byDevice = new Map<number, FileSystemCalls | null>();
  return (fd) => {
    try {
      // Checked for each file, because a later mount can get the number of an earlier device.
      const { type } = statfsSync(`/proc/self/fd/${fd}`);
      if (!trustsSyncfs(readFileSync("/proc/sys/kernel/osrelease", "utf8"), type)) return null;
      const { dev } = fstatSync(fd);
      if (!byDevice.has(dev)) byDevice.set(dev, loadCalls(library, errno));
      return byDevice.get(dev) ?? null;
    } catch {
      return null; // there is no /proc, or the C library lacks a call
    }
  };
}

/** Null if a seccomp filter rejects the check for errors. */
function loadCalls(library: string, errno: () => number): FileSystemCalls | null {
  const { sync_file_range: syncRange } = dlopen(library, rangeSignature).symbols;
  // The wait ends with the check that fdatasync makes, which covers the whole file whatever the range.
  const errorOf = (fd: number): string | null =>
    syncRange(fd, BEYOND_ALL_PAGES, 1, WAIT_BEFORE) === 0 ? null : errnoName(errno());
  if (errorOf(-1) !== "EBADF") return null;
  const thread = new SyncfsThread(library);
  return {
    syncFileSystem: (fds) => thread.run(fds),
    takeWritebackError(fd) {
      const code = errorOf(fd);
      return code === null ? null : systemError("writeback", code);
    },
  };
}

/**
 * Source text, as in writer-thread.ts. The thread starts each file's writeback itself: a failure to allocate blocks is
 * returned only to the caller that writes the pages, and `syncfs` leaves that to a kernel thread.
 */
const source = (library: string): string => `
  import { dlopen } from "bun:ffi";
  const signatures = { ...${JSON.stringify(rangeSignature)}, syncfs: { args: ["i32"], returns: "i32" } };
  const { sync_file_range, syncfs } = dlopen(${JSON.stringify(library)}, signatures).symbols;
  self.onmessage = ({ data: fds }) =>
    postMessage(fds.every((fd) => sync_file_range(fd, 0, 0, ${WRITE}) === 0) && syncfs(fds[0]) === 0);`;

/** Runs one call at a time. It starts with the first, and ends when it is idle. */
class SyncfsThread {
  readonly #library: string;
  #worker: Bun.Worker | null = null;
  #respond: ((isWritten: boolean) => void) | null = null;
  #idleTimer: ReturnType<typeof setTimeout> | undefined;

  constructor(library: string) {
    this.#library = library;
  }

  run(fds: readonly number[]): Promise<boolean> {
    clearTimeout(this.#idleTimer);
    return new Promise<boolean>((resolve) => {
      this.#respond = resolve;
      this.#worker ??= this.#start();
      this.#worker.postMessage(fds);
    }).catch(() => false); // no thread could be started
  }

  #start(): Bun.Worker {
    const url = URL.createObjectURL(new Blob([source(this.#library)]));
    const worker = new Worker(url) as unknown as Bun.Worker;
    const end = (): void => {
      if (this.#worker !== worker) return;
      this.#worker = null;
      clearTimeout(this.#idleTimer);
      worker.terminate();
      URL.revokeObjectURL(url);
      this.#respond?.(false);
    };
    worker.onmessage = ({ data }) => {
      this.#idleTimer = setTimeout(end, IDLE_MS).unref();
      this.#respond?.(data === true);
    };
    worker.onerror = end;
    worker.addEventListener("close", end);
    worker.unref(); // the caller's deadline keeps the process alive
    return worker;
  }
}
