/** The simulator's command line, with quorums alone: their seeds are the shortest. */
import { expect, test } from "bun:test";
import { join } from "node:path";
import { drawRaftPlan } from "../src/sim/raft/plan.ts";

function simulate(...args: string[]) {
  const ran = Bun.spawnSync([process.execPath, join(import.meta.dir, "sim.ts"), "--raft", ...args]);
  const histories = /histories +(\w+)/.exec(ran.stdout.toString())?.[1];
  return { histories, exitCode: ran.exitCode, complaint: ran.stderr.toString() };
}

test("several processes give the histories of one", () => {
  const alone = simulate("--seeds", "7");
  expect(alone.histories).toHaveLength(16);
  expect(simulate("--seeds", "7", "--jobs", "3")).toEqual(alone);
});

test("--with passes over the worlds that lack a fault", () => {
  let seed = 1;
  while (!drawRaftPlan(seed).faults.has("figure8")) seed++;
  expect(seed).toBeGreaterThan(1);
  expect(simulate("--seeds", "1", "--with", "figure8")).toEqual(simulate("--seed", String(seed)));
});

test.each([
  [["--seeds", "10,000"], "--seeds takes a whole number"],
  [["--clutser"], "--clutser"],
  [["--with", "earthquake"], "No world has earthquake"],
])("%j is refused, and does not count as a run without failures", (args, complaint) => {
  expect(simulate(...args)).toEqual({
    histories: undefined,
    exitCode: 2,
    complaint: expect.stringContaining(complaint),
  });
});
