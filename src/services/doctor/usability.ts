/** Whether a client could produce, join a group and start a transaction. It creates no topic and no group. */

import { configResourceTypes } from "../../../protocol/config-resources.ts";
import { code } from "../../../protocol/errors.ts";
import { DescribeConfigs } from "../../../protocol/generated/describe-configs.ts";
import type { MetadataResponse } from "../../../protocol/generated/metadata.ts";
import { type ClusterFacts, coordinatorTopics, isNearlyFull, obstaclesIn } from "../../broker/config/usability.ts";
import { type FaultsOfNode, withoutFullDisks } from "../../broker/lifecycle/health/faults.ts";
import { askNode, describeCluster } from "../../client/admin/cluster.ts";
import { type ConfigEntry, describeConfigs } from "../../client/admin/configs.ts";
import { describeLogDirs } from "../../client/admin/replicas.ts";
import type { Client } from "../../client/client.ts";
import { check } from "../../client/errors.ts";
import { faultFindings } from "./faults.ts";
import type { Finding } from "./finding.ts";

/** The problems with which a stock client still works. Any other problem rules that out, whatever it is. */
const harmless = new Set([
  "under-replicated",
  "voter-down",
  "voter-replaced",
  "controller-address",
  "controller-without-vote",
  "client-without-server-name",
]);

/** `earlier` are the findings of the checks before this one. */
export async function checkUsability(
  client: Client,
  metadata: MetadataResponse,
  faults: readonly FaultsOfNode[],
  earlier: readonly Finding[],
): Promise<Finding[]> {
  const ids = metadata.brokers.map(({ nodeId }) => nodeId);
  const configs = await describeConfigs(client, "broker", ids.map(String));
  const settingOf = (id: number, name: string): number => numberIn(configs.get(String(id)), name);
  const directories = await Promise.all(ids.map((id) => describeLogDirs(client, id, [])));
  const reserves = await Promise.all(ids.map((id) => diskReserveOf(client, id)));
  const fullDisks = ids.flatMap((broker, index) =>
    (directories[index] ?? [])
      .filter((space) => isNearlyFull(space, reserves[index] ?? Number.NaN))
      .map(({ logDir }) => ({ broker, path: logDir })),
  );
  const brokers = (await describeCluster(client, true)).nodes.map(({ nodeId, isFenced = false }) => ({
    isFenced,
    isCordoned: directories[ids.indexOf(nodeId)]?.every(({ isCordoned }) => isCordoned) ?? false,
  }));
  const topic = await coordinatorTopicsOf(client);
  // The broker that a client happens to ask creates a topic with its own settings.
  const obstacles = ids.flatMap((id) =>
    obstaclesIn({ brokers, fullDisks, topic, setting: (name) => settingOf(id, name) }),
  );
  const findings = [...new Map(obstacles.map((each) => [each.message, each])).values()].map(
    ({ code, message, fix, isMinor }): Finding => ({
      status: isMinor ? "note" : "problem",
      code,
      message: `${message}.`,
      fix,
    }),
  );
  // A write can also fail for a quota or for lack of inodes, with space to spare.
  findings.push(...faultFindings(withoutFullDisks(faults, fullDisks)).filter(({ code }) => code === "disk-full"));
  const isHindered = [...earlier, ...findings].some(({ status, code }) => status === "problem" && !harmless.has(code));
  if (isHindered) return findings;
  return [
    { status: "ok", code: "clients", message: "Clients can produce, join groups and start transactions." },
    ...findings,
  ];
}

/** A broker lists Odradek's own settings only if the request names them. NaN for Apache Kafka's. */
async function diskReserveOf(client: Client, id: number): Promise<number> {
  const name = "odradek.disk.reserve.bytes";
  const resources = [{ resourceType: configResourceTypes.broker, resourceName: String(id), configurationKeys: [name] }];
  const request = { resources, includeSynonyms: false, includeDocumentation: false };
  return numberIn((await askNode(client, id, DescribeConfigs, request)).results[0]?.configs, name);
}

/** Asked for by name, because a listing does not tell a missing topic from one that the user may not see. */
async function coordinatorTopicsOf(client: Client): Promise<ClusterFacts["topic"]> {
  const { topics } = await client.metadata(coordinatorTopics);
  const existing = topics.filter(({ errorCode }) => errorCode !== code("UNKNOWN_TOPIC_OR_PARTITION"));
  existing.forEach(check);
  const names = existing.map(({ name }) => name ?? "");
  const configs = await describeConfigs(client, "topic", names);
  return (name) => {
    const partitions = existing[names.indexOf(name)]?.partitions.map(({ leaderId, replicaNodes, isrNodes }) => ({
      hasLeader: leaderId >= 0,
      replicas: replicaNodes.length,
      isr: isrNodes.length,
    }));
    return partitions === undefined ? null : { minIsr: numberIn(configs.get(name), "min.insync.replicas"), partitions };
  };
}

/** NaN if the broker has no such setting. */
export function numberIn(entries: readonly ConfigEntry[] | undefined, name: string): number {
  return Number(entries?.find((entry) => entry.name === name)?.value ?? Number.NaN);
}
