/** The one memory budget of the HTTP listener, and each request's or connection's share of it. */
import { TooManyRequests } from "./errors.ts";
import { limits } from "./limits.ts";

export class MemoryBudget {
  usedBytes = 0;
}

export class OutOfMemory extends TooManyRequests {}

export const outOfMemory = (): OutOfMemory =>
  new OutOfMemory(`The HTTP memory budget of ${limits.memoryBytes} bytes is in use. Try again later.`);

/** Counts toward the budget from the first `hold` to the last release. */
export class Reservation {
  readonly #budget: MemoryBudget;
  readonly #smallBytes: number;
  #bytes = 0;
  #holders = 0;

  /** Above `smallBytes`, it cannot use the part of the budget that is kept for small requests. */
  constructor(budget: MemoryBudget, smallBytes: number = limits.smallRequestBytes) {
    this.#budget = budget;
    this.#smallBytes = smallBytes;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Another share of the same budget, for what outlives a request. */
  sibling(): Reservation {
    return new Reservation(this.#budget, 0);
  }

  /** Returns the release, to be called once. */
  hold(): () => void {
    this.#holders++;
    return () => {
      if (this.#holders === 1) this.set(0);
      this.#holders--;
    };
  }

  hasRoomFor(bytes: number): boolean {
    const kept = this.#bytes + bytes > this.#smallBytes ? limits.memoryForSmallRequestsBytes : 0;
    return bytes <= 0 || this.#budget.usedBytes + bytes <= limits.memoryBytes - kept;
  }

  /** Three quarters of the budget are free, so a request may hold more than it must, to save work. */
  get hasPlenty(): boolean {
    return this.#budget.usedBytes < limits.memoryBytes / 4;
  }

  tryAdd(bytes: number): boolean {
    if (!this.hasRoomFor(bytes)) return false;
    this.set(this.#bytes + bytes);
    return true;
  }

  /** @throws TooManyRequests */
  add(bytes: number): void {
    if (!this.tryAdd(bytes)) throw outOfMemory();
  }

  /** Never fails: for shrinking, and for the response to a change that has been made. */
  set(bytes: number): void {
    if (this.#holders === 0) return;
    this.#budget.usedBytes += bytes - this.#bytes;
    this.#bytes = bytes;
  }
}
