/**
 * Describes a group of any kind in the form that kafkajs has for classic groups. Each kind has its own request, to
 * which a group of another kind does not exist.
 */
import { code } from "../../../../protocol/errors.ts";
import { ConsumerGroupDescribe } from "../../../../protocol/generated/consumer-group-describe.ts";
import { DescribeGroups } from "../../../../protocol/generated/describe-groups.ts";
import {
  type DescribedGroup,
  ShareGroupDescribe,
  type ShareGroupDescribeRequest,
} from "../../../../protocol/generated/share-group-describe.ts";
import {
  type DescribedGroup as StreamsGroup,
  StreamsGroupDescribe,
} from "../../../../protocol/generated/streams-group-describe.ts";
import { askCoordinator, assignedPartitions } from "../../admin/groups.ts";
import type { TopicPartition } from "../../admin/topics.ts";
import type { Client, ClusterNode } from "../../client.ts";
import { ClientError, check, nullIfUnsupported } from "../../errors.ts";
import { encodeAssignment, encodeSubscription } from "../../requests/consumer-protocol.ts";
import { asBuffer } from "../bytes.ts";
import { expect } from "../options.ts";
import type { GroupDescriptions } from "../types/admin.ts";
import type { GroupDescription, MemberDescription } from "../types/config.ts";
import { nameList } from "./method.ts";

/** Up to this version, a group that does not exist has the state Dead instead of an error. */
const DESCRIBE_VERSION_MAX = 5;

export async function describeGroups(client: Client, groupIds: readonly string[]): Promise<GroupDescriptions> {
  expect("list of group ids", groupIds, nameList);
  // A running consumer's client would otherwise wait an outage out.
  const retry = { timeoutMs: client.retryTimeoutMs };
  const described = groupIds.map((groupId) =>
    askCoordinator(client, groupId, (node) => describe(client, node, groupId), retry),
  );
  return { groups: await Promise.all(described) };
}

export function isShareGroup(client: Client, groupId: string): Promise<boolean> {
  return askCoordinator(
    client,
    groupId,
    async (node) => (await groupIn(client.send(node, ShareGroupDescribe, requestFor(groupId)))) !== null,
  );
}

const requestFor = (groupId: string): ShareGroupDescribeRequest => ({
  groupIds: [groupId],
  includeAuthorizedOperations: false,
});

async function describe(client: Client, coordinator: ClusterNode, groupId: string): Promise<GroupDescription> {
  const classic = await describeClassic(client, coordinator, groupId);
  if (classic.state !== "Dead") return classic;
  const request = requestFor(groupId);
  const consumer = await groupIn(client.send(coordinator, ConsumerGroupDescribe, request));
  if (consumer !== null) return descriptionOf("consumer", consumer, subscribersOf(consumer));
  const share = await groupIn(client.send(coordinator, ShareGroupDescribe, request));
  if (share !== null) return descriptionOf("share", share, subscribersOf(share));
  const streams = await groupIn(
    client.send(coordinator, StreamsGroupDescribe, { ...request, includeTopologyDescription: false }),
  );
  return streams === null ? classic : descriptionOf("streams", streams, streamsMembersOf(streams));
}

async function describeClassic(client: Client, coordinator: ClusterNode, groupId: string): Promise<GroupDescription> {
  const request = { groups: [groupId], includeAuthorizedOperations: false };
  const [group] = (await client.send(coordinator, DescribeGroups, request, { versionMax: DESCRIBE_VERSION_MAX }))
    .groups;
  if (group === undefined) throw new ClientError(`The coordinator did not describe group ${groupId}.`);
  check(group);
  const members = group.members.map(({ memberId, clientId, clientHost, memberMetadata, memberAssignment }) => ({
    memberId,
    clientId,
    clientHost,
    memberMetadata: asBuffer(memberMetadata),
    memberAssignment: asBuffer(memberAssignment),
  }));
  return descriptionOf(group.protocolType, { ...group, assignorName: group.protocolData }, members);
}

/** Null if the group is of another kind, or the broker does not have this kind. */
async function groupIn<Group extends { readonly errorCode: number }>(
  response: Promise<{ readonly groups: readonly Group[] }>,
): Promise<Group | null> {
  const group = (await response.catch(nullIfUnsupported))?.groups[0];
  if (
    group === undefined ||
    group.errorCode === code("GROUP_ID_NOT_FOUND") ||
    group.errorCode === code("UNSUPPORTED_VERSION")
  )
    return null;
  check(group);
  return group;
}

function descriptionOf(
  protocolType: string,
  { groupId, groupState: state, assignorName }: Pick<StreamsGroup, "groupId" | "groupState" | "assignorName">,
  members: MemberDescription[],
): GroupDescription {
  return { errorCode: code("NONE"), groupId, state, protocolType, protocol: assignorName ?? "", members };
}

function subscribersOf({ members }: Pick<DescribedGroup, "members">): MemberDescription[] {
  return members.map((member) => memberOf(member, member.subscribedTopicNames, assignedPartitions(member.assignment)));
}

/** A member's partitions are the inputs of its active tasks. */
function streamsMembersOf({ members, topology }: StreamsGroup): MemberDescription[] {
  const inputs = new Map(
    topology?.subtopologies?.map((each) => [
      each.subtopologyId,
      [...each.sourceTopics, ...each.repartitionSourceTopics.map(({ name }) => name)],
    ]),
  );
  return members.map((member) => {
    const assigned = member.assignment.activeTasks.flatMap(({ subtopologyId, partitions }) =>
      (inputs.get(subtopologyId) ?? []).flatMap((topic) => partitions.map((partition) => ({ topic, partition }))),
    );
    return memberOf(member, [...inputs.values()].flat(), assigned);
  });
}

function memberOf(
  { memberId, clientId, clientHost }: Pick<MemberDescription, "memberId" | "clientId" | "clientHost">,
  topics: readonly string[],
  assigned: readonly TopicPartition[],
): MemberDescription {
  const memberMetadata = asBuffer(encodeSubscription(topics, [], -1, null));
  return { memberId, clientId, clientHost, memberMetadata, memberAssignment: asBuffer(encodeAssignment(assigned)) };
}
