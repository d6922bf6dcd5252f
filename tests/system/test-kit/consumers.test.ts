/** What a test with consumers meets first: new topics, idle fetches, and the wait for a group that can receive. */
import { afterAll, afterEach, beforeAll, expect, test } from "bun:test";
import { Kafka, logLevel, Serdes, typedTopic } from "../../../src/lib/client.ts";
import { Streams, StreamsBuilder } from "../../../src/streams/index.ts";
import { startBroker, type TestBroker } from "../../../src/test-broker/kit/index.ts";
import { temporary } from "../../harness/place.ts";
import { until } from "../../harness/wait.ts";
import { avro, registryAt } from "../../integration/registry/support.ts";
import { connected, kafkaOf } from "./support.ts";

const topics = [{ name: "orders", partitions: 2 }];
const HOUR_MS = 3_600_000;
let broker: TestBroker;
beforeAll(async () => {
  broker = await startBroker({ topics });
});
afterEach(() => broker.reset());
afterAll(() => broker.stop());

/** A kafkajs consumer that starts at the end. `run` is not awaited, as in an application that starts by itself. */
async function started(at: TestBroker, groupId: string, topic = "orders", options = {}) {
  const consumer = await connected(kafkaOf(at).consumer({ groupId, heartbeatInterval: 50, ...options }));
  const values: string[] = [];
  await consumer.subscribe({ topic });
  void consumer.run({ eachMessage: async ({ message }) => void values.push(String(message.value)) });
  return Object.assign(consumer, { values });
}

async function expectReceived(...received: string[][]): Promise<void> {
  await broker.seed("orders", ["a", "b"]);
  await until(() => received.flat().length === 2, { timeoutMs: 60_000 });
}

test("kafkajs subscribes to topics that do not exist yet, from several clients at once on three nodes", async () => {
  await using cluster = await startBroker({ nodes: 3 });
  const subscribe = async (groupId: string): Promise<void> => {
    await using consumer = await connected(kafkaOf(cluster).consumer({ groupId }));
    for (let n = 0; n < 5; n++) await consumer.subscribe({ topic: `new-${n}` });
  };
  await Promise.all(["a", "b", "c", "d"].map(subscribe));
  await using consumer = await started(cluster, "g", "fresh");
  await cluster.waitForGroupReady("g", { topics: ["fresh"] });
  await cluster.seed("fresh", ["first"]);
  expect(await until(() => consumer.values[0])).toBe("first");
});

test("reading one of the cluster's own topics does not create it, and the registry then works", async () => {
  const own = ["_schemas", "__odradek_audit", "__odradek_mirrors", "__remote_log_metadata"];
  for (const topic of own) {
    await using consumer = await connected(kafkaOf(broker).consumer({ groupId: "g" }));
    await expect(consumer.subscribe({ topic }), topic).rejects.toThrow("does not host");
  }
  const { body } = await registryAt(broker.schemaRegistryUrl)("POST /subjects/s/versions", avro("S"));
  expect(body.id).toBe(1);
  await using admin = await connected(kafkaOf(broker).admin());
  expect((await admin.listTopics()).sort()).toEqual(["__consumer_offsets", "_schemas", "orders"]);
  expect(broker.logs()).toContain("Topic _schemas is not created automatically");
});

test("an idle fetch ends early, but not at once", async () => {
  await using _ = await started(broker, "g", "orders", { maxWaitTimeInMs: HOUR_MS });
  const fetches = await until(() => broker.requests({ api: "Fetch" }), { holds: (all) => all.length > 10 });
  expect(fetches[0].request.maxWaitMs).toBe(HOUR_MS);
  expect(fetches[10].timeMs - fetches[0].timeMs).toBeGreaterThan(10 * 40);
});

test("with realFetchWait, a fetch waits as long as its client asks", async () => {
  await using real = await startBroker({ topics, realFetchWait: true });
  await using _ = await started(real, "g", "orders", { maxWaitTimeInMs: 600 });
  const fetches = await until(() => real.requests({ api: "Fetch" }), { holds: (all) => all.length > 1 });
  expect(fetches[1].timeMs - fetches[0].timeMs).toBeGreaterThan(500);
});

test("a group is ready only once it has found the end, also beside another group with its client id", async () => {
  await using _ = await started(broker, "other");
  await broker.waitForGroupReady("other");
  // The request fails, so the offset is looked up long after the group has become stable.
  const fault = await broker.faults.add({ api: "ListOffsets", error: "LEADER_NOT_AVAILABLE" });
  await using consumer = await started(broker, "g");
  await until(() => fault.hits());
  await expect(broker.waitForGroupReady("g", { timeoutMs: 400 })).rejects.toThrow("group g is ready");
  await fault.remove();
  await broker.waitForGroupReady("g");
  await expectReceived(consumer.values);
});

test("the fetches of a group that leaves during the wait do not make another one ready", async () => {
  await using other = await started(broker, "other");
  await broker.waitForGroupReady("other");
  const fault = await broker.faults.add({ api: "OffsetFetch", delayMs: 4_000, times: 1 });
  await using consumer = await started(broker, "g");
  await until(() => fault.hits());
  const ready = broker.waitForGroupReady("g");
  const fetchCount = async (): Promise<number> => (await broker.requests({ api: "Fetch" })).length;
  const before = await fetchCount();
  await until(fetchCount, { holds: (count) => count > before + 5 });
  await other.disconnect();
  await ready;
  await expectReceived(consumer.values);
});

test("with topics, the wait ignores a paused topic that is not among them", async () => {
  await broker.createTopic({ name: "refunds" });
  await using consumer = await connected(kafkaOf(broker).consumer({ groupId: "g" }));
  await consumer.subscribe({ topics: ["orders", "refunds"] });
  await consumer.run({ eachMessage: async () => {} });
  consumer.pause([{ topic: "refunds" }]);
  await broker.waitForGroupReady("g", { topics: ["orders"] });
  await expect(broker.waitForGroupReady("g", { timeoutMs: 400 })).rejects.toThrow("group g is ready");
});

test("the wait takes a number of members and topics, and says what is missing", async () => {
  const ready = (options: object) => broker.waitForGroupReady("g", { timeoutMs: 0, ...options });
  await expect(ready({})).rejects.toThrow("no consumer has joined it");
  await using first = await started(broker, "g");
  await broker.waitForGroupReady("g");
  await expect(ready({ members: 2 })).rejects.toThrow("it has 1 of 2 members");
  await broker.createTopic({ name: "refunds" });
  await expect(ready({ topics: ["refunds"] })).rejects.toThrow("refunds-0 is not assigned");
  await using second = await started(broker, "g");
  await broker.waitForGroupReady("g", { members: 2, topics: ["orders"] });
  await expectReceived(first.values, second.values);
});

test("waitForGroup resolves when the jobs of a queue are done, also those of a transaction", async () => {
  const kafka = new Kafka({ brokers: broker.brokers, logLevel: logLevel.NOTHING });
  await using worker = kafka.shareConsumer({ groupId: "g" });
  await using producer = kafka.producer({ transactionalId: "jobs" });
  const [done, slow] = [[], Promise.withResolvers()];
  await worker.subscribe({ topics: ["orders"] });
  await worker.run({
    concurrency: 2,
    async eachMessage({ message }) {
      if (String(message.value) === "slow") await slow.promise;
      done.push(String(message.value));
    },
  });
  const transaction = await producer.transaction();
  await transaction.send({ topic: "orders", messages: ["slow", "quick"].map((value) => ({ partition: 0, value })) });
  await transaction.commit();
  const early = await broker.waitForGroup("g", { timeoutMs: 1_500 }).catch((error) => error);
  slow.resolve();
  expect(early.message).toContain("offset 0 of orders-0");
  await broker.waitForGroup("g");
  expect(done.sort()).toEqual(["quick", "slow"]);
});

test("waitForGroup waits for the repartition topic of a streams application", async () => {
  const state = temporary("wait-for-streams");
  const builder = new StreamsBuilder();
  const counted = builder
    .stream("orders")
    .groupBy((_key, word) => word)
    .count();
  // The second half is slow, so the input is committed long before the output.
  counted
    .toStream()
    .peek(() => Bun.sleepSync(100))
    .to("counts");
  await broker.createTopic({ name: "counts" });
  await broker.seed(
    "orders",
    ["a", "b", "c"].map((value) => ({ key: "k", value })),
  );
  const properties = { "application.id": "words", "bootstrap.servers": broker.brokers.join(), "state.dir": state.path };
  const app = new Streams(builder.build(), properties);
  await app.start();
  try {
    await broker.waitForGroup("words");
    expect((await broker.read("counts")).map(({ key }) => key).sort()).toEqual(["a", "b", "c"]);
  } finally {
    await app.close();
    state.remove();
  }
});

test("a typed topic that outlives its cluster uses the schema ids of the new registry", async () => {
  const schemaOf = (...names) =>
    JSON.stringify({ type: "record", name: "R", fields: names.map((name) => ({ name, type: "int" })) });
  const typed = (topic, schema) =>
    typedTopic(topic, { value: Serdes.SchemaRegistry({ url: broker.schemaRegistryUrl, schema }) });
  const [written, read] = [typed("orders", schemaOf("order", "cents")), typed("orders")];
  await using producer = await connected(new Kafka({ brokers: broker.brokers, logLevel: logLevel.NOTHING }).producer());
  const roundTrip = async (value, reader) => {
    await producer.send(await written.encode([{ value }]));
    expect((await reader().decode((await broker.readBytes("orders"))[0])).value).toEqual(value);
  };
  await roundTrip({ order: 1, cents: 100 }, () => read);
  await broker.reset();
  await typed("other", schemaOf("cents", "order")).encode([]);
  await roundTrip({ order: 17, cents: 9900 }, () => typed("orders"));
  expect((await read.decode((await broker.readBytes("orders"))[0])).value).toEqual({ order: 17, cents: 9900 });
});

test.each(["consumer", "share"])("a %s group of the new protocols becomes ready", async (type) => {
  const kafka = new Kafka({ brokers: broker.brokers, logLevel: logLevel.NOTHING });
  await using consumer =
    type === "share" ? kafka.shareConsumer({ groupId: "g" }) : kafka.consumer({ groupId: "g", groupProtocol: type });
  const values: string[] = [];
  await consumer.connect();
  await consumer.subscribe({ topics: ["orders"] });
  const running = consumer.run({ eachMessage: async ({ message }) => void values.push(String(message.value)) });
  await broker.waitForGroupReady("g");
  await expectReceived(values);
  await running;
});
