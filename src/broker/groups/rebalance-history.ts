/** Recent rebalances of the groups that this node coordinates. The history is bounded and kept in memory only. */
import { BoundedMap } from "../../../base/bounded-map.ts";

export interface RebalanceCause {
  readonly cause: string;
  readonly memberId: string | null;
}

export interface RecordedRebalance extends RebalanceCause {
  readonly startMs: number;
  /** Null until the group is stable or empty. */
  durationMs: number | null;
}

const GROUPS_MAX = 1_000;
const REBALANCES_MAX = 20;
/** Member ids and reasons come from clients. */
const TEXT_MAX = 300;

export const metadataChanged: RebalanceCause = { cause: "the group's or its topics' metadata changed", memberId: null };

export function subscriptionCause(memberId: string, isMember: boolean): RebalanceCause {
  return { cause: `member ${isMember ? "changed its subscription" : "joined the group"}`, memberId };
}

export class RebalanceHistory {
  /** Each list is newest first. The map is ordered from least to most recently rebalanced. */
  readonly #groups = new BoundedMap<string, RecordedRebalance[]>(GROUPS_MAX);

  of(groupId: string): readonly RecordedRebalance[] {
    return this.#groups.get(groupId) ?? [];
  }

  begin(groupId: string, startMs: number, { cause, memberId }: RebalanceCause): void {
    const rebalance = { startMs, durationMs: null, cause: shortened(cause), memberId: memberId && shortened(memberId) };
    const rebalances = [rebalance, ...this.of(groupId).slice(0, REBALANCES_MAX - 1)];
    this.#groups.set(groupId, rebalances);
  }

  end(groupId: string, nowMs: number): void {
    for (const each of this.of(groupId)) each.durationMs ??= Math.max(0, nowMs - each.startMs);
  }

  /** `stateOf` is called only during a rebalance. */
  endIfSettled(groupId: string, nowMs: number, stateOf: () => string): void {
    if (this.of(groupId)[0]?.durationMs !== null) return;
    const state = stateOf();
    if (state === "Stable" || state === "Empty") this.end(groupId, nowMs);
  }
}

/** A copy, because a slice would keep the whole text in memory. */
function shortened(text: string): string {
  return text.length <= TEXT_MAX ? text : [...text.slice(0, TEXT_MAX), "…"].join("");
}
