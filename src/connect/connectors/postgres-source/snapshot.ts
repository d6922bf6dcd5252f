/** Reads the captured tables in one transaction, with COPY. */
import type { Client } from "pg";
import { RetriableError } from "../../api/errors.ts";
import { queueLimits } from "../change-capture/capture-settings.ts";
import { SnapshotRows } from "../change-capture/snapshot-rows.ts";
import { qualifiedName, type TableFilter } from "../change-capture/table-filter.ts";
import type { Batch, SnapshotMark } from "../change-capture/tables.ts";
import { sqlState } from "../postgres/connection.ts";
import { quoteIdentifier, quoteLiteral, quoteTable } from "../postgres/identifiers.ts";
import { ColumnLineage } from "./column-lineage.ts";
import { CopyReader } from "./copy-reader.ts";
import { queryOn } from "./database.ts";
import { loadPublishedTable, loadTypes, type Query, type Table } from "./events/catalog.ts";
import type { ChangePosition, Events, Row } from "./events/changes.ts";
import type { Lsn } from "./lsn.ts";
import { withSnapshot } from "./offset.ts";
import { type CapturedTable, capturedTables } from "./publication.ts";
import type { Config } from "./settings.ts";

const ESCAPES: Readonly<Record<string, string>> = { b: "\b", f: "\f", n: "\n", r: "\r", t: "\t", v: "\v" };

/** Decodes a line of COPY's text format. */
export function decodeCopyRow(bytes: Buffer): Row {
  const line = bytes.toString("utf8", 0, bytes.length - 1);
  const row: (string | null)[] = line.split("\t");
  if (!line.includes("\\")) return row;
  for (let index = 0; index < row.length; index++) {
    const text = row[index] as string;
    if (text === "\\N") row[index] = null;
    else if (text.includes("\\")) row[index] = text.replace(/\\(.)/gs, (_, escaped) => ESCAPES[escaped] ?? escaped);
  }
  return row;
}

/** Without ONLY, a table's rows would include those of the tables that inherit from it. */
export const fromClause = (table: CapturedTable): string =>
  `FROM ${table.isPartitioned ? "" : "ONLY "}${quoteTable(table.schema, table.name)}`;

/** The rows that the stream has too. */
export const publishedRows = (captured: CapturedTable, { rowFilter }: Table): string =>
  `${fromClause(captured)} WHERE (${rowFilter ?? "true"})`;

/** Describes a table for a query of its rows. Null if it no longer exists. */
export async function loadForReading(
  query: Query,
  { oid }: CapturedTable,
  config: Config,
  events: Events,
): Promise<Table | null> {
  const table = await loadPublishedTable(query, oid, config["publication.name"]);
  if (table !== null) await new ColumnLineage(query, events.hooks.hidden).loaded(table);
  return table;
}

/** pg_class is read as of the snapshot, while the function sees the present. */
const REWRITTEN_SQL = `
  SELECT c.oid::regclass FROM pg_catalog.pg_locks l JOIN pg_catalog.pg_class c ON c.oid = l.relation
  WHERE l.pid = pg_backend_pid() AND c.relkind = 'r' AND c.relnamespace <> 'pg_catalog'::regnamespace
    AND c.relfilenode <> pg_relation_filenode(c.oid)`;

export const LOCK_NOT_AVAILABLE = "55P03";

/**
 * Waits for a table only while it holds no other. Otherwise it could deadlock with a migration that takes its locks in
 * another order, and PostgreSQL might abort the migration. `timeoutMs` is 0 for no limit.
 */
async function lockTables(query: Query, tables: readonly CapturedTable[], timeoutMs: number): Promise<void> {
  // Unlike LOCK TABLE, this needs no privilege on all columns.
  const lock = (table: CapturedTable): Promise<unknown> => query(`SELECT ${fromClause(table)} LIMIT 0`);
  const deadlineMs = performance.now() + (timeoutMs || Infinity);
  await query("SAVEPOINT unlocked");
  let busy: CapturedTable | undefined;
  for (;;) {
    if (busy !== undefined) await lock(busy);
    await query("SET lock_timeout = 1");
    try {
      for (busy of tables) await lock(busy);
      break;
    } catch (error) {
      if (sqlState(error) !== LOCK_NOT_AVAILABLE || performance.now() > deadlineMs) throw error;
    }
    // This releases the locks, and restores the full lock_timeout.
    await query("ROLLBACK TO unlocked");
  }
  await query(`RELEASE unlocked; SET lock_timeout = ${timeoutMs}`);
}

/**
 * Starts the transaction, at an exported snapshot if one is named, and locks the tables against schema changes.
 * Returns the tables to read.
 */
export async function beginSnapshot(
  client: Client,
  snapshotName: string | null,
  config: Config,
  filter: TableFilter,
): Promise<readonly CapturedTable[]> {
  const query = queryOn(client);
  await query("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY");
  if (snapshotName !== null) await query(`SET TRANSACTION SNAPSHOT ${quoteLiteral(snapshotName)}`);
  // With row_security off, a policy that would hide rows raises an error.
  await query(`SET row_security = off; SET lock_timeout = ${config["snapshot.lock.timeout.ms"]}`);
  const tables = filter.forSnapshot(await capturedTables(query, config, filter));
  await lockTables(query, tables, config["snapshot.lock.timeout.ms"]);
  // A table that was rewritten between the snapshot and its lock would appear empty.
  const [rewritten] = await query(REWRITTEN_SQL);
  if (rewritten) throw new RetriableError(`Table ${rewritten[0]} was rewritten while the snapshot started`);
  return tables;
}

export async function* readSnapshot(
  client: Client,
  tables: readonly CapturedTable[],
  lsn: Lsn,
  config: Config,
  events: Events,
  log: (message: string) => void,
): AsyncGenerator<Batch> {
  const query = queryOn(client);
  // Taking a transaction id of its own would block the creation of other slots until the snapshot ends.
  const txId = Number((await query("SELECT txid_snapshot_xmax(txid_current_snapshot())"))[0]?.[0]);
  const timeMicros = Date.now() * 1000;
  const start = { lsn, txId, ts_usec: timeMicros };
  const offset = withSnapshot(start, false);
  const position = (snapshot: SnapshotMark): ChangePosition => ({
    offset: snapshot === "last" ? withSnapshot(start, true) : offset,
    lsn,
    lastCommitLsn: null,
    txId,
    timeMicros,
    snapshot,
  });
  const snapshot = new SnapshotRows(position);
  for (const captured of tables) {
    const table = await loadForReading(query, captured, config, events);
    if (table === null) continue;
    const tableEvents = events.table(table, await loadTypes(query, table));
    const used = new Set(tableEvents.usedColumns);
    const columns = table.columns.map((column, index) => (used.has(index) ? quoteIdentifier(column.name) : "NULL"));
    const sql = `COPY (SELECT ${columns.join(", ")} ${publishedRows(captured, table)}) TO STDOUT`;
    const reader = new CopyReader(client, sql, queueLimits(config), decodeCopyRow);
    let count = 0;
    for (let rows = await reader.next(1000); rows !== null; rows = await reader.next(1000)) {
      count += rows.length;
      yield snapshot.add(tableEvents, rows, captured === tables[0]);
    }
    log(`Read ${count} rows of ${qualifiedName(captured)} for the snapshot`);
  }
  await query("COMMIT");
  yield snapshot.end();
}
