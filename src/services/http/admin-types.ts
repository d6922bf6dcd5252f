/** The types of the routes for daily administration. They follow the rules of api-types.ts, which includes them. */

import type { Preset } from "../../../protocol/acl-presets.ts";
import type { SpaceOutlook } from "../../../protocol/own/messages/space-report.ts";
import type { DecodedField } from "../replay/target.ts";
import type { Acl, GroupType, Page, PageQuery, Setting, TopicPartition, TotalLag } from "./api-types.ts";

/** Averages of the last 15 seconds. */
export interface Rates {
  readonly bytesInPerSecond: number | null;
  readonly bytesOutPerSecond: number | null;
}

/** The size and the rates need DESCRIBE on the cluster. All are null while a broker that has a part does not report. */
export interface TopicActivity extends Rates {
  /** Of the leaders' logs on disk: one copy, without tiered storage. */
  readonly sizeBytes: number | null;
  readonly recordsInPerSecond: number | null;
  /** The groups that have offsets for it, and that the caller may describe. */
  readonly groups: number | null;
}

export interface SortQuery<Key> {
  /** Unknown figures come last. */
  readonly sort?: Key;
  readonly order?: "asc" | "desc";
}

export type TopicSortKey = keyof TopicActivity | "name" | "partitions" | "records" | "unhealthyPartitions";

/** The partition in which a group has been stalled the longest, as in the finding `group-stalled`. */
export interface Stall extends TopicPartition {
  readonly offset: number;
  readonly sinceMs: number;
  /** How many of its partitions are stalled. */
  readonly count: number;
}

/** The lag is that in this topic. The stall may be in any of the group's topics. */
export interface TopicGroup extends TotalLag {
  readonly id: string;
  readonly type: GroupType;
  readonly stall: Stall | null;
}

/** Without a bound, all records are deleted. */
export interface Purge {
  /** Default: all partitions. */
  readonly partition?: number;
  /** Needs a partition. */
  readonly beforeOffset?: number;
  /** Deletes the records before the first one that is as new as this. */
  readonly beforeTimestamp?: number;
  /** Returns the plan and changes nothing. */
  readonly dryRun?: boolean;
}

export interface BrokerSpace extends Omit<SpaceOutlook, "blocked"> {
  readonly isWarning: boolean;
  /** The forecast, and what keeps the budget from freeing space, in words. */
  readonly summary: string;
}

/** A limit that is missing or -1 deletes nothing. */
export interface RetentionQuery {
  readonly retentionMs?: number;
  readonly retentionBytes?: number;
}

export interface RetentionPreview {
  readonly records: number;
  /** On the disks of all replicas together. */
  readonly bytes: number;
  /** How many of the records each group has not committed in the partitions where it has an offset, most first. */
  readonly groups: readonly { readonly id: string; readonly records: number }[];
  /** False if a coordinator did not respond, or the caller may not describe a group that is affected. */
  readonly hasAllGroups: boolean;
}

export interface Purged {
  readonly applied: boolean;
  /** `records` counts offsets, as that of a topic does. */
  readonly partitions: readonly {
    readonly partition: number;
    readonly startOffset: number;
    readonly records: number;
  }[];
}

export type SettingUnit = "bytes" | "ms" | "seconds" | "minutes" | "hours";

export interface SettingForm {
  /** A value with a unit may be written as `7d` or `10 GB`. */
  readonly unit: SettingUnit | null;
  /** The only values; of a list, those of its elements. */
  readonly choices: readonly string[] | null;
  readonly isList: boolean;
  /** Of a broker setting: it can be set for all brokers at once. */
  readonly isClusterWide: boolean;
  /** Odradek stores it, as Apache Kafka does, and does not act on it. */
  readonly isIgnored: boolean;
}

export type SettingChanges = Readonly<Record<string, string | null>>;

export type ScramMechanism = "SCRAM-SHA-256" | "SCRAM-SHA-512";

export interface User {
  readonly name: string;
  readonly credentials: readonly { readonly mechanism: ScramMechanism; readonly iterations: number }[];
}

export interface NewCredential {
  readonly mechanism: ScramMechanism;
  readonly password: string;
  /** Default 4096. */
  readonly iterations?: number;
}

/** A user, a client id, both, or an address. Null stands for the default of that kind. */
export interface QuotaEntity {
  readonly user?: string | null;
  readonly clientId?: string | null;
  readonly ip?: string | null;
}

export interface Quota {
  readonly entity: QuotaEntity;
  /** By Kafka's names, such as producer_byte_rate. */
  readonly values: Readonly<Record<string, number>>;
}

export interface QuotaChange {
  readonly entity: QuotaEntity;
  /** Null removes a quota. */
  readonly values: Readonly<Record<string, number | null>>;
  /** What the caller takes these limits to be now; null for one that is not set. */
  readonly expected?: Readonly<Record<string, number | null>>;
}

/** The open connections that have the same client id, principal, host, software and listener. */
export interface ConnectedClient extends Rates {
  readonly clientId: string;
  readonly principal: string;
  readonly host: string;
  /** Name and version, as the client states them. Null for a client that does not. */
  readonly software: string | null;
  readonly listener: string;
  /** Of SASL. */
  readonly mechanism?: string;
  readonly brokers: readonly number[];
  readonly connections: number;
  readonly requestsPerSecond: number | null;
  readonly idleMs: number;
}

export type ClientSortKey = Exclude<keyof ConnectedClient, "brokers" | "listener" | "mechanism">;

export interface AccessQuestion {
  readonly principal: string;
  readonly operation: string;
  readonly resourceType: string;
  readonly resourceName: string;
  /** An IP address. Default: one that no ACL names. */
  readonly host?: string;
  /**
   * The names of the groups in the principal's token: separated by commas, or as a JSON array. The cluster's lists
   * always count. Without it, a user of the directory has its groups from there.
   */
  readonly groups?: string;
}

/**
 * The operations that the caller may do on the cluster, on the audit topic, and on at least one resource of each type.
 */
export type Permissions = Readonly<
  Record<"cluster" | "auditLog" | "topics" | "groups" | "transactionalIds", readonly string[]>
>;

export interface PermissionsQuery {
  /** A subject of the schema registry has the operations of a topic: WRITE registers a schema. */
  readonly resourceType: "TOPIC" | "GROUP" | "SUBJECT";
  readonly resourceName: string;
}

export interface PresetGrant {
  readonly principal: string;
  readonly preset: Preset;
  /** Limits it to the topics, groups and transactional ids that begin with this. */
  readonly prefix?: string;
}

export interface Access {
  readonly allowed: boolean;
  /** `no-acl`: the resource has no ACL at all. `no-matching-acl`: none of its ACLs applies. */
  readonly reason: "super-user" | "acl" | "no-acl" | "no-matching-acl";
  /** The ACL that decides. */
  readonly acl: Acl | null;
  /** If that ACL names a group: how the principal belongs to it. */
  readonly membership?: "list" | "token" | "directory";
  /** Of a user of the directory, whose name may have been given in another form. */
  readonly principal?: string;
  /** The groups that were counted. */
  readonly groups?: readonly string[];
  /** Why the user may have other groups, and so another result. */
  readonly caveat?: string;
  /** Set if the principal may not read the topic, but has a masked view of it. */
  readonly maskedView?: MaskedView;
}

export interface MaskedView {
  readonly sample: MaskedSample | null;
  /** Why there is no sample. */
  readonly note: string | null;
}

export interface MaskedSample {
  readonly partition: number;
  readonly offset: number;
  readonly key: string | null;
  readonly value: string | null;
  readonly headers: readonly { readonly key: string; readonly value: string | null }[];
}

export interface TopicMaskingRule {
  readonly name: string;
  readonly topics: string;
  readonly viewers: readonly string[];
  readonly show?: readonly string[];
  readonly fields: readonly {
    readonly path: string;
    readonly remove?: boolean;
    readonly replace?: string;
    readonly keepLast?: number;
  }[];
}

export interface TopicAccess {
  /** Whether a masking rule applies to it. */
  readonly isMasked: boolean;
  /** Null without Describe on the cluster. */
  readonly acls: readonly Acl[] | null;
  /** Null without DescribeConfigs on the cluster. */
  readonly maskingRules: readonly TopicMaskingRule[] | null;
}

export interface Sample {
  readonly subject: string;
  /** JSON. */
  readonly text: string;
}

export interface Samples {
  readonly key: Sample | null;
  readonly value: Sample | null;
}

export interface AdminRoutes {
  "GET /api/v1/topics/:topic/samples": { response: Samples };
  "POST /api/v1/topics/:topic/records/validate": {
    body: { readonly fields: readonly DecodedField[] };
    response: { readonly mismatch: number | null };
  };
  "GET /api/v1/cluster/stalled-groups": { query: PageQuery; response: Page<{ readonly id: string }> };
  "GET /api/v1/topics/:topic/groups": { query: PageQuery; response: Page<TopicGroup> };
  "GET /api/v1/brokers/:broker/space": { response: { readonly items: readonly BrokerSpace[] } };
  "GET /api/v1/topics/:topic/retention-preview": { query: RetentionQuery; response: RetentionPreview };
  "POST /api/v1/topics/:topic/purge": { body: Purge; response: Purged };
  "GET /api/v1/brokers/:broker/settings": { query: PageQuery; response: Page<Setting> };
  /** With `scope=cluster` it changes the default of all brokers. */
  "PATCH /api/v1/brokers/:broker/settings": {
    query: { readonly scope?: "broker" | "cluster" };
    body: SettingChanges;
    response: null;
  };
  "GET /api/v1/users": { query: PageQuery; response: Page<User> };
  /** `force` confirms a change of the user as whom the brokers log in, and `create` of a name that has rights. */
  "PUT /api/v1/users/:user": {
    query: { readonly create?: boolean; readonly force?: boolean };
    body: NewCredential;
    response: null;
  };
  /** Without a mechanism it deletes all of the user's credentials. */
  "DELETE /api/v1/users/:user": {
    query: { readonly mechanism?: ScramMechanism; readonly force?: boolean };
    response: null;
  };
  "DELETE /api/v1/users/:user/sessions": { response: null };
  "GET /api/v1/session/permissions": { query: PermissionsQuery; response: { readonly operations: readonly string[] } };
  "DELETE /api/v1/session": { response: null };
  "GET /api/v1/quotas": { query: PageQuery; response: Page<Quota> };
  "PATCH /api/v1/quotas": { body: QuotaChange; response: null };
  "GET /api/v1/clients": {
    query: PageQuery & SortQuery<ClientSortKey> & { readonly broker?: number; readonly internal?: boolean };
    response: Page<ConnectedClient>;
  };
  "GET /api/v1/acls/check": { query: AccessQuestion; response: Access };
  "GET /api/v1/topics/:topic/access": { response: TopicAccess };
  "POST /api/v1/acls/preset": {
    body: PresetGrant;
    response: { readonly acls: readonly Acl[]; readonly isChanged: boolean };
  };
}
