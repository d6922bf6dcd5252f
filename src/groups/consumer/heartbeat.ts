/**
 * ConsumerGroupHeartbeat: a member joins, tells what is new with it, and is told its assignment. Leaving is in
 * `leave.ts`. Each heartbeat does what is due for the whole group first, then one step for its member.
 */
import { distinct } from "../../../base/name-map.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import type {
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
} from "../../../protocol/generated/consumer-group-heartbeat.ts";
import type { Caller } from "../group-coordinator.ts";
import { requireMember, unreleasedInstance } from "../require.ts";
import type { Turn } from "../turn.ts";
import type { TopicPartitions } from "./assignors/assignor.ts";
import { GroupChange } from "./change.ts";
import { requireInstance, requireRoom } from "./find-member.ts";
import { type ConsumerGroup, isAway, staticMember } from "./group.ts";
import {
  type ConsumerMember,
  newMember,
  type OwnedPartitions,
  ownsOnly,
  partitionsByTopic,
  type Subscription,
  samePartitions,
} from "./member.ts";
import { matchWhereDue } from "./patterns.ts";
import { progress, replaceStatic } from "./progress.ts";
import { keepSession } from "./timers.ts";

export interface Heartbeat {
  /** Its member id is set, also where the coordinator gives it. */
  readonly request: ConsumerGroupHeartbeatRequest;
  readonly caller: Caller;
  readonly mayDescribe: (topic: string) => boolean;
}

/**
 * @throws KafkaError in Kafka's order: GROUP_MAX_SIZE_REACHED, UNKNOWN_MEMBER_ID, UNRELEASED_INSTANCE_ID,
 * FENCED_INSTANCE_ID, FENCED_MEMBER_EPOCH, INVALID_REGULAR_EXPRESSION.
 */
export function consumerHeartbeat(turn: Turn, group: ConsumerGroup, asked: Heartbeat): ConsumerGroupHeartbeatResponse {
  const { request, caller } = asked;
  requireRoom(turn, group, request.memberId, request.instanceId);
  const change = new GroupChange(turn, group);
  const claimed = claimedBy(request);
  const found = findMember(change, request, claimed);
  const subscription = updated(found.subscription, request, caller);
  const next = progress(change, found, subscription, claimed);
  matchWhereDue(turn, group, change.group, next, asked.mayDescribe);
  keepSession(turn, group.groupId, next);
  const isFull = request.memberEpoch === 0 || isFullRequest(request);
  return {
    throttleTimeMs: 0,
    errorCode: 0,
    errorMessage: null,
    memberId: next.memberId,
    memberEpoch: next.epoch,
    heartbeatIntervalMs: turn.settings.consumerGroup(group.groupId).heartbeatIntervalMs,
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
  const { group, turn } = change;
  if (memberEpoch !== 0) {
    const member = instanceId === null ? requireMember(group, memberId) : requireInstance(group, instanceId, memberId);
    requireEpoch(member, memberEpoch, claimed);
    return member;
  }
  const before = instanceId === null ? undefined : staticMember(group, instanceId);
  if (before !== undefined) {
    requireReleased(before, memberId);
    return replaceStatic(change, before, memberId);
  }
  turn.log.info(`[GroupId ${group.groupId}] Member ${memberId} joins the consumer group`);
  return group.members.get(memberId) ?? newMember(memberId);
}

/** The epoch before is good enough where the answer with the new one may have been lost. */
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

/** A classic member never says that it will be back: whoever comes in its place may have it. */
function requireReleased(member: ConsumerMember, memberId: string): void {
  const { instanceId, classicMemberMetadata } = member.subscription;
  if (isAway(member) || classicMemberMetadata !== null) return;
  throw unreleasedInstance(instanceId, memberId, member.memberId);
}

/** What the request leaves out has not changed. */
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

/** All that a member tells when it is not sure what the coordinator knows of it. */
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
