/**
 * Members that use the classic protocol in a consumer group. The coordinator computes their assignment and makes them
 * rejoin for each reconciliation step. Their generation id is their member epoch.
 */
import { distinct } from "../../../../base/name-map.ts";
import { code, KafkaError } from "../../../../protocol/errors.ts";
import type { HeartbeatRequest, HeartbeatResponse } from "../../../../protocol/generated/heartbeat.ts";
import type { JoinGroupResponse } from "../../../../protocol/generated/join-group.ts";
import type { SyncGroupRequest, SyncGroupResponse } from "../../../../protocol/generated/sync-group.ts";
import type { Join } from "../classic/join.ts";
import { copyProtocols } from "../classic/member.ts";
import { joinError } from "../classic/responses.ts";
import type { OperationContext } from "../context.ts";
import { consumerJoinKey, consumerRebalanceKey } from "../event.ts";
import { requireMember } from "../require.ts";
import { isAssignmentDue } from "./assign.ts";
import { GroupChange } from "./change.ts";
import { assignmentBytes, byTopicId, readSubscription } from "./embedded.ts";
import { requireCapacity, requireInstance } from "./find-member.ts";
import { type ConsumerGroup, partitionKey, stateOf, staticMember } from "./group.ts";
import { type ConsumerMember, memberStates, newMember, type Subscription } from "./member.ts";
import { commonProtocol, downgrade, shouldDowngrade } from "./migrate.ts";
import { scheduleJoinTimeout, scheduleRebalanceTimeout, scheduleSessionTimeout } from "./timers.ts";
import { replaceStatic, updateMember } from "./update-member.ts";

type ClassicMetadata = NonNullable<Subscription["classicMemberMetadata"]>;

/** From this version of JoinGroup on a new member first gets its id (KIP-394). */
const MEMBER_ID_VERSION = 4;

/** @throws KafkaError GROUP_MAX_SIZE_REACHED, INCONSISTENT_GROUP_PROTOCOL, UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID. */
export function joinClassicMember(
  context: OperationContext,
  group: ConsumerGroup,
  args: Omit<Join, "ticket">,
): JoinGroupResponse {
  const { request, caller, freshMemberId } = args;
  const { upgrades, downgrades } = context.settings.migrationPolicy;
  if (!upgrades && !downgrades) throw new KafkaError("INCONSISTENT_GROUP_PROTOCOL");
  const memberId = request.memberId === "" ? freshMemberId : request.memberId;
  requireCapacity(context, group, memberId, request.groupInstanceId);
  const supportedProtocols = copyProtocols(request.protocols);
  if (request.protocolType !== "consumer" || commonProtocol(group, supportedProtocols) === null) {
    throw new KafkaError("INCONSISTENT_GROUP_PROTOCOL");
  }
  if (request.memberId === "" && request.groupInstanceId === null && caller.apiVersion >= MEMBER_ID_VERSION) {
    return joinError("MEMBER_ID_REQUIRED", memberId);
  }
  const embedded = supportedProtocols[0] && readSubscription(supportedProtocols[0].metadata);
  if (!embedded) throw new KafkaError("INCONSISTENT_GROUP_PROTOCOL");
  const change = new GroupChange(context, group);
  const found = findMember(change, request.memberId, request.groupInstanceId, memberId);
  const before = found.subscription;
  const subscription: Subscription = {
    ...before,
    instanceId: request.groupInstanceId ?? before.instanceId,
    rackId: embedded.rackId ?? before.rackId,
    clientId: caller.clientId ?? "",
    clientHost: `/${caller.clientHost}`,
    subscribedTopicNames: distinct(embedded.topics).sort(),
    subscribedTopicRegex: "", // clears the regex of a static member that it replaces
    rebalanceTimeoutMs: request.rebalanceTimeoutMs,
    classicMemberMetadata: { sessionTimeoutMs: request.sessionTimeoutMs, supportedProtocols },
  };
  const member = updateMember(change, found, subscription, byTopicId(embedded.ownedPartitions, context.topics));
  scheduleSessionTimeout(context, group.groupId, member);
  context.draft.cancelTimer(consumerJoinKey(group.groupId, member.memberId));
  scheduleRebalanceTimeout(context, group.groupId, member); // cancelled by its SyncGroup
  const protocolName = supportedProtocols[0]?.name ?? "";
  // If it replaced the last consumer protocol member, the group is downgraded before its SyncGroup.
  const isDowngrading = shouldDowngrade(context, change.group);
  if (isDowngrading) downgrade(context, change.group, stateOf(change.group) === "Stable");
  return {
    ...joinError("NONE", member.memberId),
    generationId: isDowngrading ? change.group.epoch : member.epoch,
    protocolType: "consumer",
    protocolName,
  };
}

/**
 * @throws KafkaError UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID, ILLEGAL_GENERATION, INCONSISTENT_GROUP_PROTOCOL,
 * REBALANCE_IN_PROGRESS.
 */
export function syncClassicMember(
  context: OperationContext,
  group: ConsumerGroup,
  request: SyncGroupRequest,
): SyncGroupResponse {
  const { member, protocols } = requireClassicMember(group, request);
  const { protocolType, protocolName } = request;
  const protocol = protocols[0];
  const isInconsistent =
    (protocolType ?? "consumer") !== "consumer" || (protocolName ?? protocol?.name) !== protocol?.name;
  if (isInconsistent || protocol === undefined) throw new KafkaError("INCONSISTENT_GROUP_PROTOCOL");
  // A member with unrevoked partitions must receive this assignment and revoke them before it rejoins.
  if (member.epoch < group.assignmentEpoch && member.state !== memberStates.unrevoked) {
    throw new KafkaError("REBALANCE_IN_PROGRESS");
  }
  context.draft.cancelTimer(consumerRebalanceKey(group.groupId, member.memberId));
  scheduleSessionTimeout(context, group.groupId, member);
  const assignment = assignmentBytes(member.assigned, context.topics, protocol.metadata);
  return { throttleTimeMs: 0, errorCode: 0, protocolType, protocolName, assignment };
}

/** @throws KafkaError UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID, ILLEGAL_GENERATION. */
export function classicHeartbeat(
  context: OperationContext,
  group: ConsumerGroup,
  request: HeartbeatRequest,
): HeartbeatResponse {
  const { member } = requireClassicMember(group, request);
  scheduleSessionTimeout(context, group.groupId, member);
  if (!hasToRejoin(context, group, member)) return { throttleTimeMs: 0, errorCode: 0 };
  scheduleJoinTimeout(context, group.groupId, member);
  return { throttleTimeMs: 0, errorCode: code("REBALANCE_IN_PROGRESS") };
}

function findMember(change: GroupChange, givenId: string, instanceId: string | null, memberId: string): ConsumerMember {
  const { group } = change;
  if (instanceId === null) return group.members.get(memberId) ?? newMember(memberId);
  if (givenId !== "") return requireInstance(group, instanceId, givenId);
  const before = staticMember(group, instanceId);
  return before === undefined ? newMember(memberId) : replaceStatic(change, before, memberId);
}

function requireClassicMember(
  group: ConsumerGroup,
  request: { readonly memberId: string; readonly groupInstanceId: string | null; readonly generationId: number },
): { member: ConsumerMember; protocols: ClassicMetadata["supportedProtocols"] } {
  const { memberId, groupInstanceId, generationId } = request;
  const member =
    groupInstanceId === null ? requireMember(group, memberId) : requireInstance(group, groupInstanceId, memberId);
  const classic = member.subscription.classicMemberMetadata;
  if (classic === null) throw new KafkaError("UNKNOWN_MEMBER_ID");
  if (generationId !== member.epoch) throw new KafkaError("ILLEGAL_GENERATION");
  return { member, protocols: classic.supportedProtocols };
}

/**
 * A member rejoins to get a new assignment, to confirm a revocation, or to receive released partitions. It does not
 * rejoin during the assignment interval, because it would have to rejoin again afterwards.
 */
function hasToRejoin(
  context: OperationContext,
  group: ConsumerGroup,
  { memberId, epoch, state, assigned }: ConsumerMember,
): boolean {
  if (epoch < group.assignmentEpoch || isAssignmentDue(context, group) || state === memberStates.unrevoked) return true;
  // A classic group's leader watches the topics. Here no member is the leader, and the JoinGroup bumps the epoch.
  if (context.topics.haveChangedFor(group) && isAssignmentDue(context, { ...group, epoch: group.epoch + 1 }))
    return true;
  if (state !== memberStates.unreleased) return false;
  for (const [topicId, partitions] of group.targets.get(memberId) ?? []) {
    for (const partition of partitions) {
      const isMissing = assigned.get(topicId)?.has(partition) !== true;
      if (isMissing && group.owners.has(partitionKey(topicId, partition))) return false;
    }
  }
  return true;
}
