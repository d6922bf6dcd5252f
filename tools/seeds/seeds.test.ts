import { expect, test } from "bun:test";
import { join } from "node:path";
import { firstSeedOf, nextBatch, totalsOf } from "./batches.ts";
import { findTargets, runBatch } from "./targets.ts";

const root = join(import.meta.dir, "../..");
const ran = (target, first, count, seconds, outcome = "passed") => ({ target, first, count, seconds, outcome });

test("the target with the least time continues behind its last seed", () => {
  const finished = [ran("a", 100, 1, 2), ran("b", 100, 1, 20), ran("a", 101, 10, 15)];
  expect(nextBatch(["b", "a", "c"], finished, 100, 900)).toEqual({ target: "c", first: 100, count: 1 });
  expect(nextBatch(["b", "a"], finished, 100, 900)).toEqual({ target: "a", first: 111, count: 20 });
});

test.each([
  ["fits the time that is left", ran("a", 1, 10, 10), 5, 5],
  ["has a seed, however slow", ran("a", 1, 1, 100), 900, 1],
  ["grows in steps", ran("a", 1, 1, 0.01), 900, 20],
  ["does not grow after a failure", ran("a", 1, 10, 0.01, "failed"), 900, 10],
])("a batch %s", (_, last, secondsLeft, count) => expect(nextBatch(["a"], [last], 1, secondsLeft).count).toBe(count));

test("failed and skipped seeds do not count as passed", () => {
  expect(totalsOf([ran("a", 1, 3, 1), ran("a", 4, 5, 1, "failed"), ran("b", 1, 1, 1, "skipped")])).toBe(
    "3 seeds passed in 3 s, 1 batch(es) FAILED, 1 batch(es) skipped",
  );
});

test("another commit has other seeds", () => expect(firstSeedOf("a9877052")).not.toBe(firstSeedOf("150e305e")));

test.each([
  ["src/client/consumer/keyed-queue.test.ts", 1],
  ["src/broker/share/partition/share-partition.model.test.ts", 2],
])("%s is found, and runs only the new seeds", async (target, passed) => {
  expect(findTargets(root, false)).toContain(target);
  expect(await runBatch(root, { target, first: 1_000_000, count: 2 })).toMatchObject({ passed, failed: 0 });
});
