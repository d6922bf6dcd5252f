/** What a disk needs beyond node:fs. `bun-mmap.ts` implements it; this file also compiles without Bun. */

export interface SystemCalls {
  /** Maps the file for reading, also beyond its present end; null where the system refuses. */
  map(fd: number, length: number): number | null;
  unmap(address: number, length: number): void;
  /** The mapped bytes. Reading beyond the file's end is a signal in JavaScript, an error code in a system call. */
  bytes(address: number, position: number, length: number): Uint8Array;
  /** True where every page of the range, which lies within the file, is in memory. */
  resident(address: number, position: number, length: number): boolean;
  /**
   * Locks the whole file exclusively, as Java's FileChannel.tryLock; closing any descriptor of the file releases it.
   * Returns false if another process holds the lock.
   * @throws an error with the errno name as `code` for any other failure, such as ENOLCK
   */
  lock(fd: number): boolean;
  /** Drops the file's clean pages from memory, where the system can. */
  forget(fd: number): void;
  /** Flushes the drive's write cache after an fsync of the file. Present only where fsync does not do so (macOS). */
  readonly flushDrive?: (fd: number) => Promise<void>;
  /** Sets up fsyncs that need no thread; null where the system cannot. */
  readonly parallelFsyncs?: () => ParallelFsyncs | null;
}

export interface ParallelFsyncs {
  /** Starts an fdatasync and calls `done` in a later turn. False: it was not started, and needs another way. */
  start(fd: number, done: (failure: Error | null) => void): boolean;
}
