/** A worker of 0.9 continues its connectors after this commit has run them, also where a sink has held a record. */
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { longOnly } from "../../base/testing/long.ts";
import { runCommand } from "../../src/cli/testing/run.ts";
import { committedOffsets } from "../../src/client/admin/groups.ts";
import { hasPostgres } from "../../tests/harness/postgres.ts";
import { hasCommit, RELEASE_0_9 } from "../../tests/harness/releases.ts";
import { readPartition } from "../../tests/harness/topics.ts";
import { until } from "../../tests/harness/wait.ts";
import { startPipeline } from "./postgres-pipeline.ts";

setDefaultTimeout(300_000);

const REJECTED = 1_000_000;

/** This commit runs the connectors of 0.9. The JDBC sink's table rejects row 1, whose offset is committed as held. */
async function withRejectedRow(stack: AsyncDisposableStack) {
  const pipeline = await startPipeline(stack, RELEASE_0_9);
  const { server, db, reader, request } = pipeline;
  const committed = async (group = "connect-jdbc") => (await committedOffsets(reader, group))[0];
  const copied = async (id: number) => (await server.query(`SELECT n FROM shop_public_t WHERE id = ${id}`))[0].n;
  const endOffset = async () => (await readPartition(reader, "shop.public.t")).end;
  const helpers = {
    ...{ committed, copied },
    async changeTo(program: "released" | "current", settings = {}): Promise<void> {
      await pipeline.endWorker("SIGTERM");
      await pipeline.startWorker(program, settings);
    },
    async configure(name: string, settings: object): Promise<void> {
      const config = { ...pipeline.connectors[name], ...settings };
      expect(await request("PUT", `/connectors/${name}/config`, config)).toMatchObject({ status: 200 });
    },
    /** Returns when the JDBC sink has written the change. */
    async update(id: number, n: number): Promise<void> {
      await db.query(`UPDATE t SET n = ${n} WHERE id = ${id}`);
      await until(async () => (await copied(id)) === String(n), 100);
    },
    repair: () => server.query("ALTER TABLE shop_public_t DROP CONSTRAINT small"),
    untilCommitted: (group?: string) =>
      until(async () => (await committed(group))?.offset === (await endOffset()), 200),
    async untilComplete(): Promise<void> {
      await pipeline.untilBothAreEqual();
      await until(pipeline.tasks, { holds: (tasks) => tasks.every(({ tables }) => !tables), intervalMs: 100 });
    },
  };
  await pipeline.untilBothAreEqual();
  await pipeline.untilSnapshotIsCommitted();
  await helpers.untilCommitted();
  await helpers.changeTo("current");
  await server.query(`ALTER TABLE shop_public_t ADD CONSTRAINT small CHECK (n < ${REJECTED})`);
  await db.query(`UPDATE t SET n = ${REJECTED} WHERE id = 1`);
  await until(committed, { holds: ({ metadata }) => metadata.includes("odradek_held"), intervalMs: 100 });
  return { ...pipeline, ...helpers };
}

describe.skipIf(!hasPostgres() || !hasCommit(RELEASE_0_9))("after going back to 0.9", () => {
  test("configs and offsets continue, and a rejected row is written if its table takes it by then", async () => {
    await using stack = new AsyncDisposableStack();
    const pipeline = await withRejectedRow(stack);
    await pipeline.configure("jdbc", { "batch.size": "7" });
    await pipeline.change(10);
    await pipeline.endWorker("SIGTERM");
    expect(await pipeline.committed()).toMatchObject({ metadata: expect.stringContaining("odradek_held") });
    await pipeline.repair();
    await pipeline.change(20);

    await pipeline.startWorker("released");
    await pipeline.untilComplete();
    expect(await pipeline.copied(1)).toBe(String(REJECTED));
    expect((await pipeline.request("GET", "/connectors/jdbc/config")).body).toMatchObject({ "batch.size": "7" });
    await pipeline.update(1, -1);

    await pipeline.changeTo("current");
    await pipeline.change(30);
    await pipeline.untilComplete();
    expect(await pipeline.snapshotRows()).toHaveLength(100);
  });

  longOnly(test)("a row that is still rejected is reported until a snapshot has brought it", async () => {
    await using stack = new AsyncDisposableStack();
    const pipeline = await withRejectedRow(stack);
    const untilIncomplete = () =>
      until(pipeline.tasks, {
        holds: (tasks) => tasks.some(({ tables }) => tables?.[0].state === "incomplete"),
        intervalMs: 100,
      });
    await pipeline.changeTo("released");
    await pipeline.update(2, -2);
    await pipeline.untilCommitted();
    await untilIncomplete();

    await pipeline.repair();
    await pipeline.changeTo("current");
    await pipeline.update(2, -3);
    await untilIncomplete();
    expect(await pipeline.copied(1)).toBe("1");
    expect(await runCommand("reread", ["--url", pipeline.workerUrl(), "shop.public.t"])).toMatchObject({ exitCode: 0 });
    await pipeline.untilComplete();
  });

  longOnly(test)(
    "a sink whose group has the prefix of a client file continues if its config names the group",
    async () => {
      await using stack = new AsyncDisposableStack();
      const pipeline = await withRejectedRow(stack);
      const prefixed = { "odradek.name.prefix": "shop." };
      await pipeline.repair();
      await pipeline.changeTo("current", prefixed);
      await pipeline.update(2, -2);
      await pipeline.untilCommitted("shop.connect-jdbc");
      const unprefixed = await pipeline.committed();

      // The operator's step. Release 0.9 ignores the prefix.
      for (const sink of ["jdbc", "iceberg"])
        await pipeline.configure(sink, { "consumer.override.group.id": `shop.connect-${sink}` });
      await pipeline.changeTo("released", prefixed);
      await pipeline.update(2, -3);
      await pipeline.untilComplete();
      await pipeline.endWorker("SIGTERM");
      expect(await pipeline.committed()).toEqual(unprefixed);
      await pipeline.untilCommitted("shop.connect-jdbc");
    },
  );

  longOnly(test)(
    "an update of a table without a key, at which the Iceberg sink has paused, is dropped with a warning",
    async () => {
      await using stack = new AsyncDisposableStack();
      const { db, connectors, request, committed, changeTo } = await withRejectedRow(stack);
      await db.query("CREATE TABLE log (n int); ALTER TABLE log REPLICA IDENTITY FULL");
      await db.query("INSERT INTO log VALUES (1); UPDATE log SET n = 2; INSERT INTO log VALUES (3)");
      const config = { ...connectors.iceberg, topics: "shop.public.log", "iceberg.tables": "db.log" };
      expect(await request("PUT", "/connectors/log/config", config)).toMatchObject({ status: 201 });
      const untilWarning = (text: string) =>
        until(async () => (await request("GET", "/connectors/log/status")).body, {
          holds: ({ tasks }) => tasks?.[0]?.warning?.includes(text),
          intervalMs: 100,
        });
      await untilWarning("has no key");
      const held = await until(() => committed("connect-log"), {
        holds: (offset) => offset?.metadata.includes("odradek_held"),
        intervalMs: 100,
      });

      await changeTo("released");
      await untilWarning("Records dropped: 1");
      await until(() => committed("connect-log"), { holds: ({ offset }) => offset > held.offset, intervalMs: 100 });
    },
  );
});
