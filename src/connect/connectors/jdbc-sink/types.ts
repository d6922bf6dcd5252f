/** Maps Connect's and Debezium's types to column types, and their values to PostgreSQL's text. */
import { DataError } from "../../api/errors.ts";
import { LogicalType, type Schema, type Struct, type Value } from "../../api/schema.ts";
import { parseJsonValue } from "../../values/json-input.ts";
import { toJsonText } from "../../values/json-writer.ts";
import { bufferOf } from "../../values/schemas.ts";
import { decimalText, fieldsOf, plainText, VARIABLE_SCALE_DECIMAL } from "../sink-support/values.ts";
import { type Count, dateText, isoText, timestampText, timeText } from "./temporal.ts";

/** What the text of a value depends on in the column that takes it. */
export interface ColumnType {
  /** The name in pg_type. That of an array's elements, for an array. */
  readonly name: string;
  readonly isArray: boolean;
}

interface Mapping {
  readonly type: string;
  readonly text?: (value: Value, schema: Schema) => string;
}

function counted(type: string, text: (count: Count, digits: number) => string, digits = 0): Mapping {
  return {
    type,
    text(value) {
      if (typeof value !== "bigint" && !Number.isInteger(value)) throw new DataError(`A ${type} must be an integer`);
      return text(value as Count, digits);
    },
  };
}

const iso = (type: string): Mapping => ({ type, text: (value) => isoText(String(value)) });

const LOGICAL_TYPES = new Map<string | undefined, Mapping>([
  [LogicalType.DECIMAL, { type: "numeric" }],
  [LogicalType.DATE, counted("date", dateText)],
  [LogicalType.TIME, counted("time", timeText, 3)],
  [LogicalType.TIMESTAMP, counted("timestamp", timestampText, 3)],
  ["io.debezium.time.Date", counted("date", dateText)],
  ["io.debezium.time.Time", counted("time", timeText, 3)],
  ["io.debezium.time.MicroTime", counted("time", timeText, 6)],
  ["io.debezium.time.NanoTime", counted("time", timeText, 9)],
  ["io.debezium.time.Timestamp", counted("timestamp", timestampText, 3)],
  ["io.debezium.time.MicroTimestamp", counted("timestamp", timestampText, 6)],
  ["io.debezium.time.NanoTimestamp", counted("timestamp", timestampText, 9)],
  ["io.debezium.time.MicroDuration", counted("interval", timeText, 6)],
  ["io.debezium.time.ZonedTimestamp", iso("timestamptz")],
  ["io.debezium.time.IsoTimestamp", iso("timestamp")],
  ["io.debezium.time.IsoDate", iso("date")],
  ["io.debezium.time.IsoTime", { type: "time" }],
  ["io.debezium.time.ZonedTime", { type: "timetz" }],
  ["io.debezium.time.Interval", { type: "interval" }],
  [VARIABLE_SCALE_DECIMAL, { type: "numeric" }],
  // Unlike jsonb it keeps the text, which may have come from a json column.
  ["io.debezium.data.Json", { type: "json" }],
  ["io.debezium.data.Uuid", { type: "uuid" }],
  ["io.debezium.data.Bits", { type: "varbit", text: bitsText }],
  ["io.debezium.data.geometry.Point", { type: "point", text: pointText }],
]);

const PLAIN_TYPES: Readonly<Record<Exclude<Schema["type"], "array">, string>> = {
  int8: "smallint",
  int16: "smallint",
  int32: "integer",
  int64: "bigint",
  float32: "real",
  float64: "double precision",
  boolean: "boolean",
  string: "text",
  bytes: "bytea",
  map: "jsonb",
  struct: "jsonb",
};

/** The type of a new column. Without a schema, later numbers may have more digits or a fraction. */
export function newColumnType(schema: Schema | null, value: Value): string {
  if (schema === null) {
    if (typeof value === "number" || typeof value === "bigint") return "numeric";
    if (typeof value === "string") return "text";
    if (typeof value === "boolean") return "boolean";
    return value instanceof Uint8Array ? "bytea" : "jsonb";
  }
  const logical = LOGICAL_TYPES.get(schema.name);
  if (logical !== undefined) return logical.type;
  if (schema.type !== "array") return PLAIN_TYPES[schema.type];
  const element = newColumnType(schema.valueSchema, null);
  return element === "jsonb" || element.endsWith("[]") ? "jsonb" : `${element}[]`;
}

/** @throws DataError */
export function columnText(schema: Schema | null, value: Value, column: ColumnType): string | null {
  if (value === null) return null;
  if (column.isArray && Array.isArray(value)) {
    const elementSchema = schema?.type === "array" ? schema.valueSchema : null;
    const elements = value.map((element: Value) => {
      const text = columnText(elementSchema, element, { name: column.name, isArray: Array.isArray(element) });
      return Array.isArray(element) ? text : quoted(text);
    });
    return `{${elements.join(",")}}`;
  }
  const text = scalarText(schema, value, column.name);
  if (text.includes("\0") || !text.isWellFormed()) throw new DataError("Text must be valid Unicode without NUL");
  return text;
}

function scalarText(schema: Schema | null, value: Value, type: string): string {
  const logical = LOGICAL_TYPES.get(schema?.name)?.text;
  const isJson = type === "json" || type === "jsonb";
  if (logical !== undefined) return isJson ? toJsonText(schema, value) : logical(value, schema!);
  if (typeof value === "string") return stringText(schema, value, type);
  if (isJson) return decimalText(schema, value) ?? toJsonText(schema, value);
  if (typeof value === "number" || typeof value === "bigint") {
    // PostgreSQL would read 20240101 as a date, and any number as an interval in seconds.
    if (/^(date|time|timetz|timestamp|timestamptz|interval)$/.test(type)) {
      throw new DataError(`A number without a logical type has no unit, and cannot become a ${type}`);
    }
    return Object.is(value, -0) ? "-0" : String(value);
  }
  if (typeof value === "boolean")
    return /^(bit|varbit|int[248]|numeric)$/.test(type) ? String(Number(value)) : String(value);
  const decimal = decimalText(schema, value);
  if (decimal !== null) return /^int[248]$/.test(type) ? decimal.replace(/\.0+$/, "") : decimal;
  if (value instanceof Uint8Array) return byteaText(value);
  const entries = type === "hstore" ? fieldsOf(schema, value) : null;
  if (entries === null) return toJsonText(schema, value);
  return entries
    .map((each) => `${quoted(each.name)}=>${quoted(each.value === null ? null : plainText(each.schema, each.value))}`)
    .join(",");
}

/** An element of an array or an hstore. */
function quoted(text: string | null): string {
  return text === null ? "NULL" : `"${text.replace(/["\\]/g, "\\$&")}"`;
}

function byteaText(bytes: Uint8Array): string {
  return `\\x${bufferOf(bytes).toString("hex")}`;
}

function stringText(schema: Schema | null, text: string, type: string): string {
  if (type === "hstore" && text.startsWith("{")) return scalarText(null, parseJsonValue(text), type);
  if (type === "numeric") return text.replace(/^POSITIVE_/, "").replace(/^NEGATIVE_/, "-"); // Debezium's INFINITY
  if (type !== "bytea") return text;
  // JSON without a schema has bytes as base64. A string with a schema may be in any encoding.
  const bytes = Buffer.from(text, "base64");
  if (schema === null && bytes.toString("base64") === text) return byteaText(bytes);
  throw new DataError("A bytea needs bytes, or base64 without a schema");
}

/** Debezium's bits are little-endian. A varbit without a limit has the largest int32 as its length. */
function bitsText(value: Value, schema: Schema): string {
  if (!(value instanceof Uint8Array)) throw new DataError("Bits must be bytes");
  const bits = Array.from(value.toReversed(), (byte) => byte.toString(2).padStart(8, "0")).join("");
  const length = Number(schema.parameters?.length);
  return bits.replace(/^0+(?=.)/, "").padStart(length <= 83_886_080 ? length : 0, "0");
}

function pointText(value: Value): string {
  const { x, y } = value as Struct;
  return `(${x},${y})`;
}
