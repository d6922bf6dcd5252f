/**
 * Deletes files in the background, a few per event loop turn. A deleted topic may leave a hundred thousand files, and
 * each takes 0.1 ms or more.
 */

import type { Cancel, Clock } from "../../base/ports.ts";
import { nextSlice } from "../../base/slices.ts";

const FILES_PER_TURN = 8;

/** Each step yields the number of files that it removed. */
export type RemovalSteps = Iterator<number>;

interface Removal {
  readonly steps: RemovalSteps;
  readonly failed: (error: unknown) => void;
}

export class Removals {
  private readonly clock: Clock;
  private readonly delayed = new Map<Cancel, Removal>();
  private readonly due = new Set<Removal>();
  private running = false;
  private stopped = false;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  /** Cancelling also stops a running removal. The next startup recognizes the remaining files by their names. */
  after(delayMs: number, steps: RemovalSteps, failed: (error: unknown) => void): Cancel {
    if (this.stopped) return () => {};
    const removal = { steps, failed };
    const cancel = this.clock.after(delayMs, () => {
      this.delayed.delete(cancel);
      this.due.add(removal);
      if (!this.running) void this.run();
    });
    this.delayed.set(cancel, removal);
    return () => {
      cancel();
      this.delayed.delete(cancel);
      this.due.delete(removal);
    };
  }

  /** Ends the delays, because the disk is short of space. A read that is under way keeps its file open. */
  expedite(): void {
    for (const [cancel, removal] of this.delayed) {
      cancel();
      this.due.add(removal);
    }
    this.delayed.clear();
    if (!this.running) void this.run();
  }

  /** Cancels all removals and ignores new ones. */
  stop(): void {
    this.stopped = true;
    for (const cancel of this.delayed.keys()) cancel();
    this.delayed.clear();
    this.due.clear();
  }

  /** Pauses after the last step too, because many timers may fire in one turn. */
  private async run(): Promise<void> {
    this.running = true;
    while (this.due.size > 0) {
      this.removeSome();
      await nextSlice(this.clock, "deleting files");
    }
    this.running = false;
  }

  private removeSome(): void {
    let removed = 0;
    for (const removal of this.due) {
      try {
        while (removed < FILES_PER_TURN) {
          const { done, value } = removal.steps.next();
          if (done) break;
          removed += value;
        }
      } catch (error) {
        this.due.delete(removal);
        removal.failed(error);
      }
      if (removed >= FILES_PER_TURN) return; // continued in the next turn
      this.due.delete(removal);
    }
  }
}
