/** Avro's dates and times: how texts and Dates become their numbers, and how one unit becomes another. */
import { parseIsoTime } from "../../numbers/iso-time.ts";
import type { AvroType } from "../avro/types.ts";
import type { TimeUnit } from "./avro-types.ts";
import { mismatch } from "./json-value.ts";
import { DAY_MS, isDate } from "./typed-values.ts";

const NANOS: Readonly<Record<TimeUnit, bigint>> = {
  days: BigInt(DAY_MS) * 1_000_000n,
  millis: 1_000_000n,
  micros: 1_000n,
  nanos: 1n,
};
/** A day, or a time with its zone, as RFC 3339 and `Date.toJSON` write them. */
const TIME_TEXT = /^((?:\d{4}|[+-]\d{6})-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d)?)(?:\.(\d{1,9}))?(Z|[+-]\d\d:\d\d)?)?$/i;

/** Converts a Date or the text of one, and returns any other value as it is. @throws PayloadError */
export function inUnit(value: unknown, unit: TimeUnit): unknown {
  if (typeof value !== "string" && (typeof value !== "object" || !isDate(value))) return value;
  if (typeof value !== "string" && Number.isNaN(value.getTime())) throw mismatch("a valid Date", value);
  if (typeof value !== "string" && unit === "millis") return value.getTime();
  const nanos = typeof value === "string" ? nanosOfText(value) : BigInt(value.getTime()) * NANOS.millis;
  if (nanos === null) return value;
  if (nanos % NANOS[unit] === 0n) return nanos / NANOS[unit];
  throw mismatch(unit === "days" ? "a Date at midnight UTC" : `a time in whole ${unit.slice(0, -1)}seconds`, value);
}

/** Null if the text does not look like a time. */
function nanosOfText(text: string): bigint | null {
  const [, day, time, fraction = "", zone] = TIME_TEXT.exec(text) ?? [];
  if (day === undefined) return null;
  if (time !== undefined && zone === undefined) throw mismatch("a time with its zone, such as Z or +01:00", text);
  const whole = `${day}T${time ?? "00:00"}${zone?.toUpperCase() ?? "Z"}`;
  const ms = parseIsoTime(whole);
  if (Number.isNaN(ms)) throw mismatch("a time that exists", text);
  return BigInt(ms) * NANOS.millis + BigInt(fraction.padEnd(9, "0"));
}

/** What the number of a logical type counts from, and in which unit. */
export interface TimeScale {
  readonly since: "epoch" | "local epoch" | "midnight";
  readonly nanos: bigint;
}

/** Null for other types. */
export function timeScaleOf(type: AvroType): TimeScale | null {
  const name = type.kind === "int" || type.kind === "long" ? type.properties.get("logicalType") : undefined;
  if (type.kind === "int" && name === "date") return { since: "epoch", nanos: NANOS.days };
  if (name === (type.kind === "int" ? "time-millis" : "time-micros"))
    return { since: "midnight", nanos: type.kind === "int" ? NANOS.millis : NANOS.micros };
  const match =
    type.kind === "long" && typeof name === "string" ? /^(local-)?timestamp-(millis|micros|nanos)$/.exec(name) : null;
  return match && { since: match[1] === undefined ? "epoch" : "local epoch", nanos: NANOS[match[2] as TimeUnit] };
}
