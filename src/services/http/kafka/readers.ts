/** The groups' offsets by topic, from Kafka's own requests. They leave out what ACLs hide from this broker. */

import { NameMap } from "../../../../base/name-map.ts";
import { inParallel } from "../../../../base/parallel.ts";
import { eachStep, inSlices, Slices } from "../../../../base/slices.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import type { Services } from "../../../broker/apis/handler/services.ts";
import type { ReadingGroup } from "../../../broker/groups/topic-readers.ts";
import type { Peers } from "../../../broker/internode/peers.ts";
import { NO_LEADER } from "../../../broker/metadata/image.ts";
import { CONSUMER_OFFSETS } from "../../../broker/metadata/topic-names.ts";
import { offsetsAtCoordinator } from "../../../client/admin/many-groups.ts";
import type { TopicReader, TopicReaders } from "../../space/unread.ts";
import { type ListedGroup, listGroupsAt, membershipOf, type StoredOffset, shareOffsets } from "./groups.ts";
import { latestPosition } from "./lag.ts";
import { LATEST, listOffsets } from "./partitions.ts";
import { Session } from "./session.ts";

const GROUPS_AT_ONCE = 16;
const WORK = "finding the readers of topics";

/** For warnings and previews. @throws KafkaError */
export async function findReaders(services: Services, peers: Peers): Promise<TopicReaders> {
  const session = Session.own(services, peers);
  const { topicsByName } = services.image();
  const found: { group: ListedGroup; topicId: string; stored: StoredOffset[] }[] = [];
  const partitions = topicsByName.get(CONSUMER_OFFSETS)?.partitions.entries() ?? [];
  for (const [nodeId, led] of Map.groupBy(partitions, ([, { leader }]) => leader)) {
    const offsetsPartitions = led.map(([partition]) => partition);
    if (nodeId === NO_LEADER)
      throw new KafkaError("COORDINATOR_NOT_AVAILABLE", `${CONSUMER_OFFSETS}-${offsetsPartitions[0]} has no leader.`);
    await forEachGroupAt(session, nodeId, offsetsPartitions, async (group, byTopic) => {
      for (const [topic, stored] of byTopic) {
        const topicId = topicsByName.get(topic)?.id;
        if (topicId !== undefined) found.push({ group, topicId, stored: stored.filter(({ offset }) => offset >= 0) });
      }
    });
  }
  // No record that a share group has acknowledged may count as unread, and its position follows from the log's end.
  const shared = found.flatMap(({ group, stored }) => (group.type === "share" ? stored : []));
  const ends = await listOffsets(session, shared, LATEST);
  const readers = new NameMap<TopicReader[]>();
  const steps = eachStep(found, ({ group, topicId, stored }) => {
    const offsets = new Map(stored.map((each) => [each.partition, latestPosition(each, ends.get(each))]));
    readers.getOrInsertComputed(topicId, () => []).push({ group: group.id, offsets });
  });
  await inSlices(services.clock, WORK, steps);
  return readers;
}

/** Also the groups that have committed nothing yet. @throws KafkaError */
export async function readingGroupsAt(
  services: Services,
  peers: Peers,
  brokerId: number,
  offsetsPartitions: readonly number[],
  topics: readonly string[],
): Promise<ReadingGroup[]> {
  const session = Session.own(services, peers);
  const found: ReadingGroup[] = [];
  await forEachGroupAt(session, brokerId, offsetsPartitions, async (group, byTopic) => {
    const { members = [], isReassigning = false } = group.state === "Empty" ? {} : await membershipOf(session, group);
    const facts = { group: group.id, isShare: group.type === "share", hasMembers: group.state !== "Empty" };
    for (const topic of topics) {
      const isAssigned = members.some(({ assignment }) => assignment.some((each) => each.topic === topic));
      if (!isAssigned && !isReassigning && !byTopic.has(topic)) continue;
      found.push({ ...facts, topic, offsets: known(byTopic.get(topic) ?? []) });
    }
  });
  return found;
}

const known = (stored: readonly StoredOffset[]): [partition: number, offset: number][] =>
  stored.filter(({ offset }) => offset >= 0).map(({ partition, offset }) => [partition, offset]);

async function forEachGroupAt(
  session: Session,
  nodeId: number,
  offsetsPartitions: readonly number[],
  visit: (group: ListedGroup, offsetsByTopic: Map<string, StoredOffset[]>) => Promise<void>,
): Promise<void> {
  const slices = new Slices(session.services.clock, WORK);
  // A broker lists no groups of a partition that it does not lead yet, or no longer, and reports no error for that.
  // OffsetFetch does, so one group id of each partition is fetched before the list and after it.
  const probes = groupIdsIn(session.services, offsetsPartitions);
  await offsetsAt(session, nodeId, probes);
  const groups = await listGroupsAt(session, nodeId);
  const ids = groups.flatMap(({ id, type }) => (type === "share" ? [] : id));
  const committed = await offsetsAt(session, nodeId, [...new Set([...ids, ...probes])]);
  await inParallel(groups, GROUPS_AT_ONCE, async (group) => {
    const stored = group.type === "share" ? await shareOffsets(session, group) : (committed.get(group.id) ?? []);
    await visit(
      group,
      Map.groupBy(stored, ({ topic }) => topic),
    );
    if (slices.isOver()) await slices.next();
  });
}

async function offsetsAt(
  session: Session,
  nodeId: number,
  ids: readonly string[],
): Promise<Map<string, StoredOffset[]>> {
  const found = new NameMap<StoredOffset[]>();
  for (const [id, result] of await offsetsAtCoordinator(session.client, nodeId, ids, false)) {
    if (result instanceof KafkaError) throw result;
    found.set(id, result);
  }
  return found;
}

/** A group id for each of these partitions of `__consumer_offsets`. */
function groupIdsIn({ image, groups }: Services, partitions: readonly number[]): string[] {
  const left = new Set(partitions);
  const all = image().topicsByName.get(CONSUMER_OFFSETS)?.partitions.keys() ?? [];
  // The hashes of these ids are consecutive, so they cover the partitions that coordinators use.
  const ids = Array.from(all, (n) => `probe${String.fromCharCode(0x100 + n)}`);
  return ids.filter((id) => left.delete(groups.partitionFor(id)));
}
