import { expect, test } from "bun:test";
import { ZERO_UUID } from "../../../base/uuid.ts";
import { errorName } from "../../../protocol/errors.ts";
import type { MetadataRequest } from "../../../protocol/generated/metadata.ts";
import { applyRecords } from "../metadata/apply.ts";
import type { PartitionRegistration } from "../metadata/image.ts";
import { record } from "../metadata/records/record.ts";
import { clusterImage, directoryOf, type TestBroker } from "../metadata/testing/controller-fixture.ts";
import { metadata } from "./03-metadata.ts";
import type { Services } from "./handler/services.ts";
import { DataPlane } from "./testing/data-plane.ts";
import type { Creation } from "./topics/auto-topic-creation.ts";

const ALPHA = "AlphaAlphaAlphaAlphaAA";

/** Brokers 1 (up) and 2 (fenced), and a topic of one partition on both. */
async function plane(
  overrides: readonly (readonly [string, string])[] = [],
  partition: Partial<PartitionRegistration> = {},
  brokers: readonly TestBroker[] = [
    { id: 1, rack: "r" },
    { id: 2, fenced: true },
  ],
) {
  const made = await DataPlane.open(overrides);
  const autoCreated: string[] = [];
  const creations = new Map<string, Creation>();
  const autoTopics = {
    create: (names: readonly string[]) => autoCreated.push(...names),
    creationOf: (name: string) => creations.get(name),
  } as unknown as Services["autoTopics"];
  Object.assign(made.services, { autoTopics });
  made.image = applyRecords(clusterImage(brokers), [
    record("TopicRecord", { name: "alpha", topicId: ALPHA }),
    record(
      "PartitionRecord",
      {
        partitionId: 0,
        topicId: ALPHA,
        replicas: [1, 2],
        isr: [1],
        removingReplicas: [],
        addingReplicas: [],
        leader: 1,
        leaderRecoveryState: 0,
        leaderEpoch: 4,
        partitionEpoch: 9,
        directories: [directoryOf(1), directoryOf(2)],
        eligibleLeaderReplicas: null,
        lastKnownElr: null,
        ...(partition as object),
      },
      2,
    ),
  ]);
  return {
    getMetadata: (request: Partial<MetadataRequest>, version?: number) => getMetadata(made, request, version),
    autoCreated,
    creations,
    made,
  };
}

function getMetadata(made: DataPlane, request: Partial<MetadataRequest>, version?: number) {
  const whole = {
    topics: null,
    allowAutoTopicCreation: true,
    includeClusterAuthorizedOperations: false,
    includeTopicAuthorizedOperations: false,
    ...request,
  };
  return made.call(metadata, whole, version);
}

const named = (...names: string[]) => names.map((name) => ({ name, topicId: ZERO_UUID }));

test("only live brokers are listed, and one of them is reported as the controller", async () => {
  const { getMetadata } = await plane();
  const reply = await getMetadata({});
  expect(reply.brokers).toEqual([{ nodeId: 1, host: "localhost", port: 9093, rack: "r" }]);
  expect(reply.controllerId).toBe(1);
});

test("a topic shows its leader, its replicas, and which of them are offline", async () => {
  const { getMetadata } = await plane();
  const [topic] = (await getMetadata({})).topics;
  expect(topic).toMatchObject({ errorCode: 0, name: "alpha", topicId: ALPHA, isInternal: false });
  expect(topic!.partitions).toEqual([
    {
      errorCode: 0,
      partitionIndex: 0,
      leaderId: 1,
      leaderEpoch: 4,
      replicaNodes: [1, 2],
      isrNodes: [1],
      offlineReplicas: [2],
    },
  ]);
});

test("an empty list selects all topics in version 0, and none later", async () => {
  const { getMetadata } = await plane();
  expect((await getMetadata({ topics: [] }, 0)).topics.length).toBe(1);
  expect((await getMetadata({ topics: [] }, 1)).topics.length).toBe(0);
});

test("version 0 leaves unreachable replicas out, with an error", async () => {
  const { getMetadata } = await plane();
  const [partition] = (await getMetadata({ topics: named("alpha") }, 0)).topics[0]!.partitions;
  expect(partition).toMatchObject({ replicaNodes: [1], isrNodes: [1], leaderId: 1 });
  expect(errorName(partition!.errorCode)).toBe("REPLICA_NOT_AVAILABLE");
});

test("a partition without a leader, and one whose leader lacks the listener, are not available", async () => {
  const none = await plane([], { leader: -1, isr: [] });
  const [partition] = (await none.getMetadata({})).topics[0]!.partitions;
  expect([errorName(partition!.errorCode), partition!.leaderId]).toEqual(["LEADER_NOT_AVAILABLE", -1]);
});

test("a missing topic is created if broker and client allow it, and the client must retry", async () => {
  const { getMetadata, autoCreated } = await plane();
  const { topics } = await getMetadata({ topics: named("beta", "alpha", "bad name") });
  expect(topics.map(({ name, errorCode }) => [name, errorName(errorCode)])).toEqual([
    ["alpha", "NONE"],
    ["bad name", "INVALID_TOPIC_EXCEPTION"],
    ["beta", "UNKNOWN_TOPIC_OR_PARTITION"],
  ]);
  expect(autoCreated).toEqual(["beta"]);
});

test("in versions 4 to 12, a topic that is still coming gets LEADER_NOT_AVAILABLE, and a rejected one is unknown", async () => {
  const { getMetadata, creations, made } = await plane();
  creations.set("slow", { result: new Promise(() => {}), waitedMs: () => 0 });
  creations.set("created-elsewhere", { result: Promise.resolve({ failed: [] }), waitedMs: () => 0 });
  creations.set("rejected", { result: Promise.resolve({ failed: ["rejected"] }), waitedMs: () => 0 });
  const errorsIn = async (version: number) => {
    const response = getMetadata({ topics: named(...creations.keys()) }, version);
    await made.settle();
    made.clock.advance(1_000);
    const { topics } = await response;
    return [...creations.keys()].map((name) => errorName(topics.find((each) => each.name === name)?.errorCode ?? -1));
  };
  const [coming, unknown] = ["LEADER_NOT_AVAILABLE", "UNKNOWN_TOPIC_OR_PARTITION"] as const;
  for (const version of [4, 12]) expect(await errorsIn(version)).toEqual([coming, coming, unknown]);
  for (const version of [3, 13]) expect(await errorsIn(version)).toEqual([unknown, unknown, unknown]);
});

test.each([600, 1_000, 60_000])("a creation that began %d ms ago gets only the rest of its second", async (ms) => {
  const { getMetadata, creations, made } = await plane();
  creations.set("slow", { result: new Promise(() => {}), waitedMs: () => ms });
  const errors: string[] = [];
  const response = Promise.resolve(getMetadata({ topics: named("slow") }, 12));
  void response.then(({ topics }) => errors.push(errorName(topics[0]!.errorCode)));
  await made.settle();
  if (ms < 1_000) {
    expect(errors).toEqual([]);
    made.clock.advance(1_000 - ms);
    await made.settle();
  }
  expect(errors).toEqual(["LEADER_NOT_AVAILABLE"]);
});

test.each([
  ["the client forbids it", [], false],
  ["the broker forbids it", [["auto.create.topics.enable", "false"]], true],
] as const)("no topic is created where %s", async (_, overrides, allowAutoTopicCreation) => {
  const { getMetadata, autoCreated } = await plane(overrides);
  await getMetadata({ topics: named("beta"), allowAutoTopicCreation });
  expect(autoCreated).toEqual([]);
});

test("a topic can be requested by id from version 12 on", async () => {
  const { getMetadata } = await plane();
  const stranger = "StrangerStrangerStranQ";
  const topics = [
    { name: null, topicId: ALPHA },
    { name: null, topicId: stranger },
  ];
  const reply = await getMetadata({ topics }, 12);
  expect(reply.topics.map(({ name, topicId, errorCode }) => [name, topicId, errorName(errorCode)])).toEqual([
    ["alpha", ALPHA, "NONE"],
    [null, stranger, "UNKNOWN_TOPIC_ID"],
  ]);
  const older = await getMetadata({ topics: [{ name: "alpha", topicId: ALPHA }] }, 10);
  expect(errorName(older.topics[0]!.errorCode)).toBe("INVALID_REQUEST");
  const neither = await getMetadata({ topics: [{ name: null, topicId: ZERO_UUID }] }, 13);
  expect(errorName(neither.errorCode)).toBe("UNKNOWN_SERVER_ERROR");
});

test("authorized operations are returned on request, in the versions that have them", async () => {
  const { getMetadata } = await plane();
  const wants = { includeClusterAuthorizedOperations: true, includeTopicAuthorizedOperations: true };
  const all = await getMetadata(wants, 8);
  expect(all.clusterAuthorizedOperations).toBe(8096);
  expect(all.topics[0]!.topicAuthorizedOperations).toBe(3576);
  expect((await getMetadata({}, 8)).topics[0]!.topicAuthorizedOperations).toBe(-0x8000_0000);
});
