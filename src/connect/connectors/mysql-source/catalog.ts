/** What the source reads of the server's settings and of information_schema. */
import type { TableFilter, TableName } from "../change-capture/table-filter.ts";
import {
  type Cell,
  errorNumber,
  type MysqlConnection,
  quoteTable,
  quoteText,
  SYNTAX_ERROR,
  UNREADABLE_TABLE,
} from "../mysql/connection.ts";
import type { Place } from "./binlog/events.ts";
import { type Column, charsetName, type Definition, type Index, isTextType, NOW, STORED_AS_BINARY } from "./table.ts";

export interface Charset {
  readonly name: string;
  readonly bytesMax: number;
}

export interface Server {
  readonly isMariaDb: boolean;
  /** Differs between the servers of one replication topology. */
  readonly id: string;
  readonly hasGtids: boolean;
  /** `binlog_row_metadata` is FULL. */
  readonly hasFullMetadata: boolean;
  /** `lower_case_table_names` is not 0. */
  readonly foldsNames: boolean;
  /** The global values of `VARIABLES` that it has. */
  readonly variables: ReadonlyMap<string, string>;
  /** By the id of a collation. */
  readonly charsets: ReadonlyMap<number, Charset>;
}

/** MariaDB has this variable since 11.4. Unless it is ON, the events inside a transaction have no position. */
export const LEGACY_POSITIONS = "binlog_legacy_event_pos";

const REQUIRED = { log_bin: "ON", binlog_format: "ROW", binlog_row_image: "FULL" };
const VARIABLES = [
  ...Object.keys(REQUIRED),
  ...["version", "server_id", "server_uuid", "gtid_mode", "binlog_row_metadata", "lower_case_table_names"],
  ...["log_replica_updates", "log_slave_updates", "wsrep_on", "innodb_native_foreign_keys"],
  ...["binlog_error_action", "init_connect", "sync_binlog", "binlog_storage_engine", LEGACY_POSITIONS],
];

/** Throws if the source `streams`, and the binlog would lack what it needs. */
export async function readServer(connection: MysqlConnection, streams: boolean): Promise<Server> {
  const names = VARIABLES.map(quoteText);
  const variables = new Map(
    await connection.query<[string, string]>(`SHOW GLOBAL VARIABLES WHERE Variable_name IN (${names})`),
  );
  if (streams && !variables.has("binlog_row_metadata"))
    throw new Error("The server lacks binlog_row_metadata: it must be MySQL 8.0, MariaDB 10.5, or later");
  if (streams && variables.get("binlog_storage_engine"))
    throw new Error(
      "Change capture needs a binlog with file positions: start the server without binlog_storage_engine",
    );
  const wrong = Object.entries(REQUIRED).filter(([name, value]) => streams && (variables.get(name) ?? value) !== value);
  if (wrong.length > 0) {
    const needs = wrong.map(([name, value]) => `${name}=${value} (it is ${variables.get(name)})`);
    throw new Error(`Change capture needs the server settings ${needs.join(", ")}`);
  }
  const isMariaDb = /mariadb/i.test(variables.get("version") ?? "");
  // Since MariaDB 10.10, only the second table has the ids of some collations.
  const collations = (table: string): Promise<[string, string, string][]> =>
    connection.query(
      `SELECT ID, CHARACTER_SET_NAME, MAXLEN FROM information_schema.${table} JOIN information_schema.CHARACTER_SETS USING (CHARACTER_SET_NAME)`,
    );
  const rows = [
    ...(await collations("COLLATIONS")).filter(([id]) => id !== null),
    ...(isMariaDb ? await collations("COLLATION_CHARACTER_SET_APPLICABILITY").catch(() => []) : []),
  ];
  return {
    isMariaDb,
    id: variables.get("server_uuid") ?? variables.get("server_id") ?? "",
    hasGtids: isMariaDb || variables.get("gtid_mode") === "ON",
    hasFullMetadata: variables.get("binlog_row_metadata") === "FULL",
    foldsNames: variables.get("lower_case_table_names") !== "0",
    variables,
    charsets: new Map(
      rows.map(([id, name, bytesMax]) => [Number(id), { name: charsetName(name), bytesMax: Number(bytesMax) }]),
    ),
  };
}

export async function capturedTables(connection: MysqlConnection, filter: TableFilter): Promise<TableName[]> {
  const rows = await connection.query<[string, string]>(
    "SELECT TABLE_SCHEMA, TABLE_NAME FROM information_schema.TABLES WHERE TABLE_TYPE IN ('BASE TABLE', 'SYSTEM VERSIONED') ORDER BY 1, 2",
  );
  return rows.map(([schema, name]) => ({ schema, name })).filter((table) => filter.captures(table));
}

const ESCAPES: Readonly<Record<string, string>> = { n: "\n", r: "\r", 0: "\0", Z: "\x1a" };
const unquoted = (text: string): string =>
  text.slice(1, -1).replace(/''|\\(.)/gs, (_, escaped = "'") => ESCAPES[escaped] ?? escaped);

/** MySQL shows a constant as it is, and MariaDB as SQL. */
function defaultOf(text: string | null, extra: string, type: string, isMariaDb: boolean): string | undefined {
  if (text === null) return undefined;
  if (/^(datetime|timestamp)$/.test(type) && /^current_timestamp(\(\d?\))?$/i.test(text)) return NOW;
  if (!isMariaDb) return extra.includes("DEFAULT_GENERATED") ? undefined : text;
  if (/^'([^']|'')*'$/.test(text)) return unquoted(text);
  return /^(-?[\d.]+(e[-+]?\d+)?|b'[01]+')$/.test(text) ? text : undefined;
}

function columnOf(row: readonly (string | null)[], isMariaDb: boolean): Column {
  const [name, dataType, declaration, nullable, defaultText = null, extra, charset] = row as string[];
  const type = dataType === "geometrycollection" ? "geomcollection" : (dataType as string);
  const [, length, scale] = /^\w+\((\d+)(?:,(\d+))?\)/.exec(declaration as string) ?? [];
  const hasLabels = type === "enum" || type === "set";
  const binaryLength = STORED_AS_BINARY.get(type);
  return {
    name: name as string,
    type: binaryLength === undefined ? type : "binary",
    isNullable: nullable === "YES",
    isUnsigned: type.endsWith("int") && (declaration as string).includes(" unsigned"),
    length: binaryLength ?? (length === undefined ? (type.includes("time") ? 0 : null) : Number(length)),
    scale: scale === undefined ? null : Number(scale),
    labels: hasLabels ? ((declaration as string).match(/'(?:[^']|'')*'/g) ?? []).map(unquoted) : [],
    defaultText: defaultOf(defaultText, extra ?? "", type, isMariaDb),
    charset: charset && isTextType(type) ? charsetName(charset) : undefined,
    declaredAs: binaryLength === undefined ? undefined : type,
  };
}

/** The server lists them in its order of preference for a key. */
async function loadIndexes(connection: MysqlConnection, table: TableName, engine: string): Promise<Index[]> {
  const rows = await connection.records(`SHOW INDEX FROM ${quoteTable(table.schema, table.name)}`);
  return Array.from(
    Map.groupBy(rows, (row) => String(row.Key_name)),
    ([name, parts]) => ({
      name,
      isUnique: Number(parts[0]?.Non_unique) === 0,
      columns: parts.map((part) => String(part.Column_name ?? "")),
      isPartial: parts.some((part) => part.Sub_part !== null || (part.Index_type === "HASH" && engine !== "MEMORY")),
    }),
  );
}

/** Null if the table does not exist now, or the user may not see it. */
export async function loadDefinition(
  connection: MysqlConnection,
  table: TableName,
  isMariaDb: boolean,
): Promise<Definition | null> {
  const where = `WHERE TABLE_SCHEMA = ${quoteText(table.schema)} AND TABLE_NAME = ${quoteText(table.name)}`;
  const texts = async (sql: string): Promise<(string | null)[][]> =>
    (await connection.query(sql)).map((row) => row.map((cell) => cell?.toString() ?? null));
  const rows = await texts(
    `SELECT COLUMN_NAME, DATA_TYPE, COLUMN_TYPE, IS_NULLABLE, COLUMN_DEFAULT, EXTRA, CHARACTER_SET_NAME,
      GENERATION_EXPRESSION
      FROM information_schema.COLUMNS ${where} ORDER BY ORDINAL_POSITION`,
  );
  const [[kind, collation, engine] = []] = await texts(
    `SELECT TABLE_TYPE, TABLE_COLLATION, ENGINE FROM information_schema.TABLES ${where}`,
  );
  if (rows.length === 0 || !collation) return null;
  const indexes = await loadIndexes(connection, table, engine ?? "").catch((error) => {
    if (UNREADABLE_TABLE.includes(errorNumber(error) ?? 0)) return null;
    throw error;
  });
  return (
    indexes && {
      columns: rows.map((row) => columnOf(row, isMariaDb)),
      indexes,
      charset: charsetName(collation.split("_")[0] as string),
      hasHiddenPeriod: kind === "SYSTEM VERSIONED" && !rows.some((row) => row.at(-1) === "ROW END"),
    }
  );
}

export async function databaseCharsets(connection: MysqlConnection): Promise<[database: string, charset: string][]> {
  const rows = await connection.query(
    "SELECT SCHEMA_NAME, DEFAULT_CHARACTER_SET_NAME FROM information_schema.SCHEMATA",
  );
  return rows.map(([database, charset]) => [String(database), charsetName(String(charset))]);
}

/** The end of each file, from the oldest. */
export async function binlogFiles(connection: MysqlConnection): Promise<Place[]> {
  return (await connection.query("SHOW BINARY LOGS")).map(([file, size]) => ({
    file: String(file),
    pos: Number(size),
  }));
}

/** Null for the newest file, and for one that has expired. */
export async function fileAfter(connection: MysqlConnection, name: string): Promise<string | null> {
  return (await binlogFiles(connection)).find((_, at, all) => all[at - 1]?.file === name)?.file ?? null;
}

/** MariaDB's last GTID of each domain before a place. Null if the server cannot read its file up to there. */
export async function mariaDbGtidsAt(connection: MysqlConnection, { file, pos }: Place): Promise<string | null> {
  return (await connection.query(`SELECT BINLOG_GTID_POS(${quoteText(file)}, ${pos})`))[0]?.[0]?.toString() ?? null;
}

/** The end of the binlog, and its filters. */
export interface BinlogStatus extends Place {
  readonly loggedDatabases: readonly string[];
  readonly ignoredDatabases: readonly string[];
  /** MySQL's executed ones. */
  readonly gtids: string | null;
}

export async function binlogStatus(connection: MysqlConnection, server: Server): Promise<BinlogStatus> {
  const older = (): Promise<Cell[][]> => connection.query("SHOW MASTER STATUS");
  const [[file, pos, logged, ignored, gtids] = []] = server.isMariaDb
    ? await older()
    : await connection.query("SHOW BINARY LOG STATUS").catch((error) => {
        if (errorNumber(error) === SYNTAX_ERROR) return older();
        throw error;
      });
  const names = (list: Cell | undefined): string[] => (list ? String(list).split(",") : []);
  return {
    file: String(file ?? ""),
    pos: Number(pos ?? 0),
    loggedDatabases: names(logged),
    ignoredDatabases: names(ignored),
    gtids: gtids?.toString() ?? null,
  };
}
