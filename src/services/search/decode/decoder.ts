/** Turns keys and values into text: by their topic, by their schema, or by guessing the format from the bytes. */
import { isUtf8 } from "node:buffer";
import type { ConsumerRecord } from "../../../client/requests/fetched-records.ts";
import { schemaHeaderOf } from "../../../common/schemas/codec/framing.ts";
import type { RegisteredSchema } from "../../../common/schemas/codec/schema-source.ts";
import { RecordSkipped, searchLimits } from "../limits.ts";
import type { Annotations, DecodeAs, Decoded, Filters } from "../types.ts";
import { internalDecoderOf } from "./internal-topics.ts";
import { messagePackJson } from "./message-pack.ts";
import { protobufJson } from "./protobuf.ts";
import type { SchemaDecoders } from "./schemas.ts";

const view = (bytes: Uint8Array): Buffer => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
const utf8 = new TextDecoder("utf-8", { ignoreBOM: true });

export const utf8Of = (bytes: Uint8Array): string | null => (isUtf8(bytes) ? utf8.decode(bytes) : null);

export const isJsonFormat = ({ format }: Decoded): boolean => format !== "text" && format !== "latin1";

/** Other than tabs and line ends. */
const controlCharacters = /[^\P{Cc}\t\n\r]/gu;
const hasControls = (text: string): boolean => text.search(controlCharacters) >= 0;

/** By byte: 0 for printable ASCII, tabs and line ends. */
const notPlain = Uint8Array.from({ length: 256 }, (_, byte) => Number(/[^ -~\t\n\r]/.test(String.fromCharCode(byte))));

/** Four bytes at a time, which is more than twice as fast. */
export function isPlainAscii(bytes: Uint8Array): boolean {
  let seen = 0;
  let at = 0;
  for (; at + 3 < bytes.length && seen === 0; at += 4) {
    seen = (notPlain[bytes[at] as number] as number) | (notPlain[bytes[at + 1] as number] as number);
    seen |= (notPlain[bytes[at + 2] as number] as number) | (notPlain[bytes[at + 3] as number] as number);
  }
  for (; at < bytes.length && seen === 0; at++) seen = notPlain[bytes[at] as number] as number;
  return seen === 0;
}

/** Each returns null for bytes that are not in its format. */
const decoders: Readonly<Record<Exclude<DecodeAs, "auto">, (bytes: Uint8Array) => string | null>> = {
  text: (bytes) => utf8.decode(bytes),
  latin1: (bytes) => view(bytes).toString("latin1"),
  int64: (bytes) => (bytes.length === 8 ? String(view(bytes).readBigInt64BE()) : null),
  double: (bytes) => {
    const value = bytes.length === 8 ? view(bytes).readDoubleBE() : null;
    return value === null ? null : Number.isFinite(value) ? String(value) : `"${value}"`;
  },
  msgpack: (bytes) => (bytes.length > searchLimits.decodedBytes ? null : messagePackJson(bytes)),
  protobuf: (bytes) => (bytes.length > searchLimits.decodedBytes ? null : protobufJson(bytes)),
};

function decodeAs(format: keyof typeof decoders, bytes: Uint8Array): Decoded | null {
  const text = decoders[format](bytes);
  return text === null ? null : { format, text };
}

const shareOf = (bytes: Uint8Array, counts: (byte: number) => boolean): number =>
  bytes.reduce((sum, byte) => sum + Number(counts(byte)), 0) / bytes.length;

/** For bytes that are not plain text. The formats that random bytes are least likely to fit come first. */
function guess(bytes: Uint8Array, text: string | null): Decoded | null {
  const first = bytes[0] as number;
  if (bytes.length === 8 && (first === 0 || first === 0xff)) return decodeAs("int64", bytes);
  if (bytes.length > searchLimits.decodedBytes) return text === null ? null : { format: "text", text };
  const isCollection = (first >= 0x80 && first <= 0x9f) || (first >= 0xdc && first <= 0xdf);
  const packed = isCollection ? decodeAs("msgpack", bytes) : null;
  if (packed !== null) return packed;
  const latin1 = text === null ? decodeAs("latin1", bytes) : null;
  if (latin1 !== null && !hasControls(latin1.text) && shareOf(bytes, (byte) => byte < 0x80) >= 0.6) return latin1;
  const magnitude = bytes.length === 8 ? Math.abs(view(bytes).readDoubleBE()) : 0;
  if (magnitude > 1e-9 && magnitude < 1e15) return decodeAs("double", bytes);
  const message = decodeAs("protobuf", bytes);
  if (message !== null) return message;
  if (text !== null && shareOf(bytes, (byte) => byte >= 0x20) >= 0.7) return { format: "text", text };
  return decodeAs("int64", bytes);
}

/** As plain data, for a response. @throws RecordSkipped */
const withText = (decoded: Decoded | null): Decoded | null =>
  decoded && {
    format: decoded.format,
    text: decoded.text,
    ...(decoded.schemaId !== undefined && { schemaId: decoded.schemaId }),
  };

/** Its methods return null for a null field and for bytes in no known format, and may throw SchemaPending. */
export class Decoder {
  /** Plain ASCII decodes to itself. */
  readonly isAutomatic: boolean;
  readonly #keyAs: DecodeAs;
  readonly #valueAs: DecodeAs;
  readonly #internal: ReturnType<typeof internalDecoderOf>;
  readonly #schemas: SchemaDecoders | null;

  constructor(topic: string, { keyAs = "auto", valueAs = "auto" }: Filters, schemas: SchemaDecoders | null) {
    this.isAutomatic = keyAs === "auto" && valueAs === "auto";
    this.#keyAs = keyAs;
    this.#valueAs = valueAs;
    this.#internal = internalDecoderOf(topic);
    this.#schemas = schemas;
  }

  key(record: ConsumerRecord): Decoded | null {
    const { key } = record;
    if (key === null) return null;
    if (this.#keyAs !== "auto") return decodeAs(this.#keyAs, key);
    return this.#internal === null ? this.#detect(record, "key") : this.#internal(key, null);
  }

  value(record: ConsumerRecord): Decoded | null {
    const { key, value } = record;
    if (value === null) return null;
    if (this.#valueAs !== "auto") return decodeAs(this.#valueAs, value);
    return this.#internal === null ? this.#detect(record, "value") : key && this.#internal(key, value);
  }

  /** The schema with which the key or value would be decoded, if that is known without a wait. */
  schemaOf(record: ConsumerRecord, part: "key" | "value"): RegisteredSchema | null {
    return this.isAutomatic && this.#internal === null ? (this.#schemas?.schemaOf?.(record, part) ?? null) : null;
  }

  /** Leaves out plain text, which a reader has already, and what cannot be decoded now. Null if nothing is left. */
  annotate(record: ConsumerRecord, lengthMax = Infinity): Annotations | null {
    const keyDecoded = this.isPlain(record, record.key, "key") ? null : this.#shown(record, "key", lengthMax);
    const valueDecoded = this.isPlain(record, record.value, "value") ? null : this.#shown(record, "value", lengthMax);
    if (keyDecoded === null) return valueDecoded && { valueDecoded };
    return valueDecoded === null ? { keyDecoded } : { keyDecoded, valueDecoded };
  }

  /** Whether it is certain, without decoding, that the bytes decode to themselves. */
  isPlain(record: ConsumerRecord, bytes: Uint8Array | null, part: "key" | "value"): boolean {
    if (bytes === null) return true;
    return this.isAutomatic && this.#internal === null && isPlainAscii(bytes) && schemaHeaderOf(record, part) === null;
  }

  #shown(record: ConsumerRecord, part: "key" | "value", lengthMax: number): Decoded | null {
    let decoded: Decoded | null = null;
    try {
      decoded = withText(this[part](record));
    } catch (cause) {
      if (!(cause instanceof RecordSkipped)) throw cause;
    }
    if (decoded === null) return null;
    const { format, text } = decoded;
    if (format === "text" && isUtf8(record[part] as Uint8Array) && !hasControls(text)) return null;
    return text.length > lengthMax ? { ...decoded, text: text.slice(0, lengthMax).toWellFormed() } : decoded;
  }

  #detect(record: ConsumerRecord, part: "key" | "value"): Decoded | null {
    const bySchema = this.#schemas?.decode(record, part) ?? null;
    if (bySchema !== null) return bySchema;
    const bytes = record[part] as Uint8Array;
    if (isPlainAscii(bytes)) return { format: "text", text: utf8.decode(bytes) };
    const text = utf8Of(bytes);
    return text !== null && !hasControls(text) ? { format: "text", text } : guess(bytes, text);
  }
}
