/**
 * The enumerations of the public client, with the names and numbers that kafkajs has. kafkajs declares them as enums,
 * which take any number and whose members are types. So each is declared as an enum here too, and is a plain object at
 * run time.
 */
// biome-ignore-all lint/style/noEnum: they are only declared, and emit no code.

/** Without the mapping from numbers to names, which these objects do not have. */
type Members<Enum> = Pick<Enum, keyof Enum & string>;

declare enum LogLevelEnum {
  /** Logs nothing. */
  NOTHING = 0,
  /** Logs failures. */
  ERROR = 1,
  /** Also logs problems that the client goes on after. */
  WARN = 2,
  /** Also logs normal events, such as joining a group. It is the default. */
  INFO = 4,
  /** Logs everything. */
  DEBUG = 5,
}
/** How much the client logs. A level also logs what the lower ones do. */
export const logLevel = { NOTHING: 0, ERROR: 1, WARN: 2, INFO: 4, DEBUG: 5 } as Members<typeof LogLevelEnum>;
export type logLevel = LogLevelEnum;
export declare namespace logLevel {
  type NOTHING = LogLevelEnum.NOTHING;
  type ERROR = LogLevelEnum.ERROR;
  type WARN = LogLevelEnum.WARN;
  type INFO = LogLevelEnum.INFO;
  type DEBUG = LogLevelEnum.DEBUG;
}

declare enum CompressionTypesEnum {
  /** No compression, which is the default. */
  None = 0,
  /** Compresses with gzip. */
  GZIP = 1,
  /** Compresses with Snappy. */
  Snappy = 2,
  /** Compresses with LZ4. */
  LZ4 = 3,
  /** Compresses with Zstandard. */
  ZSTD = 4,
}
/** The codecs with which a producer can compress its batches. */
export const CompressionTypes = { None: 0, GZIP: 1, Snappy: 2, LZ4: 3, ZSTD: 4 } as Members<
  typeof CompressionTypesEnum
>;
export type CompressionTypes = CompressionTypesEnum;
export declare namespace CompressionTypes {
  type None = CompressionTypesEnum.None;
  type GZIP = CompressionTypesEnum.GZIP;
  type Snappy = CompressionTypesEnum.Snappy;
  type LZ4 = CompressionTypesEnum.LZ4;
  type ZSTD = CompressionTypesEnum.ZSTD;
}

declare enum ConfigResourceTypesEnum {
  /** A kind that the client does not know. */
  UNKNOWN = 0,
  /** A topic, by its name. */
  TOPIC = 2,
  /** A broker, by its id. The empty name stands for the defaults of all brokers. */
  BROKER = 4,
  /** The log levels of a broker, by its id. */
  BROKER_LOGGER = 8,
  /** A group, by its id (Kafka 4.0). */
  GROUP = 32,
}
/** The kinds of resource that have configs. */
export const ConfigResourceTypes = {
  UNKNOWN: 0,
  TOPIC: 2,
  BROKER: 4,
  BROKER_LOGGER: 8,
  GROUP: 32,
} as Members<typeof ConfigResourceTypesEnum>;
export type ConfigResourceTypes = ConfigResourceTypesEnum;
export declare namespace ConfigResourceTypes {
  type UNKNOWN = ConfigResourceTypesEnum.UNKNOWN;
  type TOPIC = ConfigResourceTypesEnum.TOPIC;
  type BROKER = ConfigResourceTypesEnum.BROKER;
  type BROKER_LOGGER = ConfigResourceTypesEnum.BROKER_LOGGER;
  type GROUP = ConfigResourceTypesEnum.GROUP;
}

declare enum ConfigSourceEnum {
  /** The broker did not say. */
  UNKNOWN = 0,
  /** It is set on the topic. */
  TOPIC_CONFIG = 1,
  /** It was set for this broker through the admin API. */
  DYNAMIC_BROKER_CONFIG = 2,
  /** It was set for all brokers through the admin API. */
  DYNAMIC_DEFAULT_BROKER_CONFIG = 3,
  /** It is in the broker's properties file. */
  STATIC_BROKER_CONFIG = 4,
  /** It is the built-in default. */
  DEFAULT_CONFIG = 5,
  /** It is a log level of the broker. */
  DYNAMIC_BROKER_LOGGER_CONFIG = 6,
}
/** Where the value of a config comes from. */
export const ConfigSource = {
  UNKNOWN: 0,
  TOPIC_CONFIG: 1,
  DYNAMIC_BROKER_CONFIG: 2,
  DYNAMIC_DEFAULT_BROKER_CONFIG: 3,
  STATIC_BROKER_CONFIG: 4,
  DEFAULT_CONFIG: 5,
  DYNAMIC_BROKER_LOGGER_CONFIG: 6,
} as Members<typeof ConfigSourceEnum>;
export type ConfigSource = ConfigSourceEnum;
export declare namespace ConfigSource {
  type UNKNOWN = ConfigSourceEnum.UNKNOWN;
  type TOPIC_CONFIG = ConfigSourceEnum.TOPIC_CONFIG;
  type DYNAMIC_BROKER_CONFIG = ConfigSourceEnum.DYNAMIC_BROKER_CONFIG;
  type DYNAMIC_DEFAULT_BROKER_CONFIG = ConfigSourceEnum.DYNAMIC_DEFAULT_BROKER_CONFIG;
  type STATIC_BROKER_CONFIG = ConfigSourceEnum.STATIC_BROKER_CONFIG;
  type DEFAULT_CONFIG = ConfigSourceEnum.DEFAULT_CONFIG;
  type DYNAMIC_BROKER_LOGGER_CONFIG = ConfigSourceEnum.DYNAMIC_BROKER_LOGGER_CONFIG;
}

declare enum AclResourceTypesEnum {
  /** A kind that the client does not know. */
  UNKNOWN = 0,
  /** In a filter, matches every kind. */
  ANY = 1,
  /** A topic. */
  TOPIC = 2,
  /** A group, by its id. */
  GROUP = 3,
  /** The cluster, whose resource name is `kafka-cluster`. */
  CLUSTER = 4,
  /** A producer's transactional id. */
  TRANSACTIONAL_ID = 5,
  /** A delegation token, by its id. */
  DELEGATION_TOKEN = 6,
}
/** The kinds of resource that an ACL can protect. */
export const AclResourceTypes = {
  UNKNOWN: 0,
  ANY: 1,
  TOPIC: 2,
  GROUP: 3,
  CLUSTER: 4,
  TRANSACTIONAL_ID: 5,
  DELEGATION_TOKEN: 6,
} as Members<typeof AclResourceTypesEnum>;
export type AclResourceTypes = AclResourceTypesEnum;
export declare namespace AclResourceTypes {
  type UNKNOWN = AclResourceTypesEnum.UNKNOWN;
  type ANY = AclResourceTypesEnum.ANY;
  type TOPIC = AclResourceTypesEnum.TOPIC;
  type GROUP = AclResourceTypesEnum.GROUP;
  type CLUSTER = AclResourceTypesEnum.CLUSTER;
  type TRANSACTIONAL_ID = AclResourceTypesEnum.TRANSACTIONAL_ID;
  type DELEGATION_TOKEN = AclResourceTypesEnum.DELEGATION_TOKEN;
}

declare enum AclOperationTypesEnum {
  /** An operation that the client does not know. */
  UNKNOWN = 0,
  /** In a filter, matches every operation. */
  ANY = 1,
  /** Stands for all operations. */
  ALL = 2,
  /** Consuming from a topic, or joining a group and committing its offsets. */
  READ = 3,
  /** Producing to a topic, or using a transactional id. */
  WRITE = 4,
  /** Creating topics. */
  CREATE = 5,
  /** Deleting a topic, its records or a group. */
  DELETE = 6,
  /** Adding partitions to a topic; on the cluster, changing ACLs and reassigning replicas. */
  ALTER = 7,
  /** Reading the metadata and offsets of a resource. */
  DESCRIBE = 8,
  /** The requests that nodes send to each other. */
  CLUSTER_ACTION = 9,
  /** Reading configs. */
  DESCRIBE_CONFIGS = 10,
  /** Changing configs. */
  ALTER_CONFIGS = 11,
  /** Producing idempotently. Since Kafka 2.8, WRITE on a topic also allows that. */
  IDEMPOTENT_WRITE = 12,
}
/** The operations that an ACL can allow or deny. */
export const AclOperationTypes = {
  UNKNOWN: 0,
  ANY: 1,
  ALL: 2,
  READ: 3,
  WRITE: 4,
  CREATE: 5,
  DELETE: 6,
  ALTER: 7,
  DESCRIBE: 8,
  CLUSTER_ACTION: 9,
  DESCRIBE_CONFIGS: 10,
  ALTER_CONFIGS: 11,
  IDEMPOTENT_WRITE: 12,
} as Members<typeof AclOperationTypesEnum>;
export type AclOperationTypes = AclOperationTypesEnum;
export declare namespace AclOperationTypes {
  type UNKNOWN = AclOperationTypesEnum.UNKNOWN;
  type ANY = AclOperationTypesEnum.ANY;
  type ALL = AclOperationTypesEnum.ALL;
  type READ = AclOperationTypesEnum.READ;
  type WRITE = AclOperationTypesEnum.WRITE;
  type CREATE = AclOperationTypesEnum.CREATE;
  type DELETE = AclOperationTypesEnum.DELETE;
  type ALTER = AclOperationTypesEnum.ALTER;
  type DESCRIBE = AclOperationTypesEnum.DESCRIBE;
  type CLUSTER_ACTION = AclOperationTypesEnum.CLUSTER_ACTION;
  type DESCRIBE_CONFIGS = AclOperationTypesEnum.DESCRIBE_CONFIGS;
  type ALTER_CONFIGS = AclOperationTypesEnum.ALTER_CONFIGS;
  type IDEMPOTENT_WRITE = AclOperationTypesEnum.IDEMPOTENT_WRITE;
}

declare enum AclPermissionTypesEnum {
  /** A permission that the client does not know. */
  UNKNOWN = 0,
  /** In a filter, matches both permissions. */
  ANY = 1,
  /** Denies the operation, even if another ACL allows it. */
  DENY = 2,
  /** Allows the operation. */
  ALLOW = 3,
}
/** Whether an ACL allows or denies. */
export const AclPermissionTypes = { UNKNOWN: 0, ANY: 1, DENY: 2, ALLOW: 3 } as Members<typeof AclPermissionTypesEnum>;
export type AclPermissionTypes = AclPermissionTypesEnum;
export declare namespace AclPermissionTypes {
  type UNKNOWN = AclPermissionTypesEnum.UNKNOWN;
  type ANY = AclPermissionTypesEnum.ANY;
  type DENY = AclPermissionTypesEnum.DENY;
  type ALLOW = AclPermissionTypesEnum.ALLOW;
}

declare enum ResourcePatternTypesEnum {
  /** A pattern type that the client does not know. */
  UNKNOWN = 0,
  /** In a filter, matches the ACLs with exactly this name, whatever their pattern type. */
  ANY = 1,
  /** In a filter, matches all ACLs that apply to the named resource: literal, prefixed and wildcard ones. */
  MATCH = 2,
  /** The ACL applies to the resource with this name. The name `*` stands for all. */
  LITERAL = 3,
  /** The ACL applies to all resources whose names start with this one. */
  PREFIXED = 4,
}
/** How the resource name of an ACL is matched. */
export const ResourcePatternTypes = {
  UNKNOWN: 0,
  ANY: 1,
  MATCH: 2,
  LITERAL: 3,
  PREFIXED: 4,
} as Members<typeof ResourcePatternTypesEnum>;
export type ResourcePatternTypes = ResourcePatternTypesEnum;
export declare namespace ResourcePatternTypes {
  type UNKNOWN = ResourcePatternTypesEnum.UNKNOWN;
  type ANY = ResourcePatternTypesEnum.ANY;
  type MATCH = ResourcePatternTypesEnum.MATCH;
  type LITERAL = ResourcePatternTypesEnum.LITERAL;
  type PREFIXED = ResourcePatternTypesEnum.PREFIXED;
}
