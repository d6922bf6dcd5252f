/** The option `retryTopics` of `run`. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { describeConfigs } from "../../client/admin/configs.ts";
import { CompressionTypes, KafkaJSNonRetriableError } from "../../client/api/index.ts";
import { Scenario } from "./scenario.ts";

setDefaultTimeout(120_000);
const scenario = (name, script) => test(name, () => Scenario.run(script));
const retryTopics = { delays: [2_000, 30_000], deadLetterTopic: "dead" };
const failOn =
  (value, error = new Error("no stock")) =>
  ({ message }) => {
    if (String(message.value).startsWith(value)) throw error;
  };

async function firstOf(s, topic: string) {
  const consumer = s.cluster.process().kafka.consumer({ groupId: `reader of ${topic}` });
  await consumer.subscribe({ topics: [topic], fromBeginning: true });
  for await (const { message } of consumer) return message;
}

for (const concurrency of [undefined, 2]) {
  scenario(
    `a message fails each retry after its delay, and is a dead letter; concurrency ${concurrency}`,
    async (s) => {
      const attempts = [];
      const eachMessage = ({ topic, partition, message }) => {
        if (String(message.value) !== "poison") return;
        attempts.push({ atMs: s.nowMs, place: [topic, partition, message.offset, message.timestamp] });
        // NestJS replaces these with what it has parsed.
        Object.assign(message, { key: "changed", value: { parsed: true }, headers: {} });
        throw new TypeError("no stock", { cause: new RangeError("none") });
      };
      const member = await s.start({ retryTopics, concurrency, eachMessage, fromBeginning: false });
      const producer = member.kafka.producer();
      await producer.connect();
      const poison = { partition: 1, key: "p", value: "poison", timestamp: "1234", headers: { own: ["1", "2"] } };
      await producer.send({
        topic: "t",
        messages: [{ partition: 1, value: "before" }, poison, { ...poison, value: "past" }],
      });
      await s.until(async () => (await s.committed(1)) === 3);
      expect([member.seen, s.values("g.t.retry-0", 1)]).toEqual([["before", "past"], ["poison"]]);
      const { key, value, headers } = await firstOf(s, "dead");
      expect(attempts.map(({ place }) => place)).toEqual(Array(3).fill(["t", 1, "1", "1234"]));
      expect(attempts[1].atMs - attempts[0].atMs).toBeWithin(1_999, 3_500);
      expect(attempts[2].atMs - attempts[1].atMs).toBeWithin(29_999, 32_000);
      const hex = (text: string) => Buffer.from(text, "hex");
      expect({ key, value, ...headers }).toEqual({
        key: Buffer.from("p"),
        value: Buffer.from("poison"),
        own: [Buffer.from("1"), Buffer.from("2")],
        "kafka_dlt-original-topic": Buffer.from("t"),
        "kafka_dlt-original-partition": hex("00000001"),
        "kafka_dlt-original-offset": hex("0000000000000001"),
        "kafka_dlt-original-timestamp": hex("00000000000004d2"),
        "kafka_dlt-original-timestamp-type": Buffer.from("CreateTime"),
        "kafka_dlt-original-consumer-group": Buffer.from("g"),
        "kafka_dlt-exception-fqcn": Buffer.from("TypeError"),
        "kafka_dlt-exception-cause-fqcn": Buffer.from("RangeError"),
        "kafka_dlt-exception-message": Buffer.from("no stock"),
        "kafka_dlt-exception-stacktrace": expect.any(Buffer),
        "retry_topic-original-timestamp": hex("00000000000004d2"),
        "retry_topic-backoff-timestamp": expect.any(Buffer),
        "retry_topic-attempts": hex("00000004"),
      });
      expect(member.crashes).toEqual([]);
    },
  );
}

for (const topic of ["t", "g.t.retry-0"]) {
  scenario(`a dead letter that is sent back to ${topic} is handled at once, and retried again`, async (s) => {
    const attempts = [];
    const eachMessage = (payload) => attempts.push(payload.topic) < 5 && failOn("a")(payload);
    const member = await s.start({ retryTopics, eachMessage });
    await s.send(["a"]);
    const { key, value, headers } = await firstOf(s, "dead");
    const producer = member.kafka.producer();
    await producer.connect();
    await producer.send({ topic, messages: [{ key, value, headers }] });
    await s.sleep(1_000);
    expect(attempts).toHaveLength(4);
    await s.until(() => member.seen.length === 1);
    expect([attempts, s.values("dead")]).toEqual([Array(5).fill("t"), ["a"]]);
  });
}

for (const error of [
  new KafkaJSNonRetriableError("invalid"),
  Object.assign(new Error("invalid"), { retriable: false }),
]) {
  scenario(`a ${error.name} that is not retriable skips the retries`, async (s) => {
    await s.start({ retryTopics, eachMessage: failOn("a", error) });
    await s.send(["a"]);
    await s.until(() => s.values("dead")?.length === 1);
    expect(s.values("g.t.retry-0")).toEqual([]);
  });
}

scenario("a send that fails in an outage makes no dead letter, but one to a missing topic does", async (s) => {
  const member = await s.member();
  const producer = member.kafka.producer();
  await producer.connect();
  let outage = null;
  await s.cluster.createTopic("out", 1);
  // Before the consumer runs: a send whose response the outage cuts off would be written twice.
  await s.send(["out", "missing"]);
  await s.run(member, {
    retryTopics: { deadLetterTopic: "dead" },
    eachMessage: async ({ message }) => {
      outage ??= s.cluster.outage(40_000);
      await producer.send({ topic: String(message.value), messages: [{ value: "v" }] });
    },
  });
  await s.until(() => outage !== null);
  await outage;
  await s.until(async () => (await s.committed()) === 2);
  expect([s.values("out"), s.values("dead")]).toEqual([["v"], ["missing"]]);
});

scenario("a message at its topic's size limit, and one that only fits compressed, become dead letters", async (s) => {
  const member = await s.start({ retryTopics: { deadLetterTopic: "dead" }, eachMessage: failOn("") });
  const producer = member.kafka.producer();
  await producer.connect();
  await producer.send({ topic: "t", messages: [{ value: s.cluster.world.dice("noise").bytes(1_048_400) }] });
  await producer.send({ topic: "t", compression: CompressionTypes.GZIP, messages: [{ value: "x".repeat(3_000_000) }] });
  await s.until(() => s.values("dead")?.length === 2);
  const configs = (await describeConfigs(s.cluster.site.client, "topic", ["dead"])).get("dead");
  expect(configs.find(({ name }) => name === "max.message.bytes").value).toBe(`${1_048_588 + 65_536}`);
});

scenario("a copy that is rejected ends the consumer, and its message is not committed", async (s) => {
  await s.cluster.site.createTopic("dead", 1, { "max.message.bytes": "100" });
  const member = await s.start({ retryTopics: { deadLetterTopic: "dead" }, eachMessage: failOn("b") });
  await s.send(["a", "b", "c"]);
  await s.until(() => member.crashes.length > 0);
  expect(member.crashes).toMatchObject([
    { restart: false, error: { message: expect.stringMatching(/no stock.*dead/) } },
  ]);
  expect([member.seen, await s.committed()]).toEqual([["a"], 1]);
});

scenario("with allowAutoTopicCreation false, missing topics are named", async (s) => {
  const member = await s.start({ retryTopics, config: { allowAutoTopicCreation: false } });
  await s.until(() => member.crashes.length > 0);
  expect(member.crashes[0].error.message).toContain("g.t.retry-1, g.t.retry-0, dead do not exist");
});

scenario("pausing a topic pauses its retries, and a new group reads retries from their beginning", async (s) => {
  const first = await s.start({ retryTopics, eachMessage: failOn("a") });
  await s.send(["a"]);
  await s.until(() => s.values("g.t.retry-0")?.length === 1);
  first.consumer.pause([{ topic: "t" }]);
  await s.sleep(10_000);
  expect([s.values("g.t.retry-1"), first.consumer.paused()]).toEqual([[], [{ topic: "t", partitions: [0, 1] }]]);
  const options = { retryTopics: { ...retryTopics, prefix: "g" }, config: { groupId: "next" }, fromBeginning: false };
  const next = await s.start(options);
  await s.until(() => next.seen.includes("a"));
});

test.each([{}, { concurrency: 4 }])(
  "a handler's own commit of a retried message does not move the group back: %j",
  (options) =>
    Scenario.run(async (s) => {
      await s.send(Array.from({ length: 50 }, (_, n) => `m${n}`));
      const member = await s.member();
      let attempts = 0;
      const eachMessage = async ({ topic, partition, message }) => {
        if (attempts++ === 0) throw new Error("busy");
        await member.consumer.commitOffsets([{ topic, partition, offset: String(Number(message.offset) + 1) }]);
      };
      await s.run(member, { ...options, eachMessage, retryTopics: { delays: [5_000], deadLetterTopic: "dead" } });
      await s.until(() => member.seen.length === 50);
      await member.consumer.disconnect();
      expect(await s.committed()).toBe(50);
    }),
);
