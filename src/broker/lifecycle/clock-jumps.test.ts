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

test("the correction of a jump back is held only as far as it goes beyond the former time", () => {
  expect(heldAfter([-30, 0, -30, 5])).toEqual([0, 0, 0, 5]);
});
