/**
 * The cluster's time, as an interval: a node stamps with its latest end (`nowMs`), and expires by its earliest. So a
 * stored time is never too old, whichever clock turns out to be right. With a majority of good clocks the ends are
 * close.
 *
 * Heartbeat responses bring the interval. Between them it advances by the monotonic clock, so a jump of the wall clock
 * deletes nothing even for a moment. Without another machine's clock, a jump ahead counts for expiry after a day.
 */

import type { Cancel, Clock, Logger } from "../../../base/ports.ts";
import { shareScheduler } from "../../../base/scheduler.ts";
import { type ClusterTime, DIFFERENCE_MS_MAX, READING_KEPT_MS } from "../metadata/controller/node-clocks.ts";
import { ClockJumps } from "./clock-jumps.ts";

/** For how long a time that no majority has confirmed is kept, or a second clock awaited, while none is reported. */
export const UNCONFIRMED_KEPT_MS = 60_000;
/** If all clocks jump ahead together, as when a laptop wakes, the controller knows that within this time. */
export const JUMP_SETTLES_MS = 2_000;

interface Interval {
  /** Both ends, minus the monotonic clock. */
  readonly earliestMs: number;
  readonly latestMs: number;
  /** A majority of the clocks has agreed on it. */
  readonly isConfirmed: boolean;
}

export class ClusterClock implements Clock {
  readonly loop: Clock["loop"];
  readonly #own: Clock;
  readonly #logger: Logger;
  readonly #jumps: ClockJumps;
  /** Null if there is no other clock to compare with. */
  #interval: Interval | null = null;
  #receivedMs = 0;
  /** Until when nothing expires, unless the cluster's time arrives. Null while this node knows of no other. */
  #awaitedUntilMs: number | null = null;
  /** When a response first showed this node's clock far ahead. */
  #aheadSinceMs: number | null = null;
  /** A majority still has another time, well after this node's clock has jumped ahead. */
  #isOutvoted = false;
  #loggedState: "agrees" | "off" | "undecided" | "jumped" = "agrees";

  constructor(own: Clock, logger: Logger) {
    this.#own = own;
    this.#logger = logger;
    this.#jumps = new ClockJumps(own);
    this.loop = own.loop;
    shareScheduler(own, this);
  }

  nowMs(): number {
    const ownMs = this.#own.nowMs();
    if (this.#interval === null) return ownMs;
    const latestMs = Math.floor(this.#own.ticksMs() + this.#interval.latestMs);
    return this.#isOutvoted ? latestMs : Math.max(ownMs, latestMs);
  }

  earliestMs(): number {
    const ownMs = this.#own.nowMs();
    if (this.#interval === null) return this.isAwaited ? 0 : ownMs - this.heldJumpMs();
    const earliestMs = Math.floor(this.#own.ticksMs() + this.#interval.earliestMs);
    const isOwnWrong = this.#interval.isConfirmed && earliestMs - ownMs > DIFFERENCE_MS_MAX;
    return isOwnWrong ? earliestMs : Math.min(ownMs, earliestMs);
  }

  /** How far this machine's clock has jumped ahead, as far as expiry does not follow it yet. */
  heldJumpMs(): number {
    const heldMs = this.#jumps.heldMs();
    return this.#interval === null && this.#own.isShared !== true ? heldMs : 0;
  }

  isAheadOfSystem(): boolean {
    return this.nowMs() - this.#own.nowMs() > DIFFERENCE_MS_MAX;
  }

  ticksMs(): number {
    return this.#own.ticksMs();
  }

  after(delayMs: number, fire: () => void): Cancel {
    return this.#own.after(delayMs, fire);
  }

  turnEnd(run: () => void): void {
    this.#own.turnEnd(run);
  }

  /** The cluster has other machines, and this node's clock has not been compared with any of theirs yet. */
  get isAwaited(): boolean {
    return this.#awaitedUntilMs !== null && this.#own.ticksMs() < this.#awaitedUntilMs;
  }

  /** This node's clock has just jumped ahead, and the next heartbeats will show whether the others have too. */
  get hasJumped(): boolean {
    return this.#isOwnAhead && this.#receivedMs - (this.#aheadSinceMs ?? Infinity) < JUMP_SETTLES_MS;
  }

  /** The metadata shows another machine. Only the first call counts. */
  expectOtherClocks(): void {
    if (this.#own.isShared !== true) this.#awaitedUntilMs ??= this.#own.ticksMs() + UNCONFIRMED_KEPT_MS;
  }

  /**
   * The time is undefined from a controller that knows no second clock. If that is on another machine, it could
   * compare its own, so it runs Apache Kafka or release 0.7 and will never send one.
   */
  received(time: ClusterTime | undefined, isFromOtherMachine: boolean): void {
    if (this.#own.isShared === true) return;
    const ticksMs = this.#own.ticksMs();
    if (time !== undefined || isFromOtherMachine) this.#awaitedUntilMs = Number.NEGATIVE_INFINITY;
    const keptMs = this.#interval?.isConfirmed === true ? READING_KEPT_MS : UNCONFIRMED_KEPT_MS;
    if (time !== undefined) this.#adopt(time, ticksMs);
    else if (ticksMs - this.#receivedMs > keptMs) this.#interval = null;
    this.#logChange();
  }

  get #isOwnAhead(): boolean {
    return this.#own.nowMs() - this.#own.ticksMs() - (this.#interval?.latestMs ?? Infinity) > DIFFERENCE_MS_MAX;
  }

  #adopt({ earliestMs, latestMs, hasMajority }: ClusterTime, ticksMs: number): void {
    const wasConfirmed = this.#interval?.isConfirmed === true;
    // While two clocks disagree, the time that they last agreed on shows which one is right.
    if (hasMajority || !wasConfirmed) {
      this.#interval = { earliestMs: earliestMs - ticksMs, latestMs: latestMs - ticksMs, isConfirmed: hasMajority };
    }
    this.#receivedMs = ticksMs;
    // A clock that was wrong from the start has not jumped, so no others are about to follow it.
    if (this.#isOwnAhead) this.#aheadSinceMs ??= wasConfirmed ? ticksMs : Number.NEGATIVE_INFINITY;
    else this.#aheadSinceMs = null;
    this.#isOutvoted = this.#aheadSinceMs !== null && (this.#isOutvoted || (hasMajority && !this.hasJumped));
  }

  #logChange(): void {
    const interval = this.#interval;
    const aheadMs = interval === null ? 0 : this.#own.nowMs() - this.earliestMs();
    const compared =
      interval?.isConfirmed === false ? "undecided" : Math.abs(aheadMs) > DIFFERENCE_MS_MAX ? "off" : "agrees";
    const state = this.heldJumpMs() > 0 ? "jumped" : compared;
    if (state === this.#loggedState) return;
    this.#loggedState = state;
    const seconds = (ms: number): number => Math.round(Math.abs(ms) / 1_000);
    if (state === "agrees") this.#logger.info("Retention and expiry follow this node's clock again");
    else if (state === "jumped") {
      const difference = `${seconds(this.heldJumpMs())} s`;
      this.#logger.warn(`This node's clock has jumped ${difference} ahead: retention and expiry follow it after a day`);
    } else if (state === "off") {
      const difference = `${seconds(aheadMs)} s ${aheadMs > 0 ? "ahead of" : "behind"}`;
      this.#logger.warn(`This node's clock is ${difference} the cluster's: retention and expiry follow the cluster's`);
    } else {
      this.#logger.warn(
        `The nodes' clocks differ by ${seconds(this.nowMs() - this.earliestMs())} s, and no majority shows which is right: ` +
          "timestamps follow the latest clock, and retention and expiry the earliest",
      );
    }
  }
}
