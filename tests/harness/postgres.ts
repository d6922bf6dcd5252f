/** A real PostgreSQL server on loopback, with logical replication. `compat:setup` installs it. */
import { randomBytes } from "node:crypto";
import { chownSync, existsSync, readdirSync, readFileSync, realpathSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Subprocess } from "bun";
import type { Client } from "pg";
import { type ConnectionOptions, connect, disconnect } from "../../src/connect/connectors/postgres/connection.ts";
import { quoteIdentifier } from "../../src/connect/connectors/postgres/identifiers.ts";
import { available, cache, has, temporary } from "./place.ts";
import { reservePort } from "./ports.ts";
import { run } from "./process.ts";
import { until } from "./wait.ts";

export const POSTGRES_PREFIX = join(cache, "postgresql");
export const PGBOUNCER = Bun.which("pgbouncer") ?? "/usr/sbin/pgbouncer";
const DEBIAN = "/usr/lib/postgresql";
/** PostgreSQL does not run as root. */
const NOBODY = 65534;
const isRoot = process.getuid?.() === 0;

export const NEWEST_POSTGRES = "18.6";
/** From conda-forge. Under root the server runs as another user, who may not be able to read `.cache/`. */
export const NEWEST_POSTGRES_PREFIX = join(isRoot ? "/var/cache/odradek-tests" : cache, "postgresql-18");
export const NEWEST_POSTGRES_BIN = join(NEWEST_POSTGRES_PREFIX, "bin");

/** Where the setup cannot install the server, the tests are skipped even under CI. */
export function hasNewestPostgres(): boolean {
  const isInstalled = existsSync(join(NEWEST_POSTGRES_BIN, "postgres"));
  return has("micromamba") ? available(`PostgreSQL ${NEWEST_POSTGRES}`, isInstalled) : isInstalled;
}

/** The folder of the server's programs: `POSTGRES_BIN`, Debian's newest, conda-forge's, or those on the PATH. */
export function findPostgres(): string | null {
  const versions = existsSync(DEBIAN) ? readdirSync(DEBIAN).sort((a, b) => Number(b) - Number(a)) : [];
  const onPath = Bun.which("initdb");
  const folders = [
    process.env.POSTGRES_BIN,
    ...versions.map((version) => join(DEBIAN, version, "bin")),
    join(POSTGRES_PREFIX, "bin"),
    onPath && dirname(realpathSync(onPath)),
  ];
  return folders.find((bin) => bin && existsSync(join(bin, "postgres"))) ?? null;
}

/** False where the tests must be skipped. Under CI it throws instead. */
export const hasPostgres = (): boolean => available("PostgreSQL", findPostgres() !== null);

export type Row = Record<string, string | null>;

export interface Database {
  readonly options: ConnectionOptions & { readonly password: string };
  /** `database.hostname` and the other connection settings of the source. */
  readonly sourceSettings: Record<string, string>;
  readonly jdbcUrl: string;
  /** Runs on a connection of its own, and returns the rows of the last statement as text. */
  query(sql: string, parameters?: unknown[]): Promise<Row[]>;
  /** The server closes it when it stops. */
  connect(): Promise<Client>;
}

/** As a `Database`, it is the database `postgres`. */
export interface Postgres extends Database {
  readonly port: number;
  readonly dataDirectory: string;
  createDatabase(name: string): Promise<Database>;
  /** A clean shutdown. */
  stop(): Promise<void>;
  /** Ends every process without a checkpoint, so that the next start runs crash recovery. */
  kill(): Promise<void>;
  /** Starts it on the same port, and waits until it accepts connections. */
  start(): Promise<void>;
  restart(): Promise<void>;
  /** Runs one of PostgreSQL's programs as the server's user. */
  runProgram(name: string, ...args: string[]): Promise<void>;
  dispose(): Promise<void>;
}

export interface PostgresOptions {
  /** Lines of postgresql.conf. */
  readonly settings?: Record<string, string>;
  /** Files for the data directory, such as server.crt or pg_hba.conf. */
  readonly files?: Record<string, string>;
  /** It starts as a streaming standby of this server. */
  readonly primary?: Postgres;
  /** The folder of the server's programs, by default that of `findPostgres`. */
  readonly bin?: string | null;
}

function databaseOf(options: Database["options"]): Database {
  return {
    options,
    sourceSettings: {
      "database.hostname": options.host,
      "database.port": String(options.port),
      "database.user": options.user,
      "database.password": options.password,
      "database.dbname": options.database,
    },
    jdbcUrl: `jdbc:postgresql://${options.host}:${options.port}/${options.database}`,
    connect: () => connect(options),
    async query(sql, parameters) {
      const client = await connect(options);
      try {
        return [await client.query(sql, parameters)].flat().at(-1)?.rows ?? [];
      } finally {
        await disconnect(client);
      }
    },
  };
}

export async function startPostgres({
  settings = {},
  files = {},
  primary,
  bin = findPostgres(),
}: PostgresOptions = {}): Promise<Postgres> {
  if (bin === null) throw new Error("PostgreSQL is not installed: run npm run compat:setup");
  // The server's user may not be able to enter root's own TMPDIR.
  const { path, remove } = temporary("postgres", isRoot ? "/tmp" : undefined);
  const dataDirectory = join(path, "data");
  const port = await reservePort();
  const password = primary?.options.password ?? randomBytes(12).toString("hex");
  const options = { host: "127.0.0.1", port, database: "postgres", user: "postgres", password };
  const database = databaseOf(options);
  const asUser = isRoot ? ["setpriv", `--reuid=${NOBODY}`, `--regid=${NOBODY}`, "--clear-groups"] : [];
  const write = (file: string, text: string): void => {
    writeFileSync(file, text, { mode: 0o600 });
    if (isRoot) chownSync(file, NOBODY, NOBODY);
  };
  const runProgram = async (name: string, ...args: string[]): Promise<void> => {
    const { exitCode, stderr } = await run([...asUser, join(bin, name), ...args], { cwd: path });
    if (exitCode !== 0) throw new Error(`${name} failed: ${stderr}`);
  };
  let running: { server: Subprocess; watchdog: Subprocess } | null = null;

  const end = async (signal: "SIGINT" | "SIGQUIT"): Promise<void> => {
    if (running === null) return;
    const { server, watchdog } = running;
    server.kill(signal);
    await server.exited;
    watchdog.kill("SIGKILL");
    running = null;
  };
  const start = async (): Promise<void> => {
    const all = {
      port: String(port),
      listen_addresses: "127.0.0.1",
      unix_socket_directories: "",
      wal_level: "logical",
      max_replication_slots: "64",
      max_wal_senders: "32",
      fsync: "off",
      dynamic_shared_memory_type: "mmap",
      ...settings,
    };
    const flags = Object.entries(all).flatMap(([name, value]) => ["-c", `${name}=${value}`]);
    const log = join(path, "server.log");
    const server = Bun.spawn([...asUser, join(bin, "postgres"), "-D", dataDirectory, ...flags], {
      cwd: path,
      stdio: ["ignore", "ignore", Bun.file(log)],
    });
    // Its input ends when this process does, however that happens.
    const script = 'trap "" INT TERM HUP; read line; kill -QUIT "$0"; sleep 1; rm -rf "$1"';
    const watchdog = Bun.spawn(["sh", "-c", script, String(server.pid), path], { stdio: ["pipe", "ignore", "ignore"] });
    server.unref();
    watchdog.unref();
    running = { server, watchdog };
    const pidFile = Bun.file(join(dataDirectory, "postmaster.pid"));
    await until(async () => {
      if (server.exitCode !== null) throw new Error(`PostgreSQL exited: ${readFileSync(log, "utf8")}`);
      const lines = (await pidFile.text().catch(() => "")).split("\n");
      return lines[0] === String(server.pid) && lines[7]?.trim() === "ready";
    });
  };
  const dispose = async (): Promise<void> => {
    await end("SIGQUIT");
    remove();
  };

  try {
    if (isRoot) chownSync(path, NOBODY, NOBODY);
    write(join(path, "password"), password);
    const flags = ["--no-sync", "--no-locale", "--encoding=UTF8", "--auth=scram-sha-256", "--username=postgres"];
    const upstream = `host=127.0.0.1 port=${primary?.port} user=postgres password=${password}`;
    if (primary)
      await runProgram("pg_basebackup", "-D", dataDirectory, "-d", upstream, "-R", "-c", "fast", "--no-sync");
    else await runProgram("initdb", "-D", dataDirectory, `--pwfile=${join(path, "password")}`, ...flags);
    for (const [name, text] of Object.entries(files)) write(join(dataDirectory, name), text);
    await start();
  } catch (error) {
    await dispose();
    throw error;
  }
  return {
    ...database,
    port,
    dataDirectory,
    start,
    dispose,
    runProgram,
    stop: () => end("SIGINT"),
    kill: () => end("SIGQUIT"),
    restart: () => end("SIGINT").then(start),
    async createDatabase(name) {
      await database.query(`CREATE DATABASE ${quoteIdentifier(name)}`);
      return databaseOf({ ...options, database: name });
    },
  };
}
