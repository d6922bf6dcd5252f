/** `metadata-quorum describe`. */
import { ZERO_UUID } from "../../../../base/uuid.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import {
  DescribeQuorum,
  type DescribeQuorumResponse,
  type DescribeQuorumResponsePartitionData,
  type ReplicaState,
} from "../../../../protocol/generated/describe-quorum.ts";
import { askAny, describeCluster } from "../../../client/admin/cluster.ts";
import type { Client } from "../../../client/client.ts";
import { check, formatAddress } from "../../../client/errors.ts";
import type { ToolContext } from "../../frame/context.ts";
import { type Column, formatTable } from "../../frame/text.ts";

interface Options {
  readonly json: boolean;
  readonly "human-readable": boolean;
}

export interface Quorum extends DescribeQuorumResponsePartitionData {
  readonly leader: ReplicaState;
  readonly nodes: DescribeQuorumResponse["nodes"];
}

export async function describeQuorum(client: Client): Promise<Quorum> {
  const topics = [{ topicName: "__cluster_metadata", partitions: [{ partitionIndex: 0 }] }];
  const response = await askAny(client, DescribeQuorum, { topics });
  check(response);
  const partition = response.topics[0]?.partitions[0];
  if (partition !== undefined) check(partition);
  // A leader that is removing itself is already an observer.
  const leader =
    partition &&
    [...partition.currentVoters, ...partition.observers].find(({ replicaId }) => replicaId === partition.leaderId);
  if (partition === undefined || leader === undefined)
    throw new KafkaError("LEADER_NOT_AVAILABLE", "The quorum has no leader.");
  return { ...partition, leader, nodes: response.nodes };
}

export async function describeStatus(client: Client, options: Options, context: ToolContext): Promise<void> {
  const { clusterId } = await describeCluster(client);
  const { leader, leaderId, leaderEpoch, highWatermark, currentVoters, observers, nodes } =
    await describeQuorum(client);
  const last = currentVoters.reduce((min, voter) => (voter.logEndOffset < min.logEndOffset ? voter : min));
  const hasTimes = leader.lastCaughtUpTimestamp >= 0 && last.lastCaughtUpTimestamp >= 0;
  const member = ({ replicaId: id, replicaDirectoryId: directoryId }: ReplicaState) => {
    const endpoints =
      nodes.find(({ nodeId }) => nodeId === id)?.listeners.map((each) => `${each.name}://${formatAddress(each)}`) ?? [];
    return { id, ...(directoryId !== ZERO_UUID && { directoryId }), ...(endpoints.length > 0 && { endpoints }) };
  };
  const status = {
    clusterId,
    leaderId,
    leaderEpoch,
    highWatermark,
    maxFollowerLag: leader.logEndOffset - last.logEndOffset,
    maxFollowerLagTimeMs:
      last === leader ? 0 : hasTimes ? leader.lastCaughtUpTimestamp - last.lastCaughtUpTimestamp : -1,
    currentVoters: currentVoters.map(member),
    currentObservers: observers.map(member),
  };
  if (options.json) return context.printJson(status);
  for (const [key, value] of Object.entries(status)) {
    const label = `${key.charAt(0).toUpperCase()}${key.slice(1)}:`;
    context.print(`${label.padEnd(24)}${Array.isArray(value) ? spacedJson(value) : value}`);
  }
}

/** JSON on one line, with a space after each comma and colon. */
function spacedJson(value: unknown): string {
  return JSON.stringify(value, null, 1).replace(/,\n */g, ", ").replace(/\n */g, "");
}

export async function describeReplication(client: Client, options: Options, context: ToolContext): Promise<void> {
  const { leader, currentVoters, observers } = await describeQuorum(client);
  const report = (status: string) => (replica: ReplicaState) => ({
    nodeId: replica.replicaId,
    directoryId: replica.replicaDirectoryId,
    logEndOffset: replica.logEndOffset,
    lag: leader.logEndOffset - replica.logEndOffset,
    lastFetchTimestamp: replica.lastFetchTimestamp,
    lastCaughtUpTimestamp: replica.lastCaughtUpTimestamp,
    status,
  });
  const others = (replicas: ReplicaState[]) => replicas.filter((replica) => replica !== leader);
  const rows = [
    report("Leader")(leader),
    ...others(currentVoters).map(report("Follower")),
    ...others(observers).map(report("Observer")),
  ];
  if (options.json) return context.printJson(rows);
  const nowMs = client.ports.clock.nowMs();
  const time = (ms: number) => (options["human-readable"] && ms >= 0 ? `${nowMs - ms} ms ago` : ms);
  const cells: Record<string, Column<(typeof rows)[number]>["cell"]> = {
    NodeId: (row) => row.nodeId,
    DirectoryId: (row) => row.directoryId,
    LogEndOffset: (row) => row.logEndOffset,
    Lag: (row) => row.lag,
    LastFetchTimestamp: (row) => time(row.lastFetchTimestamp),
    LastCaughtUpTimestamp: (row) => time(row.lastCaughtUpTimestamp),
    Status: (row) => row.status,
  };
  const columns = Object.entries(cells).map(([title, cell]) => ({
    title,
    cell,
    width: title.length,
    grows: true as const,
  }));
  for (const line of formatTable(columns, rows, "\t")) context.print(`${line}\t`);
}
