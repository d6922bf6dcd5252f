import { expect, test } from "bun:test";
import { clockReading, explainClocksAmong, explainClocksFromHere } from "./clocks.ts";

const HOUR_MS = 3_600_000;
const messages = (explanations) => explanations.map(({ message }) => message);

test("a slow response is no wrong clock", () => {
  const readings = [clockReading(1, 0, 0, HOUR_MS), clockReading(2, HOUR_MS, 0, HOUR_MS), clockReading(3, 0, 0, 0)];
  expect([explainClocksFromHere(readings), explainClocksAmong(readings)]).toEqual([[], []]);
});

test("the one wrong clock of three is named, also if it is the reader's", () => {
  const readings = [clockReading(1, 0, 0, 0), clockReading(2, -300_000, 0, 4), clockReading(3, -300_000, 0, 5)];
  expect(messages(explainClocksAmong(readings))).toEqual(["The clock of node 1 is 5 min ahead of that of node 3"]);
});

test("a node is named once, and a single node can only be compared with the reader", () => {
  const readings = [clockReading(1, -2 * HOUR_MS, 0, 1), clockReading(1, -2 * HOUR_MS, 0, 2)];
  expect(messages(explainClocksFromHere(readings))).toEqual(["The clock of node 1 is 2.0 h behind this machine's"]);
  expect(explainClocksAmong(readings)).toEqual([]);
});
