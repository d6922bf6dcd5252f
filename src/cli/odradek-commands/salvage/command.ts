/** `odradek salvage`: shows the batches that no copy can replace, and drops just those (ADR 80). */
import { connectionOptions, ToolError, tool } from "../../frame/tool.ts";
import { salvagePartitions } from "./partitions.ts";

export const command = tool({
  options: {
    ...connectionOptions,
    topic: {
      value: "topic",
      help: "Read all replicas of this topic. Default: the replicas in which brokers have found corruption.",
    },
    partition: { value: "number", type: "int", help: "Only this partition of the topic." },
    metadata: {
      value: "directory,...",
      conflicts: ["topic", "partition", "bootstrap-server"],
      help: "Salvage the metadata log of the only controller instead. All log directories of that stopped node.",
    },
    execute: {
      help: "Drop what is unreadable, and keep its bytes aside. Without this flag, the command only shows it.",
    },
  },
  async run(options, context) {
    const { topic, partition, metadata } = options;
    const execute = options.execute === true;
    if (metadata !== undefined) return (await import("./metadata.ts")).salvageMetadata(context, metadata, execute);
    if (partition !== undefined && topic === undefined) throw new ToolError("--partition needs --topic.");
    return salvagePartitions(context, await context.connect(options), { topic, partition, execute });
  },
});
