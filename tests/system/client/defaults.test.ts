/** The client's and Streams' defaults where something else is down, or the user lacks a right. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { definingGrants, grantsOf } from "../../../protocol/acl-presets.ts";
import { aclsOf } from "../../../src/cli/odradek-commands/users/rights.ts";
import { Kafka, Serdes, typedTopic } from "../../../src/lib/client.ts";
import { Streams, StreamsBuilder } from "../../../src/streams/index.ts";
import { startBroker } from "../../../src/test-broker/kit/index.ts";
import { odradekIn } from "../../harness/node-process.ts";
import { temporary } from "../../harness/place.ts";
import { freePorts } from "../../harness/ports.ts";
import { until } from "../../harness/wait.ts";

const retry = { maxRetryTime: 100, retries: 200 };
const schema = JSON.stringify({ type: "record", name: "Order", fields: [{ name: "item", type: "string" }] });

describe("without ACLs", () => {
  let [broker, kafka] = [null, null];
  beforeAll(async () => {
    broker = await startBroker();
    kafka = new Kafka({ brokers: broker.brokers, logLevel: 0 });
    const upgrade = ["upgrade", "--feature", "share.version=2"];
    await odradekIn(".", "features", "--bootstrap-server", broker.brokers.join(), ...upgrade);
  });
  afterAll(() => broker?.stop());

  /** Either kind of consumer, with a dead-letter topic. */
  const starters = {
    async consumer(name, dead, options) {
      const consumer = kafka.consumer({ groupId: name, retry });
      await consumer.subscribe({ topics: [name], fromBeginning: true });
      await consumer.run({ retryTopics: { delays: [], deadLetterTopic: dead }, ...options });
      return consumer;
    },
    async shareConsumer(name, dead, options) {
      const configEntries = [
        { name: "errors.deadletterqueue.topic.name", value: dead },
        { name: "errors.deadletterqueue.copy.record.enable", value: "true" },
      ];
      await using admin = kafka.admin();
      await admin.alterConfigs({ resources: [{ type: 32, name, configEntries }] });
      const worker = kafka.shareConsumer({ groupId: name, retry });
      await worker.subscribe({ topics: [name], fromBeginning: true });
      await worker.run(options);
      return worker;
    },
  };

  /** What the registry's port does in the outage. Null: it is closed. */
  const outages = {
    "is not running": null,
    "responds with 503": () => new Response("no backend", { status: 503 }),
    "shows a maintenance page": () => new Response("<html>Back soon</html>"),
    "does not respond": (over, forward) => over.then(forward),
  };
  const cases = Object.keys(starters).flatMap((kind) => Object.keys(outages).map((outage) => [kind, outage]));

  test.each(cases)("a %s waits while the registry %s, and sets aside only an invalid record", async (kind, outage) => {
    const name = `${kind}-${outage}`.replaceAll(" ", "-");
    const dead = `dlq.${name}`;
    await broker.createTopic({ name });
    await using admin = kafka.admin();
    const configEntries = [{ name: "errors.deadletterqueue.group.enable", value: "true" }];
    await admin.createTopics({ topics: [{ topic: dead, configEntries }] });
    const written = typedTopic(name, { value: Serdes.SchemaRegistry({ url: broker.schemaRegistryUrl, schema }) });
    await broker.seed(name, (await written.encode([{ value: { item: "chair" } }])).messages);

    const [[port], over, items] = [await freePorts(1), Promise.withResolvers(), []];
    let [isOver, attempts] = [false, 0];
    const serve = () =>
      Bun.serve({
        hostname: "127.0.0.1",
        port,
        fetch(request) {
          const { pathname, search } = new URL(request.url);
          const forward = () => fetch(broker.schemaRegistryUrl + pathname + search);
          return isOver ? forward() : outages[outage](over.promise, forward);
        },
      });
    using _failing = outages[outage] && serve();
    const orders = typedTopic(name, { value: Serdes.SchemaRegistry({ url: `http://127.0.0.1:${port}` }) });
    const eachMessage = async ({ message }) => {
      attempts++;
      items.push((await orders.decode(message)).value.item);
    };
    await using _consumer = await starters[kind](name, dead, { eachMessage, handlerTimeout: 500 });
    await until(async () => attempts > 6 || (await broker.read(dead)).length > 0);
    isOver = true;
    over.resolve();
    using _started = outages[outage] ? null : serve();
    await broker.seed(name, [{ value: "not Avro" }]);
    await until(async () => (await broker.read(dead)).length > 0);
    expect((await broker.read(dead)).map(({ value }) => value)).toEqual(["not Avro"]);
    await until(() => items.includes("chair"));
  });
});

describe("with ACLs", () => {
  let [broker, place] = [null, null];
  const kafkaAs = (username, lines = []) =>
    new Kafka({
      brokers: broker.brokers,
      sasl: { mechanism: "plain", username, password: "secret" },
      logCreator: () => (entry) => lines.push(entry.log.message),
    });
  beforeAll(async () => {
    place = temporary("defaults");
    const users = Object.fromEntries(["admin", "app", "limited", "reader"].map((name) => [name, "secret"]));
    const authorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    const settings = { "authorizer.class.name": authorizer, "super.users": "User:admin" };
    broker = await startBroker({ users, settings, topics: [{ name: "shop.in" }, { name: "shop.out" }] });
    const streams = grantsOf("streams", "shop.");
    const withoutTransactions = streams.filter(({ resourceType }) => resourceType !== "TRANSACTIONAL_ID");
    const acl = [
      ...aclsOf("app", streams),
      ...aclsOf("limited", withoutTransactions),
      ...aclsOf("reader", definingGrants("consumer", "shop.")),
    ].map(({ patternType, ...each }) => ({ ...each, resourcePatternType: patternType }));
    await using admin = kafkaAs("admin").admin();
    await admin.createAcls({ acl });
  });
  afterAll(async () => {
    await broker?.stop();
    place.remove();
  });

  test("Streams starts with the preset streams, and is refused without the right to transactions", async () => {
    const run = async (user, own = {}) => {
      const builder = new StreamsBuilder();
      builder.stream("shop.in").groupByKey().count().toStream().to("shop.out");
      const config = {
        "application.id": `shop.${user}`,
        "bootstrap.servers": broker.brokers.join(),
        "state.dir": place.path,
        "security.protocol": "SASL_PLAINTEXT",
        "sasl.mechanism": "PLAIN",
        "sasl.jaas.config": `org.apache.kafka.common.security.plain.PlainLoginModule required username="${user}" password="secret";`,
      };
      const app = new Streams(builder.build(), { ...config, ...own }, { logger: { info() {}, warn() {} } });
      await app.start();
      await app.close();
    };
    await run("app");
    await expect(run("limited")).rejects.toThrow(/prefix shop\.limited\. Or set processing\.guarantee=at_least_once/);
    await run("limited", { "processing.guarantee": "at_least_once" });
  });

  test("a producer that gets no producer id goes on without one, unless it was told to be idempotent", async () => {
    const lines = [];
    await using usual = kafkaAs("reader", lines).producer();
    await usual.connect();
    expect([usual.isIdempotent(), lines.join()]).toEqual([false, expect.stringContaining("refused a producer id")]);
    await using strict = kafkaAs("reader").producer({ idempotent: true });
    await expect(strict.connect()).rejects.toMatchObject({ type: "CLUSTER_AUTHORIZATION_FAILED" });
  });

  test("a worker that may not read its group's settings keeps a failing job, and names the right", async () => {
    const lines = [];
    await using worker = kafkaAs("reader", lines).shareConsumer({ groupId: "shop.jobs", retry });
    await worker.subscribe({ topics: ["shop.in"] });
    let attempts = 0;
    await worker.run({ eachMessage: ({ release }) => void (++attempts < 8 && release()) });
    await broker.seed("shop.in", [{ value: "job" }]);
    await until(() => attempts === 8);
    expect(lines.join()).toContain("needs DescribeConfigs on the group");
  });
});
