import { expect, test } from "bun:test";
import { markFilled, markOf, markStores } from "../deploy/store-shapes.ts";
import { Serdes } from "../serdes.ts";
import { ByteStore } from "../state/byte-store.ts";
import { MemoryDatabase } from "../state/database.ts";
import { WindowMarks } from "./window-marks.ts";

const spec = { name: "w", kind: "window", retentionMs: 100, keySerde: Serdes.String(), valueSerde: Serdes.String() };

/** Of a task that has committed rows of the times 1000, 1050 and 1120, up to the offsets 10, 20 and 30. */
function committedMarks(hasWindowMarks) {
  const bytes = new ByteStore(new MemoryDatabase(), spec);
  const [own, marks] = [new WindowMarks(spec, bytes), new Map()];
  markStores(marks, [spec]);
  markFilled(marks, [markOf("w")]);
  for (const [index, timeMs] of [1_000, 1_050, 1_120].entries()) {
    bytes.observedMs = timeMs;
    if (hasWindowMarks) own.mark(marks);
    own.committed(10 * (index + 1));
  }
  return marks;
}

test.each([
  ["only expired rows are deleted", 10, {}, null],
  ["live rows may be deleted", 20, {}, 1_120],
  ["the changelog's retention bounds their times", 20, { retainedFromMs: 1_060 }, 1_060],
  ["that bound has expired", 20, { retainedFromMs: 1_010 }, null],
  ["an empty changelog has lost all, whatever its retention", 30, { retainedFromMs: 0, isLogEmptied: true }, 1_120],
  ["the rows are given up", 20, { isDiscarded: true }, null],
  ["an earlier release has committed the offsets", 10, { isEarlier: true }, 2_000],
])("a gap when %s", (_, offset, evidence, upToMs) => {
  const bytes = new ByteStore(new MemoryDatabase(), spec);
  bytes.gap = { offset };
  const usual = { isLogEmptied: false, retainedFromMs: 9_000, streamTime: 2_000, isDiscarded: false };
  new WindowMarks(spec, bytes).restored(committedMarks(!evidence.isEarlier), { ...usual, ...evidence });
  expect(bytes.gap).toEqual(upToMs === null ? null : { offset, upToMs });
});
