/** Where a share group starts, and jobs that fail or take longer than the lock of a record, which is 30 s. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { IncrementalAlterConfigs } from "../../../protocol/generated/incremental-alter-configs.ts";
import { UpdateFeatures } from "../../../protocol/generated/update-features.ts";
import { ConfigResourceTypes } from "../../client/api/index.ts";
import { RegistryRequestError } from "../../common/schemas/codec/registry-client.ts";
import { isolate, kill } from "./processes.ts";
import { numbered, Scenario } from "./scenario.ts";

setDefaultTimeout(120_000);
const scenario = (name, script, nodeCount = 1) => test(name, () => Scenario.run(script, nodeCount));

async function configure(s, settings = {}) {
  const configs = Object.entries({ "share.auto.offset.reset": "earliest", ...settings }).map(([name, value]) => ({
    name,
    value,
    configOperation: 0,
  }));
  const request = { resources: [{ resourceType: 32, resourceName: "jobs", configs }], validateOnly: false };
  const { responses } = await s.cluster.site.client.sendToAny(IncrementalAlterConfigs, request);
  expect(responses[0].errorCode).toBe(0);
}

/** A message such as "a:90" takes 90 s. Each start is added to `starts`, as "a:90 1" for the first delivery. */
async function startWorker(s, starts, options = {}, config = {}) {
  const { host, kafka, lines } = s.cluster.process();
  const consumer = kafka.shareConsumer({ groupId: "jobs", ...config });
  const done = [];
  await consumer.subscribe({ topics: ["t"] });
  await consumer.run({
    ...options,
    eachMessage: async (payload) => {
      const value = String(payload.message.value);
      starts.push(`${value} ${payload.deliveryCount}`);
      await options.eachMessage?.(payload);
      const seconds = Number(value.split(":")[1] ?? 0);
      if (seconds > 0) await s.sleep(seconds * 1_000);
      done.push(value);
    },
  });
  return { host, consumer, done, lines };
}

for (const nodeCount of [1, 3]) {
  scenario(
    `a long job is delivered once, and so is the job that waits behind it (${nodeCount} nodes)`,
    async (s) => {
      await configure(s);
      const starts = [];
      const workers = [await startWorker(s, starts), await startWorker(s, starts)];
      await s.send(["a:400", "b:100"]);
      await s.send(["c:100", "d"], 1);
      await s.sleep(700_000);
      expect(starts.sort()).toEqual(["a:400 1", "b:100 1", "c:100 1", "d 1"]);
      expect(workers.flatMap(({ done }) => done)).toHaveLength(4);
    },
    nodeCount,
  );
}

scenario("a worker takes only the slow jobs that it can start, and leaves the others to the group", async (s) => {
  await configure(s);
  await s.cluster.recreateTopic("t", 1);
  await s.send(numbered("j", 6).map((name) => `${name}:100`));
  const starts = [];
  for (const _ of [1, 2, 3]) await startWorker(s, starts, { concurrency: 2 });
  await s.sleep(30_000);
  expect(starts.sort()).toEqual(numbered("j", 6).map((name) => `${name}:100 1`));
});

scenario("the other handlers go on beside a long job", async (s) => {
  await configure(s);
  await s.send(["long:150", ...numbered("m", 2_000)]);
  const starts = [];
  const { done } = await startWorker(s, starts, { concurrency: 2 });
  await s.sleep(20_000);
  expect(done).toHaveLength(2_000);
  await s.sleep(200_000);
  expect([starts.length, done.length]).toEqual([2_001, 2_001]);
});

scenario("stop renews the lock of the job that it waits for", async (s) => {
  await configure(s);
  await s.send(["a:100"]);
  const starts = [];
  const { consumer } = await startWorker(s, starts);
  await s.until(() => starts.length > 0);
  await startWorker(s, starts);
  await consumer.disconnect();
  await s.sleep(60_000);
  expect(starts).toEqual(["a:100 1"]);
});

scenario(
  "in a group that forbids renewals, a job within the lock is accepted and a longer one is repeated",
  async (s) => {
    await configure(s, { "share.renew.acknowledge.enable": "false" });
    await s.send(["a:25", "b:40"]);
    const starts = [];
    await startWorker(s, starts);
    await s.until(() => starts.length === 3);
    expect(starts).toEqual(["a:25 1", "b:40 1", "b:40 2"]);
  },
);

scenario("a job that was running when its broker restarted is delivered again, and later jobs once", async (s) => {
  await configure(s);
  await s.send(["a:60"]);
  const starts = [];
  await startWorker(s, starts);
  await s.until(() => starts.length > 0);
  await s.cluster.outage(5_000);
  await s.send(["b:60"]);
  await s.sleep(400_000);
  expect(starts.map((each) => each.split(" ")[0])).toEqual(["a:60", "a:60", "b:60"]);
});

scenario("a job that exceeds handlerTimeout is released, and its handler's place is free again", async (s) => {
  await configure(s);
  await s.send(["hang", "b"]);
  const [starts, signals, timeouts] = [[], [], []];
  const eachMessage = ({ message, deliveryCount, signal }) => {
    signals.push(signal);
    return String(message.value) === "hang" && deliveryCount === 1 ? new Promise(() => {}) : undefined;
  };
  const { consumer, done } = await startWorker(s, starts, { handlerTimeout: 50_000, eachMessage });
  consumer.on(consumer.events.HANDLER_TIMEOUT, ({ payload }) => timeouts.push(payload));
  await s.until(() => done.length === 2);
  await s.sleep(60_000);
  expect(starts.sort()).toEqual(["b 1", "hang 1", "hang 2"]);
  expect(signals.map(({ reason }) => reason?.name)).toEqual(["TimeoutError", undefined, undefined]);
  expect(timeouts).toEqual([{ groupId: "jobs", topic: "t", partition: 0, offset: "0" }]);
});

for (const isOutage of [false, true]) {
  scenario(
    `at shutdownTimeout, a job is aborted and goes to another worker${isOutage ? ", in an outage" : ""}`,
    async (s) => {
      await configure(s);
      await s.send(["a"]);
      const starts = [];
      // It returns normally when it is aborted, which must not accept its message.
      const eachMessage = ({ signal }) => new Promise((resolve) => signal.addEventListener("abort", resolve));
      const { host, consumer, done } = await startWorker(s, starts, { eachMessage }, { shutdownTimeout: 5_000 });
      await s.until(() => starts.length > 0);
      const outage = isOutage && isolate(s.cluster.site, host, s.cluster.site.nodes, 40_000);
      const startMs = s.nowMs;
      await consumer.disconnect();
      expect(s.nowMs - startMs).toBeWithin(4_000, 5_010);
      expect(done).toEqual(["a"]);
      await outage;
      await startWorker(s, starts);
      await s.until(() => starts.length === 2);
      expect(starts).toEqual(["a 1", isOutage ? "a 2" : "a 1"]);
    },
  );
}

scenario("without shutdownTimeout, stop gives a job that hangs five minutes, and then gives it back", async (s) => {
  await configure(s);
  await s.send(["a"]);
  const starts = [];
  const { consumer } = await startWorker(s, starts, { eachMessage: () => new Promise(() => {}) });
  await s.until(() => starts.length > 0);
  const startMs = s.nowMs;
  await Promise.race([consumer.stop(), s.sleep(310_000)]);
  expect(s.nowMs - startMs).toBeWithin(300_000, 305_000);
  await startWorker(s, starts);
  await s.until(() => starts.length === 2);
  expect(starts).toEqual(["a 1", "a 1"]);
});

for (const restartsBroker of [false, true]) {
  scenario(
    `jobs are delivered that were sent while the only worker restarted (broker too: ${restartsBroker})`,
    async (s) => {
      await s.send(["old"]);
      const { consumer } = await startWorker(s, []);
      await s.sleep(2_000);
      await consumer.disconnect();
      if (restartsBroker) await s.cluster.outage(1_000);
      await Promise.all([s.send(["a", "b"]), s.send(["c"], 1)]);
      const { done } = await startWorker(s, []);
      await s.sleep(10_000);
      expect(done.sort()).toEqual(["a", "b", "c"]);
    },
  );
}

scenario(
  "a job that is sent after run is delivered, also in the partitions of a member that died as it joined",
  async (s) => {
    const doomed = s.cluster.process();
    const first = doomed.kafka.shareConsumer({ groupId: "jobs" });
    await first.subscribe({ topics: ["t"] });
    first.on(first.events.REQUEST, ({ payload }) => {
      if (payload.apiKey === 76 && s.cluster.site.lines.some((line) => line.includes("GroupId jobs")))
        kill(s.cluster.site, doomed);
    });
    void first.run({ eachMessage() {} });
    await s.until(() => !doomed.life.alive);
    const { done } = await startWorker(s, []);
    await Promise.all([s.send(["a"]), s.send(["b"], 1)]);
    await s.until(() => done.length === 2);
  },
);

scenario("jobs outlast a failure of three seconds, and other jobs go on meanwhile", async (s) => {
  await configure(s);
  let backMs = null;
  const eachMessage = ({ message }) => {
    backMs ??= s.nowMs + 3_000;
    if (String(message.value) !== "other" && s.nowMs < backMs) throw new Error("The database is away.");
  };
  const { done } = await startWorker(s, [], { eachMessage });
  await s.send([...numbered("j", 5), "other"]);
  await s.sleep(1_000);
  expect(done).toEqual(["other"]);
  await s.until(() => done.length === 6);
});

for (const concurrency of [1, 8]) {
  scenario(`every job is done although its handler throws for 20 s (concurrency ${concurrency})`, async (s) => {
    await configure(s);
    const backMs = s.nowMs + 20_000;
    const eachMessage = () => (s.nowMs < backMs ? Promise.reject(new Error("The database is away.")) : undefined);
    await s.send(numbered("j", 200));
    const workers = [await startWorker(s, [], { concurrency, eachMessage }), await startWorker(s, [], { eachMessage })];
    await s.until(() => workers.flatMap(({ done }) => done).length === 200);
    expect(s.cluster.site.lines.join()).not.toContain("gave up");
  });
}

scenario("a failing job waits by the retry option, also beyond its lock, until its handler rejects it", async (s) => {
  await configure(s);
  const [times, starts] = [[], []];
  const eachMessage = ({ deliveryCount, reject }) =>
    times.push(s.nowMs) && deliveryCount === 7 ? reject() : Promise.reject(new Error("It has failed."));
  const retry = { initialRetryTime: 10_000, maxRetryTime: 50_000, factor: 0 };
  const { lines } = await startWorker(s, starts, { eachMessage }, { retry });
  await s.send(["a"]);
  await s.sleep(400_000);
  expect(times.slice(1).map((ms, at) => Math.floor((ms - times[at]) / 1_000))).toEqual([10, 20, 40, 50, 50, 50]);
  expect(starts).toEqual([1, 2, 3, 4, 5, 6, 7].map((count) => `a ${count}`));
  expect(lines.join()).toContain("give the group a dead-letter queue (it has none)");
});

scenario("the jobs of a worker that always fails go to another worker", async (s) => {
  await configure(s);
  await s.cluster.recreateTopic("t", 1);
  await s.send(numbered("j", 20));
  await startWorker(s, [], { eachMessage: () => Promise.reject(new Error("This worker is broken.")) });
  await s.sleep(60_000);
  const { done } = await startWorker(s, []);
  await s.until(() => done.length === 20);
});

const enabled = [{ name: "errors.deadletterqueue.group.enable", value: "true" }];
const registryOutage = () => new RegistryRequestError("Cannot reach the schema registry");
for (const [name, { level = 2, configEntries = enabled, failure = () => new Error("poison"), warning = null }] of [
  ["a job uses up its deliveries", {}],
  ["a job outlasts an outage of the registry", { failure: registryOutage, warning: "Cannot reach" }],
  ["a job is kept if the topic is not enabled", { configEntries: [], warning: "dlq.jobs lacks" }],
  ["a job is kept if the topic is missing", { configEntries: null, warning: "dlq.jobs does not exist" }],
  ["a job is kept if the cluster writes no dead letters", { level: 1, warning: "needs share.version=2" }],
]) {
  scenario(`with a dead-letter queue, ${name}`, async (s) => {
    const featureUpdates = [
      { feature: "share.version", maxVersionLevel: level, allowDowngrade: false, upgradeType: 1 },
    ];
    await s.cluster.site.client.sendToAny(UpdateFeatures, { timeoutMs: 5_000, featureUpdates, validateOnly: false });
    const admin = s.cluster.process().kafka.admin();
    await admin.createTopics({
      topics: [{ topic: "dlq.jobs", numPartitions: 1, configEntries: configEntries ?? enabled }],
    });
    await configure(s, { "errors.deadletterqueue.topic.name": "dlq.jobs" });
    if (configEntries === null) await s.cluster.deleteTopic("dlq.jobs");
    const backMs = s.nowMs + 60_000;
    const eachMessage = () => (s.nowMs < backMs ? Promise.reject(failure()) : undefined);
    const starts = [];
    const { done, lines } = await startWorker(s, starts, { eachMessage });
    await s.send(["a"]);
    await s.sleep(120_000);
    if (warning === null) expect([starts.length, done]).toEqual([5, []]);
    else expect([done, lines.join()]).toEqual([["a"], expect.stringContaining(warning)]);
  });
}

scenario("the jobs behind a long one go to an idle worker, and lose no delivery", async (s) => {
  await configure(s);
  await s.cluster.recreateTopic("t", 1);
  await s.send([...numbered("a", 600), "long:150", ...numbered("b", 399)]);
  const starts = [];
  await startWorker(s, starts);
  await s.until(() => starts.includes("long:150 1"));
  await startWorker(s, starts);
  await s.sleep(10_000);
  expect(starts.filter((each) => each.endsWith(" 1"))).toHaveLength(1_000);
});

scenario(
  "a worker with long jobs takes those of all brokers in turn",
  async (s) => {
    await configure(s);
    await s.cluster.deleteTopic("t");
    const replicaAssignment = [0, 1, 2].map((partition) => ({ partition, replicas: [partition + 1] }));
    await s.cluster
      .process()
      .kafka.admin()
      .createTopics({ topics: [{ topic: "t", replicaAssignment }] });
    for (const partition of [0, 1, 2]) await s.send(Array(9).fill(`${partition}:5`), partition);
    const starts = [];
    await startWorker(s, starts);
    await s.until(() => starts.length >= 9);
    expect(starts.slice(0, 9).sort()).toEqual([0, 1, 2].flatMap((partition) => Array(3).fill(`${partition}:5 1`)));
  },
  3,
);

scenario(
  "fromBeginning reads old jobs, and keeps the group's other configs, which admin sets",
  async (s) => {
    await s.send(["old"]);
    const { kafka } = s.cluster.process();
    const [admin, consumer, seen] = [kafka.admin(), kafka.shareConsumer({ groupId: "77" }), []];
    const group = { type: ConfigResourceTypes.GROUP, name: "77" };
    const configNames = ["share.auto.offset.reset", "share.delivery.count.limit"];
    await admin.alterConfigs({ resources: [{ ...group, configEntries: [{ name: configNames[1], value: "9" }] }] });
    await consumer.subscribe({ topics: ["t"], fromBeginning: true });
    await consumer.run({ eachMessage: ({ message }) => void seen.push(message) });
    await s.until(() => seen.length === 1);
    const { resources } = await admin.describeConfigs({ resources: [{ ...group, configNames }] });
    expect(resources[0].configEntries.map(({ configValue }) => configValue).sort()).toEqual(["9", "earliest"]);
  },
  3,
);

scenario("a group that starts some time ago starts at the end of a partition without such records", async (s) => {
  await configure(s, { "share.auto.offset.reset": "by_duration:PT1S" });
  await (await startWorker(s, [])).consumer.disconnect();
  await s.send(["a"]);
  await s.sleep(5_000);
  const { done } = await startWorker(s, []);
  await s.until(() => done.length === 1);
});

scenario(
  "a job whose send waits for a broker uses up no delivery at its handlerTimeout",
  async (s) => {
    await configure(s, { "share.delivery.count.limit": "3" });
    const { kafka } = s.cluster.process();
    await kafka
      .admin()
      .createTopics({ topics: [{ topic: "out", replicaAssignment: [{ partition: 0, replicas: [3] }] }] });
    const [producer, consumer, done] = [kafka.producer(), kafka.shareConsumer({ groupId: "jobs" }), []];
    await producer.connect();
    await consumer.subscribe({ topics: ["t"] });
    await consumer.run({
      handlerTimeout: 2_000,
      eachMessage: async ({ message, signal }) => {
        await producer.send({ topic: "out", messages: [{ value: "b" }] });
        if (!signal.aborted) done.push(String(message.value));
      },
    });
    await s.send(["first"]);
    await s.until(() => done.length > 0);
    await s.sleep(2_000);
    s.cluster.site.nodes[2].end("process");
    await s.send(["good"]);
    await s.sleep(45_000);
    await s.cluster.restart();
    await s.until(() => done.includes("good"));
    expect(done).toEqual(["first", "good"]);
  },
  3,
);
