/** Histories in which a fault hits a whole machine. A machine has one to three nodes. */
import type { Dice } from "../../../base/testing/dice.ts";
import { type History, stepsOf } from "../../../base/testing/model.ts";

export interface Shape {
  /** How many nodes each machine has. The first nodes of the first three are the voters. */
  readonly nodes: readonly number[];
  readonly isDynamic: boolean;
}

/** `machine` is the id of its first node. */
export type Step = { readonly machine: number } & (
  | {
      readonly kind: "clock";
      readonly days: number;
      /** These machines lose power when the clock jumps, and start again in this order, some seconds apart. */
      readonly restarts?: readonly number[];
    }
  /** Cuts its link to one other machine, or else to all. */
  | { readonly kind: "cut"; readonly from?: number | undefined }
  | { readonly kind: "powerLoss" }
  | { readonly kind: "lostDisk" }
);

export function generate(dice: Dice): History<Shape, Step> {
  const nodes = Array.from({ length: dice.pick([3, 3, 3, 4]) }, () => dice.pick([1, 1, 2, 3]));
  const ids = nodes.map((_, n) => n + 1);
  const machine = (): number => dice.pick(ids);
  const clock = (): Step => {
    const restarts = dice.shuffled(ids).slice(0, dice.pick([0, 1, ids.length]));
    return { kind: "clock", machine: machine(), days: dice.pick([8, 30, -30]), restarts };
  };
  const cut = (): Step => {
    const [one = 1, other] = dice.shuffled(ids);
    return { kind: "cut", machine: one, from: dice.chance(0.5) ? other : undefined };
  };
  const steps = stepsOf<Step>(dice, 4, [
    [3, clock],
    [3, cut],
    [2, () => ({ kind: "powerLoss", machine: machine() })],
    [2, () => ({ kind: "lostDisk", machine: machine() })],
  ]);
  return { setup: { nodes, isDynamic: dice.chance(0.5) }, steps };
}
