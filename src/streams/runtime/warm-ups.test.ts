import { expect, test } from "bun:test";
import { delaysRevocation } from "./warm-ups.ts";

const limits = { acceptableLag: 100, rebalanceTimeoutMs: 300_000, heartbeatIntervalMs: 5_000 };
const tasks = (partitions) => ({ activeTasks: [{ subtopologyId: "0", partitions }] });
const at = (offset) => (offset === undefined ? [] : [{ subtopologyId: "0", partition: 1, offset }]);
const member = (assigned, target, offset, end) => ({
  assignment: tasks(assigned),
  targetAssignment: tasks(target),
  taskOffsets: at(offset),
  taskEndOffsets: at(end),
});

test.each([
  ["the next owner is behind", true, [0], member([], [1], 899, 1_000), 60_000],
  ["the next owner has caught up", false, [0], member([], [1], 900, 1_000), 0],
  ["the next owner has not reported yet", true, [0], member([], [1]), 6_000],
  ["the next owner never reports", false, [0], member([], [1]), 15_000],
  ["the next owner has left", false, [0], member([], []), 0],
  ["the rebalance timeout is near", false, [0], member([], [1], 0, 1_000), 240_000],
  ["another held task is to stay", true, [0, 3], member([], [1], 0, 1_000), 0],
  ["the task is to stay", false, [0, 1], member([], []), 0],
  ["another task waits for this member", false, [0, 2], member([], [1], 0, 1_000), 0],
])("if %s, a revocation is delayed: %p", (_, expected, target, next, heldMs) => {
  const own = member([0], target);
  expect(delaysRevocation([own, next], own, { tasks: ["0_1", "0_3"], large: ["0_1"], heldMs }, limits)).toBe(expected);
});
