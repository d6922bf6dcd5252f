/** Ordinary life in simulated clusters: single cases, and then random histories. */
import { test } from "bun:test";
import { modelTest, NO_TEST_TIMEOUT, runHistory } from "../../../base/testing/model.ts";
import { MONTH_MS, type Shape, type Step } from "./history.ts";
import { ordinaryModel } from "./model.ts";

const model = ordinaryModel(process.env.MODEL_TRACE ? console.log : null);
const three: Shape = { size: 3, isDynamic: false, directories: 1, replicas: 3, minIsr: 2 };
const threeBrokers: Shape = { ...three, size: 4, hasOneController: true, hasDedicatedControllers: true };
const twoBrokers: Shape = { ...threeBrokers, size: 3, replicas: 2, minIsr: 1 };
const oneBroker: Shape = { ...twoBrokers, size: 2, replicas: 1 };
const cut = (node: number, ms: number): Step => ({ kind: "cut", node, ms, lost: "out" });

test.each<[string, Shape, Step[]]>([
  ["a leader's packets vanish for 3 s", threeBrokers, [cut(2, 3_000)]],
  [
    "each node, with the controller and the coordinators, is cut off for 5 s",
    three,
    [1, 2, 3].map((id) => cut(id, 5_000)),
  ],
  ["a leader's port is blocked for its followers", threeBrokers, [{ kind: "blockedPort", node: 2, ms: 8_500 }]],
  ["the controller starts a month behind", { ...oneBroker, wrongClock: { node: 1, byMs: -MONTH_MS } }, []],
  ["the only broker starts a month behind", { ...oneBroker, wrongClock: { node: 2, byMs: -MONTH_MS } }, []],
  ["a leader's clock jumps back by a month", three, [{ kind: "clock", node: 2, byMs: -MONTH_MS, ms: 1_000 }]],
  [
    "a node restarts a month ahead",
    { ...three, size: 2, replicas: 1, minIsr: 1 },
    [{ kind: "clock", node: 1, byMs: MONTH_MS, ms: 1_000, restarts: true }],
  ],
  [
    "a node restarts whose disk is 70 percent full of busy compacted logs",
    { ...three, compactedPartitions: 8, hasTightDisks: true },
    [{ kind: "restart", node: 3, downMs: 4_000 }],
  ],
  [
    "a busy compacted log has a rolling restart",
    { ...three, compactedPartitions: 1 },
    [{ kind: "rollingRestart", downMs: 4_000 }],
  ],
  [
    "two brokers with unclean elections restart 6 s apart",
    { ...twoBrokers, compactedPartitions: 1, hasUncleanElections: true, linkBytesPerSecond: 40_000 },
    [{ kind: "rollingRestart", downMs: 4_000, apartMs: 6_000 }],
  ],
])(
  "nothing is lost, copied or held up when %s",
  (_, setup, steps) => runHistory(model, { setup, steps }),
  NO_TEST_TIMEOUT,
);

modelTest("ordinary life costs nothing", model, {
  seeds: 5,
  longSeeds: 60,
  mustReach: ["cut", "pause", "restart", "clock"],
});
