/** Dates, times, timestamps and intervals, in each `time.precision.mode`. The session's time zone is UTC. */
import { narrowed } from "../../../../common/schemas/codec/json-value.ts";
import { DataError } from "../../../api/errors.ts";
import type { Schema } from "../../../api/schema.ts";
import { DATE, TIME, TIMESTAMP } from "../../../values/schemas.ts";
import { type FieldType, semantic } from "./field-type.ts";
import {
  DAY_SECONDS,
  epochDay,
  isoDate,
  microOfSecond,
  secondOfDay,
  timeEnd,
  timeStart,
  utcTime,
} from "./time-text.ts";

const INT64_MAX = 2n ** 63n - 1n;
const INT64_MIN = -(2n ** 63n);

const isInfinite = (text: string): boolean => text.charCodeAt(text.length - 1) === 0x79;

/** The values for the infinities are those that Debezium derives from the JDBC driver's constants. */
function withInfinities<T>(positive: T, negative: T, parse: (text: string) => T): (text: string) => T {
  return (text) => (!isInfinite(text) ? parse(text) : text === "infinity" ? positive : negative);
}

/** The digits after the point. Of an interval's modifier, the upper half lists its fields. */
export function precisionOf(modifier: number): number {
  return modifier < 0 || (modifier & 0xffff) === 0xffff ? 6 : modifier & 0xffff;
}

const millisecondLoss = (text: string): string | null =>
  /\.\d{3}0*[1-9]/.test(text) ? "Microseconds need another time.precision.mode than connect" : null;

export function dateType(mode: string): FieldType {
  if (mode === "isostring") {
    const parse = withInfinities("+5877611-06-21Z", "-5877611-06-22Z", (text) => `${isoDate(text)}Z`);
    return { schema: semantic("string", "time.IsoDate"), parse, empty: "1970-01-01Z" };
  }
  const parse = withInfinities(2_146_033_979, -2_147_472_691, epochDay);
  return { schema: mode === "connect" ? DATE : semantic("int32", "time.Date"), parse, empty: 0 };
}

export function timeType(mode: string, modifier: number): FieldType {
  if (mode === "isostring") {
    const parse = (text: string): string => (text.startsWith("24") ? "00:00:00Z" : `${text}Z`);
    const loss = (text: string): string | null =>
      text.startsWith("24") ? "The end of a day needs another time.precision.mode than isostring" : null;
    return { schema: semantic("string", "time.IsoTime"), parse, loss, empty: "00:00:00Z" };
  }
  const micros = (text: string): number => secondOfDay(text, 0) * 1e6 + microOfSecond(text, 0);
  if (mode === "nanoseconds") {
    return { schema: semantic("int64", "time.NanoTime"), parse: (text) => micros(text) * 1000, empty: 0 };
  }
  if (mode === "connect" || (mode === "adaptive" && precisionOf(modifier) <= 3)) {
    const schema = mode === "connect" ? TIME : semantic("int32", "time.Time");
    return { schema, parse: (text) => Math.floor(micros(text) / 1000), loss: millisecondLoss, empty: 0 };
  }
  return { schema: semantic("int64", "time.MicroTime"), parse: micros, empty: 0 };
}

/** Counts units since 1970. */
function countedTimestamp(schema: Schema, perSecond: number, positive: bigint, negative: bigint): FieldType {
  const parse = withInfinities<number | bigint>(positive, negative, (text) => {
    const start = timeStart(text);
    const seconds = epochDay(text) * DAY_SECONDS + secondOfDay(text, start);
    const units = Math.floor((microOfSecond(text, start) * perSecond) / 1e6);
    if (Math.abs(seconds * perSecond) < 9e15) return seconds * perSecond + units;
    const exact = BigInt(seconds) * BigInt(perSecond) + BigInt(units);
    if (exact > INT64_MAX || exact < INT64_MIN)
      throw new DataError(`The timestamp is beyond the range of ${schema.name}`);
    return narrowed(exact);
  });
  return { schema, parse, loss: schema === TIMESTAMP ? millisecondLoss : undefined, empty: 0 };
}

function isoTimestamp(text: string): string {
  const start = timeStart(text);
  return `${isoDate(text)}T${text.slice(start, timeEnd(text, start))}Z`;
}

export function timestampType(mode: string, modifier: number): FieldType {
  if (mode === "isostring") {
    const parse = withInfinities("+292278994-08-16T23:00:00Z", "-292275055-05-16T23:00:00Z", isoTimestamp);
    return { schema: semantic("string", "time.IsoTimestamp"), parse, empty: "1970-01-01T00:00:00Z" };
  }
  if (mode === "nanoseconds")
    return countedTimestamp(semantic("int64", "time.NanoTimestamp"), 1e9, INT64_MAX, INT64_MIN);
  if (mode === "connect" || (mode !== "microseconds" && precisionOf(modifier) <= 3)) {
    const schema = mode === "connect" ? TIMESTAMP : semantic("int64", "time.Timestamp");
    return countedTimestamp(schema, 1000, 9_223_372_036_825_200_000n, -9_223_372_036_832_400_000n);
  }
  return countedTimestamp(semantic("int64", "time.MicroTimestamp"), 1e6, INT64_MAX, INT64_MIN);
}

export const ZONED_TIME: FieldType = {
  schema: semantic("string", "time.ZonedTime"),
  parse: utcTime,
  // PostgreSQL stores the offset, and 10:00+02 does not equal 08:00+00.
  loss: (text) => (text.endsWith("+00") ? null : "A timetz is written in UTC, without its offset"),
  empty: "00:00:00Z",
};

/** The fraction always has as many digits as the column. */
export function zonedTimestampType(modifier: number): FieldType {
  const precision = precisionOf(modifier);
  const ending = precision === 0 ? "Z" : `.${"0".repeat(precision)}Z`;
  const parse = withInfinities("infinity", "-infinity", (text) => {
    const start = timeStart(text);
    const time = text.slice(start, Math.min(timeEnd(text, start), start + 7 + ending.length));
    return `${isoDate(text)}T${time}${ending.slice(time.length - 8)}`;
  });
  return { schema: semantic("string", "time.ZonedTimestamp"), parse, empty: "1970-01-01T00:00:00Z" };
}

const INTERVAL = /^P(?:(-?\d+)Y)?(?:(-?\d+)M)?(?:(-?\d+)D)?(?:T(?:(-?\d+)H)?(?:(-?\d+)M)?(?:(-?[\d.]+)S)?)?$/;

function intervalParts(text: string): [string, string, string, string, string, string] {
  const parts = INTERVAL.exec(text);
  if (parts === null) throw new DataError("An infinite interval cannot be written");
  const [, years = "0", months = "0", days = "0", hours = "0", minutes = "0", seconds = "0"] = parts;
  return [years, months, days, hours, minutes, seconds];
}

/** Debezium's arithmetic: a month has 365.25 / 12 days, and the floating-point result is truncated. */
function intervalMicros(text: string): number | bigint {
  const [years = 0, months = 0, days = 0, hours = 0, minutes = 0, seconds = 0] = intervalParts(text).map(Number);
  const whole = Math.trunc(seconds);
  const allDays = (years * 12 + months) * (365.25 / 12) + days;
  const allSeconds = ((allDays * 24 + hours) * 60 + minutes) * 60 + (whole + Math.round((seconds - whole) * 1e6) / 1e6);
  const micros = Math.trunc(allSeconds * 1e6);
  if (Math.abs(micros) >= 2 ** 63) throw new DataError("The interval needs interval.handling.mode=string");
  return Number.isSafeInteger(micros) ? micros : BigInt(micros);
}

/** A day counts as 24 hours, as in PostgreSQL's comparisons. A month has no fixed length. */
function intervalLoss(text: string): string | null {
  const [years = 0, months = 0, days = 0, hours = 0, minutes = 0, seconds = 0] = intervalParts(text).map(Number);
  const exact = BigInt((days * 24 + hours) * 60 + minutes) * 60_000_000n + BigInt(Math.round(seconds * 1e6));
  if (years === 0 && months === 0 && exact === BigInt(intervalMicros(text))) return null;
  return "Months, and some fractions of a second, need interval.handling.mode=string";
}

/** A day counts as 24 hours here too. */
function exactIntervalMicros(text: string): number | bigint {
  const [years = 0, months = 0, days = 0, hours = 0, minutes = 0, seconds = 0] = intervalParts(text).map(Number);
  if (years !== 0 || months !== 0)
    throw new DataError(
      "An interval with months or years has no exact number of microseconds. Set interval.handling.mode=string, " +
        "which is exact, or interval.handling.mode=numeric, which counts 30.4375 days to a month",
    );
  const micros = BigInt((days * 24 + hours) * 60 + minutes) * 60_000_000n + BigInt(Math.round(seconds * 1e6));
  if (BigInt.asIntN(64, micros) !== micros) throw new DataError("The interval needs interval.handling.mode=string");
  return Number.isSafeInteger(Number(micros)) ? Number(micros) : micros;
}

/** `mode` is null if the user has not chosen one. */
export function intervalType(mode: string | null): FieldType {
  if (mode === null) return { schema: semantic("int64", "time.MicroDuration"), parse: exactIntervalMicros, empty: 0 };
  if (mode === "numeric")
    return { schema: semantic("int64", "time.MicroDuration"), parse: intervalMicros, loss: intervalLoss, empty: 0 };
  const parse = (text: string): string => {
    const [years, months, days, hours, minutes, seconds] = intervalParts(text);
    return `P${years}Y${months}M${days}DT${hours}H${minutes}M${seconds}S`;
  };
  return { schema: semantic("string", "time.Interval"), parse, empty: parse("P") };
}
