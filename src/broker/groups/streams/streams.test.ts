import { beforeEach, describe, expect, test } from "bun:test";
import type { StreamsGroupSettings } from "../settings.ts";
import { counting, reading, StreamsClient } from "../testing/streams-client.ts";
import { type GroupWorld, groupWorld, settings } from "../testing/world.ts";

let world: GroupWorld;
beforeEach(async () => {
  world = await groupWorld();
  set({ initialDelayMs: 0, assignmentIntervalMs: 0 });
  world.putTopic("t", 4);
  world.putTopic("t-changelog", 4);
});

function set(some: Partial<StreamsGroupSettings>): void {
  const all = { ...world.settings.streamsGroup("g"), ...some };
  world.settings.streamsGroup = () => all;
}

/** Responses wait until their records are committed. */
async function settled<Result>(result: Result | Promise<Result>): Promise<Result> {
  await world.turn();
  return result;
}

const described = () => world.groups.streams.describe(["g"])[0]!;
const kinds = ({ status }: StreamsClient) => status.map(({ statusCode }) => statusCode);
const everything = [0, 1, 2, 3];

/** Two processes that share the tasks. */
async function pair(): Promise<[StreamsClient, StreamsClient]> {
  const first = new StreamsClient(world, "m1");
  const second = new StreamsClient(world, "m2");
  for (const member of [first, second, first, first, second]) await member.beat();
  return [first, second];
}

describe("a streams group", () => {
  test("assigns all tasks to its first member immediately", async () => {
    const member = new StreamsClient(world, "m1");
    expect(await member.beat()).toBe("NONE");
    expect([member.epoch, member.active]).toEqual([2, everything]);
    expect(described()).toMatchObject({ groupState: "Stable", groupEpoch: 2, assignmentEpoch: 2 });
  });

  test("revokes a task from one member before assigning it to another", async () => {
    const first = new StreamsClient(world, "m1");
    const second = new StreamsClient(world, "m2");
    await first.beat();
    await second.beat();
    expect([second.epoch, second.active]).toEqual([3, []]);
    const response = await first.idle(); // and still owns them
    await second.beat();
    expect(second.active).toEqual([]);
    first.take(response);
    await first.beat();
    await second.beat();
    expect([first.active, second.active]).toEqual([
      [0, 1],
      [2, 3],
    ]);
  });

  test("resends a member's tasks after a lost response", async () => {
    set({ initialDelayMs: 3000 });
    const member = new StreamsClient(world, "m1");
    await member.beat({ userEndpoint: { host: "one", port: 1 } });
    await world.pass(3000);
    await member.report();
    const again = await member.report();
    member.take(again);
    expect(member.active).toEqual(everything);
    const { activeTasks, endpointInformationEpoch } = await member.report();
    expect([activeTasks, endpointInformationEpoch]).toEqual([null, again.endpointInformationEpoch]);
  });

  test("resends a revocation", async () => {
    const [first, second] = [new StreamsClient(world, "m1"), new StreamsClient(world, "m2")];
    for (const member of [first, second]) await member.beat();
    await first.report();
    for (const member of [first, first, second]) await member.beat();
    expect([first.active, second.active]).toEqual([
      [0, 1],
      [2, 3],
    ]);
  });

  test("assigns the configured number of standbys to other processes", async () => {
    const [first, second] = await pair();
    set({ standbyReplicas: 1 });
    for (const member of [first, second, first]) await member.beat();
    expect([first.standby, second.standby]).toEqual([
      [2, 3],
      [0, 1],
    ]);
  });

  test("assigns no standby to the process that runs the active task", async () => {
    set({ standbyReplicas: 1 });
    const threads = ["m1", "m2"].map((id) => new StreamsClient(world, id, counting("t"), "one"));
    for (let round = 0; round < 4; round++) for (const thread of threads) await thread.beat();
    expect(threads.flatMap(({ active }) => active).sort()).toEqual(everything);
    expect(threads.flatMap(({ standby }) => standby)).toEqual([]);
  });

  test("waits for missing topics, and names them", async () => {
    world.putTopic("t-changelog", 0);
    const member = new StreamsClient(world, "m1");
    await member.beat();
    expect([member.active, kinds(member), member.missingTopics]).toEqual([[], [3], ["t-changelog"]]);
    expect(described().groupState).toBe("NotReady");
    world.putTopic("t-changelog", 4);
    await member.beat();
    expect([member.active, member.status]).toEqual([everything, []]);
    world.putTopic("t", 0);
    await member.beat();
    expect([member.active, kinds(member)]).toEqual([[], [1]]);
  });

  test("adds tasks for an expanded topic once its changelog is expanded too", async () => {
    const member = new StreamsClient(world, "m1");
    await member.beat();
    world.putTopic("t", 5);
    await member.beat();
    expect(kinds(member)).toEqual([2]);
    world.putTopic("t-changelog", 5);
    for (let round = 0; round < 2; round++) await member.beat(); // it has revoked all earlier tasks
    expect(member.active).toEqual([0, 1, 2, 3, 4]);
  });

  test("rejects a topology with too many tasks", async () => {
    set({ initialDelayMs: 3000 });
    world.putTopic("t", 100);
    const first = new StreamsClient(world, "m1", reading("t", 501));
    expect(await first.beat()).toBe("STREAMS_INVALID_TOPOLOGY");
    expect(described().errorCode).toBe(69);
    expect(await new StreamsClient(world, "m1", reading("t", 500)).beat()).toBe("NONE");
  });

  test("waits for the initial rebalance delay", async () => {
    set({ initialDelayMs: 3000 });
    const [first, second] = [new StreamsClient(world, "m1"), new StreamsClient(world, "m2")];
    await first.beat();
    await second.beat();
    expect([kinds(first), kinds(second), described().assignmentEpoch]).toEqual([[5], [5], 1]);
    await world.pass(2999);
    expect(described().assignmentEpoch).toBe(1);
    await world.pass(1);
    expect(described().assignmentEpoch).toBe(3);
    for (const member of [first, second]) await member.beat();
    expect([first.active, second.active]).toEqual([
      [0, 2],
      [1, 3],
    ]);
  });

  test("retries an assignment on the next heartbeat if its append fails", async () => {
    set({ initialDelayMs: 3000 });
    const member = new StreamsClient(world, "m1");
    for (let round = 0; round < 2; round++) await member.beat();
    world.log.failure = "NOT_ENOUGH_REPLICAS";
    await world.pass(3000);
    world.log.failure = null;
    await world.pass(500);
    expect(described().assignmentEpoch).toBe(1);
    await member.beat();
    expect(member.active).toEqual(everything);
  });

  test("computes one assignment for members that join together", async () => {
    set({ assignmentIntervalMs: 1000 });
    await new StreamsClient(world, "m1").beat();
    const second = new StreamsClient(world, "m2");
    await second.beat();
    expect([kinds(second), described().groupState]).toEqual([[5], "Assigning"]);
    await world.pass(1000);
    await second.beat();
    expect([kinds(second), described().groupState]).toEqual([[], "Reconciling"]);
  });

  test("removes a member whose session expires or that does not revoke its tasks", async () => {
    const first = new StreamsClient(world, "m1");
    await first.beat();
    await world.pass(44_999);
    expect(described().members).toHaveLength(1);
    await world.pass(1);
    expect(described()).toMatchObject({ groupState: "Empty", members: [] });
    await first.beat();
    await first.beat();
    const second = new StreamsClient(world, "m2");
    await second.beat();
    for (let passed = 0; passed < 60_000; passed += 10_000) {
      await first.idle();
      await second.beat();
      await world.pass(10_000);
    }
    await second.beat();
    expect([described().members.map(({ memberId }) => memberId), second.active]).toEqual([["m2"], everything]);
  });

  test("enforces group.streams.max.size", async () => {
    world.settings.streamsMembersMax = 1;
    await new StreamsClient(world, "m1").beat();
    expect(await new StreamsClient(world, "m2").beat()).toBe("GROUP_MAX_SIZE_REACHED");
  });

  test("accepts a rejoining member or a static member's replacement when full", async () => {
    world.settings.streamsMembersMax = 1;
    const first = new StreamsClient(world, "m1");
    await first.beat();
    first.epoch = 0;
    expect(await first.beat({ instanceId: "i", activeTasks: [] })).toBe("NONE");
    await first.beat({ instanceId: "i", memberEpoch: -2 });
    const second = new StreamsClient(world, "m2");
    expect(await second.beat({ instanceId: "other" })).toBe("GROUP_MAX_SIZE_REACHED");
    expect(await second.beat({ instanceId: "i" })).toBe("NONE");
    expect(second.active).toEqual(everything);
  });

  test("takes back a static member that lost its join response, or was fenced", async () => {
    const member = new StreamsClient(world, "m1");
    await member.beat({ instanceId: "i" });
    const { epoch } = member;
    expect(await member.beat({ instanceId: "i", memberEpoch: 9 })).toBe("FENCED_MEMBER_EPOCH");
    member.epoch = 0;
    expect(await member.beat({ instanceId: "i", activeTasks: [] })).toBe("NONE");
    expect([member.epoch, member.active]).toEqual([epoch, everything]);
    expect(await new StreamsClient(world, "m2").beat({ instanceId: "i" })).toBe("UNRELEASED_INSTANCE_ID");
  });

  test("keeps a temporarily absent static member across a restart, until its session expires", async () => {
    const first = new StreamsClient(world, "m1");
    await first.beat({ instanceId: "i" });
    await first.beat({ instanceId: "i", memberEpoch: -2 });
    await world.restart();
    expect(described().members).toMatchObject([{ memberId: "m1", instanceId: "i", memberEpoch: -2 }]);
    await world.pass(world.settings.streamsGroup("g").sessionTimeoutMs);
    expect(described().members).toEqual([]);
  });

  test("relays a member's shutdown request until the group is empty", async () => {
    const [first, second] = await pair();
    await first.beat({ shutdownApplication: true });
    await second.beat();
    expect([kinds(first), kinds(second)]).toEqual([[4], [4]]);
    await first.leave();
    await second.leave();
    await first.beat();
    expect(kinds(first)).toEqual([]);
  });

  test("survives a coordinator restart", async () => {
    const [first, second] = await pair();
    const { topology, ...before } = described();
    await world.restart();
    const { topology: other, ...after } = described();
    expect(after).toEqual(before);
    expect(other?.epoch).toBe(topology?.epoch);
    for (const member of [first, second]) expect(await member.beat()).toBe("NONE");
    expect(described().groupEpoch).toBe(before.groupEpoch);
    await world.pass(45_000); // and its members must still heartbeat
    expect(described().members).toEqual([]);
  });

  test("keeps the offsets of topics in use, and deletes all offsets with the group", async () => {
    const member = new StreamsClient(world, "m1");
    await member.beat();
    await settled(world.commit({ t: 5, other: 6 }, { memberId: "m1", generationIdOrMemberEpoch: member.epoch }));
    expect(await world.fetch()).toEqual({ t: 5, other: 6 });
    const topics = ["t", "other"].map((name) => ({ name, partitions: [{ partitionIndex: 0 }] }));
    const deleted = await settled(world.groups.deleteOffsets({ groupId: "g", topics }));
    expect(deleted.topics.map(({ partitions }) => partitions[0]?.errorCode)).toEqual([86, 0]);
    expect(await settled(world.groups.deleteGroups(["g"]))).toEqual([
      { groupId: "g", errorCode: 68, errorMessage: null },
    ]);
    await member.leave();
    expect(await settled(world.groups.deleteGroups(["g"]))).toEqual([
      { groupId: "g", errorCode: 0, errorMessage: null },
    ]);
    expect(described().errorCode).toBe(69);
    expect(await world.fetch()).toEqual({});
  });

  test("is replaced by a classic group once it is empty", async () => {
    const member = new StreamsClient(world, "m1");
    await member.beat();
    expect((await settled(world.join())).errorCode).toBe(23);
    await member.leave();
    expect(await world.memberId()).toStartWith("client-");
    expect(described().errorMessage).toBe("Group g is not a streams group.");
    await world.restart();
    expect(world.describe().errorCode).toBe(0);
  });
});

describe("task offsets, which are kept in memory only", () => {
  const offsets = (count: number, subtopologyId = "0") =>
    Array.from({ length: count }, (_, partition) => ({ subtopologyId, partition, offset: 7n }));

  test("are rejected beyond a megabyte", async () => {
    const member = new StreamsClient(world, "m1");
    await member.beat();
    expect(await member.beat({ taskOffsets: offsets(10_000) })).toBe("NONE");
    expect(await member.beat({ taskOffsets: offsets(100_000) })).toBe("INVALID_REQUEST");
    expect(await member.beat({ taskEndOffsets: offsets(2, "x".repeat(600_000)) })).toBe("INVALID_REQUEST");
    expect(described().members[0]?.taskOffsets).toHaveLength(10_000);
  });

  test("do not outlive a join that failed", async () => {
    await new StreamsClient(world, "m1").beat();
    const member = new StreamsClient(world, "m2");
    const clientTags = Array.from({ length: 100 }, (_, n) => ({ key: `${n}`, value: "x".repeat(30_000) }));
    expect(await member.beat({ taskOffsets: offsets(1), clientTags })).not.toBe("NONE");
    expect(await member.beat()).toBe("NONE");
    expect(described().members.map(({ taskOffsets }) => taskOffsets)).toEqual([[], []]);
  });
});

test("every streams group has the defaults of Kafka", () => {
  expect(settings().streamsGroup("g")).toMatchObject({ initialDelayMs: 3000, sessionTimeoutMs: 45_000 });
});
