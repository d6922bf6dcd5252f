/**
 * Tells `HiddenColumns` which names are those of one column, from the statements of the binlog. It also keeps the columns
 * of each table with a hidden one as they are at the stream's place, which shows the migrations that the binlog lacks.
 */
import type { HiddenColumns, MatchedTable } from "../change-capture/hidden-columns.ts";
import { idOf, type TableName } from "../change-capture/table-filter.ts";
import { capturedTables, loadDefinition } from "./catalog.ts";
import { alterNames } from "./schema/alter.ts";
import type { SchemaHistory } from "./schema/history.ts";
import type { Session } from "./session.ts";
import type { Clause } from "./sql/clauses.ts";
import type { SchemaChange } from "./sql/statements.ts";
import { isSameName } from "./table.ts";
import { CHECKED_TABLES, refusalOf, showsColumnsOf } from "./unread-migrations.ts";

/** The binlog has the period of MariaDB's system-versioned tables, but the catalog and the statements need not. */
const PERIOD = ["row_start", "row_end"];

export function withColumnNames({ schema, name }: TableName, columns: readonly { name: string }[]): MatchedTable {
  return { schema, name, columns: columns.map((each) => each.name).filter((each) => !PERIOD.includes(each)) };
}

/** Call it once the history has the definitions. An offset of 1.0.0-rc.3 or earlier has only those. */
export function seeDefinitions(hidden: HiddenColumns, history: SchemaHistory): void {
  // Without rules no statement is followed, so the stored columns would become outdated.
  for (const table of hidden.hasRules ? [] : hidden.matched) hidden.forget(table);
  for (const table of hidden.hasRules ? history.capturedTables : []) {
    const columns = history.get(table)?.columns;
    if (columns !== undefined && !hidden.lastSeen(table)) hidden.see(withColumnNames(table, columns));
  }
}

/**
 * Call it before a snapshot. `history` has the tables of the stored offset, and `changes` are the statements since then
 * that the binlog still has. Throws if a table may show hidden values.
 */
export async function seeCatalog(
  { connection, config, events, filter }: Session,
  history: SchemaHistory,
  changes: readonly SchemaChange[],
): Promise<void> {
  const { hidden } = events.hooks;
  const rows = await connection.query<[string, string, string]>(
    `SELECT TABLE_SCHEMA, TABLE_NAME, COLUMN_NAME FROM information_schema.COLUMNS
      WHERE TABLE_SCHEMA NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema') ORDER BY ORDINAL_POSITION`,
  );
  const columnsById = Map.groupBy(
    rows.map(([schema, name, column]) => ({ id: idOf({ schema, name }), name: String(column) })),
    ({ id }) => id,
  );
  const captured = (await capturedTables(connection, filter)).flatMap((table) => {
    const columns = columnsById.get(idOf(table));
    return columns === undefined ? [] : withColumnNames(table, columns);
  });
  const atOffset = hidden.matched;
  followColumns(hidden, changes);
  const named = new Set(changes.flatMap(tablesOf).map((table) => history.idOf(table)));
  const isNamed = (table: TableName): boolean => named.has(history.idOf(table));
  const made = new Set(changes.flatMap(tableMadeBy).map((table) => history.idOf(table)));
  const isNew = (table: TableName): boolean => isUnknown(hidden, history, table) && !made.has(history.idOf(table));
  const present = captured.map((table) => ({ table, isNew: isNew(table) }));
  const gone = hidden.matched.filter((table) => !columnsById.has(idOf(table)));
  const refusal = refusalOf(hidden, present, gone, config[CHECKED_TABLES]);
  if (refusal !== null) throw refusal;

  // The stream will read `changes` after the snapshot, so their tables keep the columns from before them.
  for (const table of [...gone, ...hidden.matched.filter(isNamed)]) hidden.forget(table);
  for (const table of [...captured.filter((each) => !isNamed(each)), ...atOffset.filter(isNamed)]) hidden.see(table);
}

const tablesOf = (change: SchemaChange): TableName[] =>
  change.kind === "rename" ? [change.table, change.to] : "table" in change ? [change.table] : [];

const tableMadeBy = (change: SchemaChange): TableName[] =>
  change.kind === "rename" ? [change.to] : change.kind === "create" ? [change.table] : [];

/** Whether no statement that the source has read has made the table. False if the history lists no tables yet. */
const isUnknown = (hidden: HiddenColumns, history: SchemaHistory, table: TableName): boolean =>
  history.isPrepared && history.get(table) === undefined && hidden.lastSeen(table) === undefined;

/**
 * For a table of the stream or of a chunk. Call it before the history takes a table's definition from the catalog. The
 * result takes the table's columns, and returns null if its records may be sent.
 */
export function tableCheck(
  { connection, config, events, filter, server }: Session,
  history: SchemaHistory,
  name: TableName,
): (table: MatchedTable) => Promise<Error | null> {
  const { hidden } = events.hooks;
  const [wasUnknown, followed] = [isUnknown(hidden, history, name), history.get(name)];
  return async (table) => {
    if (hidden.matched.length === 0) return null;
    // With other columns than the statements have given it, it may be another table that has taken the name.
    const isNew = wasUnknown || (followed ? !hasSameColumns(withColumnNames(name, followed.columns), table) : false);
    const existing = isNew ? new Set((await capturedTables(connection, filter)).map(idOf)) : null;
    const gone = existing === null ? [] : hidden.matched.filter((each) => !existing.has(idOf(each)));
    // With full table maps, the history has no columns to compare. An exchange of names then shows in the other table:
    // it has lost both a hidden and a visible column. One alone may be a migration that the stream has yet to read.
    for (const other of followed === null ? hidden.matched.filter((each) => showsColumnsOf(hidden, each, table)) : []) {
      const present = (await loadDefinition(connection, other, server.isMariaDb))?.columns ?? [];
      const lost = other.columns.filter((column) => !present.some((each) => isSameName(each.name, column)));
      const hiddenCount = lost.filter((column) => hidden.hides(other, column)).length;
      if (present.length > 0 && hiddenCount > 0 && hiddenCount < lost.length) gone.push(other);
    }
    return refusalOf(hidden, [{ table, isNew }], gone, config[CHECKED_TABLES]);
  };
}

const hasSameColumns = (a: MatchedTable, b: MatchedTable): boolean =>
  a.columns.length === b.columns.length && a.columns.every((column, at) => isSameName(column, b.columns[at] ?? ""));

/** Takes the changes of all tables, because a rename can bring one that is not captured into the captured ones. */
export function followColumns(hidden: HiddenColumns, changes: readonly SchemaChange[]): void {
  for (const change of hidden.hasRules ? changes : []) {
    if (change.kind === "alter" && change.partitionTable !== undefined) {
      hidden.sharesRows(change.table, change.partitionTable, null);
      hidden.sharesRows(change.partitionTable, change.table, null);
    } else if (change.kind === "alter") followClauses(hidden, change.table, change.clauses ?? []);
    else if (change.kind === "drop" || (change.kind === "create" && !change.ifNotExists)) hidden.forget(change.table);
    else if (change.kind === "dropDatabase") {
      for (const table of hidden.matched) if (table.schema === change.database) hidden.forget(table);
    } else if (change.kind === "rename") {
      const columns = hidden.lastSeen(change.table)?.columns ?? null;
      hidden.tableRenamed(change.table, change.to, columns);
      hidden.forget(change.table);
      if (columns === null) hidden.forget(change.to);
      else hidden.see({ ...change.to, columns });
    }
  }
}

/** The clauses of one statement all refer to the names from before it, so two of them can exchange names. */
function followClauses(hidden: HiddenColumns, table: TableName, clauses: readonly Clause[]): void {
  const renames = clauses.flatMap((clause) => {
    if (clause.kind === "renameColumn") return { former: clause.name, name: clause.to };
    return clause.kind === "change" ? { former: clause.name, name: clause.to.column.name } : [];
  });
  const isHidden = renames.map(({ former }) => hidden.hides(table, former));
  for (const [at, { former, name }] of renames.entries()) if (isHidden[at]) hidden.columnRenamed(table, former, name);

  const before = hidden.lastSeen(table)?.columns;
  const columns = before && alterNames(before, clauses);
  if (columns) hidden.see(withColumnNames(table, columns));
}
