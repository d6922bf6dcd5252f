/** Runs examples/shop for several minutes, and checks that none of its programs keeps growing. */
import { describe, expect, test } from "bun:test";
import { isLong, LONG_ONLY } from "../../../base/testing/long.ts";
import { NO_TEST_TIMEOUT, type RunContext, runHistory } from "../../../base/testing/model.ts";
import { canRunShop, expectNoNewFault, HISTORY_TIMEOUT_MS, installShop } from "./fixture.ts";
import { growthIn, sampleUsage } from "./resources.ts";

describe.skipIf(!isLong || process.platform !== "linux" || !canRunShop)("the shop", () => {
  const start = installShop();

  test(
    `levels off in memory and descriptors, under writes and lost connections ${LONG_ONLY}`,
    async () => {
      const soak = async (_: unknown, context: RunContext) => {
        const run = await start(context);
        const samples = [];
        for (let round = 1; round <= 18; round++) {
          // Every client loses all its connections, and no program but nginx starts afresh.
          await run.writes.during(run.shop.kill("nginx").then(() => Bun.sleep(6_000)));
          await run.settle(`round ${round}`);
          samples.push(sampleUsage(run.shop));
        }
        console.table(samples.map((all) => Object.values(all).map((each) => `${each.megabytes}/${each.descriptors}`)));
        expectNoNewFault(run);
        expect(growthIn(samples)).toEqual([]);
      };
      const history = { setup: null, steps: [] };
      await runHistory({ generate: () => history, run: soak }, history, { timeoutMs: HISTORY_TIMEOUT_MS });
    },
    NO_TEST_TIMEOUT,
  );
});
