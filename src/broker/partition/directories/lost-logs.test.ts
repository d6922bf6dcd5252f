/** At startup, a stray log comes back, and a missing log is not replaced by an empty one that could lead. */
import { expect, test } from "bun:test";
import { removeTree } from "../../../../storage/files/remove-tree.ts";
import { batchAt, finish } from "../../../../storage/testing/log-fixture.ts";
import { errorOf } from "../testing/lone-replica.ts";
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
