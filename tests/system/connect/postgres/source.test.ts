import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import { isLong, LONG_ONLY } from "../../../../base/testing/long.ts";
import type { SourceMap, SourceRecord } from "../../../../src/connect/api/records.ts";
import type { Struct } from "../../../../src/connect/api/schema.ts";
import postgres from "../../../../src/connect/connectors/postgres-source/connector.ts";
import { parseLsn } from "../../../../src/connect/connectors/postgres-source/lsn.ts";
import { parseOffset } from "../../../../src/connect/connectors/postgres-source/offset.ts";
import { type Database, hasPostgres, type Postgres, startPostgres } from "../../../harness/postgres.ts";
import { until } from "../../../harness/wait.ts";
import { hidingTests } from "./hiding-cases.ts";
import { publicationTests } from "./publication-cases.ts";
import { RunningSource, summary } from "./source-task.ts";

const field = (record: SourceRecord | undefined, name: string) => (record!.value as Struct)[name] as Struct;

describe.skipIf(!hasPostgres())("the PostgreSQL source", () => {
  let server: Postgres;
  let databases = 0;
  const running: RunningSource[] = [];

  const database = async (sql = "") => {
    const created = await server.createDatabase(`d${databases++}`);
    await created.query(`CREATE TABLE t (id int PRIMARY KEY, v text); ${sql}`);
    return created;
  };
  const start = (db: Database, settings: Record<string, string> = {}, offset: SourceMap | null = null) => {
    running.push(new RunningSource(db, settings, offset));
    return running.at(-1) as RunningSource;
  };
  const slot = async (db: Database) =>
    (await db.query("SELECT * FROM pg_replication_slots WHERE slot_name = current_database()"))[0];
  const confirmed = async (db: Database) => parseLsn((await slot(db))?.confirmed_flush_lsn as string);
  const stop = async (db: Database, source: RunningSource) => {
    await source.stop();
    await until(async () => (await slot(db))?.active !== "t");
  };
  /** Returns the offset of a connector that has a slot, and has stopped. */
  const prepare = async (db: Database) => {
    const source = start(db);
    await source.streaming();
    await stop(db, source);
    return source.offset;
  };

  beforeAll(async () => {
    server = await startPostgres({ settings: { autovacuum: "off" } });
    // All LSNs of these tests are beyond 2^53.
    await server.stop();
    await server.runProgram("pg_resetwal", "-l", "000000010030000000000001", server.dataDirectory);
    await server.start();
  });
  afterEach(() => Promise.all(running.splice(0).map((source) => source.stop())));
  afterAll(() => server?.dispose());

  publicationTests({ database, start }, false);
  hidingTests({ database, start });

  test("validation and the status name what the publication leaves out", async () => {
    const db = await database(`CREATE TABLE u (id int PRIMARY KEY, v text);
      CREATE PUBLICATION dbz_publication FOR TABLE t WHERE (id > 5), u (v) WITH (publish = 'insert, update')`);
    const [raw, warnings] = [{ ...db.sourceSettings, "topic.prefix": "db" }, []];
    await postgres.validate({}, raw, (message) => warnings.push(message));
    expect(warnings).toEqual([
      expect.stringContaining("public.t and 1 more: publication dbz_publication does not publish deletes"),
      expect.stringContaining("public.u: publication dbz_publication does not send a column of its key"),
    ]);
    const source = start(db);
    await source.streaming();
    expect(source.warning).toContain("public.u (publication dbz_publication does not publish deletes)");
    await db.query("ALTER PUBLICATION dbz_publication SET (publish = 'insert, update, delete')");
    await source.pollUntil(() => /^(?!.*public.t ).*public.u .*a column of its key/.test(source.warning));
  });

  test("reads the rows, then the changes, with added columns and tables", async () => {
    const text = "tab\t \\N \\ line\n\r é 🙂 \b\f\v";
    const db = await database(`CREATE TABLE "A ""b" (id int PRIMARY KEY); CREATE TABLE skipped (id int PRIMARY KEY);
      CREATE TABLE z (id int PRIMARY KEY); INSERT INTO "A ""b" VALUES (1), (2); INSERT INTO skipped VALUES (1)`);
    await db.query("INSERT INTO t VALUES (1, $1), (2, NULL), (3, ''), (4, '\\N')", [text]);
    const source = start(db, { "table.exclude.list": "public.SKIP.*", "max.batch.size": "3" });
    const snapshot = await source.streaming();
    expect(snapshot.map((record) => field(record, "source").snapshot)).toEqual([
      ...["first", "last_in_data_collection"],
      ...["first_in_data_collection", "true", "true", "last"],
    ]);
    expect(snapshot.slice(2).map((record) => field(record, "after").v)).toEqual([text, null, "", "\\N"]);
    expect(snapshot.map((record) => parseOffset(record.sourceOffset).isSnapshotIncomplete).indexOf(false)).toBe(5);
    expect(snapshot[0]?.sourcePartition).toEqual({ server: "db" });

    await db.query(`UPDATE t SET id = 5 WHERE id = 1; INSERT INTO skipped VALUES (2); DELETE FROM t WHERE id = 2;
      CREATE TYPE mood AS ENUM ('calm'); ALTER TABLE t ADD m mood; INSERT INTO t VALUES (6, 'x', 'calm');
      CREATE TABLE later (id int PRIMARY KEY); INSERT INTO later VALUES (1)`);
    const changes = await source.take(7);
    expect(changes.map(summary).join()).toBe("d t 1,tombstone t 1,c t 5,d t 2,tombstone t 2,c t 6,c later 1");
    expect(field(changes[2], "after")).toEqual({ id: 5, v: text });
    expect(field(changes[5], "after")).toEqual({ id: 6, v: "x", m: "calm" });
    expect(field(changes[5], "source").lsn).toBeGreaterThan(2n ** 53n);

    await db.query("ALTER TYPE mood ADD VALUE 'glad'");
    await db.query("SELECT pg_replication_origin_create('east')");
    await db.query("SELECT pg_replication_origin_session_setup('east'); INSERT INTO t VALUES (7, 'x', 'glad')");
    const [added] = await source.take(1);
    expect(JSON.stringify(added?.valueSchema)).toContain("calm,glad");
    expect(field(added, "source").origin).toBe("east");
  });

  test("resumes at any offset of interleaved transactions, COPY and messages with exactly the rest", async () => {
    const db = await database();
    const settings = { "provide.transaction.metadata": "true", "skipped.operations": "none" };
    const first = await prepare(db);
    const [a, b] = [await db.connect(), await db.connect()];
    await a.query("BEGIN; INSERT INTO t VALUES (1); SAVEPOINT s; INSERT INTO t VALUES (2)");
    await b.query("BEGIN; COPY t (id) FROM PROGRAM 'seq 10 12'; SELECT pg_logical_emit_message(false, 'p', 'x')");
    await a.query("SELECT pg_logical_emit_message(true, 'p', 'y'); UPDATE t SET id = 3 WHERE id = 2");
    await b.query("COMMIT");
    await a.query("COMMIT");
    await db.query("TRUNCATE t; INSERT INTO t VALUES (99)");
    await Promise.all([a.end(), b.end()]);

    const readAll = async (offset: SourceMap | null) => {
      const source = start(db, settings, offset);
      const records = await source.pollUntil((all) => all.slice(-2).map(summary).join() === "c t 99,END transaction");
      await stop(db, source);
      return records;
    };
    const all = await readAll(first);
    expect(all.map(summary).join().replaceAll(" transaction", "")).toBe(
      "m message,BEGIN,c t 10,c t 11,c t 12,END,BEGIN,c t 1,c t 2,m message,d t 2,tombstone t 2,c t 3,END," +
        "BEGIN,t t,c t 99,END",
    );
    expect(all[2]?.sourceOffset.lsn).toBe(all[4]?.sourceOffset.lsn as bigint);
    expect(all[7]?.sourceOffset.lsn).toBeLessThan(all[2]?.sourceOffset.lsn as bigint);
    const identify = (record: SourceRecord) => [summary(record), (record.value as Struct | null)?.transaction];
    for (const [index, { sourceOffset }] of all.slice(0, -2).entries()) {
      // The delete and the tombstone of a changed key have the offset before the change.
      const next = index === 10 || index === 11 ? 10 : index + 1;
      expect((await readAll(sourceOffset)).map(identify)).toEqual(all.slice(next).map(identify));
    }
  });

  test("a snapshot under writes is exact, and one that is taken again misses no delete", async () => {
    const db = await database("INSERT INTO t SELECT generate_series(1, 20)");
    const small = { "max.batch.size": "4" };
    const interrupted = start(db, small);
    await interrupted.take(3);
    await stop(db, interrupted);
    await db.query("DELETE FROM t WHERE id = 1");
    // Whether or not the first attempt stored an offset.
    for (const [round, offset] of [interrupted.offset, null].entries()) {
      const source = start(db, small, offset);
      const before = await source.pollUntil((records) => records.some((record) => summary(record) === "r t 2"));
      expect(before.slice(0, 2).map(summary)).toEqual(["d t 1", "tombstone t 1"]);
      expect(before.every((record) => parseOffset(record.sourceOffset).isSnapshotIncomplete)).toBe(true);
      await db.query(`INSERT INTO t VALUES (${100 + round})`);
      const all = [...before.map(summary), ...(await source.through(`c t ${100 + round}`))];
      expect(all.filter((each) => each.startsWith("r "))).toHaveLength(19 + round);
      expect(all.filter((each) => each.endsWith(` ${100 + round}`))).toEqual([`c t ${100 + round}`]);
      await stop(db, source);
    }
    await until(async () => (await db.query("SELECT FROM pg_replication_slots WHERE temporary")).length === 0);
  });

  test("confirms only what was committed, and advances while other databases change", async () => {
    const db = await database();
    const source = start(db, { "slot.warning.bytes": "1000000" });
    await source.streaming();
    const created = await confirmed(db);
    await db.query("INSERT INTO t VALUES (1)");
    await db.query("INSERT INTO t VALUES (2), (3)");
    const [, second] = await source.take(3);
    await server.query("CREATE TABLE other AS SELECT repeat('x', 1000) FROM generate_series(1, 2000)");
    const end = parseLsn((await db.query("SELECT pg_current_wal_flush_lsn() AS lsn"))[0]?.lsn as string);
    await source.pollUntil(() => parseOffset(source.offset as SourceMap).lsn >= end);
    await until(() => (source.metrics.get("SlotRetainedBytes") ?? 0) > 2_000_000);
    expect(source.warning).toMatch(/^Replication slot d\d+ retains \d+ MiB of WAL/);
    expect(await confirmed(db)).toBe(created);

    source.commit(second?.sourceOffset);
    await until(async () => (await confirmed(db)) > created);
    expect(await confirmed(db)).toBe(second?.sourceOffset.lsn_commit as bigint);
    source.commit();
    await until(async () => (await confirmed(db)) >= end);
  });

  test("a slot that is past the offset, in use or missing is an error", async () => {
    const db = await database();
    const offset = await prepare(db);
    const future = { lsn: 2n ** 62n };
    expect(await start(db, {}, future).failure()).toContain("is beyond the end of the WAL");
    await db.query("INSERT INTO t VALUES (1)");
    await db.query("SELECT pg_replication_slot_advance(current_database(), pg_current_wal_lsn())");
    expect(await start(db, {}, offset).failure()).toMatch(/is at \S+, past the offset \S+, so changes may be missing/);

    const trusting = start(db, { "offset.mismatch.strategy": "trust_slot" }, offset);
    await db.query("INSERT INTO t VALUES (2)");
    expect(await trusting.through("c t 2")).toEqual(["c t 2"]);
    const rival = start(db, { "slot.max.retries": "0", "slot.drop.on.stop": "true" }, trusting.offset);
    expect(await rival.failure()).toContain("Each connector needs a slot.name of its own");
    await stop(db, trusting);
    await rival.stop();

    await db.query("SELECT pg_drop_replication_slot(current_database())");
    expect(await start(db, {}, offset).failure()).toContain("no longer exists");
    const again = start(db, { "snapshot.mode": "when_needed", "slot.drop.on.stop": "true" }, offset);
    expect(await again.through("r t 2")).toEqual(["r t 1", "r t 2"]);
    await again.stop();
    expect(await slot(db)).toBeUndefined();
  });

  test("with when_needed, a crash early in the new snapshot leads to another one, also with trust_slot", async () => {
    const db = await database();
    const offset = await prepare(db);
    await db.query("INSERT INTO t VALUES (1)");
    // What the crash leaves: a new slot, and the old offset.
    await db.query("SELECT pg_drop_replication_slot(current_database())");
    await db.query("SELECT pg_create_logical_replication_slot(current_database(), 'pgoutput')");
    await db.query("INSERT INTO t VALUES (2)");
    const source = start(db, { "snapshot.mode": "when_needed", "offset.mismatch.strategy": "trust_slot" }, offset);
    const first = (await source.take(1)).map(summary);
    await db.query("INSERT INTO t VALUES (3)");
    expect([...first, ...(await source.through("c t 3"))]).toEqual(["c t 2", "r t 1", "r t 2", "c t 3"]);
  });

  test("changes made while the publication did not exist are an error", async () => {
    const db = await database();
    const offset = await prepare(db);
    await db.query("DROP PUBLICATION dbz_publication");
    await db.query("INSERT INTO t VALUES (1)");
    expect(await start(db, {}, offset).failure()).toContain("Publication dbz_publication does not exist");
    await db.query("CREATE PUBLICATION dbz_publication FOR ALL TABLES");
    await db.query("INSERT INTO t VALUES (2)");
    // This would hide the warning with which PostgreSQL 18 skips the change.
    await db.query(`ALTER DATABASE ${db.options.database} SET client_min_messages = error`);
    const outcome = await start(db, {}, offset).take(1).catch(String);
    expect(outcome).toContain("did not exist at the time of a change, so changes may be missing");
    expect(await start(db, { "snapshot.mode": "when_needed" }, offset).through("r t 2")).toEqual(["r t 1", "r t 2"]);
  });

  test("each snapshot mode", async () => {
    const db = await database("INSERT INTO t VALUES (1)");
    const only = start(db, { "snapshot.mode": "initial_only" });
    expect((await only.streaming()).map(summary)).toEqual(["r t 1"]);
    expect(await slot(db)).toBeUndefined();

    const noData = start(db, { "snapshot.mode": "no_data", "heartbeat.interval.ms": "3600000" });
    expect(await noData.through("- db")).toEqual(["- db"]);
    await stop(db, noData);
    await db.query("INSERT INTO t VALUES (2)");
    const heartbeats = { "heartbeat.interval.ms": "3600000", "heartbeat.action.query": "INSERT INTO t VALUES (3)" };
    const always = start(db, { "snapshot.mode": "always", ...heartbeats }, noData.offset);
    expect(await always.through("c t 3")).toEqual(["c t 2", "r t 1", "r t 2", "- db", "c t 3"]);
  });

  test.each([
    ["false", "p1"],
    ["true", "p"],
  ])("reads a partitioned table once, with publish.via.partition.root=%s", async (viaRoot, name) => {
    const db = await database(`CREATE TABLE p (id int PRIMARY KEY) PARTITION BY RANGE (id);
      CREATE TABLE p1 PARTITION OF p FOR VALUES FROM (0) TO (10); INSERT INTO p VALUES (1)`);
    const filtered = { "publication.autocreate.mode": "filtered", "table.include.list": "public.p.*" };
    const source = start(db, { ...filtered, "publish.via.partition.root": viaRoot });
    expect((await source.streaming()).map(summary)).toEqual([`r ${name} 1`]);
    await db.query("INSERT INTO t VALUES (1); INSERT INTO p VALUES (2)");
    expect((await source.take(1)).map(summary)).toEqual([`c ${name} 2`]);
    expect(await db.query("SELECT DISTINCT tablename FROM pg_publication_tables")).toEqual([{ tablename: name }]);
    expect(source.warning).toBeNull();
  });

  test("reports a publication that is missing or lacks a table, and hidden rows", async () => {
    const db = await database(`CREATE ROLE reader LOGIN REPLICATION PASSWORD 'secret'; GRANT SELECT ON t TO reader;
      ALTER TABLE t ENABLE ROW LEVEL SECURITY`);
    expect(await start(db, { "publication.autocreate.mode": "disabled" }).failure()).toContain("does not exist");
    expect(await start(db, { "database.password": "wrong" }).failure()).toContain("password authentication failed");
    await db.query("CREATE PUBLICATION dbz_publication");
    const reader = start(db, { "database.user": "reader", "database.password": "secret" });
    expect(await reader.failure()).toContain("row-level security");
    const unrestricted = start(db);
    await unrestricted.streaming();
    expect(unrestricted.warning).toContain("public.t (publication dbz_publication does not publish it)");
  });

  test("a column keeps its values after its type was dropped", async () => {
    const db = await database("CREATE TYPE old AS ENUM ('calm'); CREATE TABLE e (id old PRIMARY KEY, m old)");
    const offset = await prepare(db);
    await db.query("INSERT INTO e VALUES ('calm', 'calm')");
    await db.query("ALTER TABLE e ALTER id TYPE text, ALTER m TYPE text; DROP TYPE old");
    const source = start(db, {}, offset);
    expect(field((await source.take(1))[0], "after")).toEqual({ id: "calm", m: "calm" });
    expect(source.logs).toContain("warn Column public.e.m is written as text: its type no longer exists");
  });

  test("reads tables of any name, but never two into one topic", async () => {
    const db = await database(`CREATE TABLE "a\nb" (id int PRIMARY KEY); INSERT INTO "a\nb" VALUES (1)`);
    const source = start(db);
    expect((await source.streaming()).map(summary)).toEqual(["r a_b 1"]);
    await db.query(`CREATE TABLE "aéb" (id int PRIMARY KEY); INSERT INTO "aéb" VALUES (2)`);
    const refusal = '"public.a\\nb" and "public.aéb" would share the topic db.public.a_b';
    await expect(source.take(1)).rejects.toThrow(refusal);
    await source.stop();
    await expect(postgres.validate({}, { ...db.sourceSettings, "topic.prefix": "db" })).rejects.toThrow(refusal);
    await expect(start(db, { "snapshot.mode": "initial_only" }).take(1)).rejects.toThrow(refusal);
    await db.query(`INSERT INTO "a\nb" VALUES (3)`);
    expect(await start(db, { "table.exclude.list": "public.aéb" }, source.offset).through("c a_b 3")).toEqual([
      "c a_b 3",
    ]);
  });

  test("masks columns of any type, also in partitions, and is refused for a mask of a key", async () => {
    const db =
      await database(`CREATE TABLE p (id int PRIMARY KEY, a bigint, b jsonb, c text[], d inet) PARTITION BY HASH (id);
      CREATE TABLE part PARTITION OF p FOR VALUES WITH (MODULUS 1, REMAINDER 0);
      INSERT INTO p VALUES (1, 7, '{}', '{x}', '127.0.0.1')`);
    const source = start(db, { "column.mask.with.1.chars": "public.p.[a-d]" });
    const snapshot = await source.streaming();
    await db.query("UPDATE p SET a = 8");
    const row = { id: 1, a: "*", b: "*", c: "*", d: "*" };
    expect([...snapshot, ...(await source.take(1))].map((record) => field(record, "after"))).toEqual([row, row]);
    const raw = { ...db.sourceSettings, "topic.prefix": "db", "column.mask.with.1.chars": "public.t.id" };
    await expect(postgres.validate({}, raw)).rejects.toThrow("matches public.t.id, which is in the records' key");
  });

  test("the database's time limits do not apply, and a query that is canceled is retried", async () => {
    const db = await database();
    await db.query(`DO $$ DECLARE setting_name text; BEGIN
      FOR setting_name IN SELECT name FROM pg_settings WHERE name ~ '^(lock|transaction|idle_session)_timeout$' LOOP
        EXECUTE format('ALTER DATABASE %I SET %I = 3600000', current_database(), setting_name);
      END LOOP; END $$`);
    const action =
      "INSERT INTO t SELECT count(*) FROM pg_settings WHERE name LIKE '%timeout' AND setting = '3600000'; " +
      "COMMIT; SELECT pg_cancel_backend(pg_backend_pid()), pg_sleep(60)";
    const settings = { "heartbeat.interval.ms": "1", "heartbeat.action.query": `BEGIN; ${action}` };
    const source = start(db, { ...settings, "errors.max.retries": "0" });
    const failure = await source.failure();
    expect(await db.query("SELECT id FROM t")).toEqual([{ id: "0" }]);
    expect(failure).toStartWith("Giving up after 0 retries: canceling statement");
  });

  test("continues in a transaction after a restart and a crash of the server", async () => {
    const db = await database();
    const source = start(db, { "max.batch.size": "100", "max.queue.size": "100" });
    await source.streaming();
    await db.query("INSERT INTO t SELECT generate_series(1, 3000), repeat('x', 500)");
    const records = await source.take(100);
    // Nothing polls or commits meanwhile, which must not block the shutdown.
    await server.restart();
    records.push(...(await source.take(500)));
    await server.kill();
    records.push(...(await source.pollUntil(() => source.warning !== null)));
    expect(source.warning).toStartWith("Reconnecting to PostgreSQL at 127.0.0.1");
    await server.start();
    records.push(...(await source.take(3000 - records.length)));
    expect(records.map(summary)).toEqual(Array.from({ length: 3000 }, (_, index) => `c t ${index + 1}`));
    expect(source.warning).toBeNull();
  });

  test.skipIf(!isLong)(`a task that is not polled stops reading, and stays connected ${LONG_ONLY}`, async () => {
    const db = await database();
    await db.query(`ALTER DATABASE ${db.options.database} SET wal_sender_timeout = '4s'`);
    const source = start(db, { "status.update.interval.ms": "10000" });
    await source.streaming();
    await db.query("INSERT INTO t SELECT generate_series(1, 200000), repeat('x', 500)");
    let count = (await source.take(1)).length;
    const sender = () => db.query("SELECT pid, wait_event FROM pg_stat_activity WHERE backend_type = 'walsender'");
    await until(async () => (await sender())[0]?.wait_event === "WalSenderWriteData");
    const before = await sender();
    await Bun.sleep(10_000);
    expect((await sender())[0]?.pid).toBe(before[0]?.pid as string);
    await until(async () => (await sender())[0]?.wait_event === "WalSenderWriteData");
    while (count < 200_000) count += (await source.poll()).length;
    expect(count).toBe(200_000);
  });

  test.skipIf(!isLong)(`a task that stops waits for a slow server to release the slot ${LONG_ONLY}`, async () => {
    const db = await database();
    const source = start(db, { "slot.drop.on.stop": "true" });
    await source.streaming();
    await db.query("INSERT INTO t VALUES (1)");
    await source.take(1);
    const sender = Number((await slot(db))?.active_pid);
    process.kill(sender, "SIGSTOP");
    const stopped = source.stop();
    await Bun.sleep(400);
    process.kill(sender, "SIGCONT");
    await stopped;
    expect(await slot(db)).toBeUndefined();
  });

  test("an invalidated slot is an error", async () => {
    const db = await database("INSERT INTO t VALUES (1)");
    const offset = await prepare(db);
    await server.query("ALTER SYSTEM SET max_slot_wal_keep_size = 0");
    await server.query("SELECT pg_reload_conf()");
    await until(async () => {
      await db.query("UPDATE t SET v = 'x'; SELECT pg_switch_wal(); CHECKPOINT");
      return (await slot(db))?.wal_status === "lost";
    });
    expect(await start(db, {}, offset).failure()).toContain("PostgreSQL invalidated replication slot");
    expect(await start(db, { "snapshot.mode": "when_needed" }, offset).through("r t 1")).toEqual(["r t 1"]);
  });
});
