/**
 * No turn of the event loop grows with the size of the node. It counts steps, so the machine's speed does not matter.
 */
import { expect, test } from "bun:test";
import { join } from "node:path";
import { apis } from "../../broker/apis/registry.ts";

const SIZES = [300, 900];
/** Work that grows with the size takes three times the steps. The depth of a tree adds less than this. */
const GROWTH_MAX = 2;
/** A short turn may hold a periodic task in one run and none in the other. */
const STEPS_MIN = 1_500;
/** As in the list of docs/internals/stalls.md. It may only shrink. */
const unsliced = ["indexing changed ACLs", "startup"];

async function longestTurns(size) {
  const child = Bun.spawn([process.execPath, "tools/simulator/count-steps.ts", `${size}`], {
    cwd: join(import.meta.dir, "../../.."),
  });
  const output = await new Response(child.stdout).text();
  expect(await child.exited).toBe(0);
  return JSON.parse(output);
}

test("the longest turn of every API and background task is as long on a node of three times the size", async () => {
  const [small, large] = await Promise.all(SIZES.map(longestTurns));
  expect(Object.keys(large).length).toBeGreaterThan(apis.length);
  const growing = Object.entries(large).filter(
    ([name, { steps }]) => steps > Math.max(STEPS_MIN, GROWTH_MAX * small[name].steps),
  );
  // The counting works only if it finds what is known to grow.
  expect(growing.map(([name]) => name)).toContain(unsliced[0]);
  const unknown = growing.filter(([name]) => !unsliced.includes(name));
  expect(
    unknown.map(
      ([name, { steps, busiestFile }]) => `${name}: ${small[name].steps}, then ${steps} steps in ${busiestFile}`,
    ),
  ).toEqual([]);
}, 600_000);
