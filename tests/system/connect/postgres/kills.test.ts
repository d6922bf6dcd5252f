import { afterEach, describe, expect, test } from "bun:test";
import { Prng } from "../../../../base/prng.ts";
import { eachCase, isLong } from "../../../../base/testing/long.ts";
import { disconnect, isTransient } from "../../../../src/connect/connectors/postgres/connection.ts";
import { startCluster } from "../../../harness/cluster.ts";
import { type ConnectWorker, startConnectWorker } from "../../../harness/connect-worker.ts";
import { temporary } from "../../../harness/place.ts";
import { type Database, hasPostgres, startPostgres } from "../../../harness/postgres.ts";
import { until } from "../../../harness/wait.ts";

const ACCOUNTS = isLong ? 100_000 : 5_000;
/** In seconds. */
const PAUSE = isLong ? 0.05 : 0.3;
const TABLES = ["accounts", "ledger"];
/** A lost update of an account may be overwritten, but a row of the ledger is written once. */
const SCHEMA = `
  CREATE TABLE accounts (id bigint PRIMARY KEY, balance numeric(12, 2) NOT NULL, note text, changed timestamp,
    large text);
  ALTER TABLE accounts ALTER large SET STORAGE EXTERNAL;
  CREATE TABLE ledger (id bigserial PRIMARY KEY, account bigint)`;

function transaction(random: Prng): string {
  const id = 1 + random.below(ACCOUNTS);
  const changes = [
    `UPDATE accounts SET balance = balance + 0.01, changed = now() WHERE id BETWEEN ${id} AND ${id + 3}`,
    `DELETE FROM accounts WHERE id = ${id}`,
    `UPDATE accounts SET id = nextval('ledger_id_seq') + ${ACCOUNTS} WHERE id BETWEEN ${id} AND ${id + 3}`,
    `INSERT INTO accounts VALUES (${id}, 1, E'new\\n', now()) ON CONFLICT (id) DO UPDATE SET note = md5(accounts.note)`,
    `COPY ledger (account) FROM PROGRAM 'seq ${1 + random.below(100)}'`,
  ];
  // The pause interleaves the writers' transactions.
  return `INSERT INTO ledger (account) VALUES (${id}); SELECT pg_sleep(${PAUSE}); ${changes[random.below(changes.length)]}`;
}

async function write(database: Database, random: Prng, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    try {
      const client = await database.connect();
      try {
        while (!signal.aborted) await client.query(transaction(random));
      } finally {
        await disconnect(client);
      }
    } catch (error) {
      // A server that stops also ends the program of a COPY.
      if (!isTransient(error) && !error.detail?.includes("terminated by signal")) throw error;
      await Bun.sleep(100);
    }
  }
}

describe.skipIf(!hasPostgres())("PostgreSQL to topics to PostgreSQL", () => {
  const cleanups: (() => unknown)[] = [];
  afterEach(async () => {
    for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
  });

  eachCase(test, { always: ["enabled"], long: ["disabled"] })(
    "the tables end equal after kills of workers, a broker and the database, with exactly-once %s",
    async (exactlyOnce) => {
      const server = await startPostgres();
      const directory = temporary("connect-kills");
      cleanups.push(server.dispose, directory.remove);
      const settings = { "default.replication.factor": "3", "min.insync.replicas": "2", "num.partitions": "3" };
      const cluster = await startCluster({ kind: "odradek", nodes: 3, settings });
      cleanups.push(() => cluster.dispose());
      const [from, to] = [await server.createDatabase("shop"), await server.createDatabase("copy")];
      await from.query(
        `${SCHEMA}; INSERT INTO accounts SELECT n, n, md5(n::text), NULL,
          CASE WHEN n % 4 = 0 THEN repeat(md5(n::text), 70) END FROM generate_series(1, ${ACCOUNTS}) n`,
      );
      await to.query(SCHEMA);

      const startWorker = async () => {
        const worker = await startConnectWorker({
          kind: "odradek",
          mode: "distributed",
          bootstrap: cluster.bootstrap,
          directory: directory.path,
          settings: {
            "exactly.once.source.support": exactlyOnce,
            "consumer.isolation.level": "read_committed",
            "consumer.session.timeout.ms": 6000,
            "consumer.heartbeat.interval.ms": 1000,
          },
        });
        cleanups.push(() => worker.end("SIGKILL"));
        return worker;
      };
      const workers: ConnectWorker[] = [await startWorker(), await startWorker()];
      const create = (name: string, config: object) =>
        until(async () => (await workers[0]?.request("PUT", `/connectors/${name}/config`, config))!.status < 300, 200);
      const tasks = async (name: string) => {
        type Status = { tasks?: { state: string; worker_id: string; trace?: string }[] };
        const all = (await workers[0]?.request<Status>("GET", `/connectors/${name}/status`))?.body.tasks ?? [];
        expect(all.filter(({ state }) => state === "FAILED")).toEqual([]);
        return all;
      };
      const killWorkerOf = async (name: string) => {
        let index = -1;
        await until(async () => {
          const [task] = await tasks(name);
          index = workers.findIndex(({ url }) => task?.state === "RUNNING" && url.endsWith(task.worker_id));
          return index >= 0;
        }, 100);
        await workers[index]?.end("SIGKILL");
        workers[index] = await startWorker();
      };
      const value = async (database: Database, sql: string) => Object.values((await database.query(sql))[0] ?? {})[0];
      /** Waits until the copy has a row that is written now. A backlog may take long, so only a standstill fails. */
      const catchUp = async () => {
        const id = await value(from, "INSERT INTO ledger (account) VALUES (0) RETURNING id");
        const hasArrived = async () => (await to.query(`SELECT FROM ledger WHERE id = ${id}`)).length === 1;
        const rowsBefore = () => value(to, `SELECT count(*) FROM ledger WHERE id < ${id}`);
        while (!(await hasArrived())) {
          const copied = await rowsBefore();
          await until(async () => {
            await Bun.sleep(500);
            await Promise.all(["source", "sink"].map(tasks));
            return (await hasArrived()) || (await rowsBefore()) !== copied;
          });
        }
      };

      const writing = new AbortController();
      const writers = Promise.all([1, 2, 3].map((seed) => write(from, new Prng(seed), writing.signal)));
      cleanups.push(() => writing.abort());
      await create("sink", {
        "connector.class": "io.debezium.connector.jdbc.JdbcSinkConnector",
        "tasks.max": "2",
        topics: TABLES.join(),
        "connection.url": to.jdbcUrl,
        "connection.username": to.options.user,
        "connection.password": to.options.password,
        "insert.mode": "upsert",
        "primary.key.mode": "record_key",
        "delete.enabled": "true",
      });
      await create("source", {
        "connector.class": "io.debezium.connector.postgresql.PostgresConnector",
        ...from.sourceSettings,
        "topic.prefix": "shop",
        transforms: "route",
        "transforms.route.type": "org.apache.kafka.connect.transforms.RegexRouter",
        "transforms.route.regex": "shop\\.public\\.(.*)",
        "transforms.route.replacement": "$1",
      });

      await until(async () => {
        await Promise.all(["source", "sink"].map(tasks));
        return (await to.query("SELECT FROM accounts LIMIT 1")).length > 0;
      }, 100);
      await killWorkerOf("source");
      await from.query("DELETE FROM accounts WHERE id <= 100");
      await catchUp();
      const faults = [
        () => killWorkerOf("source"),
        () => server.restart(),
        () => killWorkerOf("sink"),
        () => server.kill().then(server.start),
      ];
      for (const [index, fault] of faults.entries()) {
        await from.query(`INSERT INTO ledger (account) SELECT generate_series(1, ${ACCOUNTS / 10})`);
        const broker = cluster.brokers[index];
        await Promise.all([broker?.kill(), fault()]);
        await catchUp();
        await broker?.start();
      }
      writing.abort();
      await writers;

      const digests = (database: Database) =>
        Promise.all(
          TABLES.map((table) =>
            value(database, `SELECT count(*) || ' ' || md5(string_agg(t::text, '' ORDER BY id)) FROM ${table} t`),
          ),
        );
      await catchUp();
      const expected = await digests(from);
      await until(async () => Bun.deepEquals(await digests(to), expected), 500).catch(() => {});
      expect(await digests(to)).toEqual(expected);
      const end = await value(from, "SELECT pg_current_wal_flush_lsn()");
      const released = `SELECT FROM pg_replication_slots HAVING every(confirmed_flush_lsn >= '${end}')`;
      await until(async () => (await from.query(released)).length === 1, 250);
    },
    400_000,
  );
});
