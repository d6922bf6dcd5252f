import { expect, test } from "bun:test";
import { inParallel, inParallelSlices, inParallelUntilFailure } from "./parallel.ts";

test("runs every item, and never two at a time with the same worker", async () => {
  const busy = new Set();
  const ended = [];
  let busyMax = 0;
  await inParallel([1, 2, 3, 4, 5], 2, async (item, worker) => {
    expect(busy.has(worker)).toBe(false);
    busyMax = Math.max(busyMax, busy.add(worker).size);
    await Bun.sleep(0);
    busy.delete(worker);
    ended.push(item);
  });
  expect([ended.sort(), busyMax]).toEqual([[1, 2, 3, 4, 5], 2]);
});

test("after a failure, waits for the running items and starts no more", async () => {
  const ended = [];
  const all = inParallelUntilFailure([1, 2, 3], 2, async (item) => {
    if (item === 1) throw new Error("first");
    await Bun.sleep(1);
    ended.push(item);
  });
  await expect(all).rejects.toThrow("first");
  expect(ended).toEqual([2]);
});

test("yields to the event loop even if no log waits for the disk", async () => {
  let opened = 0;
  const openedAtTurn: number[] = [];
  const clock = {
    ticksMs: () => 0,
    turnEnd(run: () => void): void {
      setImmediate(() => {
        openedAtTurn.push(opened);
        run();
      });
    },
  };
  const logs = Array.from({ length: 100 }, (_, log) => log);
  await inParallelSlices(logs, 2, clock, async () => {
    opened++;
  });
  expect(opened).toBe(100);
  expect(openedAtTurn).toEqual([65]);
});
