import { expect, test } from "bun:test";
import { compareRounds, comparisonTable, regressionsIn } from "./verdict.ts";

const day = (counts, failure = null) => ({ counts: { day: counts }, notes: [], failure });
const round = (measure, before, after) => [day({ [measure]: before }), day({ [measure]: after })];

test.each([
  ["written", 108, 250, "WORSE"],
  ["written", 108, 130, ""],
  ["written", 1, 10, ""],
  ["written", 250, 108, "better"],
  ["replayed", 1_800, 0, "WORSE"],
  ["replayed", 0, 1_800, "better"],
  ["freeSpace", 161, 1, "WORSE"],
  ["thirdTurn", 20, 200, "WORSE"],
  ["lost", 0, 1, "WORSE"],
  ["lost", 0, 0, ""],
])("%s from %d to %d is '%s'", (measure, before, after, verdict) => {
  expect(compareRounds([round(measure, before, after)])).toMatchObject([{ measure, verdict }]);
});

test("a cost must be worse in every round, and a guarantee in one", () => {
  expect(regressionsIn([round("cpu", 10, 90), round("cpu", 10, 10)])).toEqual([]);
  expect(regressionsIn([round("cpu", 10, 90), round("cpu", 10, 90)])).toEqual(["day: CPU time, s"]);
  expect(regressionsIn([round("lost", 0, 1), round("lost", 0, 0)])).toEqual(["day: records lost with acks=all"]);
});

test("a failed baseline excuses neither a failure nor a loss", () => {
  const failed = day({}, "purge: the disk is full");
  expect(regressionsIn([[failed, failed]])).toEqual(["failed in purge: the disk is full"]);
  expect(regressionsIn([[failed, day({ lost: 1, cpu: 90 })]])).toEqual(["day: records lost with acks=all"]);
});

test("a count that could not be measured is an error", () => {
  expect(() => compareRounds([round("memory", 100, null)])).toThrow("no valid count of memory");
});

test("the table has each round's counts, and says what was not compared", () => {
  const rounds = [round("cpu", 10, 90), [day({ cpu: 9.6 }, "cuts: no leader"), day({ cpu: 100 })]];
  expect(comparisonTable(rounds, ["old", "new"]).split("\n")).toEqual([
    "step  count           old      new",
    "day   CPU time, s  10, 10  90, 100  WORSE",
    "old failed, so its further steps are not compared, in cuts: no leader",
  ]);
});
