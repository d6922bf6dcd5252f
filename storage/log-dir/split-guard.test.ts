import { expect, test } from "bun:test";
import { FakeClock } from "../../base/testing/fake-clock.ts";
import { silent } from "../testing/log-fixture.ts";
import { SplitGuard } from "./split-guard.ts";

test.each([
  ["with a snapshot", 8e6, false],
  ["without a snapshot", 12e6, true],
])("a file system that reports its free space 30 seconds late, %s", async (_, laterBytes, frees) => {
  const clock = new FakeClock();
  const commitMs = clock.ticksMs() + 30_000;
  const usableBytes = () => (clock.ticksMs() < commitMs ? 12e6 : laterBytes);
  const guard = new SplitGuard({ clock, logger: silent, usableBytes, appendedBytes: () => 0, expedite() {} });
  const result = guard.spaceFor("t-0", true, () => false).frees(4e6, async (copied) => copied());
  await clock.run(45_000, 100);
  expect([await result, guard.allowsSplit()]).toEqual([frees, frees]);
});
