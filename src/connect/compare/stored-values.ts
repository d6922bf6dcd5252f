/**
 * The source's values as its database prints them. Records only say where a value goes, because the conversion that
 * builds them can lose information, and would lose the same in a comparison.
 */
import { DataError } from "../api/errors.ts";
import type { SourceRecord } from "../api/records.ts";
import type { Struct } from "../api/schema.ts";
import type { HiddenColumns } from "../connectors/change-capture/hidden-columns.ts";
import type { RecordConfig } from "../connectors/change-capture/record-settings.ts";
import { unsupportedType } from "../connectors/change-capture/row-format.ts";
import type { ColumnDescription, Position, Row, TableEvents } from "../connectors/change-capture/tables.ts";
import type { NamedValue } from "../connectors/sink-support/values.ts";
import { adjustName } from "../values/avro-names.ts";

export interface StoredValue {
  readonly text: string;
  /** The name of its type in the source database. */
  readonly type: string;
}

interface StoredColumn {
  readonly column: ColumnDescription;
  readonly at: number;
  /** A setting masks, hashes or truncates it, so the copy is not meant to have the stored value. */
  readonly isMasked: boolean;
}

type Columns = ReadonlyMap<string, StoredColumn>;

export class StoredRow {
  /** By field: why the record lacks the value, or a part of it. */
  readonly losses = new Map<string, string>();
  readonly #columns: Columns;
  readonly #row: Row;
  readonly #converted: Struct;

  constructor(columns: Columns, row: Row, converted: Struct) {
    [this.#columns, this.#row, this.#converted] = [columns, row, converted];
    for (const [name, { column, at, isMasked }] of columns) {
      const loss = lossOf(column, row[at] ?? null, converted[name] === null, isMasked);
      if (loss !== null) this.losses.set(name, loss);
    }
  }

  /** Null for NULL, and for a field that a mask or a transform has added, renamed or changed. */
  behind(field: NamedValue): StoredValue | null {
    const { column, at = -1 } = this.#columnOf(field) ?? {};
    const text = this.#row[at];
    return column !== undefined && typeof text === "string" ? { text, type: column.typeName } : null;
  }

  /** Whether the database has NULL for the field, whatever value the record has. */
  isNull(field: NamedValue): boolean {
    return this.#row[this.#columnOf(field)?.at ?? -1] === null;
  }

  #columnOf({ name, schema, value }: NamedValue): StoredColumn | null {
    const stored = this.#columns.get(name);
    if (stored === undefined || stored.isMasked || !Object.is(value, this.#converted[name])) return null;
    const own = stored.column.type?.schema;
    return schema?.type === own?.type && schema?.name === own?.name ? stored : null;
  }
}

function lossOf(
  column: ColumnDescription,
  text: string | null,
  isNullInRecord: boolean,
  isMasked: boolean,
): string | null {
  if (isMasked) return null;
  if (column.type === null) return unsupportedType(column);
  if (text === null) return isNullInRecord ? null : "A record has a value in place of NULL";
  try {
    if (isNullInRecord) column.type.parse(text);
    return column.type.loss?.(text) ?? (isNullInRecord ? "A record has null in place of a value" : null);
  } catch (error) {
    if (error instanceof DataError) return error.message;
    throw error;
  }
}

const storedRows = new WeakMap<SourceRecord, StoredRow>();

export const storedRowOf = (record: SourceRecord): StoredRow => storedRows.get(record) as StoredRow;

/** Makes `storedRowOf` work for the records of the table's `read`. */
export function keepingRows<P extends Position>(
  events: TableEvents<P>,
  config: RecordConfig,
  hidden: HiddenColumns,
): TableEvents<P> {
  const [{ description }, read] = [events, events.read.bind(events)];
  const isMasked = (column: ColumnDescription): boolean => {
    const change = hidden.ruleOf(description, column)?.change(column);
    return change?.map !== undefined && /^(string|bytes)$/.test((change.column ?? column).type?.schema.type ?? "");
  };
  const columns: Columns = new Map(
    description.columns
      .map(
        (column, at) =>
          [
            adjustName(column.name, config["field.name.adjustment.mode"], "field"),
            { column, at, isMasked: isMasked(column) },
          ] as const,
      )
      .filter(([, { column }]) => hidden.includes(description, column.name)),
  );
  events.read = (out, row, position) => {
    read(out, row, position);
    const record = out.at(-1) as SourceRecord;
    storedRows.set(record, new StoredRow(columns, row, (record.value as Struct).after as Struct));
  };
  return events;
}

/** A snapshot's record of a row of empty values. */
export function sampleOf<P extends Position>(events: TableEvents<P>, position: P): SourceRecord[] {
  const deletes: SourceRecord[] = [];
  events.empty(deletes, position);
  return deletes.map((record) => {
    const envelope = record.value as Struct;
    return { ...record, value: { ...envelope, op: "r", before: null, after: envelope.before ?? null } };
  });
}
