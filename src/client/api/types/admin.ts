/** The types of the public admin client. */
import type {
  AclOperationTypes,
  AclPermissionTypes,
  AclResourceTypes,
  ConfigResourceTypes,
  ConfigSource,
  ResourcePatternTypes,
} from "../constants.ts";
import type { KafkaJSProtocolError } from "../errors.ts";
import type {
  Connectable,
  ConnectionEventMap,
  ConnectionEvents,
  GroupDescription,
  PartitionMetadata,
  PartitionOffset,
  RetryOptions,
  TopicPartitions,
} from "./config.ts";
import type { Unchecked } from "./unchecked.ts";

/** The options of `kafka.admin()`. */
export interface AdminConfig {
  /** Overrides the `retry` options of `Kafka` for this client. */
  retry?: RetryOptions | undefined;
}

/** The brokers that store one partition. */
export interface ReplicaAssignment {
  /** The partition's number. */
  partition: number;
  /** The ids of the brokers. The first is the preferred leader. */
  replicas: number[];
}

/** One config to set. */
export interface IResourceConfigEntry {
  /** The config's name, such as `retention.ms`. */
  name: string;
  /** The config's value, as text. */
  value: string;
}

/** A topic to create. */
export interface ITopicConfig {
  /** The topic's name. */
  topic: string;
  /** The number of partitions. Default: the broker's `num.partitions`. */
  numPartitions?: number | undefined;
  /** The number of replicas of each partition. Default: the broker's `default.replication.factor`. */
  replicationFactor?: number | undefined;
  /** The brokers of each partition, instead of `numPartitions` and `replicationFactor`. */
  replicaAssignment?: ReplicaAssignment[] | undefined;
  /** The configs in which the topic differs from the broker's defaults. */
  configEntries?: IResourceConfigEntry[] | undefined;
}

/** A topic to add partitions to. */
export interface ITopicPartitionConfig {
  /** The topic's name. */
  topic: string;
  /** The number of partitions that the topic will have in total. */
  count: number;
  /** The broker ids of each new partition. Default: the controller chooses them. */
  assignments?: number[][] | undefined;
}

/** A topic with the leaders and replicas of its partitions. */
export interface ITopicMetadata {
  /** The topic's name. */
  name: string;
  /** One entry for each partition. */
  partitions: PartitionMetadata[];
}

/** An offset in a partition of the topic that the call names. */
export type SeekEntry = PartitionOffset;
/** A group's committed offset in one partition, with the text that was committed with it. */
export type FetchOffsetsPartition = PartitionOffset & { metadata: string | null };

/** A topic, group or broker whose configs to describe. */
export interface ResourceConfigQuery {
  /** The kind of resource. */
  type: ConfigResourceTypes;
  /** The topic's name, the group's id, or the broker's id as text. */
  name: string;
  /** The configs to return. Default: all. */
  configNames?: string[] | undefined;
}

/** A topic, group or broker whose configs to replace. */
export interface IResourceConfig {
  /** The kind of resource. */
  type: ConfigResourceTypes;
  /** The topic's name, the group's id, or the broker's id as text. */
  name: string;
  /** All dynamic configs that the resource will have. */
  configEntries: IResourceConfigEntry[];
}

/** The value of a config at one level, such as the topic or the broker's file. */
export interface ConfigSynonyms {
  /** The config's name at that level. */
  configName: string;
  /** The value as text. It is null if the config has none, or is sensitive. */
  configValue: string;
  /** The level that the value comes from. */
  configSource: ConfigSource;
}

/** The value of a config that is in effect. */
export interface ConfigEntries extends ConfigSynonyms {
  /** Whether the value is the built-in default. */
  isDefault: boolean;
  /** Whether the value is a secret, which the broker does not return. */
  isSensitive: boolean;
  /** Whether the config cannot be changed while the broker runs. */
  readOnly: boolean;
  /** The values at all levels, in order of precedence. It is empty without `includeSynonyms`. */
  configSynonyms: ConfigSynonyms[];
}

/** The broker's result for one item of a request. */
interface Result {
  /** The error code, which is 0 for success. */
  errorCode: number;
  /** The broker's explanation as a string. Without an error it is null or empty. */
  errorMessage: Unchecked;
}

/** The broker's result for one topic or broker. */
interface ResourceResult extends Result {
  /** The topic's name, the group's id, or the broker's id as text. */
  resourceName: string;
  /** The kind of resource. */
  resourceType: ConfigResourceTypes;
}

/** The result of `describeConfigs`. */
export interface DescribeConfigResponse {
  /** Each requested resource with its configs. */
  resources: (ResourceResult & { configEntries: ConfigEntries[] })[];
  /** How long a quota has throttled the client, in ms. */
  throttleTime: number;
}

/** The result of `alterConfigs`. */
export interface AlterConfigResponse {
  /** One entry for each requested resource. */
  resources: ResourceResult[];
  /** How long a quota has throttled the client, in ms. */
  throttleTime: number;
}

/** A group, as `listGroups` returns it. */
export interface GroupOverview {
  /** The group's id. */
  groupId: string;
  /** The kind of its members, such as "consumer" or "connect". */
  protocolType: string;
}

/** The result of `describeGroups`. */
export interface GroupDescriptions {
  /** One entry for each requested group. */
  groups: GroupDescription[];
}

/** A group that `deleteGroups` has deleted. */
export interface DeleteGroupsResult {
  /** The group's id. */
  groupId: string;
  /** Always 0, because a failure rejects the call. */
  errorCode: number;
  /** Never set, because a failure rejects the call. */
  error?: KafkaJSProtocolError;
}

/** Who may, or may not, do what. `AclResource` says to which resource. */
export interface Acl {
  /** The user, such as `User:alice`. `User:*` stands for all. */
  principal: string;
  /** The IP address that the client connects from, or `*` for any. */
  host: string;
  /** What the ACL allows or denies. */
  operation: AclOperationTypes;
  /** Whether it allows or denies. */
  permissionType: AclPermissionTypes;
}

/** The resources that an ACL applies to. */
export interface AclResource {
  /** The kind of resource. */
  resourceType: AclResourceTypes;
  /** The resource's name, or a prefix of names. */
  resourceName: string;
  /** Whether `resourceName` is a whole name or a prefix. */
  resourcePatternType: ResourcePatternTypes;
}

/** A complete ACL. */
export type AclEntry = Acl & AclResource;

/** The fields that a filter may leave out. */
type AclNames = "resourceName" | "principal" | "host";
/** Selects ACLs. A missing `resourceName`, `principal` or `host` matches any. */
export type AclFilter = Omit<AclEntry, AclNames> & Partial<Pick<AclEntry, AclNames>>;

/** The broker's result for one ACL or filter. */
type AclResult = Pick<Result, "errorCode"> & Partial<Result>;

/** The result of `describeAcls`. */
export interface DescribeAclResponse extends AclResult {
  /** How long a quota has throttled the client, in ms. */
  throttleTime: number;
  /** The matching ACLs, grouped by their resource. */
  resources: (AclResource & { acls: Acl[] })[];
}

/** The result of `deleteAcls`. */
export interface DeleteAclResponse {
  /** How long a quota has throttled the client, in ms. */
  throttleTime: number;
  /** For each filter, the ACLs that it has deleted. */
  filterResponses: (AclResult & { matchingAcls: (AclEntry & AclResult)[] })[];
}

/** New replicas for some partitions of a topic. */
export interface PartitionReassignment {
  /** The topic's name. */
  topic: string;
  /** The broker ids that each partition will have. Null cancels a reassignment in progress. */
  partitionAssignment: { partition: number; replicas: number[] | null }[];
}

/** The result of `listPartitionReassignments`. */
export interface ListPartitionReassignmentsResponse {
  /** The partitions that are being moved, by topic, with the replicas that are being added and removed. */
  topics: {
    name: string;
    /** kafkajs returns `name` and `partition`, but its types have `topic` and `partitionIndex`. Both are set here. */
    topic: string;
    partitions: (ReplicaAssignment & {
      partitionIndex: number;
      addingReplicas: number[];
      removingReplicas: number[];
    })[];
  }[];
}

/** The time limit of a change. */
export interface Timed {
  /** How long the controller may take for the change, in ms. Default: 5000. */
  timeout?: number | undefined;
}

/** The options of a change that can be tried without effect. */
export interface Validated extends Timed {
  /** Only checks that the change would be accepted. Default: false. */
  validateOnly?: boolean | undefined;
}

/** The names of an admin client's events. */
export type AdminEvents = ConnectionEvents<"admin">;

/** Manages topics, offsets, groups, configs, ACLs and the placement of replicas. Create one with `kafka.admin()`. */
export interface Admin extends Connectable<ConnectionEventMap<"admin">> {
  /** The names of the events, for `on`. */
  readonly events: AdminEvents;
  /** Returns the sorted names of all topics that the user may describe, including internal ones. */
  listTopics(): Promise<string[]>;
  /**
   * Creates topics, and waits until their partitions have leaders unless `waitForLeaders` is false. Resolves with false
   * if one of the topics exists already; the others are created. Any other failure rejects with a
   * `KafkaJSAggregateError`.
   */
  createTopics(options: Validated & { topics: ITopicConfig[]; waitForLeaders?: boolean | undefined }): Promise<boolean>;
  /** Deletes topics with all their records. Rejects if one of them does not exist. */
  deleteTopics(options: Timed & { topics: string[] }): Promise<void>;
  /**
   * Adds partitions to topics. Existing records stay where they are, so later records of a key may go to another
   * partition.
   */
  createPartitions(options: Validated & { topicPartitions: ITopicPartitionConfig[] }): Promise<Unchecked>;
  /** Returns the leader, replicas and ISR of each partition of the given topics, by default of all. */
  fetchTopicMetadata(options?: { topics?: string[] | undefined }): Promise<{ topics: ITopicMetadata[] }>;
  /**
   * Returns the range of offsets in each partition of a topic. `low` is the log start offset. `high` and `offset` are
   * the end of the log, or the start of the oldest open transaction.
   */
  fetchTopicOffsets(topic: string): Promise<(SeekEntry & { high: string; low: string })[]>;
  /**
   * Returns for each partition the offset of the first record at or after `timestamp`, in ms since the epoch. If there
   * is no such record, or no timestamp is given, it returns the end of the log.
   */
  fetchTopicOffsetsByTimestamp(topic: string, timestamp?: number): Promise<SeekEntry[]>;
  /** Deletes the records before the given offset of each partition. The offset -1 deletes all of its records. */
  deleteTopicRecords(options: { topic: string; partitions: SeekEntry[] }): Promise<void>;
  /**
   * Returns a group's committed offsets in the given topics, by default in all that it has offsets for. A partition
   * without one has the offset -1, which `resolveOffsets` replaces with the end of the log.
   */
  fetchOffsets(options: {
    groupId: string;
    topics?: string[] | undefined;
    resolveOffsets?: boolean | undefined;
  }): Promise<{ topic: string; partitions: FetchOffsetsPartition[] }[]>;
  /**
   * Commits offsets for a group, which must have no members. The offset -2 stands for the start of the log, and -1 for
   * its end.
   */
  setOffsets(options: { groupId: string; topic: string; partitions: SeekEntry[] }): Promise<void>;
  /**
   * Moves a group to the end of every partition of a topic, or with `earliest` to the start. The group must have no
   * members.
   */
  resetOffsets(options: { groupId: string; topic: string; earliest?: boolean | undefined }): Promise<void>;
  /** Returns the groups of the cluster that the user may describe. */
  listGroups(): Promise<{ groups: GroupOverview[] }>;
  /** Returns the state and the members of each group. A group that does not exist has the state "Dead". */
  describeGroups(groupIds: string[]): Promise<GroupDescriptions>;
  /**
   * Deletes groups with their committed offsets. If one has members or does not exist, the call deletes the others and
   * rejects with a `KafkaJSDeleteGroupsError`.
   */
  deleteGroups(groupIds: string[]): Promise<DeleteGroupsResult[]>;
  /**
   * Returns the cluster's id and its brokers. In a KRaft cluster, `controller` names any broker, not the active
   * controller.
   */
  describeCluster(): Promise<{
    brokers: { nodeId: number; host: string; port: number }[];
    controller: number | null;
    clusterId: string;
  }>;
  /** Returns the configs of topics, groups or brokers, each with its value and where that comes from. */
  describeConfigs(options: {
    resources: ResourceConfigQuery[];
    includeSynonyms?: boolean | undefined;
  }): Promise<DescribeConfigResponse>;
  /**
   * Replaces all dynamic configs of each resource. A config that `configEntries` leaves out returns to its default, so
   * include those that must stay.
   */
  alterConfigs(options: {
    resources: IResourceConfig[];
    validateOnly?: boolean | undefined;
  }): Promise<AlterConfigResponse>;
  /** Returns the ACLs that match a filter. */
  describeAcls(filter: AclFilter): Promise<DescribeAclResponse>;
  /** Creates ACLs, and resolves with true. Rejects if the broker does not accept one of them. */
  createAcls(options: { acl: AclEntry[] }): Promise<boolean>;
  /** Deletes all ACLs that match any of the filters, and returns them. */
  deleteAcls(options: { filters: AclFilter[] }): Promise<DeleteAclResponse>;
  /**
   * Starts to move partitions to other brokers. It resolves before their records are copied;
   * `listPartitionReassignments` shows which moves have not finished.
   */
  alterPartitionReassignments(options: Timed & { topics: PartitionReassignment[] }): Promise<void>;
  /** Returns the reassignments in progress of the given partitions, by default of all. */
  listPartitionReassignments(
    options?: Timed & { topics?: TopicPartitions[] | null | undefined },
  ): Promise<ListPartitionReassignmentsResponse>;
}

/** A change of one config. */
export interface ConfigChange {
  /** The config's name. */
  name: string;
  /** The new value, or the items to append or subtract. Only "delete" needs none. */
  value?: string | undefined;
  /** "delete" restores the default. "append" and "subtract" are for lists, such as `cleanup.policy`. Default: "set". */
  operation?: "set" | "delete" | "append" | "subtract" | undefined;
}

/** The clients that a quota applies to. Null stands for the default, for each name without its own quota. */
export interface QuotaEntity {
  /** The name of a user, without `User:`. */
  user?: string | null;
  /** A client id, alone or together with `user`. */
  clientId?: string | null;
  /** An IP address, which cannot be combined with the other two. */
  ip?: string | null;
}

/** What `kafka.admin()` returns. It is a type of its own, so that a mock of `Admin` needs only kafkajs's methods. */
export interface KafkaAdmin extends Admin {
  /** Changes the given configs of each resource, and leaves its others as they are. It needs Kafka 2.3 or later. */
  incrementalAlterConfigs(options: {
    resources: { type: ConfigResourceTypes; name: string; configEntries: ConfigChange[] }[];
    validateOnly?: boolean | undefined;
  }): Promise<AlterConfigResponse>;
  /**
   * Returns the quotas whose entity has the fields of `entity`, by default all. With `strict`, it must have no other
   * fields. It needs Kafka 2.6 or later.
   */
  describeClientQuotas(options?: {
    entity?: QuotaEntity | undefined;
    strict?: boolean | undefined;
  }): Promise<{ entity: QuotaEntity; values: Record<string, number> }[]>;
  /**
   * Sets quotas such as `producer_byte_rate`, and removes those whose value is null. If the broker rejects the change of
   * one entity, the call rejects, but the others are changed.
   */
  alterClientQuotas(options: {
    quotas: { entity: QuotaEntity; values: Record<string, number | null> }[];
    validateOnly?: boolean | undefined;
  }): Promise<void>;
}
