/**
 * The simulator's event loop: a heap of events ordered by time and sequence. It pops the first, sets the virtual clock,
 * runs the event, drains the microtask queue, and repeats. Nothing reads a real clock, socket, file or random source,
 * so a seed determines the whole trace.
 */
import { assert } from "../../base/assert.ts";
import type { Cancel } from "../../base/ports.ts";
import { stackOf } from "../../base/stack.ts";
import { Dice } from "../../base/testing/dice.ts";
import { settlePromises } from "./microtasks.ts";
import { Trace } from "./trace.ts";

interface Scheduled {
  timeMs: number;
  sequence: number;
  readonly owner: Life | null;
  run: (() => void) | null;
}

/** A broken invariant, which fails the seed. */
export class Violation extends Error {
  override readonly name = "Violation";
  readonly invariant: string;
  constructor(invariant: string, detail: string) {
    super(`${invariant}: ${detail}`);
    this.invariant = invariant;
  }
}

/** The lifetime of one process. Events that it owns never run after it has exited, and wait while it is paused. */
export class Life {
  readonly name: string;
  /** The host has crashed in the current turn: whatever the code still does has no effect. */
  doomed = false;
  alive = true;
  paused = false;
  private readonly waiting: Scheduled[] = [];

  constructor(name: string) {
    this.name = name;
  }

  get isActive(): boolean {
    return this.alive && !this.doomed;
  }

  hold(event: Scheduled): void {
    this.waiting.push(event);
  }

  release(): readonly Scheduled[] {
    return this.waiting.splice(0);
  }
}

export class World {
  readonly seed: number;
  readonly trace: Trace;
  nowMs = 0;
  /** The first violation. */
  violation: Violation | null = null;
  /** Called after every event and its microtasks, which are one turn of a process. */
  afterEachEvent: (() => void) | null = null;
  private readonly heap: Scheduled[] = [];
  private sequence = 0;
  private afterEvent: (() => void)[] = [];

  constructor(seed: number, print: ((line: string) => void) | null = null) {
    this.seed = seed;
    this.trace = new Trace(print);
  }

  dice(label: string): Dice {
    return new Dice(this.seed, label);
  }

  note(what: string): void {
    this.trace.note(this.nowMs, what);
  }

  /** Reports a violation. The first one ends the run. */
  fail(invariant: string, detail: string): void {
    if (this.violation !== null) return;
    this.violation = new Violation(invariant, detail);
    this.note(`VIOLATION ${this.violation.message}`);
  }

  at(delayMs: number, run: () => void, owner: Life | null = null): Cancel {
    return this.atTime(this.nowMs + delayMs, run, owner);
  }

  /** Takes an absolute time, because converting it to a delay and back could reorder events with equal times. */
  atTime(timeMs: number, run: () => void, owner: Life | null = null): Cancel {
    assert(timeMs >= this.nowMs, "events lie ahead");
    const event: Scheduled = { timeMs, sequence: this.sequence++, owner, run };
    this.push(event);
    return () => {
      event.run = null;
    };
  }

  /** Resolves after the virtual delay, or never if the owner exits first. */
  sleep(delayMs: number, owner: Life | null = null): Promise<void> {
    return new Promise((resolve) => this.at(delayMs, resolve, owner));
  }

  /** Runs after the current event and its microtasks, before the next event. */
  afterThis(run: () => void): void {
    this.afterEvent.push(run);
  }

  pause(life: Life): void {
    life.paused = true;
  }

  /** Runs the overdue timers and input at once, in their original order. */
  resume(life: Life): void {
    life.paused = false;
    for (const event of life.release()) {
      event.timeMs = this.nowMs;
      event.sequence = this.sequence++;
      this.push(event);
    }
  }

  /** Runs until `untilMs`, a violation, or `done`. Returns false if no events are left. */
  run(untilMs: number, done: () => boolean = () => false): boolean {
    settlePromises();
    while (this.violation === null && !done()) {
      const event = this.heap[0];
      if (event === undefined) return false;
      if (event.timeMs > untilMs) {
        this.nowMs = untilMs;
        return true;
      }
      this.pop();
      this.step(event);
      this.afterEachEvent?.();
    }
    return true;
  }

  /** Runs a check between events. An exception, such as an unreadable log, becomes a violation. */
  check(run: () => void): void {
    try {
      run();
    } catch (failure) {
      this.fail("no check fails", stackOf(failure));
    }
  }

  private step(event: Scheduled): void {
    const { run, owner } = event;
    if (run === null || owner?.alive === false) return;
    if (owner?.paused === true) {
      owner.hold(event);
      return;
    }
    this.nowMs = Math.max(this.nowMs, event.timeMs);
    try {
      run();
    } catch (failure) {
      if (owner?.doomed !== true) this.fail("no event fails", stackOf(failure));
    }
    settlePromises();
    if (this.afterEvent.length === 0) return;
    for (const each of this.afterEvent.splice(0)) each();
    settlePromises();
  }

  private push(event: Scheduled): void {
    const { heap } = this;
    let at = heap.length;
    heap.push(event);
    while (at > 0) {
      const above = (at - 1) >>> 1;
      if (!before(event, heap[above] as Scheduled)) break;
      heap[at] = heap[above] as Scheduled;
      at = above;
    }
    heap[at] = event;
  }

  private pop(): void {
    const { heap } = this;
    const last = heap.pop() as Scheduled;
    if (heap.length === 0) return;
    let at = 0;
    for (;;) {
      let below = 2 * at + 1;
      if (below >= heap.length) break;
      if (below + 1 < heap.length && before(heap[below + 1] as Scheduled, heap[below] as Scheduled)) below++;
      if (!before(heap[below] as Scheduled, last)) break;
      heap[at] = heap[below] as Scheduled;
      at = below;
    }
    heap[at] = last;
  }
}

function before(a: Scheduled, b: Scheduled): boolean {
  return a.timeMs < b.timeMs || (a.timeMs === b.timeMs && a.sequence < b.sequence);
}
