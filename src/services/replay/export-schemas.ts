/** Adds each schema to the first record of an export that uses it. The console runs this too. */
import { isEvidence } from "../foreign-schemas/evidence.ts";
import {
  type ExportedSchema,
  fetchSchema,
  keyText,
  nullIfMissing,
  RECORD_PARTS,
  type RecordPart,
  type RegistryApi,
  type SchemaKey,
} from "../foreign-schemas/exported-schema.ts";
import { type Base64Record, schemaHeaderIn, schemaKeyIn } from "../foreign-schemas/prefixes.ts";
import { isDenied } from "../foreign-schemas/translation.ts";
import type { Annotations, Decoded } from "../search/types.ts";
import { contentOf } from "./record-file.ts";

export type SchemaMembers = { [Part in RecordPart as `${Part}Schema`]?: ExportedSchema };

const SCHEMA_FORMATS = ["avro", "json", "protobuf"];

/** Protobuf is also the format of a guess without a schema. A schema that is found by its GUID may have no id. */
export function isBySchema(record: Base64Record, part: RecordPart, { format, schemaId }: Decoded): boolean {
  if (schemaId !== undefined) return true;
  const mayBeGuess = format === "protobuf" && schemaHeaderIn(record, part) === null;
  return SCHEMA_FORMATS.includes(format) && !mayBeGuess && schemaKeyIn(record, part) !== null;
}

export class SchemaExport {
  readonly #registry: RegistryApi;
  readonly #topic: string;
  readonly #onFailure: (reason: string) => void;
  readonly #done = { key: new Set<SchemaKey>(), value: new Set<SchemaKey>() };

  /** `onFailure` gets the end of a sentence. An import then checks the records against their decoded text. */
  constructor(registry: RegistryApi, topic: string, onFailure: (reason: string) => void) {
    this.#registry = registry;
    this.#topic = topic;
    this.#onFailure = onFailure;
  }

  has(part: RecordPart, key: SchemaKey): boolean {
    return this.#done[part].has(key);
  }

  /** Null unless the record, a parsed line, is the first with a schema. Await the result before the next call. */
  membersOf(record: Annotations & { readonly headers: readonly unknown[] }): Promise<SchemaMembers> | null {
    let wanted: [RecordPart, SchemaKey][] | null = null;
    for (const part of RECORD_PARTS) {
      const decoded = part === "key" ? record.keyDecoded : record.valueDecoded;
      if (decoded === undefined || !SCHEMA_FORMATS.includes(decoded.format)) continue;
      // A header may name the same schema by its GUID.
      if (decoded.schemaId !== undefined && this.has(part, decoded.schemaId) && record.headers.length === 0) continue;
      const content = contentOf(record);
      const key = isBySchema(content, part, decoded) ? schemaKeyIn(content, part) : null;
      if (key === null || this.has(part, key)) continue;
      this.#done[part].add(key);
      wanted = [...(wanted ?? []), [part, key]];
    }
    return wanted && this.#fetch(wanted, contentOf(record));
  }

  async #fetch(wanted: readonly [RecordPart, SchemaKey][], record: Base64Record): Promise<SchemaMembers> {
    const members: SchemaMembers = {};
    for (const [part, key] of wanted) {
      try {
        const schema = await fetchSchema(this.#registry, key, `${this.#topic}-${part}`);
        if (schema === null) throw new Error("it is not registered");
        members[`${part}Schema`] = await this.#withEvidence(schema, { ...record, topic: this.#topic }, part, key);
      } catch (cause) {
        this.#onFailure(`${keyText(key)} could not be read: ${(cause as Error).message.replace(/\.$/, "")}`);
      }
    }
    return members;
  }

  /** Of the subjects that have the schema, it names one that tells an import that the record uses it. */
  async #withEvidence(
    schema: ExportedSchema,
    record: Base64Record & { readonly topic: string },
    part: RecordPart,
    key: SchemaKey,
  ): Promise<ExportedSchema> {
    if (typeof key === "string" || (schema.subject !== undefined && isEvidence(schema, record, part, key)))
      return schema;
    const versions = await this.#registry
      .request<{ subject: string; version: number }[]>("GET", `/schemas/ids/${key}/versions?deleted=true`)
      .catch((failure) => (isDenied(failure) ? null : nullIfMissing(failure)));
    const found = versions?.find(({ subject }) => isEvidence({ ...schema, subject }, record, part, key));
    const { subject, version } = found ?? versions?.[0] ?? schema;
    return { ...schema, subject, version };
  }
}
