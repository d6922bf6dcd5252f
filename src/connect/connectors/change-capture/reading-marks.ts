/** The header that says to which reading of its table a record belongs. */
import type { Header, SourceRecord } from "../../api/records.ts";
import type { Schema, Struct, Value } from "../../api/schema.ts";
import { READING_HEADER, readingHeader, readingOf } from "../sink-support/readings.ts";
import type { HiddenColumns } from "./hidden-columns.ts";
import type { TableName } from "./table-filter.ts";

/** What connects the builder of records with `TableStates`. */
export interface TableHooks {
  /** By topic: the headers that the builder adds. */
  readonly marks: Map<string, readonly Header[]>;
  /** `TableStates` restores its state from the offset, and stores it there. */
  readonly hidden: HiddenColumns;
  /** The builder calls it for a row whose record lacks information. */
  onLoss(table: TableName, loss: string): void;
  /** The builder calls it for a delete that gets no record, because the log lacks the row's key. */
  onUnsentDelete(table: TableName): void;
}

/**
 * Marks the last record with a row that the batch has for this reading as the reading's `last`. Returns false if there
 * is none. A delete is chosen only if `isEmpty`, so sinks know that a `last` delete has an invented key.
 */
export function markLast(records: SourceRecord[], topic: string, id: number, isEmpty: boolean): boolean {
  const at = records.findLastIndex(
    (record) => record.topic === topic && (isEmpty || Boolean((record.value as Struct | null)?.after)),
  );
  const record = records[at];
  if (record === undefined || readingOf(record)?.id !== id) return false;
  const last = readingHeader({ phase: "last", id, topic });
  const headers = (record.headers ?? []).map((header) => (header.key === READING_HEADER ? last : header));
  records[at] = { ...record, headers, awaitsEarlier: true };
  return true;
}

/** For an invented key. A consumer may store a UUID or an enum in a column that rejects the empty text. */
export function emptyValue(schema: Schema): Value {
  const { type, name, parameters } = schema;
  if (type === "struct") return Object.fromEntries(schema.fields.map((each) => [each.name, emptyValue(each.schema)]));
  if (name === "io.debezium.data.Uuid") return "00000000-0000-0000-0000-000000000000";
  if (name === "io.debezium.data.Enum") return parameters?.allowed?.split(",")[0] ?? "";
  const values: Record<string, Value> = {
    string: "",
    boolean: false,
    bytes: new Uint8Array(1),
    array: [],
    map: new Map(),
  };
  return values[type] ?? 0;
}

/** Leaves out the default values that JSON cannot hold. */
export const schemaJson = (schema: Schema): string =>
  JSON.stringify(schema, (name, value) =>
    name === "defaultValue" && /object|bigint/.test(typeof value) ? undefined : value,
  );
