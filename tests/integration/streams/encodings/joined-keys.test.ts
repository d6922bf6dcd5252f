/** The result of a join has one row for a key, whichever input has changed it, also if their key messages differ. */
import { afterEach, beforeEach, expect, test } from "bun:test";
import { RecordEncoder } from "../../../../src/common/schemas/codec/record-encoder.ts";
import { JoinWindows, Serdes, StreamsBuilder } from "../../../../src/streams/index.ts";
import { MemoryCluster } from "./memory-cluster.ts";
import { memoryRegistry } from "./memory-registry.ts";

const CACHE_BYTES = 1 << 20;
const [ORDER, PAYMENT] = ["OrderKey", "PaymentKey"].map((name) => `message ${name} { int32 id = 1; }`);
const both = (left, right) => `${left} ${right}`;

let registry = null;
beforeEach(() => {
  registry = memoryRegistry();
});
afterEach(() => registry.stop());

function keyOf(topic, messages, message) {
  const schema = registry.register(`${topic}-key`, {
    schemaType: "PROTOBUF",
    schema: `syntax = "proto3"; ${messages}`,
  });
  return Buffer.from(new RecordEncoder(schema, "plain", message).encode({ id: 1 }));
}

const serdesOf = (message) => ({
  keySerde: Serdes.SchemaRegistry({ url: registry.url, message }),
  valueSerde: Serdes.String(),
});

const joins = {
  tables: (builder, left, right) =>
    builder.table("orders", left).outerJoin(builder.table("payments", right), both).toStream(),
  streams: (builder, left, right) =>
    builder
      .stream("orders", left)
      .join(builder.stream("payments", right), both, JoinWindows.ofTimeDifferenceWithNoGrace(1_000), {
        ...left,
        otherValueSerde: right.valueSerde,
      }),
};

/** The different keys of the result, after each input has changed it. */
async function writtenKeys(join, keys, cacheBytes, [left, right] = [serdesOf(), serdesOf()]) {
  const builder = new StreamsBuilder();
  joins[join](builder, left, right).to("paid", left);
  const cluster = new MemoryCluster(1);
  await cluster.start(builder.build(), cacheBytes);
  for (const topic of ["orders", "payments", "orders"]) {
    await cluster.produce(topic, { timestamp: 1, key: keys[topic], value: Buffer.from(topic) });
    await cluster.commit();
  }
  return [...new Set(cluster.log("paid")[0].map(({ key }) => key.toHex()))];
}

test.each([
  ["tables", CACHE_BYTES],
  ["tables", 0],
  ["streams", CACHE_BYTES],
])("%s whose key messages are in two files, with a cache of %d bytes", async (join, cacheBytes) => {
  const keys = { orders: keyOf("orders", ORDER), payments: keyOf("payments", PAYMENT) };
  expect(await writtenKeys(join, keys, cacheBytes)).toEqual([keys.orders.toHex()]);
});

test.each(["tables", "streams"])("%s whose key messages are in one file need the result's message", async (join) => {
  const orders = keyOf("orders", ORDER + PAYMENT);
  const keys = { orders, payments: keyOf("payments", ORDER + PAYMENT, "PaymentKey") };
  for (const right of [serdesOf(), serdesOf("PaymentKey")])
    await expect(writtenKeys(join, keys, CACHE_BYTES, [serdesOf(), right])).rejects.toThrow("Pass message");
  const named = serdesOf("OrderKey");
  for (const right of [serdesOf("PaymentKey"), named])
    expect(await writtenKeys(join, keys, CACHE_BYTES, [named, right])).toEqual([orders.toHex()]);
});

test("a file that also defines the other input's key message changes nothing", async () => {
  const keys = { orders: keyOf("orders", ORDER), payments: keyOf("payments", PAYMENT + ORDER) };
  expect(await writtenKeys("tables", keys, CACHE_BYTES)).toEqual([keys.orders.toHex()]);
});

test("keys that do not fit the first messages of their files are refused, and meet once their serdes name them", async () => {
  const secondOf = (topic, name, key) => keyOf(topic, `message ${name} { ${name}Key key = 1; } ${key}`, `${name}Key`);
  const keys = { orders: secondOf("orders", "Order", ORDER), payments: secondOf("payments", "Payment", PAYMENT) };
  await expect(writtenKeys("streams", keys, CACHE_BYTES)).rejects.toThrow('Pass message: "OrderKey"');
  const named = [serdesOf("OrderKey"), serdesOf("PaymentKey")];
  expect(await writtenKeys("streams", keys, CACHE_BYTES, named)).toEqual([keys.orders.toHex()]);
});

test("a table keeps one row for a key whose message has moved into a package", async () => {
  const keys = [keyOf("orders", ORDER), keyOf("orders", `package shop; ${ORDER}`)];
  const [builder, serdes] = [new StreamsBuilder(), serdesOf()];
  builder.table("orders", serdes).toStream().to("copy", serdes);
  const cluster = new MemoryCluster(1);
  await cluster.start(builder.build(), CACHE_BYTES);
  for (const key of keys) await cluster.produce("orders", { timestamp: 1, key, value: Buffer.from("order") });
  await cluster.commit();
  expect(cluster.log("copy")[0].map(({ key }) => key.toHex())).toEqual([keys[1].toHex(), keys[1].toHex()]);
});

test("a merged key that fits only the first message of its own file is refused", async () => {
  registry.register("orders-key", {
    schemaType: "PROTOBUF",
    schema: `syntax = "proto3"; message Sku { string sku = 1; }`,
  });
  const key = keyOf("payments", `message Payment { int32 id = 1; int32 amount = 2; } ${PAYMENT}`, "PaymentKey");
  const [builder, serdes] = [new StreamsBuilder(), serdesOf()];
  builder.stream("orders", serdes).merge(builder.stream("payments", serdes)).to("all", serdes);
  const cluster = new MemoryCluster(1);
  await cluster.start(builder.build(), CACHE_BYTES);
  const record = { timestamp: 1, key, value: Buffer.from("paid") };
  await expect(cluster.produce("payments", record)).rejects.toThrow('Pass message: "PaymentKey"');
});
