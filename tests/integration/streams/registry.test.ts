/** Applications whose keys and values have registered schemas: shared serdes, new versions, and the test driver. */
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { runCommand } from "../../../src/cli/testing/run.ts";
import { RegistryClient } from "../../../src/common/schemas/codec/registry-client.ts";
import { typedTopic } from "../../../src/lib/client.ts";
import { Serdes, StreamsBuilder, TopologyTestDriver } from "../../../src/streams/index.ts";
import { hooksOf } from "../../../src/streams/serde-hooks.ts";
import { until } from "../../harness/wait.ts";
import { producerOf, schemaOf } from "./encodings/schemas.ts";
import { application, broker, reaches, useBroker } from "./support.ts";

setDefaultTimeout(120_000);

useBroker();

const serde = (more = {}) => Serdes.SchemaRegistry({ url: broker.schemaRegistryUrl, ...more });
const ids = [...Array(20).keys()];
const all = (textOf) => Object.fromEntries(ids.map((id) => [id, textOf(id)]));
const toText = (table, name) =>
  table
    .toStream()
    .selectKey(({ id }) => `${id}`)
    .to(name("out"), { keySerde: Serdes.String(), valueSerde: Serdes.String() });

/** A new builder with new serdes for each start, as in a new process. */
async function restartable(define, topics, config) {
  const app = await application(() => {}, topics, config);
  const start = async (own = {}) => {
    const builder = new StreamsBuilder();
    define(builder, app.name);
    const instance = app.create(own, builder);
    await instance.start();
    return instance;
  };
  return { ...app, start };
}

describe.each(["AVRO", "PROTOBUF", "JSON"])("with %s", (format) => {
  const keys = (name, added) => schemaOf(format, name, ["id"], added);
  const orderValues = (added) => schemaOf(format, "Order", ["customer"], added);

  test("a foreign-key join with one serde for all keys joins every row, also after new versions", async () => {
    const define = (builder, name) => {
      const keySerde = serde();
      const customers = builder.table(name("customers"), { keySerde });
      const orders = builder
        .table(name("orders"), { keySerde, valueSerde: serde() })
        .mapValues((order) => ({ ...order }), { valueSerde: serde({ ...orderValues(version) }) });
      toText(
        orders.join(
          customers,
          ({ customer }) => ({ id: customer }),
          (_order, customer) => customer,
        ),
        name,
      );
    };
    let version = [];
    const app = await restartable(define, { orders: 3, customers: 3, out: 1 });
    const orders = await producerOf(broker, app.name("orders"), keys("OrderKey"), orderValues());
    const customers = await producerOf(broker, app.name("customers"), keys("CustomerKey"));
    await orders(ids.map((id) => [{ id }, { customer: id + 100 }]));
    await customers(ids.map((id) => [{ id: id + 100 }, `old ${id}`]));
    const first = await app.start();
    await reaches(
      () => app.table("out"),
      all((id) => `old ${id}`),
    );
    await first.close();

    version = ["discount"];
    await producerOf(broker, app.name("orders"), keys("OrderKey", ["region"]), orderValues(version));
    await producerOf(broker, app.name("customers"), keys("CustomerKey", ["region"]));
    await app.start();
    await customers(ids.map((id) => [{ id: id + 100 }, `new ${id}`]));
    await reaches(
      () => app.table("out"),
      all((id) => `new ${id}`),
    );
    await orders(ids.map((id) => [{ id }, { customer: 100 }]));
    await reaches(
      () => app.table("out"),
      all(() => "new 0"),
    );
    expect([app.errors, app.log]).toEqual([[], []]);
  });

  test("a global table finds a key in either version", async () => {
    const define = (builder, name) =>
      builder
        .stream(name("in"))
        .leftJoin(
          builder.globalTable(name("names"), { keySerde: serde() }),
          (id) => ({ id: Number(id) }),
          (_value, text) => `${text}`,
        )
        .to(name("out"));
    const app = await restartable(define, { in: 1, names: 3, out: 1 });
    const older = await producerOf(broker, app.name("names"), keys("Key"));
    await older(
      ids.map((id) => [{ id }, "old"]),
      1_000,
    );
    const newer = await producerOf(broker, app.name("names"), keys("Key", ["region"]));
    const changes = [
      (id) => [{ id, region: 0 }, "new"],
      (id) => [{ id, region: 0 }, null],
      (id) => [{ id, region: 1 }, "other"],
    ];
    await newer(
      ids.map((id) => changes[id % 3](id)),
      2_000,
    );
    for (const round of [1, 2]) {
      const instance = await app.start();
      await app.seed(
        "in",
        ids.map((id) => ({ key: `${id}`, value: "" })),
      );
      await until(async () => (await app.values("out")).length === round * ids.length);
      expect(await app.table("out")).toEqual(all((id) => ["new", "null", "old"][id % 3]));
      await instance.close();
    }
  });

  test.each(["the topology's serde", "another serde", "a serde with an unregistered schema"])(
    "the test driver pipes with %s",
    async (kind) => {
      const topic = `driver-${format}-${kind.length}`;
      const isRegistered = !kind.includes("unregistered");
      if (isRegistered) await producerOf(broker, topic, keys("Key"), orderValues());
      const create = () => ({
        keySerde: serde(isRegistered ? {} : keys("Key")),
        valueSerde: serde(isRegistered ? {} : orderValues()),
      });
      const serdes = create();
      const builder = new StreamsBuilder();
      builder
        .table(topic, { ...serdes, store: "orders" })
        .toStream()
        .to(`${topic}-out`);
      const driver = new TopologyTestDriver(builder.build(), { "application.id": topic });
      await driver.open();
      const ofTest = () => (kind === "the topology's serde" ? serdes : create());
      driver.createInputTopic(topic, ofTest()).pipeInput({ id: 1 }, { customer: 2 });
      if (!isRegistered) await driver.settle();
      expect(driver.createOutputTopic(`${topic}-out`, ofTest()).readKeyValuesToList()).toEqual([
        [{ id: 1 }, { customer: 2 }],
      ]);
      expect(driver.keyValueStore("orders").get({ id: 1 })).toEqual({ customer: 2 });
    },
  );
});

test("a stream finds the partitions that a table's producers chose, and stops when they choose others", async () => {
  const define = (builder, name) =>
    builder
      .stream(name("in"))
      .selectKey((id) => ({ id: Number(id) }))
      .leftJoin(builder.table(name("names"), { keySerde: serde() }), (_value, text) => `${text}`)
      .selectKey(({ id }) => `${id}`)
      .to(name("out"));
  const app = await restartable(define, { in: 1, names: 3, out: 1 });
  const older = await producerOf(broker, app.name("names"), schemaOf("AVRO", "Key", ["id"]));
  const newer = await producerOf(broker, app.name("names"), schemaOf("AVRO", "Key", ["id"], ["region"]));
  await older(ids.map((id) => [{ id }, `name ${id}`]));
  await app.seed(
    "in",
    ids.map((id) => ({ key: `${id}`, value: "" })),
  );
  await app.start();
  await reaches(
    () => app.table("out"),
    all((id) => `name ${id}`),
  );
  await newer(ids.map((id) => [{ id }, "moved"]));
  await until(() => app.errors.length > 0);
  expect(app.errors[0].message).toContain(`Read ${app.name("names")} with stream(…).repartition()`);
});

test.each([
  [403, 40301],
  [422, 42205],
])("a join starts if the registry answers %d to a subject that 0.5 did not need", async (status, error_code) => {
  using relay = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    async fetch(request) {
      const { method, headers } = request;
      const { pathname, search } = new URL(request.url);
      const body = method === "POST" ? await request.text() : undefined;
      if (method === "POST" && pathname.includes("-home-key")) return Response.json({ error_code }, { status });
      const type = { "content-type": headers.get("content-type") ?? "application/json" };
      return fetch(broker.schemaRegistryUrl + pathname + search, { method, headers: type, body });
    },
  });
  const define = (builder, name) =>
    builder
      .stream(name("in"))
      .selectKey((id) => ({ id: Number(id) }))
      .join(builder.table(name("names"), { keySerde: serde({ url: relay.url.origin }) }), (_value, text) => text)
      .selectKey(({ id }) => `${id}`)
      .to(name("out"));
  const app = await restartable(define, { in: 1, names: 3, out: 1 });
  const names = await producerOf(broker, app.name("names"), schemaOf("AVRO", "Key", ["id"]));
  await names(ids.map((id) => [{ id }, `name ${id}`]));
  await app.seed(
    "in",
    ids.map((id) => ({ key: `${id}`, value: "" })),
  );
  await app.start();
  await reaches(
    () => app.table("out"),
    all((id) => `name ${id}`),
  );
});

test("a start waits for a registry that fails for a moment, but not for ever", async () => {
  let failures = 2;
  using relay = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch: ({ url }) =>
      failures-- > 0 ? new Response("", { status: 503 }) : fetch(broker.schemaRegistryUrl + new URL(url).pathname),
  });
  const define = (builder, name) => builder.stream(name("in"), { valueSerde: serde({ url: relay.url.origin }) });
  const app = await application(define, { in: 1 });
  await (await app.start()).close();
  expect(app.log.join()).toContain(`Cannot read ${app.name("in")}`);
  failures = Infinity;
  await expect(app.start({ "default.api.timeout.ms": 300 })).rejects.toThrow(`Cannot read ${app.name("in")}`);
});

test("the registry's serdes can be the defaults", async () => {
  const define = (builder, name) =>
    toText(
      builder.table(name("orders")).join(
        builder.table(name("rates")),
        ({ n }) => ({ id: n }),
        (_order, { n }) => `${n}`,
      ),
      name,
    );
  const app = await application(
    define,
    { orders: 3, rates: 3, out: 1 },
    { "default.key.serde": serde(), "default.value.serde": serde() },
  );
  for (const topic of ["orders", "rates"]) {
    const produce = await producerOf(
      broker,
      app.name(topic),
      schemaOf("AVRO", topic, ["id"]),
      schemaOf("AVRO", "Value", ["n"]),
    );
    await produce(ids.map((id) => [{ id }, { n: 19 - id }]));
  }
  await app.start();
  await reaches(() => app.table("out"), all(String));
});

test("subscriptions to a table that was empty are not lost in silence when its producers use another schema", async () => {
  const define = (builder, name) =>
    builder
      .table(name("orders"))
      .leftJoin(
        builder.table(name("names"), { keySerde: serde() }),
        (id) => ({ id: Number(id) }),
        (_order, text) => `${text}`,
      )
      .toStream()
      .to(name("out"));
  const app = await restartable(define, { orders: 1, names: 3, out: 1 });
  const older = await producerOf(broker, app.name("names"), schemaOf("AVRO", "Key", ["id"]));
  await producerOf(broker, app.name("names"), schemaOf("AVRO", "Key", ["id"], ["region"]));
  await app.seed(
    "orders",
    ids.map((id) => ({ key: `${id}`, value: `${id}` })),
  );
  await app.start();
  await reaches(
    () => app.table("out"),
    all(() => "null"),
  );
  await older(ids.map((id) => [{ id }, "name"]));
  await until(() => app.errors.length > 0);
  await expect(app.start()).rejects.toThrow("has rows whose keys belong to another partition");
  await app.start({ "odradek.misplaced.keys": "warn" });
  expect(app.log.join()).toContain("has rows whose keys belong to another partition");
});

test("JSON keys with spaces, as Python's json.dumps writes them, are not reported as moved", async () => {
  const define = (builder, name) =>
    toText(builder.stream(name("in"), { keySerde: serde() }).groupByKey().count().mapValues(String), name);
  const app = await restartable(define, { in: 3, out: 1 });
  const registry = new RegistryClient({ url: broker.schemaRegistryUrl });
  const prefix = Buffer.alloc(5);
  prefix.writeInt32BE(await registry.register(`${app.name("in")}-key`, schemaOf("JSON", "Key", ["id"])), 1);
  await app.seed(
    "in",
    ids.map((id) => ({ key: Buffer.concat([prefix, Buffer.from(`{"id": ${id}}`)]), value: "" })),
  );
  await app.start();
  await reaches(
    () => app.table("out"),
    all(() => "1"),
  );
  expect(app.log).toEqual([]);
});

describe("with two messages in one Protobuf file", () => {
  const schema = `syntax = "proto3"; message Order { int32 id = 1; int32 item = 2; } message Cancel { int32 id = 2; }`;
  const withFile = (more = {}) => serde({ schemaType: "PROTOBUF", schema, ...more });
  /** Returns what the driver writes for a key and a value that are both a `Cancel`. */
  async function pass(topic, define, options = {}) {
    const serdes = { keySerde: withFile(options), valueSerde: withFile(options) };
    const builder = new StreamsBuilder();
    define(builder.stream(topic, serdes), serdes).to(`${topic}-out`, serdes);
    const driver = new TopologyTestDriver(builder.build(), { "application.id": topic });
    await driver.open();
    const cancels = typedTopic(topic, { key: withFile({ message: "Cancel" }), value: withFile({ message: "Cancel" }) });
    const [{ key, value }] = (await cancels.encode([{ key: { id: 1 }, value: { id: 7 } }])).messages;
    const raw = { keySerde: Serdes.ByteArray(), valueSerde: Serdes.ByteArray() };
    driver.createInputTopic(topic, raw).pipeInput(key, value);
    await driver.settle();
    const [written] = driver.createOutputTopic(`${topic}-out`, raw).readKeyValuesToList();
    return written.map((bytes) => Buffer.from(bytes.subarray(5)).toString("hex"));
  }
  const stored = (stream) => stream.toTable({ store: "latest" }).toStream();

  test("a key and a value stay what they are", async () => {
    expect(await pass("two-a", (stream) => stream.filter(() => true))).toEqual(["02021001", "02021007"]);
    expect(await pass("two-b", stored, { message: "Cancel" })).toEqual(["02021001", "02021007"]);
  });

  test("a copy stays what it is, unless it has the fields of the first message", async () => {
    const copied = (more) => (stream) => stream.mapValues((value) => ({ ...value, ...more }));
    expect((await pass("two-c", copied({})))[1]).toBe("02021007");
    expect((await pass("two-f", copied({}), { message: "Order" }))[1]).toBe("02021007");
    expect((await pass("two-g", copied({ item: 1 })))[1]).toBe("0008071001");
    expect((await pass("two-h", (stream) => stream.mapValues(({ id }) => ({ id }))))[1]).toBe("000807");
  });

  test("a copy stays what it is, also if only a serde of another message has loaded its schema", async () => {
    const [own, other] = [withFile({ schema: undefined }), withFile({ message: "Cancel" })];
    const peers = new Set();
    for (const each of [own, other]) hooksOf(each).join(peers);
    await other.open({ topic: "two-k", isKey: false, isWritten: true, isInternal: false });
    const copy = { ...own.deserialize(other.serialize({ id: 7 }, "two-k"), "two-k") };
    const [sent] = (await typedTopic("two-l", { value: withFile() }).encode([{ value: copy }])).messages;
    expect(Buffer.from(sent.value).toString("hex", 5)).toBe("02021007");
  });

  test("a message that is taken out of another keeps its type", async () => {
    const file = withFile({ schema: `${schema} message Envelope { Cancel cancel = 1; }` });
    const reading = typedTopic("two-i", {
      value: withFile({ schema: `${schema} message Envelope { Cancel cancel = 1; }`, message: "Envelope" }),
    });
    const { value } = await reading.decode((await reading.encode([{ value: { cancel: { id: 7 } } }])).messages[0]);
    const [sent] = (await typedTopic("two-j", { value: file }).encode([{ value: value.cancel }])).messages;
    expect(Buffer.from(sent.value).toString("hex", 5)).toBe("02021007");
  });

  test("a stored key that would become the first message is refused", async () => {
    const windowless = (stream, serdes) => stream.repartition(serdes);
    await expect(pass("two-d", windowless)).rejects.toThrow('Pass message: "Cancel" to the serde of the keys');
  });

  test("produce writes the message that it is given", async () => {
    await broker.createTopic({ name: "two-e", partitions: 1 });
    await new RegistryClient({ url: broker.schemaRegistryUrl }).register("two-e-value", {
      schemaType: "PROTOBUF",
      schema,
    });
    const flags = [
      "two-e",
      "--bootstrap-server",
      broker.brokers.join(),
      "--schema-registry-url",
      broker.schemaRegistryUrl,
    ];
    const produce = (message) => runCommand("produce", [...flags, "--message", message], { stdin: '{"id": 7}\n' });
    expect((await produce("Refund")).stderr).toContain("the schema has no message Refund");
    expect(await produce("Cancel")).toMatchObject({ exitCode: 0 });
    expect((await broker.readBytes("two-e")).map(({ value }) => Buffer.from(value).toString("hex", 5))).toEqual([
      "02021007",
    ]);
  });
});

test("a copy with a time in another unit is refused, and one with a Date is written", async () => {
  const withUnit = (unit) => {
    const fields = [{ name: "at", type: ["null", { type: "long", logicalType: `timestamp-${unit}` }] }];
    return JSON.stringify({ type: "record", name: "Timed", fields });
  };
  const older = typedTopic("units", { value: serde({ schema: withUnit("micros") }) });
  const [message] = (await older.encode([{ value: { at: 2_000n } }])).messages;
  await new RegistryClient({ url: broker.schemaRegistryUrl }).register("units-value", { schema: withUnit("millis") });
  const topic = typedTopic("units", { value: serde() });
  const { value } = await topic.decode(message);
  await expect(topic.encode([{ value: { ...value } }])).rejects.toThrow("reads that field in another unit");
  const [sent] = (await topic.encode([{ value: { at: new Date(2) } }])).messages;
  expect((await topic.decode(sent)).value).toEqual({ at: new Date(2) });
});

test("a copy with a time of day in another unit is refused", async () => {
  const withType = (type, logicalType) =>
    JSON.stringify({ type: "record", name: "Opening", fields: [{ name: "at", type: { type, logicalType } }] });
  const older = typedTopic("hours", { value: serde({ schema: withType("int", "time-millis") }) });
  const [message] = (await older.encode([{ value: { at: 2_000 } }])).messages;
  const schema = withType("long", "time-micros");
  await new RegistryClient({ url: broker.schemaRegistryUrl }).register("hours-value", { schema });
  const topic = typedTopic("hours", { value: serde() });
  const { value } = await topic.decode(message);
  await expect(topic.encode([{ value: { ...value } }])).rejects.toThrow("reads that field in another unit");
  const [sent] = (await topic.encode([{ value: { at: 2_000_000n } }])).messages;
  expect((await topic.decode(sent)).value).toEqual({ at: 2_000_000n });
});
