/** The interface between the PostgreSQL source and the code that builds its records. */

import type { SourceMap, SourceRecord } from "../../../api/records.ts";
import type { TableHooks } from "../../change-capture/reading-marks.ts";
import type { Position, Row, TableEvents as SharedTableEvents } from "../../change-capture/tables.ts";
import type { Table, TypeCatalog } from "./catalog.ts";

export type { Row };

export interface ChangePosition extends Position {
  readonly lsn: number | bigint;
  /** The LSN of the previous commit: the first half of `source.sequence`. */
  readonly lastCommitLsn: number | bigint | null;
  readonly txId: number | null;
  /** From the transaction's Origin message, if it was replicated from another server. */
  readonly origin?: { readonly name: string; readonly lsn: number | bigint } | null;
}

export type TableEvents = SharedTableEvents<ChangePosition>;

export interface EventContext {
  readonly database: string;
  readonly sourcePartition: SourceMap;
  warn(message: string): void;
}

export interface Events {
  readonly hooks: TableHooks;
  /** Compiles a table's schemas and converters. Keep the result until the table is described again. */
  table(table: Table, types: TypeCatalog): TableEvents;
  /** Call these for every transaction. They append a record only with `provide.transaction.metadata`. */
  begin(out: SourceRecord[], position: ChangePosition): void;
  commit(out: SourceRecord[], position: ChangePosition): void;
  heartbeat(out: SourceRecord[], offset: SourceMap): void;
  /** A message of `pg_logical_emit_message`. */
  message(out: SourceRecord[], prefix: string, content: Uint8Array, position: ChangePosition): void;
}
