import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import { readingOf } from "../../../../src/connect/connectors/sink-support/readings.ts";
import { hasPostgres, type Postgres, startPostgres } from "../../../harness/postgres.ts";
import { LOSES_VALUES } from "../debezium/written.ts";
import { RunningSource, summary } from "./source-task.ts";

const WARN = { "odradek.reread.mode": "warn" };
const AUTO = { "incremental.snapshot.chunk.size": "2" };
const ROWS = "CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 1), (2, 2), (3, 3)";
const phases = (records) => records.map((record) => `${summary(record)} ${readingOf(record)?.phase}`);
const ended = (source) => source.pollUntil((records) => records.some((each) => readingOf(each)?.phase === "last"));
const named = (source, text) => source.pollUntil(() => source.warning?.includes(text));

describe.skipIf(!hasPostgres())("the PostgreSQL source under migrations", () => {
  let server: Postgres;
  let count = 0;
  const running: RunningSource[] = [];

  beforeAll(async () => {
    server = await startPostgres({ settings: { synchronous_commit: "local", synchronous_standby_names: "absent" } });
  });
  afterEach(async () => {
    await Promise.all(running.splice(0).map((source) => source.stop()));
    await server.query("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE NOT active");
  });
  afterAll(() => server?.dispose());

  async function start(sql, settings = {}) {
    const db = await server.createDatabase(`d${count++}`);
    await db.query(sql);
    const resume = (offset, more = {}) =>
      running[running.push(new RunningSource(db, { ...settings, ...more }, offset)) - 1];
    const source = resume(null);
    const snapshot = await source.streaming();
    return { db, source, resume, snapshot };
  }

  test.each(["known", "unknown"])(
    "a delete has its whole key, whose column is then renamed (%s shapes)",
    async (shapes) => {
      const { db, source, resume } = await start(`CREATE TABLE t (cart int, line int, PRIMARY KEY (cart, line));
      ALTER TABLE t REPLICA IDENTITY FULL; INSERT INTO t VALUES (1, 1), (1, 2), (1, 3)`);
      await source.stop();
      const { odradek_shapes: _, ...older } = source.offset;
      await db.query(
        `DELETE FROM t WHERE line = 2; ALTER TABLE t RENAME line TO place${shapes === "known" ? "; ALTER TABLE t ADD n int" : ""}`,
      );
      const [record] = await resume(shapes === "known" ? source.offset : older).take(1);
      expect(record.key).toEqual({ cart: 1, line: 2 });
    },
  );

  test("neither a partial nor an invalid index is a key", async () => {
    const { db, source, snapshot } = await start(`CREATE TABLE t (email text NOT NULL, gone bool);
      CREATE UNIQUE INDEX ON t (email) WHERE NOT gone; ALTER TABLE t REPLICA IDENTITY FULL;
      INSERT INTO t VALUES ('a', true), ('a', false)`);
    await expect(db.query("CREATE UNIQUE INDEX CONCURRENTLY ON t (email)")).rejects.toThrow("could not create");
    await db.query("DELETE FROM t WHERE gone");
    expect([...snapshot, ...(await source.take(2))].map(({ key }) => key)).toEqual([null, null, null, null]);
  });

  test("with warn, the status names each migration and the command, until that has run", async () => {
    const changes = {
      a: ["ALTER TABLE a RENAME v TO w", 'column "v" was renamed to "w"'],
      b: ["ALTER TABLE b ADD n int DEFAULT 5; ALTER TABLE b ALTER n DROP DEFAULT", 'column "n" was added'],
      c: ["ALTER TABLE c ALTER v TYPE int USING v * 100", 'column "v" was rewritten'],
      d: ["TRUNCATE d", "it was truncated"],
      e: ["DROP TABLE e; CREATE TABLE e (id int PRIMARY KEY, v int)", "it was replaced by another table"],
    };
    const tables = [...Object.keys(changes), "calm"];
    const { db, source, resume } = await start(
      tables
        .map((name) => ROWS.replaceAll(" t ", ` ${name} `))
        .concat("CREATE TABLE toasted (v text); ALTER TABLE toasted REPLICA IDENTITY FULL")
        .join(";"),
      WARN,
    );
    await db.query("ALTER TABLE calm ADD n int, ALTER v SET DEFAULT 1, ALTER v SET NOT NULL; CREATE INDEX ON calm (v)");
    await db.query("VACUUM FULL toasted");
    for (const [sql] of Object.values(changes)) await db.query(sql);
    const isNamed = ([name, [, text]]) => source.warning?.includes(`public.${name} (${text}`);
    expect(await source.pollUntil(() => Object.entries(changes).every(isNamed))).toEqual([]);
    expect(source.warning).toMatch(/run: odradek reread( db\.public\.[a-e]){5}$/);
    await source.stop();

    const request = { "odradek.reread.request.db.public.a": "1" };
    const asked = resume(source.offset, request);
    expect(phases(await ended(asked))).toEqual(["r a 1 open", "r a 2 open", "r a 3 last"]);
    expect(asked.warning).toMatch(/run: odradek reread( db\.public\.[b-e]){4}$/);
    await asked.stop();
    await db.query("INSERT INTO a VALUES (4, 4)");
    const later = resume(asked.offset, request);
    expect(phases(await later.take(1))).toEqual(["c a 4 done"]);
    expect(later.logs.filter((line) => line.includes("again"))).toEqual([]);
  });

  test("a reading continues after a restart under its id, and later records keep that", async () => {
    const { db, source, resume } = await start(ROWS, AUTO);
    await db.query("ALTER TABLE t RENAME v TO w");
    const first = await source.take(2);
    await source.stop();
    const resumed = resume(source.offset);
    const rest = await ended(resumed);
    await db.query("DELETE FROM t WHERE id = 1");
    const records = [...first, ...rest, ...(await resumed.take(2))];
    expect(phases(records)).toEqual(["r t 1 open", "r t 2 open", "r t 3 last", "d t 1 done", "tombstone t 1 done"]);
    expect(new Set(records.map((record) => readingOf(record).id)).size).toBe(1);
    expect(records.map(({ awaitsEarlier }) => awaitsEarlier === true)).toEqual([false, false, true, false, false]);
    expect(resumed.warning).toBeNull();
  });

  test("the reading of an empty table is one delete, with a valid key", async () => {
    const { db, source } = await start(
      "CREATE TABLE t (id uuid PRIMARY KEY); INSERT INTO t VALUES (gen_random_uuid())",
      AUTO,
    );
    await db.query("TRUNCATE t");
    expect(await ended(source)).toMatchObject([
      { key: { id: "00000000-0000-0000-0000-000000000000" }, value: { op: "d" } },
    ]);
  });

  test("a new column without values costs one row", async () => {
    const { db, source } = await start(ROWS);
    await db.query("ALTER TABLE t ADD n int");
    expect(phases(await source.take(1))).toEqual(["r t 1 undefined"]);
  });

  test.each([
    ["TRUNCATE t; INSERT INTO t VALUES (4, 4)", [{ id: 4, v: 4 }]],
    ["DELETE FROM t WHERE id > 1; ALTER TABLE t ADD n int DEFAULT 5", [{ id: 1, v: 1, n: 5 }]],
    ["DELETE FROM t WHERE id > 1; ALTER TABLE t ALTER v TYPE int USING v * 100", [{ id: 1, v: 100 }]],
  ])("by default, the table is read again after %s", async (sql, rows) => {
    const { db, source } = await start(ROWS);
    await db.query(sql);
    const read = (await ended(source)).filter(({ value }) => value?.op === "r");
    expect(read.map(({ value }) => value.after)).toEqual(rows);
  });

  test.each([
    { "snapshot.mode": "no_data" },
    { transforms: "outbox", "transforms.outbox.type": "io.debezium.transforms.outbox.EventRouter" },
  ])("by default, no old row is sent again with %j", async (settings) => {
    const { db, source } = await start(ROWS, settings);
    await source.poll();
    await db.query("ALTER TABLE t ADD n int DEFAULT 5; TRUNCATE t");
    expect(await named(source, "odradek reread db.public.t")).toEqual([]);
  });

  test("renamed labels and dropped partitions count, but new ones do not", async () => {
    const { db, source } = await start(
      `CREATE TYPE mood AS ENUM ('sad'); CREATE TABLE t (id int PRIMARY KEY, m mood);
      CREATE TABLE p (id int PRIMARY KEY) PARTITION BY RANGE (id);
      CREATE TABLE p1 PARTITION OF p FOR VALUES FROM (0) TO (9);
      CREATE TABLE u (id int PRIMARY KEY)`,
      { ...WARN, "publish.via.partition.root": "true" },
    );
    await db.query("ALTER TYPE mood ADD VALUE 'glad'; CREATE TABLE p2 PARTITION OF p FOR VALUES FROM (9) TO (99)");
    await db.query("ALTER TABLE u RENAME id TO n");
    await source.pollUntil(() => source.warning !== null);
    expect(source.warning).toEndWith("odradek reread db.public.u");
    await db.query("ALTER TYPE mood RENAME VALUE 'sad' TO 'blue'; ALTER TABLE p DETACH PARTITION p1");
    await source.pollUntil(() => source.warning.includes('public.t (a label of column "m" was renamed)'));
    expect(source.warning).toContain("public.p (a partition was detached");
  });

  test("the status names a table without a key, but no dropped table and no generated column", async () => {
    const { db, source } = await start(
      `${ROWS}; CREATE TABLE keyless (a int); CREATE TABLE gone (id int PRIMARY KEY);
      ALTER TABLE t ADD twice int GENERATED ALWAYS AS (2 * v) STORED;
      ALTER TABLE keyless REPLICA IDENTITY FULL; CREATE PUBLICATION dbz_publication FOR ALL TABLES`,
      AUTO,
    );
    await db.query("ALTER TABLE keyless RENAME a TO b; DROP TABLE gone");
    await source.pollUntil(() => source.warning?.includes("it has no primary key"));
    expect(source.warning).not.toMatch(/public\.(gone|t)\b/);
  });

  test.each(["public.*", "public.t"])("a table that was written under another name is read (%s)", async (tables) => {
    const { db, source } = await start(ROWS, { ...AUTO, "table.include.list": tables });
    await db.query("ALTER TABLE t RENAME TO away; UPDATE away SET v = 9; ALTER TABLE away RENAME TO t");
    const rows = (await ended(source)).filter((record) => summary(record).startsWith("r t"));
    expect(rows.map(({ value }) => value.after.v)).toEqual([9, 9, 9]);
  });

  test("a filtered publication gets a table that was created again", async () => {
    const { db, source } = await start(ROWS, { ...AUTO, "publication.autocreate.mode": "filtered" });
    await db.query("DROP TABLE t; CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (7)");
    expect(phases(await ended(source))).toEqual(["r t 7 last"]);
    await db.query("INSERT INTO t VALUES (8)");
    expect(phases(await source.take(1))).toEqual(["c t 8 done"]);
  });

  test("a table that a migration takes out of the publication is incomplete, until it is back and read", async () => {
    const { db, source, resume } = await start(`${ROWS}; CREATE PUBLICATION dbz_publication FOR TABLE t`, AUTO);
    await db.query(
      "CREATE TABLE n (id int PRIMARY KEY); INSERT INTO n VALUES (7); DROP TABLE t; ALTER TABLE n RENAME TO t",
    );
    expect(await named(source, "public.t (publication dbz_publication does not publish it")).toEqual([]);
    expect(source.tables).toMatchObject([
      { topic: "db.public.t", state: "incomplete", remedy: expect.stringContaining("ADD TABLE") },
    ]);
    await source.stop();
    await db.query("ALTER PUBLICATION dbz_publication ADD TABLE t");
    const resumed = resume(source.offset);
    expect([phases(await ended(resumed)), resumed.warning, resumed.tables]).toEqual([["r t 7 last"], null, []]);
  });

  const PARTITIONED = "CREATE TABLE t (id int PRIMARY KEY) PARTITION BY RANGE (id)";
  const NEW_PARTITION = "CREATE TABLE p PARTITION OF t DEFAULT; INSERT INTO t VALUES (1)";
  test.each([
    [
      "it has joined the publication",
      `${ROWS}; CREATE PUBLICATION dbz_publication FOR TABLE t`,
      "ALTER PUBLICATION dbz_publication DROP TABLE t; DELETE FROM t; ALTER PUBLICATION dbz_publication ADD TABLE t",
    ],
    ["a new partition was", PARTITIONED, `${NEW_PARTITION}; DROP TABLE p`],
    ["a new partition was", PARTITIONED, `${NEW_PARTITION}; TRUNCATE p`],
    [
      "it was rewritten",
      `${ROWS}; ALTER TABLE t ADD s text`,
      "ALTER TABLE t SET UNLOGGED; DELETE FROM t; ALTER TABLE t SET LOGGED",
    ],
    [
      "it may have had rows",
      `CREATE SCHEMA other; SET search_path = other; ${ROWS}`,
      "ALTER TABLE other.t SET SCHEMA public",
    ],
    [
      "its replica identity lacks",
      `${ROWS}; ALTER TABLE t ALTER v SET NOT NULL, ADD UNIQUE (v)`,
      "ALTER TABLE t REPLICA IDENTITY USING INDEX t_v_key",
    ],
  ])("what happened while the source was down is named: %s (%#)", async (reason, before, meanwhile) => {
    const { db, source, resume } = await start(before, {
      ...WARN,
      "publish.via.partition.root": "true",
      "schema.include.list": "public",
    });
    await source.stop();
    for (const statement of meanwhile.split(";")) await db.query(statement);
    await db.query(ROWS.replaceAll(" t ", " fresh "));
    const resumed = resume(source.offset);
    await named(resumed, `public.t (${reason}`);
    // The new table is complete, if the publication is for all tables.
    expect(resumed.tables).toHaveLength(before.includes("FOR TABLE") ? 2 : 1);
  });

  const OTHER_IDENTITY = `${ROWS}; INSERT INTO t VALUES (0, 0); ALTER TABLE t ALTER v SET NOT NULL, ADD UNIQUE (v);
    ALTER TABLE t REPLICA IDENTITY USING INDEX t_v_key`;

  test("deletes that lack their key are replaced by one snapshot", async () => {
    const { db, source } = await start(OTHER_IDENTITY);
    await db.query("UPDATE t SET v = 9 WHERE id = 3; DELETE FROM t WHERE id IN (1, 2)");
    expect(phases(await ended(source))).toEqual(["u t 3 undefined", "r t 0 open", "r t 3 last"]);
    expect(source.warning).not.toContain("a delete");
  });

  test("a delete that lacks its key does not restart a snapshot that has read rows", async () => {
    const { db, source } = await start(
      `${OTHER_IDENTITY}; INSERT INTO t SELECT n, n FROM generate_series(4, 60) n`,
      AUTO,
    );
    await db.query("DELETE FROM t WHERE id = 1");
    const first = await source.pollUntil((records) => records.length > 0);
    await db.query("DELETE FROM t WHERE id = 2");
    const records = [...first, ...(await ended(source))];
    expect(new Set(records.map((each) => `${each.value.op} ${readingOf(each).id}`)).size).toBe(1);
    expect(source.warning).toContain("a delete");
  });

  const OTHER_KEY = { "message.key.columns": "public.t:v,id" };

  test("a key that has changed, and whose old value is not logged whole, gets a snapshot", async () => {
    const { db, source } = await start(ROWS, OTHER_KEY);
    await db.query("UPDATE t SET id = 9 WHERE id = 3");
    expect((await ended(source)).map(({ value }) => value.op + value.after.id)).toEqual(["u9", "r1", "r2", "r9"]);
    expect(source.warning).toBeNull();
  });

  test("an update that may have changed a key that is not logged makes its table incomplete", async () => {
    const { db, source } = await start(ROWS, OTHER_KEY);
    await db.query("UPDATE t SET v = 9 WHERE id = 3");
    await source.take(1);
    expect(source.warning).toContain("REPLICA IDENTITY FULL");
  });

  test.each([
    ["the table", "t", "r2"],
    ["the partition", "part", "d1"],
    ["both", "t,part", "d1"],
  ])("a delete has no invented key with the full identity on %s", async (_, tables, first) => {
    const { db, source } = await start(
      `CREATE TABLE t (id int PRIMARY KEY, v int NOT NULL) PARTITION BY RANGE (id);
      CREATE TABLE part PARTITION OF t DEFAULT; INSERT INTO t VALUES (1, 1), (2, 2);
      ${tables
        .split(",")
        .map((name) => `ALTER TABLE ${name} REPLICA IDENTITY FULL`)
        .join(";")}`,
      { ...OTHER_KEY, "publish.via.partition.root": "true", "table.include.list": "public.t" },
    );
    await db.query("DELETE FROM t WHERE id = 1");
    const [{ key, keySchema, value }] = await source.pollUntil((records) => records.length > 0);
    expect(value.op + key.v).toBe(first);
    expect(keySchema.fields.filter(({ schema }) => schema.optional)).toEqual([]);
  });

  test("tables and columns that join or leave the lists are incomplete", async () => {
    const tables = ["joins", "leaves", "stays", "widens"].map((name) => ROWS.replaceAll(" t ", ` ${name} `));
    const { source, resume } = await start(tables.join(";"), {
      ...WARN,
      "table.exclude.list": "public.joins",
      "column.exclude.list": "public.widens.v",
    });
    await source.stop();
    const lists = { "table.exclude.list": "public.leaves", "column.exclude.list": "" };
    const changed = resume(source.offset, lists);
    await named(changed, "no longer capture it");
    const topics = changed.tables.map(({ topic }) => topic).sort();
    expect(topics).toEqual(["db.public.joins", "db.public.leaves", "db.public.widens"]);
    await changed.stop();
    const asked = resume(changed.offset, {
      ...lists,
      ...Object.fromEntries(topics.map((topic) => [`odradek.reread.request.${topic}`, "1"])),
    });
    await asked.take(6);
    expect([asked.warning, asked.tables]).toEqual([null, []]);
  });

  test.each(["auto", "warn"])(
    "after a lost slot, the new snapshot is a reading, or the table is named (%s)",
    async (mode) => {
      const { db, source, resume } = await start(ROWS, { "odradek.reread.mode": mode, "snapshot.mode": "when_needed" });
      await source.stop();
      await db.query(`DELETE FROM t WHERE id = 2; SELECT pg_drop_replication_slot('${db.options.database}')`);
      const resumed = resume(source.offset);
      if (mode === "warn") await named(resumed, "public.t (Replication slot");
      else expect(phases(await ended(resumed))).toEqual(["r t 1 open", "r t 3 open", "r t 1 last"]);
      expect(resumed.tables).toHaveLength(mode === "warn" ? 1 : 0);
    },
  );

  test("by default, the source stops before a value that it would lose, and goes on when it can write it", async () => {
    const { db, source, resume } = await start("CREATE TABLE t (id int PRIMARY KEY, v numeric(5, 2))");
    await db.query("INSERT INTO t VALUES (1, 'NaN')");
    await expect(source.take(1)).rejects.toThrow("public.t.v: NaN and infinity need decimal.handling.mode");
    await source.stop();
    const [{ value }] = await resume(source.offset, { "decimal.handling.mode": "double" }).take(1);
    expect(value.after).toEqual({ id: 1, v: Number.NaN });
  });

  test("a value that the user lets records lose makes its table incomplete, until a reading no longer finds one", async () => {
    const values = {
      a: "interval '1 month'",
      b: "'NaN'::numeric",
      c: "ARRAY[[1], [2]]",
      d: "ROW(1, 2)::pair",
      e: "'[5:5]={1}'::int[]",
      fine: "interval '1 day 2.5 s'",
    };
    const tables = Object.entries(values).map(
      ([name, value]) => `CREATE TABLE ${name} AS SELECT 1 id, ${value} v; ALTER TABLE ${name} ADD PRIMARY KEY (id)`,
    );
    const { db, source, resume } = await start(`CREATE TYPE pair AS (x int, y int); ${tables.join(";")}`, {
      ...AUTO,
      ...LOSES_VALUES,
    });
    expect(source.warning).toMatch(/a \(records lack a value of column "v".*reread( db\.public\.[a-e]){5}$/);
    await source.stop();
    await db.query("UPDATE b SET v = 1");
    const asked = resume(source.offset, {
      "odradek.reread.request.db.public.a": "1",
      "odradek.reread.request.db.public.b": "1",
    });
    await asked.pollUntil(() => asked.metrics.get("RereadTables") === 0);
    expect(asked.tables.map(({ table }) => table.at(-1))).toEqual([..."acde"]);
  });

  test("a reading ends when its table is dropped, also after a restart", async () => {
    const { db, source, resume } = await start(ROWS, AUTO);
    await db.query("ALTER TABLE t RENAME v TO w");
    const [first] = await source.take(2);
    await source.stop();
    await db.query("DROP TABLE t");
    const resumed = resume(source.offset);
    const records = await resumed.take(1);
    expect([phases(records), records[0].keySchema, resumed.tables]).toEqual([
      ["tombstone t 0 dropped"],
      first.keySchema,
      [],
    ]);
  });

  test("a reading has the row of a commit that was streamed while it waited for a standby", async () => {
    const { db, source, resume } = await start(ROWS);
    await db.query("INSERT INTO t VALUES (4, 4)");
    const commit = db.query("SET synchronous_commit = on; INSERT INTO t VALUES (5, 5)");
    await source.through("c t 5");
    await source.pollUntil(() => source.offset.messageType === "COMMIT");
    await source.stop();
    const asked = resume(source.offset, { "odradek.reread.request.db.public.t": "1" });
    const records = await asked.pollUntil(() => asked.metrics.has("RereadTables"));
    for (const _ of [1, 2, 3]) records.push(...(await asked.poll()));
    await db.query("SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'");
    await commit;
    records.push(...(await asked.pollUntil(() => asked.metrics.get("RereadTables") === 0)));
    expect(phases(records).at(-1)).toBe("r t 5 last");
  });

  test("without a primary key, the replica identity's index is the key", async () => {
    const { db, source, snapshot } = await start(`CREATE TABLE t (a int NOT NULL UNIQUE, b int NOT NULL UNIQUE);
      ALTER TABLE t REPLICA IDENTITY USING INDEX t_b_key; INSERT INTO t VALUES (1, 2)`);
    await db.query("DELETE FROM t");
    expect([snapshot[0].key, (await source.take(1))[0].key]).toEqual([{ b: 2 }, { b: 2 }]);
  });
});
