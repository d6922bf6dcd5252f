/**
 * One partition of a store on disk. It starts as the LMDB file STORE.mdb, which is faster while it is small, and
 * migrates to the RocksDB directory STORE.rdb, whose disk writes follow the input and not the state (ADR 91).
 *
 * As long as the LMDB file exists, it is the store, and a RocksDB directory beside it is a leftover. So deleting or
 * creating that file changes the engine atomically.
 */
import { existsSync, rmSync } from "node:fs";
import { messageOf } from "../../../base/message-of.ts";
import { BufferedDatabase } from "./buffered-database.ts";
import type { Database, Pair } from "./database.ts";
import { type Lmdb, LmdbDatabase } from "./lmdb-database.ts";
import type { RocksDbAddon } from "./rocksdb-addon.ts";
import { RocksDatabase } from "./rocksdb-database.ts";
import { COMPLETE_KEY, RocksMigration } from "./rocksdb-migration.ts";

export const LMDB_SUFFIX = ".mdb";
export const ROCKSDB_SUFFIX = ".rdb";

/** What the stores of an instance share. */
export interface StoreEngines {
  readonly lmdb: Lmdb;
  /** `odradek.lmdb.max.bytes` */
  readonly lmdbBytesMax: number;
  /** The sizes of the open LMDB files. */
  readonly lmdbBytes: Map<DiskDatabase, number>;
  loadRocksDb(): RocksDbAddon | Error;
  warn(message: string): void;
}

const WRITES_PER_SIZE_CHECK = 256;

/** On macOS and the BSDs, a process can keep only a few of LMDB's transactions open. */
function buffersWrites(): boolean {
  return /darwin|bsd/.test(process.platform) || process.env.ODRADEK_STREAMS_BUFFER_WRITES === "true";
}

export class DiskDatabase implements Database {
  readonly #engines: StoreEngines;
  readonly #lmdbPath: string;
  readonly #rocksPath: string;
  #engine: Database | RocksDatabase;
  /** Null once the store is in RocksDB. */
  #file: LmdbDatabase | null = null;
  #fileClosed: Promise<void> = Promise.resolve();
  #migration: RocksMigration | null = null;
  /** False after a migration has failed, until the store is opened again. */
  #mayMigrate = true;
  #writes = 0;

  /** `path` has no suffix. */
  constructor(engines: StoreEngines, path: string) {
    this.#engines = engines;
    this.#lmdbPath = `${path}${LMDB_SUFFIX}`;
    this.#rocksPath = `${path}${ROCKSDB_SUFFIX}`;
    const isInRocksDb = !existsSync(this.#lmdbPath) && existsSync(this.#rocksPath);
    this.#engine = (isInRocksDb ? this.#openRocksDb() : null) ?? this.#openLmdb();
  }

  get sizeBytes(): number {
    return this.#file?.sizeBytes ?? 0;
  }

  get modifiedMs(): number {
    return this.#file?.modifiedMs ?? Infinity;
  }

  get commitsByAppending(): boolean {
    return this.#file === null || this.#migration?.isCopied === true;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    return this.#engine.get(key);
  }

  put(key: Uint8Array, value: Uint8Array): void {
    this.#engine.put(key, value);
    if (this.#migration !== null) this.#migration.written(key, value);
    else if (this.#writes++ % WRITES_PER_SIZE_CHECK === 0) this.#migrateIfLarge();
  }

  delete(key: Uint8Array): void {
    this.#engine.delete(key);
    this.#migration?.written(key, null);
  }

  scan(from: Uint8Array, to: Uint8Array, limit: number): Pair[] {
    return this.#engine.scan(from, to, limit);
  }

  last(from: Uint8Array, to: Uint8Array): Pair | undefined {
    return this.#engine.last(from, to);
  }

  commit(): void {
    if (this.#migration?.isCopied !== true) {
      this.#engine.commit();
      return;
    }
    const file = this.#file as LmdbDatabase;
    this.#engine = this.#migration.finish();
    this.#migration = null;
    this.#file = null;
    this.#fileClosed = file
      .destroy()
      .catch((failure) => this.#engines.warn(`Cannot delete ${this.#lmdbPath}: ${messageOf(failure)}`));
  }

  async clear(): Promise<void> {
    this.#cancelMigration();
    if (!(this.#engine instanceof RocksDatabase)) return this.#engine.clear();
    await this.close();
    rmSync(this.#lmdbPath, { force: true });
    this.#engine = this.#openLmdb();
  }

  async close(): Promise<void> {
    this.#engines.lmdbBytes.delete(this);
    this.#cancelMigration();
    await this.#engine.close();
    await this.#fileClosed;
  }

  #openLmdb(): Database {
    this.#file = new LmdbDatabase(this.#engines.lmdb, this.#lmdbPath);
    rmSync(this.#rocksPath, { recursive: true, force: true });
    return buffersWrites() ? new BufferedDatabase(this.#file) : this.#file;
  }

  /** Null if the store has to be restored from its changelog. */
  #openRocksDb(): RocksDatabase | null {
    const addon = this.#engines.loadRocksDb();
    if (addon instanceof Error) {
      this.#engines.warn(`Discarding ${this.#rocksPath}, to restore the store into LMDB: ${addon.message}`);
      return null;
    }
    const database = new RocksDatabase(addon, this.#rocksPath);
    let isComplete = false;
    try {
      isComplete = database.get(COMPLETE_KEY) !== undefined;
      return isComplete ? database : null;
    } finally {
      if (!isComplete) database.close();
    }
  }

  /** While the files that are being written exceed the limit together, those of at least the average size migrate. */
  #migrateIfLarge(): void {
    if (this.#file === null || !this.#mayMigrate) return;
    const { lmdbBytes, lmdbBytesMax, loadRocksDb } = this.#engines;
    const ownBytes = this.#file.currentBytes();
    lmdbBytes.set(this, ownBytes);
    const totalBytes = [...lmdbBytes.values()].reduce((sum, bytes) => sum + bytes, 0);
    if (totalBytes < lmdbBytesMax || ownBytes * lmdbBytes.size < totalBytes) return;
    lmdbBytes.delete(this);
    try {
      const addon = loadRocksDb();
      if (addon instanceof Error) throw addon;
      rmSync(this.#rocksPath, { recursive: true, force: true });
      const target = new RocksDatabase(addon, this.#rocksPath);
      this.#migration = new RocksMigration(this.#engine, target, (failure) => this.#stayInLmdb(failure));
    } catch (failure) {
      this.#stayInLmdb(failure);
    }
  }

  #stayInLmdb(failure: unknown): void {
    this.#mayMigrate = false;
    this.#engines.warn(`A large store stays in LMDB, which writes far more to the disk: ${messageOf(failure)}`);
    this.#cancelMigration();
  }

  #cancelMigration(): void {
    try {
      this.#migration?.cancel();
    } catch (failure) {
      this.#engines.warn(`Cannot delete the unfinished copy ${this.#rocksPath}: ${messageOf(failure)}`);
    }
    this.#migration = null;
  }
}
