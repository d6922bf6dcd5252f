/**
 * A group that starts at the end of its logs reads all of a partition or a matching topic that is newer than the group.
 */
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { Scenario } from "./scenario.ts";

setDefaultTimeout(120_000);
const scenario = (name, script) => test(name, () => Scenario.run(script));
const adminOf = (s) => s.cluster.process().kafka.admin();

async function addPartitions(s) {
  const { kafka } = s.cluster.process();
  await kafka.admin().createPartitions({ topicPartitions: [{ topic: "t", count: 4 }] });
  const producer = kafka.producer();
  await producer.connect();
  await producer.send({ topic: "t", messages: [2, 3].map((partition) => ({ partition, value: `new${partition}` })) });
}

async function addTopic(s, topic) {
  await s.cluster.createTopic(topic, 1);
  await s.send([`in ${topic}`], 0, topic);
}

describe.each(["classic", "consumer"])("in a %s group", (groupProtocol) => {
  const start = (s, { config, ...options } = {}) =>
    s.start({ fromBeginning: false, config: { groupProtocol, ...config }, ...options });
  const pattern = { topics: [/^t/], config: { metadataMaxAge: 2_000 } };

  scenario("the members after a deploy read the partitions and topics that were added before it", async (s) => {
    await Promise.all([s.send(["old"]), s.send(["old"], 1), addTopic(s, "unread")]);
    const first = await start(s, { topics: [/^t/] });
    await Promise.all([addPartitions(s), addTopic(s, "t2")]);
    await first.consumer.disconnect();
    const next = await Promise.all([1, 2].map(() => start(s, { topics: [/^t/, /^un/] })));
    await s.sleep(15_000);
    expect([first, ...next].flatMap(({ seen }) => seen).sort()).toEqual(["in t2", "new2", "new3"]);
    const [{ partitions }] = await adminOf(s).fetchOffsets({ groupId: "g", topics: ["t"] });
    expect(partitions.map(({ metadata }) => metadata)).toEqual([null, null, null, null]);
  });

  scenario("with manual commits, an old partition without an offset is not taken for a new one", async (s) => {
    await s.send(["old"], 1);
    const first = await start(s, { autoCommit: false });
    await first.consumer.commitOffsets([{ topic: "t", partition: 0, offset: "0" }]);
    await first.consumer.disconnect();
    await addPartitions(s);
    const { seen } = await start(s, { autoCommit: false });
    await s.sleep(10_000);
    expect(seen.sort()).toEqual(["new2", "new3"]);
  });

  scenario("a running member reads a new matching topic, with retries, and outlasts its deletion", async (s) => {
    let attempts = 0;
    const eachMessage = () => (attempts++ === 0 ? Promise.reject(new Error("busy")) : undefined);
    const member = await start(s, {
      ...pattern,
      eachMessage,
      retryTopics: { delays: [100], deadLetterTopic: "t.dead" },
    });
    await Promise.all(["t2", "other", "theirs.t.retry-0"].map((topic) => addTopic(s, topic)));
    await s.until(() => member.seen.length > 0);
    await s.cluster.deleteTopic("t2");
    await s.until(() => Object.keys(member.assignment).sort().join() === "g.t.retry-0,g.t2.retry-0,t");
    expect([member.seen, attempts, member.crashes]).toEqual([["in t2"], 2, []]);
  });

  scenario("a pattern may match nothing at first, and matchNewTopics turns the search off", async (s) => {
    const following = await start(s, { ...pattern, topics: [/^t2/] });
    const fixed = await start(s, {
      ...pattern,
      config: { ...pattern.config, groupId: "fixed", matchNewTopics: false },
    });
    await addTopic(s, "t2");
    await s.sleep(15_000);
    expect([following.seen, fixed.seen]).toEqual([["in t2"], []]);
  });
});
