/**
 * What Odradek's services and libraries put where Apache Kafka carries any content: in topics, headers and the metadata
 * of committed offsets. Only tools load this file.
 */
import type { Extension, StoredExtension } from "./extension.ts";

export interface OwnContent extends StoredExtension {
  readonly kind: "topic" | "header" | "offset metadata" | "Connect's state";
}

const opaque = { fate: "kept", apache: "Stores it like any other.", earlier: "Ignore it." } as const;
const topic = {
  ...opaque,
  kind: "topic",
  apache: "Treats it as an ordinary topic, which only ACLs protect.",
  earlier: "Do the same.",
} as const;

// biome-ignore format: the facts of an entry on one line, the sentence on the next
export const ownContents: readonly OwnContent[] = [
  { name: "__odradek_audit", since: "0.4", ...topic,
    purpose: "The audit log." },
  { name: "__odradek_mirrors", since: "0.3", ...topic,
    purpose: "The state of mirrors. Release 0.8 ignores the recovery points in it." },
  { name: "odradek.read.offset", kind: "header", since: "0.3", ...opaque,
    purpose: "In `_schemas`: how far the registry had read when it wrote the record." },
  { name: "__odradek.reading", kind: "header", since: "0.6", ...opaque,
    purpose: "The reading of its table to which a change event belongs." },
  { name: "__odradek.reading.first", kind: "header", since: "0.9", ...opaque,
    purpose: "Marks the first record of a reading." },
  { name: "__odradek.former.topic", kind: "header", since: "0.7", ...opaque,
    purpose: "The topic of a dropped or renamed table with a similar name." },
  { name: "__odradek.repeat", kind: "header", since: "1.0", ...opaque,
    purpose: "Marks a row of a snapshot that nobody asked for, which a sink that appends leaves out." },
  { name: "odradek-start:*", kind: "offset metadata", since: "0.7", ...opaque,
    purpose: "The partitions and topics that existed when a group of `odradek/client` began." },
  { name: "odradek.state.version", kind: "offset metadata", since: "0.6", ...opaque,
    purpose: "A Streams task has converted the rows that another program left in its stores." },
  { name: "odradek.key.schema.*", kind: "offset metadata", since: "0.6", ...opaque,
    purpose: "The schema that chooses the partitions of a Streams store's keys." },
  { name: "o.s.*", kind: "offset metadata", since: "0.9", ...opaque,
    purpose: "The kind and the encodings of a deployed Streams store." },
  { name: "o.w.*", kind: "offset metadata", since: "1.0", ...opaque,
    purpose: "The latest time in a windowed Streams store, and the changelog offset below which its rows have expired." },
  { name: "o.g", kind: "offset metadata", since: "1.0", ...opaque,
    purpose: "A Streams task has begun on an input with added partitions, at this timestamp." },
  { name: "o.r", kind: "offset metadata", since: "1.0", ...opaque,
    purpose: "Such a task has got the rows of its tables again, in their new partition." },
  { name: "odradek_held", kind: "offset metadata", since: "1.0", ...opaque,
    purpose: "A sink task has committed the offset of a record that it cannot write yet. A reset removes the mark." },
  { name: "odradek_pause", kind: "offset metadata", since: "1.0", ...opaque,
    purpose: "Why a sink task has paused the partition, and which of its records have waited behind that pause." },
  { name: "odradek_positions", kind: "Connect's state", since: "1.0", ...opaque,
    purpose: "In a source offset: its writer has derived the positions that MariaDB 11.4 leaves out." },
  { name: "odradek_readings", kind: "Connect's state", since: "0.6", ...opaque,
    purpose: "In a source offset: the state of each table's reading." },
  { name: "odradek_shapes", kind: "Connect's state", since: "0.6", ...opaque,
    purpose: "In a source offset: the definitions of PostgreSQL's tables." },
  { name: "odradek_deliveries", kind: "Connect's state", since: "0.8", ...opaque,
    purpose: "In a source offset: the topics with skipped records, or with another number of partitions." },
  { name: "odradek.reread.request.*", kind: "Connect's state", since: "0.6", ...opaque,
    purpose: "In a connector's config: asks the source to read a table again." },
];

const groupProtocol = {
  apache: "Coordinates the group. Its Java programs cannot join it while Odradek's are members.",
  earlier: "Coordinate the group.",
};

/** These leave nothing in a log directory that has to last. */
// biome-ignore format: the facts of an entry on one line, the sentences on the next
export const otherExtensions: readonly Extension[] = [
  { name: "odradek-1", since: "0.3", ...groupProtocol,
    purpose: "The group protocol of Connect's workers." },
  { name: "odradek-streams-1", since: "0.4", ...groupProtocol,
    purpose: "The protocol of Streams' instances in a classic group." },
  { name: "odradek-imported-keys:*", since: "0.2",
    purpose: "Stands for the salted password in AlterUserScramCredentials, where only its keys are known.",
    apache: "Would take it for a salted password. The stored credential is an ordinary one.", earlier: "Do the same." },
  { name: "2147483647:*", since: "1.0",
    purpose: "Among a topic's throttled replicas: a move has lowered its `min.insync.replicas`, and must restore it.",
    apache: "Takes it for a partition that does not exist.", earlier: "Remove it, and do not restore the minimum." },
  { name: "odradek-nodes/*", since: "0.9",
    purpose: "An object in tiered storage, by which a node notices a running copy of itself.",
    apache: "Never sees it: it lies beside the folder of `LocalTieredStorage`.", earlier: "Ignore it." },
];
