/** kafka-log-dirs: the log directories of brokers, with the local and the remote size of each replica. */
import { errorName } from "../../../protocol/errors.ts";
import type { DescribeLogDirsResult } from "../../../protocol/generated/describe-log-dirs.ts";
import { describeCluster } from "../../client/admin/cluster.ts";
import { describeLogDirs } from "../../client/admin/replicas.ts";
import { partitionName } from "../../client/topic-partitions.ts";
import { parseIds } from "../frame/text.ts";
import { CommandFailed, connectionOptionsWithoutAlias, jsonOption, tool } from "../frame/tool.ts";
import { exceptionClass, inIdOrder, inNameOrder, inPartitionOrder } from "./common/java.ts";
import { remoteSizes } from "./common/remote-sizes.ts";

export const command = tool({
  options: {
    ...connectionOptionsWithoutAlias,
    describe: { required: true, help: "Show the log directories." },
    "broker-list": { value: "1,2,...", help: "The broker ids. Default: all." },
    "topic-list": { value: "name,...", help: "The topics. Default: all." },
    ...jsonOption(),
  },
  async run(options, context) {
    const topics = new Set(options["topic-list"]?.split(",").filter((name) => name !== ""));
    const client = await context.connect(options, { defaults: [["client.id", "log-dirs-tool"]] });
    const live = inIdOrder((await describeCluster(client)).nodes.map(({ nodeId }) => nodeId));
    const ids = options["broker-list"] ? inIdOrder(parseIds("broker-list", options["broker-list"])) : live;
    const missing = ids.filter((id) => !live.includes(id));
    if (missing.length > 0)
      throw new CommandFailed(`--broker-list names brokers that are not in the cluster: ${missing}; it has ${live}.`);
    if (!options.json) context.print("Querying brokers for log directories information");
    const remote = await remoteSizes(client).catch((failure: Error) => {
      context.printError(`WARN Remote sizes are left out: ${failure.message}`);
      return new Map<string, number>();
    });
    const brokers = await Promise.all(
      ids.map(async (broker) => {
        const directories = inNameOrder(await describeLogDirs(client, broker, null), ({ logDir }) => logDir);
        return { broker, logDirs: directories.map((directory) => directoryReport(directory, topics, remote)) };
      }),
    );
    if (options.json) return context.printJson({ brokers, version: 1 });
    context.print(`Received log directory information from brokers ${ids}`);
    context.print(JSON.stringify({ brokers, version: 1 }));
  },
});

function directoryReport(
  { logDir, errorCode, topics }: DescribeLogDirsResult,
  wanted: ReadonlySet<string>,
  remote: ReadonlyMap<string, number>,
): object {
  const replicas = topics.flatMap(({ name, partitions }) =>
    partitions.map((each) => ({ topic: name, partition: each.partitionIndex, ...each })),
  );
  // Apache's tool copies the wanted entries of one hash map into another.
  const selected = inPartitionOrder(replicas).filter(({ topic }) => wanted.size === 0 || wanted.has(topic));
  const partitions = inPartitionOrder(selected).map((replica) => ({
    partition: partitionName(replica),
    size: replica.partitionSize,
    offsetLag: replica.offsetLag,
    isFuture: replica.isFutureKey,
    remoteSize: remote.get(partitionName(replica)),
  }));
  return { partitions, error: errorCode === 0 ? null : exceptionClass(errorName(errorCode)), logDir };
}
