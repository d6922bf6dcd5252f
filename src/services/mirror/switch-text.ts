/** How the command and the console show a switch, and the differences between two clusters. */

import { isoTime } from "../../common/json/iso-time.ts";
import type { RecoveryPointStatus, StateDifference, SwitchDescription, SwitchStage } from "./types.ts";

const stages: Readonly<Record<SwitchStage, string>> = {
  checking: "waiting for the copy, for open transactions and for groups. The source is still writable",
  demoting: "making the source read-only, and copying its last records",
  promoting: "making the topics writable here. The source is read-only",
  reversing: "starting the mirror back. The topics are writable here",
};

export const isCancellable = ({ stage }: SwitchDescription): boolean => stage === "checking" || stage === "demoting";

export const switchText = ({ stage, isRunning }: SwitchDescription): string =>
  isRunning ? `A switch is ${stages[stage]}.` : `A switch has stopped while ${stages[stage]}. Run it again.`;

export const differenceStates: Readonly<Record<StateDifference["state"], string>> = {
  missing: "only on the source",
  extra: "only here",
  different: "differs",
  unknown: "not compared",
};

export function pointText({ timeMs, ageSeconds, problem }: RecoveryPointStatus): string {
  const point = timeMs === null ? "none yet" : `${isoTime(timeMs)}, ${ageSeconds} s old`;
  return problem === null ? point : `${point}. ${problem}`;
}
