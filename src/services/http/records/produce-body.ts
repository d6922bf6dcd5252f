/** Finds the records in the body of a produce request, and decodes them one at a time. */
import { isUtf8 } from "node:buffer";
import type { Steps } from "../../../../base/slices.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import type { RecordHeader } from "../../../../protocol/records/builder.ts";
import { validating } from "../../../common/http/body.ts";
import { badRequest } from "../../../common/http/errors.ts";
import { limits } from "../../../common/http/limits.ts";
import { OPEN_ARRAY, OPEN_OBJECT } from "../../../common/json/characters.ts";
import { JsonReader, type Span } from "../../../common/json/reader.ts";
import { JsonWriter } from "../../../common/json/writer.ts";
import { isMaskHeader } from "../../masking/marks.ts";
import type { RecordFormat } from "../api-types.ts";

export interface DecodedRecord {
  key: Uint8Array | null;
  value: Uint8Array | null;
  headers: readonly RecordHeader[];
  partition: number | undefined;
  timestamp: number | undefined;
}

export interface ProduceBody {
  readonly bytes: Buffer;
  /** REST Proxy's records have no headers or timestamp. */
  readonly isProxy: boolean;
  readonly format: RecordFormat;
  /** Of each record in `bytes`. */
  readonly starts: readonly number[];
  readonly largestRecordBytes: number;
  /** Replaces `RecordDecoder`. `bytesMax`: of a key and a value together. */
  readonly decoder?: (bytesMax: number) => Decoder;
  /** The members that name a schema, without those that are null. Undefined if there are none. */
  readonly schemaMembers?: ReadonlyMap<string, Span> | undefined;
  /** For the keys and values that have a schema. */
  readonly encoders?: { readonly key?: FieldEncoder; readonly value?: FieldEncoder };
}

/** Takes JSON text. The message of its KafkaError starts with `name`. */
export type FieldEncoder = (json: Uint8Array, name: string) => Uint8Array;

export type Decoder = Pick<RecordDecoder, "decode" | "free">;

export const decoderOf = (body: ProduceBody, bytesMax: number): Decoder =>
  body.decoder?.(bytesMax) ?? new RecordDecoder(body, bytesMax);

const formats: readonly RecordFormat[] = ["text", "json", "base64"];
const schemaNames = ["keySchema", "valueSchema"];
const proxySchemaNames = ["key_schema", "key_schema_id", "value_schema", "value_schema_id"];
const INT32_MAX = 0x7fff_ffff;
const noHeaders: readonly RecordHeader[] = [];

function emptyRecord(): DecodedRecord {
  return { key: null, value: null, headers: noHeaders, partition: undefined, timestamp: undefined };
}

const shortened = (name: string): string => (name.length > 60 ? `${name.slice(0, 60)}…` : name);

/** Checks the syntax of the whole body. Only REST Proxy's route gives a format. @throws KafkaError */
export function scanBody(bytes: Buffer, proxyFormat?: RecordFormat): Steps<ProduceBody> {
  return validating(scanMembers(new JsonReader(bytes), proxyFormat));
}

function* scanMembers(reader: JsonReader, proxyFormat?: RecordFormat): Steps<ProduceBody> {
  const isProxy = proxyFormat !== undefined;
  if (reader.peek() !== OPEN_OBJECT) {
    yield* reader.skip();
    throw badRequest("body must be object");
  }
  let format = proxyFormat ?? "text";
  let records: Pick<ProduceBody, "starts" | "largestRecordBytes"> | null = null;
  let schemaMembers: Map<string, Span> | undefined;
  for (let name = reader.firstName(); name !== null; name = reader.nextName()) {
    if (name === "records") {
      // Keeping only the last would drop records in silence.
      if (records !== null) throw badRequest("body must not have records twice");
      records = yield* scanRecords(reader, isProxy ? limits.proxiedRecords : limits.producedRecords);
      continue;
    }
    const span = yield* reader.skip();
    const namesSchema = (isProxy ? proxySchemaNames : schemaNames).includes(name);
    if (namesSchema && !reader.isNull(span)) schemaMembers = (schemaMembers ?? new Map()).set(name, span);
    if (namesSchema) continue;
    if (isProxy || name !== "format") throw badRequest(`body must NOT have additional properties: ${shortened(name)}`);
    format = reader.stringAt(span) as RecordFormat;
    if (!formats.includes(format)) throw badRequest(`body/format must be one of ${formats.join(", ")}`);
  }
  reader.expectEnd();
  if (records === null) throw badRequest("body must have required property 'records'");
  return { bytes: reader.bytes, isProxy, format, schemaMembers, ...records };
}

function* scanRecords(reader: JsonReader, countMax: number): Steps<Pick<ProduceBody, "starts" | "largestRecordBytes">> {
  if (reader.peek() !== OPEN_ARRAY) throw badRequest("body/records must be array");
  const starts: number[] = [];
  let largestRecordBytes = 0;
  for (let hasItem = reader.firstItem(); hasItem; hasItem = reader.nextItem()) {
    const { start, end } = yield* reader.skip();
    if (starts.push(start) > countMax) throw badRequest(`body/records must NOT have more than ${countMax} items`);
    largestRecordBytes = Math.max(largestRecordBytes, end - start);
  }
  if (starts.length === 0) throw badRequest("body/records must NOT have fewer than 1 items");
  return { starts, largestRecordBytes };
}

/** The message of an error continues the record's path, as in `body/records/7` + `/value must be a string`. */
export class RecordDecoder {
  readonly #body: ProduceBody;
  readonly #bytesMax: number;
  readonly #reader: JsonReader;
  readonly #writer: JsonWriter;
  readonly #isUtf8: boolean;

  /** `bytesMax`: of a key and a value together. */
  constructor(body: ProduceBody, bytesMax: number) {
    this.#body = body;
    this.#bytesMax = bytesMax;
    this.#reader = new JsonReader(body.bytes);
    this.#writer = new JsonWriter(body.bytes, { bytesMax, keepsDigits: !body.isProxy });
    this.#isUtf8 = isUtf8(body.bytes);
  }

  /** @throws KafkaError if the record is invalid */
  *decode(index: number): Steps<DecodedRecord> {
    const reader = this.#reader;
    const { isProxy, format, starts } = this.#body;
    reader.at = starts[index] as number;
    if (reader.peek() !== OPEN_OBJECT) throw badRequest(" must be object");
    const record = emptyRecord();
    for (let name = reader.firstName(); name !== null; name = reader.nextName()) {
      if (name === "headers" && !isProxy) {
        record.headers = yield* this.#headers();
        if (record.headers.some(isMaskHeader)) throw badRequest(" comes from a masked view, and is not the original");
        continue;
      }
      const span = reader.skipScalar() ?? (yield* reader.skip());
      if (name === "key" || name === "value") {
        const encode = this.#body.encoders?.[name];
        if (encode !== undefined) record[name] = yield* this.#encoded(span, name, encode);
        else record[name] = format === "json" ? yield* this.#json(span, name) : this.#string(span, name, format);
      } else if (name === "partition") {
        record.partition = isProxy && reader.isNull(span) ? undefined : this.#integer(span, name, INT32_MAX);
      } else {
        if (isProxy || name !== "timestamp")
          throw badRequest(` must NOT have additional properties: ${shortened(name)}`);
        record.timestamp = this.#integer(span, name, Number.MAX_SAFE_INTEGER);
      }
    }
    if ((record.key?.length ?? 0) + (record.value?.length ?? 0) > this.#bytesMax) throw this.#tooLarge();
    return record;
  }

  /** It must not be used again. */
  free(): void {
    this.#writer.free();
  }

  #tooLarge(): KafkaError {
    return new KafkaError("MESSAGE_TOO_LARGE", ` is larger than the ${this.#bytesMax} bytes that the topic accepts`);
  }

  #requireUtf8(start: number, end: number, field: string): void {
    if (!this.#isUtf8 && !isUtf8(this.#body.bytes.subarray(start, end))) throw badRequest(`/${field} is not UTF-8`);
  }

  *#json(span: Span, field: string): Steps<Uint8Array | null> {
    if (this.#reader.isNull(span)) return null;
    if (span.depth > limits.jsonDepth) throw badRequest(`/${field} is nested deeper than ${limits.jsonDepth} levels`);
    this.#requireUtf8(span.start, span.end, field);
    const bytes = yield* this.#writer.write(span);
    if (bytes === null) throw this.#tooLarge();
    return bytes;
  }

  /** In a body of base64, the base64 holds the JSON. */
  *#encoded(span: Span, field: string, encode: FieldEncoder): Steps<Uint8Array | null> {
    if (this.#reader.isNull(span)) return null;
    yield;
    const { bytes, format } = this.#body;
    const json = format === "base64" ? this.#string(span, field, format) : bytes.subarray(span.start, span.end);
    return encode(json as Uint8Array, `/${field}`);
  }

  #string(span: Span, field: string, format: RecordFormat): Uint8Array | null {
    if (this.#reader.isNull(span)) return null;
    this.#requireUtf8(span.start, span.end, field);
    const plain = format === "base64" ? null : this.#reader.plainStringAt(span);
    if (plain !== null) return plain;
    const text = this.#reader.stringAt(span);
    if (text === null) {
      const advice = this.#body.isProxy || field === "headers" ? "" : '; for other JSON values set "format": "json"';
      throw badRequest(`/${field} must be a string${advice}`);
    }
    if (format !== "base64") return Buffer.from(wellFormed(text, field));
    // Buffer.from skips what it cannot decode.
    const bytes = Buffer.from(text, "base64");
    const canonical = bytes.toString("base64");
    if (canonical !== text.padEnd(canonical.length, "=")) throw badRequest(`/${field} is not valid base64`);
    return bytes;
  }

  /** REST Proxy also takes the digits as a string. */
  #integer(span: Span, field: string, max: number): number {
    const text = this.#body.bytes.toString("latin1", span.start, Math.min(span.end, span.start + 33));
    const value = Number(this.#body.isProxy ? text.replace(/^"(\d+)"$/, "$1") : text);
    if (text.length <= 32 && Number.isInteger(value) && value >= 0 && value <= max) return value;
    throw badRequest(`/${field} must be integer, from 0 to ${max}`);
  }

  *#headers(): Steps<RecordHeader[]> {
    const reader = this.#reader;
    const start = reader.at;
    const format = this.#body.format === "base64" ? "base64" : "text";
    const headers: RecordHeader[] = [];
    const add = (key: string, value: Span): void => {
      const count = headers.push({ key: wellFormed(key, "headers"), value: this.#string(value, "headers", format) });
      if (count > limits.recordHeaders) throw badRequest(`/headers must NOT have more than ${limits.recordHeaders}`);
    };
    if (reader.peek() === OPEN_OBJECT) {
      for (let key = reader.firstName(); key !== null; key = reader.nextName()) add(key, yield* reader.skip());
    } else if (reader.peek() === OPEN_ARRAY) {
      for (let hasItem = reader.firstItem(); hasItem; hasItem = reader.nextItem())
        add(...(yield* this.#listedHeader()));
    } else {
      throw badRequest("/headers must be object or array");
    }
    this.#requireUtf8(start, reader.at, "headers");
    return headers;
  }

  *#listedHeader(): Steps<[key: string, value: Span]> {
    const reader = this.#reader;
    const malformed = () => badRequest('/headers must list objects with only a string "key" and a "value"');
    if (reader.peek() !== OPEN_OBJECT) throw malformed();
    let key: string | null = null;
    let value: Span | null = null;
    for (let name = reader.firstName(); name !== null; name = reader.nextName()) {
      if (name === "key") key = reader.stringAt(yield* reader.skip());
      else if (name === "value") value = yield* reader.skip();
      else throw malformed();
    }
    if (key === null || value === null) throw malformed();
    return [key, value];
  }
}

function wellFormed(text: string, field: string): string {
  if (text.isWellFormed()) return text;
  throw badRequest(`/${field} has an unpaired surrogate, which UTF-8 cannot encode`);
}
