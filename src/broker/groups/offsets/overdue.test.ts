import { beforeEach, expect, test } from "bun:test";
import { ConsumerClient } from "../testing/consumer-client.ts";
import { type GroupWorld, groupWorld } from "../testing/world.ts";
import { OVERDUE_GROUPS_MAX } from "./overdue.ts";

const DAY_MS = 24 * 3600 * 1000;

// Every partition has the offsets 0 to 99.
let world: GroupWorld;
beforeEach(async () => {
  world = await groupWorld();
  Object.assign(world.settings, { keepsUnreadOffsets: true, offsetsCheckIntervalMs: DAY_MS / 2 });
  for (const topic of ["t", "u"]) world.putTopic(topic, 1);
});

async function commit(offsets, groupId = "g") {
  void world.commit(offsets, { groupId });
  await world.turn();
}

async function passDays(days: number) {
  // A lookup completes only between two steps.
  for (let passedMs = 0; passedMs <= days * DAY_MS; passedMs += 300_000) await world.pass(300_000);
}

function readers(): string[] {
  const steps = world.groups.readingGroups(0, ["t"]);
  for (;;) {
    const { done, value } = steps.next();
    if (done) return value.map(({ group }) => group);
  }
}

test("all offsets of a group stay while one has unread records, also under a new coordinator", async () => {
  await commit({ t: 40, u: 100 });
  await passDays(8);
  await world.restart();
  await passDays(1);
  expect(await world.fetch()).toEqual({ t: 40, u: 100 });
  world.sharePorts.startOffset = 100;
  await passDays(1);
  expect(await world.fetch()).toEqual({});
  expect(world.describe().groupState).toBe("Dead");
});

test("a group that has read everything expires, but not while a leader is silent", async () => {
  await commit({ t: 100 });
  world.sharePorts.lookupError = "LEADER_NOT_AVAILABLE";
  await passDays(8);
  expect(await world.fetch()).toEqual({ t: 100 });
  world.sharePorts.lookupError = "NONE";
  await passDays(1);
  expect(await world.fetch()).toEqual({});
});

test("a retention that is set is obeyed", async () => {
  world.settings.keepsUnreadOffsets = false;
  await commit({ t: 40 });
  await passDays(8);
  expect(await world.fetch()).toEqual({});
});

test("an overdue offset is no reader for the disk budget, until a member returns", async () => {
  await commit({ t: 40 });
  await passDays(6);
  expect(readers()).toEqual(["g"]);
  await passDays(2);
  expect(readers()).toEqual([]);
  await new ConsumerClient(world, "returns", ["t"]).beat();
  expect(readers()).toEqual(["g"]);
});

test("beyond the limit, the oldest groups expire", async () => {
  for (let n = 0; n < OVERDUE_GROUPS_MAX + 2; n++) {
    await commit({ t: 40 }, `g${n}`);
    await world.pass(1_000);
  }
  await passDays(8);
  const left = world.groups.listGroups({ statesFilter: [], typesFilter: [] }).groups.map(({ groupId }) => groupId);
  expect(left).toHaveLength(OVERDUE_GROUPS_MAX);
  expect(left.filter((id) => ["g0", "g1", "g2"].includes(id))).toEqual(["g2"]);
  expect(world.logger.lines.join()).toContain("Expired the offsets of 2 unused groups");
});
