/** Masks one record: its key, value and headers. A masked key or value becomes text, also if it had a schema. */
import { isUtf8 } from "node:buffer";
import type { RecordHeader } from "../../../protocol/records/builder.ts";
import type { MaskedField } from "../../broker/config/policies/masking-rule.ts";
import type { ConsumerRecord } from "../../client/requests/fetched-records.ts";
import { type RecordPart, schemaHeaders, schemaKeyOf } from "../../common/schemas/codec/framing.ts";
import { isObject, type JsonValue, jsonText, parseJsonInput } from "../../common/schemas/codec/json-value.ts";
import { PayloadError } from "../../common/schemas/codec/payload-error.ts";
import type { SchemaValues } from "../search/decode/schemas.ts";
import { RecordSkipped } from "../search/limits.ts";
import { isMaskHeader, MASKED_HEADER, WITHHELD_HEADER } from "./marks.ts";
import { comparable, hide, maskJson, type PathNode, pathTreeOf } from "./mask-json.ts";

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
  readonly #parts: Readonly<Record<RecordPart, PathNode>>;
  readonly #headers: readonly (readonly [name: string, field: MaskedField])[];
  readonly #mark: RecordHeader;
  readonly #schemas: SchemaValues;

  constructor(fields: readonly MaskedField[], schemas: SchemaValues) {
    const of = (part: string): MaskedField[] => fields.filter(({ path }) => path.split(".")[0] === part);
    this.#parts = { key: pathTreeOf(of("key")), value: pathTreeOf(of("value")) };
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
    const [bytes, paths] = [record[part], this.#parts[part]];
    if (bytes === null || !this.#masks(part)) return bytes;
    if (paths.ending.some(({ keepLast }) => keepLast === undefined)) return bytesOf(hide(null, paths.ending));
    const hasMembers = paths.children.size > 0;
    const value = this.#decode(record, part, hasMembers);
    if (hasMembers && ![value].flat().every(isObject)) throw new PayloadError("it has no fields");
    return bytesOf(maskJson(value, [paths]));
  }

  #masks(part: RecordPart): boolean {
    const { ending, children } = this.#parts[part];
    return ending.length > 0 || children.size > 0;
  }

  /** By its schema, or as JSON or text: no format is guessed. @throws PayloadError, RecordSkipped, SchemaPending */
  #decode(record: ConsumerRecord, part: RecordPart, isJson: boolean): JsonValue {
    const bytes = record[part] as Uint8Array;
    if (bytes.length > DECODED_BYTES_MAX) throw new PayloadError("it is too large");
    if (schemaKeyOf(record, part) !== null) {
      const decoded = this.#schemas.decode(record, part);
      if (decoded === null) throw new PayloadError("it is not of a known schema");
      return decoded.value;
    }
    const text = textOf(bytes);
    if (text === null) throw new PayloadError("it is not text");
    return isJson ? parseJsonInput(text) : text;
  }

  #header(header: RecordHeader): RecordHeader[] {
    const { key, value } = header;
    const isOutdated = (part: RecordPart): boolean => key === schemaHeaders[part] && this.#masks(part);
    if (isMaskHeader(header) || isOutdated("key") || isOutdated("value")) return [];
    const fields = this.#headers.flatMap(([name, field]) => (name === "*" || name === comparable(key) ? field : []));
    if (fields.length === 0) return [header];
    const hidden = bytesOf(hide(value && textOf(value), fields));
    return hidden === null ? [] : [{ key, value: hidden }];
  }
}
