/** Faults of simulated machines with several nodes: single cases, and then random histories. */
import { test } from "bun:test";
import { eachCase } from "../../../base/testing/long.ts";
import { modelTest, NO_TEST_TIMEOUT, runHistory } from "../../../base/testing/model.ts";
import { machinesModel } from "./model.ts";

const model = machinesModel(process.env.MODEL_TRACE ? console.log : null);
const jump = { kind: "clock", machine: 1, days: 8 };

eachCase(test, {
  always: [
    { when: "its clock jumps eight days", step: jump },
    { when: "it starts first, with a wrong clock", step: { ...jump, restarts: [1, 2, 3] } },
    { when: "one of its links is cut", step: { kind: "cut", machine: 1, from: 2 } },
  ],
  long: [
    { when: "it starts last, with a wrong clock", step: { ...jump, restarts: [3, 2, 1] } },
    { when: "it is cut off", step: { kind: "cut", machine: 1 } },
    { when: "it loses its disk", step: { kind: "lostDisk", machine: 1 } },
  ],
})(
  "a machine with three of five nodes outvotes no other when $when",
  ({ step }) => runHistory(model, { setup: { nodes: [3, 1, 1], isDynamic: true }, steps: [step] }),
  NO_TEST_TIMEOUT,
);

modelTest("a fault of one machine loses nothing, and stops no other", model, { seeds: 2, longSeeds: 30 });
