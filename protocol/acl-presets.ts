/** The ACLs of common roles, and the ACL that puts a user into a group. Nothing but plain ACLs is stored. */
import { CLUSTER_NAME, type Operation, type ResourceType, WILDCARD } from "./acls.ts";

export type OperationsByType = Readonly<Partial<Record<ResourceType, readonly Operation[]>>>;

/** `producer` and `consumer` are those of kafka-acls. No preset has CLUSTER_ACTION, which is for nodes. */
export const presets = {
  viewer: {
    TOPIC: ["DESCRIBE", "DESCRIBE_CONFIGS"],
    GROUP: ["DESCRIBE", "DESCRIBE_CONFIGS"],
    TRANSACTIONAL_ID: ["DESCRIBE"],
    CLUSTER: ["DESCRIBE", "DESCRIBE_CONFIGS"],
  },
  producer: { TOPIC: ["WRITE", "DESCRIBE", "CREATE"], TRANSACTIONAL_ID: ["WRITE", "DESCRIBE"] },
  consumer: { TOPIC: ["READ", "DESCRIBE"], GROUP: ["READ"] },
  // Delete purges the repartition topics. AlterConfigs raises a changelog's retention for longer windows, and sets the
  // group's number of standbys.
  streams: {
    TOPIC: ["READ", "WRITE", "DESCRIBE", "CREATE", "DELETE", "DESCRIBE_CONFIGS", "ALTER_CONFIGS"],
    GROUP: ["READ", "DESCRIBE_CONFIGS", "ALTER_CONFIGS"],
    TRANSACTIONAL_ID: ["WRITE", "DESCRIBE"],
  },
  // Delete resets a sink's offsets. `connectStateGrants` adds the workers' own state.
  connect: { TOPIC: ["READ", "WRITE", "DESCRIBE", "CREATE", "DESCRIBE_CONFIGS"], GROUP: ["READ", "DELETE"] },
  backup: {
    TOPIC: ["READ", "DESCRIBE", "DESCRIBE_CONFIGS"],
    GROUP: ["DESCRIBE", "DESCRIBE_CONFIGS"],
    TRANSACTIONAL_ID: ["DESCRIBE"],
    CLUSTER: ["DESCRIBE", "DESCRIBE_CONFIGS"],
  },
  operator: {
    TOPIC: ["ALL"],
    GROUP: ["ALL"],
    TRANSACTIONAL_ID: ["ALL"],
    CLUSTER: ["ALTER", "ALTER_CONFIGS", "CREATE"],
  },
} as const satisfies Record<string, OperationsByType>;

export type Preset = keyof typeof presets;
export const presetNames = Object.keys(presets) as Preset[];

/** What is easy to overlook about a preset without a prefix. It is shown wherever one is granted. */
export const presetWarnings: Readonly<Partial<Record<Preset, string>>> = {
  operator:
    "Without a prefix, operator is full control of the cluster: it can grant any ACL, set the SCRAM password of a super user, and run connectors and mirrors.",
  streams:
    "Without a prefix, streams can read, write, reconfigure and delete any application's topics, and use any group or transactional id.",
  connect: "Without a prefix, connect can read and write any application's topics, and join or delete any group.",
  backup: "The preset backup reads every topic, also the audit log and the passwords of connectors.",
  consumer: "Without a prefix, consumer can join any group and move its offsets, also the group of Connect's workers.",
  producer: "Without a prefix, producer can use any transactional id, which fences the producer that has it.",
};

/** How the names of the cluster's own topics, groups and transactional ids begin. */
const OWN_NAMES = ["__", "_schemas", "_connect.", "connect-"];

export function presetWarning(preset: Preset, prefix = ""): string | undefined {
  if (prefix === "") return presetWarnings[preset];
  const reached = OWN_NAMES.filter((start) => start.startsWith(prefix) || prefix.startsWith(start));
  if (reached.length === 0) return undefined;
  return `This prefix can cover the state of the cluster or of Connect, whose names begin with ${reached.join(" or ")}`;
}

/**
 * A topic name in an ACL, which no topic can have. An ALLOW for it grants nothing. It narrows the ALLOW on all topics
 * that has the same principal, host and operation, which then leaves out the topics with the cluster's own state. A
 * DENY would not do: it would also override what the principal is allowed by name, or through another group.
 */
export const EXCEPT_INTERNAL = "*:except-internal";

/** What restricts has the lower rank: a DENY, and that exception. Create the lower first, and delete it last. */
export const rankOf = (acl: { readonly resourceName: string; readonly permissionType: number }): number =>
  acl.resourceName === EXCEPT_INTERNAL ? 0 : acl.permissionType;

const APPLICATIONS: readonly Preset[] = ["producer", "consumer", "streams", "connect"];

export interface Grant {
  readonly resourceType: ResourceType;
  readonly resourceName: string;
  readonly patternType: "LITERAL" | "PREFIXED";
  readonly operation: Operation;
}

/**
 * The ACLs of a preset, for every command and route that grants or removes one. With a prefix it covers only the names
 * that begin with it, and not the cluster, whose ALTER can grant the rest. Create the ACLs in this order and delete
 * them in reverse, so that no state in between allows more.
 */
export function grantsOf(preset: Preset, prefix = ""): Grant[] {
  const all = [...definingGrants(preset, prefix), ...supportingGrants(preset, prefix)];
  const distinct = [...new Map(all.map((each) => [Object.values(each).join(" "), each])).values()];
  const isException = ({ resourceName }: Grant): number => Number(resourceName === EXCEPT_INTERNAL);
  return distinct.sort((a, b) => isException(b) - isException(a));
}

/** The part of a preset by which it is recognized among a user's ACLs. */
export function definingGrants(preset: Preset, prefix = ""): Grant[] {
  const byType = Object.entries(presets[preset]) as [ResourceType, readonly Operation[]][];
  const isNarrowed = prefix === "" && APPLICATIONS.includes(preset);
  const exceptions = (isNarrowed ? presets[preset].TOPIC : []).map((operation): Grant => {
    return { resourceType: "TOPIC", resourceName: EXCEPT_INTERNAL, patternType: "LITERAL", operation };
  });
  const grants = byType.flatMap(([resourceType, operations]): Grant[] => {
    const isCluster = resourceType === "CLUSTER";
    if (isCluster && prefix !== "") return [];
    const resourceName = isCluster ? CLUSTER_NAME : prefix || WILDCARD;
    const patternType = prefix === "" ? "LITERAL" : "PREFIXED";
    return operations.map((operation) => ({ resourceType, resourceName, patternType, operation }));
  });
  return [...exceptions, ...grants, ...(preset === "connect" ? connectStateGrants(prefix) : [])];
}

/**
 * Where the workers of a prefix keep their state. These names do not begin with the prefix, because the applications
 * that share it must not read the connectors' passwords, or write a connector's config.
 */
export function connectStateNames(prefix: string): {
  readonly group: string;
  readonly topics: Readonly<Record<"config" | "offset" | "status", string>>;
} {
  const start = `_connect.${prefix}`;
  return {
    group: `${start}workers`,
    topics: { config: `${start}configs`, offset: `${start}offsets`, status: `${start}status` },
  };
}

function grantsOn(
  resourceType: ResourceType,
  patternType: Grant["patternType"],
  names: readonly string[],
  operations: readonly Operation[],
): Grant[] {
  return names.flatMap((resourceName) =>
    operations.map((operation) => ({ resourceType, resourceName, patternType, operation })),
  );
}

function connectStateGrants(prefix: string): Grant[] {
  const { group, topics } = connectStateNames(prefix);
  return [
    // AlterConfigs marks the topics as Connect's.
    ...grantsOn("TOPIC", "LITERAL", Object.values(topics), ["READ", "WRITE", "CREATE", "ALTER_CONFIGS"]),
    ...grantsOn("GROUP", "LITERAL", [group], ["READ"]),
    // The writer of the config topic, and the tasks of exactly-once sources.
    ...grantsOn("TRANSACTIONAL_ID", "LITERAL", [`connect-cluster-${group}`], ["WRITE"]),
    ...grantsOn("TRANSACTIONAL_ID", "PREFIXED", [`${group}-`], ["WRITE"]),
  ];
}

/** The default of `errors.deadletterqueue.topic.name.prefix`. */
const DEAD_LETTERS = "dlq.";

/**
 * An application may also read its topics' settings, and use the subjects that its schemas refer to: for the prefix
 * `shop.`, names such as `shop.Money` and Protobuf files such as `shop/money.proto`. A queue's worker reads its group's
 * settings to learn of a dead-letter topic, such as `dlq.shop.jobs`, and that topic's settings. It may not read the
 * dead letters, which can be copies of records that a deny ACL or a mask hides from it.
 */
function supportingGrants(preset: Preset, prefix: string): Grant[] {
  if (!APPLICATIONS.includes(preset)) return [];
  const hasQueues = preset === "consumer" || preset === "streams";
  if (prefix === "") {
    return [
      ...grantsOn("TOPIC", "LITERAL", [EXCEPT_INTERNAL, WILDCARD], ["DESCRIBE_CONFIGS"]),
      ...grantsOn("GROUP", "LITERAL", hasQueues ? [WILDCARD] : [], ["DESCRIBE_CONFIGS"]),
    ];
  }
  const subjects = [prefix, prefix.replaceAll(".", "/")].map((start) => `_schemas:${start}`);
  return [
    ...grantsOn("TOPIC", "PREFIXED", [prefix], ["DESCRIBE_CONFIGS"]),
    ...grantsOn("TOPIC", "PREFIXED", subjects, [preset === "consumer" ? "DESCRIBE" : "WRITE"]),
    ...grantsOn("GROUP", "PREFIXED", hasQueues ? [prefix] : [], ["DESCRIBE_CONFIGS"]),
    ...grantsOn("TOPIC", "PREFIXED", hasQueues ? [DEAD_LETTERS + prefix] : [], ["DESCRIBE_CONFIGS"]),
  ];
}

/** Allowed to a user from any host, this makes it a member of `group`, such as `Group:ops`. */
export function membershipIn(group: string): Grant {
  return { resourceType: "USER", resourceName: group, patternType: "LITERAL", operation: "ALL" };
}
