/** A cluster as one of its nodes sees it: metadata comes from the image, in slices. */
import type { Clock, Random } from "../../../../base/ports.ts";
import { inSlices, type Steps } from "../../../../base/slices.ts";
import { configResourceTypes } from "../../../../protocol/config-resources.ts";
import {
  DescribeLogDirs,
  type DescribeLogDirsRequest,
  type DescribeLogDirsResponse,
} from "../../../../protocol/generated/describe-log-dirs.ts";
import type { LiveConfig } from "../../../broker/config/live.ts";
import { configRules } from "../../../broker/metadata/controller/config-rules.ts";
import { hasUncordonedDirectory } from "../../../broker/metadata/controller/state.ts";
import { configOf, type MetadataImage, partitionOf, type TopicImage } from "../../../broker/metadata/image.ts";
import { machinesIn } from "../../../broker/metadata/machines.ts";
import { check } from "../../../client/errors.ts";
import { byTopic } from "../../../client/topic-partitions.ts";
import { type ClusterAccess, type Configs, isReassigning, type PartitionState } from "./access.ts";
import { CORDONED, configChange, writeConfigs } from "./configs.ts";

export interface ImageAccessOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly config: LiveConfig;
  readonly image: () => MetadataImage;
  readonly send: ClusterAccess["send"];
  readonly sendToBroker: (
    brokerId: number,
    message: typeof DescribeLogDirs,
    request: DescribeLogDirsRequest,
  ) => Promise<DescribeLogDirsResponse>;
}

export function imageAccess({ clock, random, config, image, send, sendToBroker }: ImageAccessOptions): ClusterAccess {
  const rules = configRules(config);
  function* topicConfigs(topics: readonly string[] | null, names: readonly string[]): Steps<Map<string, Configs>> {
    const current = image();
    const found = new Map<string, Configs>();
    for (const { name: topic } of topicsOf(current, topics)) {
      found.set(topic, new Map(names.map((name) => [name, rules.effective(current, topic, name).text ?? ""])));
      yield;
    }
    return found;
  }
  return {
    clock,
    random,
    send,
    brokers: async () =>
      [...image().brokers.values()].map((broker) => ({
        id: broker.id,
        rack: broker.rack,
        host: [...new Set(Array.from(broker.endpoints.values(), ({ host }) => host))].sort().join(","),
        machine: machinesIn(image())(broker.id),
        isLive: !broker.fenced && !broker.inControlledShutdown,
        isCordoned: !hasUncordonedDirectory(broker),
      })),
    partitions: async (topics) => inSlices(clock, "balancer", partitions(image(), topics)),
    partitionsAt: async (wanted) =>
      wanted.flatMap(({ topic, partition }) => {
        const found = partitionOf(image(), topic, partition);
        return found === undefined ? [] : { ...found, topic, partition };
      }),
    reassignments: async () => inSlices(clock, "balancer", partitions(image(), null, isReassigning)),
    async logDirs(brokerId, wanted) {
      const topics =
        wanted && byTopic(wanted, (topic, own) => ({ topic, partitions: own.map(({ partition }) => partition) }));
      const response = await sendToBroker(brokerId, DescribeLogDirs, { topics });
      check(response);
      return response.results;
    },
    topicConfigs: async (topics, names) => inSlices(clock, "balancer", topicConfigs(topics, names)),
    ownTopicConfig: async (topic, name) => configOf(image(), configResourceTypes.topic, topic).get(name) ?? null,
    clusterConfigs: async () => configOf(image(), configResourceTypes.broker, ""),
    hasBalancer: async () => true,
    cordon: (id, isCordoned) =>
      writeConfigs({ send }, [configChange("broker", `${id}`, [[CORDONED, isCordoned ? "*" : null]])]),
  };
}

function topicsOf({ topicsByName }: MetadataImage, names: readonly string[] | null): Iterable<TopicImage> {
  return names === null ? topicsByName.values() : names.flatMap((name) => topicsByName.get(name) ?? []);
}

function* partitions(
  image: MetadataImage,
  names: readonly string[] | null,
  isWanted: (state: PartitionState) => boolean = () => true,
): Steps<PartitionState[]> {
  const found: PartitionState[] = [];
  for (const { name: topic, partitions: own } of topicsOf(image, names)) {
    for (const [partition, { replicas, isr, leader, addingReplicas, removingReplicas }] of own) {
      const state = { topic, partition, replicas, isr, leader, addingReplicas, removingReplicas };
      if (isWanted(state)) found.push(state);
      yield;
    }
  }
  return found;
}
