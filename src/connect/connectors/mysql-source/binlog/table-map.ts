/** Reads a table map event. Only with `binlog_row_metadata=FULL` does it have names, labels and the key. */
import type { TableName } from "../../change-capture/table-filter.ts";
import { Cursor } from "./cursor.ts";

export const Type = {
  TINY: 1,
  SHORT: 2,
  LONG: 3,
  FLOAT: 4,
  DOUBLE: 5,
  OLD_TIMESTAMP: 7,
  LONGLONG: 8,
  INT24: 9,
  DATE: 10,
  OLD_TIME: 11,
  OLD_DATETIME: 12,
  YEAR: 13,
  VARCHAR: 15,
  BIT: 16,
  TIMESTAMP2: 17,
  DATETIME2: 18,
  TIME2: 19,
  BLOB_COMPRESSED: 140,
  VARCHAR_COMPRESSED: 141,
  VECTOR: 242,
  JSON: 245,
  DECIMAL: 246,
  ENUM: 247,
  SET: 248,
  BLOB: 252,
  STRING: 254,
  GEOMETRY: 255,
} as const;

/** By the number that a table map has for each. */
export const SHAPES = [
  "geometry",
  "point",
  "linestring",
  "polygon",
  "multipoint",
  "multilinestring",
  "multipolygon",
  "geomcollection",
];

const NUMERIC: readonly number[] = [
  Type.TINY,
  Type.SHORT,
  Type.LONG,
  Type.FLOAT,
  Type.DOUBLE,
  Type.LONGLONG,
  Type.INT24,
  Type.DECIMAL,
];
const WITH_CHARSET: readonly number[] = [Type.VARCHAR, Type.STRING, Type.BLOB, Type.VECTOR];
const ONE_BYTE: readonly number[] = [
  Type.FLOAT,
  Type.DOUBLE,
  Type.TIMESTAMP2,
  Type.DATETIME2,
  Type.TIME2,
  Type.VECTOR,
  Type.JSON,
  Type.BLOB,
  Type.GEOMETRY,
];

export interface MappedColumn {
  type: number;
  /** A string's most bytes, the bytes of a blob's length or of an enum, or the bits or digits of the others. */
  size: number;
  scale: number;
  isNullable: boolean;
  /** MariaDB's attribute COMPRESSED. */
  isCompressed?: boolean;
  name?: string;
  isUnsigned?: boolean;
  collation?: number;
  labels?: Buffer[];
  shape?: number;
}

export interface TableMap {
  readonly columns: readonly MappedColumn[];
  readonly key: readonly MappedColumn[];
}

/** Leaves the cursor at the columns. */
export function readTableName(cursor: Cursor): TableName {
  cursor.skip(8);
  const [schema = "", name = ""] = [0, 1].map(() => cursor.text(cursor.uint(1) + 1).slice(0, -1));
  return { schema, name };
}

function readColumn(type: number, metadata: Cursor): MappedColumn {
  const column = { type, size: 0, scale: 0, isNullable: false };
  if (ONE_BYTE.includes(type)) return { ...column, size: metadata.uint(1) };
  if (type === Type.BLOB_COMPRESSED) return { ...column, type: Type.BLOB, size: metadata.uint(1), isCompressed: true };
  // The logged size includes the byte that says how a value is compressed.
  if (type === Type.VARCHAR_COMPRESSED)
    return { ...column, type: Type.VARCHAR, size: metadata.uint(2) - 1, isCompressed: true };
  if (type === Type.VARCHAR) return { ...column, size: metadata.uint(2) };
  if (type === Type.BIT) return { ...column, size: metadata.uint(1) + 8 * metadata.uint(1) };
  if (type === Type.DECIMAL) return { ...column, size: metadata.uint(1), scale: metadata.uint(1) };
  if (type !== Type.STRING) return column;
  // The first byte is the real type, and two of its bits are the inverted high bits of the size.
  const first = metadata.uint(1);
  return { ...column, type: first | 0x30, size: metadata.uint(1) + ((~first & 0x30) << 4) };
}

/** MySQL logs whether a YEAR is unsigned only since 8.0.22. That moves the bits of the columns after it. */
const hasSignOfYear = (version: string): boolean => Number(/^8\.0\.(\d+)/.exec(version)?.[1] ?? Infinity) >= 22;

/** `version` is of the server that wrote the file, which may have been upgraded since. */
export function readTableMap(cursor: Cursor, isMariaDb: boolean, version: string): TableMap {
  const types = cursor.take(cursor.packed());
  const metadata = new Cursor(cursor.take(cursor.packed()));
  const columns = Array.from(types, (type) => readColumn(type, metadata));
  const nullable = cursor.take((columns.length + 7) >> 3);
  for (const [at, column] of columns.entries())
    column.isNullable = (((nullable[at >> 3] as number) >> (at & 7)) & 1) === 1;
  const ofTypes = (...wanted: number[]): MappedColumn[] => columns.filter(({ type }) => wanted.includes(type));
  const texts = ofTypes(...WITH_CHARSET, ...(isMariaDb ? [Type.GEOMETRY] : []));
  const key: MappedColumn[] = [];
  while (!cursor.isAtEnd) {
    const kind = cursor.uint(1);
    const field = new Cursor(cursor.take(cursor.packed()));
    const collated = kind < 10 ? texts : ofTypes(Type.ENUM, Type.SET);
    if (kind === 1) {
      for (const [at, column] of ofTypes(...NUMERIC, ...(hasSignOfYear(version) ? [Type.YEAR] : [])).entries())
        column.isUnsigned = ((field.bytes[at >> 3] as number) & (0x80 >> (at & 7))) !== 0;
    } else if (kind === 2 || kind === 10) {
      const usual = field.packed();
      for (const column of collated) column.collation = usual;
      while (!field.isAtEnd) (collated[field.packed()] as MappedColumn).collation = field.packed();
    } else if (kind === 3 || kind === 11) {
      for (const column of collated) column.collation = field.packed();
    } else if (kind === 4) {
      for (const column of columns) column.name = field.text(field.packed());
    } else if (kind === 5 || kind === 6) {
      for (const column of ofTypes(kind === 5 ? Type.SET : Type.ENUM))
        column.labels = Array.from({ length: field.packed() }, () => field.take(field.packed()));
    } else if (kind === 7) {
      for (const column of ofTypes(Type.GEOMETRY)) column.shape = field.packed();
    } else if (kind === 8 || kind === 9) {
      while (!field.isAtEnd) {
        key.push(columns[field.packed()] as MappedColumn);
        // The length of the column's prefix in the index.
        if (kind === 9) field.packed();
      }
    }
  }
  return { columns, key };
}
