/** `consumer-groups --list`. */
import type { ListedGroup } from "../../../../protocol/generated/list-groups.ts";
import { isConsumerProtocol, listGroups } from "../../../client/admin/groups.ts";
import type { Client } from "../../../client/client.ts";
import type { ToolContext } from "../../frame/context.ts";
import { type Column, formatTable } from "../../frame/text.ts";
import { parseFilter, spelledAs } from "../common/group-filter.ts";
import { inNameOrder } from "../common/java.ts";
import type { GroupsOptions } from "./command.ts";

const states = ["PreparingRebalance", "CompletingRebalance", "Stable", "Dead", "Empty", "Assigning", "Reconciling"];
const types = ["Classic", "Consumer"];

/** An older broker reports no type, or no state either. */
async function consumerGroups(client: Client): Promise<ListedGroup[]> {
  const groups = (await listGroups(client)).map((group) => ({
    ...group,
    groupType: group.groupType === "" ? "Classic" : (spelledAs(types, group.groupType) ?? group.groupType),
    groupState: group.groupState || "Unknown",
  }));
  const consuming = groups.filter(
    ({ groupType, protocolType }) => types.includes(groupType) && isConsumerProtocol(protocolType),
  );
  return inNameOrder(consuming, ({ groupId }) => groupId);
}

export async function consumerGroupIds(client: Client): Promise<string[]> {
  return (await consumerGroups(client)).map(({ groupId }) => groupId);
}

export async function printGroupList(client: Client, options: GroupsOptions, context: ToolContext): Promise<void> {
  const hasState = parseFilter("state", options.state, states);
  const hasType = parseFilter("type", options.type, types);
  const groups = (await consumerGroups(client)).filter(
    ({ groupState, groupType }) => hasState(groupState) && hasType(groupType),
  );
  if (options.json)
    return context.printJson(
      groups.map(({ groupId, groupType, groupState }) => ({ groupId, type: groupType, state: groupState })),
    );
  if (options.state === undefined && options.type === undefined) {
    for (const { groupId } of groups) context.print(groupId);
    return;
  }
  const width = groups.reduce((max, { groupId }) => Math.max(max, groupId.length), 15) + 10;
  const columns: Column<ListedGroup>[] = [{ title: "GROUP", width, cell: ({ groupId }) => groupId }];
  if (options.type !== undefined) columns.push({ title: "TYPE", width: 20, cell: ({ groupType }) => groupType });
  if (options.state !== undefined) columns.push({ title: "STATE", width: 20, cell: ({ groupState }) => groupState });
  for (const line of formatTable(columns, groups)) context.print(line);
}
