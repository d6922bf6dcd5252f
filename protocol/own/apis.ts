/**
 * Odradek's own APIs. `npm run generate` writes the codec of each into `generated/own/`. They have only version 0, which
 * is not flexible, so a released layout never changes. JSON may gain fields.
 */
import type { MessageListener } from "../message.ts";
import type { Extension } from "./extension.ts";
import { type Layout, struct } from "./layout.ts";

export interface OwnApi extends Extension {
  readonly key: number;
  readonly listeners: readonly MessageListener[];
  readonly request: Layout;
  readonly response: Layout;
}

const json: Layout = { kind: "json" };
const boundedJson: Layout = { kind: "json", bytesMax: 8 << 20 };
const text: Layout = { kind: "text" };
const error = { errorCode: "int16", errorMessage: "nullableString" } as const;
const replica = { topic: "string", partition: "int32" } as const;
const httpHeaders = struct({
  accept: text,
  "content-type": text,
  host: text,
  "x-forwarded-for": text,
  "x-forwarded-proto": text,
});

const defaults = {
  listeners: ["broker"],
  response: json,
  apache: "Closes the connection.",
  earlier: "Close the connection.",
} as const;

// biome-ignore format: the facts of an API on the first lines, the sentence on the last
const rows: readonly (Omit<OwnApi, keyof typeof defaults> & Partial<OwnApi>)[] = [
  { key: 20_000, name: "DescribeHistory", since: "0.2", request: struct({ groupId: "compactNullableString" }),
    purpose: "A broker's traffic samples, or a group's lag and rebalances." },
  { key: 20_001, name: "DescribeEventLoop", since: "0.3", request: "nothing",
    purpose: "A broker's stalls and faults." },
  { key: 20_002, name: "WriteSchemas", since: "0.3", request: struct({ command: text }),
    purpose: "Takes a change of the schema registry to the leader of its topic." },
  { key: 20_009, name: "DescribeActivity", since: "0.3",
    request: struct({ of: "int8", names: { kind: "names", countMax: 1_000 } }),
    purpose: "The figures of a broker's topics, groups and clients." },
  { key: 20_020, name: "ScanPartition", since: "0.3", request: json,
    purpose: "Runs one step of a record search on the partition's leader." },
  { key: 20_030, name: "DescribeMirrors", since: "0.3", request: boundedJson,
    purpose: "Describes mirrors, or takes a recovery point." },
  { key: 20_031, name: "AlterMirrors", since: "0.3", request: boundedJson,
    purpose: "Runs a mirror command." },
  { key: 20_032, name: "MirrorPeer", since: "0.3", request: boundedJson,
    purpose: "Carries requests between the mirror coordinator and the other brokers." },
  { key: 20_033, name: "AlterMirrorMetadata", since: "0.3", request: boundedJson, listeners: ["controller"],
    purpose: "Changes the metadata of a topic that is mirrored or restored." },
  { key: 20_057, name: "RestoreTopics", since: "0.4",
    request: struct({ command: { kind: "text", bytesMax: 1 << 20 }, records: "bytes" }),
    purpose: "Writes a backup's batches at their offsets." },
  { key: 20_058, name: "ExportScramKeys", since: "0.6", request: "nothing",
    purpose: "Reads SCRAM credentials for a backup or a mirror." },
  { key: 20_070, name: "WriteAudit", since: "0.4", request: boundedJson, response: struct(error),
    purpose: "Takes a node's audit events to the leader of the audit topic." },
  { key: 20_071, name: "ReportAudit", since: "0.4", request: boundedJson, response: struct(error),
    purpose: "Takes a Connect worker's audit events to a broker." },
  { key: 20_076, name: "DescribeMaskedTopic", since: "0.8",
    request: struct({ topic: "string", schemaKey: "string", copy: "string" }),
    purpose: "A topic's schemas and readers, for the check of masking rules." },
  { key: 20_081, name: "RelayHttp", since: "0.6",
    request: struct({ service: text, method: text, url: text, headers: httpHeaders, body: "bytes" }),
    response: struct({ head: json, body: "bytes" }),
    purpose: "Carries an HTTP request to the schema registry or REST Proxy." },
  { key: 20_090, name: "DescribeListenerRoute", since: "0.5", request: "string",
    response: struct({ ...error, host: "nullableString", port: "int32", key: "bytes" }),
    purpose: "Where other brokers forward a listener's connections to." },
  { key: 20_094, name: "CheckDirectory", since: "0.7", request: struct({ user: "string", timeoutMs: "int32" }),
    purpose: "Tests a broker's LDAP settings." },
  { key: 20_102, name: "CopyReplica", since: "0.8", request: struct(replica), response: struct({ errorCode: "int16" }),
    purpose: "Makes a broker copy one of its replicas again." },
  { key: 20_103, name: "GiveUpLogs", since: "1.0", request: boundedJson,
    purpose: "Lists a broker's missing logs, or starts them empty." },
  { key: 20_110, name: "ManageTrust", since: "0.9", request: boundedJson,
    purpose: "Runs an administrator's command on the cluster's members, tokens and CAs." },
  { key: 20_111, name: "WriteTrust", since: "0.9", request: boundedJson, listeners: ["controller"],
    purpose: "Stores the members, tokens and CAs." },
  { key: 20_117, name: "ReadRange", since: "0.9",
    request: struct({ topicId: "uuid", partition: "int32", offset: "int64", endOffset: "int64" }),
    response: struct(
      { errorCode: "int16", isDamaged: "bool", lacksUpTo: "int64", lastExpiredOffset: "int64", records: "bytes" }),
    purpose: "Reads batches from any replica, to repair corrupt ones." },
  { key: 20_118, name: "SalvageReplica", since: "0.9", request: struct({ ...replica, execute: "bool" }),
    purpose: "Describes or drops a replica's unreadable batches." },
  { key: 20_130, name: "DescribeSpace", since: "0.9",
    request: struct({ topic: "compactNullableString", retentionMs: "int64", retentionBytes: "int64" }),
    purpose: "A broker's forecast of disk space, or what a retention limit would delete." },
  { key: 20_131, name: "DescribeLastReset", since: "0.9", request: "compactString",
    purpose: "The last reset of a group's offsets." },
  { key: 20_132, name: "DescribeReaders", since: "1.0", request: boundedJson,
    purpose: "The groups and the fetch positions that a broker knows for some topics, before the disk budget deletes." },
  { key: 20_133, name: "PauseProducers", since: "1.0", request: boundedJson,
    purpose: "An in-sync follower at its disk budget asks a leader to reject the producers of some partitions." },
  { key: 20_140, name: "DescribeNode", since: "0.9", listeners: ["broker", "controller"],
    request: struct({ wantsReport: "bool", isFresh: "bool", waitMs: "int32" }),
    purpose: "A node's report on itself, for the cluster's status." },
  { key: 20_141, name: "DescribeStatus", since: "0.9",
    request: struct({ isFresh: "bool", waitMs: "int32", connection: "string" }),
    purpose: "A broker's verdict on its cluster." },
  { key: 20_142, name: "StatusPeer", since: "1.0", request: boundedJson, listeners: ["broker", "controller"],
    purpose: "Carries the requests between nodes for the checks of applications, and for notifications." },
  { key: 20_143, name: "AlterStatus", since: "1.0", request: boundedJson,
    purpose: "Silences a finding, forgets a scheduled backup, or sends a test notification." },
  { key: 20_144, name: "ReportBackup", since: "1.0", request: boundedJson,
    purpose: "Records that a scheduled backup has begun or completed." },
  { key: 20_150, name: "ConnectTicket", since: "1.0", request: { kind: "json", bytesMax: 64 << 10 },
    purpose: "Issues or checks a ticket, with which a caller logs in to a Connect worker's REST API." },
];

export const ownApis: readonly OwnApi[] = rows.map((row) => ({ ...defaults, ...row }));
