/**
 * `committed` and `lag` of the public consumer. Each request has a time limit of its own, because a running consumer's
 * client would otherwise wait until an outage ends.
 */
import { committedOffsets } from "../../admin/groups.ts";
import { allOffsets, listOffsets, offsetTimes } from "../../admin/leaders.ts";
import type { Client } from "../../client.ts";
import { fetchSettings } from "../../consumer/settings.ts";
import { partitionName } from "../../topic-partitions.ts";
import { applicationMetadata } from "../admin/groups.ts";
import { checkTopicPartition, expect, is } from "../options.ts";
import type { CommittedPosition, PartitionLag, TopicPartition } from "../types/consumer.ts";
import type { OwnedPartition } from "./owned-partition.ts";

export async function committedPositions(
  client: Client,
  groupId: string,
  given: readonly TopicPartition[],
): Promise<CommittedPosition[]> {
  const partitions = expect("list of partitions", given, is.array).map((each) =>
    checkTopicPartition(expect("partition", each, is.object)),
  );
  const all = await committedOffsets(client, groupId, { timeoutMs: client.retryTimeoutMs });
  const byName = new Map(all.map((each) => [partitionName(each), each]));
  return partitions.map(({ topic, partition }) => {
    const found = byName.get(partitionName({ topic, partition }));
    const offset = found === undefined ? null : String(found.offset);
    return { topic, partition, offset, metadata: applicationMetadata(found?.metadata ?? "") };
  });
}

/** The ends come from the leaders: that of the last fetch is old if a partition is paused or its handler is slow. */
export async function lagOf(client: Client, owned: readonly OwnedPartition[]): Promise<PartitionLag[]> {
  const { isolationLevel } = fetchSettings(client.properties);
  const list = async (partitions: readonly TopicPartition[], time: number): Promise<Map<string, number>> =>
    allOffsets(await listOffsets(client, partitions, time, isolationLevel, { timeoutMs: client.retryTimeoutMs }));
  const positions = owned.map(({ feed: { topic, partition, position }, nextOffset }) => ({
    topic,
    partition,
    position,
    nextOffset,
  }));
  const starts = await list(
    positions.filter(({ position }) => position === "earliest"),
    offsetTimes.earliest,
  );
  const ends = await list(positions, offsetTimes.latest);
  return positions.map(({ topic, partition, nextOffset }) => {
    const name = partitionName({ topic, partition });
    const end = ends.get(name) as number;
    const offset = nextOffset >= 0 ? nextOffset : (starts.get(name) ?? end);
    return { topic, partition, offset: String(offset), high: String(end), lag: Math.max(0, end - offset) };
  });
}
