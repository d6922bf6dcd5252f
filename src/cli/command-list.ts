/** The list of commands. It imports none of them until one is run, so the broker's startup loads only this file. */
import type { ToolEntry } from "./frame/tool.ts";

export const tools: Readonly<Record<string, ToolEntry>> = {
  "server-start": {
    summary: "Start a node from a properties file.",
    load: () => import("./kafka-scripts/server-start.ts"),
  },
  "server-stop": {
    summary: "Stop the nodes of this installation.",
    load: () => import("./kafka-scripts/server-stop/command.ts"),
  },
  "zookeeper-server-start": {
    summary: "Start a controller that also speaks ZooKeeper's protocol.",
    script: "zookeeper-server-start",
    load: async () => ({ command: (await import("./kafka-scripts/server-start.ts")).zooKeeperCommand }),
  },
  "zookeeper-server-stop": {
    summary: "Stop the ZooKeeper endpoints of this installation.",
    script: "zookeeper-server-stop",
    load: () => import("./kafka-scripts/zookeeper-server-stop.ts"),
  },
  "zk-server": {
    summary: "Start, stop and query a ZooKeeper endpoint, as zkServer.sh.",
    script: "zkServer",
    load: () => import("./kafka-scripts/zk-server.ts"),
  },
  "connect-standalone": {
    summary: "Run a Kafka Connect worker with the connectors of some files.",
    script: "connect-standalone",
    load: async () => ({ command: (await import("./kafka-scripts/connect.ts")).connectCommand("standalone") }),
  },
  "connect-distributed": {
    summary: "Run one of a group of Kafka Connect workers.",
    script: "connect-distributed",
    load: async () => ({ command: (await import("./kafka-scripts/connect.ts")).connectCommand("distributed") }),
  },
  topics: {
    summary: "Create, list, describe, alter and delete topics.",
    load: () => import("./kafka-scripts/topics/command.ts"),
  },
  "consumer-groups": {
    summary: "List, describe and delete groups; reset their offsets.",
    load: () => import("./kafka-scripts/consumer-groups/command.ts"),
  },
  groups: { summary: "List the groups of all types.", load: () => import("./kafka-scripts/groups.ts") },
  "share-groups": {
    summary: "List, describe and delete share groups; reset their offsets.",
    load: () => import("./kafka-scripts/share-groups/command.ts"),
  },
  "streams-groups": {
    summary: "List, describe and delete streams groups; reset their offsets.",
    load: () => import("./kafka-scripts/streams-groups/command.ts"),
  },
  "streams-application-reset": {
    summary: "Make a Kafka Streams application process its input again.",
    load: () => import("./kafka-scripts/streams-application-reset.ts"),
  },
  transactions: {
    summary: "List, describe and abort transactions.",
    load: () => import("./kafka-scripts/transactions.ts"),
  },
  "delegation-tokens": {
    summary: "Create, renew, expire and describe delegation tokens.",
    load: () => import("./kafka-scripts/delegation-tokens.ts"),
  },
  "client-metrics": {
    summary: "Subscribe to the metrics of clients.",
    load: () => import("./kafka-scripts/client-metrics.ts"),
  },
  configs: {
    summary: "Describe and alter configs, quotas and SCRAM credentials.",
    load: () => import("./kafka-scripts/configs/command.ts"),
  },
  acls: { summary: "Add, remove and list ACLs.", load: () => import("./kafka-scripts/acls.ts") },
  "get-offsets": { summary: "Print the offsets of partitions.", load: () => import("./kafka-scripts/get-offsets.ts") },
  cluster: {
    summary: "Show the cluster id and endpoints; unregister a broker.",
    load: () => import("./kafka-scripts/cluster.ts"),
  },
  "metadata-quorum": {
    summary: "Describe the KRaft quorum; add and remove controllers.",
    load: () => import("./kafka-scripts/metadata-quorum/command.ts"),
  },
  features: { summary: "Describe and change feature levels.", load: () => import("./kafka-scripts/features.ts") },
  "reassign-partitions": {
    summary: "Move replicas between brokers and log directories.",
    load: () => import("./kafka-scripts/reassign-partitions/command.ts"),
  },
  "leader-election": {
    summary: "Elect preferred or unclean leaders.",
    load: () => import("./kafka-scripts/leader-election.ts"),
  },
  "log-dirs": {
    summary: "Show the size of replicas in each log directory.",
    load: () => import("./kafka-scripts/log-dirs.ts"),
  },
  "delete-records": {
    summary: "Delete records up to an offset.",
    load: () => import("./kafka-scripts/delete-records.ts"),
  },
  "broker-api-versions": {
    summary: "Show the API versions of each broker.",
    load: () => import("./kafka-scripts/broker-api-versions.ts"),
  },
  "console-producer": {
    summary: "Send lines of standard input as records.",
    load: () => import("./kafka-scripts/console-producer.ts"),
  },
  "console-consumer": {
    summary: "Print the records of topics.",
    load: () => import("./kafka-scripts/console-consumer.ts"),
  },
  "console-share-consumer": {
    summary: "Print the records of a topic as a member of a share group.",
    load: () => import("./kafka-scripts/console-share-consumer.ts"),
  },
  "avro-console-producer": {
    summary: "Send lines of JSON as Avro records.",
    load: async () => ({ command: (await import("./kafka-scripts/schema-console.ts")).producerOf("AVRO") }),
  },
  "avro-console-consumer": {
    summary: "Print Avro records as JSON.",
    load: async () => ({ command: (await import("./kafka-scripts/schema-console.ts")).consumerOf("AVRO") }),
  },
  "protobuf-console-producer": {
    summary: "Send lines of JSON as Protobuf records.",
    load: async () => ({ command: (await import("./kafka-scripts/schema-console.ts")).producerOf("PROTOBUF") }),
  },
  "protobuf-console-consumer": {
    summary: "Print Protobuf records as JSON.",
    load: async () => ({ command: (await import("./kafka-scripts/schema-console.ts")).consumerOf("PROTOBUF") }),
  },
  "json-schema-console-producer": {
    summary: "Send lines of JSON as JSON Schema records.",
    load: async () => ({ command: (await import("./kafka-scripts/schema-console.ts")).producerOf("JSON") }),
  },
  "json-schema-console-consumer": {
    summary: "Print JSON Schema records as JSON.",
    load: async () => ({ command: (await import("./kafka-scripts/schema-console.ts")).consumerOf("JSON") }),
  },
  "producer-perf-test": {
    summary: "Measure the throughput and latency of producing.",
    load: () => import("./kafka-scripts/producer-perf-test.ts"),
  },
  "consumer-perf-test": {
    summary: "Measure the throughput of consuming.",
    load: () => import("./kafka-scripts/consumer-perf-test.ts"),
  },
  "e2e-latency": {
    summary: "Measure the time from producing a record to consuming it.",
    load: () => import("./kafka-scripts/e2e-latency.ts"),
  },
  "run-class": {
    summary: "Run one of these tools by the name of its Java class.",
    load: () => import("./kafka-scripts/run-class.ts"),
  },
  "dump-log": {
    summary: "Print log segments, indexes and snapshots.",
    load: () => import("./kafka-scripts/dump-log/command.ts"),
  },
  "zk-cli": {
    summary: "Read and write znodes, as zkCli.sh.",
    script: "zkCli",
    load: async () => ({ command: (await import("./kafka-scripts/zk-cli/command.ts")).zkCli }),
  },
  "zookeeper-shell": {
    summary: "The same, with the server as the first argument.",
    script: "zookeeper-shell",
    load: async () => ({ command: (await import("./kafka-scripts/zk-cli/command.ts")).zooKeeperShell }),
  },
  init: {
    summary: "Set up the first node of a secure cluster on this machine.",
    own: true,
    load: () => import("./odradek-commands/setup/init.ts"),
  },
  invite: {
    summary: "Print the command with which another machine joins the cluster.",
    own: true,
    load: () => import("./odradek-commands/setup/invite.ts"),
  },
  join: {
    summary: "Set up a node on this machine, with a token from invite.",
    own: true,
    load: () => import("./odradek-commands/setup/join.ts"),
  },
  users: {
    summary: "Make, list and remove users; change their passwords.",
    own: true,
    load: () => import("./odradek-commands/users/command.ts"),
  },
  nodes: {
    summary: "List the nodes of this machine, or change their number to use more of its cores.",
    own: true,
    load: () => import("./odradek-commands/setup/nodes.ts"),
  },
  "add-disk": {
    summary: "Give the node on this machine a further log directory.",
    own: true,
    load: () => import("./odradek-commands/setup/add-disk.ts"),
  },
  trust: {
    summary: "List nodes and tokens; revoke a token, lock a node out, replace the CA.",
    own: true,
    load: () => import("./odradek-commands/setup/trust.ts"),
  },
  apply: {
    summary: "Make topics, users, connectors and schemas match YAML files.",
    own: true,
    load: () => import("./odradek-commands/apply/command.ts"),
  },
  export: {
    summary: "Print a cluster as the YAML that apply reads.",
    own: true,
    load: () => import("./odradek-commands/export.ts"),
  },
  balance: {
    summary: "Plan and run the moves that even out replicas and leaders.",
    own: true,
    load: () => import("./odradek-commands/balance.ts"),
  },
  brokers: {
    summary: "Drain and remove brokers; check that one is safe to stop.",
    own: true,
    load: () => import("./odradek-commands/brokers.ts"),
  },
  controllers: {
    summary: "Replace a controller or its disk; recover a quorum without a majority.",
    own: true,
    load: () => import("./odradek-commands/controllers/command.ts"),
  },
  produce: {
    summary: "Send the lines of standard input to a topic.",
    own: true,
    load: () => import("./odradek-commands/records/produce.ts"),
  },
  consume: {
    summary: "Print the records of a topic, without a group.",
    own: true,
    load: () => import("./odradek-commands/records/consume.ts"),
  },
  replay: {
    summary: "Send records again, such as dead letters to their topic.",
    own: true,
    load: () => import("./odradek-commands/records/replay.ts"),
  },
  lag: {
    summary: "Show how many records each group has not consumed yet.",
    own: true,
    load: () => import("./odradek-commands/lag.ts"),
  },
  search: {
    summary: "Find records by key, text or expression.",
    own: true,
    load: () => import("./odradek-commands/search.ts"),
  },
  mirror: {
    summary: "Copy topics from another cluster with their offsets; cut over.",
    own: true,
    load: () => import("./odradek-commands/mirror/command.ts"),
  },
  backup: {
    summary: "Back up a running cluster to S3 or a directory; list and verify backups.",
    own: true,
    load: () => import("./odradek-commands/backup/command.ts"),
  },
  restore: {
    summary: "Restore topics and group offsets from a backup, as of any time.",
    own: true,
    load: () => import("./odradek-commands/restore/command.ts"),
  },
  iceberg: {
    summary: "Keep topics as Iceberg tables in a directory or S3, with upserts.",
    own: true,
    load: () => import("./odradek-commands/iceberg/command.ts"),
  },
  compare: {
    summary: "Check a copy of a database, in another one or in Iceberg, against its source.",
    own: true,
    load: () => import("./odradek-commands/compare.ts"),
  },
  connectors: {
    summary: "List, show, create, pause, resume, restart and delete the connectors of Connect.",
    own: true,
    load: () => import("./odradek-commands/connectors/command.ts"),
  },
  "delete-key": {
    summary: "Delete a key from a compacted topic, in every partition that has it.",
    own: true,
    load: () => import("./odradek-commands/delete-key.ts"),
  },
  replicas: {
    summary: "Compare the replicas of a compacted topic, have one copied again, or give up missing ones.",
    own: true,
    load: () => import("./odradek-commands/replicas.ts"),
  },
  reread: {
    summary: "Make a change capture source read a table again, which repairs its copies.",
    own: true,
    load: () => import("./odradek-commands/reread.ts"),
  },
  "import-zookeeper": {
    summary: "Convert a stopped broker of Kafka 1.0 to 3.9 with ZooKeeper, in place.",
    own: true,
    load: () => import("./odradek-commands/import-zookeeper/command.ts"),
  },
  salvage: {
    summary: "Show the corrupt batches that no copy can replace, and drop just those.",
    own: true,
    load: () => import("./odradek-commands/salvage/command.ts"),
  },
  schemas: {
    summary: "List, show, compare, check and register schemas.",
    own: true,
    load: () => import("./odradek-commands/schemas/command.ts"),
  },
  streams: {
    summary: "Run a Streams application from its source file.",
    own: true,
    load: () => import("./odradek-commands/streams.ts"),
  },
  status: {
    summary: "Show what is wrong, and what the next failure would cost.",
    own: true,
    load: () => import("./odradek-commands/status/command.ts"),
  },
  notifications: {
    summary: "Send the findings of status to a webhook.",
    own: true,
    load: () => import("./odradek-commands/notifications.ts"),
  },
  doctor: {
    summary: "Find out why a client cannot use a cluster.",
    own: true,
    load: () => import("./odradek-commands/doctor.ts"),
  },
  "install-scripts": {
    summary: "Put the kafka-NAME scripts on the PATH.",
    own: true,
    load: () => import("./odradek-commands/install-scripts.ts"),
  },
  completion: {
    summary: "Print a shell completion script.",
    own: true,
    load: () => import("./odradek-commands/completion.ts"),
  },
};

/** By NAME, or by the name of its script with or without `.sh`. */
export function findTool(word: string): ToolEntry | undefined {
  const name = /^kafka-(.+?)(?:\.sh)?$/.exec(word)?.[1] ?? word;
  if (Object.hasOwn(tools, name)) return tools[name];
  return Object.values(tools).find(({ script }) => script === word.replace(/\.sh$/, ""));
}

/** Whether a command is spelled as one of Apache's scripts, and not as `odradek NAME`. */
export function isScriptName(word: string): boolean {
  if (Object.hasOwn(tools, word)) return false;
  return word.startsWith("kafka-") || findTool(word)?.script === word.replace(/\.sh$/, "");
}
