/** What a record asks of a table: a row to write, or the deletion of its key's row. */
import { DataError } from "../../../api/errors.ts";
import type { SinkRecord } from "../../../api/records.ts";
import type { Schema, StructSchema, Value } from "../../../api/schema.ts";
import { isStruct, kindOf, perSchema, TIMESTAMP } from "../../../values/schemas.ts";
import { operationOf } from "../../sink-support/envelope.ts";
import { fieldsOf, plainText } from "../../sink-support/values.ts";

export interface Change {
  readonly kind: "write" | "update" | "delete";
  /** A struct or a map. For a deletion, what is known of the old row, or null. */
  readonly value: Value;
  readonly schema: Schema | null;
  /** The row is the record as a whole, because its value has no fields. */
  readonly isRaw: boolean;
  /** The `op` of a Debezium event. */
  readonly operation?: string;
}

/** What a tombstone asks for. */
export const DELETION: Change = { kind: "delete", value: null, schema: null, isRaw: false };

const typed = (type: "string" | "bytes" | "int32" | "int64"): Schema => ({ type, optional: true });
const structOf = (fields: Readonly<Record<string, Schema>>): StructSchema => ({
  type: "struct",
  optional: true,
  fields: Object.entries(fields).map(([name, schema]) => ({ name, schema })),
});

const rawSchemaOf = perSchema((value: Schema) =>
  structOf({
    key: typed(value.type === "string" ? "string" : "bytes"),
    value,
    headers: { type: "array", optional: true, valueSchema: structOf({ key: typed("string"), value: typed("bytes") }) },
    topic: typed("string"),
    partition: typed("int32"),
    offset: typed("int64"),
    timestamp: TIMESTAMP,
  }),
);

/** Null if the record changes nothing. Without upserts, Debezium's envelope is a plain row. @throws DataError */
export function changeOf(record: SinkRecord, upserts: boolean): Change | null {
  const { value, valueSchema: schema = null } = record;
  if (value === null && upserts) return DELETION;
  if (schema !== null && schema.type !== "struct" && schema.type !== "map") return rawChangeOf(record, schema);
  if (value === null) return null;
  if (!(isStruct(value) || value instanceof Map)) {
    throw new DataError(`The record's value must be a struct, a JSON object or bytes, but is ${kindOf(value)}`);
  }
  const member = (name: string): Value | undefined => (value instanceof Map ? value.get(name) : value[name]);
  const fields = upserts && typeof member("op") === "string" ? fieldsOf(schema, value) : null;
  const operation = fields === null ? null : operationOf(schema, fields);
  if (fields === null || operation === null) {
    // ExtractNewRecordState marks a deletion so, if it is told to rewrite it.
    return { kind: upserts && member("__deleted") === "true" ? "delete" : "update", value, schema, isRaw: false };
  }
  if (operation === "m") return null;
  if (operation === "t") throw new DataError("A truncate event cannot be applied: it has no order across partitions");
  const row = fields.find(({ name }) => name === (operation === "d" ? "before" : "after"));
  const hasRow = row !== undefined && (isStruct(row.value) || row.value instanceof Map);
  if (!hasRow && operation !== "d") throw new DataError('The change event has no row in "after"');
  const kind = operation === "d" ? "delete" : operation === "r" ? "write" : "update";
  return { kind, value: hasRow ? row.value : null, schema: row?.schema ?? null, isRaw: false, operation };
}

/**
 * Whether the record is a Debezium event, or the row or the tombstone that ExtractNewRecordState has made from one with
 * a schema. Only its key identifies a tombstone.
 */
export function isChangeEvent({ value, keySchema, valueSchema: schema = null }: SinkRecord): boolean {
  if (value === null && keySchema?.name?.endsWith(".Key")) return true;
  const isRow = schema?.name?.endsWith(".Value") ?? false;
  return isRow || operationOf(schema, fieldsOf(schema, value) ?? []) !== null;
}

function rawChangeOf(record: SinkRecord, schema: Schema): Change {
  const { key = null, keySchema = null, headers = [], timestamp = null, origin } = record;
  const value = {
    key: schema.type === "string" ? textOf(keySchema, key) : bytesOf(keySchema, key),
    value: record.value,
    headers: headers.map((header) => ({ key: header.key, value: bytesOf(header.schema, header.value) })),
    topic: origin.topic,
    partition: origin.partition,
    offset: origin.offset,
    timestamp,
  };
  return { kind: "write", value, schema: rawSchemaOf(schema), isRaw: true };
}

const textOf = (schema: Schema | null, value: Value): string | null =>
  value === null ? null : plainText(schema, value);

export function bytesOf(schema: Schema | null, value: Value): Uint8Array | null {
  return value === null || value instanceof Uint8Array ? value : Buffer.from(plainText(schema, value));
}
