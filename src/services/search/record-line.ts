/**
 * A record as one line of JSON, for pages, tails, searches, exports and `odradek consume`. Its key, value and headers
 * keep their bytes, so that it can be produced again.
 */
import { isUtf8 } from "node:buffer";
import type { RecordCursor } from "../../../protocol/records/cursor.ts";
import { type ConsumerRecord, noHeaders } from "../../client/requests/fetched-records.ts";
import { JsonSink, Literal } from "../../common/json/sink.ts";
import type { Annotations, TransactionState } from "./types.ts";

type Encoding = "text" | "base64" | "json";

export interface LineOptions {
  /** Without it, the lines have no `topic`. */
  readonly topic?: string;
  /** JSON falls back to text, and text to base64. Default: text. */
  readonly format?: Encoding | undefined;
  /** Cuts each key, value and header value to this many bytes. */
  readonly truncate?: number | undefined;
  /** For the format `json`: whether these bytes, which are UTF-8, may be embedded. */
  readonly isJson?: (bytes: Uint8Array) => boolean;
}

/** A record whose key and value are places in larger buffers. A view for each would cost as much as its JSON. */
export interface RecordSpans extends Pick<ConsumerRecord, "partition" | "offset" | "timestamp" | "headers"> {
  readonly keyIn: Uint8Array;
  readonly keyAt: number;
  /** -1 for null, as is `valueLength`. */
  readonly keyLength: number;
  readonly valueIn: Uint8Array;
  readonly valueAt: number;
  readonly valueLength: number;
}

const NO_BYTES: Uint8Array = new Uint8Array(0);

export const spansOf = ({ partition, offset, timestamp, headers, key, value }: ConsumerRecord): RecordSpans => ({
  partition,
  offset,
  timestamp,
  headers,
  keyIn: key ?? NO_BYTES,
  keyAt: 0,
  keyLength: key?.length ?? -1,
  valueIn: value ?? NO_BYTES,
  valueAt: 0,
  valueLength: value?.length ?? -1,
});

/** Of the record that the cursor is at. */
export const spansAt = (cursor: RecordCursor, partition: number): RecordSpans => ({
  partition,
  offset: cursor.offset,
  timestamp: cursor.timestamp,
  headers: cursor.headersCount === 0 ? noHeaders : cursor.headers(),
  keyIn: cursor.bytes,
  keyAt: cursor.keyAt,
  keyLength: cursor.keyLength,
  valueIn: cursor.bytes,
  valueAt: cursor.valueAt,
  valueLength: cursor.valueLength,
});

/** The member that names a field's encoding, and what follows it. */
type Endings = Readonly<Record<Encoding, Literal>>;

const endingsOf = (name: string, next: string): Endings => ({
  text: new Literal(`,"${name}":"text"${next}`),
  base64: new Literal(`,"${name}":"base64"${next}`),
  json: new Literal(`,"${name}":"json"${next}`),
});

const AFTER_KEY = endingsOf("keyEncoding", ',"value":');
const AFTER_VALUE = endingsOf("valueEncoding", ',"headers":[');
const AFTER_HEADER = endingsOf("encoding", "}");
const OFFSET = new Literal(',"offset":');
const TIMESTAMP = new Literal(',"timestamp":');
const KEY = new Literal(',"key":');
const KEY_BYTES = new Literal('],"keyBytes":');
const VALUE_BYTES = new Literal(',"valueBytes":');
const TRUNCATED = new Literal(',"truncated":true');
const WHOLE = new Literal(',"truncated":false');
const NULL = new Literal("null");
const COMMA = 0x2c;
const CLOSING_BRACE = 0x7d;
/** Records usually repeat a few names of headers. */
const CACHED_HEADERS_MAX = 64;
const CACHED_HEADER_LENGTH_MAX = 100;
/** A sink that one large record has grown beyond this is not kept. */
const SCRATCH_BYTES_MAX = 1 << 20;

/** For the lines that become strings. It is empty between calls. */
let scratch = new JsonSink();

export class RecordLines {
  readonly #start: Literal;
  readonly #format: Encoding;
  readonly #headerFormat: Encoding;
  readonly #truncate: number;
  readonly #isJson: LineOptions["isJson"];
  readonly #headerStarts = new Map<string, Literal>();
  #isTruncated = false;

  constructor({ topic, format = "text", truncate = Infinity, isJson }: LineOptions) {
    this.#start = new Literal(topic === undefined ? '{"partition":' : `{"topic":${JSON.stringify(topic)},"partition":`);
    this.#format = format;
    this.#headerFormat = format === "base64" ? format : "text";
    this.#truncate = Math.min(truncate, 2 ** 31 - 1);
    this.#isJson = isJson;
  }

  write(sink: JsonSink, record: RecordSpans, annotations: Annotations | null): void {
    const { keyLength, valueLength, headers } = record;
    this.#isTruncated = false;
    sink.literal(this.#start);
    sink.integer(record.partition);
    sink.literal(OFFSET);
    sink.integer(record.offset);
    sink.literal(TIMESTAMP);
    sink.integer(record.timestamp);
    sink.literal(KEY);
    sink.literal(this.#field(sink, record.keyIn, record.keyAt, keyLength, this.#format, AFTER_KEY));
    sink.literal(this.#field(sink, record.valueIn, record.valueAt, valueLength, this.#format, AFTER_VALUE));
    if (headers.length > 0) this.#headers(sink, headers);
    sink.literal(KEY_BYTES);
    writeLength(sink, keyLength);
    sink.literal(VALUE_BYTES);
    writeLength(sink, valueLength);
    sink.literal(this.#isTruncated ? TRUNCATED : WHOLE);
    if (annotations !== null) sink.text(membersOf(annotations));
    sink.byte(CLOSING_BRACE);
  }

  text(record: RecordSpans, annotations: Annotations | null): string {
    const sink = scratch;
    sink.length = 0;
    this.write(sink, record, annotations);
    if (sink.capacity > SCRATCH_BYTES_MAX) scratch = new JsonSink();
    return sink.takeText();
  }

  #headers(sink: JsonSink, headers: ConsumerRecord["headers"]): void {
    const starts = this.#headerStarts;
    for (const { key, value } of headers) {
      if (starts.size < CACHED_HEADERS_MAX && key.length <= CACHED_HEADER_LENGTH_MAX && !starts.has(key))
        starts.set(key, new Literal(headerStart(key)));
      const start = starts.get(key);
      if (start === undefined) sink.text(headerStart(key));
      else sink.literal(start);
      sink.literal(this.#field(sink, value ?? NO_BYTES, 0, value?.length ?? -1, this.#headerFormat, AFTER_HEADER));
      sink.byte(COMMA);
    }
    sink.length--;
  }

  /** Returns the ending for the encoding that it has used. */
  #field(sink: JsonSink, all: Uint8Array, at: number, length: number, format: Encoding, endings: Endings): Literal {
    if (length < 0) {
      sink.literal(NULL);
      return format === "text" ? endings.text : endings[format];
    }
    const end = at + length;
    if (length > this.#truncate) return this.#truncatedField(sink, all.subarray(at, end), format, endings);
    if (format === "json" && this.#tryEmbed(sink, all.subarray(at, end))) return endings.json;
    if (format !== "base64") {
      const start = sink.length;
      if (sink.string(all, at, end) || isUtf8(all.subarray(at, end))) return endings.text;
      sink.length = start;
    }
    sink.base64(length === all.length ? all : all.subarray(at, end));
    return endings.base64;
  }

  #tryEmbed(sink: JsonSink, bytes: Uint8Array): boolean {
    if (!isUtf8(bytes) || !this.#isJson?.(bytes)) return false;
    sink.embedded(bytes);
    return true;
  }

  #truncatedField(sink: JsonSink, bytes: Uint8Array, format: Encoding, endings: Endings): Literal {
    this.#isTruncated = true;
    if (format !== "base64" && isUtf8(bytes)) {
      sink.string(bytes, 0, characterStart(bytes, this.#truncate));
      return endings.text;
    }
    sink.base64(bytes.subarray(0, this.#truncate));
    return endings.base64;
  }
}

const headerStart = (key: string): string => `{"key":${JSON.stringify(key)},"value":`;

function writeLength(sink: JsonSink, length: number): void {
  if (length < 0) sink.literal(NULL);
  else sink.integer(length);
}

/** Each with a comma before it. */
export function membersOf(annotations: Annotations): string {
  const members = JSON.stringify(annotations).slice(1, -1);
  return members && `,${members}`;
}

/** The last position up to `at` that is not within a UTF-8 character. */
export function characterStart(bytes: Uint8Array, at: number): number {
  let start = Math.min(at, bytes.length);
  while (((bytes[start] ?? 0) & 0xc0) === 0x80) start--;
  return start;
}

export const withTransaction = (line: string, state: TransactionState): string =>
  `${line.slice(0, -1)},"transaction":"${state}"}`;
