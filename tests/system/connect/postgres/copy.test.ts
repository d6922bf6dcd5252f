import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import { chmodSync, existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Dice } from "../../../../base/testing/dice.ts";
import sinkConnector from "../../../../src/connect/connectors/jdbc-sink/debezium-jdbc.ts";
import { disconnect } from "../../../../src/connect/connectors/postgres/connection.ts";
import sourceConnector from "../../../../src/connect/connectors/postgres-source/connector.ts";
import { queryOn } from "../../../../src/connect/connectors/postgres-source/database.ts";
import { loadTable, loadTypes } from "../../../../src/connect/connectors/postgres-source/events/catalog.ts";
import { recordsOf, startSink, validated } from "../../../../src/connect/connectors/sink-support/testing/sink.ts";
import { available, temporary } from "../../../harness/place.ts";
import { reservePort } from "../../../harness/ports.ts";
import { hasPostgres, PGBOUNCER, type Postgres, startPostgres } from "../../../harness/postgres.ts";
import { until } from "../../../harness/wait.ts";
import { SinkGroup } from "../histories/migrations/sink-group.ts";
import { RunningSource } from "./source-task.ts";

describe.skipIf(!hasPostgres())("a copy of a PostgreSQL table", () => {
  let server: Postgres;
  const cleanups = [];

  beforeAll(async () => {
    server = await startPostgres({ settings: { synchronous_commit: "local", synchronous_standby_names: "absent" } });
  });
  afterEach(async () => {
    for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
  });
  afterAll(() => server?.dispose());

  const sinkSettings = (url) => ({
    "connection.url": url,
    "connection.username": "postgres",
    "connection.password": server.options.password,
    "schema.evolution": "basic",
    "insert.mode": "upsert",
    "primary.key.mode": "record_key",
  });

  async function capture(name, sql, settings = {}) {
    const db = await server.createDatabase(name);
    await db.query(sql);
    const source = new RunningSource(db, settings);
    cleanups.push(() => source.stop());
    const sink = await startSink(sinkConnector, sinkSettings(server.jdbcUrl));
    cleanups.push(() => sink.task.stop());
    const copy = (records) =>
      sink.task.put(
        recordsOf(
          name,
          records.map(({ topic: _, ...record }) => record),
        ),
      );
    await copy(await source.streaming());
    return { db, source, sink, copy };
  }

  test("has NULL in the old rows of a column with a default, until the table is read again", async () => {
    const { db, source, sink, copy } = await capture(
      "added",
      "CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)",
      { "odradek.reread.mode": "warn" },
    );
    await db.query(`ALTER TABLE t ADD at timestamptz NOT NULL DEFAULT now(), ADD u uuid DEFAULT gen_random_uuid(),
      ADD s serial, ADD m text DEFAULT md5('a'), ADD b bool DEFAULT isfinite(now()), ADD c int DEFAULT 7;
      INSERT INTO t (id) VALUES (2)`);
    await copy(await source.take(1));
    expect(await server.query("SELECT * FROM added WHERE id = 1")).toEqual([
      { id: "1", at: null, u: null, s: null, m: null, b: null, c: null },
    ]);
    expect(sink.seen.logs.filter((line) => line.includes("with NULL in the existing rows"))).toHaveLength(6);
    await source.pollUntil(() => source.warning?.endsWith("odradek reread db.public.t"));
  });

  test.each(["its own", "the user's"])(
    "has the types that Debezium leaves out, in a table that is %s",
    async (owner) => {
      const name = owner === "its own" ? "unknown" : "declared";
      const definitions = `CREATE TYPE ${name}_pair AS (n int, s text); CREATE DOMAIN ${name}_price AS numeric(6, 2);
      CREATE TABLE NAME (id int PRIMARY KEY, p ${name}_pair NOT NULL, ps ${name}_pair[], d ${name}_price[],
        m money[], b varbit[], l pg_lsn, q tsquery);`;
      const insert = (
        id,
      ) => `INSERT INTO t VALUES (${id}, '(1,"a b")', ARRAY[NULL, (2, 'x')::${name}_pair], '{1.5,NULL}',
      '{1}', '{01}', '16/B3', 'a & b')`;
      if (owner !== "its own") await server.query(definitions.replace("NAME", name));
      const { db, source, copy } = await capture(name, definitions.replace("NAME", "t") + insert(1));
      await db.query(insert(2));
      await copy(await source.take(1));
      expect(await server.query(`SELECT * FROM ${name} ORDER BY id`)).toEqual(
        await db.query("SELECT * FROM t ORDER BY id"),
      );
      expect(source.tables).toEqual([]);
    },
  );

  test("keeps a large value of any type that an update did not change, also under a new key", async () => {
    const elements = [
      "g::numeric",
      "g::numeric(9, 2)",
      "g > 5",
      "g::float8",
      "current_date + g",
      "circle(point(g, g), 1)",
      "line(point(0, g), point(1, g))",
    ];
    const values = [
      ...elements.map((each) => `array_agg(${each})`),
      "repeat('7', 9000)::numeric",
      "repeat('1', 40000)::varbit",
      "('(' || string_agg(point(g, g)::text, ',') || ')')::polygon",
    ];
    const names = values.map((_, at) => `c${at}`);
    const select = `SELECT 1 id, 0 n, ${values.map((value, at) => `${value} c${at}`)} FROM generate_series(1, 4000) g`;
    const { db, source, copy } = await capture(
      "toast",
      `CREATE TABLE t AS ${select} LIMIT 0;
      ALTER TABLE t ADD PRIMARY KEY (id), ${names.map((name) => `ALTER ${name} SET STORAGE EXTERNAL`)}; INSERT INTO t ${select}`,
    );
    const digests = `SELECT n, ${names.map((name) => `md5(${name}::text) ${name}`)} FROM toast`;
    const [before] = await server.query(digests);
    expect(Object.values(before)).not.toContain(null);
    await db.query("UPDATE t SET n = 1");
    await copy(await source.take(1));
    expect(await server.query(digests)).toEqual([{ ...before, n: "1" }]);
    await db.query("UPDATE t SET id = 2");
    await copy((await source.take(3)).slice(2));
    expect(await server.query(`${digests} WHERE id = 2`)).toEqual([{ ...before, n: "1" }]);
  });

  test.each(["at once", "later"])("follows a rename that only changes the case, and a TRUNCATE %s", async (time) => {
    const prefix = time.replace(" ", "");
    const db = await server.createDatabase(prefix);
    await db.query('CREATE TABLE "Users" (id int PRIMARY KEY); INSERT INTO "Users" VALUES (1), (2)');
    const source = new RunningSource(db, { "topic.prefix": prefix });
    const sinks = new SinkGroup(sinkConnector, { ...sinkSettings(server.jdbcUrl), "delete.enabled": "true" }, 2, 2);
    cleanups.push(
      () => source.stop(),
      () => sinks.stop(),
    );
    const settlesAt = (ids) =>
      until(async () => {
        for (const record of await source.poll()) sinks.append(record);
        await sinks.deliver(new Dice(1, "deliver"), true);
        const rows = await server.query(`SELECT id FROM ${prefix}_public_users ORDER BY 1`).catch(() => null);
        return rows?.map(({ id }) => id).join() === ids && source.tables.length + sinks.tables.length === 0;
      });
    await settlesAt("1,2");
    await db.query('ALTER TABLE "Users" RENAME TO users; INSERT INTO users VALUES (3)');
    if (time === "later") await settlesAt("1,2,3");
    await db.query("TRUNCATE users");
    await settlesAt("");
    expect([source.warning, sinks.warnings]).toEqual([null, []]);
  });

  test("loses the deleted row, and no other, if the replica identity lacks the key", async () => {
    const db = await server.createDatabase("identity");
    await db.query(`CREATE TABLE t (id int PRIMARY KEY, code int NOT NULL UNIQUE);
      ALTER TABLE t REPLICA IDENTITY USING INDEX t_code_key; INSERT INTO t VALUES (0, 10), (1, 11), (2, 12)`);
    const source = new RunningSource(db, { "topic.prefix": "identity" });
    const sinks = new SinkGroup(sinkConnector, { ...sinkSettings(server.jdbcUrl), "delete.enabled": "true" }, 2, 2);
    cleanups.push(
      () => source.stop(),
      () => sinks.stop(),
    );
    const settlesAt = (codes) =>
      until(async () => {
        for (const record of await source.poll()) sinks.append(record);
        await sinks.deliver(new Dice(1, "deliver"), true);
        const rows = await server.query("SELECT code FROM identity_public_t ORDER BY 1").catch(() => null);
        return rows?.map(({ code }) => code).join() === codes;
      });
    await settlesAt("10,11,12");
    await db.query("DELETE FROM t WHERE id = 1; UPDATE t SET code = 22 WHERE id = 2");
    await settlesAt("10,22");
  });

  test("a table is described once its commit is visible", async () => {
    const { db, source } = await capture("pending", "SELECT");
    const client = await db.connect();
    cleanups.push(() => disconnect(client));
    await client.query("SET synchronous_commit = on");
    const commit = client.query(
      "CREATE DOMAIN qty AS int; CREATE TABLE t (id int PRIMARY KEY, q qty); ALTER TABLE t REPLICA IDENTITY FULL; INSERT INTO t VALUES (1, 5)",
    );
    const waiting =
      "SELECT FROM pg_stat_activity WHERE query LIKE '%pg_locks%' AND pid <> pg_backend_pid() AND datname = 'pending'";
    const early = await source.pollUntil(async (records) => records.length > 0 || (await db.query(waiting)).length > 0);
    await until(
      async () =>
        (await db.query("SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'")).length > 0,
    );
    await commit;
    expect([...early, ...(await source.take(1 - early.length))]).toMatchObject([
      { key: { id: 1 }, value: { after: { q: 5 } } },
    ]);
  });

  test("describing a table reads only its own types", async () => {
    await server.query("CREATE TYPE e AS ENUM ('a'); CREATE DOMAIN d AS e[]; CREATE TABLE typed (a d, b int)");
    const client = await server.connect();
    cleanups.push(() => disconnect(client));
    const query = queryOn(client);
    const table = await loadTable(query, Number((await query("SELECT 'typed'::regclass::oid"))[0][0]));
    await query("BEGIN");
    const scans = "SELECT seq_scan FROM pg_stat_xact_sys_tables WHERE relname = 'pg_type'";
    const before = await query(scans);
    const types = await loadTypes(query, table);
    expect([...types.values()].map(({ name }) => name).sort()).toEqual(["_e", "d", "e", "int4"]);
    expect(await query(scans)).toEqual(before);
  });

  test("validate names what the server rejects", async () => {
    const db = await server.createDatabase("checked");
    await db.query("CREATE TABLE t (id int PRIMARY KEY); CREATE ROLE limited LOGIN PASSWORD 'p'");
    const check = (settings) => validated(sourceConnector, { ...db.sourceSettings, "topic.prefix": "p", ...settings });
    const limited = { "database.user": "limited", "database.password": "p" };
    await check({});
    await expect(check({ "database.dbname": "absent" })).rejects.toThrow('database "absent" does not exist');
    await expect(check({ "database.port": String(await reservePort()) })).rejects.toThrow("ECONNREFUSED");
    await expect(check(limited)).rejects.toThrow("user limited may not create it");
    await db.query("CREATE PUBLICATION dbz_publication FOR TABLE t");
    await expect(check(limited)).rejects.toThrow("may not read public.t");
    await db.query("GRANT SELECT ON t TO limited");
    await expect(check(limited)).rejects.toThrow(/wal ?sender/i);
    await db.query("ALTER ROLE limited REPLICATION");
    await check(limited);
    await expect(validated(sinkConnector, sinkSettings(`${db.jdbcUrl}x`))).rejects.toThrow('"checkedx" does not exist');
  });

  test.skipIf(!available("PgBouncer", existsSync(PGBOUNCER)))(
    "is written through PgBouncer's transaction pooling",
    async () => {
      const { path, remove } = temporary("pgbouncer", "/tmp");
      cleanups.push(remove);
      chmodSync(path, 0o755);
      const port = await reservePort();
      writeFileSync(join(path, "users"), `"postgres" "${server.options.password}"\n`);
      const lines = [
        "[databases]",
        `*=host=127.0.0.1 port=${server.port}`,
        "[pgbouncer]",
        "listen_addr=127.0.0.1",
        `listen_port=${port}`,
        "unix_socket_dir=",
        "auth_type=trust",
        `auth_file=${path}/users`,
        "pool_mode=transaction",
        // No setting of a session outlives a transaction.
        "server_reset_query_always=1",
      ];
      writeFileSync(join(path, "pgbouncer.ini"), lines.join("\n"));
      const asUser = process.getuid?.() === 0 ? ["-u", "nobody"] : [];
      const bouncer = Bun.spawn([PGBOUNCER, "-q", ...asUser, join(path, "pgbouncer.ini")], {
        stdio: ["ignore", "ignore", "inherit"],
      });
      cleanups.push(() => bouncer.kill("SIGKILL"));
      await server.query("CREATE SCHEMA pooled");
      const settings = sinkSettings(`jdbc:postgresql://127.0.0.1:${port}/postgres?currentSchema=pooled`);
      await until(() =>
        validated(sinkConnector, settings).then(
          () => true,
          (error) => !error.message.includes("ECONNREFUSED"),
        ),
      );
      const sink = await startSink(sinkConnector, settings);
      cleanups.push(() => sink.task.stop());
      for (const id of [1, 2]) await sink.task.put(recordsOf("t", [{ key: { id }, value: { id } }]));
      expect(await server.query("SELECT * FROM pooled.t ORDER BY 1")).toEqual([{ id: "1" }, { id: "2" }]);
    },
  );
});
