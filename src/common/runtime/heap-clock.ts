/**
 * The clock of a node. One replicated commit sets about ten timers, and cancels them within a millisecond or two. Each
 * of the runtime's timers is a native object, so this clock keeps its own in a heap, behind a single one of those. A
 * callback does not inherit the `AsyncLocalStorage` context of its caller, so the libraries and Connect do not use it.
 */
import type { Cancel } from "../../../base/ports.ts";
import { BunClock } from "./bun-clock.ts";
import { setImmediate } from "./real-timers.ts";

interface HeapTimer {
  readonly dueMs: number;
  /** Timers with the same time fire in the order of their creation. */
  readonly sequence: number;
  /** Null once it has been cancelled. */
  fire: (() => void) | null;
  /** Its position in the heap, or -1. */
  index: number;
}

const isBefore = (a: HeapTimer, b: HeapTimer): boolean =>
  a.dueMs < b.dueMs || (a.dueMs === b.dueMs && a.sequence < b.sequence);

export class HeapClock extends BunClock {
  readonly #heap: HeapTimer[] = [];
  #sequence = 0;
  /** The runtime's timer. It is never later than the first in the heap, and is not moved when that one is cancelled. */
  #wake: { readonly atMs: number; readonly cancel: Cancel } | null = null;
  /** Timers that are due, and wait for a callback of their own. */
  #queuedCount = 0;

  override after(delayMs: number, fire: () => void): Cancel {
    const dueMs = this.ticksMs() + (Math.max(0, delayMs) || 0); // NaN would break the order of the heap
    const timer: HeapTimer = { dueMs, sequence: this.#sequence++, fire, index: -1 };
    this.#place(timer, this.#heap.push(timer) - 1);
    if (this.#wake === null || dueMs < this.#wake.atMs) this.#setWake();
    return () => {
      timer.fire = null;
      if (timer.index < 0) return;
      this.#remove(timer);
      if (this.#heap.length === 0) this.#setWake(); // a cancelled timer must not keep the process alive
    };
  }

  #setWake(): void {
    this.#wake?.cancel();
    const atMs = this.#heap[0]?.dueMs;
    this.#wake = atMs === undefined ? null : { atMs, cancel: super.after(atMs - this.ticksMs(), this.#woken) };
  }

  /**
   * Each timer gets its own callback from the runtime. So its microtasks run before the next timer, which they may
   * cancel, and its exception stops no other.
   */
  readonly #woken = (): void => {
    const nowMs = this.ticksMs();
    let first: HeapTimer | null = null;
    for (let timer = this.#heap[0]; timer !== undefined && timer.dueMs <= nowMs; timer = this.#heap[0]) {
      this.#remove(timer);
      if (first === null && this.#queuedCount === 0) first = timer;
      else this.#queue(timer);
    }
    this.#setWake();
    first?.fire?.();
  };

  #queue(timer: HeapTimer): void {
    this.#queuedCount++;
    setImmediate(() => {
      this.#queuedCount--;
      this.loop?.working(null);
      timer.fire?.();
    });
  }

  #remove(timer: HeapTimer): void {
    const last = this.#heap.pop() as HeapTimer;
    if (last !== timer) this.#place(last, timer.index);
    timer.index = -1;
  }

  /** Puts the timer into the free position `from`, or as far above or below it as the heap's order requires. */
  #place(timer: HeapTimer, from: number): void {
    const heap = this.#heap;
    let at = from;
    while (at > 0 && isBefore(timer, heap[(at - 1) >> 1] as HeapTimer)) at = this.#move((at - 1) >> 1, at);
    for (let child = 2 * at + 1; child < heap.length; child = 2 * at + 1) {
      if (child + 1 < heap.length && isBefore(heap[child + 1] as HeapTimer, heap[child] as HeapTimer)) child++;
      if (!isBefore(heap[child] as HeapTimer, timer)) break;
      at = this.#move(child, at);
    }
    heap[at] = timer;
    timer.index = at;
  }

  /** Returns the position that has become free. */
  #move(from: number, to: number): number {
    const timer = this.#heap[from] as HeapTimer;
    this.#heap[to] = timer;
    timer.index = to;
    return from;
  }
}
