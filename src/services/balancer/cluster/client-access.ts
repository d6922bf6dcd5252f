/** A cluster as a Kafka client sees it. It works with Apache Kafka too. */

import { configResourceTypes } from "../../../../protocol/config-resources.ts";
import { code } from "../../../../protocol/errors.ts";
import { DescribeCluster } from "../../../../protocol/generated/describe-cluster.ts";
import { DescribeConfigs, type DescribeConfigsResult } from "../../../../protocol/generated/describe-configs.ts";
import { DescribeLogDirs } from "../../../../protocol/generated/describe-log-dirs.ts";
import { askAny, askController, describeCluster } from "../../../client/admin/cluster.ts";
import { alterConfigs, configSources } from "../../../client/admin/configs.ts";
import { listReassignments } from "../../../client/admin/replicas.ts";
import type { Client } from "../../../client/client.ts";
import { check, nullIfUnsupported } from "../../../client/errors.ts";
import { byTopic, partitionName } from "../../../client/topic-partitions.ts";
import { machinesOf } from "../../../common/config/machines.ts";
import type { BrokerState, ClusterAccess, Configs, PartitionState } from "./access.ts";
import { CORDONED } from "./configs.ts";

/** A broker that hangs must not hold up a plan for long. */
const LOG_DIRS_TIMEOUT_MS = 10_000;
const TOPICS_PER_REQUEST = 1_000;

export function clientAccess(client: Client): ClusterAccess {
  return {
    ...client.ports,
    brokers: () => brokers(client),
    partitions: (topics) => partitions(client, topics),
    partitionsAt: (wanted) => partitions(client, [...new Set(wanted.map(({ topic }) => topic))]),
    reassignments: () => listReassignments(client),
    async logDirs(brokerId, wanted) {
      const topics =
        wanted && byTopic(wanted, (topic, own) => ({ topic, partitions: own.map(({ partition }) => partition) }));
      const response = await client.send(brokerId, DescribeLogDirs, { topics }, { timeoutMs: LOG_DIRS_TIMEOUT_MS });
      check(response);
      return response.results;
    },
    topicConfigs: (topics, names) => topicConfigs(client, topics, names),
    async ownTopicConfig(topic, name) {
      const [result] = await describe(client, "topic", [topic], [name]);
      const entry = result?.configs.find((each) => each.name === name);
      return entry && configSources[entry.configSource] === "DYNAMIC_TOPIC_CONFIG" ? entry.value : null;
    },
    async clusterConfigs() {
      const [result] = await describe(client, "broker", [""], null);
      return result === undefined ? new Map() : valuesOf(result);
    },
    hasBalancer: () => client.retry(() => hasBalancer(client)),
    cordon: (id, isCordoned) => alterConfigs(client, "broker", `${id}`, [[CORDONED, isCordoned ? "*" : null]]),
    send: (message, request) =>
      askController(client, message, request, (response) => {
        const { errorCode } = response as { errorCode?: number };
        if (errorCode === code("NOT_CONTROLLER")) check({ errorCode });
        return response;
      }),
  };
}

/** Before Kafka 4.0, DescribeCluster lists no fenced brokers. */
async function brokers(client: Client): Promise<BrokerState[]> {
  const live = await describeCluster(client); // also refreshes the client's addresses
  const request = { includeClusterAuthorizedOperations: false, endpointType: 1, includeFencedBrokers: true };
  const all = await askAny(client, DescribeCluster, { ...request, wantsMachines: true }).catch(nullIfUnsupported);
  if (all !== null) check(all);
  const listed = all?.brokers ?? live.nodes.map((node) => ({ ...node, brokerId: node.nodeId, isFenced: false }));
  const machineOf = machinesOf(listed.map(({ brokerId: id, host }) => ({ id, hosts: [host] })));
  return listed.map(({ brokerId: id, rack, host, isFenced }, at) => {
    return { id, rack: rack ?? null, host, machine: all?.machines?.[at] ?? machineOf(id), isLive: !isFenced };
  });
}

/** The reassignments are read first: one that completes in between then counts as running, and not as lost. */
async function partitions(client: Client, names: readonly string[] | null): Promise<PartitionState[]> {
  if (names?.length === 0) return [];
  const moving = new Map((await listReassignments(client)).map((each) => [partitionName(each), each]));
  const { topics } = await client.retry(() => client.metadata(names));
  return topics.flatMap(({ name, errorCode, partitions: own }) => {
    if (errorCode !== code("UNKNOWN_TOPIC_OR_PARTITION")) check({ errorCode });
    return own.map(({ partitionIndex: partition, replicaNodes, isrNodes: isr, leaderId: leader }) => {
      const at = { topic: name ?? "", partition };
      const replicas = moving.get(partitionName(at)) ?? {
        replicas: replicaNodes,
        addingReplicas: [],
        removingReplicas: [],
      };
      return { ...at, ...replicas, isr, leader };
    });
  });
}

async function topicConfigs(
  client: Client,
  topics: readonly string[] | null,
  names: readonly string[],
): Promise<Map<string, Configs>> {
  const all = topics ?? (await client.retry(() => client.metadata(null))).topics.map(({ name }) => name ?? "");
  const found = new Map<string, Configs>();
  for (let from = 0; from < all.length; from += TOPICS_PER_REQUEST) {
    for (const result of await describe(client, "topic", all.slice(from, from + TOPICS_PER_REQUEST), [...names])) {
      found.set(result.resourceName, valuesOf(result));
    }
  }
  return found;
}

/** Leaves out topics that do not exist. */
async function describe(
  client: Client,
  type: "topic" | "broker",
  names: readonly string[],
  configurationKeys: string[] | null,
): Promise<DescribeConfigsResult[]> {
  const { results } = await askAny(client, DescribeConfigs, describeRequest(type, names, configurationKeys));
  const existing = results.filter(({ errorCode }) => errorCode !== code("UNKNOWN_TOPIC_OR_PARTITION"));
  existing.forEach(check);
  return existing;
}

function describeRequest(type: "topic" | "broker", names: readonly string[], configurationKeys: string[] | null) {
  const resourceType = configResourceTypes[type];
  const resources = names.map((resourceName) => ({ resourceType, resourceName, configurationKeys }));
  return { resources, includeSynonyms: false, includeDocumentation: false };
}

/** A value that the broker hides is "". */
function valuesOf({ configs }: DescribeConfigsResult): Configs {
  return new Map(configs.map(({ name, value }) => [name, value ?? ""]));
}

/** Every broker must know the setting: Apache Kafka hides the values of unknown configs, and so a job's status. */
async function hasBalancer(client: Client): Promise<boolean> {
  const ids = (await client.metadata([])).brokers.map(({ nodeId }) => nodeId);
  return !(await describeOnBrokers(client, ids, "odradek.balancer.mode")).includes(null);
}

/** One setting's value on each of these brokers; null where a broker does not know it. */
export async function describeOnBrokers(
  client: Client,
  ids: readonly number[],
  name: string,
): Promise<(string | null)[]> {
  const responses = ids.map((id) => client.send(id, DescribeConfigs, describeRequest("broker", [`${id}`], [name])));
  const results = (await Promise.all(responses)).flatMap((response) => response.results);
  results.forEach(check);
  return results.map(({ configs }) => configs[0]?.value ?? null);
}
