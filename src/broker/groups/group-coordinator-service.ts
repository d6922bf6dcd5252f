/**
 * A node's group coordinator: validates requests, routes them to their shard, and maps errors to the responses of
 * Kafka's GroupCoordinatorService.
 */

import { expiryTimeMs } from "../../../base/expiry-time.ts";
import type { Clock, Logger, Random } from "../../../base/ports.ts";
import { eachFew, inSlices, Slices, type Steps } from "../../../base/slices.ts";
import { randomUuid } from "../../../base/uuid.ts";
import { code, type ErrorName } from "../../../protocol/errors.ts";
import type { DescribedGroup as DescribedConsumerGroup } from "../../../protocol/generated/consumer-group-describe.ts";
import type {
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
} from "../../../protocol/generated/consumer-group-heartbeat.ts";
import type { DeletableGroupResult } from "../../../protocol/generated/delete-groups.ts";
import type { DescribedGroup } from "../../../protocol/generated/describe-groups.ts";
import type { HeartbeatRequest, HeartbeatResponse } from "../../../protocol/generated/heartbeat.ts";
import type { JoinGroupRequest, JoinGroupResponse } from "../../../protocol/generated/join-group.ts";
import type { LeaveGroupRequest, LeaveGroupResponse } from "../../../protocol/generated/leave-group.ts";
import type { ListedGroup, ListGroupsRequest, ListGroupsResponse } from "../../../protocol/generated/list-groups.ts";
import type { OffsetCommitRequest, OffsetCommitResponse } from "../../../protocol/generated/offset-commit.ts";
import type { OffsetDeleteRequest, OffsetDeleteResponse } from "../../../protocol/generated/offset-delete.ts";
import type { OffsetFetchRequestGroup, OffsetFetchResponseGroup } from "../../../protocol/generated/offset-fetch.ts";
import type { SyncGroupRequest, SyncGroupResponse } from "../../../protocol/generated/sync-group.ts";
import { codecOf } from "../../../protocol/records/codecs.ts";
import { coordinatorError } from "../coordinator/errors.ts";
import { replyOnly, type TransactionalWriter, type TransactionEnd } from "../coordinator/outcome.ts";
import type { PartitionWriter } from "../coordinator/partition-writer.ts";
import { CoordinatorRuntime } from "../coordinator/runtime.ts";
import type { MetadataImage } from "../metadata/image.ts";
import { GroupActivity } from "./activity.ts";
import { joinError, syncError } from "./classic/responses.ts";
import { describeConsumerGroup } from "./consumer/describe.ts";
import { requireConsumerGroup } from "./consumer/require.ts";
import { validateHeartbeat } from "./consumer/validate.ts";
import { describeError, describeGroup, describeModernError, groupFilter, listedGroups } from "./describe.ts";
import type { Caller, GroupCoordinator, MaybePromise } from "./group-coordinator.ts";
import { memberSuffix } from "./member-id.ts";
import { heartbeatError } from "./modern/requests.ts";
import { commitOffsets, commitOffsetsInTransaction } from "./offsets/commit.ts";
import { fetchOffsets } from "./offsets/fetch.ts";
import { deleteOffsets } from "./offsets/remove.ts";
import { OffsetResets } from "./offsets/resets.ts";
import { commitError, fetchError } from "./offsets/responses.ts";
import type { RecordedRebalance } from "./rebalance-history.ts";
import type { GroupSettings } from "./settings.ts";
import { GroupShard } from "./shard.ts";
import { GroupShards } from "./shards.ts";
import { ShareGroupCoordinator } from "./share/share-group-coordinator.ts";
import type { ShareGroupPorts } from "./share/share-groups.ts";
import type { GroupState } from "./state.ts";
import { countGroups, type GroupStatistics } from "./statistics.ts";
import { StreamsGroupRequests } from "./streams/requests.ts";
import { type ActiveGroup, activeGroups, connectMembers, type ReadingGroup, readingGroups } from "./topic-readers.ts";
import { GroupTopics } from "./topics.ts";

export const offsetsTopic = "__consumer_offsets";

export interface GroupCoordinatorPorts {
  readonly settings: GroupSettings;
  readonly writer: PartitionWriter;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Returns the current metadata image. */
  readonly image: () => MetadataImage;
  readonly share: ShareGroupPorts;
  readonly released?: (bytes: number) => void;
}

/** The longest string that most of Kafka's messages and records can hold. */
const STRING_BYTES_MAX = 0x7fff;

export class GroupCoordinatorService implements GroupCoordinator {
  private readonly ports: GroupCoordinatorPorts;
  private readonly topics: GroupTopics;
  private readonly runtime: GroupShards["runtime"];
  private readonly shards: GroupShards;
  private readonly activity = new GroupActivity();
  readonly share: ShareGroupCoordinator;
  readonly streams: StreamsGroupRequests;
  readonly resets: OffsetResets = new OffsetResets();
  /** 0 until the offsets topic exists. */
  private partitions = 0;

  constructor(ports: GroupCoordinatorPorts) {
    this.ports = ports;
    const { settings, writer, clock, logger, image } = ports;
    this.topics = new GroupTopics(image);
    this.runtime = new CoordinatorRuntime(
      {
        topic: offsetsTopic,
        writer,
        clock,
        logger,
        released: ports.released,
        writeTimeoutMs: () => settings.commitTimeoutMs,
        loadBytesMax: () => Math.min(settings.loadBytes, loadSliceBytes),
        codec: () => codecOf(settings.topicCodecId) ?? "none",
      },
      () => new GroupShard(settings, this.topics, logger, this.activity, ports.share.endOffsets),
    );
    this.shards = new GroupShards(this.runtime, () => this.partitions || settings.topicPartitions, logger);
    this.share = new ShareGroupCoordinator(this.shards, this.topics, ports.share, logger);
    this.streams = new StreamsGroupRequests(this.shards);
  }

  // Metadata and lifecycle events

  onImage(image: MetadataImage): void {
    this.topics.learn(image);
  }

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
      void this.shards.handle(
        () => this.runtime.write(partition, (shard, nowMs) => shard.topicsDeleted(topics, nowMs)),
        () => undefined, // a partition that is loading finds the offsets by their topic ids
      );
    }
  }

  endTransaction(partition: number, end: TransactionEnd): MaybePromise<number> {
    return this.shards.handle(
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
    this.ports.share.close();
  }

  partitionFor(groupId: string): number {
    return this.shards.partitionFor(groupId);
  }

  // Members

  joinGroup(request: JoinGroupRequest, caller: Caller): MaybePromise<JoinGroupResponse> {
    const { groupId, memberId, sessionTimeoutMs } = request;
    const { settings, random } = this.ports;
    const failure = this.groupIdError(groupId);
    if (failure !== null) return joinError(failure, memberId);
    if (sessionTimeoutMs < settings.sessionTimeoutMinMs || sessionTimeoutMs > settings.sessionTimeoutMaxMs) {
      return joinError("INVALID_SESSION_TIMEOUT", memberId);
    }
    const prefix = request.groupInstanceId ?? caller.clientId ?? "";
    const freshMemberId = memberId === "" ? `${prefix}-${memberSuffix(random)}` : "";
    // The member id would not fit in the leader's JoinGroup response.
    if (Buffer.byteLength(freshMemberId) > STRING_BYTES_MAX) return joinError("INVALID_REQUEST", memberId);
    const partition = this.partitionFor(groupId);
    return this.shards.handle(
      () =>
        this.runtime.read(partition, (shard) => shard.hasConsumerMembers(groupId))
          ? this.runtime.write(partition, (shard, nowMs) => {
              return shard.joinConsumerGroup({ request, caller, freshMemberId: randomUuid(random) }, nowMs);
            })
          : this.runtime.park<JoinGroupResponse>(partition, (shard, nowMs, ticket) =>
              shard.joinGroup({ request, caller, ticket, freshMemberId }, nowMs),
            ),
      (error) => joinError(error, ""),
    );
  }

  syncGroup(request: SyncGroupRequest, _caller: Caller): MaybePromise<SyncGroupResponse> {
    const failure = this.groupIdError(request.groupId);
    if (failure !== null) return syncError(failure);
    const partition = this.partitionFor(request.groupId);
    return this.shards.handle(
      () =>
        this.runtime.read(partition, (shard) => shard.hasConsumerMembers(request.groupId))
          ? this.runtime.write(partition, (shard, nowMs) => shard.syncConsumerGroup(request, nowMs))
          : this.runtime.park<SyncGroupResponse>(partition, (shard, nowMs, ticket) =>
              shard.syncGroup(request, nowMs, ticket),
            ),
      // Java's consumer throws COORDINATOR_LOAD_IN_PROGRESS from poll() if SyncGroup returns it (KAFKA-21468).
      (error) => syncError(error === "COORDINATOR_LOAD_IN_PROGRESS" ? "REBALANCE_IN_PROGRESS" : error),
    );
  }

  heartbeat(request: HeartbeatRequest, _caller: Caller): MaybePromise<HeartbeatResponse> {
    const errorResponse = (error: ErrorName): HeartbeatResponse => ({ throttleTimeMs: 0, errorCode: code(error) });
    const failure = this.groupIdError(request.groupId);
    if (failure !== null) return errorResponse(failure);
    return this.shards.handle(
      () => this.runtime.write(this.partitionFor(request.groupId), (shard, nowMs) => shard.heartbeat(request, nowMs)),
      // As in Kafka, heartbeats succeed while the group is loading.
      (error) => errorResponse(error === "COORDINATOR_LOAD_IN_PROGRESS" ? "NONE" : error),
    );
  }

  leaveGroup(request: LeaveGroupRequest, _caller: Caller): MaybePromise<LeaveGroupResponse> {
    const failure = this.groupIdError(request.groupId);
    if (failure !== null) return { throttleTimeMs: 0, errorCode: code(failure), members: [] };
    return this.shards.handle(
      () => this.runtime.write(this.partitionFor(request.groupId), (shard, nowMs) => shard.leaveGroup(request, nowMs)),
      (error) => {
        const errorCode = code(error);
        if (error !== "UNKNOWN_MEMBER_ID") return { throttleTimeMs: 0, errorCode, members: [] };
        const members = request.members.map(({ memberId, groupInstanceId }) => ({
          memberId,
          groupInstanceId,
          errorCode,
        }));
        return { throttleTimeMs: 0, errorCode: 0, members }; // the group does not exist
      },
    );
  }

  consumerGroupHeartbeat(
    request: ConsumerGroupHeartbeatRequest,
    caller: Caller,
    mayDescribe: (topic: string) => boolean,
  ): MaybePromise<ConsumerGroupHeartbeatResponse> {
    if (this.shards.isClosed) return heartbeatError("COORDINATOR_NOT_AVAILABLE", null);
    const { settings, random } = this.ports;
    return this.shards.handle(() => {
      validateHeartbeat(request, caller.apiVersion, settings.consumerAssignors);
      const memberId = request.memberId === "" ? randomUuid(random) : request.memberId;
      const args = { request: { ...request, memberId }, caller, mayDescribe };
      return this.runtime.write(this.partitionFor(request.groupId), (shard, nowMs) =>
        shard.consumerGroupHeartbeat(args, nowMs),
      );
    }, heartbeatError);
  }

  // Offsets

  commitOffsets(request: OffsetCommitRequest, caller: Caller): MaybePromise<OffsetCommitResponse> {
    if (this.shards.isClosed) return commitError(request, "COORDINATOR_NOT_AVAILABLE");
    return this.shards.handle(
      () =>
        this.shards.write(request.groupId, (context, state) =>
          commitOffsets(context, state, request, caller.apiVersion),
        ),
      (error) => commitError(request, error),
      translateCommitError,
    );
  }

  commitOffsetsInTransaction(
    request: OffsetCommitRequest,
    by: TransactionalWriter,
    apiVersion: number,
  ): MaybePromise<OffsetCommitResponse> {
    if (this.shards.isClosed) return commitError(request, "COORDINATOR_NOT_AVAILABLE");
    return this.shards.handle(
      () =>
        this.runtime.writeInTransaction(this.partitionFor(request.groupId), by, (shard, nowMs) =>
          shard.run(nowMs, (context, state) => commitOffsetsInTransaction(context, state, request, apiVersion)),
        ),
      (error) => commitError(request, error),
      translateCommitError,
    );
  }

  fetchOffsets(
    group: OffsetFetchRequestGroup,
    requireStable: boolean,
    { apiVersion }: Caller,
  ): MaybePromise<OffsetFetchResponseGroup> {
    if (this.shards.isClosed) return fetchError(group, "COORDINATOR_NOT_AVAILABLE", apiVersion);
    const partition = this.partitionFor(group.groupId);
    if (!requireStable) {
      return this.shards.handle(
        () =>
          this.runtime.read(partition, (shard, state) => fetchOffsets(state, group, false, shard.deletedTopics.hides)),
        (error) => fetchError(group, error, apiVersion),
        untranslated,
      );
    }
    // Runs as a write, so that it reads the latest state and responds once that state is committed.
    return this.shards.handle(
      () =>
        this.runtime.write(partition, (shard) =>
          replyOnly(fetchOffsets(shard.state, group, true, shard.deletedTopics.hides)),
        ),
      (error) => fetchError(group, error, apiVersion),
      translateFetchError,
    );
  }

  deleteOffsets(request: OffsetDeleteRequest): MaybePromise<OffsetDeleteResponse> {
    const errorResponse = (error: ErrorName): OffsetDeleteResponse => ({
      errorCode: code(error),
      throttleTimeMs: 0,
      topics: [],
    });
    const failure = this.groupIdError(request.groupId);
    if (failure !== null) return errorResponse(failure);
    return this.shards.handle(
      () => this.shards.write(request.groupId, (context, state) => deleteOffsets(context, state, request)),
      errorResponse,
    );
  }

  // Administration

  describeGroups(groupIds: readonly string[], { apiVersion }: Caller): DescribedGroup[] {
    if (this.shards.isClosed) return groupIds.map((id) => describeError(id, code("COORDINATOR_NOT_AVAILABLE")));
    return this.shards.byPartition(groupIds).flatMap(([partition, ids]) => {
      try {
        return this.runtime.read(partition, (_, state) => ids.map((id) => describeGroup(state, id, apiVersion)));
      } catch (error) {
        const errorCode = code(this.shards.errorFor(error));
        return ids.map((id) => describeError(id, errorCode));
      }
    });
  }

  describeConsumerGroups(groupIds: readonly string[]): DescribedConsumerGroup[] {
    const { consumerAssignors } = this.ports.settings;
    return this.shards.describeEach(groupIds, describeModernError, (state, groupId) =>
      describeConsumerGroup(requireConsumerGroup(state, groupId), this.topics, consumerAssignors),
    );
  }

  listGroups({ statesFilter, typesFilter }: ListGroupsRequest): MaybePromise<ListGroupsResponse> {
    if (this.shards.isClosed) return { throttleTimeMs: 0, errorCode: code("COORDINATOR_NOT_AVAILABLE"), groups: [] };
    const states: GroupState[] = [];
    for (const partition of this.runtime.partitions()) {
      try {
        states.push(this.runtime.read(partition, (_, state) => state));
      } catch (error) {
        const failure = this.shards.errorFor(error);
        if (failure !== "NOT_COORDINATOR") return { throttleTimeMs: 0, errorCode: code(failure), groups: [] };
      }
    }
    function* steps(): Steps<ListGroupsResponse> {
      const groups: ListedGroup[] = [];
      const isListed = groupFilter(statesFilter, typesFilter);
      yield* eachFew(listedGroups(states), (group) => isListed(group) && groups.push(group));
      return { throttleTimeMs: 0, errorCode: 0, groups };
    }
    return inSlices(this.ports.clock, "ListGroups", steps());
  }

  async deleteGroups(groupIds: readonly string[]): Promise<DeletableGroupResult[]> {
    if (this.shards.isClosed) return deleteErrors(groupIds, "COORDINATOR_NOT_AVAILABLE");
    const slices = new Slices(this.ports.clock, "DeleteGroups");
    const results = this.shards.byPartition(groupIds).map(([partition, ids]) =>
      this.shards.handle(
        async () => {
          const failure = await this.share.deleteStates(partition, ids);
          const left = failure.size === 0 ? ids : ids.filter((groupId) => !failure.has(groupId));
          const deleted = await this.deleteInSlices(partition, left, slices);
          return [
            ...Array.from(failure, ([groupId, errorCode]) => ({ groupId, errorCode, errorMessage: null })),
            ...deleted,
          ];
        },
        (error) => deleteErrors(ids, error),
      ),
    );
    return (await Promise.all(results)).flat();
  }

  /** Each group's tombstones are one write, so that a failure leaves no group half deleted. */
  private async deleteInSlices(
    partition: number,
    groupIds: readonly string[],
    slices: Slices,
  ): Promise<DeletableGroupResult[]> {
    const results: MaybePromise<DeletableGroupResult[]>[] = [];
    for (const groupId of groupIds) {
      while (slices.isOver(DELETION_STEPS)) await slices.next();
      results.push(
        this.shards.handle(
          () => this.runtime.write(partition, (shard, nowMs) => shard.deleteGroups([groupId], nowMs)),
          (error) => deleteErrors([groupId], error),
        ),
      );
    }
    return (await Promise.all(results)).flat();
  }

  rebalancesOf(groupId: string): readonly RecordedRebalance[] {
    return this.activity.history.of(groupId);
  }

  *statistics(): Steps<GroupStatistics> {
    const { runtime, activity } = this;
    return { ...(yield* countGroups(runtime.states())), partitions: runtime.statuses(), activity };
  }

  readingGroups(partition: number, topics: readonly string[]): Steps<ReadingGroup[]> {
    const expiryMs = expiryTimeMs(this.ports.clock);
    return this.runtime.read(partition, (shard, state) =>
      readingGroups(state, topics, (group) => shard.readerTest(state, group, expiryMs)),
    );
  }

  activeGroups(partition: number): Steps<ActiveGroup[]> {
    return this.runtime.read(partition, (shard, state) => activeGroups(state, shard.deletedTopics.hides));
  }

  connectMembers(partition: number): Steps<Uint8Array[]> {
    return this.runtime.read(partition, (_, state) => connectMembers(state));
  }

  private groupIdError(groupId: string): ErrorName | null {
    if (this.shards.isClosed) return "COORDINATOR_NOT_AVAILABLE";
    return groupId === "" ? "INVALID_GROUP_ID" : null;
  }
}

/** Bytes of log that a loading partition reads at a time. */
const loadSliceBytes = 256 * 1024;

/** What deleting one group counts toward a slice. */
const DELETION_STEPS = 16;

const untranslated = (error: ErrorName): ErrorName => error;

/** Apache Kafka 4.4 responds with UNKNOWN_SERVER_ERROR (KAFKA-21583). */
function translateCommitError(error: ErrorName): ErrorName {
  const isTooLarge = error === "MESSAGE_TOO_LARGE" || error === "RECORD_LIST_TOO_LARGE";
  return isTooLarge ? "INVALID_COMMIT_OFFSET_SIZE" : coordinatorError(error);
}

/** Consumers before 3.9 only retry an OffsetFetch after NOT_COORDINATOR. */
function translateFetchError(error: ErrorName): ErrorName {
  const translated = coordinatorError(error);
  return translated === "COORDINATOR_NOT_AVAILABLE" ? "NOT_COORDINATOR" : translated;
}

function deleteErrors(groupIds: readonly string[], error: ErrorName): DeletableGroupResult[] {
  return groupIds.map((groupId) => ({ groupId, errorCode: code(error), errorMessage: null }));
}
