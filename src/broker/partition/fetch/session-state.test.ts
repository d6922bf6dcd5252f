/** What a fetch session remembers: positions, idle partitions, and its place in the cache. */
import { expect, test } from "bun:test";
import { Prng } from "../../../../base/prng.ts";
import { FakeClock } from "../../../../base/testing/fake-clock.ts";
import { ChangeWatchers } from "../change-watchers.ts";
import type { Idle } from "./session-partitions.ts";
import { type FetchContext, type FetchHead, FetchSessions, type FetchTarget } from "./sessions.ts";

const target = (partition: number, position = 0): FetchTarget => ({
  topic: null,
  topicId: "id",
  partition,
  fetchOffset: position,
  maxBytes: position,
  logStartOffset: position,
  currentLeaderEpoch: position,
  lastFetchedEpoch: position,
  highWatermark: position,
});

const quiet = {
  errorCode: 0,
  highWatermark: 0,
  logStartOffset: 0,
  preferredReadReplica: -1,
  divergingEpoch: { endOffset: -1 },
  records: null,
};
const readsOf = ({ targets }: FetchContext, changes = {}) =>
  targets.map((each) => ({ target: each, data: { ...quiet, ...changes } }));
const partitionsOf = ({ targets }: FetchContext) => targets.map(({ partition }) => partition);

function cache(slots = 2, partitionsMax = 100) {
  const clock = new FakeClock();
  const sessions = new FetchSessions(clock, new Prng(1), () => slots, partitionsMax);
  const changes = new ChangeWatchers();
  const caughtUpAt: number[] = [];
  const idle = { replica: { changes }, follower: { wasCaughtUpAt: (ms: number) => caughtUpAt.push(ms) } };
  /** Partition 0 is idle. */
  const idleCheck = ({ target }: { target: FetchTarget }) =>
    target.partition === 0 ? (idle as unknown as Idle) : null;
  const usual = { sessionId: 0, sessionEpoch: 0, usesTopicIds: true, fromFollower: false, view: ["alice"] };
  const open = (head: Partial<FetchHead>, targets: FetchTarget[] = [], forgotten: FetchTarget[] = []) =>
    sessions.open({ ...usual, ...head }, targets, forgotten, () => "orders");
  const begin = (size = 2, head: Partial<FetchHead> = {}) => {
    const first = open(
      head,
      Array.from({ length: size }, (_, partition) => target(partition)),
    );
    const { sessionId } = first.reply(readsOf(first), idleCheck);
    let sessionEpoch = 1;
    const next = (targets?: FetchTarget[], forgotten?: FetchTarget[], more: Partial<FetchHead> = {}) =>
      open({ sessionId, sessionEpoch: sessionEpoch++, ...more }, targets, forgotten);
    return { sessionId, next, isAlive: () => next().reply([]).error === "NONE" };
  };
  return { clock, sessions, changes, caughtUpAt, idleCheck, open, begin };
}

test("a request replaces each part of a partition's position, and topic ids are resolved", () => {
  const { next } = cache().begin();
  expect(next([target(0, 7)]).targets).toMatchObject(
    [target(0, 7), target(1)].map((each) => ({ ...each, topic: "orders" })),
  );
});

test("an idle partition is skipped until it changes, and its follower was caught up at the last fetch", () => {
  const { clock, changes, caughtUpAt, idleCheck, begin } = cache();
  const { next } = begin();
  clock.advance(5);
  const parked = next();
  const woken: number[] = [];
  parked.onWake(({ partition }) => woken.push(partition));
  expect([partitionsOf(parked), parked.hasIdle]).toEqual([[1], true]);
  clock.advance(5);
  changes.notify();
  expect([woken, caughtUpAt]).toEqual([[0], [5]]);
  const both = next();
  expect([partitionsOf(both), both.hasIdle]).toEqual([[0, 1], false]);
  const reversed = both.targets.toReversed();
  both.sort(reversed);
  expect(reversed).toEqual([...both.targets]);
  both.reply(readsOf(both), idleCheck);
  expect(partitionsOf(next())).toEqual([1]);
});

test.each(["reply", "withhold", "the next request"])("a request is not woken after %s", (end) => {
  const { changes, begin } = cache();
  const { next } = begin();
  const parked = next();
  let wakes = 0;
  parked.onWake(() => wakes++);
  if (end === "reply") parked.reply([]);
  else if (end === "withhold") expect(parked.withhold().error).toBe("NONE");
  else next();
  changes.notify();
  expect(wakes).toBe(0);
});

test("another principal reads every partition again, and a forgotten one stays forgotten", () => {
  const { changes, begin } = cache();
  expect(partitionsOf(begin().next([], [], { view: ["bob"] }))).toEqual([0, 1]);
  const { next } = begin();
  next([], [target(0), target(9)]);
  changes.notify();
  expect(partitionsOf(next())).toEqual([1]);
});

test("a preview and a withheld response count as not sent, and an error is followed by the offsets again", () => {
  const { next } = cache().begin();
  const first = next();
  const moved = { logStartOffset: 1 };
  expect([first.preview(readsOf(first)).length, first.preview(readsOf(first, moved)).length]).toEqual([0, 1]);
  first.withhold();
  const sent = (changes: object) => {
    const context = next();
    return context.reply(readsOf(context, changes)).reads.length;
  };
  const steps = [moved, moved, { ...moved, errorCode: 6 }, moved, moved, { ...moved, preferredReadReplica: 2 }];
  expect(steps.map(sent)).toEqual([1, 0, 1, 1, 0, 1]);
  expect(first.preview(readsOf(first, { errorCode: 6 }))).toEqual([]);
});

test.each([
  [{ sessionId: 1 }, "FETCH_SESSION_ID_NOT_FOUND", 1],
  [{ sessionEpoch: 2 }, "INVALID_FETCH_SESSION_EPOCH", 1],
  [{ usesTopicIds: false }, "FETCH_SESSION_TOPIC_ID_ERROR", 1],
  [{ sessionEpoch: -1 }, "NONE", 0],
  [{ sessionEpoch: 0 }, "NONE", 1],
])("a request with %j gets %s, and leaves %d sessions", (head, error, count) => {
  const { sessions, begin } = cache();
  expect<unknown>([begin().next([], [], head).reply([]).error, sessions.count]).toEqual([error, count]);
});

test("ending a session wakes its parked request, and ending a first request creates none", () => {
  const { sessions, open, begin } = cache();
  const first = open({}, [target(0)]);
  first.end();
  expect(first.reply(readsOf(first)).sessionId).toBe(0);
  const parked = begin().next();
  let wakes = 0;
  parked.onWake(() => wakes++);
  parked.end();
  expect([wakes, parked.reply([]).sessionId, sessions.count]).toEqual([1, 0, 0]);
});

test("a full cache gives the slot of the smallest old session to a larger one, and first that of an unused one", () => {
  const { clock, begin } = cache(3);
  const [large, small, grown] = [begin(4), begin(2), begin(1)];
  clock.advance(120_000);
  grown.next([target(1), target(2), target(3)]);
  expect([begin(9).sessionId, large.isAlive(), small.isAlive()]).toEqual([0, true, true]);
  clock.advance(1);
  expect(begin(2).sessionId).toBe(0);
  const young = begin(3);
  expect([large, small, grown, young].map(({ isAlive }) => isAlive())).toEqual([true, false, true, true]);
  clock.advance(120_001);
  for (const { next } of [grown, young]) next();
  begin(1);
  expect([large, grown, young].map(({ isAlive }) => isAlive())).toEqual([false, true, true]);
});

test("partitions that a session adds count toward the limit of all sessions", () => {
  const { sessions, begin } = cache(9, 4);
  const { next } = begin(2);
  next([target(2), target(3)]);
  expect(begin(1).sessionId).toBe(0);
  expect([next([target(4)]).reply([]).error, sessions.count]).toEqual(["FETCH_SESSION_ID_NOT_FOUND", 0]);
  expect(begin(4).sessionId).not.toBe(0);
});

test("a partition that is not active in the session is neither previewed nor sent", () => {
  const context = cache().begin().next();
  const reads = [{ target: target(9), data: { ...quiet, errorCode: 6 } }];
  expect([context.preview(reads), context.reply(reads).reads]).toEqual([[], []]);
});

test("the last response of a session that has ended leaves nothing watching a replica", () => {
  const { changes, caughtUpAt, idleCheck, begin } = cache();
  const parked = begin().next([target(0)]);
  parked.end();
  parked.reply(readsOf(parked), idleCheck);
  caughtUpAt.length = 0;
  changes.notify();
  expect(caughtUpAt).toEqual([]);
});
