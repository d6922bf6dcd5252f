/** The same scenarios with kafkajs and with `odradek/client`, on Odradek and, in the long run, on Apache Kafka. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import kafkajs from "kafkajs";
import { isLong, LONG_ONLY } from "../../../base/testing/long.ts";
import { shareGroupOffsets } from "../../../src/client/admin/share-groups.ts";
import * as library from "../../../src/lib/client.ts";
import { startApache, startOdradek } from "../../../tests/harness/brokers.ts";
import { startOldKafka } from "../../../tests/harness/old-kafka.ts";
import { connect } from "../../../tests/harness/topics.ts";
import { until } from "../../../tests/harness/wait.ts";
import { digits, harness, values } from "../../../tests/system/client/harness.ts";
import { additions } from "./odradek-client-additions.ts";
import { scenarios } from "./odradek-client-scenarios.ts";

const ours = { ...library };
process.env.KAFKAJS_NO_PARTITIONER_WARNING = "1";

const settingsWith = (authorizer: string) => ({
  "authorizer.class.name": authorizer,
  "allow.everyone.if.no.acl.found": "true",
  "offsets.topic.num.partitions": "1",
  "transaction.state.log.num.partitions": "1",
});
const settings = {
  ...settingsWith("org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
  "group.consumer.min.heartbeat.interval.ms": "100",
  "group.consumer.heartbeat.interval.ms": "200",
  "group.streams.initial.rebalance.delay.ms": "0",
  "group.share.min.record.lock.duration.ms": "4000",
  "group.share.record.lock.duration.ms": "4000",
  "share.coordinator.state.topic.num.partitions": "1",
  "share.coordinator.state.topic.replication.factor": "1",
  "share.coordinator.state.topic.min.isr": "1",
};

const clusters = {
  Odradek: () => startOdradek({ settings }),
  [`Apache Kafka ${LONG_ONLY}`]: () => startApache({ settings }),
  [`Apache Kafka 2.8 ${LONG_ONLY}`]: () =>
    startOldKafka("2.8.2", settingsWith("kafka.security.authorizer.AclAuthorizer")),
  [`Apache Kafka 2.1 ${LONG_ONLY}`]: () =>
    startOldKafka("2.1.1", settingsWith("kafka.security.auth.SimpleAclAuthorizer")),
};

test("every export, method and event of kafkajs exists, and the constants are the same", () => {
  expect(Object.keys(kafkajs).filter((name) => !(name in ours))).toEqual([]);
  for (const [name, value] of Object.entries(kafkajs)) {
    if (typeof value === "function")
      expect([name, Object.getPrototypeOf(ours[name]).name]).toEqual([name, Object.getPrototypeOf(value).name]);
    else if (name === "ConfigResourceTypes") expect(ours[name]).toEqual({ ...value, GROUP: 32 });
    else if (/Types$|Source|Level/.test(name)) expect(ours[name]).toEqual(value);
    else expect(Object.keys(ours[name])).toEqual(expect.arrayContaining(Object.keys(value)));
  }
  const clients = (lib) => {
    const kafka = new lib.Kafka({ brokers: ["127.0.0.1:1"] });
    return [kafka.producer(), kafka.consumer({ groupId: "g" }), kafka.admin(), kafka.logger()];
  };
  const ownEvents = [{}, { HANDLER_TIMEOUT: "consumer.handler_timeout" }];
  for (const [index, theirs] of clients(kafkajs).entries()) {
    expect(Object.keys(clients(ours)[index])).toEqual(expect.arrayContaining(Object.keys(theirs)));
    expect(clients(ours)[index].events).toEqual(theirs.events && { ...theirs.events, ...ownEvents[index] });
  }
});

for (const [name, start] of Object.entries(clusters)) {
  describe.skipIf(name !== "Odradek" && !isLong)(name, () => {
    let broker = null;
    beforeAll(async () => {
      broker = await start();
      // A broker with ZooKeeper listens before it knows the controller, and kafkajs does not wait for that.
      await using h = harness(ours, broker.bootstrap);
      const admin = await h.admin();
      await until(async () => ((await admin.describeCluster()).controller ?? -1) >= 0);
    }, 400_000);
    afterAll(() => broker?.dispose());
    const named = (text: string) => (name === "Odradek" ? text : `${text} ${LONG_ONLY}`);

    for (const [title, addition] of name.includes("Kafka 2.") ? [] : Object.entries(additions)) {
      test(named(title), async () => {
        await using h = harness(ours, broker.bootstrap);
        await addition(h);
      });
    }

    test(named("a consumer of many partitions fetches in a session, also after a pause and a seek"), async () => {
      await using h = harness(ours, broker.bootstrap);
      const [topic, producer, seen, sizes] = [await h.topic("t", 12), await h.producer(), [], []];
      const consumer = await h.consumer(topic);
      consumer.on(consumer.events.REQUEST, ({ payload }) => payload.apiName === "Fetch" && sizes.push(payload.size));
      await consumer.run({ eachMessage: ({ message }) => void seen.push(message) });
      await until(() => sizes.length > 1);
      consumer.pause([{ topic, partitions: [0] }]);
      await producer.send({ topic, messages: digits(2).map((value) => ({ value, partition: value })) });
      await until(() => seen.length === 1);
      consumer.seek({ topic, partition: 1, offset: "0" });
      await until(() => seen.length === 2);
      consumer.resume([{ topic }]);
      await until(() => seen.length === 3);
      expect(values(seen)).toEqual(["1", "1", "0"]);
      expect(Math.max(...sizes.slice(1))).toBeLessThan(sizes[0]);
    });

    for (const [title, scenario] of Object.entries(scenarios)) {
      test(named(title), async () => {
        const resultOf = async (lib) => {
          await using h = harness(lib, broker.bootstrap);
          return h.plain(await scenario(h));
        };
        const expected = await resultOf(kafkajs);
        expect(await resultOf(ours)).toEqual(expected);
      });
    }

    test(named("a message that always fails goes through its retry topic to the dead-letter topic"), async () => {
      await using h = harness(ours, broker.bootstrap);
      const [topic, deadLetterTopic, seen] = [await h.filled(["poison", "fine"]), h.name("dead"), []];
      await (await h.consumer(topic)).run({
        concurrency: 2,
        retryTopics: { delays: [100], deadLetterTopic },
        eachMessage: ({ message }) => {
          seen.push(String(message.value));
          if (String(message.value) === "poison") throw new Error("no stock");
        },
      });
      const [{ headers }] = await h.read(deadLetterTopic, 1);
      expect([seen, String(headers["kafka_dlt-exception-message"])]).toEqual([
        ["poison", "fine", "poison"],
        "no stock",
      ]);
      await until(async () => (await h.committed(topic))[0] === "2");
    });

    const assignors = {
      "round robin": {},
      cooperativeSticky: { partitionAssigners: [ours.PartitionAssigners.cooperativeSticky] },
      ...(!/ 2\.\d/.test(name) && { "KIP-848": { groupProtocol: "consumer" } }),
    };
    for (const [assignor, options] of Object.entries(assignors)) {
      test(named(`with retry topics, members that join in turn share the source partitions: ${assignor}`), async () => {
        await using h = harness(ours, broker.bootstrap);
        const [topic, shares] = [await h.topic("t", 6), []];
        const retryTopics = { delays: [100, 200], deadLetterTopic: h.name("dead") };
        for (const index of [0, 1, 2]) {
          const consumer = await h.consumer(topic, options);
          consumer.on(consumer.events.GROUP_JOIN, ({ payload }) => {
            shares[index] = payload.memberAssignment[topic]?.length;
          });
          await consumer.run({ retryTopics, eachMessage: () => {} });
          await until(() => shares.length > index && shares.every((share) => share === 6 / shares.length));
        }
        expect(shares).toEqual([2, 2, 2]);
      });
    }

    test(named("a retry topic keeps its messages for longer than their delay"), async () => {
      await using h = harness(ours, broker.bootstrap);
      const [topic, admin] = [await h.topic("t"), await h.admin()];
      const run = async (delayDays: number): Promise<void> => {
        const retryTopics = { delays: [delayDays * 86_400_000], deadLetterTopic: h.name("dead") };
        const consumer = await h.consumer(topic);
        await consumer.run({ retryTopics, eachMessage: () => {} });
        await consumer.disconnect();
      };
      const retentionDays = async (): Promise<number> => {
        const resource = { type: ours.ConfigResourceTypes.TOPIC, name: `${h.name("group")}.${topic}.retry-0` };
        const { resources } = await admin.describeConfigs({
          resources: [{ ...resource, configNames: ["retention.ms"] }],
        });
        return resources[0].configEntries[0].configValue / 86_400_000;
      };
      await run(14);
      expect(await retentionDays()).toBe(21);
      // Before Kafka 2.3, a single config cannot be changed.
      if (name.includes("2.1")) return;
      await run(30);
      await until(async () => (await retentionDays()) === 37);
    });

    if (!/ 2\.\d/.test(name)) {
      test.skipIf(!isLong)(
        `a share group's job that takes three lock durations is delivered once ${LONG_ONLY}`,
        async () => {
          await using h = harness(ours, broker.bootstrap);
          const [topic, producer, deliveries] = [await h.topic("t"), await h.producer(), []];
          await using worker = h.kafka.shareConsumer({ groupId: h.name("jobs") });
          await worker.subscribe({ topics: [topic] });
          let [longOffset, isDone] = [null, false];
          const eachMessage = async ({ message, deliveryCount }) => {
            longOffset ??= message.offset;
            if (message.offset !== longOffset) return;
            deliveries.push(deliveryCount);
            await Bun.sleep(12_000);
            isDone = true;
          };
          await worker.run({ concurrency: 2, eachMessage });
          await producer.send({ topic, messages: [{ value: "job" }] });
          await until(() => isDone);
          expect(deliveries).toEqual([1]);
        },
      );

      test(named("a share group's job that fails more often than its delivery limit is done"), async () => {
        await using h = harness(ours, broker.bootstrap);
        const [topic, attempts] = [await h.filled(["job"]), []];
        await using worker = h.kafka.shareConsumer({
          groupId: h.name("jobs"),
          retry: { maxRetryTime: 50, retries: 500 },
        });
        await worker.subscribe({ topics: [topic], fromBeginning: true });
        const eachMessage = ({ message, deliveryCount }) => {
          if (attempts.push(`${message.value} ${deliveryCount}`) < 8) throw new Error("The database is away.");
        };
        await worker.run({ eachMessage });
        await until(() => attempts.length === 8);
        expect(attempts).toEqual(digits(8).map((_, at) => `job ${at + 1}`));
      });

      test(
        named("a share group's written limit is obeyed, and a worker warns where every delivery counts"),
        async () => {
          await using h = harness(ours, broker.bootstrap);
          const [topic, groupId, seen, lines] = [await h.filled(["bad"]), h.name("jobs"), [], []];
          await using admin = h.kafka.admin();
          const configEntries = [{ name: "share.delivery.count.limit", value: "3" }];
          await admin.alterConfigs({
            resources: [{ type: ours.ConfigResourceTypes.GROUP, name: groupId, configEntries }],
          });
          const logCreator = () => (entry) => lines.push(entry.log.message);
          await using worker = new ours.Kafka({ brokers: [broker.bootstrap], logCreator }).shareConsumer({ groupId });
          await worker.subscribe({ topics: [topic], fromBeginning: true });
          await worker.run({
            eachMessage: ({ deliveryCount }) => Promise.reject(new Error(`${seen.push(deliveryCount)}`)),
          });
          const client = await connect(broker.bootstrap);
          using _ = { [Symbol.dispose]: () => client.close() };
          await until(async () => (await shareGroupOffsets(client, groupId))[0]?.lag === 0);
          expect(seen).toEqual([1, 2, 3]);
          expect(lines.some((line) => line.includes("counts every delivery"))).toBe(name !== "Odradek");
        },
      );

      test.skipIf(!isLong)(`a share group's jobs behind a long one go to another worker ${LONG_ONLY}`, async () => {
        await using h = harness(ours, broker.bootstrap);
        const [topic, groupId, started] = [await h.filled(Array.from({ length: 300 }, String)), h.name("jobs"), []];
        await using admin = h.kafka.admin();
        const configEntries = [{ name: "share.delivery.count.limit", value: "2" }];
        await admin.alterConfigs({
          resources: [{ type: ours.ConfigResourceTypes.GROUP, name: groupId, configEntries }],
        });
        await using first = h.kafka.shareConsumer({ groupId });
        await using second = h.kafka.shareConsumer({ groupId });
        const eachMessage = async ({ message }) => {
          if (started.push(message.offset) === 150) await until(() => started.length >= 300);
        };
        for (const worker of [first, second]) {
          await worker.subscribe({ topics: [topic], fromBeginning: true });
          await worker.run({ eachMessage });
          await until(() => started.length >= 150);
        }
        await until(() => started.length >= 300);
        expect(new Set(started).size).toBe(300);
      });

      test(
        named("offsets in a transaction carry their topic's id, so those of a deleted topic are rejected"),
        async () => {
          await using h = harness(ours, broker.bootstrap);
          const [topic, out, seen] = [await h.filled(["a"]), await h.topic("out"), []];
          const [consumer, producer] = [await h.consumer(topic), await h.producer({ transactionalId: h.name("id") })];
          await consumer.run({ autoCommit: false, eachMessage: ({ message }) => void seen.push(message) });
          await until(() => seen.length > 0);
          const transact = async (offset: string, isCommitted = true): Promise<void> => {
            await using transaction = await producer.transaction();
            await transaction.send({ topic: out, messages: [{ value: offset }] });
            await transaction.sendOffsets({ consumer, topics: [{ topic, partitions: [{ partition: 0, offset }] }] });
            if (isCommitted) await transaction.commit();
          };
          const versions = new Set<number>();
          producer.on(producer.events.REQUEST, ({ payload }) => {
            if (payload.apiName === "TxnOffsetCommit") versions.add(payload.apiVersion);
          });
          await transact("1");
          await transact("2", false);
          await transact("3");
          await until(async () => (await h.committed(topic))[0] === "3");
          expect([values(await h.read(out, 2)), [...versions]]).toEqual([["1", "3"], [6]]);
          consumer.pause([{ topic }]);
          await (await h.admin()).deleteTopics({ topics: [topic] });
          await h.topic("filled");
          // If a last fetch has shown the new topic to the consumer, it rejects the offset itself.
          await expect(transact("4")).rejects.toThrow(/was deleted|does not own/);
          // The offset is still one of the deleted topic after a rebalance has assigned the new partition.
          const assignments = [];
          consumer.on(consumer.events.GROUP_JOIN, ({ payload }) => assignments.push(payload.memberAssignment));
          await (await h.consumer(out)).run({ autoCommit: false, eachMessage: () => {} });
          await until(() => assignments.at(-1)?.[topic]?.length > 0);
          await expect(transact("5")).rejects.toThrow(/does not own/);
          await expect(consumer.commitOffsets([{ topic, partition: 0, offset: "6" }])).rejects.toThrow(/was deleted/);
          expect(await h.committed(topic)).toEqual(["-1"]);
        },
      );
    }

    test.each([
      ["kafkajs", [kafkajs, ours]],
      ["ours", [ours, kafkajs]],
    ])(named("a group with members of both libraries, led by %s"), async (_, libs) => {
      await using first = harness(libs[0], broker.bootstrap);
      await using second = harness(libs[1], broker.bootstrap);
      const topic = await first.topic("t", 4);
      const [owned, seen] = [
        [[], []],
        [[], []],
      ];
      for (const [index, h] of [first, second].entries()) {
        const consumer = await h.consumer(topic, { groupId: first.name("group") });
        consumer.on(
          consumer.events.GROUP_JOIN,
          ({ payload }) => (owned[index] = payload.memberAssignment[topic] ?? []),
        );
        await consumer.run({ eachMessage: async ({ message }) => void seen[index].push(message) });
      }
      await until(() => owned.every(({ length }) => length === 2));
      await (await first.producer()).send({
        topic,
        messages: digits(4).map((value) => ({ value, partition: Number(value) })),
      });
      await until(() => seen.flat().length === 4);
      expect(seen.map((each) => values(each).map(Number).sort())).toEqual(owned.map((each) => each.toSorted()));
      expect(owned.flat().sort()).toEqual([0, 1, 2, 3]);
    });
  });
}
