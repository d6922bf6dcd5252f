import { expect, test } from "bun:test";
import { DiskBudget } from "./disk-budget.ts";
import { DiskReserve } from "./disk-reserve.ts";

test.each([
  ["client", "in", "in", 100],
  ["client", "out", "in", 104],
  ["client", "out", null, 100],
  ["replication", "in", "in", 105],
  ["client", "exempt", "in", null],
  ["coordinator", "in", "in", null],
])(
  "an append of a %s to topic %s, with the backlog in %s, is rejected from %p percent",
  (origin, topic, backlog, from) => {
    const budget = Object.assign(new DiskBudget((each) => each === "exempt"), {
      limitBytes: 100,
      backlogTopic: backlog,
    });
    const errorAt = (usedBytes) => {
      try {
        return Object.assign(budget, { usedBytes }).check(origin, topic);
      } catch ({ error }) {
        return error;
      }
    };
    expect(errorAt((from ?? 1_000) - 1)).toBeUndefined();
    if (from !== null) expect(errorAt(from)).toBe("KAFKA_STORAGE_ERROR");
  },
);

test("a follower whose leader has paused the producers takes records up to 120 percent", () => {
  const reserve = new DiskReserve({
    clock: { ticksMs: () => 0, turnEnd: () => {} },
    space: () => ({ totalBytes: 1e9, usableBytes: 1e9 }),
    reserveBytes: () => 0,
  });
  reserve.budget = Object.assign(new DiskBudget(() => false), { limitBytes: 100, usedBytes: 119 });
  const replicate = () => reserve.admit(1, "replication", "t", { isPaused: true, isLeader: false });
  replicate();
  expect(replicate).toThrow("disk budget of 100 bytes");
});
