/**
 * Places for requests, which wait their turn when all are taken. A free place goes to the principal that holds the
 * fewest, and among those to the one that has waited longest for a place. A principal's own requests keep their order.
 */
import type { Cancel, Clock } from "../../../base/ports.ts";
import { TooManyRequests } from "./errors.ts";
import { limits } from "./limits.ts";

export interface QueueOptions {
  readonly places: number;
  /** Further places, only for principals that hold none. So one principal's long requests do not stop another's. */
  readonly sparePlaces: number;
  /** In the message of a rejection, such as "concurrent reads". */
  readonly what: string;
}

export interface TurnOptions {
  readonly clock: Clock;
  /** Ends the wait. */
  readonly signal?: AbortSignal;
  /** Default: `limits.waitMs`. */
  readonly waitMs?: number;
}

export class FairQueue {
  readonly #options: QueueOptions;
  /** By principal. Neither map has empty entries. */
  readonly #held = new Map<string, number>();
  readonly #waiting = new Map<string, Set<() => void>>();
  #heldCount = 0;
  #waitingCount = 0;

  constructor(options: QueueOptions) {
    this.#options = options;
  }

  /** @throws TooManyRequests if too many requests wait, or the wait ends without a place */
  async during<Value>(principal: string, work: () => Promise<Value>, options: TurnOptions): Promise<Value> {
    // Nothing waits for a place that it could take, so this overtakes no request.
    if (this.#hasPlaceFor(principal)) this.#take(principal);
    else await this.#wait(principal, options);
    try {
      return await work();
    } finally {
      this.#release(principal);
    }
  }

  #hasPlaceFor(principal: string): boolean {
    const { places, sparePlaces } = this.#options;
    return this.#heldCount < places + (this.#held.has(principal) ? 0 : sparePlaces);
  }

  #take(principal: string): void {
    this.#held.set(principal, (this.#held.get(principal) ?? 0) + 1);
    this.#heldCount++;
  }

  #release(principal: string): void {
    const count = (this.#held.get(principal) as number) - 1;
    if (count === 0) this.#held.delete(principal);
    else this.#held.set(principal, count);
    this.#heldCount--;
    for (let next = this.#next(); next !== null && this.#hasPlaceFor(next); next = this.#next()) {
      const own = this.#waiting.get(next) as Set<() => void>;
      own.values().next().value?.();
      // The map's order is that of the principals' turns.
      if (this.#waiting.delete(next)) this.#waiting.set(next, own);
    }
  }

  #next(): string | null {
    let next: string | null = null;
    let fewest = Infinity;
    for (const principal of this.#waiting.keys()) {
      const count = this.#held.get(principal) ?? 0;
      if (count === 0) return principal;
      if (count < fewest) [next, fewest] = [principal, count];
    }
    return next;
  }

  /** Resolves once the principal has taken a place. */
  #wait(principal: string, { clock, signal, waitMs = limits.waitMs }: TurnOptions): Promise<void> {
    const ownCount = this.#waiting.get(principal)?.size ?? 0;
    const isFull = this.#waitingCount >= limits.waiting || ownCount >= limits.waitingOfPrincipal;
    if (isFull || signal?.aborted) return Promise.reject(this.#rejection());
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const own = this.#waiting.getOrInsertComputed(principal, () => new Set());
    const leave = (): void => {
      cancelTimer();
      signal?.removeEventListener("abort", giveUp);
      own.delete(admit);
      if (own.size === 0) this.#waiting.delete(principal);
      this.#waitingCount--;
    };
    const admit = (): void => {
      leave();
      this.#take(principal);
      resolve();
    };
    const giveUp = (): void => {
      leave();
      reject(this.#rejection());
    };
    const cancelTimer: Cancel = clock.after(waitMs, giveUp);
    signal?.addEventListener("abort", giveUp);
    own.add(admit);
    this.#waitingCount++;
    return promise;
  }

  #rejection(): TooManyRequests {
    const { places, what } = this.#options;
    return new TooManyRequests(`The limit of ${places} ${what} is reached. Try again later.`);
  }
}
