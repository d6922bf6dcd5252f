/** The wall clocks of the active controller and of the brokers that send it heartbeats. Soft state. */

/** NTP keeps clocks within milliseconds. Clocks that differ by more than this disagree. */
export const DIFFERENCE_MS_MAX = 60_000;

export interface ClusterTime {
  /** The median of the clocks. Of two in the middle it is the earlier, by which less is deleted. */
  readonly ms: number;
  /** More than half of the clocks agree with it. */
  readonly hasMajority: boolean;
}

/** A reading counts for this long, so that a node that restarts or pauses still has its say. */
export const READING_KEPT_MS = 600_000;

export class NodeClocks {
  readonly #readings = new Map<number, { readonly nowMs: number; readonly ticksMs: number }>();

  read(nodeId: number, nowMs: number, ticksMs: number): void {
    if (Number.isFinite(nowMs)) this.#readings.set(nodeId, { nowMs, ticksMs });
  }

  /** Null with fewer than two clocks. */
  clusterTime(ticksMs: number): ClusterTime | null {
    for (const [id, reading] of this.#readings)
      if (ticksMs - reading.ticksMs > READING_KEPT_MS) this.#readings.delete(id);
    const times = Array.from(this.#readings.values(), (reading) => reading.nowMs + ticksMs - reading.ticksMs);
    if (times.length < 2) return null;
    const ms = times.sort((a, b) => a - b)[(times.length - 1) >> 1] as number;
    return {
      ms,
      hasMajority: times.filter((each) => Math.abs(each - ms) <= DIFFERENCE_MS_MAX).length > times.length / 2,
    };
  }
}
