/**
 * Spells equal values alike, so that a record's value can be compared with what a database prints: `12.50` and `12.5`,
 * or `2024-01-31T00:00:00Z` and `2024-01-31 00:00:00+00`. No spelling drops a digit, so a value that the column has
 * cut or rounded stays different.
 */
import { plainText } from "../../common/numbers/decimal.ts";
import { type Json, JsonNumber, parseJson, printJson } from "../../common/schemas/json-text.ts";
import { SchemaError } from "../../common/schemas/schema.ts";
import type { Schema } from "../api/schema.ts";
import { newColumnType } from "../connectors/jdbc-sink/types.ts";
import { decimalOf } from "../values/decimal.ts";

export type Spelling = (text: string) => string;

const NUMBER_COLUMN = /^(\w*int\d?|numeric|decimal|money|float\d?|double|bool|year)$/;
const TIME_COLUMN = /^(date|time|timetz|timestamp|timestamptz|datetime)$/;
const BOOLEANS: Readonly<Record<string, string>> = { t: "1", true: "1", f: "0", false: "0" };

/** `column` is the name of the type in PostgreSQL's `pg_type`, or MySQL's `DATA_TYPE`. */
export function spellingOf(schema: Schema | null, column: string): Spelling {
  const own = newColumnType(schema, null);
  if (column === "json" || column === "jsonb" || /^json|\[\]$/.test(own)) return json;
  if (own === "real") return (text) => String(Math.fround(Number(text)));
  if (own === "double precision") return (text) => String(Number(text));
  if (own === "interval" || column === "interval") return interval;
  if (own === "varbit") return (text) => text.replace(/^0+(?=.)/, "");
  if (own === "uuid" || column === "uuid") return (text) => text.toLowerCase();
  if (TIME_COLUMN.test(own) || TIME_COLUMN.test(column)) return time;
  if (own !== "text" && own !== "bytea" && own !== "point") return (text) => BOOLEANS[text] ?? number(text);
  // Text in a column for numbers keeps its leading zeros, since "02134" is not 2134.
  if (NUMBER_COLUMN.test(column)) return (text) => (/^-?0\d/.test(text) ? text : number(text));
  return column === "bpchar" || column === "char" ? (text) => text.replace(/ +$/, "") : (text) => text;
}

const FAMILIES = [
  /^((tiny|small|medium|big)?(int|serial)\d?|numeric|decimal|float\d?|double)( unsigned)?$/,
  /^(date|timestamp|timestamptz|datetime)$/,
  /^time$/,
  /^interval$/,
  /^bool$/,
  /^(bytea|(var)?binary|(tiny|medium|long)?blob)$/,
  /^(text|varchar)$/,
];

/** Whether a spelling of the copy's column also takes the texts of the source's. */
export const printsAlike = (source: string, copy: string): boolean =>
  FAMILIES.some((family) => family.test(source) && family.test(copy));

const withoutTrailingZeros = (text: string): string => text.replace(/(\.\d*?)0+\b/, "$1").replace(/\.(?!\d)/, "");

function number(text: string): string {
  const decimal = decimalOf(text);
  return decimal === null ? text : withoutTrailingZeros(plainText(decimal));
}

function time(text: string): string {
  const inUtc = text.replace("T", " ").replace(/(Z|\+00(:00)?)( BC)?$/, "$3");
  return withoutTrailingZeros(inUtc).replace(/ 00:00:00( BC)?$/, "$1");
}

/** As months and microseconds, from `P1Y2M3DT4H5M6.7S` or from `100:05:06.7`. As in SQL, a day equals 24 hours. */
function interval(text: string): string {
  const clock = /^(-?)(\d+):(\d+):([\d.]+)$/.exec(text);
  const iso =
    clock === null ? text : `PT${["H", "M", "S"].map((unit, at) => clock[1]! + clock[at + 2] + unit).join("")}`;
  if (!iso.startsWith("P")) return text;
  const [date = "", rest = ""] = iso.split("T");
  const amount = (part: string, unit: string): number => Number(new RegExp(`(-?[\\d.]+)${unit}`).exec(part)?.[1] ?? 0);
  const minutes = BigInt((amount(date, "D") * 24 + amount(rest, "H")) * 60 + amount(rest, "M"));
  const micros = minutes * 60_000_000n + BigInt(Math.round(amount(rest, "S") * 1e6));
  return `${amount(date, "Y") * 12 + amount(date, "M")} months ${micros} us`;
}

function json(text: string): string {
  const withPlainNumbers = (value: Json): Json => {
    if (value instanceof JsonNumber) return new JsonNumber(number(value.text));
    if (Array.isArray(value)) return value.map(withPlainNumbers);
    return value instanceof Map ? new Map([...value].map(([name, each]) => [name, withPlainNumbers(each)])) : value;
  };
  try {
    return printJson(withPlainNumbers(parseJson(text)), { sortKeys: true });
  } catch (error) {
    if (error instanceof SchemaError) return text;
    throw error;
  }
}
