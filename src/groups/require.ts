/** A group and its members by id, or Kafka's words for there being none. */
import type { PersistentMap } from "../../base/persistent-map.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { type GroupState, hasGroup } from "./state.ts";

/** @throws KafkaError GROUP_ID_NOT_FOUND; `what` is missing, in the words of the request. */
export function requireGroup<Group>(
  state: GroupState,
  groups: PersistentMap<string, Group>,
  kind: "consumer" | "share" | "streams",
  groupId: string,
  what: string,
): Group {
  const group = groups.get(groupId);
  if (group !== undefined) return group;
  const why = hasGroup(state, groupId) ? `Group ${groupId} is not a ${kind} group.` : `${what} ${groupId} not found.`;
  throw new KafkaError("GROUP_ID_NOT_FOUND", why);
}

/** @throws KafkaError UNKNOWN_MEMBER_ID */
export function requireMember<Member>(
  group: { readonly groupId: string; readonly members: PersistentMap<string, Member> },
  memberId: string,
): Member {
  const member = group.members.get(memberId);
  if (member !== undefined) return member;
  throw new KafkaError("UNKNOWN_MEMBER_ID", `Member ${memberId} is not a member of group ${group.groupId}.`);
}

export const unknownInstance = (instanceId: string): KafkaError =>
  new KafkaError("UNKNOWN_MEMBER_ID", `Instance id ${instanceId} is unknown.`);

export const fencedInstance = (instanceId: string, memberId: string, ownerId: string): KafkaError =>
  new KafkaError(
    "FENCED_INSTANCE_ID",
    `Static member ${memberId} with instance id ${instanceId} was fenced by member ${ownerId}.`,
  );

export const unreleasedInstance = (instanceId: string | null, memberId: string, ownerId: string): KafkaError =>
  new KafkaError(
    "UNRELEASED_INSTANCE_ID",
    `Static member ${memberId} with instance id ${instanceId} cannot join the group because the instance id is ` +
      `owned by ${ownerId} member.`,
  );
