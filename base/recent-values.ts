/** The average, maximum and rate of the values of the last 30 to 60 seconds, as Kafka's Avg, Max and Rate. */
const WINDOW_MS = 30_000;

class Window {
  total = 0;
  count = 0;
  max = 0;
}

/** Values are not negative. Each statistic is 0 if nothing was recorded in that time. */
export class RecentValues {
  /** A multiple of the window's length. */
  #startMs = -Infinity;
  #now = new Window();
  #before = new Window();

  record(value: number, nowMs: number): void {
    this.#roll(nowMs);
    const window = this.#now;
    window.total += value;
    window.count++;
    if (value > window.max) window.max = value;
  }

  average(nowMs: number): number {
    this.#roll(nowMs);
    const count = this.#now.count + this.#before.count;
    return count === 0 ? 0 : (this.#now.total + this.#before.total) / count;
  }

  max(nowMs: number): number {
    this.#roll(nowMs);
    return Math.max(this.#now.max, this.#before.max);
  }

  /** The sum of the values, divided by the seconds that the two windows cover. */
  perSecond(nowMs: number): number {
    this.#roll(nowMs);
    return (this.#now.total + this.#before.total) / ((nowMs - this.#startMs + WINDOW_MS) / 1_000);
  }

  #roll(nowMs: number): void {
    const elapsedMs = nowMs - this.#startMs;
    if (elapsedMs < WINDOW_MS) return;
    this.#before = elapsedMs < 2 * WINDOW_MS ? this.#now : new Window();
    this.#now = new Window();
    this.#startMs = Math.floor(nowMs / WINDOW_MS) * WINDOW_MS;
  }
}
