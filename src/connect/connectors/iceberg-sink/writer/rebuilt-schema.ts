/** The schema of a table's new version, from the columns that its source has now. */
import { DataError } from "../../../api/errors.ts";
import { currentSchemaOf, nextSchemaIdOf, sourceIdsOf, type TableMetadata } from "../format/metadata.ts";
import { transformOf } from "../format/partitioning.ts";
import { checkSchema, namedColumnsOf } from "../format/schema-rules.ts";
import { type Column, childrenOf, lastIdOf, nameOfType, type TableSchema, type Type } from "../format/types.ts";
import { isPromotion } from "../format/widening.ts";
import { columnFinder } from "../rows/evolution.ts";

/**
 * `wanted` has the columns that a new table would get. Engines identify a column by its id, so one that has kept its name
 * and its type keeps its id, and any other gets an unused one. A column that the table is partitioned or sorted by must
 * keep its id, even with another type, and stays although the source no longer has it. With `keepsOthers`, all columns
 * that `wanted` lacks stay. @throws DataError
 */
export function rebuiltSchemaOf(metadata: TableMetadata, wanted: TableSchema, keepsOthers: boolean): TableSchema {
  const old = currentSchemaOf(metadata);
  const indexOf = columnFinder(old.fields);
  const sourceIds = sourceIdsOf(metadata);
  const isSource = (column: Column): boolean =>
    namedColumnsOf({ type: "struct", fields: [column] }).some((each) => sourceIds.has(each.column.id));
  const lastOldId = Math.max(metadata["last-column-id"], lastIdOf(old));
  let lastId = lastOldId;

  const unmatched = new Set(old.fields);
  const fields = wanted.fields.map((column): Column => {
    const before = old.fields[indexOf(column.name) ?? -1];
    if (before !== undefined && unmatched.delete(before)) {
      if (isSameType(before.type, column.type)) return { ...before, name: column.name, required: column.required };
      if (isPromotion(before.type, column.type)) return { ...column, id: before.id };
      if (isSource(before)) {
        const type = canPartitionBy(metadata, before, column.type) ? column.type : before.type;
        return { ...column, id: before.id, type };
      }
    }
    return { ...column, id: ++lastId, type: withNewIds(column.type, () => ++lastId) };
  });
  const keyIds = fields.filter((_, at) => wanted["identifier-field-ids"]?.includes((wanted.fields[at] as Column).id));
  const others = [...unmatched].filter((column) => keepsOthers || isSource(column));
  const schema: TableSchema = {
    type: "struct",
    "schema-id": nextSchemaIdOf(metadata),
    "identifier-field-ids": keyIds.map(({ id }) => id),
    fields: [...fields, ...others.map((column) => ({ ...column, required: false }))],
  };
  checkSchema(schema, metadata["partition-specs"], lastOldId);
  return schema;
}

/** Whether two schemas have the same columns, with the same ids, and the same key. */
export function isSameSchema(a: TableSchema, b: TableSchema): boolean {
  const textOf = (schema: TableSchema): string =>
    JSON.stringify([
      schema["identifier-field-ids"]?.toSorted() ?? [],
      namedColumnsOf(schema).map(({ name, column }) => [name, column.id, column.required, typeTextOf(column.type)]),
    ]);
  return textOf(a) === textOf(b);
}

/** Catalogs differ in whether `decimal(9, 2)` has a space. */
const typeTextOf = (type: Type): string => nameOfType(type).replaceAll(" ", "");

/** Apart from the ids of nested columns. */
function isSameType(a: Type, b: Type): boolean {
  const [ofA, ofB] = [childrenOf(a), childrenOf(b)];
  return (
    typeTextOf(a) === typeTextOf(b) &&
    ofA.length === ofB.length &&
    ofA.every(({ name, type }, at) => name === ofB[at]?.name && isSameType(type, (ofB[at] as Column).type))
  );
}

function canPartitionBy({ "partition-specs": specs }: TableMetadata, column: Column, type: Type): boolean {
  if (typeof column.type !== "string" || typeof type !== "string") return false;
  try {
    for (const { transform, "source-id": id } of specs.flatMap(({ fields }) => fields)) {
      if (id === column.id && transform !== "void") transformOf(transform, { name: column.name, type });
    }
    return true;
  } catch (failure) {
    if (failure instanceof DataError) return false;
    throw failure;
  }
}

function withNewIds(type: Type, nextId: () => number): Type {
  if (typeof type === "string") return type;
  const renumbered = (child: Type): Type => withNewIds(child, nextId);
  if (type.type === "list") return { ...type, "element-id": nextId(), element: renumbered(type.element) };
  if (type.type === "map") {
    return {
      ...type,
      "key-id": nextId(),
      "value-id": nextId(),
      key: renumbered(type.key),
      value: renumbered(type.value),
    };
  }
  return { ...type, fields: type.fields.map((column) => ({ ...column, id: nextId(), type: renumbered(column.type) })) };
}
