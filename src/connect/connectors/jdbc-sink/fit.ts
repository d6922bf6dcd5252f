/**
 * Which column types hold all values of which others. A "kind" is the name of the PostgreSQL type that the sink would
 * create, such as `integer`, `numeric(2)` for two decimal places, or `text[]`.
 */
import { decimalText, type NamedValue } from "../sink-support/values.ts";
import { columnText } from "./types.ts";

/** Each holds the values of those before it. */
const INTEGERS = ["boolean", "smallint", "integer", "bigint"];
const INTEGER_BITS = new Map([
  ["smallint", 16],
  ["integer", 32],
  ["bigint", 64],
]);
const FLOATS = ["real", "double precision"];
/** Times are written in UTC. */
const TIMES = ["date", "timestamp", "timestamptz"];

/** The decimal places of a `numeric`, or null for another kind. */
function placesOf(kind: string): number | null {
  const [match, places] = /^numeric(?:\((\d+)\))?$/.exec(kind) ?? [];
  return match === undefined ? null : Number(places ?? Infinity);
}

export function holds(column: string, values: string): boolean {
  if (column === values) return true;
  if (column.endsWith("[]") || values.endsWith("[]"))
    return column.endsWith("[]") && values.endsWith("[]") && holds(column.slice(0, -2), values.slice(0, -2));
  if (column === "text") return values !== "bytea";
  const [rank, places] = [INTEGERS.indexOf(values), placesOf(column)];
  if (rank >= 0) {
    if (FLOATS.includes(column)) return rank > 0 && rank <= FLOATS.indexOf(column) + 1;
    return INTEGERS.indexOf(column) > rank || places !== null;
  }
  if (places !== null) return places >= (placesOf(values) ?? Infinity) && placesOf(values) !== null;
  return [FLOATS, TIMES].some((kinds) => kinds.includes(values) && kinds.indexOf(column) > kinds.indexOf(values));
}

/**
 * Whether a column that the user chose would change this value without an error, or is too narrow for it. For example,
 * 13:45 is lost in a `date`, and "02134" is 2134 in an `integer`. A value that the database rejects for another reason,
 * such as a constraint, is not the column type's fault.
 */
export function cuts(column: string, kind: string, { schema, value }: NamedValue): boolean {
  if (value === null || holds(column, kind)) return false;
  if (column === "date" && /^timestamp(tz)?$/.test(kind)) {
    const text = columnText(schema, value, { name: "timestamp", isArray: false }) ?? "";
    return /[1-9]/.test(/[ T](\d\d:[\d:.]+)/.exec(text)?.[1] ?? "");
  }
  const bits = INTEGER_BITS.get(column);
  const places = bits === undefined ? placesOf(column) : 0;
  if (places === null && !FLOATS.includes(column)) return false;
  const isScalar = typeof value === "string" || typeof value === "number" || typeof value === "bigint";
  const text = isScalar ? String(value) : decimalText(schema, value);
  if (text === null || /^(NaN|(-|POSITIVE_|NEGATIVE_)?Infinity)$/i.test(text)) return false;
  const [, whole, fraction = "", exponent] = /^(-?(?:0|[1-9]\d*))(?:\.(\d+))?(?:e([-+]?\d+))?$/i.exec(text) ?? [];
  if (whole === undefined) return true;
  if (places === null) {
    const stored = column === "real" ? Math.fround(Number(text)) : Number(text);
    if (kind === "double precision") return stored !== Number(text);
    // A float has 6 or 15 decimal digits that are sure to come back.
    return (whole + fraction).replace(/^-?0*|0*$/g, "").length > (column === "real" ? 6 : 15);
  }
  if (fraction.replace(/0+$/, "").length - Number(exponent ?? 0) > places) return true;
  return bits !== undefined && BigInt.asIntN(bits, BigInt(whole)) !== BigInt(whole);
}
