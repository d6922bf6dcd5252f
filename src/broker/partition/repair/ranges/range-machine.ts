/** The decisions of one range repair, as a pure function of its state and an event. `RangeRepair` performs them. */
import { assert, unreachable } from "../../../../../base/assert.ts";
import { describeObstacle, type Obstacle } from "./attempt.ts";

/** About 3 s, in which the other replicas survey their own damage, and learn of new offsets. */
const FAILURES_BEFORE_COPY = 6;

export interface RangeState {
  /** "lost": only an operator can go on. */
  readonly phase: "repairing" | "waiting" | "lost" | "stopped";
  /** What it waits for. */
  readonly reason?: string;
  /** The attempts since the log was last valid. */
  readonly failures: number;
  readonly hasRequestedCopy: boolean;
  /** The last segment that was replaced had no bad batch. */
  readonly wasAllValid: boolean;
}

export type RangeEvent =
  | { readonly type: "blocked"; readonly obstacle: Obstacle; readonly copyHelps: boolean; readonly isLeader: boolean }
  /** `hasMinIsrWithout`: the partition accepts all writes without this replica. */
  | { readonly type: "failed"; readonly message: string; readonly hasMinIsrWithout: boolean }
  | { readonly type: "replaced"; readonly wasAllValid: boolean }
  /** "recurring": rewrites find no bad batch, and yet do not end the errors. */
  | { readonly type: "retry" | "recurring" | "valid" | "stop" };

export type RangeEffect = "report" | "requestCopy" | "withdrawCopy" | "acceptWrites" | "surveyAgain" | "resumeService";

type RangeStep = readonly [state: RangeState, ...effects: RangeEffect[]];

export const REPAIRING: RangeState = { phase: "repairing", failures: 0, hasRequestedCopy: false, wasAllValid: false };

export function stepRange(state: RangeState, event: RangeEvent): RangeStep {
  assert(!state.hasRequestedCopy || state.phase !== "repairing", "a request for a whole copy ends with its cause");
  if (state.phase === "stopped") return [state];
  const { failures, wasAllValid } = state;
  const withdrawal: RangeEffect[] = state.hasRequestedCopy ? ["withdrawCopy"] : [];
  switch (event.type) {
    case "blocked": {
      const { kind } = event.obstacle;
      const isDue = failures + 1 >= FAILURES_BEFORE_COPY;
      // A copy needs space too, but a leader first hands its readers over to a valid replica.
      if ((kind !== "space" || event.isLeader) && event.copyHelps) return isDue ? requestCopy(state) : [state];
      if (kind === "space" || kind === "silence")
        return isDue ? wait(state, describeObstacle(event.obstacle)) : [state];
      const reason = "an operator, because no other copy can replace them: run odradek salvage";
      return [...wait({ ...state, hasRequestedCopy: false }, reason, "lost"), "acceptWrites", ...withdrawal];
    }
    case "failed":
      if (failures < FAILURES_BEFORE_COPY) return [state];
      return event.hasMinIsrWithout ? requestCopy(state) : wait(state, `the end of this error: ${event.message}`);
    case "replaced":
      return [{ ...state, wasAllValid: event.wasAllValid }];
    case "retry": {
      // An I/O error may pass, so such a segment is surveyed again, at doubling intervals.
      const next = { ...state, failures: failures + 1 };
      return Number.isInteger(Math.log2(next.failures)) ? [next, "surveyAgain"] : [next];
    }
    case "recurring":
      return requestCopy(state);
    case "valid":
      return [{ ...REPAIRING, wasAllValid }, ...withdrawal, "resumeService"];
    case "stop":
      return [{ ...state, phase: "stopped" }];
    default:
      return unreachable(event);
  }
}

function wait(state: RangeState, reason: string, phase: "waiting" | "lost" = "waiting"): RangeStep {
  return state.reason === reason ? [state] : [{ ...state, phase, reason }, "report"];
}

function requestCopy(state: RangeState): RangeStep {
  return [...wait({ ...state, hasRequestedCopy: true }, "a copy of the whole replica"), "requestCopy"];
}
