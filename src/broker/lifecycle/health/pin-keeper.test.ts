import { expect, test } from "bun:test";
import { applyRecords } from "../../metadata/apply.ts";
import { allWell, healthRecords } from "../../metadata/broker-health.ts";
import { isPinned, pinRecords } from "../../metadata/leader-pins.ts";
import { ordersImage } from "../../metadata/testing/one-partition.ts";
import { LoneReplica, TOPIC_ID } from "../../partition/testing/lone-replica.ts";
import { PendingOffsets } from "../../partition/waiters.ts";
import { IDLE_TICKS, PinKeeper } from "./pin-keeper.ts";

const broker = { id: 1, epoch: 101 };

async function leader(role = {}, hasController = () => true) {
  const lone = await LoneReplica.open(role);
  const { clock } = lone.made;
  let image = ordersImage();
  const keeper = new PinKeeper({ nodeId: 1, clock, image: () => image, stepsAside: () => true, hasController });
  return {
    lone,
    keeper,
    write() {
      lone.produce(1);
      const queue = keeper.appended(lone.replica);
      if (queue === null) return { outcome: "at once" };
      const response = { outcome: "waiting" };
      new PendingOffsets(clock, 10_000, () => {}).waitFor(queue, lone.replica.logEndOffset, (error) => {
        response.outcome = error ?? "NONE";
      });
      return response;
    },
    /** Returns whether the partition is pinned afterwards. */
    heartbeat() {
      keeper.tick();
      image = applyRecords(image, pinRecords(image, broker, keeper.unrecorded ?? undefined));
      keeper.tick();
      expect(keeper.unrecorded).toBeNull();
      return isPinned(image, 1, TOPIC_ID, 0);
    },
    found(node) {
      image = applyRecords(image, healthRecords(image, broker, { ...allWell, node }));
    },
  };
}

test.each([
  ["it is committed", ({ lone }) => lone.commit(0), "NONE", "waiting"],
  ["the pin is recorded", ({ heartbeat }) => heartbeat(), "NONE", "at once"],
  ["the controller ignores pins", ({ keeper }) => [keeper.responded(false), keeper.tick()], "NONE", "at once"],
])("the first write waits until %s", async (_, event, outcome, next) => {
  const made = await leader();
  const first = made.write();
  made.keeper.tick();
  expect(first.outcome).toBe("waiting");
  await event(made);
  expect([first.outcome, made.write().outcome]).toEqual([outcome, next]);
});

test("a waiting write fails with the leadership, and the pin goes", async () => {
  const { lone, write, heartbeat } = await leader();
  const first = write();
  lone.become({ leader: 2, leaderEpoch: 1 });
  expect([heartbeat(), first.outcome]).toEqual([false, "REQUEST_TIMED_OUT"]);
});

test.each([
  [[1], "NONE"],
  [[1, 2, 3], "REQUEST_TIMED_OUT"],
])("without a successor and with the ISR %j, a write outlasts a heartbeat and gets %s", async (isr, outcome) => {
  const { lone, write, heartbeat } = await leader();
  const first = write();
  lone.become({ leader: -1, leaderEpoch: 1, isr });
  heartbeat();
  expect(first.outcome).toBe("waiting");
  await lone.replica.settle();
  expect([first.outcome, heartbeat()]).toEqual([outcome, false]);
});

test.each([
  ["KAFKA_STORAGE_ERROR", "KAFKA_STORAGE_ERROR"],
  ["NOT_LEADER_OR_FOLLOWER", "REQUEST_TIMED_OUT"],
])("a replica that stops with %s fails a waiting write with %s", async (cause, outcome) => {
  const { lone, write } = await leader();
  const first = write();
  lone.replica.stop(cause);
  expect(first.outcome).toBe(outcome);
});

test.each([
  [{ replicas: [1], isr: [1] }, false],
  [{ isr: [1] }, true],
])("a leader without a successor does not wait: %j", async (role, pins) => {
  const { write, heartbeat } = await leader(role);
  expect([write().outcome, heartbeat()]).toEqual(["at once", pins]);
});

test.each([
  ["is idle", ({ keeper }) => Array.from({ length: IDLE_TICKS }, () => keeper.tick())],
  ["has a slow leader", ({ found }) => found("slow")],
])("a partition that %s is unpinned once every follower has its records", async (_, event) => {
  const made = await leader();
  const { lone, write, heartbeat } = made;
  write();
  heartbeat();
  event(made);
  lone.fetchBy(2, 1);
  expect(heartbeat()).toBe(true);
  lone.fetchBy(3, 1);
  made.keeper.tick();
  expect(write().outcome).toBe("waiting"); // although the metadata still has the pin
  expect(made.keeper.unrecorded.topics).toEqual({});
  made.found(undefined);
  expect([heartbeat(), write().outcome]).toEqual([true, "at once"]);
});

test.each([
  [[1, 2], true, "waiting"],
  [[1, 2], false, "at once"],
  [[1, 2, 3], false, "waiting"],
])("the first write with the ISR %j, where reaching the controller is %p", async (isr, hasController, outcome) => {
  expect((await leader({ isr }, () => hasController)).write().outcome).toBe(outcome);
});

test("a long list gets a new partition in the next tick, unless it changes all the time", async () => {
  const { lone, keeper } = await leader({ isr: [1] });
  let count = 0;
  const addTopic = () => keeper.appended({ topicId: `${TOPIC_ID}${++count}`, followers: lone.replica.followers });
  while (count < 500) addTopic();
  const changes = Array.from({ length: 200 }, () => addTopic() ?? keeper.tick());
  expect(changes.slice(0, 100)).not.toContain(false);
  expect(changes.slice(150).filter(Boolean).length).toBeLessThan(2);
});
