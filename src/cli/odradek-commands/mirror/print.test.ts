import { expect, test } from "bun:test";
import { descriptionLines } from "./print.ts";

function described(reason) {
  const pause = { reason, message: "Why.", partitions: [] };
  const topics = [{ topic: "orders", state: "paused", pause, error: null, partitions: [] }];
  return descriptionLines({ name: "m", settings: { throttle: 0 }, topics, errors: [], warnings: [] }).join("\n");
}

test("a paused topic is offered --truncate only if that ends the pause", () => {
  expect(described("diverged")).toContain("odradek mirror resume m --topics 'orders' --truncate continues");
  expect(described("schemas")).toContain("PAUSED orders (schemas). Why.");
  expect(described("schemas")).not.toContain("--truncate");
});
