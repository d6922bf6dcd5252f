import { expect, test } from "bun:test";
import { areConsumersKnown, readOffsetOf, slowestConsumer } from "./read-offsets.ts";

test.each([
  ["within a leader's log", 80, { isLeader: true }, 80],
  ["beyond a leader's log", 150, { isLeader: true }, 0],
  ["that a lagging follower has not reached", 150, { isLeader: false }, 150],
  ["beyond the log of a lagging follower's leader", 900, { isLeader: false }, 0],
  ["in another partition", 80, { isLeader: true, partition: 1 }, 0],
])("an offset %s", (_, offset, state, expected) => {
  const replica = { partition: 0, logEndOffset: 100, leaderHighWatermark: 200, ...state };
  expect(readOffsetOf({ offsets: new Map([[0, offset]]) }, replica)).toBe(expected);
});

test("the consumers of a partition are known only if its leader and every other answer know theirs", () => {
  const [leader, follower] = [true, false].map((isLeader) => ({ isLeader, positions: [] }));
  const answers = [[leader, follower], [follower], [leader, { ...follower, positions: null }]];
  expect(answers.map(areConsumersKnown)).toEqual([true, false, false]);
});

/** It has not fetched for a minute. */
const quiet = { client: "a", offset: 10, readingMs: 90_000, quietMs: 60_000 };
/** It has begun since then. */
const successor = { client: "b", offset: 90, readingMs: 50_000, quietMs: 100 };
const twin = { ...successor, client: "a" };
const elsewhere = { client: "a", offset: null };

test.each([
  ["another member has taken over", ["a", "b"], [[quiet, successor]], false],
  ["another member with its client id has taken over", ["a", "a"], [[quiet, twin]], false],
  ["another member has taken over at another replica", ["a", "b"], [[quiet], [successor]], false],
  ["it has gone on at another replica", [], [[quiet], [twin]], false],
  ["it has no group", ["b"], [[quiet, successor]], true],
  ["the later reader is no member", ["a"], [[quiet, successor]], true],
  ["the other member was reading before", ["a", "b"], [[quiet, { ...successor, readingMs: 70_000 }]], true],
  ["it has the client id of the only member", ["a"], [[quiet, twin]], true],
  ["it has the client id of two members, which both fetch", ["a", "a"], [[quiet, twin, elsewhere]], true],
  ["its client id was reading at another replica before", [], [[quiet], [{ ...twin, readingMs: 70_000 }]], true],
  ["only one of two with its client id has moved", [], [[quiet, { ...quiet, offset: 80 }], [twin]], true],
  ["it reads over HTTP", ["a", "b"], [[{ ...quiet, connectionId: null }, successor]], true],
])("whether a quiet position counts if %s", (_, clients, byReplica, counts) => {
  const replicas = byReplica.map((fetches) => {
    const all = fetches.map((each, n) => ({ connectionId: String(n), ...each }));
    const connections = [...Map.groupBy(all, ({ client }) => client)].map(([client, own]) => [client, new Set(own)]);
    return { positions: all.filter(({ offset }) => offset !== null), connections: new Map(connections) };
  });
  expect(slowestConsumer(replicas, [{ clients }], 5).offset).toBe(counts ? 10 : 90);
});

test("a reader that has fetched once at each of two replicas keeps one position", () => {
  const at = (ms) => ({
    positions: [{ ...quiet, connectionId: "1", readingMs: ms, quietMs: ms }],
    connections: new Map(),
  });
  expect(slowestConsumer([at(1_002), at(1_000)], [], 5)?.offset).toBe(10);
});
