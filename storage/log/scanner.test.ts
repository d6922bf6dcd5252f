import { expect, test } from "bun:test";
import { FakeClock } from "../../base/testing/fake-clock.ts";
import { CorruptionScanner } from "./scanner.ts";

test.each([
  [0, "abc"],
  [1, "bca"],
  [2, "cab"],
])("a pass that begins at log %i reads every log once: %s", async (first, expected) => {
  const clock = new FakeClock();
  let scanned = "";
  const logs = [..."abc"].map((name) => ({
    logEndOffset: 1,
    async *scan() {
      scanned += name;
      yield 1;
    },
  }));
  const random = { below: () => first };
  const scanner = new CorruptionScanner({ clock, random, logs: () => logs, scanBytesPerSecond: () => 64 << 20 });
  scanner.start();
  await clock.run(3_000, 10); // a pass begins every two seconds
  await scanner.stop();
  expect(scanned).toBe(expected);
});
