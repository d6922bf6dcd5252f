import { expect, test } from "bun:test";
import { SentRange } from "./sent-range.ts";

test("a cut in or just before a sent range waits for 20 to 40 seconds", () => {
  const sent = new SentRange();
  sent.note(10e6, 11e6, 19_999);
  sent.note(50e6, 51e6, 20_000);
  expect([7e6, 9e6, 10.5e6, 11e6].map((at) => sent.isHitByCut(at, 39_999))).toEqual([false, true, true, false]);
  expect([10.5e6, 50.5e6].map((at) => sent.isHitByCut(at, 40_000))).toEqual([false, true]);
});
