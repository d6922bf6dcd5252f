/** Builds the records of one table's changes: Debezium's key and envelope. */

import { DataError } from "../../api/errors.ts";
import type { Header, SourceMap, SourceRecord } from "../../api/records.ts";
import type { Schema, Struct } from "../../api/schema.ts";
import { adjustName } from "../../values/avro-names.ts";
import { hasChunkKey, withOldValues } from "./chunk-window.ts";
import { topicOf } from "./names.ts";
import { emptyValue, type TableHooks } from "./reading-marks.ts";
import type { RecordConfig } from "./record-settings.ts";
import { FULL_IDENTITY_REMEDY, type RowFormat, type RowFormats } from "./row-format.ts";
import { rowPlace } from "./row-place.ts";
import { nanosFrom, type SourceBlock } from "./source-block.ts";
import type { ColumnDescription, Position, Row, TableDescription, TableEvents } from "./tables.ts";
import { TRANSACTION_BLOCK, type Transactions } from "./transactions.ts";
import { optional, plain, struct } from "./types/field-type.ts";

/** What the tables of one connector share. */
export interface Shared<P extends Position> {
  readonly config: RecordConfig;
  readonly sourcePartition: SourceMap;
  readonly source: SourceBlock<P>;
  readonly formats: RowFormats;
  readonly headers: readonly Header[];
  readonly hooks: TableHooks;
  readonly transactions: Transactions<P> | null;
  /** The user has told the value converter to write null as null. */
  readonly keepsNulls: boolean;
  /** The tables that have had a null in a column with a default, each with the names of its columns with one. */
  readonly withNulls: Set<string>;
}

const UNSEEN_KEY_CHANGE = `an update may have changed a key column that is not in the replica identity. ${FULL_IDENTITY_REMEDY}`;

const nanosOf = nanosFrom(1_000_000n);

function envelopeSchema(name: string, row: Schema, source: Schema): Schema {
  const time = optional(plain("int64"));
  const rest = { transaction: TRANSACTION_BLOCK, op: plain("string"), ts_ms: time, ts_us: time, ts_ns: time };
  return struct(name, { before: row, after: row, source, ...rest }, { version: 2 });
}

export class TableRecords<P extends Position> implements TableEvents<P> {
  readonly description: TableDescription;
  readonly topic: string;
  readonly usedColumns: readonly number[];
  private readonly shared: Shared<P>;
  private readonly name: string;
  private readonly keys: RowFormat | null;
  private readonly rows: RowFormat;
  private readonly keySchema: Schema | null;
  /** For a key that has null in a column with a default. */
  private readonly nullKeySchema: Schema | null;
  private valueSchema: Schema;
  /**
   * Converters write a field's default in place of null. So from the first such null, the schema has no defaults of
   * optional fields. It does not change back, as sinks start a file or a version at each change.
   * Null once it is in use.
   */
  private nullValueSchema: Schema | null;
  /** The used columns that are NOT NULL. */
  private readonly required: readonly number[];
  /** Takes over once a row has shown that one of them is not. */
  private successor: TableRecords<P> | null = null;
  private readonly source: (position: P) => Struct;
  /** A table that cannot be read again has no readings. */
  private readonly isMarked: boolean;
  private readonly skips: Readonly<Record<"c" | "u" | "d" | "t", boolean>>;

  constructor(shared: Shared<P>, table: TableDescription) {
    const { config, source, formats } = shared;
    this.description = table;
    this.shared = shared;
    this.name = `${table.schema}.${table.name}`;
    this.topic = topicOf(table, config);
    this.keys = formats.key(table);
    this.rows = formats.value(table);
    this.usedColumns = [...new Set([...(this.keys?.indexes ?? []), ...this.rows.indexes])].sort((a, b) => a - b);
    this.required = this.usedColumns.filter((index) => !table.columns[index]?.isNullable);
    const named = (suffix: string): string =>
      adjustName(`${this.topic}.${suffix}`, config["schema.name.adjustment.mode"], "schema");
    const keySchemaOf = ({ fields }: RowFormat): Schema => ({
      type: "struct",
      optional: false,
      name: named("Key"),
      fields,
    });
    const valueSchemaOf = ({ fields }: RowFormat): Schema =>
      envelopeSchema(
        named("Envelope"),
        { type: "struct", optional: true, name: named("Value"), fields },
        source.schema,
      );
    this.keySchema = this.keys && keySchemaOf(this.keys);
    this.nullKeySchema = this.keys?.defaulted.length ? keySchemaOf(this.keys.withoutDefaults()) : null;
    this.valueSchema = valueSchemaOf(this.rows);
    const mayReplace = !shared.keepsNulls && this.rows.defaulted.length > 0;
    this.nullValueSchema = mayReplace ? valueSchemaOf(this.rows.withoutDefaults()) : null;
    if (shared.withNulls.has(this.nullsId)) this.dropDefaults();
    this.isMarked = hasChunkKey(table);
    this.source = source.builder(table);
    const skips = (op: string): boolean => config["skipped.operations"].includes(op);
    this.skips = { c: skips("c"), u: skips("u"), d: skips("d"), t: skips("t") };
  }

  read(out: SourceRecord[], row: Row, position: P): void {
    try {
      const table = this.fitting(null, row);
      out.push(table.record(table.keyOf(row), table.envelope("r", null, row, position), position.offset));
    } catch (error) {
      throw this.withPlace(error, position);
    }
  }

  empty(out: SourceRecord[], position: P): void {
    const row = this.description.columns.map(() => null);
    const key = { ...this.keyOf(row) };
    for (const { name, schema } of this.keys?.fields ?? []) if (key[name] === "") key[name] = emptyValue(schema);
    out.push(this.record(key, this.envelope("d", row, null, position), position.offset));
  }

  insert(out: SourceRecord[], row: Row, position: P): void {
    try {
      this.fitting(null, row).pushInsert(out, row, position);
    } catch (error) {
      throw this.withPlace(error, position);
    }
  }

  update(out: SourceRecord[], before: Row | null, after: Row, position: P): void {
    try {
      this.fitting(before, after).pushUpdate(out, before, after, position);
    } catch (error) {
      throw this.withPlace(error, position);
    }
  }

  delete(out: SourceRecord[], before: Row, position: P): void {
    const table = this.fitting(before, null);
    try {
      if (this.skips.d) return;
      // Its record would have an invented key, such as 0, with which a sink would delete another row.
      if (table.keys?.isMissingFrom(before)) this.shared.hooks.onUnsentDelete(this.description);
      else table.pushDelete(out, table.keyOf(before), before, position, position.offset);
    } catch (error) {
      throw this.withPlace(error, position);
    }
  }

  truncate(out: SourceRecord[], position: P): void {
    if (!this.skips.t) out.push(this.record(null, this.envelope("t", null, null, position), position.offset));
  }

  /** Adds the row's position to the error of a value that could not be converted. */
  private withPlace(error: unknown, position: P): unknown {
    if (!(error instanceof DataError)) return error;
    return new DataError(`${error.message}. The row is of ${rowPlace(this.source(position))}`);
  }

  /**
   * A null that the database has sent makes its column nullable, and is never replaced, whatever the catalog says.
   * PostgreSQL does not log NOT NULL, so a description can be from after the change. And a column whose domain is NOT
   * NULL can still get a null, from an outer join or an empty subquery.
   */
  private fitting(before: Row | null, after: Row | null): TableRecords<P> {
    if (this.successor !== null) return this.successor.fitting(before, after);
    const { columns } = this.description;
    for (const index of this.required) {
      const column = columns[index] as ColumnDescription;
      const wasNull = before?.[index] === null && column.isIdentity && !this.keys?.unlogged.includes(index);
      if (after?.[index] !== null && !wasNull) continue;
      const nullable = columns.with(index, { ...column, isNullable: true });
      this.successor = new TableRecords(this.shared, { ...this.description, columns: nullable });
      return this.successor.fitting(before, after);
    }
    return this;
  }

  private pushInsert(out: SourceRecord[], row: Row, position: P): void {
    if (!this.skips.c) out.push(this.record(this.keyOf(row), this.envelope("c", null, row, position), position.offset));
  }

  private pushUpdate(out: SourceRecord[], old: Row | null, sent: Row, position: P): void {
    if (this.skips.u) return;
    const after = withOldValues(old, sent);
    // An old row without its key would look like a change of the key.
    const before = old !== null && this.keys?.isMissingFrom(old) ? null : old;
    if (before === null && this.keys !== null && this.keys.unlogged.length > 0 && !this.skips.d) {
      // A copy would keep the row under its old key too.
      const { hooks } = this.shared;
      if (old !== null && this.keys.hasChangedPart(old, after)) hooks.onUnsentDelete(this.description);
      else hooks.onLoss(this.description, UNSEEN_KEY_CHANGE);
    }
    if (before !== null && this.keys !== null && !this.keys.isUnchanged(before, after)) {
      const [oldKey, newKey] = [this.keys.build(before), this.keys.build(after)];
      // Different texts can be one key: numeric 1.0 and 1.00.
      if (!Bun.deepEquals(oldKey, newKey)) {
        this.changeKey(out, before, after, oldKey, newKey, position);
        return;
      }
    } else if (before && this.shared.config["skip.messages.without.change"] && this.rows.isUnchanged(before, after)) {
      return;
    }
    out.push(this.record(this.keyOf(after), this.envelope("u", before, after, position), position.offset));
  }

  private changeKey(out: SourceRecord[], before: Row, after: Row, oldKey: Struct, newKey: Struct, position: P): void {
    const headers = (key: string, value: Struct): Header[] => [
      { key, schema: this.keySchemaOf(value), value },
      ...this.shared.headers,
    ];
    const { offset, offsetBefore = offset } = position;
    if (!this.skips.d) {
      this.pushDelete(
        out,
        oldKey,
        before,
        position,
        this.skips.c ? offset : offsetBefore,
        headers("__debezium.newkey", newKey),
      );
    }
    if (this.skips.c) return;
    out.push(
      this.record(newKey, this.envelope("c", null, after, position), offset, headers("__debezium.oldkey", oldKey)),
    );
  }

  private pushDelete(
    out: SourceRecord[],
    key: Struct | null,
    before: Row,
    position: P,
    offset: SourceMap,
    headers?: Header[],
  ): void {
    const value = this.envelope("d", before, null, position);
    const hasTombstone = this.shared.config["tombstones.on.delete"];
    out.push(this.record(key, value, hasTombstone ? (position.offsetBefore ?? offset) : offset, headers));
    if (hasTombstone) out.push(this.record(key, null, offset, headers));
  }

  private get nullsId(): string {
    return JSON.stringify([this.name, ...this.rows.defaulted]);
  }

  private dropDefaults(): void {
    this.valueSchema = this.nullValueSchema ?? this.valueSchema;
    this.nullValueSchema = null;
    this.shared.withNulls.add(this.nullsId);
  }

  private keySchemaOf(key: Struct): Schema | null {
    return this.nullKeySchema !== null && this.keys?.hasNullWithDefault(key) ? this.nullKeySchema : this.keySchema;
  }

  private keyOf(row: Row): Struct | null {
    return this.keys === null ? null : this.keys.build(row);
  }

  private envelope(op: string, before: Row | null, after: Row | null, position: P): Struct {
    const { transactions } = this.shared;
    const now = Date.now();
    const { rows } = this;
    const [old, current] = [before && rows.build(before, true), after && rows.build(after)];
    if (after !== null && rows.loss !== null) this.shared.hooks.onLoss(this.description, rows.loss);
    if (this.nullValueSchema !== null && (rows.hasNullWithDefault(old) || rows.hasNullWithDefault(current)))
      this.dropDefaults();
    return {
      before: old,
      after: current,
      source: this.source(position),
      transaction: transactions === null || op === "r" ? null : transactions.count(this.name, position),
      op,
      ts_ms: now,
      ts_us: now * 1000,
      ts_ns: nanosOf(now),
    };
  }

  private record(
    key: Struct | null,
    value: Struct | null,
    sourceOffset: SourceMap,
    headers = this.shared.headers,
  ): SourceRecord {
    const mark = this.isMarked ? this.shared.hooks.marks.get(this.topic) : undefined;
    return {
      sourcePartition: this.shared.sourcePartition,
      sourceOffset,
      topic: this.topic,
      keySchema: key && this.keySchemaOf(key),
      key,
      valueSchema: value && this.valueSchema,
      value,
      headers: mark === undefined ? headers : [...headers, ...mark],
    };
  }
}
