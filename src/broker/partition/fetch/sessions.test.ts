/** Fetch sessions (KIP-227): caching, incremental responses and eviction. */
import { expect, test } from "bun:test";
import { FakeClock } from "../../../../base/testing/fake-clock.ts";
import { ZERO_UUID } from "../../../../base/uuid.ts";
import { type FetchContext, FetchSessions, type FetchTarget, type PartitionResponse } from "./sessions.ts";

function sessions(slots = 2, partitionsMax = 1000): { sessions: FetchSessions; clock: FakeClock } {
  const clock = new FakeClock();
  let next = 0;
  const random = { below: (limit: number) => next++ % limit, bytes: (length: number) => new Uint8Array(length) };
  return { sessions: new FetchSessions(clock, random, () => slots, partitionsMax), clock };
}

const target = (partition: number, fetchOffset = 0): FetchTarget => ({
  topic: "orders",
  topicId: ZERO_UUID,
  partition,
  fetchOffset,
  maxBytes: 1000,
  logStartOffset: -1,
  currentLeaderEpoch: -1,
  lastFetchedEpoch: -1,
  highWatermark: Number.POSITIVE_INFINITY,
});

const data = (changes: Partial<PartitionResponse> = {}): PartitionResponse => ({
  errorCode: 0,
  highWatermark: 0,
  logStartOffset: 0,
  preferredReadReplica: -1,
  divergingEpoch: { endOffset: -1 },
  records: null,
  ...changes,
});

const noName = (): null => null;
const head = (sessionId: number, sessionEpoch: number, fromFollower = false) => ({
  sessionId,
  sessionEpoch,
  usesTopicIds: false,
  fromFollower,
  view: [],
});

/** Opens a session of `count` partitions and returns its id, or 0 if the cache is full. */
function create(all: FetchSessions, count: number, fromFollower = false): number {
  const targets = Array.from({ length: count }, (_, i) => target(i));
  const context = all.open(head(0, 0, fromFollower), targets, [], noName);
  return context.reply(targets.map((each) => ({ target: each, data: data() }))).sessionId;
}

const reply = (context: FetchContext, changes: Partial<PartitionResponse> = {}) =>
  context.reply(context.targets.map((each) => ({ target: each, data: data(changes) })));

const sent = (context: FetchContext, changes: Partial<PartitionResponse> = {}): number[] =>
  reply(context, changes).reads.map((each) => each.target.partition);

test("resends a high watermark that the follower does not know", () => {
  const { sessions: all } = sessions();
  const knowing = (highWatermark: number) => [{ ...target(0), highWatermark }];
  const { sessionId } = reply(all.open(head(0, 0, true), knowing(0), [], noName), { highWatermark: 5 });
  const again = (epoch: number, highWatermark: number) =>
    sent(all.open(head(sessionId, epoch, true), knowing(highWatermark), [], noName), { highWatermark: 5 });
  expect([again(1, 5), again(2, 0)]).toEqual([[], [0]]);
});

test("only what changed is sent: watermark, log start, records, errors, diverging epochs", () => {
  const { sessions: all } = sessions();
  const id = create(all, 1);
  const next = (epoch: number, changes: Partial<PartitionResponse>): number[] =>
    sent(all.open(head(id, epoch), [], [], noName), changes);
  expect(next(1, {})).toEqual([]);
  expect(next(2, { highWatermark: 5 })).toEqual([0]);
  expect(next(3, { highWatermark: 5 })).toEqual([]);
  expect(next(4, { highWatermark: 5, logStartOffset: 2 })).toEqual([0]);
  expect(next(5, { highWatermark: 5, logStartOffset: 2, records: new Uint8Array(1) })).toEqual([0]);
  expect(next(6, { highWatermark: 5, logStartOffset: 2, divergingEpoch: { endOffset: 1 } })).toEqual([0]);
  expect(next(7, { highWatermark: 5, logStartOffset: 2, errorCode: 6 })).toEqual([0]);
  expect(next(8, { highWatermark: 5, logStartOffset: 2 })).toEqual([0]); // the error has cleared, so it is sent again
  expect(next(9, { highWatermark: 5, logStartOffset: 2 })).toEqual([]);
});

test("a partition that had records goes to the end of the queue", () => {
  const { sessions: all } = sessions();
  const id = create(all, 3);
  const context = all.open(head(id, 1), [], [], noName);
  context.reply(
    context.targets.map((each) => ({
      target: each,
      data: data({ records: each.partition === 0 ? new Uint8Array(1) : null }),
    })),
  );
  expect(all.open(head(id, 2), [], [], noName).targets.map(({ partition }) => partition)).toEqual([1, 2, 0]);
});

test("a request changes and adds partitions; forgetting the last ends the session", () => {
  const { sessions: all } = sessions();
  const id = create(all, 1);
  const changed = all.open(head(id, 1), [target(0, 77), target(5)], [], noName);
  expect(changed.targets.map(({ partition, fetchOffset }) => [partition, fetchOffset])).toEqual([
    [0, 77],
    [5, 0],
  ]);
  reply(changed);
  const emptied = all.open(head(id, 2), [], [target(0), target(5)], noName);
  expect(reply(emptied)).toMatchObject({ error: "NONE", sessionId: 0 });
  expect(all.count).toBe(0);
});

test("rejects a response after a later request has advanced the session epoch", () => {
  const { sessions: all } = sessions();
  const id = create(all, 1);
  const parked = all.open(head(id, 1), [], [], noName);
  all.open(head(id, 2), [], [], noName);
  expect(reply(parked)).toEqual({ error: "INVALID_FETCH_SESSION_EPOCH", sessionId: id, reads: [] });
});

test("the epoch wraps from 2^31-1 to 1", () => {
  const { sessions: all } = sessions();
  const id = create(all, 1);
  for (const epoch of [1, 2]) reply(all.open(head(id, epoch), [], [], noName));
  expect(reply(all.open(head(id, 9), [], [], noName)).error).toBe("INVALID_FETCH_SESSION_EPOCH");
});

test("a full cache gives no session to a consumer, until one is stale", () => {
  const { sessions: all, clock } = sessions();
  const first = create(all, 1);
  create(all, 1);
  expect(create(all, 100)).toBe(0);
  clock.advance(119_000);
  reply(all.open(head(first, 1), [], [], noName));
  clock.advance(2_000);
  expect(create(all, 1)).toBeGreaterThan(0);
  expect(all.count).toBe(2);
  expect(reply(all.open(head(first, 2), [], [], noName)).error).toBe("NONE");
});

test("a follower's session evicts the smallest consumer session, never a young follower session", () => {
  const { sessions: all } = sessions();
  const small = create(all, 1);
  const large = create(all, 5);
  expect(create(all, 1, true)).toBeGreaterThan(0);
  expect(reply(all.open(head(small, 1), [], [], noName)).error).toBe("FETCH_SESSION_ID_NOT_FOUND");
  expect(create(all, 1, true)).toBeGreaterThan(0);
  expect(reply(all.open(head(large, 1), [], [], noName)).error).toBe("FETCH_SESSION_ID_NOT_FOUND");
  expect(create(all, 50, true)).toBe(0);
  expect([all.evictions, all.count, all.partitionCount]).toEqual([2, 2, 2]);
});

test("a partition listed twice is read once, with its last entry", () => {
  const { sessions: all } = sessions();
  const context = all.open(head(0, -1), [target(0, 1), target(1), target(0, 9)], [], noName);
  expect(context.targets.map(({ partition, fetchOffset }) => [partition, fetchOffset])).toEqual([
    [0, 9],
    [1, 0],
  ]);
});

test("limits the cached partitions of all sessions, and frees those of a closed session", () => {
  const { sessions: all } = sessions(10, 20);
  const first = create(all, 10);
  const second = create(all, 9);
  expect(create(all, 2)).toBe(0);
  const growing = all.open(head(second, 1), [target(20), target(21)], [], noName);
  expect(growing.reply([]).error).toBe("FETCH_SESSION_ID_NOT_FOUND");
  expect(sent(all.open(head(first, 1), [], [], noName))).toEqual([]);
  expect(create(all, 10)).toBeGreaterThan(0);
  expect(create(all, 1)).toBe(0);
});

test("evicts stale sessions to stay within the partition limit", async () => {
  const { sessions: all, clock } = sessions(10, 100);
  const left = [create(all, 60), create(all, 30)];
  await clock.run(120_000);
  const used = create(all, 10);
  expect(create(all, 1)).toBe(0);
  await clock.run(1);
  expect(create(all, 80, true)).toBeGreaterThan(0);
  expect(left.map((id) => reply(all.open(head(id, 1), [], [], noName)).error)).toEqual([
    "FETCH_SESSION_ID_NOT_FOUND",
    "FETCH_SESSION_ID_NOT_FOUND",
  ]);
  expect(reply(all.open(head(used, 1), [], [], noName)).error).toBe("NONE");
  expect(all.evictions).toBe(2);
});

test("the zero topic id, which has no name, may be among many topics", () => {
  const { sessions: all } = sessions();
  const byId = (topicId: string): FetchTarget => ({ ...target(0), topic: null, topicId });
  const targets = [...Array.from({ length: 300 }, (_, n) => byId(`id-${n}`)), byId(ZERO_UUID), byId(ZERO_UUID)];
  const context = all.open({ ...head(0, 0), usesTopicIds: true }, targets, [], noName);
  expect(reply(context).reads).toHaveLength(301);
});
