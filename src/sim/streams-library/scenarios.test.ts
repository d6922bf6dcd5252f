/** Ordinary applications in one situation each, where the model would accept either a right result or a refusal. */
import { expect, test } from "bun:test";
import { randomUuid } from "../../../base/uuid.ts";
import { AlterClientQuotas } from "../../../protocol/generated/alter-client-quotas.ts";
import { deleteRecords } from "../../client/admin/leaders.ts";
import { StreamsBuilder, TimeWindows } from "../../streams/index.ts";
import { SimInstance } from "./sim-instance.ts";
import { SimStoreFiles } from "./store-files.ts";
import { DAY_MS, StreamsCluster } from "./streams-cluster.ts";

const HOUR_MS = 3_600_000;
const TIMEOUT_MS = 120_000;

/** `define` gets the builder and the process. Each start without files of its own has the same `state.dir`. */
function scenario(define, topics, script, brokerSettings = {}) {
  const print = process.env.MODEL_TRACE ? console.log : null;
  StreamsCluster.run({ print, settings: brokerSettings }, async (cluster) => {
    const { world, site } = cluster;
    for (const [name, count] of Object.entries({ ...topics, out: 1 })) await cluster.createTopic(name, count);
    let number = 0;
    const newFiles = () => new SimStoreFiles(world, randomUuid(world.dice(`files ${++number}`)));
    const usual = newFiles();
    const build = (instance) => {
      const builder = new StreamsBuilder();
      define(builder, instance);
      return builder.build();
    };
    const values = async () => (await cluster.read("out")).flat().map(({ value }) => value);
    await script({
      cluster,
      newFiles,
      values,
      write: (topic, keys, timeMs = cluster.nowMs, value = "v") =>
        cluster.produce(keys.map((key) => ({ topic, key, value, timeMs }))),
      /** Resolves when the instance has processed all input, or has stopped. */
      async run({ files = usual, settings, waits = true } = {}) {
        const instance = new SimInstance({ site, number: ++number, files, settings, build });
        instance.settle = () =>
          cluster.until(
            "the instance processes its input",
            async () =>
              instance.failure !== null ||
              (instance.app.state === "RUNNING" && (await cluster.hasProcessed(Object.keys(topics)))),
          );
        if (waits) await instance.settle();
        return instance;
      },
    });
  });
}

const times = (count, key = "k") => Array(count).fill(key);
const numbered = (count) => Array.from({ length: count }, (_, index) => `key-${index}`);
const print = (table) => table.toStream().map((_key, count) => ["k", `${count}`]);
const hourlyCount = (options) => (builder) =>
  print(
    builder
      .stream("in")
      .groupByKey()
      .windowedBy(TimeWindows.ofSizeWithNoGrace(HOUR_MS))
      .count({ store: "counts", ...options }),
  ).to("out");

/** 100 records before a stop, and 10 more of the same hour during it. */
async function stopInTheMiddleOfAnHour({ cluster, run, write }, days = 3) {
  const timeMs = cluster.nowMs;
  await write("in", times(100), timeMs);
  await (await run()).close();
  await write("in", times(10), timeMs + 1);
  await cluster.passTime(days * DAY_MS);
}

const changelogOf = ({ site }) => site.leader("app-counts-changelog", 0).log;

test.each([
  ["an hourly count", hourlyCount()],
  [
    "a count whose changelog has compact,delete",
    (builder) => {
      const topicConfig = { "cleanup.policy": "compact,delete", "retention.ms": `${DAY_MS}` };
      print(builder.stream("in").groupByKey().count({ store: "counts", topicConfig })).to("out");
    },
  ],
])(
  "%s goes on from its file after its changelog has expired",
  (_, define) =>
    scenario(define, { in: 1 }, async (app) => {
      await stopInTheMiddleOfAnHour(app);
      const { logStartOffset, logEndOffset } = changelogOf(app.cluster);
      expect(logStartOffset).toBe(logEndOffset);
      const { failure, warnings } = await app.run();
      expect([failure, warnings, (await app.values()).at(-1)]).toEqual([null, [], "110"]);
    }),
  TIMEOUT_MS,
);

test(
  "without the file, the hourly count stops, also at the next start, and each way out works",
  () =>
    scenario(hourlyCount(), { in: 1 }, async (app) => {
      await stopInTheMiddleOfAnHour(app);
      const files = app.newFiles();
      for (let attempt = 0; attempt < 2; attempt++) {
        const { failure } = await app.run({ files });
        expect(failure.message).toMatch(/^The store counts has lost windows that the record of topic in, partition 0/);
        expect((await app.values()).at(-1)).toBe("100");
      }
      await (await app.run({ files, settings: { "odradek.discarded.stores": "counts" } })).close();
      expect((await app.values()).at(-1)).toBe("10");
      await app.cluster.resetApplication(["in"]);
      await app.run({ files });
      expect((await app.values()).at(-1)).toBe("110");
    }),
  TIMEOUT_MS,
);

test.each([
  ["streams", 60_000],
  ["classic", 60_000],
  ["streams", 0],
])(
  "the instances of a %s group, which each have the only copy of their windows, go on if they start %d ms apart",
  (protocol, apartMs) =>
    scenario(hourlyCount(), { in: 6 }, async ({ cluster, run, write, values, newFiles }) => {
      const timeMs = cluster.nowMs;
      const settings = { "group.protocol": protocol };
      const directories = [newFiles(), newFiles(), newFiles()];
      const startAll = async (delayMs) => {
        const instances = [];
        for (const files of directories) {
          instances.push(await run({ files, settings, waits: false }));
          await cluster.world.sleep(delayMs);
        }
        await instances[0].settle();
        return instances;
      };
      const before = await startAll(0);
      await cluster.until("each has two tasks", () => before.every(({ app }) => app.metrics().tasks.length === 2));
      await write("in", numbered(30), timeMs);
      await before[0].settle();
      await Promise.all(before.map((each) => each.close()));
      await write("in", numbered(30), timeMs);
      await cluster.passTime(3 * DAY_MS);
      directories.reverse();
      const after = await startAll(apartMs);
      expect(after.map(({ failure }) => failure)).toEqual([null, null, null]);
      expect((await values()).slice(30)).toEqual(times(30, "2"));
    }),
  TIMEOUT_MS,
);

test(
  "an instance that has only some of the files commits its other tasks, and stops in the end",
  () =>
    scenario(hourlyCount(), { in: 2 }, async ({ cluster, run, write, values, newFiles }) => {
      const [timeMs, files] = [cluster.nowMs, newFiles()];
      await write("in", ["a", "d"], timeMs);
      await (await run({ files })).close();
      await cluster.passTime(3 * DAY_MS);
      files.deleteUnused(new Set(["0_0"]), 0);
      // A commit for the first partition has the offsets of the second too.
      await write("in", ["a"], timeMs);
      await (await run({ files })).close();
      await write("in", ["a", "d"], timeMs);
      const { failure } = await run({ files, settings: { "max.poll.interval.ms": 60_000 } });
      expect(failure.message).toContain("has lost windows that the record of topic in, partition 1");
      expect(await values()).toEqual(["1", "1", "2", "3"]);
    }),
  TIMEOUT_MS,
);

test(
  "an instance that was killed before the stop keeps its files while it waits for its old session to end",
  () =>
    scenario(hourlyCount(), { in: 2 }, async ({ cluster, run, write, values }) => {
      const timeMs = cluster.nowMs;
      await write("in", ["a", "d"], timeMs);
      const first = await run();
      await cluster.world.sleep(25_000);
      first.kill();
      await write("in", ["a", "d"], timeMs);
      const [node] = cluster.site.nodes;
      node.end("process");
      await cluster.world.sleep(3 * DAY_MS);
      await cluster.restart();
      expect([(await run()).failure, await values()]).toEqual([null, ["1", "1", "2", "2"]]);
    }),
  TIMEOUT_MS,
);

test(
  "a changelog that was emptied by hand is noticed too",
  () =>
    scenario(hourlyCount(), { in: 1 }, async (app) => {
      await stopInTheMiddleOfAnHour(app, 0);
      const offset = changelogOf(app.cluster).logEndOffset;
      await deleteRecords(app.cluster.site.client, [{ topic: "app-counts-changelog", partition: 0, offset }]);
      expect((await app.run({ files: app.newFiles() })).failure.message).toContain("has lost windows");
    }),
  TIMEOUT_MS,
);

test.each([
  ["its windows are closed by the next record", {}],
  ["it keeps its windows for queries", { retentionMs: 2 * DAY_MS }],
])(
  "a quiet application moves to a new machine after a long stop, if %s",
  (_, options) =>
    scenario(hourlyCount(options), { in: 1 }, async ({ cluster, run, write, values, newFiles }) => {
      await write("in", times(100));
      await (await run()).close();
      await cluster.passTime(4 * DAY_MS);
      for (const count of ["10", "20"]) {
        await write("in", times(10));
        const instance = await run({ files: newFiles() });
        expect([instance.failure, (await values()).at(-1)]).toEqual([null, count]);
        expect([...instance.app.windowStore("counts").fetchAll()].length).toBe(1);
        await instance.close();
      }
    }),
  TIMEOUT_MS,
);

test(
  "a backfill moves to another instance after its changelog has deleted only closed windows",
  () =>
    scenario(hourlyCount(), { in: 1 }, async ({ cluster, run, write, values, newFiles }) => {
      const startMs = cluster.nowMs - 5 * DAY_MS;
      await write("in", times(5), startMs);
      // The markers of transactions have the present time, and would keep the changelog's segment.
      const settings = { "processing.guarantee": "at_least_once", "commit.interval.ms": 1_000 };
      const first = await run({ settings });
      await cluster.until("the changelog expires", () => changelogOf(cluster).logStartOffset > 0);
      await write("in", times(100), startMs + 2 * HOUR_MS);
      await first.settle();
      await first.close();
      await write("in", times(10), startMs + 2 * HOUR_MS);
      expect([(await run({ files: newFiles(), settings })).failure, (await values()).at(-1)]).toEqual([null, "110"]);
    }),
  TIMEOUT_MS,
);

test.each([
  [{}, null],
  [{ "offsets.retention.minutes": "10080" }, expect.stringContaining("the group has no committed offsets")],
])(
  "after a stop of nine days with nothing to read, on a broker with %j",
  (settings, refusal) =>
    scenario(
      (builder) => print(builder.stream("in").groupByKey().count()).to("out"),
      { in: 1 },
      async ({ cluster, run, write, values }) => {
        await write("in", times(100));
        await (await run()).close();
        await cluster.passTime(9 * DAY_MS);
        await write("in", times(10));
        const { failure } = await run();
        expect([failure?.message ?? null, (await values()).at(-1)]).toEqual([refusal, refusal ? "100" : "110"]);
      },
      settings,
    ),
  TIMEOUT_MS,
);

const ordersWithCustomers = (builder) =>
  builder
    .stream("orders")
    .filter((key) => key !== "tick")
    .join(builder.table("customers"), (order, customer) => `${order} ${customer}`)
    .to("out");

test.each([
  ["joins all if the table was written again", true],
  ["names the added partitions if it was not", false],
])(
  "after both inputs of a join have grown, a reset %s",
  (_, rewritesTable) =>
    scenario(ordersWithCustomers, { orders: 2, customers: 2 }, async ({ cluster, run, write, values }) => {
      await write("customers", numbered(100));
      await write("orders", numbered(100));
      const first = await run();
      await cluster.addPartitions(["orders", "customers"], 4);
      await cluster.until("the instance stops", () => first.failure);
      expect(first.failure.message).toMatch(/If partitions were added to an input, .* streams-application-reset\.$/);
      if (rewritesTable) await write("customers", numbered(100));
      await write("orders", numbered(100));
      await cluster.resetApplication(["orders", "customers"]);
      const second = await run();
      if (!rewritesTable) return expect(second.failure.message).toMatch(/partitions were added to customers.* replay/);
      expect([second.failure, (await values()).length]).toEqual([null, 300]);
      // The stored rows in their former partitions stop no later start either.
      await second.close();
      await write("orders", numbered(100));
      const third = await run();
      expect([third.failure, (await values()).length]).toEqual([null, 400]);
      // Nor does a deleted customer, whose old row is still in its former partition.
      await write("customers", numbered(100), undefined, null);
      await third.settle();
      await write("orders", numbered(100));
      await third.settle();
      expect([third.failure, (await values()).length]).toEqual([null, 400]);
    }),
  TIMEOUT_MS,
);

test.each([
  [
    "stops, because its old records may count",
    {},
    /partitions were added to in.* a filter.* odradek.misplaced.keys=warn/,
  ],
  ["is right with the setting that the error names", { "odradek.misplaced.keys": "warn" }, /^$/],
])(
  "a count whose filter drops the old records of a grown topic %s",
  (_name, settings, refusal) =>
    scenario(
      (builder) => {
        const recent = builder.stream("in").filter((_key, value) => value === "new");
        print(recent.groupByKey().count()).to("out");
      },
      { in: 2 },
      async ({ cluster, run, write, values }) => {
        await write("in", numbered(20), cluster.nowMs - HOUR_MS, "old");
        await cluster.addPartitions(["in"], 4);
        await write("in", numbered(20), cluster.nowMs, "new");
        const { failure } = await run({ settings });
        expect(failure?.message ?? "").toMatch(refusal);
        if (failure === null) expect(await values()).toEqual(times(20, "1"));
      },
    ),
  TIMEOUT_MS,
);

test(
  "a count that begins at the end of a grown topic takes no notice of its old records",
  () =>
    scenario(
      (builder) => print(builder.stream("in").groupByKey().count()).to("out"),
      { in: 2 },
      async ({ cluster, run, write, values }) => {
        await write("in", numbered(20));
        await cluster.addPartitions(["in"], 3);
        const settings = { "auto.offset.reset": "latest" };
        for (const count of ["1", "2"]) {
          const instance = await run({ settings });
          await write("in", numbered(20));
          await instance.settle();
          expect([instance.failure, (await values()).slice(-20)]).toEqual([null, times(20, count)]);
          await instance.close();
        }
      },
    ),
  TIMEOUT_MS,
);

test.each([
  ["a table", ordersWithCustomers],
  [
    "a repartitioned table",
    (builder) =>
      builder
        .stream("orders")
        .filter((key) => key !== "tick")
        .leftJoin(builder.stream("customers").repartition().toTable(), (order) => order)
        .to("out"),
  ],
])(
  "ticks in every partition that a filter drops do not stop a join with %s",
  (_, define) =>
    scenario(define, { orders: 4, customers: 4 }, async ({ cluster, run, write, values }) => {
      await write("customers", [...numbered(50), "tick"]);
      const tick = (key, partition) => ({ topic: "orders", key, value: "v", timeMs: cluster.nowMs, partition });
      await cluster.produce([0, 1, 2, 3].map((partition) => tick("tick", partition)));
      await write("orders", numbered(50));
      expect([(await run()).failure, (await values()).length]).toEqual([null, 50]);
    }),
  TIMEOUT_MS,
);

const slowCopy = (builder, instance) =>
  builder
    .stream("in")
    .peek((key) => instance.block(key === "k" ? 11 : Number(key)))
    .to("out");

test.each([
  [15_000, null],
  [60_000, expect.stringMatching(/without getting past offset 6 of in .* session timeout.* mapValuesAsync/)],
])(
  "a record that blocks for %d ms, in a backlog",
  (blockMs, refusal) =>
    scenario(slowCopy, { in: 1 }, async ({ run, write, values }) => {
      await write("in", [...times(6), `${blockMs}`, ...times(6)], undefined, "v".repeat(50_000));
      const { failure } = await run();
      expect([failure?.message ?? null, (await values()).length]).toEqual([refusal, refusal ? 6 : 13]);
    }),
  TIMEOUT_MS,
);

test(
  "a quota that slows the output makes the transactions smaller",
  () =>
    scenario(
      (builder) => builder.stream("in").to("out"),
      { in: 1 },
      async ({ cluster, run, write, values }) => {
        await write("in", times(1_000), undefined, "v".repeat(2_000));
        const entity = [{ entityType: "client-id", entityName: "app" }];
        const entries = [{ entity, ops: [{ key: "producer_byte_rate", value: 20_000, remove: false }] }];
        await cluster.site.client.sendToAny(AlterClientQuotas, { entries, validateOnly: false });
        const { failure, warnings } = await run();
        expect([failure, (await values()).length]).toEqual([null, 1_000]);
        expect(warnings.join()).toContain("was fenced");
      },
    ),
  TIMEOUT_MS,
);
