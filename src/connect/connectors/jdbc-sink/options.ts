/** What the JDBC sink does, whichever of Debezium's and Confluent's settings said so. */

import { ConfigError } from "../../api/errors.ts";
import type { ConfigOf } from "../../api/settings.ts";
import { compareSettings } from "../../settings/compare-settings.ts";
import { type ConnectionOptions, SSL_MODES } from "../postgres/connection.ts";

export interface Server {
  readonly connection: ConnectionOptions;
  readonly isMysql: boolean;
  readonly searchPath: string | null;
}

export interface SinkOptions extends Server {
  readonly insertMode: "insert" | "upsert" | "update";
  readonly keyMode: "none" | "kafka" | "record_key" | "record_value";
  readonly keyFields: readonly string[];
  /** Null, as is the next, if the user has not chosen. Such a record then pauses its partition. */
  readonly deletes: boolean | null;
  readonly truncates: boolean | null;
  readonly createsTables: boolean;
  readonly addsColumns: boolean;
  readonly tableFormat: string;
  /** Whether a dot in a topic's name becomes an underscore, or separates the schema from the table. */
  readonly replacesDots: boolean;
  readonly keepsCase: boolean;
  readonly includesField: (topic: string, field: string) => boolean;
  /** Whether a null becomes the default value of its field. Null: unless it is in a change event. */
  readonly replacesNulls: boolean | null;
  readonly placeholder: string;
  readonly batchSize: number;
  /** Whether only the last of a key's successive upserts in a batch is written. */
  readonly reduces: boolean;
  /** Null for no limit. */
  readonly maxRetries: number | null;
  readonly retryBackoffMs: number;
}

/** Whether a table has one row for each key of its topic, and so can follow a source's migrations. */
export const followsKeys = ({ insertMode, keyMode }: SinkOptions): boolean =>
  insertMode === "upsert" && keyMode === "record_key";

export const commonSettings = {
  "connection.url": {
    type: "password",
    doc: "jdbc:postgresql://HOST:PORT/DATABASE, or the same with mysql or mariadb. A password in it is hidden.",
  },
  "connection.password": { type: "password", default: null, doc: "The user's password." },
  "connection.sslmode": { type: "string", default: null, oneOf: SSL_MODES, doc: "As in libpq; prefer by default." },
  "connection.sslrootcert": { type: "string", default: null, isPath: true, doc: "The PEM file of the server's CA." },
  "connection.sslcert": { type: "string", default: null, isPath: true, doc: "The PEM file of a client certificate." },
  "connection.sslkey": { type: "string", default: null, isPath: true, doc: "The PEM file of its private key." },
  "insert.mode": {
    type: "string",
    default: "insert",
    oneOf: ["insert", "upsert", "update"],
    doc: "The statement that writes a record. Only upsert and update can be repeated without duplicates.",
  },
  "delete.enabled": {
    type: "boolean",
    default: null,
    doc: "Whether a tombstone or a delete event deletes its key's row, or is skipped. Unless it is set, such a record pauses its partition.",
  },
  "unavailable.value.placeholder": {
    type: "string",
    default: "__debezium_unavailable_value",
    doc: "The source's text for a TOAST value that did not change. Such a column keeps its value.",
  },
  ...compareSettings,
} as const;

export const KEY_MODES = ["none", "kafka", "record_key", "record_value"] as const;

/** They tune Java's driver, and do not change what is written or who may read it. */
export const IGNORED_PARAMETERS = new RegExp(
  "^(reWriteBatchedInserts|stringtype|prepare\\w+|tcpKeepAlive|logger\\w+|(login|socket)Timeout|" +
    "defaultRowFetchSize|useUnicode|characterEncoding|autoReconnect|" +
    "rewriteBatchedStatements|allowPublicKeyRetrieval|nullCatalogMeansCurrent|\\w+PrepStmts)$",
);
const PARAMETERS = /^(user|password|ssl|sslmode|currentSchema|ApplicationName|connectTimeout)$/;

const MYSQL_SSL_MODES = new Map([
  ["disabled", "disable"],
  ["preferred", "prefer"],
  ["required", "require"],
  ["trust", "require"],
  ["verify_ca", "verify-ca"],
  ["verify_identity", "verify-full"],
]);

/** Gives the parameters of MySQL's and MariaDB's drivers the names that PostgreSQL's has. */
function translateMysql(parameters: URLSearchParams): void {
  const mode =
    parameters.get("sslMode")?.toLowerCase() ?? { true: "required", false: "disabled" }[parameters.get("useSSL") ?? ""];
  if (mode !== undefined) parameters.set("sslmode", MYSQL_SSL_MODES.get(mode) ?? mode);
  for (const name of ["sslMode", "useSSL"]) parameters.delete(name);
  for (const name of ["serverTimezone", "connectionTimeZone"]) parameters.delete(name, "UTC");
}

/** No message quotes the URL, which may contain a password. */
export function targetOf(config: ConfigOf<typeof commonSettings>, user: string | null): Server {
  const invalid = (problem: string): ConfigError => new ConfigError("connection.url", `connection.url ${problem}`);
  const url = URL.parse(config["connection.url"].replace(/^jdbc:/, ""));
  const isMysql = url?.protocol === "mysql:" || url?.protocol === "mariadb:";
  if (
    url === null ||
    (url.protocol !== "postgresql:" && !isMysql) ||
    !/^[^,]+$/.test(url.hostname) ||
    (isMysql && url.pathname.length < 2)
  ) {
    throw invalid(
      "must have the form jdbc:postgresql://HOST:PORT/DATABASE: only PostgreSQL, MySQL and MariaDB are supported",
    );
  }
  if (url.username !== "" || url.password !== "") throw invalid("must not have a user or password before the host");
  const parameters = url.searchParams;
  if (isMysql) translateMysql(parameters);
  for (const name of parameters.keys()) {
    if (PARAMETERS.test(name) || IGNORED_PARAMETERS.test(name)) continue;
    // The REST API limits the files that a setting may name, and cannot look into a URL.
    const hint = /^ssl(rootcert|cert|key)$/.test(name) ? `: set connection.${name} instead` : "";
    throw invalid(`has the unsupported parameter ${name}${hint}`);
  }
  const usesSsl = parameters.has("ssl") && parameters.get("ssl") !== "false";
  const wantedMode = parameters.get("sslmode") ?? config["connection.sslmode"] ?? (usesSsl ? "verify-full" : "prefer");
  const sslMode = SSL_MODES.find((mode) => mode === wantedMode);
  if (sslMode === undefined) throw invalid(`needs an sslmode of ${SSL_MODES.join(", ")}`);
  const userName = parameters.get("user") ?? user;
  if (!userName) throw invalid("needs a user, as a parameter or in the connector's settings");
  const connection = {
    host: url.hostname.replace(/^\[|\]$/g, ""),
    port: Number(url.port || (isMysql ? 3306 : 5432)),
    database: decodeURIComponent(url.pathname.slice(1)) || userName,
    user: userName,
    password: parameters.get("password") ?? config["connection.password"],
    sslMode,
    sslRootCert: config["connection.sslrootcert"],
    sslCert: config["connection.sslcert"],
    sslKey: config["connection.sslkey"],
    applicationName: parameters.get("ApplicationName") ?? "odradek-connect-sink",
    mayBePooled: true,
    connectTimeoutMs: Number(parameters.get("connectTimeout")) * 1000 || 30_000,
  };
  return { connection, isMysql, searchPath: parameters.get("currentSchema") };
}

interface SettingNames {
  readonly keyMode: string;
  readonly keyFields: string;
  readonly tableFormat: string;
}

export const TABLE_PLACEHOLDER = /\$\{(topic|source\.\w+)\}/g;

export function checked(options: SinkOptions, names: SettingNames): SinkOptions {
  const { insertMode, keyMode, keyFields, tableFormat } = options;
  if (insertMode !== "insert" && keyMode === "none") {
    throw new ConfigError(names.keyMode, `insert.mode=${insertMode} needs a key: set ${names.keyMode}`);
  }
  if (options.deletes && keyMode !== "record_key") {
    throw new ConfigError("delete.enabled", `delete.enabled=true needs ${names.keyMode}=record_key`);
  }
  if (keyMode === "kafka" && keyFields.length !== 0 && keyFields.length !== 3) {
    throw new ConfigError(names.keyFields, `${names.keyFields} must name the topic, partition and offset columns`);
  }
  if (tableFormat === "" || tableFormat.replace(TABLE_PLACEHOLDER, "").includes("${")) {
    throw new ConfigError(names.tableFormat, `${names.tableFormat} must be a name with \${topic} or \${source.FIELD}`);
  }
  if (!/^(?!hex:).|^hex:([\da-f]{2})+$/is.test(options.placeholder)) {
    const name = "unavailable.value.placeholder";
    throw new ConfigError(name, `${name} must be text, or hex: and pairs of hexadecimal digits`);
  }
  return options;
}
