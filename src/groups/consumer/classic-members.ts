/**
 * Members that still speak the classic protocol, in a group that has gone over to the newer one: the coordinator
 * assigns for them too, and tells them to rejoin for every step. Their generation is their member epoch.
 */
import { distinct } from "../../../base/name-map.ts";
import { code, KafkaError } from "../../../protocol/errors.ts";
import type { HeartbeatRequest, HeartbeatResponse } from "../../../protocol/generated/heartbeat.ts";
import type { JoinGroupResponse } from "../../../protocol/generated/join-group.ts";
import type { SyncGroupRequest, SyncGroupResponse } from "../../../protocol/generated/sync-group.ts";
import type { Join } from "../classic/join.ts";
import { ownProtocols } from "../classic/member.ts";
import { joinRefusal } from "../classic/replies.ts";
import { consumerJoinKey, consumerRebalanceKey } from "../event.ts";
import { requireMember } from "../require.ts";
import type { Turn } from "../turn.ts";
import { isAssignmentDue } from "./assign.ts";
import { GroupChange } from "./change.ts";
import { assignmentBytes, byTopicId, readSubscription } from "./embedded.ts";
import { requireInstance, requireRoom } from "./find-member.ts";
import { type ConsumerGroup, partitionKey, stateOf, staticMember } from "./group.ts";
import { type ConsumerMember, memberStates, newMember, type Subscription } from "./member.ts";
import { commonProtocol, downgrade, isClassicAgain } from "./migrate.ts";
import { progress, replaceStatic } from "./progress.ts";
import { keepSession, limitRejoin, limitRevocation } from "./timers.ts";

type ClassicMetadata = NonNullable<Subscription["classicMemberMetadata"]>;

/** From this version of JoinGroup on a new member first gets its id (KIP-394). */
const MEMBER_ID_VERSION = 4;

/** @throws KafkaError GROUP_MAX_SIZE_REACHED, INCONSISTENT_GROUP_PROTOCOL, UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID. */
export function joinClassicMember(turn: Turn, group: ConsumerGroup, asked: Omit<Join, "ticket">): JoinGroupResponse {
  const { request, caller, freshMemberId } = asked;
  const { upgrades, downgrades } = turn.settings.migrationPolicy;
  if (!upgrades && !downgrades) throw new KafkaError("INCONSISTENT_GROUP_PROTOCOL");
  const memberId = request.memberId === "" ? freshMemberId : request.memberId;
  requireRoom(turn, group, memberId, request.groupInstanceId);
  const supportedProtocols = ownProtocols(request.protocols);
  const embedded = supportedProtocols[0] && readSubscription(supportedProtocols[0].metadata);
  if (request.protocolType !== "consumer" || !embedded || commonProtocol(group, supportedProtocols) === null) {
    throw new KafkaError("INCONSISTENT_GROUP_PROTOCOL");
  }
  if (request.memberId === "" && request.groupInstanceId === null && caller.apiVersion >= MEMBER_ID_VERSION) {
    return joinRefusal("MEMBER_ID_REQUIRED", memberId);
  }
  const change = new GroupChange(turn, group);
  const found = findMember(change, request.memberId, request.groupInstanceId, memberId);
  const before = found.subscription;
  const subscription: Subscription = {
    ...before,
    instanceId: request.groupInstanceId ?? before.instanceId,
    rackId: embedded.rackId ?? before.rackId,
    clientId: caller.clientId ?? "",
    clientHost: `/${caller.clientHost}`,
    subscribedTopicNames: distinct(embedded.topics).sort(),
    subscribedTopicRegex: "", // what it replaces may have had one
    rebalanceTimeoutMs: request.rebalanceTimeoutMs,
    classicMemberMetadata: { sessionTimeoutMs: request.sessionTimeoutMs, supportedProtocols },
  };
  const member = progress(change, found, subscription, byTopicId(embedded.ownedPartitions, turn.topics));
  keepSession(turn, group.groupId, member);
  turn.draft.cancelTimer(consumerJoinKey(group.groupId, member.memberId));
  limitRevocation(turn, group.groupId, member); // until it syncs
  const protocolName = supportedProtocols[0]?.name ?? "";
  // It may have replaced the last member of the newer protocol: it syncs with a classic group then.
  const goesBack = isClassicAgain(turn, change.group);
  if (goesBack) downgrade(turn, change.group, stateOf(change.group) === "Stable");
  return {
    ...joinRefusal("NONE", member.memberId),
    generationId: goesBack ? change.group.epoch : member.epoch,
    protocolType: "consumer",
    protocolName,
  };
}

/** @throws KafkaError UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID, ILLEGAL_GENERATION, and those of a sync out of turn. */
export function syncClassicMember(turn: Turn, group: ConsumerGroup, request: SyncGroupRequest): SyncGroupResponse {
  const { member, protocols } = requireClassicMember(group, request);
  const { protocolType, protocolName } = request;
  const protocol = protocols[0];
  const isOther = (protocolType ?? "consumer") !== "consumer" || (protocolName ?? protocol?.name) !== protocol?.name;
  if (isOther || protocol === undefined) throw new KafkaError("INCONSISTENT_GROUP_PROTOCOL");
  // Who gives up partitions has rejoined already, and is not sent back before it has done so.
  if (member.epoch < group.assignmentEpoch && member.state !== memberStates.unrevoked) {
    throw new KafkaError("REBALANCE_IN_PROGRESS");
  }
  turn.draft.cancelTimer(consumerRebalanceKey(group.groupId, member.memberId));
  keepSession(turn, group.groupId, member);
  const assignment = assignmentBytes(member.assigned, turn.topics, protocol.metadata);
  return { throttleTimeMs: 0, errorCode: 0, protocolType, protocolName, assignment };
}

/** @throws KafkaError UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID, ILLEGAL_GENERATION. */
export function classicHeartbeat(turn: Turn, group: ConsumerGroup, request: HeartbeatRequest): HeartbeatResponse {
  const { member } = requireClassicMember(group, request);
  keepSession(turn, group.groupId, member);
  if (!hasToRejoin(turn, group, member)) return { throttleTimeMs: 0, errorCode: 0 };
  limitRejoin(turn, group.groupId, member);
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
 * To be assigned for anew, to say that it has given up its partitions, or to get those that are free by now. While the
 * last assignment is too young for the next it would only be sent back again.
 */
function hasToRejoin(turn: Turn, group: ConsumerGroup, { memberId, epoch, state, assigned }: ConsumerMember): boolean {
  if (epoch < group.assignmentEpoch || isAssignmentDue(turn, group) || state === memberStates.unrevoked) return true;
  if (state !== memberStates.unreleased) return false;
  for (const [topicId, partitions] of group.targets.get(memberId) ?? []) {
    for (const partition of partitions) {
      const isMissing = assigned.get(topicId)?.has(partition) !== true;
      if (isMissing && group.owners.has(partitionKey(topicId, partition))) return false;
    }
  }
  return true;
}
