import { test } from "bun:test";
import { modelTest, NO_TEST_TIMEOUT, runHistory } from "../../../../base/testing/model.ts";
import { migrationModel } from "./testing/migration-histories.ts";

modelTest("a copy follows its source's migrations, and readers keep a whole table", migrationModel(), {
  seeds: 15,
  longSeeds: 100,
  mustReach: ["rebuilt", "read during a rebuild", "paused", "killed", "retried", "rolled back", "raced with a commit"],
});

test(
  "a task that starts before the paused record of an earlier one skips nothing in between",
  () => {
    const setup = {
      routing: "none",
      catalog: "plain",
      hasSchemas: false,
      hasTransforms: false,
      partitions: 1,
      partitionBy: "",
    };
    const write = (row) => ({ kind: "write", row });
    const read = (count) => ({ kind: "read", partition: 0, count });
    const commit = { kind: "commit", partition: 0, during: "nothing" };
    const steps = [
      ...[write(1), { kind: "migrate", migration: "key type", readsAgain: false }, write(4), write(8), write(5)],
      ...[read(8), write(5), commit, { kind: "repeat", count: 4 }, read(9), write(3), commit],
      ...[{ kind: "rebalance", tasks: 1 }, read(10)],
    ];
    return runHistory(migrationModel(), { setup, steps });
  },
  NO_TEST_TIMEOUT,
);
