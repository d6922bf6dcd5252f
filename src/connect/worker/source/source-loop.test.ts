import { afterAll, afterEach, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import { DescribeTransactions } from "../../../../protocol/generated/describe-transactions.ts";
import { partitionForKey } from "../../../../protocol/partitioner.ts";
import { until } from "../../../../tests/harness/wait.ts";
import { Client } from "../../../client/client.ts";
import { ClientProperties } from "../../../client/properties.ts";
import { BunClock } from "../../../common/runtime/bun-clock.ts";
import { BunRandom } from "../../../common/runtime/bun-random.ts";
import { nodeNet } from "../../../common/runtime/net/node-net.ts";
import { startBroker } from "../../../test-broker/kit/index.ts";
import { AwaitsAdministrator } from "../../api/errors.ts";
import { ConfigError, DataError, defineSource, RetriableError } from "../../api/index.ts";
import { sourceBlock } from "../../connectors/mysql-source/source-block.ts";
import { startTestWorker } from "../../testing/test-worker.ts";

setDefaultTimeout(120_000);

/** By connector name. A source returns its `records` from the stored offset on; a test may add more. */
const sources = new Map();
const scripted = defineSource({
  className: "Scripted",
  settings: { password: { type: "password", default: null, doc: "" } },
  supportsExactlyOnce: () => true,
  async start(_config, context) {
    const source = sources.get(context.connectorName);
    if (source.failingStarts-- > 0) throw new RetriableError("not ready");
    const sourcePartition = { name: "p" };
    let next = (await context.offset(sourcePartition))?.next ?? 0;
    source.calls.push(`start ${next}`);
    return {
      async poll() {
        await source.beforePoll?.(next);
        const records = source.records.slice(next, next + source.batch);
        source.polled = next + records.length;
        return records.map((each) => ({
          topic: context.connectorName,
          ...each,
          sourcePartition,
          sourceOffset: { next: ++next },
        }));
      },
      commit: ([{ offset }]) => void source.calls.push(`commit ${offset.next}`),
      stop: () => void source.calls.push("stop"),
    };
  },
});

/** Returns a promise, and fails as the value says. */
let unreachableCalls = 0;
const picky = {
  type: "converter",
  settings: {},
  create: () => ({
    async fromConnectData(_topic, _schema, value) {
      if (value === "bad") throw new DataError("not this one");
      if (value === "denied") throw new ConfigError("user", "access denied");
      if (value === "late" && unreachableCalls-- > 0) throw new RetriableError("unreachable");
      if (value === "refused" && unreachableCalls-- > 0) throw new AwaitsAdministrator("incompatible");
      return Buffer.from(value);
    },
  }),
};

let broker = null;
const workers = {};

beforeAll(async () => {
  broker = await startBroker();
  const properties = { "key.converter": "StringConverter", "value.converter": "StringConverter" };
  const start = (mode, more) =>
    startTestWorker({ brokers: broker.brokers, mode, properties: { ...properties, ...more }, connectors: [scripted] });
  workers.standalone = await start("standalone", {});
  workers.impatient = await start("standalone", { "task.shutdown.graceful.timeout.ms": "50" });
  workers.distributed = await start("distributed", { "config.storage.topic": "configs" });
  workers.exact = await start("distributed", { "exactly.once.source.support": "enabled" });
  for (const { worker } of [workers.standalone, workers.exact]) worker.plugins.add("Picky", picky);
});
afterEach(async () => {
  await broker.faults.clear();
  for (const { worker } of Object.values(workers)) await Promise.all(worker.taskIds().map((id) => worker.stopTask(id)));
});
afterAll(async () => {
  await Promise.all(Object.values(workers).map((worker) => worker.close()));
  await broker?.stop();
});

function script(name, values, more = {}) {
  const records = values.map((value) => (typeof value === "string" ? { value } : value));
  sources.set(name, { records, batch: 2, polled: 0, calls: [], ...more });
  return sources.get(name);
}
const run = (name, config = {}, on = "standalone") =>
  workers[on].run(name, { "connector.class": "Scripted", ...config });
const values = async (topic, options) => (await broker.read(topic, options)).map(({ value }) => value);
const committed = (connector, source, next) => connector.until(() => source.calls.includes(`commit ${next}`));
const stored = async (connector, on = "standalone") =>
  (await workers[on].worker.offsets(connector.spec))[0]?.offset.next;

describe("at least once", () => {
  test.each(["standalone", "distributed", "exact"])("a %s worker resumes, alters and resets offsets", async (on) => {
    const name = `resume-${on}`;
    const source = script(name, ["a", "b", "c"]);
    const runUntil = async (next) => {
      source.calls.length = 0;
      const connector = await run(name, {}, on);
      await committed(connector, source, next);
      await connector.stop();
      expect([connector.status().state, source.calls.at(-1)]).toEqual(["UNASSIGNED", "stop"]);
      return connector;
    };
    const { spec } = await runUntil(3);
    source.records.push({ value: "d" });
    await runUntil(4);
    await workers[on].worker.alterOffsets(spec, [{ partition: { name: "p" }, offset: { next: 2 } }]);
    await runUntil(4);
    await workers[on].worker.resetOffsets(spec);
    expect(await workers[on].worker.offsets(spec)).toEqual([]);
    await runUntil(4);
    // A transaction's records become visible after its commit has returned.
    await until(async () => (await values(name)).length >= 10);
    expect((await values(name)).join("")).toBe("abcdcdabcd");
    if (on === "standalone") return;
    const own = (await broker.read("connect-offsets")).filter(({ key }) => key === `["${name}",{"name":"p"}]`);
    expect(own.map(({ value }) => value)).toEqual(expect.arrayContaining(['{"next":3}', null]));
  });

  test("keys, partitions, timestamps and headers reach a topic that topic.creation.* makes", async () => {
    const keys = ["k1", "k2", "k3", "k4"];
    const headers = [{ key: "n", schema: { type: "int32", optional: false }, value: 7 }];
    const source = script("shaped", [
      ...keys.map((key) => ({ key, value: key })),
      { value: "placed", partition: 4, timestamp: 1234, headers },
      { topic: "shaped.big", key: "k", value: "x", partition: 6 },
    ]);
    const connector = await run("shaped", {
      "topic.creation.default.partitions": "5",
      "topic.creation.default.replication.factor": "-1",
      "topic.creation.groups": "big",
      "topic.creation.big.include": ".*\\.big",
      "topic.creation.big.partitions": "7",
      "topic.creation.big.cleanup.policy": "compact",
    });
    await committed(connector, source, 6);
    const records = await broker.read("shaped");
    for (const key of keys) {
      expect(records.find((each) => each.key === key).partition).toBe(partitionForKey(Buffer.from(key), 5));
    }
    expect(records.find(({ value }) => value === "placed")).toMatchObject({
      partition: 4,
      timestamp: 1234,
      headers: { n: "7" },
    });
    const [{ request }] = await broker.requests({ api: "CreateTopics", topic: "shaped.big" });
    expect(request.topics).toMatchObject([
      { numPartitions: 7, configs: [{ name: "cleanup.policy", value: "compact" }] },
    ]);
  });

  test("while Kafka takes no records, polling stops at buffer.memory and no offset is stored", async () => {
    await broker.createTopic({ name: "held" });
    const fault = await broker.faults.add({ api: "Produce", topic: "held", error: "NOT_ENOUGH_REPLICAS" });
    const source = script(
      "held",
      Array.from({ length: 500 }, (_, n) => `${n}`.padEnd(1_000)),
    );
    const connector = await run("held", { "producer.override.buffer.memory": "50000" });
    await connector.until(async () => (await fault.hits()) >= 3);
    expect(source.polled).toBeLessThan(60);
    expect([await stored(connector), source.calls]).toEqual([undefined, ["start 0"]]);
    await fault.remove();
    await committed(connector, source, 500);
    expect((await values("held")).map(Number)).toEqual([...Array(500).keys()]);
  });

  test("commit is called only after the offset is stored", async () => {
    const fault = await broker.faults.add({ api: "Produce", topic: "connect-offsets", error: "NOT_ENOUGH_REPLICAS" });
    const source = script("unstored", ["a"]);
    const connector = await run("unstored", {}, "distributed");
    await connector.until(async () => (await fault.hits()) >= 2);
    expect(source.calls).toEqual(["start 0"]);
    await fault.remove();
    await committed(connector, source, 1);
  });

  test("a missing ACL fails the task even with errors.tolerance=all, and its records are not skipped", async () => {
    await broker.createTopic({ name: "denied" });
    await broker.faults.add({ api: "Produce", topic: "denied", error: "TOPIC_AUTHORIZATION_FAILED" });
    script("denied", ["a", "b", { topic: "allowed", value: "c" }]);
    const connector = await run("denied", { "errors.tolerance": "all" });
    expect((await connector.reaches("FAILED")).trace).toContain("Cannot write a record to Kafka");
    expect(await stored(connector)).toBeUndefined();
  });

  test("a task that an ACL has failed goes on by itself when the right is granted", async () => {
    await broker.createTopic({ name: "granted" });
    await broker.faults.add({ api: "Produce", topic: "granted", error: "TOPIC_AUTHORIZATION_FAILED" });
    const source = script("granted", ["a", "b"]);
    await run("granted", { "errors.retry.delay.max.ms": "50" });
    await until(() => source.calls.filter((call) => call === "start 0").length > 2);
    await broker.faults.clear();
    await until(() => source.calls.includes("commit 2"));
    expect(await values("granted")).toEqual(["a", "b"]);
  });

  test("a task that does not stop in time can neither write nor commit", async () => {
    const { promise: held, resolve: release } = Promise.withResolvers();
    const source = script("stuck", ["a", "b", "c"], { beforePoll: (next) => next === 2 && held });
    const connector = await run("stuck", {}, "impatient");
    await committed(connector, source, 2);
    await connector.stop();
    expect([connector.status().state, source.calls.at(-1)]).toEqual(["UNASSIGNED", "stop"]);
    release();
    await connector.until(() => source.polled === 3);
    expect([await values("stuck"), await stored(connector, "impatient")]).toEqual([["a", "b"], 2]);
  });

  test("a paused task is not polled", async () => {
    const source = script("paused", ["a"]);
    const connector = await run("paused");
    await committed(connector, source, 1);
    workers.standalone.worker.setPaused("paused", true);
    await connector.reaches("PAUSED");
    source.records.push({ value: "b" });
    await Bun.sleep(250);
    expect(source.polled).toBe(1);
    workers.standalone.worker.setPaused("paused", false);
    await committed(connector, source, 2);
    expect(connector.status().state).toBe("RUNNING");
  });
});

describe("errors", () => {
  const records = ["a", "b", "bad", "x".repeat(2 << 20), { value: "?", timestamp: 0.5 }, "c"];

  test("by default a bad record fails the task, and the offsets before it are kept", async () => {
    script("strict", records);
    const connector = await run("strict", { "value.converter": "Picky" });
    expect((await connector.reaches("FAILED")).trace).toContain(
      "Tolerance exceeded in error handler. Stage VALUE_CONVERTER (Picky) failed on a record for the topic strict: not this one",
    );
    expect([await values("strict"), await stored(connector)]).toEqual([["a", "b"], 2]);
    await connector.stop();
    expect(connector.status().state).toBe("FAILED");
  });

  test("errors.tolerance=all skips and logs bad and oversized records", async () => {
    const source = script("tolerant", records);
    const connector = await run("tolerant", {
      "value.converter": "Picky",
      "errors.tolerance": "all",
      "errors.log.enable": "true",
    });
    await committed(connector, source, 6);
    expect(await values("tolerant")).toEqual(["a", "b", "c"]);
    expect(connector.progress().metrics["total-records-skipped"]).toBe(3);
    expect(workers.standalone.logs.filter((line) => line.startsWith("error [tolerant|task-0] Stage"))).toHaveLength(3);
  });

  test("a retriable poll and conversion are repeated, and a stop does not skip the record", async () => {
    let failures = 2;
    const beforePoll = () => {
      if (failures-- > 0) throw new RetriableError("not yet");
    };
    const source = script("retried", ["a", "b", "late"], { beforePoll });
    const config = {
      "value.converter": "Picky",
      "errors.tolerance": "all",
      "errors.retry.delay.max.ms": "5",
    };
    unreachableCalls = Infinity;
    const first = await run("retried", config);
    await first.until(() => first.progress().lastError?.includes("unreachable"));
    await first.stop();
    expect(await stored(first)).toBe(2);
    unreachableCalls = 3;
    await committed(await run("retried", config), source, 3);
    expect(await values("retried")).toEqual(["a", "b", "late"]);
  });

  test("a connector of the REST API cannot write to the config topic", async () => {
    script("forger", [{ topic: "configs", value: "x" }]);
    const { worker, logs } = workers.distributed;
    const connector = { name: "forger", config: { "connector.class": "Scripted" }, isTrusted: false };
    worker.startTask({ connector, task: 0, config: {}, isPaused: false });
    await until(() => logs.some((line) => line.includes("may not use the config topic configs")));
    expect(await worker.offsets(connector)).toEqual([]);
  });

  test.each(["late", "denied"])("an outage or a denial (%s) skips no record, whatever the tolerance", async (value) => {
    script(value, [value, "b"]);
    unreachableCalls = Infinity;
    const connector = await run(value, {
      "value.converter": "Picky",
      "errors.tolerance": "all",
      "errors.retry.timeout": "20",
    });
    expect((await connector.reaches("FAILED")).trace).toContain("the record is not at fault");
  });

  test("a task waits for an administrator, can be paused meanwhile, and goes on by itself", async () => {
    const source = script("refused", ["a", "refused", "b"]);
    unreachableCalls = Infinity;
    const connector = await run("refused", { "value.converter": "Picky", "errors.retry.delay.max.ms": "5" });
    await connector.until(() => connector.progress().warning?.includes("incompatible"));
    workers.standalone.worker.setPaused("refused", true);
    await connector.reaches("PAUSED");
    unreachableCalls = 0;
    workers.standalone.worker.setPaused("refused", false);
    await committed(connector, source, 3);
    expect([await values("refused"), connector.progress().warning]).toEqual([["a", "refused", "b"], null]);
  });

  test("a start that fails in a retriable way is repeated", async () => {
    const source = Object.assign(script("unready", ["a"]), { failingStarts: 2 });
    await committed(await run("unready", { "errors.retry.delay.max.ms": "5" }), source, 1);
    expect(source.failingStarts).toBe(-1);
  });

  test("a trace and the log have no password", async () => {
    const beforePoll = () => {
      throw new Error("login failed", { cause: new Error("hunter2 is wrong") });
    };
    script("secret", [], { beforePoll });
    const { trace } = await (await run("secret", { password: "hunter2" })).reaches("FAILED");
    expect(trace).toContain("Caused by: Error: [hidden] is wrong");
    expect(trace + workers.standalone.logs.join()).not.toContain("hunter2");
  });
});

describe("an error about a row", () => {
  const block = sourceBlock("mariadb", "db");
  const sourceOf = block.builder({ schema: "shop", name: "orders" });
  const fields = [
    { name: "source", schema: block.schema },
    { name: "note", schema: { type: "string", optional: false } },
  ];
  const position = {
    timeMicros: 0,
    snapshot: "false",
    serverId: 1,
    gtid: null,
    thread: null,
    file: "binlog.7",
    pos: 42,
  };
  const changes = (notes, more = {}) =>
    notes.map((note, row) => ({
      valueSchema: { type: "struct", optional: false, fields },
      value: { source: sourceOf({ ...position, row, ...more }), note },
    }));
  const noteOnly = {
    transforms: "note,route",
    "transforms.note.type": "org.apache.kafka.connect.transforms.ExtractField$Value",
    "transforms.note.field": "note",
    "transforms.route.type": "org.apache.kafka.connect.transforms.RegexRouter",
    "transforms.route.regex": "(.+)",
    "transforms.route.replacement": "$1.routed",
  };
  const creation = (bytes) => ({
    "topic.creation.default.partitions": "1",
    "topic.creation.default.replication.factor": "-1",
    "topic.creation.default.max.message.bytes": bytes,
  });
  const roomy = { "producer.override.max.request.size": "3000000" };
  const traceOf = async (name, config) => (await (await run(name, { ...noteOnly, ...config })).reaches("FAILED")).trace;

  test.each([
    ["producer", 2_000_000, {}],
    ["strict-producer", 2_000, { "producer.override.max.request.size": "1000" }],
    ["broker", 2_000_000, roomy],
  ])("that the %s rejects names its size, topic, table, position and the settings", async (name, bytes, config) => {
    script(name, changes(["a", "x".repeat(bytes)]));
    const trace = await traceOf(name, config);
    expect(trace).toContain(`of ${bytes} bytes for the topic ${name}.routed (table shop.orders at binlog.7:42, row 1)`);
    expect(trace).toMatch(/producer.override.max.request.size.*max.message.bytes.*column.exclude.list.*restart/);
  });

  test("is avoided by the settings that it names", async () => {
    const source = script("raised", changes(["a", "x".repeat(2_000_000)]));
    await committed(await run("raised", { ...noteOnly, ...roomy, ...creation("3000000") }), source, 2);
  });

  test("names the first possible position if the broker rejects a small record", async () => {
    script("small", changes(["a", "x".repeat(2_000)]));
    expect(await traceOf("small", creation("1000"))).toContain(
      "small.routed (table shop.orders at binlog.7:42, row 0, or a later row). Raise",
    );
  });

  test.each([
    ["VALUE_CONVERTER", { "value.converter": "Picky" }],
    ["TRANSFORMATION", { "transforms.note.field": "missing" }],
  ])("in the stage %s names its table, its position and a remedy", async (stage, config) => {
    script(stage, changes(["bad"], { snapshot: "true" }));
    expect(await traceOf(stage, config)).toMatch(
      new RegExp(`Stage ${stage} .*table shop.orders in the snapshot at binlog.7:42.*errors.tolerance=all.*restart`),
    );
  });
});

describe("exactly once", () => {
  test("records of a failed transaction are aborted with their offsets, and written once after a restart", async () => {
    let isBroken = true;
    const beforePoll = (next) => {
      if (next === 4 && isBroken) throw new Error("broken");
    };
    const source = script("aborted", [..."abcde"], { beforePoll });
    const failed = await run(
      "aborted",
      { "transaction.boundary": "interval", "transaction.boundary.interval.ms": "100000" },
      "exact",
    );
    await failed.reaches("FAILED");
    expect(await values("aborted", { uncommitted: true })).toEqual([..."abcd"]);
    expect([await values("aborted"), await stored(failed, "exact")]).toEqual([[], undefined]);
    isBroken = false;
    const connector = await run("aborted", {}, "exact");
    await committed(connector, source, 5);
    expect(await connector.until(async () => (await values("aborted")).length >= 5 && values("aborted"))).toEqual([
      ..."abcde",
    ]);
    const ids = (await broker.requests({ api: "InitProducerId" })).map(({ request }) => request.transactionalId);
    expect(ids).toContain("connect-cluster-aborted-0");
  });

  test("a task whose transaction has timed out during an outage starts again, and writes each record once", async () => {
    const source = script("timed-out", ["a", "late", "b"]);
    unreachableCalls = Infinity;
    const config = {
      "value.converter": "Picky",
      "errors.retry.delay.max.ms": "50",
      "producer.override.transaction.timeout.ms": "1000",
    };
    const connector = await run("timed-out", config, "exact");
    await connector.until(() => connector.progress().warning?.includes("unreachable"));
    const ports = { clock: new BunClock(), random: new BunRandom(), net: nodeNet };
    const client = await Client.create({
      ports,
      properties: new ClientProperties([["bootstrap.servers", broker.brokers[0]]]),
    });
    const transactionalIds = ["connect-cluster-timed-out-0"];
    const isAborted = async () =>
      (await client.sendToAny(DescribeTransactions, { transactionalIds })).transactionStates[0].transactionState ===
      "CompleteAbort";
    await until(isAborted, 200).finally(() => client.close());
    unreachableCalls = 0;
    await committed(connector, source, 3);
    expect(await connector.until(async () => (await values("timed-out")).length >= 3 && values("timed-out"))).toEqual([
      "a",
      "late",
      "b",
    ]);
    expect(source.calls.filter((call) => call === "start 0").length).toBeGreaterThan(1);
  });

  test("a fenced task fails, and writes nothing more", async () => {
    const source = script("fenced", ["a"]);
    const connector = await run("fenced", {}, "exact");
    await committed(connector, source, 1);
    await workers.exact.worker.fenceTasks(connector.spec, 1);
    source.records.push({ value: "b" });
    expect((await connector.reaches("FAILED")).trace).toMatch(/fenc|epoch/i);
    expect([await values("fenced"), await stored(connector, "exact")]).toEqual([["a"], 1]);
  });
});

test("a task outlasts a restart of the broker, and stops while it is down", async () => {
  const [source, other] = [script("outage", ["a"]), script("given-up", ["a"])];
  const [connector, givenUp] = [await run("outage", {}, "distributed"), await run("given-up", {}, "impatient")];
  await Promise.all([committed(connector, source, 1), committed(givenUp, other, 1)]);
  await broker.killNode(1);
  for (const each of [source, other]) each.records.push({ value: "b" });
  await connector.until(() => connector.progress().lastError !== null && other.polled === 2);
  await givenUp.stop();
  await broker.restartNode(1);
  await committed(connector, source, 2);
  expect([await values("outage"), await values("given-up")]).toEqual([["a", "b"], ["a"]]);
  expect([givenUp.status().state, await stored(givenUp, "impatient")]).toEqual(["UNASSIGNED", 1]);
});
