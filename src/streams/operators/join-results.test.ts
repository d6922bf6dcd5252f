import { expect, test } from "bun:test";
import { Serdes, StreamsBuilder, Suppressed, TopologyTestDriver } from "../index.ts";

const long = { valueSerde: Serdes.Long() };
const sum = (table) =>
  table
    .groupBy((_key, value) => ["all", value], long)
    .reduce(
      (total, value) => total + value,
      (total, value) => total - value,
    );

/** The last value of each key in the result's topic, after each input. */
function resultsOf(define, inputs, cacheBytes) {
  const builder = new StreamsBuilder();
  define(builder.table("in", long)).toStream().to("out", long);
  const driver = new TopologyTestDriver(builder.build(), { "statestore.cache.max.bytes": cacheBytes });
  const [input, output] = [driver.createInputTopic("in", long), driver.createOutputTopic("out", long)];
  const rows = {};
  return inputs.map(([key, value], index) => {
    input.pipeInput(key, value, 10 * index);
    return { ...Object.assign(rows, Object.fromEntries(output.readKeyValuesToMap())) };
  });
}

const add = (left, right) => (left ?? 0) + (right ?? 0);
const times9 = (table) => table.mapValues((value) => 9 * value, long);

test.each(["join", "leftJoin", "outerJoin"].flatMap((join) => [0, 1 << 20].map((bytes) => [join, bytes])))(
  "%s of two tables with one source, with a cache of %d bytes, is summed right, and loses a deleted row",
  (join, cacheBytes) => {
    const joined = (table) => table[join](times9(table), add, long);
    const inputs = [
      ["a", 1],
      ["a", 10],
      ["a", null],
    ];
    expect(resultsOf((table) => sum(joined(table)), inputs, cacheBytes)).toEqual([
      { all: 10 },
      { all: 100 },
      { all: 0 },
    ]);
    expect(resultsOf(joined, inputs, cacheBytes)).toEqual([{ a: 10 }, { a: 100 }, { a: null }]);
  },
);

test("a join does not see a value that is on its way into a suppression", () => {
  const define = (table) => {
    const first = table.mapValues((value) => value, long);
    return sum(first.leftJoin(times9(table).suppress(Suppressed.untilTimeLimit(15)), add, long));
  };
  const inputs = [
    ["a", 1],
    ["b", 0],
    ["c", 0],
  ];
  expect(resultsOf(define, inputs, 0)).toEqual([{ all: 1 }, { all: 1 }, { all: 10 }]);
});

test("a row that a mapper rejects can be corrected", () => {
  const builder = new StreamsBuilder();
  const names = builder.table("users").mapValues((user) => JSON.parse(user).name);
  names
    .join(builder.table("plans"), (name, plan) => `${name}:${plan}`)
    .toStream()
    .to("out");
  const driver = new TopologyTestDriver(builder.build(), { "errors.dead.letter.queue.topic.name": "dead" });
  driver.createInputTopic("plans").pipeInput("u", "gold");
  for (const user of ['{"name":"ann"}', "{oops", '{"name":"anna"}'])
    driver.createInputTopic("users").pipeInput("u", user);
  const valuesOf = (topic) =>
    driver
      .createOutputTopic(topic)
      .readRecords()
      .map(({ value }) => value);
  expect([valuesOf("out"), valuesOf("dead")]).toEqual([["ann:gold", "anna:gold"], ["{oops"]]);
});
