import { expect, test } from "bun:test";
import { readOffsetOf } from "./budget.ts";

test.each([
  ["within a leader's log", 80, { isLeader: true }, 80],
  ["beyond a leader's log", 150, { isLeader: true }, 0],
  ["that a lagging follower has not reached", 150, { isLeader: false }, 150],
  ["beyond the log of a lagging follower's leader", 900, { isLeader: false }, 0],
])("an offset %s", (_, offset, state, expected) => {
  const replica = { partition: 0, logEndOffset: 100, leaderHighWatermark: 200, ...state };
  expect(readOffsetOf({ offsets: new Map([[0, offset]]) }, replica)).toBe(expected);
});
