/** Fields of a record's JSON as columns, and records as CSV. */

import type { StoredRecord } from "../../src/services/http/api-types.ts";
import { decodeAsChoices } from "../../src/services/search/decode/choices.ts";
import type { Decoded } from "../../src/services/search/types.ts";
import { asText } from "./content.ts";

type Part = "key" | "value";

/** Not in TypeScript's library yet. A browser without it rounds numbers beyond 2^53. */
const exact = JSON as { rawJSON?(text: string): object; isRawJSON?(value: unknown): boolean };

const PATHS_MAX = 100;
const DEPTH_MAX = 4;

/** Neither a schema nor the kind of topic says that the bytes have this format. Several values can have one text. */
export const isGuess = (decoded: Decoded | undefined): boolean =>
  decoded !== undefined && decoded.schemaId === undefined && decodeAsChoices.some((each) => each === decoded.format);

/** Null for a null or binary key or value. */
function textOf(record: StoredRecord, part: Part): string | null {
  const data = record[part];
  if (typeof data !== "string") return null;
  return (
    record[`${part}Decoded`]?.text ??
    (record[`${part}Encoding`] === "base64" ? asText(Uint8Array.fromBase64(data)) : data)
  );
}

const parsed = new WeakMap<StoredRecord, Record<Part, unknown>>();

function contentOf(record: StoredRecord): Record<Part, unknown> {
  const parse = (part: Part): unknown => {
    const keepDigits = (_: string, value: unknown, context?: { source?: string }): unknown =>
      typeof value === "number" && context?.source ? (exact.rawJSON?.(context.source) ?? value) : value;
    try {
      return JSON.parse(textOf(record, part) ?? "", keepDigits);
    } catch {
      return undefined;
    }
  };
  const content = parsed.get(record) ?? { key: parse("key"), value: parse("value") };
  parsed.set(record, content);
  return content;
}

const isContainer = (value: unknown): value is Record<string, unknown> =>
  typeof value === "object" && value !== null && !exact.isRawJSON?.(value);

/** A member's name may have dots itself. */
function valueAt(value: unknown, path: string): unknown {
  if (!isContainer(value)) return undefined;
  if (Object.hasOwn(value, path)) return value[path];
  const name = Object.keys(value).find((each) => path.startsWith(`${each}.`) && isContainer(value[each]));
  return name === undefined ? undefined : valueAt(value[name], path.slice(name.length + 1));
}

/** `path` is such as `value.customer.name`. Undefined if the record has no such field. */
export const fieldOf = (record: StoredRecord, path: string): unknown => valueAt(contentOf(record), path);

export const fieldText = (value: unknown): string =>
  typeof value === "string" ? value : (JSON.stringify(value) ?? "");

/** The paths of the fields that these records have. A list counts as one field. */
export function pathsIn(records: readonly StoredRecord[]): string[] {
  const paths = new Set<string>();
  const visit = (value: unknown, path: string, depth: number): void => {
    if (isContainer(value) && !Array.isArray(value) && depth < DEPTH_MAX) {
      for (const [name, each] of Object.entries(value)) visit(each, `${path}.${name}`, depth + 1);
    } else if (depth > 0 && paths.size < PATHS_MAX && !path.includes(",")) paths.add(path);
  };
  for (const record of records) for (const part of ["key", "value"] as const) visit(contentOf(record)[part], part, 0);
  return [...paths];
}

/**
 * A spreadsheet runs text that begins like a formula, and turns digits into a number, unless it has an apostrophe. Text
 * that begins with one gets another, so that two values never share a cell's text.
 */
const NOT_TEXT = /^[\s\p{Cc}]*[=+\-@＝＋－＠]|^['\t\r]|^\s*[\d.][\d.,/]*(e[+-]?\d+)?\s*$/iu;

/** A spreadsheet keeps this many digits of a number. */
const DIGITS_MAX = 15;
const BASE64_MARK = "base64:";

function csvCell(value: unknown): string {
  if (value === undefined || value === null) return "";
  const text = fieldText(value);
  if (typeof value === "string" || isContainer(value))
    return `"${NOT_TEXT.test(text) ? "'" : ""}${text.replaceAll('"', '""')}"`;
  return text.replace(/e.*|\D/gi, "").replace(/^0+/, "").length > DIGITS_MAX ? `"'${text}"` : text;
}

function wholeOf(record: StoredRecord, part: Part): string | null {
  const data = record[part];
  if (typeof data !== "string") return null;
  // The API sends all valid UTF-8 as text, also the four bytes of a small integer.
  const bytes = record[`${part}Encoding`] === "base64" ? Uint8Array.fromBase64(data) : new TextEncoder().encode(data);
  const decoded = record[`${part}Decoded`];
  const text = isGuess(decoded) ? null : (decoded?.text ?? asText(bytes));
  return text === null || text.startsWith(BASE64_MARK) ? BASE64_MARK + bytes.toBase64() : text;
}

/**
 * With `fields` in place of the whole value. The fields of a guess stay empty, and the value is then added. `chosen`
 * has the parts whose format the user has named. The first line has a byte order mark, by which Excel knows UTF-8.
 */
export function csvLines(
  records: readonly StoredRecord[],
  fields: readonly string[],
  chosen: readonly Part[] = [],
): string[] {
  const isGuessed = (record: StoredRecord, part: Part): boolean =>
    !chosen.includes(part) && isGuess(record[`${part}Decoded`]);
  const hasValue = fields.length === 0 || records.some((record) => isGuessed(record, "value"));
  const header = ["partition", "offset", "timestamp", "transaction", "key", ...fields];
  const rows = records.map((record) => [
    record.partition,
    record.offset,
    record.timestamp,
    record.transaction,
    wholeOf(record, "key"),
    ...fields.map((path) => (isGuessed(record, /^key\b/.test(path) ? "key" : "value") ? null : fieldOf(record, path))),
    ...(hasValue ? [wholeOf(record, "value")] : []),
    record.value === null,
  ]);
  return [[...header, ...(hasValue ? ["value"] : []), "tombstone"], ...rows].map(
    (cells, n) => `${n === 0 ? "\ufeff" : ""}${cells.map(csvCell).join(",")}\r\n`,
  );
}
