/** The disk budget's cluster model, and histories of its known faults. */
import { test } from "bun:test";
import { isLong } from "../../../base/testing/long.ts";
import { modelTest, runHistory } from "../../../base/testing/model.ts";
import { clusterBudgetModel } from "./cluster-model.ts";

const usual = { protocol: "eager", backlogReplicas: 3, minAgeMs: 0, hasAssignedReader: false };
const wait = { kind: "wait", ms: 45_000 };
const [stopGroups, join, toggleConsole] = ["stopGroups", "join", "toggleConsole"].map((kind) => ({ kind }));
const slowReader = [
  { kind: "wait", ms: 20_000 },
  { kind: "readSlowly", ms: 45_000 },
];
const known = [
  ["a leader has room, and its followers have none", { backlogReplicas: 2 }, [stopGroups, wait, wait]],
  ["stopped groups fill it, and new connections write to other topics", {}, [stopGroups, wait, wait]],
  ["a new group reads at the end, and has not committed", { minAgeMs: 10_000 }, [toggleConsole, wait, wait]],
  ["a second member joins", {}, [wait, join, wait]],
  ["members with one client id join", { sharesClientId: true }, [wait, join, join, wait]],
  ["a slow reader has the client id of a member at each broker", { sharesClientId: true }, [join, join, ...slowReader]],
  ["a slow reader has the client id of a standby", { sharesClientId: true }, [join, join, join, ...slowReader]],
  ["a reader follows the leaders", { hasAssignedReader: true }, [wait, { kind: "elect", topic: "orders" }]],
];

test.each(isLong ? known : known.slice(0, 1))(
  "the budget holds if %s",
  (_, setup, steps) => runHistory(clusterBudgetModel, { setup: { ...usual, ...setup }, steps }, { timeoutMs: 300_000 }),
  300_000,
);

modelTest(
  "the budget of a cluster deletes no unread record, keeps the ISRs, and says why writes wait",
  clusterBudgetModel,
  {
    seeds: 1,
    longSeeds: 25,
    timeoutMs: 300_000,
    mustReach: isLong ? ["rejected", "named", "elected"] : [],
  },
);
