/**
 * Keeps fetched records until they are sent as JSON. Where the request holds the fetch response, small records stay
 * views of it. Otherwise a small record is kept as its line. A large one is kept as bytes and rendered in pieces,
 * because its line can be six times as long, and would take more than a time slice.
 */
import { isUtf8 } from "node:buffer";
import { free } from "../../../../base/free-buffer.ts";
import { atOnce, type Steps } from "../../../../base/slices.ts";
import { limits } from "../../../common/http/limits.ts";
import type { Reservation } from "../../../common/http/memory.ts";
import type { Pieces } from "../../../common/http/response.ts";
import { JsonReader } from "../../../common/json/reader.ts";
import { JsonSink } from "../../../common/json/sink.ts";
import { characterStart, membersOf, RecordLines, type RecordSpans } from "../../search/record-line.ts";
import type { Annotations } from "../../search/types.ts";
import type { RecordFormat, RecordsQuery } from "../api-types.ts";

/** A key, a value or a header's value, cut to the query's `truncate`. */
interface Field {
  readonly bytes: Buffer;
  readonly originalSize: number;
  readonly isText: boolean;
}

interface Fields {
  readonly key: Field | null;
  readonly value: Field | null;
  readonly headers: readonly { readonly key: string; readonly value: Field | null }[];
}

export interface KeptRecord {
  readonly partition: number;
  readonly offset: number;
  readonly timestamp: number;
  /** As `sizeOf` counts it, and the decoded texts. */
  readonly size: number;
  /** Null unless it is transactional. */
  readonly producerId: number | null;
  /** What it counts toward the budget. */
  memoryBytes: number;
  annotations: Annotations | null;
  /** It keeps a whole fetch response or decompressed batch in memory. Null once it is detached. */
  fetched: RecordSpans | null;
  /** Once it is detached: its line without the annotations, or its bytes. */
  content: string | Fields | null;
}

/** About what a header costs in a JSON response besides its key and value. */
const HEADER_OVERHEAD_BYTES = 40;
/** About what the objects of a kept record take in memory, and those of a header. */
const KEPT_RECORD_BYTES = 500;
const KEPT_HEADER_BYTES = 200;
/** The objects of a record that is kept as its line. */
const LINE_OVERHEAD_BYTES = 150;
/** Rendered as one piece, which escapes make up to six times as long. A multiple of 3, for base64. */
const PIECE_BYTES = 8_190;

export function sizeOf({ keyLength, valueLength, headers }: RecordSpans, fieldBytesMax = Infinity): number {
  let total = fieldSize(keyLength, fieldBytesMax) + fieldSize(valueLength, fieldBytesMax);
  for (const { key, value } of headers)
    total += HEADER_OVERHEAD_BYTES + Buffer.byteLength(key) + fieldSize(value?.length ?? 0, fieldBytesMax);
  return total;
}

const fieldSize = (length: number, bytesMax: number): number => (length > bytesMax ? bytesMax : Math.max(0, length));

export const isSmall = ({ size }: KeptRecord): boolean => size <= PIECE_BYTES;

/** Writes what stands before a record. */
export type Separator = (sink: JsonSink, record: KeptRecord, index: number) => void;

/** It is empty whenever rendering is suspended, so all requests share it. */
const sink = new JsonSink();

export class RecordKeeper {
  readonly #query: RecordsQuery;
  readonly #memory: Reservation;
  readonly #lines: RecordLines;

  constructor(query: RecordsQuery, memory: Reservation) {
    const { format, truncate } = query;
    this.#query = query;
    this.#memory = memory;
    this.#lines = new RecordLines({ format, truncate, isJson: (bytes) => atOnce(isJson(bufferOf(bytes))) });
  }

  /** Null if the budget has no room for it. */
  keep(fetched: RecordSpans, producerId: number | null, annotations: Annotations | null): KeptRecord | null {
    const { partition, offset, timestamp, headers } = fetched;
    const decodedSize = (annotations?.keyDecoded?.text.length ?? 0) + (annotations?.valueDecoded?.text.length ?? 0);
    const size = sizeOf(fetched, this.#query.truncate) + decodedSize;
    const memoryBytes = KEPT_RECORD_BYTES + size + KEPT_HEADER_BYTES * headers.length;
    if (!this.#memory.tryAdd(memoryBytes)) return null;
    return { partition, offset, timestamp, size, producerId, memoryBytes, annotations, fetched, content: null };
  }

  /** Gives the record content of its own. */
  detach(record: KeptRecord): void {
    const fetched = record.fetched as RecordSpans;
    record.fetched = null;
    record.content = this.#lineOf(record, fetched) ?? fieldsOf(fetched, this.#query);
  }

  /** Each record as a `StoredRecord` on one line. */
  *json(records: readonly KeptRecord[], before: Separator): Pieces {
    for (let index = 0; index < records.length;) {
      index = this.#writeSmall(records, index, before);
      const large = records[index];
      if (large === undefined || !isInPieces(large)) {
        yield sink.take();
        continue;
      }
      before(sink, large, index++);
      yield sink.take();
      yield* largeRecordJson(large, large.content as Fields, this.#query.format);
    }
  }

  /** Fills the sink with a piece. Returns where to go on. */
  #writeSmall(records: readonly KeptRecord[], start: number, before: Separator): number {
    let index = start;
    for (sink.length = 0; index < records.length && sink.length < PIECE_BYTES; index++) {
      const record = records[index] as KeptRecord;
      if (isInPieces(record)) break;
      const { fetched, annotations } = record;
      const line = record.content as string;
      before(sink, record, index);
      if (fetched !== null) this.#lines.write(sink, fetched, annotations);
      else sink.text(annotations === null ? line : `${line.slice(0, -1)}${membersOf(annotations)}}`);
    }
    return index;
  }

  /** Null if the record is large, or its line would take much more memory than its bytes. */
  #lineOf(record: KeptRecord, fetched: RecordSpans): string | null {
    if (!isSmall(record)) return null;
    const line = this.#lines.text(fetched, null);
    // A string takes two bytes for each character unless all are Latin-1.
    const extraBytes = Math.max(0, LINE_OVERHEAD_BYTES + 2 * line.length - record.memoryBytes);
    if (extraBytes > 2 * record.memoryBytes || !this.#memory.tryAdd(extraBytes)) return null;
    record.memoryBytes += extraBytes;
    return line;
  }
}

const isInPieces = ({ content }: KeptRecord): boolean => content !== null && typeof content !== "string";

const bufferOf = (bytes: Uint8Array): Buffer => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);

function fieldsOf(record: RecordSpans, { format, truncate = Infinity }: RecordsQuery): Fields {
  const field = (bytes: Uint8Array | null): Field | null => {
    if (bytes === null) return null;
    const isText = format !== "base64" && isUtf8(bytes);
    const end = isText ? characterStart(bytes, truncate) : Math.min(bytes.length, truncate);
    return { bytes: Buffer.from(bytes.subarray(0, end)), originalSize: bytes.length, isText };
  };
  const headers = record.headers.map(({ key, value }) => ({ key, value: field(value) }));
  const { keyIn, keyAt, keyLength, valueIn, valueAt, valueLength } = record;
  return {
    key: keyLength < 0 ? null : field(keyIn.subarray(keyAt, keyAt + keyLength)),
    value: valueLength < 0 ? null : field(valueIn.subarray(valueAt, valueAt + valueLength)),
    headers,
  };
}

export function freeRecord({ content }: KeptRecord): void {
  if (content === null || typeof content === "string") return;
  if (content.key !== null) free(content.key.bytes);
  if (content.value !== null) free(content.value.bytes);
}

const isTruncated = (field: Field | null): boolean => field !== null && field.bytes.length < field.originalSize;

function* largeRecordJson(record: KeptRecord, { key, value, headers }: Fields, format: RecordFormat = "text"): Pieces {
  const { partition, offset, timestamp } = record;
  yield `{"partition":${partition},"offset":${offset},"timestamp":${timestamp},"key":`;
  yield* fieldJson(key, format, "keyEncoding");
  yield ',"value":';
  yield* fieldJson(value, format, "valueEncoding");
  yield ',"headers":[';
  for (const [index, header] of headers.entries()) {
    yield `${index === 0 ? "" : ","}{"key":`;
    yield* stringJson(Buffer.from(header.key), true);
    yield ',"value":';
    yield* fieldJson(header.value, format === "base64" ? format : "text", "encoding");
    yield "}";
  }
  const truncated = isTruncated(key) || isTruncated(value) || headers.some((each) => isTruncated(each.value));
  const sizes = `"keyBytes":${key?.originalSize ?? null},"valueBytes":${value?.originalSize ?? null}`;
  yield `],${sizes},"truncated":${truncated}${membersOf(record.annotations ?? {})}}`;
}

/** The value, and the member that names its encoding. JSON falls back to text, and text to base64. */
function* fieldJson(field: Field | null, format: RecordFormat, encodingName: string): Pieces {
  let encoding = format;
  if (field === null) {
    yield "null";
  } else if (format === "json" && field.isText && !isTruncated(field) && (yield* withPauses(isJson(field.bytes)))) {
    // As stored, so that no number or member changes. In valid JSON a line break can only be whitespace.
    for (const text of textPieces(field.bytes)) yield text.replace(/[\r\n]/g, " ");
  } else {
    encoding = field.isText ? "text" : "base64";
    yield* stringJson(field.bytes, field.isText);
  }
  yield `,"${encodingName}":"${encoding}"`;
}

function* withPauses<Result>(steps: Steps<Result>): Generator<string, Result, void> {
  for (let step = steps.next(); ; step = steps.next()) {
    yield "";
    if (step.done) return step.value;
  }
}

function* isJson(bytes: Buffer): Steps<boolean> {
  const reader = new JsonReader(bytes);
  try {
    const { depth } = yield* reader.skip();
    reader.expectEnd();
    return depth <= limits.jsonDepth;
  } catch (cause) {
    if (cause instanceof SyntaxError) return false;
    throw cause;
  }
}

function* stringJson(bytes: Buffer, isText: boolean): Pieces {
  yield '"';
  if (isText) for (const text of textPieces(bytes)) yield JSON.stringify(text).slice(1, -1);
  else for (let at = 0; at < bytes.length; at += PIECE_BYTES) yield bytes.toString("base64", at, at + PIECE_BYTES);
  yield '"';
}

function* textPieces(bytes: Buffer): Generator<string> {
  for (let at = 0; at < bytes.length;) {
    const end = characterStart(bytes, at + PIECE_BYTES);
    yield bytes.toString("utf8", at, end);
    at = end;
  }
}
