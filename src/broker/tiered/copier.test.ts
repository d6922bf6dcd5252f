/** When a closed segment is due for its upload, and when uploads are behind, at each boundary. */
import { expect, test } from "bun:test";
import { Copier } from "./copier.ts";

/** Offsets 0 to 9 are next. At the time 1,000 they are 100 ms old, with 200 closed and 50 active bytes after them. */
function copier(settings, { lastStableOffset = 30, maxTimestamp = 900 } = {}) {
  const unlimited = {
    "retention.ms": -1,
    "retention.bytes": -1,
    "local.retention.ms": -2,
    "local.retention.bytes": -2,
  };
  const topic = new Map(
    Object.entries({ ...unlimited, "remote.copy.lag.ms": 0, "remote.copy.lag.bytes": 0, ...settings }),
  );
  const tiered = {
    closedSegmentAt: (baseOffset) => ({ baseOffset, nextOffset: baseOffset + 10, maxTimestamp }),
    closedSizeFrom: () => ({ bytes: 200 }),
    activeSizeBytes: 50,
    completeTransactionIndex: () => Promise.reject("began"),
  };
  const replica = { tier: {}, isLeader: true, rules: {}, log: { tiered, lastStableOffset } };
  const context = { config: { topic: () => topic }, clock: { nowMs: () => 1_000 }, isStopped: () => false };
  return new Copier(context, { replica, copiedEndOffset: () => 0 });
}

const lags = (ms, bytes) => ({ "remote.copy.lag.ms": ms, "remote.copy.lag.bytes": bytes });

test.each([
  ["all records stable", {}, { lastStableOffset: 10 }, true],
  ["the last record in an open transaction", {}, { lastStableOffset: 9 }, false],
  ["both lags just not reached", lags(101, 251), {}, false],
  ["the time lag reached", lags(100, 251), {}, true],
  ["the size lag reached", lags(101, 250), {}, true],
  ["an unlimited local retention as the lag", lags(-1, -1), {}, false],
  ["the local retention reached", { ...lags(-1, -1), "local.retention.ms": 100 }, {}, true],
  ["a local retention of 0", { ...lags(-1, -1), "local.retention.bytes": 0 }, {}, true],
  ["a timestamp of now", lags(101, 251), { maxTimestamp: 1_000 }, false],
  ["a timestamp in the future", lags(101, 251), { maxTimestamp: 1_001 }, true],
])("whether an upload begins with %s", async (_, settings, log, begins) => {
  const outcome = copier(settings, log).copyNext();
  expect(await outcome.catch((cause) => cause)).toBe(begins ? "began" : false);
});

test.each([
  ["local.retention.ms", 100, false],
  ["local.retention.ms", 99, true],
  ["local.retention.ms", 0, true],
  ["local.retention.bytes", 201, false],
  ["local.retention.bytes", 200, true],
  ["local.retention.bytes", 0, true],
])("whether %s=%d makes a backlog", (name, value, expected) => {
  expect(copier({ [name]: value }).hasBacklog).toBe(expected);
});
