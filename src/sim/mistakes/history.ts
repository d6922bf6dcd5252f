/** Histories of writes, restarts and operators' mistakes. Each mistake is undone before the next step. */
import type { Dice } from "../../../base/testing/dice.ts";
import { type History, stepsOf } from "../../../base/testing/model.ts";

export interface Setup {
  /** The first three nodes are controllers and brokers. A fourth is only a broker. */
  readonly size: number;
  /** Only the first node is a controller, as always with fewer than three nodes. */
  readonly hasOneController?: boolean;
  /** The controllers are no brokers. */
  readonly hasDedicatedControllers?: boolean;
  /** The level at which the cluster is formatted. It decides the levels of the other features too. */
  readonly metadataVersion?: number;
  /** Added to every node's file. */
  readonly settings?: Readonly<Record<string, string>>;
  readonly isDynamic: boolean;
  /** With two, the partitions are spread over /data and /data2. The metadata log is in /data. */
  readonly directories: 1 | 2;
}

/** The kinds of file that are deleted, by a pattern for their paths. */
export const FILES = {
  segment: /\/(wide|lone)-\d+\/\d+\.log$/,
  index: /\/(wide|lone)-\d+\/\d+\.(index|timeindex)$/,
  transactionIndex: /\.txnindex$/,
  producerSnapshot: /\/(wide|lone)-\d+\/\d+\.snapshot$/,
  metadata: /\/__cluster_metadata-0\//,
  topLevel: /^\/data2?\/[^/]+$/,
  any: /./,
} as const;

export type Mistake =
  | { readonly kind: "controllerOnly" | "brokerOnly" | "wrongNodeId" | "wrongPort" }
  | { readonly kind: "directoriesSwapped" | "disksSwapped" | "directoryLeftOut" | "diskMissing" }
  /** A directory as it was at the node's last `restart` step, or else right after formatting. */
  | { readonly kind: "stale"; readonly isWholeDisk: boolean }
  | { readonly kind: "fileDeleted" | "fileEmptied"; readonly file: keyof typeof FILES; readonly pick: number }
  | { readonly kind: "partitionMoved"; readonly pick: number }
  /** `hasOriginalIds`: formatted with the `--initial-controllers` of the first time. */
  | { readonly kind: "votersWiped"; readonly count: 1 | 2; readonly hasOriginalIds: boolean };

export interface MistakeStep {
  readonly kind: "mistake";
  readonly mistake: Mistake;
  /** Modulo the number of nodes. */
  readonly node: number;
  readonly isKill: boolean;
  /** Whether the other nodes are stopped too. */
  readonly stopsAll: boolean;
  /** By node: how long after the mistake it starts. */
  readonly delaysMs: readonly number[];
}

export type Step =
  | { readonly kind: "write"; readonly ending: "none" | "commit" | "abort" }
  | { readonly kind: "createTopic" }
  | { readonly kind: "restart"; readonly node: number; readonly isKill: boolean }
  /** The disks of the two other voters are lost for good, and the quorum is recovered. */
  | { readonly kind: "majorityLost"; readonly survivor: number }
  | MistakeStep;

function drawMistake(dice: Dice): Mistake {
  const pick = dice.below(1_000);
  const files = Object.keys(FILES) as (keyof typeof FILES)[];
  return dice.weighted<Mistake>([
    [3, { kind: dice.pick(["controllerOnly", "controllerOnly", "brokerOnly"] as const) }],
    [2, { kind: dice.pick(["wrongNodeId", "wrongPort", "wrongPort"] as const) }],
    [3, { kind: dice.pick(["directoriesSwapped", "disksSwapped", "directoryLeftOut", "diskMissing"] as const) }],
    [2, { kind: "stale", isWholeDisk: dice.chance(0.5) }],
    [7, { kind: "fileDeleted", file: dice.pick(files), pick }],
    [1, { kind: "fileEmptied", file: "transactionIndex", pick }],
    [1, { kind: "partitionMoved", pick }],
    [4, { kind: "votersWiped", count: dice.pick([1, 2, 2] as const), hasOriginalIds: dice.chance(0.5) }],
  ]);
}

export function generate(dice: Dice): History<Setup, Step> {
  const size = dice.pick([1, 3, 3, 4] as const);
  const setup = { size, isDynamic: dice.chance(0.5), directories: dice.pick([1, 1, 2] as const) };
  const mistake = (): Step => ({
    kind: "mistake",
    mistake: drawMistake(dice),
    node: dice.below(12),
    isKill: dice.chance(0.4),
    stopsAll: dice.chance(0.4),
    delaysMs: Array.from({ length: size }, () => dice.pick([0, 0, 1_000, 8_000])),
  });
  const steps = stepsOf<Step>(dice, 6, [
    [6, () => ({ kind: "write", ending: dice.pick(["none", "commit", "abort"] as const) })],
    [2, () => ({ kind: "createTopic" })],
    [2, () => ({ kind: "restart", node: dice.below(12), isKill: dice.chance(0.5) })],
    [1, () => ({ kind: "majorityLost", survivor: dice.below(3) })],
    [8, mistake],
  ]);
  const first = (["none", "abort", "commit"] as const).map((ending) => ({ kind: "write", ending }) as const);
  return { setup, steps: [...first, ...steps] };
}
