import { expect, test } from "bun:test";
import { RecentValues } from "./recent-values.ts";

test("a value counts until the end of the next half minute", () => {
  const values = new RecentValues();
  const at = (nowMs) => [values.average(nowMs), values.max(nowMs), values.perSecond(nowMs)];
  expect(at(0)).toEqual([0, 0, 0]);
  values.record(90, 29_999);
  values.record(30, 30_000);
  expect(at(30_000)).toEqual([60, 90, 4]);
  expect(at(40_000)).toEqual([60, 90, 3]);
  expect(at(59_999).slice(0, 2)).toEqual([60, 90]);
  expect(at(60_000)).toEqual([30, 30, 1]);
  values.record(5, 60_000);
  expect(at(120_000)).toEqual([0, 0, 0]);
});
