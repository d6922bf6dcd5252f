import { expect, test } from "bun:test";
import { positionsIn, readOffsetOf } from "./read-offsets.ts";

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
  const [leader, follower] = [true, false].map((isLeader) => ({ isLeader, positions: [{ offset: isLeader ? 9 : 7 }] }));
  const answers = [[leader, follower], [follower], [leader, { ...follower, positions: null }]];
  expect(answers.map(positionsIn)).toEqual([[{ offset: 7 }, { offset: 9 }], null, null]);
});
