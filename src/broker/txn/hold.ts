/** Delays the requests that would change a transaction, while a recovery point is read (ADR 88). */
import type { Cancel, Clock } from "../../../base/ports.ts";
import type { LiveConfig } from "../config/live.ts";

/** After a hold, none begins for this many times its length. So producers wait for at most 5 % of the time. */
const REST_FACTOR = 19;

const LIMIT_MS_MAX = 5_000;

/** A hold that ends before the point is read is of no use. So it gets the time that it needs, unless a limit is set. */
export function holdLimitMs(config: Pick<LiveConfig, "get" | "texts">, neededMs: number): number {
  const limitMs = config.get("odradek.recovery.point.hold.ms");
  return config.texts.has("odradek.recovery.point.hold.ms") || !(neededMs > limitMs)
    ? limitMs
    : Math.min(neededMs, LIMIT_MS_MAX);
}

export class TransactionHold {
  /** Resolves when the hold ends; null without one. */
  released: Promise<void> | null = null;
  private readonly clock: Clock;
  private release: Cancel = () => {};
  private restsUntilMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  /** Returns whether a hold has begun. It ends by itself after `limitMs`. */
  begin(limitMs: number): boolean {
    const { clock } = this;
    const beganMs = clock.ticksMs();
    if (limitMs === 0 || this.released !== null || beganMs < this.restsUntilMs) return false;
    const { promise, resolve } = Promise.withResolvers<void>();
    const cancelTimer = clock.after(limitMs, () => this.end());
    this.released = promise;
    this.release = () => {
      cancelTimer();
      this.restsUntilMs = clock.ticksMs() + REST_FACTOR * Math.min(limitMs, clock.ticksMs() - beganMs);
      resolve();
    };
    return true;
  }

  end(): void {
    if (this.released !== null) this.release();
    this.released = null;
  }
}
