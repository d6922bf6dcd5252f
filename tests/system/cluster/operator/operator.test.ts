import { test } from "bun:test";
import { isLong, seedCount } from "../../../../base/testing/long.ts";
import { modelTest, NO_TEST_TIMEOUT, runHistory } from "../../../../base/testing/model.ts";
import { operatorModel } from "./model.ts";

const timeoutMs = 900_000;

// A history takes about a minute. This one is known to be hard, and only the long run has seeds.
test(
  "an address move keeps a second disk, and neither a cancel nor an interrupted grow leaves a setting",
  () => {
    const steps = [
      { kind: "add-disk", node: 2, interruption: null },
      { kind: "move-address", node: 2, interruption: null },
      { kind: "forget-disks", node: 2, interruption: null },
      { kind: "lose-disk", node: 2, interruption: null },
      { kind: "reassign", node: 2, end: "target dies", interruption: null },
      { kind: "grow", interruption: { signal: "SIGKILL", afterMs: 700 } },
    ];
    return runHistory(operatorModel, { setup: { isGrown: false }, steps }, { timeoutMs });
  },
  NO_TEST_TIMEOUT,
);

if (isLong || process.env.MODEL_SEED || process.env.MODEL_SEEDS) {
  modelTest("an operator's procedures compose", operatorModel, { seeds: seedCount(1, 12), timeoutMs });
}
