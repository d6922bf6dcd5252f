import { expect, test } from "bun:test";
import { HELD_MS_MIN, HELD_RECORDS_MAX, KeyChangeWait, SEARCHED_OFFSETS_MAX } from "./key-change-wait.ts";
import { skippableClock } from "./testing/clock.ts";

const skipMs = skippableClock();

/** The insertion is in partition 0. `search` takes the offset up to which the table has the other partitions. */
function waitWith(ranges, deletion = null) {
  const wait = new KeyChangeWait({ topic: "t", partition: 0, offset: 0 }, {});
  const read = [];
  const context = {
    offsetRanges: async () => [{ start: 0, end: 10 }, ...ranges],
    recordsAt: async ({ topic, partition }, offsets) =>
      offsets.map((offset) => {
        read.push(`${partition}@${offset}`);
        return { origin: { topic, partition, offset } };
      }),
  };
  const isDeletion = ({ origin }) => `${origin.partition}@${origin.offset}` === deletion;
  return { read, search: (written = 0) => wait.mayDeletionCome(context, () => written, isDeletion) };
}

test("the search reads only the unread records of the other partitions, and each once", async () => {
  const { read, search } = waitWith([
    { start: 0, end: 4 },
    { start: 1e9, end: 1e9 + 1 },
  ]);
  expect([await search(2), await search(3)]).toEqual([false, false]);
  expect(read).toEqual(["1@2", "1@3", "2@1000000000"]);
});

test("a deletion counts until the table has it, and again for a table that is further behind", async () => {
  const { search } = waitWith([{ start: 0, end: 9 }], "1@5");
  expect([await search(0), await search(5), await search(6), await search(4)]).toEqual([true, true, false, true]);
});

test("the deletion may come until a long search has ended", async () => {
  const { read, search } = waitWith([{ start: 0, end: SEARCHED_OFFSETS_MAX + 1 }]);
  expect([await search(), read.length]).toEqual([true, SEARCHED_OFFSETS_MAX]);
  expect([await search(), read.length]).toEqual([false, SEARCHED_OFFSETS_MAX + 1]);
});

test("the search ends although the partition grows faster", async () => {
  const range = { start: 0, end: SEARCHED_OFFSETS_MAX + 1 };
  const { search } = waitWith([range]);
  await search();
  range.end *= 3;
  expect(await search()).toBe(false);
});

test("the deletion may come from a partition whose leader does not respond", async () => {
  expect(await waitWith([null]).search()).toBe(true);
});

test("only a wait whose time has run out counts for the records that were behind it", async () => {
  const at = (offset: number) => ({ topic: "t", partition: 0, offset });
  const first = new KeyChangeWait(at(0), { t: [5, 0] });
  const hasWaited = (offset: number) => new KeyChangeWait(at(offset), { t: [9, 0] }, first).hasWaitedBehindAnother;
  const searchInVain = () =>
    first.mayDeletionCome(
      { offsetRanges: async () => [] },
      () => 0,
      () => false,
    );
  expect([first.checkOverdue(HELD_RECORDS_MAX + 1, 0), await searchInVain(), hasWaited(4)]).toEqual([
    true,
    false,
    false,
  ]);
  skipMs(HELD_MS_MIN + 1);
  first.checkOverdue(0, 0);
  await searchInVain();
  expect([first.hasWaitedBehindAnother, hasWaited(4), hasWaited(5)]).toEqual([false, true, false]);
});
