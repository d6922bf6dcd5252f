/** Reads the captured tables in one transaction, whose place in the binlog is known. */
import { setTimeout as sleep } from "node:timers/promises";
import { RetriableError } from "../../api/errors.ts";
import type { SourceMap } from "../../api/records.ts";
import { queueLimits } from "../change-capture/capture-settings.ts";
import { ReadAhead } from "../change-capture/read-ahead.ts";
import { SnapshotRows } from "../change-capture/snapshot-rows.ts";
import { qualifiedName, type TableName } from "../change-capture/table-filter.ts";
import type { Batch, Row } from "../change-capture/tables.ts";
import { type Cell, errorNumber, type MysqlConnection, quoteName, quoteTable } from "../mysql/connection.ts";
import type { Place } from "./binlog/events.ts";
import { isValidGtids } from "./binlog/gtids.ts";
import { binlogStatus, capturedTables, loadDefinition, mariaDbGtidsAt } from "./catalog.ts";
import { offsetAt, type ResumePoint, withSnapshot } from "./offset.ts";
import type { SchemaHistory } from "./schema/history.ts";
import { limitLockWaits, type Session } from "./session.ts";
import { type BinlogPosition, OUTSIDE_TRANSACTION } from "./source-block.ts";
import { type Column, type Table, tableOf, withDeclared } from "./table.ts";
import { isBinary } from "./types.ts";

const NO_SUCH_TABLE = 1146;
const ACCESS_DENIED = [1045, 1227];
/** The binlog has a transaction a moment before other sessions see it. */
const COMMIT_MS = 1000;

function expressionOf(column: Column): string {
  const name = quoteName(column.name);
  // A FLOAT's own text has only six digits, and ZEROFILL would add zeros.
  if (column.type === "float" || column.type === "double") return `CAST(${name} AS DOUBLE)`;
  if (column.type === "decimal" || column.type === "bigint") return `${name} + 0`;
  // The driver would parse a shape, and MariaDB would print a UUID.
  if (column.type === "binary") return `CAST(${name} AS BINARY(${column.length}))`;
  return isBinary(column) && !/blob|varbinary|bit/.test(column.type) ? `CAST(${name} AS BINARY)` : name;
}

export function selectSql({ schema, name, columns }: Table, used: ReadonlySet<number>): string {
  return `SELECT ${columns.map((column, at) => (used.has(at) ? expressionOf(column) : "NULL")).join(", ")} FROM ${quoteTable(schema, name)}`;
}

export function rowDecoder({ columns }: Table): (cells: readonly Cell[]) => Row {
  const binary = columns.map(isBinary);
  return (cells) =>
    cells.map((cell, at) =>
      cell === null ? null : binary[at] ? `\\x${(cell as Buffer).toString("hex")}` : String(cell),
    );
}

/** The place of the snapshot of MariaDB's open transaction. Outside one, the end of the binlog. */
async function mariaDbPoint(connection: MysqlConnection): Promise<Place & { readonly gtids: string | null }> {
  const status = new Map(await connection.query<[string, string]>("SHOW STATUS LIKE 'binlog_snapshot_%'"));
  const [file, pos] = [status.get("Binlog_snapshot_file") ?? "", Number(status.get("Binlog_snapshot_position") ?? 0)];
  return { file, pos, gtids: file === "" ? null : await mariaDbGtidsAt(connection, { file, pos }) };
}

/** The end of the binlog, without definitions. On MariaDB, in a transaction, the place of its snapshot. */
export async function currentPoint(connection: MysqlConnection, session: Session): Promise<ResumePoint> {
  const { server, hasDebeziumTypes } = session;
  const { file, pos, gtids } = await (server.isMariaDb ? mariaDbPoint(connection) : binlogStatus(connection, server));
  const text = server.hasGtids && gtids !== null ? gtids.replace(/\s/g, "") : null;
  return {
    file,
    pos,
    gtids: text !== null && isValidGtids(text, server.isMariaDb) ? text : null,
    server: server.id,
    fileCreated: null,
    definitions: null,
    hasDebeziumTypes,
  };
}

/** Without the RELOAD privilege, as on managed servers, only the captured tables are locked. */
async function blockWriters(locker: MysqlConnection, tables: readonly TableName[]): Promise<void> {
  try {
    await locker.query("FLUSH TABLES WITH READ LOCK");
  } catch (error) {
    if (!ACCESS_DENIED.includes(errorNumber(error) ?? 0)) throw error;
    if (tables.length > 0)
      await locker.query(`LOCK TABLES ${tables.map(({ schema, name }) => `${quoteTable(schema, name)} READ`)}`);
  }
}

/** Starts the transaction on `reader`, and locks its tables against schema changes. */
export async function beginSnapshot(
  session: Session,
  reader: MysqlConnection,
): Promise<{ readonly point: ResumePoint; readonly tables: readonly TableName[] }> {
  const { config, server, filter } = session;
  await limitLockWaits(reader, config);
  await reader.liftTimeLimit();
  await reader.query("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ");
  const locker = server.isMariaDb || config["snapshot.locking.mode"] === "none" ? null : await session.connect();
  try {
    if (locker !== null) await limitLockWaits(locker, config);
    if (locker !== null) await blockWriters(locker, await capturedTables(locker, filter));
    // Without a lock the stream starts before the snapshot, and repeats the changes between them.
    const before = server.isMariaDb ? null : await currentPoint(reader, session);
    if (locker === null && before?.gtids === null) await sleep(COMMIT_MS);
    await reader.query("START TRANSACTION READ ONLY, WITH CONSISTENT SNAPSHOT");
    const point = before ?? (await currentPoint(reader, session));
    const tables = filter.forSnapshot(await capturedTables(reader, filter));
    for (const { schema, name } of tables) await reader.query(`SELECT 1 FROM ${quoteTable(schema, name)} LIMIT 0`);
    return { point, tables };
  } catch (error) {
    if (errorNumber(error) !== NO_SUCH_TABLE) throw error;
    throw new RetriableError(`A table was renamed or dropped as the snapshot began: ${(error as Error).message}`);
  } finally {
    locker?.close();
  }
}

/** The table as it is now, with the types that the stream has for it. Null if it is gone. */
export async function loadTable(
  { server }: Session,
  connection: MysqlConnection,
  history: SchemaHistory,
  name: TableName,
): Promise<Table | null> {
  const definition = await loadDefinition(connection, name, server.isMariaDb);
  return definition && tableOf(name, withDeclared(definition, history.get(name)?.columns));
}

/** The stream will start at `point`. */
export async function* readSnapshot(
  session: Session,
  reader: MysqlConnection,
  tables: readonly TableName[],
  point: ResumePoint,
  history: SchemaHistory,
): AsyncGenerator<Batch> {
  const timeMicros = Date.now() * 1000;
  const offsetOf = (isComplete: boolean): SourceMap => withSnapshot(offsetAt(point, timeMicros), isComplete);
  const snapshot = new SnapshotRows<BinlogPosition>((mark) => ({
    ...OUTSIDE_TRANSACTION,
    file: point.file,
    pos: point.pos,
    timeMicros,
    snapshot: mark,
    offset: offsetOf(mark === "last"),
  }));
  for (const name of tables) {
    const table = (await loadTable(session, reader, history, name)) as Table;
    const events = session.tableEvents(table);
    const decode = rowDecoder(table);
    const queue = new ReadAhead<Row>(reader, queueLimits(session.config));
    reader.stream(selectSql(table, new Set(events.usedColumns)), {
      add(cells) {
        const row = decode(cells);
        queue.add(
          row,
          row.reduce((bytes, text) => bytes + (text?.length ?? 0), 0),
        );
      },
      complete: () => queue.complete(),
      fail: (error) => queue.fail(error),
    });
    let count = 0;
    for (let rows = await queue.next(1000); rows !== null; rows = await queue.next(1000)) {
      count += rows.length;
      yield snapshot.add(events, rows, name === tables[0]);
    }
    session.context.log("info", `Read ${count} rows of ${qualifiedName(name)} for the snapshot`);
  }
  // Schema changes need not wait until the worker has taken the last batch.
  reader.close();
  yield snapshot.end();
}
