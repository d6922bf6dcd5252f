import { expect, spyOn, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { RetriableError } from "../../api/errors.ts";
import { validated } from "../sink-support/testing/sink.ts";
import connector from "./connector.ts";
import { ancestorsOf } from "./format/metadata.ts";
import { progressIn } from "./table/progress.ts";
import { stateOf } from "./table/state.ts";
import { FENCED_PAUSE_MS } from "./task.ts";
import { lakes, TOLERANT } from "./testing/lake.ts";

const lakeWith = lakes();
const rows = (...ids) => ids.map((id) => ({ value: { id } }));
const idsIn = async (lake, table?) => (await lake.rows(table)).map(({ id }) => Number(id));

test("the offsets are in the snapshot of their rows, and a new task continues from them", async () => {
  const lake = lakeWith();
  const first = await lake.start();
  expect(await first.write(rows(0, 1))).toEqual([{ topic: "t", partition: 0, offset: 2 }]);
  const { summary } = (await lake.table()).snapshot;
  expect([summary["added-records"], JSON.parse(summary["odradek.offsets.sink"])["t-0"].offset]).toEqual(["2", 2]);
  lake.produce(rows(2));
  await first.read();
  const second = await lake.start();
  expect(second.positions[0].offset).toBe(2);
  await second.write();
  expect(await idsIn(lake)).toEqual([0, 1, 2]);
});

test("a task that has lost its partition cannot commit, even before the new owner has", async () => {
  const lake = lakeWith();
  const zombie = await lake.start();
  await zombie.write(rows(0));
  lake.produce(rows(1));
  await zombie.read();
  const owner = await lake.start();
  expect(await zombie.commit()).toEqual([]);
  expect(await zombie.write(rows(2))).toEqual([]);
  expect([await idsIn(lake), zombie.seen.rewinds]).toEqual([[0], 0]);
  expect(zombie.seen.warning).toBe("Another task has claimed t-0 in table db.t");
  await owner.write();
  expect(await idsIn(lake)).toEqual([0, 1, 2]);

  // If the worker never takes the partition away, the task was the owner after all.
  const clock = spyOn(performance, "now").mockReturnValue(performance.now() + FENCED_PAUSE_MS);
  await zombie.read();
  clock.mockRestore();
  expect(zombie.seen.rewinds).toBe(1);
  zombie.task.close(zombie.positions);
  await zombie.open();
  await zombie.write(rows(3));
  expect(zombie.seen.warning).toBeNull();
  expect(await idsIn(lake)).toEqual([0, 1, 2, 3]);
});

test.each([true, false])("a commit with an unknown outcome is made once (took effect: %p)", async (takesEffect) => {
  const lake = lakeWith();
  let fails = false;
  const { write, read, commit } = await lake.start([0], (catalog) => {
    const real = catalog.commit.bind(catalog);
    catalog.commit = async (...args) => {
      if (!fails) return real(...args);
      fails = false;
      if (takesEffect) await real(...args);
      throw new RetriableError("timed out");
    };
    return catalog;
  });
  await write(rows(0));
  fails = true;
  await expect(write(rows(1))).rejects.toThrow("timed out");
  lake.produce(rows(2));
  await read();
  await commit();
  expect(await idsIn(lake)).toEqual([0, 1, 2]);
});

test("tasks of different partitions commit to one table at the same time", async () => {
  const lake = lakeWith();
  const tasks = await Promise.all([0, 1, 2].map((partition) => lake.start([partition])));
  await Promise.all(
    tasks.map(async ({ write }, task) => {
      for (let at = 0; at < 6; at++) await write(rows(6 * task + at));
    }),
  );
  expect(await idsIn(lake)).toEqual([...Array(18).keys()]);
  expect(Object.values(progressIn(await stateOf(await lake.table()), "sink")).map(({ offset }) => offset)).toEqual([
    6, 6, 6,
  ]);
});

test("when one partition is revoked before its commit, the rows of the others are read again", async () => {
  const lake = lakeWith({ "iceberg.control.commit.interval-ms": "60000" });
  const { task, seen, read, commit } = await lake.start([0, 1]);
  lake.produce(rows(0), 0);
  lake.produce(rows(1), 1);
  await read();
  expect(await commit()).toEqual([]);
  task.close([{ topic: "t", partition: 1 }]);
  await task.put([]);
  expect([seen.rewinds, await idsIn(lake)]).toEqual([1, []]);
});

test("after a rollback the task reads the lost records again", async () => {
  const lake = lakeWith();
  const { write, read, seen, task, positions, open } = await lake.start();
  await write(rows(0));
  await write(rows(1));
  const table = await lake.table();
  const id = ancestorsOf(table.metadata)[1]["snapshot-id"];
  await table.commit(() => ({
    updates: [{ action: "set-snapshot-ref", "ref-name": "main", type: "branch", "snapshot-id": id }],
  }));
  expect(await write(rows(2))).toEqual([]);
  await read();
  expect(seen.rewinds).toBe(1);
  task.close(positions);
  await open();
  await write();
  expect(await idsIn(lake)).toEqual([0, 1, 2]);
});

test("a topic that starts again below the table's offsets stops the task", async () => {
  const lake = lakeWith();
  await (await lake.start()).write(rows(0, 1));
  await expect((await lake.start()).task.put(lake.log[0])).rejects.toThrow("its topic was created again");
});

test("a topic with another id stops the task, although it has more records than the table's offset", async () => {
  const lake = lakeWith({ "test.topic.id": "first" });
  await (await lake.start()).write(rows(0, 1));
  await (await lake.start()).write(rows(2));
  lake.raw["test.topic.id"] = "second";
  await expect(lake.start()).rejects.toThrow(
    "Table db.t has t-0 of the topic with id first, but the topic's id is second",
  );
});

test.each([
  ["all its records", 3, [0, 1, 2, 9]],
  ["more records", 5, [0, 1, 2, 3, 4, 9]],
  ["fewer records", 1, [0, 1, 2, 9]],
  ["no record", 0, [0, 1, 2, 9]],
])("a table goes on, with no row twice, in a topic that is restored with %s", async (_, end, ids) => {
  const lake = lakeWith({ "test.topic.id": "first" });
  await (await lake.start()).write(rows(0, 1, 2));
  lake.produce(rows(3, 4));
  lake.restore("second", end);
  await (await lake.start()).write(rows(9));
  await (await lake.start()).write();
  expect(await idsIn(lake)).toEqual(ids);
});

test("a topic that is restored from another one than the table's stops the task", async () => {
  const lake = lakeWith({ "test.topic.id": "first" });
  await (await lake.start()).write(rows(0));
  lake.restore("second", 1);
  lake.restore("third", 1);
  await expect(lake.start()).rejects.toThrow("Write to a new table");
});

test("a partition that goes back while the task runs stops it", async () => {
  const lake = lakeWith();
  const { write, task } = await lake.start();
  await write(rows(0, 1));
  await expect(task.put(lake.log[0].slice(1))).rejects.toThrow("created again or truncated");
});

test("a commit that took effect but was reported as a conflict keeps its files", async () => {
  const lake = lakeWith();
  // As when a proxy repeats a request whose response was lost.
  const { write } = await lake.start([0], (catalog) => {
    const real = catalog.commit.bind(catalog);
    catalog.commit = (...args) => real(...args).then(() => real(...args));
    return catalog;
  });
  for (let id = 0; id < 9; id++) await write(rows(id));
  expect(await idsIn(lake)).toEqual([...Array(9).keys()]);
  expect(await (await lake.table()).liveFiles()).toHaveLength(2);
});

test("a route field sends records to several tables, each exactly once", async () => {
  const routed = (...kinds) => kinds.map((kind, id) => ({ value: { id, kind } }));
  const lake = lakeWith({
    ...TOLERANT,
    "iceberg.tables": "db.t, db.all",
    "iceberg.tables.route-field": "kind",
    "iceberg.table.db.t.route-regex": "a",
    "iceberg.table.db.all.route-regex": "a|b",
  });
  await (await lake.start()).write(routed("a", "b", "ab"));
  await (await lake.start()).write(routed("b"));
  expect([await idsIn(lake), await idsIn(lake, "db.all")]).toEqual([[0], [0, 0, 1]]);

  const dynamic = lakeWith({
    ...TOLERANT,
    "iceberg.tables": "",
    "iceberg.tables.dynamic-enabled": "true",
    "iceberg.tables.route-field": "kind",
  });
  const { write, seen } = await dynamic.start();
  await write(routed("db.T", "../../etc.x", null, "db.u"));
  expect([await idsIn(dynamic), await idsIn(dynamic, "db.u")]).toEqual([[0], [3]]);
  expect(seen.rejected.map(({ message }) => message)).toEqual([
    expect.stringContaining("is not a table's name"),
    "The record has no route field kind",
  ]);
});

test("a missing table stops the task if it may not be created", async () => {
  const { write } = await lakeWith({ ...TOLERANT, "iceberg.tables.auto-create-enabled": "false" }).start();
  await expect(write(rows(0))).rejects.toThrow("Table db.t does not exist");
});

test("a table's metadata cannot lead to files outside the warehouse", async () => {
  const [lake, other] = [lakeWith(), lakeWith()];
  const { write } = await lake.start();
  await write(rows(0));
  const updates = { "write.data.path": `${lake.directory}/../${other.directory.split("/").at(-1)}` };
  await (await lake.table()).commit(() => ({ updates: [{ action: "set-properties", updates }] }));
  await expect((await lake.start()).write(rows(1))).rejects.toThrow(
    "must be in the directory iceberg.catalog.warehouse",
  );
  writeFileSync(`${lake.directory}/db/t/metadata/v99.metadata.json`, '{ "format-version": 3 }');
  await expect(lake.start()).rejects.toThrow("has format version 3");
});

test.each([
  [{ "iceberg.catalog.warehouse": "lake" }, "must be an absolute directory"],
  [{ "iceberg.catalog.type": "hive" }, "iceberg.catalog.type"],
  [{ "iceberg.catalog.type": "rest" }, "must be the URL of the REST catalog"],
  [{ "iceberg.catalog.catalog-impl": "org.apache.iceberg.aws.glue.GlueCatalog" }, "is not supported"],
  [{ "iceberg.catalog.client.credentials-provider": "com.example.Provider" }, "is not supported"],
  [{ "iceberg.catalog.s3.access-key-id": "a" }, "must be set together"],
  [{ "iceberg.catalog.rest.sigv4-enabled": "true" }, "must be set for SigV4"],
  [{ "iceberg.tables": "orders" }, "NAMESPACE.TABLE"],
  [{ "odradek.iceberg.namespace": "db" }, "Exactly one of"],
  [{ "iceberg.tables.route-field": "kind" }, "route-regex must be set"],
  [{ "iceberg.table.db.t.partition-by": "bucket(id)" }, "bucket(COLUMN, N)"],
  [{ "iceberg.table.db.t.commit-branch": "audit" }, "only the main branch"],
  [{ "consumer.override.isolation.level": "read_uncommitted" }, "read_committed"],
])("%j is rejected", async (settings, message) => {
  await expect(validated(connector, lakeWith(settings).raw)).rejects.toThrow(message);
});
