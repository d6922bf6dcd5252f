/** Power losses at every step of a log's first record. */
import { expect, test } from "bun:test";
import { Prng } from "../../base/prng.ts";
import { FakeClock } from "../../base/testing/fake-clock.ts";
import { MemoryDisk } from "../../base/testing/memory-disk.ts";
import { removeTree } from "../files/remove-tree.ts";
import { defaultLogSettings } from "../settings.ts";
import { batchAt, finish, silent } from "../testing/log-fixture.ts";
import { LogDirectory } from "./log-dir.ts";

const ID = "T7lkWmYJQbS8F3X3Ho0dCw";
const clock = new FakeClock();
const settingsFor = () => defaultLogSettings;
const open = (disk) =>
  finish(clock, LogDirectory.open({ disk, clock, random: new Prng(1), logger: silent, path: "/data", settingsFor }));

test("a mark is durable before the first record is, and never without the log's directory", async () => {
  const disk = new MemoryDisk();
  const directory = await open(disk);
  const images = [];
  let isAcknowledged = false;
  disk.fault = () => {
    images.push({ image: disk.crashImage("none"), isAcknowledged });
    return null;
  };
  const log = await finish(clock, directory.create("orders", 0, ID));
  log.append(batchAt(0), "replication");
  await finish(clock, log.persist(false));
  isAcknowledged = true;
  disk.fault();
  for (const { image, isAcknowledged } of images) {
    const hasDirectory = image.info("/data/orders-0") !== null;
    if (hasDirectory) removeTree(image, "/data/orders-0");
    const isMarked = (await open(image)).marks.has("orders-0", ID);
    expect([isMarked && !hasDirectory, isAcknowledged && !isMarked]).toEqual([false, false]);
  }
});

test("the first records of many logs share a write of the marks, and a torn line hides no later one", async () => {
  const disk = new MemoryDisk();
  await finish(clock, (await open(disk)).close(1));
  const file = disk.open("/data/odradek.logs");
  disk.write(file, 0, [new TextEncoder().encode(`${ID} ord`)]);
  disk.close(file);
  const directory = await open(disk);
  const logs = await finish(clock, Promise.all([0, 1, 2].map((n) => directory.create("orders", n, ID))));
  let writes = 0;
  disk.fault = (operation, path) => {
    if (operation === "write" && path.includes("odradek.logs")) writes++;
    return null;
  };
  for (const log of logs) log.append(batchAt(0), "replication");
  await finish(clock, Promise.all(logs.map((log) => log.persist(false))));
  const image = disk.crashImage("none");
  for (const { name } of logs) removeTree(image, `/data/${name}`);
  expect([writes, (await open(image)).marks.names()]).toEqual([1, ["orders-0", "orders-1", "orders-2"]]);
});
