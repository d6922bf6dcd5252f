import { expect, test } from "bun:test";
import { DelayedStart } from "./delayed-start.ts";

test.each([
  ["a deletion is followed after the delay", [5, 5, 5, 5], [1_000, 1_050, 4_199, 4_200], [0, 0, 0, 5]],
  ["close deletions wait for the later one", [5, 9, 9, 9], [1_000, 1_099, 4_298, 4_299], [0, 0, 0, 9]],
  ["other deletions are followed one by one", [5, 9, 9, 9], [1_000, 1_100, 4_200, 4_300], [0, 0, 5, 9]],
  ["the copy never starts above the source", [9, 9, 4], [0, 3_200, 3_300], [0, 9, 4]],
])("%s", (_, offsets, timesMs, expected) => {
  const start = new DelayedStart();
  expect(offsets.map((offset, n) => start.follow(offset, timesMs[n], 3_200))).toEqual(expected);
});
