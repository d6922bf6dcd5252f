/** The records that a share consumer holds: their order, the end of their locks, and when they are overdue. */
import { expect, test } from "bun:test";
import { ShareBuffer } from "./share-buffer.ts";
import { ShareLocks } from "./share-locks.ts";

const offsetsOf = (records) => records?.map(({ offset }) => offset) ?? null;

/** Offsets 0 to 3, acquired at the time 0. */
function acquired(locksEndMs = Infinity) {
  const session = { locks: new ShareLocks() };
  const records = [0, 1, 2, 3].map((offset) => ({ topic: "t", partition: 0, offset }));
  session.locks.acquired(records, locksEndMs);
  const buffer = new ShareBuffer();
  buffer.add(session, [...records], 0);
  return {
    locks: session.locks,
    take: (count, nowMs) => offsetsOf(buffer.take(count, nowMs)?.records),
    overdue: (nowMs) => offsetsOf(buffer.takeOverdue(session, nowMs)),
  };
}

test("a record is neither delivered nor renewed from the moment that its lock ends", () => {
  const { locks, take } = acquired(100);
  expect([offsetsOf(locks.renewable(99)), offsetsOf(locks.renewable(100))]).toEqual([[0, 1, 2, 3], []]);
  expect([take(1, 99), take(1, 100)]).toEqual([[0], null]);
});

test("records are taken in order, and only once", () => {
  const { take } = acquired();
  expect([take(3, 0), take(1, 0), take(1, 0)]).toEqual([[0, 1, 2], [3], null]);
});

test("records are overdue a second after the application last took one", () => {
  const { take, overdue } = acquired();
  take(1, 500);
  expect([overdue(1_499), overdue(1_500), take(1, 1_500)]).toEqual([[], [1, 2, 3], null]);
});

test("records are overdue after five seconds, although the application takes some", () => {
  const { take, overdue } = acquired();
  take(1, 4_500);
  expect([overdue(4_999), overdue(5_000)]).toEqual([[], [1, 2, 3]]);
});
