/** What handlers may ask of the group coordinator, and what the node tells it. */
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
import type { ListGroupsRequest, ListGroupsResponse } from "../../protocol/generated/list-groups.ts";
import type { OffsetCommitRequest, OffsetCommitResponse } from "../../protocol/generated/offset-commit.ts";
import type { OffsetDeleteRequest, OffsetDeleteResponse } from "../../protocol/generated/offset-delete.ts";
import type { OffsetFetchRequestGroup, OffsetFetchResponseGroup } from "../../protocol/generated/offset-fetch.ts";
import type { SyncGroupRequest, SyncGroupResponse } from "../../protocol/generated/sync-group.ts";
import type { TransactionalWriter, TransactionEnd } from "../coordinator/outcome.ts";
import type { TopicCoordinator } from "../coordinator/topic-roles.ts";
import type { RecordedRebalance } from "./rebalance-history.ts";
import type { ShareGroupRequests } from "./share/share-groups.ts";
import type { GroupStatistics } from "./statistics.ts";
import type { StreamsGroupRequests } from "./streams/requests.ts";

export type MaybePromise<T> = T | Promise<T>;

/** Of a RequestContext, what a group remembers of its members. */
export interface Caller {
  readonly apiVersion: number;
  readonly clientId: string | null;
  readonly clientHost: string;
}

/** No method rejects: a refusal is a response with its error code. Topic names and ids are the handlers' matter. */
export interface GroupRequests {
  joinGroup(request: JoinGroupRequest, caller: Caller): MaybePromise<JoinGroupResponse>;
  syncGroup(request: SyncGroupRequest, caller: Caller): MaybePromise<SyncGroupResponse>;
  heartbeat(request: HeartbeatRequest, caller: Caller): MaybePromise<HeartbeatResponse>;
  consumerGroupHeartbeat(
    request: ConsumerGroupHeartbeatRequest,
    caller: Caller,
    mayDescribe: (topic: string) => boolean,
  ): MaybePromise<ConsumerGroupHeartbeatResponse>;
  leaveGroup(request: LeaveGroupRequest, caller: Caller): MaybePromise<LeaveGroupResponse>;
  commitOffsets(request: OffsetCommitRequest, caller: Caller): MaybePromise<OffsetCommitResponse>;
  /** They count once the producer's transaction is committed. */
  commitOffsetsInTransaction(
    request: OffsetCommitRequest,
    by: TransactionalWriter,
    apiVersion: number,
  ): MaybePromise<OffsetCommitResponse>;
  fetchOffsets(
    group: OffsetFetchRequestGroup,
    requireStable: boolean,
    caller: Caller,
  ): MaybePromise<OffsetFetchResponseGroup>;
  deleteOffsets(request: OffsetDeleteRequest): MaybePromise<OffsetDeleteResponse>;
  describeGroups(groupIds: readonly string[], caller: Caller): MaybePromise<DescribedGroup[]>;
  describeConsumerGroups(groupIds: readonly string[]): MaybePromise<DescribedConsumerGroup[]>;
  listGroups(request: ListGroupsRequest): MaybePromise<ListGroupsResponse>;
  deleteGroups(groupIds: readonly string[]): MaybePromise<DeletableGroupResult[]>;
}

/** Of `__consumer_offsets`. */
export interface GroupCoordinator extends GroupRequests, TopicCoordinator {
  readonly share: ShareGroupRequests;
  readonly streams: StreamsGroupRequests;
  /** The partition of `__consumer_offsets` that the group's records live in. */
  partitionFor(groupId: string): number;
  /** Offsets that were committed in the transaction count, or are forgotten. Resolves with an error code. */
  endTransaction(partition: number, end: TransactionEnd): MaybePromise<number>;
  /** Committed offsets of deleted topics go. */
  onTopicsDeleted(topics: readonly { readonly id: string; readonly name: string }[]): void;
  /** How far the partition must be committed before its groups are answered; null where nothing is waited for. */
  awaitedOffset(partition: number): number | null;
  statistics(): GroupStatistics;
  /** Newest first. */
  rebalancesOf(groupId: string): readonly RecordedRebalance[];
  /** Stops serving: every parked request is answered. */
  close(): void;
}
