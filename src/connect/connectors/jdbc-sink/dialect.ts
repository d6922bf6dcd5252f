/** What the JDBC sink needs of a database. `postgres/` and `mysql/` each implement it. */
import type { SinkTaskContext } from "../../api/connector.ts";
import type { Schema, Value } from "../../api/schema.ts";
import type { NamedValue } from "../sink-support/values.ts";
import type { SinkOptions } from "./options.ts";
import type { Group, Row } from "./rows.ts";
import type { ColumnType } from "./types.ts";

/** The start of the comment on each table and column that the sink has created. */
export const OWN_COMMENT = "odradek";

export interface TargetName {
  /** In MySQL, the database. Null for PostgreSQL's search path. */
  readonly schema: string | null;
  readonly name: string;
}

export interface Column {
  readonly name: string;
  readonly quotedName: string;
  readonly type: ColumnType;
  /** The type without its length and its domain: a cast to those would truncate, where an assignment fails. */
  readonly cast: string;
  /** The type as CREATE TABLE takes it. */
  readonly declaration: string;
  /** The type in the terms of `fit.ts`. */
  readonly kind: string;
  readonly isGenerated: boolean;
  /** PostgreSQL's `GENERATED ALWAYS AS IDENTITY`: an insert can set it, but an update cannot. */
  readonly isFixed?: boolean;
  readonly isOwn: boolean;
}

export interface Table extends TargetName {
  readonly quotedName: string;
  readonly columns: ReadonlyMap<string, Column>;
  /** The columns of each unique index. Null for a view or a foreign table, which shows none. */
  readonly uniqueKeys: readonly (readonly string[])[] | null;
  readonly comment: string;
  readonly foreignKeys: ForeignKeyRule;
  /** Set if the sink's deletes could skip rows. */
  readonly hiddenRows?: Refusal | null;
}

/** Why the sink does not write change events to a table. */
export interface Refusal {
  readonly cause: string;
  readonly remedy: string;
}

/**
 * What the sink does about foreign keys when it writes change events to a table. If it can neither turn them off nor
 * leave them on safely, it refuses the table.
 */
export type ForeignKeyRule = "off" | "as usual" | Refusal;

/** One connection. The methods that change a definition run inside `exclusively`. */
export interface Target {
  /** @throws DataError */
  nameOf(table: string): TargetName;
  quote(name: TargetName): string;
  literal(text: string): string;
  query(sql: string): Promise<readonly (readonly (string | null)[])[]>;
  /** Inside another transaction, it is a part of that. */
  transaction<T>(work: () => Promise<T>): Promise<T>;
  /**
   * No other task does so for this name meanwhile. In PostgreSQL it is one transaction; MySQL commits each statement.
   */
  exclusively<T>(name: TargetName, work: () => Promise<T>): Promise<T>;
  /** Makes a statement of `work` fail if it waits long for a reader's lock, because other readers queue behind it. */
  impatiently(work: () => Promise<void>): Promise<void>;
  /** What follows a SELECT that keeps its rows from changing. */
  readonly shareLock: string;
  /** The type of a key column with a table's name. */
  readonly nameType: string;
  /** The schemas that have a table of this name. */
  schemasWith(name: string): Promise<string[]>;
  exists(name: TargetName): Promise<boolean>;
  describe(name: TargetName): Promise<Table | null>;
  /** Whether the tables are still as they were described. The locks of a transaction's writes keep them so. */
  areCurrent(tables: readonly Table[]): Promise<boolean>;
  columnOf(table: Table, field: string): Column | undefined;
  /** The `kind` of the column that the field would get. */
  kindOf(field: NamedValue): string;
  /** Only the key's columns are NOT NULL. */
  create(name: TargetName, key: readonly NamedValue[], fields: readonly NamedValue[], comment: string): Promise<void>;
  /** With `fills`, existing rows get the default of the field's schema. */
  addColumns(table: Table, fields: readonly NamedValue[], fills: boolean): Promise<void>;
  /** Gives the column the type that the field would get. */
  widen(table: Table, column: Column, field: NamedValue, key: readonly NamedValue[]): Promise<void>;
  /** Keeps the roles that may not read all of `table` from reading its new work table. */
  makePrivate(work: TargetName, table: Table): Promise<void>;
  /** Lets the users of other sinks read the table. */
  makePublic(name: TargetName): Promise<void>;
  /** The table's triggers, and its indexes other than the primary key, such as `index "by_date"`. */
  additionsTo(table: Table): Promise<string[]>;
  /** Gives `next` the name and the privileges of `table`, in one step for readers. `table` may be left as `spare`. */
  replace(table: Table, next: Table, spare: TargetName): Promise<void>;
  /** A value, as `write` takes it. @throws DataError */
  format(schema: Schema | null, value: Value, type: ColumnType): string | null;
  /** Returns the rows that an upsert had to insert without their unchanged values. */
  write(group: Group): Promise<readonly Row[]>;
  /** Whether the table has a row with one of the group's keys. Call it in a transaction. */
  hasRow(group: Group): Promise<boolean>;
  /** Turns the checks and the actions of foreign keys off, or on again. It lasts until the transaction ends. */
  skipForeignKeys(skips: boolean): Promise<void>;
  close(): Promise<void>;
}

export interface Failure {
  readonly code: string;
  readonly isBadRecord: boolean;
  /** The record is bad for its values, and not for the names of its table or its columns. */
  readonly isBadRow: boolean;
  /** A value is not one of its column's type. */
  readonly isBadValue: boolean;
  /** Of the foreign key or the unique index that the record violates, if the server names them. */
  readonly keyColumns: readonly string[];
  readonly isStaleTable: boolean;
  readonly isRetriable: boolean;
  /** The user lacks a privilege. */
  readonly isDenied: boolean;
  /** Another object, such as a view, keeps a column from changing. */
  readonly isDependedOn: boolean;
}

export interface Dialect {
  readonly name: string;
  open(options: SinkOptions, context: Pick<SinkTaskContext, "signal">): Promise<Target>;
  /** For `validate`. @throws RetriableError */
  check(options: SinkOptions): Promise<void>;
  failureOf(error: unknown): Failure;
}
