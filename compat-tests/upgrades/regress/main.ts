/** `npm run regress -- COMMIT`: shows what gets worse for a user of that release who only upgrades. See README.md. */
import { parseArgs } from "node:util";
import { messageOf } from "../../../base/message-of.ts";
import { cache, folder, temporary } from "../../../tests/harness/place.ts";
import { describePlan, planOf } from "./plan.ts";
import { buildCommit, buildWorkingTree } from "./programs.ts";
import { canRunSeeds, runSeed } from "./run-seed.ts";
import { comparisonTable, regressionsIn, uncomparedSteps } from "./verdict.ts";

const USAGE = "Usage: npm run regress -- BASELINE_COMMIT [CANDIDATE_COMMIT] [--seeds 1,2,3,4] [--rounds 2]";

function positive(flag: string, text: string): number {
  if (!/^[1-9]\d*$/.test(text)) throw new Error(`${flag} takes positive integers, not "${text}"\n${USAGE}`);
  return Number(text);
}

async function main(): Promise<number> {
  if (process.argv.includes("--help")) {
    console.log(USAGE);
    return 0;
  }
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: { seeds: { type: "string", default: "1,2,3,4" }, rounds: { type: "string", default: "2" } },
  });
  const [baselineName, candidateName] = positionals;
  if (baselineName === undefined || positionals.length > 2) throw new Error(USAGE);
  const plans = values.seeds.split(",").map((seed) => planOf(positive("--seeds", seed)));
  const rounds = positive("--rounds", values.rounds);
  if (!canRunSeeds())
    throw new Error("This needs root on Linux, loop devices, btrfs, and `npm run compat:setup -- --long`");
  const tree = temporary("candidate");
  process.once("exit", tree.remove);
  for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(2));
  const baseline = await buildCommit(baselineName);
  const candidate = await (candidateName === undefined ? buildWorkingTree(tree.path) : buildCommit(candidateName));
  const logs = temporary("logs", folder(cache, "regress")).path;
  console.log(`The nodes' logs go to ${logs}`);
  const regressions: string[] = [];
  const gaps: string[] = [];
  let hasEmptySeed = false;
  for (const plan of plans) {
    console.log(`\n${describePlan(plan)}`);
    const days = await runSeed(plan, { baseline, candidate, rounds, logs });
    console.log(comparisonTable(days, [baselineName, candidateName ?? "this tree"]));
    regressions.push(...regressionsIn(days).map((text) => `  seed ${plan.seed}, ${text}`));
    const uncompared = uncomparedSteps(days);
    if (uncompared.length > 0) gaps.push(`seed ${plan.seed} (${uncompared.join(", ")})`);
    hasEmptySeed ||= plan.steps.every((step) => uncompared.includes(step));
  }
  if (regressions.length === 0) console.log(`\nNothing is clearly worse than in ${baselineName}.`);
  else console.log(`\nWorse than ${baselineName}:\n${regressions.join("\n")}`);
  if (gaps.length > 0)
    console.log(`Incomplete: ${baselineName} failed, so no costs were compared in ${gaps.join("; ")}.`);
  if (regressions.length > 0) return 1;
  return hasEmptySeed ? 2 : 0;
}

process.exitCode = await main().catch((error) => {
  console.error(messageOf(error));
  return 2;
});
