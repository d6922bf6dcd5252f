import { expect, test } from "bun:test";
import { advance, currentVerdict } from "./progress.ts";

/** Measures every 15 seconds. `at(seconds)` gives [offset, end offset, age] for each partition. */
function verdicts(seconds, at) {
  const all = [];
  for (let time = 0, progress = null; time <= seconds; time += 15) {
    progress = advance(progress ?? undefined, time * 1000, lagsOf(at(time)));
    all.push(progress.verdict);
  }
  return all;
}
const lagsOf = (partitions) =>
  partitions.map(([offset, endOffset, lagSeconds], partition) => {
    const lag = endOffset === null ? null : endOffset - offset;
    return { topic: "t", partition, offset, endOffset, lag, lagSeconds: lag === 0 ? 0 : lagSeconds };
  });
const statesOf = (all) => [...new Set(all.map(({ state }) => state))];

test.each([5, 30, 60])("a group that commits every %d seconds keeps up throughout", (interval) => {
  const age = (time) => ((time + 3) % interval) + 0.5;
  expect(statesOf(verdicts(600, (time) => [[100 * (time + 60 - age(time)), 100 * (time + 60), age(time)]]))).toEqual([
    "keeping-up",
  ]);
});

test("a group near the end of old records keeps up, and so does one before a transaction marker", () => {
  expect(verdicts(60, (time) => [[100 * time, 100 * time + 50, 1e6]]).at(-1).state).toBe("keeping-up");
  expect(statesOf(verdicts(300, () => [[10, 11, 0]]))).toEqual(["keeping-up"]);
});

test("a slow group falls behind at the difference of the rates", () => {
  const all = verdicts(120, (time) => [[30 * time, 5000 + 80 * time, 60 + time]]);
  expect(statesOf(all)).toEqual(["unknown", "falling-behind"]);
  expect(all.at(-1).lagPerSecond).toBe(50);
});

test("after a burst, a group catches up by its rate since the peak", () => {
  const all = verdicts(105, (time) => (time < 60 ? [[0, 0, 0]] : [[100 * (time - 55), 60_000, time]]));
  expect(all.at(-1)).toMatchObject({ state: "catching-up", lagPerSecond: -100, caughtUpInSeconds: 550 });
});

test("a group without commits loses its trend after 90 seconds, and is never called stalled here", () => {
  const stoppingAt60 = (growth) => (time) => [[100 * Math.min(time, 60), 6_001 + growth * time, 100]];
  expect(verdicts(1_800, stoppingAt60(0)).at(-1).state).toBe("unknown");
  expect(verdicts(1_800, stoppingAt60(5)).at(-1)).toMatchObject({ state: "falling-behind", lagPerSecond: 5 });
  expect(statesOf(verdicts(1_800, () => [[7, 500, 100]]))).toEqual(["unknown"]);
});

test("an idle group whose lag has stopped growing is not falling behind", () => {
  const afterOneBurst = verdicts(600, (time) => [[7, time < 30 ? 7 : 107, time]]);
  expect(statesOf(afterOneBurst)).toEqual(["keeping-up", "unknown"]);
  expect(verdicts(600, (time) => [[7, 7 + Math.min(time, 300), time]]).at(-1).state).toBe("unknown");
});

test("a group whose members have left does not go on keeping up", () => {
  const current = advance(undefined, 0, lagsOf([[1, 3, 10]]));
  const later = (isStopped) => advance(current, 15_000, lagsOf([[1, 3, 25]]), isStopped).verdict.state;
  expect([later(false), later(true)]).toEqual(["keeping-up", "unknown"]);
});

test("a group that never had a member keeps up only while its offsets move", () => {
  const statesWith = (offsets) => {
    let progress = null;
    return offsets.map((offset, n) => {
      progress = advance(progress ?? undefined, n * 15_000, lagsOf([[offset, 240, 2 + n * 15]]), false, true);
      return progress.verdict.state;
    });
  };
  expect(statesWith([5, 5, 5, 5])).not.toContain("keeping-up");
  expect(statesWith([5, 230, 230, 230]).slice(1)).toEqual(["keeping-up", "keeping-up", "keeping-up"]);
});

test("a stall ends as soon as its offset moves", () => {
  const stalled = { state: "stalled", stall: { topic: "t", partition: 0, offset: 42 } };
  const states = [42, 43, 45].map((offset) => currentVerdict(stalled, lagsOf([[offset, 45, 99]])).state);
  expect(states).toEqual(["stalled", "unknown", "keeping-up"]);
});

test("a verdict does not hold once another partition has an offset", () => {
  const before = [563, 570, 25];
  const stateWith = (...partitions) =>
    currentVerdict({ state: "keeping-up", stall: null }, lagsOf(partitions), 563, 1).state;
  expect([stateWith(before), stateWith(before, [0, 49, 150])]).toEqual(["keeping-up", "unknown"]);
});

test("a record that arrives after a long silence is no backlog", () => {
  expect(statesOf(verdicts(300, (time) => [[7, time < 300 ? 7 : 8, 2]]))).toEqual(["keeping-up"]);
});

test("a reset of the offsets, or a partition without a leader, gives no verdict", () => {
  expect(verdicts(30, (time) => [[time < 30 ? 9000 : 0, 9000, 500]]).at(-1).state).toBe("unknown");
  expect(
    statesOf(
      verdicts(120, () => [
        [5, 5, 0],
        [5, null, null],
      ]),
    ),
  ).toEqual(["unknown"]);
});
