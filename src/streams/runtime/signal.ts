/** Lets one loop sleep until something happens. A notification before the wait ends that wait at once. */
import type { Cancel, Clock } from "../../../base/ports.ts";

export class Signal {
  readonly #clock: Clock;
  #isNotified = false;
  #wake: (() => void) | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  notify(): void {
    this.#isNotified = true;
    this.#wake?.();
  }

  /** Always lets the event loop do its I/O. */
  async wait(timeoutMs: number): Promise<void> {
    if (!this.#isNotified && timeoutMs > 0) {
      let cancel: Cancel | undefined;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
        cancel = this.#clock.after(timeoutMs, resolve);
      });
      cancel?.();
      this.#wake = null;
    }
    await new Promise<void>((resolve) => this.#clock.turnEnd(resolve));
    this.#isNotified = false;
  }
}
