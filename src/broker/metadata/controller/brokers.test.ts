import { expect, test } from "bun:test";
import { atOnce } from "../../../../base/slices.ts";
import { ZERO_UUID } from "../../../../base/uuid.ts";
import { permissionTypes } from "../../../../protocol/acls.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import type { BrokerHeartbeatRequest } from "../../../../protocol/generated/broker-heartbeat.ts";
import type { BrokerRegistrationRequest } from "../../../../protocol/generated/broker-registration.ts";
import { GROUPS_FEATURE } from "../acl-groups.ts";
import { supportedFeatures } from "../features.ts";
import { type MetadataRecord, record } from "../records/record.ts";
import {
  after,
  brokerRecord,
  call,
  clusterImage,
  controllerState,
  directoryOf,
  type TestBroker,
} from "../testing/controller-fixture.ts";
import { ordersImage, ordersPartition } from "../testing/one-partition.ts";
import { fenceDeadBroker, fenceStaleBroker, heartbeat } from "./broker-heartbeat.ts";
import { isReserved, registerBroker, registerController } from "./brokers.ts";
import { usableBrokers } from "./placement.ts";
import { allocateProducerIds } from "./producer-ids.ts";
import type { ControllerState } from "./state.ts";

const incarnation = "CCCCCCCCCCCCCCCCCCCCCA";

function registration(change: Partial<BrokerRegistrationRequest> = {}): BrokerRegistrationRequest {
  return {
    brokerId: 2,
    clusterId: "cluster",
    incarnationId: incarnation,
    listeners: [{ name: "PLAINTEXT", host: "localhost", port: 9092, securityProtocol: 0 }],
    features: [...supportedFeatures()].map(([name, { min, max }]) => {
      return { name, minSupportedVersion: min, maxSupportedVersion: max };
    }),
    rack: null,
    isMigratingZkBroker: false,
    logDirs: [directoryOf(2)],
    previousBrokerEpoch: -1,
    ...change,
  };
}

const register = (state: ControllerState, change: Partial<BrokerRegistrationRequest> = {}, version = 4) =>
  atOnce(registerBroker(state, registration(change), call(version)));

const types = (records: readonly MetadataRecord[]): string[] => records.map(({ type }) => type);

/** One topic with a partition on each broker, led by the first of its replicas. */
function withTopic(brokers: readonly TestBroker[], replicas: readonly number[]): ControllerState {
  const state = controllerState(clusterImage(brokers));
  const partition = record(
    "PartitionRecord",
    {
      partitionId: 0,
      topicId: "DDDDDDDDDDDDDDDDDDDDDA",
      replicas: [...replicas],
      isr: [...replicas],
      removingReplicas: [],
      addingReplicas: [],
      leader: replicas[0] as number,
      leaderRecoveryState: 0,
      leaderEpoch: 0,
      partitionEpoch: 0,
      directories: replicas.map((id) => directoryOf(id)),
      eligibleLeaderReplicas: null,
      lastKnownElr: null,
    },
    2,
  );
  const topic = record("TopicRecord", { name: "orders", topicId: "DDDDDDDDDDDDDDDDDDDDDA" });
  return after(state, { records: [topic, partition], reply: null, atomic: true });
}

test("a new broker is registered fenced, with the offset of its record as epoch", () => {
  const state = controllerState(clusterImage([]));
  const { records, reply } = register(state);
  expect(reply).toEqual({ throttleTimeMs: 0, errorCode: 0, brokerEpoch: 1000 });
  expect(records).toMatchObject([
    {
      type: "RegisterBrokerRecord",
      version: 4,
      value: { brokerId: 2, brokerEpoch: 1000, fenced: true, logDirs: [directoryOf(2)] },
    },
  ]);
});

test.each<[string, Partial<BrokerRegistrationRequest>, string]>([
  ["another cluster", { clusterId: "other" }, "INCONSISTENT_CLUSTER_ID"],
  ["a broker that migrates from ZooKeeper", { isMigratingZkBroker: true }, "BROKER_ID_NOT_REGISTERED"],
  ["no directory", { logDirs: [] }, "INVALID_REGISTRATION"],
  ["a reserved directory id", { logDirs: [ZERO_UUID] }, "INVALID_REGISTRATION"],
  ["a directory named twice", { logDirs: [directoryOf(2), directoryOf(2)] }, "INVALID_REGISTRATION"],
  ["a directory of another broker", { logDirs: [directoryOf(3)] }, "INVALID_REGISTRATION"],
  ["no metadata.version", { features: [] }, "INVALID_REGISTRATION"],
  [
    "a metadata.version below the finalized one",
    { features: [{ name: "metadata.version", minSupportedVersion: 7, maxSupportedVersion: 29 }] },
    "UNSUPPORTED_VERSION",
  ],
  [
    "a broker that does not know a finalized feature",
    { features: [{ name: "metadata.version", minSupportedVersion: 7, maxSupportedVersion: 30 }] },
    "UNSUPPORTED_VERSION",
  ],
])("a registration is rejected: %s", (_, change, error) => {
  const state = controllerState(clusterImage([{ id: 3 }]));
  try {
    register(state, change);
    expect.unreachable();
  } catch (thrown) {
    expect((thrown as KafkaError).error).toBe(error as never);
  }
});

test("a second process with the same id is rejected until the first one's session expires", () => {
  const state = controllerState(clusterImage([{ id: 2 }]));
  state.heartbeats.connection(2, 102, "open");
  expect(() => register(state)).toThrow(KafkaError);
  const later = { ...call(4), ticksMs: 9001 };
  expect(atOnce(registerBroker(state, registration(), later)).reply.errorCode).toBe(0);
});

test("a process that never contacted this controller is replaced immediately by one with its directory", () => {
  const state = () => controllerState(clusterImage([{ id: 2 }]));
  expect(register(state()).reply.brokerEpoch).toBe(1000);
  expect(() => register(state(), { logDirs: [directoryOf(2, 1)] })).toThrow(KafkaError);
});

test("a process whose connection has closed is replaced immediately, even by one with an empty disk", () => {
  const state = controllerState(clusterImage([{ id: 2 }]));
  state.heartbeats.connection(2, 102, "open");
  state.heartbeats.connection(2, 101, "ended"); // of an earlier registration
  expect(() => register(state, { logDirs: [directoryOf(2, 1)] })).toThrow(KafkaError);
  state.heartbeats.connection(2, 102, "ended");
  expect(register(state, { logDirs: [directoryOf(2, 1)] }).reply.brokerEpoch).toBe(1000);
});

test("a broker in the controller's process is not replaced by one with a copy of its directory", () => {
  const state = controllerState(clusterImage([{ id: 2 }]));
  beat(state);
  expect(() => register(state)).toThrow(KafkaError);
});

test("a dead process is fenced immediately and loses its session, unless the epoch differs", () => {
  const state = withTopic([{ id: 2 }, { id: 3 }], [2, 3]);
  expect(atOnce(fenceDeadBroker(state, 2, 101)).records).toEqual([]);
  const { records } = atOnce(fenceDeadBroker(state, 2, 102));
  expect(types(records)).toEqual(["PartitionChangeRecord", "BrokerRegistrationChangeRecord"]);
  expect(records[0]?.value).toMatchObject({ leader: 3, isr: [3] });
  expect(state.heartbeats.hasValidSession(2, 102, 0)).toBe(false);
});

test("a second registration of the same incarnation keeps epoch and state", () => {
  const state = controllerState(clusterImage([{ id: 2 }]));
  const { records, reply } = register(state, { incarnationId: directoryOf(2, 9) });
  expect(reply.brokerEpoch).toBe(102);
  expect(records).toMatchObject([{ value: { fenced: false, brokerEpoch: 102 } }]);
});

test("a new incarnation leaves every ISR before it is registered; the epoch is that of the first record", () => {
  const state = withTopic([{ id: 2, fenced: true }, { id: 3 }], [3, 2]);
  const unclean = register(state);
  expect(types(unclean.records)).toEqual(["PartitionChangeRecord", "RegisterBrokerRecord"]);
  expect(unclean.records[0]).toMatchObject({ value: { isr: [3], eligibleLeaderReplicas: null } });
  const last = () => withTopic([{ id: 2, fenced: true }], [2]);
  expect(register(last()).records[0]).toMatchObject({ value: { isr: [], lastKnownElr: [2] } });
  const clean = register(last(), { previousBrokerEpoch: 102 });
  expect(clean.records[0]).toMatchObject({ value: { isr: [], eligibleLeaderReplicas: [2] } });
  expect(unclean.records[1]).toMatchObject({ value: { brokerEpoch: state.nextOffset } });
  expect(state.heartbeats.registrationOffset(2)).toBe(state.nextOffset + 1);
});

function beat(state: ControllerState, change: Partial<BrokerHeartbeatRequest> = {}) {
  const request = {
    brokerId: 2,
    brokerEpoch: 102,
    currentMetadataOffset: 2000,
    wantFence: false,
    wantShutDown: false,
    offlineLogDirs: [],
    cordonedLogDirs: null,
    ...change,
  };
  return atOnce(heartbeat(state, request, call(2)));
}

test("a broker is unfenced once it has applied its registration, and is elected for leaderless partitions", () => {
  let state = withTopic([{ id: 2, fenced: true }], [2]);
  const leaderless = record(
    "PartitionChangeRecord",
    {
      partitionId: 0,
      topicId: "DDDDDDDDDDDDDDDDDDDDDA",
      isr: null,
      leader: -1,
      replicas: null,
      removingReplicas: null,
      addingReplicas: null,
      leaderRecoveryState: -1,
      directories: null,
      eligibleLeaderReplicas: null,
      lastKnownElr: null,
    },
    2,
  );
  state = after(state, { records: [leaderless], reply: null, atomic: true });
  const early = beat(state, { currentMetadataOffset: 101 });
  expect(early).toMatchObject({ records: [], reply: { isCaughtUp: false, isFenced: true } });
  expect(beat(state, { wantFence: true })).toMatchObject({ records: [], reply: { isCaughtUp: true, isFenced: true } });
  const { records, reply } = beat(state);
  expect(reply).toMatchObject({ isCaughtUp: true, isFenced: false, shouldShutDown: false });
  expect(records).toMatchObject([
    { type: "BrokerRegistrationChangeRecord", version: 0, value: { fenced: -1 } },
    { type: "PartitionChangeRecord", value: { leader: 2 } },
  ]);
});

test("cordoned directories are recorded once", () => {
  const state = controllerState(clusterImage([{ id: 2 }]));
  const first = beat(state, { cordonedLogDirs: [] });
  expect(first.records).toMatchObject([{ version: 3, value: { fenced: 0, cordonedLogDirs: [] } }]);
  expect(beat(after(state, first), { cordonedLogDirs: [] }).records).toEqual([]);
});

test("after a full outage, unfencing a broker skips partitions that it does not host", () => {
  let state = withTopic([{ id: 2 }, { id: 3 }], [3]);
  for (const id of [2, 3]) state = after(state, atOnce(fenceDeadBroker(state, id, 100 + id)));
  expect(state.image.topicsByName.get("orders")?.partitions.get(0)?.leader).toBe(-1);
  const lookups: string[] = [];
  const effective = (_: unknown, topic: string) => String(lookups.push(topic));
  const back = beat({ ...state, topicConfigs: { ...state.topicConfigs, effective } });
  expect(types(back.records)).toEqual(["BrokerRegistrationChangeRecord"]);
  expect(lookups).toEqual([]);
});

test("a controlled shutdown moves leaderships, and ends when the other brokers have applied that", () => {
  let state = withTopic([{ id: 2 }, { id: 3 }], [2, 3]);
  state.heartbeats.touch(3, false, 900);
  const begun = beat(state, { wantShutDown: true });
  expect(begun.reply.shouldShutDown).toBe(false);
  expect(begun.records).toMatchObject([
    { type: "BrokerRegistrationChangeRecord", version: 1, value: { inControlledShutdown: 1 } },
    { type: "PartitionChangeRecord", value: { isr: [3], leader: 3 } },
  ]);
  state = after(state, begun);
  const partitionsUnseen = new Proxy(state.image, {
    get: (image, field) => (field === "topicsById" ? undefined : Reflect.get(image, field)),
  });
  expect(beat({ ...state, image: partitionsUnseen }, { wantShutDown: true }).reply.shouldShutDown).toBe(false);
  state.heartbeats.touch(3, false, 1003);
  const ended = beat(state, { wantShutDown: true });
  expect(ended.reply).toMatchObject({ shouldShutDown: true, isFenced: true });
  expect(ended.records).toMatchObject([{ value: { fenced: 1 } }]);
});

test("a heartbeat with a stale broker epoch is rejected", () => {
  const state = controllerState(clusterImage([{ id: 2 }]));
  expect(() => beat(state, { brokerEpoch: 7 })).toThrow("Expected broker epoch 102, but got broker epoch 7");
  expect(() => beat(state, { brokerId: 9 })).toThrow("No broker registration found for broker id 9");
});

test("brokers with expired sessions are fenced one at a time, until a live broker leads", () => {
  let state = withTopic([{ id: 2 }, { id: 3 }, { id: 1 }], [2, 3, 1]);
  state.heartbeats.contact(1, 9000);
  for (const more of [true, true, false]) {
    const fenced = atOnce(fenceStaleBroker(state, 9002));
    expect(fenced.reply).toBe(more);
    expect(types(fenced.records)).toEqual(more ? ["PartitionChangeRecord", "BrokerRegistrationChangeRecord"] : []);
    state = after(state, fenced);
  }
  expect(state.image.topicsByName.get("orders")?.partitions.get(0)).toMatchObject({ leader: 1, isr: [1] });
});

test("a failed directory takes its replicas out of the ISR", () => {
  const two = [directoryOf(2), directoryOf(2, 1)];
  const state = withTopic([{ id: 2, directories: two }, { id: 3 }], [2, 3]);
  const { records } = beat(state, { offlineLogDirs: [directoryOf(2)] });
  expect(records).toMatchObject([
    { type: "PartitionChangeRecord", value: { isr: [3], leader: 3 } },
    { type: "BrokerRegistrationChangeRecord", version: 2, value: { logDirs: [directoryOf(2, 1)] } },
  ]);
});

test("a broker that dies during controlled shutdown counts as fenced for replica placement", () => {
  let state = withTopic([{ id: 2 }, { id: 3 }], [2, 3]);
  state.heartbeats.touch(3, false, 900);
  state = after(state, beat(state, { wantShutDown: true }));
  const all = () => usableBrokers(state).map(({ id }) => id);
  expect(all()).toEqual([3]);
  state.heartbeats.contact(3, 9001);
  state = after(state, atOnce(fenceStaleBroker(state, 9002)));
  expect(all()).toEqual([2, 3]);
});

test("a broker that returns with a failed directory does not lead the partitions in it", () => {
  const two = [directoryOf(2), directoryOf(2, 1)];
  let state = withTopic([{ id: 2, directories: two }], [2]);
  state = after(state, atOnce(fenceDeadBroker(state, 2, 102)));
  expect(state.image.topicsByName.get("orders")?.partitions.get(0)?.leader).toBe(-1);
  const back = beat(state, { offlineLogDirs: [directoryOf(2)] });
  expect(types(back.records)).toEqual(["BrokerRegistrationChangeRecord", "BrokerRegistrationChangeRecord"]);
  state = after(state, back);
  expect(state.image.brokers.get(2)).toMatchObject({ fenced: false, directories: [directoryOf(2, 1)] });
  expect(state.image.topicsByName.get("orders")?.partitions.get(0)?.leader).toBe(-1);
});

test("producer id blocks are consecutive", () => {
  const state = controllerState(clusterImage([{ id: 2 }]));
  const first = allocateProducerIds(state, { brokerId: 2, brokerEpoch: 102 });
  expect(first.reply.producerIdLen).toBe(1000);
  const second = allocateProducerIds(after(state, first), { brokerId: 2, brokerEpoch: 102 });
  expect(second.reply.producerIdStart).toBe(first.reply.producerIdStart + 1000);
  expect(() => allocateProducerIds(state, { brokerId: 2, brokerEpoch: 1 })).toThrow(KafkaError);
});

test("new clusters with one cluster id begin at different producer ids, and an old one goes on", () => {
  const state = controllerState(clusterImage([{ id: 2 }]));
  const startOf = (incarnationId, nextProducerId = -1) => {
    const brokers = new Map([[2, { ...state.image.brokers.get(2), incarnationId }]]);
    const image = { ...state.image, brokers, nextProducerId };
    return allocateProducerIds({ ...state, image }, { brokerId: 2, brokerEpoch: 102 }).reply.producerIdStart;
  };
  const starts = Array.from({ length: 50 }, (_, n) => startOf(`incarnation-${n}`));
  expect(new Set(starts).size).toBe(50);
  for (const start of starts) expect(start).toBeWithin(1e9, 2 ** 31);
  expect([startOf("a", 0), startOf("a", 3_000)]).toEqual([0, 3_000]);
});

test("a controller is registered from metadata.version 3.7-IV0 on", () => {
  const request = { controllerId: 1, incarnationId: incarnation, zkMigrationReady: true, listeners: [], features: [] };
  const state = controllerState(clusterImage([]));
  expect(registerController(state, request).records).toMatchObject([
    { type: "RegisterControllerRecord", value: { controllerId: 1, zkMigrationReady: false } },
  ]);
  const old = after(state, {
    records: [record("FeatureLevelRecord", { name: "metadata.version", featureLevel: 14 }), brokerRecord({ id: 9 })],
    reply: null,
    atomic: true,
  });
  expect(() => registerController(old, request)).toThrow("too old");
});

test("a closed connection may be a blackout, until another broker is heard from or all are overdue", () => {
  const { heartbeats } = controllerState(clusterImage([{ id: 4 }, { id: 5 }]));
  for (const id of [4, 5]) heartbeats.contact(id, 0, "running");
  for (const settle of [() => heartbeats.contact(4, 100, "running"), () => heartbeats.takeExpired(5_000)]) {
    heartbeats.connection(5, 105, "ended");
    expect(heartbeats.mayHaveFailedWithOthers(5, 1)).toBe(true);
    settle();
    expect(heartbeats.mayHaveFailedWithOthers(5, 1)).toBe(false);
  }
});

test.each([{ name: "" }, { host: " " }, { port: 0 }, { securityProtocol: -1 }, { securityProtocol: 4 }])(
  "no node registers a listener with %j",
  (change) => {
    const state = controllerState(clusterImage([]));
    const valid = { name: "SASL_SSL", host: "localhost", port: 9092, securityProtocol: 3 };
    const listeners = [{ ...valid, ...change }];
    expect(register(state, { listeners: [valid] }).reply.errorCode).toBe(0);
    expect(() => register(state, { listeners })).toThrow(/listener/i);
    expect(() => registerController(state, { ...registration({ listeners }), controllerId: 2 })).toThrow(/listener/i);
  },
);

test.each([
  ["63", true],
  ["64", false],
  ["0100", false],
  ["8000000000000000", true],
  ["010000000000000000", false],
])("the directory id 0x%s is reserved: %p", (hex, expected) => {
  expect(isReserved(Buffer.from(hex.padStart(32, "0"), "hex").toString("base64url"))).toBe(expected);
});

test("a broker that would not enforce a DENY for a group cannot register", () => {
  const resource = { id: incarnation, resourceType: 2, resourceName: "t", patternType: 3 };
  const denial = { principal: "Group:ops", host: "*", operation: 2, permissionType: permissionTypes.DENY };
  const empty = controllerState(clusterImage([]));
  const denying = after(empty, { records: [record("AccessControlEntryRecord", { ...resource, ...denial })] });
  const features = [
    ...registration().features,
    { name: GROUPS_FEATURE, minSupportedVersion: 0, maxSupportedVersion: 1 },
  ];
  const enforced = (state, change = {}) =>
    atOnce(registerBroker(state, registration(change), { ...call(4), access: { isOpen: false } }));
  expect(() => enforced(denying)).toThrow("would not enforce");
  for (const { records } of [enforced(empty), enforced(denying, { features }), register(denying)])
    expect(records).toHaveLength(1);
});

test.each([
  [102, 3, [2]],
  [102, 2, []],
  [-1, 3, []],
])(
  "only a clean shutdown keeps a replica eligible: previous epoch %d in version %d",
  (previousBrokerEpoch, version, elr) => {
    const state = controllerState(ordersImage({ isr: [1], elr: [2] }, { fenced: [2], reportsLogs: false }));
    expect(ordersPartition(after(state, register(state, { previousBrokerEpoch }, version)).image).elr).toEqual(elr);
  },
);

test("after a possible blackout, a restarted broker waits for another's heartbeat, and its old reports are dropped", () => {
  const state = controllerState(clusterImage([{ id: 2 }, { id: 3 }]));
  const { heartbeats } = state;
  heartbeats.contact(3, 0, "running");
  heartbeats.logs.received(2, { topicId: "t", partition: 0, leaderEpoch: 0, log: "offline" }, 0);
  heartbeats.connection(2, 102, "ended");
  expect(() => register(state)).toThrow("until another broker is heard from");
  expect(register(state, { incarnationId: directoryOf(2, 9) }).reply.brokerEpoch).toBe(102);
  heartbeats.contact(3, 0, "running");
  expect([register(state).reply.brokerEpoch, heartbeats.logs.of(2, "t", 0, 0)]).toEqual([1000, undefined]);
});

test("a fenced broker that restarts does not wait for the others' heartbeats", () => {
  const state = controllerState(clusterImage([{ id: 2, fenced: true }, { id: 3 }]));
  state.heartbeats.contact(3, 0, "running");
  state.heartbeats.contact(2, 0, "starting");
  state.heartbeats.connection(2, 102, "ended");
  expect(register(state).reply.brokerEpoch).toBe(1000);
});
