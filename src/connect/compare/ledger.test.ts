import { expect, test } from "bun:test";
import { modelTest } from "../../../base/testing/model.ts";
import { Ledger } from "./ledger.ts";

/** Each round is [source rows, copy rows], and a row is "key:first:second". */
async function outcomeOf(...rounds) {
  const ledger = new Ledger();
  const rowOf = (text) => {
    const [key, ...cells] = text.split(":");
    return { key: key || null, cells: cells.map((cell) => (cell === "NULL" ? null : cell)) };
  };
  const outcomes = [];
  for (const [source, copy] of rounds) {
    ledger.add("source", source.map(rowOf));
    ledger.add("copy", copy.map(rowOf));
    outcomes.push(await ledger.endRound(100));
  }
  ledger.close();
  const { differences, busyCount } = outcomes.at(-1);
  return [
    ...differences.map(({ key, kind, columns }) => `${key} ${kind} ${columns}`.trim()),
    ...Array(busyCount).fill("busy"),
  ];
}

test("each kind of difference is named", async () => {
  const source = ["a:1:1", "b:1:1", "c:1:", "e:1:1", ":x", ":x"];
  const copy = ["a:1:1", "c:1:NULL", "d:1:1", "e:1:1", "e:1:1", ":x"];
  expect(await outcomeOf([source, copy])).toEqual([
    "null repeated",
    "b missing",
    "c changed 1",
    "d extra",
    "e repeated",
  ]);
});

test("a copy that is behind or ahead is right, and one that stands still is not", async () => {
  expect(await outcomeOf([["a:2"], ["a:1"]], [["a:3"], ["a:2"]])).toEqual([]);
  expect(await outcomeOf([[], ["a:1"]], [["a:1"], ["a:2"]])).toEqual([]);
  expect(await outcomeOf([["a:2"], ["a:1"]], [["a:3"], ["a:1"]])).toEqual(["a changed 0"]);
});

test("a counter that never rests does not hide a wrong column beside it", async () => {
  expect(await outcomeOf([["a:2:x"], ["a:1:x"]], [["a:4:x"], ["a:3:x"]])).toEqual(["busy"]);
  expect(await outcomeOf([["a:2:x"], ["a:1:y"]], [["a:4:x"], ["a:3:y"]])).toEqual(["a changed 1"]);
});

modelTest(
  "under writes, exactly the corrupted rows are reported",
  {
    generate: (dice) => ({
      setup: { corrupted: Array.from({ length: dice.below(3) }, () => 20 + dice.below(5)) },
      steps: Array.from({ length: 60 }, () => ({
        key: dice.below(20),
        deletes: dice.below(4) === 0,
        lag: dice.below(8),
      })),
    }),
    async run({ setup, steps }, { count }) {
      const stateAfter = (length) => {
        const rows = new Map(Array.from({ length: 25 }, (_, key) => [key, 0]));
        for (const [at, { key, deletes }] of steps.slice(0, Math.max(0, length)).entries()) {
          if (deletes) rows.delete(key);
          else rows.set(key, at + 1);
        }
        return rows;
      };
      const texts = (rows) => [...rows].map(([key, value]) => `${key}:${value}`);
      const rounds = [10, 25, 40, steps.length, steps.length + 8].map((length, round) => {
        const copy = stateAfter(round === 4 ? length : length - (steps[length - 1]?.lag ?? 0));
        for (const key of setup.corrupted) copy.set(key, -1);
        return [texts(stateAfter(length)), texts(copy)];
      });
      if ((await outcomeOf(rounds[0])).length > setup.corrupted.length) count("a lag looked like a difference");
      expect(await outcomeOf(...rounds)).toEqual([...new Set(setup.corrupted)].sort().map((key) => `${key} changed 0`));
    },
  },
  { seeds: 30, longSeeds: 30, mustReach: ["a lag looked like a difference"] },
);
