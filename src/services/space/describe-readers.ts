/**
 * What one broker knows about the readers of some topics. Kafka's own requests will not do: they leave out what ACLs
 * hide or a coordinator has not loaded, without an error, and they show no reader without a group.
 */
import { inParallel } from "../../../base/parallel.ts";
import { inSlices, mapFew } from "../../../base/slices.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { newDescribeReaders } from "../../../protocol/generated/own/describe-readers.ts";
import type { Message } from "../../../protocol/message.ts";
import type { Reply } from "../../../protocol/own/messages/json-reply.ts";
import type { ReadingGroup } from "../../broker/groups/topic-readers.ts";
import type { SpaceHost } from "./host.ts";
import { replicasWhere } from "./replicas.ts";

const WORK = "finding the readers of topics";
const SHARE_GROUPS_AT_ONCE = 16;

export interface ReadersRequest {
  readonly topicIds: readonly string[];
  /** Of `__consumer_offsets`. The broker must serve all of them. */
  readonly offsetsPartitions: readonly number[];
}

export interface ConsumerPosition {
  /** "id/host" */
  readonly client: string;
  readonly offset: number;
}

export interface ReplicaReaders {
  /** "orders-0" */
  readonly name: string;
  readonly isLeader: boolean;
  /** Null while some consumers may not have fetched here yet. */
  readonly positions: readonly ConsumerPosition[] | null;
}

export interface BrokerReaders {
  readonly groups: readonly ReadingGroup[];
  readonly replicas: readonly ReplicaReaders[];
}

export const DescribeReaders: Message<ReadersRequest, Reply> = newDescribeReaders();

/** @throws KafkaError rather than leave a reader out */
export async function describeReaders(services: SpaceHost, request: ReadersRequest): Promise<BrokerReaders> {
  const { clock } = services;
  if (!Array.isArray(request?.topicIds) || !Array.isArray(request.offsetsPartitions))
    throw new KafkaError("INVALID_REQUEST", "DescribeReaders needs the lists topicIds and offsetsPartitions.");
  const topics = topicNamesOf(services, request.topicIds);
  const found: ReadingGroup[][] = [];
  for (const partition of request.offsetsPartitions)
    found.push(await inSlices(clock, WORK, services.groups.readingGroups(partition, topics)));
  const groups = await withShareOffsets(services, found.flat());
  const topicIds = new Set(request.topicIds);
  const steps = mapFew(await replicasWhere(services, ({ topicId }) => topicIds.has(topicId)), (replica) => {
    const consumers = replica.watchConsumers().current();
    const positions = consumers.map(({ client, offset }) => ({ client, offset }));
    const isComplete = clock.ticksMs() >= replica.consumersKnownFromMs;
    return { name: replica.name, isLeader: replica.isLeader, positions: isComplete ? positions : null };
  });
  return { groups, replicas: await inSlices(clock, WORK, steps) };
}

export function topicNamesOf({ image }: SpaceHost, topicIds: readonly string[]): string[] {
  return topicIds.map((id) => {
    const topic = image().topicsById.get(id);
    if (topic === undefined) throw new KafkaError("UNKNOWN_TOPIC_ID");
    return topic.name;
  });
}

export async function withShareOffsets(services: SpaceHost, groups: readonly ReadingGroup[]): Promise<ReadingGroup[]> {
  const { share = [], other = [] } = Object.groupBy(groups, ({ isShare }) => (isShare ? "share" : "other"));
  await inParallel(share, SHARE_GROUPS_AT_ONCE, async (each) => {
    other.push({ ...each, offsets: await shareStartOffsets(services, each) });
  });
  return other;
}

/** A partition with an error gets no offset, so the group holds all of it. */
async function shareStartOffsets(
  { image, sharePersister }: SpaceHost,
  { group, topic }: ReadingGroup,
): Promise<ReadingGroup["offsets"]> {
  const found = image().topicsByName.get(topic);
  if (found === undefined) return [];
  const partitions = Array.from(found.partitions.keys(), (partition) => ({ partition, leaderEpoch: -1 }));
  const { results } = await sharePersister.readSummary({ groupId: group, topics: [{ topicId: found.id, partitions }] });
  return results
    .flatMap((each) => each.partitions)
    .filter(({ errorCode, startOffset }) => errorCode === 0 && startOffset >= 0)
    .map(({ partition, startOffset }) => [partition, startOffset] as const);
}
