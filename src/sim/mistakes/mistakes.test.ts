/** Operators' mistakes on simulated clusters: single cases, and then random histories. */
import { test } from "bun:test";
import { modelTest, NO_TEST_TIMEOUT, runHistory } from "../../../base/testing/model.ts";
import type { Mistake, MistakeStep, Setup, Step } from "./history.ts";
import { mistakesModel } from "./model.ts";

const model = mistakesModel(process.env.MODEL_TRACE ? console.log : null);
const one: Setup = { size: 1, isDynamic: true, directories: 1 };
const fixed: Setup = { size: 3, isDynamic: false, directories: 1 };
const dynamic: Setup = { ...fixed, isDynamic: true };
const writes = (["none", "abort", "commit"] as const).map((ending): Step => ({ kind: "write", ending }));
const twoWiped: Mistake = { kind: "votersWiped", count: 2, hasOriginalIds: true };
const survivorLast = { stopsAll: true, delaysMs: [0, 0, 8_000] };

test.each<[string, Setup, Mistake, Partial<MistakeStep>]>([
  ["a combined node starts as a controller only", one, { kind: "controllerOnly" }, {}],
  ["a voter starts as a broker only", dynamic, { kind: "brokerOnly" }, { stopsAll: true }],
  ["two empty static voters start before the survivor", fixed, twoWiped, survivorLast],
  ["the same, after kill -9", fixed, twoWiped, { ...survivorLast, isKill: true }],
  ["two voters are formatted with their first ids", dynamic, twoWiped, { stopsAll: true, delaysMs: [1_000, 8_000, 0] }],
  ["the survivor runs on while they start", fixed, twoWiped, {}],
  ["a transaction index is deleted", one, { kind: "fileDeleted", file: "transactionIndex", pick: 0 }, {}],
  ["a transaction index is emptied", one, { kind: "fileEmptied", file: "transactionIndex", pick: 0 }, {}],
  ["the first segment is deleted", one, { kind: "fileDeleted", file: "segment", pick: 0 }, {}],
  ["a later segment is deleted", one, { kind: "fileDeleted", file: "segment", pick: 1 }, { isKill: true }],
  ["a new partition's directory is removed after kill -9", one, { kind: "partitionMoved", pick: 0 }, { isKill: true }],
  ["the metadata is older than the partitions", { ...one, directories: 2 }, { kind: "stale", isWholeDisk: false }, {}],
  ["a controller advertises a wrong port", dynamic, { kind: "wrongPort" }, {}],
])(
  "no record is lost when %s",
  async (_, setup, mistake, how) => {
    const step = { kind: "mistake", mistake, node: 0, isKill: false, stopsAll: false, delaysMs: [], ...how } as const;
    await runHistory(model, { setup, steps: [...writes, step] });
  },
  NO_TEST_TIMEOUT,
);

// One of the survivors is the active controller.
test.each([0, 1, 2])(
  "a quorum is recovered from a lost majority, with power losses during the recovery: survivor %d",
  (survivor) => runHistory(model, { setup: fixed, steps: [...writes, { kind: "majorityLost", survivor }] }),
  NO_TEST_TIMEOUT,
);

modelTest("every acknowledged record is back once a mistake is undone", model, {
  seeds: 6,
  longSeeds: 40,
  mustReach: ["written during a mistake"],
});
