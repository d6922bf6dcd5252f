/** Runs one seed of the gate for a test. */
import { cache, folder, temporary } from "../../../tests/harness/place.ts";
import { buildCommit, buildWorkingTree } from "./programs.ts";
import { runSeed } from "./run-seed.ts";
import { comparisonTable, regressionsIn, uncomparedSteps } from "./verdict.ts";

export async function regressionsBetween(older, newer, plan, rounds) {
  const tree = temporary("candidate");
  using _ = { [Symbol.dispose]: tree.remove };
  const baseline = await buildCommit(older);
  const candidate = await (newer === "this tree" ? buildWorkingTree(tree.path) : buildCommit(newer));
  const logs = temporary("logs", folder(cache, "regress")).path;
  const days = await runSeed(plan, { baseline, candidate, rounds, logs });
  console.log(comparisonTable(days, [older, newer]));
  return [...regressionsIn(days), ...uncomparedSteps(days).map((step) => `not compared: ${step}`)];
}
