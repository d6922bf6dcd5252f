/** A consumer's progress and rebalances as its application sees them, and connections that fall silent. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { groupProtocols } from "./client-cluster.ts";
import { isolate } from "./processes.ts";
import { numbered, Scenario } from "./scenario.ts";

setDefaultTimeout(120_000);
const scenario = (name, script) => test(name, () => Scenario.run(script));
const first = { topic: "t", partition: 0 };
const numbersOf = (partitions) => partitions.map(({ partition }) => partition).sort();

for (const [protocol, config] of Object.entries(groupProtocols)) {
  for (const handler of ["eachMessage", "eachBatch"]) {
    scenario(`${protocol}: the progress of a slow ${handler} is committed within its batch`, async (s) => {
      await s.send(numbered("m", 2_000));
      const { consumer } = await s.member({ config });
      let done = 0;
      const eachMessage = () => s.sleep(20).then(() => void done++);
      const eachBatch = async ({ batch, resolveOffset, commitOffsetsIfNecessary }) => {
        for (const { offset } of batch.messages) {
          await eachMessage();
          resolveOffset(offset);
          await commitOffsetsIfNecessary();
        }
      };
      await consumer.run(handler === "eachBatch" ? { eachBatch, autoCommitInterval: 1_000 } : { eachMessage });
      await s.sleep(10_000);
      expect(await s.committed()).toBeWithin(400, done + 1);
      const [{ offset, high, lag }] = (await consumer.lag()).filter(({ partition }) => partition === 0);
      expect([high, lag + Number(offset)]).toEqual(["2000", 2_000]);
      expect(Number(offset)).toBeWithin(done - 2, done + 1);
    });
  }

  scenario(`${protocol}: onRebalance hands offsets from one member to the next`, async (s) => {
    const [stored, handled, faults] = [[5, 5], [[], []], []];
    const owners = new Map();
    for (const partition of [0, 1]) await s.send(numbered("m", 200), partition);
    const join = async (name) => {
      const next = [];
      const onRebalance = async ({ type, partitions }) => {
        await s.sleep(500);
        for (const { topic, partition } of partitions) {
          if (owners.get(partition) !== (type === "assigned" ? undefined : name)) faults.push(`${name} ${type}`);
          owners.set(partition, type === "assigned" ? name : undefined);
          if (type === "assigned") {
            next[partition] = stored[partition];
            consumer.seek({ topic, partition, offset: `${stored[partition]}` });
          } else stored[partition] = next[partition];
          await consumer.commitOffsets([{ topic, partition, offset: `${next[partition]}`, metadata: type }]);
        }
      };
      const { consumer, crashes } = await s.member({ config: { ...config, onRebalance } });
      const eachMessage = async ({ partition, message }) => {
        await s.sleep(100);
        if (owners.get(partition) !== name || crashes.length > 0) faults.push(`${name} handles ${partition}`);
        handled[partition].push(`${message.value}`);
        next[partition] = Number(message.offset) + 1;
      };
      await consumer.run({ autoCommit: false, partitionsConsumedConcurrently: 2, eachMessage });
      return consumer;
    };
    const a = await join("a");
    await s.sleep(3_000);
    expect(numbersOf(a.assignment())).toEqual([0, 1]);
    const b = await join("b");
    await s.until(() => new Set(owners.values()).has("b"));
    expect(numbersOf([...a.assignment(), ...b.assignment()])).toEqual([0, 1]);
    await a.stop();
    await s.until(() => handled.flat().length >= 390);
    await b.stop();
    expect([faults, a.assignment(), stored]).toEqual([[], [], [200, 200]]);
    expect(handled).toEqual([0, 1].map(() => numbered("m", 200).slice(5)));
    expect(await b.committed([first])).toEqual([{ ...first, offset: "200", metadata: "revoked" }]);
  });

  scenario(`${protocol}: partitions are reported as lost after the session has expired`, async (s) => {
    const types = [];
    const { host } = await s.start({ config: { ...config, onRebalance: ({ type }) => void types.push(type) } });
    await s.until(() => types.length === 1);
    await isolate(s.cluster.site, host, s.cluster.site.nodes, 15_000);
    await s.until(() => types.length >= 3);
    expect(types).toEqual(["assigned", "lost", "assigned"]);
  });
}

scenario("offsets that eachBatch resolves before its bulk write are committed only when it ends", async (s) => {
  for (const prefix of "abc") await s.send(numbered(prefix, 10));
  const { consumer } = await s.member({ config: { maxBytesPerPartition: 1 } });
  const eachBatch = async ({ batch, resolveOffset, heartbeat, commitOffsetsIfNecessary }) => {
    resolveOffset(batch.lastOffset());
    await heartbeat();
    await commitOffsetsIfNecessary();
    // The commit that the first two batches share falls into the third, and so do heartbeats.
    if (batch.firstOffset() === "20") await s.sleep(5_000);
  };
  await consumer.run({ eachBatch });
  await s.sleep(4_000);
  expect(await s.committed()).toBe(20);
  await s.sleep(2_000);
  expect(await s.committed()).toBe(30);
});

scenario("the delayed commit of a batch does not undo a later commitOffsets", async (s) => {
  await s.send(numbered("m", 10));
  const member = await s.member();
  const { consumer } = member;
  const ended = new Promise((resolve) => consumer.on(consumer.events.END_BATCH_PROCESS, resolve));
  await Promise.all([s.run(member), ended]);
  await s.sleep(1);
  await consumer.commitOffsets([{ ...first, offset: "3" }]);
  await s.sleep(2_000);
  expect(await s.committed()).toBe(3);
});

for (const [what, fail, text] of [
  ["throws", () => Promise.reject(new Error("no database")), "no database"],
  ["hangs", () => new Promise(() => {}), "rebalanceTimeout"],
]) {
  scenario(`no message is handled after an onRebalance that ${what}, until it has succeeded`, async (s) => {
    await s.send(["m"]);
    const steps = [];
    const onRebalance = ({ type }) => (steps.push(type) === 1 ? fail() : undefined);
    const { seen, crashes } = await s.start({
      config: { onRebalance, rebalanceTimeout: 8_000 },
      eachMessage: () => void steps.push("message"),
    });
    await s.until(() => seen.length === 1);
    expect(steps).toEqual(["assigned", "revoked", "assigned", "message"]);
    expect(crashes.map(({ error, restart }) => [error.message, restart])).toEqual([
      [expect.stringContaining(text), true],
    ]);
  });
}

scenario("the lag of a paused consumer grows, and follows a seek", async (s) => {
  await s.send(numbered("m", 3));
  const { consumer, seen } = await s.start({ autoCommit: false });
  await s.until(() => seen.length === 3);
  consumer.pause([{ topic: "t" }]);
  await s.send(numbered("n", 4));
  expect(await consumer.lag()).toContainEqual({ ...first, offset: "3", high: "7", lag: 4 });
  for (const [offset, lag] of [
    ["-2", 7],
    ["-1", 0],
    ["6", 1],
  ]) {
    consumer.seek({ ...first, offset });
    expect((await consumer.lag())[0].lag).toBe(lag);
  }
  expect((await consumer.committed()).map(({ offset }) => offset)).toEqual([null, null]);
  s.cluster.site.nodes[0].end("process");
  for (const call of [consumer.lag, consumer.committed])
    expect((await call().catch((error) => error)).name).toBe("KafkaJSNumberOfRetriesExceeded");
});

const connectionsOf = (s, host) => [...s.cluster.site.network.connections].filter(({ local }) => local.host === host);

scenario("a call is retried after a timeout that is longer than the time for retries", async (s) => {
  const { kafka, host } = s.cluster.process({ requestTimeout: undefined });
  const admin = kafka.admin();
  await admin.connect();
  for (const { local, remote } of connectionsOf(s, host))
    s.cluster.site.network.block(remote.host, `${host}:${local.port}`);
  expect(await admin.listTopics()).toEqual(["t"]);
});

scenario("an idle connection to a broker that is only slow is kept, and its send is written once", async (s) => {
  const { kafka, host } = s.cluster.process();
  const producer = kafka.producer();
  const send = (value) => producer.send({ topic: "t", messages: [{ partition: 0, value }] });
  const ports = () => connectionsOf(s, host).map(({ local }) => local.port);
  await producer.connect();
  await send("a");
  const before = ports();
  await s.sleep(10_000);
  await Promise.all([isolate(s.cluster.site, host, s.cluster.site.nodes, 3_000), send("b")]);
  await s.sleep(2_000);
  expect([ports(), s.values("t")]).toEqual([before, ["a", "b"]]);
});
