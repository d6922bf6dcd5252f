/** The gate finds the regressions that releases are known to have. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { isLong, longOnly } from "../../../base/testing/long.ts";
import { hasCommit, RELEASE_0_7, RELEASE_0_8, RELEASE_0_9, RELEASE_1_0_RC_1 } from "../../../tests/harness/releases.ts";
import { planOf } from "./plan.ts";
import { regressionsBetween } from "./regressions-between.ts";
import { canRunSeeds } from "./run-seed.ts";

// Two builds, the used state, and two rounds.
setDefaultTimeout(3_000_000);
const longTest = longOnly(test.skipIf(isLong && !(canRunSeeds() && hasCommit(RELEASE_0_7))));

/** Without the features that 0.7 and 0.8 lack in part. */
function basicPlan(seed) {
  const features = ["isOfInit", "hasDeleteDelay", "hasTiering", "hasShareGroup", "hasCapture", "hasBudget"];
  return { ...planOf(seed), ...Object.fromEntries(features.map((feature) => [feature, false])) };
}

longTest("0.9 replays less, writes more, stalls and fills a disk", async () => {
  const found = await regressionsBetween(RELEASE_0_8, RELEASE_0_9, basicPlan(1), 1);
  expect(found).toContain("traffic: records missing in the replay");
  expect(found).toContain("traffic: written, MiB");
  expect(found).toContain("traffic: third longest turn, CPU ms");
  expect(found).toContain("day: least free space, MiB");
});

longTest("0.9 skips a row that a sink's table rejects", async () => {
  const found = await regressionsBetween(RELEASE_1_0_RC_1, RELEASE_0_9, planOf(3), 1);
  expect(found).toContain("day: differences in the sink's table");
});

longTest("0.8 loses records with acks=1, and copies whole replicas", async () => {
  const found = await regressionsBetween(RELEASE_0_7, RELEASE_0_8, basicPlan(4), 1);
  expect(found).toContain("cuts: records lost with acks=1");
  expect(found).toContain("restart: replicated, MiB");
});

longTest("1.0.0-rc.1 gives new producers a permanent error under a full budget", async () => {
  expect(await regressionsBetween(RELEASE_0_9, RELEASE_1_0_RC_1, planOf(1), 1)).toContain("budget: clients' errors");
});
