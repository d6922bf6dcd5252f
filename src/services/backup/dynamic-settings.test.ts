import { expect, test } from "bun:test";
import { unchangedDefaults } from "./dynamic-settings.ts";

test("a restored topic does not inherit a default that the same restore changes", () => {
  const defaults = { "retention.ms": "604800000", "cleanup.policy": "delete", "retention.bytes": "-1" };
  const plan = [
    { type: "broker", name: "2", settings: { "log.retention.ms": "3600000" } },
    { type: "broker", name: "", settings: { "log.cleanup.policy": "compact", "max.connections": "7" } },
  ] as const;
  expect(unchangedDefaults(defaults, plan)).toEqual({ "retention.bytes": "-1" });
  expect(unchangedDefaults(defaults, [])).toEqual(defaults);
  expect(unchangedDefaults(null, plan)).toBeNull();
});
