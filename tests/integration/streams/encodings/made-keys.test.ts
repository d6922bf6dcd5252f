/**
 * The model of encodings for keys that the topology makes from its values. Their schema gains fields while the
 * application runs, and a restart may bring a later `schema` option. Each key must keep one count, in one output row.
 */
import { describe, expect, test } from "bun:test";
import { modelTest, stepsOf } from "../../../../base/testing/model.ts";
import { RecordEncoder } from "../../../../src/common/schemas/codec/record-encoder.ts";
import { typedTopic } from "../../../../src/lib/typed-topic.ts";
import { JoinWindows, Serdes, StreamsBuilder } from "../../../../src/streams/index.ts";
import { MemoryCluster } from "./memory-cluster.ts";
import { memoryRegistry } from "./memory-registry.ts";
import { schemaOf } from "./schemas.ts";

const FORMATS = ["AVRO", "PROTOBUF", "JSON"];
const ADDED = ["region", "floor"];
const textOf = ({ item, region = 0, floor = 0 }) => `${item} ${region} ${floor}`;
/** By name: the source's serdes, and that of the new key. `own` is the application's schema. */
const styles = {
  "the value's serde": (serde, _own, shared = serde()) => [{ valueSerde: shared }, shared],
  "one serde for everything": (serde, _own, shared = serde()) => [{ keySerde: shared, valueSerde: shared }, shared],
  "a key serde with a schema": (serde, own) => [{ valueSerde: serde() }, serde(own)],
  "both serdes with a schema": (serde, own) => [{ valueSerde: serde(own) }, serde(own)],
};

function counting(source, keySerde, keyOf = (value) => value) {
  const builder = new StreamsBuilder();
  builder
    .stream("in", source)
    .groupBy((_key, value) => keyOf(value), { keySerde })
    .count()
    .toStream()
    .to("out", { keySerde, valueSerde: Serdes.Long() });
  return builder.build();
}

/** As compaction leaves them. */
async function countsIn(cluster, key) {
  await cluster.commit();
  const rows = new Map(
    cluster
      .log("out")
      .flat()
      .map((each) => [`${each.partition} ${each.key.toHex()}`, each]),
  );
  return Promise.all([...rows.values()].map(typedTopic("out", { key, value: Serdes.Long() }).decode));
}

const model = {
  generate: (dice) => ({
    setup: { format: dice.pick(FORMATS), style: dice.pick(Object.keys(styles)), copies: dice.chance(0.5) },
    steps: stepsOf(dice, 80, [
      [
        40,
        () => ({
          kind: "record",
          item: dice.between(1, 4),
          added: ADDED.map(() => Number(dice.chance(0.3))),
          age: dice.pick([0, 0, 1, 2]),
        }),
      ],
      [2, () => ({ kind: "evolve" })],
      [2, () => ({ kind: "restart", cacheBytes: dice.pick([0, 1 << 20]) })],
    ]),
  }),

  async run({ setup: { format, style, copies }, steps }, { count, defer }) {
    const [registry, cluster, encoders, expected] = [memoryRegistry(), new MemoryCluster(4), [], new Map()];
    defer(registry.stop);
    const serde = (more) => Serdes.SchemaRegistry({ url: registry.url, ...more });
    const schemaAt = (version) => schemaOf(format, "Product", ["item"], ADDED.slice(0, version));
    const evolve = () => encoders.push(new RecordEncoder(registry.register("in-value", schemaAt(encoders.length))));
    const keys = new RecordEncoder(registry.register("in-key", schemaOf(format, "Key", ["id"])));
    let ownVersion = 0;
    const start = (cacheBytes) => {
      ownVersion = encoders.length - 1;
      return cluster.start(
        counting(...styles[style](serde, schemaAt(ownVersion)), (value) => (copies ? { ...value } : value)),
        cacheBytes,
      );
    };
    evolve();
    await start(0);
    for (const [timestamp, step] of steps.entries()) {
      if (step.kind === "evolve" && encoders.length <= ADDED.length) evolve();
      if (step.kind === "restart") await start(step.cacheBytes);
      if (step.kind !== "record") continue;
      const hasSchema = style.endsWith("schema");
      // The fields of a later version are removed only by Avro's resolution, and by a Protobuf reader.
      const resolves = format === "AVRO" || (format === "PROTOBUF" && style.startsWith("both"));
      const version = Math.max(0, (hasSchema && !resolves ? ownVersion : encoders.length - 1) - step.age);
      const valueAt = (fields) => ({
        item: step.item,
        ...Object.fromEntries(ADDED.slice(0, fields).map((name, at) => [name, step.added[at]])),
      });
      const text = textOf(valueAt(hasSchema ? Math.min(version, ownVersion) : version));
      expected.set(text, (expected.get(text) ?? 0) + 1);
      if (version > 0) count(style);
      await cluster.produce("in", {
        timestamp,
        key: keys.encode({ id: timestamp % 50 }),
        value: encoders[version].encode(valueAt(version)),
      });
    }
    const rows = (await countsIn(cluster, serde())).map(({ key, value }) => [textOf(key), value]);
    expect(rows.sort()).toEqual([...expected].sort());
  },
};

modelTest("schema versions split no count of a key that the topology makes", model, {
  seeds: 24,
  longSeeds: 100,
  mustReach: Object.keys(styles),
});

test("a key from inside a value keeps its count when it gains a field, and when the application renames one", async () => {
  const [registry, cluster] = [memoryRegistry(), new MemoryCluster(4)];
  using _ = { [Symbol.dispose]: registry.stop };
  const avro = (name, fields) => ({ schemaType: "AVRO", schema: JSON.stringify({ type: "record", name, fields }) });
  const orderOf = (customer) => avro("Order", [{ name: "customer", type: JSON.parse(customer.schema) }]);
  const [first, second] = [[], ["region"]].map((added) => schemaOf("AVRO", "Customer", ["id"], added));
  const renamed = avro("Customer", [{ name: "number", type: "long", aliases: ["id"] }]);
  const serde = (more) => Serdes.SchemaRegistry({ url: registry.url, ...more });
  const start = (own, value) =>
    cluster.start(
      counting({ valueSerde: serde(value) }, serde(own), ({ customer }) => customer),
      0,
    );
  const produce = async (version) => {
    const encoder = new RecordEncoder(registry.register("in-value", orderOf(version)));
    for (let id = 0; id < 8; id++)
      await cluster.produce("in", { timestamp: 1, key: null, value: encoder.encode({ customer: { id } }) });
  };
  await produce(first);
  await start(first);
  await produce(second);
  await start(renamed, orderOf(renamed));
  await produce(first);
  const rows = (await countsIn(cluster, serde(renamed))).map(({ key, value }) => [key.number, value]);
  expect(rows.sort()).toEqual(Array.from({ length: 8 }, (_, id) => [BigInt(id), 3]));
});

describe("producers rename a field of the key", () => {
  const avro = (name, more) => ({
    name,
    schemaType: "AVRO",
    schema: JSON.stringify({ type: "record", name: "Key", fields: [{ name, ...more, type: "string" }] }),
  });
  const protobuf = (name) => ({
    name,
    schemaType: "PROTOBUF",
    schema: `syntax = "proto3"; message Key { string ${name} = 1; }`,
  });
  const definitionOf = ({ name: _, ...definition }) => definition;
  const schemas = {
    "with an Avro alias": [avro("id"), avro("customer", { aliases: ["id"] })],
    "with its Protobuf number": [protobuf("id"), protobuf("customer")],
  };
  /** With the later schema as the option. */
  const RESTART = "restart";
  const countOf = (stream) => stream.groupByKey().count().toStream();
  const named = (name) => (builder, keySerde) =>
    builder
      .stream("in", { keySerde })
      .selectKey((key) => ({ [name]: key.id ?? key.customer }))
      .groupByKey({ keySerde })
      .count()
      .toStream();
  const programs = {
    count: (builder, keySerde) => countOf(builder.stream("in", { keySerde })),
    table: (builder, keySerde) => builder.table("in", { keySerde, store: "rows" }).toStream().mapValues(Number),
    forward: (builder, keySerde) => builder.stream("in", { keySerde }).mapValues(Number),
    earlierName: named("id"),
    laterName: named("customer"),
    twoCounts: (builder, keySerde) =>
      countOf(builder.stream("in", { keySerde })).merge(countOf(builder.stream("other", { keySerde }))),
    lookup: (builder, keySerde) =>
      builder.stream("in", { keySerde }).leftJoin(builder.table("other", { keySerde }), (_, row) => Number(row)),
    join: (builder, keySerde) =>
      builder
        .stream("in", { keySerde })
        .join(builder.stream("other", { keySerde }), () => 1, JoinWindows.ofTimeDifferenceWithNoGrace(1_000)),
  };

  /**
   * Produces one record with each schema of `written`, after one with the schema `other` to the topic of that name.
   * Resolves with the values of the output's rows.
   */
  async function run(program, own, registered, written, other = null) {
    const [registry, cluster] = [memoryRegistry(), new MemoryCluster(1)];
    using _ = { [Symbol.dispose]: registry.stop };
    for (const each of registered) registry.register("in-key", definitionOf(each));
    if (other !== null) registry.register("other-key", definitionOf(other));
    const start = (option) => {
      const builder = new StreamsBuilder();
      const keySerde = Serdes.SchemaRegistry({ url: registry.url, ...definitionOf(option) });
      programs[program](builder, keySerde).to("out", { keySerde, valueSerde: Serdes.Long() });
      return cluster.start(builder.build(), 0);
    };
    const produce = (topic, schema) => {
      const encoder = new RecordEncoder(registry.register(`${topic}-key`, definitionOf(schema)));
      const key = encoder.encode({ [schema.name]: "anna" });
      return cluster.produce(topic, { timestamp: 1, key, value: Buffer.from("1") });
    };
    await start(own);
    if (other !== null) await produce("other", other);
    for (const each of written) await (each === RESTART ? start(written.at(-1)) : produce("in", each));
    return (await countsIn(cluster, Serdes.SchemaRegistry({ url: registry.url }))).map(({ value }) => value);
  }

  describe.each(Object.entries(schemas))("%s", (_name, [id, customer]) => {
    const remedy = id.schemaType === "AVRO" ? "`schema` option" : "selectKey";
    const refusal = new RegExp(`renames the key's field id to customer.* ${remedy}`);

    test.each([
      ["a count", "count", {}, [id], [id, id, customer]],
      ["a count that begins after the registration", "count", {}, [id, customer], [id, id, customer]],
      ["a count that gets the later name first", "count", {}, [id, customer], [customer, id]],
      ["a count with the earlier schema", "count", id, [id], [id, id, customer]],
      ["a table", "table", {}, [id], [id, id, customer]],
      ["a lookup of the later name", "lookup", {}, [id], [customer], id],
      ["a lookup of the earlier name", "lookup", {}, [id, customer], [id], customer],
      ["a join of the later name", "join", {}, [id], [customer], id],
      ["a join of the earlier name", "join", {}, [id, customer], [id], customer],
    ])("%s stops", async (_name, ...args) => {
      await expect(run(...args)).rejects.toThrow(refusal);
    });

    test("a count goes on while all keys have one name", async () => {
      expect(await run("count", {}, [id, customer], [id, id])).toEqual([2]);
      expect(await run("count", {}, [id, customer], [customer, customer])).toEqual([2]);
    });

    test("a count goes on if the application gives all keys one name", async () => {
      expect(await run("earlierName", {}, [id], [id, customer, id])).toEqual([3]);
      expect(await run("earlierName", {}, [id, customer], [id, customer, id])).toEqual([3]);
      expect(await run("laterName", {}, [id, customer], [id, customer, id])).toEqual([3]);
    });

    test("two counts go on if each has one name", async () => {
      expect((await run("twoCounts", {}, [id, customer], [customer, customer], id)).sort()).toEqual([1, 2]);
    });

    test("an application without a store goes on", async () => {
      expect(await run("forward", {}, [id], [id, customer])).toEqual([1, 1]);
    });
  });

  test("a count goes on with the Avro alias in its schema", async () => {
    const [id, customer] = schemas["with an Avro alias"];
    expect(await run("count", customer, [id], [id, id, customer])).toEqual([3]);
    expect(await run("count", {}, [id], [id, id, RESTART, customer])).toEqual([3]);
    expect(await run("table", {}, [id], [id, RESTART, customer])).toEqual([1]);
  });

  test("Protobuf messages of two subjects are no versions of each other, although they have one name", async () => {
    expect(await run("lookup", {}, [protobuf("order")], [protobuf("order")], protobuf("sku"))).toEqual([0]);
  });
});

test.each(FORMATS)("a typed topic reads an older record of %s with the defaults of its own schema", async (format) => {
  const registry = memoryRegistry();
  using _ = { [Symbol.dispose]: registry.stop };
  const value = new RecordEncoder(registry.register("t-value", schemaOf(format, "Order", ["price"]))).encode({
    price: 7,
  });
  const read = (name) =>
    typedTopic("t", {
      value: Serdes.SchemaRegistry({ url: registry.url, ...schemaOf(format, name, ["price"], ["discount"]) }),
    }).decode({ key: null, value });
  // The clone lacks the symbol that a value of another Protobuf message has.
  expect([(await read("Order")).value, structuredClone((await read("Invoice")).value)]).toEqual([
    { price: 7, discount: 0 },
    { price: 7 },
  ]);
});
