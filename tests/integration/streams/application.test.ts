/** Applications against a broker: commits, restarts, scaling, failures, fencing, security and the schema registry. */
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { CreatePartitions } from "../../../protocol/generated/create-partitions.ts";
import { describeStreamsGroup } from "../../../src/client/admin/streams-groups.ts";
import { deleteTopics } from "../../../src/client/admin/topics.ts";
import { JoinWindows, Serdes, StreamsBuilder, Suppressed, TimeWindows } from "../../../src/streams/index.ts";
import { startBroker } from "../../../src/test-broker/kit/index.ts";
import { until } from "../../harness/wait.ts";
import { application, broker, lines, place, reaches, settings, useBroker, withAdmin, wordCount } from "./support.ts";

setDefaultTimeout(120_000);

useBroker();

describe.each(["exactly_once_v2", "at_least_once"])("with %s", (guarantee) => {
  test("counts go on after a restart, from the local stores or from the changelog", async () => {
    const config = { "processing.guarantee": guarantee, "commit.interval.ms": 50 };
    const app = await application(wordCount, { in: 2, out: 1 }, config);
    await app.seed("in", lines("a b a", "c a"));
    let instance = await app.start();
    await reaches(() => app.table("out"), { a: "3", b: "1", c: "1" });
    expect(instance.keyValueStore("counts").get("a")).toBe(3);
    await instance.close();
    expect(() => instance.keyValueStore("counts").get("a")).toThrow("while the instance is NOT_RUNNING");

    app.restores.length = 0;
    instance = await app.start();
    expect(app.restores).toEqual([0, 0]);
    await app.seed("in", lines("b"));
    await reaches(() => app.table("out"), { a: "3", b: "2", c: "1" });
    await instance.close();

    rmSync(join(place.path, app.id), { recursive: true });
    instance = await app.start();
    expect(app.restores.reduce((sum, each) => sum + each)).toBeGreaterThanOrEqual(4);
    expect(Object.fromEntries(instance.keyValueStore("counts").all())).toEqual({ a: 3, b: 2, c: 1 });
  });
});

test.each([
  ["Produce", "INVALID_PRODUCER_EPOCH"],
  ["TxnOffsetCommit", "UNKNOWN_MEMBER_ID"],
  ["EndTxn", "PRODUCER_FENCED"],
  ["StreamsGroupHeartbeat", "FENCED_MEMBER_EPOCH"],
])("after %s fails with %s, what was not committed counts once", async (api, error) => {
  const app = await application(wordCount, { in: 1, out: 1 });
  const instance = await app.start();
  await app.seed("in", lines("a"));
  await reaches(() => app.table("out"), { a: "1" });
  const fault = await broker.faults.add({ api, error, times: 1, clientId: app.id });
  await app.seed("in", lines("a a"));
  await until(async () => (await fault.hits()) === 1 && app.log.some((line) => line.includes("was fenced")));
  await app.seed("in", lines("b"));
  await reaches(() => app.table("out"), { a: "3", b: "1" });
  await until(() => instance.state === "RUNNING");
  expect([instance.keyValueStore("counts").get("a"), app.errors]).toEqual([3, []]);
});

test.each([
  ["exactly_once_v2", "TxnOffsetCommit"],
  ["at_least_once", "OffsetCommit"],
])("with %s, an instance that is fenced in the middle of a commit goes on", async (guarantee, api) => {
  const config = { "processing.guarantee": guarantee, "commit.interval.ms": 50 };
  const app = await application(
    (builder, name) => builder.stream(name("in")).to(name("out")),
    { in: 1, out: 1 },
    config,
  );
  await app.start();
  const stalled = await broker.faults.add({ api, error: "COORDINATOR_LOAD_IN_PROGRESS", clientId: app.id });
  await app.seed("in", lines("a"));
  await until(async () => (await stalled.hits()) > 0);
  await broker.faults.add({ api: "StreamsGroupHeartbeat", error: "UNKNOWN_MEMBER_ID", times: 1, clientId: app.id });
  await until(() => app.errors.length > 0 || app.log.join().includes("was fenced"));
  await stalled.remove();
  expect(app.errors).toEqual([]);
  await app.seed("in", lines("b"));
  await until(async () => (await app.values("out")).includes("b"));
});

test("a window that has closed stays closed after a restart", async () => {
  const base = Math.floor(Date.now() / 10) * 10; // within the retention of the topics
  const define = (builder, name) =>
    builder
      .stream(name("in"), { timestampExtractor: ({ value }) => base + Number(value) })
      .groupByKey()
      .windowedBy(TimeWindows.ofSizeWithNoGrace(10))
      .count()
      .suppress(Suppressed.untilWindowCloses())
      .toStream()
      .map(({ window }, count) => ["k", `${window.start - base}:${count}`])
      .to(name("out"));
  const app = await application(define, { in: 1, out: 1 });
  const at = (...times) => times.map((time) => ({ key: "k", value: `${time}` }));
  await app.seed("in", at(1, 2, 11));
  const first = await app.start();
  await reaches(() => app.values("out"), ["0:2"]);
  await first.close();
  rmSync(join(place.path, app.id), { recursive: true });
  await app.seed("in", at(3, 12, 25));
  const second = await app.start();
  await reaches(() => app.values("out"), ["0:2", "10:2"]);
  expect(second.metrics().droppedRecords).toBe(1);
  expect(app.log.join()).toContain(`topic ${app.name("in")}, partition 0, offset 3: its window has closed`);
});

test("a join takes its inputs in the order of their timestamps, and a global table is loaded first", async () => {
  const define = (builder, name) =>
    builder
      .stream(name("in"))
      .join(builder.table(name("prices")), (item, price) => `${item}@${price}`)
      .join(
        builder.globalTable(name("names")),
        (key) => key,
        (text, label) => `${label}:${text}`,
      )
      .to(name("out"));
  const app = await application(define, { in: 1, prices: 1, names: 3, out: 1 }, { "max.partition.fetch.bytes": 1 });
  const now = Date.now();
  for (const n of [1, 2, 3]) await app.seed("prices", [{ key: "k", value: `${n}`, timestamp: now + 10 * n }]);
  await app.seed(
    "in",
    [1, 2, 3].map((n) => ({ key: "k", value: "x", timestamp: now + 10 * n + 5 })),
  );
  await app.seed("names", [{ key: "k", value: "K" }]);
  await app.start();
  await reaches(() => app.values("out"), ["K:x@1", "K:x@2", "K:x@3"]);
});

describe("a record that fails", () => {
  const define = (builder, name) =>
    builder
      .stream(name("in"), { valueSerde: Serdes.Json() })
      .mapValuesAsync(async ({ n }) => (n === 13 ? Promise.reject(new Error("unlucky")) : "x".repeat(n)))
      .to(name("out"));
  const input = lines('{"n":1}', "{", '{"n":13}', '{"n":2000}', '{"n":2}');

  test("stops the application with its position, and commits nothing after it", async () => {
    const app = await application(define, { in: 1, out: 1 });
    const instance = await app.start();
    await app.seed("in", input);
    await until(() => app.errors.length > 0);
    expect(app.errors[0]).toMatchObject({ name: "RecordError", topic: app.name("in"), partition: 0, offset: 1 });
    expect(instance.state).toBe("ERROR");
    expect(await app.values("out")).not.toContain("xx");
  });

  test("goes to the dead-letter topic", async () => {
    const config = { "errors.dead.letter.queue.topic.name": "dead", "max.request.size": 2_000 };
    await broker.createTopic({ name: "dead" });
    const app = await application(define, { in: 1, out: 1 }, config);
    await app.seed("in", input);
    await app.start();
    await reaches(() => app.values("out"), ["x", "xx"]);
    await until(async () => (await broker.read("dead")).length === 3);
    expect((await broker.read("dead")).map(({ value }) => value)).toEqual(["{", '{"n":13}', '{"n":2000}']);
  });
});

test("a cached value that is too large for its changelog stops the application with its position", async () => {
  const define = (builder, name) =>
    builder
      .stream(name("in"))
      .groupByKey()
      .reduce((all, more) => all + more);
  const app = await application(define, { in: 1 }, { "max.request.size": 2_000 });
  await app.start();
  await app.seed("in", Array(2).fill({ key: "k", value: "x".repeat(1_200) }));
  await until(() => app.errors.length > 0);
  expect(app.errors[0]).toMatchObject({ name: "RecordError", topic: app.name("in"), partition: 0, offset: 1 });
});

test("a running task reads a partition that is added to the smaller of two merged topics", async () => {
  const define = (builder, name) =>
    builder
      .stream(name("a"))
      .merge(builder.stream(name("b")))
      .to(name("out"));
  const app = await application(define, { a: 2, b: 1, out: 1 }, { "metadata.max.age.ms": 100 });
  await app.seed("a", [{ value: "a1", partition: 1 }]);
  await app.start();
  await reaches(() => app.values("out"), ["a1"]);
  const request = { topics: [{ name: app.name("b"), count: 2, assignments: null }], timeoutMs: 30_000 };
  await withAdmin(async (client) => {
    await client.sendToAny(CreatePartitions, { ...request, validateOnly: false });
    await until(async () => (await client.metadata([app.name("b")])).topics[0].partitions.length === 2);
  });
  await app.seed("b", [{ value: "b1", partition: 1 }]);
  await reaches(() => app.values("out"), ["a1", "b1"]);
});

test("a global table reads a partition that is added while it runs, and goes on there after a restart", async () => {
  const define = (builder, name) => builder.globalTable(name("names"), { store: "names" });
  const app = await application(define, { names: 1 }, { "metadata.max.age.ms": 100 });
  const rowsOf = (instance) => Object.fromEntries(instance.keyValueStore("names").all());
  await app.seed("names", [{ key: "a", value: "old" }]);
  const first = await app.start();
  const request = { topics: [{ name: app.name("names"), count: 3, assignments: null }], timeoutMs: 30_000 };
  await withAdmin(async (client) => {
    await client.sendToAny(CreatePartitions, { ...request, validateOnly: false });
    await until(async () => (await client.metadata([app.name("names")])).topics[0].partitions.length === 3);
  });
  await app.seed("names", [{ key: "a", value: "new", partition: 2 }]);
  await reaches(() => rowsOf(first), { a: "new" });
  await first.close();
  app.restores.length = 0;
  expect(rowsOf(await app.start())).toEqual({ a: "new" });
  expect(app.restores).toEqual([0, 0, 0]);
});

test("a record of a global table without a key is counted as dropped", async () => {
  const app = await application((builder, name) => builder.globalTable(name("names")), { names: 1 });
  await app.seed("names", lines("nameless"));
  const instance = await app.start();
  expect(instance.metrics().droppedRecords).toBe(1);
  expect(app.log.join()).toContain(`topic ${app.name("names")}, partition 0, offset 0: its key is null`);
});

test.each(["at startup", "after a fencing"])("close ends the wait for a producer id %s, and leaves", async (when) => {
  const app = await application(wordCount, { in: 1, out: 1 }, { "max.block.ms": 600_000 });
  const instance = when === "at startup" ? app.create() : await app.start();
  const fault = await broker.faults.add({ api: "InitProducerId", error: "CONCURRENT_TRANSACTIONS", clientId: app.id });
  if (when === "at startup") void instance.start();
  else
    await broker.faults.add({ api: "StreamsGroupHeartbeat", error: "UNKNOWN_MEMBER_ID", times: 1, clientId: app.id });
  await until(async () => (await fault.hits()) >= 3);
  await instance.close();
  await withAdmin(async (client) => {
    if (when === "at startup") await expect(describeStreamsGroup(client, app.id)).rejects.toThrow("not found");
    else expect((await describeStreamsGroup(client, app.id)).members).toEqual([]);
  });
});

test("start names the cause when it cannot run", async () => {
  const joined = (builder, name) =>
    builder
      .stream(name("a"))
      .join(builder.table(name("b")), (a) => a)
      .to(name("a2"));
  const uneven = await application(joined, { a: 1, b: 2 });
  await expect(uneven.start()).rejects.toThrow("do not have the same number of partitions");
  const config = { "bootstrap.servers": "127.0.0.1:1", "default.api.timeout.ms": 200 };
  const unreachable = await application(wordCount, {}, config);
  await expect(unreachable.start()).rejects.toThrow("Connection to 127.0.0.1:1 was refused");
});

test("close ends a start that is still waiting for the cluster", async () => {
  const app = await application(wordCount, {}, { "bootstrap.servers": "127.0.0.1:1" });
  const instance = app.create();
  const started = instance.start();
  await until(() => app.log.length > 0);
  await instance.close();
  await started;
  expect(instance.state).toBe("NOT_RUNNING");
});

test("the registry's serde reads a topic, keeps state and writes", async () => {
  const fields = [{ name: "total", type: "long" }];
  const schema = JSON.stringify({ type: "record", name: "Order", fields });
  const url = broker.schemaRegistryUrl;
  const define = (builder, name) =>
    builder
      .stream(name("in"), { valueSerde: Serdes.SchemaRegistry({ url }) })
      .groupByKey()
      .reduce((sum, order) => ({ total: sum.total + order.total }))
      .toStream()
      .to(name("out"));
  const app = await application(define, { in: 1, out: 1 });
  const headers = { "content-type": "application/json" };
  await fetch(`${url}/subjects/${app.name("in")}-value/versions`, {
    method: "POST",
    headers,
    body: JSON.stringify({ schema }),
  });
  const last = async () => (await broker.readJson(app.name("out"))).at(-1)?.value;
  for (const total of [5, 10]) {
    await broker.seedJson(app.name("in"), [{ key: "k", value: { total: 5 } }]);
    const instance = await app.start();
    await reaches(last, { total });
    await instance.close();
  }
});

test("it connects with TLS and SCRAM, and rejects a wrong password or an unknown CA", async () => {
  await using secure = await startBroker({ settings, tls: true, users: { alice: "secret" } });
  const login = (password) => ({
    "security.protocol": "SASL_SSL",
    "sasl.mechanism": "SCRAM-SHA-256",
    "sasl.jaas.config": `org.apache.kafka.common.security.scram.ScramLoginModule required username="alice" password="${password}";`,
  });
  const trust = { "ssl.truststore.type": "PEM", "ssl.truststore.certificates": secure.tls.ca };
  const app = await application(wordCount, { in: 1, out: 1 }, { ...login("secret"), ...trust }, secure);
  await app.seed("in", lines("a a"));
  const instance = await app.start();
  await reaches(() => app.table("out"), { a: "2" });
  await instance.close();
  const wrong = await application(wordCount, {}, { ...login("other"), ...trust }, secure);
  await expect(wrong.start()).rejects.toThrow("Cannot authenticate");
  const untrusting = await application(wordCount, {}, login("secret"), secure);
  await expect(untrusting.start()).rejects.toThrow("not trusted");
});

async function register(subject, schema, schemaType = "AVRO") {
  const request = { method: "POST", headers: { "content-type": "application/json" } };
  const url = `${broker.schemaRegistryUrl}/subjects/${subject}/versions`;
  expect((await fetch(url, { ...request, body: JSON.stringify({ schema, schemaType }) })).status).toBe(200);
}

/** Without and with the optional field `coupon`. */
const orderSchemas = {
  AVRO: [[], [{ name: "coupon", type: ["null", "string"], default: null }]].map((more) =>
    JSON.stringify({ type: "record", name: "Order", fields: [{ name: "id", type: "string" }, ...more] }),
  ),
  PROTOBUF: ["", "string coupon = 2;"].map((more) => `syntax = "proto3"; message Order { string id = 1; ${more} }`),
  JSON: [{}, { coupon: { type: "string" } }].map((more) =>
    JSON.stringify({ type: "object", additionalProperties: false, properties: { id: { type: "string" }, ...more } }),
  ),
};

test("a global table with the registry's serde works, also from its local file", async () => {
  const define = (builder, name) => {
    const orders = builder.globalTable(name("orders"), {
      valueSerde: Serdes.SchemaRegistry({ url: broker.schemaRegistryUrl }),
    });
    builder
      .stream(name("in"))
      .join(
        orders,
        (key) => key,
        (_value, order) => order.coupon ?? order.id,
      )
      .to(name("out"));
  };
  const app = await application(define, { in: 1, orders: 1, out: 1 });
  await register(`${app.name("orders")}-value`, orderSchemas.AVRO[0]);
  await broker.seedJson(app.name("orders"), [{ key: "k", value: { id: "1" } }]);
  await app.seed("in", [{ key: "k", value: "" }]);
  const first = await app.start();
  await reaches(() => app.values("out"), ["1"]);
  await register(`${app.name("orders")}-value`, orderSchemas.AVRO[1]);
  await broker.seedJson(app.name("orders"), [{ key: "k", value: { id: "2", coupon: "SAVE" } }]);
  await until(async () => {
    await app.seed("in", [{ key: "k", value: "" }]);
    return (await app.values("out")).includes("SAVE");
  }, 200);
  await first.close();
  await fetch(`${broker.schemaRegistryUrl}/subjects/${app.name("orders")}-value`, { method: "DELETE" });
  for (const _ of ["from the topic", "from the file"]) {
    const again = new StreamsBuilder();
    const valueSerde = Serdes.SchemaRegistry({ url: broker.schemaRegistryUrl });
    again.globalTable(app.name("orders"), { valueSerde, store: "s" });
    const instance = app.create({}, again);
    await instance.start();
    expect(instance.keyValueStore("s").get("k").coupon).toBe("SAVE");
    await instance.close();
  }
  expect(app.errors).toEqual([]);
});

test.each(Object.keys(orderSchemas))("a new field in %s passes a filter, a store and a fixed schema", async (type) => {
  const [before, after] = orderSchemas[type];
  const url = broker.schemaRegistryUrl;
  const define = (builder, name) => {
    const orders = builder.stream(name("in"), { valueSerde: Serdes.SchemaRegistry({ url }) });
    orders.filter(() => true).to(name("out"));
    orders
      .groupByKey()
      .reduce((_old, order) => ({ ...order }))
      .toStream()
      .to(name("last"));
    const valueSerde = Serdes.SchemaRegistry({ url, schema: before, schemaType: type });
    builder.stream(name("other"), { valueSerde }).to(name("fixed"));
  };
  const app = await application(define, { in: 1, other: 1, out: 1, last: 1, fixed: 1 });
  const values = async (topic) => (await broker.readJson(app.name(topic))).map(({ value }) => value);
  const send = async (schema, value) => {
    for (const topic of ["in", "other"]) {
      await register(`${app.name(topic)}-value`, schema, type);
      await broker.seedJson(app.name(topic), [{ key: "k", value }]);
    }
  };
  await send(before, { id: "1" });
  await app.start();
  await reaches(() => values("last"), [{ id: "1" }]);
  await send(after, { id: "2", coupon: "SAVE" });
  await until(
    async () => app.errors.length > 0 || (await values("last")).length + (await values("fixed")).length === 4,
  );
  expect(app.errors).toEqual([]);
  for (const topic of ["out", "last"]) expect(await values(topic)).toEqual([{ id: "1" }, { id: "2", coupon: "SAVE" }]);
  expect(await values("fixed")).toEqual([{ id: "1" }, { id: "2" }]);
  expect(await (await fetch(`${url}/subjects/${app.name("out")}-value/versions`)).json()).toEqual([1, 2]);
});

test("an instance waits for a registry that is down", async () => {
  let isDown = false;
  using proxy = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch: ({ url }) =>
      isDown ? new Response("", { status: 503 }) : fetch(broker.schemaRegistryUrl + new URL(url).pathname),
  });
  const define = (builder, name) =>
    builder
      .stream(name("in"), { valueSerde: Serdes.SchemaRegistry({ url: proxy.url.origin }) })
      .mapValues(({ id }) => id)
      .to(name("out"));
  const app = await application(define, { in: 1, out: 1 });
  await app.start();
  isDown = true;
  await register(`${app.name("in")}-value`, orderSchemas.AVRO[0]);
  await broker.seedJson(app.name("in"), [{ value: { id: "1" } }]);
  await until(() => app.errors.length > 0 || app.log.join().includes("waits for its serde"));
  expect(app.errors).toEqual([]);
  isDown = false;
  await reaches(() => app.values("out"), ["1"]);
});

test("joins after an asynchronous function see the other input as it was at the record's time", async () => {
  const slowly = (stream) => stream.mapValuesAsync((value) => Bun.sleep(2).then(() => value));
  const define = (builder, name) => {
    const windows = JoinWindows.ofTimeDifferenceAndGrace(60_000, 60_000);
    slowly(builder.stream(name("orders")))
      .leftJoin(builder.stream(name("payments")), (_order, paid) => paid ?? "unpaid", windows)
      .to(name("paid"));
    slowly(builder.stream(name("trades")))
      .join(builder.table(name("prices")), (trade, price) => `${trade === price}`)
      .to(name("priced"));
  };
  const app = await application(define, { orders: 1, payments: 1, trades: 1, prices: 1, paid: 1, priced: 1 });
  const startMs = Date.now() - 86_400_000;
  const each = (recordOf) => Array.from({ length: 100 }, (_, n) => recordOf(n, startMs + n * 30_000));
  await app.seed(
    "orders",
    each((n, timestamp) => ({ key: `${n}`, value: "order", timestamp })),
  );
  await app.seed(
    "payments",
    each((n, timestamp) => ({ key: `${n}`, value: "paid", timestamp: timestamp + 1 })),
  );
  await app.seed(
    "prices",
    each((n, timestamp) => ({ key: `${n % 5}`, value: `${n}`, timestamp })),
  );
  await app.seed(
    "trades",
    each((n, timestamp) => ({ key: `${n % 5}`, value: `${n}`, timestamp: timestamp + 1 })),
  );
  await app.start();
  for (const [topic, value] of [
    ["paid", "paid"],
    ["priced", "true"],
  ]) {
    await until(async () => (await app.values(topic)).length >= 100);
    expect(await app.values(topic)).toEqual(each(() => value));
  }
});

test.each(["exactly_once_v2", "at_least_once"])(
  "with %s, an outage beyond every timeout ends no instance",
  async (guarantee) => {
    await using own = await startBroker({ settings });
    const [reached, down] = [Promise.withResolvers(), Promise.withResolvers()];
    const afterOutageBegan = (value) => {
      reached.resolve();
      return down.promise.then(() => value);
    };
    const define = (builder, name) => builder.stream(name("in")).mapValuesAsync(afterOutageBegan).to(name("out"));
    const timeouts = {
      "producer.default.api.timeout.ms": 1_500,
      "delivery.timeout.ms": 2_500,
      "commit.interval.ms": 100,
    };
    const app = await application(define, { in: 1, out: 1 }, { "processing.guarantee": guarantee, ...timeouts }, own);
    await app.start();
    await app.seed("in", lines("a"));
    await reached.promise;
    await own.killNode(1);
    down.resolve();
    await until(() => app.errors.length > 0 || app.log.join().includes("The cluster is unavailable"));
    expect(app.errors).toEqual([]);
    await own.restartNode(1);
    await reaches(() => app.values("out"), ["a"]);
  },
);

test("a foreign-key join works across different partition counts, with the registry's serde", async () => {
  const valueSerde = Serdes.SchemaRegistry({ url: broker.schemaRegistryUrl });
  const define = (builder, name) =>
    builder
      .table(name("orders"), { valueSerde })
      .join(
        builder.table(name("coupons")),
        ({ coupon }) => coupon,
        ({ id }, rate) => `${id}:${rate}`,
      )
      .toStream()
      .to(name("out"));
  const app = await application(define, { orders: 3, coupons: 2, out: 1 });
  const ids = [..."abcdef"];
  const expected = (rateOf) => Object.fromEntries(ids.map((id, n) => [id, rateOf(n) && `${id}:${rateOf(n)}`]));
  await register(`${app.name("orders")}-value`, orderSchemas.AVRO[1]);
  await broker.seedJson(
    app.name("orders"),
    ids.map((id, n) => ({ key: id, value: { id, coupon: `c${n % 3}` } })),
  );
  await app.seed(
    "coupons",
    [0, 1, 2].map((n) => ({ key: `c${n}`, value: "5" })),
  );
  const first = await app.start();
  await reaches(
    () => app.table("out"),
    expected(() => "5"),
  );
  await first.close();
  rmSync(join(place.path, app.id), { recursive: true });
  await app.seed("coupons", [
    { key: "c0", value: "9" },
    { key: "c1", value: null },
  ]);
  await app.start();
  await reaches(
    () => app.table("out"),
    expected((n) => ["9", null, "5"][n % 3]),
  );
});

test("a sink chooses a topic for each record, and keeps their order", async () => {
  const define = (builder, name) => builder.stream(name("in")).to((_key, value) => name(value[0]));
  const app = await application(define, { in: 1, a: 1, b: 1 });
  await app.seed("in", lines("a1", "b1", "a2", "b2", "a3"));
  await app.start();
  await reaches(async () => [await app.values("a"), await app.values("b")].join(" "), "a1,a2,a3 b1,b2");
});

test("versions and times to live survive the loss of the local files", async () => {
  const define = (builder, name) => {
    builder.table(name("prices"), { store: "prices", historyRetentionMs: 1_000 });
    builder.table(name("in"), { store: "recent", ttlMs: 100 }).toStream().to(name("out"));
  };
  const app = await application(define, { prices: 1, in: 1, out: 1 });
  const now = Date.now();
  const at = (key, value, afterMs) => ({ key, value, timestamp: now + afterMs });
  await app.seed("prices", [at("k", "1", 10), at("k", "3", 30), at("k", "2", 20)]);
  await app.seed("in", [at("old", "v", 0), at("new", "v", 50)]);
  const first = await app.start();
  await until(() => first.metrics().processedRecords === 5);
  await first.close();
  rmSync(join(place.path, app.id), { recursive: true });
  const second = await app.start();
  expect(second.versionedStore("prices").get("k", now + 25)).toEqual({
    value: "2",
    timestamp: now + 20,
    validTo: now + 30,
  });
  await app.seed("in", [at("newest", "v", 100)]);
  await reaches(() => app.table("out"), { old: null, new: "v", newest: "v" });
});

test("exactly once, no offset of a deleted topic reaches its successor, which is read from its beginning", async () => {
  const copy = (builder, name) => builder.stream(name("in")).to(name("out"));
  const app = await application(copy, { in: 1, out: 1 }, { "auto.offset.reset": "latest" });
  await app.start();
  await broker.waitForGroup(app.id, { topics: [app.name("in")] });
  await until(async () => (await broker.requests({ api: "EndTxn", clientId: app.id })).length > 0);
  const stalled = await broker.faults.add({
    api: "TxnOffsetCommit",
    error: "COORDINATOR_LOAD_IN_PROGRESS",
    clientId: app.id,
  });
  await app.seed("in", lines("old"));
  await until(async () => (await stalled.hits()) > 0);
  await withAdmin((client) => deleteTopics(client, [app.name("in")]));
  await broker.createTopic({ name: app.name("in") });
  await app.seed("in", lines("a", "b"));
  await stalled.remove();
  await until(async () => (await app.values("out")).includes("b"));
  expect([await app.values("out"), app.errors]).toEqual([["a", "b"], []]);
});

test("a source that is created again while a task restores is read from its beginning", async () => {
  const count = (builder, name) =>
    builder.stream(name("in")).groupByKey().count({ store: "counts" }).toStream().mapValues(String).to(name("out"));
  // A classic group keeps its assignment meanwhile.
  const app = await application(count, { in: 2, out: 1 }, { "group.protocol": "classic" });
  const seed = (keys: string) =>
    app.seed(
      "in",
      [...keys].map((key) => ({ key, value: "v", partition: 1 })),
    );
  await seed("a");
  const first = await app.start();
  await reaches(() => app.table("out"), { a: "1" });
  await first.close();
  rmSync(join(place.path, app.id), { recursive: true });
  // The other task has nothing to restore, so it runs and finds the new topic.
  const stalled = await broker.faults.add({
    api: "Fetch",
    topic: `${app.id}-counts-changelog`,
    error: "NOT_LEADER_OR_FOLLOWER",
  });
  const second = app.create();
  const started = second.start();
  await until(async () => (await stalled.hits()) > 0 && second.metrics().tasks.length > 0);
  await withAdmin((client) => deleteTopics(client, [app.name("in")]));
  await broker.createTopic({ name: app.name("in"), partitions: 2 });
  await seed("bc");
  await until(() => app.log.some((line) => line.includes("created again")));
  await stalled.remove();
  await started;
  await until(async () => "c" in (await app.table("out")));
  expect([await app.table("out"), app.errors]).toEqual([{ a: "1", b: "1", c: "1" }, []]);
});
