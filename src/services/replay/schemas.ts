/** Gives the records of a file the target's schema ids, and checks that they decode there as the file says. */
import { firstNames } from "../../../base/text.ts";
import { isEvidence } from "../foreign-schemas/evidence.ts";
import {
  type ExportedSchema,
  fetchSchema,
  keyText,
  RECORD_PARTS,
  type RecordPart,
  type SchemaKey,
  wholeOf,
} from "../foreign-schemas/exported-schema.ts";
import { meaningOf } from "../foreign-schemas/meaning.ts";
import { schemaHeaderIn, schemaKeyIn, withSchemaKey } from "../foreign-schemas/prefixes.ts";
import { isDenied, type SchemaInUse, SchemaTranslation } from "../foreign-schemas/translation.ts";
import type { Decoded } from "../search/types.ts";
import { isBySchema } from "./export-schemas.ts";
import type { Content, Replayed } from "./record-file.ts";
import type { DecodedField, ReplayTarget } from "./target.ts";

export interface SchemaOutcome {
  readonly records: readonly Replayed[];
  /** The subjects that got a version. */
  readonly subjects: readonly string[];
  /** What was not checked, as parts of a sentence. */
  readonly unchecked: readonly string[];
}

/** A schema of the file, and the key that its records get. Null: they keep theirs, and cannot be checked. */
interface Translated extends SchemaInUse {
  written: SchemaKey | null;
}

/** Binary data can begin like any number of ids, so only this many are looked up. */
const BARE_KEYS_MAX = 20;

/** A key or value that seems to name a schema, or has a decoded text. */
interface Field {
  readonly index: number;
  readonly part: RecordPart;
  readonly key: SchemaKey | null;
  readonly use: Translated | undefined;
}

/** Call it before any record is sent. A dry run registers nothing. @throws Error that names the line or the schema */
export async function withTargetSchemas(
  target: ReplayTarget<Content>,
  given: readonly Replayed[],
  isDryRun: boolean,
): Promise<SchemaOutcome> {
  const fields = fieldsOf(given);
  if (fields.length === 0) return { records: given, subjects: [], unchecked: [] };
  const uses = new Set<Translated>();
  const doubtful = new Set<Translated>();
  for (const { index, part, use } of fields) {
    if (use === undefined || uses.has(use)) continue;
    (isEvidence(use.schema, given[index] as Replayed, part, use.key) ? uses : doubtful).add(use);
  }
  // Only the schemas that are to be registered need the registry. Without it, the other records go unchecked.
  let hasFailed = false;
  const unreadable = (failure: unknown): undefined => {
    hasFailed ||= !isDenied(failure);
  };
  const opening = fields.some(({ key }) => key !== null) ? target.registry() : null;
  const registry = (await (uses.size > 0 ? opening : opening?.catch(unreadable))) ?? null;
  /** Null if it is not registered, and undefined if that is unknown. */
  const lookUp = async (key: SchemaKey, part: RecordPart): Promise<ExportedSchema | null | undefined> =>
    registry === null || hasFailed ? undefined : fetchSchema(registry, key, `${target.name}-${part}`).catch(unreadable);
  const translation = registry && new SchemaTranslation(registry, target.name, isDryRun);
  // The oldest first, so that each is compatible with the one before it, and the newest becomes the latest.
  for (const use of [...uses].sort((a, b) => (a.schema.version ?? 0) - (b.schema.version ?? 0)))
    use.written = (await translation?.keyFor(use)) ?? null;
  for (const use of doubtful.difference(uses)) {
    const ours = await lookUp(use.key, use.part);
    if (ours && meaningOf(wholeOf(use.schema), wholeOf(ours)) === "same") use.written = use.key;
  }

  const records = [...given];
  const uncheckedKeys = new Set<SchemaKey>();
  const isReadable = new Map<SchemaKey, boolean>();
  const bareKeys = new Map<SchemaKey, RecordPart>();
  const keptKeys = new Set<SchemaKey>();
  const checked: Field[] = [];
  for (const field of fields) {
    const { index, part, key, use } = field;
    const record = records[index] as Replayed;
    if (use !== undefined && use.written === null && !uses.has(use)) {
      keptKeys.add(use.key);
      continue;
    }
    if (key !== null && use === undefined && record.exported?.[part].decoded === undefined) {
      if (bareKeys.size < BARE_KEYS_MAX) bareKeys.set(key, part);
      continue;
    }
    if (use !== undefined && use.written !== null && use.written !== key)
      records[index] = withSchemaKey(record, part, use.written);
    if (key !== null && use === undefined && !isReadable.has(key))
      isReadable.set(key, (await lookUp(key, part)) !== undefined);
    if (key !== null && (use === undefined ? !isReadable.get(key) : use.written === null)) uncheckedKeys.add(key);
    else if (record.exported?.[part].decoded !== undefined) checked.push(field);
  }

  for (const [key, part] of bareKeys) if ((await lookUp(key, part)) || hasFailed) keptKeys.add(key);

  const { mismatch, skipped } = await target.checkDecoded(checked.map((each) => decodedFieldOf(records, each)));
  if (mismatch !== null) throw new Error(mismatchText(records, checked[mismatch] as Field));
  const keys = firstNames([...uncheckedKeys].map(keyText));
  const subjects = [...(translation?.changedSubjects ?? [])];
  const withoutFailure = registry === null ? "no schema registry is known" : "you may not read or register it";
  const why = hasFailed ? "the schema registry cannot be reached or used" : withoutFailure;
  const kept = `the records that begin like ${firstNames([...keptKeys].map(keyText))} keep their bytes unchecked`;
  const unknown =
    isDryRun && subjects.length > 0
      ? "a dry run does not check the records of new schemas"
      : `the records with ${keys} keep their bytes unchecked, because ${why}`;
  const unchecked = [
    ...(keys === "" ? [] : [unknown]),
    ...(keptKeys.size === 0 ? [] : [`${kept}, because the file has no such schema of their topic`]),
    ...(skipped === 0 ? [] : [`${skipped} of the keys and values were too large to compare with their decoded text`]),
  ];
  return { records, subjects, unchecked };
}

/**
 * A schema applies from its line on, so exports of several clusters can be joined. The first one with an id also
 * applies to the lines before it, so an export can be sorted.
 */
function fieldsOf(records: readonly Replayed[]): Field[] {
  const fields: Field[] = [];
  for (const part of RECORD_PARTS) {
    const current = new Map<SchemaKey | null, Translated>();
    const defined = new Map<Replayed, Translated>();
    for (const record of records) {
      const schema = record.exported?.[part].schema;
      const key = schema === undefined ? null : schemaKeyIn(record, part);
      if (schema === undefined || key === null) continue;
      const use = { key, part, topic: record.topic ?? "", schema, written: null };
      defined.set(record, use);
      if (!current.has(key)) current.set(key, use);
    }
    for (const [index, record] of records.entries()) {
      const { decoded, schema } = record.exported?.[part] ?? {};
      // Other binary data can begin like a schema id. The export has then decoded it in another way.
      const key = decoded === undefined || isBySchema(record, part, decoded) ? schemaKeyIn(record, part) : null;
      const own = schema === undefined ? undefined : defined.get(record);
      if (own !== undefined) current.set(own.key, own);
      const use = current.get(key);
      // No registry gives out the id 0, with which all small 64-bit numbers begin.
      if (use !== undefined || decoded !== undefined || (key !== null && key !== 0))
        fields.push({ index, part, key, use });
    }
  }
  return fields;
}

function decodedFieldOf(records: readonly Replayed[], { index, part }: Field): DecodedField {
  const record = records[index] as Replayed;
  const decoded = record.exported?.[part].decoded as Decoded;
  const { format, text } = decoded;
  const header = schemaHeaderIn(record, part);
  return { bytes: record[part] ?? "", header, format: isBySchema(record, part, decoded) ? "schema" : format, text };
}

function mismatchText(records: readonly Replayed[], { index, part, key, use }: Field): string {
  const line = `Line ${records[index]?.exported?.line} cannot be imported:`;
  const edited = `An import sends the bytes in ${part}. To send those, remove ${part}Decoded; to send another ${part}, produce it.`;
  if (key === null || use !== undefined) return `${line} its ${part}Decoded is not what its ${part} holds. ${edited}`;
  return `${line} with this cluster's ${keyText(key)}, its ${part} does not decode to its ${part}Decoded, and the file does not have its schema. Export the records again, and keep the lines that have ${part}Schema. Or ${part}Decoded was edited. ${edited}`;
}
