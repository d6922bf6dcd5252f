import { expect, test } from "bun:test";
import { SharePace } from "./share-pace.ts";

function paced() {
  const clock = { nowMs: 0, ticksMs: () => clock.nowMs };
  return { clock, pace: new SharePace(clock) };
}

test("only a job of less than a second makes the consumer acquire more", () => {
  const { clock, pace } = paced();
  clock.nowMs = 1_000;
  pace.finished(0);
  expect([pace.recordsWanted(8), pace.recordsWanted(0)]).toEqual([8, 1]);
  pace.finished(1);
  expect(pace.recordsWanted(8)).toBe(9);
});

test.each([
  [999, 4],
  [1_000, 3],
  [1_999, 3],
  [2_000, 2],
])("two jobs at the time 0 and one at %d make one free handler want %d records", (laterMs, expected) => {
  const { clock, pace } = paced();
  pace.finished(0);
  pace.finished(0);
  clock.nowMs = laterMs;
  pace.finished(laterMs);
  expect(pace.recordsWanted(1)).toBe(expected);
});
