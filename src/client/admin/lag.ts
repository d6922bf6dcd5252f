/** The lags of groups of any type. The number of requests grows only with every few hundred groups. */
import { compareText } from "../../../base/compare-text.ts";
import { NameMap } from "../../../base/name-map.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { ConsumerGroupDescribe } from "../../../protocol/generated/consumer-group-describe.ts";
import { DescribeGroups } from "../../../protocol/generated/describe-groups.ts";
import { DescribeShareGroupOffsets } from "../../../protocol/generated/describe-share-group-offsets.ts";
import type { ListedGroup } from "../../../protocol/generated/list-groups.ts";
import type { Client } from "../client.ts";
import { failureOf } from "../errors.ts";
import { findLeaders } from "../partition-leaders.ts";
import { readableAssignment } from "../requests/consumer-protocol.ts";
import { partitionName } from "../topic-partitions.ts";
import { assignedPartitions } from "./groups.ts";
import { lagAt, lagSum } from "./lag-rules.ts";
import { listOffsets, offsetTimes } from "./leaders.ts";
import { askCoordinators, committedOffsetsOf, type OnGroupFailure } from "./many-groups.ts";
import { shareOffsetsIn } from "./share-groups.ts";
import type { TopicPartition } from "./topics.ts";

export interface PartitionLag extends TopicPartition {
  /** Null if the group has committed none. */
  readonly offset: number | null;
  /** Null while the partition is offline. */
  readonly endOffset: number | null;
  /** Null without one of those two, or if the offset is beyond the end. */
  readonly lag: number | null;
}

export interface GroupLag {
  readonly group: string;
  readonly type: string;
  readonly state: string;
  /** Of the partitions with an offset. Null if there is none, or if a part of it is unknown. */
  readonly lag: number | null;
  readonly problem: string | null;
  /** All partitions of the topics that it reads. */
  readonly partitions: readonly PartitionLag[];
}

type Stored = TopicPartition & { readonly offset: number | null; readonly lag?: number | null };
type Named = Pick<GroupLag, "group" | "type" | "state">;

export async function groupLags(client: Client, listed: readonly ListedGroup[]): Promise<GroupLag[]> {
  const groups = listed.map(({ groupId, groupType, groupState }): Named => {
    return { group: groupId, type: groupType.toLowerCase() || "classic", state: groupState || "Unknown" };
  });
  const problems = new NameMap<string>();
  const onFailure: OnGroupFailure = (groupId, failure) => {
    if (!(failure instanceof KafkaError)) throw failure;
    problems.set(groupId, failure.message);
  };
  const idsOf = (isShare: boolean): string[] =>
    groups.filter(({ type }) => (type === "share") === isShare).map(({ group }) => group);
  const [committed, shared, assigned] = await Promise.all([
    committedOffsetsOf(client, idsOf(false), onFailure),
    shareOffsetsOf(client, idsOf(true), onFailure),
    assignmentsOf(client, groups),
  ]);
  const storedOf = (id: string): readonly Stored[] => committed.get(id) ?? shared.get(id) ?? [];
  const topicsOf = (id: string): string[] => [
    ...new Set([...storedOf(id), ...(assigned.get(id) ?? [])].map(({ topic }) => topic)),
  ];
  const ends = await endOffsetsOf(client, [...new Set(groups.flatMap(({ group }) => topicsOf(group)))]);
  return groups.map((named) => {
    const problem = problems.get(named.group);
    if (problem !== undefined) return { ...named, lag: null, problem, partitions: [] };
    const byName = new Map(storedOf(named.group).map((each) => [partitionName(each), each]));
    const all = topicsOf(named.group)
      .sort(compareText)
      .flatMap((topic) => ends.get(topic) ?? []);
    const partitions = all.map(({ topic, partition, endOffset }) => {
      const { offset = null, lag = null } = byName.get(partitionName({ topic, partition })) ?? {};
      return { topic, partition, offset, endOffset, lag: offset === null ? null : lagAt({ offset, lag }, endOffset) };
    });
    const counted = partitions.filter(({ offset }) => offset !== null);
    const offline = counted.find(({ endOffset }) => endOffset === null);
    return {
      ...named,
      lag: lagSum(counted),
      problem: offline ? `Partition ${partitionName(offline)} is offline.` : null,
      partitions,
    };
  });
}

function shareOffsetsOf(client: Client, ids: string[], onFailure: OnGroupFailure): Promise<Map<string, Stored[]>> {
  return askCoordinators<Stored[]>(client, ids, onFailure, async (coordinator, own) => {
    const request = { groups: own.map((groupId) => ({ groupId, topics: null })) };
    const { groups } = await client.send(coordinator, DescribeShareGroupOffsets, request);
    return groups.map((group) => {
      const failed = [group, ...group.topics.flatMap(({ partitions }) => partitions)].find(
        ({ errorCode }) => errorCode,
      );
      const failure = failed && failureOf(failed);
      return [group.groupId, failure ?? shareOffsetsIn(group).map((each) => ({ ...each, offset: each.startOffset }))];
    });
  });
}

/** They only add the topics without an offset, so a group that cannot be described still has its lag. */
async function assignmentsOf(client: Client, groups: readonly Named[]): Promise<Map<string, TopicPartition[]>> {
  const withMembers = (wanted: string): string[] =>
    groups.filter(({ type, state }) => type === wanted && state !== "Empty").map(({ group }) => group);
  const ignore = (): void => {};
  const [classic, consumer] = await Promise.all([
    askCoordinators<TopicPartition[]>(client, withMembers("classic"), ignore, async (coordinator, ids) => {
      const request = { groups: ids, includeAuthorizedOperations: false };
      return (await client.send(coordinator, DescribeGroups, request)).groups.map(({ groupId, members }) => [
        groupId,
        members.flatMap(({ memberAssignment }) => readableAssignment(memberAssignment) ?? []),
      ]);
    }),
    askCoordinators<TopicPartition[]>(client, withMembers("consumer"), ignore, async (coordinator, groupIds) => {
      const request = { groupIds, includeAuthorizedOperations: false };
      return (await client.send(coordinator, ConsumerGroupDescribe, request)).groups.map(({ groupId, members }) => [
        groupId,
        members.flatMap(({ assignment }) => assignedPartitions(assignment)),
      ]);
    }),
  ]);
  return new Map([...classic, ...consumer]);
}

type PartitionEnd = Pick<PartitionLag, "topic" | "partition" | "endOffset">;

/** By topic. One that does not exist is left out. */
async function endOffsetsOf(client: Client, names: readonly string[]): Promise<Map<string, PartitionEnd[]>> {
  if (names.length === 0) return new Map();
  const { topics } = await client.retry(() => client.metadata(names));
  const all = topics.flatMap(({ name, partitions }) =>
    partitions.map((_, partition) => ({ topic: name as string, partition })),
  );
  const leaderOf = await client.retry(() => findLeaders(client, all));
  const online = all.filter((each) => typeof leaderOf(each) === "number");
  const found = await listOffsets(client, online, offsetTimes.latest);
  const ends = all.map((each) => {
    const end = found.get(partitionName(each));
    return { ...each, endOffset: typeof end === "number" ? end : null };
  });
  return Map.groupBy(ends, ({ topic }) => topic);
}
