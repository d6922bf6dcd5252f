/** The handlers of the group APIs: what they check and translate before and after the coordinator. */
import { beforeEach, describe, expect, test } from "bun:test";
import { ZERO_UUID } from "../../../../base/uuid.ts";
import { errorName, KafkaError } from "../../../../protocol/errors.ts";
import type { OffsetCommitRequest } from "../../../../protocol/generated/offset-commit.ts";
import { type GroupWorld, groupWorld, topicIdOf } from "../../groups/testing/world.ts";
import { emptyImage, type MetadataImage, type PartitionRegistration } from "../../metadata/image.ts";
import { offsetCommit } from "../08-offset-commit.ts";
import { offsetFetch } from "../09-offset-fetch.ts";
import { findCoordinator } from "../10-find-coordinator.ts";
import { joinGroup } from "../11-join-group.ts";
import { leaveGroup } from "../13-leave-group.ts";
import { syncGroup } from "../14-sync-group.ts";
import { describeGroups } from "../15-describe-groups.ts";
import { deleteGroups } from "../42-delete-groups.ts";
import { offsetDelete } from "../47-offset-delete.ts";
import type { Api, RequestContext } from "../handler/api.ts";
import type { Services } from "../handler/services.ts";

const ledBy = (leader: number): PartitionRegistration => ({
  replicas: [1],
  directories: [],
  isr: [1],
  removingReplicas: [],
  addingReplicas: [],
  elr: [],
  lastKnownElr: [],
  leader,
  leaderRecoveryState: 0,
  leaderEpoch: 0,
  partitionEpoch: 0,
});

function imageWith(topics: Record<string, number>, leader = 1, fenced = false): MetadataImage {
  const empty = emptyImage();
  let { topicsByName, topicsById } = empty;
  for (const [name, partitions] of Object.entries(topics)) {
    const ids = Array.from({ length: partitions }, (_, i) => [i, ledBy(leader)] as const);
    const topic = { name, id: topicIdOf(name), partitions: new Map(ids) };
    topicsByName = topicsByName.with(name, topic);
    topicsById = topicsById.with(topic.id, topic);
  }
  const broker = {
    id: 1,
    epoch: 1,
    incarnationId: ZERO_UUID,
    endpoints: new Map([["PLAINTEXT", { name: "PLAINTEXT", host: "here", port: 9092, securityProtocol: 0 }]]),
    features: new Map(),
    rack: null,
    fenced,
    inControlledShutdown: false,
    isMigratingZkBroker: false,
    directories: [],
    cordonedDirectories: null,
  };
  return { ...empty, topicsByName, topicsById, brokers: new Map([[1, broker]]) };
}

let world: GroupWorld;
let image: MetadataImage;
let created: string[];
let shareKeys: string[];
let services: Services;
beforeEach(async () => {
  world = await groupWorld();
  image = imageWith({ t: 1, u: 2, __consumer_offsets: 1 });
  created = [];
  shareKeys = [];
  services = {
    clock: world.clock,
    groups: world.groups,
    config: { topic: () => ({ get: () => null }) },
    image: () => image,
    shareState: {
      partitionFor: (key: string) => {
        shareKeys.push(key);
        return 0;
      },
    },
    autoTopics: { create: (names: readonly string[]) => created.push(...names) },
  } as unknown as Services;
});

async function send<Request, Response>(api: Api<Request, Response>, request: Request, apiVersion: number) {
  const context = { apiVersion, clientId: "client", clientHost: "10.0.0.1", listener: "PLAINTEXT" };
  const response = Promise.resolve(api.handle(services, request, context as RequestContext));
  await world.turn();
  return (await response) as Response;
}

describe("OffsetCommit", () => {
  const partition = (partitionIndex: number) => ({
    partitionIndex,
    committedOffset: 7,
    committedLeaderEpoch: -1,
    committedMetadata: null,
  });
  const commit = async (topics: OffsetCommitRequest["topics"], apiVersion: number, more = {}) => {
    const request = {
      groupId: "g",
      generationIdOrMemberEpoch: -1,
      memberId: "",
      groupInstanceId: null,
      retentionTimeMs: -1,
      topics,
      ...more,
    };
    const response = await send(offsetCommit, request, apiVersion);
    return response.topics.map(({ name, topicId, partitions }) => [
      apiVersion >= 10 ? topicId : name,
      Object.fromEntries(partitions.map(({ partitionIndex, errorCode }) => [partitionIndex, errorName(errorCode)])),
    ]);
  };

  test("rejects unknown topics and partitions, and commits the others", async () => {
    const topics = ["t", "none"].map((name) => ({
      name,
      topicId: ZERO_UUID,
      partitions: [partition(0), partition(1)],
    }));
    expect(await commit(topics, 9)).toEqual([
      ["t", { 1: "UNKNOWN_TOPIC_OR_PARTITION", 0: "NONE" }],
      ["none", { 0: "UNKNOWN_TOPIC_OR_PARTITION", 1: "UNKNOWN_TOPIC_OR_PARTITION" }],
    ]);
    expect(await world.fetch()).toEqual({ t: 7 });
  });

  test("v10 takes topic ids, and stores them", async () => {
    const topics = [topicIdOf("t"), topicIdOf("gone"), ZERO_UUID].map((topicId) => ({
      name: "",
      topicId,
      partitions: [partition(0)],
    }));
    expect(await commit(topics, 10)).toEqual([
      [topicIdOf("gone"), { 0: "UNKNOWN_TOPIC_ID" }],
      [ZERO_UUID, { 0: "UNKNOWN_TOPIC_ID" }],
      [topicIdOf("t"), { 0: "NONE" }],
    ]);
    expect(world.records()).toMatchObject([{ type: "offset", value: { topicId: topicIdOf("t") } }]);
  });

  test("reports a coordinator error on every partition", async () => {
    const topics = [{ name: "u", topicId: ZERO_UUID, partitions: [partition(0), partition(1)] }];
    expect(await commit(topics, 9, { generationIdOrMemberEpoch: 3 })).toEqual([
      ["u", { 0: "GROUP_ID_NOT_FOUND", 1: "GROUP_ID_NOT_FOUND" }],
    ]);
  });
});

describe("OffsetFetch", () => {
  const topic = (name: string) => ({ name, topicId: ZERO_UUID, partitionIndexes: [0] });
  beforeEach(async () => {
    const response = world.commit({ t: 5, deleted: 6 });
    await world.turn();
    await response;
  });

  test("before v8 has one group and a flat response", async () => {
    const request = { groupId: "g", topics: [topic("t"), topic("u")], groups: [], requireStable: false };
    const response = await send(offsetFetch, request, 7);
    expect(response.groups).toEqual([]);
    expect(response.topics.map(({ name, partitions }) => [name, partitions[0]?.committedOffset])).toEqual([
      ["t", 5],
      ["u", -1],
    ]);
    const all = await send(offsetFetch, { ...request, topics: null }, 2);
    expect(all.topics.map(({ name }) => name).sort()).toEqual(["deleted", "t"]);
  });

  test("v1 has an error for each partition, v2 one for the group", async () => {
    world.groups.onResignation(0, null);
    const request = { groupId: "g", topics: [topic("t")], groups: [], requireStable: false };
    const old = await send(offsetFetch, request, 1);
    expect([old.errorCode, old.topics[0]?.partitions[0]?.errorCode]).toEqual([0, 16]);
    const newer = await send(offsetFetch, request, 2);
    expect([newer.errorCode, newer.topics]).toEqual([16, []]);
  });

  test("v10 takes topic ids: a deleted topic is rejected if requested, and otherwise omitted", async () => {
    const group = (topics: { name: string; topicId: string; partitionIndexes: number[] }[] | null) => ({
      groupId: "g",
      topics: [],
      requireStable: true,
      groups: [{ groupId: "g", memberId: null, memberEpoch: -1, topics }],
    });
    const ids = [topicIdOf("gone"), topicIdOf("t")].map((topicId) => ({ ...topic(""), topicId }));
    const [named] = (await send(offsetFetch, group(ids), 10)).groups;
    expect(named?.topics.map(({ topicId, partitions: [first] }) => [topicId, first?.committedOffset])).toEqual([
      [topicIdOf("t"), 5],
      [topicIdOf("gone"), -1],
    ]);
    expect(named?.topics[1]?.partitions[0]?.errorCode).toBe(100);
    const [all] = (await send(offsetFetch, group(null), 10)).groups;
    expect(all?.topics.map(({ topicId }) => topicId)).toEqual([topicIdOf("t")]);
  });
});

describe("FindCoordinator", () => {
  const find = async (keyType: number, key: string, apiVersion: number) => {
    const many = apiVersion >= 4;
    const request = { key: many ? "" : key, keyType, coordinatorKeys: many ? [key] : [] };
    const response = await send(findCoordinator, request, apiVersion);
    const [first] = response.coordinators;
    return first ?? response;
  };

  test("names the leader of the group's partition", async () => {
    expect(await find(0, "g", 4)).toEqual({
      key: "g",
      nodeId: 1,
      host: "here",
      port: 9092,
      errorCode: 0,
      errorMessage: "",
    });
    expect(await find(0, "g", 1)).toMatchObject({ nodeId: 1, host: "here", errorCode: 0, errorMessage: "NONE" });
    expect(created).toEqual([]);
  });

  test("creates the offsets topic on first use", async () => {
    image = imageWith({});
    expect(await find(0, "g", 4)).toMatchObject({ nodeId: -1, host: "", port: -1, errorCode: 15 });
    expect(created).toEqual(["__consumer_offsets"]);
  });

  test.each([
    ["without a leader", () => imageWith({ __consumer_offsets: 1 }, -1)],
    ["whose leader is fenced", () => imageWith({ __consumer_offsets: 1 }, 1, true)],
  ])("of a partition %s is not available", async (_, made) => {
    image = made();
    expect(await find(0, "g", 4)).toMatchObject({ nodeId: -1, errorCode: 15 });
  });

  test("of a share partition is the same for every spelling of its key", async () => {
    const key = `g:h:${topicIdOf("t")}:0`;
    expect(errorName((await find(2, key, 5)).errorCode)).toBe("INVALID_REQUEST");
    expect(await find(2, key, 6)).toMatchObject({ nodeId: -1, errorCode: 15 });
    expect(created).toEqual(["__share_group_state"]);
    image = imageWith({ t: 1, __share_group_state: 1 });
    expect(await find(2, key, 6)).toMatchObject({ nodeId: 1, host: "here", errorCode: 0 });
    await find(2, `g:h:${topicIdOf("t")}:+00`, 6);
    expect(shareKeys).toEqual([key, key, key]);
    const id = topicIdOf("t");
    for (const wrong of ["g", `g:${id}`, ` :${id}:0`, "g:x:0", `g:${id}:x`, `g:${id}:2147483648`]) {
      expect(errorName((await find(2, wrong, 6)).errorCode)).toBe("INVALID_REQUEST");
    }
  });

  test("with an unknown key type fails every key", async () => {
    const request = { key: "", keyType: 9, coordinatorKeys: ["a", "b"] };
    expect(() => send(findCoordinator, request, 4)).toThrow(KafkaError);
    const rejected = findCoordinator.errorResponse(request, 42, null, 4);
    expect((rejected as { coordinators: unknown[] }).coordinators).toHaveLength(2);
  });
});

describe("versions of the member APIs", () => {
  const member = {
    groupId: "g",
    sessionTimeoutMs: 10_000,
    rebalanceTimeoutMs: -1,
    memberId: "",
    groupInstanceId: null,
    protocolType: "consumer",
    protocols: [{ name: "range", metadata: new Uint8Array(0) }],
    reason: null,
  };

  test.each([
    [6, ""],
    [7, null],
  ])("JoinGroup v%d returns %p if there is no protocol", async (version, protocolName) => {
    expect((await send(joinGroup, member, version)).protocolName).toBe(protocolName);
  });

  test("JoinGroup with more than a thousand protocols is rejected", async () => {
    const protocols = Array.from({ length: 1001 }, (_, i) => ({ name: `p${i}`, metadata: new Uint8Array(0) }));
    await expect(async () => send(joinGroup, { ...member, protocols }, 5)).toThrow("protocols are incompatible");
  });

  test("JoinGroup v0 takes the session timeout for the rebalance timeout", async () => {
    const response = send(joinGroup, member, 0);
    await world.pass(3000);
    await response;
    await world.assign([world.describe().members[0]!.memberId], 1);
    const [group] = world
      .records()
      .filter(({ type }) => type === "group")
      .slice(-1);
    expect(group).toMatchObject({ value: { members: [{ rebalanceTimeout: 10_000 }] } });
  });

  test("LeaveGroup before v3 has the error of its one member", async () => {
    await world.stable(1);
    const request = { groupId: "g", memberId: "x", members: [] };
    expect(await send(leaveGroup, request, 2)).toEqual({ throttleTimeMs: 0, errorCode: 25, members: [] });
  });

  test("SyncGroup v5 must name the protocol", async () => {
    const request = {
      groupId: "g",
      generationId: 1,
      memberId: "x",
      groupInstanceId: null,
      protocolType: null,
      protocolName: "range",
      assignments: [],
    };
    expect(errorName((await send(syncGroup, request, 5)).errorCode)).toBe("INCONSISTENT_GROUP_PROTOCOL");
    expect(errorName((await send(syncGroup, request, 4)).errorCode)).toBe("UNKNOWN_MEMBER_ID");
  });
});

describe("administration", () => {
  test("DescribeGroups returns the authorized operations of existing groups on request", async () => {
    await world.stable(1);
    const operations = async (groupId: string, includeAuthorizedOperations: boolean, version: number) => {
      const response = await send(describeGroups, { groups: [groupId], includeAuthorizedOperations }, version);
      return response.groups[0]?.authorizedOperations;
    };
    expect(await operations("g", true, 6)).toBe(3400);
    expect(await operations("g", false, 6)).toBe(-0x8000_0000);
    expect(await operations("none", true, 6)).toBe(-0x8000_0000);
  });

  test("DescribeGroups and DeleteGroups order the empty group id like any other", async () => {
    const ids = ["\0", ""]; // both hash to 0
    const { groups } = await send(describeGroups, { groups: ids, includeAuthorizedOperations: false }, 5);
    const { results } = await send(deleteGroups, { groupsNames: ids }, 2);
    expect([groups, results].map((each) => each.map(({ groupId }) => groupId))).toEqual([ids, ids]);
  });

  test("DeleteGroups returns one result for a repeated group", async () => {
    const response = await send(deleteGroups, { groupsNames: ["a", "a"] }, 2);
    expect(response.results).toEqual([{ groupId: "a", errorCode: 69, errorMessage: null }]);
  });

  test("OffsetDelete rejects unknown partitions and deletes the others", async () => {
    const committing = world.commit({ t: 5 });
    await world.turn();
    await committing;
    const partitions = [{ partitionIndex: 0 }, { partitionIndex: 4 }];
    const topics = ["t", "none"].map((name) => ({ name, partitions }));
    expect((await send(offsetDelete, { groupId: "g", topics }, 0)).topics).toEqual([
      {
        name: "t",
        partitions: [
          { partitionIndex: 4, errorCode: 3 },
          { partitionIndex: 0, errorCode: 0 },
        ],
      },
      { name: "none", partitions: partitions.map((each) => ({ ...each, errorCode: 3 })) },
    ]);
    expect(await send(offsetDelete, { groupId: "none", topics }, 0)).toEqual({
      errorCode: 69,
      throttleTimeMs: 0,
      topics: [],
    });
  });
});
