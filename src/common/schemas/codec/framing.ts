/**
 * Confluent's wire format. A key or value starts with 0x00 and a 4-byte schema id, or with 0x01 and a 16-byte GUID.
 * The same prefix may be in a header instead. With Protobuf, the message indexes follow the prefix, wherever it is.
 */
import { BinaryInput, bufferOf } from "./binary-input.ts";
import { DEPTH_MAX } from "./limits.ts";
import { PayloadError } from "./payload-error.ts";
import { uuidText } from "./typed-values.ts";

export type RecordPart = "key" | "value";

export interface FramedRecord {
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers?: readonly { readonly key: string; readonly value: Uint8Array | null }[];
}

/** A schema's id, or its GUID. */
export type SchemaKey = number | string;

export const MAGIC_ID = 0;
export const MAGIC_GUID = 1;
export const ID_PREFIX_BYTES = 5;
const GUID_PREFIX_BYTES = 17;
export const schemaHeaders = { key: "__key_schema_id", value: "__value_schema_id" } as const;

/** The last header of that name counts, as in Kafka's clients. */
export function schemaHeaderOf({ headers }: Pick<FramedRecord, "headers">, part: RecordPart): Uint8Array | null {
  if (headers === undefined || headers.length === 0) return null;
  return headers.findLast(({ key }) => key === schemaHeaders[part])?.value ?? null;
}

/** Null if the bytes do not start with a prefix. */
export function schemaKeyAt(bytes: Uint8Array, start: number, end: number): SchemaKey | null {
  if (bytes[start] === MAGIC_ID && end - start >= ID_PREFIX_BYTES) return idAt(bytes, start);
  if (bytes[start] !== MAGIC_GUID || end - start < GUID_PREFIX_BYTES) return null;
  return uuidText(bufferOf(bytes).toString("hex", start + 1, start + GUID_PREFIX_BYTES));
}

/** `start` is that of the magic byte. */
export function idAt(bytes: Uint8Array, start: number): number {
  return (bytes[start + 1]! << 24) | (bytes[start + 2]! << 16) | (bytes[start + 3]! << 8) | bytes[start + 4]!;
}

export const prefixBytesOf = (key: SchemaKey): number =>
  typeof key === "number" ? ID_PREFIX_BYTES : GUID_PREFIX_BYTES;

export const describeKey = (key: SchemaKey): string => `schema ${typeof key === "number" ? "id" : "GUID"} ${key}`;

/** Null for a null key or value, and for one without a prefix. Other binary data can start like a prefix. */
export function schemaKeyOf(record: FramedRecord, part: RecordPart): SchemaKey | null {
  const bytes = record[part];
  if (bytes === null) return null;
  const prefix = schemaHeaderOf(record, part) ?? bytes;
  return schemaKeyAt(prefix, 0, prefix.length);
}

export function isFramed(record: FramedRecord, part: RecordPart): boolean {
  return schemaKeyOf(record, part) !== null;
}

/** The first message of the file. */
export const FIRST_MESSAGE: readonly number[] = [0];

/** The path from a .proto file to a message: a count and that many indexes, or one zero for the first message. */
function readMessageIndexes(input: BinaryInput): readonly number[] {
  try {
    const count = input.zigzag();
    if (count === 0) return FIRST_MESSAGE;
    if (count < 0 || count > DEPTH_MAX) throw new PayloadError(`their count is ${count}`);
    const indexes: number[] = [];
    while (indexes.length < count) indexes.push(input.zigzag());
    return indexes;
  } catch (cause) {
    throw new PayloadError(`the Protobuf message indexes are invalid: ${(cause as Error).message}`);
  }
}

/** Where the payload of a framed key or value is. One instance serves any number of records. */
export class Frame {
  payloadStart = 0;
  messageIndexes = FIRST_MESSAGE;
  readonly #input = new BinaryInput();

  /** `key` was read from `header`, or without one from the bytes. @throws PayloadError */
  read(key: SchemaKey, isProtobuf: boolean, header: Uint8Array | null, bytes: Uint8Array, start: number, end: number) {
    const prefixBytes = prefixBytesOf(key);
    this.payloadStart = header === null ? start + prefixBytes : start;
    this.messageIndexes = FIRST_MESSAGE;
    if (!isProtobuf) return;
    const input = this.#input;
    if (header === null) input.open(bytes, this.payloadStart, end);
    else input.open(header, prefixBytes, header.length);
    this.messageIndexes = readMessageIndexes(input);
    if (header === null) this.payloadStart = input.at;
    input.close();
  }
}

/** `messageIndexes` is null except for Protobuf. */
export function prefixOf(id: number, messageIndexes: readonly number[] | null): Buffer {
  const bytes = [MAGIC_ID, id >>> 24, id >>> 16, id >>> 8, id];
  const isFirst = messageIndexes?.length === 1 && messageIndexes[0] === 0;
  for (const number of messageIndexes === null ? [] : isFirst ? [0] : [messageIndexes.length, ...messageIndexes]) {
    let rest = number << 1;
    for (; rest >= 0x80; rest >>>= 7) bytes.push(rest | 0x80);
    bytes.push(rest);
  }
  return Buffer.from(bytes);
}
