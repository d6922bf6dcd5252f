/** Compiles a table map into the types of its columns, and the function that reads one of its rows as text. */
import { inflateRawSync, inflateSync } from "node:zlib";
import { assert } from "../../../../../base/assert.ts";
import { qualifiedName, type TableName } from "../../change-capture/table-filter.ts";
import type { Row } from "../../change-capture/tables.ts";
import type { Charset } from "../catalog.ts";
import type { ColumnType } from "../table.ts";
import { type Decode, hexText } from "./charsets.ts";
import { Cursor } from "./cursor.ts";
import { type Place, placeText } from "./events.ts";
import { jsonText } from "./json.ts";
import { withDifferences } from "./json-diff.ts";
import { type MappedColumn, SHAPES, Type } from "./table-map.ts";
import { decimalReader, readDate, readDateTime, readTime, readTimestamp } from "./values.ts";

type Read = (cursor: Cursor) => string;
/** Null for a column that is skipped. */
type ReadOrSkip = (cursor: Cursor) => string | null;

export interface DecodedCharset extends Charset {
  readonly decode: Decode;
}

const INTEGERS = new Map<number, readonly [string, number]>([
  [Type.TINY, ["tinyint", 1]],
  [Type.SHORT, ["smallint", 2]],
  [Type.INT24, ["mediumint", 3]],
  [Type.LONG, ["int", 4]],
  [Type.LONGLONG, ["bigint", 8]],
]);
const BLOB_SIZES = ["", "tiny", "", "medium", "long"];

function integerReader(length: number, isUnsigned: boolean): Read {
  if (length === 8)
    return (cursor) => String(isUnsigned ? cursor.uint64() : cursor.bytes.readBigInt64LE(cursor.skip(8)));
  return (cursor) => String(isUnsigned ? cursor.uint(length) : cursor.bytes.readIntLE(cursor.skip(length), length));
}

const prefixed =
  (width: number, decode: Decode): Read =>
  (cursor) =>
    decode(cursor.bytes, cursor.skip(cursor.uint(width)), cursor.at);

const Compressed = { NOT: 0, ZLIB: 0x80, METHOD: 0xf0, IS_RAW: 0x08, LENGTH_BYTES: 0x07 } as const;

/** A value of a COMPRESSED column is empty, or has a header byte. If it is compressed, its full length follows. */
const decompressing =
  (decode: Decode): Decode =>
  (bytes, start, end) => {
    if (start === end) return decode(bytes, start, end);
    const cursor = new Cursor(bytes, start);
    const header = cursor.uint(1);
    if (header === Compressed.NOT) return decode(bytes, cursor.at, end);
    if ((header & Compressed.METHOD) !== Compressed.ZLIB) throw new Error("its compression is not zlib");
    const maxOutputLength = Math.max(1, cursor.bigEndian(header & Compressed.LENGTH_BYTES));
    const inflate = header & Compressed.IS_RAW ? inflateRawSync : inflateSync;
    const value = inflate(bytes.subarray(cursor.at, end), { maxOutputLength });
    return decode(value, 0, value.length);
  };

/** Of the length before a CHAR or a VARCHAR. */
const lengthBytesOf = ({ size, isCompressed }: MappedColumn): number => (size + (isCompressed ? 1 : 0) < 256 ? 1 : 2);

/** The bytes of a time in the formats from before MySQL 5.6, by the digits of its fraction, which only MariaDB had. */
const OLD_TIME_BYTES = new Map<number, readonly number[]>([
  [Type.OLD_TIMESTAMP, [4, 5, 5, 6, 6, 7, 7]],
  [Type.OLD_TIME, [3, 4, 4, 5, 5, 5, 6]],
  [Type.OLD_DATETIME, [8, 6, 6, 7, 7, 7, 8]],
]);
const LONG_VALUES: readonly number[] = [Type.BLOB, Type.JSON, Type.GEOMETRY, Type.VECTOR];

/** Passes a value without decoding it. Undefined for the types whose decoding cannot fail. */
function skipperOf(column: MappedColumn, digits: number | null | undefined): ReadOrSkip | undefined {
  const { type, size } = column;
  const bytes = type === Type.ENUM || type === Type.SET ? size : OLD_TIME_BYTES.get(type)?.[digits ?? -1];
  const isString = type === Type.VARCHAR || type === Type.STRING;
  if (bytes === undefined && !isString && !LONG_VALUES.includes(type)) return undefined;
  const lengthBytes = isString ? lengthBytesOf(column) : size;
  return (cursor) => {
    cursor.skip(bytes ?? cursor.uint(lengthBytes));
    return null;
  };
}

/** The error comes with the first value, so a column that is skipped causes none. */
function unreadable(reason: string): [Partial<ColumnType>, Read] {
  const read: Read = () => {
    throw new Error(reason);
  };
  return [{}, read];
}

function unknownLabel(): never {
  throw new Error("A value of an ENUM or a SET is not among the labels of its column's definition");
}

function textColumn(column: MappedColumn, charset: DecodedCharset): [Partial<ColumnType>, Read] {
  const { type, size, labels = [], isCompressed } = column;
  const decode = isCompressed ? decompressing(charset.decode) : charset.decode;
  const isBinary = charset.name === "binary";
  const texts = labels.map((label) => (isBinary ? label.toString() : decode(label, 0, label.length)));
  if (type === Type.ENUM) {
    // The number 0 stands for an invalid value.
    const values = ["", ...texts];
    return [{ type: "enum", labels: texts }, (cursor) => values[cursor.uint(size)] ?? unknownLabel()];
  }
  if (type === Type.SET) {
    const read: Read = (cursor) => {
      const start = cursor.skip(size);
      for (let bit = texts.length; bit < size * 8; bit++) if (isBitSet(cursor, start, bit)) unknownLabel();
      return texts.filter((_, at) => isBitSet(cursor, start, at)).join(",");
    };
    return [{ type: "set", labels: texts }, read];
  }
  if (type === Type.BLOB) return [{ type: BLOB_SIZES[size] + (isBinary ? "blob" : "text") }, prefixed(size, decode)];
  const read = prefixed(lengthBytesOf(column), decode);
  const name = (type === Type.VARCHAR ? "var" : "") + (isBinary ? "binary" : "char");
  // The binlog leaves out the zeros at the end of a BINARY.
  return [
    { type: name, length: size / charset.bytesMax },
    name === "binary" ? (cursor) => read(cursor).padEnd(2 + size * 2, "0") : read,
  ];
}

function compileColumn(
  column: MappedColumn,
  charsets: ReadonlyMap<number, DecodedCharset>,
): [Partial<ColumnType>, Read] {
  const { type, size, scale, isUnsigned = false } = column;
  const integer = INTEGERS.get(type);
  if (integer !== undefined) return [{ type: integer[0], isUnsigned }, integerReader(integer[1], isUnsigned)];
  switch (type) {
    case Type.FLOAT:
      return [{ type: "float" }, (cursor) => String(cursor.bytes.readFloatLE(cursor.skip(4)))];
    case Type.DOUBLE:
      return [{ type: "double" }, (cursor) => String(cursor.bytes.readDoubleLE(cursor.skip(8)))];
    case Type.DECIMAL:
      return [{ type: "decimal", length: size, scale }, decimalReader(size, scale)];
    case Type.YEAR:
      return [{ type: "year" }, (cursor) => String((cursor.uint(1) || -1900) + 1900)];
    case Type.DATE:
      return [{ type: "date" }, readDate];
    case Type.TIME2:
      return [{ type: "time", length: size }, (cursor) => readTime(cursor, size)];
    case Type.DATETIME2:
      return [{ type: "datetime", length: size }, (cursor) => readDateTime(cursor, size)];
    case Type.TIMESTAMP2:
      return [{ type: "timestamp", length: size }, (cursor) => readTimestamp(cursor, size)];
    case Type.BIT:
      return [
        { type: "bit", length: size },
        (cursor) => hexText(cursor.bytes, cursor.skip((size + 7) >> 3), cursor.at),
      ];
    case Type.JSON:
      return [{ type: "json" }, (cursor) => jsonText(cursor.take(cursor.uint(size)))];
    case Type.GEOMETRY:
      return [{ type: SHAPES[column.shape ?? 0] ?? "geometry" }, prefixed(size, hexText)];
    case Type.VECTOR:
      return [{ type: "vector" }, prefixed(size, hexText)];
    case Type.VARCHAR:
    case Type.STRING:
    case Type.BLOB:
    case Type.ENUM:
    case Type.SET: {
      const charset = charsets.get(column.collation ?? -1);
      if (charset === undefined) return unreadable(`the server does not list its collation ${column.collation}`);
      return textColumn(column, charset);
    }
    default:
      return unreadable(`it has a format from before MySQL 5.6 (type ${type}), which ALTER TABLE ... FORCE converts`);
  }
}

export interface RowLayout {
  readonly columns: readonly ColumnType[];
  /** From now on, the column's values may be null instead of being decoded. `digits`: of a time's fraction. */
  skip(column: number, digits: number | null | undefined): void;
  read(cursor: Cursor, place: Place): Row;
  /** The new row of a partial update, whose JSON values may be differences from those of the old one. */
  readPartial(cursor: Cursor, place: Place, before: Row): Row;
}

export function compileRows(
  table: TableName,
  mapped: readonly MappedColumn[],
  charsets: ReadonlyMap<number, DecodedCharset>,
): RowLayout {
  const readers: ReadOrSkip[] = [];
  const skipped = new Set<number>();
  const columns = mapped.map((column): ColumnType => {
    const { name, isNullable } = column;
    assert(name !== undefined, "Each column of a table map has been named");
    const [type, read] = compileColumn(column, charsets);
    readers.push(read);
    return { name, isNullable, type: "", isUnsigned: false, length: null, scale: null, labels: [], ...type };
  });
  const readRow = (cursor: Cursor, place: Place, own = readers): Row => {
    const nulls = cursor.skip((own.length + 7) >> 3);
    return own.map((read, at) => {
      try {
        return isBitSet(cursor, nulls, at) ? null : read(cursor);
      } catch (cause) {
        throw new Error(
          `Cannot read column ${qualifiedName(table)}.${mapped[at]?.name} at ${placeText(place)}: ${(cause as Error).message}. To go on without the column, add it to column.exclude.list`,
          { cause },
        );
      }
    });
  };
  const jsonColumns = mapped.flatMap(({ type }, at) => (type === Type.JSON ? at : []));
  return {
    columns,
    skip(at, digits) {
      readers[at] = skipperOf(mapped[at] as MappedColumn, digits) ?? (readers[at] as Read);
      skipped.add(at);
    },
    read: readRow,
    readPartial(cursor, place, before) {
      if ((cursor.packed() & PARTIAL_JSON) === 0) return readRow(cursor, place);
      const partial = cursor.skip((jsonColumns.length + 7) >> 3);
      const own = [...readers];
      for (const [bit, at] of jsonColumns.entries()) {
        if (!isBitSet(cursor, partial, bit) || skipped.has(at)) continue;
        own[at] = () => withDifferences(before[at] ?? "null", cursor.take(cursor.uint(mapped[at]?.size as number)));
      }
      return readRow(cursor, place, own);
    },
  };
}

const PARTIAL_JSON = 1;

const isBitSet = ({ bytes }: Cursor, start: number, bit: number): boolean =>
  (((bytes[start + (bit >> 3)] as number) >> (bit & 7)) & 1) === 1;
