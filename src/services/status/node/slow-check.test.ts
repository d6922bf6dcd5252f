import { expect, test } from "bun:test";
import { sleep } from "../../../../base/sleep.ts";
import { FakeClock } from "../../../../base/testing/fake-clock.ts";
import { SlowCheck } from "./slow-check.ts";

/** The check's result is the number of its run. Each call waits 100 ms, and a second passes before the next. */
async function resultsOf(durationsMs, freshness) {
  const clock = new FakeClock();
  let runs = 0;
  const check = new SlowCheck(
    clock,
    () => sleep(clock, durationsMs[runs]).then(() => ++runs),
    () => 1_500,
  );
  const results = [];
  for (const isFresh of freshness) {
    const result = check.result({ isFresh, waitMs: 100 });
    await clock.run(1_000, 10);
    results.push(await result);
  }
  return results;
}

test.each([
  ["a result is reused until it expires", [10, 10], [false, false, false], [1, 1, 2]],
  ["a fresh request runs the check again", [10, 10], [true, true], [1, 2]],
  ["a check that is always slow gives its previous result", [500, 500], [true, true], [undefined, 1]],
  ["a quick check that now hangs gives no fresh result", [10, 500], [true, true], [1, undefined]],
])("%s", async (_, durationsMs, freshness, expected) => {
  expect(await resultsOf(durationsMs, freshness)).toEqual(expected);
});
