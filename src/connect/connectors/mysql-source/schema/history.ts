/**
 * Knows the definition of each table at the stream's place in the binlog (ADR 49).
 *
 * Before the rows of a table, the binlog has a "table map". By default it has the columns' types, but not their names.
 * The catalog (information_schema) has the names, but as they are now, and the stream may be hours behind. So there are
 * two ways to get a table's definition at the stream's place:
 *
 * - The "followed" definition comes from the past: the one in the stored offset, with each statement since applied.
 * - The "rewound" definition comes from the present: the catalog's, with each later ALTER TABLE undone. ADD COLUMN and
 *   RENAME COLUMN can be undone, but DROP COLUMN and MODIFY cannot (`undoAlter`).
 *
 * A definition with the right types but the wrong names would put values under the wrong columns without any error. So
 * before the first row of each version of a table, `nameColumns` checks it against the table map and the catalog.
 *
 * Example. The stream is at position 200, and the catalog has orders (id, price, tax, discount), all of them INT:
 *
 *     200   table map of orders: INT, INT, INT; then the row 1, 80, 20
 *     300   ALTER TABLE orders RENAME COLUMN net TO price
 *     400   ALTER TABLE orders ADD discount INT
 *     500   end of the binlog
 *
 * 1. The followed definition is (id, net, tax). It fits the table map, but differs from the catalog. So the history
 *    reads ahead to 500 (lookahead.ts), and applies both statements to a copy. That gives the catalog's columns, which
 *    confirms the followed definition. The row is id=1, net=80, tax=20.
 * 2. Suppose that there is no followed definition, as with an offset of Debezium. Undoing the statements at 400 and 300
 *    gives the rewound definition (id, net, tax), and the same row. If the statement at 400 were DROP COLUMN tax, it
 *    could not be undone, because it does not say where that column was. The result would be `UnknownDefinitionError`.
 * 3. Suppose that the rename was made with sql_log_bin=0, so the binlog lacks it. The followed definition then leads to
 *    (id, net, tax, discount), which contradicts the catalog. The rewound one is (id, price, tax). Both fit the table
 *    map, and the row may be from before or after the rename, so the result is `UnknownDefinitionError`. A row after 500
 *    is certainly from after the rename, and gets the catalog's names.
 *
 * `UnknownDefinitionError` stops the task, unless inconsistent.schema.handling.mode lets it skip the rows
 * (streamed-tables.ts), or snapshot.mode lets it take a new snapshot (capture.ts).
 */
import { createHash } from "node:crypto";
import { assert } from "../../../../../base/assert.ts";
import { qualifiedName, type TableName } from "../../change-capture/table-filter.ts";
import type { TableStates } from "../../change-capture/table-states.ts";
import { comparePlaces, type Place, placeText } from "../binlog/events.ts";
import type { MappedColumn } from "../binlog/table-map.ts";
import { capturedTables, databaseCharsets, loadDefinition } from "../catalog.ts";
import type { Session } from "../session.ts";
import type { SchemaChange } from "../sql/statements.ts";
import { type Column, type Definition, loggedColumns, withDeclared } from "../table.ts";
import { applyAlter, undoAlter } from "./alter.ts";
import { Definitions } from "./definitions.ts";
import { namedColumns, readsAlike } from "./fit.ts";
import { type LaterTableState, Lookahead } from "./lookahead.ts";

/** An offset must fit into one record of Kafka's default size. */
const ENCODED_CHARACTERS_MAX = 900_000;
/** The tables that are locked at a time. */
const LOCKED_TABLES_MAX = 100;
/** With full table maps, MariaDB's definitions are kept for up to this many tables. See `#tableMapsSuffice`. */
const UUID_TABLES_MAX = 500;

export class UnknownDefinitionError extends Error {
  /** The table's rows up to this place cannot be named. For later ones, it is worth trying again. */
  readonly until: Place;
  readonly table: TableName;

  constructor(table: TableName, place: Place, cause: string, until: Place) {
    super(`The columns of ${qualifiedName(table)} at ${placeText(place)} cannot be known: ${cause}`);
    this.until = until;
    this.table = table;
  }
}

export interface NamedTableMap {
  readonly columns: readonly MappedColumn[];
  readonly definition: Definition;
}

const isBoolean = ({ declaredAs }: Column): boolean => declaredAs === "boolean";

/** The catalog's definition with the later ALTER TABLEs undone, newest first. Null if one of them cannot be undone. */
function rewoundDefinition({ catalogDefinition, alterations }: LaterTableState): Definition | null {
  return alterations.reduceRight((after, clauses) => after && clauses && undoAlter(after, clauses), catalogDefinition);
}

/**
 * Whether applying the later ALTER TABLEs to `followed` gives something else than the catalog's definition. The table
 * has then changed without a statement in the binlog. False also if the two cannot be compared, because the catalog
 * does not show the table or a statement could not be parsed.
 */
function contradictsCatalog(followed: Definition, later: LaterTableState, isMariaDb: boolean): boolean {
  const { catalogDefinition, alterations } = later;
  if (catalogDefinition === null || alterations.includes(null)) return false;
  let expected = followed;
  for (const clauses of alterations.filter((each) => each !== null)) {
    const next = applyAlter(expected, clauses);
    if (next === null) {
      // A statement that does not fit the definition is a contradiction. But if it fits without its charset clauses,
      // it has only converted labels with an uncertain result, and nothing can be compared.
      const others = clauses.filter(({ kind }) => kind !== "charset");
      return applyAlter(expected, others) === null;
    }
    expected = next;
  }
  return !readsAlike(expected, catalogDefinition, isMariaDb);
}

/** The columns as the statements declare them. The catalog lacks some of that: it shows a BOOLEAN as TINYINT. */
function declaredColumns(changes: readonly SchemaChange[]): Column[] {
  return changes
    .flatMap((change) => ("clauses" in change && change.clauses) || [])
    .flatMap((clause) =>
      clause.kind === "add" ? clause.added.column : clause.kind === "change" ? clause.to.column : [],
    );
}

export class SchemaHistory {
  readonly #session: Session;
  readonly #states: Pick<TableStates, "changed"> | null;
  readonly #lookahead: Lookahead;
  /**
   * By table id, for the tables that have changed without a statement in the binlog: the end of the binlog when that
   * was first noticed. The change happened at some time before that place.
   */
  readonly #unloggedChanges = new Map<string, Place>();
  #definitions: Definitions;
  /** `#definitions` in the form that the offset has. It is encoded again when it is stale and needed. */
  #text: string | null;
  #isTextStale = false;
  /**
   * False while the table maps have the names themselves (binlog_row_metadata=FULL). Only the definitions with a
   * BOOLEAN column are then kept, because a table map shows that as TINYINT.
   */
  #needsDefinitions: boolean;

  constructor(session: Session, states: Pick<TableStates, "changed"> | null, stored: string | null) {
    this.#session = session;
    this.#states = states;
    this.#definitions = this.#decode(stored);
    this.#text = stored;
    // The server may log full table maps by now, while the stream is still at a place from before that. A stored
    // definition without a BOOLEAN column shows this case, because it would not have been kept otherwise.
    const wasStoredForNames = (table: TableName): boolean => this.get(table)?.columns.some(isBoolean) === false;
    this.#needsDefinitions =
      this.#definitions.names.some(wasStoredForNames) || !this.#tableMapsSuffice(this.#definitions.names.length);
    this.#lookahead = new Lookahead(session, (table) => this.idOf(table));
  }

  /** The encoded definitions, for the offset. If the stored offset had none, it is null until `prepare`. */
  get text(): string | null {
    if (!this.#isTextStale) return this.#text;
    this.#definitions.prune(({ columns }) => this.#needsDefinitions || columns.some(isBoolean));
    this.#text = this.#definitions.encode();
    this.#isTextStale = false;
    if (this.#text.length <= ENCODED_CHARACTERS_MAX) return this.#text;
    throw new Error(
      `The definitions of ${this.#definitions.names.length} tables take ${this.#text.length} bytes, but an offset may have ${ENCODED_CHARACTERS_MAX}. Set binlog_row_metadata=FULL on the server, or divide the tables between several connectors`,
    );
  }

  /** Whether the captured tables have been listed, by `prepare` or in the stored offset. */
  get isPrepared(): boolean {
    return this.#definitions.scope !== "";
  }

  idOf(table: TableName): string {
    return this.#definitions.idOf(table);
  }

  /**
   * The followed definition. Null if the table exists but its definition is not known, and undefined if it does not
   * exist. A table that is not captured may be undefined although it exists.
   */
  get(table: TableName): Definition | null | undefined {
    return this.#definitions.get(table);
  }

  get capturedTables(): TableName[] {
    return this.#definitions.names.filter((table) => this.#session.filter.captures(table));
  }

  tablesOf(database: string): TableName[] {
    return this.#definitions.tablesOf(database);
  }

  /**
   * Call it before the stream starts. Lists the captured tables that exist at `place`, and gives those without a
   * definition the rewound one. Does nothing if the stored offset has such a list from the same settings.
   */
  async prepare(place: Place): Promise<void> {
    const { connection, server, filter, config } = this.#session;
    const lists = [
      "database.include.list",
      "database.exclude.list",
      "table.include.list",
      "table.exclude.list",
    ] as const;
    const settings = [...lists.map((name) => config[name]), config["signal.data.collection"], server.hasFullMetadata];
    const scope = createHash("sha256").update(JSON.stringify(settings)).digest("base64").slice(0, 16);
    if (this.#definitions.scope === scope) return;
    const present = await capturedTables(connection, filter);
    if (this.#text === null) this.#needsDefinitions = !this.#tableMapsSuffice(present.length);
    const charsets = await databaseCharsets(connection);
    const laterChanges = this.#needsDefinitions ? await this.#lookahead.changesAfter(place) : [];
    for (const [database, charset] of charsets)
      if (!laterChanges.some((change) => "database" in change && change.database === database))
        this.#definitions.setCharset(database, charset);
    const tables = this.#existingBefore(laterChanges, present).filter(
      (table) => filter.captures(table) && !this.get(table),
    );
    for (const table of tables) this.#definitions.set(table, null);
    if (this.#needsDefinitions) await this.#fillFromCatalog(tables, place);
    this.#definitions.scope = scope;
    this.#isTextStale = true;
  }

  /** Applies a statement that ends at `place`. Returns the captured tables that it concerns. */
  async follow(
    changes: readonly SchemaChange[],
    serverCharset: string | undefined,
    place: Place,
  ): Promise<TableName[]> {
    const { filter } = this.#session;
    const tables = changes
      .flatMap((change) => this.#definitions.apply(change, serverCharset))
      .filter((table) => filter.captures(table));
    const declared = declaredColumns(changes);
    // An unknown definition is looked up now and not at the table's next row: by then, a further ALTER TABLE may have
    // made it impossible to rewind.
    const unknown = tables.filter((table) => this.get(table) === null);
    if (this.#needsDefinitions || declared.some(isBoolean)) await this.#fillFromCatalog(unknown, place, declared);
    this.#isTextStale = true;
    return tables;
  }

  /** The statements between two places, which the history has not applied. */
  changesBetween(start: Place, end: Place): Promise<SchemaChange[]> {
    return this.#lookahead.changesAfter(start, end);
  }

  /** The stream has read a table map with full metadata, so the definitions may no longer be needed. */
  onFullTableMap(): void {
    if (!this.#needsDefinitions || !this.#tableMapsSuffice(this.#definitions.names.length)) return;
    this.#needsDefinitions = false;
    this.#isTextStale = true;
  }

  /** Names the columns of a table map without names that ends at `place`. @throws UnknownDefinitionError */
  async nameColumns(table: TableName, logged: readonly MappedColumn[], place: Place): Promise<NamedTableMap> {
    const { connection, server, filter } = this.#session;
    // The table maps had names until now, so most definitions were not kept.
    if (!this.#needsDefinitions) {
      [this.#needsDefinitions, this.#isTextStale] = [true, true];
      await this.#fillFromCatalog(
        this.#definitions.names.filter((each) => filter.captures(each) && !this.get(each)),
        place,
      );
    }
    const nameBy = (definition: Definition | null): NamedTableMap | null => {
      const columns = definition && namedColumns(logged, definition, server);
      return columns && { columns, definition };
    };
    const followed = this.get(table) ?? null;
    const namedByFollowed = nameBy(followed);
    const present = await loadDefinition(connection, table, server.isMariaDb);
    // The usual case: the table has not changed since, so there is no need to read ahead.
    if (namedByFollowed && present && Bun.deepEquals(followed, withDeclared(present, followed?.columns)))
      return namedByFollowed;

    const [later] = (await this.#lookahead.laterStatesOf([table], place)) as [LaterTableState];
    const rewound = rewoundDefinition(later);
    const namedByRewound = nameBy(rewound && withDeclared(rewound, followed?.columns));
    const unknown = (cause: string, until = later.catalogPlace): Error =>
      new UnknownDefinitionError(table, place, cause, until);
    if (followed === null || !contradictsCatalog(followed, later, server.isMariaDb)) {
      // If no ALTER TABLE follows, the catalog is preferred, because it has the exact defaults and indexes. Otherwise
      // those may have changed since, so the followed definition is preferred.
      const chosen =
        later.alterations.length === 0 ? (namedByRewound ?? namedByFollowed) : (namedByFollowed ?? namedByRewound);
      if (chosen !== null) return this.#useDefinition(table, chosen);
      throw unknown(whyUnknown(followed, later));
    }

    // The table has changed without a statement, at some time up to `changedBy`. If only one of the two definitions
    // fits the table map, that shows whether these rows are from before the change or after it.
    const changedBy = this.#unloggedChanges.getOrInsert(this.idOf(table), later.catalogPlace);
    const isBeforeChange = namedByFollowed !== null && rewound !== null && namedByRewound === null;
    if (isBeforeChange) return namedByFollowed;
    // If both fit, only a place after `changedBy` shows it.
    const isAmbiguous = namedByFollowed !== null && comparePlaces(place, changedBy) <= 0;
    if (namedByRewound === null || isAmbiguous)
      throw unknown("the table was changed without a statement in the binlog, as with sql_log_bin=0", changedBy);
    this.#unloggedChanges.delete(this.idOf(table));
    this.#states?.changed(table, "it was changed without a statement in the binlog");
    return this.#useDefinition(table, namedByRewound);
  }

  /** As `nameColumns`, for a table whose definition is not followed. Null if the names cannot be known. */
  async nameUncaptured(
    table: TableName,
    logged: readonly MappedColumn[],
    place: Place,
  ): Promise<MappedColumn[] | null> {
    const [later] = (await this.#lookahead.laterStatesOf([table], place)) as [LaterTableState];
    const definition = rewoundDefinition(later);
    return definition && namedColumns(logged, definition, this.#session.server);
  }

  /**
   * Whether the server's table maps make the definitions unnecessary. Even a full table map shows MariaDB's UUID as
   * BINARY. The catalog tells the two apart, but not for a column that has since been renamed or dropped. So where that
   * type matters, the definitions are still kept, unless there are very many tables.
   */
  #tableMapsSuffice(tableCount: number): boolean {
    const { server, hasDebeziumTypes } = this.#session;
    return server.hasFullMetadata && (!server.isMariaDb || !hasDebeziumTypes || tableCount > UUID_TABLES_MAX);
  }

  #decode(text: string | null): Definitions {
    const { filter, server } = this.#session;
    return new Definitions({ captures: (table) => filter.captures(table), foldsNames: server.foldsNames }, text);
  }

  /** Makes the definition that has named a table map the followed one. */
  #useDefinition(table: TableName, map: NamedTableMap): NamedTableMap {
    assert(this.#needsDefinitions, "a definition that names rows is kept in the offset");
    assert(
      loggedColumns(map.definition).every(({ name }, at) => map.columns[at]?.name === name),
      "the rows have the names of the definition that later statements are applied to",
    );
    this.#isTextStale ||= this.get(table) !== map.definition;
    this.#definitions.set(table, map.definition);
    return map;
  }

  /** The tables that existed before `changes`, given those that exist after them. Undoes the newest change first. */
  #existingBefore(changes: readonly SchemaChange[], present: readonly TableName[]): TableName[] {
    const tables = new Map(present.map((table) => [this.idOf(table), table]));
    for (const change of changes.toReversed()) {
      if (change.kind === "rename") tables.delete(this.idOf(change.to));
      if (change.kind === "create" && !change.ifNotExists) tables.delete(this.idOf(change.table));
      if (change.kind === "rename" || change.kind === "drop") tables.set(this.idOf(change.table), change.table);
    }
    return [...tables.values()];
  }

  /** Gives each table its rewound definition at `place`. One that cannot be rewound stays as it is. */
  async #fillFromCatalog(tables: readonly TableName[], place: Place, declared: readonly Column[] = []): Promise<void> {
    for (let first = 0; first < tables.length; first += LOCKED_TABLES_MAX) {
      const some = tables.slice(first, first + LOCKED_TABLES_MAX);
      for (const [at, later] of (await this.#lookahead.laterStatesOf(some, place)).entries()) {
        const definition = rewoundDefinition(later);
        if (definition !== null) this.#definitions.set(some[at] as TableName, withDeclared(definition, declared));
      }
    }
  }
}

function whyUnknown(followed: Definition | null, later: LaterTableState): string {
  if (followed !== null || rewoundDefinition(later) !== null) return "its rows in the binlog do not fit its definition";
  const start = "the connector has no definition of the table from that time, and";
  if (later.isDropped) return `${start} the table has since been dropped`;
  if (later.catalogDefinition === null) return `${start} its user lacks the SELECT privilege, or the table is gone`;
  return `${start} a later ALTER TABLE has changed it`;
}
