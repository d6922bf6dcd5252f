/** Asks every broker for the readers of some topics. An answer that may be incomplete is no permission to delete. */
import { messageOf } from "../../../base/message-of.ts";
import { NameMap } from "../../../base/name-map.ts";
import { eachFew, inSlices, type Steps } from "../../../base/slices.ts";
import { resultOf } from "../../../protocol/own/messages/json-reply.ts";
import type { ReadingGroup } from "../../broker/groups/topic-readers.ts";
import type { Peers } from "../../broker/internode/peers.ts";
import { LISTS_READERS } from "../../broker/metadata/candidates.ts";
import { CONSUMER_OFFSETS } from "../../broker/metadata/topic-names.ts";
import { unfencedBrokerIds } from "../../broker/metadata/topic-view.ts";
import {
  type BrokerReaders,
  DescribeReaders,
  describeReaders,
  type ReplicaReaders,
  topicNamesOf,
  withShareOffsets,
} from "./describe-readers.ts";
import type { SpaceHost } from "./host.ts";
import { groupsOfOlderBroker, type VisibleGroups } from "./older-brokers.ts";

export interface CountedGroup extends Pick<ReadingGroup, "group" | "hasMembers"> {
  /** By partition. */
  readonly offsets: ReadonlyMap<number, number>;
}

export interface ReaderCensus {
  /** By topic. */
  readonly groups: ReadonlyMap<string, readonly CountedGroup[]>;
  /** By partition name. */
  readonly replicas: ReadonlyMap<string, readonly ReplicaReaders[]>;
}

/** @throws unless every active broker and every partition of `__consumer_offsets` is covered */
export async function takeCensus(
  services: SpaceHost,
  peers: Peers,
  visibleGroups: VisibleGroups,
  topicIds: readonly string[],
): Promise<ReaderCensus> {
  const { clock, image, nodeId } = services;
  const asked = new Map(unfencedBrokerIds(image()).map((id): [number, number[]] => [id, []]));
  for (const [partition, { leader }] of image().topicsByName.get(CONSUMER_OFFSETS)?.partitions.entries() ?? []) {
    const led = asked.get(leader);
    if (led === undefined) throw new Error(`${CONSUMER_OFFSETS}-${partition} has no leader.`);
    led.push(partition);
  }
  const ask = async ([id, offsetsPartitions]: [number, number[]]): Promise<BrokerReaders> => {
    const request = { topicIds, offsetsPartitions };
    try {
      if (id === nodeId) return await describeReaders(services, request);
      if (!image().brokers.get(id)?.features.has(LISTS_READERS)) {
        // Its consumers are unknown, so the partitions that it leads are left to its own budget.
        const topics = topicNamesOf(services, topicIds);
        const groups = await groupsOfOlderBroker(peers, id, topics, () => visibleGroups(id, offsetsPartitions, topics));
        return { groups: await withShareOffsets(services, groups), replicas: [] };
      }
      return resultOf(await peers.send(id, DescribeReaders, request, 0, { clientId: `broker-${nodeId}-budget` }));
    } catch (cause) {
      throw new Error(`Broker ${id} has not listed its readers. ${messageOf(cause)}`, { cause });
    }
  };
  const groups = new NameMap<CountedGroup[]>();
  const replicas = new NameMap<ReplicaReaders[]>();
  function* merge(answers: readonly BrokerReaders[]): Steps {
    for (const answer of answers) {
      yield* eachFew(answer.groups, (each) =>
        groups.getOrInsertComputed(each.topic, () => []).push({ ...each, offsets: new Map(each.offsets) }),
      );
      yield* eachFew(answer.replicas, (each) => replicas.getOrInsertComputed(each.name, () => []).push(each));
    }
  }
  const answers = await Promise.all(Array.from(asked, ask));
  await inSlices(clock, "disk budget", merge(answers));
  return { groups, replicas };
}
