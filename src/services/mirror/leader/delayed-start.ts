/** The source's log start offset as it was some time ago, for a mirror that follows deletions late. */

/** Deletions that are closer than the delay divided by this are followed together, at the time of the later one. */
const STEPS = 32;

export class DelayedStart {
  /** Oldest first. */
  readonly #seen: { readonly firstMs: number; lastMs: number; offset: number }[] = [];
  #dueOffset = 0;

  /** Notes the source's log start, and returns the highest one that is at least `delayMs` old. */
  follow(offset: number, nowMs: number, delayMs: number): number {
    if (delayMs === 0) return offset;
    const last = this.#seen.at(-1);
    if (offset > (last?.offset ?? this.#dueOffset)) {
      if (last !== undefined && nowMs - last.firstMs < delayMs / STEPS) Object.assign(last, { lastMs: nowMs, offset });
      else this.#seen.push({ firstMs: nowMs, lastMs: nowMs, offset });
    }
    while (this.#seen[0] !== undefined && nowMs - this.#seen[0].lastMs >= delayMs) {
      this.#dueOffset = this.#seen[0].offset;
      this.#seen.shift();
    }
    return Math.min(offset, this.#dueOffset);
  }
}
