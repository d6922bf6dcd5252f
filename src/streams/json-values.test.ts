import { expect, test } from "bun:test";
import { Decimal, Serdes, StreamsBuilder, TopologyTestDriver } from "./index.ts";
import { declareInternalTopics } from "./json-values.ts";
import { hooksOf } from "./serde-hooks.ts";

const serde = Serdes.Json();
const STORE = "json-values-totals-changelog";
const order = { id: 2n ** 63n - 1n, count: 3n, total: new Decimal("12.50"), at: new Date(1), raw: Buffer.of(255) };
const ORDER_TEXT = '{"id":9223372036854775807,"count":3,"total":"12.50","at":"1970-01-01T00:00:00.001Z","raw":"/w=="}';
const textOf = (each, value, topic) => Buffer.from(each.serialize(value, topic)).toString();
declareInternalTopics([STORE]);

test("a topic has plain JSON with all digits", () => {
  expect(textOf(serde, order, "orders")).toBe(ORDER_TEXT);
  expect(textOf(serde, order, "other-orders-changelog")).toBe(ORDER_TEXT);
  expect(textOf(hooksOf(serde).forKeys(), order, "orders")).toBe(ORDER_TEXT);
  expect(serde.deserialize(Buffer.from(ORDER_TEXT), "orders")).toMatchObject({
    id: order.id,
    count: 3,
    total: "12.50",
  });
});

test("a store's key has the digits of a bigint, and nothing that would come back as a string", () => {
  expect(textOf(hooksOf(serde).forKeys(), { id: order.id }, STORE)).toBe('{"id":9223372036854775807}');
  for (const name of ["total", "at", "raw"])
    expect(() =>
      hooksOf(serde)
        .forKeys()
        .serialize({ [name]: order[name] }, STORE),
    ).toThrow(`(field ${name}). Convert it`);
});

test.each([[order], [[{ nested: order }]], [7n], [new Date(0)], [2 ** 60], ["$odradek:date"]])(
  "a store gives back %p",
  (value) => {
    expect(serde.deserialize(serde.serialize(value, STORE), STORE)).toStrictEqual(value);
  },
);

test("another program cannot choose the type of a value", () => {
  const value = { "$odradek:bigint": "1" };
  expect(serde.deserialize(serde.serialize(value, "orders"), "orders")).toEqual(value);
});

test.each([
  [{ "$odradek:bigint": "1" }],
  [{ "$odradek:decimal": "no number", other: undefined }],
  [[{ "$odradek:$odradek:date": 7n, at: { "$odradek:date": "today" } }]],
])("a store gives back the user's own names in %p", (value) => {
  expect(serde.deserialize(serde.serialize(value, STORE), STORE)).toEqual(value);
});

test("an invalid Date is not written as null", () => {
  for (const topic of ["orders", STORE])
    expect(() => serde.serialize({ at: new Date("") }, topic)).toThrow("invalid Date (field at)");
});

test("an aggregate gets its own types back from its store", () => {
  const builder = new StreamsBuilder();
  builder
    .stream("prices")
    .groupByKey()
    .aggregate(
      () => ({ total: new Decimal("0"), count: 0n }),
      (_key, price, { total, count }) => ({ total: total.plus(price), count: count + 1n }),
      { valueSerde: Serdes.Json() },
    )
    .toStream()
    .to("totals");
  const driver = new TopologyTestDriver(builder.build(), { "application.id": "sums" });
  const prices = driver.createInputTopic("prices");
  for (const price of ["12.50", "7.25"]) prices.pipeInput("a", price);
  expect(driver.createOutputTopic("totals").readValuesToList().at(-1)).toBe('{"total":"19.75","count":2}');
});

test("an output topic has plain JSON, also with a name like a changelog's", () => {
  const builder = new StreamsBuilder();
  builder
    .stream("in")
    .mapValues(() => order)
    .to("shop-x-changelog", { valueSerde: serde });
  const driver = new TopologyTestDriver(builder.build(), { "application.id": "shop" });
  driver.createInputTopic("in").pipeInput("k", "v");
  expect(driver.createOutputTopic("shop-x-changelog").readKeyValuesToMap().get("k")).toBe(ORDER_TEXT);
});
