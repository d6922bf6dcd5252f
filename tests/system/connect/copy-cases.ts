/** The JDBC sink under migrations, for each of its dialects. The records are those of a change capture source. */
import { afterEach, expect, test } from "bun:test";
import { parsePauseMark } from "../../../protocol/own/pause-mark.ts";
import { LogicalType } from "../../../src/connect/api/schema.ts";
import { digest } from "../../../src/connect/connectors/jdbc-sink/copy-states.ts";
import sink from "../../../src/connect/connectors/jdbc-sink/debezium-jdbc.ts";
import { firstRecordHeader, readingHeader } from "../../../src/connect/connectors/sink-support/readings.ts";
import { startPausing } from "../../../src/connect/connectors/sink-support/testing/pausing.ts";
import { sinkContext, structOf, typed } from "../../../src/connect/connectors/sink-support/testing/sink.ts";
import { parseSettings } from "../../../src/connect/settings/parse-settings.ts";
import { until } from "../../harness/wait.ts";

export interface CopyDatabase {
  readonly isPostgres: boolean;
  readonly settings: Record<string, string>;
  sql(statement: string): Promise<unknown[][]>;
}

const [INT, LONG, TEXT, FLAG] = ["int32", "int64", "string", "boolean"].map((type) => typed(type));
const DATE = typed("int32", "io.debezium.time.Date");
const TIMESTAMP = typed("int64", "io.debezium.time.Timestamp");
const DECIMAL = typed("bytes", LogicalType.DECIMAL, { parameters: { scale: "2" } });
const AFTERNOON = Date.UTC(2024, 0, 2, 13, 45);

/**
 * `key` and `fields` have a schema and a value for each name. `mark` is such as "open 5". Null fields make a delete.
 */
function change(topic, key, fields, mark?, table = topic) {
  const part = (entries, at) =>
    Object.fromEntries(Object.entries(entries ?? {}).map(([name, each]) => [name, each[at]]));
  const row = { ...key, ...fields };
  const [phase, id] = mark?.split(" ") ?? [];
  return {
    topic,
    key: key && part(key, 1),
    keySchema: key && structOf(part(key, 0)),
    value: { after: fields && part(row, 1), source: { connector: "x", table }, op: fields ? "c" : "d" },
    valueSchema: structOf({ after: structOf(part(row, 0)), source: structOf({}), op: TEXT }, "t.Envelope"),
    headers: mark ? [readingHeader({ phase, id: Number(id), topic })] : [],
  };
}
const TOLERANT = { "errors.tolerance": "all" };
const id = (value) => ({ id: [INT, value] });

export function copyTests(open: () => Promise<CopyDatabase>): void {
  const tasks = [];
  afterEach(() => Promise.all(tasks.splice(0).map((task) => task.stop())));

  async function start(setup = "", settings = {}) {
    const db = await open();
    if (setup !== "") for (const statement of setup.split(";")) await db.sql(statement);
    const raw = {
      ...db.settings,
      "insert.mode": "upsert",
      "primary.key.mode": "record_key",
      "delete.enabled": "true",
      "schema.evolution": "basic",
      ...settings,
    };
    // Of two partitions, the test writes the first. The second has one record, and is as far as `other` says.
    const progress = { offset: 0, other: 1 };
    // A topic has committed offsets once the task has asked for a commit after its first record.
    const [delivered, committed] = [new Set(), new Set()];
    const run = async (more = {}, marks = new Map()) => {
      const written = Object.entries({ ...raw, ...more }).filter(([, value]) => value !== null);
      const { context, seen } = sinkContext(Object.fromEntries(written));
      const writtenTo = (topic) => task.heldPositions().find((each) => each.topic === topic)?.offset ?? progress.offset;
      const base = {
        ...context,
        connectorName: more.name ?? context.connectorName,
        offsetRanges: async () => [progress.offset, 1].map((end) => ({ start: 0, end })),
        committedOffsets: async (topic) => (committed.has(topic) ? [writtenTo(topic), progress.other] : [null, null]),
        requestCommit() {
          for (const topic of delivered) committed.add(topic);
        },
      };
      const task = await startPausing(
        base,
        (own) => sink.start(parseSettings(sink.settings, own.rawConfig), own),
        marks,
      );
      tasks.push(task);
      const origin = (topic) => {
        delivered.add(topic);
        return { topic, partition: 0, offset: progress.offset++ };
      };
      const put = (...records) => task.put(records.map((record) => ({ origin: origin(record.topic), ...record })));
      return { put, seen, task };
    };
    const rows = async (table) =>
      (await db.sql(`SELECT * FROM ${table} ORDER BY 1`)).map((row) => row.map(String).join(" "));
    return { db, progress, run, rows, ...(await run()) };
  }

  test("widens the columns of its own table, and its key", async () => {
    const { put, rows, seen } = await start();
    const narrow = {
      a: [DATE, 0],
      b: [typed("float32"), 0.5],
      c: [INT, 1],
      d: [INT, 2],
      e: [INT, 3],
      f: [typed("int8"), 1],
      g: [FLAG, true],
    };
    const wide = {
      a: [TIMESTAMP, AFTERNOON],
      b: [typed("float64"), 0.123456789012],
      c: [TEXT, "02134"],
      d: [DECIMAL, Buffer.from([1, 19])],
      e: [LONG, 2 ** 40],
      f: [FLAG, false],
      g: [typed("int8"), 7],
    };
    await put(
      change("t", id(1), narrow),
      change("t", { id: [TEXT, "2"] }, wide),
      change("t", { id: [TEXT, "002"] }, narrow),
    );
    expect((await rows("t")).map((row) => row.replace(/\.0+\b/g, ""))).toEqual([
      "002 1970-01-01 00:00:00 0.5 1 2 3 1 1",
      "1 1970-01-01 00:00:00 0.5 1 2 3 1 1",
      `2 2024-01-02 13:45:00 0.123456789012 02134 2.75 ${2 ** 40} 0 7`,
    ]);
    expect(seen).toMatchObject({ warning: null, dropped: [] });
  });

  test.each([
    ["date", [TIMESTAMP, AFTERNOON], [TIMESTAMP, 0]],
    ["int", [TEXT, "02134"], [TEXT, "2134"]],
    ["int", [DECIMAL, Buffer.from([1, 19])], [DECIMAL, Buffer.from([100])]],
    ["int", [LONG, 2 ** 40], [LONG, 1]],
    ["float(24)", [typed("float64"), 0.123456789012], [typed("float64"), 0.5]],
  ])("cuts no value for a user's %s column, names the column, and goes on (%#)", async (type, cut, whole) => {
    const { put, rows, seen, run } = await start(`CREATE TABLE t (id int PRIMARY KEY, v ${type})`, TOLERANT);
    await put(change("t", id(1), { v: cut }), change("t", id(2), { v: whole }), change("u", id(3), {}));
    expect([(await rows("t")).map((row) => row[0]), await rows("u"), seen.rejected.length]).toEqual([["2"], ["3"], 1]);
    const restarted = await run();
    await restarted.put();
    expect(restarted.seen.warning).toMatch(/rows was skipped. Column .v. of .* cannot hold .*: odradek reread t$/);
  });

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

  test("leaves out a table without a key, with a warning", async () => {
    const { put, rows, seen } = await start();
    await put(change("log", null, { v: [INT, 1] }), { topic: "log", key: null, value: null }, change("t", id(1), {}));
    expect([await rows("t"), seen.warning]).toEqual([
      ["1"],
      expect.stringContaining("offset 0 of log-0, and all later records of that partition wait. The record has no key"),
    ]);
  });

  test("leaves out a table whose name is too long, with a warning", async () => {
    const { put, rows, seen } = await start();
    await put(change("n".repeat(65), id(1), {}), change("t", id(1), {}));
    expect([await rows("t"), seen.warning]).toEqual([["1"], expect.stringContaining("Change table.name.format")]);
  });

  test("creates a key of four texts", async () => {
    const { put, rows } = await start();
    await put(change("t", Object.fromEntries([..."abcd"].map((name) => [name, [TEXT, name + name]])), {}));
    expect(await rows("t")).toEqual(["aa bb cc dd"]);
  });

  test("invents no value for the old rows of a new column", async () => {
    const { put, rows } = await start();
    await put(change("t", id(1), {}), change("t", id(2), { v: [typed("int32", undefined, { defaultValue: 7 }), 7] }));
    expect(await rows("t")).toEqual(["1 null", "2 7"]);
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

  test("a row that the table cannot take holds up nothing else, and its next change repairs the copy", async () => {
    const { db, put, rows, seen, run } = await start("CREATE TABLE t (id int PRIMARY KEY, v varchar(3))", TOLERANT);
    const row = (n, text, mark?) => change("t", id(n), { v: [TEXT, text] }, mark);
    await put(row(1, db.isPostgres ? "a\0" : "long"), row(2, "long"), row(3, "ok"), change("u", id(1), {}));
    expect([await rows("t"), await rows("u")]).toEqual([["3 ok"], ["1"]]);
    expect(seen.tables).toMatchObject([
      { table: "t", state: "incomplete", reason: expect.stringContaining("2 of its rows") },
    ]);
    const next = await run();
    await next.put(row(1, "a"), row(2, "b"), row(2, "longer"));
    expect(next.seen.warning).toContain("1 of its rows");
    await next.put(change("t", id(2), null));
    expect([await rows("t"), next.seen.warning]).toEqual([["1 a", "3 ok"], null]);

    await next.put(row(1, "long", "open 5"), row(4, "new", "last 5"));
    expect(await rows("t")).toEqual(["1 a", "3 ok", "4 new"]);
    await next.put(row(1, "z", "done 5"));
    expect([await rows("t"), next.seen.tables]).toEqual([["1 z", "4 new"], []]);
  });

  test("a partition pauses until its table is repaired, and no offset passes it", async () => {
    const { db, put, rows, seen, task } = await start(`CREATE TABLE keyless (id int, v text);
      CREATE TABLE narrow (id int PRIMARY KEY, v varchar(5))`);
    const [tables, ids] = [["keyless", "narrow"], Array.from({ length: 11 }, (_, n) => n)];
    const state = async () => [
      await Array.fromAsync(tables, async (table) => (await rows(table)).length),
      (await task.flush(tables.map((topic) => ({ topic, partition: 0, offset: 99 })))).map(({ offset }) => offset),
    ];
    await put(
      ...tables.flatMap((table) => ids.map((n) => change(table, id(n), { v: [TEXT, n === 4 ? "too long" : ""] }))),
    );
    expect(await state()).toEqual([
      [0, 4],
      [0, 15],
    ]);
    expect(seen.tables.map(({ table }) => table)).toEqual(tables);
    await db.sql("ALTER TABLE keyless ADD PRIMARY KEY (id)");
    await db.sql(`ALTER TABLE narrow ${db.isPostgres ? "ALTER v TYPE" : "MODIFY v"} text`);
    await until(() => put().then(() => seen.warning === null));
    expect([...(await state()), seen.dropped]).toEqual([[11, 11], [99, 99], []]);
  });

  test("a record that is no change event pauses its partition too, also with inserts", async () => {
    const { db, put, rows, seen } = await start("CREATE TABLE t (id int, v varchar(3))", {
      "insert.mode": "insert",
      "primary.key.mode": "none",
      "delete.enabled": "false",
    });
    await put(...["a", "long", "b"].map((v, id) => ({ topic: "t", key: 1, value: { id, v } })));
    expect([await rows("t"), seen.warning]).toEqual([["0 a"], expect.stringContaining("paused at offset 1 of t-0")]);
    await db.sql(`ALTER TABLE t ${db.isPostgres ? "ALTER v TYPE" : "MODIFY v"} text`);
    await put();
    expect([await rows("t"), seen.warning]).toEqual([["0 a", "1 long", "2 b"], null]);
  });

  test.each(["CASCADE", "SET NULL", "RESTRICT"])(
    "an order that is replaced late keeps its new items, with ON DELETE %s",
    async (action) => {
      const { put, rows, seen } = await start(`CREATE TABLE orders (id int PRIMARY KEY);
      CREATE TABLE items (id int PRIMARY KEY, p int, FOREIGN KEY (p) REFERENCES orders (id) ON DELETE ${action})`);
      const item = (n) => change("items", id(n), { p: [INT, 1] });
      await put(change("orders", id(1), {}), item(1));
      await put(change("items", id(1), null), item(2));
      await put(change("orders", id(1), null), change("orders", id(1), {}));
      expect([await rows("items"), seen.warning]).toEqual([["2 1"], null]);
      // The end of a snapshot deletes the order before the items' topic has its own deletes.
      await put(change("orders", id(2), {}, "last 5"));
      expect([await rows("orders"), await rows("items"), seen.warning]).toEqual([["2"], ["2 1"], null]);
    },
  );

  test("a late delete from MySQL does not cascade either, because its row may come back in a later batch", async () => {
    const { put, rows, seen } = await start(`CREATE TABLE orders (id int PRIMARY KEY);
      CREATE TABLE items (id int PRIMARY KEY, p int, FOREIGN KEY (p) REFERENCES orders (id) ON DELETE CASCADE)`);
    const order = (n, fields) => {
      const record = change("orders", id(n), fields);
      return { ...record, value: { ...record.value, source: { connector: "mysql", table: "orders" } } };
    };
    const tombstone = { ...order(1, null), value: null, valueSchema: null };
    await put(...[1, 2, 3].flatMap((n) => [order(n, {}), change("items", id(n), { p: [INT, n] })]));
    await put(order(1, null), tombstone);
    await put(order(1, {}));
    expect([await rows("items"), seen.warning]).toEqual([["1 1", "2 2", "3 3"], null]);
  });

  test("a late update does not cascade", async () => {
    const { put, rows } = await start(`CREATE TABLE parent (id int PRIMARY KEY, code int UNIQUE);
      CREATE TABLE child (id int PRIMARY KEY, code int,
        FOREIGN KEY (code) REFERENCES parent (code) ON UPDATE CASCADE)`);
    const row = (table, n, code) => change(table, id(n), { code: [INT, code] });
    await put(row("parent", 1, 10), row("child", 1, 10));
    await put(row("parent", 1, 11), row("parent", 2, 10));
    expect(await rows("child")).toEqual(["1 10"]);
  });

  test("a table that refers to itself takes its rows before their parent", async () => {
    const { put, rows, seen } = await start(
      "CREATE TABLE t (id int PRIMARY KEY, p int, FOREIGN KEY (p) REFERENCES t (id))",
    );
    const children = Array.from({ length: 1199 }, (_, n) => change("t", id(n + 1), { p: [INT, 0] }));
    await put(...children, change("t", id(0), { p: [INT, null] }));
    expect([(await rows("t")).length, seen.warning]).toEqual([1200, null]);
  });

  test("two tables that refer to each other never wait for each other", async () => {
    const { put, rows, seen } = await start(`CREATE TABLE a (id int PRIMARY KEY, p int);
      CREATE TABLE b (id int PRIMARY KEY, p int, FOREIGN KEY (p) REFERENCES a (id));
      ALTER TABLE a ADD FOREIGN KEY (p) REFERENCES b (id)`);
    for (const table of ["a", "b"]) {
      await put(...Array.from({ length: 1001 }, (_, n) => change(table, id(n), { p: [INT, n] })));
      expect([(await rows(table)).length, seen.warning]).toEqual([1001, null]);
    }
  });

  test("foreign keys still check the records that are no change events", async () => {
    const { put, rows, seen } = await start(`CREATE TABLE t (id int PRIMARY KEY);
      CREATE TABLE plain (id int PRIMARY KEY, FOREIGN KEY (id) REFERENCES t (id))`);
    await put(change("t", id(1), {}), ...[1, 2].map((id) => ({ topic: "plain", key: { id }, value: { id } })));
    expect([await rows("plain"), seen.warning]).toEqual([["1"], expect.stringContaining("paused at offset 2")]);
    expect(seen.warning).toMatch(/To keep the record, repair the table.*errors.tolerance=all would skip it/);
  });

  const TRUNCATION = { ...change("t", null, null), value: { source: { connector: "x", table: "t" }, op: "t" } };

  test.each([
    ["a delete event", change("t", id(1), null), "delete.enabled"],
    ["a tombstone", { topic: "t", key: { id: 1 }, value: null }, "delete.enabled"],
    ["a truncate event", TRUNCATION, "truncate.enabled"],
  ])("%s pauses its partition, unless a setting says what it does", async (_, removal, setting) => {
    const { put, rows, seen, run } = await start("", { "delete.enabled": null });
    await put(change("t", id(1), {}, "last 5"));
    await until(() => put().then(() => seen.tables.length === 0));
    const later = [
      { ...removal, headers: change("t", null, null, "done 5").headers },
      change("t", id(2), {}, "done 5"),
    ];
    await put(...later);
    expect([await rows("t"), seen.warning]).toEqual([["1"], expect.stringContaining(`set ${setting}`)]);
    const skipping = await run({ [setting]: "false" });
    await skipping.put(...later);
    expect([await rows("t"), skipping.seen.warning]).toEqual([["1", "2"], null]);
  });

  test("a gap in a topic without change events is a warning", async () => {
    const { put, seen, task } = await start();
    task.missedRecords([{ topic: "t", partition: 0 }], "records were deleted");
    await put({ topic: "t", key: { id: 1 }, value: { v: 1 } });
    expect([seen.warning, seen.tables]).toEqual(["Records were missed: in t-0, records were deleted", []]);
  });

  test("a delete that a trigger rejects for a value pauses its partition, and is not dropped", async () => {
    const { db, put, rows, seen } = await start("CREATE TABLE t (id int PRIMARY KEY)");
    if (db.isPostgres) {
      await db.sql("CREATE FUNCTION fails() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM 1 / 0; END'");
      await db.sql("CREATE TRIGGER fails BEFORE DELETE ON t FOR EACH ROW EXECUTE FUNCTION fails()");
    } else await db.sql("CREATE TRIGGER fails BEFORE DELETE ON t FOR EACH ROW SIGNAL SQLSTATE '22012'");
    await put(change("t", id(1), {}));
    await put(change("t", id(1), null));
    expect([await rows("t"), seen.warning]).toEqual([["1"], expect.stringContaining("paused at offset 1")]);
    await db.sql(`DROP TRIGGER fails${db.isPostgres ? " ON t" : ""}`);
    await put();
    expect([await rows("t"), seen.warning]).toEqual([[], null]);
  });

  test("a topic that is created again while its partition is paused leaves the copy incomplete", async () => {
    const { run } = await start("CREATE TABLE t (id int PRIMARY KEY, v varchar(3))");
    await (await run({ "test.topic.id": "old" })).put(change("t", id(1), { v: [TEXT, "long"] }));
    for (const _ of [1, 2]) {
      const next = await run({ "test.topic.id": "new" });
      await next.put();
      expect(next.seen.warning).toContain("created again while it was paused");
    }
  });

  test("a task finishes the waiting rows of 1.0.0-rc.1 alone, unless the offsets or the topic are new", async () => {
    const waits = `odradek_waits_${digest("sink")}`;
    const { db, rows, run, progress } = await start(`CREATE TABLE t (id int PRIMARY KEY, v varchar(3));
      CREATE TABLE ${waits} (partition_id char(16) PRIMARY KEY, state text NOT NULL);
      INSERT INTO t VALUES (1, 'own'), (3, 'own')`);
    const records = ["a", "b", "long", "c", "d"].map((text, offset) => ({
      ...change("t", id(offset), { v: [TEXT, text] }),
      origin: { topic: "t", partition: 0, offset },
    }));
    const at = (offset) => ({ topic: "t", partition: 0, offset });
    const store = () =>
      db.sql(`INSERT INTO ${waits} VALUES ('${digest("t-0")}', '{"topicId":null,"ranges":[[0,1],[2,3]],"end":4}')`);
    const marks = new Map([["t-0", { ...at(0), mark: parsePauseMark("odradek_held=1") }]]);
    const restart = async (settings = {}) => {
      const next = await run(settings, marks);
      await next.task.open([at(0)]);
      await next.put(...records.slice(marks.get("t-0")?.offset));
      await next.task.flush([at(records.length)]);
      return [await rows("t"), next.seen.warning];
    };
    progress.offset = records.length;
    await store();
    for (const _ of [1, 2])
      expect(await restart()).toEqual([["0 a", "1 own", "3 own"], expect.stringContaining("paused at offset 2")]);
    await db.sql(`ALTER TABLE t ${db.isPostgres ? "ALTER v TYPE" : "MODIFY v"} text`);
    expect(await restart()).toEqual([["0 a", "1 own", "2 long", "3 own", "4 d"], null]);
    marks.clear();
    expect([await restart(), await rows(waits)]).toEqual([[["0 a", "1 b", "2 long", "3 c", "4 d"], null], []]);
    await store();
    expect((await restart({ "test.topic.id": "new" }))[1]).toContain("created again");
  });

  test("a rejected row delays the end of its snapshot, until its next change replaces it", async () => {
    const { put, rows, seen } = await start("CREATE TABLE t (id int PRIMARY KEY, v varchar(3))");
    const row = (n, text, mark?) => change("t", id(n), { v: [TEXT, text] }, mark);
    await put(row(1, "a"), row(2, "b"), row(1, "long", "open 5"), row(3, "c", "last 5"));
    expect([await rows("t"), seen.warning]).toEqual([
      ["1 a", "2 b"],
      expect.stringMatching(/The whole table waits.*update or delete that row/),
    ]);
    await put(row(1, "z", "done 5"));
    await until(() => put().then(() => seen.tables.length === 0));
    expect(await rows("t")).toEqual(["1 z", "3 c"]);
  });

  test("a snapshot with a key replaces the rows without one, also if the sink ignores deletes", async () => {
    const { put, rows, seen, task } = await start("", { "delete.enabled": "false" });
    await put(change("t", null, id(1)), change("t", id(1), {}, "last 5"));
    await until(() => put().then(() => seen.tables.length === 0));
    expect([await rows("t"), task.heldPositions()]).toEqual([["1"], []]);
  });

  test("deleting a row whose key the table cannot hold repairs the copy", async () => {
    const { db, put, seen } = await start("CREATE TABLE t (id varchar(3) PRIMARY KEY)");
    const key = { id: [TEXT, db.isPostgres ? "\0" : "long"] };
    await put(change("t", key, {}));
    expect(seen.tables).toHaveLength(1);
    await put(change("t", key, null), change("t", key, null));
    expect(seen.tables).toEqual([]);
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
