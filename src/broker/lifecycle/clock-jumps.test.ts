import { expect, test } from "bun:test";
import { ClockJumps, JUMP_HELD_MS } from "./clock-jumps.ts";

const DAY_MS = 86_400_000;

/** The days that are held after the clock has been so many days off, in turn. */
function heldAfter(offsetsInDays, stepMs = 1_000) {
  let [ticksMs, offsetMs] = [0, 0];
  const jumps = new ClockJumps({ ticksMs: () => ticksMs, nowMs: () => 100 * DAY_MS + ticksMs + offsetMs });
  return offsetsInDays.map((days) => {
    [ticksMs, offsetMs] = [ticksMs + stepMs, days * DAY_MS];
    return jumps.heldMs() / DAY_MS;
  });
}

test("a jump ahead is held until it is corrected, also a second time, or for a day", () => {
  expect(heldAfter([30, 30, 0, 30])).toEqual([30, 30, 0, 30]);
  expect(heldAfter([30, 30], JUMP_HELD_MS)).toEqual([30, 0]);
});

test("a machine's sleep is no jump, and neither ends nor hides one", () => {
  let [sleptMs, wrongMs] = [5_000, 0];
  const jumps = new ClockJumps({ ticksMs: () => 0, nowMs: () => sleptMs + wrongMs, sleptMs: () => sleptMs });
  const heldAfterDays = (slept, wrong) => {
    [sleptMs, wrongMs] = [sleptMs + slept * DAY_MS, wrongMs + wrong * DAY_MS];
    return jumps.heldMs() / DAY_MS;
  };
  expect([heldAfterDays(2, 0), heldAfterDays(1, 30), heldAfterDays(3, 0), heldAfterDays(0, -30)]).toEqual([
    0, 30, 30, 0,
  ]);
});

test("the correction of a jump back is held only as far as it goes beyond the former time", () => {
  expect(heldAfter([-30, 0, -30, 5])).toEqual([0, 0, 0, 5]);
});
