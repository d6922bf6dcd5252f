import { expect, test } from "bun:test";
import { DiskBudget } from "./disk-budget.ts";

test("beyond the budget, each topic but the backlog's finds room, and again once that space is freed", () => {
  const budget = new DiskBudget(() => false);
  const flood = (topic) => {
    let bytes = 0;
    expect(() => {
      for (; bytes < 1e6; bytes += 100) budget.admit(100, "client", topic);
    }).toThrow("disk budget");
    return bytes;
  };
  budget.measured(100_000, 100_000);
  expect(flood("busy")).toBe(0);
  budget.backlogTopic = "in";
  expect(["in", "busy", "out"].map(flood)).toEqual([0, 2_000, 1_000]);
  budget.measured(100_000, 103_000);
  expect(flood("out")).toBe(0);
  budget.measured(100_000, 100_000);
  expect(flood("out")).toBe(2_000);
});
