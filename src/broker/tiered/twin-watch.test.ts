import { expect, test } from "bun:test";
import { Prng } from "../../../base/prng.ts";
import { MemoryStore } from "../../../base/testing/memory-store.ts";
import { TwinWatch } from "./twin-watch.ts";

const KEY = "odradek-nodes/c-1";

/** Processes of one node on one store. */
function site(url = "s3://bucket") {
  const [store, random, lines] = [new MemoryStore(), new Prng(1), []];
  const logger = { info: () => lines.push("info"), error: () => lines.push("error") };
  let nowMs = 0;
  return {
    store,
    lines,
    start(intervalMs = 1_000) {
      const settings = { "remote.log.manager.task.interval.ms": intervalMs, "odradek.remote.storage.url": url };
      const config = { get: (name) => settings[name] ?? "" };
      return new TwinWatch({
        clusterId: "c",
        nodeId: 1,
        store,
        random,
        logger,
        config,
        clock: { ticksMs: () => nowMs },
      });
    },
    /** Each checks once a second. Resolves with whether the first may delete, after each round. */
    async rounds(count, ...watches) {
      const results = [];
      for (let round = 0; round < count; round++) {
        nowMs += 1_000;
        for (const watch of watches) await watch.check();
        results.push(watches[0].mayDelete);
      }
      return results;
    },
  };
}

const failPuts = (operation) => (operation === "put" ? Promise.reject(new Error("denied")) : undefined);

test.each([
  ["s3://bucket", KEY],
  ["file:///tier", `../${KEY}`],
])("the first process on %s deletes at once, and repeats no recent check", async (url, key) => {
  const { start, rounds, store, lines } = site(url);
  const watch = start();
  expect([watch.mayDelete, await rounds(2, watch), lines]).toEqual([false, [true, true], []]);
  expect(store.objects.delete(key)).toBe(true);
  await watch.check();
  expect(store.objects.size).toBe(0);
});

test.each([
  [500, 3],
  [2_000, 6],
])("after a predecessor with an interval of %d ms, deletions wait for %d s", async (intervalMs, seconds) => {
  const { start, rounds, lines } = site();
  await rounds(1, start(intervalMs));
  expect([(await rounds(8, start())).indexOf(true), lines]).toEqual([seconds, []]);
});

test("twins delete nothing, and the original continues when the copy is gone", async () => {
  const { start, rounds, lines } = site();
  const [original, copy] = [start(), start()];
  expect([await rounds(3, original, copy), original.problem]).toEqual([[true, false, false], null]);
  await rounds(1, original, copy);
  expect(original.problem).toEndWith("Stop the copy");
  expect(await rounds(4, original)).toEqual([false, false, false, true]);
  await rounds(1, start(), original); // the sightings count from zero again
  expect([original.problem, lines]).toEqual([null, ["error", "error", "info"]]);
});

test("the copy does not begin to delete when the original stops", async () => {
  const { start, rounds } = site();
  const [original, copy] = [start(), start()];
  await rounds(3, original, copy);
  expect(await rounds(10, copy)).not.toContain(true);
  expect(copy.problem).toEndWith("restart it then");
});

test("an id that cannot be overwritten delays deletions, and is no twin", async () => {
  const { start, rounds, store } = site();
  const [predecessor, watch] = [start(), start()];
  await rounds(1, watch, predecessor);
  store.before = failPuts;
  for (let round = 0; round < 5; round++) await expect(rounds(1, watch)).rejects.toThrow("denied");
  expect([watch.mayDelete, watch.problem]).toEqual([false, null]);
  expect(watch.failure).toEndWith(`${KEY}: denied`);
  store.before = () => {};
  expect([await rounds(4, watch), watch.failure]).toEqual([[false, false, false, true], null]);
  store.before = failPuts;
  await expect(rounds(1, watch)).rejects.toThrow("denied");
  expect([watch.mayDelete, watch.failure]).toEqual([true, null]);
});

test("a corrupt object delays only a process that has never been alone, and is no twin", async () => {
  const { start, rounds, store } = site();
  const watch = start();
  const readCorrupt = () => {
    store.objects.set(KEY, Buffer.from("other 99000 1\n"));
    return rounds(1, watch);
  };
  for (let round = 0; round < 4; round++) await readCorrupt();
  expect([await rounds(3, watch), await readCorrupt()]).toEqual([[false, false, true], [true]]);
});

test("a process does not take its own id for a twin's after its interval has changed", async () => {
  const { start, rounds } = site();
  const watch = start();
  await rounds(1, watch);
  const { config } = watch.options;
  const { get } = config;
  config.get = (name) => (name.endsWith("interval.ms") ? 500 : get(name));
  expect(await rounds(1, watch)).toEqual([true]);
});
