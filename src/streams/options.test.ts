/** Mistakes that only types would catch, and the default serdes. */
import { expect, test } from "bun:test";
import {
  JoinWindows,
  Serdes,
  Stores,
  StreamsBuilder,
  Suppressed,
  TimeWindows,
  Topology,
  TopologyTestDriver,
} from "./index.ts";

const same = (value) => value;
const windows = JoinWindows.ofTimeDifferenceWithNoGrace(1);

test.each(
  Object.entries({
    stream: ({ builder }, options) => builder.stream("c", options),
    table: ({ builder }, options) => builder.table("c", options),
    globalTable: ({ builder }, options) => builder.globalTable("c", options),
    filter: ({ stream }, options) => stream.filter(same, options),
    mapValuesAsync: ({ stream }, options) => stream.mapValuesAsync(same, options),
    split: ({ stream }, options) => stream.split(options),
    merge: ({ stream }, options) => stream.merge(stream, options),
    repartition: ({ stream }, options) => stream.repartition(options),
    to: ({ stream }, options) => stream.to("c", options),
    toTable: ({ stream }, options) => stream.toTable(options),
    groupBy: ({ stream }, options) => stream.groupBy(same, options),
    count: ({ stream }, options) => stream.groupByKey().count(options),
    cogroup: ({ stream }, options) => stream.groupByKey().cogroup(same).aggregate(same, options),
    process: ({ stream }, options) => stream.process(same, options),
    "a join of streams": ({ stream }, options) => stream.join(stream, same, windows, options),
    "a join with a table": ({ stream, table }, options) => stream.join(table, same, options),
    "a global join": ({ builder, stream }, options) => stream.join(builder.globalTable("c"), same, same, options),
    "a table's mapValues": ({ table }, options) => table.mapValues(same, options),
    "a table's count": ({ table }, options) => table.groupBy(same).count(options),
    "a join of tables": ({ table }, options) => table.join(table, same, options),
    "a foreign-key join": ({ table }, options) => table.join(table, same, same, options),
    toStream: ({ table }, options) => table.toStream(options),
    suppress: ({ table }, options) => table.suppress(Suppressed.untilTimeLimit(1), options),
    "a buffer": (_parts, options) => Suppressed.untilWindowCloses(options),
    "a store": (_parts, options) => Stores.keyValueStore("c", options),
    addSink: (_parts, options) => new Topology().addSink("c", "c", "a", options),
  }),
)("%s rejects a mistyped option", (_name, use) => {
  const builder = new StreamsBuilder();
  const parts = { builder, stream: builder.stream("a"), table: builder.table("b") };
  expect(() => use(parts, { valueSerdes: Serdes.Long() })).toThrow("The option valueSerdes is unknown");
});

test.each([
  [{ valueSerde: Serdes.Long }, "valueSerde must be a serde"],
  [{ offsetReset: "beginning" }, "offsetReset must be one of earliest, latest, none"],
  [{ caching: "false" }, "caching must be a boolean"],
  [Serdes.Long(), "A serde is no options object"],
  ["counts", "must be an object"],
])("the options %p are rejected", (options, message) => {
  expect(() => new StreamsBuilder().table("in", options)).toThrow(message);
});

test("processValues may forward an equal key, and any key from a punctuation, but no other", () => {
  const builder = new StreamsBuilder();
  builder.stream("in", { keySerde: Serdes.Json() }).processValues((context) => {
    context.schedule(1, "STREAM_TIME", () => context.forward({ key: { id: 0 }, value: "tick" }));
    return { process: ({ value }) => context.forward({ key: { id: Number(value) }, value }) };
  });
  const input = new TopologyTestDriver(builder.build()).createInputTopic("in", { keySerde: Serdes.Json() });
  input.pipeInput({ id: 1 }, "1");
  expect(() => input.pipeInput({ id: 1 }, "2")).toThrow("has forwarded another key than it got");
});

test("the default serdes apply to sources, internal topics, stores and sinks that name none", () => {
  const builder = new StreamsBuilder();
  const last = Stores.keyValueStore("last");
  const remember = (context) => ({ process: ({ key, value }) => context.getStateStore(last).put(key, value) });
  const stream = builder.stream("in").map((key, { n }) => [key + 1, { n }]);
  stream.process(remember, { stores: [last] });
  stream
    .groupByKey()
    .windowedBy(TimeWindows.ofSizeWithNoGrace(10))
    .aggregate(
      () => ({ n: 0 }),
      (_key, value, sum) => ({ n: sum.n + value.n }),
    )
    .toStream()
    .selectKey(({ key }) => key)
    .to("out");
  stream.mapValues(({ n }) => `${n}`).to("text", { valueSerde: Serdes.String() });
  const config = {
    "default.key.serde": "org.apache.kafka.common.serialization.Serdes$LongSerde",
    "default.value.serde": Serdes.Json(),
  };
  const driver = new TopologyTestDriver(builder.build(), config, 0);
  const serdes = { keySerde: Serdes.Long(), valueSerde: Serdes.Json() };
  driver.createInputTopic("in", serdes).pipeKeyValueList([
    [1, { n: 2 }],
    [1, { n: 3 }],
  ]);
  expect(driver.createOutputTopic("out", serdes).readKeyValues().at(-1)).toEqual([2, { n: 5 }]);
  expect(driver.createOutputTopic("text", { keySerde: Serdes.Long() }).readKeyValue()).toEqual([2, "2"]);
  expect(driver.keyValueStore("last").get(2)).toEqual({ n: 3 });
  expect(() => new TopologyTestDriver(builder.build())).toThrow("has been used with other default serdes");
  expect(() => new TopologyTestDriver(builder.build(), { "default.key.serde": "com.example.Own" })).toThrow(
    "must be a serde",
  );
});
