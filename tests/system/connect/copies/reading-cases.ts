/** What the JDBC sink removes and rebuilds after a reading, and what it does after missed records. */
import { expect, test } from "bun:test";
import { digest } from "../../../../src/connect/connectors/jdbc-sink/copy-states.ts";
import { firstRecordHeader } from "../../../../src/connect/connectors/sink-support/readings.ts";
import { structOf } from "../../../../src/connect/connectors/sink-support/testing/sink.ts";
import { until } from "../../../harness/wait.ts";
import { change, INT, id, LONG, type StartCopy, TEXT } from "./support.ts";

export function readingTests(start: StartCopy): void {
  test("a tombstone by a part of the key removes nothing, also without its delete event", async () => {
    const { put, rows, seen } = await start();
    const line = (cart, n) => ({ cart: [INT, cart], line: [INT, n] });
    const tombstone = { topic: "t", key: { cart: 1 }, keySchema: structOf({ cart: INT }, "t.Key"), value: null };
    await put(change("t", line(1, 1), {}), change("t", line(1, 2), {}), tombstone);
    expect(await rows("t")).toEqual(["1 1", "1 2"]);
    expect(seen.warning).toContain('no primary key or unique index on the record\'s key, "cart"');
  });

  test("a delete by a part of the key removes nothing, and a reading gives the table its new key", async () => {
    const { put, rows, seen, progress, run } = await start();
    const line = (cart, n) => ({ cart: [INT, cart], line: [INT, n] });
    await put(change("t", line(1, 1), {}), change("t", line(1, 2), {}), change("t", { cart: [INT, 1] }, null));
    expect(seen.warning).toContain('no primary key or unique index on the record\'s key, "cart"');
    progress.other = 0;
    await put(change("t", id(7), {}, "open 5"), change("t", line(9, 9), {}), change("t", id(8), {}, "last 5"));
    const other = await run();
    await other.put();
    expect(await rows("t")).toEqual(["1 1", "1 2"]);
    progress.other = 1;
    await until(async () => other.put().then(async () => (await rows("t")).join() === "7,8"));
    // The first task still has the old table in mind, and the record of the second partition comes again.
    await put(change("t", id(9), {}, "done 5"), {
      ...change("t", line(5, 5), {}),
      origin: { topic: "t", partition: 1, offset: 0 },
    });
    await put(change("t", id(10), {}));
    await until(async () => put().then(() => seen.warning === null));
    expect(await rows("t")).toEqual(["7", "8", "9", "10"]);
  });

  test("a reading removes rows from a user's table, but no column, and never replaces it", async () => {
    const { put, rows, seen } = await start(
      "CREATE TABLE t (id int PRIMARY KEY, old int);INSERT INTO t VALUES (1, 1), (2, 2)",
    );
    await put(change("t", id(2), { v: [INT, 5] }, "last 5"));
    expect([await rows("t"), seen.warning]).toEqual([["2 2 5"], null]);
    await put(change("t", { code: [TEXT, "x"] }, {}, "last 6"));
    expect(await rows("t")).toEqual(["2 2 5"]);
    expect(seen.warning).toContain("no primary key or unique index");
  });

  test("a reading drops the sink's old column, keeps the user's, and can empty the table", async () => {
    const { db, put, rows } = await start();
    await put(change("t", id(1), { old: [INT, 1] }), change("t", id(2), { old: [INT, 2] }));
    await db.sql("ALTER TABLE t ADD note int DEFAULT 9");
    await put(change("t", id(2), { renamed: [INT, 2] }, "last 5"));
    expect(await rows("t")).toEqual(["2 9 2"]);
    await put(change("t", id(0), null, "last 6"));
    expect(await rows("t")).toEqual([]);
    await db.sql("ALTER TABLE t DROP note");
    await put(change("t", { code: [TEXT, "x"] }, {}, "done 6"));
    expect(await rows("t")).toEqual(["x"]);
  });

  test.each([
    ["ignores deletes", { "delete.enabled": "false" }, [change("t", id(2), {}, "last 5")], null],
    ["has no delete.enabled", { "delete.enabled": null }, [change("t", id(2), {}, "last 5")], "neither true nor false"],
    ["has missed the reading", {}, [change("t", id(2), {}, "done 5")], "has missed a snapshot"],
    ["has a second source table", {}, [change("t", id(2), {}, "last 5", "shard")], "several topics or tables feed it"],
  ])("removes no row if it %s", async (_, settings, records, warning) => {
    const { put, rows, run } = await start();
    await put(change("t", id(1), {}));
    const later = await run(settings);
    await later.put(...records);
    expect([await rows("t"), later.seen.warning]).toEqual([["1", "2"], warning && expect.stringContaining(warning)]);
  });

  test.each(["CREATE TABLE t (id int PRIMARY KEY)", ""])(
    "a reading removes no row of a table that another sink writes too, until that feed is deleted (%#)",
    async (setup) => {
      const { db, put, rows, run, seen } = await start(setup, { "table.name.format": "t", topics: "eu" });
      await put(change("eu", id(1), {}));
      await (await run({ name: "other", topics: "us" })).put(change("us", id(2), {}));
      await put(change("eu", id(3), {}, "last 5"));
      expect([await rows("t"), seen.warning]).toEqual([["1", "2", "3"], expect.stringContaining("from the topic us")]);
      if (setup === "") return;
      await db.sql(`DELETE FROM odradek_feeds_${digest("other")}`);
      await put(change("eu", id(3), {}, "last 6"));
      expect([await rows("t"), seen.warning]).toEqual([["3"], null]);
    },
  );

  test("a sink that begins to write during another's reading keeps its rows, and a renamed sink removes its own", async () => {
    const setup = "CREATE TABLE t (id int PRIMARY KEY);CREATE TABLE u (id int PRIMARY KEY)";
    const { put, rows, run } = await start(setup);
    await put(change("t", id(1), {}, "open 5"), change("u", id(1), {}));
    await (await run({ name: "other", "table.name.format": "t" })).put(change("us", id(2), {}));
    await put(change("t", id(3), {}, "last 5"));
    await (await run({ name: "renamed" })).put(change("u", id(4), {}, "last 6"));
    expect([await rows("t"), await rows("u")]).toEqual([["1", "2", "3"], ["4"]]);
  });

  test("a topic that was created again while the sink was stopped is a gap", async () => {
    const { rows, run } = await start();
    await (await run({ "test.topic.id": "old" })).put(change("t", id(1), {}));
    const { put, seen } = await run({ "test.topic.id": "new" });
    await put(change("t", id(2), {}));
    expect([await rows("t"), seen.warning]).toEqual([["1"], expect.stringContaining("t was created again")]);
  });

  test("a rebuild waits for the columns and indexes that the user has added, and names them", async () => {
    const { db, put, rows, seen } = await start();
    await put(change("t", id(1), { n: [INT, 1] }));
    for (const statement of ["ALTER TABLE t ADD note int DEFAULT 9", "CREATE INDEX by_n ON t (n)"])
      await db.sql(statement);
    await put(change("t", { code: [TEXT, "x"] }, {}, "last 5"));
    expect([await rows("t"), seen.warning]).toEqual([["1 1 9"], expect.stringContaining("column note, index by_n")]);
  });

  test("goes on after a task has died between the swap and the record of it", async () => {
    const { db, put, rows, progress, run } = await start();
    progress.other = 0;
    await put(change("t", id(1), {}), change("t", { code: [TEXT, "x"] }, {}, "last 5"));
    const schema = db.isPostgres ? "current_schema()" : "database()";
    const [state, work] = await db.sql(`SELECT table_name FROM information_schema.tables
      WHERE table_schema = ${schema} AND table_name LIKE 'odradek%' AND table_name NOT LIKE '%feeds%' ORDER BY 1`);
    await db.sql(`UPDATE ${state} SET state = replace(state, '"isPublishing":false', '"isPublishing":true')`);
    for (const statement of ["DROP TABLE t", `ALTER TABLE ${work} RENAME TO t`]) await db.sql(statement);
    const next = await run();
    await next.put(change("t", { code: [TEXT, "y"] }, {}, "done 5"));
    expect([await rows("t"), next.seen.warning]).toEqual([["x", "y"], null]);
  });

  test("a view holds up only the publishing of its table, whose privileges stay", async () => {
    const { db, put, rows, seen } = await start();
    await put(change("t", id(1), { v: [INT, 1] }));
    await db.sql("CREATE VIEW shown AS SELECT * FROM t");
    if (db.isPostgres) await db.sql("GRANT SELECT ON t TO PUBLIC");
    await put(
      change("t", id(2), { v: [LONG, 2] }),
      change("t", { id: [LONG, 3] }, { v: [LONG, 3] }, "last 5"),
      change("u", id(1), {}),
    );
    if (db.isPostgres) {
      expect([await rows("t"), await rows("u"), seen.warning]).toEqual([
        ["1 1", "2 2"],
        ["1"],
        expect.stringContaining("cannot be published yet"),
      ]);
      await db.sql("DROP VIEW shown");
      await until(async () => put().then(() => seen.warning === null));
      expect(await db.sql("SELECT has_table_privilege('public', 't', 'SELECT')")).toEqual([["t"]]);
    }
    expect(await rows("t")).toEqual(["3 3"]);
  });

  test("after missed records, only a reading that began later removes rows and completes the copy", async () => {
    const { put, rows, seen, task, run } = await start();
    const position = { topic: "t", partition: 0, offset: 9 };
    await put(...[1, 2, 3].map((n) => change("t", id(n), {})));
    task.missedRecords([position], "records were deleted");
    await put();
    expect([seen.warning, await task.flush([position])]).toEqual([expect.stringContaining("were deleted"), []]);

    await put(change("t", id(4), {}, "last 5"));
    expect([await rows("t"), await task.flush([position])]).toEqual([["1", "2", "3", "4"], [position]]);
    const next = await run();
    await next.put();
    expect(next.seen.warning).toMatch(/in t-0, records were deleted.*odradek reread t\. Or/);
    expect(await next.task.takeSnapshotRequests()).toEqual(["t"]);
    await next.put(change("t", id(2), {}, "last 6"));
    expect([await rows("t"), next.seen.warning]).toEqual([["2"], null]);
  });

  test.each([-30, 30])(
    "missed records spoil a reading, and the next repairs it, with the source's clock at %i days",
    async (days) => {
      const { put, rows, seen, task } = await start();
      const sourceMs = Date.now() + days * 86_400_000;
      const first = (n, phase, reading) => {
        const record = change("t", id(n), {}, `${phase} ${reading}`);
        return { ...record, headers: [firstRecordHeader(reading), ...record.headers] };
      };
      const miss = () => task.missedRecords([{ topic: "t", partition: 0 }], "records were deleted");
      await put(...[1, 2, 3].map((n) => change("t", id(n), {})), first(1, "open", sourceMs));
      miss();
      await put(change("t", id(3), {}, `last ${sourceMs}`));
      expect([await rows("t"), seen.warning]).toEqual([["1", "2", "3"], expect.stringContaining("were deleted")]);
      miss();
      await put();
      await put(first(2, "last", sourceMs + 1));
      expect([await rows("t"), seen.warning]).toEqual([["2"], null]);
    },
  );

  test("a rebuild keeps the owner, policies, column grants and revocations, or waits", async () => {
    const { db, put, rows, seen } = await start();
    const row = (type, n, mark?) => change("t", { id: [type, n] }, { tenant: [INT, n], secret: [INT, 7] }, mark);
    const [limited, revoked, owner] = ["limited", "revoked", "owner"].map((name) => `${name}_${Date.now()}`);
    await put(row(INT, 1));
    for (const role of [limited, revoked, owner]) await db.sql(`CREATE USER ${role}`);
    await db.sql(`GRANT SELECT (id, tenant), UPDATE (tenant) ON t TO ${limited}`);
    if (!db.isPostgres) {
      const grants = async () => [
        await db.sql(`SHOW GRANTS FOR ${limited}`),
        await db.sql(`SHOW GRANTS FOR ${revoked}`),
      ];
      const before = await grants();
      await put(row(LONG, 2, "last 5"));
      expect([await rows("t"), await grants()]).toEqual([["2 2 7"], before]);
      return;
    }
    for (const statement of [
      `ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO ${revoked}`,
      `ALTER TABLE t OWNER TO ${owner}, ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY`,
      `REVOKE DELETE ON t FROM ${owner}`,
      `CREATE POLICY "own rows" ON t TO ${limited} USING (tenant = 1) WITH CHECK (tenant < 2)`,
      "CREATE POLICY nested ON t AS RESTRICTIVE FOR SELECT USING (EXISTS (SELECT WHERE t.secret > 0))",
    ])
      await db.sql(statement);
    const privileges = async () => [
      await db.sql(
        "SELECT relowner, relacl, relrowsecurity, relforcerowsecurity FROM pg_class WHERE oid = 't'::regclass",
      ),
      await db.sql("SELECT attname, attacl FROM pg_attribute WHERE attrelid = 't'::regclass ORDER BY 1"),
      await db.sql("SELECT * FROM pg_policies ORDER BY policyname"),
    ];
    const before = await privileges();
    await put(row(LONG, 1, "open 5"));
    expect(
      await db.sql(`SELECT has_table_privilege('${revoked}', oid, 'SELECT'), relrowsecurity FROM pg_class
        WHERE relname LIKE 'odradek_work%' AND relkind = 'r' AND pg_table_is_visible(oid)`),
    ).toEqual([["f", "t"]]);
    await put(row(LONG, 2, "last 5"));
    expect([await rows("t"), await privileges(), seen.warning]).toEqual([["1 1 7", "2 2 7"], before, null]);

    await put(change("t", { id: [TEXT, "x"] }, { secret: [INT, 7] }, "last 6"));
    expect([await rows("t"), await privileges()]).toEqual([["1 1 7", "2 2 7"], before]);
    expect(seen.warning).toMatch(/CREATE POLICY "own rows".*column "tenant" does not exist/);
  });

  test("a gap in a topic without change events is a warning", async () => {
    const { put, seen, task } = await start();
    task.missedRecords([{ topic: "t", partition: 0 }], "records were deleted");
    await put({ topic: "t", key: { id: 1 }, value: { v: 1 } });
    expect([seen.warning, seen.tables]).toEqual(["Records were missed: in t-0, records were deleted", []]);
  });

  test("a reading whose table was dropped leaves the copy, and no work table or state", async () => {
    const { db, put, rows, seen } = await start();
    const open = change("t", { code: [TEXT, "x"] }, {}, "open 5");
    await put(change("t", id(0), {}), open);
    await put({ ...change("t", id(0), null, "dropped 6"), value: null, valueSchema: null }, open);
    const work = await db.sql(`SELECT table_name FROM information_schema.tables
      WHERE table_schema = ${db.isPostgres ? "current_schema()" : "database()"} AND table_name LIKE 'odradek_work%'`);
    expect([await rows("t"), work, seen.tables]).toEqual([["0"], [], []]);
  });
}
