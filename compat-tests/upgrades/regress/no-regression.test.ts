/** The gate finds no regression in this tree, and none between a release and itself. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { isLong, longOnly } from "../../../base/testing/long.ts";
import { hasCommit, RELEASED_COMMITS } from "../../../tests/harness/releases.ts";
import { planOf } from "./plan.ts";
import { regressionsBetween } from "./regressions-between.ts";
import { canRunSeeds } from "./run-seed.ts";

// Two builds, the used state, and two rounds.
setDefaultTimeout(3_000_000);
const LAST_RELEASE = RELEASED_COMMITS.at(-1);
const longTest = longOnly(test.skipIf(isLong && !(canRunSeeds() && hasCommit(LAST_RELEASE))));

longTest("this tree is not worse than the last release", async () => {
  expect(await regressionsBetween(LAST_RELEASE, "this tree", planOf(3), 2)).toEqual([]);
});

// A broken guarantee counts even if the baseline breaks it too, so the release must keep them all on this day.
longTest("the last release is not worse than itself", async () => {
  expect(await regressionsBetween(LAST_RELEASE, LAST_RELEASE, planOf(3), 2)).toEqual([]);
});
