/** Selecting, listing and deleting groups of one type, for kafka-share-groups and kafka-streams-groups. */
import { hashOrder, javaHash } from "../../../../base/java-hash.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import type { ListedGroup } from "../../../../protocol/generated/list-groups.ts";
import { deleteGroup, listGroups } from "../../../client/admin/groups.ts";
import type { Client } from "../../../client/client.ts";
import type { ToolContext } from "../../frame/context.ts";
import { type Column, formatTable } from "../../frame/text.ts";
import { connectionOptions, jsonOption, type OptionSpecs, type OptionValues, ToolError } from "../../frame/tool.ts";
import { parseFilter } from "./group-filter.ts";
import { exceptionText, inNameOrder } from "./java.ts";

export interface GroupType {
  readonly name: "Share" | "Streams";
  readonly states: readonly string[];
  /** Why a group that is not listed cannot be deleted, as Apache's script prints it. */
  missing(groupId: string): string;
}

export const ofGroups = { onlyWith: ["group", "all-groups"] } as const;
export const view = { onlyWith: ["describe"], conflicts: ["offsets", "members", "state", "topology"] } as const;

export const typedGroupOptions = {
  ...connectionOptions,
  list: { conflicts: ["group"], help: "List the groups." },
  describe: { ...ofGroups, help: "Show the offsets and lag of groups." },
  delete: { ...ofGroups, help: "Delete empty groups with their offsets." },
  group: { value: "id", repeatable: true, help: "A group." },
  "all-groups": { conflicts: ["group"], help: "Every group of this type." },
  offsets: { ...view, help: "Describe the offsets. This is the default." },
  members: { ...view, help: "Describe the members." },
  state: {
    value: "state,...",
    valueOptional: true,
    onlyWith: ["describe", "list"],
    help: "Show the state; with --list a value selects states.",
  },
  verbose: { onlyWith: ["describe"], help: "Add epochs." },
  timeout: { value: "ms", type: "long", default: 30_000n, help: "How long to retry a request." },
  ...jsonOption("list", "describe", "reset-offsets"),
} as const satisfies OptionSpecs;

type Options = OptionValues<typeof typedGroupOptions>;

/** Checks the usage that the declaration cannot express, and connects. */
export function connectForGroups(options: Options, context: ToolContext): Promise<Client> {
  const has = (flag: string): boolean => context.given.includes(flag);
  if (options.describe && options.state) throw new ToolError("--state takes a value only with --list.");
  if (has("delete-offsets") && options.group.length > 1) throw new ToolError("--delete-offsets takes one --group.");
  if (has("reset-offsets") && !has("execute") && !has("dry-run")) {
    throw new ToolError("--reset-offsets needs --execute or --dry-run.");
  }
  return context.connect(options, { overrides: [["default.api.timeout.ms", `${options.timeout}`]] });
}

async function groupsOf(client: Client, { name }: GroupType): Promise<ListedGroup[]> {
  const groups = (await listGroups(client)).filter(({ groupType }) => groupType.toLowerCase() === name.toLowerCase());
  return inNameOrder(groups, ({ groupId }) => groupId);
}

export async function selectGroups(client: Client, type: GroupType, options: Options): Promise<string[]> {
  if (!options["all-groups"]) return [...new Set(options.group)];
  return (await groupsOf(client, type)).map(({ groupId }) => groupId);
}

export async function printList(
  client: Client,
  type: GroupType,
  options: Options,
  context: ToolContext,
): Promise<void> {
  const hasState = parseFilter("state", options.state, type.states);
  const groups = (await groupsOf(client, type))
    .filter(({ groupState }) => hasState(groupState))
    .map(({ groupId, groupState }) => ({ groupId, state: groupState }));
  if (options.json) return context.printJson(groups);
  const columns: Column<(typeof groups)[number]>[] = [
    { title: "GROUP", width: 15, grows: true, cell: ({ groupId }) => groupId },
    { title: "STATE", cell: ({ state }) => state },
  ];
  const lines = options.state === undefined ? groups.map(({ groupId }) => groupId) : formatTable(columns, groups);
  for (const line of lines) context.print(line);
}

/** Prints the outcome, and resolves with the ids of the deleted groups. */
export async function deleteEmptyGroups(
  client: Client,
  type: GroupType,
  groupIds: readonly string[],
  context: ToolContext,
): Promise<string[]> {
  const states = new Map((await groupsOf(client, type)).map(({ groupId, groupState }) => [groupId, groupState]));
  const deleted: string[] = [];
  const failures = new Map<string, string>();
  for (const groupId of inNameOrder(groupIds, String)) {
    const state = states.get(groupId);
    const notEmpty = new KafkaError("NON_EMPTY_GROUP", `${type.name} group '${groupId}' is not EMPTY.`);
    let reason: string | null = state === undefined ? type.missing(groupId) : exceptionText(notEmpty);
    if (state === "Empty") reason = await deleteGroup(client, groupId).then(() => null, exceptionText);
    if (reason === null) deleted.push(groupId);
    else failures.set(groupId, `* Group '${groupId}' could not be deleted due to: ${reason}`);
  }
  const [kind, names] = [type.name.toLowerCase(), deleted.map((groupId) => `'${groupId}'`).join(", ")];
  if (failures.size === 0) context.print(`Deletion of requested ${kind} groups (${names}) was successful.`);
  else {
    // Apache's script for share groups copies its map of failures into one that just fits.
    const buckets = type.name === "Share" ? 2 ** Math.ceil(Math.log2(failures.size / 0.75)) : 16;
    context.print(`\nError: Deletion of some ${kind} groups failed:`);
    for (const [, line] of hashOrder([...failures], ([groupId]) => javaHash(groupId), buckets)) context.print(line);
    const end = type.name === "Streams" ? "." : "";
    if (deleted.length > 0) context.print(`\nThese ${kind} groups were deleted successfully: ${names}${end}`);
  }
  return deleted;
}

/** A column that is at least 15 characters wide, as most in these scripts. */
export function wide<Row>(title: string, cell: Column<Row>["cell"], width = 15): Column<Row> {
  return { title, width, grows: true, cell };
}
