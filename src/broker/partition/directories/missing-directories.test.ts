/** No empty log takes the place of one in a directory that has left `log.dirs`. */
import { expect, test } from "bun:test";
import { buildBatch } from "../../../../protocol/records/builder.ts";
import { resolveDuplicateLogs } from "../../../../storage/log-dir/duplicate-logs.ts";
import { finish, silent } from "../../../../storage/testing/log-fixture.ts";
import { lostDirectoryIds } from "../../config/lost-directories.ts";
import { TOPIC_ID } from "../testing/lone-replica.ts";
import { TwoDirectories } from "../testing/two-directories.ts";

const alone = { replicas: [1], isr: [1], leader: -1, directories: ["id-c"] };
const lastLeader = { replicas: [1, 2], isr: [], leader: -1, lastKnownElr: [1], directories: ["id-c", "id-d"] };

const missingDirectories = (broker) => broker.replicas.missingLogs().map(({ directoryId }) => directoryId);

/** A broker that has run before, with the log of `orders-0`. */
async function restarted() {
  const earlier = await TwoDirectories.open();
  await earlier.setTopic([{}]);
  for (const directory of earlier.replicas.directories) await finish(earlier.clock, directory.close(1));
  return TwoDirectories.open(earlier.disk);
}

test.each([
  ["an only replica", alone],
  ["a replica of a partition without a leader", lastLeader],
])("%s stays offline, and keeps its directory in the metadata", async (_, role) => {
  const broker = await restarted();
  await broker.setTopic([{}, role]);
  expect(broker.logs()).toEqual(["/a/orders-0"]);
  expect(missingDirectories(broker)).toEqual(["id-c"]);
  expect(broker.replicas.isCorrupt("orders", 1)).toBe(false);
});

test("the replica is copied again once another one leads", async () => {
  const broker = await restarted();
  await broker.setTopic([{}, lastLeader]);
  await broker.setTopic([{}, { ...lastLeader, isr: [2], leader: 2, leaderEpoch: 1, partitionEpoch: 1 }]);
  expect(broker.logs()).toEqual(["/a/orders-0", "/b/orders-1"]);
  expect(missingDirectories(broker)).toEqual([]);
});

test("only a directory in odradek.lost.directory.ids is replaced", async () => {
  const broker = await restarted();
  broker.lostDirectoryIds.push(...lostDirectoryIds("id-x, id-c"));
  await broker.setTopic([{}, alone, { ...alone, directories: ["id-d"] }]);
  expect(broker.logs()).toEqual(["/a/orders-0", "/b/orders-1"]);
  expect(missingDirectories(broker)).toEqual(["id-d"]);
});

test("a log that was copied into another directory is served", async () => {
  const broker = await restarted();
  await broker.setTopic([alone]);
  expect(broker.replicas.get("orders", 0)).toBeDefined();
});

test("a node whose directories are all new awaits the former ones too, until they are given up", async () => {
  const broker = await TwoDirectories.open();
  await broker.setTopic([alone]);
  expect([broker.logs(), missingDirectories(broker)]).toEqual([[], ["id-c"]]);
  await finish(broker.clock, broker.replicas.giveUp(broker.replicas.missingLogs()));
  expect(broker.logs()).toEqual(["/a/orders-0"]);
});

test.each([
  ["longer", 0, 5],
  ["shorter", 0, 1],
  ["beyond the new log's end", 100, 5],
  ["shorter, and has a later start", 1, 1],
])("a directory that was given up returns, with a log that is %s", async (_, start, records) => {
  const broker = await TwoDirectories.open();
  const { directories } = broker.replicas;
  const [old, current] = await finish(
    broker.clock,
    Promise.all(directories.map((each) => each.create("orders", 0, TOPIC_ID))),
  );
  await finish(broker.clock, old.truncateFullyAndStartAt(start));
  const append = (log, count, partitionLeaderEpoch) => {
    const entries = Array.from({ length: count }, () => ({ timestamp: 1, key: null, value: Uint8Array.of(1) }));
    log.append(buildBatch(entries, { baseOffset: log.logEndOffset, partitionLeaderEpoch }), "replication");
    log.updateHighWatermark(log.logEndOffset);
  };
  append(old, records, 0);
  append(current, 3, 2);
  await finish(broker.clock, resolveDuplicateLogs(directories, silent));
  expect(broker.logs()).toEqual(["/a/orders-0-stray", "/b/orders-0"]);
  expect([current.logStartOffset, current.logEndOffset]).toEqual([0, 3]);
});

test.each([
  [0, "/a/orders-0-stray", "/b/orders-0"],
  [1, "/a/orders-0", "/b/orders-0-stray"],
])("directory %d returns with the log of a deleted topic of the same name", async (returning, ...logs) => {
  const broker = await TwoDirectories.open();
  const { directories } = broker.replicas;
  for (const [index, directory] of directories.entries()) {
    const topicId = index === returning ? "4L6g3nShT-eMCtK--X86sw" : TOPIC_ID;
    const log = await finish(broker.clock, directory.create("orders", 0, topicId));
    if (index === returning) await finish(broker.clock, log.truncateFullyAndStartAt(100));
  }
  await finish(broker.clock, resolveDuplicateLogs(directories, silent));
  const current = directories[1 - returning].log("orders", 0);
  await broker.setTopic([{ ...alone, directories: [returning === 0 ? "id-b" : "id-a"] }]);
  expect(broker.logs()).toEqual(logs);
  expect(broker.replicas.get("orders", 0).log === current).toBe(true);
});
