/**
 * The requests and responses of the HTTP API. The gateway and the console both compile against this file, which
 * imports nothing of either. Names in paths are percent-encoded. Times are milliseconds since the epoch. A figure that
 * is unknown, or that the caller may not see, is null.
 */

import type { ClusterVerdict, NodeStatus, StatusFinding } from "../../../protocol/own/messages/verdict.ts";
import type { TopicPartition } from "../../../protocol/topic-partition.ts";
import type { ErrorBody } from "../../common/http/error-body.ts";
import type { Annotations, Filters, SearchQuery, UnreadPartition } from "../search/types.ts";
import type {
  AdminRoutes,
  Permissions,
  SettingForm,
  SortQuery,
  Stall,
  TopicActivity,
  TopicSortKey,
} from "./admin-types.ts";
import type { BalanceRoutes } from "./balance-types.ts";
import type { SearchEvent } from "./search/types.ts";

/** The body of every response with a status of 400 or more. */

export interface PageQuery {
  /** Keeps the items whose name contains this text, in any case. */
  readonly search?: string;
  readonly offset?: number;
  /** Default 100, at most 1000. */
  readonly limit?: number;
}

export interface Page<Item> {
  readonly items: readonly Item[];
  /** The number of items that match, on all pages. */
  readonly total: number;
  /** Of groups and transactions: the brokers that did not respond, whose items are missing. */
  readonly missingBrokers?: readonly number[];
}

export type { TopicPartition };

export interface Session {
  readonly principal: string;
  /** From its token and from the cluster's lists, such as `Group:ops`. */
  readonly groups: readonly string[];
  /** How many more groups the provider sent. A session keeps only some names of a long list, and all that ACLs have. */
  readonly unlistedGroups: number;
  readonly permissions: Permissions;
  /** Why the caller may do nothing at all; null if it may do something. */
  readonly noAccess: string | null;
  /** `odradek.cluster.name` */
  readonly clusterName: string | null;
  readonly authenticated: boolean;
  /** By single sign-on. */
  readonly isSignedIn: boolean;
  /** The session began with a password, and not by single sign-on. */
  readonly hasPassword: boolean;
  /** Without it, what the node knows of leaders and replicas is out of date. */
  readonly hasQuorum: boolean;
  readonly ssoEnabled: boolean;
  readonly aclsEnabled: boolean;
  readonly auditEnabled: boolean;
}

export interface BrokerInfo {
  readonly id: number;
  readonly host: string;
  readonly port: number;
  readonly rack: string | null;
  readonly fenced: boolean;
  /** Without a metadata quorum, a broker that is down is never fenced. */
  readonly state: NodeStatus["state"];
  readonly downSinceMs: number | null;
  /** `cordoned`: it gets no new replicas. `drained`: it has none either. */
  readonly cordon: "cordoned" | "drained" | null;
  /** Of the topics that the caller may describe. */
  readonly leaders: number;
  readonly replicas: number;
  /** Null without DESCRIBE on the cluster, or if the broker has not reported it. */
  readonly eventLoop: EventLoop | null;
}

/** Of the last few minutes. */
export interface EventLoop {
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly maxMs: number;
  /** The work that blocked it for at least `odradek.event.loop.stall.ms`, longest first. */
  readonly stalls: readonly { readonly work: string; readonly blockedMs: number; readonly timeMs: number }[];
}

export interface UnhealthyPartition extends TopicPartition {
  readonly problem: PartitionProblem;
}

export interface PartitionProblem {
  readonly state: "offline" | "under-min-isr" | "under-replicated";
  /** Each replica that is out of the ISR or offline, with a sentence that says why. */
  readonly replicas: readonly { readonly broker: number; readonly reason: string }[];
  /** In the cluster's health, for a partition without a leader: whom it waits for, and what an election would lose. */
  readonly election?: string;
}

export type { ClusterVerdict, NodeStatus, StatusFinding };

export interface Cluster {
  readonly clusterId: string;
  /** The node that answered. */
  readonly nodeId: number;
  readonly controllerId: number | null;
  readonly brokers: readonly BrokerInfo[];
  readonly topics: number;
  readonly partitions: number;
  readonly health: {
    readonly status: "healthy" | "degraded" | "unavailable";
    /** What is broken now, and what clients notice. */
    readonly summary: string;
    /** As `odradek status --json` prints it. Null without DESCRIBE on the cluster. */
    readonly verdict: ClusterVerdict | null;
    readonly unhealthyCount: number;
    /** The first 100. */
    readonly unhealthy: readonly UnhealthyPartition[];
  };
}

export interface QuorumMember {
  readonly id: number;
  readonly role: "leader" | "follower" | "observer";
  readonly logEndOffset: number | null;
  readonly lag: number | null;
  readonly lastCaughtUpMs: number | null;
}

export interface Quorum {
  readonly leaderId: number;
  readonly epoch: number;
  readonly highWatermark: number;
  readonly members: readonly QuorumMember[];
}

export interface LogDirectory {
  readonly broker: number;
  /** Null where the broker did not respond. */
  readonly path: string | null;
  readonly error: string | null;
  readonly totalBytes: number | null;
  readonly usableBytes: number | null;
  /** The size of the logs in it. */
  readonly logBytes: number;
  readonly partitions: number;
  /** What its partitions have in tiered storage; null where that is off. */
  readonly remoteBytes: number | null;
  /** Why the broker's last request to tiered storage failed. */
  readonly remoteError: string | null;
}

/** Rates are per second and summed over the brokers; a latency is that of the slowest broker. */
export interface TrafficSample {
  readonly timeMs: number;
  readonly recordsIn: number;
  readonly bytesIn: number;
  readonly bytesOut: number;
  readonly requests: number;
  /** Null where there was no Produce request. */
  readonly produceP50Ms: number | null;
  readonly produceP99Ms: number | null;
}

export interface Traffic {
  readonly intervalMs: number;
  /** Oldest first, for up to an hour. */
  readonly samples: readonly TrafficSample[];
  /** The brokers whose figures are not included. */
  readonly missingBrokers: readonly number[];
}

export interface TopicSummary extends TopicActivity {
  readonly name: string;
  readonly id: string;
  readonly internal: boolean;
  readonly partitions: number;
  readonly replicationFactor: number;
  readonly unhealthyPartitions: number;
  /** Those of them that have no leader, if there are any. */
  readonly offlinePartitions?: number;
  /** Why no client can produce to it. */
  readonly readOnly?: string;
  /** End offsets minus start offsets, which overcounts in compacted and transactional topics. */
  readonly records: number | null;
}

export interface PartitionInfo {
  readonly partition: number;
  readonly leader: number | null;
  readonly leaderEpoch: number;
  readonly replicas: readonly number[];
  readonly isr: readonly number[];
  readonly startOffset: number | null;
  /** The high watermark. */
  readonly endOffset: number | null;
  readonly problem: PartitionProblem | null;
  /** The size on the leader's disk. Null without tiered storage, or without DESCRIBE on the cluster. */
  readonly localBytes: number | null;
  /** The size in tiered storage; null where that is off. */
  readonly remoteBytes: number | null;
}

export interface Setting extends SettingForm {
  readonly name: string;
  /** Null where it is unset or sensitive. */
  readonly value: string | null;
  /** The value that applies once this one is removed. Null where it is unset or sensitive. */
  readonly inherited: string | null;
  readonly source: "topic" | "broker" | "cluster" | "file" | "default";
  readonly sensitive: boolean;
  readonly readOnly: boolean;
  readonly documentation: string | null;
}

export interface CreateTopic {
  readonly name: string;
  readonly partitions?: number;
  readonly replicationFactor?: number;
  readonly settings?: Readonly<Record<string, string>>;
}

/** How keys, values and header values are written. With `json`, keys and values are any JSON and headers are text. */
export type RecordFormat = "text" | "json" | "base64";

export interface NewRecord {
  readonly key?: unknown;
  /** Null or missing: a tombstone. */
  readonly value?: unknown;
  /** The list form can repeat a key. */
  readonly headers?:
    | Readonly<Record<string, string | null>>
    | readonly { readonly key: string; readonly value: string | null }[];
  readonly partition?: number;
  readonly timestamp?: number;
}

/** An id, or a subject and a version. Default: the latest version of `TOPIC-key` or `TOPIC-value`. */
export interface SchemaChoice {
  readonly id?: number;
  readonly subject?: string;
  readonly version?: number | "latest";
  /** The name of a Protobuf message. Default: the file's first. */
  readonly message?: string;
}

export interface ProduceBody {
  /** With one, each key or value is JSON to be encoded by it; in the base64 format, the base64 of that JSON. */
  readonly keySchema?: SchemaChoice;
  readonly valueSchema?: SchemaChoice;
  /** Default: text. */
  readonly format?: RecordFormat;
  readonly records: readonly NewRecord[];
}

/**
 * Status 200 if all records were written, 207 if all valid ones were. Otherwise an error status with an `ErrorBody`,
 * which has `offsets` too if some records were written.
 */
export interface Produced {
  /** In the order of the request. The partition is -1 for a record that could not be decoded. */
  readonly offsets: readonly ({ readonly partition: number } & ({ readonly offset: number } | ErrorBody))[];
}

export interface RecordsQuery extends Filters {
  /** Default: all partitions. */
  readonly partition?: number;
  /** `latest` reads the newest `limit` records. Default: `earliest`, and for a live tail the end of the log. */
  readonly from?: "earliest" | "latest";
  readonly offset?: number;
  readonly timestamp?: number;
  /** The `cursor` of an earlier response, or the id of an event: continues after it. */
  readonly cursor?: string;
  /** Default 100, at most 1000. */
  readonly limit?: number;
  /** Adds `keyDecoded` and `valueDecoded`. */
  readonly decode?: boolean;
  /** Default: text. Bytes that do not fit the format are returned as base64. */
  readonly format?: RecordFormat;
  /** Cuts each key, value and header value to this many bytes. Default: not cut. */
  readonly truncate?: number;
  /** The default is `read_committed`. */
  readonly isolation?: "read_uncommitted" | "read_committed";
}

export interface RecordHeader {
  readonly key: string;
  readonly value: string | null;
  readonly encoding: "text" | "base64";
}

export interface StoredRecord extends Annotations {
  readonly partition: number;
  readonly offset: number;
  readonly timestamp: number;
  /** A string or null, unless its encoding is `json`. */
  readonly key: unknown;
  readonly keyEncoding: RecordFormat;
  readonly value: unknown;
  readonly valueEncoding: RecordFormat;
  /** The sizes before truncation; null for a null key or value. */
  readonly keyBytes: number | null;
  readonly valueBytes: number | null;
  readonly headers: readonly RecordHeader[];
  /** Something was cut: read this offset without `truncate` to get all of it. */
  readonly truncated: boolean;
}

/**
 * With `Accept: text/event-stream` the same path sends one unnamed event for each `StoredRecord`, and before it ends
 * for an error, an event named `failure` with an `ErrorBody`.
 */
export interface Records {
  /** Oldest first; in offset order within a partition. */
  readonly records: readonly StoredRecord[];
  readonly cursor: string;
  /** Why the read stopped: at the end of the log, at `limit` or the response size limit, or at the scan limit. */
  readonly stopped: "end" | "limit" | "scan-limit" | "incomplete";
  readonly scannedRecords: number;
  /** Offline partitions. With any, the end of the others is `incomplete`. */
  readonly unread?: readonly UnreadPartition[];
  /** Where records after the cursor were deleted before this read. */
  readonly deleted?: readonly DeletedRecords[];
}

export interface DeletedRecords {
  readonly partition: number;
  /** The distance from the position to the log start offset. */
  readonly records: number;
}

export type GroupType = "classic" | "consumer" | "share" | "streams";

export interface Lag {
  readonly lag: number | null;
  /** The age of the first record in the log that the group has not committed; 0 without lag. */
  readonly lagSeconds: number | null;
}

export interface TotalLag extends Lag {
  /** Where `lag` is null because some partitions are offline: the lag of the others. */
  readonly knownLag?: { readonly lag: number; readonly unknownPartitions: number };
  /** Present if a record that `lagSeconds` leaves out may be older, because it is deleted or its age is unknown. */
  readonly isMinimumAge?: boolean;
}

export interface GroupSummary extends TotalLag {
  readonly id: string;
  readonly type: GroupType;
  readonly state: string;
  readonly coordinator: number;
  readonly members: number | null;
  readonly stall: Stall | null;
  readonly topics: readonly string[];
}

export interface GroupMember {
  readonly id: string;
  readonly instanceId: string | null;
  readonly clientId: string;
  readonly host: string;
  readonly assignment: readonly TopicPartition[];
}

/** The open transaction at the last stable offset, past which `read_committed` consumers cannot read. */
export interface BlockingTransaction {
  readonly lastStableOffset: number;
  readonly producerId: number | null;
  readonly transactionalId: string | null;
  readonly lastWriteMs: number | null;
}

export interface GroupOffset extends TopicPartition, Lag {
  /** The committed offset; of a share group, the start offset. Without one, the lag is unknown. */
  readonly offset: number | null;
  /** The log's start, where the group has an offset. Its lag includes the deleted records before it. */
  readonly startOffset: number | null;
  readonly endOffset: number | null;
  readonly memberId: string | null;
  /** Set where the group has reached the last stable offset and records lie beyond it. */
  readonly blockedBy: BlockingTransaction | null;
}

export interface Group extends Omit<GroupSummary, "members"> {
  readonly assignor: string | null;
  readonly members: readonly GroupMember[];
  readonly offsets: readonly GroupOffset[];
}

export interface Rebalance {
  readonly startMs: number;
  /** Null while it is in progress. */
  readonly durationMs: number | null;
  /** A sentence. */
  readonly cause: string;
  readonly memberId: string | null;
}

export interface GroupHistory {
  readonly intervalMs: number;
  /** Oldest first, for up to an hour. */
  readonly lag: readonly ({ readonly timeMs: number } & Lag)[];
  /** Newest first. */
  readonly rebalances: readonly Rebalance[];
}

export interface ResetOffsets {
  /** "previous": the offsets that the last reset replaced, as long as the coordinator remembers them. */
  readonly to: "earliest" | "latest" | "timestamp" | "offset" | "shift" | "previous" | "offsets";
  /** For "offsets": one for each partition to reset, such as those of a dry run. */
  readonly offsets?: readonly (TopicPartition & { readonly offset: number })[];
  /** The time, the offset or the signed distance. The result is kept within the log. */
  readonly value?: number;
  /** Default: the topics for which the group has offsets. */
  readonly topic?: string;
  readonly partitions?: readonly number[];
  /** Returns the plan and changes nothing. */
  readonly dryRun?: boolean;
}

export interface OffsetReset {
  readonly applied: boolean;
  readonly offsets: readonly (TopicPartition & {
    readonly previous: number | null;
    readonly offset: number;
    /** Of the log. `previous` may be before it, or beyond its end. */
    readonly startOffset: number;
    /** The lag after the reset. */
    readonly lag: number;
  })[];
}

/** Enumerations have Kafka's names in capitals: TOPIC, LITERAL, READ, ALLOW. */
export interface Acl {
  readonly resourceType: string;
  readonly resourceName: string;
  readonly patternType: string;
  readonly principal: string;
  readonly host: string;
  readonly operation: string;
  readonly permission: string;
}

export interface Transaction {
  readonly transactionalId: string;
  readonly state: string;
  readonly coordinator: number;
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly timeoutMs: number;
  readonly startMs: number | null;
  readonly partitions: readonly TopicPartition[];
}

/** Each route with its query, body and response. A null response is status 204. */
export interface Routes extends AdminRoutes, BalanceRoutes {
  "GET /api/v1/session": { response: Session };
  "GET /api/v1/cluster": { response: Cluster };
  "GET /api/v1/cluster/quorum": { response: Quorum };
  "GET /api/v1/cluster/log-dirs": { query: PageQuery; response: Page<LogDirectory> };
  "GET /api/v1/cluster/traffic": { query: { readonly sinceMs?: number }; response: Traffic };
  "GET /api/v1/topics": {
    query: PageQuery & SortQuery<TopicSortKey> & { readonly internal?: boolean };
    response: Page<TopicSummary>;
  };
  "POST /api/v1/topics": { body: CreateTopic; response: TopicSummary };
  "GET /api/v1/topics/:topic": { response: TopicSummary };
  "DELETE /api/v1/topics/:topic": { response: null };
  "GET /api/v1/topics/:topic/partitions": { query: Omit<PageQuery, "search">; response: Page<PartitionInfo> };
  /** `count` is the new total. */
  "POST /api/v1/topics/:topic/partitions": { body: { readonly count: number }; response: null };
  "GET /api/v1/topics/:topic/settings": { query: PageQuery; response: Page<Setting> };
  /** Null removes the topic's own value. */
  "PATCH /api/v1/topics/:topic/settings": { body: Readonly<Record<string, string | null>>; response: null };
  "POST /api/v1/topics/:topic/records": { query: { readonly topicId?: string }; body: ProduceBody; response: Produced };
  "GET /api/v1/topics/:topic/records": { query: RecordsQuery; response: Records };
  "GET /api/v1/topics/:topic/search": { query: SearchQuery; response: SearchEvent };
  "GET /api/v1/groups": { query: PageQuery & SortQuery<"id" | "lag">; response: Page<GroupSummary> };
  /** On every `:group` and `:id` route, `?id=` replaces the name in the path, where "." and ".." cannot stand. */
  "GET /api/v1/groups/:group": { response: Group };
  "DELETE /api/v1/groups/:group": { response: null };
  "GET /api/v1/groups/:group/history": { response: GroupHistory };
  "POST /api/v1/groups/:group/reset-offsets": { body: ResetOffsets; response: OffsetReset };
  /** Without an authorizer, the ACL routes fail with SECURITY_DISABLED. */
  "GET /api/v1/acls": { query: PageQuery; response: Page<Acl> };
  "POST /api/v1/acls": { body: Acl; response: Acl };
  /** Deletes exactly this ACL. */
  "DELETE /api/v1/acls": { query: Acl; response: null };
  "GET /api/v1/transactions": { query: PageQuery; response: Page<Transaction> };
  "GET /api/v1/transactions/:id": { response: Transaction };
}
