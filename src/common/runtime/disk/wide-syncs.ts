/**
 * Makes the many files of a wide commit round durable together (ADR 71). An fdatasync writes a file's pages, writes its
 * inode, flushes the drive's cache and reports the file's errors. Here one `syncfs` does the first two steps for all
 * files, one fdatasync does the third, and each file is then asked for its own error. If `syncfs` fails or is late,
 * every file gets its own fdatasync, which decides alone.
 */
import { assert } from "../../../../base/assert.ts";
import type { Clock } from "../../../../base/ports.ts";
import { SyncfsTrial } from "./syncfs-trial.ts";
import type { FileSystemCalls } from "./system-calls.ts";

/** With 12 files, `syncfs` is no faster than an fdatasync of each. */
export const WIDE_FILES_MIN = 16;

export interface WideFile {
  readonly fd: number;
  /** Written since its last fsync began. */
  readonly bytes: number;
  fdatasync(): Promise<void>;
}

interface WaitingFile extends WideFile {
  readonly done: { resolve(): void; reject(failure: unknown): void };
}

export type WideClock = Pick<Clock, "after" | "ticksMs" | "turnEnd">;

/** For one file system. */
export class WideSyncs {
  readonly #calls: FileSystemCalls;
  readonly #clock: WideClock;
  readonly #trial: SyncfsTrial;
  /** For the next `syncfs`. The running one may have passed these files before they were written. */
  #waiting: WaitingFile[] = [];
  #isRunning = false;
  /** A `syncfs` that missed its deadline has not returned yet. */
  #isOverdue = false;

  constructor(calls: FileSystemCalls, clock: WideClock, trial: SyncfsTrial = new SyncfsTrial(() => clock.ticksMs())) {
    this.#calls = calls;
    this.#clock = clock;
    this.#trial = trial;
  }

  /** Promises what `file.fdatasync` does. The file must stay open until the promise settles. */
  async sync(file: WideFile): Promise<void> {
    this.#trial.began();
    try {
      await (this.#usesSyncfs ? this.#join(file) : file.fdatasync());
    } finally {
      this.#trial.ended(file.bytes);
    }
  }

  get #usesSyncfs(): boolean {
    return this.#trial.usesSyncfs && !this.#isOverdue;
  }

  #join(file: WideFile): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ ...file, done: { resolve, reject } });
      if (!this.#isRunning) this.#startSoon();
    });
  }

  #startSoon(): void {
    this.#isRunning = true;
    this.#clock.turnEnd(() => void this.#run());
  }

  async #run(): Promise<void> {
    const files = this.#waiting.splice(0);
    const isWide = files.length >= WIDE_FILES_MIN && this.#usesSyncfs;
    if (isWide && (await this.#writeAll(files))) await this.#flushAndCheck(files);
    else for (const file of files) syncAlone(file);
    this.#isRunning = false;
    if (this.#waiting.length > 0) this.#startSoon();
  }

  /**
   * Resolves true if `syncfs` succeeded in time. It also waits for the dirty pages of other programs, which can take
   * minutes. Giving up on it is safe, because it consumes no file's error.
   */
  #writeAll(files: readonly WaitingFile[]): Promise<boolean> {
    assert(!this.#isOverdue, "one syncfs runs at a time");
    const bytes = files.reduce((sum, file) => sum + file.bytes, 0);
    return new Promise((resolve) => {
      const cancel = this.#clock.after(this.#trial.deadlineMs(bytes), () => {
        this.#isOverdue = true;
        this.#trial.failed();
        resolve(false);
      });
      void this.#calls.syncFileSystem(files.map(({ fd }) => fd)).then((isWritten) => {
        cancel();
        if (!isWritten && !this.#isOverdue) this.#trial.failed();
        this.#isOverdue = false;
        resolve(isWritten);
      });
    });
  }

  /**
   * `syncfs` alone is not enough. Without a journal, ext4 writes the inodes after it has flushed the drive's cache. And
   * `syncfs` can succeed on a file system that was shut down, or after an error that an earlier call has reported.
   */
  async #flushAndCheck([first, ...others]: readonly WaitingFile[]): Promise<void> {
    assert(first !== undefined, "a wide sync has files");
    try {
      await first.fdatasync();
      first.done.resolve();
    } catch (failure) {
      first.done.reject(failure);
      for (const file of others) syncAlone(file);
      return;
    }
    for (const { fd, done } of others) {
      const failure = this.#calls.takeWritebackError(fd);
      if (failure === null) done.resolve();
      else done.reject(failure);
    }
  }
}

function syncAlone({ fdatasync, done }: WaitingFile): void {
  fdatasync().then(done.resolve, done.reject);
}
