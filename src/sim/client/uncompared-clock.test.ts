/** While a node waits for a second clock, nothing expires. What cannot wait must still follow a real time. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { ConfigResourceTypes } from "../../client/api/index.ts";
import { describeSpace } from "../../services/space/apis.ts";
import { UnreadWatch } from "../../services/space/unread.ts";
import { Scenario } from "./scenario.ts";

setDefaultTimeout(120_000);
const HOUR = 3_600_000;

/** A single node that has just learned of another one. `send` writes a record of that age. */
async function waitingNode(s, ...resources) {
  const { kafka } = s.cluster.process();
  const [admin, producer] = [kafka.admin(), kafka.producer()];
  await Promise.all([admin.connect(), producer.connect()]);
  if (resources.length > 0) await admin.alterConfigs({ resources });
  await s.sleep(1_000);
  const { services } = s.cluster.site.nodes[0].current.broker;
  const { clusterClock } = services;
  clusterClock.expectOtherClocks();
  const send = (value, ageMs) =>
    producer.send({ topic: "t", messages: [{ partition: 0, value, timestamp: String(clusterClock.nowMs() - ageMs) }] });
  return { kafka, services, clusterClock, send };
}

test("message.timestamp.before.max.ms holds", () =>
  Scenario.run(async (s) => {
    const configEntries = [{ name: "message.timestamp.before.max.ms", value: String(HOUR) }];
    const { clusterClock, send } = await waitingNode(s, { type: ConfigResourceTypes.TOPIC, name: "t", configEntries });
    await send("recent", HOUR / 2);
    expect(await send("old", 2 * HOUR).catch(({ type }) => type)).toBe("INVALID_TIMESTAMP");
    expect([s.values("t"), clusterClock.isAwaited]).toEqual([["recent"], true]);
  }));

test("a share group that starts an hour ago skips nothing because the node's clock is ahead", () =>
  Scenario.run(async (s) => {
    const configEntries = [{ name: "share.auto.offset.reset", value: "by_duration:PT1H" }];
    const group = { type: ConfigResourceTypes.GROUP, name: "jobs", configEntries };
    const { kafka, clusterClock, send } = await waitingNode(s, group);
    await send("recent", HOUR / 2);
    s.cluster.site.nodes[0].wall.jump(2 * HOUR);
    await send("new", 0);
    const consumer = kafka.shareConsumer({ groupId: "jobs" });
    const seen = [];
    await consumer.subscribe({ topics: ["t"] });
    await consumer.run({ eachMessage: ({ message }) => void seen.push(String(message.value)) });
    await s.until(() => seen.includes("new"));
    expect([seen, clusterClock.isAwaited]).toEqual([["recent", "new"], true]);
  }));

test("the preview of a shorter retention has the records that it will delete", () =>
  Scenario.run(async (s) => {
    const { services, clusterClock, send } = await waitingNode(s);
    await send("old", 2 * HOUR);
    await send("recent", HOUR / 2);
    await s.sleep(1_000);
    const { cuts } = await describeSpace(services, { topic: "t", retentionMs: HOUR, retentionBytes: -1 });
    const cut = cuts.find(({ partition }) => partition === 0);
    expect([cut.fromOffset, cut.toOffset, clusterClock.isAwaited]).toEqual([0, 1, true]);
  }));

test("a group's unread records count as expiring", () =>
  Scenario.run(async (s) => {
    const configEntries = [{ name: "retention.ms", value: String(HOUR) }];
    const topic = { type: ConfigResourceTypes.TOPIC, name: "t", configEntries };
    const { services, clusterClock, send } = await waitingNode(s, topic);
    for (const ageMs of [0.9 * HOUR, 0.9 * HOUR, HOUR / 2]) await send("unread", ageMs);
    await s.sleep(1_000);
    const readers = new Map([
      [services.image().topicsByName.get("t").id, [{ group: "g", offsets: new Map([[0, 0]]) }]],
    ]);
    const watch = new UnreadWatch(services);
    await watch.check(async () => readers);
    expect(watch.records).toMatchObject([{ group: "g", topic: "t", expiring: 2, deleted: 0 }]);
    expect(clusterClock.isAwaited).toBe(true);
  }));
