/** Applies the clauses of an ALTER TABLE to a definition as the server does, and undoes them where that is possible. */
import type { Clause, IndexClause } from "../sql/clauses.ts";
import { type ColumnClause, checkedDefault } from "../sql/columns.ts";
import { type Column, type Definition, type Index, isSameName, isTextType, PRIMARY, rankOf } from "../table.ts";

export const EMPTY_TABLE: Definition = { columns: [], indexes: [], hasHiddenPeriod: false };

function ofKind<Kind extends Clause["kind"]>(
  clauses: readonly Clause[],
  ...kinds: Kind[]
): (Clause & { kind: Kind })[] {
  return clauses.filter((clause): clause is Clause & { kind: Kind } => kinds.includes(clause.kind as Kind));
}

const named = <T extends { readonly name: string | null }>(items: readonly T[], name: string): T | undefined =>
  items.find((item) => item.name !== null && isSameName(item.name, name));

/** Text in the charset `binary` is of a binary type. */
function withCharset(column: Column, charset: string | undefined): Column {
  if (!isTextType(column.type)) return { ...column, charset: undefined };
  if (charset !== "binary" || column.labels.length > 0) return { ...column, charset };
  return { ...column, type: column.type.replace("char", "binary").replace("text", "blob"), charset: undefined };
}

/** Leaves out the clauses with IF EXISTS or IF NOT EXISTS that do not apply. */
function applicable({ columns }: Definition, clauses: readonly Clause[]): Clause[] {
  const present = [...columns];
  return clauses.filter((clause) => {
    if (clause.kind === "add") {
      if (clause.isOptional && named(present, clause.added.column.name) !== undefined) return false;
      present.push(clause.added.column);
    }
    return !("isOptional" in clause && "name" in clause && clause.isOptional) || named(columns, clause.name);
  });
}

/**
 * DROP, CHANGE and RENAME name the columns of the old table, so two columns can exchange their names. FIRST and AFTER
 * name those of the new one, and apply in the statement's order. Null if a clause names a column that is not there.
 */
function alterColumns(
  old: readonly Column[],
  clauses: readonly Clause[],
  declared: (clause: ColumnClause) => Column,
): Column[] | null {
  const edits = ofKind(clauses, "drop", "change", "renameColumn");
  if (edits.some(({ name }) => named(old, name) === undefined)) return null;
  const columns = old.flatMap((column) => {
    const edit = named(edits, column.name);
    if (edit === undefined) return column;
    return edit.kind === "drop" ? [] : edit.kind === "change" ? declared(edit.to) : { ...column, name: edit.to };
  });
  for (const clause of ofKind(clauses, "add", "change")) {
    const placed = clause.kind === "add" ? clause.added : clause.to;
    const { after } = placed;
    if (clause.kind === "change") {
      if (after === undefined) continue;
      columns.splice(columns.indexOf(named(columns, placed.column.name) as Column), 1);
    }
    const previous =
      typeof after === "string" ? named(columns, after) : after === null ? null : (columns.at(-1) ?? null);
    if (previous === undefined) return null;
    columns.splice(previous === null ? 0 : columns.indexOf(previous) + 1, 0, declared(placed));
  }
  if (new Set(columns.map(({ name }) => name.toLowerCase())).size < columns.length) return null;
  return columns.map((column) => {
    const changed = named(ofKind(clauses, "default"), column.name);
    return changed === undefined ? column : { ...column, defaultText: checkedDefault(column, changed.text) };
  });
}

/** As `applyAlter`, for a table of which only the names of the columns are known. */
export function alterNames(
  names: readonly string[],
  clauses: readonly Clause[],
): readonly { readonly name: string }[] | null {
  const anyType = { type: "int", isNullable: true, isUnsigned: false, length: null, scale: null, labels: [] };
  const old = { ...EMPTY_TABLE, columns: names.map((name) => ({ name, ...anyType })) };
  const edits = ofKind(applicable(old, clauses), "add", "drop", "change", "renameColumn");
  return alterColumns(old.columns, edits, ({ column }) => column);
}

function addedIndexes(clauses: readonly Clause[]): { readonly index: IndexClause; readonly isOptional: boolean }[] {
  return ofKind(clauses, "add", "change", "addIndex").flatMap((clause) => {
    if (clause.kind === "addIndex") return clause;
    const { column, key } = clause.kind === "add" ? clause.added : clause.to;
    const parts = [{ name: column.name, isPrefix: false }];
    const index = { name: key === "primary" ? PRIMARY : null, isUnique: true, parts };
    return key === null ? [] : { index, isOptional: false };
  });
}

function alterIndexes(old: readonly Index[], clauses: readonly Clause[], columns: readonly Column[]): Index[] {
  const newName = (name: string): string[] => {
    const edit = named(ofKind(clauses, "drop", "change", "renameColumn"), name);
    if (edit === undefined) return [name];
    return edit.kind === "drop" ? [] : [edit.kind === "change" ? edit.to.column.name : edit.to];
  };
  const indexes = old
    .filter(({ name }) => named(ofKind(clauses, "dropIndex"), name) === undefined)
    .map((index) => ({
      ...index,
      name: named(ofKind(clauses, "renameIndex"), index.name)?.to ?? index.name,
      columns: index.columns.flatMap(newName),
    }))
    .filter((index) => index.columns.length > 0);
  for (const { index, isOptional } of addedIndexes(clauses)) {
    const parts = index.parts.map(({ name }) => named(columns, name));
    const base = index.name ?? parts[0]?.name ?? "functional_index";
    if (isOptional && named(indexes, base) !== undefined) continue;
    let name = base;
    for (let number = 2; named(indexes, name) !== undefined; number++) name = `${base}_${number}`;
    const isPartial = index.parts.some(({ isPrefix }, at) => isPrefix || /text|blob/.test(parts[at]?.type ?? ""));
    indexes.push({ name, isUnique: index.isUnique, columns: parts.map((column) => column?.name ?? ""), isPartial });
  }
  return indexes;
}

/**
 * The definition after one ALTER TABLE. Null if the clauses do not fit `old`, or if they convert ENUM or SET labels
 * with non-ASCII characters to another charset, which makes the result uncertain.
 */
export function applyAlter(old: Definition, all: readonly Clause[], databaseCharset?: string): Definition | null {
  const clauses = applicable(old, all);
  const charsetOf = (clause: { readonly charset: string }): string | undefined =>
    clause.charset === "default" ? databaseCharset : clause.charset;
  const charsets = ofKind(clauses, "charset");
  const option = charsets.findLast(({ converts }) => !converts);
  const conversion = charsets.find(({ converts }) => converts);
  const chosen = option ?? conversion;
  const charset = chosen === undefined ? old.charset : charsetOf(chosen);
  let columns = alterColumns(old.columns, clauses, ({ column }) => withCharset(column, column.charset ?? charset));
  if (columns === null) return null;
  if (conversion !== undefined) {
    // The server keeps the bytes of labels, and so changes their characters.
    const target = charsetOf(conversion);
    const hasSameBytes = (from: string | undefined): boolean =>
      from === target || (from === "utf8mb3" && target === "utf8mb4");
    const isGarbled = ({ labels, charset }: Column): boolean =>
      !hasSameBytes(charset) && labels.some((label) => /[^ -~]/.test(label));
    if (columns.some(isGarbled)) return null;
    columns = columns.map((column) => withCharset(column, target));
  }
  const indexes = alterIndexes(old.indexes, clauses, columns);
  const primary = named(indexes, PRIMARY)?.columns ?? [];
  const final = columns.map((column) => (primary.includes(column.name) ? { ...column, isNullable: false } : column));
  return {
    columns: final,
    indexes: indexes.sort((a, b) => rankOf(a, final) - rankOf(b, final)),
    charset,
    hasHiddenPeriod: ofKind(clauses, "versioning").at(-1)?.isVersioned ?? old.hasHiddenPeriod,
  };
}

/**
 * The definition before one ALTER TABLE, except that defaults stay as they are in `after`. Null if the statement does
 * not show what was there before: ADD COLUMN and RENAME COLUMN can be undone, but DROP COLUMN and MODIFY cannot.
 */
export function undoAlter(after: Definition, clauses: readonly Clause[]): Definition | null {
  const inverse: Clause[] = [];
  const hasPrimaryKey = named(after.indexes, PRIMARY) !== undefined;
  for (const clause of clauses) {
    if ("isOptional" in clause && clause.isOptional) return null;
    if (clause.kind === "add") inverse.push({ kind: "drop", name: clause.added.column.name, isOptional: false });
    else if (clause.kind === "renameColumn" || clause.kind === "renameIndex")
      inverse.push({ ...clause, name: clause.to, to: clause.name });
    else if (clause.kind === "addIndex" && clause.index.name !== null)
      inverse.push({ kind: "dropIndex", name: clause.index.name });
    else if (clause.kind === "addIndex" || clause.kind === "dropIndex") {
      // Without a primary key, the index may be the key of the records.
      if (!hasPrimaryKey || (clause.kind === "dropIndex" && isSameName(clause.name, PRIMARY))) return null;
    } else if (clause.kind !== "default" && (clause.kind !== "charset" || clause.converts)) return null;
  }
  const before = applyAlter(after, inverse);
  return before && ofKind(clauses, "charset").length > 0 ? { ...before, charset: undefined } : before;
}
