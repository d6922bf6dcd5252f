/** The JDBC sink of 1.0.0-rc.1 wrote the records after a rejected one. This commit must not write them again. */
import { expect, test } from "bun:test";
import { committedOffsets } from "../../src/client/admin/groups.ts";
import { hasPostgres } from "../../tests/harness/postgres.ts";
import { hasCommit, RELEASE_1_0_RC_1 } from "../../tests/harness/releases.ts";
import { readPartition } from "../../tests/harness/topics.ts";
import { until } from "../../tests/harness/wait.ts";
import { startPipeline } from "./postgres-pipeline.ts";

test.skipIf(!hasPostgres() || !hasCommit(RELEASE_1_0_RC_1))(
  "after the upgrade, a sink writes only the rows that were waiting, and rc.1 can take over its pause",
  async () => {
    await using stack = new AsyncDisposableStack();
    const pipeline = await startPipeline(stack, RELEASE_1_0_RC_1);
    const { server, db, reader } = pipeline;
    const changeTo = (program) => pipeline.endWorker("SIGTERM").then(() => pipeline.startWorker(program));
    const committed = async () => (await committedOffsets(reader, "connect-jdbc"))[0];
    const endOffset = async () => (await readPartition(reader, "shop.public.t")).end;
    const written = async () => (await server.query("SELECT * FROM written ORDER BY at")).map(({ id }) => Number(id));
    const waits = async () => {
      const [table] = await server.query("SELECT tablename FROM pg_tables WHERE tablename LIKE 'odradek_waits_%'");
      return table
        ? (await server.query(`SELECT state FROM ${table.tablename}`)).map(({ state }) => JSON.parse(state))
        : [];
    };
    const update = (...ids) => db.query(ids.map((id) => `UPDATE t SET n = -n WHERE id = ${id}`).join(";"));
    const reject = (id) => server.query(`ALTER TABLE shop_public_t ADD CONSTRAINT c${id} CHECK (n <> -${id})`);
    const accept = (id) => server.query(`ALTER TABLE shop_public_t DROP CONSTRAINT c${id}`);
    await pipeline.untilBothAreEqual();
    await pipeline.untilSnapshotIsCommitted();
    await server.query(`CREATE TABLE written (at serial, id int);
      CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql
        AS 'BEGIN INSERT INTO written (id) VALUES (NEW.id); RETURN NULL; END';
      CREATE TRIGGER noting AFTER UPDATE ON shop_public_t FOR EACH ROW EXECUTE FUNCTION note()`);
    const first = await endOffset();
    for (const id of [1, 3, 6]) await reject(id);
    await update(1, 2, 3, 4);
    await until(waits, { holds: ([checkpoint]) => checkpoint?.end === first + 4 });
    await until(committed, { holds: (each) => each?.offset === first && each.metadata.includes("odradek_held") });

    await changeTo("current");
    const checkpoints = await waits();
    await update(5);
    await accept(1);
    await until(committed, {
      holds: ({ offset, metadata }) => offset === first + 2 && metadata.includes("odradek_held"),
    });
    expect(await written()).toEqual([2, 4, 1]);
    await changeTo("current");
    await accept(3);
    await until(committed, { holds: ({ offset }) => offset === first + 5 });
    expect([await written(), await waits()]).toEqual([[2, 4, 1, 3, 5], checkpoints]);

    await update(6, 7);
    await until(committed, { holds: ({ metadata }) => metadata.includes("odradek_held") });
    await pipeline.endWorker("SIGTERM");
    await accept(6);
    await pipeline.startWorker("released");
    await pipeline.untilBothAreEqual();
    expect(await written()).toEqual([2, 4, 1, 3, 5, 6, 7]);
  },
  400_000,
);
