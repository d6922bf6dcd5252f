/** Describes a table of PostgreSQL's catalog to the code that builds records. */
import type { ColumnDescription, Row, TableDescription } from "../../change-capture/tables.ts";
import { type Column, resolveType, type Table, type TypeCatalog } from "./catalog.ts";
import { type EventConfig, placeholderOf } from "./settings.ts";
import { fieldTypeOf, unavailableValue } from "./types/column-type.ts";
import { defaultValueOf } from "./types/defaults.ts";
import { sizeOf, typeNameOf } from "./types/source-type.ts";

const TEXT_TYPES = ["text", "varchar", "bpchar", "char", "name", "citext"];

function describeColumn(column: Column, types: TypeCatalog, config: EventConfig): ColumnDescription {
  const { name, isNullable, isIdentity, isUnloggedInPartition, isWithheld, defaultExpression } = column;
  const [resolved = null, modifier = -1] = resolveType(types, column.typeOid, column.typeModifier) ?? [];
  const type = fieldTypeOf(resolved, modifier, types, config);
  const declared = types.get(column.typeOid);
  const [length, scale] = sizeOf(column, types);
  return {
    name,
    isNullable,
    isIdentity,
    isUnloggedInPartition,
    isWithheld,
    typeName: typeNameOf(column, types),
    type,
    length,
    scale,
    isText: TEXT_TYPES.includes(resolved?.name ?? "") || Boolean(resolved?.enumLabels),
    defaultValue: type && declared && defaultExpression ? defaultValueOf(defaultExpression, declared, type) : undefined,
    ifUnavailable: type === null ? undefined : unavailableValue(type, placeholderOf(config)),
    textIfUnavailable: placeholderOf(config).toString(),
    warning: declared === undefined ? "is written as text: its type no longer exists" : undefined,
  };
}

export function describeTable(table: Table, types: TypeCatalog, config: EventConfig): TableDescription {
  const { schema, name, keyColumns } = table;
  const columns = table.columns.map((column) => describeColumn(column, types, config));
  return { schema, name, keyColumns, columns };
}

/** Tests whether a row has an enum label that was added later. PostgreSQL sends no Relation message for that. */
export function newLabelTest(table: Table, types: TypeCatalog): (row: Row) => boolean {
  const enums = table.columns.flatMap(({ typeOid }, index) => {
    const labels = resolveType(types, typeOid, -1)?.[0].enumLabels;
    return labels ? [{ index, labels: new Set(labels) }] : [];
  });
  return (row) => {
    for (const { index, labels } of enums) {
      const text = row[index];
      if (typeof text === "string" && !labels.has(text)) return true;
    }
    return false;
  };
}
