/** While a node waits for a second clock, nothing expires. What cannot wait must still follow a real time. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { ConfigResourceTypes } from "../../client/api/index.ts";
import { Scenario } from "./scenario.ts";

setDefaultTimeout(120_000);
const HOUR = 3_600_000;

/** A single node that has just learned of another one. `send` writes a record of that age. */
async function waitingNode(s, resource) {
  const { kafka } = s.cluster.process();
  const [admin, producer] = [kafka.admin(), kafka.producer()];
  await Promise.all([admin.connect(), producer.connect()]);
  await admin.alterConfigs({ resources: [resource] });
  await s.sleep(1_000);
  const { clusterClock } = s.cluster.site.nodes[0].current.broker.services;
  clusterClock.expectOtherClocks();
  const send = (value, ageMs) =>
    producer.send({ topic: "t", messages: [{ partition: 0, value, timestamp: String(clusterClock.nowMs() - ageMs) }] });
  return { kafka, clusterClock, send };
}

test("message.timestamp.before.max.ms holds", () =>
  Scenario.run(async (s) => {
    const configEntries = [{ name: "message.timestamp.before.max.ms", value: String(HOUR) }];
    const { clusterClock, send } = await waitingNode(s, { type: ConfigResourceTypes.TOPIC, name: "t", configEntries });
    await send("recent", HOUR / 2);
    expect(await send("old", 2 * HOUR).catch(({ type }) => type)).toBe("INVALID_TIMESTAMP");
    expect([s.values("t"), clusterClock.isAwaited]).toEqual([["recent"], true]);
  }));

test("a share group that starts an hour ago skips older records", () =>
  Scenario.run(async (s) => {
    const configEntries = [{ name: "share.auto.offset.reset", value: "by_duration:PT1H" }];
    const group = { type: ConfigResourceTypes.GROUP, name: "jobs", configEntries };
    const { kafka, clusterClock, send } = await waitingNode(s, group);
    await send("old", 2 * HOUR);
    await send("recent", HOUR / 2);
    const consumer = kafka.shareConsumer({ groupId: "jobs" });
    const seen = [];
    await consumer.subscribe({ topics: ["t"] });
    await consumer.run({ eachMessage: ({ message }) => void seen.push(String(message.value)) });
    await s.until(() => seen.includes("recent"));
    expect([seen, clusterClock.isAwaited]).toEqual([["recent"], true]);
  }));
