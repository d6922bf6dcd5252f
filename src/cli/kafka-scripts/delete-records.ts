/** kafka-delete-records: advances the log start offset of partitions. */
import { deleteRecords } from "../../client/admin/leaders.ts";
import { partitionName } from "../../client/topic-partitions.ts";
import { duplicatesOf } from "../frame/text.ts";
import { CommandFailed, connectionOptions, tool } from "../frame/tool.ts";
import { exceptionText, inPartitionOrder } from "./common/java.ts";
import { readJsonList } from "./common/json-file.ts";

export const command = tool({
  options: {
    ...connectionOptions,
    "offset-json-file": {
      value: "file",
      required: true,
      help: 'The first offsets to keep, -1 for the high watermark: {"partitions":[{"topic":"t","partition":0,"offset":5}]}.',
    },
  },
  async run(options, context) {
    const entries = readJsonList(context, options["offset-json-file"], "partitions");
    const targets = entries.map((entry) => ({ ...entry.topicPartition(), offset: entry.long("offset") }));
    const repeated = duplicatesOf(targets.map(partitionName));
    if (repeated.length > 0)
      throw new CommandFailed(`Offset json file contains duplicate topic partitions: ${repeated}`);
    const client = await context.connect(options);
    context.print("Executing records delete operation");
    const results = await deleteRecords(client, targets);
    context.print("Records delete operation completed:");
    for (const name of inPartitionOrder(targets).map(partitionName)) {
      const result = results.get(name);
      context.print(
        `partition: ${name}\t${result instanceof Error ? `error: ${exceptionText(result)}` : `low_watermark: ${result}`}`,
      );
    }
    return context.partialFailure([...results.values()].some((result) => result instanceof Error));
  },
});
