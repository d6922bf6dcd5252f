/** `consumer-groups --describe`: the offsets, the members or the state of groups. */

import { compareText } from "../../../../base/compare-text.ts";
import {
  committedOffsets,
  describeGroup,
  type GroupDescription,
  type GroupMember,
} from "../../../client/admin/groups.ts";
import { allOffsets, listOffsets, offsetTimes } from "../../../client/admin/leaders.ts";
import type { TopicPartition } from "../../../client/admin/topics.ts";
import type { Client } from "../../../client/client.ts";
import { findLeaders } from "../../../client/partition-leaders.ts";
import { partitionName } from "../../../client/topic-partitions.ts";
import type { ToolContext } from "../../frame/context.ts";
import { type Column, formatTable } from "../../frame/text.ts";
import { comparePartitions } from "../common/java.ts";
import type { GroupsOptions } from "./command.ts";

interface OffsetRow extends TopicPartition {
  readonly leaderEpoch: number | null;
  readonly offset: number | null;
  readonly logEndOffset: number | null;
  readonly lag: number | null;
  readonly memberId: string | null;
  readonly host: string | null;
  readonly clientId: string | null;
}

const rebalancing = ["PreparingRebalance", "CompletingRebalance", "Assigning", "Reconciling"];
const name = { width: 15, grows: true } as const;

export async function describeGroups(
  client: Client,
  groupIds: string[],
  options: GroupsOptions,
  context: ToolContext,
): Promise<void> {
  const groups = await Promise.all(groupIds.toSorted(compareText).map((groupId) => describeGroup(client, groupId)));
  const showsOffsets = !options.members && options.state === undefined;
  const offsets = showsOffsets ? await Promise.all(groups.map((group) => offsetRows(client, group))) : [];
  if (options.json) return context.printJson(groups.map((group, index) => ({ ...group, offsets: offsets[index] })));
  for (const [index, group] of groups.entries()) {
    const { groupId, state } = group;
    if (state === "Dead") context.print(`\nError: Consumer group '${groupId}' does not exist.`);
    if (state === "Empty") context.printError(`\nConsumer group '${groupId}' has no active members.`);
    if (rebalancing.includes(state)) context.printError(`\nWarning: Consumer group '${groupId}' is rebalancing.`);
    const rows = offsets[index] ?? [];
    if (!options.members && (state === "Dead" || (showsOffsets && rows.length === 0))) continue;
    const table = showsOffsets
      ? offsetsTable(group, rows, options.verbose)
      : (options.members ? membersTable : stateTable)(group, options.verbose);
    context.print(`\n${table.join("\n")}`);
  }
}

/** The partitions of each member, the member with the most first; then those that only have a committed offset. */
async function offsetRows(client: Client, { groupId, members }: GroupDescription): Promise<OffsetRow[]> {
  const committed = new Map((await committedOffsets(client, groupId)).map((each) => [partitionName(each), each]));
  const assigned = members
    .toSorted((left, right) => right.assignment.length - left.assignment.length)
    .flatMap((member) => member.assignment.toSorted(comparePartitions).map((partition) => ({ ...partition, member })));
  const owned = new Set(assigned.map(partitionName));
  const unassigned = [...committed.values()].filter((each) => !owned.has(partitionName(each))).sort(comparePartitions);
  const all: (TopicPartition & { member?: GroupMember })[] = [...assigned, ...unassigned];
  if (all.length === 0) return [];
  const leaderOf = await client.retry(() => findLeaders(client, all));
  const online = new Map(
    all.filter((each) => typeof leaderOf(each) === "number").map((each) => [partitionName(each), each]),
  );
  const ends = allOffsets(await listOffsets(client, [...online.values()], offsetTimes.latest));
  return all.map(({ topic, partition, member }) => {
    const key = partitionName({ topic, partition });
    const { offset = null, leaderEpoch = -1 } = committed.get(key) ?? {};
    const logEndOffset = ends.get(key) ?? null;
    const lag = offset === null || logEndOffset === null ? null : logEndOffset - offset;
    const { memberId = null, host = null, clientId = null } = member ?? {};
    return {
      topic,
      partition,
      leaderEpoch: leaderEpoch < 0 ? null : leaderEpoch,
      offset,
      logEndOffset,
      lag,
      memberId,
      host,
      clientId,
    };
  });
}

function offsetsTable({ groupId }: GroupDescription, rows: readonly OffsetRow[], verbose: boolean): string[] {
  const epoch: Column<OffsetRow> = { title: "LEADER-EPOCH", width: 15, cell: (row) => row.leaderEpoch };
  const columns: Column<OffsetRow>[] = [
    { title: "GROUP", ...name, cell: () => groupId },
    { title: "TOPIC", ...name, cell: (row) => row.topic },
    { title: "PARTITION", width: 10, cell: (row) => row.partition },
    ...(verbose ? [epoch] : []),
    { title: "CURRENT-OFFSET", width: 15, cell: (row) => row.offset },
    { title: "LOG-END-OFFSET", width: 15, cell: (row) => row.logEndOffset },
    { title: "LAG", width: 15, cell: (row) => row.lag },
    { title: "CONSUMER-ID", ...name, cell: (row) => row.memberId },
    { title: "HOST", ...name, cell: (row) => row.host },
    { title: "CLIENT-ID", cell: (row) => row.clientId },
  ];
  return formatTable(columns, rows);
}

function membersTable({ groupId, members, targetAssignmentEpoch }: GroupDescription, verbose: boolean): string[] {
  const instance: Column<GroupMember> = {
    title: "GROUP-INSTANCE-ID",
    width: 17,
    grows: true,
    cell: (row) => row.instanceId ?? "",
  };
  const columns: Column<GroupMember>[] = [
    { title: "GROUP", ...name, cell: () => groupId },
    { title: "CONSUMER-ID", ...name, cell: (row) => row.memberId },
    ...(members.some(({ instanceId }) => instanceId) ? [instance] : []),
    { title: "HOST", ...name, cell: (row) => row.host },
    { title: "CLIENT-ID", ...name, cell: (row) => row.clientId },
    { title: "#PARTITIONS", width: 15, cell: (row) => row.assignment.length },
  ];
  if (!verbose) return formatTable(columns, members).map((line) => `${line} `);
  columns.push(
    { title: "CURRENT-EPOCH", width: 15, cell: (row) => row.epoch },
    { title: "CURRENT-ASSIGNMENT", width: 20, grows: true, cell: (row) => assignmentText(row.assignment) },
    { title: "TARGET-EPOCH", width: 15, cell: () => targetAssignmentEpoch },
    { title: "TARGET-ASSIGNMENT", width: 20, grows: true, cell: (row) => assignmentText(row.targetAssignment ?? []) },
  );
  const isMigrating = [true, false].every((value) => members.some(({ upgraded }) => upgraded === value));
  if (isMigrating) columns.push({ title: "UPGRADED", cell: (row) => row.upgraded });
  return formatTable(columns, members);
}

function assignmentText(partitions: readonly TopicPartition[]): string | null {
  const topics = [...Map.groupBy(partitions.toSorted(comparePartitions), ({ topic }) => topic)];
  return (
    topics
      .map(([topic, own]) => `${topic}:${own.map(({ partition }) => partition)}`)
      .sort()
      .join(";") || null
  );
}

function stateTable(group: GroupDescription, verbose: boolean): string[] {
  const { host, port, nodeId } = group.coordinator;
  const epochs: Column<GroupDescription>[] = [
    { title: "GROUP-EPOCH", width: 15, cell: (row) => row.groupEpoch },
    { title: "TARGET-ASSIGNMENT-EPOCH", width: 25, cell: (row) => row.targetAssignmentEpoch },
  ];
  const columns: Column<GroupDescription>[] = [
    { title: "GROUP", ...name, cell: (row) => row.groupId },
    { title: "COORDINATOR (ID)", width: 25, grows: true, cell: () => `${host}:${port}  (${nodeId})` },
    { title: "ASSIGNMENT-STRATEGY", width: 20, cell: (row) => row.assignor || null },
    { title: "STATE", width: 20, cell: (row) => row.state },
    ...(verbose ? epochs : []),
    { title: "#MEMBERS", cell: (row) => row.members.length },
  ];
  return formatTable(columns, [group]);
}
