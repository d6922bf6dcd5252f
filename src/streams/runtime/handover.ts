/**
 * Two topologies never run side by side, because a task's id means other partitions and stores in each. An instance
 * with a new topology waits outside the group until the last instance with the old one has left.
 */
import { code } from "../../../protocol/errors.ts";
import { DescribeGroups } from "../../../protocol/generated/describe-groups.ts";
import { JoinGroup } from "../../../protocol/generated/join-group.ts";
import { describeGroup, nullIfNoGroup } from "../../client/admin/groups.ts";
import { describeStreamsGroup } from "../../client/admin/streams-groups.ts";
import { fingerprintIn, fingerprintOf } from "./classic-leader.ts";
import type { GroupMember } from "./group-member.ts";

/** Whether a classic group has only members with another topology. It shows none while it rebalances. */
export async function isClassicGroupOccupied({ coordinator, options }: GroupMember): Promise<boolean> {
  const request = { groups: [options.settings.applicationId], includeAuthorizedOperations: false };
  const response = await coordinator.send(DescribeGroups, request, ({ groups }) => groups).catch(nullIfNoGroup);
  const members = response?.groups[0]?.members ?? [];
  const own = fingerprintOf(options.plan);
  return members.length > 0 && !members.some(({ memberMetadata }) => fingerprintIn(memberMetadata) === own);
}

export async function isStreamsGroupOccupied({ options }: GroupMember): Promise<boolean> {
  const group = await describeStreamsGroup(options.client, options.settings.applicationId).catch(nullIfNoGroup);
  return group !== null && group.members.length > 0;
}

/** With either protocol. True if the coordinator cannot be asked. */
export async function hasMembers(member: GroupMember): Promise<boolean> {
  const { client, settings } = member.options;
  const ask = async (): Promise<boolean> => {
    const classic = await describeGroup(client, settings.applicationId).catch(nullIfNoGroup);
    return classic === null ? isStreamsGroupOccupied(member) : classic.members.length > 0;
  };
  return ask().catch(() => true);
}

/**
 * A coordinator keeps a streams group's topology even while the group is empty, and deleting the group would delete its
 * offsets. But a JoinGroup turns an empty streams group into a classic one, and the next streams heartbeat turns it
 * back, with the offsets and their metadata. A group that has a member again rejects the request.
 */
export async function forgetTopology({ coordinator, options }: GroupMember): Promise<void> {
  const { applicationId: groupId, sessionTimeoutMs } = options.settings;
  // Without a member id, the request adds no member.
  const request = {
    groupId,
    memberId: "",
    groupInstanceId: null,
    sessionTimeoutMs,
    rebalanceTimeoutMs: sessionTimeoutMs,
    protocolType: "consumer",
    protocols: [{ name: "odradek-streams-handover", metadata: new Uint8Array(0) }],
    reason: "the topology has changed",
  };
  const expected: readonly number[] = [code("MEMBER_ID_REQUIRED"), code("INCONSISTENT_GROUP_PROTOCOL")];
  await coordinator.send(JoinGroup, request, (response) => (expected.includes(response.errorCode) ? [] : [response]));
}
