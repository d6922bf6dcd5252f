/** The groups' offsets by topic, for warnings and previews. It lacks the topics that ACLs hide from this broker. */

import { NameMap } from "../../../../base/name-map.ts";
import { inParallel } from "../../../../base/parallel.ts";
import { Slices } from "../../../../base/slices.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import type { Services } from "../../../broker/apis/handler/services.ts";
import type { Peers } from "../../../broker/internode/peers.ts";
import { NO_LEADER } from "../../../broker/metadata/image.ts";
import { CONSUMER_OFFSETS } from "../../../broker/metadata/topic-names.ts";
import { offsetsAtCoordinator } from "../../../client/admin/many-groups.ts";
import type { TopicReader, TopicReaders } from "../../space/unread.ts";
import { listGroupsAt, type StoredOffset, shareOffsets } from "./groups.ts";
import { Session } from "./session.ts";

const GROUPS_AT_ONCE = 16;

/** @throws KafkaError */
export async function findReaders(services: Services, peers: Peers): Promise<TopicReaders> {
  const session = Session.own(services, peers);
  const { topicsByName } = services.image();
  const readers = new NameMap<TopicReader[]>();
  const slices = new Slices(services.clock, "finding the readers of topics");
  for (const [nodeId, probes] of probesByCoordinator(services)) {
    // A broker lists no groups of a partition that it does not lead yet, or no longer, and reports no error for that.
    // OffsetFetch does, so one group id of each partition is fetched before the list and after it.
    await offsetsAt(session, nodeId, probes);
    const groups = await listGroupsAt(session, nodeId);
    const ids = groups.flatMap(({ id, type }) => (type === "share" ? [] : id));
    const committed = await offsetsAt(session, nodeId, [...new Set([...ids, ...probes])]);
    await inParallel(groups, GROUPS_AT_ONCE, async (group) => {
      const isShareGroup = group.type === "share";
      const stored = isShareGroup ? await shareOffsets(session, group) : (committed.get(group.id) ?? []);
      const byTopic = Map.groupBy(stored, ({ topic }) => topic);
      for (const topic of byTopic.keys()) {
        const topicId = topicsByName.get(topic)?.id;
        if (topicId === undefined) continue;
        const known = byTopic.get(topic)?.filter(({ offset }) => offset >= 0);
        const offsets = new Map(known?.map(({ partition, offset }) => [partition, offset]));
        readers.getOrInsertComputed(topicId, () => []).push({ group: group.id, offsets });
      }
      if (slices.isOver()) await slices.next();
    });
  }
  return readers;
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

/** A group id for each partition of `__consumer_offsets`, by the partition's leader. */
function probesByCoordinator({ image, groups }: Services): Map<number, string[]> {
  const left = new Map(image().topicsByName.get(CONSUMER_OFFSETS)?.partitions.entries());
  const probes = new Map<number, string[]>();
  // The hashes of these ids are consecutive, so they cover the partitions that coordinators use.
  for (let n = 0, count = left.size; n < count; n++) {
    const id = `probe${String.fromCharCode(0x100 + n)}`;
    const partition = groups.partitionFor(id);
    const leader = left.get(partition)?.leader;
    if (leader === undefined) continue;
    if (leader === NO_LEADER)
      throw new KafkaError("COORDINATOR_NOT_AVAILABLE", `${CONSUMER_OFFSETS}-${partition} has no leader.`);
    left.delete(partition);
    probes.set(leader, [...(probes.get(leader) ?? []), id]);
  }
  return probes;
}
