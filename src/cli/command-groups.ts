/** The text of `odradek --help`: the everyday commands, or all commands by task. */

type Summaries = Readonly<Record<string, { readonly summary: string }>>;

/** `arguments.ts` parses these. */
const nodeCommands: Readonly<Record<string, string>> = {
  start: "Start a node: by default on localhost:9092.",
  storage: "Format a node's directories, or print a random id.",
  verify: "Check every file of a stopped node's log directory.",
  recover: "Replay a log directory's journal, or print records that were set aside.",
};

const EVERYDAY = "start status topics produce consume search lag consumer-groups replay configs users init doctor";

const groups: Readonly<Record<string, string>> = {
  Everyday: EVERYDAY,
  "Set up a cluster": "invite join nodes add-disk storage trust notifications",
  "Access and settings": "acls apply export delegation-tokens client-metrics",
  "Grow, restart and upgrade": `cluster brokers balance controllers features metadata-quorum reassign-partitions
    leader-election log-dirs broker-api-versions`,
  "Back up and repair": "backup restore mirror verify recover salvage replicas dump-log",
  "Records and groups": `console-producer console-consumer get-offsets delete-records delete-key groups share-groups
    console-share-consumer transactions`,
  Schemas: `schemas avro-console-producer avro-console-consumer protobuf-console-producer protobuf-console-consumer
    json-schema-console-producer json-schema-console-consumer`,
  "Streams and Connect": `streams streams-groups streams-application-reset connect-standalone connect-distributed
    connectors iceberg compare reread`,
  Measure: "producer-perf-test consumer-perf-test e2e-latency",
  "Scripts and ZooKeeper": `install-scripts completion server-start server-stop run-class zookeeper-server-start
    zookeeper-server-stop zk-server zk-cli zookeeper-shell import-zookeeper`,
};

const USAGE = "Usage: odradek COMMAND [OPTIONS]";

const linesOf = (names: string, width: number, tools: Summaries): string[] =>
  names.split(/\s+/).map((name) => `  ${name.padEnd(width)}${nodeCommands[name] ?? tools[name]?.summary}`);

/** It fits a terminal of 80 columns and 24 lines. */
export function everydayCommands(tools: Summaries): string {
  return [
    USAGE,
    "",
    ...linesOf(EVERYDAY, 17, tools),
    "",
    "Example: odradek topics --create orders -b localhost:9092",
    "",
    "odradek help COMMAND   describes a command",
    "odradek help --all     lists all commands: clusters, backups, schemas and more",
    "odradek --version      prints the release",
    "",
  ].join("\n");
}

export function allCommands(tools: Summaries): string {
  return [
    USAGE,
    "",
    ...Object.entries(groups).flatMap(([task, names]) => [`${task}:`, ...linesOf(names, 30, tools), ""]),
    "odradek help COMMAND describes a command.",
    "The commands that Apache Kafka has take its flags, and also run as kafka-COMMAND.sh.",
    "",
  ].join("\n");
}
