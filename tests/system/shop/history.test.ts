/**
 * Drives examples/shop with seeded histories, and checks all its outputs and its health after each step.
 *
 * `MODEL_SEED=1 MODEL_STEPS=0,4` runs only those steps. fixture.ts says how to keep the shop's logs and data.
 */
import { describe, test } from "bun:test";
import { isLong } from "../../../base/testing/long.ts";
import { checkModel, type Model, NO_TEST_TIMEOUT } from "../../../base/testing/model.ts";
import { canRunShop, expectNoNewFault, HISTORY_TIMEOUT_MS, installShop, KNOWN_FAULTS } from "./fixture.ts";
import { generateSteps, perform, type Step } from "./steps.ts";

describe.skipIf(!canRunShop)("the shop", () => {
  const start = installShop();

  const histories: Model<null, Step> = {
    generate: (dice) => ({ setup: null, steps: generateSteps(dice, isLong ? 5 : 0) }),
    async run({ steps }, context) {
      const run = await start(context);
      for (const step of steps) {
        const began = performance.now();
        const name = await perform(step, run).catch((cause) => {
          throw new Error(`${step.kind}: ${cause.message}\n${run.shop.logs()}`, { cause });
        });
        await run.settle(name);
        console.log(`${name}: ${Math.round((performance.now() - began) / 1000)} s`);
      }
      expectNoNewFault(run);
      for (const [name, pattern] of Object.entries(KNOWN_FAULTS)) {
        if (run.faults.some((fault) => pattern.test(fault))) context.count(name);
      }
    },
  };

  test(
    "has the right outputs and a true health after each step of a history",
    async () => {
      const mustReach = Object.keys(KNOWN_FAULTS);
      await checkModel(histories, { seeds: 1, longSeeds: 1, timeoutMs: HISTORY_TIMEOUT_MS, shrinkMs: 0, mustReach });
    },
    NO_TEST_TIMEOUT,
  );
});
