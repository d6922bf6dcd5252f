/** Copies whose topics lose records before the sink has read them, with a real source and a distributed worker. */
import { afterAll, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import { deleteRecords } from "../../../../src/client/admin/leaders.ts";
import { hasPostgres } from "../../../harness/postgres.ts";
import { connect, valuesOf } from "../../../harness/topics.ts";
import { until } from "../../../harness/wait.ts";
import { icebergEndState } from "../histories/migrations/iceberg.ts";
import { type CopySite, prepareCopy, startCopySite } from "./copy-pipeline.ts";

setDefaultTimeout(300_000);

const tableOf = (rows) =>
  `CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t SELECT id, 0 FROM generate_series(1, ${rows}) id`;

describe.skipIf(!hasPostgres())("after records have expired", () => {
  const cleanups: (() => unknown)[] = [];
  let site: CopySite;
  let client = null;

  beforeAll(async () => {
    site = await startCopySite(cleanups);
    client = await connect(site.bootstrap);
    cleanups.push(() => client.close());
  });
  afterAll(async () => {
    for (const cleanup of cleanups.reverse()) await cleanup();
  });

  /** Waits until the topic has `count` records, and deletes those before `offset`. */
  async function expire(topic, count, offset) {
    await until(async () => (await valuesOf(client, topic)).length >= count, { retries: () => true });
    await deleteRecords(client, [{ topic, partition: 0, offset }]);
  }

  test.each([
    ["one record", "late", 1000],
    ["no record", "later", 1001],
  ])("a new JDBC sink that finds %s gets a snapshot", async (_, name, offset) => {
    const { db, source, sink, topic, settles } = await prepareCopy(site, name, tableOf(1000));
    await source.start();
    await source.hasOffsets();
    await db.query("INSERT INTO t VALUES (1001, 0)");
    await expire(topic, 1001, offset);
    await sink.start();
    await settles();
  });

  test("sinks whose tombstones were compacted away while they were stopped get a snapshot", async () => {
    const { db, source, sink, topic, settles } = await prepareCopy(site, "compacted", tableOf(10));
    const configs = "cleanup.policy=compact delete.retention.ms=1 segment.ms=1 min.cleanable.dirty.ratio=0"
      .split(" ")
      .flatMap((config) => ["--config", config]);
    await site.command("topics", "--create", "--topic", topic, ...configs);
    await source.start();
    await sink.start();
    await settles();
    const lake = await icebergEndState(site.directory);
    cleanups.push(lake.close);
    const lakeHas = (count) => until(async () => (await lake.rows(topic)).length === count, { retries: () => true });
    await site.call("PUT", "compacted-lake/config", {
      ...lake.settings,
      "connector.class": "IcebergSink",
      topics: topic,
    });
    await lakeHas(10);
    const sinks = ["compacted-sink", "compacted-lake"];
    for (const name of sinks) await site.call("PUT", `${name}/stop`);
    for (const name of sinks)
      await until(async () => (await site.call("GET", `${name}/status`)).tasks.length === 0, 100);
    await db.query("DELETE FROM t WHERE id > 5");
    // The cleaner needs newer segments.
    await until(async () => {
      await db.query("UPDATE t SET n = n + 1 WHERE id = 1");
      const values = await valuesOf(client, topic);
      return values.length < 10 && !values.includes(null);
    }, 300);
    for (const name of sinks) await site.call("PUT", `${name}/resume`);
    await settles();
    await lakeHas(5);
  });

  const UNWRAP = { transforms: "u", "transforms.u.type": "io.debezium.transforms.ExtractNewRecordState" };

  test("so does a sink that takes its key from the value", async () => {
    const { db, source, sink, topic, settles } = await prepareCopy(site, "valued", tableOf(10));
    await source.start(UNWRAP);
    await source.hasOffsets();
    await db.query("INSERT INTO t VALUES (11, 0)");
    await expire(topic, 11, 10);
    await sink.start({ "primary.key.mode": "record_value", "primary.key.fields": "id", "delete.enabled": "false" });
    await settles();
  });

  test("so does a sink of a topic that the source has renamed, by which name a user can ask too", async () => {
    const { source, sink, settles } = await prepareCopy(site, "routed", tableOf(10));
    await source.start({
      transforms: "r",
      "transforms.r.type": "org.apache.kafka.connect.transforms.RegexRouter",
      "transforms.r.regex": ".*[.](.*)",
      "transforms.r.replacement": "short_$1",
    });
    await source.hasOffsets();
    await expire("short_t", 10, 9);
    await sink.start({ topics: "short_t" });
    await settles("short_t");
    expect(await site.command("reread", "short_t", "--url", site.worker.url)).toContain("Asked routed to read again");
  });

  test("so does a sink whose first record of a row lacks its large value", async () => {
    const sql = `CREATE TABLE t (id int PRIMARY KEY, n int, big text); ALTER TABLE t ALTER big SET STORAGE EXTERNAL;
      INSERT INTO t VALUES (1, 0, repeat('x', 9000))`;
    const { db, source, sink, topic, settles } = await prepareCopy(site, "toasted", sql);
    // As after compaction, the topic has only the row's update.
    await source.start({ "snapshot.mode": "no_data", "heartbeat.interval.ms": "100" });
    await source.hasOffsets();
    await db.query("UPDATE t SET n = 1");
    await expire(topic, 1, 0);
    await source.change({ "snapshot.mode": "initial" });
    await sink.start();
    await settles();
  });

  test("sinks that append get no row twice from a snapshot that no user has asked for, and say so", async () => {
    const { db, source, sink, topic, table, reread } = await prepareCopy(site, "appended", tableOf(10));
    const lake = await icebergEndState(site.directory);
    cleanups.push(lake.close);
    const ids = async () =>
      [await site.server.query(`TABLE ${table}`), await lake.rows(topic)].map((rows) =>
        rows.map(({ id }) => Number(id)).sort((a, b) => a - b),
      );
    const upTo = (last) => Array.from({ length: last }, (_, at) => at + 1);
    const insert = async (id) => {
      await db.query(`INSERT INTO t VALUES (${id}, 0)`);
      await until(async () => (await ids()).every((each) => each.includes(id)), { retries: () => true });
    };
    await source.start(UNWRAP);
    await sink.start({ "insert.mode": "insert", "primary.key.mode": "none", "delete.enabled": "false" });
    await site.call("PUT", "appender/config", {
      ...lake.settings,
      "connector.class": "IcebergSink",
      topics: topic,
      "iceberg.tables.upsert-mode-enabled": "false",
    });
    await source.hasOffsets();
    await db.query("ALTER TABLE t ADD flag boolean NOT NULL DEFAULT false");
    await insert(11);
    await until(async () => (await valuesOf(client, topic)).length >= 21);
    await source.shows(({ tables }) => !tables);
    await insert(12);
    expect(await ids()).toEqual([upTo(12), upTo(12)]);
    await sink.shows("were not appended a second time");
    await site.server.query(`TRUNCATE ${table}`);
    await reread();
    await until(async () => (await ids())[0].length === 12);
  });

  test("a new JDBC sink waits and says how, if its source takes no snapshot by itself", async () => {
    const { source, sink, topic, table, reread, settles } = await prepareCopy(site, "manual", tableOf(10));
    await source.start({ "odradek.reread.mode": "warn" });
    await expire(topic, 10, 9);
    await sink.start();
    const { warning } = await sink.shows("waits for a new snapshot");
    expect(warning).toContain(`odradek reread ${topic}`);
    expect(await site.server.query(`SELECT to_regclass('${table}') AS found`)).toEqual([{ found: null }]);
    await reread();
    await settles();
  });

  test("an Iceberg sink that was stopped meanwhile gets a snapshot", async () => {
    const { db, source, topic } = await prepareCopy(site, "lake", tableOf(10));
    const lake = await icebergEndState(site.directory);
    cleanups.push(lake.close);
    const lines = (rows) => rows.map(({ id, n }) => `${id} ${n}`).sort();
    const isEqual = async () => Bun.deepEquals(lines(await lake.rows(topic)), lines(await db.query("TABLE t")));
    await source.start();
    await site.call("PUT", "iceberg/config", { ...lake.settings, "connector.class": "IcebergSink", topics: topic });
    await until(isEqual);
    await site.call("PUT", "iceberg/stop");
    await until(async () => (await site.call("GET", "iceberg/status")).tasks.length === 0);
    await db.query(`INSERT INTO t SELECT id, 0 FROM generate_series(11, 20) id; UPDATE t SET n = 1;
      DELETE FROM t WHERE id = 1; INSERT INTO t VALUES (21, 0)`);
    await expire(topic, 43, 42);
    await site.call("PUT", "iceberg/resume");
    await until(isEqual);
    await until(async () => !(await site.call("GET", "iceberg/status")).tasks[0].warning);
  });
});
