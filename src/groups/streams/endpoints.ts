/** Which instance of an application can be asked for which part of its state (interactive queries, KIP-535). */
import { distinct, NameMap } from "../../../base/name-map.ts";
import type { EndpointToPartitions, TopicPartition } from "../../../protocol/generated/streams-group-heartbeat.ts";
import type { GroupTopics } from "../topics.ts";
import type { ConfiguredTopology } from "./configure.ts";
import type { StreamsGroup } from "./group.ts";
import type { StreamsMember } from "./member.ts";
import { type ActiveTasks, listTasks, type OwnedTasks, type Tasks } from "./tasks.ts";
import { inputsOf } from "./topology.ts";

/** Of all members that have an endpoint: `member` as it is now, the others as the group has them. */
export function endpointsOf(group: StreamsGroup, member: StreamsMember, topics: GroupTopics): EndpointToPartitions[] {
  const others = [...group.members.values()].filter(({ memberId }) => memberId !== member.memberId);
  const endpoints: EndpointToPartitions[] = [];
  for (const { metadata, owned } of [...others, member]) {
    if (metadata.userEndpoint === null) continue;
    endpoints.push({ userEndpoint: metadata.userEndpoint, ...placesOf(group, owned, topics) });
  }
  return endpoints;
}

type Places = Pick<EndpointToPartitions, "activePartitions" | "standbyPartitions">;

/** While a group rebalances each member asks for all: what one has is looked up once for each of its assignments. */
const known = new WeakMap<ConfiguredTopology, WeakMap<OwnedTasks, Places>>();

function placesOf({ memory: { configured } }: StreamsGroup, owned: OwnedTasks, topics: GroupTopics): Places {
  if (configured === null) return { activePartitions: [], standbyPartitions: [] };
  const byOwned = known.get(configured) ?? new WeakMap<OwnedTasks, Places>();
  known.set(configured, byOwned);
  let places = byOwned.get(owned);
  if (places === undefined) {
    places = {
      activePartitions: partitionsOf(configured, owned.active, topics),
      standbyPartitions: partitionsOf(configured, copiesOf(owned), topics),
    };
    byOwned.set(owned, places);
  }
  return places;
}

function copiesOf({ standby, warmup }: OwnedTasks): Tasks {
  const copies = new NameMap(standby);
  for (const [id, partitions] of warmup) copies.set(id, partitions.union(standby.get(id) ?? new Set()));
  return copies;
}

/**
 * The partitions that the tasks read. Where the topics do not fit the tasks any more Kafka fails here; what is told is
 * what there is, and the member learns from the status what is wrong.
 */
function partitionsOf(
  { subtopologies }: ConfiguredTopology,
  tasks: Tasks | ActiveTasks,
  topics: GroupTopics,
): TopicPartition[] {
  const found: TopicPartition[] = [];
  for (const { subtopologyId, partitions } of listTasks(tasks)) {
    const configured = subtopologies?.get(subtopologyId);
    for (const topic of configured === undefined ? [] : distinct(inputsOf(configured.subtopology))) {
      const count = topics.byName(topic)?.partitions.size ?? 0;
      // A topic may have fewer partitions than there are tasks.
      const existing = partitions.filter((partition) => partition < count);
      if (existing.length > 0) found.push({ topic, partitions: existing });
    }
  }
  return found;
}
