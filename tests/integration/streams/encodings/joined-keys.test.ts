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

function keyOf(topic, messages) {
  const schema = registry.register(`${topic}-key`, {
    schemaType: "PROTOBUF",
    schema: `syntax = "proto3"; ${messages}`,
  });
  return Buffer.from(new RecordEncoder(schema).encode({ id: 1 }));
}

const asSecondMessage = (key) => Buffer.concat([key.subarray(0, 5), Buffer.from([2, 2]), key.subarray(6)]);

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

test("tables whose key messages are in one file are refused, until each serde names its message", async () => {
  const [orders] = ["orders", "payments"].map((topic) => keyOf(topic, ORDER + PAYMENT));
  const keys = { orders, payments: asSecondMessage(orders) };
  for (const right of [serdesOf(), serdesOf("PaymentKey")])
    await expect(writtenKeys("tables", keys, CACHE_BYTES, [serdesOf(), right])).rejects.toThrow("Pass message");
  const named = [serdesOf("OrderKey"), serdesOf("PaymentKey")];
  expect(await writtenKeys("tables", keys, CACHE_BYTES, named)).toEqual([orders.toHex()]);
});

test("a key of another file that does not fit the topic's message does not become that file's first", async () => {
  registry.register("orders-key", {
    schemaType: "PROTOBUF",
    schema: `syntax = "proto3"; message Sku { string sku = 1; }`,
  });
  const key = asSecondMessage(keyOf("payments", `message Payment { int32 id = 1; int32 amount = 2; } ${PAYMENT}`));
  const [builder, serdes] = [new StreamsBuilder(), serdesOf()];
  builder.stream("orders", serdes).merge(builder.stream("payments", serdes)).to("all", serdes);
  const cluster = new MemoryCluster(1);
  await cluster.start(builder.build(), CACHE_BYTES);
  await cluster.produce("payments", { timestamp: 1, key, value: Buffer.from("paid") });
  expect(cluster.log("all")[0].map((record) => record.key.toHex())).toEqual([key.toHex()]);
});
