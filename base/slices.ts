/**
 * The one way to run long work on the event loop: in slices of about 2 ms, between which requests are served. Paused
 * tasks of one clock take turns, one slice in each turn of the loop, so that many of them do not add up to a stall.
 */
import type { Clock } from "./ports.ts";

const SLICE_MS = 2;
/** Also ends a slice, because no time passes on a simulated clock. */
export const SLICE_STEPS = 1_024;

export type SliceClock = Pick<Clock, "ticksMs" | "turnEnd" | "loop">;

/** Work that yields after each step. A step should take well under a millisecond. */
export type Steps<Result = void> = Generator<void, Result, void>;

/** For a loop that awaits other things too: `if (slices.isOver()) await slices.next()`. */
export class Slices {
  readonly #clock: SliceClock;
  readonly #work: string;
  #beganMs: number;
  #steps = 0;
  #next: Promise<void> | null = null;

  /** `work` names the task in the warning about a blocked event loop. It is a metric label: no topic or group names. */
  constructor(clock: SliceClock, work: string) {
    this.#clock = clock;
    this.#work = work;
    this.#beganMs = clock.ticksMs();
  }

  /** Counts a step, or a large one as several, and returns whether the task must pause. */
  isOver(steps = 1): boolean {
    this.#steps += steps;
    this.#clock.loop?.working(this.#work);
    return this.#steps >= SLICE_STEPS || this.#clock.ticksMs() - this.#beganMs >= SLICE_MS;
  }

  /** Runs steps until they are done or the task must pause. */
  run<Result>(steps: Steps<Result>): IteratorResult<void, Result> {
    let step = steps.next();
    while (!step.done && !this.isOver()) step = steps.next();
    return step;
  }

  /** Resolves when the next slice begins. Concurrent callers share that slice. */
  next(): Promise<void> {
    this.#next ??= ownTurn(this.#clock).then(() => {
      this.#next = null;
      this.#steps = 0;
      this.#beganMs = this.#clock.ticksMs();
      this.#clock.loop?.working(this.#work);
    });
    return this.#next;
  }
}

/** The first slice runs at once, so work that fits into it returns no promise. */
export function inSlices<Result>(clock: SliceClock, work: string, steps: Steps<Result>): Result | Promise<Result> {
  const slices = new Slices(clock, work);
  const runRest = async (): Promise<Result> => {
    for (;;) {
      await slices.next();
      const step = slices.run(steps);
      if (step.done) return step.value;
    }
  };
  const first = slices.run(steps);
  return first.done ? first.value : runRest();
}

/** For callers that cannot wait, such as offline tools. */
export function atOnce<Result>(steps: Steps<Result>): Result {
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
  }
}

/** One step for each item. A live collection may change between two of them. */
export function* eachStep<Item>(items: Iterable<Item>, visit: (item: Item) => void): Steps {
  for (const item of items) {
    visit(item);
    yield;
  }
}

export function* mapSteps<Item, Mapped>(items: Iterable<Item>, map: (item: Item) => Mapped): Steps<Mapped[]> {
  const mapped: Mapped[] = [];
  yield* eachStep(items, (item) => mapped.push(map(item)));
  return mapped;
}

const pausedByClock = new WeakMap<SliceClock, (() => void)[]>();

function ownTurn(clock: SliceClock): Promise<void> {
  const paused = pausedByClock.get(clock) ?? [];
  pausedByClock.set(clock, paused);
  const resumeOne = (): void => {
    paused.shift()?.();
    if (paused.length > 0) clock.turnEnd(resumeOne);
  };
  return new Promise((resume) => {
    if (paused.push(resume) === 1) clock.turnEnd(resumeOne);
  });
}
