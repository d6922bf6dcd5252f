/**
 * The cell that an Iceberg column should have for a value as its source database prints it. It shares no code with the
 * connectors, so that a fault of their conversions shows as a difference.
 */
import { type Cell, decimalTypeOf, type Type } from "../connectors/iceberg-sink/format/types.ts";
import type { StoredValue } from "./stored-values.ts";
import { printsAlike } from "./value-texts.ts";

const DAY_MS = 86_400_000;
const INSTANT = /^(\d{4}-\d\d-\d\d)(?: (\d\d:\d\d:\d\d)(?:\.(\d{1,6}))?(?:\+00)?)?$/;

function microsOf(text: string): bigint | null {
  const [, date, clock = "00:00:00", fraction = ""] = INSTANT.exec(text) ?? [];
  const ms = Date.parse(`${date}T${clock}Z`);
  return Number.isNaN(ms) ? null : BigInt(ms) * 1000n + BigInt(fraction.padEnd(6, "0"));
}

function unscaledOf(text: string, scale: number): bigint | null {
  const [, whole, fraction = ""] = /^(-?\d+)(?:\.(\d*?)0*)?$/.exec(text) ?? [];
  return whole === undefined || fraction.length > scale ? null : BigInt(whole + fraction.padEnd(scale, "0"));
}

/** Null if the column is not of the value's kind, or the value has an unusual form, such as a date before Christ. */
export function cellOfStored(column: Type, { text, type }: StoredValue): Cell {
  if (printsAlike(type, "numeric")) {
    if (column === "float" || column === "double") return type === "float4" ? Math.fround(Number(text)) : Number(text);
    const scale = column === "int" || column === "long" ? 0 : decimalTypeOf(column)?.scale;
    return scale === undefined ? null : unscaledOf(text, scale);
  }
  if (type === "date" && column === "date") {
    const micros = microsOf(text);
    return micros === null ? null : Number(micros / 1000n) / DAY_MS;
  }
  if (printsAlike(type, "timestamp") && (column === "timestamp" || column === "timestamptz")) return microsOf(text);
  if (type === "time" && column === "time") return microsOf(`1970-01-01 ${text}`);
  if (type === "bool" && column === "boolean") return text === "t";
  if (type === "uuid" && column === "uuid") return Buffer.from(text.replaceAll("-", ""), "hex");
  return printsAlike(type, "bytea") && column === "binary" ? Buffer.from(text.slice(2), "hex") : null;
}
