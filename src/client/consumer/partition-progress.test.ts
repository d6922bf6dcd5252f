import { expect, test } from "bun:test";
import { PartitionFeed } from "./partition-feed.ts";
import { PartitionProgress } from "./partition-progress.ts";
import { StartPositions } from "./start-positions.ts";

const place = { topic: "t", partition: 0 };
const at = (offset) => ({ offset, leaderEpoch: -1 });

/** The group's offset is 10, and records 10 to 19 are with the application. */
function delivering(isAutomatic = true) {
  const feed = new PartitionFeed(place, at(20), { reset: "latest", knownTopicId: "id" });
  const progress = new PartitionProgress(feed, { committed: at(10), isAutomatic });
  progress.beginDelivery(10);
  return progress;
}

test("during a delivery only processed records are resolved, and after it all before the position", () => {
  const progress = delivering();
  progress.advance(13);
  progress.followPosition();
  expect([progress.resolved, progress.isUncommitted]).toEqual([13, true]);
  progress.endDelivery();
  progress.setCommitted(at(20));
  expect([progress.resolved, progress.isUncommitted]).toEqual([20, false]);
});

test("records from before a seek, or of a deleted topic, resolve nothing", () => {
  const [sought, recreated] = [delivering(), delivering()];
  sought.seek(3);
  recreated.forgetOffsets(true);
  for (const each of [sought, recreated]) each.advance(15);
  expect([sought.resolved, recreated.resolved]).toEqual([3, 0]);
});

test("nothing is committed for a lost partition, or behind a transaction's offset", () => {
  const [lost, sent] = [delivering(), delivering()];
  lost.lose();
  sent.sentInTransaction(15);
  for (const each of [lost, sent]) each.advance(13);
  expect([lost.isUncommitted, sent.isUncommitted]).toEqual([false, false]);
});

test.each([
  ["one delivery at a time", (each) => each.beginDelivery(20)],
  ["moves forward", (each) => [each.advance(13), each.advance(12)]],
  ["only delivered records", (each) => [each.endDelivery(), each.advance(21)]],
  ["come from the feed", (each) => [each.endDelivery(), each.beginDelivery(21)]],
  ["ends once", (each) => [each.endDelivery(), each.endDelivery()]],
  ["only of owned partitions", (each) => [each.lose(), each.sentInTransaction(11)]],
])("it asserts: %s", (invariant, misuse) => {
  expect(() => misuse(delivering())).toThrow(invariant);
});

test.each([
  ["goes on after its last processed record", true, { committed: at(10) }, at(13)],
  ["goes back to the group's offset without automatic commits", false, { committed: at(10) }, at(10)],
  ["follows another member's commit", true, { committed: at(11) }, at(11)],
  ["goes on if the group's offset has expired", true, {}, at(13)],
  ["reads a topic that was created again from its beginning", true, { topicId: "other" }, "earliest"],
  ["reads an added partition from its beginning", true, { partition: 2 }, "earliest"],
  ["keeps the policy none", true, { partition: 2, reset: "none" }, "none"],
  ["applies the policy to a partition that it has never owned", true, { partition: 1 }, "latest"],
])("at a later assignment, a consumer %s", (_name, isAutomatic, query, start) => {
  const [starts, progress] = [new StartPositions(), delivering(isAutomatic)];
  starts.observe(["t"], new Map([["t", { topicId: "id", partitions: [{}, {}] }]]));
  starts.owns(progress);
  progress.advance(13);
  expect(starts.of({ ...place, topicId: "id", reset: "latest", ...query })).toEqual(start);
});
