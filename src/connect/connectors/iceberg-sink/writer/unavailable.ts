/** The large values that Debezium leaves out of an update that has not changed them, and the row that has them. */
import { DataError } from "../../../api/errors.ts";
import type { SinkRecord } from "../../../api/records.ts";
import type { Value } from "../../../api/schema.ts";
import { parseJsonValue } from "../../../values/json-input.ts";
import { bufferOf, isStruct } from "../../../values/schemas.ts";
import type { Placeholder } from "../../postgres/placeholder.ts";
import { fieldsOf, plainText } from "../../sink-support/values.ts";
import { type Change, DELETION } from "../rows/changes.ts";
import type { Layout } from "./layout.ts";

/** Debezium turns a change of a primary key into a deletion and an insertion. Each has the other's key in a header. */
export const NEW_KEY_HEADER = "__debezium.newkey";
export const OLD_KEY_HEADER = "__debezium.oldkey";

/** The record needs the row of its old key, whose deletion is in another partition and has not been read yet. */
export class AwaitsOldRow extends Error {}

/** The wait is overdue, so the record's partition pauses. */
export class OverdueOldRow extends Error {}

export function hasUnavailableValue({ value }: Change, placeholder: Placeholder): boolean {
  return (value instanceof Map ? [...value.values()] : Object.values(value as object)).some((each) =>
    placeholder.matches(each),
  );
}

/** The names of the fields that have the placeholder, and the change without them. */
export function splitUnavailable(change: Change, placeholder: Placeholder): { names: string[]; known: Change } {
  const fields = fieldsOf(change.schema, change.value) ?? [];
  const names = fields.filter(({ value }) => placeholder.matches(value)).map(({ name }) => name);
  if (names.length === 0) return { names, known: change };
  const others = fields.filter(({ name }) => !names.includes(name));
  return { names, known: { ...change, value: new Map(others.map(({ name, value }) => [name, value])) } };
}

export const hasHeader = ({ headers }: SinkRecord, name: string): boolean =>
  headers?.some(({ key }) => key === name) ?? false;

/** The key in a header, as `Layout.keyOf` gives it. Null if there is no such header, or it has no key of the table. */
export function keyInHeader(record: SinkRecord, name: string, layout: Layout): string | null {
  let key: Value = record.headers?.findLast((header) => header.key === name)?.value ?? null;
  try {
    // The sink's header converter may leave the JSON as it is, with or without Connect's envelope.
    if (key instanceof Uint8Array) key = bufferOf(key).toString();
    if (typeof key === "string") key = parseJsonValue(key);
    if (isStruct(key) && Object.keys(key).join() === "schema,payload") key = key.payload ?? null;
    if (key instanceof Map) key = Object.fromEntries(key);
    return key === null ? null : layout.keyOf({ ...record, key }, DELETION, null);
  } catch (error) {
    if (error instanceof DataError) return null;
    throw error;
  }
}

/** What the deletion and the insertion of one key change have in common. */
export interface KeyChange {
  /** The old key and the new key. */
  readonly keys: string;
  /** PostgreSQL's position of the change. Null for a tombstone, and for a row without its envelope. */
  readonly lsn: string | null;
}

export const keyChangeOf = (record: SinkRecord, oldKey: string, newKey: string): KeyChange => ({
  keys: `${oldKey}>${newKey}`,
  lsn: lsnOf(record),
});

function lsnOf({ value }: SinkRecord): string | null {
  if (memberOf(value, "op") === null) return null;
  const lsn = memberOf(memberOf(value, "source"), "lsn");
  return lsn === null ? null : plainText(null, lsn);
}

function memberOf(value: Value, name: string): Value {
  if (value instanceof Map) return value.get(name) ?? null;
  return isStruct(value) ? (value[name] ?? null) : null;
}

/** Whether `other` is the deletion that belongs to the insertion of `newKey`. */
export function isDeletionOf(other: SinkRecord, insertion: SinkRecord, newKey: string, layout: Layout): boolean {
  if (keyInHeader(other, NEW_KEY_HEADER, layout) !== newKey) return false;
  const lsn = lsnOf(insertion);
  // The deletion of a later change can be behind a record that waits for this insertion's partition.
  return lsn === null ? (other.timestamp ?? 0) <= (insertion.timestamp ?? Infinity) : lsnOf(other) === lsn;
}
