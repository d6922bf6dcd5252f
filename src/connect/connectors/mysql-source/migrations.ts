/** Says what a schema statement of the binlog does to the existing rows of the captured tables. */

import { qualifiedName, type TableFilter, type TableName } from "../change-capture/table-filter.ts";
import type { TableStates } from "../change-capture/table-states.ts";
import type { SchemaHistory } from "./schema/history.ts";
import type { Clause } from "./sql/clauses.ts";
import type { ColumnClause } from "./sql/columns.ts";
import type { SchemaStatement } from "./sql/statements.ts";
import { type Column, type Definition, isSameName, keyOf, PRIMARY } from "./table.ts";

/** The names that pt-online-schema-change and gh-ost give to the new copy of a table, and to their other tables. */
const MIGRATION_COPY = /^_+(.+)_(new|gho)$/;
const MIGRATION_TABLE = /^_.*_(new|old|gho|ghc|del)$/;

const named = (name: string): string => `column ${JSON.stringify(name)}`;
const keyText = (definition: Definition): string => keyOf(definition, definition.columns).join(", ");

/** Whether a column that is declared again surely keeps its values, and the type of its field. */
function keepsValues(old: Column, column: Column): boolean {
  const isLonger = /^var(char|binary)$/.test(old.type) && (column.length ?? 0) >= (old.length ?? 0);
  return (
    old.type === column.type &&
    old.isUnsigned === column.isUnsigned &&
    old.declaredAs === column.declaredAs &&
    old.charset === column.charset &&
    old.scale === column.scale &&
    (old.length === column.length || isLonger || old.type.endsWith("int")) &&
    (column.isNullable || !old.isNullable) &&
    old.labels.every((label, at) => column.labels[at] === label)
  );
}

/** At some servers' settings, a TIMESTAMP gets a default that its declaration does not show. */
const staysNull = ({ column, fill }: ColumnClause): boolean =>
  column.isNullable && fill === undefined && column.type !== "timestamp";

function changeOfClause(clause: Clause, before: Definition | null, after: Definition | null): string | null {
  switch (clause.kind) {
    case "add":
      if (staysNull(clause.added)) return null;
      return `${named(clause.added.column.name)} was added, and may have values in the existing rows`;
    case "drop":
      return `${named(clause.name)} was dropped`;
    case "renameColumn":
      return `${named(clause.name)} was renamed to ${JSON.stringify(clause.to)}`;
    case "change": {
      const { name } = clause.to.column;
      const [old, column] = [before, after].map((each) => each?.columns.find((one) => isSameName(one.name, name)));
      if (name !== clause.name || (old && old.name !== name))
        return `${named(clause.name)} was renamed to ${JSON.stringify(name)}`;
      const isKept = old && column && (clause.to.fill ?? "default") === "default" && keepsValues(old, column);
      return isKept ? null : `${named(name)} has another definition`;
    }
    case "charset":
      return clause.converts ? "its text was converted to another character set" : null;
    case "versioning":
      return "its system versioning changed";
    default:
      return null;
  }
}

/** Null if the existing rows and the key are as they were. A definition is null if it is not known. */
export function changeOfAlter(
  clauses: readonly Clause[] | null,
  before: Definition | null,
  after: Definition | null,
): string | null {
  if (clauses === null) return "it was altered";
  for (const clause of clauses) {
    const change = changeOfClause(clause, before, after);
    if (change !== null) return change;
  }
  if (before !== null && after !== null)
    return keyText(before) === keyText(after)
      ? null
      : `its key changed from (${keyText(before)}) to (${keyText(after)})`;
  const mayChangeKey = (clause: Clause): boolean =>
    clause.kind === "addIndex"
      ? clause.index.isUnique
      : clause.kind === "dropIndex" && isSameName(clause.name, PRIMARY);
  return clauses.some(mayChangeKey) ? "its key may have changed" : null;
}

/** A migration tool fills its copy with the table's rows, so only a difference of the definitions counts. */
function changeOfCopy(before: Definition | null, after: Definition | null): string | null {
  if (before === null || after === null) return "it was replaced by an altered copy";
  for (const old of before.columns) {
    const column = after.columns.find(({ name }) => name === old.name);
    if (column === undefined) return `${named(old.name)} was dropped or renamed`;
    if (!keepsValues(old, column)) return `${named(old.name)} has another definition`;
  }
  const added = after.columns.find(({ name }) => !before.columns.some((old) => old.name === name));
  if (added !== undefined) return `${named(added.name)} was added, and may have values in the existing rows`;
  return changeOfAlter([], before, after);
}

export class Migrations {
  readonly #filter: TableFilter;
  readonly #history: SchemaHistory;
  readonly #states: TableStates;

  constructor(filter: TableFilter, history: SchemaHistory, states: TableStates) {
    this.#filter = filter;
    this.#history = history;
    this.#states = states;
  }

  /** `follow` applies the statement to the history, and returns the captured tables that it concerns. */
  async around(statement: SchemaStatement, follow: () => Promise<TableName[]>): Promise<TableName[]> {
    const history = this.#history;
    const candidates = statement.changes.flatMap((change) => {
      if (change.kind === "rename") return [change.table, change.to];
      return "table" in change
        ? [change.table]
        : change.kind === "dropDatabase"
          ? history.tablesOf(change.database)
          : [];
    });
    const earlier = new Map(candidates.map((table) => [history.idOf(table), history.get(table)]));
    const tables = await follow();
    const concerned = [
      ...tables,
      ...(statement.unlogged?.tables ?? []).filter((table) => this.#filter.captures(table)),
    ];
    for (const [id, table] of new Map(concerned.map((each) => [history.idOf(each), each]))) {
      // A lost position or a blind spot gives a state also to the table of a migration tool.
      if (!MIGRATION_TABLE.test(table.name) || this.#states.get(table))
        this.#report(statement, table, earlier.has(id) ? earlier.get(id) : null);
    }
    return tables;
  }

  /** A definition is undefined if the table does not exist. */
  #report({ changes, unlogged }: SchemaStatement, table: TableName, before: Definition | null | undefined): void {
    const [history, states] = [this.#history, this.#states];
    const isTable = (other: TableName): boolean => history.idOf(other) === history.idOf(table);
    const after = history.get(table);
    if (after === undefined) {
      if (before !== undefined) states.dropped(table);
      return;
    }
    const reasons = changes.map((change) => {
      if (change.kind === "unknown") return "a statement that could not be read may have changed it";
      if (change.kind === "rename" && isTable(change.to)) {
        const isCopy = MIGRATION_COPY.exec(change.table.name)?.[1] === table.name;
        return isCopy ? changeOfCopy(before ?? null, after) : `it has the rows of ${qualifiedName(change.table)}`;
      }
      if (!("table" in change) || !isTable(change.table)) return null;
      if (change.kind === "alter") return changeOfAlter(change.clauses, before ?? null, after);
      const isRepeated = change.kind === "drop" || (change.kind === "create" && states.wasDropped(table));
      return isRepeated ? "it was created again" : null;
    });
    const reason = unlogged?.tables.some(isTable)
      ? `${unlogged.operation} changed its rows`
      : (reasons.find((each) => each !== null) ?? null);
    const adds = changes.some(
      (change) =>
        change.kind === "alter" && isTable(change.table) && change.clauses?.some(({ kind }) => kind === "add"),
    );
    if (reason !== null) states.changed(table, reason);
    else if (adds) states.extended(table);
  }
}
