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

test("little data is scanned after the start and then hourly, but at once when the rate is raised", async () => {
  const clock = new FakeClock();
  let rate = 1 << 20;
  const log = {
    logEndOffset: 1,
    async *scan() {
      yield 1;
    },
  };
  const random = { below: () => 0 };
  const scanner = new CorruptionScanner({ clock, random, logs: () => [log], scanBytesPerSecond: () => rate });
  const passesAfter = (seconds) => clock.run(seconds * 1_000, 1_000).then(() => scanner.scannedBytes);
  scanner.start();
  expect([await passesAfter(100), await passesAfter(3_400), await passesAfter(400)]).toEqual([1, 1, 2]);
  rate = 1 << 30;
  expect(await passesAfter(10)).toBeGreaterThan(2);
  await scanner.stop();
});
