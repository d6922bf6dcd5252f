/** The settings of the MySQL and MariaDB source, under Debezium's names. */
import { ConfigError } from "../../api/errors.ts";
import type { ConfigOf, RawConfig, Settings } from "../../api/settings.ts";
import { rejectUnsupported, withCurrentNames } from "../../settings/foreign-settings.ts";
import { parseSettings } from "../../settings/parse-settings.ts";
import { CAPTURE_SETTINGS, validateSignalSettings } from "../change-capture/capture-settings.ts";
import { nameFilter } from "../change-capture/patterns.ts";
import { RECORD_SETTINGS, RENAMED_EVENT_SETTINGS, validateRecordSettings } from "../change-capture/record-settings.ts";
import { TableFilter } from "../change-capture/table-filter.ts";
import { type MysqlOptions, SSL_MODES } from "../mysql/connection.ts";

const MARIADB_SSL_MODES = new Map([
  ["disable", "disabled"],
  ["trust", "required"],
  ["verify-ca", "verify_ca"],
  ["verify-full", "verify_identity"],
]);

export const SETTINGS = {
  "database.hostname": { type: "string", doc: "The server's host name or address." },
  "database.port": { type: "int", default: 3306, min: 1, max: 65535, doc: "The server's port." },
  "database.user": { type: "string", doc: "A user with SELECT, RELOAD, REPLICATION SLAVE and REPLICATION CLIENT." },
  "database.password": { type: "password", default: null, doc: "The user's password." },
  "database.server.id": {
    type: "long",
    default: null,
    min: 1,
    max: 2 ** 32 - 1,
    doc: "The connector's id as a replica. Each needs its own. By default it is random.",
  },
  "database.ssl.mode": {
    type: "string",
    default: "preferred",
    oneOf: [...SSL_MODES, ...MARIADB_SSL_MODES.keys()],
    doc: "As the --ssl-mode of MySQL's client.",
  },
  "database.ssl.truststore": { type: "string", default: null, isPath: true, doc: "A PEM file of trusted CAs." },
  "database.ssl.keystore": {
    type: "string",
    default: null,
    isPath: true,
    doc: "A PEM file of the client's certificate and private key.",
  },
  "connect.timeout.ms": { type: "int", default: 30_000, min: 1, doc: "The time limit for connecting." },
  "database.include.list": { type: "string", default: "", doc: "Patterns of the databases to capture." },
  "database.exclude.list": { type: "string", default: "", doc: "Patterns of the databases not to capture." },
  "snapshot.mode": {
    type: "string",
    default: "initial",
    oneOf: [
      "initial",
      "initial_only",
      "when_needed",
      "always",
      "no_data",
      "schema_only",
      "recovery",
      "schema_only_recovery",
      "never",
    ],
    doc: "When the existing rows are read.",
  },
  "snapshot.locking.mode": {
    type: "string",
    default: "minimal",
    oneOf: ["minimal", "minimal_percona", "minimal_percona_no_table_locks", "extended", "none"],
    doc: "Except with none, MySQL's writers wait for a moment at the start of a snapshot.",
  },
  "bigint.unsigned.handling.mode": {
    type: "string",
    default: "long",
    oneOf: ["long", "precise"],
    doc: "Writes a BIGINT UNSIGNED as an int64, or as a decimal.",
  },
  "event.processing.failure.handling.mode": {
    type: "string",
    default: "fail",
    oneOf: ["fail", "warn", "skip", "ignore"],
    doc: "Whether a change that the binlog lacks, or has only as a statement, fails the task or is lost with a warning.",
  },
  "inconsistent.schema.handling.mode": {
    type: "string",
    default: "fail",
    oneOf: ["fail", "warn", "skip"],
    doc: "Whether a change of a table whose columns cannot be known fails the task, or is lost with a warning.",
  },
  "odradek.column.types": {
    type: "string",
    default: "auto",
    oneOf: ["auto", "debezium", "storage"],
    doc: "With storage, BOOLEAN is an int8 and MariaDB's UUID is bytes. auto: that for a connector from release 0.4.",
  },
  "odradek.checked.tables": {
    type: "list",
    default: [],
    doc: "Tables whose masks are right after a migration that the binlog lacks. The task's error gives the value.",
  },
  ...CAPTURE_SETTINGS,
  ...RECORD_SETTINGS,
  "time.precision.mode": { ...RECORD_SETTINGS["time.precision.mode"], default: "adaptive_time_microseconds" },
} as const satisfies Settings;

export type Config = ConfigOf<typeof SETTINGS>;

const UNSUPPORTED = {
  "database.initial.statements": [],
  "include.query": ["false"],
  "gtid.source.includes": [],
  "gtid.source.excludes": [],
  "table.ignore.builtin": ["true"],
  "topic.naming.strategy": ["io.debezium.schema.DefaultTopicNamingStrategy"],
  "sourceinfo.struct.maker": [],
};

/** The JDBC driver's options for how the connection is protected. */
const DRIVER_TLS_OPTION =
  /^(database|driver)\.(ssl[A-Z]|useSSL$|requireSSL$|verifyServerCertificate$|tls|(trust|client)Certificate)/;

/** The settings of a task, with the names of older releases translated. @throws ConfigError */
export function currentSettings(written: RawConfig): { readonly config: Config; readonly raw: RawConfig } {
  const raw = withCurrentNames(written, {
    ...RENAMED_EVENT_SETTINGS,
    "database.whitelist": "database.include.list",
    "database.blacklist": "database.exclude.list",
  });
  return { config: parseSettings(SETTINGS, raw), raw };
}

/** @throws ConfigError */
export function validateSettings(config: Config, raw: RawConfig): void {
  rejectUnsupported(raw, UNSUPPORTED);
  for (const name of Object.keys(raw))
    if (DRIVER_TLS_OPTION.test(name)) rejectUnsupported(raw, { [name]: ["false", "disabled"] });
  for (const name of ["database.hostname", "database.user"] as const) {
    if (config[name] === "") throw new ConfigError(name, `${name} must not be empty`);
  }
  tableFilterOf(config);
  validateSignalSettings(config, raw);
  validateRecordSettings(config, raw);
}

export function connectionOptions(config: Config): MysqlOptions {
  return {
    host: config["database.hostname"],
    port: config["database.port"],
    user: config["database.user"],
    password: config["database.password"],
    sslMode: MARIADB_SSL_MODES.get(config["database.ssl.mode"]) ?? config["database.ssl.mode"],
    sslCa: config["database.ssl.truststore"],
    sslCert: config["database.ssl.keystore"],
    sslKey: config["database.ssl.keystore"],
    connectTimeoutMs: config["connect.timeout.ms"],
  };
}

export const takesSnapshot = (config: Config): boolean =>
  ["initial", "initial_only", "when_needed", "always"].includes(config["snapshot.mode"]);

/** @throws ConfigError */
export function tableFilterOf(config: Config): TableFilter {
  return new TableFilter(config, nameFilter(config, "database"), ({ schema }) =>
    /^(mysql|sys|(performance|information)_schema)$/i.test(schema),
  );
}
