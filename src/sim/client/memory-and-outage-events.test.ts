import { describe, expect, test } from "bun:test";
import { createTopic } from "../../client/admin/topics.ts";
import { groupProtocols } from "./client-cluster.ts";
import { isolate } from "./processes.ts";
import { Scenario } from "./scenario.ts";

const scenario = (name, script, nodeCount = 1) => test(name, () => Scenario.run(script, nodeCount));

describe("the memory of a consumer with concurrency", () => {
  const [PARTITIONS, BATCHES, PER_BATCH, VALUE_BYTES] = [24, 16, 4, 2_000];
  const COUNT = PARTITIONS * BATCHES * PER_BATCH;
  const [bufferMemory, maxBytes] = [256_000, 66_000];

  /** 3 MB in topic "wide". `heldMax` is the most that was fetched and not handled yet. */
  async function backlog(s, { keyOf = (_partition, n) => `k${n}`, handle = (_payload) => s.sleep(20), concurrency }) {
    await s.cluster.createTopic("wide", PARTITIONS);
    const member = await s.member({ config: { maxBytes, maxBytesPerPartition: 16_400, rebalanceTimeout: 600_000 } });
    const producer = member.kafka.producer();
    await producer.connect();
    for (let batch = 0; batch < BATCHES; batch++) {
      const messages = Array.from({ length: PARTITIONS * PER_BATCH }, (_, n) => ({
        partition: n % PARTITIONS,
        key: keyOf(n % PARTITIONS, n),
        value: "v".repeat(VALUE_BYTES),
      }));
      await producer.send({ topic: "wide", messages });
    }
    const { consumer } = member;
    const result = { handled: 0, heldMax: 0, runningMax: 0 };
    let [fetchedBytes, running] = [0, 0];
    consumer.on(consumer.events.REQUEST, ({ payload }) => {
      // A response can end with a part of a batch, and an empty one has its headers. Neither is held.
      if (payload.apiName === "Fetch") fetchedBytes += payload.size - (payload.size % (PER_BATCH * VALUE_BYTES));
      result.heldMax = Math.max(result.heldMax, fetchedBytes - result.handled * VALUE_BYTES);
    });
    await consumer.subscribe({ topics: ["wide"], fromBeginning: true });
    const eachMessage = async (payload) => {
      result.runningMax = Math.max(result.runningMax, ++running);
      await handle(payload);
      running--;
      result.handled++;
    };
    await consumer.run({ concurrency, bufferMemory, eachMessage });
    return result;
  }

  scenario("24 partitions share one limit", async (s) => {
    const result = await backlog(s, { concurrency: 4, handle: () => s.sleep(1_000) });
    await s.sleep(10_000);
    expect(result.heldMax).toBeWithin(bufferMemory / 2, bufferMemory + 2 * maxBytes);
  });

  scenario("handlers that are idle for lack of keys do not lift it", async (s) => {
    const result = await backlog(s, { concurrency: 100, keyOf: () => "k", handle: () => s.sleep(1_000) });
    await s.sleep(5_000);
    expect(result.runningMax).toBe(PARTITIONS);
    expect(result.heldMax).toBeLessThan(bufferMemory + PARTITIONS * 16_400);
  });

  scenario("every message is handled, by all handlers", async (s) => {
    const result = await backlog(s, { concurrency: 16 });
    await s.until(() => result.handled === COUNT);
    expect(result.runningMax).toBe(16);
  });

  scenario("partitions that hang leave memory to the others", async (s) => {
    const handle = ({ partition }) => (partition < 20 ? new Promise(() => {}) : s.sleep(1));
    const result = await backlog(s, { concurrency: 32, keyOf: () => "k", handle });
    await s.until(() => result.handled === (COUNT * 4) / PARTITIONS);
    expect(result.runningMax).toBeGreaterThan(20);
  });

  scenario("the messages of a key that fails do not keep their responses in memory", async (s) => {
    let isFailing = true;
    const heldBytes = [];
    const handle = ({ message }) => {
      if (String(message.key) !== "k0") return;
      if (isFailing) throw new Error("not yet");
      heldBytes.push(message.value.buffer.byteLength + message.key.buffer.byteLength);
    };
    const result = await backlog(s, { concurrency: 4, handle });
    await s.until(() => result.handled === COUNT - BATCHES);
    isFailing = false;
    await s.until(() => result.handled === COUNT);
    expect(heldBytes).toEqual(Array(BATCHES).fill(VALUE_BYTES + 2));
  });

  scenario("nor do those that wait in a retry topic", async (s) => {
    const heldBytes = [];
    const eachMessage = ({ message }) => {
      if (heldBytes.push(message.value.buffer.byteLength) === 1) throw new Error("not yet");
    };
    await s.start({ concurrency: 4, retryTopics: { delays: [30_000], deadLetterTopic: "dead" }, eachMessage });
    await s.send(["abc"]);
    await s.until(() => heldBytes.length === 2);
    expect(heldBytes[1]).toBe(3);
  });

  scenario("the option is rejected without concurrency", async (s) => {
    const failure = await s.start({ bufferMemory }).catch((error) => error);
    expect(failure.message).toContain("bufferMemory needs concurrency");
  });
});

describe("the events of an outage", () => {
  const outageEvents = ["DISCONNECT", "STOP", "CONNECT", "GROUP_JOIN"];

  function recorded({ consumer }) {
    const events = [];
    for (const name of [...outageEvents, "CRASH"]) consumer.on(consumer.events[name], () => events.push(name));
    return events;
  }

  for (const [protocol, config] of Object.entries(groupProtocols)) {
    scenario(`each outage has a start and an end, in a group of the kind ${protocol}`, async (s) => {
      const member = await s.start({ config });
      await s.sleep(10_000);
      const events = recorded(member);
      for (let round = 0; round < 2; round++) {
        const outage = s.cluster.outage(50_000);
        await s.sleep(20_000);
        expect(events).toEqual(["DISCONNECT", "STOP"]);
        await outage;
        await s.sleep(15_000);
        expect(events.splice(0)).toEqual(outageEvents);
      }
    });

    scenario(`a member that was fenced meanwhile joins once, in a group of the kind ${protocol}`, async (s) => {
      const member = await s.start({ config });
      await s.sleep(10_000);
      const events = recorded(member);
      await isolate(s.cluster.site, member.host, s.cluster.site.nodes, 90_000);
      await s.sleep(30_000);
      expect(events).toEqual(outageEvents);
    });
  }

  scenario("a consumer that restartOnFailure ends at once has only the events of its crash", async (s) => {
    const member = await s.start({ config: { retry: { restartOnFailure: async () => false } } });
    const events = recorded(member);
    await s.cluster.outage(50_000);
    expect(events).toEqual(["STOP", "DISCONNECT", "CRASH"]);
  });

  for (const refusedCall of [1, 2]) {
    scenario(
      `a listener of STOP can run the consumer again after refusal ${refusedCall} of restartOnFailure`,
      async (s) => {
        let calls = 0;
        const member = await s.start({ config: { retry: { restartOnFailure: async () => ++calls !== refusedCall } } });
        const remove = member.consumer.on(member.consumer.events.STOP, () => s.run(member));
        await s.cluster.outage(60_000);
        await s.sleep(30_000);
        await s.send(["a"]);
        await s.sleep(30_000);
        remove();
        expect([member.crashes.length, member.seen]).toEqual([1, ["a"]]);
      },
    );
  }

  scenario("a restartOnFailure that hangs does not hold the events back", async (s) => {
    const member = await s.start({ config: { retry: { restartOnFailure: () => new Promise(() => {}) } } });
    const events = recorded(member);
    await s.cluster.outage(20_000);
    expect(events).toEqual(["DISCONNECT", "STOP"]);
  });

  scenario("an outage that the retries outlast has none", async (s) => {
    const events = recorded(await s.start());
    await s.cluster.outage(3_000);
    await s.sleep(20_000);
    expect(events).toEqual([]);
  });

  scenario(
    "a partition without a leader is an outage until it has one, although heartbeats succeed",
    async (s) => {
      const member = await s.start();
      const events = recorded(member);
      const { nodeId } = await s.cluster.site.client.coordinator("group", "g");
      const brokerIds = [(nodeId % 3) + 1];
      const assignments = [{ partitionIndex: 0, brokerIds }];
      const topic = { name: "lone", numPartitions: -1, replicationFactor: -1, assignments, configs: [] };
      await createTopic(s.cluster.site.client, topic);
      await member.consumer.stop();
      await member.consumer.subscribe({ topics: ["lone"] });
      await s.run(member);
      events.length = 0;
      s.cluster.site.nodes[brokerIds[0] - 1].end("process");
      await s.sleep(60_000);
      expect(events).toEqual(["DISCONNECT", "STOP"]);
      await s.cluster.restart();
      await s.sleep(20_000);
      expect(events).toEqual(outageEvents);
    },
    3,
  );
});
