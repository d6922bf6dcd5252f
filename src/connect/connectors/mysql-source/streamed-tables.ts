/** Describes the tables of the stream: by their table maps, and by their definitions for what a map lacks. */

import { BoundedCache } from "../../values/bounded-cache.ts";
import type { IncrementalSnapshots } from "../change-capture/incremental-snapshots.ts";
import type { Rereads } from "../change-capture/rereads.ts";
import { qualifiedName, type TableName } from "../change-capture/table-filter.ts";
import type { TableEvents } from "../change-capture/tables.ts";
import { Cursor } from "./binlog/cursor.ts";
import { comparePlaces, type Place } from "./binlog/events.ts";
import { compileRows, type DecodedCharset, type RowLayout } from "./binlog/rows.ts";
import { type MappedColumn, readTableMap, readTableName, type TableMap, Type } from "./binlog/table-map.ts";
import { loadDefinition } from "./catalog.ts";
import { tableCheck, withColumnNames } from "./column-lineage.ts";
import { type ChangedKeys, keyComparer } from "./parent-keys.ts";
import { type SchemaHistory, UnknownDefinitionError } from "./schema/history.ts";
import type { Session } from "./session.ts";
import type { BinlogPosition } from "./source-block.ts";
import { type Column, type ColumnType, type Definition, keyOf, rankOf, type Table, tableOf } from "./table.ts";

export interface StreamedTable {
  readonly layout: RowLayout;
  readonly events: TableEvents<BinlogPosition>;
  readonly mapped: readonly MappedColumn[];
}

/** Null for a table that is not captured. The error is of one whose rows are skipped. */
export type MappedTable = StreamedTable | UnknownDefinitionError | null;

const FLOAT_BYTES = 4;

/** The binlog has no defaults, and no declared width of an integer or a float. MariaDB logs a VECTOR as VARBINARY. */
function completed(logged: ColumnType, defined: Column | undefined): Column {
  if (
    defined?.type === "vector" &&
    logged.type === "varbinary" &&
    logged.length === FLOAT_BYTES * (defined.length ?? 0)
  )
    return { ...logged, type: defined.type, length: defined.length };
  if (defined?.type !== logged.type || defined.isUnsigned !== logged.isUnsigned) return logged;
  const { length, scale, defaultText, declaredAs } = defined;
  if (logged.length !== null && (length !== logged.length || scale !== logged.scale)) return logged;
  return { ...logged, length, scale, defaultText, declaredAs };
}

/** MariaDB logs a hidden last column for each unique index of long values. */
const HASH_COLUMN = /^DB_ROW_HASH_\d+$/;
const SEQUENCE_COLUMNS = 8;
const CACHED_MAPS_MAX = 10_000;

/** A table map with full metadata has the key, unless that is an index of prefixes or of hashes. */
function keyOfFullMap(map: TableMap, definition: Definition | null, columns: readonly ColumnType[]): string[] {
  if (map.key.length > 0 || definition === null) return map.key.map(({ name }) => name as string);
  return keyOf({ ...definition, indexes: definition.indexes.filter((each) => rankOf(each, columns) === 2) }, columns);
}

export class StreamedTables {
  readonly #session: Session;
  readonly #history: SchemaHistory;
  readonly #snapshots: IncrementalSnapshots<BinlogPosition>;
  readonly #rereads: Rereads<BinlogPosition>;
  readonly #checkTopic: (table: TableName) => Promise<void>;
  /** By the bytes of a table map, whose id changes with every ALTER TABLE. */
  #cache = new BoundedCache<MappedTable>(CACHED_MAPS_MAX);
  /** The bytes under which each captured table is cached. */
  readonly #cachedAs = new Map<string, string>();
  /** By the referenced columns and the bytes of a table map. */
  #comparers = new BoundedCache<ChangedKeys>(CACHED_MAPS_MAX);
  /** Of the server that wrote the file that is being read. */
  #fileVersion = "";

  constructor(
    session: Session,
    history: SchemaHistory,
    snapshots: IncrementalSnapshots<BinlogPosition>,
    rereads: Rereads<BinlogPosition>,
    checkTopic: (table: TableName) => Promise<void>,
  ) {
    this.#checkTopic = checkTopic;
    this.#rereads = rereads;
    this.#session = session;
    this.#history = history;
    this.#snapshots = snapshots;
  }

  /** `place` is where the stream is. @throws UnknownDefinitionError, unless such rows are to be skipped */
  of(tableMap: Buffer, place: Place): MappedTable | Promise<MappedTable> {
    const id = tableMap.toString("latin1");
    const cached = this.#cache.get(id);
    const isOver = cached instanceof UnknownDefinitionError && comparePlaces(place, cached.until) > 0;
    if (cached !== undefined && !isOver) return cached;
    const cursor = new Cursor(tableMap);
    const name = readTableName(cursor);
    if (!this.#session.filter.captures(name)) return this.#cache.set(id, null);
    const map = readTableMap(cursor, this.#session.server.isMariaDb, this.#fileVersion);
    if (this.#isSequence(name, map)) return this.#cache.set(id, null);
    this.#evict(name);
    this.#cachedAs.set(this.#history.idOf(name), id);
    return this.#describe(name, map, place)
      .catch((error) => {
        const skips = this.#session.config["inconsistent.schema.handling.mode"] !== "fail";
        if (skips && error instanceof UnknownDefinitionError) return error;
        throw error;
      })
      .then((table) => this.#cache.set(id, table));
  }

  /** For the updates of a table whose columns `keys` are referenced by foreign keys. */
  async comparerOf(tableMap: Buffer, place: Place, keys: readonly string[]): Promise<ChangedKeys> {
    const id = JSON.stringify(keys) + tableMap.toString("latin1");
    const cached = this.#comparers.get(id);
    if (cached !== undefined) return cached;
    const [table, cursor] = [await this.of(tableMap, place), new Cursor(tableMap)];
    const name = readTableName(cursor);
    const { columns } =
      table && "mapped" in table
        ? { columns: table.mapped }
        : readTableMap(cursor, this.#session.server.isMariaDb, this.#fileVersion);
    const named = columns[0]?.name === undefined ? await this.#history.nameUncaptured(name, columns, place) : columns;
    return this.#comparers.set(id, keyComparer(name, named, keys));
  }

  /** A statement has changed, replaced or dropped the table. */
  changed(table: TableName): void {
    this.#evict(table);
    this.#snapshots.tableChanged(table);
    this.#rereads.tableChanged(table);
  }

  /** After a restart of the server, the ids in table maps start again. */
  fileOpened(serverVersion: string): void {
    this.#fileVersion = serverVersion;
    this.#cache = new BoundedCache(CACHED_MAPS_MAX);
    this.#comparers = new BoundedCache(CACHED_MAPS_MAX);
    this.#cachedAs.clear();
  }

  /** For a TRUNCATE, which has no table map. Null if the table is not captured. */
  async named(name: TableName): Promise<TableEvents<BinlogPosition> | null> {
    const { connection, server, filter } = this.#session;
    if (!filter.captures(name)) return null;
    const definition = this.#history.get(name) ?? (await loadDefinition(connection, name, server.isMariaDb));
    const table = definition === null ? { ...name, columns: [], keyColumns: [] } : tableOf(name, definition);
    return this.#watched(table);
  }

  #watched(table: Table): TableEvents<BinlogPosition> {
    return this.#rereads.watch(this.#snapshots.watch(this.#session.tableEvents(table)));
  }

  /**
   * MariaDB logs a sequence's state as a row of a table. No CREATE TABLE has made that table, so the history lacks it.
   */
  #isSequence(name: TableName, { columns }: TableMap): boolean {
    if (!this.#session.server.isMariaDb || columns.length !== SEQUENCE_COLUMNS) return false;
    const definition = this.#history.get(name);
    const first = columns[0]?.name ?? definition?.columns[0]?.name;
    if (first !== undefined) return first === "next_not_cached_value";
    return definition === undefined && columns[6]?.type === Type.TINY && columns[7]?.type === Type.LONGLONG;
  }

  #evict(table: TableName): void {
    const id = this.#history.idOf(table);
    this.#cache.delete(this.#cachedAs.get(id) ?? "");
    this.#cachedAs.delete(id);
  }

  async #compile(name: TableName, columns: readonly MappedColumn[]): Promise<RowLayout> {
    const charsets = new Map<number, DecodedCharset>();
    for (const { collation = -1 } of columns) {
      const charset = await this.#session.charset(collation);
      if (charset !== undefined) charsets.set(collation, charset);
    }
    return compileRows(name, columns, charsets);
  }

  /** The table may have changed since the table map, so only what still fits it is used. */
  async #presentDefinition(name: TableName): Promise<Definition | null> {
    const { connection, server } = this.#session;
    const [present, followed] = [await loadDefinition(connection, name, server.isMariaDb), this.#history.get(name)];
    if (present === null || !followed) return present ?? followed ?? null;
    const columns = followed.columns.map((column) => {
      const same = present.columns.find(({ name, type }) => name === column.name && type === column.type);
      return { ...(same ?? column), declaredAs: column.declaredAs };
    });
    return { ...present, columns: [...columns, ...present.columns] };
  }

  async #describe(name: TableName, map: TableMap, place: Place): Promise<StreamedTable> {
    const { server, config } = this.#session;
    await this.#checkTopic(name);
    const { hidden } = this.#session.events.hooks;
    const refusalOf = tableCheck(this.#session, this.#history, name);
    const isFull = map.columns[0]?.name !== undefined;
    if (isFull) this.#history.onFullTableMap();
    const { columns: mapped, definition } = isFull
      ? { columns: map.columns, definition: await this.#presentDefinition(name) }
      : await this.#history.nameColumns(name, map.columns, place);
    const layout = await this.#compile(name, mapped);
    const defined = (name: string): Column | undefined => definition?.columns.find((column) => column.name === name);
    const isVisible = ({ name }: ColumnType): boolean =>
      !server.isMariaDb || !HASH_COLUMN.test(name) || defined(name) !== undefined;
    const columns = layout.columns
      .slice(0, layout.columns.findLastIndex(isVisible) + 1)
      .map((logged) => completed(logged, defined(logged.name)));
    const keyColumns = isFull ? keyOfFullMap(map, definition, columns) : keyOf(definition as Definition, columns);
    const [seen, table] = [withColumnNames(name, columns), qualifiedName(name)];
    const refusal = await refusalOf(seen);
    if (refusal !== null) throw refusal;
    hidden.see(seen);
    const events = this.#watched({ ...name, columns, keyColumns });
    for (const [at, { name: column }] of columns.entries()) {
      // Keys and signals do not depend on the lists of columns.
      const isNeeded =
        events.usedColumns.includes(at) || keyColumns.includes(column) || table === config["signal.data.collection"];
      if (!isNeeded && !hidden.includes(name, column)) layout.skip(at, defined(column)?.length);
    }
    return { layout, events, mapped };
  }
}
