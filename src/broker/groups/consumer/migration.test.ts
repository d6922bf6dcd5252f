import { beforeEach, describe, expect, test } from "bun:test";
import { errorName } from "../../../../protocol/errors.ts";
import { ConsumerProtocolAssignment } from "../../../../protocol/generated/records/group/consumer-protocol-assignment.ts";
import { framedValue } from "../record-frame.ts";
import { ConsumerClient } from "../testing/consumer-client.ts";
import { type GroupWorld, groupWorld, now, subscription, topicIdOf } from "../testing/world.ts";

let world: GroupWorld;
beforeEach(async () => {
  world = await groupWorld();
  world.putTopic("t", 4);
});

const t = (...partitions: number[]) => partitions.map((partition) => `${topicIdOf("t")} ${partition}`);
const described = () => world.groups.describeConsumerGroups(["g"])[0]!;

describe("a classic group", () => {
  const bytes = (topic: string, partitions: number[]) => {
    const assignedPartitions = [{ topic, partitions }];
    return framedValue(ConsumerProtocolAssignment, { assignedPartitions, userData: null }, 0);
  };
  const commitAs = async (memberId: string, generationIdOrMemberEpoch: number): Promise<string> => {
    const result = world.commit({ t: 1 }, { memberId, generationIdOrMemberEpoch }, 8);
    await world.turn();
    return errorName((await result).topics[0]!.partitions[0]!.errorCode);
  };
  const responded = async <Response>(result: Promise<Response>): Promise<Response> => {
    await world.turn();
    return result;
  };

  /** One classic member that owns the whole topic, and a consumer protocol member that has just joined. */
  async function mixed(): Promise<[memberId: string, ConsumerClient]> {
    const [memberId] = (await world.stable(1)) as [string];
    await responded(world.join({ memberId, protocols: [{ name: "range", metadata: subscription("t") }] }));
    const assignments = [{ memberId, assignment: bytes("t", [0, 1, 2, 3]) }];
    await responded(world.sync({ memberId, generationId: 2, assignments }));
    const member = new ConsumerClient(world, "m1");
    expect(await member.beat()).toBe("NONE");
    return [memberId, member];
  }

  test("is upgraded with its members, which rejoin for each reconciliation step", async () => {
    const [memberId, member] = await mixed();
    expect([member.epoch, member.owned]).toEqual([3, []]);
    expect(await responded(world.heartbeat(memberId, 2))).toBe("REBALANCE_IN_PROGRESS");
    expect(await commitAs(memberId, 2)).toBe("NONE");
    const protocols = [{ name: "range", metadata: subscription("t") }];
    expect((await responded(world.join({ memberId, protocols }))).generationId).toBe(3); // all are revoked
    const { assignment } = await responded(world.sync({ memberId, generationId: 3 }));
    expect(assignment).toEqual(bytes("t", [0, 1]));
    await member.beat();
    expect(member.owned).toEqual(t(2, 3));
    expect(await responded(world.heartbeat(memberId, 3))).toBe("NONE");
    await world.restart();
    expect(await responded(world.heartbeat(memberId, 3))).toBe("NONE");
  });

  test("that stays upgraded with only classic members assigns a topic's new partitions", async () => {
    world.settings.migrationPolicy = { upgrades: true, downgrades: false };
    const [memberId, member] = await mixed();
    await member.leave();
    await world.pass(1_000);
    const rejoin = async () => {
      const { generationId } = await responded(world.join({ memberId }));
      return { generationId, ...(await responded(world.sync({ memberId, generationId }))) };
    };
    const { generationId } = await rejoin();
    await world.pass(1_000); // the assignment interval
    world.putTopic("unrelated", 1);
    expect(await responded(world.heartbeat(memberId, generationId))).toBe("NONE");
    world.putTopic("t", 5);
    expect(await responded(world.heartbeat(memberId, generationId))).toBe("REBALANCE_IN_PROGRESS");
    const next = await rejoin();
    expect(next.assignment).toEqual(bytes("t", [0, 1, 2, 3, 4]));
    expect(await responded(world.heartbeat(memberId, next.generationId))).toBe("NONE");
  });

  /** Two classic members; one waits for the other's assignment in generation 3. */
  async function waiting() {
    const [leader, follower] = (await world.stable(2)) as [string, string];
    const rejoin = () => Promise.all([leader, follower].map((memberId) => responded(world.join({ memberId }))));
    const assignments = [leader, follower].map((memberId, i) => ({ memberId, assignment: bytes("t", [i]) }));
    await rejoin();
    await responded(world.sync({ memberId: leader, generationId: 2, assignments }));
    await rejoin();
    const sync = world.sync({ memberId: follower, generationId: 3 });
    return { sync, assign: () => responded(world.sync({ memberId: leader, generationId: 3, assignments })) };
  }

  test("is unaffected by a rejected upgrade", async () => {
    const { sync, assign } = await waiting();
    const pattern = { subscribedTopicRegex: "(" };
    expect(await new ConsumerClient(world, "m1", [], pattern).beat()).toBe("INVALID_REGULAR_EXPRESSION");
    world.settings.consumerMembersMax = 2;
    expect(await new ConsumerClient(world, "m1").beat()).toBe("GROUP_MAX_SIZE_REACHED");
    expect(await now(sync)).toBe("PENDING");
    await assign();
    expect(await now(sync)).toBe("NONE");
  });

  test("completes pending requests with REBALANCE_IN_PROGRESS on upgrade", async () => {
    const { sync } = await waiting();
    expect(await new ConsumerClient(world, "m1").beat()).toBe("NONE");
    expect(await now(sync)).toBe("REBALANCE_IN_PROGRESS");
  });

  test("drops the regex of a static member that a classic member replaces", async () => {
    const more = { instanceId: "i", subscribedTopicRegex: "t" };
    const before = new ConsumerClient(world, "m1", [], more);
    await before.beat();
    await new ConsumerClient(world, "m2").beat();
    await before.leave(-2);
    const { memberId } = await responded(world.join({ groupInstanceId: "i" }));
    const member = described().members.find((each) => each.memberId === memberId);
    expect(member).toMatchObject({ subscribedTopicNames: ["t"], subscribedTopicRegex: "" });
  });

  test("removes a member that must rejoin and does not", async () => {
    const [memberId, member] = await mixed();
    for (let passed = 0; passed < 60_000; passed += 5_000) {
      await member.idle();
      expect(await responded(world.heartbeat(memberId, 2))).toBe("REBALANCE_IN_PROGRESS");
      await world.pass(5_000);
    }
    expect(await responded(world.heartbeat(memberId, 2))).toBe("UNKNOWN_MEMBER_ID");
  });

  test("is downgraded when the last consumer protocol member leaves", async () => {
    const [memberId, member] = await mixed();
    await member.leave();
    await world.pass(0);
    expect(world.describe()).toMatchObject({ groupState: "PreparingRebalance", members: [{ memberId }] });
    expect(await responded(world.heartbeat(memberId, 3))).toBe("REBALANCE_IN_PROGRESS");
  });

  test("is downgraded when a classic member replaces the last consumer protocol member", async () => {
    const before = new ConsumerClient(world, "m1", ["t"], { instanceId: "i" });
    await before.beat();
    await before.leave(-2);
    const { memberId, generationId, errorCode } = await responded(world.join({ groupInstanceId: "i" }));
    expect(errorCode).toBe(0);
    await world.pass(0);
    expect(world.describe()).toMatchObject({ groupState: "Stable", members: [{ memberId }] });
    const { assignment } = await responded(world.sync({ memberId, generationId, groupInstanceId: "i" }));
    expect(assignment).toEqual(bytes("t", [0, 1, 2, 3]));
    expect(await responded(world.heartbeat(memberId, generationId, "i"))).toBe("NONE");
  });

  test("is not downgraded if it exceeds group.max.size", async () => {
    const [, member] = await mixed();
    world.settings.membersMax = 0;
    await member.leave();
    expect(described()).toMatchObject({ groupState: "Assigning", members: [{ memberType: 0 }] });
  });

  test("does not retain the buffer that its members were loaded from", async () => {
    await new ConsumerClient(world, "m1").beat();
    const metadata = subscription("t", "a".repeat(1000));
    const protocols = [{ name: "range", metadata }];
    await responded(world.join({ memberId: await world.memberId({ protocols }), protocols }));
    const members = world.records().flatMap((each) => {
      if (each.type !== "consumer" || each.record.type !== "member") return [];
      return each.record.value?.classicMemberMetadata?.supportedProtocols ?? [];
    });
    expect(members.map((each) => each.metadata.buffer.byteLength)).toEqual([metadata.length]);
  });

  test("is not upgraded if the migration policy forbids it", async () => {
    world.settings.migrationPolicy = { upgrades: false, downgrades: false };
    await world.stable(1);
    expect(await new ConsumerClient(world, "m1").beat()).toBe("GROUP_ID_NOT_FOUND");
  });

  test("does not make members rejoin before a new assignment is due", async () => {
    const [memberId] = await mixed();
    await responded(world.join({ memberId }));
    await responded(world.sync({ memberId, generationId: 3 }));
    const second = await world.memberId();
    expect((await responded(world.join({ memberId: second }))).generationId).toBe(3); // the next assignment is not due
    expect(await responded(world.heartbeat(memberId, 3))).toBe("NONE");
    expect((await responded(world.sync({ memberId: second, generationId: 3 }))).errorCode).toBe(0);
    await world.pass(1000);
    expect(await responded(world.heartbeat(memberId, 3))).toBe("REBALANCE_IN_PROGRESS");
    expect((await responded(world.join({ memberId }))).generationId).toBe(4);
  });

  test("rebalances after a downgrade, even across a coordinator change", async () => {
    const [memberId, member] = await mixed();
    await responded(world.join({ memberId }));
    await responded(world.sync({ memberId, generationId: 3 }));
    await member.beat();
    await member.leave();
    await world.restart();
    expect(await responded(world.heartbeat(memberId, 3))).toBe("REBALANCE_IN_PROGRESS");
    await responded(world.join({ memberId }));
    const assignments = [{ memberId, assignment: bytes("t", [0, 1, 2, 3]) }];
    await responded(world.sync({ memberId, generationId: 4, assignments }));
    await world.restart();
    expect(await responded(world.heartbeat(memberId, 4))).toBe("NONE");
  });

  test("does not assign partitions that are still owned when upgraded right after a downgrade", async () => {
    const [memberId, member] = await mixed(); // owns all four, and must revoke two
    await member.leave();
    const next = new ConsumerClient(world, "m2");
    await next.beat();
    expect(next.owned).toEqual([]);
    const { assignment } = described().members.find((each) => each.memberId === memberId)!;
    expect(assignment.topicPartitions.flatMap(({ partitions }) => partitions)).toEqual([0, 1, 2, 3]);
  });

  test("is downgraded even if a member has empty metadata for the common protocol", async () => {
    const [memberId, member] = await mixed();
    const [both, other] = [
      [
        { name: "range", metadata: subscription("t") },
        { name: "other", metadata: new Uint8Array(0) },
      ],
      [{ name: "other", metadata: subscription("t") }],
    ];
    expect((await responded(world.join({ memberId, protocols: both }))).errorCode).toBe(0);
    const second = await world.memberId({ protocols: other });
    expect((await responded(world.join({ memberId: second, protocols: other }))).errorCode).toBe(0);
    expect(await member.leave()).toBe("NONE");
    await world.pass(0);
    expect(world.describe()).toMatchObject({ groupState: "PreparingRebalance" });
  });

  test("rejects classic members of a consumer group if migration is disabled", async () => {
    await new ConsumerClient(world, "m1").beat();
    world.settings.migrationPolicy = { upgrades: false, downgrades: false };
    expect(errorName((await responded(world.join())).errorCode)).toBe("INCONSISTENT_GROUP_PROTOCOL");
  });
});
