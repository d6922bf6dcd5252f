/**
 * A client's usage per second over the recent sample windows: Kafka's Rate, with the window size that its QuotaUtils
 * uses. A new client is measured as if it had been idle before.
 */

export interface Windows {
  /** `quota.window.num` */
  readonly count: number;
  /** `quota.window.size.seconds` */
  readonly lengthMs: number;
}

/** The largest throttle time that fits a response's int32 field: 24 days. */
const WAIT_MS_MAX = 2 ** 31 - 1;

export const toThrottleTimeMs = (waitMs: number): number => Math.min(Math.round(waitMs), WAIT_MS_MAX);

interface Sample {
  readonly startMs: number;
  lastMs: number;
  sum: number;
}

export class Rate {
  readonly #windows: Windows;
  /** Oldest first. Holds one sample more than there are windows, because the oldest may overlap the first window. */
  #samples: Sample[] = [];

  constructor(windows: Windows) {
    this.#windows = windows;
  }

  /** To undo a recording, record the negated amount with the same time. */
  record(amount: number, nowMs: number): void {
    const current = this.#samples.at(-1);
    if (current !== undefined && nowMs - current.startMs < this.#windows.lengthMs) {
      current.lastMs = nowMs;
      current.sum += amount;
      return;
    }
    if (this.#samples.length > this.#windows.count) this.#samples.shift();
    this.#samples.push({ startMs: nowMs, lastMs: nowMs, sum: amount });
  }

  /** The throttle time after which the rate is back at the limit; 0 if it is not above the limit. */
  waitMs(perSecond: number, nowMs: number): number {
    const rate = this.perSecond(nowMs);
    return rate > perSecond ? toThrottleTimeMs(((rate - perSecond) / perSecond) * this.#measuredMs(nowMs)) : 0;
  }

  perSecond(nowMs: number): number {
    return this.used(nowMs) / (this.#measuredMs(nowMs) / 1_000);
  }

  /** The sum over the recent windows. */
  used(nowMs: number): number {
    this.#dropOld(nowMs);
    return this.#samples.reduce((total, { sum }) => total + sum, 0);
  }

  /** True if all samples have expired. */
  isIdle(nowMs: number): boolean {
    this.#dropOld(nowMs);
    return this.#samples.length === 0;
  }

  #dropOld(nowMs: number): void {
    const { count, lengthMs } = this.#windows;
    while (this.#samples[0] !== undefined && nowMs - this.#samples[0].lastMs >= count * lengthMs) this.#samples.shift();
  }

  /** The time over which the rate is measured: at least `count - 1` full windows, even for a new client. */
  #measuredMs(nowMs: number): number {
    const { count, lengthMs } = this.#windows;
    const elapsedMs = nowMs - (this.#samples[0]?.startMs ?? nowMs);
    const missing = Math.max(0, count - 1 - Math.floor(elapsedMs / lengthMs));
    return Math.max(1, elapsedMs + missing * lengthMs);
  }
}
