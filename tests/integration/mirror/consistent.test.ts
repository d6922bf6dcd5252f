/** The edges of a consistent failover. src/sim/mirror/recovery-points.test.ts has its model. */
import { expect } from "bun:test";
import { ConsumerGroupHeartbeat } from "../../../protocol/generated/consumer-group-heartbeat.ts";
import { CreateAcls } from "../../../protocol/generated/create-acls.ts";
import { DescribeTransactions } from "../../../protocol/generated/describe-transactions.ts";
import { alterConfigs } from "../../../src/client/admin/configs.ts";
import { askCoordinator } from "../../../src/client/admin/groups.ts";
import { deleteTopics } from "../../../src/client/admin/topics.ts";
import { check } from "../../../src/client/errors.ts";
import { consumed } from "../../../src/sim/mirror/logs.ts";
import { TIERING } from "../../../src/sim/mirror/site.ts";
import { WITH_ACLS_AND_QUEUES } from "../../../src/sim/mirror/site-state.ts";
import { Writer } from "../../../src/sim/mirror/writer.ts";
import { advertise, commit, failure, offsetsOf, purge, scenario, servicesOf, values, write } from "./scenario.ts";

const run = (site, action, more = {}) => site.mirror({ action, name: "m", ...more });
const consistent = (site) => run(site, "failover", { consistent: true });

/** "t" has a commit before the last whole point, and "t-behind" keeps any later point from becoming whole. */
function afterPoint(name, script, { sizes = [1, 1], settings = {}, topic = {}, before = async () => {} } = {}) {
  const prepared = async (sites) => {
    const { a, b, create, world } = sites;
    const rounds = () => world.sleep(10_000);
    const writer = await new Writer(a.client, "x").init();
    const transact = (value, to = "t") => writer.send(to, 0, [["key", value]]).then(() => writer.end(true));
    await a.createTopic("t", 1, topic);
    await a.createTopic("t-behind", 1);
    await transact("before");
    await commit(a, "g", 0);
    await create();
    await before({ ...sites, rounds, transact });
    await rounds();
    await run(b, "pause", { topics: "t-behind" });
    await write(a, ["never copied"], "t-behind");
    await transact("after");
    await write(a, ["plain"]);
    await rounds();
    await script({ ...sites, rounds, transact });
  };
  scenario(name, sizes, prepared, settings);
}

afterPoint("the dry run predicts the failover, and the point outlasts a restart", async (sites) => {
  const { a, b, rounds, restart, transact } = sites;
  await a.createTopic("t-new", 1);
  await transact("after", "t-new");
  for (const group of ["g", "new"]) await commit(a, group, 4);
  await purge(a, 4);
  await rounds();
  const { recoveryPoint } = await run(b, "describe");
  expect(recoveryPoint.problem).toBe("The next one waits for the copy of t-behind.");
  expect(servicesOf(b).mirrors.health()[0].recoveryPointAgeSeconds).toBeGreaterThanOrEqual(20);
  a.nodes[0].end("process");
  await restart(b.nodes[0]);
  const preview = (await run(b, "check", { before: "failover" })).consistent;
  expect(preview).toEqual({
    timeMs: recoveryPoint.timeMs,
    undone: [
      { topic: "t", partition: 0, from: 3, to: 5 },
      { topic: "t-new", partition: 0, from: 1, to: 2 },
    ],
    groups: ["g", "new"],
    unstartedGroups: ["new"],
    problems: [],
  });
  expect((await run(b, "failover")).recovery).toEqual(preview);
  expect([values(b), values(b, "t-new")]).toEqual([["before", "plain"], []]);
  expect([await offsetsOf(b, "g"), await offsetsOf(b, "new")]).toEqual([[0], []]);
  const { disk } = b.nodes[0];
  const kept = [...disk.names("/data")].find((name) => name.startsWith("t-0.committed_undone_3_5"));
  expect(Buffer.from(disk.contentOf(`/data/${kept}/00000000000000000002.log.kept`)).includes("after")).toBe(true);
});

afterPoint(
  "nothing is undone in a topic that the source had deleted, or that the mirror got later",
  async ({ b, rounds }) => {
    await run(b, "alter", { topics: "t.*|other" });
    await rounds();
    expect((await consistent(b)).recovery.problems).toEqual([expect.stringContaining("does not cover other,")]);
    expect([values(b, "t-gone"), values(b, "other")]).toEqual([["old"], ["old"]]);
  },
  {
    async before({ a, transact, rounds }) {
      for (const topic of ["t-gone", "other"]) await a.createTopic(topic, 1).then(() => transact("old", topic));
      await rounds();
      await deleteTopics(a.client, ["t-gone"]);
    },
  },
);

afterPoint("a group with members is refused while the mirror still copies", async ({ b, topicOf }) => {
  const member = { groupId: "g", memberId: "member", memberEpoch: 0, instanceId: null, rackId: null };
  const subscription = { subscribedTopicNames: ["t"], subscribedTopicRegex: null, serverAssignor: null };
  const request = { ...member, ...subscription, rebalanceTimeoutMs: 30_000, topicPartitions: [] };
  await askCoordinator(b.client, "g", async (node) =>
    check(await b.client.send(node, ConsumerGroupHeartbeat, request)),
  );
  expect(await failure(run(b, "failover"))).toMatch(/have members in this cluster: g.*--plain/);
  expect(await failure(run(b, "failover", { consistent: true, topics: "t" }))).toMatch(/^INVALID_REQUEST/);
  expect((await topicOf(b, "t")).state).toBe("copying");
});

for (const goesOn of [true, false]) {
  afterPoint(`without room for the records it ${goesOn ? "waits" : "gives way to a plain one"}`, async (sites) => {
    const { b, rounds } = sites;
    const setRoom = (bytes) => alterConfigs(b.client, "broker", "", [["odradek.set.aside.bytes", bytes]]);
    await setRoom("0");
    expect(await failure(consistent(b))).toContain("odradek.set.aside.bytes");
    await rounds();
    expect(await failure(write(b, ["early"]))).toContain("read-only");
    await (goesOn ? setRoom(null).then(rounds) : run(b, "failover", { consistent: false }));
    expect((await run(b, "describe")).state).toBe("promoted");
    expect(values(b)).toEqual(goesOn ? ["before", "plain"] : ["before", "after", "plain"]);
  });
}

const compacted = { "cleanup.policy": "compact", "segment.ms": "500", "min.cleanable.dirty.ratio": "0" };

afterPoint(
  "the copy's compaction keeps the values of the point",
  async ({ a, b, transact, rounds }) => {
    await transact("later").then(rounds);
    expect(values(a)).not.toContain("before");
    await consistent(b);
    expect(values(b)).toEqual(["before", "plain"]);
  },
  { topic: compacted },
);

scenario(
  "a point does not count if the source has compacted its values before they were copied",
  [1, 1],
  async (sites) => {
    const { a, b, create, world } = sites;
    const writer = await new Writer(a.client, "x").init();
    const transact = async (value, topics) => {
      for (const topic of topics) await writer.send(topic, 0, [["key", value]]);
      await writer.end(true).then(() => world.sleep(10_000));
    };
    await a.createTopic("t", 1, compacted);
    await a.createTopic("t2", 1);
    await create();
    await transact("1", ["t", "t2"]);
    await run(b, "pause", { topics: "t" });
    await transact("2", ["t", "t2"]);
    await run(b, "pause", { topics: "t2" });
    for (const value of ["3", "4"]) await transact(value, ["t", "t2"]);
    await run(b, "resume", { topics: "t" }).then(() => world.sleep(10_000));
    await consistent(b);
    expect([values(b), values(b, "t2")]).toEqual([["1"], ["1"]]);
  },
);

afterPoint(
  "commits that were uploaded are undone in both tiers",
  async ({ b, transact, rounds, until }) => {
    await transact("later").then(rounds);
    expect(b.leader("t", 0).tier.copiedEndOffset(b.leader("t", 0))).toBeGreaterThan(3);
    await consistent(b);
    await alterConfigs(b.client, "topic", "t", [["local.retention.ms", "1"]]);
    await rounds().then(() => write(b, ["new"]));
    await until("the tail is only remote", () => b.leader("t", 0).log.localLogStartOffset >= 7);
    expect([...(await consumed(b, "t")).values()]).toEqual(["before", "plain", "new"]);
  },
  {
    sizes: [1, 3],
    settings: { a: TIERING, b: TIERING },
    topic: { "remote.storage.enable": "true", "segment.ms": "500" },
  },
);

afterPoint(
  "a commit that is only in tiered storage is refused",
  async ({ b, until }) => {
    await until("the tail is only remote", () => b.leader("t", 0).log.localLogStartOffset > 3);
    expect(await failure(consistent(b))).toContain("t-0: The commit at offset 3 is only in tiered storage");
  },
  { settings: { a: TIERING, b: TIERING }, topic: { "remote.storage.enable": "true", "local.retention.ms": "1000" } },
);

scenario("a source that cannot show its transactions gives no point", [1, 1], async ({ a, b, create, world }) => {
  advertise(a, { [DescribeTransactions.key]: null });
  const { mirrors } = servicesOf(a);
  mirrors.recoveryPoint = mirrors.command; // as 0.8, it rejects the command as unknown
  await a.createTopic("t", 1);
  await create();
  await world.sleep(10_000);
  expect((await run(b, "describe")).errors).toEqual([]);
  expect(await failure(consistent(b))).toContain("no whole recovery point. Recovery points need Kafka 3.0");
});

afterPoint("a plain failover follows the deletions that the point has held back", async ({ a, b, rounds }) => {
  await purge(a, 4).then(rounds);
  expect(values(b)).toEqual(["before", "after", "plain"]);
  await run(b, "failover", { consistent: false });
  expect(values(b)).toEqual(["plain"]);
});

afterPoint("a gap that has emptied the copy is reported", async ({ a, b, rounds }) => {
  await run(b, "pause", { topics: "t" });
  await write(a, ["missed"]).then(() => purge(a, 6));
  await run(b, "resume", { topics: "t" }).then(rounds);
  expect((await consistent(b)).recovery.problems).toEqual([expect.stringContaining("g (offsets 0 to 5 of t-0)")]);
});

const problemsOf = async (site) => (await consistent(site)).recovery.problems.join("\n");

afterPoint("a topic that was failed over earlier keeps its commits, which is not exact", async ({ b }) => {
  expect(await failure(run(b, "failover", { topics: "t" }))).toContain("Leave out --topics");
  await run(b, "failover", { topics: "t", consistent: false });
  expect(await problemsOf(b)).toContain("does not cover t,");
  expect(values(b)).toEqual(["before", "after", "plain"]);
});

afterPoint("a copy that was deleted here is reported", async ({ a, b, rounds }) => {
  a.nodes[0].end("process");
  await deleteTopics(b.client, ["t"]).then(rounds);
  expect(await problemsOf(b)).toContain("does not cover t,");
});

afterPoint("the point's offsets are not applied to a topic that was created again", async (sites) => {
  const { a, b, rounds, transact } = sites;
  await deleteTopics(a.client, ["t"]).then(rounds);
  await a.createTopic("t", 1);
  for (const value of ["first", "second"]) await transact(value);
  await deleteTopics(b.client, ["t"]).then(rounds);
  expect(await problemsOf(b)).toContain("does not cover t,");
  expect(values(b)).toEqual(["first", "second"]);
});

afterPoint(
  "a compacted topic that was copied again does not lose its only value",
  async ({ a, b, rounds, transact }) => {
    await transact("later").then(rounds);
    expect(values(a)).not.toContain("before");
    await deleteTopics(b.client, ["t"]).then(rounds);
    expect([await problemsOf(b), values(b).at(-1)]).toEqual([expect.stringContaining("does not cover t,"), "later"]);
  },
  { topic: compacted },
);

afterPoint(
  "a group that the mirror got after the point is reported",
  async ({ a, b, rounds }) => {
    await commit(a, "added", 4);
    await run(b, "alter", { groups: ".*" }).then(rounds);
    expect(await problemsOf(b)).toMatch(/may skip work.*: added\./);
  },
  { before: ({ b }) => run(b, "alter", { groups: "g" }) },
);

scenario("a mirror that has failed over to a point copies again after a switch back", [1, 1], async (sites) => {
  const { a, b, create, world, same } = sites;
  await a.createTopic("t", 1);
  await create().then(() => world.sleep(10_000));
  await consistent(b);
  await create({ failback: true }, a, b);
  await run(a, "switch", { reverse: a.asSource }).then(() => world.sleep(10_000));
  expect((await run(b, "describe")).state).toBe("running");
  await write(a, ["new"]).then(() => same("t"));
});

afterPoint(
  "a switch back is rejected while a group needs input that only the standby has",
  async ({ a, b, create, rounds }) => {
    await purge(a, 2).then(rounds);
    await consistent(b);
    await create({ failback: true }, a, b);
    await run(a, "resume", { truncate: true });
    expect(await failure(run(a, "switch", { reverse: a.asSource }))).toContain("g (offsets 0 to 1 of t-0)");
    expect((await run(a, "describe")).warnings.join()).toContain("oldest records of t-0 (offsets 0 to 1)");
    await deleteTopics(a.client, ["t"]).then(rounds);
    await run(a, "switch", { reverse: a.asSource }).then(rounds);
    expect([await offsetsOf(a, "g"), values(a), values(b)]).toEqual([[0], ["before", "plain"], ["before", "plain"]]);
  },
);

const authorized = { ...WITH_ACLS_AND_QUEUES, "super.users": "", "allow.everyone.if.no.acl.found": "true" };

afterPoint(
  "a topic that the source's ACLs have hidden is not taken for a deleted one",
  async ({ b }) => expect(await problemsOf(b)).toContain("does not cover t-hidden,"),
  {
    settings: { a: authorized },
    async before({ a, rounds }) {
      await a.createTopic("t-hidden", 1).then(rounds);
      const resource = { resourceType: 2, resourceName: "t-hidden", resourcePatternType: 3 };
      const creations = [{ ...resource, principal: "User:other", host: "*", operation: 2, permissionType: 3 }];
      (await a.client.sendToAny(CreateAcls, { creations })).results.forEach(check);
    },
  },
);

for (const holds of [true, false])
  scenario(
    `a busy source whose three brokers are 14 ms apart gives ${holds ? "points" : "none without a hold"}`,
    [3, 1],
    async (sites) => {
      const { a, b, create, world, network } = sites;
      await a.createTopic("t", 1);
      const hosts = a.nodes.map(({ host }) => host);
      for (const [n, host] of hosts.entries())
        network.setDistance([host], hosts.slice(n + 1), { roundTripMs: 14, bytesPerSecond: 1e8 });
      // A mirror right beside the brokers could read a point between two commits.
      sites.setDistance({ roundTripMs: 14, bytesPerSecond: 1e8 });
      await commit(a, "g", 0);
      let isRunning = true;
      const producers = ["x", "y", "z"].map(async (id) => {
        const writer = await new Writer(a.client, id).init();
        while (isRunning) await writer.send("t", 0, [["key", id]]).then(() => writer.end(true));
      });
      await world.sleep(2_000);
      await create();
      const hasPoint = async () => (await run(b, "describe")).recoveryPoint.timeMs !== null;
      await (holds ? sites.until("there is a point", hasPoint) : world.sleep(20_000));
      expect(await hasPoint()).toBe(holds);
      isRunning = false;
      await Promise.all(producers);
    },
    {
      a: {
        "offsets.topic.num.partitions": "6",
        "transaction.state.log.num.partitions": "6",
        ...(!holds && { "odradek.recovery.point.hold.ms": "0" }),
      },
    },
  );
