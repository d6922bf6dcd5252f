/** Debezium's ExtractNewRecordState: replaces a change's envelope with the row. */

import { ConfigError, DataError } from "../api/errors.ts";
import type { Transform } from "../api/processing.ts";
import type { ConnectRecord, Header } from "../api/records.ts";
import { type Field, type Schema, type Struct, type StructSchema, setField, type Value } from "../api/schema.ts";
import type { ConfigOf, RawConfig, Settings } from "../api/settings.ts";
import { abandonsReading, endsReading } from "../values/reading-header.ts";
import { fieldOf, isStruct, OPTIONAL_STRING, perSchema, STRING } from "../values/schemas.ts";
import {
  copyFields,
  defineTransform,
  fieldValue,
  replaceNullSetting,
  requireStruct,
  requireStructSchema,
  structLike,
} from "./common.ts";

const settings = {
  "delete.tombstone.handling.mode": {
    type: "string",
    default: "tombstone",
    oneOf: ["tombstone", "delete-to-tombstone", "drop", "rewrite", "rewrite-with-tombstone"],
    doc: "Whether a delete becomes a null value, is dropped, or becomes the old row with __deleted=true.",
  },
  "delete.handling.mode": {
    type: "string",
    default: null,
    oneOf: ["drop", "rewrite", "none"],
    doc: "With drop.tombstones, the older form of delete.tombstone.handling.mode.",
  },
  "drop.tombstones": { type: "boolean", default: null, doc: "Whether tombstones are dropped, in that older form." },
  "add.fields": {
    type: "list",
    default: [],
    doc: "Fields of the envelope to add to the row, such as op or source.lsn:position.",
  },
  "add.fields.prefix": { type: "string", default: "__", doc: "The start of the names of added fields." },
  "add.headers": { type: "list", default: [], doc: "Fields of the envelope to add as headers." },
  "add.headers.prefix": { type: "string", default: "__", doc: "The start of the names of added headers." },
  "route.by.field": { type: "string", default: "", doc: "The column whose value replaces the topic." },
  "drop.fields.header.name": { type: "string", default: "", doc: "The header that lists fields to remove." },
  "drop.fields.from.key": { type: "boolean", default: false, doc: "Whether those fields leave the key too." },
  "drop.fields.keep.schema.compatible": {
    type: "boolean",
    default: true,
    doc: "Whether only optional fields are removed.",
  },
  ...replaceNullSetting,
} as const satisfies Settings;

type Config = ConfigOf<typeof settings>;

const PURPOSE = "extracting the new record state";
const DELETED: Field = { name: "__deleted", schema: OPTIONAL_STRING };

/** An entry of `add.fields` or `add.headers`. */
interface Reference {
  readonly parent: string | null;
  readonly field: string;
  readonly newName: string;
}

interface Addition extends Field {
  read(envelope: Struct): Value;
}

function parentOf(field: string): string | null {
  if (["op", "ts_ms", "ts_us", "ts_ns"].includes(field)) return null;
  return ["id", "total_order", "data_collection_order"].includes(field) ? "transaction" : "source";
}

function referencesOf(config: Config, setting: "add.fields" | "add.headers"): Reference[] {
  return config[setting].map((entry) => {
    const [, parent, field, alias] = /^(?:([^.:]+)\.)?([^.:]+)(?::([^:]+))?$/.exec(entry) ?? [];
    if (field === undefined) throw new ConfigError(setting, `Expected [struct.]field[:name] in ${setting}: ${entry}`);
    const name = alias ?? (parent === undefined ? field : `${parent}_${field}`);
    return { parent: parent ?? parentOf(field), field, newName: config[`${setting}.prefix`] + name };
  });
}

/** A field that its struct lacks is looked for in the envelope, and left out if that lacks it too. */
function additionsOf(references: readonly Reference[], envelope: StructSchema): Addition[] {
  return references.flatMap(({ parent, field, newName }) => {
    const parentSchema = parent === null ? undefined : fieldOf(envelope, parent)?.schema;
    const nested = parentSchema?.type === "struct" ? fieldOf(parentSchema, field) : undefined;
    const found = nested ?? fieldOf(envelope, field);
    if (found === undefined) return [];
    const { defaultValue: _, ...schema } = found.schema;
    const read = (value: Struct): Value => {
      const holder = nested === undefined || parent === null ? value : value[parent];
      return isStruct(holder) ? (holder[field] ?? null) : null;
    };
    return { name: newName, schema: { ...schema, optional: true }, read };
  });
}

function topicOf(record: ConnectRecord, row: Struct, schema: StructSchema, name: string): string {
  const field = fieldOf(schema, name);
  if (field?.schema.type !== "string")
    throw new DataError(`route.by.field: ${record.topic} has no string field ${name}`);
  const topic = fieldValue(row, field, true);
  return typeof topic === "string" && topic.trim() !== "" ? topic : record.topic;
}

function fieldDropper(config: Config): Transform {
  const SHAPES_MAX = 64;
  const shapesOf = perSchema((_: Schema) => new Map<string, StructSchema>());
  const without = (schema: Schema | null | undefined, value: Value | undefined, names: readonly Value[]) => {
    if (schema?.type !== "struct" || !isStruct(value)) return { schema: schema ?? null, value: value ?? null };
    const isKept = (field: Field): boolean =>
      !names.includes(field.name) || (config["drop.fields.keep.schema.compatible"] && !field.schema.optional);
    const fields = schema.fields.filter(isKept);
    if (fields.length === schema.fields.length) return { schema, value };
    const shapes = shapesOf(schema);
    const shape = schema.fields.map((field) => Number(isKept(field))).join("");
    const reduced = shapes.get(shape) ?? structLike(schema, fields);
    if (shapes.size < SHAPES_MAX) shapes.set(shape, reduced);
    return { schema: reduced, value: copyFields(value, fields, true) };
  };
  return (record) => {
    const header = record.headers?.find(({ key }) => key === config["drop.fields.header.name"]);
    const names = header?.value ?? null;
    if (names === null) return record;
    if (!Array.isArray(names)) throw new DataError(`The header ${header?.key} must be an array of field names`);
    const { schema: valueSchema, value } = without(record.valueSchema, record.value, names);
    const key = without(record.keySchema, record.key, config["drop.fields.from.key"] ? names : []);
    return { ...record, valueSchema, value, keySchema: key.schema, key: key.value };
  };
}

/** What depends only on an envelope's schema. */
function planner(config: Config, isRewrite: boolean) {
  const [fields, headers] = [referencesOf(config, "add.fields"), referencesOf(config, "add.headers")];
  return perSchema((schema: Schema) => {
    const envelope = requireStructSchema(schema, PURPOSE);
    const after = fieldOf(envelope, "after");
    if (after === undefined) throw new DataError(`The envelope ${schema.name} has no field after`);
    const row = requireStructSchema(after.schema, PURPOSE);
    const added = additionsOf(fields, envelope);
    const all = [
      ...row.fields,
      ...(isRewrite ? [DELETED] : []),
      ...added.map(({ name, schema }) => ({ name, schema })),
    ];
    return { row, added, headers: additionsOf(headers, envelope), valueSchema: structLike(row, all) };
  });
}

/** What becomes of a delete, and whether the tombstone after it stays. The older settings count only on their own. */
function deleteHandling(config: Config, raw: RawConfig): [mode: string, keepsTombstones: boolean] {
  const { "delete.tombstone.handling.mode": mode, "delete.handling.mode": older, "drop.tombstones": drops } = config;
  if ("delete.tombstone.handling.mode" in raw || (older === null && drops === null)) {
    return [mode, mode === "rewrite-with-tombstone"];
  }
  return [older === "none" ? "tombstone" : (older ?? "drop"), drops === false];
}

function create(config: Config, raw: RawConfig): Transform {
  const [mode, keepsTombstones] = deleteHandling(config, raw);
  const isRewrite = mode.startsWith("rewrite");
  const planOf = planner(config, isRewrite);
  const dropFields: Transform = config["drop.fields.header.name"] ? fieldDropper(config) : (record) => record;
  const tombstoneHeaders = referencesOf(config, "add.headers")
    .filter(({ field }) => field === "op")
    .map(({ newName }): Header => ({ key: newName, schema: STRING, value: "d" }));
  // In Debezium's source, a tombstone shares its headers with its delete, and so gets those that were added there.
  let lastDelete: { readonly key: Value | undefined; readonly headers: readonly Header[] } | null = null;
  const withHeaders = (record: ConnectRecord, added: readonly Header[]): readonly Header[] =>
    added.length === 0 ? (record.headers ?? []) : [...(record.headers ?? []), ...added];

  return (record) => {
    if (record.value === null) {
      if (abandonsReading(record)) return record;
      if (!keepsTombstones) return null;
      const shared =
        lastDelete !== null && lastDelete.key === record.key && !("origin" in record) ? lastDelete.headers : [];
      return { ...record, headers: withHeaders(record, [...shared, ...tombstoneHeaders]) };
    }
    if (!record.valueSchema?.name?.endsWith(".Envelope")) return record;
    const plan = planOf(record.valueSchema);
    const envelope = requireStruct(record.value, PURPOSE);
    const isDelete = (envelope.after ?? null) === null;
    const state = envelope.after ?? envelope.before ?? null;
    // A truncate has neither row.
    if (state === null || (isDelete && mode === "drop")) return null;
    // Rewritten, it would become a row that the table never had.
    if (isDelete && isRewrite && endsReading(record))
      return keepsTombstones ? { ...record, valueSchema: null, value: null } : null;
    const row = requireStruct(state, PURPOSE);
    const added = plan.headers.map(({ name, schema, read }) => ({ key: name, schema, value: read(envelope) }));
    if (isDelete) lastDelete = { key: record.key, headers: added };
    const headers = withHeaders(record, added);
    const topic = config["route.by.field"] ? topicOf(record, row, plan.row, config["route.by.field"]) : record.topic;
    if (isDelete && !isRewrite) {
      return dropFields({
        ...record,
        topic,
        headers,
        valueSchema: mode === "tombstone" ? plan.row : null,
        value: null,
      });
    }
    let value = row;
    if (isRewrite || plan.added.length > 0) {
      const copy = copyFields(row, plan.row.fields, isRewrite && config["replace.null.with.default"]);
      if (isRewrite) copy[DELETED.name] = String(isDelete);
      for (const { name, read } of plan.added) setField(copy, name, read(envelope));
      value = copy;
    }
    return dropFields({ ...record, topic, headers, valueSchema: plan.valueSchema, value });
  };
}

export default defineTransform(settings, create);
