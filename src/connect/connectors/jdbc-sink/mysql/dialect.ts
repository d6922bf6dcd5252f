/** MySQL and MariaDB as a dialect of the JDBC sink. */
import { errorNumber, isTransient, MysqlConnection, type MysqlOptions } from "../../mysql/connection.ts";
import type { Dialect } from "../dialect.ts";
import type { SinkOptions } from "../options.ts";
import { MysqlTarget } from "./target.ts";

const SSL_MODES = {
  disable: "disabled",
  allow: "preferred",
  prefer: "preferred",
  require: "required",
  "verify-ca": "verify_ca",
  "verify-full": "verify_identity",
};

/** Invalid values, constraints and a trigger's signal. */
const BAD_RECORD_STATE = /^(22|23|45)/;
/** Those with other states: truncated or wrong values, a missing default, a CHECK, and the limits of new tables. */
const BAD_RECORD = new Set([1071, 1117, 1118, 1170, 1265, 1364, 1366, 1416, 3819]);
const BAD_DEFINITION = new Set([1071, 1117, 1170]);
/** A table or a column is gone, or another task has just made it. */
const STALE_TABLE = new Set([1050, 1054, 1060, 1146]);
/** A primary that became a replica. */
const READ_ONLY = new Set([1290, 1836]);

const NO_PARENT = 1452;
const FOREIGN_KEY = new Set([1832, 1833, 3780]);

export function optionsOf({ connection }: SinkOptions): MysqlOptions {
  const { host, port, user, database, password = null, sslRootCert = null, sslCert = null, sslKey = null } = connection;
  return {
    host,
    port,
    user,
    database,
    password,
    sslMode: SSL_MODES[connection.sslMode ?? "prefer"],
    sslCa: sslRootCert,
    sslCert,
    sslKey,
  };
}

export const mysqlDialect: Dialect = {
  name: "MySQL",
  async open(options, context) {
    return new MysqlTarget(await MysqlConnection.open(optionsOf(options), context.signal), options);
  },
  check: (options) =>
    MysqlConnection.check(optionsOf(options), async (connection) => {
      // A word since MariaDB 12.
      if (!/^(0|OFF)$/.test(String((await connection.query("SELECT @@read_only"))[0]?.[0])))
        throw new Error("the server is read-only");
    }),
  failureOf(error) {
    const number = errorNumber(error) ?? 0;
    const isBadRecord =
      BAD_RECORD.has(number) || BAD_RECORD_STATE.test((error as { sqlState?: string }).sqlState ?? "");
    const [, names] = (number === NO_PARENT && /FOREIGN KEY \(`(.+?)`\)/.exec((error as Error).message)) || [];
    return {
      code: String(number),
      isBadRecord,
      isBadRow: isBadRecord && !BAD_DEFINITION.has(number),
      isBadValue: (error as { sqlState?: string }).sqlState?.startsWith("22") === true,
      keyColumns: names?.split("`, `") ?? [],
      isStaleTable: STALE_TABLE.has(number),
      isRetriable: isTransient(error) || READ_ONLY.has(number),
      isDenied: number === 1142 || number === 1044,
      isDependedOn: FOREIGN_KEY.has(number),
    };
  },
};
