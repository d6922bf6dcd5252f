/** Histories of ordinary life: nothing breaks, and every interruption is planned or shorter than a broker's session. */
import type { Dice } from "../../../base/testing/dice.ts";
import { type History, stepsOf } from "../../../base/testing/model.ts";
import type { Setup } from "../mistakes/history.ts";
import { voterIdsOf } from "../mistakes/machines.ts";

export const MONTH_MS = 30 * 86_400_000;

export interface Shape extends Setup {
  readonly replicas: number;
  readonly minIsr: number;
  readonly hasUncleanElections?: boolean;
  /** The partitions of a compacted topic that the cleaner works on every few seconds. Each has about 400 KB. */
  readonly compactedPartitions?: number;
  /** The disks are 70 % full once that topic has its keys. */
  readonly hasTightDisks?: boolean;
  /** The brokers are connected by links of this speed, on which a small log takes as long to copy as a large one. */
  readonly linkBytesPerSecond?: number;
  /** One node's clock is wrong from the first startup, and is corrected before the first step. */
  readonly wrongClock?: { readonly node: number; readonly byMs: number } | undefined;
}

/** Nodes are named by their ids. */
export type Step =
  /** Its packets to the other nodes vanish, or theirs to it, or both. Clients still reach it. */
  | { readonly kind: "cut"; readonly node: number; readonly ms: number; readonly lost: "out" | "in" | "both" }
  /** Other nodes do not reach its broker port, but it reaches the controller. */
  | { readonly kind: "blockedPort"; readonly node: number; readonly ms: number }
  | { readonly kind: "pause"; readonly node: number; readonly ms: number }
  | { readonly kind: "restart"; readonly node: number; readonly downMs: number }
  /** With `apartMs`, the operator waits that long between two nodes, and does not look at the ISRs. */
  | { readonly kind: "rollingRestart"; readonly downMs: number; readonly apartMs?: number | undefined }
  /** The replicas of each topic's first partition move on by one broker. */
  | { readonly kind: "move" }
  /** Its clock jumps, and NTP corrects it after `ms`. With `restarts`, the node starts with that clock. */
  | {
      readonly kind: "clock";
      readonly node: number;
      readonly byMs: number;
      readonly ms: number;
      readonly restarts?: boolean;
    };

export function generate(dice: Dice): History<Shape, Step> {
  const size = dice.pick([1, 2, 3, 3, 3, 4, 5]);
  const hasDedicatedControllers = size > 1 && dice.chance(0.3);
  const hasOneController = hasDedicatedControllers && (size <= 3 || dice.chance(0.5));
  const nodes: Setup = { size, hasDedicatedControllers, hasOneController, isDynamic: dice.chance(0.5), directories: 1 };
  const brokers = size - (hasDedicatedControllers ? voterIdsOf(nodes).length : 0);
  const replicas = Math.min(brokers, dice.pick([1, 2, 3, 3, 3]));
  const node = (): number => dice.between(1, size);
  const shortMs = (): number => dice.between(500, 5_000);
  // A single node has no other clock to compare with, so only a small step of its clock is ordinary.
  const byMs = (): number => dice.pick([-1, 1]) * (size === 1 ? 5_000 : dice.pick([40_000, MONTH_MS, MONTH_MS]));
  const setup: Shape = {
    ...nodes,
    replicas,
    minIsr: Math.min(replicas, dice.pick([1, 2])),
    hasUncleanElections: dice.chance(0.4),
    compactedPartitions: dice.pick([0, 0, 3]),
    hasTightDisks: dice.chance(0.5),
    wrongClock: dice.chance(0.25) ? { node: node(), byMs: byMs() } : undefined,
  };
  const downMs = (): number => dice.pick([0, 4_000]);
  const steps = stepsOf<Step>(dice, 6, [
    [4, () => ({ kind: "cut", node: node(), ms: shortMs(), lost: dice.pick(["out", "in", "both"] as const) })],
    [1, () => ({ kind: "blockedPort", node: node(), ms: dice.between(3_000, 8_500) })],
    [3, () => ({ kind: "pause", node: node(), ms: shortMs() })],
    [3, () => ({ kind: "restart", node: node(), downMs: downMs() })],
    [1, () => ({ kind: "rollingRestart", downMs: downMs(), apartMs: dice.pick([undefined, 6_000]) })],
    [1, () => ({ kind: "move" })],
    [3, () => ({ kind: "clock", node: node(), byMs: byMs(), ms: 2 * shortMs(), restarts: dice.chance(0.4) })],
  ]);
  return { setup, steps };
}
