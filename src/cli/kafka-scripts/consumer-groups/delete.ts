/** `consumer-groups --delete` and `--delete-offsets`. */

import { compareText } from "../../../../base/compare-text.ts";
import { type ErrorName, errors, KafkaError } from "../../../../protocol/errors.ts";
import { deleteGroup, deleteOffsets } from "../../../client/admin/groups.ts";
import type { Client } from "../../../client/client.ts";
import { partitionName } from "../../../client/topic-partitions.ts";
import type { ToolContext } from "../../frame/context.ts";
import { type Column, formatTable } from "../../frame/text.ts";
import { exceptionText, inNameOrder } from "../common/java.ts";
import { selectPartitions } from "./partitions.ts";

const groupErrors: readonly ErrorName[] = [
  "INVALID_GROUP_ID",
  "GROUP_ID_NOT_FOUND",
  "GROUP_AUTHORIZATION_FAILED",
  "NON_EMPTY_GROUP",
];
const partitionErrors: readonly ErrorName[] = [
  "GROUP_SUBSCRIBED_TO_TOPIC",
  "TOPIC_AUTHORIZATION_FAILED",
  "UNKNOWN_TOPIC_OR_PARTITION",
];

export async function deleteGroups(client: Client, groupIds: string[], context: ToolContext): Promise<number> {
  const results = await Promise.all(
    groupIds.map(async (groupId) => ({
      groupId,
      failure: await deleteGroup(client, groupId).then(
        () => null,
        (failure: Error) => failure,
      ),
    })),
  );
  const { deleted = [], failed = [] } = Object.groupBy(results, ({ failure }) =>
    failure === null ? "deleted" : "failed",
  );
  const names = inNameOrder(deleted, ({ groupId }) => groupId)
    .map(({ groupId }) => `'${groupId}'`)
    .join(", ");
  if (failed.length === 0) {
    context.print(`Deletion of requested consumer groups (${names}) was successful.`);
    return 0;
  }
  context.print("\nError: Deletion of some consumer groups failed:");
  for (const { groupId, failure } of inNameOrder(failed, (each) => each.groupId)) {
    context.print(`* Group '${groupId}' could not be deleted due to: ${exceptionText(failure as Error)}`);
  }
  if (deleted.length > 0) context.print(`\nThese consumer groups were deleted successfully: ${names}`);
  return context.partialFailure(true);
}

export async function deleteGroupOffsets(
  client: Client,
  groupId: string,
  topics: string[],
  context: ToolContext,
): Promise<number> {
  const selection = await selectPartitions(client, topics);
  const outcome = await deleteOffsets(client, groupId, selection.partitions).catch((failure) => {
    if (failure instanceof KafkaError) return failure;
    throw failure;
  });
  const [first] = outcome instanceof KafkaError ? [outcome] : outcome.values();
  context.print(
    first === undefined
      ? `Request succeeded for deleting offsets from group ${groupId}.`
      : `\nError: ${summary(first.error)}`,
  );
  const rows = [
    ...selection.partitions.map((each) => ({
      ...each,
      failure: outcome instanceof KafkaError ? outcome : outcome.get(partitionName(each)),
    })),
    ...selection.failures.map((each) => ({ ...each, partition: -1 })),
  ].sort((left, right) => compareText(left.topic + left.partition, right.topic + right.partition));
  const columns: Column<(typeof rows)[number]>[] = [
    { title: "TOPIC", width: 15, grows: true, cell: ({ topic }) => topic },
    { title: "PARTITION", width: 10, cell: ({ partition }) => (partition < 0 ? null : partition) },
    {
      title: "STATUS",
      width: 15,
      cell: ({ failure }) => (failure ? `Error: ${exceptionText(failure)}` : "Successful"),
    },
  ];
  context.print(`\n${formatTable(columns, rows).join("\n")}`);
  return context.partialFailure(first !== undefined || selection.failures.length > 0);
}

function summary(error: ErrorName): string | null {
  if (groupErrors.includes(error)) return errors[error].message;
  if (partitionErrors.includes(error)) return "Encountered some partition-level error, see the follow-up details.";
  return `Encountered some unknown error: ${error}`;
}
