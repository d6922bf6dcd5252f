/** What a paused partition costs and shows, with a standalone worker. `histories/rejections/` checks what is applied. */
import { afterAll, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import { runCommand } from "../../../../src/cli/testing/run.ts";
import { startTestWorker } from "../../../../src/connect/testing/test-worker.ts";
import { startBroker } from "../../../../src/test-broker/kit/index.ts";
import { hasPostgres, startPostgres } from "../../../harness/postgres.ts";

setDefaultTimeout(300_000);

const event = (id, after, hasKey = true) => ({
  key: hasKey ? JSON.stringify({ id }) : null,
  value: JSON.stringify({
    before: null,
    after: after && { id, ...after },
    source: { connector: "x" },
    op: after ? "c" : "d",
  }),
});
const many = (count, make) => Array.from({ length: count }, (_, id) => make(id));

describe.skipIf(!hasPostgres())("a JDBC sink with a paused partition", () => {
  const cleanups = new AsyncDisposableStack();
  let [server, broker, worker] = [];

  beforeAll(async () => {
    server = cleanups.adopt(await startPostgres(), (each) => each.dispose());
    broker = cleanups.use(await startBroker());
    const properties = { "key.converter.schemas.enable": "false", "value.converter.schemas.enable": "false" };
    worker = await startTestWorker({ brokers: broker.brokers, properties });
    cleanups.defer(worker.close);
  });
  afterAll(() => cleanups.disposeAsync());

  const start = (name, topics) =>
    worker.run(name, {
      "connector.class": "io.debezium.connector.jdbc.JdbcSinkConnector",
      topics,
      "connection.url": `${server.jdbcUrl}?user=postgres`,
      "connection.password": server.options.password,
      "insert.mode": "upsert",
      "primary.key.mode": "record_key",
      "delete.enabled": "true",
    });
  const count = async (table) => Number((await server.query(`SELECT count(*) FROM ${table}`))[0].count);

  test("tries only its first record, shows in `odradek status`, and goes on when all rows are repaired", async () => {
    // A sequence is not rolled back, so it counts the rows that the sink has tried to write.
    await server.query(`CREATE SEQUENCE tries;
      CREATE TABLE narrow (id int PRIMARY KEY, n int CONSTRAINT positive CHECK (n > 0),
        try bigint DEFAULT nextval('tries'))`);
    const tries = async () => Number((await server.query("SELECT last_value FROM tries"))[0].last_value);
    await broker.createTopic({ name: "narrow" });
    await broker.seed(
      "narrow",
      many(1_000, (id) => event(id, { n: 0 })),
    );
    const sink = await start("copy", "narrow");
    await sink.until(() => sink.progress().lag === 1_000 && sink.progress().warning);
    const before = await tries();
    const status = async () => (await runCommand("status", ["--bootstrap-server", broker.bootstrapServers])).stdout;
    await sink.until(async () => (await status()).includes("has paused"));
    expect((await status()).replace(/\s+/g, " ")).toMatch(
      /Connector "copy" has paused at offset 0 of narrow-0.*Table narrow .* error 23514.*repair the table/,
    );
    // The waits double from 100 ms to 10 s, so even this test's time limit has room for only 40 retries.
    expect((await tries()) - before).toBeLessThan(40);

    await broker.seed(
      "narrow",
      many(1_000, (id) => event(id, { n: 1 })),
    );
    await sink.until(async () => (await count("narrow")) === 1_000 && sink.progress().warning === null);
    await sink.until(async () => !(await status()).includes("has paused"));
    await sink.stop();
  });

  test("many rows without a key, and two rejected parents, write no delete again", async () => {
    await server.query(`CREATE TABLE keyless (id int);
      CREATE TABLE parent (id int PRIMARY KEY, n int CONSTRAINT small CHECK (n < 9));
      CREATE TABLE child (id int PRIMARY KEY, p int REFERENCES parent ON DELETE CASCADE)`);
    for (const name of ["keyless", "parent", "child"]) await broker.createTopic({ name });
    await broker.seed(
      "keyless",
      many(13_000, (id) => event(id, {}, false)),
    );
    await broker.seed("parent", [event(1, { n: 1 }), event(1, null), event(1, { n: 2 })]);
    const sink = await start("shop", "keyless,parent,child");
    await sink.until(async () => (await count("parent WHERE n = 2")) === 1);
    await broker.seed(
      "child",
      many(100, (id) => event(id, { p: 1 })),
    );
    await broker.seed("parent", [event(2, { n: 9 }), event(3, { n: 9 })]);
    const listed = () =>
      sink
        .progress()
        .tables?.map(({ table }) => table)
        .sort()
        .join();
    await sink.until(async () => listed() === "keyless,parent" && (await count("child")) === 100);
    await server.query("ALTER TABLE parent DROP CONSTRAINT small");
    await sink.until(async () => listed() === "keyless" && (await count("parent")) === 3);
    expect(await count("child")).toBe(100);
    await sink.stop();
  });
});
