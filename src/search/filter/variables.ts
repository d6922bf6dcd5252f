/** A record as the variables of a CEL expression. */
import type { ConsumerRecord } from "../../client/consumer/fetched-records.ts";
import { type Decoder, isJsonFormat, utf8Of } from "../decode/decoder.ts";
import { RecordSkipped, searchLimits } from "../limits.ts";
import type { Decoded } from "../types.ts";
import { jsonFields } from "./json-fields.ts";

export const variableTypes = {
  key: "dyn",
  value: "dyn",
  headers: "map<string, dyn>",
  partition: "int",
  offset: "int",
  timestamp: "google.protobuf.Timestamp",
} as const;

type Variables = { [Name in keyof typeof variableTypes]: unknown };

/** By identifier: the fields that an expression selects from it, or null if it also uses it whole. */
export type Uses = ReadonlyMap<string, readonly string[] | null>;

/** Computes only what is used. The result throws SchemaPending and RecordSkipped. */
export function variablesOf(decoder: Decoder, uses: Uses): (record: ConsumerRecord) => Variables {
  const [key, value, headers, partition, offset, timestamp] = Object.keys(variableTypes).map((name) => uses.has(name));
  const [keyFields = null, valueFields = null] = [uses.get("key"), uses.get("value")];
  return (record) => ({
    key: key && fieldValue(record.key, decoder.key(record), keyFields),
    value: value && fieldValue(record.value, decoder.value(record), valueFields),
    headers: headers && new Map(record.headers.map((each) => [each.key, each.value && headerValue(each.value)])),
    partition: partition && BigInt(record.partition),
    offset: offset && BigInt(record.offset),
    timestamp: timestamp && new Date(record.timestamp),
  });
}

const plainBytes = (bytes: Uint8Array): Uint8Array => new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);

const headerValue = (bytes: Uint8Array): unknown => utf8Of(bytes) ?? plainBytes(bytes);

/** Text is parsed only if it is a JSON object or array, so that the key 123 equals "123". */
function fieldValue(bytes: Uint8Array | null, decoded: Decoded | null, fields: readonly string[] | null): unknown {
  if (decoded === null) return bytes && plainBytes(bytes);
  const { text } = decoded;
  const selected = fields && jsonFields(text, fields, parseJson);
  if (selected !== null) return selected;
  if (!isJsonFormat(decoded) && !/^\s*[{[]/.test(text)) return text;
  try {
    return parseJson(text);
  } catch (error) {
    if (error instanceof RangeError) throw tooDeep(); // the reviver ran out of stack
    if (!(error instanceof SyntaxError)) throw error;
    return text;
  }
}

const parseJson = (text: string): unknown =>
  withMaps(/\d{16}/.test(text) ? JSON.parse(text, exact) : JSON.parse(text), 1);

/** Keeps all digits of a 64-bit integer. */
function exact(_: string, value: unknown, context?: { readonly source?: string }): unknown {
  const isRounded = typeof value === "number" && !Number.isSafeInteger(value);
  return isRounded && /^-?\d{1,20}$/.test(context?.source ?? "") ? BigInt(context?.source as string) : value;
}

/**
 * The library finds the type of each operand from its first entry, at every level, and the budget does not count that.
 * For an object it would enumerate all keys, and take a `constructor` field for the type. @throws RecordSkipped
 */
function withMaps(value: unknown, depth: number): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (depth > searchLimits.jsonDepth) throw tooDeep();
  if (Array.isArray(value)) return value.map((each) => withMaps(each, depth + 1));
  const map = new Map<string, unknown>();
  for (const name in value) map.set(name, withMaps((value as Record<string, unknown>)[name], depth + 1));
  return map;
}

const tooDeep = (): RecordSkipped => new RecordSkipped(`its JSON has more than ${searchLimits.jsonDepth} levels`);
