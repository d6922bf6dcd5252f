/**
 * ConsumerGroupHeartbeat: a member joins, updates its subscription, and receives its assignment. Each heartbeat updates
 * the group first, then reconciles its member. Leaving is in `leave.ts`.
 */
import { distinct } from "../../../../base/name-map.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import type {
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
} from "../../../../protocol/generated/consumer-group-heartbeat.ts";
import type { OperationContext } from "../context.ts";
import type { Caller } from "../group-coordinator.ts";
import { samePartitions } from "../modern/group.ts";
import { requireMember, unreleasedInstance } from "../require.ts";
import type { TopicPartitions } from "./assignors/assignor.ts";
import { GroupChange } from "./change.ts";
import { requireCapacity, requireInstance } from "./find-member.ts";
import { type ConsumerGroup, hasLeftTemporarily, staticMember } from "./group.ts";
import {
  type ConsumerMember,
  newMember,
  type OwnedPartitions,
  ownsOnly,
  partitionsByTopic,
  type Subscription,
} from "./member.ts";
import { maybeResolvePatterns } from "./patterns.ts";
import { scheduleSessionTimeout } from "./timers.ts";
import { replaceStatic, updateMember } from "./update-member.ts";

export interface Heartbeat {
  /** The member id is always set; the coordinator has generated it if the client sent none. */
  readonly request: ConsumerGroupHeartbeatRequest;
  readonly caller: Caller;
  readonly mayDescribe: (topic: string) => boolean;
}

/**
 * @throws KafkaError in Kafka's order: GROUP_MAX_SIZE_REACHED, UNKNOWN_MEMBER_ID, UNRELEASED_INSTANCE_ID,
 * FENCED_INSTANCE_ID, FENCED_MEMBER_EPOCH, INVALID_REGULAR_EXPRESSION.
 */
export function consumerHeartbeat(
  context: OperationContext,
  group: ConsumerGroup,
  args: Heartbeat,
): ConsumerGroupHeartbeatResponse {
  const { request, caller } = args;
  requireCapacity(context, group, request.memberId, request.instanceId);
  const change = new GroupChange(context, group);
  const claimed = claimedBy(request);
  const found = findMember(change, request, claimed);
  const subscription = updated(found.subscription, request, caller);
  const next = updateMember(change, found, subscription, claimed);
  maybeResolvePatterns(context, group, change.group, next, args.mayDescribe);
  scheduleSessionTimeout(context, group.groupId, next);
  const isFull = request.memberEpoch === 0 || isFullRequest(request);
  return {
    throttleTimeMs: 0,
    errorCode: 0,
    errorMessage: null,
    memberId: next.memberId,
    memberEpoch: next.epoch,
    heartbeatIntervalMs: context.settings.consumerGroup(group.groupId).heartbeatIntervalMs,
    assignment: isFull || !samePartitions(found.assigned, next.assigned) ? assignmentOf(next.assigned) : null,
  };
}

function claimedBy({ topicPartitions }: ConsumerGroupHeartbeatRequest): TopicPartitions | null {
  return topicPartitions && partitionsByTopic(topicPartitions.map(({ topicId, partitions }) => [topicId, partitions]));
}

function findMember(
  change: GroupChange,
  { memberId, memberEpoch, instanceId }: ConsumerGroupHeartbeatRequest,
  claimed: TopicPartitions | null,
): ConsumerMember {
  const { group, context } = change;
  if (memberEpoch !== 0) {
    const member = instanceId === null ? requireMember(group, memberId) : requireInstance(group, instanceId, memberId);
    requireEpoch(member, memberEpoch, claimed);
    return member;
  }
  const before = instanceId === null ? undefined : staticMember(group, instanceId);
  // A client keeps its member id after a lost response or FENCED_MEMBER_EPOCH. It then rejoins as a dynamic
  // member does.
  const isSameMember = before?.memberId === memberId && !isReplaceable(before);
  if (before !== undefined && !isSameMember) {
    if (!isReplaceable(before)) throw unreleasedInstance(instanceId, memberId, before.memberId);
    return replaceStatic(change, before, memberId);
  }
  context.log.info(`[GroupId ${group.groupId}] Member ${memberId} joins the consumer group`);
  return group.members.get(memberId) ?? newMember(memberId);
}

/** Accepts the previous epoch if the response with the new epoch may have been lost. */
function requireEpoch(member: ConsumerMember, epoch: number, claimed: TopicPartitions | null): void {
  if (epoch === member.epoch) return;
  const isBehind = epoch < member.epoch;
  if (isBehind && epoch === member.previousEpoch && ownsOnly(claimed, member.assigned)) return;
  throw new KafkaError(
    "FENCED_MEMBER_EPOCH",
    `The consumer group member has a ${isBehind ? "smaller" : "greater"} member epoch (${epoch}) than the one known ` +
      `by the group coordinator (${member.epoch}). The member must abandon all its partitions and rejoin.`,
  );
}

/** A classic member cannot leave temporarily, so it can always be replaced. */
function isReplaceable(member: ConsumerMember): boolean {
  return hasLeftTemporarily(member) || member.subscription.classicMemberMetadata !== null;
}

/** Null fields in the request keep their previous values. */
function updated(before: Subscription, request: ConsumerGroupHeartbeatRequest, caller: Caller): Subscription {
  const names = request.subscribedTopicNames;
  return {
    instanceId: request.instanceId ?? before.instanceId,
    rackId: request.rackId ?? before.rackId,
    clientId: caller.clientId ?? "",
    clientHost: `/${caller.clientHost}`,
    subscribedTopicNames: names === null ? before.subscribedTopicNames : distinct(names).sort(),
    subscribedTopicRegex: request.subscribedTopicRegex ?? before.subscribedTopicRegex,
    rebalanceTimeoutMs: request.rebalanceTimeoutMs === -1 ? before.rebalanceTimeoutMs : request.rebalanceTimeoutMs,
    serverAssignor: request.serverAssignor ?? before.serverAssignor,
    classicMemberMetadata: null,
  };
}

/** A member sends all fields when it does not know the coordinator's view of it, such as after an error. */
function isFullRequest(request: ConsumerGroupHeartbeatRequest): boolean {
  const hasTopics = request.subscribedTopicNames !== null || request.subscribedTopicRegex !== null;
  return request.rebalanceTimeoutMs !== -1 && hasTopics && request.topicPartitions !== null;
}

function assignmentOf(assigned: OwnedPartitions): NonNullable<ConsumerGroupHeartbeatResponse["assignment"]> {
  const topicPartitions = [...assigned].map(([topicId, partitions]) => ({
    topicId,
    partitions: [...partitions.keys()],
  }));
  return { topicPartitions };
}
