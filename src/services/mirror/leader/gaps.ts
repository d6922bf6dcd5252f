/** Counts the offsets that the source deleted before they were copied. The coordinator stores the sum in each round. */
import { assert } from "../../../../base/assert.ts";
import { type Missed, NONE_MISSED } from "../state.ts";

export class Gaps {
  /** Of this leader. */
  count = 0;
  /** Those that the topic's row may not have yet, in order. */
  #unstored: { readonly from: number; readonly to: number }[] = [];

  add(from: number, to: number): void {
    assert(from < to, "a gap has offsets");
    this.count += to - from;
    this.#unstored.push({ from, to });
  }

  /** A new leader may meet a gap again that its predecessor has reported. */
  addedTo(stored: Missed = NONE_MISSED): Missed {
    this.#unstored = this.#unstored.filter(({ to }) => to > stored.endOffset);
    let { count, endOffset } = stored;
    for (const { from, to } of this.#unstored) {
      count += to - Math.max(from, endOffset);
      endOffset = to;
    }
    return { count, endOffset };
  }
}
