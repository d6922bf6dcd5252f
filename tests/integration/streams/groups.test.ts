/** Classic groups, the choice of the protocol, topic patterns, standby tasks, and which instance has a key. */
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { join } from "node:path";
import { StreamsGroupDescribe } from "../../../protocol/generated/streams-group-describe.ts";
import { describeConfigs } from "../../../src/client/admin/configs.ts";
import { committedOffsets, describeGroup } from "../../../src/client/admin/groups.ts";
import { deleteTopics } from "../../../src/client/admin/topics.ts";
import { odradekSources } from "../../harness/launch.ts";
import { root } from "../../harness/place.ts";
import { freePorts } from "../../harness/ports.ts";
import { until } from "../../harness/wait.ts";
import { application, broker, lines, place, reaches, useBroker, withAdmin, wordCount } from "./support.ts";

setDefaultTimeout(120_000);
useBroker();

const quick = { "heartbeat.interval.ms": 100 };
const classic = { ...quick, "group.protocol": "classic" };
const WORDS = [..."abcdef"];
const everyWord = (count) => Object.fromEntries(WORDS.map((word) => [word, `${count}`]));
const share = (instances, count) =>
  until(() => instances.every((each) => each.state === "RUNNING" && each.metrics().tasks.length === count));

test("without streams groups it runs in a classic group, and moves only after all instances have stopped", async () => {
  const app = await application(wordCount, { in: 2, out: 1 }, quick);
  const oldCluster = await broker.faults.add({
    api: "StreamsGroupHeartbeat",
    error: "UNSUPPORTED_VERSION",
    clientId: app.id,
  });
  const first = await app.start();
  await app.seed("in", lines(WORDS.join(" ")));
  await reaches(() => app.table("out"), everyWord(1));
  await withAdmin(async (client) => {
    const topic = `${app.id}-counts-changelog`;
    const configs = (await describeConfigs(client, "topic", [topic])).get(topic);
    expect(configs.find(({ name }) => name === "cleanup.policy").value).toBe("compact");
    expect((await describeGroup(client, app.id)).members[0].assignment).toHaveLength(4);
  });
  await oldCluster.remove();
  const second = await app.start();
  await share([first, second], 2);
  expect([first.groupProtocol, second.groupProtocol]).toEqual(["classic", "classic"]);
  await app.seed("in", lines(WORDS.join(" ")));
  await first.close();
  await reaches(() => app.table("out"), everyWord(2));
  await second.close();
  const moved = await app.start();
  await app.seed("in", lines(WORDS.join(" ")));
  await reaches(() => app.table("out"), everyWord(3));
  expect([moved.groupProtocol, app.errors]).toEqual(["streams", []]);
  await expect(app.start(classic)).rejects.toThrow("its members use another protocol");
});

test.each([
  ["Heartbeat", "UNKNOWN_MEMBER_ID"],
  ["Heartbeat", "ILLEGAL_GENERATION"],
  ["TxnOffsetCommit", "REBALANCE_IN_PROGRESS"],
])("in a classic group, records count once after %s fails with %s", async (api, error) => {
  const app = await application(wordCount, { in: 1, out: 1 }, { ...classic, "session.timeout.ms": 3_000 });
  await app.start();
  const fault = await broker.faults.add({ api, error, times: 1, clientId: app.id });
  await app.seed("in", lines("a a"));
  await until(async () => (await fault.hits()) === 1);
  await app.seed("in", lines("b"));
  await reaches(() => app.table("out"), { a: "2", b: "1" });
  expect(app.errors).toEqual([]);
});

test("a classic group rejects topics that are partitioned differently", async () => {
  const joined = (builder, name) => builder.stream(name("a")).join(builder.table(name("b")), (a) => a);
  await expect((await application(joined, { a: 1, b: 2 }, classic)).start()).rejects.toThrow(
    "do not have the same number of partitions",
  );
});

test("a pattern reads the topics that match, also new ones, and goes on when one is deleted", async () => {
  const define = (builder, name) =>
    builder
      .stream(new RegExp(name("in-\\d")))
      .groupByKey()
      .reduce((all, more) => all + more)
      .toStream()
      .to(name("out"));
  const app = await application(define, { "in-1": 1, "in-10": 1, out: 1 }, { ...quick, "metadata.max.age.ms": 250 });
  const send = (topic, value) => app.seed(topic, [{ key: "k", value }]);
  await Promise.all([send("in-1", "a"), send("in-10", "not matched")]);
  const instance = await app.start();
  await reaches(() => app.table("out"), { k: "a" });
  await broker.createTopic({ name: app.name("in-2") });
  await send("in-2", "b");
  await reaches(() => app.table("out"), { k: "ab" });
  await withAdmin(async (client) => {
    await deleteTopics(client, [app.name("in-1")]);
    await until(async () => (await describeGroup(client, app.id)).members[0]?.assignment.length === 1);
  });
  await send("in-2", "c");
  await reaches(() => app.table("out"), { k: "abc" });
  expect([instance.groupProtocol, app.errors]).toEqual(["classic", []]);
});

describe.each(["streams", "classic"])("in a %s group", (protocol) => {
  test("a source that is created again is read from its start, also if it is longer than the old one", async () => {
    const app = await application(wordCount, { in: 1, out: 1 }, { ...quick, "group.protocol": protocol });
    await app.seed("in", lines("a", "b"));
    await app.start();
    await reaches(() => app.table("out"), { a: "1", b: "1" });
    const blind = await broker.faults.add({ api: "Fetch", error: "NOT_LEADER_OR_FOLLOWER", clientId: app.id });
    await until(async () => (await blind.hits()) > 0);
    await withAdmin((client) => deleteTopics(client, [app.name("in")]));
    await broker.createTopic({ name: app.name("in"), partitions: 1 });
    await app.seed("in", lines("a", "b", "c"));
    await blind.remove();
    await reaches(() => app.table("out"), { a: "2", b: "2", c: "1" });
    expect(app.errors).toEqual([]);
  });

  test("during a warm-up, both instances name the one that still runs the task", async () => {
    const config = { ...quick, "group.protocol": protocol, "acceptable.recovery.lag": 0 };
    const app = await application(wordCount, { in: 2, out: 1 }, config);
    const first = await app.start({ "application.server": "host:0" });
    await app.seed("in", lines(WORDS.join(" ")));
    await reaches(() => app.table("out"), everyWord(1));
    const topic = `${app.id}-counts-changelog`;
    const stalled = await broker.faults.add({ api: "Fetch", error: "NOT_LEADER_OR_FOLLOWER", topic });
    const second = await app.start({ "application.server": "host:1" });
    const owners = async (instance) => {
      const found = await Promise.all(WORDS.map((word) => instance.queryMetadataForKey("counts", word)));
      return [...new Set(found.map((each) => each?.activeHost.port ?? "none"))].sort();
    };
    await until(async () => second.metrics().standbyTasks.length > 0 && (await stalled.hits()) > 0);
    if (protocol === "streams") {
      const request = { groupIds: [app.id], includeAuthorizedOperations: false, includeTopologyDescription: false };
      const isRevoked = ({ assignment }) => assignment.activeTasks.flatMap((each) => each.partitions).length < 4;
      await withAdmin((client) =>
        until(async () => (await client.sendToAny(StreamsGroupDescribe, request)).groups[0].members.every(isRevoked)),
      );
      await Bun.sleep(1_000); // two heartbeat intervals, in which both learn of the revocation
    }
    for (const each of [first, second]) await reaches(() => owners(each), [0]);
    await stalled.remove();
    for (const each of [first, second]) await reaches(() => owners(each), [0, 1]);
  });

  test("each instance knows which has a key, and a standby takes over without restoring", async () => {
    const config = { ...quick, "group.protocol": protocol, "num.standby.replicas": 1 };
    const app = await application(wordCount, { in: 2, out: 1 }, config);
    const instances = [
      await app.start({ "application.server": "host:0" }),
      await app.start({ "application.server": "host:1" }),
    ];
    const locations = (instance) => Promise.all(WORDS.map((word) => instance.queryMetadataForKey("counts", word)));
    await share(instances, 2);
    await until(() =>
      instances.every((each) => {
        const all = each.streamsMetadataForStore("counts");
        return (
          all.length === 2 &&
          all.every(({ tasks }) => tasks.length === 2) &&
          all.flatMap((host) => host.standbyTasks).length === 2
        );
      }),
    );
    await app.seed("in", lines(WORDS.join(" ")));
    await reaches(() => app.table("out"), everyWord(1));
    const found = await locations(instances[0]);
    expect(await locations(instances[1])).toEqual(found);
    for (const [index, { activeHost, standbyHosts }] of found.entries()) {
      expect(standbyHosts).toEqual([{ host: "host", port: 1 - activeHost.port }]);
      expect(instances[activeHost.port].keyValueStore("counts").get(WORDS[index])).toBe(1);
    }
    await until(() => instances.reduce((sum, each) => sum + each.metrics().standbyRecords, 0) === WORDS.length);
    app.restores.length = 0;
    const { port } = found[0].activeHost;
    await instances[port].close();
    await share([instances[1 - port]], 4);
    expect([new Set(app.restores), [...instances[1 - port].keyValueStore("counts").all()].length]).toEqual([
      new Set([0]),
      6,
    ]);
    expect([app.errors, app.log]).toEqual([[], []]);
  });
});

test("the example serves each count from both of its instances", async () => {
  await broker.createTopic({ name: "clicks", partitions: 2 });
  await broker.seed("clicks", lines(...WORDS, ...WORDS));
  const ports = await freePorts(2);
  const command = [
    process.execPath,
    odradekSources,
    "streams",
    "run",
    join(root, "examples/streams/query-across-instances.mjs"),
  ];
  const children = ports.map((port) => {
    const env = { ...process.env, PORT: `${port}`, BOOTSTRAP_SERVERS: broker.brokers.join() };
    return Bun.spawn(command, { cwd: place.path, env, stderr: "ignore" });
  });
  const countAt = (port, word) =>
    fetch(`http://127.0.0.1:${port}/?key=${word}`).then(
      (response) => response.text(),
      () => null,
    );
  try {
    await reaches(
      async () => new Set(await Promise.all(ports.flatMap((port) => WORDS.map((word) => countAt(port, word))))),
      new Set(["2\n"]),
    );
  } finally {
    for (const child of children) child.kill("SIGTERM");
  }
  expect(await Promise.all(children.map(({ exited }) => exited))).toEqual([0, 0]);
});

test("a start at the end of the log is committed at once, and commits have the leader epoch", async () => {
  const copy = (builder, name) => builder.stream(name("in")).to(name("out"));
  const config = {
    "auto.offset.reset": "latest",
    "processing.guarantee": "at_least_once",
    "commit.interval.ms": 3_600_000,
  };
  const app = await application(copy, { in: 1, out: 1 }, { ...quick, ...config });
  await app.seed("in", lines("old"));
  const instance = await app.start();
  await withAdmin(async (client) => {
    const committed = async () =>
      (await committedOffsets(client, app.id)).map((each) => [each.offset, each.leaderEpoch]);
    await reaches(committed, [[1, 0]]);
    await app.seed("in", lines("new"));
    await reaches(() => app.values("out"), ["new"]);
    await instance.close();
    expect(await committed()).toEqual([[2, 0]]);
  });
});
