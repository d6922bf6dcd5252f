/** Describing share groups, and reading, changing and deleting their start offsets. */
import type { KafkaError } from "../../../protocol/errors.ts";
import { AlterShareGroupOffsets } from "../../../protocol/generated/alter-share-group-offsets.ts";
import { DeleteShareGroupOffsets } from "../../../protocol/generated/delete-share-group-offsets.ts";
import {
  DescribeShareGroupOffsets,
  type DescribeShareGroupOffsetsResponse,
} from "../../../protocol/generated/describe-share-group-offsets.ts";
import { type DescribedGroup, ShareGroupDescribe } from "../../../protocol/generated/share-group-describe.ts";
import type { Client, ClusterNode } from "../client.ts";
import { ClientError, check, failureOf } from "../errors.ts";
import { byTopic } from "../topic-partitions.ts";
import { askCoordinator } from "./groups.ts";
import type { TopicPartition } from "./topics.ts";

export type ShareGroupDescription = DescribedGroup & { readonly coordinator: ClusterNode };

/** Each figure is null if the share partition has not started. */
export interface ShareOffset extends TopicPartition {
  readonly startOffset: number | null;
  readonly leaderEpoch: number | null;
  readonly lag: number | null;
}

/** @throws KafkaError GROUP_ID_NOT_FOUND */
export function describeShareGroup(client: Client, groupId: string): Promise<ShareGroupDescription> {
  return askCoordinator(client, groupId, async (coordinator) => {
    const request = { groupIds: [groupId], includeAuthorizedOperations: false };
    const [group] = (await client.send(coordinator, ShareGroupDescribe, request)).groups;
    if (group === undefined) throw new ClientError(`The coordinator did not describe group ${groupId}.`);
    check(group);
    return { ...group, coordinator };
  });
}

export function shareGroupOffsets(client: Client, groupId: string): Promise<ShareOffset[]> {
  return askCoordinator(client, groupId, async (coordinator) => {
    const request = { groups: [{ groupId, topics: null }] };
    const { groups } = await client.send(coordinator, DescribeShareGroupOffsets, request);
    groups.forEach(check);
    return groups.flatMap(shareOffsetsIn);
  });
}

/** @throws KafkaError of a partition */
export function shareOffsetsIn({ topics }: DescribeShareGroupOffsetsResponse["groups"][number]): ShareOffset[] {
  return topics.flatMap(({ topicName: topic, partitions }) =>
    partitions.map((each) => {
      check(each);
      const known = (value: number): number | null => (each.startOffset < 0 || value < 0 ? null : value);
      const figures = { startOffset: known(each.startOffset), leaderEpoch: known(each.leaderEpoch) };
      return { topic, partition: each.partitionIndex, ...figures, lag: known(each.lag) };
    }),
  );
}

/** The group must be empty. */
export function alterShareGroupOffsets(
  client: Client,
  groupId: string,
  offsets: readonly (TopicPartition & { readonly offset: number })[],
): Promise<void> {
  const topics = byTopic(offsets, (topicName, own) => ({
    topicName,
    partitions: own.map(({ partition, offset }) => ({ partitionIndex: partition, startOffset: offset })),
  }));
  return askCoordinator(client, groupId, async (coordinator) => {
    const response = await client.send(coordinator, AlterShareGroupOffsets, { groupId, topics });
    check(response);
    for (const { partitions } of response.responses) partitions.forEach(check);
  });
}

/** Resolves with the result of each topic; null is success. @throws KafkaError if the whole request fails */
export function deleteShareGroupOffsets(
  client: Client,
  groupId: string,
  topics: readonly string[],
): Promise<Map<string, KafkaError | null>> {
  return askCoordinator(client, groupId, async (coordinator) => {
    const request = { groupId, topics: topics.map((topicName) => ({ topicName })) };
    const response = await client.send(coordinator, DeleteShareGroupOffsets, request);
    check(response);
    return new Map(response.responses.map((each) => [each.topicName, failureOf(each)]));
  });
}
