/** Tells `HiddenColumns` which names are those of one column, from the statements of the binlog. */
import type { HiddenColumns, MatchedTable } from "../change-capture/hidden-columns.ts";
import { idOf, type TableName } from "../change-capture/table-filter.ts";
import type { MysqlConnection } from "../mysql/connection.ts";
import type { SchemaHistory } from "./schema/history.ts";
import type { Clause } from "./sql/clauses.ts";
import type { SchemaChange } from "./sql/statements.ts";
import { isSameName } from "./table.ts";

/** Call it once the history has the definitions. An offset of 1.0.0-rc.3 or earlier has only those. */
export function seeDefinitions(hidden: HiddenColumns, history: SchemaHistory): void {
  for (const { schema, name } of hidden.hasRules ? history.capturedTables : []) {
    const columns = history.get({ schema, name })?.columns.map((column) => column.name);
    if (columns !== undefined && !hidden.lastSeen({ schema, name })) hidden.see({ schema, name, columns });
  }
}

/** Call it before a snapshot. The binlog may lack statements since the tables were last seen. */
export async function seeCatalog(
  hidden: HiddenColumns,
  connection: MysqlConnection,
  earlier: SchemaHistory,
): Promise<void> {
  if (!hidden.hasRules) return;
  const rows = await connection.query<[string, string, string, string]>(
    `SELECT TABLE_SCHEMA, TABLE_NAME, COLUMN_NAME, COLUMN_KEY FROM information_schema.COLUMNS
      WHERE TABLE_SCHEMA NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema') ORDER BY ORDINAL_POSITION`,
  );
  const tables = Array.from(Map.groupBy(rows, ([schema, name]) => `${schema}\0${name}`).values(), (own) => {
    const [schema, name] = own[0] as [string, string, string, string];
    const key = own.filter(([, , , kind]) => String(kind) === "PRI").map(([, , column]) => String(column));
    return { schema: String(schema), name: String(name), columns: own.map(([, , column]) => String(column)), key };
  });
  const existed = (table: TableName): boolean => earlier.get(table) !== undefined;
  const [stored, byId] = [hidden.matched, new Map(tables.map((table) => [idOf(table), table]))];
  const added = tables.filter((table) => !hidden.lastSeen(table) && !existed(table));
  const hiddenColumns = stored.map((table) => table.columns.filter((column) => hidden.hides(table, column)));
  hidden.seeAllAfterUnknownChanges(
    tables.map(({ key: _, ...table }) => table),
    existed,
  );

  // MySQL has no ids of tables and columns, so the columns' order is all that shows a name that was used again.
  for (const [at, before] of stored.entries()) {
    const same = byId.get(idOf(before));
    for (const { key, ...table } of same === undefined ? possibleSuccessors(hidden, before, added) : [same]) {
      if (same === undefined) hidden.tableRenamed(before, table, before.columns);
      for (const former of hiddenColumns[at] ?? []) {
        for (const column of namesInPlaceOf(former, before.columns, table.columns))
          if (!key.includes(column)) hidden.sameColumn(table, former, column);
      }
      hidden.see(table);
    }
  }
}

/** The new tables that a table which is gone may be: those that have got its rules, and any that could hold it. */
function possibleSuccessors<T extends MatchedTable>(hidden: HiddenColumns, gone: MatchedTable, added: T[]): T[] {
  const related = added.filter(({ columns }) => columns.some((column) => gone.columns.includes(column)));
  const couldHold = ({ schema, columns }: T): boolean =>
    schema === gone.schema && columns.length >= gone.columns.length;
  return related.filter((table) => hidden.hasRulesOf(table, gone) || couldHold(table));
}

/** If `former` is gone or has moved: the columns that stand where it stood among the others. */
function namesInPlaceOf(former: string, before: readonly string[], now: readonly string[]): string[] {
  const isOnlyRenamed =
    now.length === before.length && now.every((column, at) => column === before[at] || !before.includes(column));
  if (isOnlyRenamed) return now.filter((_, at) => before[at] === former);
  const kept = before.filter((column) => column !== former && now.includes(column));
  const precedes = (all: readonly string[], one: string, other: string): boolean =>
    all.indexOf(one) < all.indexOf(other);
  const isInPlace = (column: string): boolean =>
    kept.every((other) => other === column || precedes(before, other, former) === precedes(now, other, column));
  return now.includes(former) && isInPlace(former) ? [] : now.filter(isInPlace);
}

/** Takes the changes of all tables, because a rename can bring one that is not captured into the captured ones. */
export function followColumns(hidden: HiddenColumns, changes: readonly SchemaChange[]): void {
  for (const change of hidden.hasRules ? changes : []) {
    if (change.kind === "alter" && change.partitionTable !== undefined) {
      hidden.sharesRows(change.table, change.partitionTable, null);
      hidden.sharesRows(change.partitionTable, change.table, null);
    } else if (change.kind === "alter") followClauses(hidden, change.table, change.clauses ?? []);
    else if (change.kind === "drop") hidden.forget(change.table);
    else if (change.kind === "rename") {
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
  if (before === undefined) return;
  const kept = before
    .filter((column) => !clauses.some((clause) => clause.kind === "drop" && isSameName(clause.name, column)))
    .map((column) => renames.find(({ former }) => isSameName(former, column))?.name ?? column);
  const added = clauses.flatMap((clause) => (clause.kind === "add" ? clause.added.column.name : []));
  hidden.see({ schema: table.schema, name: table.name, columns: [...new Set([...kept, ...added])] });
}
