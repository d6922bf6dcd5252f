/** kafka-share-groups: lists, describes and deletes share groups, and resets and deletes their start offsets. */
import { KafkaError } from "../../../../protocol/errors.ts";
import {
  alterShareGroupOffsets,
  deleteShareGroupOffsets,
  describeShareGroup,
  shareGroupOffsets,
} from "../../../client/admin/share-groups.ts";
import type { Client } from "../../../client/client.ts";
import type { ToolContext } from "../../frame/context.ts";
import { type Column, formatTable } from "../../frame/text.ts";
import { CommandFailed, ToolError, tool } from "../../frame/tool.ts";
import { exceptionText } from "../common/java.ts";
import {
  connectForGroups,
  deleteEmptyGroups,
  type GroupType,
  printList,
  selectGroups,
  typedGroupOptions,
  wide,
} from "../common/typed-groups.ts";
import { consumerOffsets, type GroupOffsets, resetOffsets } from "../consumer-groups/reset.ts";
import { checkResetUsage, resetOptions } from "../consumer-groups/reset-input.ts";
import { describeShareGroups } from "./describe.ts";

const share: GroupType = {
  name: "Share",
  states: ["Stable", "Dead", "Empty"],
  missing: (groupId) => exceptionText(new KafkaError("GROUP_ID_NOT_FOUND", `Group '${groupId}' is not a share group.`)),
};

const startOffsets: GroupOffsets = {
  ...consumerOffsets,
  async state(client, groupId) {
    const { groupState } = await describeShareGroup(client, groupId);
    if (groupState !== "Empty") throw new ToolError(`Share group '${groupId}' is not empty.`);
    return groupState;
  },
  read: async (client, groupId) =>
    (await shareGroupOffsets(client, groupId)).map((each) => ({ ...each, offset: each.startOffset })),
  alter: (client, groupId, offsets) =>
    alterShareGroupOffsets(client, groupId, offsets).catch((cause) => {
      throw cause instanceof KafkaError ? new CommandFailed(cause.message, { cause }) : cause;
    }),
  tableNeedsRows: true,
};

const { "shift-by": _shift, "by-duration": _duration, ...shareResetOptions } = resetOptions;

export const command = tool({
  options: {
    ...typedGroupOptions,
    "reset-offsets": { needs: ["group"], help: "Set the start offsets of an empty group." },
    "delete-offsets": { needs: ["group", "topic"], help: "Delete a group's offsets for topics." },
    topic: {
      value: "name[:0,1]",
      repeatable: true,
      onlyWith: ["reset-offsets", "delete-offsets"],
      conflicts: ["all-topics", "from-file"],
      help: "A topic; for a reset also some of its partitions.",
    },
    "all-topics": { onlyWith: ["reset-offsets"], conflicts: ["from-file"], help: "Reset every topic of the group." },
    ...shareResetOptions,
  },
  actions: ["list", "describe", "delete", "reset-offsets", "delete-offsets"],
  scriptFailure: (failure) => ({
    text: `\nError: Executing share group command failed due to ${exceptionText(failure)}`,
    exitCode: 0,
  }),
  async run(options, context) {
    if (options["reset-offsets"]) {
      if (options.group.length > 1) throw new ToolError("--reset-offsets takes one --group.");
      checkResetUsage(shareResetOptions, ["topic", "all-topics"], context);
    }
    const client = await connectForGroups(options, context);
    if (options.list) return printList(client, share, options, context);
    const groupIds = await selectGroups(client, share, options);
    if (options.describe) return describeShareGroups(client, groupIds, options, context);
    if (options["reset-offsets"]) return resetOffsets(client, groupIds, options, context, startOffsets);
    if (options["delete-offsets"]) return deleteOffsets(client, groupIds[0] as string, options.topic, context);
    const deleted = await deleteEmptyGroups(client, share, groupIds, context);
    return context.partialFailure(deleted.length < groupIds.length);
  },
});

async function deleteOffsets(client: Client, groupId: string, given: string[], context: ToolContext): Promise<number> {
  const topics = [...new Set(given)].sort();
  const results = await deleteShareGroupOffsets(client, groupId, topics).catch((failure) => {
    if (!(failure instanceof KafkaError)) throw failure;
    context.print(`\nError: ${failure.message}`);
    return new Map(topics.map((topic) => [topic, failure]));
  });
  const status = (failure?: Error | null): string =>
    failure === null ? "Successful" : `Error: ${failure?.message ?? "The response does not name this topic."}`;
  const columns: Column<string>[] = [
    wide("TOPIC", (topic) => topic),
    { title: "STATUS", cell: (topic) => status(results.get(topic)) },
  ];
  context.print(`\n${formatTable(columns, topics).join("\n")}`);
  return context.partialFailure(topics.some((topic) => results.get(topic) !== null));
}
