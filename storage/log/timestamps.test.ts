/** Lookups that must pass a segment which seems to reach the timestamp, but has no such record. */
import { expect, test } from "bun:test";
import { append, finish, fixture, opened } from "../testing/log-fixture.ts";
import { legacyMessageAt } from "../testing/special-batches.ts";

test("a lookup passes a segment whose messages have no timestamps", async () => {
  const made = fixture();
  made.disk.makeDirectory("/data/orders-0");
  const message = legacyMessageAt(0, { magic: 0, key: null, value: "old", timestamp: -1 });
  made.disk.plant("/data/orders-0/00000000000000000000.log", message);
  const log = await opened(made, { cleanShutdown: false });
  log.roll();
  append(log, { timestamp: 5 });
  expect(log.offsetForTimestamp(0)?.offset).toBe(1);
});

test("the preparation loads the segments after one in which only a deleted record matches", async () => {
  const made = fixture();
  const log = await opened(made);
  append(log, { timestamp: 90 });
  for (const timestamp of [10, 20, 60, 70]) {
    append(log, { timestamp });
    log.roll();
  }
  log.updateHighWatermark(5);
  log.advanceLogStart(1, "records deleted");
  await finish(made.clock, log.close());
  const again = await finish(made.clock, opened(made, { logStartOffset: 1 }));
  await finish(made.clock, again.prepareTimestampLookup(50)());
  const loaded = again.segments.all.slice(0, 4).map((segment) => segment.isLargestTimestampKnown);
  expect(loaded).toEqual([true, true, true, false]);
  expect(again.offsetForTimestamp(50)?.offset).toBe(3);
});
