/** Masks one record: its key, value and headers. A masked key or value becomes text, also if it had a schema. */
import { isUtf8 } from "node:buffer";
import type { RecordHeader } from "../../../protocol/records/builder.ts";
import type { MaskedField } from "../../broker/config/policies/masking-rule.ts";
import type { ConsumerRecord } from "../../client/requests/fetched-records.ts";
import { type RecordPart, schemaHeaders, schemaKeyOf } from "../../common/schemas/codec/framing.ts";
import { isObject, type JsonValue, jsonText, parseJsonInput } from "../../common/schemas/codec/json-value.ts";
import { PayloadError } from "../../common/schemas/codec/payload-error.ts";
import type { SchemaDecoders } from "../search/decode/schemas.ts";
import { RecordSkipped } from "../search/limits.ts";
import { isMaskHeader, MASKED_HEADER, WITHHELD_HEADER } from "./marks.ts";
import { comparable, hide, maskJson, type PathRest, restOf } from "./mask-json.ts";

export type Content = Pick<ConsumerRecord, "key" | "value" | "headers">;

/** Parsing runs on the event loop. */
const DECODED_BYTES_MAX = 2 << 20;

/** The reason is the same for all records: a parser's message would quote them. */
export const WITHHELD: Content = {
  key: null,
  value: null,
  headers: [{ key: WITHHELD_HEADER, value: Buffer.from("It cannot be decoded, and so cannot be masked.") }],
};

const textOf = (bytes: Uint8Array): string | null => (isUtf8(bytes) ? new TextDecoder().decode(bytes) : null);
const bytesOf = (value: JsonValue | undefined): Uint8Array | null =>
  value === undefined ? null : Buffer.from(typeof value === "string" ? value : jsonText(value));

export class RecordMask {
  readonly #parts: Readonly<Record<RecordPart, readonly PathRest[]>>;
  readonly #headers: readonly (readonly [name: string, field: MaskedField])[];
  readonly #mark: RecordHeader;
  readonly #schemas: SchemaDecoders;

  constructor(fields: readonly MaskedField[], schemas: SchemaDecoders) {
    const of = (part: string): MaskedField[] => fields.filter(({ path }) => path.split(".")[0] === part);
    this.#parts = { key: of("key").map(restOf), value: of("value").map(restOf) };
    this.#headers = of("headers").map((field) => [comparable(field.path.slice("headers.".length)), field]);
    this.#mark = { key: MASKED_HEADER, value: Buffer.from([...new Set(fields.map(({ path }) => path))].join(", ")) };
    this.#schemas = schemas;
  }

  /** @throws SchemaPending */
  apply(record: ConsumerRecord): Content {
    try {
      const [key, value] = [this.#part(record, "key"), this.#part(record, "value")];
      return { key, value, headers: [...record.headers.flatMap((header) => this.#header(header)), this.#mark] };
    } catch (failure) {
      if (failure instanceof PayloadError || failure instanceof RecordSkipped) return WITHHELD;
      throw failure;
    }
  }

  #part(record: ConsumerRecord, part: RecordPart): Uint8Array | null {
    const [bytes, rests] = [record[part], this.#parts[part]];
    if (bytes === null || rests.length === 0) return bytes;
    const whole = rests.flatMap(({ field, names }) => (names.length === 0 ? field : []));
    if (whole.some(({ keepLast }) => keepLast === undefined)) return bytesOf(hide(null, whole));
    const hasMembers = whole.length < rests.length;
    const decoded = this.#decode(record, part, hasMembers);
    if (hasMembers && ![decoded].flat().every(isObject)) throw new PayloadError("it has no fields");
    return bytesOf(maskJson(decoded, rests));
  }

  /** By its schema, or as JSON or text: no format is guessed. @throws PayloadError, RecordSkipped, SchemaPending */
  #decode(record: ConsumerRecord, part: RecordPart, isJson: boolean): JsonValue {
    const bytes = record[part] as Uint8Array;
    if (bytes.length > DECODED_BYTES_MAX) throw new PayloadError("it is too large");
    const isFramed = schemaKeyOf(record, part) !== null;
    const text = isFramed ? (this.#schemas.decode(record, part)?.text ?? null) : textOf(bytes);
    if (text === null) throw new PayloadError("it is neither text nor of a known schema");
    return isFramed || isJson ? parseJsonInput(text) : text;
  }

  #header(header: RecordHeader): RecordHeader[] {
    const { key, value } = header;
    const isOutdated = (part: RecordPart): boolean => key === schemaHeaders[part] && this.#parts[part].length > 0;
    if (isMaskHeader(header) || isOutdated("key") || isOutdated("value")) return [];
    const fields = this.#headers.flatMap(([name, field]) => (name === "*" || name === comparable(key) ? field : []));
    if (fields.length === 0) return [header];
    const hidden = bytesOf(hide(value && textOf(value), fields));
    return hidden === null ? [] : [{ key, value: hidden }];
  }
}
