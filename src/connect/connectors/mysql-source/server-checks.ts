/**
 * Finds what keeps the changes of captured tables out of the binlog, beyond the settings that `readServer` requires,
 * and whether a server has all the transactions of an offset.
 */

import { someOf } from "../../../../base/text.ts";
import { RetriableError } from "../../api/errors.ts";
import { qualifiedName, type TableFilter, type TableName } from "../change-capture/table-filter.ts";
import type { BlindSpot } from "../change-capture/tables.ts";
import { errorNumber, type MysqlConnection, quoteText, SYNTAX_ERROR } from "../mysql/connection.ts";
import { FIRST_EVENT_POS, type Place, placeText } from "./binlog/events.ts";
import { MariaDbGtids } from "./binlog/gtids.ts";
import { type Cascade, loadCascades, logsCascades } from "./cascades.ts";
import { binlogFiles, binlogStatus, capturedTables, fileAfter, mariaDbGtidsAt, type Server } from "./catalog.ts";
import { PositionLostError, TOPICS_ARE_AHEAD } from "./offset.ts";
import type { Config } from "./settings.ts";

export interface Checked {
  readonly connection: MysqlConnection;
  readonly server: Server;
  readonly filter: TableFilter;
  readonly config: Config;
}

/** Engines whose rows change without the binlog, or whose logged rows are not stored. */
const UNLOGGED_ENGINES = ["MEMORY", "BLACKHOLE", "FEDERATED", "MRG_MYISAM", "SPIDER", "CONNECT"];
const NAMES_SHOWN_MAX = 5;

const listed = (names: readonly string[]): string => someOf([...new Set(names)], NAMES_SHOWN_MAX);

const listedTables = (tables: readonly TableName[]): string => listed(tables.map(qualifiedName));

/** MySQL's channels of replication whose applier runs, without the prefixes that differ between its versions. */
async function runningChannels(connection: MysqlConnection): Promise<Record<string, string>[]> {
  const rows = await connection.records("SHOW REPLICA STATUS").catch((error) => {
    if (errorNumber(error) === SYNTAX_ERROR) return connection.records("SHOW SLAVE STATUS");
    throw error;
  });
  return rows
    .map((row) => Object.entries(row).map(([name, value]) => [name.replace(/^(Replica|Slave)_/, ""), String(value)]))
    .map((entries) => Object.fromEntries(entries))
    .filter((channel) => channel.SQL_Running === "Yes");
}

/** MariaDB's SHOW SLAVE STATUS needs a privilege that Debezium does not ask for. */
async function isReplicating({ connection, server }: Checked): Promise<boolean> {
  if (!server.isMariaDb) return (await runningChannels(connection)).length > 0;
  return Number((await connection.query("SHOW GLOBAL STATUS LIKE 'Slaves_running'"))[0]?.[1] ?? 0) > 0;
}

async function unloggedReplication(checked: Checked): Promise<string | null> {
  const { variables } = checked.server;
  const name = variables.has("log_replica_updates") ? "log_replica_updates" : "log_slave_updates";
  if (variables.get(name) !== "OFF") return null;
  if (variables.get("wsrep_on") !== "ON" && !(await isReplicating(checked))) return null;
  return `The server applies the changes of another, but does not log them: it needs ${name}=ON`;
}

async function filteredDatabases(
  { connection, server }: Checked,
  tables: readonly TableName[],
): Promise<BlindSpot | null> {
  const { loggedDatabases, ignoredDatabases } = await binlogStatus(connection, server);
  const isLogged = (database: string): boolean =>
    loggedDatabases.length > 0 ? loggedDatabases.includes(database) : !ignoredDatabases.includes(database);
  const missing = tables.filter(({ schema }) => !isLogged(schema));
  if (missing.length === 0) return null;
  const option = loggedDatabases.length > 0 ? "binlog-do-db" : "binlog-ignore-db";
  const reason = `The server's ${option} keeps the changes of the captured database ${listed(missing.map(({ schema }) => schema))} out of the binlog`;
  return { tables: missing, reason, remedy: "Change that option, or exclude the database", isTotal: true };
}

async function tablesIn({ connection, filter }: Checked, sql: string): Promise<TableName[]> {
  const rows = await connection.query<[string, string]>(sql);
  const tables = rows.map(([schema, name]) => ({ schema: String(schema), name: String(name) }));
  return tables.filter((table) => filter.captures(table));
}

async function engines(checked: Checked): Promise<BlindSpot> {
  const tables = await tablesIn(
    checked,
    `SELECT TABLE_SCHEMA, TABLE_NAME FROM information_schema.TABLES WHERE UPPER(ENGINE) IN (${UNLOGGED_ENGINES.map(quoteText)}) ORDER BY 1, 2`,
  );
  return {
    tables,
    reason: "its storage engine can have other rows than the binlog says",
    remedy: "Change it to InnoDB",
  };
}

async function shortenedLabels(checked: Checked): Promise<string | null> {
  if (checked.server.hasFullMetadata) return null;
  const tables = await tablesIn(
    checked,
    `SELECT TABLE_SCHEMA, TABLE_NAME FROM information_schema.COLUMNS WHERE DATA_TYPE IN ('enum', 'set')
      AND COLUMN_TYPE LIKE '%?%'
      AND CHARACTER_SET_NAME IN ('utf8mb4', 'utf16', 'utf16le', 'utf32', 'gb18030') ORDER BY 1, 2`,
  );
  if (tables.length === 0) return null;
  return `An ENUM or SET of ${listedTables(tables)} has a question mark in the catalog: if it stands for an emoji or another character of four bytes, records need binlog_row_metadata=FULL`;
}

function settings({ variables }: Server): (string | null)[] {
  return [
    variables.get("binlog_error_action") === "IGNORE_ERROR"
      ? "With binlog_error_action=IGNORE_ERROR, the server goes on without its binlog after an error"
      : null,
    /sql_log_bin|binlog_format|binlog_row_image/i.test(variables.get("init_connect") ?? "")
      ? "The server's init_connect changes how sessions are logged"
      : null,
  ];
}

export interface ServerFindings {
  readonly tables: readonly TableName[];
  readonly spots: readonly BlindSpot[];
  /** Of the tables that the source reads again by itself. Those of the others are blind spots. */
  readonly cascades: readonly Cascade[];
  /** About risks that are not known to affect a table. */
  readonly warnings: readonly string[];
}

/** Throws if changes that the user has asked for are certain to be missing. */
export async function checkBlindSpots(
  checked: Checked,
  rereads: (table: TableName) => boolean,
): Promise<ServerFindings> {
  const { connection, filter, config } = checked;
  const tables = await capturedTables(connection, filter);
  const [replication, filtered] = [await unloggedReplication(checked), await filteredDatabases(checked, tables)];
  const hasList = config["database.include.list"] !== "" || config["table.include.list"] !== "";
  const fatal = replication ?? (hasList && filtered ? filtered.reason : null);
  if (fatal !== null && config["event.processing.failure.handling.mode"] === "fail")
    throw new Error(`${fatal}. To go on without those changes, set event.processing.failure.handling.mode=warn`);
  const replicated = replication === null ? null : { tables, reason: replication, remedy: "Change that setting" };
  const all = logsCascades(checked.server) ? [] : await loadCascades(connection, filter);
  const cascading: BlindSpot = {
    tables: [...new Set(all.map(({ table }) => table))].filter((table) => !rereads(table)),
    reason: "a foreign key has CASCADE or SET NULL, and the server does not log the rows that this changes",
    remedy: "Let the application or a trigger change those rows",
  };
  const cascades = all.filter(({ table }) => rereads(table));
  const spots = [filtered, replicated, cascading, await engines(checked)].filter((spot) => spot !== null);
  const warnings = [await shortenedLabels(checked), ...settings(checked.server)];
  return { tables, spots, cascades, warnings: warnings.filter((each) => each !== null) };
}

async function missingOnMysql({ connection, server }: Checked, gtids: string): Promise<[string, isComing: boolean]> {
  const without = async (set: string, known: string): Promise<string> =>
    String((await connection.query(`SELECT GTID_SUBTRACT(${quoteText(set)}, ${known})`))[0]?.[0]).replace(/\s/g, "");
  // A server sends its own transactions just before it counts them as executed, and checks those itself.
  const foreign = gtids.split(",").filter((part) => !part.trim().startsWith(server.id));
  // The channels are read first: a transaction that they have received then is either still there, or executed.
  const channels = await runningChannels(connection);
  const missing = await without(foreign.join(","), "@@GLOBAL.gtid_executed");
  if (missing === "" || channels.length === 0) return [missing, false];
  const received = channels.map((channel) => channel.Retrieved_Gtid_Set).filter((set) => set);
  const isConnected = channels.some((channel) => channel.IO_Running === "Yes");
  return [missing, isConnected || (await without(missing, quoteText(received.join(",")))) === ""];
}

async function missingOnMariaDb(checked: Checked, gtids: string): Promise<[string, isComing: boolean]> {
  const isComing = await isReplicating(checked);
  const [row = []] = await checked.connection.query("SELECT @@GLOBAL.gtid_binlog_state, @@GLOBAL.gtid_slave_pos");
  return [new MariaDbGtids(gtids).missingIn(row.join(",")), isComing];
}

/**
 * The topics must not have a change that the tables lack. A replica that is still catching up is waited for.
 * @throws PositionLostError, RetriableError
 */
export async function checkTransactions(checked: Checked, gtids: string, isSameServer: boolean): Promise<void> {
  // An administrator can delete an unused domain from the state of MariaDB, which checks the others itself.
  if (checked.server.isMariaDb && isSameServer) return;
  const [missing, isComing] = await (checked.server.isMariaDb ? missingOnMariaDb : missingOnMysql)(checked, gtids);
  if (missing === "") return;
  if (isComing)
    throw new RetriableError(`The server is a replica, and has not yet applied the transactions ${missing}`);
  throw new PositionLostError(
    `the server lacks the transactions ${missing}, which were already captured, as after a failover to a replica that was behind. Apply them to this server, or connect to one that has them`,
    TOPICS_ARE_AHEAD,
  );
}

/**
 * A file of MariaDB may end with a part of a transaction, which the crash recovery has rolled back. The next file then
 * begins with the GTIDs from before that transaction. Any other torn file has lost committed changes.
 * @throws PositionLostError
 */
export async function checkRolledBack({ connection, server }: Checked, torn: Place): Promise<void> {
  const file = server.isMariaDb ? await fileAfter(connection, torn.file) : null;
  const gtidsAt = async (place: Place): Promise<string | undefined> =>
    (await mariaDbGtidsAt(connection, place))?.split(",").sort().join();
  const after = file === null ? undefined : await gtidsAt({ file, pos: FIRST_EVENT_POS });
  if (after === undefined || after !== (await gtidsAt(torn)))
    throw new PositionLostError(`the binlog is corrupt or truncated from ${placeText(torn)}`);
}

/**
 * After a power loss the server begins a new file, and uses the GTIDs of the transactions that it has lost again.
 * A stream that starts at the offset's GTIDs would then skip new changes.
 * @throws PositionLostError
 */
export async function checkFileLength({ connection }: Checked, offset: Place): Promise<void> {
  const end = (await binlogFiles(connection)).slice(0, -1).find(({ file }) => file === offset.file);
  // A file that was deleted without PURGE BINARY LOGS is listed with the size 0.
  if (end === undefined || end.pos === 0 || end.pos >= offset.pos) return;
  throw new PositionLostError(
    `the binlog file ends before the offset ${placeText(offset)}, as after a power loss with sync_binlog other than 1`,
    TOPICS_ARE_AHEAD,
  );
}
