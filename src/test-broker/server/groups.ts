/** Waits for a consumer group to catch up, and forces it to rebalance. */
import { code } from "../../../protocol/errors.ts";
import { offsetFetch } from "../../broker/apis/09-offset-fetch.ts";
import { findCoordinator } from "../../broker/apis/10-find-coordinator.ts";
import { joinGroup } from "../../broker/apis/11-join-group.ts";
import { leaveGroup } from "../../broker/apis/13-leave-group.ts";
import { describeGroups } from "../../broker/apis/15-describe-groups.ts";
import { consumerGroupDescribe } from "../../broker/apis/69-consumer-group-describe.ts";
import { streamsGroupDescribe } from "../../broker/apis/89-streams-group-describe.ts";
import { describeShareGroupOffsets } from "../../broker/apis/90-describe-share-group-offsets.ts";
import type { Services } from "../../broker/apis/handler/services.ts";
import { decodeAssignment } from "../../client/requests/consumer-protocol.ts";
import { call, eventually, NotYet, succeeded } from "./calls.ts";
import type { TestCluster } from "./cluster.ts";
import type { Faults } from "./faults.ts";
import { recordsFrom } from "./records.ts";
import type { Struct } from "./request-shape.ts";
import { ControlError, type WaitSpec } from "./schemas.ts";
import { topicOf } from "./topics.ts";
import { checkMarkersWritten } from "./transactions.ts";

const GROUP_KEY = 0;
/** The last version with one group and topic names. */
const OFFSET_FETCH_VERSION = 7;

/** The first call creates `__consumer_offsets`. @throws NotYet, KafkaError */
export async function coordinatorOf(cluster: TestCluster, groupId: string): Promise<Services> {
  const request = { key: "", keyType: GROUP_KEY, coordinatorKeys: [groupId] };
  const { nodeId } = succeeded((await call(cluster.anyNode, findCoordinator, request)).coordinators[0]);
  const node = cluster.node(nodeId);
  if (node === undefined) throw new NotYet(`the coordinator, node ${nodeId}, is not running`);
  return node;
}

/** Committed offsets by topic and partition. */
async function offsetsOf(cluster: TestCluster, groupId: string): Promise<Map<string, Map<number, number>>> {
  const request = { groupId, topics: null, groups: [], requireStable: false };
  const coordinator = await coordinatorOf(cluster, groupId);
  const { topics } = succeeded(await call(coordinator, offsetFetch, request, OFFSET_FETCH_VERSION));
  return new Map(
    topics.map(({ name, partitions }) => [
      name,
      new Map(partitions.map(({ partitionIndex, committedOffset }) => [partitionIndex, committedOffset])),
    ]),
  );
}

/** For a share group: by topic and partition, an offset below which all records are finished. Null for any other. */
async function shareOffsetsOf(cluster: TestCluster, groupId: string): Promise<Map<string, Map<number, number>> | null> {
  const coordinator = await coordinatorOf(cluster, groupId);
  const [group] = (await call(coordinator, describeShareGroupOffsets, { groups: [{ groupId, topics: null }] })).groups;
  const isOther = [code("UNSUPPORTED_VERSION"), code("GROUP_ID_NOT_FOUND")].includes(group?.errorCode ?? 0);
  const topics = isOther ? [] : succeeded(group).topics;
  if (topics.length === 0) return null;
  const offsets = new Map<string, Map<number, number>>();
  for (const { topicName, partitions } of topics) {
    const started = partitions.map(succeeded).filter(({ startOffset }) => startOffset >= 0);
    // The stored start offset moves only with the next acknowledgement, but the lag counts what is finished above it.
    const finished = started.map(
      ({ partitionIndex, startOffset, lag }) => [partitionIndex, lag === 0 ? Infinity : startOffset] as const,
    );
    offsets.set(topicName, new Map(finished));
  }
  return offsets;
}

/** So that a test's first consumer does not back off while the offsets topic is created. */
export async function prepareCoordinator(cluster: TestCluster): Promise<void> {
  await eventually("create __consumer_offsets", () => offsetsOf(cluster, "any"));
}

/** Caught up: no record lies at or after the committed offset. Markers and aborted records do not count. */
export function waitForGroup(cluster: TestCluster, { groupId, topics, timeoutMs }: WaitSpec): Promise<void> {
  const attempt = async (): Promise<void> => {
    const offsets = (await shareOffsetsOf(cluster, groupId)) ?? (await offsetsOf(cluster, groupId));
    // After the offsets: the transaction that has committed them may have written to a repartition topic.
    await checkMarkersWritten(cluster);
    if (topics === undefined && offsets.size === 0)
      throw new NotYet("it has not committed an offset (waitForGroupReady waits until it can receive)");
    const assigned = (await assignedTopics(cluster, groupId)).filter((name) => cluster.image.topicsByName.has(name));
    for (const topic of topics ?? new Set([...offsets.keys(), ...assigned])) {
      for (const partition of topicOf(cluster, topic).partitions.keys()) {
        const committed = offsets.get(topic)?.get(partition);
        if (committed === Infinity) continue;
        const spec = { topic, partition, uncommitted: false, encoding: "base64" } as const;
        for await (const { offset } of recordsFrom(cluster, spec, committed ?? 0)) {
          const hint =
            committed === undefined ? " (a consumer that starts at the latest offset skips earlier records)" : "";
          throw new NotYet(`it has not committed offset ${offset} of ${topic}-${partition}${hint}`);
        }
      }
    }
  };
  return eventually(`wait for group ${groupId}`, attempt, timeoutMs);
}

async function assignedTopics(cluster: TestCluster, groupId: string): Promise<string[]> {
  const node = await coordinatorOf(cluster, groupId);
  const group = await consumerProtocolGroup(node, groupId);
  if (group !== null)
    return group.members.flatMap((member) => member.assignment.topicPartitions.map((each) => each.topicName));
  const subtopologies = (await streamsGroup(node, groupId))?.topology?.subtopologies;
  if (subtopologies)
    return subtopologies.flatMap((each) => [
      ...each.sourceTopics,
      ...each.repartitionSourceTopics.map(({ name }) => name),
    ]);
  const [classic] = (await call(node, describeGroups, { groups: [groupId], includeAuthorizedOperations: false }))
    .groups;
  if (classic?.protocolType !== "consumer") return [];
  return classic.members.flatMap(({ memberAssignment }) =>
    decodeAssignment(memberAssignment).map(({ topic }) => topic),
  );
}

/** Null for a classic or unknown group. @throws KafkaError */
export async function consumerProtocolGroup(node: Services, groupId: string) {
  const request = { groupIds: [groupId], includeAuthorizedOperations: false };
  const [group] = (await call(node, consumerGroupDescribe, request)).groups;
  const isDisabled = group?.errorCode === code("UNSUPPORTED_VERSION");
  return isDisabled || group?.errorCode === code("GROUP_ID_NOT_FOUND") ? null : succeeded(group);
}

export async function streamsGroup(node: Services, groupId: string) {
  const request = { groupIds: [groupId], includeAuthorizedOperations: false, includeTopologyDescription: false };
  const [group] = (await call(node, streamsGroupDescribe, request)).groups;
  const isDisabled = group?.errorCode === code("UNSUPPORTED_VERSION");
  return isDisabled || group?.errorCode === code("GROUP_ID_NOT_FOUND") ? null : succeeded(group);
}

/** The members rejoin after their next heartbeat. */
export function rebalance(cluster: TestCluster, faults: Faults, groupId: string): Promise<void> {
  return eventually(`rebalance group ${groupId}`, async () => {
    const node = await coordinatorOf(cluster, groupId);
    const ofConsumers = await consumerProtocolGroup(node, groupId);
    const group = ofConsumers ?? (await streamsGroup(node, groupId));
    if (group === null) return joinAndLeave(node, groupId);
    const api = ofConsumers === null ? "StreamsGroupHeartbeat" : "ConsumerGroupHeartbeat";
    const { members } = group;
    if (members.length === 0) throw noMembers(groupId);
    // These protocols have no group-wide barrier: each member is fenced, loses its partitions and rejoins.
    for (const { memberId } of members) {
      const isOfMember = (request: Struct): boolean => request.groupId === groupId && request.memberId === memberId;
      faults.add({ api, error: "FENCED_MEMBER_EPOCH", times: 1 }, isOfMember);
    }
  });
}

const noMembers = (groupId: string): Error => new ControlError(`Group ${groupId} has no members to rebalance`);

/** The classic protocol: a member that comes and goes makes all others rejoin. */
async function joinAndLeave(node: Services, groupId: string): Promise<void> {
  const [found] = (await call(node, describeGroups, { groups: [groupId], includeAuthorizedOperations: false })).groups;
  if (found?.errorCode === code("GROUP_ID_NOT_FOUND")) throw noMembers(groupId);
  const { members, groupState, protocolType, protocolData } = succeeded(found);
  if (members[0] === undefined) throw noMembers(groupId);
  if (groupState !== "Stable") throw new NotYet(`it is in state ${groupState}`);
  const timeoutMs = node.config.get("group.min.session.timeout.ms");
  const protocols = [{ name: protocolData, metadata: members[0].memberMetadata }];
  const common = { groupId, groupInstanceId: null, protocolType, protocols, reason: "forced by a test" };
  const join = { ...common, sessionTimeoutMs: timeoutMs, rebalanceTimeoutMs: timeoutMs };
  const first = await call(node, joinGroup, { ...join, memberId: "" });
  if (first.errorCode !== code("MEMBER_ID_REQUIRED")) succeeded(first);
  const joined = call(node, joinGroup, { ...join, memberId: first.memberId });
  const leaving = [{ memberId: first.memberId, groupInstanceId: null, reason: common.reason }];
  succeeded(await call(node, leaveGroup, { groupId, memberId: "", members: leaving }));
  await joined;
}
