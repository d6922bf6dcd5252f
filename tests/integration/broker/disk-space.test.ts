/** Tight disks, the disk budget and unread records, on a whole node in memory. */
import { afterEach, expect, spyOn, test } from "bun:test";
import { Prng } from "../../../base/prng.ts";
import { seedCount } from "../../../base/testing/long.ts";
import { MemoryStore } from "../../../base/testing/memory-store.ts";
import { seedsOf } from "../../../base/testing/model.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { ConsumerGroupHeartbeat } from "../../../protocol/generated/consumer-group-heartbeat.ts";
import { JoinGroup } from "../../../protocol/generated/join-group.ts";
import { asNode, nodeClient } from "../../../src/broker/internode/node-client.ts";
import { alterOffsets } from "../../../src/client/admin/groups.ts";
import { alterShareGroupOffsets } from "../../../src/client/admin/share-groups.ts";
import { encodeSubscription } from "../../../src/client/requests/consumer-protocol.ts";
import { metricsOf } from "../../../src/services/metrics/metrics.ts";
import { severityOf } from "../../../src/services/status/verdict/finding.ts";
import { spaceRules } from "../../../src/services/status/verdict/space-rules.ts";
import { alterCluster, alterTopic, createTopic, deleteRecords, fetch, produce, record } from "./support/admin.ts";
import { MemoryNode } from "./support/memory-node.ts";
import { readAll, start as startTiered, tiered } from "./support/tiered-node.ts";

const AGE = "odradek.disk.budget.min.age.ms";
const SMALL = {
  "offsets.topic.num.partitions": "3",
  "share.coordinator.state.topic.num.partitions": "1",
  "share.coordinator.state.topic.replication.factor": "1",
  "share.coordinator.state.topic.min.isr": "1",
};
const BUDGET = { ...SMALL, "odradek.disk.budget": "2MB" };

let node = null;
afterEach(async () => {
  expect(node.fatal).toBeNull();
  await node.stop();
});

const logOf = (topic) => node.broker.services.replicas.get(topic, 0).log;
const wait = (ms) => node.clock.run(ms, 50);

async function send(topic, bytes = 20_000) {
  const key = Buffer.from(String(logOf(topic).logEndOffset));
  return (await produce(node, topic, { records: [{ ...record(node, bytes), key }] })).error === "NONE";
}

async function fill(topic, bytes = 20_000) {
  while (await send(topic, bytes)) await wait(100);
  return logOf(topic).logEndOffset;
}

function commit(group, topic, offset) {
  const client = nodeClient({ ...asNode(node.broker.services, "test"), peers: null });
  const alter = group === "queue" ? alterShareGroupOffsets : alterOffsets;
  return node.until(alter(client, group, [{ topic, partition: 0, offset }]));
}

async function findingsOf(mayDescribe = () => true) {
  const space = await node.until(node.broker.services.space.describe());
  return spaceRules({ nodes: [{ id: 1, report: { space } }], mayDescribe, connection: "" });
}

async function findings(mayDescribe) {
  const found = await findingsOf(mayDescribe);
  return found.map((each) => `${severityOf(each)} ${each.code}: ${each.message}`).join("\n");
}

test.each([
  ["DeleteRecords", (end) => deleteRecords(node, "t", end - 15), 15],
  ["retention.bytes", () => alterTopic(node, "t", { "retention.bytes": "10000000" }), 40],
  ["retention.ms", () => alterTopic(node, "t", { "retention.ms": "60000" }), 10],
])("%s frees a full disk whose records are all in the active segment", async (_, giveUp, keptMin) => {
  node = await MemoryNode.start();
  await createTopic(node, "t");
  node.disk.capacityBytes -= node.disk.space("/data").usableBytes - 30e6;
  await wait(1_000);
  for (let n = 0; n < 70; n++) await send("t", 250_000);
  await wait(61_000);
  expect(await findings()).toMatch(/^risk disk-filling: .* rejected in 1 minute\. Largest topics: t \(17.5 MB\)/);
  expect(node.lines.join("\n")).toContain("producers will be rejected in");
  const end = await fill("t", 250_000);
  const last = await fetch(node, "t", end - 1);
  await giveUp(end);
  await wait(15_000);
  expect(await fetch(node, "t", end - 1)).toEqual(last);
  expect(logOf("t").logStartOffset).toBeLessThanOrEqual(end - keptMin);
  for (let n = 0; n < 40; n++) expect(await send("t", 250_000)).toBe(true);
});

async function onDiskOf(bytes, configs, settings = {}) {
  node = await MemoryNode.start(settings);
  await createTopic(node, "t", configs);
  node.disk.capacityBytes -= node.disk.space("/data").usableBytes - bytes;
  await wait(1_000);
}

const logged = (text) => node.lines.filter((line) => line.includes(text));

test("on a disk at 85 %, a topic at its retention age keeps its log start until a segment expires", async () => {
  await onDiskOf(30e6, { "retention.ms": "50000" });
  for (let n = 0; n < 100; n++) {
    await send("t", 250_000);
    await wait(500);
  }
  await wait(30_000);
  expect(logOf("t").logStartOffset).toBe(0);
});

test("no segment is split while whole ones keep the disk from filling", async () => {
  const configs = { "retention.bytes": "23000000", "segment.bytes": "2400000", "file.delete.delay.ms": "0" };
  await onDiskOf(30e6, configs, { "log.retention.check.interval.ms": "1000" });
  for (let n = 0; n < 200; n++) {
    expect(await send("t", 250_000)).toBe(true);
    await wait(400);
  }
  expect(logged("Split a segment")).toEqual([]);
});

test("a steady producer is never rejected on a disk that is smaller than a segment", async () => {
  await onDiskOf(30e6, { "retention.bytes": "5000000" });
  for (let n = 0; n < 200; n++) {
    expect(await send("t", 250_000)).toBe(true);
    await wait(1_000);
  }
});

test("under a snapshot, a split stops after its first piece, and goes on when the snapshot is deleted", async () => {
  await onDiskOf(30e6);
  await fill("t", 100_000);
  const { disk } = node;
  const [truncate, { capacityBytes }, before] = [disk.truncate.bind(disk), disk, disk.space("/data").usableBytes];
  const snapshot = spyOn(disk, "truncate").mockImplementation((file, bytes) => {
    const { usableBytes } = disk.space("/data");
    truncate(file, bytes);
    disk.capacityBytes -= disk.space("/data").usableBytes - usableBytes;
  });
  await alterTopic(node, "t", { "retention.bytes": "10000000" });
  await wait(120_000);
  expect(disk.space("/data").usableBytes).toBeGreaterThan(before * 0.6);
  expect([logOf("t").logStartOffset, logged("A snapshot of the file system").length]).toEqual([0, 1]);
  snapshot.mockRestore();
  disk.capacityBytes = capacityBytes;
  await wait(30_000);
  expect(logOf("t").sizeBytes).toBeLessThan(10.2e6);
});

const seeds = seedsOf(seedCount(3, 40));

// The model: a record may go once it has the minimum age and every group of its topic has passed it.
test.each(seeds)("seed %d: the budget deletes only what the model allows, and enough of it", async (seed) => {
  const random = new Prng(seed);
  node = await MemoryNode.start(BUDGET);
  const topics = [
    { name: "a", configs: { [AGE]: "0" }, offsets: { one: 0, two: 0 }, minAgeMs: 0 },
    { name: "b", configs: { [AGE]: "20000" }, offsets: { one: 0, queue: 0 }, minAgeMs: 20_000 },
    { name: "no-group", configs: { [AGE]: "0" }, offsets: {} },
    { name: "not-opted-in", configs: {}, offsets: { one: 0 } },
    { name: "compacted", configs: { [AGE]: "0", "cleanup.policy": "compact,delete" }, offsets: { one: 0 } },
    { name: "protected", configs: { [AGE]: "0" }, offsets: { one: 0 } },
  ].map((each) => ({ minAgeMs: Infinity, ...each, times: [], mayStartAt: 0 }));
  const move = async (topic, group, offset) => {
    await commit(group, topic.name, offset);
    topic.offsets[group] = offset;
  };
  const write = async ({ name, times }) => {
    const nowMs = node.clock.nowMs();
    if (await send(name)) times.push(nowMs);
  };
  const check = () => {
    for (const topic of topics) {
      const old = topic.times.filter((timeMs) => node.clock.nowMs() - timeMs >= topic.minAgeMs).length;
      topic.mayStartAt = Math.max(topic.mayStartAt, Math.min(old, ...Object.values(topic.offsets)));
      expect(logOf(topic.name).logStartOffset, topic.name).toBeLessThanOrEqual(topic.mayStartAt);
    }
    // 104 % of the budget, and a batch of each topic.
    expect(topics.reduce((sum, { name }) => sum + logOf(name).sizeBytes, 0)).toBeLessThan(2_121_000);
  };
  for (const topic of topics) {
    await createTopic(node, topic.name, topic.configs);
    for (let n = 0; n < 3; n++) await write(topic);
    for (const group of Object.keys(topic.offsets)) await move(topic, group, 3);
  }
  await alterCluster(node, { "odradek.topic.policy.keep": JSON.stringify({ topics: "protected", protect: true }) });
  for (let step = 0; step < 80; step++) {
    const topic = topics[random.below(2)];
    for (let n = random.below(12); n > 0; n--) await write(topic);
    check();
    await move(topic, Object.keys(topic.offsets)[random.below(2)], Math.max(0, topic.times.length - random.below(20)));
    await wait(random.below(1_500));
    check();
  }
  for (const topic of topics)
    for (const group of Object.keys(topic.offsets)) await move(topic, group, topic.times.length);
  await wait(30_000);
  check();
  expect(topics[0].times.length + topics[1].times.length).toBeGreaterThan(150);
  for (let n = 0; n < 15; n++) expect(await send("a")).toBe(true);
});

async function withReader(settings = BUDGET) {
  node = await MemoryNode.start(settings);
  await createTopic(node, "t", { [AGE]: "0" });
  await commit("billing", "t", 0);
}

test("a stopped group is named before writes are rejected, and they go on when it returns", async () => {
  await withReader();
  for (let n = 0; n < 85; n++) await send("t");
  await wait(2_000);
  expect(await findings()).toMatch(/^risk budget-filling: .*Group billing has not read 1.7 MB/);
  expect(await findings(() => false)).not.toMatch(/billing|Largest/);
  const end = await fill("t");
  expect(await findings()).toStartWith("problem budget-reached");
  await commit("billing", "t", end);
  await wait(2_000);
  expect(await send("t")).toBe(true);
  expect(await findings()).not.toMatch(/risk|problem/);
});

test("a full budget rejects another topic's valid records only with a retriable error, until the group returns", async () => {
  await withReader();
  await createTopic(node, "other");
  const end = await fill("t");
  const errors = [];
  for (let n = 0; n < 200; n++) errors.push((await produce(node, "other", { records: [record(node, 500)] })).error);
  expect(new Set(errors)).toEqual(new Set(["NONE", "KAFKA_STORAGE_ERROR"]));
  await commit("billing", "t", end);
  await wait(2_000);
  expect(await send("other")).toBe(true);
});

test("the finding has the command that deletes a stopped group", async () => {
  await withReader();
  await commit("-old job", "t", 0);
  await commit("billing", "t", await fill("t"));
  await wait(2_000);
  expect((await findingsOf()).map(({ commands }) => commands)).toEqual([
    ["odradek consumer-groups --delete --group='-old job'"],
  ]);
});

test("a group is not offered for deletion if its coordinator does not report whether it has members", async () => {
  await withReader();
  const { groups } = node.broker.services;
  const readingGroups = groups.readingGroups.bind(groups);
  spyOn(groups, "readingGroups").mockImplementation(function* (...args) {
    return (yield* readingGroups(...args)).map(({ hasMembers: _, ...asInRc1 }) => asInRc1);
  });
  await fill("t");
  await wait(2_000);
  const [{ fix, commands }] = await findingsOf();
  expect(fix).toStartWith("Start or speed up the consumers of group billing.");
  expect(commands).toBeUndefined();
});

test("many groups are named although each holds little", async () => {
  node = await MemoryNode.start(BUDGET);
  for (let n = 0; n < 20; n++) {
    await createTopic(node, `t${n}`, { [AGE]: "0" });
    await commit(`g${n}`, `t${n}`, 0);
    await send(`t${n}`, 100_000);
  }
  await wait(2_000);
  expect(await findings()).toMatch(/^problem budget-reached: .*Group g\d+ has not read 100/);
});

test("a topic's only group, which never commits, is named", async () => {
  node = await MemoryNode.start(BUDGET);
  await createTopic(node, "t", { [AGE]: "0" });
  await createTopic(node, "first");
  await commit("other", "first", 0); // creates the offsets topic
  await join("console", "consumer");
  await fill("t");
  await wait(2_000);
  const [{ message, fix }] = await findingsOf();
  expect(message).toContain("Group console has members, but has not committed 2.0 MB");
  expect(fix).toStartWith("Let the consumers of group console commit, or stop or restart them.");
});

/** The group then waits for its assignment. */
function join(groupId, protocolType, topics = ["t", "first"]) {
  const protocols = [{ name: "range", metadata: encodeSubscription(topics, [], -1, null) }];
  const timeouts = { sessionTimeoutMs: 60_000, rebalanceTimeoutMs: 60_000 };
  return node.call(JoinGroup, 3, {
    groupId,
    memberId: "",
    groupInstanceId: null,
    protocolType,
    protocols,
    ...timeouts,
  });
}

test.each([
  ["Connect's workers", "connect", ["t"]],
  ["another topic's group", "consumer", ["other"]],
])("a rebalance of %s does not stop the budget", async (_, protocolType, topics) => {
  await withReader();
  const end = await fill("t");
  await join("workers", protocolType, topics);
  await commit("billing", "t", end);
  await wait(2_000);
  expect(await send("t")).toBe(true);
});

test.each([
  [
    "a group that has offsets only in its other topic is rebalancing",
    async () => {
      await createTopic(node, "first");
      await commit("both", "first", 0);
      await join("both", "consumer");
    },
  ],
  [
    "a coordinator is loading",
    () =>
      spyOn(node.broker.services.groups, "readingGroups").mockImplementation(() => {
        throw new KafkaError("COORDINATOR_LOAD_IN_PROGRESS");
      }),
  ],
  [
    "a group's partition is not served",
    async () => {
      const { groups } = node.broker.services;
      const other = ["x", "y"].find((id) => groups.partitionFor(id) !== groups.partitionFor("billing"));
      await commit(other, "t", 0);
      groups.onResignation(groups.partitionFor(other), null);
    },
  ],
  [
    "a member has not committed yet",
    () =>
      node.call(ConsumerGroupHeartbeat, 0, {
        groupId: "new",
        memberId: "",
        memberEpoch: 0,
        instanceId: null,
        rackId: null,
        rebalanceTimeoutMs: 60_000,
        subscribedTopicNames: ["t"],
        subscribedTopicRegex: null,
        serverAssignor: null,
        topicPartitions: [],
      }),
  ],
  ["an offset is beyond the log's end", () => commit("other", "t", 1_000_000)],
])("the budget deletes nothing while %s", async (_, arrange) => {
  await withReader();
  const end = await fill("t");
  await arrange();
  await commit("billing", "t", end);
  await wait(10_000);
  expect([logOf("t").logStartOffset, await send("t")]).toEqual([0, false]);
});

test.each([
  ["the disk", 100e6, 3e6],
  ["a ZFS pool", 1.2e6, 50e3],
])("another program that fills %s makes the budget delete nothing", async (_, totalBytes, usableBytes) => {
  await withReader({ ...SMALL, "odradek.disk.budget": "50%" });
  for (let n = 0; n < 50; n++) await send("t");
  await commit("billing", "t", 50);
  spyOn(node.disk, "space").mockReturnValue({ totalBytes, usableBytes });
  await wait(20_000);
  expect([logOf("t").logStartOffset, await send("t")]).toEqual([0, false]);
});

test("a consumer without a group holds its records and is named, until it has gone away", async () => {
  await withReader();
  const end = await fill("t");
  await fetch(node, "t", 0, 1);
  await commit("billing", "t", end);
  await wait(10_000);
  expect(await findings()).toMatch(/Client test\/.* has not fetched 2.0 MB/);
  await wait(8_000);
  expect(await send("t")).toBe(true);
});

test("after a restart, the budget waits a minute for the readers, and says so", async () => {
  await withReader();
  const end = await fill("t");
  await node.stop();
  node = await MemoryNode.start(BUDGET, node.disk);
  await commit("billing", "t", end);
  await wait(50_000);
  expect(await findings()).toContain("keeps 2.0 MB until their readers are known");
  await wait(12_000);
  expect(await send("t")).toBe(true);
});

test("local copies of remote segments go before read records", async () => {
  node = await startTiered(new MemoryStore(), undefined, BUDGET);
  await createTopic(node, "read", { [AGE]: "0" });
  await createTopic(node, "t", { "remote.storage.enable": "true" });
  for (let n = 0; n < 20; n++) await send("read");
  await commit("billing", "read", 20);
  await wait(5_000);
  for (let n = 0; n < 200; n++) {
    expect(await send("t")).toBe(true);
    await wait(100);
  }
  expect(logOf("read").logStartOffset).toBe(0);
  expect((await readAll(node)).length).toBeGreaterThan(200 * 20_000);
});

test.each(["billing", "queue"])(
  "records that group %s has not read are reported before and after their deletion",
  async (group) => {
    node = await MemoryNode.start({ ...SMALL, "log.retention.check.interval.ms": "1000" });
    await createTopic(node, "t", { "retention.ms": "50000" });
    for (let n = 0; n < 10; n++) await send("t");
    await commit(group, "t", 3);
    await commit("done", "t", 10);
    expect(await findings()).toBe("");
    await wait(42_000);
    expect(await findings()).toBe(
      `risk unread-expiring: Group ${group} has not committed 7 records of topic t near or beyond the limit of its retention.`,
    );
    await wait(15_000);
    const lost = `Group ${group} may have lost 7 records of topic t`;
    expect(node.lines.filter((line) => line.includes(lost))).toHaveLength(1);
    expect(await findings()).toStartWith(`risk unread-deleted: ${lost}`);
    const metric = metricsOf(node.broker.services).find(({ name }) => name === "odradek_group_unread_deleted_records");
    expect(metric.samples).toMatchObject([{ value: 7 }]);
    await commit(group, "t", 10);
    expect(await findings()).toStartWith(`note unread-deleted: ${lost}`);
    expect(node.lines.join("\n")).toContain(`group ${group} from outside the group. The former offsets were: t,0,3`);
  },
);

test("no report after a restart leaves out a group's deleted records without saying so", async () => {
  node = await MemoryNode.start(SMALL);
  await createTopic(node, "t");
  for (let n = 0; n < 10; n++) await send("t");
  await commit("billing", "t", 3);
  await deleteRecords(node, "t", 8);
  await node.stop();
  node = await MemoryNode.start(SMALL, node.disk);
  const { services } = node.broker;
  expect(services.space.report.failure).toContain("first check");
  for (let n = 0; n < 20; n++) {
    const { unread, failure } = await node.until(services.space.recent());
    expect(failure ?? unread[0]?.deleted).toBeOneOf([5, expect.any(String)]);
    await wait(250);
  }
  expect(services.space.report).toMatchObject({ unread: [{ deleted: 5 }], failure: null });
});

test("offsets that compaction has removed do not count as expiring", async () => {
  node = await MemoryNode.start({ ...SMALL, "log.cleaner.backoff.ms": "1000" });
  await createTopic(node, "t", { "cleanup.policy": "compact,delete", "segment.ms": "1000" });
  await commit("billing", "t", 0);
  for (let n = 0; n < 10; n++) await produce(node, "t", { records: [{ ...record(node, 10), key: Buffer.from("k") }] });
  await wait(2_000);
  await send("t");
  await wait(60_000);
  expect([logOf("t").logStartOffset, logOf("t").offsetForTimestamp(0).offset]).toEqual([0, 9]);
  expect(await findings()).toBe("");
});

test("a consumer that assigns its own partitions does not fill the log with resets", async () => {
  await withReader();
  for (let offset = 1; offset < 50; offset++) await commit("billing", "t", offset);
  expect(node.lines.filter((line) => line.includes("former offsets"))).toHaveLength(9);
});

test("unread records in the remote tier are counted without a download of segments", async () => {
  const made = await tiered({ "retention.ms": "100000" }, SMALL);
  node = made.node;
  await commit("billing", "t", 0);
  const requests = spyOn(made.store, "get");
  await wait(70_000);
  expect(await findings()).toBe("");
  await wait(15_000);
  expect(await findings()).toContain("has not committed 40 records");
  expect(requests.mock.calls.filter(([key]) => /(log|index|indexes)$/.test(key))).toEqual([]);
});

test("the budget uses a share group's offset although its lag is unknown", async () => {
  await withReader();
  await commit("queue", "t", 0);
  const end = await fill("t");
  await commit("queue", "t", 20);
  // A new leader responds like this until its followers have caught up, and they may be waiting for the budget.
  spyOn(node.broker.services.groups.share.ports, "endOffsets").mockResolvedValue([{ error: "OFFSET_NOT_AVAILABLE" }]);
  await commit("billing", "t", end);
  await wait(10_000);
  expect([logOf("t").logStartOffset, await send("t")]).toEqual([17, true]); // the last segment boundary below 20
});

test("the share coordinator's log is not expected to fill the disk", async () => {
  await withReader();
  for (let n = 0; n < 60; n++) await send("t");
  await commit("queue", "t", 60);
  await wait(2_000);
  expect(await findings()).not.toContain("rejected");
});
