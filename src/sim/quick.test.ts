/**
 * For `npm test`: one seed of each simulation whose own tests take too long. Most run
 * in one child process, which compiles the broker once.
 */
import { afterAll, expect, test } from "bun:test";
import { Dice } from "../../base/testing/dice.ts";
import { NO_TEST_TIMEOUT, runHistory } from "../../base/testing/model.ts";
import { SeedProcess } from "../../tools/simulator/seed-process.ts";
import { mistakesModel } from "./mistakes/model.ts";

const simulator = new SeedProcess("cluster");
afterAll(() => simulator.stop());

test.each([
  ["node", 7],
  ["cluster", 1],
  ["balancer", 4],
  ["tiered", 14],
  ["zookeeper", 13],
] as const)(
  "%s: seed %d holds",
  async (kind, seed) => expect((await simulator.run(seed, [], kind)).violation).toBeNull(),
  NO_TEST_TIMEOUT,
);

test(
  "operators' mistakes: seed 7 holds",
  () => {
    const model = mistakesModel(null);
    return runHistory(model, model.generate(new Dice(7, "history")), { seed: 7 });
  },
  NO_TEST_TIMEOUT,
);
