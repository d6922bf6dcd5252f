/** Background work of which one run is under way at a time. A long run is followed by a longer pause. */
import type { Clock } from "../../../base/ports.ts";

const PAUSE_PER_RUN_TIME = 4;
const PAUSE_MS_MAX = 15_000;
/** A run that takes less needs no pause. */
const SHORT_RUN_MS = 200;

export class PacedJob {
  readonly #clock: Clock;
  readonly #run: () => Promise<void>;
  #running: Promise<void> | null = null;
  #endedMs = -Infinity;
  #pauseMs = 0;

  constructor(clock: Clock, run: () => Promise<void>) {
    this.#clock = clock;
    this.#run = run;
  }

  /** Returns the run that is under way, if any. */
  runIfDue(intervalMs: number): Promise<void> | null {
    const startedMs = this.#clock.ticksMs();
    if (startedMs - this.#endedMs < Math.max(intervalMs, this.#pauseMs)) return this.#running;
    this.#running ??= this.#run().finally(() => {
      this.#running = null;
      this.#endedMs = this.#clock.ticksMs();
      this.#pauseMs = Math.min(PAUSE_MS_MAX, PAUSE_PER_RUN_TIME * (this.#endedMs - startedMs - SHORT_RUN_MS));
    });
    return this.#running;
  }
}
