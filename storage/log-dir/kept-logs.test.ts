import { expect, test } from "bun:test";
import { Prng } from "../../base/prng.ts";
import { logName } from "../files/names.ts";
import { defaultLogSettings } from "../settings.ts";
import { allBytes, append, finish, fixture } from "../testing/log-fixture.ts";
import { keptSegments } from "./kept-logs.ts";
import { LogDirectory } from "./log-dir.ts";
import { batchesSetAside } from "./set-aside.ts";

const TOPIC_ID = "S7lkWmYJQbS8F3X3Ho0dCw";
const REPLACED = "orders-0.replaced_6_4bb9645a660941b4bc1775f71e8d1d0b_0_6-stray";
const COMMITTED = "orders-0.committed_0123-stray";

/** A stopped node's directory, in which release 0.8 has given a log of six batches that name. */
async function leftByEarlierRelease(name) {
  const { disk, clock, options } = fixture();
  const settingsFor = () => ({ ...defaultLogSettings, segmentBytes: 200, segmentIndexBytes: 800 });
  const run = (work) => finish(clock, work);
  const open = (on = disk) => run(LogDirectory.open({ ...options, disk: on, path: "/data", settingsFor }));
  const directory = await open();
  const log = await run(directory.create("orders", 0, TOPIC_ID));
  const batches = Array.from({ length: 6 }, () => append(log));
  await run(directory.close(1));
  disk.rename("/data/orders-0", `/data/${name}`);
  disk.crash("all");
  return { disk, run, open, batches };
}

test.each([REPLACED, COMMITTED])("startup hides the files of %s, whenever it loses power", async (name) => {
  const { disk, run, open, batches } = await leftByEarlierRelease(name);
  const images = [];
  disk.fault = (_, path) => {
    if (path.includes("-stray")) images.push(disk.crashImage(new Prng(images.length + 1)));
    return null;
  };
  await open();
  expect(images.length).toBeGreaterThan(10);
  for (const image of images) {
    const recordsIn = () => Array.from(batchesSetAside(image, `/data/${name}`), (bytes) => bytes.slice());
    expect(recordsIn()).toEqual(batches);
    const directory = await open(image);
    expect(image.list(`/data/${name}`).filter((file) => !file.name.endsWith(".kept"))).toEqual([]);
    // Apache Kafka creates an empty segment at the log start offset.
    for (const offset of [0, 3]) image.plant(`/data/${name}/${logName(offset)}`, new Uint8Array());
    expect(recordsIn()).toEqual(batches);
    if (name !== REPLACED) continue;
    await run(directory.replaced.restore(directory.replaced.all[0], "orders", 0));
    expect(allBytes(directory.log("orders", 0))).toEqual(new Uint8Array(Buffer.concat(batches)));
  }
});

const copy = { repair: { id: "other" }, log: { flushedOffset: 6 }, endOffset: 6 };

test.each([
  [COMMITTED, { why: "unconfirmed" }, "do not expire"],
  [COMMITTED, { ...copy, why: "copied" }, "its own files"],
  ["orders-0.dropped_1_2_ab-stray", { why: "unfinished" }, "only an operator"],
  [REPLACED, { ...copy, why: "copied", endOffset: 7 }, "fsynced"],
  [REPLACED, { ...copy, why: "copied", repair: { keepsFiles: true } }, "may lack"],
  [REPLACED, { ...copy, why: "passed", repair: { missedElection: true } }, "no election"],
  [REPLACED, { ...copy, why: "passed", repair: { suppliedBatch: true } }, "stay whole"],
])("%s is not deleted with %j", async (name, deletion, message) => {
  const { disk, open } = await leftByEarlierRelease(name);
  await expect((await open()).kept.delete(name, deletion)).rejects.toThrow(message);
  expect(disk.info(`/data/${name}/${logName(0)}.kept`)).not.toBeNull();
});

test.each([0, 3, 4, 6])(
  "a copy that has passed offset %d frees only the segments that end there",
  async (endOffset) => {
    const { disk, run, open } = await leftByEarlierRelease(REPLACED);
    const { kept } = await open();
    const bases = () => keptSegments(disk, `/data/${REPLACED}`).map((path) => Number(/(\d+)\.log/.exec(path)[1]));
    const before = bases();
    expect(before.length).toBeGreaterThan(2);
    await run(kept.delete(REPLACED, { ...copy, why: "passed", endOffset }));
    expect(bases()).toEqual(before.filter((_, n) => (before[n + 1] ?? Infinity) > endOffset));
  },
);

test.each(["copied", "unassigned"])("former files that are %s stay deleted after a power loss", async (why) => {
  const { disk, run, open } = await leftByEarlierRelease(REPLACED);
  const { kept } = await open();
  await run(kept.delete(REPLACED, { ...(why === "copied" && copy), repair: copy.repair, why }));
  expect(disk.crashImage("none").info(`/data/${REPLACED}`)).toBeNull();
  // As after an operator has deleted them.
  for (const again of ["passed", "copied"]) await run(kept.delete(REPLACED, { ...copy, why: again }));
});

test("an unfinished copy of committed records is deleted", async () => {
  const { disk, run, open } = await leftByEarlierRelease(COMMITTED);
  await run((await open()).kept.delete(COMMITTED, { why: "unfinished" }));
  expect(disk.info(`/data/${COMMITTED}`)).toBeNull();
});

test("dropped bytes survive a power loss, and are not mixed with Apache's files", async () => {
  const { disk, run, open, batches } = await leftByEarlierRelease(COMMITTED);
  await run((await open()).kept.keepBytes({ topic: "orders", partition: 0 }, 0, 1, batches[0]));
  const image = disk.crashImage("none");
  const { name } = image.list("/data").find((each) => each.name.includes(".dropped_0_1_"));
  image.plant(`/data/${name}/${logName(1)}`, batches[1]);
  expect(Array.from(batchesSetAside(image, `/data/${name}`), (bytes) => bytes.slice())).toEqual([batches[0]]);
});

test("a later startup does not take Apache's files for kept ones", async () => {
  const { disk, run, open } = await leftByEarlierRelease(COMMITTED);
  await run((await open()).close(1));
  const before = keptSegments(disk, `/data/${COMMITTED}`);
  disk.plant(`/data/${COMMITTED}/${logName(99)}`, new Uint8Array());
  await open();
  expect(keptSegments(disk, `/data/${COMMITTED}`)).toEqual(before);
});
