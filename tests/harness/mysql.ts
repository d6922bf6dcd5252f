/** A real MySQL (from conda-forge) or MariaDB (from Debian) on loopback. `compat:setup` installs both. */
import { randomBytes } from "node:crypto";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type Cell, MysqlConnection, type MysqlOptions } from "../../src/connect/connectors/mysql/connection.ts";
import { hasMariaDb, mariaDbBootstrap, mariaDbCommand } from "./mariadb-root.ts";
import { available, cache, has, temporary } from "./place.ts";
import { reservePort } from "./ports.ts";
import { run } from "./process.ts";
import { type ServerProcess, serverProcess } from "./server-process.ts";

export type Flavor = "mysql" | "mariadb";

/** `MYSQL_PREFIX` names the installation of another version. */
export const MYSQL_PREFIX = process.env.MYSQL_PREFIX ?? join(cache, "mysql");
const MYSQLD = join(MYSQL_PREFIX, "bin/mysqld");
const isRoot = process.getuid?.() === 0;

/** Where the setup cannot install the server, the tests are skipped even under CI. */
export function hasMysql(flavor: Flavor = "mysql"): boolean {
  const isInstalled = flavor === "mysql" ? existsSync(MYSQLD) : hasMariaDb();
  const canInstall = flavor === "mysql" ? has("micromamba") : has("apt-get") && isRoot;
  return canInstall ? available(flavor, isInstalled) : isInstalled;
}

export function hasPerconaToolkit(): boolean {
  const isInstalled = has("pt-online-schema-change");
  return has("apt-get") && isRoot ? available("Percona Toolkit", isInstalled) : isInstalled;
}

export interface Mysql extends ServerProcess {
  readonly flavor: Flavor;
  readonly options: MysqlOptions & { readonly password: string };
  readonly sourceSettings: Record<string, string>;
  /** Runs statements on a connection of their own. The result is of use only for a single one. */
  query(sql: string): Promise<Cell[][]>;
  /** The flags are added to those that it had. */
  restartWith(flags: readonly string[]): Promise<void>;
  dispose(): Promise<void>;
}

export async function startMysql(flavor: Flavor = "mysql", flags: readonly string[] = []): Promise<Mysql> {
  const { path, remove } = temporary(flavor);
  const password = randomBytes(12).toString("hex");
  const options = { host: "127.0.0.1", port: await reservePort(), user: "admin", password, sslMode: "preferred" };
  const query = async (sql: string): Promise<Cell[][]> => {
    const connection = await MysqlConnection.open(options, new AbortController().signal, { multipleStatements: true });
    return connection.query(sql).finally(() => connection.close());
  };
  const common = [
    ...(flavor === "mysql" ? [MYSQLD, "--no-defaults"] : mariaDbCommand()),
    `--datadir=${join(path, "data")}`,
    // At startup, MariaDB deletes the temporary tables of any other server in this directory.
    `--tmpdir=${path}`,
    "--innodb-flush-log-at-trx-commit=2",
    "--innodb-use-native-aio=0",
    "--skip-innodb-doublewrite",
    ...(isRoot ? ["--user=root"] : []),
  ];
  const init = join(path, "init.sql");
  writeFileSync(
    init,
    `SET sql_log_bin = 0;\nCREATE USER IF NOT EXISTS admin@'127.0.0.1' IDENTIFIED BY '${password}';\nGRANT ALL ON *.* TO admin@'127.0.0.1' WITH GRANT OPTION;\n`,
  );
  const own =
    flavor === "mysql"
      ? ["--mysqlx=OFF", "--gtid-mode=ON", "--enforce-gtid-consistency", "--performance-schema=OFF"]
      : ["--binlog-format=ROW", "--character-set-server=utf8mb4"];
  const network = [
    `--port=${options.port}`,
    "--bind-address=127.0.0.1",
    `--socket=${join(path, "socket")}`,
    "--skip-name-resolve",
  ];
  const binlog = ["--log-bin=binlog", "--server-id=1", "--sync-binlog=0"];
  const command = [...common, ...network, ...binlog, ...own, `--init-file=${init}`, ...flags];
  const server = serverProcess(command, path, async () => (await query("SELECT 1")).length === 1);
  const restartWith = async (more: readonly string[]): Promise<void> => {
    await server.end("SIGTERM");
    command.push(...more);
    await server.start();
  };
  const dispose = (): Promise<void> => server.end("SIGKILL").then(remove);
  try {
    mkdirSync(join(path, "data"));
    const [flag, input] = flavor === "mysql" ? ["--initialize-insecure", ""] : ["--bootstrap", mariaDbBootstrap()];
    const { exitCode, stdout, stderr } = await run([...common, flag], { input, timeoutMs: 200_000 });
    if (exitCode !== 0) throw new Error(`${flavor} ${flag} failed: ${stdout}${stderr}`);
    await server.start();
  } catch (error) {
    await dispose();
    throw error;
  }
  const sourceSettings = {
    "database.hostname": options.host,
    "database.port": String(options.port),
    "database.user": options.user,
    "database.password": password,
  };
  return { ...server, flavor, options, sourceSettings, query, restartWith, dispose };
}

/** Creates a user with the privileges that Debezium asks for, and INSERT for signals. Returns its source settings. */
export async function createCaptureUser(server: Mysql): Promise<Record<string, string>> {
  const user = "capture@'127.0.0.1'";
  await server.query(`SET sql_log_bin = 0; CREATE USER IF NOT EXISTS ${user} IDENTIFIED BY '${server.options.password}';
    GRANT SELECT, INSERT, RELOAD, SHOW DATABASES, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO ${user}`);
  return { ...server.sourceSettings, "database.user": "capture" };
}
