/** Compares a definition with a table map, and with another definition. No I/O. */
import { type MappedColumn, SHAPES, Type } from "../binlog/table-map.ts";
import type { Charset } from "../catalog.ts";
import { type Column, type Definition, hasSameLabels, isTextType, loggedColumns } from "../table.ts";

const LOGGED_TYPES = new Map<string, number>([
  ["tinyint", Type.TINY],
  ["smallint", Type.SHORT],
  ["mediumint", Type.INT24],
  ["int", Type.LONG],
  ["bigint", Type.LONGLONG],
  ["float", Type.FLOAT],
  ["double", Type.DOUBLE],
  ["decimal", Type.DECIMAL],
  ["bit", Type.BIT],
  ["year", Type.YEAR],
  ["date", Type.DATE],
  ["time", Type.TIME2],
  ["datetime", Type.DATETIME2],
  ["timestamp", Type.TIMESTAMP2],
  ["char", Type.STRING],
  ["binary", Type.STRING],
  ["varchar", Type.VARCHAR],
  ["varbinary", Type.VARCHAR],
  ["enum", Type.ENUM],
  ["set", Type.SET],
  ["json", Type.JSON],
  ["vector", Type.VECTOR],
  ...SHAPES.map((shape) => [shape, Type.GEOMETRY] as const),
]);
/** Times from before MySQL 5.6, which the row decoder can only skip. */
const UNREADABLE_FORMS = new Map<number, number>([
  [Type.OLD_TIMESTAMP, Type.TIMESTAMP2],
  [Type.OLD_TIME, Type.TIME2],
  [Type.OLD_DATETIME, Type.DATETIME2],
]);
const SIZED: readonly number[] = [Type.DECIMAL, Type.BIT, Type.TIME2, Type.DATETIME2, Type.TIMESTAMP2];

/** The sizes of TEXT and BLOB are one type here, as in the binlog. */
const loggedType = ({ type }: Column): number => LOGGED_TYPES.get(type) ?? Type.BLOB;

export interface Collations {
  readonly isMariaDb: boolean;
  readonly charsets: ReadonlyMap<number, Charset>;
}

function collationOf(name: string | undefined, { charsets }: Collations): number | undefined {
  for (const [id, charset] of charsets) if (charset.name === name) return id;
  return undefined;
}

/** Null if the column is not the one that the table map has. */
function namedColumn(logged: MappedColumn, column: Column, server: Collations): MappedColumn | null {
  const { type, size } = logged;
  // MariaDB logs a VECTOR as VARBINARY.
  const isVector = server.isMariaDb && column.type === "vector" && type === Type.VARCHAR;
  if ((UNREADABLE_FORMS.get(type) ?? type) !== loggedType(column) && !isVector) return null;
  if (SIZED.includes(type) && (size !== column.length || logged.scale !== (column.scale ?? 0))) return null;
  if (column.type.endsWith("int") && (logged.isUnsigned ?? column.isUnsigned) !== column.isUnsigned) return null;
  const named = { ...logged, name: column.name, isUnsigned: column.isUnsigned };
  if (type === Type.GEOMETRY) return { ...named, shape: logged.shape ?? SHAPES.indexOf(column.type) };
  if (type === Type.ENUM || type === Type.SET) {
    const labels = column.labels.map((label) => Buffer.from(label));
    return { ...named, labels, collation: collationOf("utf8mb4", server) as number };
  }
  if (type !== Type.STRING && type !== Type.VARCHAR && type !== Type.BLOB) return named;
  const collation = logged.collation ?? collationOf(isTextType(column.type) ? column.charset : "binary", server);
  const bytesMax = server.charsets.get(collation ?? -1)?.bytesMax;
  if (collation === undefined || bytesMax === undefined) return null;
  return type === Type.BLOB || isVector || size === (column.length ?? 0) * bytesMax ? { ...named, collation } : null;
}

/**
 * Adds to a table map what it would have with `binlog_row_metadata=FULL`. Null if the definition contradicts the map,
 * or lacks a charset that the map lacks too.
 */
export function namedColumns(
  logged: readonly MappedColumn[],
  definition: Definition,
  server: Collations,
): MappedColumn[] | null {
  const columns = loggedColumns(definition);
  // MariaDB logs a hidden last column for each unique index of long values.
  const hashes = logged.slice(columns.length);
  const hashesMax = server.isMariaDb ? definition.indexes.filter(({ isUnique }) => isUnique).length : 0;
  if (logged.length < columns.length || hashes.length > hashesMax) return null;
  if (hashes.some(({ type }) => type !== Type.LONGLONG)) return null;
  const named = columns.map((column, at) => namedColumn(logged[at] as MappedColumn, column, server));
  if (named.includes(null)) return null;
  return [...(named as MappedColumn[]), ...hashes.map((hash, at) => ({ ...hash, name: `DB_ROW_HASH_${at + 1}` }))];
}

/**
 * Whether a row decodes to the same values under the same names with either definition. Defaults, widths and keys may
 * differ. `actual` may have further ENUM or SET labels at the end, because those change the meaning of no value.
 */
export function readsAlike(followed: Definition, actual: Definition, isMariaDb: boolean): boolean {
  const [ours, theirs] = [loggedColumns(followed), loggedColumns(actual)];
  const isAlike = (column: Column, other: Column): boolean =>
    column.name === other.name &&
    loggedType(column) === loggedType(other) &&
    column.isUnsigned === other.isUnsigned &&
    hasSameLabels(column, { ...other, labels: other.labels.slice(0, column.labels.length) }) &&
    // MySQL's table map has the charsets.
    (!isMariaDb || column.charset === undefined || column.charset === other.charset);
  return ours.length === theirs.length && ours.every((column, at) => isAlike(column, theirs[at] as Column));
}
