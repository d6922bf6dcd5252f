/**
 * A store's file. One LMDB write transaction stays open from a commit to the next, so a crash or an aborted Kafka
 * transaction leaves the file at its last commit, and the store needs only the rest of its changelog.
 */
import { existsSync, rmSync, statSync } from "node:fs";
import type { RootDatabase } from "lmdb";
import { compareBytes } from "../bytes.ts";
import type { Database, Pair } from "./database.ts";
import { DISK_FULL, isDiskFull, storeFailure } from "./file-failure.ts";

export type Lmdb = typeof import("lmdb");
export type BinaryDatabase = RootDatabase<Uint8Array, Uint8Array>;

export function openFile(lmdb: Lmdb, path: string): BinaryDatabase {
  // LMDB maps a new lock file before it has any blocks, which ends the process with SIGBUS on a full disk.
  if (!existsSync(`${path}-lock`) && isDiskFull(path)) throw new Error(DISK_FULL);
  return lmdb.open({ path, noSubdir: true, keyEncoding: "binary", encoding: "binary", overlappingSync: false });
}

const smallValues = new Uint8Array(1 << 10);

/**
 * LMDB needs the address of a value, and has copied the value when `putSync` returns. A small array lies in the
 * JavaScript heap, and giving it an address costs more than copying it into a buffer that has one already.
 */
function addressable(value: Uint8Array): Uint8Array {
  if (value.length > smallValues.length) return value;
  smallValues.set(value);
  return smallValues.subarray(0, value.length);
}

/** Without free pages. */
function sizeOf(file: BinaryDatabase): number {
  type Stats = Record<"pageSize" | "treeBranchPageCount" | "treeLeafPageCount" | "overflowPages", number>;
  const { pageSize, treeBranchPageCount, treeLeafPageCount, overflowPages } = file.getStats() as Stats;
  return pageSize * (treeBranchPageCount + treeLeafPageCount + overflowPages);
}

export class LmdbDatabase implements Database {
  sizeBytes = 0;
  readonly modifiedMs: number;
  readonly #lmdb: Lmdb;
  readonly #path: string;
  #file: BinaryDatabase;
  /** Ends the open transaction; null if there is none. */
  #end: ((result?: unknown) => void) | null = null;

  constructor(lmdb: Lmdb, path: string) {
    this.#lmdb = lmdb;
    this.#path = path;
    this.modifiedMs = statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? Infinity;
    this.#file = this.#open();
  }

  get(key: Uint8Array): Uint8Array | undefined {
    try {
      // The fast read returns a buffer that the next read overwrites, and copying it is cheaper than a new Buffer.
      const shared = this.#file.getBinaryFast(key);
      return shared === undefined ? undefined : new Uint8Array(shared.subarray(0, shared.length));
    } catch (cause) {
      throw storeFailure(this.#path, "read", cause);
    }
  }

  put(key: Uint8Array, value: Uint8Array): void {
    try {
      this.#writable().putSync(key, addressable(value));
    } catch (cause) {
      throw storeFailure(this.#path, "write", cause);
    }
  }

  delete(key: Uint8Array): void {
    try {
      this.#writable().removeSync(key);
    } catch (cause) {
      throw storeFailure(this.#path, "write", cause);
    }
  }

  scan(start: Uint8Array, end: Uint8Array, limit: number): Pair[] {
    const pairs: Pair[] = [];
    try {
      for (const { key, value } of this.#file.getRange({ start, end, limit })) pairs.push([key, value]);
    } catch (cause) {
      throw storeFailure(this.#path, "read", cause);
    }
    return pairs;
  }

  last(from: Uint8Array, to: Uint8Array): Pair | undefined {
    try {
      for (const { key, value } of this.#file.getRange({ start: to, reverse: true, limit: 2 })) {
        if (compareBytes(key, to) < 0) return compareBytes(key, from) < 0 ? undefined : [key, value];
      }
      return undefined;
    } catch (cause) {
      throw storeFailure(this.#path, "read", cause);
    }
  }

  commit(): void {
    try {
      this.#finish(undefined);
      this.sizeBytes = sizeOf(this.#file);
    } catch (cause) {
      throw storeFailure(this.#path, "write", cause);
    }
  }

  /** Unlike `sizeBytes`, it includes the open transaction. */
  currentBytes(): number {
    return sizeOf(this.#file);
  }

  /** The file is deleted before the call returns, and closed afterwards. */
  async destroy(): Promise<void> {
    try {
      for (const suffix of ["", "-lock"]) rmSync(`${this.#path}${suffix}`, { force: true });
    } finally {
      await this.close();
    }
  }

  async clear(): Promise<void> {
    await this.close();
    for (const suffix of ["", "-lock"]) rmSync(`${this.#path}${suffix}`, { force: true });
    this.#file = this.#open();
  }

  async close(): Promise<void> {
    this.#finish(this.#lmdb.ABORT);
    await this.#file.close();
  }

  #open(): BinaryDatabase {
    try {
      const file = openFile(this.#lmdb, this.#path);
      this.sizeBytes = sizeOf(file);
      return file;
    } catch (cause) {
      throw storeFailure(this.#path, "open", cause);
    }
  }

  #writable(): BinaryDatabase {
    if (this.#end !== null) return this.#file;
    // LMDB keeps the transaction open until the result settles. A promise would do that only in a later microtask.
    this.#file.transactionSync(() => ({
      // biome-ignore lint/suspicious/noThenProperty: a thenable that settles synchronously
      then: (end: (result?: unknown) => void): void => {
        this.#end = end;
      },
    }));
    return this.#file;
  }

  #finish(result: unknown): void {
    const end = this.#end;
    this.#end = null;
    end?.(result);
  }
}
