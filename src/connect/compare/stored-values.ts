/**
 * The source's values as its database prints them. Records only say where a value goes, because the conversion that
 * builds them can lose information, and would lose the same in a comparison.
 */
import { DataError } from "../api/errors.ts";
import type { SourceRecord } from "../api/records.ts";
import type { Struct } from "../api/schema.ts";
import { nameFilter } from "../connectors/change-capture/patterns.ts";
import type { RecordConfig } from "../connectors/change-capture/record-settings.ts";
import { unsupportedType } from "../connectors/change-capture/row-format.ts";
import { qualifiedName } from "../connectors/change-capture/table-filter.ts";
import type { ColumnDescription, Position, Row, TableEvents } from "../connectors/change-capture/tables.ts";
import type { NamedValue } from "../connectors/sink-support/values.ts";
import { adjustName } from "../values/avro-names.ts";

export interface StoredValue {
  readonly text: string;
  /** The name of its type in the source database. */
  readonly type: string;
}

type Columns = ReadonlyMap<string, { readonly column: ColumnDescription; readonly at: number }>;

export class StoredRow {
  /** By field: why the record lacks the value, or a part of it. */
  readonly losses = new Map<string, string>();
  readonly #columns: Columns;
  readonly #row: Row;
  readonly #converted: Struct;

  constructor(columns: Columns, row: Row, converted: Struct) {
    [this.#columns, this.#row, this.#converted] = [columns, row, converted];
    for (const [name, { column, at }] of columns) {
      const loss = lossOf(column, row[at] ?? null, converted[name] === null);
      if (loss !== null) this.losses.set(name, loss);
    }
  }

  /** Null for NULL, and for a field that a transform has added, renamed or changed. */
  behind({ name, schema, value }: NamedValue): StoredValue | null {
    const { column, at = -1 } = this.#columns.get(name) ?? {};
    const [text, own] = [this.#row[at], column?.type?.schema];
    if (column === undefined || typeof text !== "string" || value !== this.#converted[name]) return null;
    return schema?.type === own?.type && schema?.name === own?.name ? { text, type: column.typeName } : null;
  }
}

function lossOf(column: ColumnDescription, text: string | null, becameNull: boolean): string | null {
  if (column.type === null) return unsupportedType(column);
  if (text === null) return null;
  try {
    if (becameNull) column.type.parse(text);
    return column.type.loss?.(text) ?? null;
  } catch (error) {
    if (error instanceof DataError) return error.message;
    throw error;
  }
}

const storedRows = new WeakMap<SourceRecord, StoredRow>();

export const storedRowOf = (record: SourceRecord): StoredRow => storedRows.get(record) as StoredRow;

/** Makes `storedRowOf` work for the records of the table's `read`. */
export function keepingRows<P extends Position>(events: TableEvents<P>, config: RecordConfig): TableEvents<P> {
  const [{ description }, isIncluded, read] = [events, nameFilter(config, "column"), events.read.bind(events)];
  const columns: Columns = new Map(
    description.columns
      .map(
        (column, at) =>
          [adjustName(column.name, config["field.name.adjustment.mode"], "field"), { column, at }] as const,
      )
      .filter(([, { column }]) => isIncluded(`${qualifiedName(description)}.${column.name}`)),
  );
  events.read = (out, row, position) => {
    read(out, row, position);
    const record = out.at(-1) as SourceRecord;
    storedRows.set(record, new StoredRow(columns, row, (record.value as Struct).after as Struct));
  };
  return events;
}
