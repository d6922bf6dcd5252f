/** Starts readings for a cause that can recur at any rate. With one for each time, they might never end. */
import { idOf, type TableName } from "./table-filter.ts";
import type { TableStates } from "./table-states.ts";

/** A table is read during at most one part in this many of the time. */
const PAUSE_FACTOR = 100;

export class PacedReadings {
  readonly #states: TableStates;
  /** By table: since when it is being read, and when its next reading may begin. */
  readonly #paces = new Map<string, { readonly table: TableName; startMs: number | null; nextMs: number }>();

  constructor(states: TableStates) {
    this.#states = states;
  }

  /** The table is incomplete from now until its next reading has ended. */
  outdate(table: TableName, change: string): void {
    if (!this.#states.rereads(table)) {
      this.#states.suspected(table, change);
      return;
    }
    this.#paces.getOrInsertComputed(idOf(table), () => ({ table, startMs: null, nextMs: 0 }));
    if (this.#states.get(table)?.missed === undefined) this.#states.update(table, { missed: change });
  }

  /** Call it after each batch. */
  follow(nowMs: number): void {
    for (const pace of this.#paces.values()) {
      const { work, missed, obstacle } = this.#states.get(pace.table) ?? {};
      if (work !== undefined) pace.startMs ??= nowMs;
      else if (pace.startMs !== null)
        [pace.nextMs, pace.startMs] = [nowMs + (nowMs - pace.startMs) * PAUSE_FACTOR, null];
      else if (missed !== undefined && obstacle === undefined && nowMs >= pace.nextMs) {
        this.#states.changed(pace.table, missed);
        pace.startMs = nowMs;
      }
    }
  }
}
