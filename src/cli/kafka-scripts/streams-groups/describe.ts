/** `streams-groups --describe`. */
import type { Assignment, Member } from "../../../../protocol/generated/streams-group-describe.ts";
import { committedOffsets } from "../../../client/admin/groups.ts";
import { allOffsets, listOffsets, offsetTimes } from "../../../client/admin/leaders.ts";
import { describeStreamsGroup, type StreamsGroupDescription } from "../../../client/admin/streams-groups.ts";
import type { TopicPartition } from "../../../client/admin/topics.ts";
import type { Client } from "../../../client/client.ts";
import { partitionName } from "../../../client/topic-partitions.ts";
import type { ToolContext } from "../../frame/context.ts";
import { type Column, formatTable } from "../../frame/text.ts";
import type { OptionValues } from "../../frame/tool.ts";
import { inPartitionOrder } from "../common/java.ts";
import { type typedGroupOptions, wide } from "../common/typed-groups.ts";
import { consumedTopics, subtopologiesOf } from "./topics.ts";
import { topologyText } from "./topology.ts";

const TOPOLOGY_NOT_STORED = 1;

interface TaskOffsets extends TopicPartition {
  readonly offset: number | null;
  readonly leaderEpoch: number | null;
  readonly endOffset: number;
  readonly lag: number;
}

export async function describeStreamsGroups(
  client: Client,
  groupIds: readonly string[],
  options: OptionValues<typeof typedGroupOptions> & { readonly topology: boolean },
  context: ToolContext,
): Promise<number> {
  const { members, state, topology, verbose, json } = options;
  const described: object[] = [];
  let exitCode = 0;
  for (const groupId of groupIds) {
    const group = await describeStreamsGroup(client, groupId, topology);
    const offsets = members || topology || state !== undefined ? undefined : await offsetsOf(client, group);
    const { errorCode, errorMessage, authorizedOperations, ...shown } = group;
    if (topology && group.topologyDescription === null) exitCode = 1;
    if (json) described.push({ ...shown, offsets });
    else if (topology) context.print(topologyOf(group));
    else if (state !== undefined) context.print(stateLines(group, verbose).join("\n"));
    else if (group.members.length > 0) {
      context.print((offsets ? offsetLines(groupId, offsets, verbose) : memberLines(group, verbose)).join("\n"));
    } else if (!context.isScript) context.printError(`Streams group '${groupId}' has no active members.`);
  }
  if (json) context.printJson(described);
  return exitCode;
}

function topologyOf({ groupId, topologyDescription, topologyDescriptionStatus }: StreamsGroupDescription): string {
  if (topologyDescription !== null) return topologyText(topologyDescription);
  return topologyDescriptionStatus === TOPOLOGY_NOT_STORED
    ? `\nError: No topology description is stored for streams group '${groupId}'.`
    : `\nError: The broker returned no topology description for streams group '${groupId}'; see its log.`;
}

/** Of the partitions that the members' active tasks read. */
async function offsetsOf(client: Client, group: StreamsGroupDescription): Promise<TaskOffsets[]> {
  const topicsOf = new Map(subtopologiesOf(group).map((each) => [each.subtopologyId, consumedTopics(each)]));
  const all = group.members
    .flatMap(({ assignment }) => assignment.activeTasks)
    .flatMap(({ subtopologyId, partitions }) =>
      (topicsOf.get(subtopologyId) ?? []).flatMap((topic) => partitions.map((partition) => ({ topic, partition }))),
    );
  const partitions = inPartitionOrder([...new Map(all.map((each) => [partitionName(each), each])).values()]);
  const [starts, ends, commits] = await Promise.all([
    listOffsets(client, partitions, offsetTimes.earliest).then(allOffsets),
    listOffsets(client, partitions, offsetTimes.latest).then(allOffsets),
    committedOffsets(client, group.groupId),
  ]);
  const committed = new Map(commits.map((each) => [partitionName(each), each]));
  return partitions.map((each) => {
    const name = partitionName(each);
    const { offset = null, leaderEpoch = -1 } = committed.get(name) ?? {};
    const endOffset = ends.get(name) as number;
    const lag = endOffset - (offset ?? (starts.get(name) as number));
    return { ...each, offset, leaderEpoch: leaderEpoch < 0 ? null : leaderEpoch, endOffset, lag };
  });
}

function offsetLines(groupId: string, offsets: readonly TaskOffsets[], verbose: boolean): string[] {
  const details: Column<TaskOffsets>[] = [
    wide("CURRENT-OFFSET", (row) => row.offset),
    wide("LEADER-EPOCH", (row) => row.leaderEpoch),
    wide("LOG-END-OFFSET", (row) => row.endOffset),
  ];
  const columns: Column<TaskOffsets>[] = [
    wide("GROUP", () => groupId),
    wide("TOPIC", (row) => row.topic),
    { title: "PARTITION", width: 10, cell: (row) => row.partition },
    ...(verbose ? details : []),
    { title: "OFFSET-LAG", width: verbose ? 15 : 0, cell: (row) => row.lag },
  ];
  return formatTable(columns, offsets);
}

function stateLines(group: StreamsGroupDescription, verbose: boolean): string[] {
  const { host, port, nodeId } = group.coordinator;
  const epochs = [
    wide("GROUP-EPOCH", () => group.groupEpoch),
    wide("TARGET-ASSIGNMENT-EPOCH", () => group.assignmentEpoch, 25),
  ];
  const columns: Column<unknown>[] = [
    wide("GROUP", () => group.groupId),
    wide("COORDINATOR (ID)", () => `${host}:${port} (${nodeId})`, 25),
    wide("ASSIGNOR", () => group.assignorName ?? ""),
    wide("STATE", () => group.groupState, 25),
    ...(verbose ? epochs : []),
    { title: "#MEMBERS", cell: () => group.members.length },
  ];
  const note = group.groupState === "Empty" ? [`\nError: Streams group '${group.groupId}' has no active members.`] : [];
  return [...note, ...formatTable(columns, [group])];
}

function tasksText({ activeTasks, standbyTasks, warmupTasks }: Assignment, prefix = ""): string {
  return Object.entries({ ACTIVE: activeTasks, STANDBY: standbyTasks, WARMUP: warmupTasks })
    .filter(([, tasks]) => tasks.length > 0)
    .map(([role, tasks]) => `${prefix}${role}: ${tasks.map((t) => `${t.subtopologyId}:[${t.partitions}]; `).join("")}`)
    .join("");
}

function memberLines(group: StreamsGroupDescription, verbose: boolean): string[] {
  const idWidth = group.members.reduce((max, { memberId }) => Math.max(max, memberId.length), 15);
  // Apache's script has no space between these two columns.
  const joined = (epoch: unknown, id: string): string => String(epoch).padEnd(15) + id.padEnd(idWidth);
  const details: Column<Member>[] = [
    wide("TARGET-ASSIGNMENT-EPOCH", () => group.assignmentEpoch, 25),
    { title: joined("TOPOLOGY-EPOCH", "MEMBER"), cell: (member) => joined(group.topology?.epoch, member.memberId) },
    wide("MEMBER-PROTOCOL", (member) => (member.isClassic ? "classic" : "streams")),
    wide("MEMBER-EPOCH", (member) => member.memberEpoch),
  ];
  const columns: Column<Member>[] = [
    wide("GROUP", () => group.groupId),
    ...(verbose ? details : [wide<Member>("MEMBER", (member) => member.memberId)]),
    wide("PROCESS", (member) => member.processId),
    wide("CLIENT-ID", (member) => member.clientId),
    {
      title: "ASSIGNMENTS",
      cell: (member) => tasksText(member.assignment) + (verbose ? tasksText(member.targetAssignment, "TARGET-") : ""),
    },
  ];
  return formatTable(columns, group.members);
}
