/**
 * The group coordinator of one node: checks what needs no group, finds the shard, and turns what goes wrong into the
 * response that Kafka's GroupCoordinatorService gives.
 */
import type { Clock, Logger, Random } from "../../base/ports.ts";
import { randomUuid } from "../../base/uuid.ts";
import { code, type ErrorName } from "../../protocol/errors.ts";
import type { DescribedGroup as DescribedConsumerGroup } from "../../protocol/generated/consumer-group-describe.ts";
import type {
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
} from "../../protocol/generated/consumer-group-heartbeat.ts";
import type { DeletableGroupResult } from "../../protocol/generated/delete-groups.ts";
import type { DescribedGroup } from "../../protocol/generated/describe-groups.ts";
import type { HeartbeatRequest, HeartbeatResponse } from "../../protocol/generated/heartbeat.ts";
import type { JoinGroupRequest, JoinGroupResponse } from "../../protocol/generated/join-group.ts";
import type { LeaveGroupRequest, LeaveGroupResponse } from "../../protocol/generated/leave-group.ts";
import type { ListedGroup, ListGroupsRequest, ListGroupsResponse } from "../../protocol/generated/list-groups.ts";
import type { OffsetCommitRequest, OffsetCommitResponse } from "../../protocol/generated/offset-commit.ts";
import type { OffsetDeleteRequest, OffsetDeleteResponse } from "../../protocol/generated/offset-delete.ts";
import type { OffsetFetchRequestGroup, OffsetFetchResponseGroup } from "../../protocol/generated/offset-fetch.ts";
import type { SyncGroupRequest, SyncGroupResponse } from "../../protocol/generated/sync-group.ts";
import { codecOf } from "../../protocol/records/codecs.ts";
import { coordinatorError } from "../coordinator/errors.ts";
import { replyOnly, type TransactionalWriter, type TransactionEnd } from "../coordinator/outcome.ts";
import type { PartitionWriter } from "../coordinator/partition-writer.ts";
import { CoordinatorRuntime } from "../coordinator/runtime.ts";
import type { MetadataImage } from "../metadata/image.ts";
import { GroupActivity } from "./activity.ts";
import { joinRefusal, syncRefusal } from "./classic/replies.ts";
import { describeConsumerError, describeConsumerGroup } from "./consumer/describe.ts";
import { requireConsumerGroup } from "./consumer/require.ts";
import { validateHeartbeat } from "./consumer/validate.ts";
import { describeError, describeGroup, listGroups } from "./describe.ts";
import type { Caller, GroupCoordinator, MaybePromise } from "./group-coordinator.ts";
import { memberSuffix } from "./member-id.ts";
import { commitOffsets, commitOffsetsInTransaction } from "./offsets/commit.ts";
import { fetchOffsets } from "./offsets/fetch.ts";
import { deleteOffsets } from "./offsets/remove.ts";
import { commitRefusal, fetchRefusal } from "./offsets/replies.ts";
import type { RecordedRebalance } from "./rebalance-history.ts";
import type { GroupSettings } from "./settings.ts";
import { GroupShard } from "./shard.ts";
import { GroupShards, messageOf } from "./shards.ts";
import { ShareGroupCoordinator } from "./share/share-group-coordinator.ts";
import type { ShareGroupDoors } from "./share/share-groups.ts";
import { countGroups, type GroupStatistics } from "./statistics.ts";
import { StreamsGroupRequests } from "./streams/requests.ts";
import { GroupTopics } from "./topics.ts";

export const offsetsTopic = "__consumer_offsets";

export interface GroupCoordinatorDoors {
  readonly settings: GroupSettings;
  readonly writer: PartitionWriter;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** The cluster's metadata, as it is now. */
  readonly image: () => MetadataImage;
  readonly share: ShareGroupDoors;
}

/** Of a string in most of Kafka's messages and records. */
const STRING_BYTES_MAX = 0x7fff;

export class GroupCoordinatorService implements GroupCoordinator {
  private readonly doors: GroupCoordinatorDoors;
  private readonly topics: GroupTopics;
  private readonly runtime: GroupShards["runtime"];
  private readonly shards: GroupShards;
  private readonly activity = new GroupActivity();
  readonly share: ShareGroupCoordinator;
  readonly streams: StreamsGroupRequests;
  /** 0: there is no offsets topic yet. */
  private partitions = 0;

  constructor(doors: GroupCoordinatorDoors) {
    this.doors = doors;
    const { settings, writer, clock, logger, image } = doors;
    this.topics = new GroupTopics(image);
    this.runtime = new CoordinatorRuntime(
      {
        topic: offsetsTopic,
        writer,
        clock,
        logger,
        writeTimeoutMs: () => settings.commitTimeoutMs,
        loadBytesMax: () => Math.min(settings.loadBytes, loadSliceBytes),
        codec: () => codecOf(settings.topicCodecId) ?? "none",
      },
      () => new GroupShard(settings, this.topics, logger, this.activity),
    );
    this.shards = new GroupShards(this.runtime, () => this.partitions || settings.topicPartitions, logger);
    this.share = new ShareGroupCoordinator(this.shards, this.topics, doors.share, logger);
    this.streams = new StreamsGroupRequests(this.shards);
  }

  // The node's events

  onTopic(partitions: number): void {
    this.partitions = partitions;
  }

  onElection(partition: number, leaderEpoch: number): void {
    void this.runtime.elect(partition, leaderEpoch);
  }

  onResignation(partition: number, leaderEpoch: number | null): void {
    this.runtime.resign(partition, leaderEpoch);
  }

  onTopicsDeleted(topics: readonly { readonly id: string; readonly name: string }[]): void {
    for (const partition of this.runtime.partitions()) {
      void this.shards.answer(
        () => this.runtime.write(partition, (shard, nowMs) => shard.topicsDeleted(topics, nowMs)),
        () => undefined, // a partition still loading keeps them until they expire, as in Kafka
      );
    }
  }

  endTransaction(partition: number, end: TransactionEnd): MaybePromise<number> {
    return this.shards.answer(
      () => this.runtime.endTransaction(partition, end).then(() => code("NONE")),
      code,
      (error) =>
        error === "NOT_COORDINATOR" || error === "COORDINATOR_LOAD_IN_PROGRESS" ? "NOT_LEADER_OR_FOLLOWER" : error,
    );
  }

  awaitedOffset(partition: number): number | null {
    return this.runtime.awaitedOffset(partition);
  }

  close(): void {
    this.shards.isClosed = true;
    this.runtime.close();
    this.doors.share.close();
  }

  partitionFor(groupId: string): number {
    return this.shards.partitionFor(groupId);
  }

  // Members

  joinGroup(request: JoinGroupRequest, caller: Caller): MaybePromise<JoinGroupResponse> {
    const { groupId, memberId, sessionTimeoutMs } = request;
    const { settings, random } = this.doors;
    const refused = this.refusedGroupId(groupId);
    if (refused !== null) return joinRefusal(refused, memberId);
    if (sessionTimeoutMs < settings.sessionTimeoutMinMs || sessionTimeoutMs > settings.sessionTimeoutMaxMs) {
      return joinRefusal("INVALID_SESSION_TIMEOUT", memberId);
    }
    const prefix = request.groupInstanceId ?? caller.clientId ?? "";
    const freshMemberId = memberId === "" ? `${prefix}-${memberSuffix(random)}` : "";
    // Its leader could not be told of it.
    if (Buffer.byteLength(freshMemberId) > STRING_BYTES_MAX) return joinRefusal("INVALID_REQUEST", memberId);
    const partition = this.partitionFor(groupId);
    return this.shards.answer(
      () =>
        this.runtime.read(partition, (shard) => shard.hasConsumerMembers(groupId))
          ? this.runtime.write(partition, (shard, nowMs) => {
              return shard.joinConsumerGroup({ request, caller, freshMemberId: randomUuid(random) }, nowMs);
            })
          : this.runtime.park<JoinGroupResponse>(partition, (shard, nowMs, ticket) =>
              shard.joinGroup({ request, caller, ticket, freshMemberId }, nowMs),
            ),
      (error) => joinRefusal(error, ""),
    );
  }

  syncGroup(request: SyncGroupRequest, _caller: Caller): MaybePromise<SyncGroupResponse> {
    const refused = this.refusedGroupId(request.groupId);
    if (refused !== null) return syncRefusal(refused);
    const partition = this.partitionFor(request.groupId);
    return this.shards.answer(
      () =>
        this.runtime.read(partition, (shard) => shard.hasConsumerMembers(request.groupId))
          ? this.runtime.write(partition, (shard, nowMs) => shard.syncConsumerGroup(request, nowMs))
          : this.runtime.park<SyncGroupResponse>(partition, (shard, nowMs, ticket) =>
              shard.syncGroup(request, nowMs, ticket),
            ),
      syncRefusal,
    );
  }

  heartbeat(request: HeartbeatRequest, _caller: Caller): MaybePromise<HeartbeatResponse> {
    const refusal = (error: ErrorName): HeartbeatResponse => ({ throttleTimeMs: 0, errorCode: code(error) });
    const refused = this.refusedGroupId(request.groupId);
    if (refused !== null) return refusal(refused);
    return this.shards.answer(
      () => this.runtime.write(this.partitionFor(request.groupId), (shard, nowMs) => shard.heartbeat(request, nowMs)),
      // While the group is being loaded a member's word is taken for it.
      (error) => refusal(error === "COORDINATOR_LOAD_IN_PROGRESS" ? "NONE" : error),
    );
  }

  leaveGroup(request: LeaveGroupRequest, _caller: Caller): MaybePromise<LeaveGroupResponse> {
    const refused = this.refusedGroupId(request.groupId);
    if (refused !== null) return { throttleTimeMs: 0, errorCode: code(refused), members: [] };
    return this.shards.answer(
      () => this.runtime.write(this.partitionFor(request.groupId), (shard, nowMs) => shard.leaveGroup(request, nowMs)),
      (error) => {
        const errorCode = code(error);
        if (error !== "UNKNOWN_MEMBER_ID") return { throttleTimeMs: 0, errorCode, members: [] };
        const members = request.members.map(({ memberId, groupInstanceId }) => ({
          memberId,
          groupInstanceId,
          errorCode,
        }));
        return { throttleTimeMs: 0, errorCode: 0, members }; // there is no such group
      },
    );
  }

  consumerGroupHeartbeat(
    request: ConsumerGroupHeartbeatRequest,
    caller: Caller,
    mayDescribe: (topic: string) => boolean,
  ): MaybePromise<ConsumerGroupHeartbeatResponse> {
    if (this.shards.isClosed) return heartbeatRefusal("COORDINATOR_NOT_AVAILABLE", null);
    const { settings, random } = this.doors;
    return this.shards.answer(() => {
      validateHeartbeat(request, caller.apiVersion, settings.consumerAssignors);
      const memberId = request.memberId === "" ? randomUuid(random) : request.memberId;
      const asked = { request: { ...request, memberId }, caller, mayDescribe };
      return this.runtime.write(this.partitionFor(request.groupId), (shard, nowMs) =>
        shard.consumerGroupHeartbeat(asked, nowMs),
      );
    }, heartbeatRefusal);
  }

  // Offsets

  commitOffsets(request: OffsetCommitRequest, caller: Caller): MaybePromise<OffsetCommitResponse> {
    if (this.shards.isClosed) return commitRefusal(request, "COORDINATOR_NOT_AVAILABLE");
    return this.shards.answer(
      () => this.shards.write(request.groupId, (turn, state) => commitOffsets(turn, state, request, caller.apiVersion)),
      (error) => commitRefusal(request, error),
    );
  }

  commitOffsetsInTransaction(
    request: OffsetCommitRequest,
    by: TransactionalWriter,
    apiVersion: number,
  ): MaybePromise<OffsetCommitResponse> {
    if (this.shards.isClosed) return commitRefusal(request, "COORDINATOR_NOT_AVAILABLE");
    return this.shards.answer(
      () =>
        this.runtime.writeInTransaction(this.partitionFor(request.groupId), by, (shard, nowMs) =>
          shard.run(nowMs, (turn, state) => commitOffsetsInTransaction(turn, state, request, apiVersion)),
        ),
      (error) => commitRefusal(request, error),
    );
  }

  fetchOffsets(
    group: OffsetFetchRequestGroup,
    requireStable: boolean,
    { apiVersion }: Caller,
  ): MaybePromise<OffsetFetchResponseGroup> {
    if (this.shards.isClosed) return fetchRefusal(group, "COORDINATOR_NOT_AVAILABLE", apiVersion);
    const partition = this.partitionFor(group.groupId);
    if (!requireStable) {
      return this.shards.answer(
        () => this.runtime.read(partition, (_, state) => fetchOffsets(state, group, false)),
        (error) => fetchRefusal(group, error, apiVersion),
        raw,
      );
    }
    // As a write, it answers with all there is, and waits until that is committed.
    return this.shards.answer(
      () => this.runtime.write(partition, (shard) => replyOnly(fetchOffsets(shard.state, group, true))),
      (error) => fetchRefusal(group, error, apiVersion),
      fetchError,
    );
  }

  deleteOffsets(request: OffsetDeleteRequest): MaybePromise<OffsetDeleteResponse> {
    const refusal = (error: ErrorName): OffsetDeleteResponse => ({
      errorCode: code(error),
      throttleTimeMs: 0,
      topics: [],
    });
    const refused = this.refusedGroupId(request.groupId);
    if (refused !== null) return refusal(refused);
    return this.shards.answer(
      () => this.shards.write(request.groupId, (turn, state) => deleteOffsets(turn, state, request)),
      refusal,
    );
  }

  // Administration

  describeGroups(groupIds: readonly string[], { apiVersion }: Caller): DescribedGroup[] {
    if (this.shards.isClosed) return groupIds.map((id) => describeError(id, code("COORDINATOR_NOT_AVAILABLE")));
    return this.shards.byPartition(groupIds).flatMap(([partition, ids]) => {
      try {
        return this.runtime.read(partition, (_, state) => ids.map((id) => describeGroup(state, id, apiVersion)));
      } catch (error) {
        const errorCode = code(this.shards.refusalFor(error));
        return ids.map((id) => describeError(id, errorCode));
      }
    });
  }

  describeConsumerGroups(groupIds: readonly string[]): DescribedConsumerGroup[] {
    if (this.shards.isClosed) return groupIds.map((id) => describeConsumerError(id, "COORDINATOR_NOT_AVAILABLE", null));
    const { consumerAssignors } = this.doors.settings;
    return groupIds.map((groupId) => {
      if (groupId === "") return describeConsumerError(groupId, "INVALID_GROUP_ID", null);
      try {
        return this.runtime.read(this.partitionFor(groupId), (_, state) =>
          describeConsumerGroup(requireConsumerGroup(state, groupId), this.topics, consumerAssignors),
        );
      } catch (error) {
        return describeConsumerError(groupId, this.shards.refusalFor(error), messageOf(error));
      }
    });
  }

  listGroups({ statesFilter, typesFilter }: ListGroupsRequest): ListGroupsResponse {
    if (this.shards.isClosed) return { throttleTimeMs: 0, errorCode: code("COORDINATOR_NOT_AVAILABLE"), groups: [] };
    const groups: ListedGroup[] = [];
    for (const partition of this.runtime.partitions()) {
      try {
        groups.push(...this.runtime.read(partition, (_, state) => listGroups(state, statesFilter, typesFilter)));
      } catch (error) {
        const refused = this.shards.refusalFor(error);
        if (refused !== "NOT_COORDINATOR") return { throttleTimeMs: 0, errorCode: code(refused), groups: [] };
      }
    }
    return { throttleTimeMs: 0, errorCode: 0, groups };
  }

  async deleteGroups(groupIds: readonly string[]): Promise<DeletableGroupResult[]> {
    if (this.shards.isClosed) return deleteRefusal(groupIds, "COORDINATOR_NOT_AVAILABLE");
    const results = this.shards.byPartition(groupIds).map(([partition, ids]) =>
      this.shards.answer(
        async () => {
          const refused = await this.share.deleteStates(partition, ids);
          const left = refused.size === 0 ? ids : ids.filter((groupId) => !refused.has(groupId));
          const deleted = await this.runtime.write(partition, (shard, nowMs) => shard.deleteGroups(left, nowMs));
          return [
            ...Array.from(refused, ([groupId, errorCode]) => ({ groupId, errorCode, errorMessage: null })),
            ...deleted,
          ];
        },
        (error) => deleteRefusal(ids, error),
      ),
    );
    return (await Promise.all(results)).flat();
  }

  rebalancesOf(groupId: string): readonly RecordedRebalance[] {
    return this.activity.history.of(groupId);
  }

  statistics(): GroupStatistics {
    const { runtime, activity } = this;
    return { ...countGroups(runtime.states()), partitions: runtime.statuses(), activity };
  }

  private refusedGroupId(groupId: string): ErrorName | null {
    if (this.shards.isClosed) return "COORDINATOR_NOT_AVAILABLE";
    return groupId === "" ? "INVALID_GROUP_ID" : null;
  }
}

/** What is read and applied of the log between two looks at everything else. */
const loadSliceBytes = 256 * 1024;

function heartbeatRefusal(error: ErrorName, errorMessage: string | null): ConsumerGroupHeartbeatResponse {
  const none = { memberId: null, memberEpoch: 0, heartbeatIntervalMs: 0, assignment: null };
  return { throttleTimeMs: 0, errorCode: code(error), errorMessage, ...none };
}

const raw = (error: ErrorName): ErrorName => error;

/** Consumers before 3.9 only retry an OffsetFetch after NOT_COORDINATOR. */
function fetchError(error: ErrorName): ErrorName {
  const translated = coordinatorError(error);
  return translated === "COORDINATOR_NOT_AVAILABLE" ? "NOT_COORDINATOR" : translated;
}

function deleteRefusal(groupIds: readonly string[], error: ErrorName): DeletableGroupResult[] {
  return groupIds.map((groupId) => ({ groupId, errorCode: code(error), errorMessage: null }));
}
