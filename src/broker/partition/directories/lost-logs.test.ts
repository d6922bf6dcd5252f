/** At startup, a stray log comes back, and a missing log is not replaced by an empty one that could lead. */
import { expect, test } from "bun:test";
import { removeTree } from "../../../../storage/files/remove-tree.ts";
import { batchAt, finish } from "../../../../storage/testing/log-fixture.ts";
import { LOST_DIRECTORY } from "../../metadata/image.ts";
import { errorOf, TOPIC_ID } from "../testing/lone-replica.ts";
import { TwoDirectories } from "../testing/two-directories.ts";

const OTHER_ID = "T7lkWmYJQbS8F3X3Ho0dCw";
const lastLeader = { replicas: [1, 2], isr: [], leader: -1, lastKnownElr: [1] };
const follower = { replicas: [1, 2], isr: [2], leader: 2, leaderEpoch: 1, partitionEpoch: 1 };

async function append(broker: TwoDirectories, count: number): Promise<void> {
  for (let n = 0; n < count; n++) broker.replicas.online("orders", 0).append(batchAt(0), 1, "client");
  await broker.run();
}

async function stopped(broker: TwoDirectories) {
  for (const directory of broker.replicas.directories) await finish(broker.clock, directory.close(1));
  return broker.disk;
}

async function withRecords() {
  const broker = await TwoDirectories.open();
  await broker.setTopic([{}]);
  await append(broker, 3);
  return broker;
}

/** As 0.5 left it after a startup as a controller only. With `later`, it then served the partition with a new log. */
async function withStray(later: number | null) {
  const broker = await withRecords();
  const [directory] = broker.replicas.directories;
  await finish(broker.clock, directory.markStray("orders", 0));
  if (later === null) return stopped(broker);
  const log = await finish(broker.clock, directory.create("orders", 0, broker.replicas.online("orders", 0).topicId));
  for (let offset = 0; offset < later; offset++) log.append(batchAt(offset), "replication");
  return stopped(broker);
}

test.each([
  ["the only replica has no log", null, {}, 3],
  ["the only replica has an empty log", 0, {}, 3],
  ["the only replica has newer records", 1, {}, 1],
  ["the last leader has no log", null, lastLeader, 3],
  ["the last leader has an empty log, which the others have copied", 0, lastLeader, 0],
  ["a follower outside the ISR has no log", null, follower, 0],
])("a stray of 3 records, where %s", async (_, later, role, endOffset) => {
  let broker = await TwoDirectories.open(await withStray(later));
  await broker.setTopic([role]);
  expect(broker.replicas.online("orders", 0).logEndOffset).toBe(endOffset);
  expect(broker.logs().includes("/a/orders-0-stray")).toBe(endOffset !== 3);
  broker = await TwoDirectories.open(await stopped(broker));
  await broker.setTopic([role]);
  expect(broker.replicas.online("orders", 0).logEndOffset).toBe(endOffset);
});

test("a stray comes back once the newer log has been moved away", async () => {
  const disk = await withStray(5);
  removeTree(disk, "/a/orders-0");
  const broker = await TwoDirectories.open(disk);
  await broker.setTopic([lastLeader]);
  expect(broker.replicas.online("orders", 0).logEndOffset).toBe(3);
});

test("the stray of a deleted topic does not come back in a new one of the same name", async () => {
  const broker = await TwoDirectories.open(await withStray(null));
  await broker.setTopic([{}], OTHER_ID);
  expect(broker.replicas.online("orders", 0).logEndOffset).toBe(0);
});

test("a replica whose directory was deleted is offline until another one leads", async () => {
  const disk = await stopped(await withRecords());
  removeTree(disk, "/a/orders-0");
  const broker = await TwoDirectories.open(disk);
  const state = () => [broker.replicas.isCorrupt("orders", 0), broker.logs()];
  await broker.setTopic([lastLeader]);
  broker.replicas.start();
  await broker.setTopic([{ ...lastLeader, leader: 1, isr: [1] }]);
  expect(errorOf(() => broker.replicas.online("orders", 0))).toBe("KAFKA_STORAGE_ERROR");
  expect(state()).toEqual([true, []]);
  await broker.setTopic([follower]);
  expect(state()).toEqual([false, ["/a/orders-0"]]);
});

test.each([
  ["was there before", false],
  ["is created during the startup", true],
])("on a new disk with the id that a replica is assigned to, a partition that %s", async (_, isCreated) => {
  const broker = await TwoDirectories.open();
  if (isCreated) await broker.registerSecondBroker();
  await broker.setTopic([{ replicas: [1, 2], isr: [1, 2], directories: ["id-a", "other"] }]);
  expect(broker.logs()).toEqual(isCreated ? ["/a/orders-0"] : []);
});

const MARKS = "/a/odradek.logs";

/** Starts a broker on the disk, without the directory of orders-0. */
async function withoutLog(disk, role = {}, id = TOPIC_ID) {
  removeTree(disk, "/a/orders-0");
  const broker = await TwoDirectories.open(disk);
  await broker.setTopic([role], id);
  broker.replicas.start();
  await broker.run();
  return broker;
}

const missingPaths = (broker: TwoDirectories) => broker.replicas.missingLogs().map(({ path }) => path);

test("a log is missed from its first durable record on, until it is given up, and then again", async () => {
  let broker = await TwoDirectories.open();
  await broker.setTopic([{}]);
  for (let round = 0; round < 2; round++) {
    await append(broker, 1);
    expect(broker.replicas.online("orders", 0).log.durableOffset).toBe(1);
    broker = await withoutLog(broker.disk.crashImage("none"));
    broker = await TwoDirectories.open(broker.disk.crashImage("none"));
    await broker.setTopic([{}]);
    expect(missingPaths(broker)).toEqual(["/a/orders-0"]);
    await finish(broker.clock, broker.replicas.giveUp(broker.replicas.missingLogs()));
    broker = await TwoDirectories.open(broker.disk.crashImage("none"));
    await broker.setTopic([{}]);
    expect(broker.replicas.online("orders", 0).logEndOffset).toBe(0);
  }
});

test("a log is not given up while another replica may have records", async () => {
  const broker = await withoutLog(await stopped(await withRecords()), lastLeader);
  const giveUp = () => finish(broker.clock, broker.replicas.giveUp(broker.replicas.missingLogs()));
  await giveUp();
  expect(broker.logs()).toEqual([]);
  await broker.setTopic([{ ...lastLeader, directories: [LOST_DIRECTORY, LOST_DIRECTORY] }]);
  await giveUp();
  expect(broker.logs()).toEqual(["/a/orders-0"]);
});

test("a partition that never had a record, and a topic that was created again, start empty", async () => {
  const unused = await TwoDirectories.open();
  await unused.setTopic([{}]);
  expect((await withoutLog(await stopped(unused))).logs()).toEqual(["/a/orders-0"]);
  const crashed = (await withRecords()).disk.crashImage("none");
  expect((await withoutLog(crashed, {}, OTHER_ID)).logs()).toEqual(["/a/orders-0"]);
});

test("the logs of an earlier release are marked at startup, or missed after its clean shutdown", async () => {
  const disk = await stopped(await withRecords());
  const earlier = () => {
    const image = disk.crashImage("none");
    image.unlink(MARKS);
    return image;
  };
  expect(missingPaths(await withoutLog(earlier()))).toEqual(["/a/orders-0"]);
  const upgraded = await TwoDirectories.open(earlier());
  expect(missingPaths(await withoutLog(upgraded.disk.crashImage("none")))).toEqual(["/a/orders-0"]);
});

test("without a file of marks, the checkpoint shows a lost log after a crash too", async () => {
  const restarted = await TwoDirectories.open(await stopped(await withRecords()));
  const image = restarted.disk.crashImage("none");
  image.unlink(MARKS);
  expect(missingPaths(await withoutLog(image))).toEqual(["/a/orders-0"]);
});

test("the mark of a replica that another program has deleted is dropped", async () => {
  const broker = await withoutLog((await withRecords()).disk.crashImage("none"), { ...follower, replicas: [2] });
  expect([missingPaths(broker), broker.replicas.directories[0].marks.names()]).toEqual([[], []]);
});

test("a new disk is still new after a crash before its first metadata", async () => {
  const broker = await TwoDirectories.open((await TwoDirectories.open()).disk.crashImage("none"));
  await broker.setTopic([{ directories: ["id-a"] }]);
  expect(missingPaths(broker)).toEqual(["/a/orders-0"]);
});
