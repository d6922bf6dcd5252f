/** Finds offline and under-replicated partitions, and tells them from those that are being reassigned. */

import { code } from "../../../protocol/errors.ts";
import { ListPartitionReassignments } from "../../../protocol/generated/list-partition-reassignments.ts";
import type { MetadataResponse, MetadataResponsePartition } from "../../../protocol/generated/metadata.ts";
import { acceptsWrites } from "../../broker/config/usability.ts";
import { explainLeaderless } from "../../broker/lifecycle/health/leaderless.ts";
import { describeConfigs } from "../../client/admin/configs.ts";
import type { Client } from "../../client/client.ts";
import type { BrokerReport } from "./faults.ts";
import { counted, type Finding, isRequestFailure, isUnavailableToUser, problem, someOf } from "./finding.ts";
import { numberIn } from "./usability.ts";

/** How many partitions without a leader are explained one by one. */
const EXPLAINED_MAX = 10;

interface Facts {
  /** By partition name: how many replicas a reassignment is adding. */
  readonly moves: ReadonlyMap<string, number>;
  readonly minIsrOf: (topic: string) => number;
  readonly faults: readonly BrokerReport[];
}

export async function checkPartitions(
  client: Client,
  metadata: MetadataResponse,
  faults: readonly BrokerReport[],
): Promise<Finding[]> {
  // Brokers forward this to the active controller, so it also shows whether there is one.
  const request = { timeoutMs: client.apiTimeoutMs, topics: null };
  const response = await client.sendToAny(ListPartitionReassignments, request).catch((failure: unknown) => {
    if (isUnavailableToUser(failure)) return { errorCode: 0, topics: [] };
    if (isRequestFailure(failure)) return null;
    throw failure;
  });
  const facts = { minIsrOf: await minIsrsOf(client, metadata), faults };
  if (response === null || ![0, code("CLUSTER_AUTHORIZATION_FAILED")].includes(response.errorCode)) {
    return [noController(), ...findingsOf(metadata, { ...facts, moves: new Map() })];
  }
  const moves = response.topics.flatMap(({ name, partitions }) =>
    partitions.map(
      ({ partitionIndex, addingReplicas }) => [`${name}-${partitionIndex}`, addingReplicas.length] as const,
    ),
  );
  return findingsOf(metadata, { ...facts, moves: new Map(moves) });
}

/** Only topics with a replica that is out of sync are asked for. */
async function minIsrsOf(client: Client, { topics }: MetadataResponse): Promise<Facts["minIsrOf"]> {
  const names = topics
    .filter(({ partitions }) => partitions.some(({ isrNodes, replicaNodes }) => isrNodes.length < replicaNodes.length))
    .map(({ name }) => name ?? "");
  const configs = await describeConfigs(client, "topic", names).catch((failure: unknown) => {
    if (isRequestFailure(failure)) return null; // the user may describe a topic, but not its settings
    throw failure;
  });
  return (topic) => numberIn(configs?.get(topic), "min.insync.replicas") || 1;
}

function noController(): Finding {
  return problem(
    "no-controller",
    "No active controller responds, so topics cannot be created and leaders cannot be elected.",
    "Start a majority of the controllers, and check that the brokers reach them at controller.quorum.bootstrap.servers or controller.quorum.voters.",
  );
}

function findingsOf({ topics }: MetadataResponse, { moves, minIsrOf, faults }: Facts): Finding[] {
  const all = topics.flatMap(({ name, partitions }) =>
    partitions.map((partition) => {
      const { leaderId, isrNodes, replicaNodes, partitionIndex } = partition;
      const counts = { hasLeader: leaderId >= 0, replicas: replicaNodes.length, isr: isrNodes.length };
      return {
        ...partition,
        name: `${name}-${partitionIndex}`,
        isWritable: acceptsWrites(counts, minIsrOf(name ?? "")),
      };
    }),
  );
  const offline = all.filter(({ leaderId }) => leaderId < 0);
  const unwritable = all.filter(({ leaderId, isWritable }) => leaderId >= 0 && !isWritable);
  // As in Kafka, replicas that a reassignment is adding do not count, unless they raise the ISR that writes need.
  const lagging = all.filter(
    ({ name, leaderId, isrNodes, replicaNodes, isWritable }) =>
      leaderId >= 0 && (isrNodes.length < replicaNodes.length - (moves.get(name) ?? 0) || !isWritable),
  );
  const cannotReach = (id: number, leaderId: number): boolean =>
    faults.some((each) => each.broker === id && each.faults?.unreachable.includes(leaderId));
  const outOfSync = ({ replicaNodes, isrNodes, leaderId }: MetadataResponsePartition): number[] =>
    replicaNodes.filter((id) => !isrNodes.includes(id) && !cannotReach(id, leaderId));
  const fixOf = (partitions: typeof all): string => {
    const behind = partitions.flatMap(outOfSync);
    return behind.length === 0
      ? `Check the leaders (${brokers(partitions.map(({ leaderId }) => leaderId))}), which their followers cannot reach.`
      : `Check the brokers that are out of sync (${brokers(behind)}): that they run, have disk space and reach the leaders.`;
  };
  const names = (partitions: typeof all): string => someOf(partitions.map(({ name }) => name).sort());
  const findings: Finding[] = [];
  if (offline.length > 0) {
    const explained = new Map(explainLeaderless(faults).map((each) => [`${each.topic}-${each.partition}`, each]));
    const awaited = offline.flatMap(({ name, replicaNodes, offlineReplicas }) => {
      const known = [explained.get(name)?.waitsFor ?? [], offlineReplicas].find(({ length }) => length > 0);
      return known ?? replicaNodes;
    });
    findings.push(
      problem(
        "offline-partitions",
        `${counted(offline.length, "partition")} without a leader, which can be neither read nor written: ${names(offline)}.`,
        `${reviveAdvice(awaited, faults)} repair their log directories. If these are lost, \`odradek leader-election --election-type unclean\` elects another replica and may lose records.`,
      ),
    );
    for (const [name, { replicas, election }] of explained.entries().take(EXPLAINED_MAX)) {
      const message = `${name}: ${replicas.map(({ reason }) => reason).join(" ")} ${election}`;
      findings.push({ status: "note", code: "log-ends", message });
    }
  }
  if (lagging.length > 0) {
    findings.push(
      problem(
        "under-replicated",
        `${counted(lagging.length, "under-replicated partition")}: ${names(lagging)}. If an ISR falls below min.insync.replicas, its writes with acks=all fail.`,
        fixOf(lagging),
      ),
    );
  }
  if (unwritable.length > 0) {
    const message = `${counted(unwritable.length, "partition")} below min.insync.replicas, where writes with acks=all fail: ${names(unwritable)}.`;
    findings.push(problem("under-min-isr", message, fixOf(unwritable)));
  }
  if (findings.length === 0) {
    const message = `${counted(all.length, "partition")}, none offline or under-replicated.`;
    findings.push({ status: "ok", code: "partitions", message });
  }
  if (moves.size > 0) {
    const message = `The reassignment of ${counted(moves.size, "partition")} is in progress: ${someOf([...moves.keys()].sort())}.`;
    findings.push({ status: "note", code: "reassignment", message });
  }
  return findings;
}

function brokers(ids: readonly number[]): string {
  return [...new Set(ids)].sort((a, b) => a - b).join(", ");
}

/** `running` are the brokers that have responded. */
function reviveAdvice(awaited: readonly number[], running: readonly { readonly broker: number }[]): string {
  return awaited.every((id) => running.some(({ broker }) => broker === id))
    ? `The brokers with their replicas (${brokers(awaited)}) run: see the other findings and their logs, and`
    : `Start the brokers with their replicas (${brokers(awaited)}), or`;
}
