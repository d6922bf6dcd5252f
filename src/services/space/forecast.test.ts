import { expect, test } from "bun:test";
import { forecast, WriteRate } from "./forecast.ts";

const log = (own = {}) => ({ sizeBytes: 100, bytesPerMs: 1, retentionMs: -1, retentionBytes: -1, ...own });

test.each([
  [[log({ bytesPerMs: 0 })], null, 100],
  [[log(), log()], 500, null],
  [[log({ retentionMs: 600 })], null, 600],
  [[log({ retentionMs: 600, retentionBytes: 300 })], null, 300],
  [[log({ retentionMs: 5_000 })], 1_000, 5_000],
  [[log(), log({ retentionBytes: 300 })], 800, null],
])("with 1,000 free bytes, %j are full in %p ms and level off at %p", (logs, fullInMs, levelBytes) => {
  expect(forecast(logs, 1_000)).toEqual({ fullInMs, levelBytes });
});

test("a rate forgets a burst after two hours", () => {
  const rate = new WriteRate(0, 0);
  expect([0.5, 1, 2].map((hours) => rate.bytesPerMs(hours * 3_600_000, 3_600_000))).toEqual([2, 1, 0]);
});
