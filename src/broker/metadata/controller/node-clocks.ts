/** The wall clocks of the active controller and of the brokers that send it heartbeats. Soft state. */
import type { MachineOf } from "../../../common/config/machines.ts";

/** NTP keeps clocks within milliseconds. Clocks that differ by more than this disagree. */
export const DIFFERENCE_MS_MAX = 60_000;

/** With a majority, the ends are the median of the clocks, or the two in the middle. Otherwise they enclose all. */
export interface ClusterTime {
  readonly earliestMs: number;
  readonly latestMs: number;
  /** More than half of the clocks agree with both ends. */
  readonly hasMajority: boolean;
}

/** A reading counts for this long, so that a node that restarts or pauses still has its say. */
export const READING_KEPT_MS = 600_000;

interface Reading {
  readonly nowMs: number;
  readonly ticksMs: number;
  /** When a later reading first showed a jump ahead, which does not count yet. */
  jumpedMs?: number;
}

export class NodeClocks {
  readonly #readings = new Map<number, Reading>();

  read(nodeId: number, nowMs: number, ticksMs: number, machineOf: MachineOf): void {
    if (!Number.isFinite(nowMs)) return;
    const aheadOf = (reading: Reading): number => nowMs - reading.nowMs - (ticksMs - reading.ticksMs);
    // The machine's reading moves to this node, so that none of its other nodes leaves an outdated one.
    const [lastId = nodeId, last] = this.#readings.entries().find(([id]) => machineOf(id) === machineOf(nodeId)) ?? [];
    if (last !== undefined && aheadOf(last) > DIFFERENCE_MS_MAX) {
      // A jump must not form a majority with the outdated reading of a clock that has been corrected since.
      last.jumpedMs ??= ticksMs;
      const { jumpedMs } = last;
      const isOutdated = (other: Reading): boolean => other.ticksMs < jumpedMs && aheadOf(other) <= DIFFERENCE_MS_MAX;
      if (this.#readings.values().some(isOutdated)) return;
    }
    this.#readings.delete(lastId);
    this.#readings.set(nodeId, { nowMs, ticksMs });
  }

  /** Each machine has one clock, which its latest reading shows. Null with fewer than two clocks. */
  clusterTime(ticksMs: number, machineOf: MachineOf): ClusterTime | null {
    for (const [id, reading] of this.#readings)
      if (ticksMs - reading.ticksMs > READING_KEPT_MS) this.#readings.delete(id);
    const inOrder = [...this.#readings].sort(([, a], [, b]) => a.ticksMs - b.ticksMs);
    const latest = new Map(inOrder.map(([id, reading]) => [machineOf(id), reading]));
    const times = Array.from(latest.values(), (reading) => reading.nowMs + ticksMs - reading.ticksMs);
    if (times.length < 2) return null;
    times.sort((a, b) => a - b);
    const middle = [times[(times.length - 1) >> 1], times[times.length >> 1]] as number[];
    const isAgreed = (ms: number): boolean =>
      times.filter((each) => Math.abs(each - ms) <= DIFFERENCE_MS_MAX).length > times.length / 2;
    const hasMajority = middle.every(isAgreed);
    const counted = hasMajority ? middle : times;
    return { earliestMs: Math.min(...counted), latestMs: Math.max(...counted), hasMajority };
  }

  /**
   * For the times that the controller itself stores and compares. Its own clock counts where the others agree with it.
   */
  timeFor(ownMs: number, ticksMs: number, machineOf: MachineOf): Omit<ClusterTime, "hasMajority"> {
    const { earliestMs = ownMs, latestMs = ownMs } = this.clusterTime(ticksMs, machineOf) ?? {};
    const ownIfNear = (ms: number): number => (Math.abs(ms - ownMs) <= DIFFERENCE_MS_MAX ? ownMs : Math.floor(ms));
    return { earliestMs: ownIfNear(earliestMs), latestMs: ownIfNear(latestMs) };
  }
}
