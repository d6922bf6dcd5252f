/** When a task commits, where its partitions start, and what it reports. */
import { expect, spyOn, test } from "bun:test";
import { RetriableError } from "../../api/errors.ts";
import { recordsOf, validated } from "../sink-support/testing/sink.ts";
import { Files } from "./catalog/files.ts";
import connector from "./connector.ts";
import { routingOf } from "./routing.ts";
import type { IcebergConfig } from "./settings.ts";
import { skippableClock } from "./testing/clock.ts";
import { lakes, TOLERANT, UPSERT } from "./testing/lake.ts";

const lakeWith = lakes();
const skip = skippableClock();
const rows = (...ids: number[]) => ids.map((id) => ({ key: { id }, value: { id } }));
const EVERY_MINUTE = { "iceberg.control.commit.interval-ms": "60000" };
const at = (offset: number, partition = 0) => ({ topic: "t", partition, offset });

test("a commit is due an interval after its first record, and the next one after its own", async () => {
  const lake = lakeWith(EVERY_MINUTE);
  const { write, seen, read, commit } = await lake.start();
  const outcomes = [await commit()];
  skip(60_000);
  for (const id of [0, 1, 2, 3]) {
    outcomes.push(await write(rows(id)));
    skip(id === 2 ? 0 : 35_000);
  }
  await read();
  expect([outcomes, seen.commitRequests]).toEqual([[[at(0)], [], [], [at(3)], []], 1]);
});

test("a task that is stopping commits at once, and leaves out the upkeep", async () => {
  const lake = lakeWith(EVERY_MINUTE);
  const { write, context } = await lake.start();
  Object.assign(context, { signal: AbortSignal.abort() });
  for (let id = 0; id < 8; id++) expect(await write(rows(id))).toEqual([at(id + 1)]);
  expect(await (await lake.table()).liveFiles()).toHaveLength(8);
});

test("a batch stores its files before the commit once they have the target size", async () => {
  const lake = lakeWith({ ...EVERY_MINUTE, "iceberg.tables.auto-create-props.write.target-file-size-bytes": "1" });
  await (await lake.start()).write(rows(0));
  expect([lake.filesIn("data").length, await lake.rows()]).toEqual([1, []]);
});

test("the creation of a table and its first commit are logged, and each commit of rows is a metric", async () => {
  const lake = lakeWith();
  const { write, seen, context } = await lake.start();
  const metrics: [string, number][] = [];
  context.setMetric = (...metric) => void metrics.push(metric);
  const times = [0];
  for (const id of [0, 1]) {
    await write(rows(id));
    times.push((await lake.table()).snapshot["timestamp-ms"]);
  }
  await write();
  expect(metrics).toEqual(times.map((time) => ["iceberg-commit-ms t db.t", time]));
  expect(seen.logs).toEqual([
    expect.stringMatching(/^Created table db.t at /),
    expect.stringMatching(/^Committed to table db.t/),
  ]);
});

test("a worker whose clock is days ahead leaves another task an hour to commit its file", async () => {
  const lake = lakeWith();
  const { write } = await lake.start();
  await write(rows(0));
  const startMs = Date.now();
  const name = `${(await lake.table()).filePrefix}${startMs}-${"0".repeat(16)}-data.parquet`;
  await Bun.write(`${lake.directory}/db/t/data/${name}`, "");
  const isKeptAt = async (hours: number): Promise<boolean> => {
    using _clock = spyOn(Date, "now").mockReturnValue(startMs + hours * 3_600_000);
    await write(rows(hours));
    return lake.filesIn("data").includes(name);
  };
  expect([await isKeptAt(48), await isKeptAt(49)]).toEqual([true, false]);
});

test("a failed step of the upkeep is a warning until it succeeds", async () => {
  const { write, seen } = await lakeWith().start();
  await write([]);
  const real = Files.prototype.list;
  const list = spyOn(Files.prototype, "list").mockImplementation(function (this: Files, directory, prefix) {
    return directory.endsWith("/data")
      ? Promise.reject(new RetriableError("down"))
      : real.call(this, directory, prefix);
  });
  await write(rows(0)).finally(() => list.mockRestore());
  expect(seen.warning).toBe("Cannot remove orphan files of table db.t: down");
  await write(rows(1));
  expect(seen.warning).toBeNull();
});

test("a partition starts at the lowest offset of its tables, or where the consumer would", async () => {
  const lake = lakeWith();
  const startsOf = async (tables: string, connectorName = "sink") => {
    lake.raw["iceberg.tables"] = tables;
    const { task, context } = await lake.createTask();
    Object.assign(context, { connectorName });
    return await task.open([at(0), at(0, 1)]);
  };
  await (await lake.start()).write(rows(0));
  lake.raw["iceberg.tables"] = "db.u";
  await (await lake.start()).write(rows(1));
  expect(await startsOf("db.u")).toEqual([at(2), at(-1, 1)]);
  expect(await startsOf("db.t, db.u")).toEqual([at(1), at(-1, 1)]);
  expect(await startsOf("db.t, db.missing")).toEqual([at(-1), at(-1, 1)]);
  expect(await startsOf("db.t", "other")).toEqual([]);
  lake.raw["iceberg.tables"] = "db.t, db.u";
  await (await lake.start()).write();
  expect([(await lake.rows()).length, (await lake.rows("db.u")).length]).toEqual([2, 2]);
});

test("the first offset of a topic is forgotten at a commit, and when the topic is created again", async () => {
  const lake = lakeWith({ ...TOLERANT, "test.topic.id": "first" });
  const { task, context } = await lake.start();
  const reopen = async () => {
    task.close([at(0)]);
    return await task.open([at(0)]);
  };
  await task.put(recordsOf("t", [{ value: 1 }], 5));
  expect(await reopen()).toEqual([at(5)]);
  await task.flush([at(6)]);
  expect(await reopen()).toEqual([at(-1)]);
  await task.put(recordsOf("t", [{ value: 1 }], 5));
  context.rawConfig["test.topic.id"] = "second";
  expect(await reopen()).toEqual([at(-1)]);
});

test("a put that is repeated takes and rejects each record once", async () => {
  const lake = lakeWith({ ...TOLERANT, ...UPSERT });
  const { read, commit, seen } = await lake.start();
  lake.produce([{ value: 1 }, ...rows(0, 1)]);
  using _create = spyOn(Files.prototype, "create").mockRejectedValueOnce(new RetriableError("full"));
  await expect(read()).rejects.toThrow("full");
  await read();
  await commit();
  expect([(await lake.rows()).length, seen.places]).toEqual([2, ["0@0"]]);
});

test("a partition that is revoked without a batch costs the others nothing, and its new owner does not fence them", async () => {
  const lake = lakeWith();
  const { task, write, seen, positions } = await lake.start([0, 1]);
  await write(rows(0));
  task.close([positions.pop()]);
  await lake.start([1]);
  expect([await write(rows(1)), seen.rewinds]).toEqual([[at(2)], 0]);
});

test("a fenced task that loses its partitions has no warning left", async () => {
  const lake = lakeWith();
  const { task, write, seen, positions } = await lake.start();
  await write(rows(0));
  await lake.start();
  await write(rows(1));
  expect(seen.warning).toStartWith("Another task");
  task.close(positions);
  expect(seen.warning).toBeNull();
});

test("a number is a double from the start if a later record of the put has a fraction there", async () => {
  const lake = lakeWith(TOLERANT);
  await (await lake.start()).write([{ value: { n: 1, m: 1 } }, { value: 1 }, { value: { n: 0.5 } }]);
  const { schemas } = (await lake.table()).metadata;
  expect(schemas.map(({ fields }) => fields.map(({ type }) => type))).toEqual([["double", "long"]]);
});

test("a missing table that a record names is that record's fault", async () => {
  const dynamic = {
    "iceberg.tables": "",
    "iceberg.tables.dynamic-enabled": "true",
    "iceberg.tables.route-field": "to",
  };
  const { write, seen } = await lakeWith({
    ...TOLERANT,
    ...dynamic,
    "iceberg.tables.auto-create-enabled": "false",
  }).start();
  await write([{ value: { to: "db.t" } }]);
  expect(seen.rejected).toEqual([{ offset: 0, message: expect.stringContaining("Table db.t does not exist") }]);
});

async function routingWith(settings: Record<string, string>) {
  const raw = { "iceberg.catalog.warehouse": "/lake", ...settings };
  return routingOf((await validated(connector, raw)) as IcebergConfig, raw);
}

test.each([
  ["after.a", "move"],
  ["source.a", "keep"],
  ["__table", "keep"],
  ["a.source.b", "unknown"],
  ["a.after.b", "unknown"],
])("a route field %s means %s", async (field, routeChange) => {
  const dynamic = { "iceberg.tables.dynamic-enabled": "true", "iceberg.tables.route-field": field };
  expect(await routingWith(dynamic)).toMatchObject({ routeChange, tables: null });
});

test("each topic has the table of its name, unless a transform may change that", async () => {
  const namespace = { "odradek.iceberg.namespace": "db" };
  const [plain, transformed] = [
    await routingWith({ ...namespace, transforms: " " }),
    await routingWith({ ...namespace, transforms: "a" }),
  ];
  expect(["a.b-c", "d"].map(plain.tablesOfTopic)).toEqual([["db.a_b_c"], ["db.d"]]);
  expect(transformed.tablesOfTopic("d")).toBeNull();
  expect((await routingWith({ "iceberg.tables": "db.t,db.t," })).tablesOfTopic("d")).toEqual(["db.t"]);
});

test.each([
  [{}, "Exactly one of"],
  [{ "iceberg.tables.dynamic-enabled": "true" }, "must be set for dynamic routing"],
  [{ "odradek.iceberg.namespace": "db", "iceberg.tables.route-field": "a" }, "cannot be used with"],
  [{ "odradek.iceberg.namespace": "a/b" }, "only letters"],
  ...[
    [{ "iceberg.catalog.warehouse": "/lake/../etc" }, "must be an absolute directory"],
    [{ "iceberg.catalog.warehouse": "/lake/." }, "must be an absolute directory"],
    [{ "iceberg.catalog.uri": "ftp://localhost" }, "must be like https"],
    [{ "iceberg.catalog.uri": "http://user@localhost" }, "must be like https"],
    [{ "iceberg.catalog.s3.endpoint": "http://[" }, "must be like https"],
    [{ "iceberg.catalog.rest.auth.type": "sigv4" }, "must be set for SigV4"],
    [{ "odradek.iceberg.table-location": "/lake" }, "needs a REST catalog"],
    [{ "odradek.iceberg.table-location": "lake", "iceberg.catalog.uri": "http://localhost" }, "must be an absolute"],
    [{ "iceberg.tables.default-partition-by": "bucket(a, 2), bucket(A, 3)" }, "the same transform"],
    [{ "iceberg.table.db.t.column-types": "a number" }, "iceberg.table.db.t.column-types"],
  ].map(([settings, message]) => [{ "iceberg.tables": "db.t", ...(settings as object) }, message]),
])("the settings %j are rejected", async (settings, message) => {
  await expect(routingWith(settings)).rejects.toThrow(message);
});
