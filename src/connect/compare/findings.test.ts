import { expect, test } from "bun:test";
import { modelTest } from "../../../base/testing/model.ts";
import { type Finding, isDue, nextFinding, stateOf, verdictOf } from "./findings.ts";
import { Ledger } from "./ledger.ts";

const found = (result: Finding["result"], comparedMs: number) => ({
  result,
  comparedMs,
  detail: "",
  topics: "t",
  requests: "",
});

test("repairs that do not help end, until the table has been equal again", () => {
  let finding: Finding | undefined;
  const steps = (["equal", "differs", "differs", "differs", "differs", "equal", "differs"] as const).map(
    (result, ms) => {
      finding = nextFinding(finding, found(result, ms), "auto");
      expect(stateOf("t", finding)?.state).toBe(result === "equal" ? undefined : "incomplete");
      return `${finding.repair} ${finding.equalMs}`;
    },
  );
  expect(steps).toEqual([
    "null 0",
    "requested 0",
    "requested 0",
    "exhausted 0",
    "exhausted 0",
    "null 5",
    "requested 5",
  ]);
});

test("a table is compared after the interval, and one that differs also after a request for a snapshot", () => {
  const [equal, differs] = (["equal", "differs"] as const).map((result) =>
    nextFinding(undefined, found(result, 0), "manual"),
  );
  expect([isDue(undefined, "", 0, 10), isDue(equal, "x", 9, 10), isDue(equal, "", 10, 10)]).toEqual([
    true,
    false,
    true,
  ]);
  expect([isDue(differs, "", 1, 10), isDue(differs, "x", 1, 10)]).toEqual([false, true]);
});

test("a time that a wrong clock has stored far in the future does not put the next comparison off", () => {
  const finding = nextFinding(undefined, found("equal", 1_000), "manual");
  expect([isDue(finding, "", 0, 10), isDue(finding, "", 995, 10)]).toEqual([true, false]);
});

test("only the remedy auto requests a repair, after which the table is compared without waiting", () => {
  const findings = (["auto", "keyless"] as const).map((remedy) =>
    nextFinding(undefined, found("differs", 100), remedy),
  );
  expect(findings.map((each) => `${each.repair} ${isDue(each, "", 101, 10)}`)).toEqual([
    "requested true",
    "keyless false",
  ]);
});

const round = (lastingCount: number, busyCount = 0, more = {}) => ({
  lastingCount,
  differingCount: lastingCount,
  busyCount,
  exists: true,
  lossyColumns: [],
  sourceRows: 9,
  ...more,
});

test.each([
  ["equal", [round(0, 0, { lossyColumns: [{ name: "a", isCompared: true }] })]],
  ["partial not compared: a", [round(0, 0, { lossyColumns: [{ name: "a", isCompared: false }] })]],
  ["another round", [round(0, 3), round(0, 2)]],
  ["partial 2 of its rows", [round(0, 2), round(0, 2)]],
  ["partial 1 of its rows", Array.from({ length: 10 }, (_, n) => round(0, 10 - n))],
  ["another round", Array(3).fill(round(1))],
  ["differs .* 1 row that", Array(4).fill(round(1, 1))],
  ["differs .* 9 rows that", Array.from({ length: 10 }, (_, n) => round(n))],
  ["differs .* no such table", Array(4).fill(round(9, 0, { exists: false }))],
])("the verdict is: %s (%#)", (expected, rounds) => {
  const { result = "another round", detail } = verdictOf(rounds) ?? {};
  expect(`${result} ${detail}`).toMatch(new RegExp(`^${expected}`));
});

modelTest(
  "under writes that never rest, a table differs exactly if a row is wrong",
  {
    generate: (dice) => ({
      setup: { isWrong: dice.chance(0.5), startsEmpty: dice.chance(0.3), writes: dice.pick([2, 20, 200]) },
      steps: [],
    }),
    async run({ setup }, { dice, count, defer }) {
      const [ledger, rows, rounds] = [new Ledger(), new Map<string, string[]>(), []];
      defer(() => ledger.close());
      let version = 0;
      /** Each row has a counter, and a flag that often returns to an earlier value. */
      const later = (resting: string) => {
        for (let n = 0; n < setup.writes; n++) rows.set(`${dice.below(20)}`, [`${version++}`, `${dice.chance(0.5)}`]);
        rows.delete(`${dice.below(20)}`);
        return Array.from(rows.set("resting", [resting, ""]), ([key, cells]) => ({ key, cells }));
      };
      do {
        ledger.add("source", later("right"));
        ledger.add("copy", setup.startsEmpty && rounds.length === 0 ? [] : later(setup.isWrong ? "wrong" : "right"));
        rounds.push({ ...(await ledger.endRound(0)), exists: true, lossyColumns: [] });
      } while (verdictOf(rounds) === null);
      count(verdictOf(rounds).result);
      expect(verdictOf(rounds).result === "differs").toBe(setup.isWrong);
    },
  },
  { seeds: 100, longSeeds: 2000, mustReach: ["equal", "partial", "differs"] },
);
