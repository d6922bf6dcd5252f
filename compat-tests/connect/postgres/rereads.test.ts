import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import { readingOf } from "../../../src/connect/connectors/sink-support/readings.ts";
import { hasPostgres, type Postgres, startPostgres } from "../../lib/postgres.ts";
import { RunningSource, summary } from "./source-task.ts";

const AUTO = { "odradek.reread.mode": "auto", "incremental.snapshot.chunk.size": "2" };
const ROWS = "CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 1), (2, 2), (3, 3)";
const phases = (records) => records.map((record) => `${summary(record)} ${readingOf(record)?.phase}`);
const ended = (source) => source.pollUntil((records) => records.some((each) => readingOf(each)?.phase === "last"));

describe.skipIf(!hasPostgres())("the PostgreSQL source under migrations", () => {
  let server: Postgres;
  let count = 0;
  const running: RunningSource[] = [];

  beforeAll(async () => {
    server = await startPostgres();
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

  test("by default the status names each migration and the command, until that has run", async () => {
    const changes = {
      a: ["ALTER TABLE a RENAME v TO w", 'column "v" was renamed to "w"'],
      b: ["ALTER TABLE b ADD n int DEFAULT 5; ALTER TABLE b ALTER n DROP DEFAULT", 'column "n" was added'],
      c: ["ALTER TABLE c ALTER v TYPE int USING v * 100", 'column "v" was rewritten'],
      d: ["TRUNCATE d", "it was truncated"],
      e: ["DROP TABLE e; CREATE TABLE e (id int PRIMARY KEY, v int)", "it was replaced by another table"],
    };
    const tables = [...Object.keys(changes), "calm"];
    const { db, source, resume } = await start(tables.map((name) => ROWS.replaceAll(" t ", ` ${name} `)).join(";"));
    await db.query("ALTER TABLE calm ADD n int, ALTER v SET DEFAULT 1, ALTER v SET NOT NULL; CREATE INDEX ON calm (v)");
    await db.query("VACUUM FULL b");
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

  test("a new column without values costs one row, and a new key of a row with a large value that row", async () => {
    const { db, source } = await start(
      `${ROWS}; ALTER TABLE t ADD large text, ALTER large SET STORAGE EXTERNAL;
      UPDATE t SET large = repeat('x', 9000)`,
      AUTO,
    );
    await db.query("ALTER TABLE t ADD n int");
    expect(phases(await source.take(1))).toEqual(["r t 1 undefined"]);
    await db.query("UPDATE t SET id = 9 WHERE id = 2");
    const records = await source.pollUntil((all) => all.map(summary).includes("r t 9"));
    expect(records.find((record) => summary(record) === "r t 9").value.after.large).toHaveLength(9000);
  });

  test("renamed labels and dropped partitions count, but new ones do not", async () => {
    const { db, source } = await start(
      `CREATE TYPE mood AS ENUM ('sad'); CREATE TABLE t (id int PRIMARY KEY, m mood);
      CREATE TABLE p (id int PRIMARY KEY) PARTITION BY RANGE (id);
      CREATE TABLE p1 PARTITION OF p FOR VALUES FROM (0) TO (9);
      CREATE TABLE u (id int PRIMARY KEY)`,
      { "publish.via.partition.root": "true" },
    );
    await db.query("ALTER TYPE mood ADD VALUE 'glad'; CREATE TABLE p2 PARTITION OF p FOR VALUES FROM (9) TO (99)");
    await db.query("ALTER TABLE u RENAME id TO n");
    await source.pollUntil(() => source.warning !== null);
    expect(source.warning).toEndWith("odradek reread db.public.u");
    await db.query("ALTER TYPE mood RENAME VALUE 'sad' TO 'blue'; ALTER TABLE p DETACH PARTITION p1");
    await source.pollUntil(() => source.warning.includes('public.t (a label of column "m" was renamed)'));
    expect(source.warning).toContain("public.p (a partition was detached");
  });

  test("the status names a generated column, a table without a key, and a dropped table", async () => {
    const { db, source } = await start(
      `${ROWS}; CREATE TABLE keyless (a int); CREATE TABLE gone (id int PRIMARY KEY);
      ALTER TABLE t ADD twice int GENERATED ALWAYS AS (2 * v) STORED`,
      AUTO,
    );
    await db.query("ALTER TABLE keyless RENAME a TO b; DROP TABLE gone");
    await source.pollUntil(() => source.warning?.includes("it has no primary key"));
    expect(source.warning).toContain("generated columns of public.t (twice)");
    expect(source.warning).toContain("still have their rows: public.gone");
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
});
