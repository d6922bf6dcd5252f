/** What a team that runs jobs relies on: retry topics beside other features, handler timeouts, and shutdown. */
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { describeConfigs } from "../../client/admin/configs.ts";
import { groupAssignors, groupProtocols } from "./client-cluster.ts";
import { numbered, Scenario } from "./scenario.ts";

setDefaultTimeout(120_000);
const scenario = (name, script, nodeCount = 1, settings = {}) =>
  test(name, () => Scenario.run(script, nodeCount, settings));
const DAY_MS = 86_400_000;
const retryTopics = { delays: [1_000, 2_000], deadLetterTopic: "dead" };
const never = () => new Promise<void>(() => {});
const logged = (member, text: string) => member.lines.some((line) => line.includes(text));
const countOf = (member, event: string) => member.events.filter((name) => name === event).length;
const failOnPoison = ({ message }) => {
  if (String(message.value).startsWith("poison")) throw new Error("no stock");
};
const configOf = async (s, topic: string, name: string) =>
  (await describeConfigs(s.cluster.site.client, "topic", [topic])).get(topic).find((each) => each.name === name).value;
const topicsOf = async (s) =>
  (await s.cluster.site.client.metadata(null)).topics
    .flatMap(({ name, isInternal }) => (isInternal ? [] : name))
    .sort();

describe("three members that join in turn share the source partitions", () => {
  for (const [name, config] of Object.entries(groupAssignors)) {
    scenario(name, async (s) => {
      await s.cluster.createTopic("six", 6);
      const members = [];
      for (let count = 0; count < 3; count++) {
        members.push(await s.start({ config, topics: ["six"], retryTopics }));
        await s.sleep(8_000);
      }
      for (const topic of ["six", "g.six.retry-0", "g.six.retry-1"])
        expect(members.map(({ assignment }) => assignment[topic]?.length)).toEqual([2, 2, 2]);
    });
  }

  scenario("round robin, with the retry topics' names between those of the sources", async (s) => {
    const topics = ["a", "z"];
    for (const topic of topics) await s.cluster.createTopic(topic, 1);
    const options = { topics, retryTopics: { ...retryTopics, delays: [1] } };
    const members = [await s.start(options), await s.start(options), await s.start(options)];
    await s.sleep(5_000);
    expect(members.map(({ assignment }) => topics.filter((topic) => assignment[topic]).join()).sort()).toEqual([
      "",
      "a",
      "z",
    ]);
  });
});

scenario(
  "KIP-848 keeps the broker's assignor for topics of one partition, which range would give to one member",
  async (s) => {
    const topics = numbered("small", 6);
    for (const topic of topics) await s.cluster.createTopic(topic, 1);
    const options = { config: groupProtocols.consumer, topics: [/^small/], retryTopics };
    const members = [await s.start(options), await s.start(options)];
    await s.sleep(8_000);
    expect(members.map(({ assignment }) => Object.keys(assignment).length)).toEqual([9, 9]);
    expect(logged(members[0], 'use groupProtocol "classic"')).toBe(true);
  },
);

describe("patterns", () => {
  scenario("two groups do not read each other's retry topics, however often they start", async (s) => {
    for (const topic of ["orders-eu", "orders-us"]) await s.cluster.createTopic(topic, 1);
    const calls = { a: 0, b: 0 };
    for (let round = 0; round < 3; round++) {
      const members = [];
      for (const groupId of ["a", "b"]) {
        const eachMessage = (payload) => {
          calls[groupId]++;
          failOnPoison(payload);
        };
        const own = { delays: [100], deadLetterTopic: `${groupId}.dead` };
        members.push(await s.start({ config: { groupId }, topics: [/orders-.*/], retryTopics: own, eachMessage }));
      }
      await s.send(["poison"], 0, "orders-eu");
      await s.sleep(5_000);
      for (const { consumer } of members) await consumer.disconnect();
    }
    expect((await topicsOf(s)).filter((name) => name.includes("retry"))).toHaveLength(4);
    expect(calls).toEqual({ a: 6, b: 6 });
  });

  scenario("a retry topic is read if it is named, or by a consumer without retry topics, which warns", async (s) => {
    await s.cluster.createTopic("other.t.retry-0", 1);
    await s.send(["a"], 0, "other.t.retry-0");
    const named = await s.start({ topics: ["other.t.retry-0", /retry/], retryTopics });
    const plain = await s.start({ config: { groupId: "archive" }, topics: [/^other/] });
    await s.until(() => named.seen.length === 1 && plain.seen.length === 1);
    expect(logged(plain, "A pattern has matched the retry topics other.t.retry-0")).toBe(true);
  });
});

describe("retry topics are as safe as their source", () => {
  scenario(
    "they get its replicas and its min.insync.replicas, so a broker may be down",
    async (s) => {
      const { site } = s.cluster;
      await site.createTopic("safe", 3, { "min.insync.replicas": "2" });
      const member = await s.start({ topics: ["safe"], retryTopics, eachMessage: failOnPoison });
      await s.sleep(2_000);
      for (const topic of ["g.safe.retry-0", "g.safe.retry-1", "dead"])
        expect([site.replicas(topic, 0).length, await configOf(s, topic, "min.insync.replicas")]).toEqual([3, "2"]);
      site.nodes.find(({ current }) => current.broker.services.replicas.get("dead", 0).isLeader).end("process");
      for (const partition of [0, 1, 2]) await s.send(["poison", "good"], partition, "safe");
      await s.until(() => member.seen.length === 3 && s.values("dead")?.length === 3);
    },
    3,
    { "min.insync.replicas": "1" },
  );

  scenario(
    "an existing one with fewer replicas is used, with a warning",
    async (s) => {
      const admin = s.cluster.process().kafka.admin();
      await admin.createTopics({ topics: [{ topic: "g.t.retry-0", numPartitions: 2, replicationFactor: 1 }] });
      await s.sleep(1_000);
      await s.send(["waiting"], 0, "g.t.retry-0");
      const member = await s.start({ retryTopics });
      await s.until(() => member.seen.includes("waiting"));
      expect(logged(member, "g.t.retry-0 has the replication factor 1, and its source has 2")).toBe(true);
    },
    3,
  );

  scenario(
    "they are not compacted, though that is the broker's default",
    async (s) => {
      await s.start({ retryTopics });
      for (const topic of ["g.t.retry-0", "dead"]) expect(await configOf(s, topic, "cleanup.policy")).toBe("delete");
    },
    1,
    { "log.cleanup.policy": "compact" },
  );

  scenario("their retention covers the delay, and a delay of 30 days is not cut to what a timer takes", async (s) => {
    const member = await s.start({
      retryTopics: { delays: [30 * DAY_MS, 14 * DAY_MS, 1_000], deadLetterTopic: "dead" },
      eachMessage: failOnPoison,
    });
    const days = [];
    for (const index of [0, 1, 2]) days.push((await configOf(s, `g.t.retry-${index}`, "retention.ms")) / DAY_MS);
    expect(days).toEqual([37, 21, 7]);
    await s.send(["poison"]);
    const reader = member.kafka.consumer({ groupId: "reader" });
    await reader.subscribe({ topics: ["g.t.retry-0"], fromBeginning: true });
    for await (const { message } of reader) {
      const dueMs = Number(message.headers["retry_topic-backoff-timestamp"].readBigInt64BE());
      expect(dueMs - Number(message.timestamp)).toBe(30 * DAY_MS);
      break;
    }
  });

  scenario("the retention of an existing one is raised, or the start fails", async (s) => {
    for (const topic of ["g.t.retry-0", "dead"]) await s.cluster.createTopic(topic, 2);
    const long = { delays: [14 * DAY_MS], deadLetterTopic: "dead" };
    const strict = await s.start({ retryTopics: long, config: { allowAutoTopicCreation: false } });
    expect(strict.crashes).toMatchObject([
      { restart: false, error: { message: expect.stringContaining(`Set its retention.ms to ${21 * DAY_MS}`) } },
    ]);
    await s.start({ retryTopics: long });
    expect(await configOf(s, "g.t.retry-0", "retention.ms")).toBe(String(21 * DAY_MS));
  });

  scenario("a dead-letter topic that was deleted is created again for the next failure", async (s) => {
    const member = await s.start({ retryTopics: { deadLetterTopic: "dead" }, eachMessage: failOnPoison });
    await s.send(["poison1"]);
    await s.until(() => s.values("dead")?.length === 1);
    await s.cluster.deleteTopic("dead");
    await s.send(["poison2", "good"]);
    await s.until(() => member.seen.length === 1);
    expect([s.values("dead"), countOf(member, "GROUP_JOIN")]).toEqual([["poison2"], 1]);
  });
});

describe("with concurrency", () => {
  scenario("a message that always fails holds up only its key, and no other is repeated", async (s) => {
    let [calls, asked, isFixed] = [0, 0, false];
    const eachMessage = (payload) => {
      calls++;
      if (!isFixed) failOnPoison(payload);
    };
    const config = { retry: { restartOnFailure: async () => ++asked > 0 } };
    const member = await s.start({ config, concurrency: 32, eachMessage });
    await s.send(["poison", "p-later", ...numbered("", 498)]);
    await s.sleep(40_000);
    expect([member.seen.length, countOf(member, "GROUP_JOIN")]).toEqual([498, 1]);
    expect(member.crashes.map(({ restart }) => restart)).toEqual(Array(asked).fill(true));
    expect(calls - 498).toBeWithin(7, 10);
    expect(asked).toBeWithin(1, 4);
    isFixed = true;
    await s.until(async () => (await s.committed()) === 500);
    expect(member.seen.slice(498)).toEqual(["poison", "p-later"]);
  });

  for (const [protocol, own] of Object.entries(groupProtocols)) {
    for (const joinsMeanwhile of [false, true]) {
      scenario(
        `${protocol}: beside a handler that hangs, healthy keys keep their order${joinsMeanwhile ? " in a rebalance" : ""}`,
        async (s) => {
          const config = { ...own, rebalanceTimeout: 10_000 };
          const [writes, running] = [
            [[], []],
            [0, 0],
          ];
          let [hasHung, overlaps] = [false, 0];
          const eachMessage = async ({ partition, message }) => {
            if (String(message.value) === "hang") return hasHung ? undefined : never();
            if (running[partition]++ > 0) overlaps++;
            await s.sleep(3_900);
            writes[partition].push(String(message.value));
            running[partition]--;
          };
          const start = () => s.start({ config, concurrency: 4, eachMessage });
          const first = await start();
          for (const partition of [0, 1])
            await s.send([...(partition === 0 || !joinsMeanwhile ? ["hang"] : []), ...numbered("k", 5)], partition);
          await s.sleep(joinsMeanwhile ? 200 : 9_500);
          hasHung = true;
          await start();
          await s.until(async () => (await s.committed(0)) === 6 && (await s.committed(1)) >= 5);
          expect([overlaps, writes.map((each) => each.at(-1))]).toEqual([0, ["k4", "k4"]]);
          expect(countOf(first, "HANDLER_TIMEOUT")).toBe(1);
        },
      );
    }
  }
});

describe("handlerTimeout", () => {
  for (const concurrency of [undefined, 4]) {
    scenario(
      `a message that hangs becomes a dead letter, and no member leaves; concurrency ${concurrency}`,
      async (s) => {
        const signals = [];
        const eachMessage = ({ message, signal }) => {
          signals.push([String(message.value), signal]);
          return String(message.value) === "hang" ? never() : undefined;
        };
        const members = [];
        for (let count = 0; count < 3; count++)
          members.push(await s.start({ concurrency, retryTopics, handlerTimeout: 5_000, eachMessage }));
        await s.sleep(5_000);
        const total = (event: string) => members.reduce((sum, member) => sum + countOf(member, event), 0);
        const joins = total("GROUP_JOIN");
        await s.send(["before", "hang", "h-after"]);
        await s.until(() => s.values("dead")?.length === 1);
        expect(signals.map(([value, { reason }]) => `${value} ${reason?.name}`).sort()).toEqual([
          "before undefined",
          "h-after undefined",
          ...Array(3).fill("hang TimeoutError"),
        ]);
        expect([total("HANDLER_TIMEOUT"), total("GROUP_JOIN"), total("CRASH")]).toEqual([3, joins, 0]);
      },
    );

    scenario(`a handler that returns because of its signal has failed; concurrency ${concurrency}`, async (s) => {
      let calls = 0;
      const eachMessage = ({ signal }) =>
        ++calls > 1 ? undefined : new Promise((resolve) => signal.addEventListener("abort", resolve));
      await s.start({ concurrency, handlerTimeout: 1_000, eachMessage });
      await s.send(["a"]);
      await s.until(async () => (await s.committed()) === 1);
      expect(calls).toBe(2);
    });
  }

  scenario("an eachBatch that has timed out keeps what it resolved, and moves no offset later", async (s) => {
    const [member, batches, late] = [await s.member(), [], []];
    await s.send(numbered("a", 3));
    await member.consumer.run({
      handlerTimeout: 2_000,
      eachBatch: async ({ batch, resolveOffset, isStale, commitOffsetsIfNecessary }) => {
        if (batches.push(batch.firstOffset()) > 1) return;
        resolveOffset("0");
        await s.sleep(10_000);
        resolveOffset("1");
        const topics = [{ topic: "t", partitions: [{ partition: 0, offset: "2" }] }];
        late.push(isStale(), await commitOffsetsIfNecessary({ topics }).catch(({ name }) => name));
      },
    });
    await s.until(() => late.length > 0);
    await member.consumer.stop();
    expect([batches, late, await s.committed()]).toEqual([["0", "1"], [true, "TimeoutError"], 3]);
  });

  scenario(
    "a timeout while only the coordinator is up makes no dead letter",
    async (s) => {
      const member = await s.member();
      await member.kafka.admin().createTopics({ topics: [{ topic: "out", numPartitions: 3, replicationFactor: 3 }] });
      const producer = member.kafka.producer();
      await producer.connect();
      const messages = [0, 1, 2].map((partition) => ({ partition, value: "b" }));
      await s.send(["a"]);
      const isCoordinator = ({ current }) => current.broker.services.replicas.get("__consumer_offsets", 0)?.isLeader;
      let outage = null;
      const stopOthers = async () => {
        for (const node of s.cluster.site.nodes.filter((each) => !isCoordinator(each))) node.end("process");
        await s.sleep(3_000);
        await s.cluster.restart();
      };
      await s.run(member, {
        handlerTimeout: 2_000,
        retryTopics: { delays: [], deadLetterTopic: "dead" },
        eachMessage: async () => {
          outage ??= stopOthers();
          await producer.send({ topic: "out", messages });
        },
      });
      await s.until(async () => (await s.committed().catch(() => 0)) === 1);
      await outage;
      expect([member.seen.includes("a"), countOf(member, "HANDLER_TIMEOUT") > 0]).toEqual([true, true]);
      expect(s.values("dead")).toEqual([]);
    },
    3,
  );

  scenario("a timeout in an outage makes no dead letter", async (s) => {
    const member = await s.member();
    const producer = member.kafka.producer({ idempotent: true });
    await producer.connect();
    await s.send(["a"]);
    let outage = null;
    await s.run(member, {
      handlerTimeout: 300,
      retryTopics: { deadLetterTopic: "dead" },
      eachMessage: async ({ partition }) => {
        outage ??= s.cluster.outage(20_000);
        if (partition === 0) await producer.send({ topic: "t", messages: [{ partition: 1, value: "b" }] });
      },
    });
    await s.until(() => member.seen.includes("a"));
    await outage;
    expect([s.values("dead"), countOf(member, "HANDLER_TIMEOUT") > 0]).toEqual([[], true]);
  });

  for (const [protocol, config] of Object.entries(groupProtocols)) {
    scenario(`${protocol}: a job may take nearly all of it, also through a rebalance`, async (s) => {
      let calls = 0;
      const options = { config, handlerTimeout: 100_000, partitionsConsumedConcurrently: 2 };
      const eachMessage = () => s.sleep(++calls && 95_000);
      const first = await s.start({ ...options, eachMessage });
      for (const partition of [0, 1]) await s.send(["a"], partition);
      await s.start({ ...options, eachMessage });
      await s.until(async () => (await s.committed(0)) === 1 && (await s.committed(1)) === 1);
      expect([calls, first.seen.length]).toEqual([2, 2]);
    });
  }

  scenario("combinations that cannot work are rejected", async (s) => {
    const rejection = (options) => s.start(options).catch(({ message }) => message);
    expect(await rejection({ handlerTimeout: 1, autoCommit: false })).toContain("handlerTimeout needs autoCommit");
    expect(await rejection({ handlerTimeout: 9, config: { rebalanceTimeout: 9 } })).toContain(
      "less than rebalanceTimeout",
    );
    expect(await rejection({ handlerTimeout: Infinity })).toContain("24 days");
    expect(await rejection({ retryTopics: { ...retryTopics, delays: [Infinity] } })).toContain("ten years");
    const { consumer, kafka } = await s.start({ handlerTimeout: 1_000 });
    await using transaction = await kafka.producer({ transactionalId: "x" }).transaction();
    const topics = [{ topic: "t", partitions: [{ partition: 0, offset: "1" }] }];
    expect(await transaction.sendOffsets({ consumer, topics }).catch(({ message }) => message)).toContain(
      "handlerTimeout",
    );
  });
});

describe("shutdown", () => {
  for (const concurrency of [undefined, 16]) {
    for (const gapMs of [0, 1_500]) {
      scenario(
        `disconnecting the producer ${gapMs} ms before the consumer makes no dead letter; concurrency ${concurrency}`,
        async (s) => {
          const member = await s.member();
          const producer = member.kafka.producer();
          await producer.connect();
          await s.cluster.createTopic("out", 1);
          await s.send(numbered("", 200));
          const eachMessage = () => s.sleep(50).then(() => producer.send({ topic: "out", messages: [{ value: "v" }] }));
          const options = { concurrency, retryTopics: { deadLetterTopic: "dead" } };
          await s.run(member, { ...options, eachMessage });
          await s.until(() => member.seen.length > 0);
          await Promise.all([producer.disconnect(), s.sleep(gapMs).then(() => member.consumer.disconnect())]);
          expect(member.seen.length).toBeLessThan(200);
          const next = await s.start(options);
          await s.until(async () => (await s.committed()) === 200);
          expect([s.values("dead"), new Set([...member.seen, ...next.seen]).size]).toEqual([[], 200]);
        },
      );
    }

    scenario(
      `a failure of any kind during a stop is left to the next member; concurrency ${concurrency}`,
      async (s) => {
        const pool = Promise.withResolvers<void>();
        const member = await s.start({
          concurrency,
          retryTopics: { deadLetterTopic: "dead" },
          eachMessage: () => pool.promise,
        });
        await s.send(["a"]);
        await s.sleep(1_000);
        await Promise.all([member.consumer.disconnect(), pool.reject(new Error("The pool has ended"))]);
        expect([s.values("dead"), await s.committed()]).toEqual([[], 0]);
      },
    );

    scenario(
      `at shutdownTimeout, a handler is aborted and the rest is committed; concurrency ${concurrency}`,
      async (s) => {
        let [reason, abortedMs] = [null, 0];
        const eachMessage = async ({ message, signal }) => {
          if (String(message.value) !== "a-long") return;
          await new Promise((resolve) => signal.addEventListener("abort", resolve));
          [reason, abortedMs] = [signal.reason.name, s.nowMs];
        };
        const member = await s.start({ config: { shutdownTimeout: 10_000 }, concurrency, eachMessage });
        await s.send(["a0", "a-long"]);
        await s.until(() => member.seen.length === 1);
        const startMs = s.nowMs;
        await member.consumer.disconnect();
        expect([reason, Math.round((abortedMs - startMs) / 100), s.nowMs - startMs < 10_000]).toEqual([
          "AbortError",
          80,
          true,
        ]);
        expect([await s.committed(), (await member.consumer.describeGroup()).members]).toEqual([1, []]);
      },
    );
  }

  for (const [shutdownTimeout, limitMs] of [
    [undefined, 20_100],
    [2_000, 2_010],
  ]) {
    scenario(`in an outage, while a retry's copy waits; shutdownTimeout ${shutdownTimeout}`, async (s) => {
      let outage = null;
      const eachMessage = (payload) => {
        outage ??= s.cluster.outage(100_000);
        failOnPoison(payload);
      };
      await s.send(["poison"]);
      const member = await s.start({ config: { shutdownTimeout }, retryTopics, eachMessage });
      await s.sleep(3_000);
      const startMs = s.nowMs;
      await member.consumer.disconnect();
      expect(s.nowMs - startMs).toBeLessThan(limitMs);
      await outage;
      await s.start({ retryTopics, eachMessage });
      await s.until(() => s.values("dead")?.length === 1);
    });
  }

  scenario("a handler that the consumer has given up on is aborted at stop", async (s) => {
    let signal = null;
    const eachMessage = (payload) => {
      signal = payload.signal;
      return never();
    };
    const member = await s.start({ config: { rebalanceTimeout: 7_000 }, eachMessage });
    await s.send(["a"]);
    await s.until(() => countOf(member, "HANDLER_TIMEOUT") === 1);
    await s.sleep(5_000);
    expect(signal.aborted).toBe(false);
    await member.consumer.disconnect();
    expect(signal.aborted).toBe(true);
  });

  scenario(
    "a producer's shutdownTimeout fails the sends that wait, and a brokers function delays no stop",
    async (s) => {
      const producer = s.cluster.process().kafka.producer({ idempotent: true, shutdownTimeout: 1_000 });
      await producer.connect();
      const outage = s.cluster.outage(30_000);
      const sent = producer.send({ topic: "t", messages: [{ value: "a" }] }).catch(() => "failed");
      const consumer = s.cluster.process({ brokers: never }).kafka.consumer({ groupId: "g" });
      const started = consumer.run({ eachMessage: () => {} });
      const startMs = s.nowMs;
      await Promise.all([producer.disconnect(), consumer.disconnect(), started]);
      expect([await sent, s.nowMs - startMs < 1_010]).toEqual(["failed", true]);
      await outage;
    },
  );
});
