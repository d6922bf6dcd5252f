/** Finds the rows that a batch of upserts replaces. */
import type { TableFile } from "../format/manifests.ts";
import type { Properties } from "../format/metadata.ts";
import type { Cell, Column, Row, TableSchema } from "../format/types.ts";
import type { TableOptions } from "../settings.ts";
import { type Deletes, Positions, writeDeletes } from "../table/deletes.ts";
import { KeyIndex } from "../table/key-index.ts";
import { KeyLog } from "../table/key-log.ts";
import type { EndOffsets, MovedRow, StoredRow } from "../table/key-log-files.ts";
import type { Progress } from "../table/progress.ts";
import { converted, schemasSince } from "../table/retype.ts";
import { stateOf } from "../table/state.ts";
import type { Table } from "../table/table.ts";
import type { Batch } from "./batch.ts";
import type { KeyChange } from "./unavailable.ts";

/** What upserts add to a commit. */
export interface UpsertAttempt {
  readonly deleteFiles: readonly TableFile[];
  /** Changes of the table's state. */
  readonly state: Properties;
  /** The paths of all files that were written. */
  readonly files: readonly string[];
}

interface CachedRowGroup {
  readonly name: string;
  readonly start: number;
  /** The cells are in the first one. The last one is the table's. */
  readonly schemas: readonly TableSchema[];
  readonly cells: Row[];
}

/** Returns a row's cell in the column of this index in the table's current schema. @throws DataError */
export type CellReader = (at: number) => Cell;

export class Upserts {
  readonly #table: Table;
  readonly #index: KeyIndex;
  readonly #log: KeyLog;
  /** The manifest list of the snapshot that the index and the log follow. */
  #syncedList: string | undefined | null = null;
  /** The keys that the last commit has deleted. */
  #deletedKeys: string[] = [];
  /** The row group that `read` has read last. */
  #cached: CachedRowGroup | null = null;

  constructor(
    table: Table,
    deletes: Deletes,
    keyColumns: readonly Column[],
    { connector, indexDirectory }: TableOptions,
    warn: (message: string) => void,
  ) {
    this.#table = table;
    this.#index = new KeyIndex(table, deletes, keyColumns, indexDirectory);
    this.#log = new KeyLog(table, connector, indexDirectory, warn);
  }

  get isSynced(): boolean {
    return this.#syncedList === this.#table.snapshot?.["manifest-list"];
  }

  async sync(): Promise<void> {
    if (this.isSynced) return;
    this.#syncedList = null;
    await this.#index.sync();
    this.#index.forget(this.#deletedKeys);
    this.#deletedKeys = [];
    await this.#log.sync(await stateOf(this.#table));
    this.#syncedList = this.#table.snapshot?.["manifest-list"];
  }

  /** For the stored batch, if it is committed on top of the current snapshot. */
  async attempt(batch: Batch, progress: Progress, ends: EndOffsets): Promise<UpsertAttempt> {
    await this.sync();
    const sets = new Map<string, Positions>();
    const add = (file: TableFile, position: number): void =>
      sets.getOrInsertComputed(file.path, () => new Positions(file)).add(position);
    const origins = new Map(batch.origins);
    for (const [key, own] of batch.keys) {
      const origin = origins.get(key);
      if (origin !== undefined && this.#log.isOutdated(key, origin, ends)) {
        origins.delete(key);
        if (own !== null) add(batch.files.get(own.path) as TableFile, own.position);
      } else for (const { file, position } of this.#index.find(key)) add(file, position);
    }
    for (const { path, position } of batch.superseded) add(batch.files.get(path) as TableFile, position);
    const deleteFiles = await writeDeletes(this.#table, sets.values());
    const movedRows = Object.fromEntries(batch.movedRows);
    const { state, files } = await this.#log.append({ origins, movedRows, ends, progress });
    return { deleteFiles, state, files: [...files, ...deleteFiles.map(({ path }) => path)] };
  }

  committed(batch: Batch): void {
    for (const [key, place] of batch.keys) if (place === null) this.#deletedKeys.push(key);
    this.#cached = null;
  }

  /** Whether the key has a row, with the batch's changes. It needs `sync`. */
  has(key: string, batch: Batch | null): boolean {
    const own = batch?.keys.get(key);
    return own === undefined ? this.#index.find(key).length > 0 : own !== null || (batch as Batch).rows.has(key);
  }

  /** Where the key's row is, with the batch's changes. If the batch has the row, it is stored first. */
  async locate(key: string, batch: Batch | null): Promise<StoredRow | null> {
    if (batch?.keys.has(key)) {
      const unstored = batch.keys.get(key);
      if (batch.rows.has(key) || (unstored && !batch.files.has(unstored.path))) await batch.store();
      const own = batch.keys.get(key);
      return own ? { ...own, sizeBytes: (batch.files.get(own.path) as TableFile).sizeBytes } : null;
    }
    await this.sync();
    const [found] = this.#index.find(key);
    return found ? { path: found.file.path, sizeBytes: found.file.sizeBytes, position: found.position } : null;
  }

  /** Remembers the row that the deletion of a key change has found, or that it has found none. It needs `sync`. */
  noteMovedRow({ keys, lsn }: KeyChange, row: StoredRow | null, batch: Batch): void {
    if (lsn === null) {
      if (row !== null) batch.movedRows.set(keys, row);
      else if (this.#entryOf(keys, batch) === undefined) batch.movedRows.set(`${keys}@`, null);
      return;
    }
    // A source can send a change twice. Its second deletion then finds no row, or a later one. The first one's entry is
    // written again, because its file may leave the log before the second insertion is read.
    const known = this.#entryOf(`${keys}@${lsn}`, batch);
    const first = known === undefined ? row : known;
    batch.movedRows.set(`${keys}@${lsn}`, first);
    if (first !== null) batch.movedRows.set(keys, { ...first, lsn });
  }

  /** For a change without an LSN: whether a deletion with its keys has found no row. It needs `sync`. */
  hasDeletedNoRow({ keys, lsn }: KeyChange, batch: Batch | null): boolean {
    return lsn === null && this.#entryOf(`${keys}@`, batch) === null;
  }

  /**
   * The row that was deleted for a change of its key. Null if there was none or its file is gone, and undefined if the
   * deletion is not known.
   */
  async movedRow({ keys, lsn }: KeyChange, batch: Batch | null): Promise<StoredRow | null | undefined> {
    await this.sync();
    let row = lsn === null ? undefined : this.#entryOf(`${keys}@${lsn}`, batch);
    if (row === undefined) {
      const latest = this.#entryOf(keys, batch);
      if (lsn === null || latest?.lsn === undefined) row = latest;
    }
    if (!row || this.#cached?.name.endsWith(row.path)) return row;
    return (await this.#table.files.find(row.path, 0, 1)) === null ? null : row;
  }

  #entryOf(name: string, batch: Batch | null): MovedRow | null | undefined {
    return batch?.movedRows.has(name) ? batch.movedRows.get(name) : this.#log.movedRow(name);
  }

  async read({ path, sizeBytes, position }: StoredRow): Promise<CellReader> {
    const { schema } = this.#table;
    const name = `${schema["schema-id"]} ${path}`;
    let cached = this.#cached;
    if (
      cached?.name !== name ||
      position < cached.start ||
      position >= cached.start + (cached.cells[0] as Row).length
    ) {
      let schemas = [schema];
      const groups = await this.#table.rowGroups({ path, sizeBytes, format: "PARQUET" }, (fieldIds) => {
        schemas = schemasSince(this.#table, fieldIds);
        return schemas[0]!.fields;
      });
      const group = groups.findLast(({ start }) => start <= position)!;
      cached = { name, start: group.start, schemas, cells: await group.read() };
      this.#cached = cached;
    }
    const { start, schemas, cells } = cached;
    return (at) => {
      const types = schemas.map(({ fields }) => fields[at]!.type);
      const stored = cells[at]![position - start] ?? null;
      return types.slice(1).reduce((cell: Cell, type, step) => converted(cell, types[step]!, type), stored);
    };
  }

  async close(): Promise<void> {
    await this.#index.close();
    await this.#log.close();
  }
}
