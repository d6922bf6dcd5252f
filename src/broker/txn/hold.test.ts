import { expect, test } from "bun:test";
import { FakeClock } from "../../../base/testing/fake-clock.ts";
import { TransactionHold } from "./hold.ts";

test("a caller that always asks and never releases holds transactions for 5 % of the time", async () => {
  const clock = new FakeClock();
  const hold = new TransactionHold(clock);
  expect(hold.begin(0)).toBe(false);
  let heldMs = 0;
  for (let ms = 0; ms < 10_000; ms += 50) {
    hold.begin(250);
    if (hold.released !== null) heldMs += 50;
    await clock.run(50);
  }
  expect(heldMs).toBe(500);
});
