import { expect, test } from "bun:test";
import { CompactionWatch } from "./compaction-watch.ts";

function open(metadata, nowMs = 0) {
  const feed = { offset: 10, endOffset: 10, highWatermark: 10, missingEnd: 0 };
  const watch = new CompactionWatch(feed, 1000, metadata, nowMs);
  const missing = (end, atMs) => {
    Object.assign(feed, { missingEnd: end, offset: end, endOffset: 50, highWatermark: 50 });
    return watch.mayLackTombstones(false, atMs);
  };
  return { watch, missing };
}

test("missing offsets are a gap only if the sink was caught up too long ago, and only once", () => {
  const { watch, missing } = open("odradek-start:1,odradek_read=5000,odradek_held=1");
  expect([missing(0, 9000), missing(20, 6000), missing(30, 6001), missing(40, 9000)]).toEqual([
    false,
    false,
    true,
    false,
  ]);
  expect(watch.markAt(10)).toBe("odradek_read=6001");
  expect(open("").missing(20, 5000)).toBe(true);
});

test("an idle partition's mark is renewed, but not for an offset behind the one that was caught up", () => {
  const { watch, missing } = open("odradek_read=5000");
  watch.fetched(8000);
  expect([watch.isDue(9), watch.markAt(9)]).toEqual([false, "odradek_read=5000"]);
  expect([watch.isDue(10), watch.markAt(10), watch.isDue(10)]).toEqual([true, "odradek_read=8000", false]);
  expect(missing(20, 8500)).toBe(false);
});

test("a new sink misses nothing in its first response, however short the retention is", () => {
  const { missing } = open(null);
  expect([missing(20, 5000), missing(30, 5000)]).toEqual([false, true]);
});
