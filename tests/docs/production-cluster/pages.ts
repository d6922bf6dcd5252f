/** What the replay does with each page of the manual. A name that ends in "/" stands for a folder's other pages. */

/** Every command of these runs as typed. */
export const REPLAYED = [
  "production-cluster",
  "production-pipeline",
  "users",
  "http",
  "rest-proxy",
  "schema-validation",
  "client",
];

/** A page with the beginnings of its replayed sections' titles, in the order in which operations.ts runs them. */
// biome-ignore format: a table
export const GENERAL_SECTIONS = [
  ["common-tasks", "Create a topic", "List topics", "Send messages", "Read messages from the beginning",
    "Show the last messages", "Count the messages", "Show a topic's size", "Change a topic's retention",
    "Show or change the settings", "Add partitions", "Change the replication factor", "Rename or copy",
    "Reset a consumer group", "List consumer groups", "Delete a single message", "Find the cluster id",
    "Show the version", "Run a load test"],
  ["search", "Finding records"],
  ["backup", "Missing and corrupt"], // machine-changes.ts restores a backup into a new cluster
  ["apply", "A cluster as code"],
  ["acls", "Groups and presets"],
  ["balancing", "Balance the cluster"],
  ["disk-space", "Free space on a full disk", "How do I limit", "Records that are deleted unread"],
  ["quotas", "Set and remove quotas"],
  ["monitoring", "Client metrics"],
  ["schema-registry", "Security"],
  ["troubleshooting", "Unknown topic", "A message is too large", "Not enough replicas"],
  ["masking", "Give a group a masked view"],
  ["common-tasks", "Delete a consumer group", "Delete all messages", "Delete a topic"],
  ["audit", "Audit log"],
  ["upgrade", "Raise the feature levels"],
  ["topic-policies", "Topic policies", "Changing a policy"],
];

/** With what the replay leaves out. */
export const PARTLY_REPLAYED = {
  "schema-registry": "Moving from another registry, which needs that registry's cluster",
  security: "The loss of one node's key alone, and the steps for clusters that were made by hand",
  clusters: "All but the section on several nodes on one machine, because the rest sets up another kind of cluster",
  nodes: "The steps for clusters that were made by hand",
  recovery: "A full or slow disk and a wrong clock: the machines share their disk and clock",
  "single-sign-on": "A login, because the machines have no identity provider and no directory",
  status: "A bug report",
  backup: "Backups to S3, a rehearsal on another node, and resuming a pipeline, which pipeline-restore.test.ts replays",
  notifications: "The ping",
  configuration: "All but the dead-letter queues, because the rest is a reference",
};

/** By the reason. */
export const NOT_REPLAYED = {
  "It is written for a node without security; production-pipeline has its steps for this cluster": `
    tutorial streams connect/workers connect/postgres-tutorial connect/iceberg-tutorial`,
  "It shows programs for a node without security; Java, kafkajs and kcat run with the settings of users add": `
    other-languages`,
  "It needs a second cluster, a browser or another server, which the machines lack": `
    mirroring failover console tiered-storage reaching-the-cluster connect/`,
  "It sets up another kind of cluster": `
    compose-services containers getting-started import-zookeeper kubernetes migration
    testing-your-code zookeeper`,
  "It is a reference or an explanation": `
    adr/ generated/ internals/ cli compatibility concepts connect-and-streams
    from-kafkajs glossary limits packages performance platforms schema-formats
    stability streams-from-java typed-topics
    what-survives-what`,
};
