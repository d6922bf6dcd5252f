/** Runs fixed seeds, some twice: all invariants hold, and a seed gives the same trace. */
import { afterAll, expect, test } from "bun:test";
import { join } from "node:path";
import { seedCount } from "../../base/testing/long.ts";
import { SeedProcess } from "../../tools/simulator/seed-process.ts";
import { Totals } from "../../tools/simulator/totals.ts";
import { drawPlan, faultKinds } from "./plan.ts";
import { SHARE_GROUPS } from "./share/plan.ts";
import { STREAMS_GROUPS } from "./streams/plan.ts";

const root = join(import.meta.dir, "../..");
const [FROM, SEEDS] = [1_000, seedCount(25, 25)];
/** The first seeds, which run again to compare their traces. */
const REPEATED = seedCount(3, 25);

/** A generous timeout: no assertion depends on real time. */
const REAL_MS_MAX = 30_000 * SEEDS;

const seeds = Array.from({ length: SEEDS }, (_, n) => FROM + n);
const simulator = new SeedProcess("node");
afterAll(() => simulator.stop());

test(
  "all invariants hold, and seeds repeat their traces in `npm run sim`",
  async () => {
    const results = await Promise.all(seeds.map((seed) => simulator.run(seed)));
    expect(results.filter(({ violation }) => violation !== null)).toEqual([]);
    const first = new Totals();
    for (const result of results.slice(0, REPEATED)) first.add(result);
    const args = ["tools/sim.ts", "--from", String(FROM), "--seeds", String(REPEATED)];
    const again = Bun.spawnSync([process.execPath, ...args], { cwd: root, stderr: "inherit" }).stdout.toString();
    expect(again).toContain(`${REPEATED} seeds, 0 failed`);
    expect(again).toMatch(/histories +[0-9a-f]{16} /);
    expect(again).toContain(first.table());
  },
  REAL_MS_MAX,
);

test.each(Array.from({ length: seedCount(2, 11) }, (_, n) => 1 + n))(
  "seed %d holds without share groups, streams groups and compaction",
  async (seed) =>
    expect((await simulator.run(seed, [SHARE_GROUPS, STREAMS_GROUPS, "compaction"])).violation).toBeNull(),
  REAL_MS_MAX,
);

test(
  "different seeds give different traces",
  async () => {
    const [one, other] = [await simulator.run(7), await simulator.run(8)];
    expect(one.violation).toBeNull();
    expect(other.hash).not.toBe(one.hash);
  },
  REAL_MS_MAX,
);

test("the seeds cover every kind of fault", () => {
  const drawn = new Set(seeds.flatMap((seed) => [...drawPlan(seed).faults.keys()]));
  expect(faultKinds.filter((kind) => !drawn.has(kind))).toEqual([]);
});
