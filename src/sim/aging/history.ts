/** Histories of a cluster that grows old: idle stretches beyond every retention and expiry, and then short stops. */
import type { Dice } from "../../../base/testing/dice.ts";
import { type History, stepsOf } from "../../../base/testing/model.ts";
import type { Setup } from "../mistakes/history.ts";

export const PROTOCOLS = ["classic", "consumer", "streams"] as const;
export type Protocol = (typeof PROTOCOLS)[number];

export interface Shape extends Setup {
  /** The classic group and the consumer group each have a second member, which reads another topic and never stops. */
  readonly hasNeighbours: boolean;
  /** Each group also has an offset in a topic whose records it has not read. */
  readonly hasUnread?: boolean;
}

export type Step =
  /** The days pass, and no client writes. */
  | { readonly kind: "idle"; readonly days: number }
  /** The application stops for some seconds. With `restartsNodes`, its coordinator loads the group meanwhile. */
  | { readonly kind: "bounce"; readonly protocol: Protocol; readonly isKill: boolean; readonly restartsNodes: boolean }
  /** The application stops, if it runs, and otherwise starts. */
  | { readonly kind: "toggle"; readonly protocol: Protocol }
  /** An operator sets the offset of an application. */
  | { readonly kind: "commit"; readonly protocol: Protocol }
  | { readonly kind: "write" }
  /** An `open` transaction stays open until the next one, and an `empty` one writes only a marker. */
  | { readonly kind: "transaction"; readonly outcome: "commit" | "abort" | "open" | "empty" }
  | { readonly kind: "takeJobs" }
  | { readonly kind: "createToken" }
  | { readonly kind: "restart"; readonly node: number; readonly isKill: boolean };

export function generate(dice: Dice): History<Shape, Step> {
  const size = dice.pick([1, 1, 3]);
  const protocol = (): Protocol => dice.pick(PROTOCOLS);
  // By default, producer ids and tokens expire after one day. Offsets, transactional ids and records do after seven.
  const days = (): number => dice.pick([2, 4, 8, 8, 30]);
  const steps = stepsOf<Step>(dice, 24, [
    [5, () => ({ kind: "idle", days: days() })],
    [4, () => ({ kind: "bounce", protocol: protocol(), isKill: dice.chance(0.2), restartsNodes: dice.chance(0.3) })],
    [2, () => ({ kind: "toggle", protocol: protocol() })],
    [1, () => ({ kind: "commit", protocol: protocol() })],
    [2, () => ({ kind: "write" })],
    [5, () => ({ kind: "transaction", outcome: dice.pick(["commit", "abort", "open", "empty"] as const) })],
    [2, () => ({ kind: "takeJobs" })],
    [1, () => ({ kind: "createToken" })],
    [2, () => ({ kind: "restart", node: dice.between(1, size), isKill: dice.chance(0.5) })],
  ]);
  return { setup: { size, isDynamic: dice.chance(0.5), directories: 1, hasNeighbours: dice.chance(0.4) }, steps };
}
