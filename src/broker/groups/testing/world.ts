/** A group coordinator with an in-memory log and a manual clock, for tests. */
import { Prng } from "../../../../base/prng.ts";
import { ZERO_UUID } from "../../../../base/uuid.ts";
import { Writer } from "../../../../protocol/bytes/writer.ts";
import { type ErrorName, errorName } from "../../../../protocol/errors.ts";
import type {
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
} from "../../../../protocol/generated/consumer-group-heartbeat.ts";
import type { JoinGroupRequest, JoinGroupResponse } from "../../../../protocol/generated/join-group.ts";
import type { LeaveGroupResponse } from "../../../../protocol/generated/leave-group.ts";
import type { OffsetCommitRequest, OffsetCommitResponse } from "../../../../protocol/generated/offset-commit.ts";
import type { OffsetFetchResponseGroup } from "../../../../protocol/generated/offset-fetch.ts";
import type {
  ShareGroupHeartbeatRequest,
  ShareGroupHeartbeatResponse,
} from "../../../../protocol/generated/share-group-heartbeat.ts";
import type { StreamsGroupHeartbeatRequest } from "../../../../protocol/generated/streams-group-heartbeat.ts";
import type { SyncGroupRequest, SyncGroupResponse } from "../../../../protocol/generated/sync-group.ts";
import { readRecords } from "../../../../protocol/records/cursor.ts";
import { CoordinatorWorld } from "../../coordinator/testing/coordinator-world.ts";
import { emptyImage, type PartitionRegistration } from "../../metadata/image.ts";
import { GroupCoordinatorService } from "../group-coordinator-service.ts";
import { type GroupRecord, readRecord } from "../records.ts";
import type { GroupSettings } from "../settings.ts";
import type { HeartbeatResult } from "../streams/responses.ts";
import { FakeSharePorts } from "./fake-share-ports.ts";

type Mutable<T> = { -readonly [K in keyof T]: T[K] };

export const settings = (): Mutable<GroupSettings> => ({
  sessionTimeoutMinMs: 6000,
  sessionTimeoutMaxMs: 1_800_000,
  membersMax: 2 ** 31 - 1,
  initialRebalanceDelayMs: 3000,
  metadataLengthMax: 4096,
  offsetsRetentionMs: 7 * 24 * 3600 * 1000,
  keepsUnreadOffsets: false,
  offsetsCheckIntervalMs: 600_000,
  commitTimeoutMs: 5000,
  loadBytes: 5_242_880,
  topicPartitions: 1,
  topicCodecId: 0,
  consumerMembersMax: 2 ** 31 - 1,
  consumerAssignors: ["uniform", "range"],
  patternsRefreshMs: 600_000,
  migrationPolicy: { upgrades: true, downgrades: true },
  shareMembersMax: 200,
  shareInitializeRetryMs: 30_000,
  shareGroup: () => ({ sessionTimeoutMs: 45_000, heartbeatIntervalMs: 5000, assignmentIntervalMs: 1000 }),
  consumerGroup: () => ({ sessionTimeoutMs: 45_000, heartbeatIntervalMs: 5000, assignmentIntervalMs: 1000 }),
  streamsMembersMax: 2 ** 31 - 1,
  streamsGroup: () => ({
    sessionTimeoutMs: 45_000,
    heartbeatIntervalMs: 5000,
    assignmentIntervalMs: 1000,
    initialDelayMs: 3000,
    standbyReplicas: 0,
    rackAwareTags: [],
    taskOffsetIntervalMs: 60_000,
    acceptableRecoveryLag: 10_000,
  }),
});

/** Groups read only a partition's replicas. */
const partition = { replicas: [1] } as Partial<PartitionRegistration> as PartitionRegistration;

const caller = (apiVersion: number) => ({ apiVersion, clientId: "client", clientHost: "10.0.0.1" });

/** A subscription of the consumer protocol, version 0. */
export function subscription(...topics: string[]): Uint8Array {
  const to = new Writer();
  to.int16(0);
  to.arrayLength(topics.length);
  for (const topic of topics) to.string(topic);
  to.nullableBytes(null);
  return to.finishBytes();
}

export class GroupWorld extends CoordinatorWorld {
  readonly settings = settings();
  readonly random: Prng;
  /** The cluster's topics. */
  image = emptyImage();
  readonly sharePorts = new FakeSharePorts();
  /** Authorizes the regex subscriptions of consumer group members. */
  mayDescribe: (topic: string) => boolean = () => true;
  groups: GroupCoordinatorService;

  constructor(seed = 1) {
    super();
    this.random = new Prng(seed);
    this.groups = this.start();
  }

  /** Loads a new coordinator from the same log. */
  async restart(): Promise<void> {
    this.groups.close();
    this.groups = this.start();
    await this.load();
  }

  protected override get led() {
    return this.groups;
  }

  /** All records in the log, parsed. */
  records(): GroupRecord[] {
    return this.log
      .batchesOf()
      .flatMap((bytes) => readRecords(bytes))
      .map(({ key, value }) => readRecord(key as Uint8Array, value));
  }

  /** Creates or resizes the topic. Zero partitions deletes it. */
  putTopic(name: string, partitions: number): void {
    const id = topicIdOf(name);
    const topic = { name, id, partitions: new Map(Array.from({ length: partitions }, (_, at) => [at, partition])) };
    const { topicsById, topicsByName, provenance } = this.image;
    this.image = {
      ...this.image,
      provenance: { ...provenance, offset: provenance.offset + 1 },
      topicsById: partitions > 0 ? topicsById.with(id, topic) : topicsById.without(id),
      topicsByName: partitions > 0 ? topicsByName.with(name, topic) : topicsByName.without(name),
    };
  }

  // Requests, with defaults

  join(member: Partial<JoinGroupRequest> = {}, apiVersion = 9): Promise<JoinGroupResponse> {
    const request = {
      groupId: "g",
      sessionTimeoutMs: 10_000,
      rebalanceTimeoutMs: 60_000,
      memberId: "",
      groupInstanceId: null,
      protocolType: "consumer",
      protocols: [{ name: "range", metadata: subscription("t") }],
      reason: null,
      ...member,
    };
    return Promise.resolve(this.groups.joinGroup(request, caller(apiVersion)));
  }

  sync(request: Partial<SyncGroupRequest>): Promise<SyncGroupResponse> {
    const whole = {
      groupId: "g",
      generationId: 1,
      memberId: "",
      groupInstanceId: null,
      protocolType: "consumer",
      protocolName: "range",
      assignments: [],
      ...request,
    };
    return Promise.resolve(this.groups.syncGroup(whole, caller(5)));
  }

  async heartbeat(memberId: string, generationId = 1, groupInstanceId: string | null = null): Promise<ErrorName> {
    const request = { groupId: "g", generationId, memberId, groupInstanceId };
    return errorName((await this.groups.heartbeat(request, caller(4))).errorCode);
  }

  leave(...members: { memberId?: string; groupInstanceId?: string | null }[]): Promise<LeaveGroupResponse> {
    const identities = members.map((member) => ({ memberId: "", groupInstanceId: null, reason: null, ...member }));
    return Promise.resolve(this.groups.leaveGroup({ groupId: "g", memberId: "", members: identities }, caller(5)));
  }

  consumerHeartbeat(
    request: Partial<ConsumerGroupHeartbeatRequest>,
    apiVersion = 1,
  ): Promise<ConsumerGroupHeartbeatResponse> {
    const whole = {
      groupId: "g",
      memberId: "",
      memberEpoch: 0,
      instanceId: null,
      rackId: null,
      rebalanceTimeoutMs: -1,
      subscribedTopicNames: null,
      subscribedTopicRegex: null,
      serverAssignor: null,
      topicPartitions: null,
      ...request,
    };
    return Promise.resolve(this.groups.consumerGroupHeartbeat(whole, caller(apiVersion), this.mayDescribe));
  }

  streamsHeartbeat(request: Partial<StreamsGroupHeartbeatRequest>): Promise<HeartbeatResult> {
    const whole = {
      groupId: "g",
      memberId: "",
      memberEpoch: 0,
      endpointInformationEpoch: 0,
      instanceId: null,
      rackId: null,
      rebalanceTimeoutMs: -1,
      topology: null,
      activeTasks: null,
      standbyTasks: null,
      warmupTasks: null,
      processId: null,
      userEndpoint: null,
      clientTags: null,
      taskOffsets: null,
      taskEndOffsets: null,
      shutdownApplication: false,
      ...request,
    };
    return Promise.resolve(this.groups.streams.heartbeat(whole, caller(0)));
  }

  shareHeartbeat(request: Partial<ShareGroupHeartbeatRequest>): Promise<ShareGroupHeartbeatResponse> {
    const whole = { groupId: "g", memberId: "", memberEpoch: 0, rackId: null, subscribedTopicNames: null, ...request };
    return Promise.resolve(this.groups.share.heartbeat(whole, caller(1)));
  }

  commit(
    offsets: Record<string, number>,
    request: Partial<OffsetCommitRequest> = {},
    apiVersion = 9,
  ): Promise<OffsetCommitResponse> {
    const topics = Object.entries(offsets).map(([name, committedOffset]) => ({
      name,
      topicId: topicIdOf(name),
      partitions: [{ partitionIndex: 0, committedOffset, committedLeaderEpoch: 5, committedMetadata: "m" }],
    }));
    const whole = {
      groupId: "g",
      generationIdOrMemberEpoch: -1,
      memberId: "",
      groupInstanceId: null,
      retentionTimeMs: -1,
      topics,
      ...request,
    };
    return Promise.resolve(this.groups.commitOffsets(whole, caller(apiVersion)));
  }

  /** Offsets by topic, of partition 0. */
  async fetch(topics: string[] | null = null, groupId = "g", requireStable = false): Promise<Record<string, number>> {
    const fetched = await this.fetchGroup(topics, groupId, requireStable);
    return Object.fromEntries(
      fetched.topics.map(({ name, partitions }) => [name, partitions[0]?.committedOffset ?? -2]),
    );
  }

  fetchGroup(topics: string[] | null, groupId = "g", requireStable = false): Promise<OffsetFetchResponseGroup> {
    const requested = topics?.map((name) => ({ name, topicId: ZERO_UUID, partitionIndexes: [0] })) ?? null;
    const group = { groupId, memberId: null, memberEpoch: -1, topics: requested };
    return Promise.resolve(this.groups.fetchOffsets(group, requireStable, caller(9)));
  }

  describe(groupId = "g", apiVersion = 6) {
    const described = this.groups.describeGroups([groupId], caller(apiVersion));
    return described[0]!;
  }

  // Group setup

  /** A dynamic member's id, as KIP-394 hands it out. */
  async memberId(member: Partial<JoinGroupRequest> = {}): Promise<string> {
    const requested = this.join(member);
    await this.turn();
    return (await requested).memberId;
  }

  /** Creates a stable group of dynamic members, each assigned "part <i>". Returns their ids, leader first. */
  async stable(count: number, member: Partial<JoinGroupRequest> = {}): Promise<string[]> {
    const ids: string[] = [];
    for (let i = 0; i < count; i++) ids.push(await this.memberId(member));
    const joins = ids.map((memberId) => this.join({ ...member, memberId }));
    await this.pass(this.settings.initialRebalanceDelayMs);
    await this.pass(this.settings.initialRebalanceDelayMs);
    const [first] = await Promise.all(joins);
    const { leader, generationId } = first as JoinGroupResponse;
    await this.assign(ids, generationId, leader);
    return [leader, ...ids.filter((id) => id !== leader)];
  }

  async assign(ids: readonly string[], generationId: number, leader = ids[0] as string): Promise<void> {
    const assignments = ids.map((memberId, i) => ({ memberId, assignment: new TextEncoder().encode(`part ${i}`) }));
    const { protocolType } = this.describe();
    const syncs = ids.map((memberId) =>
      this.sync({ memberId, generationId, protocolType, assignments: memberId === leader ? assignments : [] }),
    );
    await this.turn();
    for (const synced of await Promise.all(syncs)) if (synced.errorCode !== 0) throw new Error("no assignment");
  }

  private start(): GroupCoordinatorService {
    const { clock, log, logger, random } = this;
    const groups = new GroupCoordinatorService({
      settings: this.settings,
      writer: log,
      clock,
      logger,
      random,
      image: () => this.image,
      share: this.sharePorts,
    });
    groups.onTopic(1);
    return groups;
  }
}

/** A UUID that depends on the name alone. */
export const topicIdOf = (name: string): string => `${name}AAAAAAAAAAAAAAAAAAAAAA`.slice(0, 21).concat("A");

export async function groupWorld(): Promise<GroupWorld> {
  const world = new GroupWorld();
  await world.load();
  return world;
}

/** Returns "PENDING" if the response has not arrived. */
export async function now<T extends { errorCode: number }>(pending: Promise<T>): Promise<ErrorName | "PENDING"> {
  let error: ErrorName | "PENDING" = "PENDING";
  void pending.then(({ errorCode }) => {
    error = errorName(errorCode);
  });
  for (let i = 0; i < 5; i++) await Promise.resolve();
  return error;
}
