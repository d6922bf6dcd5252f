/**
 * Notices that the wall clock has jumped ahead, by comparing it with the monotonic clock. That clock stands still while
 * a laptop sleeps, so the time that the operating system has counted as sleep is no jump.
 */
import type { Clock } from "../../../base/ports.ts";
import { DIFFERENCE_MS_MAX } from "../metadata/controller/node-clocks.ts";

/** A jump may be right, as when a virtual machine resumes. If it is wrong, the operator has this long to correct it. */
export const JUMP_HELD_MS = 86_400_000;
/** The time of sleep is read again only if the wall clock has moved by more than this. */
const SLEEP_MS_MIN = 2_000;

export class ClockJumps {
  readonly #clock: Clock;
  /** The wall clock, minus the monotonic one and the time of sleep. */
  #offsetMs: number;
  #sleptMs: number;
  /** The offset before each jump that does not count yet. */
  #before: { readonly offsetMs: number; readonly untilTicksMs: number }[] = [];
  /** The offset before a jump back. That time has counted already, so a return to it is no jump ahead. */
  #counted = { offsetMs: -Infinity, untilTicksMs: -Infinity };

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#sleptMs = clock.sleptMs?.() ?? 0;
    this.#offsetMs = clock.nowMs() - clock.ticksMs() - this.#sleptMs;
  }

  /** How far the clock has jumped ahead in the last day. A jump that has been corrected is forgotten. */
  heldMs(): number {
    const ticksMs = this.#clock.ticksMs();
    const aheadMs = this.#clock.nowMs() - ticksMs;
    if (Math.abs(aheadMs - this.#sleptMs - this.#offsetMs) > SLEEP_MS_MIN) this.#sleptMs = this.#clock.sleptMs?.() ?? 0;
    const offsetMs = aheadMs - this.#sleptMs;
    const untilTicksMs = ticksMs + JUMP_HELD_MS;
    const countedMs = ticksMs < this.#counted.untilTicksMs ? this.#counted.offsetMs : -Infinity;
    if (offsetMs - this.#offsetMs > DIFFERENCE_MS_MAX)
      this.#before.push({ offsetMs: Math.max(this.#offsetMs, countedMs), untilTicksMs });
    else if (this.#offsetMs - offsetMs > DIFFERENCE_MS_MAX && this.#before.length === 0)
      this.#counted = { offsetMs: Math.max(this.#offsetMs, countedMs), untilTicksMs };
    this.#offsetMs = offsetMs;
    if (this.#before.length === 0) return 0;
    this.#before = this.#before.filter(
      (each) => ticksMs < each.untilTicksMs && offsetMs - each.offsetMs > DIFFERENCE_MS_MAX,
    );
    return Math.round(Math.max(0, ...this.#before.map((each) => offsetMs - each.offsetMs)));
  }
}
