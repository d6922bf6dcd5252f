/** A broker, a PostgreSQL server and a distributed worker, which copy one database to another for each test. */
import type { TaskStatus } from "../../../../src/connect/herder/herder.ts";
import { startOdradek } from "../../../harness/brokers.ts";
import { startConnectWorker } from "../../../harness/connect-worker.ts";
import { odradekSources } from "../../../harness/launch.ts";
import { temporary } from "../../../harness/place.ts";
import { startPostgres } from "../../../harness/postgres.ts";
import { until } from "../../../harness/wait.ts";

type Settings = Readonly<Record<string, string>>;
export type CopySite = Awaited<ReturnType<typeof startCopySite>>;

/** `cleanups` gets what ends it, to be run in reverse. */
export async function startCopySite(cleanups: (() => unknown)[]) {
  const directory = temporary("copies");
  cleanups.push(directory.remove);
  const server = await startPostgres({
    settings: { max_replication_slots: "40", max_wal_senders: "40", max_connections: "200" },
  });
  cleanups.push(() => server.dispose());
  const broker = await startOdradek({
    settings: { "num.partitions": "1", "group.initial.rebalance.delay.ms": "0", "log.cleaner.backoff.ms": "200" },
  });
  cleanups.push(() => broker.dispose());
  const { bootstrap } = broker;
  const settings = {
    "odradek.connect.allowed.paths": directory.path,
    "consumer.metadata.max.age.ms": 500,
    "producer.metadata.max.age.ms": 500,
  };
  const worker = await startConnectWorker({
    kind: "odradek",
    mode: "distributed",
    bootstrap,
    directory: directory.path,
    settings,
  });
  cleanups.push(() => worker.end("SIGKILL"));
  const call = async <Body>(method: string, path: string, sent?: unknown): Promise<Body> => {
    const { status, body } = await worker.request<Body>(method, `/connectors/${path}`, sent);
    if (status >= 300) throw new Error(JSON.stringify(body));
    return body;
  };
  const command = (...args: string[]): Promise<string> =>
    Bun.$`${process.execPath} ${odradekSources} ${args} --bootstrap-server ${bootstrap}`.text();
  return { server, worker, call, command, bootstrap, directory: directory.path };
}

function connectorOf({ call }: CopySite, name: string, config: Settings) {
  const status = async (): Promise<TaskStatus | undefined> =>
    (await call<{ tasks: TaskStatus[] }>("GET", `${name}/status`)).tasks[0];
  return {
    status,
    start: (more: Settings = {}) => call("PUT", `${name}/config`, { ...config, ...more }),
    change: (changes: Settings) => call("PATCH", `${name}/config`, changes),
    config: () => call<Settings>("GET", `${name}/config`),
    hasOffsets: () =>
      until(async () => (await call<{ offsets: unknown[] }>("GET", `${name}/offsets`)).offsets.length > 0, 100),
    async restart(): Promise<void> {
      await call("PUT", `${name}/stop`);
      await until(async () => (await status()) === undefined, 100);
      await call("PUT", `${name}/resume`);
    },
    /** Waits for a task's status whose JSON has the text, or that passes the test. */
    async shows(wanted: string | ((status: TaskStatus) => unknown)): Promise<TaskStatus> {
      let last: TaskStatus | undefined;
      await until(async () => {
        last = await status();
        if (last?.state === "FAILED") throw new Error("The task has failed");
        return (
          last !== undefined &&
          Boolean(typeof wanted === "string" ? JSON.stringify(last).includes(wanted) : wanted(last))
        );
      }, 200).catch((cause) => {
        throw new Error(`${name} does not show ${wanted}: ${JSON.stringify(last)}`, { cause });
      });
      return last as TaskStatus;
    },
  };
}

/** `sql` creates the table `t` in a new database. Neither connector is started yet. */
export async function prepareCopy(site: CopySite, name: string, sql: string) {
  const { server } = site;
  const [db, topic, table] = [await server.createDatabase(name), `${name}.public.t`, `${name}_public_t`];
  await db.query(sql);
  const source = connectorOf(site, name, {
    ...db.sourceSettings,
    "connector.class": "io.debezium.connector.postgresql.PostgresConnector",
    "topic.prefix": name,
    "slot.name": name,
  });
  const sink = connectorOf(site, `${name}-sink`, {
    "connector.class": "io.debezium.connector.jdbc.JdbcSinkConnector",
    topics: topic,
    "connection.url": server.jdbcUrl,
    "connection.username": "postgres",
    "connection.password": server.options.password,
    "insert.mode": "upsert",
    "primary.key.mode": "record_key",
    "delete.enabled": "true",
    "schema.evolution": "basic",
  });
  const digest = (of: string): string => `SELECT md5(string_agg(r::text, '' ORDER BY r::text)) FROM ${of} r`;
  const isEqual = async (copy: string): Promise<boolean> =>
    Bun.deepEquals(await db.query(digest("t")), await server.query(digest(copy)).catch(() => null));
  return {
    db,
    topic,
    table,
    source,
    sink,
    checked: {
      "odradek.compare.source": name,
      "odradek.compare.interval.ms": "1000",
      "odradek.compare.wait.ms": "300",
    },
    reread: () => source.change({ [`odradek.reread.request.${topic}`]: crypto.randomUUID() }),
    /** Waits until the copy is equal, and neither connector lists the table. */
    async settles(copy = table): Promise<void> {
      await until(() => isEqual(copy), 200);
      for (const each of [source, sink]) await each.shows(({ state, tables }) => state === "RUNNING" && !tables);
      await until(() => isEqual(copy), 200);
    },
  };
}
