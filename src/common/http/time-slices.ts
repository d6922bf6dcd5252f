/** Shares one slice of each event loop turn among all HTTP work, so that Kafka's clients are served in between. */
import type { Clock } from "../../../base/ports.ts";
import type { Steps } from "../../../base/slices.ts";
import { limits } from "./limits.ts";

/** How many items of a list are started in one turn. */
const ITEMS_PER_TURN = 25;
/** In reports of event loop stalls. */
const WORK_NAME = "HTTP requests";

export class TimeSlices {
  readonly #clock: Clock;
  readonly #turnEnded: () => void;
  /** Work that has not had time yet goes first, so that a small request does not wait for every large one. */
  readonly #unstarted: (() => void)[] = [];
  readonly #suspended: (() => void)[] = [];
  readonly #awaitingTurn = new Set<() => void>();
  #sliceEndMs: number | null = null;
  #isScheduled = false;
  #resumesFirst = false;

  /** `turnEnded` is called after each turn that had HTTP work, before the next slice starts. */
  constructor(clock: Clock, turnEnded: () => void = () => {}) {
    this.#clock = clock;
    this.#turnEnded = turnEnded;
  }

  /** The first call of a turn starts its slice. */
  hasTime(): boolean {
    this.#clock.loop?.working(WORK_NAME);
    const nowMs = this.#clock.ticksMs();
    this.#sliceEndMs ??= nowMs + limits.sliceMs;
    this.#schedule();
    return nowMs < this.#sliceEndMs;
  }

  /** Shortens this slice for work that will follow it in the same turn. */
  charge(ms: number): void {
    if (this.#sliceEndMs !== null) this.#sliceEndMs -= ms;
  }

  /** Calls back in a later slice. `hasRun`: the caller has just used up a slice. */
  later(resume: () => void, hasRun: boolean): void {
    (hasRun ? this.#suspended : this.#unstarted).push(resume);
    this.#schedule();
  }

  run<Value>(steps: Steps<Value>): Promise<Value> {
    return new Promise((resolve, reject) => {
      const resume = (): void => {
        try {
          do {
            const step = steps.next();
            if (step.done) return void resolve(step.value);
          } while (this.hasTime());
          this.later(resume, true);
        } catch (failure) {
          reject(failure);
        }
      };
      if (this.hasTime()) resume();
      else this.later(resume, false);
    });
  }

  /**
   * For work that cannot be suspended, such as a call of a Kafka API: one caller continues in each turn. `signal` ends
   * the wait early, so that the requests of closed connections do not pile up.
   */
  turn(signal?: AbortSignal): Promise<void> {
    if (signal?.aborted) return Promise.resolve();
    this.#schedule();
    return new Promise((resolve) => {
      const proceed = (): void => {
        this.#awaitingTurn.delete(proceed);
        signal?.removeEventListener("abort", proceed);
        resolve();
      };
      this.#awaitingTurn.add(proceed);
      signal?.addEventListener("abort", proceed);
    });
  }

  /** As `Promise.all(items.map(call))`, a few items in each turn. */
  async map<Item, Value>(items: readonly Item[], call: (item: Item) => Value): Promise<Awaited<Value>[]> {
    const values: Awaited<Value>[] = [];
    for (let at = 0; at < items.length; at += ITEMS_PER_TURN) {
      if (at > 0) await this.turn();
      values.push(...(await Promise.all(items.slice(at, at + ITEMS_PER_TURN).map(call))));
    }
    return values;
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.turnEnd(() => this.#nextSlice());
  }

  #nextSlice(): void {
    this.#isScheduled = false;
    this.#sliceEndMs = null;
    this.#turnEnded();
    // Every other slice begins with suspended work, which a stream of new requests would otherwise starve.
    this.#resumesFirst = !this.#resumesFirst;
    for (const queue of this.#resumesFirst ? [this.#suspended, this.#unstarted] : [this.#unstarted, this.#suspended]) {
      while (queue.length > 0 && this.hasTime()) queue.shift()?.();
    }
    if (this.#awaitingTurn.size > 0) this.#clock.loop?.working(WORK_NAME);
    this.#awaitingTurn.values().next().value?.();
    if (this.#awaitingTurn.size > 0) this.#schedule();
  }
}
