/** Lists and describes groups of all four types in one shape. */

import { KafkaError } from "../../../../protocol/errors.ts";
import { ConsumerGroupDescribe } from "../../../../protocol/generated/consumer-group-describe.ts";
import { type DescribedGroup as ClassicGroup, DescribeGroups } from "../../../../protocol/generated/describe-groups.ts";
import { DescribeShareGroupOffsets } from "../../../../protocol/generated/describe-share-group-offsets.ts";
import { type ListedGroup as KafkaListing, ListGroups } from "../../../../protocol/generated/list-groups.ts";
import { OffsetFetch } from "../../../../protocol/generated/offset-fetch.ts";
import { ShareGroupDescribe } from "../../../../protocol/generated/share-group-describe.ts";
import {
  type DescribedGroup as StreamsGroup,
  StreamsGroupDescribe,
} from "../../../../protocol/generated/streams-group-describe.ts";
import { NO_LEADER } from "../../../broker/metadata/image.ts";
import { CONSUMER_OFFSETS } from "../../../broker/metadata/topic-names.ts";
import { readableAssignment } from "../../../client/requests/consumer-protocol.ts";
import { BY_NAME, fetchedOffsets, offsetFetchRequest } from "../../../client/requests/group-offsets.ts";
import { checked } from "../../../common/http/errors.ts";
import type { GroupMember, GroupType, TopicPartition } from "../api-types.ts";
import { leaderOf } from "./partitions.ts";
import type { Session } from "./session.ts";

export interface ListedGroup {
  readonly id: string;
  readonly type: GroupType;
  readonly state: string;
  readonly coordinator: number;
}

export interface Membership {
  readonly assignor: string | null;
  readonly members: readonly GroupMember[];
  /** The group may read topics that are in no assignment at this moment. */
  readonly isReassigning: boolean;
}

export interface StoredOffset extends TopicPartition {
  readonly offset: number;
  /** Only of a share group, whose records may be acknowledged out of order. */
  readonly lag?: number;
}

const REBALANCE_STATES = new Set(["PreparingRebalance", "CompletingRebalance", "Assigning", "Reconciling"]);

const everyGroup = { statesFilter: [], typesFilter: [] };

const listed = (coordinator: number, { groupId, groupType, groupState }: KafkaListing): ListedGroup => {
  return { id: groupId, type: (groupType.toLowerCase() || "classic") as GroupType, state: groupState, coordinator };
};

export async function listGroups(session: Session): Promise<{ groups: ListedGroup[]; missingBrokers: number[] }> {
  const { responses, missingBrokers } = await session.callAll(ListGroups, everyGroup);
  return { groups: responses.flatMap(([id, { groups }]) => groups.map((each) => listed(id, each))), missingBrokers };
}

/** @throws KafkaError */
export async function listGroupsAt(session: Session, brokerId: number): Promise<ListedGroup[]> {
  const { groups } = checked(await session.client.send(brokerId, ListGroups, everyGroup));
  return groups.map((each) => listed(brokerId, each));
}

const unknownGroup = (id: string): KafkaError => new KafkaError("GROUP_ID_NOT_FOUND", `Group ${id} does not exist.`);

/** @throws KafkaError */
export function coordinatorOf(session: Session, groupId: string): number {
  if (!session.image.topicsByName.has(CONSUMER_OFFSETS)) throw unknownGroup(groupId);
  const leader = leaderOf(session, {
    topic: CONSUMER_OFFSETS,
    partition: session.services.groups.partitionFor(groupId),
  });
  if (leader === NO_LEADER) throw new KafkaError("COORDINATOR_NOT_AVAILABLE");
  return leader;
}

/** @throws KafkaError */
export async function findGroup(session: Session, groupId: string): Promise<ListedGroup> {
  session.require("DESCRIBE", "GROUP", groupId);
  const all = await listGroupsAt(session, coordinatorOf(session, groupId));
  const group = all.find(({ id }) => id === groupId);
  if (group === undefined) throw unknownGroup(groupId);
  return group;
}

/** @throws KafkaError */
export async function membershipOf(session: Session, { id, type, coordinator }: ListedGroup): Promise<Membership> {
  const request = { groups: [id], groupIds: [id], includeAuthorizedOperations: false };
  if (type === "classic") {
    return classicMembership(checked((await session.client.send(coordinator, DescribeGroups, request)).groups[0]));
  }
  if (type === "streams") {
    return streamsMembership(
      checked(
        (
          await session.client.send(coordinator, StreamsGroupDescribe, {
            ...request,
            includeTopologyDescription: false,
          })
        ).groups[0],
      ),
    );
  }
  const { groups } = await (type === "share"
    ? session.client.send(coordinator, ShareGroupDescribe, request)
    : session.client.send(coordinator, ConsumerGroupDescribe, request));
  const { assignorName, members, groupState } = checked(groups[0]);
  return {
    assignor: assignorName || null,
    isReassigning: REBALANCE_STATES.has(groupState),
    members: members.map((each) => {
      const assigned = each.assignment.topicPartitions.flatMap((one) => expand(one.topicName, one.partitions));
      return memberOf(each, (each as { instanceId?: string | null }).instanceId ?? null, assigned);
    }),
  };
}

export const expand = (topic: string, partitions: readonly number[]): TopicPartition[] =>
  partitions.map((partition) => ({ topic, partition }));

function memberOf(
  { memberId, clientId, clientHost }: Record<"memberId" | "clientId" | "clientHost", string>,
  instanceId: string | null,
  assignment: TopicPartition[],
): GroupMember {
  return { id: memberId, instanceId, clientId, host: clientHost.replace(/^\//, ""), assignment };
}

function classicMembership({ protocolType, protocolData, members, groupState }: ClassicGroup): Membership {
  const assigned = (bytes: Uint8Array) => (protocolType === "consumer" ? (readableAssignment(bytes) ?? []) : []);
  return {
    assignor: protocolData || null,
    isReassigning: protocolType === "consumer" && REBALANCE_STATES.has(groupState),
    members: members.map((each) => memberOf(each, each.groupInstanceId, assigned(each.memberAssignment))),
  };
}

/** An active task reads its partition of each source topic of its subtopology. */
function streamsMembership({ topology, members, groupState }: StreamsGroup): Membership {
  const sourcesOf = (id: string): string[] => {
    const found = topology?.subtopologies?.find(({ subtopologyId }) => subtopologyId === id);
    return found === undefined ? [] : [...found.sourceTopics, ...found.repartitionSourceTopics.map(({ name }) => name)];
  };
  return {
    assignor: null,
    isReassigning: REBALANCE_STATES.has(groupState),
    members: members.map((each) => {
      const assigned = each.assignment.activeTasks.flatMap(({ subtopologyId, partitions }) =>
        sourcesOf(subtopologyId).flatMap((topic) => expand(topic, partitions)),
      );
      return memberOf(each, each.instanceId, assigned);
    }),
  };
}

/** A partition that has not started, or has an error, has offset -1. @throws KafkaError */
export async function shareOffsets(session: Session, { id, coordinator }: ListedGroup): Promise<StoredOffset[]> {
  const groups = [{ groupId: id, topics: null }];
  const { topics } = checked((await session.client.send(coordinator, DescribeShareGroupOffsets, { groups })).groups[0]);
  return topics.flatMap(({ topicName: topic, partitions }) =>
    partitions.map(({ partitionIndex: partition, startOffset, lag, errorCode }) => {
      return { topic, partition, offset: errorCode === 0 ? startOffset : -1, ...(lag >= 0 && { lag }) };
    }),
  );
}

/** Of the topics that the caller may describe. @throws KafkaError */
export async function storedOffsets(session: Session, group: ListedGroup): Promise<StoredOffset[]> {
  const { id, type, coordinator } = group;
  if (type === "share") return (await shareOffsets(session, group)).filter(({ offset }) => offset >= 0);
  const response = await session.client.send(coordinator, OffsetFetch, offsetFetchRequest(id, null, false), BY_NAME);
  checked(response.groups[0]);
  return fetchedOffsets(response).map(({ topic, partition, offset }) => ({ topic, partition, offset }));
}
