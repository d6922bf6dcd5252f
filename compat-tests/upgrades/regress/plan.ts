/** What a seed decides: the state of the used cluster, and the steps of its day. */
import { Dice } from "../../../base/testing/dice.ts";

export const MIB = 1 << 20;

export type StepName = "upgrade" | "traffic" | "purge" | "cuts" | "restart" | "backup" | "downgrade" | "return";

export interface RegressionPlan {
  readonly seed: number;
  readonly nodes: 1 | 3;
  /** Made by `init` and `join`: a dynamic quorum, with TLS, SCRAM and ACLs. */
  readonly isOfInit: boolean;
  /** btrfs has a snapshot from just before the day. */
  readonly fileSystem: "ext4" | "btrfs";
  readonly diskBytes: number;
  readonly fullPercent: number;
  readonly idleTransactionalIds: number;
  readonly abandonedGroups: number;
  readonly hasAcls: boolean;
  readonly hasMirror: boolean;
  /** Of the mirror. */
  readonly hasDeleteDelay: boolean;
  readonly hasTiering: boolean;
  readonly hasShareGroup: boolean;
  /** Into a JDBC sink. */
  readonly hasCapture: boolean;
  /** It fills after the steps. */
  readonly hasBudget: boolean;
  readonly purgePercent: number;
  readonly cutMs: number;
  readonly steps: readonly StepName[];
}

/** The candidate returns right after a downgrade, so that the later steps and the final checks run on it. */
const withReturn = (step: StepName): StepName[] => (step === "downgrade" ? [step, "return"] : [step]);

/**
 * A seed takes minutes, so the three main choices are not left to chance. Seeds 1 to 4 have every pair of node count,
 * file system and a nearly full disk, and seeds 1 to 8 every combination.
 */
export function planOf(seed: number): RegressionPlan {
  const dice = new Dice(seed, "regress");
  const bit = (index: number): number => ((seed - 1) >> index) & 1;
  const nodes = bit(0) === 0 ? 1 : 3;
  const fileSystem = (bit(0) ^ bit(1) ^ bit(2)) === 0 ? "btrfs" : "ext4";
  const chores: StepName[] = dice.chance(0.75) ? ["purge", "cuts", "backup"] : ["purge", "cuts"];
  const steps: StepName[] =
    seed % 3 === 0
      ? ["upgrade", "traffic", ...dice.shuffled<StepName>([...chores, "downgrade"]).flatMap(withReturn)]
      : ["traffic", ...dice.shuffled<StepName>([...chores, "restart"])];
  // Each of these features is in two of four seeds, once on one node and once on three.
  const isOfFirstPair = bit(0) === bit(1);
  const isOfInit = nodes === 3 && isOfFirstPair;
  return {
    seed,
    nodes,
    isOfInit,
    fileSystem,
    diskBytes: (nodes === 1 ? 768 : fileSystem === "btrfs" ? 512 : 384) * MIB,
    fullPercent: bit(1) === 0 ? dice.between(85, 90) : dice.between(50, 84),
    // Each id is one replicated write, which takes most of the time of building three nodes.
    idleTransactionalIds: 1_000 * (nodes === 1 ? dice.between(20, 40) : dice.between(1, 5)),
    abandonedGroups: 100 * dice.between(2, 20),
    hasAcls: dice.chance(0.5) || isOfInit,
    hasMirror: dice.chance(0.75),
    hasDeleteDelay: bit(1) === 0,
    hasTiering: bit(1) === 1,
    hasShareGroup: !isOfFirstPair,
    hasCapture: !isOfFirstPair,
    hasBudget: isOfFirstPair,
    purgePercent: dice.between(20, 60),
    cutMs: dice.between(4_000, 5_000),
    steps,
  };
}

export function describePlan(plan: RegressionPlan): string {
  const state = [
    plan.nodes === 1 ? "1 node" : `${plan.nodes} nodes${plan.isOfInit ? " of init" : ""}`,
    `${plan.fileSystem === "btrfs" ? "btrfs with a snapshot" : plan.fileSystem} at ${plan.fullPercent} %`,
    `${plan.idleTransactionalIds} idle transactional ids`,
    `${plan.abandonedGroups} abandoned groups`,
    ...(plan.hasAcls ? ["ACLs"] : []),
    ...(plan.hasMirror ? [plan.hasDeleteDelay ? "a mirror with a delete delay" : "a mirror"] : []),
    ...(plan.hasTiering ? ["tiered storage"] : []),
    ...(plan.hasShareGroup ? ["a share group"] : []),
    ...(plan.hasCapture ? ["change capture"] : []),
    ...(plan.hasBudget ? ["a disk budget"] : []),
  ];
  return `Seed ${plan.seed}: ${state.join(", ")}. Steps: ${plan.steps.join(", ")}.`;
}
