import { beforeEach, describe, expect, spyOn, test } from "bun:test";
import { code, errorName } from "../../../../protocol/errors.ts";
import { ShareClient } from "../testing/share-client.ts";
import { type GroupWorld, groupWorld, topicIdOf } from "../testing/world.ts";
import type { SharePartitions } from "./partitions.ts";

let world: GroupWorld;
beforeEach(async () => {
  world = await groupWorld();
  world.putTopic("t", 4);
});

const t = (...partitions: number[]) => partitions.map((partition) => `${topicIdOf("t")} ${partition}`);
const described = (groupId = "g") => world.groups.share.describe([groupId])[0]!;
const interval = 1000;

/** A member whose partitions are initialized and assigned. */
async function joined(memberId = "m1", topics?: string[]): Promise<ShareClient> {
  const member = new ShareClient(world, memberId, topics);
  await member.beat();
  await world.pass(interval);
  await member.beat();
  return member;
}

/** The numbers of initializing and initialized partitions in the group's latest record. */
function noted(): [initializing: number, initialized: number, deleting: number] {
  const last = world.records().findLast((each) => each.type === "share" && each.record.type === "partitions");
  const { initializing, initialized, deleting } = (last as unknown as { record: { value: SharePartitions } }).record
    .value;
  const count = (topics: SharePartitions["initialized"]) =>
    [...topics.values()].reduce((sum, { partitions }) => sum + partitions.length, 0);
  return [count(initializing), count(initialized), deleting.size];
}

/** Lets the requests between the group and share coordinators complete. */
async function settled<Result>(result: Result | Promise<Result>): Promise<Result> {
  for (let turns = 0; turns < 5; turns++) await world.turn();
  return result;
}

describe("a share group", () => {
  test("assigns all partitions to its first member once they are initialized", async () => {
    const member = new ShareClient(world, "m1");
    expect(await member.beat()).toBe("NONE");
    expect([member.epoch, member.assigned]).toEqual([2, []]);
    await world.pass(interval);
    await member.beat();
    expect([member.epoch, member.assigned]).toEqual([3, t(0, 1, 2, 3)]);
    expect(described()).toMatchObject({ groupState: "Stable", groupEpoch: 3, assignmentEpoch: 3 });
  });

  test("balances partitions, and shares them if members outnumber partitions", async () => {
    const members = [await joined("m1")];
    for (const id of ["m2", "m3", "m4", "m5", "m6", "m7", "m8"]) members.push(await joined(id));
    await world.pass(interval);
    for (const member of members) await member.beat();
    expect(members.map(({ assigned }) => assigned.length)).toEqual(members.map(() => 1));
    expect(new Set(members.flatMap(({ assigned }) => assigned)).size).toBe(4);
  });

  test("follows topic creation, expansion and deletion", async () => {
    const member = await joined("m1", ["t", "later"]);
    for (const partitions of [1, 3, 0]) {
      world.putTopic("later", partitions);
      for (let i = 0; i < 3; i++) {
        await world.pass(interval);
        await member.beat();
      }
      expect(member.assigned.filter((each) => each.startsWith(topicIdOf("later"))).length).toBe(partitions);
    }
  });

  test("removes a member that leaves or whose session expires", async () => {
    const [first, second, third] = [await joined("m1"), await joined("m2"), await joined("m3")];
    await third.leave();
    await world.pass(44_000);
    await first.beat();
    await world.pass(44_000);
    await first.beat();
    expect(first.assigned).toEqual(t(0, 1, 2, 3));
    expect([await second.beat(), await third.beat({ memberEpoch: 1 })]).toEqual([
      "UNKNOWN_MEMBER_ID",
      "UNKNOWN_MEMBER_ID",
    ]);
    await first.leave();
    expect(described()).toMatchObject({ groupState: "Empty", members: [] });
  });

  test("survives a coordinator change, and still expires sessions", async () => {
    const member = await joined();
    const before = described();
    await world.restart();
    expect(described()).toEqual(before);
    expect(await member.beat()).toBe("NONE");
    expect(described()).toEqual(before);
    await world.restart();
    await world.pass(45_000);
    expect(described().groupState).toBe("Empty");
  });

  test("has no more members than group.share.max.size", async () => {
    world.settings.shareMembersMax = 1;
    const member = await joined();
    expect(await new ShareClient(world, "m2").beat()).toBe("GROUP_MAX_SIZE_REACHED");
    expect(await member.beat({ memberEpoch: 0 })).toBe("NONE");
  });

  test("computes one assignment for members that join together", async () => {
    await joined();
    await world.pass(interval - 1);
    await new ShareClient(world, "m2").beat();
    expect(described()).toMatchObject({ groupEpoch: 4, assignmentEpoch: 3 });
  });
});

test("a group id belongs to one group type", async () => {
  await joined();
  const results = [
    world.consumerHeartbeat({
      memberId: "m1",
      rebalanceTimeoutMs: 1000,
      subscribedTopicNames: ["t"],
      topicPartitions: [],
    }),
    world.join(),
  ];
  const committed = world.commit({ t: 5 });
  await world.turn();
  const codes = (await Promise.all(results)).map(({ errorCode }) => errorName(errorCode));
  expect(codes).toEqual(["GROUP_ID_NOT_FOUND", "INCONSISTENT_GROUP_PROTOCOL"]);
  expect(errorName((await committed).topics[0]!.partitions[0]!.errorCode)).toBe("GROUP_ID_NOT_FOUND");
  const other = world.commit({ t: 5 }, { groupId: "classic" });
  await world.turn();
  await other;
  expect(await new ShareClient(world, "m1").beat({ groupId: "classic" })).toBe("GROUP_ID_NOT_FOUND");
});

describe("the partitions of a share group", () => {
  test("are initialized once, and recorded", async () => {
    const member = await joined();
    await member.beat();
    expect(world.sharePorts.initializations).toEqual([4]);
    expect(noted()).toEqual([0, 4, 0]);
    world.putTopic("t", 6);
    await member.beat();
    expect(world.sharePorts.initializations).toEqual([4, 2]);
    expect(noted()).toEqual([0, 6, 0]);
  });

  test("are retried by the next heartbeat if initialization fails", async () => {
    world.sharePorts.errorCode = code("COORDINATOR_NOT_AVAILABLE");
    const member = await joined();
    expect([world.sharePorts.initializations, noted(), member.assigned]).toEqual([[4, 4], [0, 0, 0], []]);
    world.sharePorts.errorCode = 0;
    for (let i = 0; i < 2; i++) {
      await member.beat();
      await world.pass(interval);
    }
    await member.beat();
    expect(member.assigned).toEqual(t(0, 1, 2, 3));
  });

  test.each([false, true])(
    "are retried after the retry interval if no response arrives (coordinator change: %p)",
    async (isOther) => {
      world.sharePorts.gate = new Promise(() => {});
      const member = await joined();
      if (isOther) await world.restart();
      await world.pass(28_000);
      await member.beat();
      expect(world.sharePorts.initializations).toEqual([4]);
      await world.pass(2000);
      await member.beat();
      expect(world.sharePorts.initializations).toEqual([4, 4]);
    },
  );

  test("are removed when their topic is deleted", async () => {
    await joined();
    world.putTopic("t", 0);
    world.groups.onTopicsDeleted([{ id: topicIdOf("t"), name: "t" }]);
    await world.turn();
    expect(noted()).toEqual([0, 0, 0]);
  });

  test("trigger no reassignment if their topic was deleted while the group had no coordinator", async () => {
    world.putTopic("other", 1);
    const member = await joined("m1", ["t", "other"]);
    world.putTopic("t", 0);
    await world.restart();
    const epochs: number[] = [];
    for (let i = 0; i < 3; i++) {
      await world.pass(interval);
      await member.beat();
      epochs.push(described().groupEpoch);
    }
    expect(epochs).toEqual([4, 4, 4]);
    expect(member.assigned).toEqual([`${topicIdOf("other")} 0`]);
  });
});

describe("the offsets of a share group", () => {
  const alter = async (startOffset: number, partitionIndex = 0) => {
    const topics = [{ topicName: "t", partitions: [{ partitionIndex, startOffset }] }];
    const { errorCode, responses } = await settled(world.groups.share.alterOffsets({ groupId: "g", topics }));
    return errorName(errorCode || responses[0]!.partitions[0]!.errorCode);
  };
  const offsets = async () => {
    const result = await settled(world.groups.share.describeOffsets({ groupId: "g", topics: null }));
    const partitions = result.topics.flatMap((topic) => topic.partitions);
    return partitions.map(({ partitionIndex, startOffset, lag }) => [partitionIndex, startOffset, lag]);
  };
  const forget = async () => {
    const request = { groupId: "g", topics: [{ topicName: "t" }] };
    const { errorCode, responses } = await settled(world.groups.share.deleteOffsets(request));
    return errorName(errorCode || responses[0]!.errorCode);
  };

  test("can be altered for an unknown group, which creates it, and report the lag", async () => {
    expect(await alter(7, 1)).toBe("NONE");
    expect(await offsets()).toEqual([[1, 7, 100 - 7 - 3]]);
    expect(described().groupState).toBe("Empty");
  });

  test("are altered in a new epoch each time, which fences the writes from before", async () => {
    const member = await joined();
    await member.leave();
    const before = described().groupEpoch;
    using initialize = spyOn(world.sharePorts.persister, "initialize");
    expect([await alter(7), await alter(7)]).toEqual(["NONE", "NONE"]);
    const epochs = initialize.mock.calls.map(([{ topics }]) => topics[0].partitions[0].stateEpoch);
    expect(epochs).toEqual([before + 1, before + 2]);
    await world.restart();
    expect(described()).toMatchObject({ groupState: "Empty", groupEpoch: before + 2 });
  });

  test("are not requested for unknown partitions", async () => {
    await alter(7, 1);
    world.sharePorts.requested.length = 0;
    const topics = [
      { topicName: "t", partitions: [1, 1000, -1] },
      { topicName: "gone", partitions: [0] },
    ];
    const result = await settled(world.groups.share.describeOffsets({ groupId: "g", topics }));
    const summary = result.topics.map(({ topicName, partitions }) => [
      topicName,
      ...partitions.map(({ partitionIndex, startOffset }) => [partitionIndex, startOffset]),
    ]);
    expect(summary).toEqual([
      ["t", [1, 7], [1000, -1], [-1, -1]],
      ["gone", [0, -1]],
    ]);
    expect(world.sharePorts.requested).toEqual([1]);
  });

  test("can be altered and deleted only while the group is empty", async () => {
    const member = await joined();
    expect([await alter(7), await forget()]).toEqual(["NON_EMPTY_GROUP", "NON_EMPTY_GROUP"]);
    await member.leave();
    expect([await alter(7), await forget()]).toEqual(["NONE", "NONE"]);
    expect([await offsets(), noted()]).toEqual([[], [0, 0, 0]]);
    expect(await forget()).toBe("UNKNOWN_TOPIC_OR_PARTITION");
  });

  test("return the share coordinator's errors, and can be retried", async () => {
    await alter(7);
    world.sharePorts.errorCode = code("COORDINATOR_LOAD_IN_PROGRESS");
    expect([await alter(8), await forget()]).toEqual(["COORDINATOR_LOAD_IN_PROGRESS", "COORDINATOR_LOAD_IN_PROGRESS"]);
    expect(noted()[2]).toBe(1);
    world.sharePorts.errorCode = 0;
    expect(await forget()).toBe("NONE");
    expect(noted()[2]).toBe(0);
  });

  test("are initialized again for a member that joins while the group is being deleted", async () => {
    const member = await joined();
    await member.leave();
    const gate = Promise.withResolvers<void>();
    world.sharePorts.gate = gate.promise;
    const deletion = world.groups.deleteGroups(["g"]);
    await world.turn();
    world.sharePorts.gate = null;
    const next = await joined("m2");
    expect(world.sharePorts.offsets.size).toBe(4);
    gate.resolve();
    expect((await settled(deletion)).map(({ errorCode }) => errorName(errorCode))).toEqual(["NON_EMPTY_GROUP"]);
    expect(world.sharePorts.offsets.size).toBe(0);
    await settled(next.beat());
    expect([world.sharePorts.offsets.size, noted()]).toEqual([4, [0, 4, 0]]);
  });

  test("are deleted with the group, which is kept if that fails", async () => {
    const remove = async () =>
      (await settled(world.groups.deleteGroups(["g"]))).map((each) => errorName(each.errorCode));
    const member = await joined();
    expect(await remove()).toEqual(["NON_EMPTY_GROUP"]);
    await member.leave();
    world.sharePorts.errorCode = code("COORDINATOR_NOT_AVAILABLE");
    expect(await remove()).toEqual(["COORDINATOR_NOT_AVAILABLE"]);
    expect(described().groupState).toBe("Empty");
    world.sharePorts.errorCode = 0;
    expect(await remove()).toEqual(["NONE"]);
    expect([errorName(described().errorCode), world.sharePorts.offsets.size]).toEqual(["GROUP_ID_NOT_FOUND", 0]);
    await world.restart();
    expect(errorName(described().errorCode)).toBe("GROUP_ID_NOT_FOUND");
  });
});
