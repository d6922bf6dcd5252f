/** `kafka-console-consumer`: prints the records of topics, as a member of a group or from one partition. */
import { Consumer } from "../../client/consumer/consumer.ts";
import { connectionOptions, ToolError, tool, zooKeeperOption } from "../frame/tool.ts";
import { warnings } from "./console-io/common.ts";
import { consumerProperties, loadFormatter, printOptions, printRecords } from "./console-io/print-records.ts";
import { subscriptionOf } from "./console-io/subscription.ts";

export const command = tool({
  options: {
    ...connectionOptions,
    ...zooKeeperOption,
    "command-config": { ...connectionOptions["command-config"], aliases: ["consumer.config"] },
    topic: { value: "topic", help: "The topic to consume." },
    include: { value: "regex", aliases: ["whitelist"], help: "Consume the topics whose whole names match." },
    group: { value: "id", help: "The consumer group. Without it, no offsets are committed." },
    "from-beginning": { help: "Start at the earliest record of a partition for which the group has no offset." },
    partition: {
      value: "index",
      type: "int",
      needs: ["topic"],
      help: "Consume this partition alone, without a group.",
    },
    offset: {
      value: "offset",
      needs: ["partition"],
      conflicts: ["from-beginning"],
      help: "Where to start in --partition: a number, earliest or latest. Default: latest.",
    },
    "isolation-level": {
      value: "level",
      choices: ["read_uncommitted", "read_committed"],
      help: "Whether to print records of open and aborted transactions.",
    },
    "skip-message-on-error": { help: "Skip a record that the formatter cannot print, and go on." },
    "new-consumer": { help: "No effect: there is no other consumer since Kafka 2.0." },
    ...printOptions,
  },
  actions: ["topic", "include"],
  async run(options, context) {
    const { topic, partition, offset, "from-beginning": fromBeginning, "isolation-level": isolation } = options;
    const topics = subscriptionOf(options);
    const start = startOf(offset ?? (fromBeginning ? "earliest" : "latest"));
    const properties = consumerProperties(options, context);
    const hasGroup = properties.has("group.id");
    if (!hasGroup) {
      properties.set("group.id", `console-consumer-${context.io.ports.random.below(100_000)}`);
      properties.getOrInsert("enable.auto.commit", "false");
    } else if (partition !== undefined) throw new ToolError("Give either a group or --partition, not both.");
    const reset = properties.getOrInsert("auto.offset.reset", fromBeginning ? "earliest" : "latest");
    if (fromBeginning && reset !== "earliest") {
      throw new ToolError(`Give either --from-beginning or auto.offset.reset=${reset}, not both.`);
    }
    if (isolation !== undefined) properties.set("isolation.level", isolation);
    properties.getOrInsert("client.id", "console-consumer");
    const format = await loadFormatter(options, context, "consumer.config");
    const client = await context.connect(
      { "bootstrap-server": options["bootstrap-server"] },
      { overrides: properties },
    );
    const consumer = new Consumer(client, { warn: warnings(context) });
    if (topic !== undefined && partition !== undefined) consumer.assign({ topic, partition }, start);
    // The consumer that had --zookeeper needed no group coordinator, which may be on a broker that is down.
    else if (options.zookeeper !== undefined && !hasGroup) consumer.assignAll(topics);
    else consumer.subscribe(topics);
    return printRecords(consumer, format, { ...options, skipsErrors: options["skip-message-on-error"] }, context);
  },
});

function startOf(text: string): number | "earliest" | "latest" {
  const word = text.toLowerCase();
  if (word === "earliest" || word === "latest") return word;
  if (/^\+?\d+$/.test(text) && Number.isSafeInteger(Number(text))) return Number(text);
  throw new ToolError(`Invalid value '${text}' for --offset: expected earliest, latest or a number from 0.`);
}
