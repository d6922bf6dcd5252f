/** What reading and writing Avro both need to know about a type. */

import { NUMBER_CHARACTERS_MAX } from "../../json/cursor.ts";
import type { AvroType, AvroUnion } from "../avro/types.ts";
import { JsonNumber } from "../json-text.ts";

export interface DecimalType {
  readonly precision: number;
  readonly scale: number;
}

/** Null for other types. An invalid decimal is plain bytes, as Avro specifies. */
export function decimalTypeOf(type: AvroType): DecimalType | null {
  if ((type.kind !== "bytes" && type.kind !== "fixed") || type.properties.get("logicalType") !== "decimal") return null;
  const [precision, scale] = ["precision", "scale"].map((name) => {
    const value = type.properties.get(name);
    return value === undefined ? 0 : value instanceof JsonNumber && value.isIntegral ? value.value : -1;
  }) as [number, number];
  const isValid = precision > 0 && scale >= 0 && scale <= Math.min(precision, NUMBER_CHARACTERS_MAX);
  return isValid ? { precision, scale } : null;
}

/** What one unit of a date or timestamp is. A `local-timestamp` is no point in time, and has none. */
export type TimeUnit = "days" | "millis" | "micros" | "nanos";

export function timeUnitOf(type: AvroType): TimeUnit | null {
  const logicalType = type.kind === "int" || type.kind === "long" ? type.properties.get("logicalType") : undefined;
  if (type.kind === "int") return logicalType === "date" ? "days" : null;
  if (logicalType === "timestamp-millis") return "millis";
  return logicalType === "timestamp-micros" ? "micros" : logicalType === "timestamp-nanos" ? "nanos" : null;
}

/** A Date has whole milliseconds, so a finer timestamp stays a bigint. */
export const isDateType = (type: AvroType): boolean => timeUnitOf(type) === "days" || timeUnitOf(type) === "millis";

export const isFixedUuid = (type: AvroType): boolean =>
  type.kind === "fixed" && type.size === 16 && type.properties.get("logicalType") === "uuid";

export type JsonKind = "null" | "boolean" | "number" | "string" | "array" | "object";

const jsonKinds: Readonly<Record<AvroType["kind"], JsonKind>> = {
  null: "null",
  boolean: "boolean",
  int: "number",
  long: "number",
  float: "number",
  double: "number",
  bytes: "string",
  string: "string",
  enum: "string",
  fixed: "string",
  array: "array",
  map: "object",
  record: "object",
  union: "object",
};

/** In the plain style. */
export function jsonKindOf(type: AvroType): JsonKind {
  return decimalTypeOf(type) === null ? jsonKinds[type.kind] : "number";
}

const ambiguous = new WeakMap<AvroUnion, boolean>();

/** Whether two branches look alike in JSON. The plain style then names the branch too, so that nothing is lost. */
export function isAmbiguous(union: AvroUnion): boolean {
  let result = ambiguous.get(union);
  if (result === undefined) {
    result = new Set(union.branches.map(jsonKindOf)).size < union.branches.length;
    ambiguous.set(union, result);
  }
  return result;
}
