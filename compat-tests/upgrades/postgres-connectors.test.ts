/** A worker continues the PostgreSQL source, the JDBC sink and the Iceberg sink of a killed worker of a release. */
import { expect, test } from "bun:test";
import { join } from "node:path";
import { eachCase } from "../../base/testing/long.ts";
import { runCommand } from "../../src/cli/testing/run.ts";
import { startOdradek } from "../../tests/harness/brokers.ts";
import { startConnectWorker } from "../../tests/harness/connect-worker.ts";
import { folder, temporary } from "../../tests/harness/place.ts";
import { hasPostgres, startPostgres } from "../../tests/harness/postgres.ts";
import {
  checkOut,
  hasCommit,
  RELEASE_0_5,
  RELEASE_0_6,
  RELEASE_0_7,
  RELEASE_0_8,
} from "../../tests/harness/releases.ts";
import { connect, valuesOf } from "../../tests/harness/topics.ts";
import { until } from "../../tests/harness/wait.ts";

eachCase(test.skipIf(!hasPostgres() || !hasCommit(RELEASE_0_5)), {
  always: [RELEASE_0_8],
  long: [RELEASE_0_5, RELEASE_0_6, RELEASE_0_7],
})(
  "both copies follow the source without a second snapshot, and through a later migration and a lost slot (%s)",
  async (release: string) => {
    await using stack = new AsyncDisposableStack();
    const { path } = stack.adopt(temporary("upgrade"), (each) => each.remove());
    const server = stack.adopt(await startPostgres(), (each) => each.dispose());
    const settings = { "offsets.topic.num.partitions": "1", "group.initial.rebalance.delay.ms": "0" };
    const { bootstrap } = stack.adopt(await startOdradek({ settings }), (each) => each.dispose());
    const reader = stack.adopt(await connect(bootstrap), (each) => each.close());
    const db = await server.createDatabase("shop");
    await db.query(`CREATE TABLE t (id int PRIMARY KEY, n int, price numeric(8, 2), at timestamp);
      INSERT INTO t SELECT g, g, g / 4.0, '2026-01-02 13:45' FROM generate_series(1, 100) g`);
    const connectors = {
      source: {
        "connector.class": "io.debezium.connector.postgresql.PostgresConnector",
        ...db.sourceSettings,
        "topic.prefix": "shop",
        "odradek.reread.mode": "auto",
        "snapshot.mode": "when_needed",
      },
      jdbc: {
        "connector.class": "io.debezium.connector.jdbc.JdbcSinkConnector",
        topics: "shop.public.t",
        "connection.url": `${server.jdbcUrl}?user=postgres`,
        "connection.password": server.options.password,
        "insert.mode": "upsert",
        "primary.key.mode": "record_key",
        "delete.enabled": "true",
        "schema.evolution": "basic",
      },
      iceberg: {
        "connector.class": "org.apache.iceberg.connect.IcebergSinkConnector",
        topics: "shop.public.t",
        "iceberg.catalog.warehouse": folder(path, "lake"),
        "iceberg.tables": "db.t",
        "iceberg.tables.auto-create-enabled": "true",
        "iceberg.tables.evolve-schema-enabled": "true",
        "iceberg.tables.upsert-mode-enabled": "true",
        "iceberg.control.commit.interval-ms": "300",
      },
    };
    const ofWorker = {
      "odradek.connect.allowed.paths": path,
      "consumer.session.timeout.ms": 6000,
      "consumer.heartbeat.interval.ms": 500,
      "consumer.metadata.max.age.ms": 1000,
    };
    const options = { kind: "odradek", mode: "distributed", bootstrap, directory: path, settings: ofWorker } as const;
    const released = await checkOut(release, folder(path, "checkout"));
    let worker = await startConnectWorker({ ...options, command: [process.execPath, released, "connect-distributed"] });
    stack.defer(() => worker.end("SIGKILL"));
    for (const [name, config] of Object.entries(connectors)) {
      await Bun.write(join(path, `${name}.json`), JSON.stringify({ name, config }));
      const { status, body } = await worker.request("PUT", `/connectors/${name}/config`, config);
      expect(status, JSON.stringify(body)).toBe(201);
    }

    async function untilBothAreEqual(): Promise<void> {
      for (const sink of ["jdbc", "iceberg"]) {
        const files = ["--source", join(path, "source.json"), "--sink", join(path, `${sink}.json`)];
        await until(async () => {
          const status = JSON.stringify((await worker.request("GET", "/connectors?expand=status")).body);
          if (status.includes('"FAILED"')) throw new Error(status);
          return (await runCommand("compare", [...files, "--wait-ms", "0"])).exitCode === 0;
        }, 500);
      }
    }
    const change = (id: number) =>
      db.query(`UPDATE t SET n = -n WHERE id = ${id}; DELETE FROM t WHERE id = ${id + 1};
        INSERT INTO t (id, n) VALUES (${1000 + id}, 0)`);
    await untilBothAreEqual();
    await change(10);
    await untilBothAreEqual();
    await until(async () => {
      const { offsets } = (await worker.request("GET", "/connectors/source/offsets")).body;
      return offsets.length > 0 && offsets[0].offset.snapshot_completed !== false;
    }, 100);
    await change(20);
    await worker.end("SIGKILL");

    await change(30);
    worker = await startConnectWorker(options);
    await untilBothAreEqual();
    const snapshotRows = (await valuesOf(reader, "shop.public.t")).filter((value) => value?.includes('"op":"r"'));
    expect(snapshotRows).toHaveLength(100);

    await server.query("COMMENT ON TABLE shop_public_t IS 'odradek'");
    await db.query(
      "ALTER TABLE t ALTER n TYPE bigint, ADD state text DEFAULT 'new'; UPDATE t SET n = 2 ^ 40 WHERE id = 1",
    );
    await change(40);
    await untilBothAreEqual();
    const copied = await server.query("SELECT max(n) AS largest, count(*) FROM shop_public_t WHERE state = 'new'");
    expect(copied).toEqual([{ largest: String(2 ** 40), count: "100" }]);

    const tasks = async () =>
      Object.values((await worker.request("GET", "/connectors?expand=status")).body).flatMap(
        ({ status }) => status.tasks,
      );
    await db.query("ALTER TABLE t SET UNLOGGED; DELETE FROM t WHERE id = 50");
    await until(
      async () => (await tasks()).some(({ tables }) => tables?.[0].reason.includes("does not publish it")),
      100,
    );
    await worker.request("PUT", "/connectors/source/stop");
    await until(() => db.query("SELECT pg_drop_replication_slot('debezium')").catch(() => false), 100);
    await db.query("ALTER TABLE t SET LOGGED, DROP price; DELETE FROM t WHERE id = 60");
    await worker.request("PUT", "/connectors/source/resume");
    await untilBothAreEqual();
    await until(async () => (await tasks()).every(({ tables, warning }) => !tables && !warning), 100);
    // The sink drops only the columns that it has marked as its own, and 0.5 marked none.
    const kept = await server.query("SELECT FROM information_schema.columns WHERE column_name = 'price'");
    expect(kept).toHaveLength(release === RELEASE_0_5 ? 1 : 0);
  },
  300_000,
);
