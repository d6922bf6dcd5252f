/** Spreads the conversion of one request's records over event loop turns, so that other clients do not wait. */

import type { Clock } from "../../../../base/ports.ts";
import { DATA } from "../../../../base/scheduler.ts";
import { nextSlice } from "../../../../base/slices.ts";

const BYTES_PER_TURN = 1 << 20;

export class Pacer {
  /** Uncompressed bytes converted so far. */
  bytes = 0;
  readonly #clock: Clock;
  #yieldAtBytes = BYTES_PER_TURN;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get mustYield(): boolean {
    return this.bytes >= this.#yieldAtBytes;
  }

  nextTurn(): Promise<void> {
    this.#yieldAtBytes = this.bytes + BYTES_PER_TURN;
    return nextSlice(this.#clock, "converting old message formats", DATA);
  }
}
