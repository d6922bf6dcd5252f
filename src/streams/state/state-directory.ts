/**
 * The files of one instance: `state.dir`/`application.id`/instance-N/TASK/STORE.*. An instance takes the first N
 * that no other has locked, so several can share a `state.dir`.
 */
import { randomUUID } from "node:crypto";
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { messageOf } from "../../../base/message-of.ts";
import { StreamsError } from "../errors.ts";
import { GLOBAL_TASK, type StoreFiles } from "../ports.ts";
import type { Database } from "./database.ts";
import { DiskDatabase, LMDB_SUFFIX, ROCKSDB_SUFFIX, type StoreEngines } from "./disk-database.ts";
import { type Lmdb, openFile } from "./lmdb-database.ts";
import { loadRocksDb } from "./rocksdb-addon.ts";

const INSTANCES_MAX = 1_000;
const TASK_NAME = /^\d+_\d+$/;
const UUID = /^[\da-f-]{36}$/;

/** LMDB's locks do not tell the instances of one thread apart. */
const lockedHere = new Set<string>();

type StoreOptions = Partial<Pick<StoreEngines, "lmdbBytesMax" | "warn">>;

export class StateDirectory implements StoreFiles {
  readonly path: string;
  readonly processId: string;
  readonly #engines: StoreEngines;
  readonly #unlock: () => Promise<void>;

  /** @throws StreamsError */
  static async lock(
    stateDirectory: string,
    applicationId: string,
    { lmdbBytesMax = Infinity, warn = console.warn }: StoreOptions = {},
  ): Promise<StateDirectory> {
    const lmdb = await import("lmdb");
    const engines = { lmdb, lmdbBytesMax, lmdbBytes: new Map(), loadRocksDb, warn };
    const home = join(stateDirectory, applicationId);
    try {
      mkdirSync(home, { recursive: true, mode: 0o700 });
      for (let index = 0; index < INSTANCES_MAX; index++) {
        const path = join(realpathSync(home), `instance-${index}`);
        const unlock = await tryLock(lmdb, path);
        if (unlock !== null) return new StateDirectory(engines, path, unlock);
      }
      throw new Error(`${INSTANCES_MAX} instances use it already`);
    } catch (cause) {
      throw new StreamsError(`Cannot use the state directory ${home}: ${messageOf(cause)}`, { cause });
    }
  }

  /** Deletes the stores of each instance directory that no instance has locked. @throws StreamsError */
  static async cleanUp(stateDirectory: string, applicationId: string): Promise<void> {
    const home = join(stateDirectory, applicationId);
    if (!existsSync(home)) return;
    const lmdb = await import("lmdb");
    try {
      for (const name of readdirSync(home).filter((each) => /^instance-\d+$/.test(each))) {
        const path = join(realpathSync(home), name);
        const unlock = await tryLock(lmdb, path);
        if (unlock === null) continue;
        try {
          const folders = readdirSync(path).filter((each) => TASK_NAME.test(each) || each === GLOBAL_TASK);
          for (const folder of folders) deleteTask(path, folder);
        } finally {
          await unlock();
        }
      }
    } catch (cause) {
      throw new StreamsError(`Cannot clean up the state directory ${home}: ${messageOf(cause)}`, { cause });
    }
  }

  private constructor(engines: StoreEngines, path: string, unlock: () => Promise<void>) {
    this.#engines = engines;
    this.path = path;
    this.#unlock = unlock;
    const file = join(path, "process-id");
    const saved = existsSync(file) ? readFileSync(file, "utf8") : "";
    this.processId = UUID.test(saved) ? saved : randomUUID();
    if (saved !== this.processId) writeFileSync(file, this.processId);
  }

  database(task: string, store: string): Database {
    const folder = join(this.path, task);
    mkdirSync(folder, { recursive: true });
    if (fileNames(store).some((name) => existsSync(join(folder, name)) && !readdirSync(folder).includes(name))) {
      throw new StreamsError(
        `Cannot open the store ${store}: file names in ${folder} ignore case, and another store has the same name in ` +
          "another case. Rename one of them, or delete the file of a store that no longer exists.",
      );
    }
    return new DiskDatabase(this.#engines, join(folder, store));
  }

  hasFile(task: string, store?: string): boolean {
    return (store === undefined ? [""] : fileNames(store)).some((name) => existsSync(join(this.path, task, name)));
  }

  tasks(): string[] {
    return readdirSync(this.path).filter((name) => TASK_NAME.test(name));
  }

  deleteUnused(inUse: ReadonlySet<string>, ageMs: number): void {
    for (const task of this.tasks().filter((name) => !inUse.has(name))) {
      const folder = join(this.path, task);
      const changedMs = Math.max(0, ...readdirSync(folder).map((name) => statSync(join(folder, name)).mtimeMs));
      if (Date.now() - changedMs >= ageMs) deleteTask(this.path, task);
    }
  }

  release(): Promise<void> {
    return this.#unlock();
  }
}

const fileNames = (store: string): string[] => [`${store}${LMDB_SUFFIX}`, `${store}${ROCKSDB_SUFFIX}`];

/** It is renamed first, so that a crash leaves no RocksDB directory with only some of its files. */
function deleteTask(instancePath: string, task: string): void {
  const deleted = join(instancePath, "deleted");
  rmSync(deleted, { recursive: true, force: true });
  renameSync(join(instancePath, task), deleted);
  rmSync(deleted, { recursive: true, force: true });
}

/**
 * Node has no file locks, but LMDB lists the threads that read a file, and drops dead processes by a lock of the
 * system. A process that is the only reader owns the directory.
 */
async function tryLock(lmdb: Lmdb, path: string): Promise<(() => Promise<void>) | null> {
  if (lockedHere.has(path)) return null;
  mkdirSync(path, { recursive: true });
  const file = openFile(lmdb, join(path, "lock.mdb"));
  lockedHere.add(path);
  let reader: { done(): void } | null = null;
  const unlock = async (): Promise<void> => {
    reader?.done();
    await file.close();
    lockedHere.delete(path);
  };
  const countReaders = (): number => {
    file.readerCheck();
    // A row has a process, a thread and a transaction, which is "-" for a slot that is not in use.
    return file.readerList().match(/^\s*\d+\s+\S+\s+\d+\s*$/gm)?.length ?? 0;
  };
  try {
    // The system's lock is on the process id, which a process in another container can have too. LMDB then waits ten
    // seconds for it, and throws a TypeError. Counting first avoids that, unless both start at the same moment.
    if (countReaders() === 0) reader = file.useReadTransaction();
    if (reader !== null && countReaders() === 1) return unlock;
  } catch (cause) {
    if (!(cause instanceof TypeError)) {
      await unlock();
      throw cause;
    }
  }
  await unlock();
  return null;
}
