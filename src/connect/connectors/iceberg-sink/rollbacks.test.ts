/** A table that is rolled back gets the lost records again, or the task stops. */
import { expect, test } from "bun:test";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { RetriableError } from "../../api/errors.ts";
import type { Catalog } from "./catalog/catalog.ts";
import type { Properties } from "./format/metadata.ts";
import { STATE_SNAPSHOT } from "./table/lineage.ts";
import { type Progress, progressIn, rolledBack } from "./table/progress.ts";
import { stateOf } from "./table/state.ts";
import { CHECK_INTERVAL_MS } from "./task.ts";
import { skippableClock } from "./testing/clock.ts";
import { type Lake, lakes, UPSERT } from "./testing/lake.ts";
import { rewriteAndExpire, rollBack, withoutHistory } from "./testing/other-engine.ts";
import { drain, Member } from "./testing/worker.ts";

const lakeWith = lakes();
const skip = skippableClock();
const wait = (): void => skip(CHECK_INTERVAL_MS);
const row = (id: number, to = "db.t") => ({ key: { id }, value: { id, to } });
const idsIn = async (lake: Lake, table?: string) => (await lake.rows(table)).map(({ id }) => Number(id));
const progressOf = async (lake: Lake) => progressIn(await stateOf(await lake.table()), "sink");
const rewrite = async (lake: Lake, times = 1) => {
  for (let done = 0; done < times; done++) await rewriteAndExpire(await lake.table());
};
const restart = async (lake: Lake, wrap?: (catalog: Catalog) => Catalog) => {
  const member = await Member.join(lake, [...lake.log.keys()], wrap);
  await drain(lake, [member]);
  return member;
};

const DYNAMIC = { "iceberg.tables": "", "iceberg.tables.dynamic-enabled": "true", "iceberg.tables.route-field": "to" };
const STATIC = {
  "iceberg.tables": "db.t, db.u",
  "iceberg.tables.route-field": "to",
  "iceberg.table.db.t.route-regex": "db.t",
  "iceberg.table.db.u.route-regex": "db.u",
};
const TRANSFORMED = { "iceberg.tables": "", "odradek.iceberg.namespace": "db", transforms: "rename" };
const FEW_VERSIONS = { "iceberg.tables.auto-create-props.write.metadata.previous-versions-max": "1" };

/** A commit for each of the ids. */
async function written(settings: Properties, ...ids: number[]) {
  const lake = lakeWith(settings);
  const member = await Member.join(lake, [0]);
  for (const id of ids) {
    lake.produce([row(id)]);
    await drain(lake, [member]);
  }
  return { lake, member };
}

/** Publishes the table's metadata with other properties, as the next version. */
async function editProperties(lake: Lake, edit: (properties: Record<string, string>) => void): Promise<void> {
  const { metadata } = await lake.table();
  const properties = { ...metadata.properties };
  edit(properties);
  const version = 1 + Number(readFileSync(`${metadata.location}/metadata/version-hint.text`, "utf8"));
  writeFileSync(`${metadata.location}/metadata/v${version}.metadata.json`, JSON.stringify({ ...metadata, properties }));
}

test.each([
  [0, 1],
  [0, 3],
  [2, 0],
  [1, 2],
])("%d rewrites that expire all snapshots before a rollback, and %d after it", async (before, after) => {
  const { lake, member } = await written({}, 1);
  await rewrite(lake, before);
  lake.produce([row(2)]);
  await drain(lake, [member]);
  await rollBack(await lake.table(), 1);
  await rewrite(lake, after);
  await restart(lake);
  expect(await idsIn(lake)).toEqual([1, 2]);
});

test("a rollback past a merge is found after another engine has expired the snapshots", async () => {
  const { lake } = await written({}, 1, 2, 3, 4, 5, 6, 7, 8);
  expect((await lake.table()).snapshot.summary.operation).toBe("replace");
  await rollBack(await lake.table(), 2);
  await rewrite(lake);
  await restart(lake);
  expect(await idsIn(lake)).toEqual([1, 2, 3, 4, 5, 6, 7, 8]);
});

test("one rewrite after a merge needs no earlier metadata file", async () => {
  const { lake } = await written(FEW_VERSIONS, 1, 2, 3, 4, 5, 6, 7, 8);
  await rewrite(lake);
  for (const entry of (await lake.table()).metadata["metadata-log"]) rmSync(entry["metadata-file"]);
  await restart(lake);
  expect(await idsIn(lake)).toHaveLength(8);
});

test("an earlier metadata file may be compressed, unreadable or gone", async () => {
  const { lake } = await written({}, 1, 2);
  await rollBack(await lake.table(), 1);
  await rewrite(lake);
  const table = await lake.table();
  const { location, "metadata-log": log } = table.metadata;
  writeFileSync(`${location}/0.gz.metadata.json`, Bun.gzipSync(readFileSync(log.at(-1)["metadata-file"])));
  writeFileSync(`${location}/1.metadata.json`, "{");
  const names = ["0.gz.metadata.json", "1.metadata.json", "2.metadata.json"];
  Object.assign(table.metadata, { "metadata-log": names.map((name) => ({ "metadata-file": `${location}/${name}` })) });
  expect(progressIn(await stateOf(table), "sink")["t-0"]).toMatchObject({ offset: 1, lostUntil: 2 });
});

test("the task stops if no file says whether the table was rolled back, and goes on as the error says", async () => {
  const { lake } = await written(FEW_VERSIONS, 1);
  await rewrite(lake, 3);
  lake.produce([row(2)]);
  await expect(restart(lake)).rejects.toThrow(/Cannot tell which records table db.t has.*odradek.state-snapshot/);
  await editProperties(lake, (properties) => delete properties[STATE_SNAPSHOT]);
  await restart(lake);
  expect(await idsIn(lake)).toEqual([1, 2]);
});

test("a catalog that denies access to its earlier metadata files is retried, and the error says how to go on", async () => {
  const { lake } = await written({}, 1);
  await rewrite(lake, 2);
  const table = await lake.table();
  table.files.find = () => Promise.reject(new RetriableError("Access denied"));
  const failure = await stateOf(table).catch((error: unknown) => error);
  expect(failure).toBeInstanceOf(RetriableError);
  expect(`${failure}`).toMatch(/Cannot tell which records table db.t has.*Access denied.*odradek.state-snapshot/);
});

test("a rollback to a snapshot that replaced the table stops the task, as it may have the sink's rows", async () => {
  const { lake, member } = await written({}, 1);
  await rewrite(lake);
  lake.produce([row(2)]);
  await drain(lake, [member]);
  await rollBack(await lake.table(), 1);
  // The snapshot of CREATE OR REPLACE TABLE has no parent.
  const table = await lake.table();
  delete table.snapshot["parent-snapshot-id"];
  await expect(stateOf(table)).rejects.toThrow("rolled back to a snapshot that has no parent");
});

test.each([{ "sequence-number": 1 }, {}, { "parent-snapshot-id": null }])(
  "a rollback to another engine's first snapshot, also of format version 1, has lost all records (%j)",
  async (fields) => {
    const { lake } = await written({}, 1, 2);
    const table = await lake.table();
    const first = { "snapshot-id": 7, summary: { operation: "append" }, ...fields };
    Object.assign(table.metadata, { snapshots: [first], "current-snapshot-id": 7 });
    expect(progressIn(await stateOf(table), "sink")["t-0"]).toMatchObject({ offset: 0, lostUntil: 2 });
  },
);

test("a running task keeps up with another engine's commits, so it has no reason to stop", async () => {
  const { lake, member } = await written(FEW_VERSIONS, 1);
  for (let round = 0; round < 3; round++) {
    await rewrite(lake);
    wait();
    await member.flush();
  }
  wait();
  await member.flush();
  expect((await lake.table()).metadata.snapshots).toHaveLength(2);
  await restart(lake);
  expect(await idsIn(lake)).toEqual([1]);
});

test.each([false, true])("Nessie's properties count, whatever others commit (with parents: %p)", async (shows) => {
  const marks = shows ? { "iceberg.tables.auto-create-props.nessie.catalog.content-id": "1" } : {};
  const { lake } = await written({ ...FEW_VERSIONS, ...marks }, 1);
  await rewrite(lake, 3);
  lake.produce([row(2)]);
  await restart(lake, (catalog) => withoutHistory(catalog, shows));
  expect(await idsIn(lake)).toEqual([1, 2]);
});

test("the task stops if the offsets of many partitions have expired with their snapshot", async () => {
  const lake = lakeWith();
  for (let partition = 0; partition < 20; partition++) lake.produce([row(partition)], partition);
  const member = await restart(lake);
  lake.produce([row(20)]);
  await drain(lake, [member]);
  await rollBack(await lake.table(), 1);
  await rewrite(lake);
  await expect(restart(lake)).rejects.toThrow(
    "rolled back to a snapshot whose value of odradek.offsets.sink has expired",
  );
});

test("a rollback to before a column became a double stops the task, also after a rewrite", async () => {
  const { lake, member } = await written({}, 1);
  lake.produce([{ value: { id: 2, n: 1 } }]);
  await drain(lake, [member]);
  lake.produce([{ value: { id: 3, n: 1.5 } }]);
  await drain(lake, [member]);
  await rollBack(await lake.table(), 2);
  await expect(restart(lake)).rejects.toThrow("rolled back to before a column got another type");
  await rewrite(lake);
  await expect(restart(lake)).rejects.toThrow("rolled back to before a column got another type");
});

test.each([{}, DYNAMIC, STATIC, TRANSFORMED])(
  "a task without new records notices a rollback (%#)",
  async (settings) => {
    const { lake, member } = await written(settings, 1, 2);
    await rollBack(await lake.table(), 1);
    await drain(lake, [member]);
    expect(await idsIn(lake)).toEqual([1]);
    wait();
    await drain(lake, [member]);
    expect([await idsIn(lake), member.seen.rewinds]).toEqual([[1, 2], 1]);
  },
);

test.each([DYNAMIC, STATIC, TRANSFORMED, { ...DYNAMIC, ...UPSERT }])(
  "a task that starts from the group's offsets finds a rollback by itself, once (%#)",
  async (settings) => {
    const { lake } = await written(settings, 1, 2);
    await rollBack(await lake.table(), 1);
    await restart(lake);
    expect([await idsIn(lake), (await restart(lake)).seen.rewinds]).toEqual([[1, 2], 0]);
  },
);

test("with a route field, the partitions of another task stay marked until it has read them again", async () => {
  const lake = lakeWith(DYNAMIC);
  lake.produce([row(1)], 0);
  lake.produce([row(2)], 1);
  const member = await restart(lake);
  lake.produce([row(3, "db.u"), row(4), row(5, "db.u")], 1);
  await drain(lake, [member]);
  await rollBack(await lake.table(), 1);
  await (await lake.start([0])).write([row(6)]);
  await rewrite(lake);
  expect((await progressOf(lake))["t-1"]).toMatchObject({ offset: 1, lostUntil: 4 });
  await restart(lake);
  expect([await idsIn(lake), await idsIn(lake, "db.u")]).toEqual([
    [1, 2, 4, 6],
    [3, 5],
  ]);
  expect((await progressOf(lake))["t-1"]).not.toHaveProperty("lostUntil");
});

test("a partition that has lost no row is read again only once", async () => {
  const lake = lakeWith(DYNAMIC);
  lake.produce([row(1)], 0);
  lake.produce([row(2)], 1);
  const member = await restart(lake);
  lake.produce([row(3)], 0);
  lake.produce([row(4, "db.u")], 1);
  await drain(lake, [member]);
  await rollBack(await lake.table(), 1);
  const second = await Member.join(lake, [1]);
  for (let round = 0; round < 3; round++) {
    await second.read(1);
    wait();
    await second.flush();
  }
  expect([second.seen.rewinds, (await progressOf(lake))["t-1"].lostUntil]).toEqual([1, undefined]);
});

test.each([{}, DYNAMIC])("a rollback to before the first commit reads from where that began (%#)", async (settings) => {
  // Another connector has written the first record, and the group's offset is after it.
  const lake = lakeWith(settings);
  lake.produce([row(1)]);
  const { task, context, positions } = await lake.start();
  Object.assign(context, { connectorName: "other" });
  await task.put(lake.log[0]);
  await task.flush([{ ...positions[0], offset: 1 }]);
  lake.groupOffsets[0] = 1;
  lake.produce([row(2), row(3)]);
  await restart(lake);
  for (const snapshots of [1, 3]) {
    await rollBack(await lake.table(), snapshots);
    await restart(lake);
    expect(await idsIn(lake)).toEqual([1, 2, 3]);
  }
});

test("with a route field, a running task follows a catalog that has taken the properties back too", async () => {
  const { lake, member } = await written(DYNAMIC, 1);
  const before = (await lake.table()).metadata.properties;
  lake.produce([row(2)]);
  await drain(lake, [member]);
  await rollBack(await lake.table(), 1);
  await editProperties(lake, (properties) => Object.assign(properties, before));
  lake.produce([row(3)]);
  await drain(lake, [member]);
  expect(await idsIn(lake)).toEqual([1, 2, 3]);
});

test("a running task also follows a revert to before its own claim", async () => {
  const { lake } = await written(DYNAMIC, 1);
  const before = (await lake.table()).metadata.properties;
  lake.produce([row(2)]);
  const member = await restart(lake);
  await rollBack(await lake.table(), 2);
  await editProperties(lake, (properties) => Object.assign(properties, before));
  lake.produce([row(3)]);
  await drain(lake, [member], wait);
  expect(await idsIn(lake)).toEqual([1, 2, 3]);
});

test.each(["the listing", "another table"])("a failure of %s delays only the search for rollbacks", async (what) => {
  const { lake, member: first } = await written(DYNAMIC, 1);
  lake.produce([row(2, "db.a"), row(3)]);
  await drain(lake, [first]);
  await rollBack(await lake.table(), 1);
  let failingListings = what === "the listing" ? 1_000 : 0;
  const failing = (catalog: Catalog) => {
    const fail = () => Promise.reject(new RetriableError("Status 500"));
    const load = catalog.load.bind(catalog);
    return Object.assign(catalog, {
      list: async () => (failingListings-- > 0 ? fail() : ["db.broken", "db.t"]),
      load: (name: string) => (name === "db.broken" ? fail() : load(name)),
    });
  };
  lake.produce([row(4, "db.a")]);
  const member = await restart(lake, failing);
  expect(await idsIn(lake, "db.a")).toEqual([2, 4]);
  expect(member.seen.logs).toContainEqual(expect.stringMatching(/search for rollbacks.*Status 500/));
  failingListings = 0;
  for (let round = 0; round < 2; round++) {
    wait();
    await drain(lake, [member]);
  }
  expect(await idsIn(lake)).toEqual([1, 3]);
});

test("without the right to list tables, a rollback is found at the table's next record", async () => {
  const { lake } = await written(DYNAMIC, 1, 2);
  await rollBack(await lake.table(), 1);
  const refusing = (catalog: Catalog) => Object.assign(catalog, { list: () => Promise.reject(new Error("Forbidden")) });
  const member = await restart(lake, refusing);
  expect(member.seen.logs).toEqual([expect.stringMatching(/^Cannot list the tables.*Forbidden/)]);
  lake.produce([row(3)]);
  await drain(lake, [member]);
  expect(await idsIn(lake)).toEqual([1, 2, 3]);
});

test("an old table whose offsets are not known stops the task only at its next record", async () => {
  const { lake } = await written({ ...DYNAMIC, ...FEW_VERSIONS }, 1);
  await rewrite(lake, 3);
  lake.produce([row(2, "db.u")]);
  const member = await restart(lake);
  expect(member.seen.logs).toContainEqual(expect.stringContaining("Cannot tell which records table db.t has"));
  lake.produce([row(3)]);
  await expect(drain(lake, [member])).rejects.toThrow("Cannot tell which records table db.t has");
});

test.each<[string, object, object | undefined, boolean, object | null]>([
  ["nothing lost", { offset: 5 }, { offset: 5 }, false, { offset: 5 }],
  ["only claimed", { offset: null }, undefined, true, { offset: null }],
  ["rolled back", { offset: 5, first: 1 }, { offset: 3 }, false, { offset: 3, first: 1, lostUntil: 5 }],
  ["rolled back again", { offset: 4, lostUntil: 9 }, { offset: 3 }, false, { offset: 3, lostUntil: 9 }],
  ["rolled forward", { offset: 3, lostUntil: 5 }, { offset: 5 }, false, { offset: 5 }],
  ["not yet claimed", { offset: 5, first: 2 }, undefined, true, { offset: 2, first: 2, lostUntil: 5 }],
  ["created by 0.4", { offset: 5 }, { offset: null }, true, { offset: 0, lostUntil: 5 }],
  ["taken over by 0.4", { offset: 5 }, { offset: null }, false, null],
])("the progress of a partition after a rollback: %s", (_, latest, restored, isOwn, expected) => {
  const progress = (entry: object | undefined, owner: string) => (entry ? { p: { ...entry, owner } } : {}) as Progress;
  expect(rolledBack(progress(latest, "new"), progress(restored, "old"), isOwn)).toEqual(
    expected && progress(expected, "new"),
  );
});

test("a connector whose topics decide its tables never lists the catalog", async () => {
  const { lake } = await written({}, 1);
  const member = await restart(lake, (catalog) => Object.assign(catalog, { list: () => Promise.reject(new Error()) }));
  wait();
  await member.flush();
  expect(member.seen.logs).toEqual([]);
});
