/**
 * Reads and replaces the schema id or GUID of a record that is in base64, without decoding the rest of it. It is the
 * format of `codec/framing.ts`, for code that also runs in a browser.
 */
import type { RecordPart, SchemaKey } from "./exported-schema.ts";

export interface Base64Record {
  readonly key: string | null;
  readonly value: string | null;
  readonly headers: readonly { readonly key: string; readonly value: string | null }[];
}

const HEADERS = { key: "__key_schema_id", value: "__value_schema_id" } as const;
/** 18 bytes, which hold a magic byte and a GUID. */
const HEAD_LENGTH = 24;

export const isSchemaHeader = ({ key }: { readonly key: string }): boolean =>
  key === HEADERS.key || key === HEADERS.value;

/** The last header of that name counts, as in Kafka's clients. */
export const schemaHeaderIn = ({ headers }: Base64Record, part: RecordPart): string | null =>
  headers.findLast(({ key }) => key === HEADERS[part])?.value ?? null;

/** Null for a null key or value, and for one without a prefix. Other binary data can start like a prefix. */
export function schemaKeyIn(record: Base64Record, part: RecordPart): SchemaKey | null {
  const prefixed = record[part] === null ? null : (schemaHeaderIn(record, part) ?? record[part]);
  if (prefixed === null || !prefixed.startsWith("A")) return null;
  const head = atob(prefixed.slice(0, HEAD_LENGTH));
  const byte = (at: number): number => head.charCodeAt(at);
  if (byte(0) === 0 && head.length >= 5) return (byte(1) << 24) | (byte(2) << 16) | (byte(3) << 8) | byte(4);
  if (byte(0) !== 1 || head.length < 17) return null;
  const hex = Array.from({ length: 16 }, (_, at) => (0x100 + byte(1 + at)).toString(16).slice(1)).join("");
  return hex.replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
}

/** The part must have a prefix. Protobuf's message indexes, which follow it, stay. */
export function withSchemaKey<Each extends Base64Record>(record: Each, part: RecordPart, key: SchemaKey): Each {
  const bytes =
    typeof key === "number"
      ? [0, key >>> 24, (key >>> 16) & 0xff, (key >>> 8) & 0xff, key & 0xff]
      : [1, ...(key.match(/[\da-f]{2}/gi) ?? []).map((digits) => Number.parseInt(digits, 16))];
  const replaced = (prefixed: string): string => {
    const oldLength = atob(prefixed.slice(0, 4)).startsWith("\0") ? 5 : 17;
    const split = oldLength === bytes.length ? HEAD_LENGTH : prefixed.length;
    return (
      btoa(String.fromCharCode(...bytes) + atob(prefixed.slice(0, split)).slice(oldLength)) + prefixed.slice(split)
    );
  };
  const header = schemaHeaderIn(record, part);
  if (header === null) return { ...record, [part]: replaced(record[part] as string) };
  const at = record.headers.findLastIndex((each) => each.key === HEADERS[part]);
  return { ...record, headers: record.headers.with(at, { key: HEADERS[part], value: replaced(header) }) };
}
