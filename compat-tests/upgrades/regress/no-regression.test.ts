/** The gate finds no regression in this tree, and none between a release and itself. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { isLong, longOnly } from "../../../base/testing/long.ts";
import { hasCommit, RELEASE_0_9, RELEASED_COMMITS } from "../../../tests/harness/releases.ts";
import { planOf } from "./plan.ts";
import { regressionsBetween } from "./regressions-between.ts";
import { canRunSeeds } from "./run-seed.ts";

// Two builds, the used state, and two rounds.
setDefaultTimeout(3_000_000);
const longTest = longOnly(test.skipIf(isLong && !(canRunSeeds() && hasCommit(RELEASE_0_9))));

longTest("this tree is not worse than the last release", async () => {
  expect(await regressionsBetween(RELEASED_COMMITS.at(-1), "this tree", planOf(3), 2)).toEqual([]);
});

longTest("a release is not worse than itself", async () => {
  expect(await regressionsBetween(RELEASE_0_9, RELEASE_0_9, planOf(3), 2)).toEqual([]);
});
