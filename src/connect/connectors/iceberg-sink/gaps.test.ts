/** An upserted table whose topic has lost records before the sink read them. */
import { expect, test } from "bun:test";
import { until } from "../../../../tests/harness/wait.ts";
import { firstRecordHeader, readingHeader } from "../sink-support/readings.ts";
import { structOf, typed } from "../sink-support/testing/sink.ts";
import { toJson } from "./format/metadata.ts";
import { lakes, TOLERANT, UPSERT } from "./testing/lake.ts";

const newLake = lakes();
const GAP = [[{ topic: "t", partition: 0 }], "records were deleted"] as const;

/** `mark` is such as "open 5". */
function row(id, mark?, isFirst = false) {
  const [phase, reading] = mark?.split(" ") ?? [];
  const marks = mark ? [readingHeader({ phase, id: Number(reading), topic: "t" })] : [];
  return {
    key: { id },
    keySchema: structOf({ id: typed("int32") }, "t.Key"),
    value: { id },
    valueSchema: structOf({ id: typed("int32") }, "t.Value"),
    headers: isFirst ? [firstRecordHeader(Number(reading)), ...marks] : marks,
  };
}
const idsOf = async (lake) => (await lake.rows()).map(({ id }) => id);

test("waits for a snapshot, also in the next task, and is then replaced by it", async () => {
  const lake = newLake(UPSERT);
  const first = await lake.start();
  await first.write([row(1), row(2)]);
  first.task.missedRecords(...GAP);
  expect(await first.write([row(3)])).toMatchObject([{ offset: 2 }]);
  expect([await first.task.takeSnapshotRequests(), await first.task.takeSnapshotRequests()]).toEqual([["t"], []]);
  const next = await lake.start();
  await next.write([row(4)]);
  expect(await idsOf(lake)).toEqual([1, 2]);
  expect(next.seen.warning).toMatch(/waits for a new snapshot.*records were deleted.*odradek reread t\b/);
  await next.write([row(2, "open 5", true), row(9, "last 5")]);
  await next.write();
  expect([await idsOf(lake), next.seen.warning, next.seen.tables]).toEqual([[2, 9], null, []]);
});

test("the rest of a snapshot that the gap has cut replaces nothing", async () => {
  const lake = newLake(UPSERT);
  const sink = await lake.start();
  await sink.write([row(1), row(2), row(3)]);
  await sink.write([row(1, "open 5", true)]);
  sink.task.missedRecords(...GAP);
  await sink.write([row(3, "last 5")]);
  await sink.write();
  expect([await idsOf(lake), sink.seen.tables]).toMatchObject([[1, 2, 3], [{ state: "incomplete" }]]);
});

test("a snapshot without its first record repairs nothing, and asks for another, which does", async () => {
  const lake = newLake(UPSERT);
  const sink = await lake.start();
  await sink.write([row(1)]);
  sink.task.missedRecords(...GAP);
  expect([await sink.write(), await sink.task.takeSnapshotRequests()]).toEqual([[], ["t"]]);
  await sink.write([row(3, "last 5")]);
  expect([await idsOf(lake), await sink.task.takeSnapshotRequests()]).toEqual([[1], ["t"]]);
  await sink.write([row(2, "open 6"), row(3, "last 6")]);
  await sink.write();
  expect([await idsOf(lake), sink.seen.warning]).toEqual([[2, 3], null]);
});

test("a snapshot that another task has taken before the gap was stored is followed by a new request", async () => {
  const lake = newLake(UPSERT);
  const [idle, other] = [await lake.start([1]), await lake.start()];
  await other.write([row(1)]);
  idle.task.missedRecords([{ topic: "t", partition: 1 }], "records were deleted");
  await idle.task.put([]);
  expect(await idle.task.takeSnapshotRequests()).toEqual(["t"]);
  await other.write([row(2, "last 5", true)]);
  await until(() => idle.task.put([]).then(() => idle.seen.warning.includes("odradek.missed")));
  expect(await idle.task.takeSnapshotRequests()).toEqual(["t"]);
  const position = { topic: "t", partition: 1, offset: 7 };
  await idle.task.flush([position]);
  await (await lake.start()).write([row(3, "last 6", true)]);
  await idle.task.flush([position]);
  expect([await idsOf(lake), idle.seen.warning]).toEqual([[3], null]);
  // The next task does not find the same gap.
  expect((await lake.start([1])).positions).toEqual([position]);
});

test("a sink that starts late shows no row, until the user accepts the gap", async () => {
  const lake = newLake(UPSERT);
  const sink = await lake.start();
  sink.task.missedRecords(...GAP, "start");
  await sink.write([row(7)]);
  expect([await idsOf(lake), sink.seen.warning]).toEqual([[], expect.stringContaining("property odradek.missed")]);
  const { metadata, metadataLocation } = await (await lake.catalog()).load("db.t");
  const { "odradek.missed": _, ...properties } = metadata.properties;
  await Bun.write(metadataLocation.replace(/^file:/, ""), toJson({ ...metadata, properties }));
  await sink.write();
  expect([await idsOf(lake), sink.seen.warning]).toEqual([[7], null]);
});

test("with errors.tolerance=all, the table goes on, and is listed", async () => {
  const lake = newLake({ ...UPSERT, ...TOLERANT });
  const sink = await lake.start();
  sink.task.missedRecords(...GAP);
  await sink.write([row(7)]);
  expect([await idsOf(lake), sink.seen.tables]).toMatchObject([[7], [{ state: "incomplete" }]]);
  expect(await sink.task.takeSnapshotRequests()).toEqual(["t"]);
});

test.each([
  ["start", null],
  ["missed", "Records were missed: in t-0, records were deleted"],
])("a table of other records goes on after a gap of the kind %s", async (kind, warning) => {
  const lake = newLake(UPSERT);
  const sink = await lake.start();
  sink.task.missedRecords(...GAP, kind);
  await sink.write([{ key: { id: 1 }, value: { id: 1 } }]);
  expect([(await lake.rows()).length, sink.seen.warning]).toEqual([1, warning]);
});

test("a table that is ahead of its restored topic asks for a snapshot, and is replaced by it", async () => {
  const lake = newLake({ ...UPSERT, "test.topic.id": "first" });
  await (await lake.start()).write([row(1, "last 5", true), row(2, "done 5"), row(3, "done 5")]);
  lake.restore("second", 1);
  const sink = await lake.start();
  await sink.write();
  expect([await idsOf(lake), await sink.task.takeSnapshotRequests()]).toEqual([[1, 2, 3], ["t"]]);
  await sink.write([row(1, "open 6", true), row(3, "last 6")]);
  await sink.write();
  expect([await idsOf(lake), sink.seen.tables]).toEqual([[1, 3], []]);
});

test("the gap of a restore outlasts a task that ends before it is stored, but not the snapshot", async () => {
  const lake = newLake({ ...UPSERT, "test.topic.id": "first" });
  await (await lake.start()).write([row(1, "last 5", true), row(2, "done 5"), row(3, "done 5")]);
  lake.restore("second", 1);
  await lake.start();
  const sink = await lake.start();
  await sink.write();
  expect(await sink.task.takeSnapshotRequests()).toEqual(["t"]);
  await sink.write([row(1, "open 6", true), row(3, "last 6")]);
  await sink.write();
  const next = await lake.start();
  await next.write();
  expect([await idsOf(lake), await next.task.takeSnapshotRequests()]).toEqual([[1, 3], []]);
});
