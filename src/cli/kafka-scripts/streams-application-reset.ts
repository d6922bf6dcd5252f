/** kafka-streams-application-reset: rewinds an application's input topics, and deletes its internal topics. */
import { code } from "../../../protocol/errors.ts";
import { LeaveGroup } from "../../../protocol/generated/leave-group.ts";
import {
  alterOffsets,
  askCoordinator,
  committedOffsets,
  describeGroup,
  nullIfNoGroup,
} from "../../client/admin/groups.ts";
import { type PlannedReset, planReset, type ResetTarget } from "../../client/admin/offset-reset.ts";
import { describeStreamsGroup } from "../../client/admin/streams-groups.ts";
import {
  deleteTopics,
  listTopics,
  partitionsOf,
  type TopicDescription,
  type TopicPartition,
} from "../../client/admin/topics.ts";
import type { Client } from "../../client/client.ts";
import { check, nullIfUnsupported } from "../../client/errors.ts";
import { partitionName } from "../../client/topic-partitions.ts";
import type { ToolContext } from "../frame/context.ts";
import {
  CommandFailed,
  connectionOptions,
  type OptionSpecs,
  type OptionValues,
  ToolError,
  tool,
} from "../frame/tool.ts";
import { inNameOrder, inPartitionOrder, listText } from "./common/java.ts";
import { parsePlan } from "./consumer-groups/plan-file.ts";
import { resetOptions, resetTimestamp } from "./consumer-groups/reset-input.ts";
import { hasInternalName } from "./streams-groups/topics.ts";

const { "to-current": _current, execute: _execute, export: _export, ...targetOptions } = resetOptions;
const topicList = { value: "name,...", repeatable: true } as const;

const specs = {
  ...connectionOptions,
  "command-config": { ...connectionOptions["command-config"], aliases: ["config-file"] },
  "application-id": { value: "id", required: true, help: "The application.id." },
  "input-topics": { ...topicList, help: "Reset their offsets, by default to the earliest." },
  "intermediate-topics": { ...topicList, help: "Skip to their end." },
  "internal-topics": { ...topicList, help: "Delete only these internal topics." },
  ...targetOptions,
  "dry-run": { help: "Show what would be done." },
  force: { help: "Remove the members that are left in the group. Stop the application first." },
} as const satisfies OptionSpecs;

type Options = OptionValues<typeof specs>;

const names = (lists: readonly string[]): string[] => lists.flatMap((list) => list.split(",")).filter(Boolean);

export const command = tool({
  options: specs,
  async run(options, context) {
    const { "application-id": applicationId, "dry-run": isDryRun } = options;
    context.noteDeprecated("config-file", "command-config");
    // Of Apache's scripts only this one has a default address.
    const servers = options["bootstrap-server"] ?? (context.isScript ? "localhost:9092" : undefined);
    const client = await context.connect({ ...options, "bootstrap-server": servers });
    const topics = (await listTopics(client)).filter(({ isInternal }) => !isInternal);
    const external = names([...options["input-topics"], ...options["intermediate-topics"]]);
    const inferred = inNameOrder(topics, ({ name }) => name)
      .map(({ name }) => name)
      .filter((name) => hasInternalName(name, applicationId) && !external.includes(name));
    const specified = names(options["internal-topics"]);
    const foreign = specified.find((name) => !inferred.includes(name));
    if (foreign !== undefined) {
      throw new ToolError(`${foreign} is not an internal topic of ${applicationId}; those are ${listText(inferred)}.`);
    }
    await emptyGroup(client, options, context);
    if (isDryRun) {
      context.print("----Dry run displays the actions which will be performed when running Streams Reset Tool----");
    }
    const foundAll = await resetOffsets(client, topics, options, context);
    const doomed = specified.length > 0 ? specified : inferred;
    context.print(`Deleting ${specified.length > 0 ? "specified" : "inferred"} internal topics ${listText(doomed)}`);
    if (!isDryRun && doomed.length > 0) await deleteTopics(client, [...new Set(doomed)]);
    context.print("Done.");
    return foundAll ? 0 : 1;
  },
});

async function emptyGroup(client: Client, options: Options, context: ToolContext): Promise<void> {
  const groupId = options["application-id"];
  const group = await describeGroup(client, groupId).catch(nullIfNoGroup);
  if (group === null) {
    const streamsGroup = await describeStreamsGroup(client, groupId).catch(nullIfNoGroup).catch(nullIfUnsupported);
    if (!streamsGroup?.members.length) return;
    throw new CommandFailed(`Streams group '${groupId}' is still active. Stop the application first.`);
  }
  if (group.members.length === 0) return;
  if (!options.force) {
    throw new CommandFailed(
      `Group '${groupId}' is still active. Stop the application first; --force then removes the members that are left.`,
    );
  }
  context.print(`Force deleting all active members in the group: ${groupId}`);
  if (options["dry-run"]) return;
  const members = group.members.map(({ memberId, instanceId }) => ({
    memberId: instanceId === null ? memberId : "",
    groupInstanceId: instanceId,
    reason: "the application is reset",
  }));
  await askCoordinator(client, groupId, async (coordinator) => {
    const response = await client.send(coordinator, LeaveGroup, { groupId, memberId: "", members });
    check(response);
    response.members.filter(({ errorCode }) => errorCode !== code("UNKNOWN_MEMBER_ID")).forEach(check);
  });
}

/** Resolves with whether all the topics exist. */
async function resetOffsets(
  client: Client,
  topics: readonly TopicDescription[],
  options: Options,
  context: ToolContext,
): Promise<boolean> {
  const groupId = options["application-id"];
  const [inputs, intermediates] = [names(options["input-topics"]), names(options["intermediate-topics"])];
  if (intermediates.length > 0) {
    context.print("WARN: `--intermediate-topics` is deprecated and will be removed in a future release");
  } else if (inputs.length === 0) context.print("No input or intermediate topics specified. Skipping seek.");
  if (inputs.length > 0) context.print(`Reset-offsets for input topics ${listText(inputs)}`);
  if (intermediates.length > 0) context.print(`Seek-to-end for intermediate topics ${listText(intermediates)}`);
  const hasMissing = (kind: string, label: string, wanted: readonly string[]): boolean => {
    const missing = wanted.filter((name) => !topics.some((topic) => topic.name === name));
    if (missing.length > 0) context.print(`Following ${kind} topics are not found, skipping them`);
    for (const name of missing) context.print(label + name);
    return missing.length > 0;
  };
  const missing = [hasMissing("input", "Topic: ", inputs), hasMissing("intermediate", "Topic:", intermediates)];
  const partitions = (wanted: readonly string[]): TopicPartition[] =>
    inPartitionOrder(topics.filter(({ name }) => wanted.includes(name)).flatMap(partitionsOf));
  const rewound = await planInputs(client, partitions(inputs), options, context);
  const others = partitions(intermediates.filter((name) => !inputs.includes(name)));
  const skipped = await planReset(client, others, new Map(), { to: "latest" });
  if (skipped.length > 0) {
    context.print(`Following intermediate topics offsets will be reset to end (for consumer group ${groupId})`);
  }
  for (const { topic } of skipped) context.print(`Topic: ${topic}`);
  if (rewound.length + skipped.length > 0) {
    if (!options["dry-run"]) await alterOffsets(client, groupId, [...rewound, ...skipped]);
    context.print("Done.");
  }
  return !missing.includes(true);
}

async function planInputs(
  client: Client,
  partitions: readonly TopicPartition[],
  options: Options,
  context: ToolContext,
): Promise<PlannedReset[]> {
  if (partitions.length === 0) return [];
  const { "application-id": groupId, "from-file": file } = options;
  const target = targetOf(options, context);
  // As in a consumer, a partition without a committed offset is at its end.
  const rows =
    file === undefined
      ? [
          ...(await planReset(client, partitions, new Map(), { to: "latest" })),
          ...(await committedOffsets(client, groupId)),
        ]
      : context.parseFile(file, (bytes) => parsePlan(bytes, groupId)).filter((row) => row.groupId === groupId);
  const known = new Map(rows.map((row) => [partitionName(row), row.offset]));
  const unlisted = partitions.find((each) => !known.has(partitionName(each)));
  if (unlisted !== undefined) throw new ToolError(`${file} has no offset for ${partitionName(unlisted)}.`);
  const planned = await planReset(client, partitions, known, target);
  context.print(`Following input topics offsets will be reset to (for consumer group ${groupId})`);
  for (const note of planned.flatMap((each) => noteOn(each, target) ?? [])) context.print(note);
  for (const each of planned) context.print(`Topic: ${each.topic} Partition: ${each.partition} Offset: ${each.offset}`);
  return planned;
}

function targetOf(options: Options, context: ToolContext): ResetTarget {
  const timestamp = resetTimestamp(options, context);
  if (timestamp !== null) return { to: "timestamp", timestamp };
  if (options["to-offset"] !== undefined) return { to: "offset", offset: Number(options["to-offset"]) };
  if ((options["shift-by"] ?? options["from-file"]) !== undefined)
    return { to: "shift", by: options["shift-by"] ?? 0n };
  return { to: options["to-latest"] ? "latest" : "earliest" };
}

function noteOn(
  { topic, partition, wanted, startOffset, endOffset }: PlannedReset,
  { to }: ResetTarget,
): string | null {
  if (wanted === null) {
    return `Partition ${partition} from topic ${topic} is empty, without a committed record. Falling back to latest known offset.`;
  }
  if (to !== "offset" && to !== "shift") return null;
  if (wanted >= endOffset)
    return `New offset (${wanted}) is higher than latest offset. Value will be set to ${endOffset}`;
  if (wanted > startOffset) return null;
  return `New offset (${wanted}) is lower than earliest offset. Value will be set to ${startOffset}`;
}
