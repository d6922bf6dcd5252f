/** Members that go: by their own word, or because nothing was heard of them in time. */
import type {
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
} from "../../../protocol/generated/consumer-group-heartbeat.ts";
import type { ConsumerMemberEvent } from "../event.ts";
import { requireMember } from "../require.ts";
import type { Turn } from "../turn.ts";
import { GroupChange } from "./change.ts";
import { requireInstance } from "./find-member.ts";
import type { ConsumerGroup } from "./group.ts";
import { type ConsumerMember, LEAVES_FOR_NOW, memberStates, type OwnedPartitions } from "./member.ts";
import { downgrade, isClassicAgain } from "./migrate.ts";
import { forgetPattern } from "./patterns.ts";
import { cancelTimers } from "./timers.ts";

/** @throws KafkaError UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID. */
export function leave(
  turn: Turn,
  group: ConsumerGroup,
  { memberId, memberEpoch, instanceId }: ConsumerGroupHeartbeatRequest,
): ConsumerGroupHeartbeatResponse {
  const member = instanceId === null ? requireMember(group, memberId) : requireInstance(group, instanceId, memberId);
  if (memberEpoch === LEAVES_FOR_NOW) {
    turn.log.info(`[GroupId ${group.groupId}] Static member ${memberId} temporarily left the consumer group`);
    new GroupChange(turn, group).advance(away(member));
  } else {
    removeMember(turn, group, member, "left the consumer group");
  }
  return {
    throttleTimeMs: 0,
    errorCode: 0,
    errorMessage: null,
    memberId: member.memberId,
    memberEpoch,
    heartbeatIntervalMs: 0,
    assignment: null,
  };
}

export function removeMember(turn: Turn, group: ConsumerGroup, member: ConsumerMember, outcome: string): void {
  const { memberId, subscription } = member;
  turn.log.info(`[GroupId ${group.groupId}] Member ${memberId} ${outcome}`);
  const change = new GroupChange(turn, group);
  change.remove(memberId, outcome);
  forgetPattern(change, subscription.subscribedTopicRegex);
  if (isClassicAgain(turn, change.group)) downgrade(turn, change.group, false);
  else change.beginEpochAfterRemoval();
  cancelTimers(turn, group.groupId, memberId);
}

export function expireMember(turn: Turn, group: ConsumerGroup, event: ConsumerMemberEvent): void {
  const member = group.members.get(event.memberId);
  if (member === undefined) return;
  if (event.type === "consumerSession")
    removeMember(turn, group, member, "fenced from the group because its session expired");
  else if (member.epoch === event.memberEpoch && isDueIn(member)) {
    removeMember(
      turn,
      group,
      member,
      `fenced from the group because it failed to transition from epoch ${event.memberEpoch} within the rebalance timeout`,
    );
  }
}

/** The timer may outlive the revocation that it was set for, where the records of that were refused. */
const isDueIn = ({ state, subscription }: ConsumerMember): boolean =>
  state === memberStates.unrevoked || subscription.classicMemberMetadata !== null;

/** It keeps its partitions, for whoever comes back in its place; since when it had them no longer matters. */
function away(member: ConsumerMember): ConsumerMember {
  const assigned: OwnedPartitions = new Map(
    [...member.assigned].map(([topicId, partitions]) => [
      topicId,
      new Map([...partitions.keys()].map((partition) => [partition, 0])),
    ]),
  );
  return { ...member, epoch: LEAVES_FOR_NOW, assigned, revoking: new Map() };
}
