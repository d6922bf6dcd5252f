import { expect, test } from "bun:test";
import { LeaderAge } from "./leader-age.ts";
import { explainVoters, voterFaults } from "./voters.ts";

const replica = ([replicaId, lastFetchTimestamp]) => ({ replicaId, lastFetchTimestamp });
/** Node 1 leads, and its time is 100,000. */
const quorum = (followers, observers = []) => ({
  leaderId: 1,
  currentVoters: [[1, 100_000], ...followers].map(replica),
  observers: observers.map(replica),
});

test.each([
  ["fetches", 90_000, [], []],
  ["has stopped fetching", 89_999, [], ["silent"]],
  ["has never fetched from this leader", -1, [], ["silent"]],
  ["has just got a new disk", 95_000, [[2, 99_000]], ["replaced"]],
  ["is back on its old disk", 99_000, [[2, 95_000]], []],
  ["has got a new disk, and is down", -1, [[2, 50_000]], ["silent"]],
])("a voter that %s", (_, lastFetchMs, observers, states) => {
  expect(voterFaults(quorum([[2, lastFetchMs]], observers)).map(({ state }) => state)).toEqual(states);
});

test("the message says how many more failures the quorum survives", () => {
  const [{ message }] = explainVoters(
    quorum([
      [2, -1],
      [3, 99_900],
      [4, 99_900],
      [5, 99_900],
    ]),
  );
  expect(message).toEndWith("4 of 5 voters work, so the quorum survives 1 further failure");
});

test("a new leader gives the voters 10 s for their first fetch", () => {
  let [nowMs, tick, epoch] = [0, () => {}, 1];
  const after = (_, callback) => {
    tick = callback;
    return () => {};
  };
  const age = new LeaderAge({ ticksMs: () => nowMs, after }, () => ({ leaderId: 1, epoch }));
  const codesAt = (timeMs, leaderEpoch = epoch, observers = []) => {
    nowMs = timeMs;
    tick();
    return explainVoters(quorum([[2, -1]], observers), age.isNew(leaderEpoch)).map(({ code }) => code);
  };
  expect([codesAt(10_000), codesAt(10_001)]).toEqual([[], ["voter-down"]]);
  expect(codesAt(20_000, 2)).toEqual([]); // this node has not heard of the election yet
  epoch = 2;
  expect([codesAt(21_000), codesAt(22_000, 2, [[2, 99_000]]), codesAt(31_001)]).toEqual([
    [],
    ["voter-replaced"],
    ["voter-down"],
  ]);
});
