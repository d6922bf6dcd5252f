import { expect, test } from "bun:test";
import { FsyncLinger } from "./fsync-linger.ts";

const append = (linger, count) => Array.from({ length: count }, () => linger.appended());

/** An fsync of 2 ms that covers `before` appends, while `during` more arrive. */
function fsync(linger, atMs, before, during) {
  append(linger, before);
  linger.fsyncStarted(atMs);
  append(linger, during);
  linger.fsyncEnded(atMs + 2);
}

test("a producer with one request in flight never waits", () => {
  const linger = new FsyncLinger();
  fsync(linger, 0, 1, 0);
  append(linger, 1);
  expect(linger.waitMs(2.1)).toBe(0);
});

test("two groups of requests become one: the next fsync waits for those that were just acknowledged", () => {
  const linger = new FsyncLinger();
  fsync(linger, 0, 2, 3);
  expect(linger.waitMs(2)).toBe(2);
  append(linger, 1);
  expect(linger.waitMs(2.5)).toBe(1.5);
  append(linger, 1);
  expect(linger.waitMs(2.5)).toBe(0);
});

test("the wait ends after as long as the last fsync took", () => {
  const linger = new FsyncLinger();
  fsync(linger, 0, 2, 3);
  expect(linger.waitMs(4)).toBe(0);
});

test("the wait is short even after a stall of the disk", () => {
  const linger = new FsyncLinger();
  append(linger, 5);
  linger.fsyncStarted(0);
  linger.fsyncEnded(3_000);
  append(linger, 1);
  expect(linger.waitMs(3_000)).toBe(2);
});

test("producers that do not wait for responses are hardly ever delayed", () => {
  const linger = new FsyncLinger();
  let waits = 0;
  fsync(linger, 0, 3, 3);
  for (let i = 1; i <= 5_000; i++) {
    if (linger.waitMs(10 * i - 8) > 0) waits++;
    fsync(linger, 10 * i, 0, 3);
  }
  expect(waits).toBeGreaterThan(0);
  expect(waits).toBeLessThan(20);
});
