/** `share-groups --describe`. */

import { compareText } from "../../../../base/compare-text.ts";
import type { Member } from "../../../../protocol/generated/share-group-describe.ts";
import {
  describeShareGroup,
  type ShareGroupDescription,
  type ShareOffset,
  shareGroupOffsets,
} from "../../../client/admin/share-groups.ts";
import type { Client } from "../../../client/client.ts";
import type { ToolContext } from "../../frame/context.ts";
import { type Column, formatTable } from "../../frame/text.ts";
import type { OptionValues } from "../../frame/tool.ts";
import { comparePartitions } from "../common/java.ts";
import { type typedGroupOptions, wide } from "../common/typed-groups.ts";

export async function describeShareGroups(
  client: Client,
  groupIds: readonly string[],
  { members, state, verbose, json }: OptionValues<typeof typedGroupOptions>,
  context: ToolContext,
): Promise<void> {
  const showsOffsets = !members && state === undefined;
  const groups: (ShareGroupDescription & { offsets: ShareOffset[] | undefined })[] = [];
  for (const groupId of groupIds.toSorted()) {
    const group = await describeShareGroup(client, groupId);
    const offsets = showsOffsets ? (await shareGroupOffsets(client, groupId)).sort(comparePartitions) : undefined;
    groups.push({ ...group, offsets });
  }
  if (json) return context.printJson(groups.map(({ errorCode, errorMessage, authorizedOperations, ...rest }) => rest));
  for (const group of groups) {
    const { groupId, groupState, offsets } = group;
    if (!showsOffsets && groupState === "Empty")
      context.printError(`\nShare group '${groupId}' has no active members.`);
    if (members && group.members.length === 0) continue;
    const lines = offsets
      ? offsetLines(groupId, offsets, verbose)
      : (members ? memberLines : stateLines)(group, verbose);
    context.print(`\n${lines.join("\n")}`);
  }
}

function offsetLines(groupId: string, offsets: readonly ShareOffset[], verbose: boolean): string[] {
  if (offsets.length === 0) return [`Share group '${groupId}' has no offset information.`];
  const epoch: Column<ShareOffset> = { title: "LEADER-EPOCH", width: 13, cell: (row) => row.leaderEpoch };
  const columns: Column<ShareOffset>[] = [
    wide("GROUP", () => groupId),
    wide("TOPIC", (row) => row.topic),
    { title: "PARTITION", width: 10, cell: (row) => row.partition },
    ...(verbose ? [epoch] : []),
    { title: "START-OFFSET", width: 13, cell: (row) => row.startOffset },
    { title: "LAG", cell: (row) => row.lag },
  ];
  return formatTable(columns, offsets);
}

function stateLines(group: ShareGroupDescription, verbose: boolean): string[] {
  const { host, port, nodeId } = group.coordinator;
  const epochs = [
    { title: "GROUP-EPOCH", width: 12, cell: () => group.groupEpoch },
    { title: "ASSIGNMENT-EPOCH", width: 17, cell: () => group.assignmentEpoch },
  ];
  const columns: Column<unknown>[] = [
    wide("GROUP", () => group.groupId),
    wide("COORDINATOR (ID)", () => `${host}:${port}  (${nodeId})`, 25),
    wide("STATE", () => group.groupState),
    ...(verbose ? epochs : []),
    { title: "#MEMBERS", cell: () => group.members.length },
  ];
  return formatTable(columns, [group]);
}

function memberLines({ groupId, members }: ShareGroupDescription, verbose: boolean): string[] {
  const assignment = (member: Member): string[] =>
    member.assignment.topicPartitions
      .filter(({ partitions }) => partitions.length > 0)
      .map(({ topicName, partitions }) => `${topicName}:${partitions.toSorted((left, right) => left - right)}`);
  const epoch: Column<Member> = { title: "MEMBER-EPOCH", width: 13, cell: (member) => member.memberEpoch };
  const columns: Column<Member>[] = [
    wide("GROUP", () => groupId),
    wide("CONSUMER-ID", (member) => member.memberId),
    wide("HOST", (member) => member.clientHost),
    wide("CLIENT-ID", (member) => member.clientId),
    wide("#PARTITIONS", (member) => member.assignment.topicPartitions.flatMap((each) => each.partitions).length, 12),
    ...(verbose ? [epoch] : []),
    { title: "ASSIGNMENT", cell: (member) => assignment(member).sort().join(";") },
  ];
  return formatTable(
    columns,
    members.toSorted((left, right) => compareText(left.memberId, right.memberId)),
  );
}
