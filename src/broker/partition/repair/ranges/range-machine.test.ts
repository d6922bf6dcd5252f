import { expect, test } from "bun:test";
import { REPAIRING, stepRange } from "./range-machine.ts";

const blocked = (kind, copyHelps, isLeader = false) => {
  return { type: "blocked", obstacle: { kind, sources: ["broker 2"] }, copyHelps, isLeader };
};
const copying = blocked("loss", true);
const failed = (hasMinIsrWithout) => ({ type: "failed", message: "EIO", hasMinIsrWithout });

test.each([
  ["a whole copy is not requested early", 4, [copying], "repairing"],
  ["a whole copy is requested at the sixth attempt", 5, [copying], "waiting report requestCopy"],
  ["a reason is reported once", 5, [copying, copying], "waiting requestCopy"],
  ["a follower waits for space", 5, [blocked("space", true)], "waiting report"],
  ["a leader without space is copied", 5, [blocked("space", true, true)], "waiting report requestCopy"],
  ["a silent source is no loss", 5, [blocked("silence", false)], "waiting report"],
  ["a loss is reported at once", 0, [blocked("loss", false)], "lost report acceptWrites"],
  ["a loss ends the copy", 5, [copying, blocked("size", false)], "lost report acceptWrites withdrawCopy"],
  ["a valid log ends the copy", 5, [copying, { type: "valid" }], "repairing withdrawCopy resumeService"],
  ["errors get a replica copied that producers do not need", 6, [failed(true)], "waiting report requestCopy"],
  ["errors leave a needed replica in the ISR", 6, [failed(false)], "waiting report"],
  ["the fourth retry surveys again", 3, [{ type: "retry" }], "repairing surveyAgain"],
  ["the fifth does not", 4, [{ type: "retry" }], "repairing"],
  ["a stopped repair does nothing", 5, [{ type: "stop" }, copying], "stopped"],
])("%s", (_, failures, events, expected) => {
  const [{ phase }, ...effects] = events.reduce(
    ([state], event) => stepRange(state, event),
    [{ ...REPAIRING, failures }],
  );
  expect([phase, ...effects].join(" ")).toBe(expected);
});
