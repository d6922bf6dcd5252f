/** How the replica manager creates, removes and stops replicas, and what it does periodically. */
import { expect, test } from "bun:test";
import { HIGH_WATERMARKS_FILE, readOffsets } from "../../../storage/files/checkpoint.ts";
import { logName } from "../../../storage/files/names.ts";
import { batchAt, finish } from "../../../storage/testing/log-fixture.ts";
import { errorOf, TOPIC_ID } from "./testing/lone-replica.ts";
import { TwoDirectories } from "./testing/two-directories.ts";
import { ParkedFetch } from "./waiters.ts";

const OTHER_ID = "T7lkWmYJQbS8F3X3Ho0dCw";
const led = { replicas: [1, 2], isr: [1, 2] };
const followed = { ...led, leader: 2 };
const elsewhere = { replicas: [2], isr: [2], leader: 2, partitionEpoch: 1 };

test.each([
  [null, "UNKNOWN_TOPIC_OR_PARTITION"],
  [[elsewhere], "NOT_LEADER_OR_FOLLOWER"],
] as const)("when the topic becomes %j, the log is deleted and requests get %s", async (roles, error) => {
  const broker = await TwoDirectories.open();
  const { replicas } = broker;
  replicas.start();
  await broker.registerSecondBroker();
  await broker.setTopic([followed]);
  const replica = replicas.online("orders", 0);
  expect([...replicas.topicTraffic()]).toEqual([["orders", replicas.trafficOf("orders")]]);
  await broker.setTopic(roles);
  expect([errorOf(() => replicas.online("orders", 0)), replica.unavailable]).toEqual([error, error]);
  expect([broker.logs(), broker.sent.closes, [...replicas.topicTraffic()]]).toEqual([["/a/orders-0-delete"], 1, []]);
  expect(replicas.trafficOf("orders") === replicas.traffic).toBe(roles === null);
});

test("a topic that is created again under its name starts empty", async () => {
  const broker = await TwoDirectories.open();
  await broker.setTopic([{}]);
  broker.replicas.online("orders", 0).append(batchAt(0), 1, "client");
  await broker.setTopic([{}], OTHER_ID);
  expect(broker.replicas.online("orders", 0)).toMatchObject({ topicId: OTHER_ID, logEndOffset: 0 });
  expect(broker.replicas.getById(TOPIC_ID, 0)).toBeUndefined();
});

test("in a topic that is created again, a producer goes on with its next sequence, and no batch overtakes", async () => {
  const broker = await TwoDirectories.open();
  const send = (producerId: number, baseSequence: number) => {
    const bytes = batchAt(0, { producerId, producerEpoch: 0, baseSequence });
    return errorOf(() => broker.replicas.online("orders", 0).append(bytes, 1, "client"));
  };
  await broker.setTopic([{}]);
  send(7, 0);
  await broker.setTopic([{}], OTHER_ID);
  expect([send(7, 2), send(8, 1)]).toEqual(["NOT_ENOUGH_REPLICAS", "NOT_ENOUGH_REPLICAS"]);
  expect([send(7, 1), send(7, 2), send(8, 0), send(8, 1)]).toEqual([null, null, null, null]);
  await broker.setTopic([elsewhere]);
  await broker.setTopic([{}], OTHER_ID);
  expect(send(7, 9)).toBeNull(); // this broker had no replica of the deleted log
});

test.each([
  [TOPIC_ID, ["/a/orders-0", "/b/orders-1-stray"]],
  [OTHER_ID, ["/a/orders-0", "/a/orders-0-stray", "/b/orders-1-stray"]],
])("after a restart with the topic id %s and one partition, the logs are %j", async (id, expected) => {
  const before = await TwoDirectories.open();
  await before.setTopic([{}, {}]);
  for (const directory of before.replicas.directories) await finish(before.clock, directory.close(1));
  const broker = await TwoDirectories.open(before.disk);
  await broker.setTopic([{}], id);
  broker.replicas.start();
  await broker.run();
  expect(broker.logs()).toEqual(expected);
});

test("followers fetch only once the metadata is current, and begin again with each leader epoch", async () => {
  const broker = await TwoDirectories.open();
  await broker.registerSecondBroker();
  await broker.setTopic([followed, led]);
  expect(broker.sent.fetches).toBe(0);
  broker.replicas.start();
  await broker.setTopic([{ ...followed, partitionEpoch: 1 }, led]);
  expect(broker.sent).toMatchObject({ fetches: 1, closes: 0 });
  await broker.setTopic([{ ...led, leaderEpoch: 1, partitionEpoch: 2 }, led]);
  expect(broker.sent).toMatchObject({ fetches: 1, closes: 1 });
});

test.each([
  [led, true],
  [{}, false],
  [followed, false],
])("a new partition with %j completes the parked fetches of followers: %p", async (role, isWoken) => {
  const broker = await TwoDirectories.open();
  let wakes = 0;
  const parkFollower = () => broker.replicas.parkedFollowers.add(new ParkedFetch(1, () => wakes++));
  parkFollower();
  await broker.setTopic([role]);
  parkFollower();
  await broker.setTopic([{ ...role, partitionEpoch: 1 }]);
  expect(wakes).toBe(isWoken ? 1 : 0);
});

test("the high watermark stops waiting for a joining follower as soon as that is fenced", async () => {
  const broker = await TwoDirectories.open();
  await broker.registerSecondBroker();
  await broker.setTopic([{ ...led, isr: [1] }]);
  const replica = broker.replicas.online("orders", 0);
  replica.followers?.progressOf(2)?.wasCaughtUpAt(broker.clock.ticksMs());
  Object.assign(replica.followers?.progressOf(2) ?? {}, { brokerEpoch: 20 });
  replica.append(batchAt(0), -1, "client");
  await broker.run();
  expect(replica.highWatermark).toBe(0);
  await broker.registerSecondBroker({ fenced: true });
  expect(replica.highWatermark).toBe(1);
});

test("periodic tasks checkpoint high watermarks, shrink the ISR and apply retention, until the shutdown", async () => {
  const broker = await TwoDirectories.open();
  const { replicas, clock, disk } = broker;
  await broker.setTopic([{}, led]);
  replicas.start();
  const [old, lagging] = [replicas.online("orders", 0), replicas.online("orders", 1)];
  for (const replica of [old, lagging]) replica.append(batchAt(0, { timestamp: 1 }), -1, "client");
  await clock.run(6_000, 100);
  expect([...(readOffsets(disk, `/a/${HIGH_WATERMARKS_FILE}`) ?? [])]).toEqual([["orders-0", 1]]);
  expect([old.log.logStartOffset, broker.sent.proposals]).toEqual([0, 0]);
  await clock.run(40_000, 1_000);
  expect([old.log.logStartOffset, broker.sent.proposals]).toEqual([1, 1]);
  old.log.append(batchAt(1, { timestamp: 1 }), "replication");
  await finish(clock, replicas.stop());
  await broker.setTopic([{}, led, {}]);
  await clock.run(600_000, 30_000);
  expect([old.highWatermark, old.log.logStartOffset, old.unavailable]).toEqual([2, 1, "NOT_LEADER_OR_FOLLOWER"]);
  expect(replicas.partitionCount).toBe(2);
});

test("a failed directory takes only its own partitions offline, and ends their fetching", async () => {
  const broker = await TwoDirectories.open();
  broker.replicas.start();
  await broker.registerSecondBroker();
  await broker.setTopic([{}, followed]);
  await broker.fail("/b");
  await broker.registerSecondBroker();
  expect([...broker.replicas.all()].map(({ unavailable }) => unavailable)).toEqual([null, "KAFKA_STORAGE_ERROR"]);
  expect(broker.sent.closes).toBe(1);
});

test("a log that a full disk kept from being created is created later", async () => {
  const broker = await TwoDirectories.open();
  broker.replicas.start();
  broker.disk.fault = (operation) => (operation === "makeDirectory" ? "ENOSPC" : null);
  await broker.setTopic([{}]);
  expect(errorOf(() => broker.replicas.online("orders", 0))).toBe("KAFKA_STORAGE_ERROR");
  broker.disk.fault = () => null;
  await broker.clock.run(6_000, 100);
  expect([broker.replicas.online("orders", 0).isLeader, broker.replicas.unloadedCount]).toEqual([true, 0]);
});

test("metadata updates wait for earlier work, also work that fails", async () => {
  const broker = await TwoDirectories.open();
  const work = Promise.withResolvers<void>();
  const failed = broker.replicas.betweenUpdates(() => work.promise).catch(() => "failed");
  const unchanged = { after: broker.image, createdTopics: [], deletedTopics: [], changedTopics: [] };
  const applied = broker.replicas.apply(unchanged);
  await broker.run();
  expect(Bun.peek.status(applied)).toBe("pending");
  work.reject(new Error("failed"));
  expect([await failed, await applied]).toEqual(["failed", undefined]);
  await broker.setTopic(null);
  expect(broker.replicas.apply({ ...unchanged, after: broker.image })).toBeUndefined();
});

test("a log that failed to load is offline, and is deleted with its topic", async () => {
  const before = await TwoDirectories.open();
  await before.setTopic([{}]);
  before.replicas.online("orders", 0).append(batchAt(0), 1, "client");
  await before.run();
  for (const directory of before.replicas.directories) await finish(before.clock, directory.close(1));
  before.disk.plant(`/a/orders-0/${logName(0)}`, new Uint8Array(0));
  const broker = await TwoDirectories.open(before.disk);
  await broker.setTopic([{}]);
  const { replicas } = broker;
  expect([replicas.isCorrupt("orders", 0), errorOf(() => replicas.online("orders", 0))]).toEqual([
    true,
    "KAFKA_STORAGE_ERROR",
  ]);
  await broker.setTopic(null);
  expect([replicas.isCorrupt("orders", 0), broker.logs()]).toEqual([false, ["/a/orders-0-delete"]]);
});
