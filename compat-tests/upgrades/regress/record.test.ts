/** The gate finds the regressions that releases are known to have, and none between a release and itself. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { isLong, longOnly } from "../../../base/testing/long.ts";
import { cache, folder, temporary } from "../../../tests/harness/place.ts";
import {
  hasCommit,
  RELEASE_0_7,
  RELEASE_0_8,
  RELEASE_0_9,
  RELEASE_1_0_RC_1,
  RELEASED_COMMITS,
} from "../../../tests/harness/releases.ts";
import { planOf } from "./plan.ts";
import { buildCommit, buildWorkingTree } from "./programs.ts";
import { canRunSeeds, runSeed } from "./run-seed.ts";
import { comparisonTable, regressionsIn, uncomparedSteps } from "./verdict.ts";

// Two builds, the used state, and two rounds.
setDefaultTimeout(3_000_000);
const longTest = longOnly(test.skipIf(isLong && !(canRunSeeds() && hasCommit(RELEASE_0_7))));

/** Without the features that 0.7 and 0.8 lack in part. */
function basicPlan(seed) {
  const features = ["isOfInit", "hasDeleteDelay", "hasTiering", "hasShareGroup", "hasCapture", "hasBudget"];
  return { ...planOf(seed), ...Object.fromEntries(features.map((feature) => [feature, false])) };
}

async function regressions(older, newer, plan, rounds) {
  const tree = temporary("candidate");
  using _ = { [Symbol.dispose]: tree.remove };
  const baseline = await buildCommit(older);
  const candidate = await (newer === "this tree" ? buildWorkingTree(tree.path) : buildCommit(newer));
  const logs = temporary("logs", folder(cache, "regress")).path;
  const days = await runSeed(plan, { baseline, candidate, rounds, logs });
  console.log(comparisonTable(days, [older, newer]));
  return [...regressionsIn(days), ...uncomparedSteps(days).map((step) => `not compared: ${step}`)];
}

longTest("0.9 replays less, writes more, stalls and fills a disk", async () => {
  const found = await regressions(RELEASE_0_8, RELEASE_0_9, basicPlan(1), 1);
  expect(found).toContain("traffic: records missing in the replay");
  expect(found).toContain("traffic: written, MiB");
  expect(found).toContain("traffic: third longest turn, CPU ms");
  expect(found).toContain("day: least free space, MiB");
});

longTest("0.8 loses records with acks=1, and copies whole replicas", async () => {
  const found = await regressions(RELEASE_0_7, RELEASE_0_8, basicPlan(4), 1);
  expect(found).toContain("cuts: records lost with acks=1");
  expect(found).toContain("restart: replicated, MiB");
});

longTest("1.0.0-rc.1 gives new producers a permanent error under a full budget", async () => {
  expect(await regressions(RELEASE_0_9, RELEASE_1_0_RC_1, planOf(1), 1)).toContain("budget: clients' errors");
});

longTest("this tree is not worse than the last release", async () => {
  expect(await regressions(RELEASED_COMMITS.at(-1), "this tree", planOf(3), 2)).toEqual([]);
});

longTest("a release is not worse than itself", async () => {
  expect(await regressions(RELEASE_0_9, RELEASE_0_9, planOf(3), 2)).toEqual([]);
});
