import { afterAll, beforeAll, expect, setDefaultTimeout, spyOn, test } from "bun:test";
import { textOf } from "../../common/http/exposition.ts";
import { startBroker } from "../../test-broker/kit/index.ts";
import { DataError, defineSink, defineSource, RetriableError } from "../api/index.ts";
import { taskMetrics } from "../rest/metrics.ts";
import { startTestWorker } from "../testing/test-worker.ts";

setDefaultTimeout(120_000);

/** What the tasks do when the worker calls them. */
const script = { poll: (_context) => [], put: (_records, _context) => {}, flush: () => {} };
const source = defineSource({
  className: "Source",
  settings: {},
  start: (_, context) => ({ poll: async () => script.poll(context) }),
});
const sink = defineSink({
  className: "Sink",
  settings: {},
  start: (_, context) => ({ put: (records) => script.put(records, context), flush: async () => script.flush() }),
});

let broker = null;
let worker = null;

beforeAll(async () => {
  broker = await startBroker();
  const properties = { "key.converter": "StringConverter", "value.converter": "StringConverter" };
  worker = await startTestWorker({ brokers: broker.brokers, properties, connectors: [source, sink] });
  await broker.createTopic({ name: "in", partitions: 1 });
  await broker.seed("in", [{ value: "a" }, { value: "b" }]);
});
afterAll(async () => {
  await worker?.close();
  await broker?.stop();
});

const busy = () => {
  throw new RetriableError("busy", { retryAfterMs: 5 });
};
const metricsAt = (nowMs) => textOf(taskMetrics(worker.worker.taskHealth(), nowMs));

test.each([
  ["poll", "Source"],
  ["put", "Sink"],
  ["flush", "Sink"],
])("a task is stalled from the first failure of %s until that succeeds", async (method, className) => {
  const working = script[method];
  script[method] = busy;
  const connector = await worker.run(method, { "connector.class": className, topics: "in" });
  const sinceMs = await connector.until(() => connector.progress().stalledSinceMs);
  await connector.until(() => connector.progress().metrics["total-retries"] > 5);
  expect(connector.progress()).toMatchObject({
    stalledSinceMs: sinceMs,
    warning: `${method}() failed, and is retried: busy`,
  });
  expect(metricsAt(sinceMs + 7000)).toContain(`stalled_seconds{connector="${method}",task="0"} 7\n`);
  script[method] = working;
  await connector.until(() => connector.progress().stalledSinceMs === undefined);
  expect(connector.progress().warning).toBeNull();
  await connector.stop();
});

test("a task that retries by itself is stalled until its warning changes", async () => {
  const connector = await worker.run("own", { "connector.class": "Source" });
  for (const isStalled of [true, false]) {
    script.poll = (context) => context.setWarning("reconnecting", { isStalled }) ?? [];
    await connector.until(() => "stalledSinceMs" in connector.progress() === isStalled);
    expect(connector.progress().warning).toBe("reconnecting");
  }
  await connector.stop();
});

test("a source is stalled while Kafka has not acknowledged a record for a minute", async () => {
  const polls = [[{ sourcePartition: {}, sourceOffset: { n: 1 }, topic: "in", partition: 0, value: "c" }]];
  script.poll = () => [];
  const connector = await worker.run("unacknowledged", { "connector.class": "Source" });
  await connector.reaches("RUNNING");
  await broker.faults.add({ api: "Produce", error: "NOT_ENOUGH_REPLICAS" });
  script.poll = () => polls.shift() ?? [];
  await connector.until(() => {
    const later = performance.now() + 61_000;
    using _ = spyOn(performance, "now").mockReturnValue(later);
    return connector.progress().warning?.includes("Writing to Kafka has not finished");
  });
  await broker.faults.clear();
  await connector.stop();
});

test("rejected and dropped records are counted, and stay in the warning", async () => {
  script.put = async (records, context) => {
    for (const record of records) {
      if (record.value === "a") await context.reject(record, new DataError("bad"));
      if (record.value === "b") context.reportDropped("outdated", 2);
    }
    context.setWarning("The index is slow");
  };
  const connector = await worker.run("drops", { "connector.class": "Sink", topics: "in", "errors.tolerance": "all" });
  await connector.until(() => connector.progress().metrics["total-records-skipped"] === 3);
  expect(connector.progress().warning).toBe("The index is slow. Records dropped: 3. The last cause: outdated");
  expect(metricsAt(0)).toContain('dropped_records_total{connector="drops",task="0"} 3\n');
  script.put = () => Promise.reject(new Error("broken"));
  await connector.reaches("FAILED");
  expect(metricsAt(0)).toContain('task_failed{connector="drops",task="0"} 1\n');
});

test("the states of tables are in the progress and the metrics, and their repair ends the warning", async () => {
  const tables = [{ table: "t", topic: "in", state: "incomplete", reason: "a NUL", remedy: "Repair it" }];
  script.put = async (records, context) => {
    if (records.length > 0) context.reportDropped("a NUL");
    context.setTables(tables);
  };
  const connector = await worker.run("tables", { "connector.class": "Sink", topics: "in" });
  await connector.until(() => connector.progress().warning);
  expect(connector.progress().tables).toEqual(tables);
  expect(metricsAt(0)).toContain('incomplete_tables{connector="tables",task="0"} 1\n');
  script.put = async (_, context) => context.setTables([]);
  await connector.until(() => connector.progress().tables === undefined);
  expect(connector.progress().warning).toBeNull();
});
