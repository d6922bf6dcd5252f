/** A check that costs time or money. It runs only on request and once at a time, and its result is kept for a while. */
import type { Clock } from "../../../../base/ports.ts";
import type { Freshness } from "./describe-node.ts";

type CheckClock = Pick<Clock, "after" | "ticksMs">;

/** A check that is slower than its callers' patience still gives them the previous result, if that is this recent. */
const OVERDUE_MS = 60_000;

/** Undefined if the promise takes longer. */
export function within<Value>(clock: CheckClock, waitMs: number, promise: Promise<Value>): Promise<Value | undefined> {
  const timeout = Promise.withResolvers<undefined>();
  const cancel = clock.after(waitMs, () => timeout.resolve(undefined));
  return Promise.race([promise, timeout.promise]).finally(cancel);
}

export class SlowCheck<Result> {
  readonly #clock: CheckClock;
  readonly #run: () => Promise<Result>;
  readonly #lifetimeMs: (result: Result) => number;
  #last: { readonly result: Result; readonly expiresMs: number; readonly tookMs: number } | null = null;
  #running: Promise<Result> | null = null;

  constructor(clock: CheckClock, run: () => Promise<Result>, lifetimeMs: (result: Result) => number) {
    this.#clock = clock;
    this.#run = run;
    this.#lifetimeMs = lifetimeMs;
  }

  /** Undefined if there is no result in time. The check then goes on, for the next caller. */
  async result({ isFresh, waitMs }: Freshness): Promise<Result | undefined> {
    const last = this.#last;
    if (!isFresh && last !== null && this.#clock.ticksMs() < last.expiresMs) return last.result;
    this.#running ??= this.#runOnce().finally(() => {
      this.#running = null;
    });
    const result = await within(this.#clock, waitMs, this.#running);
    if (result !== undefined || last === null) return result;
    // A check that used to be quick and now hangs has probably found something, so its old result is not a fresh one.
    const mayStandIn = (!isFresh || last.tookMs >= waitMs) && this.#clock.ticksMs() < last.expiresMs + OVERDUE_MS;
    return mayStandIn ? last.result : undefined;
  }

  async #runOnce(): Promise<Result> {
    const startMs = this.#clock.ticksMs();
    const result = await this.#run();
    const endMs = this.#clock.ticksMs();
    this.#last = { result, expiresMs: endMs + this.#lifetimeMs(result), tookMs: endMs - startMs };
    return result;
  }
}
