/** Which record a task takes next, and when it waits. The test driver never waits, so this has a host of its own. */

import { expect, spyOn, test } from "bun:test";
import { BunClock } from "../../common/runtime/bun-clock.ts";
import { UnavailableError } from "../errors.ts";
import { Serdes, StreamsBuilder } from "../index.ts";
import { settingsOf } from "../settings.ts";
import { MemoryDatabase } from "../state/database.ts";
import { Failures } from "./failures.ts";
import { Task } from "./task.ts";

/** Merges the topics a and b, and counts by key. A record's value is its topic and timestamp. */
function taskOf({ idleMs = 0, cacheBytesMax = 0, source = {}, config = {}, times = [-1, -1] } = {}) {
  const [processed, logged, warnings] = [[], [], []];
  const builder = new StreamsBuilder();
  const merged = builder.stream("a", source).merge(builder.stream("b"));
  merged
    .peek((_, value) => void processed.push(value))
    .groupByKey()
    .count({ store: "counts" });
  const settings = settingsOf({ "application.id": "app", ...config });
  const topology = builder.build();
  const plan = topology.plan();
  topology.defaults.bind(settings.defaultSerdes);
  const state = { nowMs: 0, woken: Promise.withResolvers() };
  const host = {
    ...{ applicationId: "app", asyncTimeoutMs: 1, idleMs, cacheBytesMax, plan, globals: new Map() },
    clock: new BunClock(),
    failures: new Failures(settings.failures, new BunClock(), { warn: (line) => warnings.push(line) }, () => {}),
    partitionCount: () => 1,
    nowMs: () => state.nowMs,
    wake: () => state.woken.resolve(),
    changelog: () => (record) => logged.push(record),
  };
  const task = new Task(plan.subtopologies[0], 0, host, () => new MemoryDatabase());
  const [a, b] = plan.subtopologies[0].sources.map((spec, index) => {
    const [topic, records] = [spec.topics[0], []];
    let offset = 0;
    const recordAt = (timestamp) => {
      const [key, value] = [Buffer.from("k"), Buffer.from(`${topic}${timestamp}`)];
      return { topic, partition: 0, offset: offset++, timestamp, key, value, headers: [] };
    };
    const input = { topic, partition: 0, isBehind: false, peek: () => records[0] ?? null };
    task.addInput(spec, Object.assign(input, { advance: () => records.shift() })).time = times[index];
    return Object.assign(input, { add: (...timestamps) => records.push(...timestamps.map(recordAt)) });
  });
  task.start();
  const run = () => {
    while (task.processNext());
    return processed.splice(0).join(" ");
  };
  return { task, a, b, run, state, logged, warnings };
}

test("it takes the lowest timestamp, the first input at a tie, and no time goes back", () => {
  const { task, a, b, run } = taskOf({ times: [2, 4] });
  expect(task.streamTime).toBe(4);
  a.add(5, 9, 0);
  b.add(5, 7, 6);
  expect(run()).toBe("a5 b5 b7 b6 a9 a0");
  expect([task.streamTime, ...task.queues.map(({ time }) => time)]).toEqual([9, 9, 7]);
});

test.each([
  [0, ""],
  [-1, "a1"],
])("with max.task.idle.ms=%d, an input whose broker has more lets %p pass", (idleMs, expected) => {
  const { a, b, run } = taskOf({ idleMs });
  a.add(1);
  b.isBehind = true;
  expect(run()).toBe(expected);
});

test("an input at its end holds the others up for max.task.idle.ms, and again after it has had a record", () => {
  const { a, b, run, state } = taskOf({ idleMs: 100 });
  const runAt = (nowMs) => {
    state.nowMs = nowMs;
    return run();
  };
  expect(runAt(0)).toBe("");
  a.add(1, 2);
  expect([runAt(500), runAt(599), runAt(600)]).toEqual(["", "", "a1 a2"]);
  a.add(4);
  b.add(3);
  expect([runAt(700), runAt(799), runAt(800)]).toEqual(["b3", "", "a4"]);
});

test("a record with an invalid time fails, and a handler that continues goes past it", () => {
  const source = { timestampExtractor: ({ timestamp }) => timestamp / 2 - 1 };
  const strict = taskOf({ source });
  strict.a.add(0);
  expect(strict.run).toThrow("must be an integer of at least 0, but is -1");
  const { task, a, run } = taskOf({ source, config: { "deserialization.exception.handler": "LogAndContinue" } });
  a.add(0, 3, 2);
  expect([run(), task.streamTime, task.failures.failedRecords]).toEqual(["a2", 0, 2]);
});

test("all inputs wait while a serde loads, also through an outage, and any other failure stops the task", async () => {
  const outcomes = [new UnavailableError("down"), null, new Error("no such schema")];
  const load = async () => {
    const failure = outcomes.shift();
    if (failure !== null) throw failure;
  };
  const config = { "deserialization.exception.handler": "LogAndContinue" };
  const source = { valueSerde: { ...Serdes.String(), load } };
  const { a, b, run, state, warnings } = taskOf({ idleMs: -1, source, config });
  const woken = async () => {
    await state.woken.promise;
    state.woken = Promise.withResolvers();
  };
  a.add(2);
  b.add(1);
  using timer = spyOn(BunClock.prototype, "after").mockImplementation((_ms, fire) => fire());
  for (let attempt = 0; attempt < 2; attempt++) {
    expect([run(), run()]).toEqual(["", ""]);
    await woken();
  }
  expect([run(), timer.mock.calls.length]).toEqual(["b1 a2", 1]);
  expect(warnings).toEqual([expect.stringContaining("waits for its serde: down")]);
  a.add(3);
  run();
  await woken();
  expect(run).toThrow("its serde could not load: no such schema");
});

test.each([
  [1 << 20, 0, 1],
  [1, 3, 3],
])("with a cache of %d bytes, three updates log %d records, and %d after the flush", (cacheBytesMax, early, all) => {
  const { task, a, run, logged } = taskOf({ cacheBytesMax });
  a.add(1, 2, 3);
  run();
  expect([logged.length, task.isFlushed, task.cacheBytes > 0]).toEqual([early, early === all, early < all]);
  expect([task.flush(), logged.length, task.isFlushed]).toEqual([true, all, true]);
});
