/** A standby does not follow a disaster, and a failover does not hide one. */
import { expect } from "bun:test";
import { UpdateFeatures } from "../../../protocol/generated/update-features.ts";
import { dryRunLines } from "../../../src/cli/odradek-commands/mirror/print.ts";
import { askAny } from "../../../src/client/admin/cluster.ts";
import { alterConfigs } from "../../../src/client/admin/configs.ts";
import { check } from "../../../src/client/errors.ts";
import "../../../src/services/backup/broker/handler.ts"; // a first dynamic import takes real time
import { backUp } from "../../../src/services/backup/copy/backup.ts";
import { restore } from "../../../src/services/backup/restore/restore.ts";
import { MemoryStore } from "../../../src/services/backup/testing/memory-archive.ts";
import { CommandProcess } from "../../../src/sim/backup/command.ts";
import { knobs, stateOf, WITH_ACLS_AND_QUEUES } from "../../../src/sim/mirror/site-state.ts";
import { createTopics, faultsAfterDraining, placeOrders, runApplication } from "../../../src/sim/mirror/transfers.ts";
import { failure, ownSettings, purge, scenario, servicesOf, values, write } from "./scenario.ts";

const run = (site, action, more = {}) => site.mirror({ action, name: "m", ...more });
const secured = { a: WITH_ACLS_AND_QUEUES, b: WITH_ACLS_AND_QUEUES };
const quickRetention = { "log.retention.check.interval.ms": "500", "log.initial.task.delay.ms": "0" };
const whole = { topics: null, renames: new Map(), settings: {}, isDryRun: false };
const findingsAt = async (site) =>
  (await servicesOf(site).status.verdict({ isFresh: true, waitMs: 1_000, connection: "" })).findings.filter(
    ({ code }) => code.startsWith("mirror-"),
  );

for (const [evidence, hasTopic] of [
  ["no longer has any of the topics", true],
  ["metadata log has gone back", false],
]) {
  scenario(
    `users and ACLs stay if the source starts empty under its cluster id: ${evidence}`,
    [1, 1],
    async ({ a, b, create, world, restart }) => {
      if (hasTopic) await a.createTopic("t", 1);
      for (const kind of ["user", "acl"]) await knobs[kind].set(a, "alice", 1);
      await create({ acls: true, users: true });
      await world.sleep(60_000);
      const copied = stateOf(b);
      expect(copied).toHaveProperty(["user alice"]);
      a.nodes[0].end("power");
      a.nodes[0].disk.replaced();
      await restart(b.nodes[0]);
      a.start();
      await world.sleep(120_000);
      expect(stateOf(b)).toEqual(copied);
      expect(await run(b, "describe")).toMatchObject({
        state: "paused",
        lostHistory: expect.stringContaining(evidence),
      });
      expect(await findingsAt(b)).toMatchObject([{ code: "mirror-source-lost" }]);
      expect(await failure(run(b, "resume"))).toContain("resume m --force");
      expect(await failure(run(b, "promote", { force: true }))).toContain("paused");

      await run(b, "resume", { force: true });
      await world.sleep(6_000);
      expect(stateOf(b)).toEqual({});
      expect(b.lines.join("\n")).toMatch(/Mirror m removes .*users: alice/);
      if (hasTopic) expect(b.lines.join("\n")).toMatch(/Mirror m removes .*ACLs: .*User:alice/);
    },
    secured,
  );
}

for (const failsOver of [true, false]) {
  scenario(
    `a wrong retention.ms is followed ${failsOver ? "never after a failover" : "only after the delay"}`,
    [1, 1],
    async ({ a, b, create, same, world }) => {
      await a.createTopic("t", 1);
      await write(a, ["0", "1"]);
      await create({ deleteDelayMs: 60_000 });
      await same("t");
      await world.sleep(70_000);
      await alterConfigs(a.client, "topic", "t", [["retention.ms", "1"]]);
      await world.sleep(50_000);
      expect([values(a), values(b)]).toEqual([[], ["0", "1"]]);
      expect(String((await run(b, failsOver ? "failover" : "describe")).warnings)).toContain("retention.ms=1 of t");
      await world.sleep(20_000);
      expect(values(b)).toEqual(failsOver ? ["0", "1"] : []);
      expect((await ownSettings(b, "t"))["retention.ms"]).toBe(failsOver ? undefined : "1");
    },
    { a: quickRetention, b: quickRetention },
  );
}

scenario("with a delay, DeleteRecords waits, and a gap does not empty the copy", [1, 1], async (sites) => {
  const { a, b, create, same, until, world } = sites;
  await a.createTopic("t", 1);
  await write(a, ["0", "1"]);
  await create({ deleteDelayMs: 20_000 });
  await same("t");
  await purge(a, 1);
  await world.sleep(19_000);
  expect(values(b)).toEqual(["0", "1"]);
  await same("t");
  await run(b, "pause");
  const writer = await write(a, ["2"]);
  await writer.send(
    "t",
    0,
    ["3", "4"].map((text) => [text, text]),
  );
  await purge(a, 4); // inside a batch
  await run(b, "resume");
  await until("the copy goes on", () => values(b).includes("4"));
  expect(values(b)).toEqual(["1", "3", "4"]);
  expect(b.lines.join()).toContain("missed 1 records of t-0");
  await same("t");
});

scenario("a failover names paused and failed copies, and does not call them complete", [1, 1], async (sites) => {
  const { a, b, create, world } = sites;
  for (const topic of ["t", "t2"]) await a.createTopic(topic, 1);
  await create();
  await world.sleep(5_000);
  await run(b, "pause", { topics: "t2" });
  a.nodes[0].end("process");
  await world.sleep(30_000);
  const { topics, warnings } = await run(b, "failover");
  expect(topics.map(({ missingRecords }) => missingRecords)).toEqual([null, null]);
  expect(warnings.toSorted()).toEqual([
    expect.stringMatching(/^Failed: t \(complete until \d{4}-.*Z\)\. \w/),
    expect.stringMatching(/^Paused: t2 \(complete until \d{4}-.*Z\)\. Paused by an operator/),
  ]);
});

scenario("a lower share.version is named by a dry run, the status and a restore", [1, 1], async (sites) => {
  const { a, b, create, world } = sites;
  const featureUpdates = [{ feature: "share.version", maxVersionLevel: 2, allowDowngrade: false, upgradeType: 1 }];
  const upgrade = async ({ client }) =>
    check(await askAny(client, UpdateFeatures, { timeoutMs: 5_000, featureUpdates, validateOnly: false }));
  const dryRun = async () => dryRunLines(await run(b, "check", { before: "switch" })).join("\n");
  const named = "share.version is 1 instead of 2";
  await upgrade(a);
  await a.createTopic("t", 1);
  const store = new MemoryStore();
  await backUp({ ...new CommandProcess(a, 1, store), topics: null });
  const plan = await restore({ ...new CommandProcess(b, 2, store), ...whole, isDryRun: true });
  expect(String(plan.leftBehind)).toContain(named);
  await create();
  await world.sleep(5_000);
  expect(await dryRun()).toContain(named);
  expect(await dryRun()).not.toContain("the same state");
  expect(await findingsAt(b)).toMatchObject([{ commands: ["odradek features upgrade --feature share.version=2"] }]);
  await upgrade(b);
  await world.sleep(5_000);
  expect([await dryRun(), await findingsAt(b)]).toEqual([expect.stringContaining("the same state"), []]);
});

scenario("a dry run has the verdict on the cluster that would take over", [1, 3], async ({ a, b, create, world }) => {
  await a.createTopic("t", 1);
  await create();
  b.nodes[2].end("process");
  await world.sleep(30_000);
  expect(String((await run(b, "check", { before: "failover" })).warnings)).toMatch(/In this cluster: Node 3/);
});

scenario("a restore between backups names the groups, and times that are exact", [1, 1], async ({ a, b, world }) => {
  await createTopics(a);
  let isRunning = true;
  const running = [placeOrders(a, () => isRunning), runApplication(a, "bank", () => isRunning)];
  const store = new MemoryStore();
  const times = [];
  for (const n of [1, 2]) {
    await world.sleep(2_000);
    times.push((await backUp({ ...new CommandProcess(a, n, store, { distanceMs: 30 }), topics: null })).timeMs);
  }
  isRunning = false;
  await Promise.all(running);
  const [between, exact] = [3, 4].map((n) => new CommandProcess(b, n, store));
  await restore({ ...between, ...whole, untilMs: times[0] + 1_000, isDryRun: true });
  const options = times.map((ms) => `--until ${new Date(ms).toISOString()}`).join(" or ");
  expect(String(between.notices)).toContain(`transactions: bank. For an exact restore, use ${options}.`);
  await restore({ ...exact, ...whole, untilMs: times[1] });
  expect([exact.notices, await faultsAfterDraining(b)]).toEqual([[], []]);
});

for (const count of [2, 3]) {
  scenario(`${count} of 3 records that the delay has saved outlast a switch back`, [1, 1], async (sites) => {
    const { a, b, create, world, same } = sites;
    await a.createTopic("t", 1);
    await create({ deleteDelayMs: 20_000 });
    await write(a, ["one", "two", "three"]).then(() => same("t"));
    await purge(a, count);
    await run(b, "failover");
    await create({ failback: true }, a, b);
    await run(a, "switch", { reverse: a.asSource }).then(() => world.sleep(30_000));
    expect(values(b)).toEqual(["one", "two", "three"]);
  });
}
