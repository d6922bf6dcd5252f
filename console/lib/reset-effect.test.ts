import { expect, test } from "bun:test";
import { effectOf } from "./reset-effect.ts";

const OUTSIDE = ". The old offset is outside the log in 1 partition";

test.each([
  [45, 40, "5 records read again, 0 skipped"],
  [10, 40, `0 records read again, 0 skipped${OUTSIDE}`],
  [10, 50, `0 records read again, 10 skipped${OUTSIDE}`],
  [999, 40, `10 records read again, 0 skipped${OUTSIDE}`],
  [null, 40, "0 records read again, 0 skipped, not counting 1 partition without an offset"],
])("a reset from %p to %p in a log from 40 to 50", (previous, offset, effect) => {
  expect(effectOf({ offsets: [{ previous, offset, startOffset: 40, lag: 50 - offset }] })).toBe(effect);
});
