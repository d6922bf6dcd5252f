import { expect, test } from "bun:test";
import { parseStatic } from "../../../broker/config/static.ts";
import { delayWarnings, dueChanges } from "./delayed-settings.ts";

const { values } = parseStatic({ file: null, overrides: [], workingDirectory: "/" });

function mirrorWith(own, deleteDelayMs = 1_000) {
  const ports = { clock: { ticksMs: () => mirror.nowMs }, logger: { warn: (line) => mirror.lines.push(line) } };
  const mirror = {
    nowMs: 5_000,
    lines: [],
    row: { settings: { deleteDelayMs } },
    context: { ports, config: { values, topic: () => new Map(Object.entries(own)) } },
    delayedSettings: new Map(),
    topics: () => [{ name: "t" }],
  };
  return mirror;
}

test.each([
  ["retention.ms", 100, "99", true],
  ["retention.ms", 100, "0", true],
  ["retention.ms", 100, "100", false],
  ["retention.ms", 100, "-1", false],
  ["retention.ms", 100, null, false],
  ["retention.ms", -1, null, true],
  ["retention.bytes", -1, "100", true],
  ["cleanup.policy", ["compact"], "compact,delete", true],
  ["cleanup.policy", ["compact", "delete"], "delete, compact", false],
  ["segment.ms", 100, "1", false],
])("%s from %j to %j is held back: %p", (name, own, wanted, isHeld) => {
  const changes = [[name, wanted]];
  const [delayed, prompt] = [1_000, 0].map((delayMs) => mirrorWith({ [name]: own }, delayMs));
  expect([dueChanges(delayed, "t", changes), delayed.lines.length]).toEqual(isHeld ? [[], 1] : [changes, 0]);
  expect([dueChanges(prompt, "t", changes), prompt.lines]).toEqual([changes, []]);
});

test("the delay begins again with another value, and its warning ends with it", () => {
  const mirror = mirrorWith({ "retention.ms": 100 });
  const isDueAfter = (ms, value) => {
    mirror.nowMs += ms;
    return dueChanges(mirror, "t", [["retention.ms", value]]).length > 0;
  };
  expect([isDueAfter(0, "50"), isDueAfter(999, "40"), isDueAfter(999, "40")]).toEqual([false, false, false]);
  expect(delayWarnings(mirror)).toEqual([expect.stringContaining("retention.ms=40 of t")]);
  expect([isDueAfter(1, "40"), delayWarnings(mirror)]).toEqual([true, []]);
  expect([isDueAfter(0, "30"), isDueAfter(1, "200"), delayWarnings(mirror)]).toEqual([false, true, []]);
});
