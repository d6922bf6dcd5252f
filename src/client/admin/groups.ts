/** Listing, describing and deleting consumer groups of both protocols, and their committed offsets. */

import { code, KafkaError } from "../../../protocol/errors.ts";
import { type Assignment, ConsumerGroupDescribe } from "../../../protocol/generated/consumer-group-describe.ts";
import { DeleteGroups } from "../../../protocol/generated/delete-groups.ts";
import { DescribeGroups } from "../../../protocol/generated/describe-groups.ts";
import { type ListedGroup, ListGroups } from "../../../protocol/generated/list-groups.ts";
import { OffsetCommit } from "../../../protocol/generated/offset-commit.ts";
import { OffsetDelete } from "../../../protocol/generated/offset-delete.ts";
import { OffsetFetch } from "../../../protocol/generated/offset-fetch.ts";
import type { Client, ClusterNode, RetryOptions } from "../client.ts";
import { ClientError, check, failureOf, nullIfUnsupported } from "../errors.ts";
import { readableAssignment } from "../requests/consumer-protocol.ts";
import {
  BY_NAME,
  type CommittedOffset,
  fetchedOffsets,
  type NextOffset,
  NO_MEMBER,
  offsetCommitRequest,
  offsetFetchRequest,
} from "../requests/group-offsets.ts";
import { byTopic } from "../topic-partitions.ts";
import type { TopicPartition } from "./topics.ts";

export interface GroupMember {
  readonly memberId: string;
  readonly instanceId: string | null;
  readonly clientId: string;
  readonly host: string;
  readonly assignment: readonly TopicPartition[];
  /** These three are null in a classic group. */
  readonly targetAssignment: readonly TopicPartition[] | null;
  readonly epoch: number | null;
  /** The member uses the consumer protocol. */
  readonly upgraded: boolean | null;
}

export interface GroupDescription {
  readonly groupId: string;
  readonly type: "Classic" | "Consumer";
  readonly state: string;
  readonly assignor: string;
  readonly coordinator: ClusterNode;
  readonly groupEpoch: number | null;
  readonly targetAssignmentEpoch: number | null;
  readonly members: readonly GroupMember[];
}

/** Of all brokers, and of every type. */
export function listGroups(client: Client): Promise<ListedGroup[]> {
  return client.retry(async () => {
    const { brokers } = await client.metadata([]);
    const responses = await Promise.all(
      brokers.map((broker) => client.send(broker, ListGroups, { statesFilter: [], typesFilter: [] })),
    );
    responses.forEach(check);
    return [
      ...new Map(responses.flatMap(({ groups }) => groups.map((group) => [group.groupId, group] as const))).values(),
    ];
  });
}

export function askCoordinator<T>(
  client: Client,
  groupId: string,
  ask: (coordinator: ClusterNode) => Promise<T>,
  retry?: RetryOptions,
): Promise<T> {
  const namingRight = (failure: unknown): never => {
    if (!(failure instanceof KafkaError) || failure.error !== "GROUP_AUTHORIZATION_FAILED") throw failure;
    throw new KafkaError(failure.error, `${failure.message} This user needs Describe on group ${groupId}.`, failure);
  };
  return client.retry(async () => ask(await client.coordinator("group", groupId).catch(namingRight)), retry);
}

/** For `catch`: the group does not exist, or is of another type. */
export function nullIfNoGroup(failure: unknown): null {
  if (failure instanceof KafkaError && failure.error === "GROUP_ID_NOT_FOUND") return null;
  throw failure;
}

/** @throws KafkaError GROUP_ID_NOT_FOUND; a broker before 4.0 reports the state Dead instead */
export function describeGroup(client: Client, groupId: string): Promise<GroupDescription> {
  return askCoordinator(client, groupId, async (coordinator) => {
    const request = { groupIds: [groupId], includeAuthorizedOperations: false };
    const [group] =
      (await client.send(coordinator, ConsumerGroupDescribe, request).catch(nullIfUnsupported))?.groups ?? [];
    if (group === undefined || group.errorCode === code("UNSUPPORTED_VERSION")) {
      return describeClassicGroup(client, groupId, coordinator, null);
    }
    if (group.errorCode === code("GROUP_ID_NOT_FOUND")) {
      return describeClassicGroup(client, groupId, coordinator, group.errorMessage);
    }
    check(group);
    const members = group.members.map((member) => ({
      memberId: member.memberId,
      instanceId: member.instanceId,
      clientId: member.clientId,
      host: member.clientHost,
      assignment: assignedPartitions(member.assignment),
      targetAssignment: assignedPartitions(member.targetAssignment),
      epoch: member.memberEpoch,
      upgraded: member.memberType === -1 ? null : member.memberType === 1,
    }));
    const { groupState: state, assignorName: assignor, groupEpoch, assignmentEpoch: targetAssignmentEpoch } = group;
    return { groupId, type: "Consumer", state, assignor, coordinator, groupEpoch, targetAssignmentEpoch, members };
  });
}

export function assignedPartitions({ topicPartitions }: Assignment): TopicPartition[] {
  return topicPartitions.flatMap(({ topicName, partitions }) =>
    partitions.map((partition) => ({ topic: topicName, partition })),
  );
}

async function describeClassicGroup(
  client: Client,
  groupId: string,
  coordinator: ClusterNode,
  notFoundMessage: string | null,
): Promise<GroupDescription> {
  const [group] = (
    await client.send(coordinator, DescribeGroups, { groups: [groupId], includeAuthorizedOperations: false })
  ).groups;
  if (group === undefined) throw new ClientError(`The coordinator did not describe group ${groupId}.`);
  const isMissing = group.errorCode === code("GROUP_ID_NOT_FOUND");
  check({ ...group, errorMessage: (isMissing && notFoundMessage) || group.errorMessage });
  if (!isConsumerProtocol(group.protocolType)) {
    throw new ClientError(`GroupId ${groupId} is not a consumer group (${group.protocolType}).`);
  }
  const members = group.members.map((member) => ({
    memberId: member.memberId,
    instanceId: member.groupInstanceId,
    clientId: member.clientId,
    host: member.clientHost,
    assignment: assignmentOf(member.memberAssignment, member.memberId),
    targetAssignment: null,
    epoch: null,
    upgraded: null,
  }));
  const { groupState: state, protocolData: assignor } = group;
  return {
    groupId,
    type: "Classic",
    state,
    assignor,
    coordinator,
    groupEpoch: null,
    targetAssignmentEpoch: null,
    members,
  };
}

/** A group without a protocol type only stores offsets. */
export function isConsumerProtocol(protocolType: string): boolean {
  return protocolType === "consumer" || protocolType === "";
}

function assignmentOf(bytes: Uint8Array, memberId: string): TopicPartition[] {
  const assignment = readableAssignment(bytes);
  if (assignment !== null) return assignment;
  throw new ClientError(`The assignment of member ${memberId} is not in the consumer protocol's format.`);
}

export function deleteGroup(client: Client, groupId: string): Promise<void> {
  return askCoordinator(client, groupId, async (coordinator) => {
    (await client.send(coordinator, DeleteGroups, { groupsNames: [groupId] })).results.forEach(check);
  });
}

export function committedOffsets(client: Client, groupId: string, retry?: RetryOptions): Promise<CommittedOffset[]> {
  return askCoordinator(
    client,
    groupId,
    async (coordinator) => {
      const response = await client.send(coordinator, OffsetFetch, offsetFetchRequest(groupId, null, false), BY_NAME);
      check(response.groups[0] ?? response);
      return fetchedOffsets(response);
    },
    retry,
  );
}

/** Commits as no member, by topic name and without leader epochs. With a `known` coordinator: one attempt. */
export function alterOffsets(
  client: Client,
  groupId: string,
  offsets: readonly NextOffset[],
  known?: ClusterNode | number,
): Promise<void> {
  const plain = offsets.map((each) => ({ ...each, leaderEpoch: -1, topicId: undefined }));
  const request = offsetCommitRequest({ ...NO_MEMBER, groupId }, plain);
  const commit = async (coordinator: ClusterNode | number): Promise<void> => {
    const response = await client.send(coordinator, OffsetCommit, request, BY_NAME);
    for (const { partitions } of response.topics) partitions.forEach(check);
  };
  return known === undefined ? askCoordinator(client, groupId, commit) : commit(known);
}

/** Resolves with the failures, by partition name. @throws KafkaError if the whole request fails */
export function deleteOffsets(
  client: Client,
  groupId: string,
  partitions: readonly TopicPartition[],
): Promise<Map<string, KafkaError>> {
  const topics = byTopic(partitions, (name, own) => ({
    name,
    partitions: own.map(({ partition }) => ({ partitionIndex: partition })),
  }));
  return askCoordinator(client, groupId, async (coordinator) => {
    const response = await client.send(coordinator, OffsetDelete, { groupId, topics });
    check(response);
    const failures = new Map<string, KafkaError>();
    for (const { name, partitions: results } of response.topics) {
      for (const result of results) {
        const failure = failureOf(result);
        if (failure !== null) failures.set(`${name}-${result.partitionIndex}`, failure);
      }
    }
    return failures;
  });
}
