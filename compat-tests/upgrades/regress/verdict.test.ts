import { expect, test } from "bun:test";
import { compareRounds, comparisonTable, regressionsIn, uncomparedSteps } from "./verdict.ts";

const day = (counts, failure = null) => ({ counts: { day: counts }, notes: [], failure });
const round = (measure, before, after) => [day({ [measure]: before }), day({ [measure]: after })];

test.each([
  ["written", 108, 250, "WORSE"],
  ["written", 108, 130, ""],
  ["written", 1, 10, ""],
  ["written", 250, 108, "better"],
  ["unreplayed", 1_800, 1_800, "WORSE"],
  ["unreplayed", 1_800, 0, "better"],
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
  expect(regressionsIn([[day({ freeSpace: 100 }, "start: no leader"), day({ freeSpace: 10 })]])).toEqual([]);
});

test("a failed baseline leaves steps uncompared, and excuses no error of a client", () => {
  const rounds = [[day({}, "purge: full"), { ...day(), counts: { purge: {}, day: { clientErrors: 1 } } }]];
  expect([uncomparedSteps(rounds), regressionsIn(rounds)]).toEqual([["purge"], ["day: clients' errors"]]);
});

test("another kind of error than the baseline's counts, and a failed assertion in one round", () => {
  const having = (...kinds) => ({ ...day({}), kinds });
  const rounds = [having("full", "slow", "odd", "Assertion failed"), having("odd")].map((each) => [
    having("full"),
    each,
  ]);
  expect(regressionsIn(rounds)).toEqual(["new: odd", "new: Assertion failed"]);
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
