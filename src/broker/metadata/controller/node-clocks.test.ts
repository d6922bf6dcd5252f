import { expect, test } from "bun:test";
import { DIFFERENCE_MS_MAX as MINUTE, NodeClocks, READING_KEPT_MS } from "./node-clocks.ts";

const DAY = 86_400_000;
const alone = (id) => id;

/** Node n reads `times[n]` at tick 100. */
function clocksAt(times: readonly number[]): NodeClocks {
  const clocks = new NodeClocks();
  for (const [id, nowMs] of times.entries()) clocks.read(id, nowMs, 100, alone);
  return clocks;
}

test.each([
  [[5], null],
  [[5, Number.NaN], null],
  [[MINUTE, 0], { earliestMs: 0, latestMs: MINUTE, hasMajority: true }],
  [[MINUTE + 1, 0], { earliestMs: 0, latestMs: MINUTE + 1, hasMajority: false }],
  [[DAY, 9, 10], { earliestMs: 10, latestMs: 10, hasMajority: true }],
  [[DAY, 0, DAY], { earliestMs: DAY, latestMs: DAY, hasMajority: true }],
  [[DAY, 1, 2, 3], { earliestMs: 2, latestMs: 3, hasMajority: true }],
  [[2 * DAY, 0, DAY], { earliestMs: 0, latestMs: 2 * DAY, hasMajority: false }],
  [[DAY, 0, DAY, 0], { earliestMs: 0, latestMs: DAY, hasMajority: false }],
])("the time of the clocks %j is %j", (times, expected) => {
  expect(clocksAt(times).clusterTime(100, alone)).toEqual(expected);
});

test("a reading advances with the ticks until it expires", () => {
  const clocks = clocksAt([7, 7]);
  expect(clocks.clusterTime(100 + READING_KEPT_MS, alone)?.earliestMs).toBe(7 + READING_KEPT_MS);
  expect(clocks.clusterTime(101 + READING_KEPT_MS, alone)).toBeNull();
});

test.each([
  ["is still ahead", DAY],
  ["was corrected", 0],
])("a jump ahead counts only after a new reading of the clock that agrees with it, which %s", (_, otherMs) => {
  const clocks = clocksAt([DAY, 0, 0]);
  clocks.read(1, DAY + 100, 200, alone);
  expect(clocks.clusterTime(200, alone)?.earliestMs).toBe(100);
  clocks.read(0, otherMs + 100, 200, alone);
  clocks.read(1, DAY + 200, 300, alone);
  expect(clocks.clusterTime(300, alone)?.earliestMs).toBe(otherMs + 200);
});

test.each([
  [MINUTE, MINUTE],
  [MINUTE + 1, 0],
  [-DAY, -DAY],
])("of a step by %d ms, %d count at once", (stepMs, countedMs) => {
  const clocks = clocksAt([3 * DAY, 2 * DAY]);
  clocks.read(1, 2 * DAY + 100 + stepMs, 200, alone);
  expect(clocks.clusterTime(200, alone)?.earliestMs).toBe(2 * DAY + 100 + countedMs);
});

test.each([
  [[DAY], DAY, DAY],
  [[DAY, DAY + 5], DAY, DAY],
  [[DAY, 0], 0, DAY],
  [[DAY, 0, 0], 0, 0],
])(
  "the controller with the first of the clocks %j expires by %d, and stamps with %d",
  (times, earliestMs, latestMs) => {
    expect(clocksAt(times).timeFor(times[0], 100, alone)).toEqual({ earliestMs, latestMs });
  },
);

test("the nodes of a machine have one clock", () => {
  const [clocks, machineOf] = [new NodeClocks(), (id) => id % 1_000];
  for (const id of [1, 1001, 2001]) clocks.read(id, DAY, 100, machineOf);
  expect(clocks.clusterTime(100, machineOf)).toBeNull();
  for (const id of [2, 3]) clocks.read(id, 0, 100, machineOf);
  expect(clocks.clusterTime(100, machineOf)).toEqual({ earliestMs: 0, latestMs: 0, hasMajority: true });
});
