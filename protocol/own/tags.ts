/**
 * Odradek's own tagged fields in Apache Kafka's messages and records. `npm run generate` adds each to the codec of its
 * structure, as an optional property in all flexible versions.
 */
import type { Extension } from "./extension.ts";
import { type Layout, struct } from "./layout.ts";
import { LOG_REPORTS_MAX } from "./numbers.ts";

export interface OwnTag extends Extension {
  /** The name of Kafka's definition. */
  readonly within: string;
  readonly tag: number;
  readonly layout: Layout;
}

const earlier = "Skip it.";
const brokerIds: Layout = { kind: "compactArray", of: "int32" };
const logEnd = struct({
  endOffset: "int64",
  lastEpoch: "int32",
  lastEpochStartOffset: "int64",
  highWatermark: "int64",
});
/** The log is null if it is offline. */
const logReport = struct({
  topicId: "uuid",
  partition: "int32",
  leaderEpoch: "int32",
  log: { kind: "nullable", of: logEnd },
});
const neverSent = { apache: "Skips it, and never sends it.", earlier };

// biome-ignore format: the facts of a field on the first lines, the sentences on the next
export const ownTags: readonly OwnTag[] = [
  { within: "BrokerHeartbeatRequest", tag: 20_000, name: "health", since: "0.5", layout: "rest",
    purpose: "The faults of the broker's disks and links, as JSON.",
    apache: "Skips it, and moves no leader away from such a fault.", earlier },
  { within: "BrokerHeartbeatRequest", tag: 20_001, name: "logs", since: "0.8",
    layout: { kind: "repeated", of: logReport, countMax: LOG_REPORTS_MAX },
    purpose: "Where the broker's logs of partitions without a leader end.",
    apache: "Skips it, and elects without comparing logs.", earlier },
  { within: "BrokerHeartbeatRequest", tag: 20_002, name: "nowMs", since: "0.8", layout: "int64",
    purpose: "The broker's wall clock.", apache: "Skips it, so each broker relies on its own clock.", earlier },
  { within: "BrokerHeartbeatRequest", tag: 20_003, name: "pins", since: "0.9", layout: "rest",
    purpose: "The partitions on which the leader acknowledges records before they are replicated, as JSON.",
    ...neverSent },
  { within: "BrokerHeartbeatResponse", tag: 20_002, name: "clusterTime", since: "0.8",
    layout: struct({ earliestMs: "int64", hasMajority: "bool", latestMs: { kind: "appended", of: "int64" } }),
    purpose: "The time on which the nodes' clocks agree. Release 0.8 has only its lower bound.", ...neverSent },
  { within: "BrokerHeartbeatResponse", tag: 20_003, name: "knowsPins", since: "0.9", layout: "flag",
    purpose: "The controller has read the request's pins.", ...neverSent },
  { within: "OffsetForLeaderEpochRequest", tag: 20_000, name: "wantsLease", since: "0.9", layout: "flag",
    purpose: "The follower asks the leader to keep the first partition's tombstones and markers while it copies them.",
    apache: "Skips it, and grants no lease.", earlier },
  { within: "OffsetForLeaderEpochResponse", tag: 20_000, name: "compaction", since: "0.9",
    layout: struct({ tombstone: "int64", marker: "int64", cleanedTo: "int64" }),
    purpose: "Grants that lease, and says how far the leader has removed tombstones and markers.", ...neverSent },
  { within: "DescribeClusterRequest", tag: 20_000, name: "wantsMachines", since: "1.0", layout: "flag",
    purpose: "The client asks which nodes share a machine.",
    apache: "Skips it, so the client goes by the nodes' hosts.", earlier },
  { within: "DescribeClusterResponse", tag: 20_000, name: "machines", since: "1.0", layout: brokerIds,
    purpose: "For each listed node, the lowest node id on its machine.", ...neverSent },
  { within: "DefaultPrincipalData", tag: 20_000, name: "tokenGroups", since: "0.4",
    layout: { kind: "compactArray", of: "compactString" },
    purpose: "The groups of the client whose request a broker forwards to the controller.",
    apache: "Skips it, so ACLs for groups match no client.", earlier },
  ...["PartitionRecord", "PartitionChangeRecord"].map((within): OwnTag => (
    { within, tag: 20_000, name: "formerReplicas", since: "0.8",
      layout: struct({ formerIsr: brokerIds, overruled: brokerIds }),
      purpose: "The replicas that have left the ISR with all committed records, and those that an unclean election has passed over.",
      apache: "Drops it from its snapshots. A record without it empties both lists, so they are never outdated.",
      earlier: "Drop it in the same way." })),
  ...["PartitionRecord", "PartitionChangeRecord"].map((within): OwnTag => (
    { within, tag: 20_001, name: "firstElection", since: "1.0", layout: "int8",
      purpose: "The partition has had no leader since its import from ZooKeeper. Its first election needs every member of its ISR.",
      apache: "Drops it, and elects by its own rules.",
      earlier: "Drop it, and elect as after a blackout." })),
  { within: "ShareGroupStatePartitionMetadataValue", tag: 20_000, name: "formerTopics", since: "1.0",
    layout: { kind: "compactArray", of: "compactString" },
    purpose: "The names of deleted topics that the group has read. It reads a new topic with such a name from its beginning.",
    apache: "Skips it, and starts such a topic by `share.auto.offset.reset`.", earlier },
  { within: "TransactionLogValue", tag: 20_000, name: "lastProducerEpoch", since: "0.8", layout: "int16",
    purpose: "Lets the next coordinator recognize a repeated InitProducerId (KAFKA-20357).",
    apache: "Skips it, and leaves it out of the transactional id's next record.", earlier },
];
