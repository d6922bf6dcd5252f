/** What the shared code of change capture knows about a table, a change and a batch, whatever the database. */
import type { SourceMap, SourceRecord } from "../../api/records.ts";
import type { Value } from "../../api/schema.ts";
import type { TableName } from "./table-filter.ts";
import type { FieldType } from "./types/field-type.ts";

/** Text values, in the order of the table's columns. A value that the database did not send is `undefined`. */
export type Row = readonly (string | null | undefined)[];

export interface ColumnDescription {
  readonly name: string;
  readonly isNullable: boolean;
  /** The old row of an update or a delete has its value. */
  readonly isIdentity: boolean;
  /** A partition has a narrower replica identity than the table, so its old rows may have null here after all. */
  readonly isUnloggedInPartition?: boolean | undefined;
  readonly typeName: string;
  /** Null if records leave the column out. */
  readonly type: FieldType | null;
  /** As JDBC reports them. */
  readonly length: number | null;
  readonly scale: number | null;
  /** It has a character type, which a mask keeps. */
  readonly isText: boolean;
  readonly defaultValue: Value | undefined;
  /** Stands for a value that the database did not send. */
  readonly ifUnavailable?: Value | undefined;
  /** The same, if the column is written as a string. */
  readonly textIfUnavailable?: string;
  /** It may be a hidden column under another name, so the records' values leave it out. */
  readonly isWithheld?: boolean | undefined;
  /** Follows the column's name in a warning. */
  readonly warning?: string | undefined;
}

export interface TableDescription extends TableName {
  readonly columns: readonly ColumnDescription[];
  /** The columns of the primary key or, without one, of the first unique index. */
  readonly keyColumns: readonly string[];
}

/** The value of `source.snapshot`. */
export type SnapshotMark =
  "false" | "true" | "first" | "first_in_data_collection" | "last_in_data_collection" | "last" | "incremental";

/** Where a change is in the database. The builders copy what they need, so the caller may reuse the object. */
export interface Position {
  /** The source offset of the change's last record. */
  readonly offset: SourceMap;
  /** The offset of its other records, such as the delete of a changed key. Resuming there must repeat the change. */
  readonly offsetBefore?: SourceMap;
  /** The time of the commit or the snapshot, in microseconds since 1970. */
  readonly timeMicros: number;
  readonly snapshot: SnapshotMark;
}

/** Each method appends the change's records to `out`: none if the operation is skipped, up to three otherwise. */
export interface TableEvents<P extends Position> {
  readonly description: TableDescription;
  /** The indexes of the columns that records use. A snapshot may select NULL in place of the others. */
  readonly usedColumns: readonly number[];
  read(out: SourceRecord[], row: Row, position: P): void;
  /** For a table without rows: the delete of a key of empty values, without a tombstone. */
  empty(out: SourceRecord[], position: P): void;
  insert(out: SourceRecord[], row: Row, position: P): void;
  /** `before` is the old row or its key as it was sent, or null if there was none. */
  update(out: SourceRecord[], before: Row | null, after: Row, position: P): void;
  delete(out: SourceRecord[], before: Row, position: P): void;
  truncate(out: SourceRecord[], position: P): void;
}

/** Records, and the offset after them and after all that was read without making a record. */
export interface Batch {
  readonly records: readonly SourceRecord[];
  readonly offset: SourceMap;
}

/** Something in the database's setup that keeps changes of these tables from their topics, for as long as it lasts. */
export interface BlindSpot {
  readonly tables: readonly TableName[];
  readonly reason: string;
  readonly remedy: string;
  /** The topic cannot follow the table at all, so the source starts no reading by itself. */
  readonly isTotal?: boolean;
}
