import { expect, test } from "bun:test";
import { LostWindowsError } from "../errors.ts";
import { WaitingTasks } from "./waiting-tasks.ts";

function waitingTasks() {
  const clock = { nowMs: 0, ticksMs: () => clock.nowMs };
  return { clock, waiting: new WaitingTasks({ clock, random: { below: () => 0 } }, 60_000) };
}

test("an instance with files of its own runs its other tasks for a turn before it leaves", () => {
  const { clock, waiting } = waitingTasks();
  const failure = new LostWindowsError("0_1", "offset 5");
  waiting.hasOwnWindows = true;
  waiting.add(failure);
  expect([waiting.has("0_1"), waiting.dueAmong(["0_0", "0_1"])]).toEqual([true, null]);
  clock.nowMs = waiting.turnMs;
  expect([waiting.dueAmong(["0_0", "0_1"]), waiting.dueAmong(["0_0"])]).toEqual([failure, null]);
  waiting.left();
  expect([waiting.has("0_1"), waiting.hasFailed("0_1")]).toEqual([false, true]);
});

test("it gives up only if the task has stayed at one record", () => {
  const { clock, waiting } = waitingTasks();
  waiting.add(new LostWindowsError("0_1", "offset 5"));
  clock.nowMs = 60_000;
  waiting.add(new LostWindowsError("0_1", "offset 9"));
  clock.nowMs = 120_000;
  expect(() => waiting.add(new LostWindowsError("0_1", "offset 9"))).toThrow("offset 9");
});
