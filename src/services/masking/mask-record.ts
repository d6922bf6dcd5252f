/** Masks one record: its key, value and headers. A masked key or value becomes text, also if it had a schema. */

import { isUtf8 } from "node:buffer";
import type { RecordHeader } from "../../../protocol/records/builder.ts";
import type { MaskedField, MaskingSpec } from "../../broker/config/policies/masking-rule.ts";
import type { ConsumerRecord } from "../../client/requests/fetched-records.ts";
import { type RecordPart, schemaHeaders, schemaKeyOf } from "../../common/schemas/codec/framing.ts";
import { isObject, type JsonValue, jsonText, parseJsonInput } from "../../common/schemas/codec/json-value.ts";
import { PayloadError } from "../../common/schemas/codec/payload-error.ts";
import type { SchemaValues } from "../search/decode/schemas.ts";
import { RecordSkipped } from "../search/limits.ts";
import { canQuoteRecord } from "./dead-letter-headers.ts";
import { isMaskHeader, MASKED_HEADER, WITHHELD_HEADER } from "./marks.ts";
import { comparable, hide, maskJson, type PathNode, pathTreeOf, STARS } from "./mask-json.ts";
import { showJson, shownTreeOf } from "./show-json.ts";

export type Content = Pick<ConsumerRecord, "key" | "value" | "headers">;

/** Parsing runs on the event loop. */
const DECODED_BYTES_MAX = 2 << 20;

/** The reason is the same for all records: a parser's message would quote them. */
export const WITHHELD: Content = {
  key: null,
  value: null,
  headers: [{ key: WITHHELD_HEADER, value: Buffer.from("It cannot be decoded, and so cannot be masked.") }],
};

const utf8 = new TextDecoder();
const textOf = (bytes: Uint8Array): string | null => (isUtf8(bytes) ? utf8.decode(bytes) : null);
const bytesOf = (value: JsonValue | undefined): Uint8Array | null =>
  value === undefined ? null : Buffer.from(typeof value === "string" ? value : jsonText(value));

export const partOf = (path: string): string => path.split(".", 1)[0] as string;

/** By its schema, or as JSON or text: no format is guessed. @throws PayloadError, RecordSkipped, SchemaPending */
export function decodePart(
  record: ConsumerRecord,
  part: RecordPart,
  isJson: boolean,
  schemas: SchemaValues,
): JsonValue {
  const bytes = record[part] as Uint8Array;
  if (bytes.length > DECODED_BYTES_MAX) throw new PayloadError("it is too large");
  if (schemaKeyOf(record, part) !== null) {
    const decoded = schemas.decode(record, part);
    if (decoded === null) throw new PayloadError("it is not of a known schema");
    return decoded.value;
  }
  const text = textOf(bytes);
  if (text === null) throw new PayloadError("it is not text");
  return isJson ? parseJsonInput(text) : text;
}

type RulePaths = Pick<MaskingSpec, "show" | "fields">;

/** The paths of each rule with `show`. A field that the rule replaces or shortens need not be listed twice. */
const shownListsOf = (rules: readonly RulePaths[]): ReadonlySet<string>[] =>
  rules.flatMap(({ show, fields }) =>
    show ? new Set([...show, ...fields.flatMap(({ path, remove }) => (remove ? [] : path))]) : [],
  );

/** A tree for each of those lists that does not show the whole part. */
export const shownTreesOf = (rules: readonly RulePaths[], part: RecordPart): PathNode[] =>
  shownListsOf(rules).flatMap((list) =>
    list.has(part) ? [] : shownTreeOf([...list].filter((path) => partOf(path) === part)),
  );

/** Shows a field only if every rule with `show` lists it, and then masks the `fields` of all rules. */
export class RecordMask {
  readonly #lists: readonly ReadonlySet<string>[];
  readonly #shown: Readonly<Record<RecordPart, readonly PathNode[]>>;
  readonly #parts: Readonly<Record<RecordPart, PathNode>>;
  readonly #headers: readonly (readonly [name: string, field: MaskedField])[];
  readonly #mark: RecordHeader;
  readonly #schemas: SchemaValues;

  constructor(rules: readonly RulePaths[], schemas: SchemaValues) {
    const fields = rules.flatMap((rule) => rule.fields);
    const of = (part: string): MaskedField[] => fields.filter(({ path }) => partOf(path) === part);
    this.#lists = shownListsOf(rules);
    this.#shown = { key: shownTreesOf(rules, "key"), value: shownTreesOf(rules, "value") };
    this.#parts = { key: pathTreeOf(of("key")), value: pathTreeOf(of("value")) };
    this.#headers = of("headers").map((field) => [comparable(field.path.slice("headers.".length)), field]);
    const masked = new Set(fields.map(({ path }) => path));
    if (this.#lists.length > 0) masked.add("all that are not listed to be shown");
    this.#mark = { key: MASKED_HEADER, value: Buffer.from([...masked].join(", ")) };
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
    const shown = this.#shown[part];
    // Not null, which would look like a tombstone.
    if (shown.some(({ children }) => children.size === 0)) return bytesOf(STARS);
    const hasMembers = paths.children.size > 0 || shown.length > 0;
    let value = decodePart(record, part, hasMembers, this.#schemas);
    if (hasMembers && ![value].flat().every(isObject)) throw new PayloadError("it has no fields");
    if (shown.length > 0) value = showJson(value, shown) ?? {};
    return bytesOf(maskJson(value, [paths]));
  }

  #masks(part: RecordPart): boolean {
    const { ending, children } = this.#parts[part];
    return ending.length > 0 || children.size > 0 || this.#shown[part].length > 0;
  }

  #header(header: RecordHeader): RecordHeader[] {
    const { key, value } = header;
    const isOutdated = (part: RecordPart): boolean => key === schemaHeaders[part] && this.#masks(part);
    if (isMaskHeader(header) || isOutdated("key") || isOutdated("value")) return [];
    // A key or value that is shown whole cannot be decoded without the header that names its schema.
    const namesSchema = key === schemaHeaders.key || key === schemaHeaders.value;
    if (!namesSchema && !this.#lists.every((list) => list.has("headers.*") || list.has(`headers.${key}`))) return [];
    const fields = this.#headers.flatMap(([name, field]) => (name === "*" || name === comparable(key) ? field : []));
    const isError = canQuoteRecord(key);
    if (fields.length === 0) return [isError ? { key, value: bytesOf(STARS) } : header];
    const hidden = bytesOf(hide(isError ? null : value && textOf(value), fields));
    return hidden === null ? [] : [{ key, value: hidden }];
  }
}
