/** Seeded disasters, checked against the model of transfers.ts. TRACE=1 prints a seed's events. */
import { expect, test } from "bun:test";
import { seedCount } from "../../../base/testing/long.ts";
import { seedsOf } from "../../../base/testing/model.ts";
import { deleteTopics } from "../../client/admin/topics.ts";
import { World } from "../world.ts";
import { batchesOf, fingerprint } from "./logs.ts";
import { Sites } from "./sites.ts";
import { createTopics, faultsAfterDraining, notesAt, placeOrders, runApplication, TOPICS } from "./transfers.ts";

const name = "m";

/** Kills the primary under load. With an odd seed, one topic is far behind by then. */
async function disaster(sites, seed) {
  const { a, b, world } = sites;
  const dice = world.dice("disaster");
  sites.setDistance({ roundTripMs: 60, bytesPerSecond: 1e8 });
  await createTopics(a);
  let isRunning = true;
  for (const work of [
    placeOrders(a, () => isRunning),
    ...["bank", "ledger"].map((group) => runApplication(a, group, () => isRunning)),
  ])
    work.catch((cause) => isRunning && world.fail("the applications run", String(cause)));
  await world.sleep(1_000);
  await b.mirror({ action: "create", name, source: a.asSource, topics: ".*" });
  const describe = () => b.mirror({ action: "describe", name });
  await sites.until("there is a point", async () => (await describe()).recoveryPoint.timeMs !== null);
  // Every third disaster meets the mirror's very first point.
  await world.sleep(seed % 3 === 0 ? 0 : dice.between(3_000, 8_000));
  if (seed % 2 === 1) {
    await b.mirror({ action: "pause", name, topics: TOPICS[(seed + 1) % TOPICS.length] });
    await world.sleep(dice.between(5_000, 10_000));
  }
  isRunning = false;
  for (const node of a.nodes) node.end("process");
  await world.sleep(dice.between(100, 4_000));
}

/** Kills the leader of the debits when it has truncated its log, or has begun to write it again. */
async function killWhileUndoing({ b, world }, isOver) {
  const leader = b.leader("debits", 0);
  const { logEndOffset } = leader;
  while (leader.logEndOffset >= logEndOffset && !isOver()) await world.sleep(0.2);
  await world.sleep(world.dice("kill").below(2) * world.dice("delay").below(150));
  const node = b.nodes[leader.role.leader - 1];
  node.end("power");
  await world.sleep(15_000);
  node.start();
}

function sameLogs(sites, replicasOf) {
  const shape = (replica) => String(batchesOf(replica).map(fingerprint));
  return sites.until("all replicas are equal", () =>
    TOPICS.every((topic) => topic === "count" || new Set(replicasOf(topic).map(shape)).size === 1),
  );
}

function run(seed, script) {
  const world = new World(seed, process.env.TRACE ? console.log : null);
  const sites = new Sites(world, { sizes: [seed % 4 === 2 ? 3 : 1, seed % 4 === 1 || seed % 8 === 4 ? 3 : 1] });
  sites.run(() => disaster(sites, seed).then(() => script(sites)));
  expect(world.violation?.message).toBeUndefined();
}

test("the model finds the faults of a plain failover, which names the groups", () => {
  run(8, async ({ b }) => {
    const { warnings } = await b.mirror({ action: "failover", name, consistent: false });
    expect(await faultsAfterDraining(b)).not.toEqual([]);
    expect(warnings.join("\n")).toMatch(/may repeat or skip work: bank, ledger\..*--consistent/);
  });
}, 120_000);

test.each(seedsOf(seedCount(3, 24)))(
  "seed %d: a failover is exact by default, and a failback follows it",
  (seed) =>
    run(seed, async (sites) => {
      const { a, b } = sites;
      const notes = notesAt(b);
      const orderCount = b.leader("orders", 0).highWatermark;
      const { recoveryPoint } = await b.mirror({ action: "describe", name });
      expect(recoveryPoint.ageSeconds ?? recoveryPoint.problem).toBeLessThan(seed % 2 === 1 ? 25 : 15);
      let isOver = false;
      const killed = seed % 3 === 2 ? null : killWhileUndoing(sites, () => isOver);
      let report = null;
      await sites.until("the failover ends", async () => {
        // A paused topic holds the point back, which the operator must accept.
        report = await b.mirror({ action: "failover", name, consistent: seed % 2 === 1 || undefined });
        return true;
      });
      isOver = true;
      await killed;
      await sites.until("the standby is up", () => b.isUp && TOPICS.every((topic) => b.leader(topic, 0)));
      expect(report.recovery.problems).toEqual([]);
      expect(await faultsAfterDraining(b)).toEqual([]);
      expect(notesAt(b).slice(0, notes.length)).toEqual(notes);
      expect(b.leader("orders", 0).highWatermark).toBeGreaterThanOrEqual(orderCount);
      await sameLogs(sites, (topic) => b.replicas(topic, 0));

      a.start();
      await sites.until("the primary is back", () => a.isUp);
      await a.mirror({ action: "create", name, source: b.asSource, topics: ".*", failback: true });
      await sites.until("the failback copies", () => a.mirror({ action: "resume", name, truncate: true }));
      // The old primary may have deleted credits that the standby has kept. The operator does what the warning says.
      await sites.world.sleep(3_000);
      const { warnings } = await a.mirror({ action: "describe", name });
      if (warnings.join().includes("oldest records of credits-0")) {
        await deleteTopics(a.client, ["credits"]);
        await sites.world.sleep(5_000);
      }
      await sameLogs(sites, (topic) => [...a.replicas(topic, 0), b.leader(topic, 0)]);
      await a.mirror({ action: "switch", name, reverse: a.asSource });
      expect(await faultsAfterDraining(a)).toEqual([]);
    }),
  300_000,
);
