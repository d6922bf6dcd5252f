/**
 * How many messages a share consumer should acquire. No other member gets a message while this one holds it, so it
 * takes only what it will start within about a second.
 *
 * With 8 free handlers and jobs of an hour, that is 8 messages. With handlers that take a millisecond, the first fetch
 * gets 8, the next 8 + 8, the next 8 + 24, and so on up to the limit of a fetch.
 */
import type { Clock } from "../../../../base/ports.ts";

const WINDOW_MS = 1_000;

export class SharePace {
  readonly #clock: Clock;
  #windowStartMs = -Infinity;
  #finishedInWindow = 0;
  #finishedInPreviousWindow = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** A handler has finished, which started at `startMs`. A slow one says nothing about the next second. */
  finished(startMs: number): void {
    if (this.#advance() - startMs < WINDOW_MS) this.#finishedInWindow++;
  }

  recordsWanted(freeHandlers: number): number {
    this.#advance();
    return Math.max(1, freeHandlers) + Math.max(this.#finishedInWindow, this.#finishedInPreviousWindow);
  }

  #advance(): number {
    const nowMs = this.#clock.ticksMs();
    const ageMs = nowMs - this.#windowStartMs;
    if (ageMs >= WINDOW_MS) {
      this.#finishedInPreviousWindow = ageMs < 2 * WINDOW_MS ? this.#finishedInWindow : 0;
      this.#finishedInWindow = 0;
      this.#windowStartMs = nowMs;
    }
    return nowMs;
  }
}
