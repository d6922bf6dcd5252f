/**
 * Waits until a group receives whatever is written next. A stable group is not enough: a consumer that starts at the
 * end looks that offset up after it has its assignment, and skips what is written in between. Its first fetch shows
 * that it has a position.
 */
import { describeGroups } from "../../broker/apis/15-describe-groups.ts";
import { listGroups } from "../../broker/apis/16-list-groups.ts";
import { shareGroupDescribe } from "../../broker/apis/77-share-group-describe.ts";
import { describeShareGroupOffsets } from "../../broker/apis/90-describe-share-group-offsets.ts";
import type { Services } from "../../broker/apis/handler/services.ts";
import { decodeAssignment } from "../../client/requests/consumer-protocol.ts";
import { call, eventually, NotYet, succeeded } from "./calls.ts";
import type { TestCluster } from "./cluster.ts";
import { consumerProtocolGroup, coordinatorOf, streamsGroup } from "./groups.ts";
import type { RequestFacts } from "./request-shape.ts";
import { ControlError, type ReadySpec } from "./schemas.ts";

/** Each is called for every Fetch request of a client, with all partitions of its fetch session. */
export type FetchObservers = Set<(fetch: RequestFacts, connectionId: string) => void>;

interface GroupMember {
  readonly memberId: string;
  readonly clientId: string;
  /** As `topic-partition`. */
  readonly partitions: readonly string[];
}

interface ListedGroup {
  readonly groupId: string;
  readonly groupType: string;
  readonly groupState: string;
  readonly coordinator: Services;
}

type OtherMember = GroupMember & Pick<ListedGroup, "groupId" | "groupState">;

const readerOf = (clientId: string, partition: string): string => `${partition} ${clientId}`;

export async function waitForGroupReady(
  cluster: TestCluster,
  observers: FetchObservers,
  spec: ReadySpec,
): Promise<void> {
  /** By client id and partition, the connections that have fetched since the groups got their present assignments. */
  const fetchers = new Map<string, Set<string>>();
  let assignment = "";
  const observe = ({ clientId, topicPartitions }: RequestFacts, connectionId: string): void => {
    for (const { topic, partition } of topicPartitions) {
      fetchers.getOrInsert(readerOf(clientId, `${topic}-${partition}`), new Set()).add(connectionId);
    }
  };
  const attempt = async (): Promise<void> => {
    const previous = assignment;
    assignment = "";
    await coordinatorOf(cluster, spec.groupId);
    const groups = await allGroups(cluster);
    const group = groups.find(({ groupId }) => groupId === spec.groupId);
    if (group === undefined) throw new NotYet("no consumer has joined it");
    if (group.groupState !== "Stable") throw new NotYet(`it is in state ${group.groupState}`);
    const members = await membersOf(group);
    if (members.length < spec.members) throw new NotYet(`it has ${members.length} of ${spec.members} members`);
    if (group.groupType === "streams") {
      // Its members get tasks instead of partitions, and by default start at the beginning.
      if (spec.topics === undefined) return;
      throw new ControlError(`Group ${spec.groupId} is a streams group, for which the option topics is not supported`);
    }
    checkAssigned(cluster, members, spec.topics);
    const awaited = members.map((member) => withTopics(member, spec.topics));
    if (group.groupType === "share") return checkStartOffsets(group, awaited);
    const others = await rivalsOf(group, awaited, groups);
    // The fetches of a rival that has left must not count as this group's.
    assignment = JSON.stringify([members, others]);
    if (assignment !== previous) fetchers.clear();
    checkFetched(awaited, others, fetchers);
  };
  observers.add(observe);
  try {
    await eventually(`wait until group ${spec.groupId} is ready`, attempt, spec.timeoutMs);
  } finally {
    observers.delete(observe);
  }
}

async function allGroups(cluster: TestCluster): Promise<ListedGroup[]> {
  const listed: ListedGroup[] = [];
  for (const coordinator of cluster.running) {
    const { groups } = succeeded(await call(coordinator, listGroups, { statesFilter: [], typesFilter: [] }));
    listed.push(...groups.map((group) => ({ ...group, coordinator })));
  }
  return listed;
}

async function membersOf({ groupId, groupType, coordinator }: ListedGroup): Promise<GroupMember[]> {
  const request = { groups: [groupId], groupIds: [groupId], includeAuthorizedOperations: false };
  if (groupType === "streams") {
    const { members = [] } = (await streamsGroup(coordinator, groupId)) ?? {};
    return members.map(({ memberId, clientId }) => ({ memberId, clientId, partitions: [] }));
  }
  if (groupType === "classic") {
    const { members = [], protocolType } = (await call(coordinator, describeGroups, request)).groups[0] ?? {};
    return members.map(({ memberId, clientId, memberAssignment }) => {
      const assigned = protocolType === "consumer" ? decodeAssignment(memberAssignment) : [];
      return { memberId, clientId, partitions: assigned.map(({ topic, partition }) => `${topic}-${partition}`) };
    });
  }
  const group =
    groupType === "share"
      ? (await call(coordinator, shareGroupDescribe, request)).groups[0]
      : await consumerProtocolGroup(coordinator, groupId);
  return (group?.members ?? []).map(({ memberId, clientId, assignment }) => ({
    memberId,
    clientId,
    partitions: assignment.topicPartitions.flatMap((each) => each.partitions.map((at) => `${each.topicName}-${at}`)),
  }));
}

function withTopics(member: GroupMember, topics: ReadySpec["topics"]): GroupMember {
  if (topics === undefined || topics.length === 0) return member;
  return { ...member, partitions: member.partitions.filter((each) => topics.includes(each.replace(/-\d+$/, ""))) };
}

function checkAssigned(cluster: TestCluster, members: readonly GroupMember[], topics: ReadySpec["topics"]): void {
  const assigned = new Set(members.flatMap(({ partitions }) => partitions));
  if (assigned.size === 0) throw new NotYet("it has no partitions");
  for (const topic of topics ?? []) {
    const partitions = cluster.image.topicsByName.get(topic)?.partitions;
    if (partitions === undefined) throw new NotYet(`topic ${topic} does not exist`);
    const missing = [...partitions.keys()].find((partition) => !assigned.has(`${topic}-${partition}`));
    if (missing !== undefined) throw new NotYet(`${topic}-${missing} is not assigned`);
  }
}

/** A share group's position is on the broker, which stores it at the first fetch. */
async function checkStartOffsets(
  { groupId, coordinator }: ListedGroup,
  members: readonly GroupMember[],
): Promise<void> {
  const { groups } = await call(coordinator, describeShareGroupOffsets, { groups: [{ groupId, topics: null }] });
  const started = succeeded(groups[0]).topics.flatMap(({ topicName, partitions }) =>
    partitions.filter(({ startOffset }) => startOffset >= 0).map((each) => `${topicName}-${each.partitionIndex}`),
  );
  const missing = members.flatMap(({ partitions }) => partitions).find((each) => !started.includes(each));
  if (missing !== undefined) throw new NotYet(`it has not fetched ${missing}`);
}

/** While a group rebalances, its assignment is not known. */
const mayFetchAs = (other: OtherMember, clientId: string, partition: string): boolean =>
  other.clientId === clientId && (other.groupState !== "Stable" || other.partitions.includes(partition));

/** The members of other groups whose fetches look like those of `members`. */
async function rivalsOf(
  group: ListedGroup,
  members: readonly GroupMember[],
  groups: readonly ListedGroup[],
): Promise<OtherMember[]> {
  const others: OtherMember[] = [];
  for (const other of groups) {
    if (other === group || other.groupState === "Empty" || ["share", "streams"].includes(other.groupType)) continue;
    const { groupId, groupState } = other;
    for (const member of await membersOf(other)) others.push({ ...member, groupId, groupState });
  }
  return others.filter((other) =>
    members.some(({ clientId, partitions }) => partitions.some((each) => mayFetchAs(other, clientId, each))),
  );
}

/**
 * A fetch names its client id, but not its group, and all consumers of kafkajs have the same client id by default. So
 * if three groups read a partition under one client id, three connections must have fetched it.
 */
function checkFetched(
  members: readonly GroupMember[],
  others: readonly OtherMember[],
  fetchers: ReadonlyMap<string, ReadonlySet<string>>,
): void {
  for (const { clientId, partitions } of members) {
    for (const partition of partitions) {
      const fetched = fetchers.get(readerOf(clientId, partition))?.size ?? 0;
      if (fetched === 0) throw new NotYet(`it has not fetched ${partition}`);
      const rivals = others.filter((each) => mayFetchAs(each, clientId, partition));
      if (fetched > rivals.length) continue;
      throw new NotYet(
        `either it or group ${rivals[0]?.groupId} has not fetched ${partition}; give them different client ids to tell them apart`,
      );
    }
  }
}
