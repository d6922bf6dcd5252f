/** kafka-streams-groups: lists, describes and deletes streams groups, their offsets and their internal topics. */
import { KafkaError } from "../../../../protocol/errors.ts";
import { committedOffsets, nullIfNoGroup } from "../../../client/admin/groups.ts";
import { describeStreamsGroup, type StreamsGroupDescription } from "../../../client/admin/streams-groups.ts";
import { deleteTopics, type TopicPartition } from "../../../client/admin/topics.ts";
import type { Client } from "../../../client/client.ts";
import { partitionName } from "../../../client/topic-partitions.ts";
import type { ToolContext } from "../../frame/context.ts";
import { type OptionSpecs, type OptionValues, tool } from "../../frame/tool.ts";
import { exceptionText } from "../common/java.ts";
import {
  connectForGroups,
  deleteEmptyGroups,
  type GroupType,
  ofGroups,
  printList,
  selectGroups,
  typedGroupOptions,
  view,
} from "../common/typed-groups.ts";
import { deleteGroupOffsets } from "../consumer-groups/delete.ts";
import { consumerOffsets, type GroupOffsets, resetOffsets } from "../consumer-groups/reset.ts";
import { checkResetUsage, resetOptions } from "../consumer-groups/reset-input.ts";
import { describeStreamsGroups } from "./describe.ts";
import { hasInternalName, inputTopics, internalTopics } from "./topics.ts";

const streams: GroupType = {
  name: "Streams",
  states: ["Stable", "Dead", "Empty", "Assigning", "Reconciling", "NotReady"],
  missing: (groupId) =>
    `java.lang.IllegalArgumentException: Group '${groupId}' does not exist or is not a streams group.`,
};

const ofOffsets = { onlyWith: ["reset-offsets", "delete-offsets"] } as const;

const specs = {
  ...typedGroupOptions,
  topology: { ...view, help: "Describe the topology, if the broker stores it." },
  "reset-offsets": { ...ofGroups, help: "Set the offsets of empty groups." },
  "delete-offsets": {
    needs: ["group"],
    onlyWith: ["input-topic", "all-input-topics"],
    help: "Delete a group's offsets for input topics.",
  },
  "input-topic": { ...ofOffsets, value: "name[:0,1]", repeatable: true, help: "A topic, or some of its partitions." },
  "all-input-topics": { ...ofOffsets, help: "Every input topic that the group has offsets for." },
  "delete-internal-topic": {
    value: "name",
    repeatable: true,
    needs: ["reset-offsets", "execute"],
    help: "Delete this topic after the reset.",
  },
  "delete-all-internal-topics": {
    onlyWith: ["delete", "execute"],
    help: "Also delete the group's repartition and changelog topics.",
  },
  ...resetOptions,
  "dry-run": { ...resetOptions["dry-run"], onlyWith: ["reset-offsets"] },
  execute: { ...resetOptions.execute, onlyWith: ["reset-offsets"] },
} as const satisfies OptionSpecs;

type Options = OptionValues<typeof specs>;

export const command = tool({
  options: specs,
  actions: ["list", "describe", "delete", "reset-offsets", "delete-offsets"],
  scriptFailure: (failure) => ({
    text: `\nError: Executing streams group command failed due to ${exceptionText(failure)}`,
    exitCode: 1,
  }),
  async run(options, context) {
    if (options["reset-offsets"]) checkResetUsage(resetOptions, ["input-topic", "all-input-topics"], context);
    const client = await connectForGroups(options, context);
    if (options.list) return printList(client, streams, options, context);
    const groupIds = await selectGroups(client, streams, options);
    if (options.describe) return describeStreamsGroups(client, groupIds, options, context);
    if (options.delete) return deleteGroups(client, groupIds, options, context);
    if (options["reset-offsets"]) return reset(client, groupIds, options, context);
    const groupId = groupIds[0] as string;
    const topics = options["all-input-topics"]
      ? (await inputPartitions(client, groupId)).map(({ topic, partition }) => `${topic}:${partition}`)
      : options["input-topic"];
    return deleteGroupOffsets(client, groupId, topics, context);
  },
});

/** The partitions of input topics that the group has offsets for. */
async function inputPartitions(client: Client, groupId: string): Promise<TopicPartition[]> {
  const inputs = inputTopics(await describeStreamsGroup(client, groupId));
  return (await committedOffsets(client, groupId)).filter(({ topic }) => inputs.has(topic));
}

function deletableTopics(group: StreamsGroupDescription, context: ToolContext): string[] {
  return internalTopics(group).filter((topic) => {
    if (hasInternalName(topic, group.groupId)) return true;
    context.print(
      `\nError: The internal topic '${topic}' is not inferred as internal and thus will not be deleted with the group '${group.groupId}'.`,
    );
    return false;
  });
}

/** Resolves with the broker's error, if any. */
function tryToDelete(client: Client, topics: string[]): Promise<KafkaError | null> {
  return deleteTopics(client, topics).then(
    () => null,
    (failure) => (failure instanceof KafkaError ? failure : Promise.reject(failure)),
  );
}

async function deleteGroups(
  client: Client,
  groupIds: string[],
  options: Options,
  context: ToolContext,
): Promise<number> {
  const topicsOf = new Map<string, string[]>();
  for (const groupId of options["delete-all-internal-topics"] ? groupIds : []) {
    const group = await describeStreamsGroup(client, groupId).catch(nullIfNoGroup);
    if (group?.groupState === "Empty") topicsOf.set(groupId, deletableTopics(group, context));
  }
  const deleted = await deleteEmptyGroups(client, streams, groupIds, context);
  const withTopics = deleted.filter((groupId) => topicsOf.get(groupId)?.length);
  const failures: string[] = [];
  for (const groupId of withTopics) {
    const failure = await tryToDelete(client, topicsOf.get(groupId) as string[]);
    const subject = `* Internal topics of the streams group '${groupId}'`;
    if (failure !== null) failures.push(`${subject} could not be deleted due to: ${exceptionText(failure)}`);
  }
  if (failures.length > 0) context.print(`Deletion of some associated internal topics failed:\n${failures.join("\n")}`);
  else if (withTopics.length > 0) {
    const names = withTopics.join("', '");
    context.print(`Deletion of associated internal topics of the streams groups ('${names}') was successful.`);
  }
  return context.partialFailure(deleted.length < groupIds.length || failures.length > 0);
}

async function reset(client: Client, groupIds: string[], options: Options, context: ToolContext): Promise<number> {
  let hasFailed = false;
  const offsets: GroupOffsets = {
    ...consumerOffsets,
    state: async (_, groupId) => (await describeStreamsGroup(client, groupId)).groupState,
    async narrow(groupId, partitions, committed) {
      if (options["all-input-topics"]) return inputPartitions(client, groupId);
      const known = new Set(committed.map(partitionName));
      const isKnown = partitions.every((each) => known.has(partitionName(each)));
      return isKnown ? partitions : `One or more topics are not part of the group '${groupId}'.`;
    },
    // Only a group whose offsets were reset loses its topics.
    async alter(_, groupId, planned) {
      await consumerOffsets.alter(client, groupId, planned);
      const topics = options["delete-all-internal-topics"]
        ? deletableTopics(await describeStreamsGroup(client, groupId), context)
        : options["delete-internal-topic"];
      const failure = topics.length === 0 ? null : await tryToDelete(client, topics);
      if (failure === null) return;
      hasFailed = true;
      const isMissing = failure.error === "UNKNOWN_TOPIC_OR_PARTITION";
      const reason = isMissing ? "because the topics do not exist." : `due to ${exceptionText(failure)}`;
      context.print(`\nError: Deleting internal topics for group '${groupId}' failed ${reason}`);
    },
    widths: [30, 30, 10, 15],
  };
  const scope = { topic: options["input-topic"], "all-topics": options["all-input-topics"] };
  const exitCode = await resetOffsets(client, groupIds, { ...options, ...scope }, context, offsets);
  return exitCode || context.partialFailure(hasFailed);
}
