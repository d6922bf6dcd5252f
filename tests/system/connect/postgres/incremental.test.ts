import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import { hasPostgres, type Postgres, startPostgres } from "../../../harness/postgres.ts";
import { RunningSource, summary } from "./source-task.ts";

const SETTINGS = {
  "snapshot.mode": "no_data",
  "table.include.list": "public.t,public.keyless",
  "signal.data.collection": "public.signals",
  "incremental.snapshot.chunk.size": "3",
};

describe.skipIf(!hasPostgres())("an incremental snapshot of PostgreSQL", () => {
  let server: Postgres;
  let count = 0;
  const running: RunningSource[] = [];

  beforeAll(async () => {
    server = await startPostgres();
  });
  afterEach(() => Promise.all(running.splice(0).map((source) => source.stop())));
  afterAll(() => server?.dispose());

  async function start() {
    const db = await server.createDatabase(`d${count++}`);
    await db.query(`CREATE TABLE signals (id varchar(42) PRIMARY KEY, type varchar(32) NOT NULL, data varchar(2048));
      CREATE TABLE t (id int PRIMARY KEY, n int, large text); ALTER TABLE t ALTER large SET STORAGE EXTERNAL;
      INSERT INTO t SELECT g, 0, repeat('x', 9000) FROM generate_series(1, 7) g;
      CREATE TABLE keyless (a int); ALTER TABLE keyless REPLICA IDENTITY FULL`);
    const resume = (offset) => running[running.push(new RunningSource(db, SETTINGS, offset)) - 1];
    const source = resume(null);
    await source.streaming();
    const signal = (type, data = {}) =>
      db.query("INSERT INTO signals VALUES ($1, $2, $3)", [`s${count++}`, type, JSON.stringify(data)]);
    return { db, source, signal, resume };
  }
  const ofTable = (records) => records.filter(({ topic }) => topic.endsWith(".t"));
  const through = async (source, last) =>
    ofTable(await source.pollUntil((records) => records.map(summary).includes(last)));

  test("continues after a restart at its last chunk, and leaves no trace in the offset", async () => {
    const { source, signal, resume } = await start();
    await signal("execute-snapshot", { "data-collections": ["public.t"] });
    const first = await through(source, "r t 3");
    await source.stop();
    const second = resume(first.at(-1).sourceOffset);
    const rest = await through(second, "r t 7");
    expect([...first, ...rest].map(({ key }) => key.id)).toEqual([1, 2, 3, 4, 5, 6, 7]);
    expect(first[0].value.source.snapshot).toBe("incremental");
    expect(Object.keys(second.offset)).not.toContain("odradek_incremental_snapshot");
  });

  test("writes no row that the stream has changed since the chunk was read", async () => {
    const { db, source, signal } = await start();
    // The trigger changes rows between the query of the first chunk and its watermark.
    await db.query(`CREATE FUNCTION meddle() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
        UPDATE t SET n = 1 WHERE id = 1 AND n = 0;
        UPDATE t SET n = 1, large = '' WHERE id = 2 AND n = 0; DELETE FROM t WHERE id = 3;
        RETURN NEW; END $$;
      CREATE TRIGGER meddle BEFORE INSERT ON signals
        FOR EACH ROW WHEN (NEW.type LIKE '%close') EXECUTE FUNCTION meddle()`);
    await signal("execute-snapshot", {
      "data-collections": ["public\\.t"],
      "additional-conditions": [{ "data-collection": "public.t", filter: "id < 5" }],
    });
    const records = await through(source, "r t 4");
    expect(records.map(summary)).toEqual(["u t 1", "u t 2", "d t 3", "tombstone t 3", "r t 1", "r t 4"]);
    // The update of row 1 lacked its large value.
    expect(records[4].value.after).toEqual({ id: 1, n: 1, large: "x".repeat(9000) });
  });

  test("can be paused and stopped", async () => {
    const { db, source, signal } = await start();
    await signal("pause-snapshot");
    await signal("execute-snapshot", { "data-collections": ["public.t"] });
    await source.pollUntil(() => source.metrics.get("IncrementalSnapshotTables") === 1);
    await signal("stop-snapshot");
    await signal("resume-snapshot");
    await source.pollUntil(() => source.metrics.get("IncrementalSnapshotTables") === 0);
    expect(await db.query("SELECT FROM signals WHERE type LIKE '%close'")).toEqual([]);
  });

  test("a signal that cannot be obeyed causes a warning, and the stream goes on", async () => {
    const { db, source, signal } = await start();
    const filtered = (filter) => ({ "data-collections": ["public.t"], "additional-condition": filter });
    for (const [data, warning] of [
      [{ "data-collections": "public.t" }, "Expected Array"],
      [{ "data-collections": ["public.absent"] }, "match no captured table"],
      [{ "data-collections": ["public.keyless"] }, "needs a primary key"],
      [{ "data-collections": ["public.t"], type: "blocking" }, "only incremental"],
      [filtered("true); COMMIT; DELETE FROM t; SELECT * FROM t WHERE (true"), "multiple commands"],
    ]) {
      await signal("execute-snapshot", data);
      await source.pollUntil(() => source.warning?.includes(warning) === true);
    }
    await db.query("INSERT INTO t VALUES (8)");
    expect((await through(source, "c t 8")).map(summary)).toEqual(["c t 8"]);
  });
});
