/** Records that a table of the JDBC sink cannot take, and the pauses that follow. */
import { expect, test } from "bun:test";
import { parsePauseMark } from "../../../../protocol/own/pause-mark.ts";
import { digest } from "../../../../src/connect/connectors/jdbc-sink/copy-states.ts";
import { until } from "../../../harness/wait.ts";
import { change, id, type StartCopy, TEXT, TOLERANT } from "./support.ts";

export function rejectionTests(start: StartCopy): void {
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
}
