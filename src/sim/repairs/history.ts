/** What can go wrong with the replicas of three nodes, as steps of a history. */
import type { Dice } from "../../../base/testing/dice.ts";
import type { History } from "../../../base/testing/model.ts";
import type { Setup } from "../mistakes/history.ts";

export const TOPICS = ["orders", "table", "__consumer_offsets", "__transaction_state"] as const;

export type Step =
  /** A node is away while keys are deleted and a transaction ends, until the others have compacted all that away. */
  (
    | { readonly kind: "absence"; readonly commits: boolean }
    /** A bit flips in a running node's segment, in a different batch on each of `nodes` nodes. */
    | { readonly kind: "rot"; readonly topic: string; readonly nodes: number }
    /** A bit flips in a file of a stopped node. */
    | { readonly kind: "flip"; readonly file: "segment" | "journal" | "metadata" | "logStarts" | "quorumState" }
    /** All replicas are corrupt. While two are being copied, the leader crashes, and may lose its last records. */
    | { readonly kind: "lastLeaderFails"; readonly loses: "power" | "records" }
    /** All nodes lose power, and each starts with another corrupt batch among those that its recovery reads. */
    | { readonly kind: "allFailToLoad" }
    | { readonly kind: "metadataRot" }
    /** For some seconds, a node's clock is 30 days ahead. */
    | { readonly kind: "wrongClock" }
    /** An operator has a replica copied again, and perhaps deletes and creates the topic during that. */
    | { readonly kind: "request"; readonly recreates: boolean }
  ) & {
    readonly victim: number;
    /** After this long, a node loses its power. It is the victim if `strikes` is 0. */
    readonly powerLoss?: { readonly afterMs: number; readonly strikes: number } | undefined;
  };

export function generate(dice: Dice): History<Setup, Step> {
  const setup: Setup = { size: 3, isDynamic: dice.chance(0.5), directories: dice.pick([1, 2] as const) };
  const steps = Array.from({ length: 4 }, (): Step => {
    const victim = dice.below(3);
    // Short delays are the likelier ones, because the repair of a range takes only a few milliseconds.
    const powerLoss = dice.chance(0.5)
      ? { afterMs: Math.floor(dice.below(120) ** 2 / 120), strikes: dice.below(3) }
      : undefined;
    const file = dice.pick(["segment", "journal", "metadata", "logStarts", "quorumState"] as const);
    return dice.pick<Step>([
      { victim, powerLoss, kind: "absence", commits: dice.chance(0.5) },
      { victim, powerLoss, kind: "rot", topic: dice.pick(TOPICS), nodes: 1 },
      { victim, powerLoss, kind: "rot", topic: "orders", nodes: dice.between(2, 3) },
      { victim, powerLoss, kind: "flip", file },
      { victim, powerLoss, kind: "request", recreates: dice.chance(0.3) },
      { victim, kind: dice.pick(["metadataRot", "wrongClock"] as const) },
    ]);
  });
  const last = dice.pick<Step | null>([
    null,
    { victim: 0, kind: "lastLeaderFails", loses: dice.pick(["power", "records"] as const) },
    { victim: dice.below(3), kind: "allFailToLoad" },
  ]);
  return { setup, steps: last === null ? steps : [...steps, last] };
}
