/** The public consumer skips nothing and does not stall: through failures, outages, elections and stuck handlers. */
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { createPartitions } from "../../client/admin/topics.ts";
import { PORT } from "../node.ts";
import { groupProtocols } from "./client-cluster.ts";
import { isolate, kill } from "./processes.ts";
import { numbered, Scenario } from "./scenario.ts";

setDefaultTimeout(120_000);
const scenario = (name, script, nodeCount = 1) => test(name, () => Scenario.run(script, nodeCount));
const never = () => new Promise<void>(() => {});
const failing = (times: number, error = new Error("down")) => {
  let left = times;
  return () => {
    if (left-- > 0) throw error;
  };
};
const logged = (member, text: string) => member.lines.some((line) => line.includes(text));
const joins = (member) => member.events.filter((name) => name === "GROUP_JOIN").length;

describe("start positions", () => {
  for (const autoCommit of [true, false]) {
    scenario(
      `a new group at the end of the log skips nothing through a restart, autoCommit ${autoCommit}`,
      async (s) => {
        await s.send(["old"]);
        const member = await s.start({ fromBeginning: false, autoCommit, eachMessage: failing(8) });
        await s.send(numbered("m", 6));
        await s.until(() => member.seen.length >= 6);
        expect(member.seen).toEqual(numbered("m", 6));
        expect(member.crashes).toMatchObject([{ restart: true, error: { name: "KafkaJSNumberOfRetriesExceeded" } }]);
        expect(await s.committed(1)).toBe(autoCommit ? 0 : undefined);
      },
    );
  }

  scenario("it is committed when run resolves, so a successor starts there too", async (s) => {
    await s.send(["old"]);
    const first = await s.start({ fromBeginning: false });
    kill(s.cluster.site, first);
    expect(first.events).toEqual(["GROUP_JOIN"]);
    await s.send(["new"]);
    const second = await s.start({ fromBeginning: false });
    await s.until(() => second.seen.length > 0);
    expect(second.seen).toEqual(["new"]);
  });

  scenario("the end that a seek finds is committed too", async (s) => {
    await s.send(numbered("old", 3));
    const member = await s.member();
    const running = s.run(member);
    member.consumer.seek({ topic: "t", partition: 0, offset: "-1" });
    await running;
    await s.until(async () => (await s.committed()) === 3);
    expect(member.seen).toEqual([]);
  });

  scenario("an offset that is committed by hand is not replaced with the start position", async (s) => {
    await s.send(numbered("old", 3));
    const { consumer } = await s.start({ fromBeginning: false });
    await consumer.commitOffsets([{ topic: "t", partition: 0, offset: "1" }]);
    await consumer.stop();
    expect(await s.committed()).toBe(1);
  });

  scenario("a partition that is added later is read from its beginning", async (s) => {
    const member = await s.start({ fromBeginning: false, config: { metadataMaxAge: 20_000 } });
    await createPartitions(s.cluster.site.client, [{ name: "t", count: 3, assignments: null }]);
    await s.until(() => s.cluster.site.leader("t", 2));
    await s.send(["early"], 2);
    await s.until(() => member.seen.includes("early"));
  });

  scenario("a member starts at the group's offset, and not where it was itself", async (s) => {
    await s.send(numbered("a", 2), 0);
    await s.send(numbered("b", 2), 1);
    const first = await s.start();
    await s.until(() => first.seen.length === 4);
    const second = await s.start();
    for (const partition of [0, 1]) await s.send([`c${partition}`], partition);
    await s.until(() => first.seen.length + second.seen.length >= 6);
    await second.consumer.disconnect();
    for (const partition of [0, 1]) await s.send([`d${partition}`], partition);
    await s.until(() => first.seen.includes("d0") && first.seen.includes("d1"));
    expect([...first.seen, ...second.seen].sort()).toEqual(["a0", "a1", "b0", "b1", "c0", "c1", "d0", "d1"]);
  });
});

describe("unclean elections", () => {
  for (const how of ["running", "replaced", "in its handler", "committing by hand"]) {
    scenario(
      `after a long outage, a member that is ${how} gets all records of the new leader`,
      async (s) => {
        const config = { rebalanceTimeout: 600_000 };
        const gate = Promise.withResolvers<void>();
        const member = await s.member({ config });
        const failOnce = failing(1);
        await s.run(member, {
          autoCommit: how !== "committing by hand",
          eachMessage: async ({ topic, partition, message }) => {
            if (how === "committing by hand")
              await member.consumer.commitOffsets([{ topic, partition, offset: `${Number(message.offset) + 1}` }]);
            if (how === "in its handler" && String(message.value) === "lost9") await gate.promise.then(failOnce);
          },
        });
        const isReplaced = how === "replaced" || how === "committing by hand";
        await s.cluster.electUncleanly("t", 15_000, async () => {
          await s.send(numbered("lost", 10));
          await s.until(async () =>
            how === "in its handler" ? member.seen.length === 9 : (await s.committed()) === 10,
          );
          if (isReplaced) kill(s.cluster.site, member);
        });
        await s.send(numbered("new", 20));
        await s.sleep(5_000);
        gate.resolve();
        const reader = isReplaced ? await s.start({ config }) : member;
        await s.until(() => reader.seen.includes("new19"));
        expect(reader.seen.filter((value) => value.startsWith("new"))).toEqual(numbered("new", 20));
        expect(reader.crashes).toEqual([]);
      },
      3,
    );
  }

  scenario(
    "a start position in records that are lost moves back",
    async (s) => {
      await s.cluster.electUncleanly("t", 1_000, async () => {
        await s.send(numbered("lost", 10));
        kill(s.cluster.site, await s.start({ fromBeginning: false }));
      });
      await s.send(numbered("new", 20));
      const member = await s.start({ fromBeginning: false });
      await s.until(() => member.seen.includes("new19"));
      expect(member.seen).toEqual(numbered("new", 20));
    },
    3,
  );
});

describe("outages", () => {
  for (const [protocol, config] of Object.entries(groupProtocols)) {
    scenario(`a handler that sends outlasts an outage, in a group of the kind ${protocol}`, async (s) => {
      await s.cluster.createTopic("out", 1);
      await s.send(numbered("m", 200));
      const member = await s.member({ config });
      const producer = member.kafka.producer();
      await producer.connect();
      await s.run(member, {
        eachMessage: async ({ message }) => {
          await s.sleep(50);
          await producer.send({ topic: "out", messages: [{ value: message.value }] });
        },
      });
      await s.until(() => member.seen.length >= 5);
      await s.cluster.outage(protocol === "eager" ? 25_000 : 120_000);
      await s.until(async () => (await s.committed()) === 200);
      expect(member.seen).toEqual(numbered("m", 200));
      expect([...new Set(s.values("out"))]).toEqual(numbered("m", 200));
      expect([member.crashes, logged(member, "keeps its positions"), joins(member)]).toEqual([[], true, 1]);
    });
  }

  scenario("a handler that waits for the cluster does not count as stuck", async (s) => {
    const member = await s.member({ config: { rebalanceTimeout: 10_000 } });
    const producer = member.kafka.producer({ idempotent: true });
    await producer.connect();
    let outage = null;
    await s.run(member, {
      eachMessage: async ({ partition }) => {
        outage ??= s.cluster.outage(60_000);
        if (partition === 0) await producer.send({ topic: "t", messages: [{ partition: 1, value: "b" }] });
      },
    });
    await s.send(["a"]);
    await s.until(() => member.seen.includes("b"));
    await outage;
    expect([logged(member, "no progress"), joins(member)]).toEqual([false, 1]);
  });

  scenario("a commit that fails is repeated, though no message follows", async (s) => {
    let cut = null;
    const member = await s.start({
      config: { sessionTimeout: 60_000 },
      eachMessage: () => {
        cut ??= isolate(s.cluster.site, member.host, s.cluster.site.nodes, 20_000);
      },
    });
    await s.send(["a"]);
    await s.until(async () => (await s.committed()) === 1);
    await cut;
    expect([member.seen, logged(member, "Cannot commit"), joins(member)]).toEqual([["a"], true, 1]);
  });

  scenario("restartOnFailure is asked during an outage, and can end the consumer", async (s) => {
    const asked = [];
    const restartOnFailure = async (error) => asked.push([error.name, s.nowMs]) < 3;
    const member = await s.start({ config: { retry: { restartOnFailure } } });
    const startMs = s.nowMs;
    await s.cluster.outage(60_000);
    expect(asked.map(([name]) => name)).toEqual(Array(3).fill("KafkaJSNumberOfRetriesExceeded"));
    expect(asked.map(([, atMs], n) => atMs - startMs >= 10_000 * (n + 1))).toEqual([true, true, true]);
    expect(member.crashes).toMatchObject([{ restart: false }]);
    // The first STOP is that of the outage.
    expect(member.events).toEqual(["GROUP_JOIN", "STOP", "STOP", "CRASH"]);
  });

  scenario("a brokers function is called again, and finds a cluster that was not at its first addresses", async (s) => {
    let host = "10.9.9.9";
    const consumer = s.cluster.process({ brokers: () => [`${host}:${PORT}`] }).kafka.consumer({ groupId: "g" });
    let hasJoined = false;
    void consumer.run({ eachMessage: () => {} }).then(() => (hasJoined = true));
    await s.sleep(30_000);
    expect(hasJoined).toBe(false);
    host = s.cluster.site.nodes[0].host;
    await s.until(() => hasJoined);
  });

  scenario("the calls of a running consumer still give up, and stop returns", async (s) => {
    const { consumer } = await s.start();
    s.cluster.site.nodes[0].end("process");
    const calls = [
      consumer.describeGroup(),
      consumer.connect(),
      consumer.commitOffsets([{ topic: "t", partition: 0, offset: "1" }]),
    ];
    const results = await Promise.allSettled(calls);
    expect(results.map(({ reason }) => reason.name)).toEqual(Array(3).fill("KafkaJSNumberOfRetriesExceeded"));
    await consumer.disconnect();
  });

  scenario("a share consumer outlasts an outage", async (s) => {
    const consumer = s.cluster.process().kafka.shareConsumer({ groupId: "queue" });
    const [seen, crashes] = [[], []];
    consumer.on(consumer.events.CRASH, (event) => crashes.push(event));
    await consumer.subscribe({ topics: ["t"] });
    await consumer.run({ eachMessage: ({ message }) => void seen.push(String(message.value)) });
    await s.until(() => s.send(["before"]).then(() => seen.length > 0));
    await s.cluster.outage(40_000);
    await s.send(["after"]);
    await s.until(() => seen.includes("after"));
    expect(crashes).toEqual([]);
  });
});

describe("handlers that fail", () => {
  const retriable = Object.assign(new Error("busy"), { retriable: true });
  const wrapping = (cause) => Object.assign(new Error("wrapped", { cause }), { retriable: false });
  for (const [name, error, attempts, restart] of [
    ["a plain error", new Error("down"), 4, true],
    ["a TypeError", new TypeError("bug"), 1, false],
    ["a network error of fetch", new TypeError("fetch failed"), 4, true],
    ["retriable: false", wrapping(new Error("invalid")), 1, false],
    ["a retriable first cause", wrapping(retriable), 4, true],
  ]) {
    scenario(`${name} is tried ${attempts} times before the crash`, async (s) => {
      const times = [];
      const eachMessage = () => {
        if (member.crashes.length === 0) times.push(s.nowMs);
        throw error;
      };
      const member = await s.start({ eachMessage, config: { retry: { retries: 3 } } });
      await s.send(["a"]);
      await s.until(() => member.crashes.length > 0);
      expect([times.length, member.crashes[0].restart, member.crashes[0].error.cause]).toEqual([
        attempts,
        restart,
        error,
      ]);
      expect(times.slice(1).map((atMs, n) => atMs - times[n] >= 240 * 2 ** n)).not.toContain(false);
    });
  }
});

describe("handlers that make no progress", () => {
  for (const [protocol, own] of Object.entries(groupProtocols)) {
    for (const joinsFirst of [true, false]) {
      scenario(
        `${protocol}: a member that joins ${joinsFirst ? "before" : "after"} it gets the partitions`,
        async (s) => {
          const config = { ...own, rebalanceTimeout: 5_000 };
          let stuck = null;
          const start = async () => {
            const member = await s.start({
              config,
              eachMessage: async () => {
                stuck ??= member;
                if (stuck === member) await never();
              },
            });
            return member;
          };
          const members = [await start(), ...(joinsFirst ? [await start()] : [])];
          await s.sleep(5_000);
          await s.send(["a"]);
          await s.until(() => stuck);
          const stuckMs = s.nowMs;
          if (!joinsFirst) members.push(await start());
          await s.send(["b"], 1);
          await s.until(() => members.find((each) => each !== stuck).seen.length === 2);
          expect(s.nowMs - stuckMs).toBeWithin(4_500, 12_000);
          await s.until(() => logged(stuck, "no progress") && logged(stuck, "still not returned"));
          await stuck.consumer.disconnect();
          expect(stuck.crashes).toEqual([]);
        },
      );
    }
  }

  for (const concurrency of [undefined, 2]) {
    scenario(`one that returns in the end is not repeated, concurrency ${concurrency}`, async (s) => {
      const member = await s.start({
        concurrency,
        config: { rebalanceTimeout: 7_000 },
        eachMessage: () => s.sleep(20_000),
      });
      await s.send(["a1", "a2"]);
      await s.until(async () => (await s.committed()) === 2);
      expect([member.seen, member.crashes, joins(member)]).toEqual([["a1", "a2"], [], 3]);
    });

    scenario(`heartbeat() and each message are progress, concurrency ${concurrency}`, async (s) => {
      const eachMessage = async ({ message, heartbeat }) => {
        for (let n = 0; n < (message.offset === "0" ? 5 : 0); n++) await s.sleep(4_000).then(heartbeat);
        await s.sleep(4_000);
      };
      const member = await s.start({ concurrency, config: { rebalanceTimeout: 7_000 }, eachMessage });
      await s.send(numbered("a", 4));
      await s.until(() => member.seen.length === 4);
      expect(logged(member, "no progress")).toBe(false);
    });
  }

  scenario("in eachBatch, resolveOffset and heartbeat() are progress", async (s) => {
    const member = await s.member({ config: { rebalanceTimeout: 7_000 } });
    await s.send(numbered("a", 3));
    await member.consumer.run({
      eachBatch: async ({ batch, resolveOffset, heartbeat }) => {
        for (const { offset } of batch.messages) {
          await s.sleep(5_000).then(heartbeat);
          await s.sleep(5_000).then(() => resolveOffset(offset));
        }
        expect(logged(member, "no progress")).toBe(false);
        await never();
      },
    });
    await s.until(async () => logged(member, "no progress") && (await s.committed()) === 3);
  });

  scenario("a long sessionTimeout allows for a slow handler, as in kafkajs", async (s) => {
    const member = await s.start({ config: { sessionTimeout: 100_000 }, eachMessage: () => s.sleep(90_000) });
    await s.send(["a"]);
    await s.until(() => member.seen.length === 1);
    expect(logged(member, "no progress")).toBe(false);
  });
});

for (const [protocol, config] of Object.entries(groupProtocols)) {
  scenario(`${protocol}: a rebalance waits for the handler, and commits its message`, async (s) => {
    const eachMessage = () => s.sleep(8_000);
    const first = await s.start({ config, eachMessage, partitionsConsumedConcurrently: 2 });
    for (const partition of [0, 1]) await s.send([`a${partition}`], partition);
    const second = await s.start({ config, eachMessage });
    await s.sleep(25_000);
    expect([first.seen.sort(), second.seen]).toEqual([["a0", "a1"], []]);
  });
}

describe("a topic that is created again", () => {
  /** The consumer is paused, so that no fetch tells it of the new topic. */
  async function recreated(s, autoCommit: boolean) {
    const gate = Promise.withResolvers<void>();
    const member = await s.start({
      autoCommit,
      eachMessage: ({ message }) => (message.offset === "2" ? gate.promise : undefined),
    });
    await s.send(numbered("old", 3));
    await s.until(() => member.seen.length === 2);
    member.consumer.pause([{ topic: "t" }]);
    await s.sleep(2_000);
    await s.cluster.recreateTopic("t", 2);
    await s.send(numbered("new", 5));
    return { member, gate };
  }

  scenario("a member that stops before it notices commits no old offset to the new topic", async (s) => {
    const { member, gate } = await recreated(s, true);
    const stopped = member.consumer.disconnect();
    gate.resolve();
    await stopped;
    const next = await s.start({ fromBeginning: false });
    await s.until(() => next.seen.includes("new4"));
    expect(next.seen).toEqual(numbered("new", 5));
  });

  for (const concurrency of [undefined, 2]) {
    scenario(`a KIP-848 member waits until it is assigned the new topic, concurrency ${concurrency}`, async (s) => {
      const config = groupProtocols.consumer;
      const first = await s.start({ config, concurrency });
      await s.send(["old"]);
      await s.until(async () => (await s.committed()) === 1);
      // The next heartbeat is a second away, so the member learns of the new topic from a fetch.
      const counts = [];
      first.consumer.on(first.consumer.events.REBALANCING, () => counts.push(first.seen.length));
      await new Promise((resolve) => first.consumer.on(first.consumer.events.HEARTBEAT, resolve));
      await s.cluster.recreateTopic("t", 2);
      await s.send(numbered("new", 2));
      await s.until(async () => first.seen.length >= 3 && (await s.committed()) === 2);
      expect([counts[0], first.seen.sort()]).toEqual([1, ["new0", "new1", "old"]]);
    });
  }

  scenario("a member that has not seen the new topic goes on at the offset that another has committed", async (s) => {
    // The third has no partition and does not lead the group, so it has had no reason to refresh its metadata.
    const members = [];
    for (const clientId of ["a", "b", "c"]) members.push(await s.start({ kafka: { clientId } }));
    await s.sleep(3_000);
    await s.cluster.recreateTopic("t", 2);
    for (const partition of [0, 1]) await s.send([`first${partition}`], partition);
    await s.until(async () => (await s.committed(0)) === 1 && (await s.committed(1)) === 1);
    await members[1].consumer.disconnect();
    await s.sleep(3_000);
    await s.send(["second"], 1);
    await s.until(() => members[2].seen.includes("second"));
    expect(members[2].seen).toEqual(["second"]);
  });

  scenario("the broker rejects a commit by hand", async (s) => {
    const { member } = await recreated(s, false);
    const commit = () =>
      member.consumer.commitOffsets([{ topic: "t", partition: 0, offset: "3" }]).catch((error) => error);
    expect((await commit()).type).toBe("UNKNOWN_TOPIC_ID");
    member.consumer.resume([{ topic: "t" }]);
    await s.until(() => logged(member, "created again"));
    expect([(await commit()).type, await s.committed()]).toEqual(["UNKNOWN_TOPIC_ID", undefined]);
  });
});
