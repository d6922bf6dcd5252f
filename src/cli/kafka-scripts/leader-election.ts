/** kafka-leader-election: elects the preferred replica, or one outside the ISR, as leader. */
import { KafkaError } from "../../../protocol/errors.ts";
import { ElectLeaders } from "../../../protocol/generated/elect-leaders.ts";
import { askController } from "../../client/admin/cluster.ts";
import type { TopicPartition } from "../../client/admin/topics.ts";
import type { Client } from "../../client/client.ts";
import { check, failureOf } from "../../client/errors.ts";
import { byTopic, partitionName } from "../../client/topic-partitions.ts";
import type { ToolContext } from "../frame/context.ts";
import { duplicatesOf } from "../frame/text.ts";
import { CommandFailed, connectionOptions, tool, zooKeeperOption } from "../frame/tool.ts";
import { exceptionText, inPartitionOrder } from "./common/java.ts";
import { readJsonList } from "./common/json-file.ts";

interface Election extends TopicPartition {
  readonly failure: KafkaError | null;
}

/** By their number on the wire. */
const electionTypes = ["preferred", "unclean"] as const;

export const command = tool({
  options: {
    ...connectionOptions,
    ...zooKeeperOption,
    "command-config": { ...connectionOptions["command-config"], aliases: ["admin.config"] },
    "election-type": {
      value: "type",
      choices: electionTypes,
      required: true,
      help: "An unclean election can lose records.",
    },
    topic: { value: "name", needs: ["partition"], help: "The topic of one partition." },
    partition: { value: "index", type: "int", needs: ["topic"], help: "That partition." },
    "all-topic-partitions": { help: "Every partition that needs an election." },
    "path-to-json-file": { value: "file", help: 'The partitions: {"partitions":[{"topic":"t","partition":0}]}.' },
  },
  actions: ["topic", "all-topic-partitions", "path-to-json-file"],
  async run(options, context) {
    const { topic, partition = 0, "path-to-json-file": file, "election-type": type } = options;
    const partitions =
      file !== undefined ? readPartitions(context, file) : topic !== undefined ? [{ topic, partition }] : null;
    context.noteDeprecated("admin.config", "command-config");
    const elections = await elect(await context.connect(options), type, partitions).catch((failure) => {
      const isDenied = failure instanceof KafkaError && failure.error === "CLUSTER_AUTHORIZATION_FAILED";
      if (isDenied && context.isScript) context.print("Not authorized to perform leader election");
      throw failure;
    });
    const outcomes = Object.groupBy(elections, ({ failure }) =>
      failure === null ? "elected" : failure.error === "ELECTION_NOT_NEEDED" ? "unchanged" : "failed",
    );
    const names = (own: Election[]) => inPartitionOrder(own).map(partitionName).join(", ");
    const election = `leader election (${type.toUpperCase()})`;
    if (outcomes.elected) context.print(`Successfully completed ${election} for partitions ${names(outcomes.elected)}`);
    if (outcomes.unchanged) context.print(`Valid replica already elected for partitions ${names(outcomes.unchanged)}`);
    if (!outcomes.failed) return;
    for (const each of inPartitionOrder(outcomes.failed)) {
      context.print(
        `Error completing ${election} for partition: ${partitionName(each)}: ${exceptionText(each.failure as Error)}`,
      );
    }
    throw new CommandFailed(`${outcomes.failed.length} replica(s) could not be elected`);
  },
});

function readPartitions(context: ToolContext, file: string): TopicPartition[] {
  const partitions = readJsonList(context, file, "partitions").map((entry) => entry.topicPartition());
  const repeated = duplicatesOf(partitions.map(partitionName));
  if (repeated.length > 0) throw new CommandFailed(`${file} names these partitions more than once: ${repeated}.`);
  return partitions;
}

function elect(
  client: Client,
  type: (typeof electionTypes)[number],
  partitions: TopicPartition[] | null,
): Promise<Election[]> {
  const topicPartitions =
    partitions && byTopic(partitions, (topic, own) => ({ topic, partitions: own.map((each) => each.partition) }));
  const request = { electionType: electionTypes.indexOf(type), topicPartitions, timeoutMs: client.apiTimeoutMs };
  return askController(client, ElectLeaders, request, (response) => {
    check(response);
    return response.replicaElectionResults.flatMap(({ topic, partitionResult }) =>
      partitionResult.map((result) => ({ topic, partition: result.partitionId, failure: failureOf(result) })),
    );
  });
}
