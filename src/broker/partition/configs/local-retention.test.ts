import { expect, test } from "bun:test";
import { localRetentionOf } from "./local-retention.ts";

test.each([
  [-2, 5, { retentionMs: 100, retentionBytes: 5 }],
  [-1, -2, { retentionMs: -1, retentionBytes: 200 }],
])("a local retention of %d ms and %d bytes is %j", (ms, bytes, expected) => {
  const settings = {
    "retention.ms": 100,
    "retention.bytes": 200,
    "local.retention.ms": ms,
    "local.retention.bytes": bytes,
  };
  expect(localRetentionOf({ topic: () => new Map(Object.entries(settings)) }, "t")).toEqual(expected);
});
