/** What a comparison needs of a source and of a copy, whatever their databases. */
import type { SinkRecord, SourceRecord } from "../api/records.ts";
import type { Value } from "../api/schema.ts";
import type { NamedValue } from "../connectors/sink-support/values.ts";
import type { StoredValue } from "./stored-values.ts";

/** Ends a comparison that is not at fault, and is to be tried later. */
export class Postponed extends Error {}

export interface SourceTable {
  /** As SCHEMA.TABLE. */
  readonly name: string;
  /** Before any transform. */
  readonly topic: string;
  /** The record of a row of empty values, which shows the columns even of an empty table. */
  sample(): Promise<SourceRecord[]>;
  /** The records that a snapshot would write now. */
  records(): AsyncGenerator<readonly SourceRecord[]>;
}

export interface Source {
  readonly tables: readonly SourceTable[];
  close(): void;
}

/** What a sink makes of a record. */
export interface SinkRow {
  readonly table: string;
  readonly fields: readonly NamedValue[];
}

export interface Copy {
  /** Otherwise a new snapshot would add its rows a second time. */
  readonly upserts: boolean;
  /** How long the sink may hold a row before readers see it. */
  readonly commitIntervalMs: number;
  /** Empty if the sink writes nothing for the record. @throws DataError */
  rowsOf(record: SinkRecord): readonly SinkRow[];
  /** `fields` gives the names and schemas of the columns to read. Null if there is no such table. */
  open(table: string, fields: readonly NamedValue[]): Promise<CopiedTable | null>;
  close(): void;
}

/** Its texts are equal exactly if the values are. */
export interface CopiedTable {
  /** For each field, the type of its column; null if the table lacks it, which reads as NULL in every row. */
  readonly columnTypes: readonly (string | null)[];
  /** The text that the column of this field should have for a value other than null. @throws DataError */
  expected(field: number, value: Value): string;
  /**
   * The same from the source database's own text. Null if the column's type has no direct counterpart in the source's.
   */
  expectedOfStored(field: number, stored: StoredValue): string | null;
  /** A text or null for each field. */
  rows(): AsyncGenerator<readonly (readonly (string | null)[])[]>;
  close(): void;
}
