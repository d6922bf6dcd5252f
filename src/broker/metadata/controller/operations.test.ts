import { expect, test } from "bun:test";
import { atOnce } from "../../../../base/slices.ts";
import { errorName } from "../../../../protocol/errors.ts";
import { applyRecords } from "../apply.ts";
import { record } from "../records/record.ts";
import { after, call, clusterImage, controllerState, directoryOf, topic } from "../testing/controller-fixture.ts";
import { validateAssignment } from "./assignments.ts";
import { electLeaders } from "./elections.ts";
import { createPartitions } from "./partitions.ts";
import { listReassignments } from "./reassignments.ts";
import { createTopics } from "./topics.ts";
import { unregisterBroker } from "./unregister-broker.ts";
import { unregisterController } from "./unregister-controller.ts";
import { updateFeatures } from "./update-features.ts";

const three = controllerState(clusterImage([{ id: 1 }, { id: 2 }, { id: 3 }]));
const on = (...brokerIds: number[]) => [{ partitionIndex: 0, brokerIds }];
const made = createTopics(
  three,
  {
    topics: [topic("a", { assignments: on(2, 1, 3), numPartitions: -1, replicationFactor: -1 }), topic("single")],
    timeoutMs: 0,
    validateOnly: false,
  },
  call(),
);
const state = after(three, made);
const topicId = state.image.topicsByName.get("a")!.id;
const leaderIs = (leader: number) =>
  applyRecords(state.image, [
    record(
      "PartitionChangeRecord",
      {
        partitionId: 0,
        topicId,
        isr: null,
        leader,
        replicas: null,
        removingReplicas: null,
        addingReplicas: null,
        leaderRecoveryState: -1,
        directories: null,
        eligibleLeaderReplicas: null,
        lastKnownElr: null,
      },
      2,
    ),
  ]);

function grow(name: string, count: number, assignments: number[][] | null = null) {
  const topics = [{ name, count, assignments: assignments?.map((brokerIds) => ({ brokerIds })) ?? null }];
  return createPartitions(state, { topics, timeoutMs: 0, validateOnly: false }, call(3));
}

test("a count of two billion is rejected before placement", () => {
  expect(() => grow("single", 2 ** 31 - 1)).toThrow("Excessively large number of additional partitions per request.");
});

test("partitions are added after the existing ones", () => {
  const { records, reply } = grow("single", 3);
  expect(reply.results).toEqual([{ name: "single", errorCode: 0, errorMessage: null }]);
  expect(records.map(({ value }) => (value as { partitionId: number }).partitionId)).toEqual([1, 2]);
});

test.each<[string, Parameters<typeof grow>, string, string | null]>([
  ["an unknown topic", ["missing", 2], "UNKNOWN_TOPIC_OR_PARTITION", null],
  ["the same count", ["single", 1], "INVALID_PARTITIONS", "Topic already has 1 partition(s)."],
  [
    "a smaller count",
    ["single", 0],
    "INVALID_PARTITIONS",
    "The topic single currently has 1 partition(s); 0 would not be an increase.",
  ],
  [
    "too few assignments",
    ["single", 3, [[1]]],
    "INVALID_REPLICA_ASSIGNMENT",
    "Attempted to add 2 additional partition(s), but only 1 assignment(s) were specified.",
  ],
  [
    "another factor",
    ["single", 2, [[1, 2]]],
    "INVALID_REPLICA_ASSIGNMENT",
    "The manual partition assignment includes a partition with 2 replica(s), but this is not consistent with " +
      "previous partitions, which have 1 replica(s).",
  ],
])("CreatePartitions is rejected: %s", (_, request, error, message) => {
  const { records, reply } = grow(...request);
  expect(records).toEqual([]);
  expect([errorName(reply.results[0]!.errorCode), reply.results[0]!.errorMessage]).toEqual([error, message]);
});

function elect(image: typeof state.image, electionType: number, partitions: number[] | null) {
  const topicPartitions = partitions === null ? null : [{ topic: "a", partitions }];
  return atOnce(electLeaders({ ...state, image }, { electionType, topicPartitions, timeoutMs: 0 }));
}

test("a preferred election moves the leader to the first replica", () => {
  const { records, reply } = elect(leaderIs(3), 0, [0]);
  expect(records.map(({ value }) => value)).toEqual([expect.objectContaining({ leader: 2, isr: null })]);
  expect(reply.replicaElectionResults).toEqual([
    { topic: "a", partitionResult: [{ partitionId: 0, errorCode: 0, errorMessage: null }] },
  ]);
});

test.each([
  ["the preferred replica leads already", state.image, 0, 0, "ELECTION_NOT_NEEDED"],
  ["there is a leader, so nothing unclean is needed", leaderIs(3), 1, 0, "ELECTION_NOT_NEEDED"],
  ["the partition does not exist", state.image, 0, 7, "UNKNOWN_TOPIC_OR_PARTITION"],
] as const)("no election where %s", (_, image, type, partition, error) => {
  const { records, reply } = elect(image, type, [partition]);
  expect(records).toEqual([]);
  expect(errorName(reply.replicaElectionResults[0]!.partitionResult[0]!.errorCode)).toBe(error);
});

test("an election of all partitions omits those that need none", () => {
  const { reply } = elect(leaderIs(3), 0, null);
  const named = reply.replicaElectionResults.map(({ topic: name, partitionResult }) => [name, partitionResult.length]);
  expect(named.toSorted()).toEqual([
    ["a", 1],
    ["single", 0],
  ]);
});

test("an unregistered broker leaves every ISR, its leaderships and the image", () => {
  const next = after(state, atOnce(unregisterBroker(state, { brokerId: 2 })));
  expect(next.image.brokers.has(2)).toBe(false);
  expect(next.image.topicsById.get(topicId)!.partitions.get(0)).toMatchObject({ isr: [1, 3], leader: 1 });
  expect(() => atOnce(unregisterBroker(next, { brokerId: 2 }))).toThrow("Broker ID 2 is not currently registered");
});

test("a retired controller blocks feature upgrades until it is unregistered", () => {
  const gone = { controllerId: 7, incarnationId: directoryOf(7), zkMigrationReady: false, endPoints: [], features: [] };
  const blocked = controllerState(
    applyRecords(state.image, [
      record("FeatureLevelRecord", { name: "metadata.version", featureLevel: 33 }),
      record("RegisterControllerRecord", gone),
    ]),
  );
  const featureUpdates = [{ feature: "share.version", maxVersionLevel: 2, upgradeType: 1, allowDowngrade: false }];
  const upgrade = (on: typeof state) =>
    updateFeatures(on, { featureUpdates, timeoutMs: 0, validateOnly: false }, call(2));
  expect(upgrade(blocked).reply.errorMessage).toContain("Controller 7 does not support this feature");
  expect(() => unregisterController({ ...blocked, isVoter: (id) => id === 7 }, { controllerId: 7 })).toThrow(
    "Controller ID 7 is a voter",
  );
  const next = after(blocked, unregisterController(blocked, { controllerId: 7 }));
  expect(upgrade(next).reply.errorCode).toBe(0);
  expect(() => unregisterController(next, { controllerId: 7 })).toThrow("Controller ID 7 is not currently registered");
});

test("a manual assignment cannot name a broker whose log directories are all cordoned", () => {
  const change = { brokerId: 3, brokerEpoch: 103, fenced: 0, inControlledShutdown: 0, logDirs: [] };
  const image = applyRecords(state.image, [
    record("BrokerRegistrationChangeRecord", { ...change, cordonedLogDirs: [directoryOf(3)] }, 3),
  ]);
  expect(() => validateAssignment(image, [1, 2], null)).not.toThrow();
  expect(() => validateAssignment(image, [1, 3], null)).toThrow("broker 3, but all its log directories are cordoned");
});

test("only reassignments in progress are listed", () => {
  const moving = applyRecords(state.image, [
    record(
      "PartitionChangeRecord",
      {
        partitionId: 0,
        topicId,
        isr: null,
        leader: -2,
        replicas: [2, 1, 3],
        removingReplicas: [3],
        addingReplicas: [],
        leaderRecoveryState: -1,
        directories: null,
        eligibleLeaderReplicas: null,
        lastKnownElr: null,
      },
      2,
    ),
  ]);
  const listed = [
    {
      name: "a",
      partitions: [{ partitionIndex: 0, replicas: [2, 1, 3], addingReplicas: [], removingReplicas: [3] }],
    },
  ];
  const named = (names: string[]) => names.map((name) => ({ name, partitionIndexes: [0] }));
  expect(atOnce(listReassignments({ image: moving }, { timeoutMs: 0, topics: null })).reply.topics).toEqual(listed);
  expect(
    atOnce(listReassignments({ image: moving }, { timeoutMs: 0, topics: named(["a", "x"]) })).reply.topics,
  ).toEqual(listed);
  expect(
    atOnce(listReassignments({ image: moving }, { timeoutMs: 0, topics: named(["single"]) })).reply.topics,
  ).toEqual([]);
});

function update(feature: string, maxVersionLevel: number, upgradeType = 1) {
  const featureUpdates = [{ feature, maxVersionLevel, allowDowngrade: false, upgradeType }];
  return updateFeatures(state, { timeoutMs: 0, featureUpdates, validateOnly: false }, call(1));
}

test("a feature update writes its record, and a version 1 response lists it", () => {
  const { records, reply } = update("group.version", 0, 2);
  expect(records.map(({ value }) => value)).toEqual([{ name: "group.version", featureLevel: 0 }]);
  expect(reply.results).toEqual([{ feature: "group.version", errorCode: 0, errorMessage: "NONE" }]);
});

const allFailed = "The update failed for all features since the following feature had an error: ";
test.each<[string, Parameters<typeof update>, string]>([
  [
    "no feature",
    ["no.such.feature", 1],
    "Invalid update version 1 for feature no.such.feature. Local controller 1 does not support this feature.",
  ],
  [
    "too high",
    ["metadata.version", 99],
    "Invalid update version 99 for feature metadata.version. Local controller 1 only supports versions 7-33",
  ],
  [
    "down without saying so",
    ["transaction.version", 1],
    "Invalid update version 1 for feature transaction.version. Can't downgrade the version of this feature without " +
      "setting the upgrade type to either safe or unsafe downgrade.",
  ],
  [
    "a downgrade that loses metadata",
    ["metadata.version", 29, 2],
    "Unsupported metadata.version downgrade from 30 to 29. Refusing to perform the requested downgrade because it " +
      "might delete metadata information.",
  ],
  [
    "an unsafe downgrade",
    ["metadata.version", 29, 3],
    "Unsupported metadata.version downgrade from 30 to 29. Unsafe metadata downgrade is not supported in this version.",
  ],
  [
    "a negative level",
    ["group.version", -1, 2],
    "Invalid update version -1 for feature group.version. A feature version cannot be less than 0.",
  ],
  [
    "an upgrade type from the future",
    ["group.version", 1, 9],
    "Invalid update version 1 for feature group.version. The controller does not support the given upgrade type.",
  ],
])("UpdateFeatures is rejected: %s", (_, request, message) => {
  const { records, reply } = update(...request);
  expect(records).toEqual([]);
  expect(errorName(reply.errorCode)).toBe("INVALID_UPDATE_VERSION");
  expect(reply.errorMessage).toBe(allFailed + message);
});

test("features wait until every static voter has registered", () => {
  const settings = { ...state.settings, staticVoters: [1, 7] };
  const featureUpdates = [{ feature: "group.version", maxVersionLevel: 1, allowDowngrade: false, upgradeType: 1 }];
  const request = { timeoutMs: 0, featureUpdates, validateOnly: false };
  const { records, reply } = updateFeatures({ ...state, settings }, request, call(2));
  expect(records).toEqual([]);
  expect(reply.errorMessage).toBe(
    `${allFailed}Invalid update version 1 for feature group.version. controller 7 has not registered, and may not ` +
      "support this feature",
  );
});

test("an update to the current kraft.version writes a NoOp, as Kafka does", () => {
  expect(update("kraft.version", 1).records.map(({ type }) => type)).toEqual(["NoOpRecord"]);
});

test("enabling ELR sets one cluster-wide min.insync.replicas", () => {
  const before = applyRecords(state.image, [
    record("FeatureLevelRecord", { name: "eligible.leader.replicas.version", featureLevel: 0 }),
    record("ConfigRecord", { resourceType: 4, resourceName: "2", name: "min.insync.replicas", value: "2" }),
  ]);
  const featureUpdates = [
    { feature: "eligible.leader.replicas.version", maxVersionLevel: 1, allowDowngrade: false, upgradeType: 1 },
  ];
  const request = { timeoutMs: 0, featureUpdates, validateOnly: false };
  const { records } = updateFeatures({ ...state, image: before }, request, call(1));
  expect(records.map(({ value }) => value)).toEqual([
    { resourceType: 4, resourceName: "", name: "min.insync.replicas", value: "1" },
    { resourceType: 4, resourceName: "2", name: "min.insync.replicas", value: null },
    { name: "eligible.leader.replicas.version", featureLevel: 1 },
  ]);
});
