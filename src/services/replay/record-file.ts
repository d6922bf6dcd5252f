/** The lines of an export, which are also those of `odradek search`, as records to produce. */

import { type ExportedSchema, isExportedSchema, type RecordPart } from "../foreign-schemas/exported-schema.ts";
import { originPrefixes } from "../masking/dead-letter-headers.ts";
import { isMaskHeader } from "../masking/marks.ts";
import type { Decoded } from "../search/types.ts";

/** What a line says of a key or value besides its bytes. */
export interface ExportedPart {
  readonly decoded: Decoded | undefined;
  readonly schema: ExportedSchema | undefined;
}

/** A file and the console have base64. A copy from a topic has the bytes themselves. */
export type Content = string | Uint8Array;

export const inBase64 = (content: Content): string => (typeof content === "string" ? content : content.toBase64());

export const bytesOf = (content: Content): Uint8Array =>
  typeof content === "string" ? Uint8Array.fromBase64(content) : content;

/** One character for each byte. A missing or null header is empty. */
export const latin1Of = (content: Content | null | undefined): string => atob(inBase64(content ?? ""));

export interface Replayed<Field extends Content = string> {
  readonly key: Field | null;
  readonly value: Field | null;
  readonly headers: readonly { readonly key: string; readonly value: Field | null }[];
  readonly topic?: string;
  readonly partition: number | undefined;
  readonly offset?: number | undefined;
  readonly timestamp: number | undefined;
  /** Not aborted, and not in a transaction whose end is unknown. */
  readonly isCommitted: boolean;
  /** Only for a line of a file that has a decoded key or value, or a schema. */
  readonly exported?: { readonly line: number } & Readonly<Record<RecordPart, ExportedPart>>;
}

const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === "object" && value !== null && !Array.isArray(value);

function base64Of(name: string, value: unknown, encoding: unknown = "text"): string | null {
  if (value === null || value === undefined) return null;
  if (typeof value !== "string") throw new Error(`its ${name} is not a string`);
  if (encoding === "text" && value.isWellFormed()) return new TextEncoder().encode(value).toBase64();
  if (encoding === "base64" && value.length % 4 === 0 && /^[\d+/A-Za-z]*={0,2}$/.test(value)) return value;
  throw new Error(`its ${name} is neither valid text nor valid base64`);
}

function integerOf(name: string, value: unknown): number | undefined {
  if (value !== undefined && !Number.isSafeInteger(value)) throw new Error(`its ${name} is not an integer`);
  // A record without a timestamp has -1.
  return value === undefined || (value as number) < 0 ? undefined : (value as number);
}

/** @throws Error with the reason, as the end of a sentence */
export function requireUnmasked(header: { readonly key: string }): void {
  if (isMaskHeader(header)) throw new Error("the record comes from a masked view");
}

/** @throws Error with the reason, as the end of a sentence */
export function contentOf(line: object): Pick<Replayed, "key" | "value" | "headers"> {
  const record = line as Record<string, unknown>;
  const { headers = [] } = record;
  if (!Array.isArray(headers)) throw new Error("its headers are not a list");
  return {
    key: base64Of("key", record.key, record.keyEncoding),
    value: base64Of("value", record.value, record.valueEncoding),
    headers: headers.map((header: unknown) => {
      if (!isObject(header) || typeof header.key !== "string") throw new Error("a header has no key");
      requireUnmasked({ key: header.key });
      return { key: header.key, value: base64Of("header", header.value, header.encoding) };
    }),
  };
}

/** @throws Error with the reason, as the end of a sentence */
export function replayed(record: unknown): Replayed {
  if (!isObject(record) || !("value" in record)) throw new Error("it is not an object with a value");
  if (record.truncated === true) throw new Error("the record is truncated");
  const { transaction = "committed" } = record;
  const { key, value, headers } = contentOf(record);
  return {
    key,
    value,
    headers,
    ...(typeof record.topic === "string" && { topic: record.topic }),
    partition: integerOf("partition", record.partition),
    offset: typeof record.offset === "number" ? record.offset : undefined,
    timestamp: integerOf("timestamp", record.timestamp),
    isCommitted: transaction === "committed",
  };
}

/** The partition that the record has had in this topic, if it or its dead letter comes from there. */
export function formerPartition(record: Replayed<Content>, topic: string): number | undefined {
  if (record.topic === topic) return record.partition;
  return record.headers.length === 0 ? undefined : partitionInHeaders(record, topic);
}

function partitionInHeaders({ headers }: Replayed<Content>, topic: string): number | undefined {
  const header = (name: string): Content => headers.findLast(({ key }) => key === name)?.value ?? "";
  const prefix = originPrefixes.find((each) => latin1Of(header(`${each}topic`)) === topic);
  if (prefix === undefined) return undefined;
  const partition = header(`${prefix}partition`);
  if (/^\d+$/.test(latin1Of(partition))) return Number(latin1Of(partition));
  const bytes = bytesOf(partition);
  return bytes.length === 4 ? bytes.reduce((number, byte) => number * 256 + byte, 0) : undefined;
}

function exportedPart(part: RecordPart, decoded: unknown, schema: unknown): ExportedPart {
  const isDecoded = isObject(decoded) && typeof decoded.format === "string" && typeof decoded.text === "string";
  if (decoded != null && !isDecoded) throw new Error(`its ${part}Decoded is not as it was exported`);
  if (schema != null && !isExportedSchema(schema)) throw new Error(`its ${part}Schema is not as it was exported`);
  return { decoded: decoded ?? undefined, schema: schema ?? undefined } as ExportedPart;
}

function recordInLine(text: string, line: number): Replayed {
  const parsed = JSON.parse(text);
  const record = replayed(parsed);
  const { keyDecoded, valueDecoded, keySchema, valueSchema } = parsed;
  if ((keyDecoded ?? valueDecoded ?? keySchema ?? valueSchema ?? null) === null) return record;
  const [key, value] = [exportedPart("key", keyDecoded, keySchema), exportedPart("value", valueDecoded, valueSchema)];
  return { ...record, exported: { line, key, value } };
}

/** @throws Error that names the first bad line */
export function parseRecordFile(text: string): Replayed[] {
  return text.split("\n").flatMap((line, index) => {
    try {
      return line.trim() === "" ? [] : recordInLine(line, index + 1);
    } catch (cause) {
      const reason = cause instanceof SyntaxError ? "it is not JSON" : (cause as Error).message;
      throw new Error(`Line ${index + 1} cannot be imported: ${reason}. Nothing was imported.`);
    }
  });
}
