/** An application's ordinary month: deploys, restarts and scaling out. */
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { alterConfigs } from "../../../src/client/admin/configs.ts";
import { alterOffsets, committedOffsets, deleteGroup } from "../../../src/client/admin/groups.ts";
import { deleteTopics, listTopics } from "../../../src/client/admin/topics.ts";
import { Serdes } from "../../../src/streams/index.ts";
import { odradekIn } from "../../harness/node-process.ts";
import { until } from "../../harness/wait.ts";
import { counting, deploy, keys, testDeploys } from "./deploys.ts";
import { testScaling } from "./scaling.ts";
import { application, broker, place, reaches, useBroker, withAdmin } from "./support.ts";

useBroker();
testDeploys(() => broker);
testScaling(() => broker);

const refusalOf = (starting) =>
  starting.then(
    () => "started",
    ({ message }) => message,
  );

async function deployedOnce(define, on = broker) {
  const app = await application(define, { in: 1, out: 1 }, {}, on);
  await app.seed("in", keys("a", "a"));
  const first = await app.start();
  await reaches(() => app.table("out"), { a: "2" });
  await first.close();
  await app.seed("in", keys("a"));
  return app;
}

test("a filter before an unnamed count is refused before a topic is made, and each way out works", async () => {
  const counted = (filters, options) => (builder, name) => {
    const input = builder.stream(name("in"));
    (filters ? input.filter(() => true) : input)
      .groupByKey()
      .count(options)
      .toStream()
      .mapValues(String)
      .to(name("out"));
  };
  const app = await deployedOnce(counted(false));
  const [, store] = /\{ store: "(.+?)" \}/.exec(await refusalOf(deploy(app, counted(true))));
  await withAdmin(async (client) => {
    expect((await listTopics(client)).filter(({ name }) => name.startsWith(`${app.id}-`))).toHaveLength(1);
  });
  const kept = await deploy(app, counted(true, { store }));
  await reaches(() => app.table("out"), { a: "3" });
  await kept.close();
  const afresh = await deploy(app, counted(true), { "odradek.discarded.stores": store });
  await app.seed("in", keys("a"));
  await reaches(() => app.table("out"), { a: "1" });
  await afresh.close();
  await deploy(app, counted(true));
});

test("another serde is refused, also by streams compare, and so is state without offsets", async () => {
  const app = await deployedOnce(counting());
  const asDouble = (builder, name) =>
    builder
      .stream(name("in"))
      .groupByKey()
      .aggregate(
        () => 0,
        () => 1,
        { store: "counts", valueSerde: Serdes.Double() },
      );
  expect(await refusalOf(deploy(app, asDouble))).toContain("written as Long, and would be read as Double");
  const source = `import { Streams, StreamsBuilder } from "odradek/streams";
    const builder = new StreamsBuilder();
    builder.table("${app.name("in")}", { store: "other" });
    await new Streams(builder.build(), { "application.id": "${app.id}", "bootstrap.servers": "${broker.brokers}" }).start();`;
  writeFileSync(`${place.path}/app.ts`, source);
  const { exitCode, stdout } = await odradekIn(place.path, "streams", "compare", "app.ts");
  expect([exitCode, ...stdout.split("\n").slice(0, 2)]).toEqual([2, "new       other", "lost      counts"]);
  await withAdmin((client) => deleteGroup(client, app.id));
  expect(await refusalOf(app.start())).toContain("The store counts has state, but the group has no committed offsets");
  await withAdmin((client) =>
    alterOffsets(client, app.id, [{ topic: app.name("in"), partition: 0, offset: 2, leaderEpoch: -1 }]),
  );
  await app.start();
  await reaches(() => app.table("out"), { a: "3" });
});

test("the refusal after an input was created again has a command that keeps the state", async () => {
  const app = await deployedOnce(counting());
  await withAdmin(async (client) => {
    await deleteTopics(client, [app.name("in")]);
    await until(async () => (await committedOffsets(client, app.id)).length === 0);
  });
  await broker.createTopic({ name: app.name("in"), partitions: 1 });
  await app.seed("in", [{ key: "a", value: "v", timestamp: Date.now() - 60_000 }]);
  expect(await refusalOf(app.start())).toContain("created again, use --to-earliest");
  const reset = `--group ${app.id} --reset-offsets --to-earliest --execute --topic ${app.name("in")}`.split(" ");
  await odradekIn(place.path, "consumer-groups", "--bootstrap-server", broker.brokers.join(), ...reset);
  await app.start();
  await reaches(() => app.table("out"), { a: "3" });
});

test("a repartition topic can be renamed only when its records are processed", async () => {
  const through = (topic) => (builder, name) =>
    builder
      .stream(name("in"))
      .repartition({ name: topic })
      .groupByKey()
      .count({ store: "counts" })
      .toStream()
      .mapValues(String)
      .to(name("out"));
  const app = await deployedOnce(through("first"));
  const second = await deploy(app, through("second"));
  await reaches(() => app.table("out"), { a: "3" });
  await second.close();
  await broker.seed(`${app.id}-second-repartition`, keys("a"));
  expect(await refusalOf(deploy(app, through("third")))).toContain(`no longer reads ${app.id}-second-repartition`);
});

test("an instance that restarts gets the tasks whose files it has", async () => {
  const app = await application(counting(), { in: 6, out: 1 });
  await app.seed("in", keys(..."abcdefghijklmnopqrstuvwxyz"));
  const delay = [["streams.initial.rebalance.delay.ms", "2000"]];
  await withAdmin((client) => alterConfigs(client, "group", app.id, delay));
  const runAll = async () => {
    const all = await Promise.all([1, 2, 3].map((n) => app.start({ "state.dir": `${place.path}/${n}` })));
    await reaches(async () => Object.keys(await app.table("out")).length, 26);
    await reaches(() => all.map((each) => each.state === "RUNNING" && each.metrics().tasks.length), [2, 2, 2]);
    await Promise.all(all.map((each) => each.close()));
    return app.restores.splice(0).reduce((sum, count) => sum + count, 0);
  };
  await runAll();
  expect([await runAll(), await runAll()]).toEqual([0, 0]);
});

test("the test kit rebalances a streams group", async () => {
  const app = await application(counting(), { in: 1, out: 1 });
  await app.start();
  await broker.rebalance(app.id);
  await until(() => app.log.join().includes("This instance was fenced"));
});
