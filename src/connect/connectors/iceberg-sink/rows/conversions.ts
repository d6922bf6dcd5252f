/**
 * The table of conversions: for each type of a record's field, the primitive column types that can take it. A pair
 * that is not in the table is rejected, and so is a value that would change.
 */
import { rescaled } from "../../../../common/numbers/decimal.ts";
import { floatValue } from "../../../../common/schemas/codec/json-value.ts";
import { DataError } from "../../../api/errors.ts";
import type { Schema, Value } from "../../../api/schema.ts";
import { decimalOf, scaleOf, unscaledOf } from "../../../values/decimal.ts";
import { isInteger } from "../../../values/schemas.ts";
import { INFINITE_DATES, INFINITE_TIMESTAMPS } from "../../sink-support/infinities.ts";
import { decimalText, plainText } from "../../sink-support/values.ts";
import { floorDivide } from "../format/calendar.ts";
import { uuidText } from "../format/scalars.ts";
import { type DecimalType, decimalTypeOf, fixedBytesOf, type Scalar } from "../format/types.ts";
import { type SourceType, sourceTypeOfSchema, sourceTypeOfValue, unitNanosOf } from "./source-types.ts";
import {
  DAY_MICROS,
  formatDate,
  formatTime,
  formatTimestamp,
  INFINITE_DAYS,
  INFINITE_MICROS,
  parseTime,
  parseTimestamp,
} from "./temporal.ts";

/** Returns undefined for a value that does not fit. */
export type ScalarConverter = (value: NonNullable<Value>) => Scalar | undefined;

/** The column types without their parameters. `timestamp` stands for `timestamptz` too: both are in UTC. */
type ColumnKind =
  | "boolean"
  | "int"
  | "long"
  | "float"
  | "double"
  | "decimal"
  | "string"
  | "binary"
  | "fixed"
  | "uuid"
  | "date"
  | "time"
  | "timestamp";

/** What a conversion knows of the field and the column. */
interface Pair {
  readonly schema: Schema | null;
  /** Of a number in a column of times: from the field's schema, or else from the column's declaration. */
  readonly unitNanos: number | undefined;
  readonly decimal: DecimalType | null;
  readonly decimalLimit: bigint;
  readonly fixedBytes: number | null;
}

type Conversion = (value: NonNullable<Value>, pair: Pair) => Scalar | undefined;
type Conversions = Readonly<Partial<Record<ColumnKind, Conversion>>>;

const UUID = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i;
/**
 * Text is a number only if a number is printed so. "02134" and "+420" are a postal code and a dialing code: a column of
 * numbers would drop their first character, and would take the keys "007" and "7" for one.
 */
const NUMBER = /^-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?$/;
const INTEGER = /^(0|-?[1-9]\d{0,18})$/;
const NOT_FINITE = /^(NaN|-?Infinity)$/;
/** The days from 1970 to the years 1 and 10000. */
const [FIRST_DAY, END_DAY] = [-719_162, 2_932_897];

const toInt = (value: Value | undefined): number | undefined => (isInteger(value, 32) ? Number(value) + 0 : undefined);
const toLong = (value: Value | undefined): bigint | undefined => (isInteger(value, 64) ? BigInt(value) : undefined);

/** 0.1 fits, because the nearest float is also printed as 0.1. 0.123456789 would lose digits. */
function toFloat(double: number | undefined): number | undefined {
  if (double === undefined) return undefined;
  const float = Math.fround(double);
  return Object.is(float, double) || floatValue(float) === double ? float : undefined;
}

function toDecimal(text: string, { decimal, decimalLimit }: Pair): bigint | undefined {
  const number = decimalOf(text);
  return number === null ? undefined : limited(rescaled(number, decimal!.scale), decimal!, decimalLimit);
}

function limited(unscaled: bigint | null, { precision, scale }: DecimalType, limit: bigint): bigint {
  if (unscaled !== null && unscaled < limit && unscaled > -limit) return unscaled;
  throw new DataError(`The number has more digits than decimal(${precision}, ${scale}) holds`);
}

function wholeNumberOf(text: string): bigint | undefined {
  const number = decimalOf(text);
  return (number && rescaled(number, 0)) ?? undefined;
}

/** The binary number that is printed with the same digits, or that is exactly this integer. */
function losslessOf(text: string, type: "float" | "double"): number | undefined {
  const rounded = type === "float" ? Math.fround(Number(text)) : Number(text);
  const [exact, printed] = [decimalOf(text), decimalOf(`${type === "float" ? floatValue(rounded) : rounded}`)];
  if (exact === null || printed === null) return undefined;
  if (rescaled(exact, printed.scale) === printed.unscaled) return rounded;
  return Number.isInteger(rounded) && rescaled(exact, 0) === BigInt(rounded) ? rounded : undefined;
}

const isNumberText = (value: Value): value is string =>
  typeof value === "string" && value.length <= 1_000 && NUMBER.test(value);

function parseNumber(value: Value, type: "float" | "double"): number | undefined {
  if (isNumberText(value)) return losslessOf(value, type);
  return typeof value === "string" && NOT_FINITE.test(value) ? Number(value) : undefined;
}

/** MySQL's BOOLEAN is a TINYINT, so its field is a boolean or a small integer, depending on the table's last DDL. */
const isSmallInteger = ({ schema }: Pair): boolean => schema?.type === "int8" || schema?.type === "int16";
const bitOf = (value: Value, { schema }: Pair): number | undefined => (schema === null ? undefined : Number(value));

/** Format version 2 has microseconds, so nanoseconds are rounded down. */
function microsOf(count: Value, unitNanos = 1e6): bigint | undefined {
  if (!isInteger(count, 64)) return undefined;
  const infinity = typeof count === "bigint" && INFINITE_TIMESTAMPS.has(count);
  if (infinity) return count < 0n ? -INFINITE_MICROS : INFINITE_MICROS;
  return unitNanos === 1 ? floorDivide(BigInt(count), 1_000n) : BigInt(count) * BigInt(unitNanos / 1_000);
}

/** Readers fail on 24:00:00. */
const toTime = (micros: bigint | undefined): bigint | undefined =>
  micros !== undefined && micros >= 0n && micros < DAY_MICROS ? micros : undefined;

const isInfinite = (micros: bigint | undefined): boolean => micros === INFINITE_MICROS || micros === -INFINITE_MICROS;

/** Only midnight is a date. */
function toDate(micros: bigint | undefined): number | undefined {
  if (micros === undefined) return undefined;
  if (isInfinite(micros)) return micros < 0n ? -INFINITE_DAYS : INFINITE_DAYS;
  return micros % DAY_MICROS === 0n ? toInt(micros / DAY_MICROS) : undefined;
}

function daysOf(value: Value): number | undefined {
  if (typeof value === "string") return toDate(parseTimestamp(value));
  const days = toInt(value);
  return days !== undefined && INFINITE_DATES.has(days) ? INFINITE_DAYS * Math.sign(days) : days;
}

function midnightOf(days: number | undefined): bigint | undefined {
  if (days === undefined) return undefined;
  if (Math.abs(days) === INFINITE_DAYS) return days < 0 ? -INFINITE_MICROS : INFINITE_MICROS;
  return toLong(BigInt(days) * DAY_MICROS);
}

const timestampOf = (value: Value, { unitNanos }: Pair): bigint | undefined =>
  toLong(typeof value === "string" ? parseTimestamp(value) : microsOf(value, unitNanos));

/** A duration, or a year, is an integer too, and its schema has a name. */
const isPlain = ({ schema }: Pair): boolean => schema?.name === undefined && schema?.logicalType === undefined;

/** Without a unit, it is in milliseconds, as in Apache's connector, unless it looks like a time in another unit. */
function timestampOfInteger(value: Value, pair: Pair): bigint | undefined {
  if (!isPlain(pair)) return undefined;
  if (pair.unitNanos !== undefined) return timestampOf(value, pair);
  if (pair.schema !== null && pair.schema.type !== "int64") return undefined;
  const micros = microsOf(value);
  if (micros === undefined || isInfinite(micros)) return micros;
  const days = Number(micros / DAY_MICROS);
  const looksLikeSeconds = (value as number) >= 1e8 && (value as number) < 1e10;
  if (!looksLikeSeconds && days >= FIRST_DAY && days < END_DAY) return micros;
  throw new DataError(
    "The number does not look like milliseconds since 1970: declare its unit in odradek.iceberg.column-types, " +
      "such as timestamptz(seconds) or timestamptz(micros)",
  );
}

function dateOfInteger(value: Value, pair: Pair): number | undefined {
  const days = isPlain(pair) ? daysOf(value) : undefined;
  return days !== undefined && (Math.abs(days) === INFINITE_DAYS || (days >= FIRST_DAY && days < END_DAY))
    ? days
    : undefined;
}

function textOfTimestamp(value: Value, { unitNanos = 1e6 }: Pair, zone: string): string | undefined {
  if (typeof value === "string") return value;
  if (!isInteger(value, 64)) return undefined;
  return INFINITE_TIMESTAMPS.get(BigInt(value)) ?? formatTimestamp(BigInt(value) * BigInt(unitNanos)) + zone;
}

/** A copy, because a view would keep its whole fetch response in memory. */
const bytesOf = (value: Value | undefined, length: number | null): Uint8Array | undefined =>
  value instanceof Uint8Array && value.length === (length ?? value.length) ? new Uint8Array(value) : undefined;

const uuidOf = (value: Value): Uint8Array | undefined =>
  typeof value === "string" && UUID.test(value) ? Buffer.from(value.replaceAll("-", ""), "hex") : bytesOf(value, 16);

/** A key that Debezium has put into a header has a decimal's digits instead of its bytes. */
const digitsOf = (value: Value, { schema }: Pair): string =>
  typeof value === "object" ? (decimalText(schema, value) ?? "") : `${value}`;

const asJson: Conversion = (value, { schema }) => plainText(schema, value).toWellFormed();
const asDouble = (value: Value): number | undefined => (typeof value === "number" ? value : undefined);

const FROM_DOUBLE: Conversions = {
  // An integer has no negative zero.
  int: (value) => (Object.is(value, -0) ? undefined : toInt(value)),
  long: (value) => (Object.is(value, -0) ? undefined : toLong(value)),
  float: (value) => toFloat(asDouble(value)),
  double: asDouble,
  decimal: (value, pair) => toDecimal(`${value}`, pair),
  string: (value, pair) => (Number.isFinite(value) ? asJson(value, pair) : `${value}`),
  timestamp: (value, { unitNanos }) =>
    unitNanos !== undefined && Number.isFinite(value)
      ? toLong(BigInt(Math.round(((value as number) * unitNanos) / 1e3)))
      : undefined,
};

const fromTimestamp = (zone: string): Conversions => ({
  string: (value, pair) => textOfTimestamp(value, pair, zone),
  date: (value, pair) => toDate(timestampOf(value, pair)),
  timestamp: timestampOf,
});

const CONVERSIONS: Readonly<Record<SourceType, Conversions>> = {
  boolean: {
    boolean: (value) => (typeof value === "boolean" ? value : undefined),
    int: bitOf,
    long: (value, pair) => toLong(bitOf(value, pair)),
    string: asJson,
  },
  integer: {
    boolean: (value, pair) => (isSmallInteger(pair) && (value === 0 || value === 1) ? value === 1 : undefined),
    int: toInt,
    long: toLong,
    float: (value) => (isInteger(value, 24) ? Number(value) : losslessOf(`${value}`, "float")),
    double: (value) => asDouble(value) ?? losslessOf(`${value}`, "double"),
    decimal: (value, pair) => toDecimal(`${value}`, pair),
    string: (value) => `${value}`,
    date: dateOfInteger,
    time: (value, pair) => (isPlain(pair) ? toTime(microsOf(value, pair.unitNanos)) : undefined),
    timestamp: timestampOfInteger,
  },
  float: { ...FROM_DOUBLE, decimal: (value, pair) => toDecimal(`${floatValue(value as number)}`, pair) },
  double: FROM_DOUBLE,
  decimal: {
    int: (value, pair) => toInt(wholeNumberOf(digitsOf(value, pair))),
    long: (value, pair) => toLong(wholeNumberOf(digitsOf(value, pair))),
    float: (value, pair) => losslessOf(digitsOf(value, pair), "float"),
    double: (value, pair) => losslessOf(digitsOf(value, pair), "double"),
    decimal(value, pair) {
      const { schema, decimal, decimalLimit } = pair;
      if (!(value instanceof Uint8Array)) return toDecimal(digitsOf(value, pair), pair);
      const [unscaled, scale] = [unscaledOf(value), scaleOf(schema!)];
      const atScale = scale === decimal!.scale ? unscaled : rescaled({ unscaled, scale }, decimal!.scale);
      return limited(atScale, decimal!, decimalLimit);
    },
    string: digitsOf,
  },
  string: {
    boolean: (value) => value === "true" || (value === "false" ? false : undefined),
    int: (value) => (INTEGER.test(value as string) ? toInt(BigInt(value as string)) : undefined),
    long: (value) => (INTEGER.test(value as string) ? toLong(BigInt(value as string)) : undefined),
    float: (value) => parseNumber(value, "float"),
    double: (value) => parseNumber(value, "double"),
    decimal: (value, pair) => (isNumberText(value) ? toDecimal(value, pair) : undefined),
    string: (value, pair) => (typeof value === "string" ? value.toWellFormed() : asJson(value, pair)),
    uuid: uuidOf,
    date: daysOf,
    time: (value) => toTime(parseTime(`${value}`)),
    timestamp: (value) => toLong(parseTimestamp(`${value}`)),
  },
  binary: {
    string: asJson,
    binary: (value) => bytesOf(value, null),
    fixed: (value, { fixedBytes }) => bytesOf(value, fixedBytes),
    uuid: uuidOf,
  },
  uuid: {
    string: (value) => (typeof value === "string" ? value : uuidText(value as Uint8Array)),
    binary: uuidOf,
    fixed: (value, { fixedBytes }) => bytesOf(uuidOf(value), fixedBytes),
    uuid: uuidOf,
  },
  date: {
    string(value) {
      const days = daysOf(value);
      return days === undefined ? undefined : formatDate(days);
    },
    date: daysOf,
    timestamp: (value) => midnightOf(daysOf(value)),
  },
  time: {
    string: (value, { unitNanos = 1e6 }) =>
      isInteger(value, 64) ? formatTime(BigInt(value) * BigInt(unitNanos)) : `${value}`,
    time: (value, { unitNanos }) => toTime(typeof value === "string" ? parseTime(value) : microsOf(value, unitNanos)),
  },
  timestamp: fromTimestamp(""),
  timestamptz: fromTimestamp("Z"),
  nested: { string: asJson },
};

function columnKindOf(type: string): ColumnKind {
  const kind = type === "timestamptz" ? "timestamp" : type.replace(/[([].*/, "");
  if (Object.values(CONVERSIONS).some((row) => Object.hasOwn(row, kind))) return kind as ColumnKind;
  throw new Error(`The column type ${type} is not supported`);
}

/** `declaredUnitNanos` is the unit that the column's declaration gives to numbers that have none. */
export function scalarConverterOf(type: string, schema: Schema | null, declaredUnitNanos?: number): ScalarConverter {
  const kind = columnKindOf(type);
  const decimal = decimalTypeOf(type);
  const pair: Pair = {
    schema,
    unitNanos: unitNanosOf(schema) ?? declaredUnitNanos,
    decimal,
    decimalLimit: 10n ** BigInt(decimal?.precision ?? 0),
    fixedBytes: fixedBytesOf(type),
  };
  if (schema !== null) {
    const convert = CONVERSIONS[sourceTypeOfSchema(schema)][kind];
    return (value) => convert?.(value, pair);
  }
  // A field without a schema nearly always has one type, so the last conversion is kept.
  let source: SourceType | undefined;
  let convert: Conversion | undefined;
  return (value) => {
    const own = sourceTypeOfValue(value);
    if (own !== source) [source, convert] = [own, CONVERSIONS[own][kind]];
    return convert?.(value, pair);
  };
}
