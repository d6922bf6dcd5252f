/** The definition of a table that is created for a record. */
import { DataError } from "../../../api/errors.ts";
import type { SinkRecord } from "../../../api/records.ts";
import type { NewTable } from "../format/metadata.ts";
import { specFor } from "../format/partitioning.ts";
import { checkSchema, checkSpec } from "../format/schema-rules.ts";
import type { TableSchema } from "../format/types.ts";
import type { Change } from "../rows/changes.ts";
import { withDeclaredTypes, withPartitionColumns } from "../rows/declared-types.ts";
import { evolve } from "../rows/evolution.ts";
import { isSameName, keyShapesOf } from "../rows/keys.ts";
import type { Shape } from "../rows/shapes.ts";
import type { TableOptions } from "../settings.ts";
import { CHECKS_ROUTES, COPY_OF, CREATED_BY, DEFAULT_PROPERTIES, ROW_KIND } from "../table/properties.ts";
import { Layout } from "./layout.ts";

/** @throws DataError, also if the record would not fit the table */
export function newTableFor(record: SinkRecord, change: Change, shape: Shape | null, options: TableOptions): NewTable {
  const { declaredTypes, partitionBy, upserts, isRouted } = options;
  const schema = newSchemaFor(record, change, shape, options);
  const spec = specFor(schema, partitionBy);
  checkSpec(spec);
  checkSchema(schema, [spec], 0);
  const layout = new Layout(schema, { spec, keyIds: schema["identifier-field-ids"], isWholeKey: false, declaredTypes });
  if (change.kind !== "delete") layout.checkRecord(record, change);
  const own = {
    [CREATED_BY]: options.connector,
    [ROW_KIND]: change.isRaw ? "raw" : "fields",
    ...(upserts && { [COPY_OF]: record.origin.topic }),
    ...(upserts && isRouted && { [CHECKS_ROUTES]: "true" }),
  };
  return { schema, spec, properties: { ...DEFAULT_PROPERTIES, ...options.properties, ...own } };
}

/** The columns for a record whose row has this shape, with ids from 1. @throws DataError */
export function newSchemaFor(
  record: SinkRecord,
  change: Change,
  shape: Shape | null,
  options: TableOptions,
): Required<TableSchema> {
  const ofValue = typeof shape !== "string" && shape?.type === "struct" ? shape.fields : new Map<string, Shape>();
  const keys = options.upserts ? keyShapesOf(record, change, options.idColumns) : new Map<string, Shape | null>();
  // An event without a key shows that its table has none. Any other record may just lack its key.
  if (options.upserts && keys.size === 0 && change.operation === undefined) {
    throw new DataError("The record has no key, which upserts need");
  }
  const missing = [...keys].filter(([name]) => !ofValue.keys().some((each) => isSameName(each, name)));
  const unknown = missing.find(([, each]) => each === null);
  if (unknown !== undefined) throw new DataError(`The record has no value for the key column ${unknown[0]}`);
  const all = new Map([...(missing as [string, Shape][]), ...ofValue]);
  const { declaredTypes, partitionBy } = options;
  const declared = withDeclaredTypes({ type: "struct", fields: all }, declaredTypes);
  const whole = withPartitionColumns(declared, change.value, declaredTypes, partitionBy);
  const created = all.size === 0 ? null : evolve({ type: "struct", fields: [] }, 0, whole, false);
  if (created === null)
    throw new DataError("The record has no field with a value, from which a table could be created");

  const keyColumns = created.fields.filter(({ name }) => keys.keys().some((each) => isSameName(each, name)));
  const schema: Required<TableSchema> = {
    type: "struct",
    "schema-id": 0,
    "identifier-field-ids": keyColumns.map(({ id }) => id),
    fields: created.fields.map((column) => (keyColumns.includes(column) ? { ...column, required: true } : column)),
  };
  checkSchema(schema, [], 0);
  return schema;
}
