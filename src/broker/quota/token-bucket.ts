/**
 * Kafka's TokenBucket. Unlike a rate, it admits a burst of any size while tokens remain, and throttles the client only
 * until the balance is back at zero.
 */
import { toThrottleTimeMs, type Windows } from "./rate.ts";

export class TokenBucket {
  readonly #windows: Windows;
  /** Negative after a burst. A new bucket is full. */
  #tokens = Infinity;
  #filledMs = 0;

  constructor(windows: Windows) {
    this.#windows = windows;
  }

  take(amount: number, perSecond: number, nowMs: number): void {
    this.#fill(perSecond, nowMs);
    this.#tokens -= amount;
  }

  /** The time until the balance is back at zero; 0 if it is not negative. */
  waitMs(perSecond: number, nowMs: number): number {
    this.#fill(perSecond, nowMs);
    return this.#tokens < 0 ? toThrottleTimeMs((-this.#tokens / perSecond) * 1_000) : 0;
  }

  tokens(perSecond: number, nowMs: number): number {
    this.#fill(perSecond, nowMs);
    return this.#tokens;
  }

  /** True if the bucket is full. */
  isIdle(nowMs: number, perSecond: number): boolean {
    this.#fill(perSecond, nowMs);
    return this.#tokens >= this.#capacity(perSecond);
  }

  #fill(perSecond: number, nowMs: number): void {
    const more = nowMs > this.#filledMs ? (perSecond * (nowMs - this.#filledMs)) / 1_000 : 0; // it may be Infinity
    this.#tokens = Math.min(this.#capacity(perSecond), this.#tokens + more);
    this.#filledMs = nowMs;
  }

  #capacity(perSecond: number): number {
    const { count, lengthMs } = this.#windows;
    return (perSecond * count * lengthMs) / 1_000;
  }
}
