import { expect, spyOn, test } from "bun:test";
import { BunClock } from "../../common/runtime/bun-clock.ts";
import * as realTimers from "../../common/runtime/real-timers.ts";
import { Signal } from "./signal.ts";

test("a notification ends the wait that is running or else the next one, and no later one", async () => {
  using timers = spyOn(realTimers, "setTimeout");
  using cleared = spyOn(realTimers, "clearTimeout");
  const signal = new Signal(new BunClock());
  signal.notify();
  await signal.wait(Infinity);
  await signal.wait(0);
  expect(timers).not.toHaveBeenCalled();
  const waiting = signal.wait(Infinity);
  // A longer delay would overflow, and the timer would fire at once.
  expect(timers.mock.calls.map(([, delayMs]) => delayMs)).toEqual([2 ** 31 - 1]);
  signal.notify();
  await waiting;
  expect(cleared).toHaveBeenCalledTimes(1);
  await signal.wait(1);
  expect(timers).toHaveBeenCalledTimes(2);
});
