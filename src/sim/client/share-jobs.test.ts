/** A share group whose handlers take longer than the lock of a record, which is 30 s. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { IncrementalAlterConfigs } from "../../../protocol/generated/incremental-alter-configs.ts";
import { isolate } from "./processes.ts";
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
  const { host, kafka } = s.cluster.process();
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
  return { host, consumer, done };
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
      expect(starts).toEqual(["a 1", "a 2"]);
    },
  );
}
