/**
 * Every kind of state that a cluster has besides its records, and whether mirrors, backups and `export` carry it
 * (ADR 75). The tables at the end stop compiling when the metadata gets a part that has no kind.
 */
import {
  BROKER_HEALTH_PREFIX,
  MASKING_RULE_PREFIX,
  SESSIONS_ENDED_PREFIX,
  TOPIC_POLICY_PREFIX,
} from "../../broker/config/rows/own.ts";
import type { ownTopicRows } from "../../broker/config/rows/own-topic.ts";
import type { MetadataImage } from "../../broker/metadata/image.ts";
import { MIRROR_SOURCE_PREFIX } from "../../broker/metadata/state-topics.ts";
import type { ConfigResourceType } from "../../client/admin/configs.ts";

export type MirrorFlag = "acls" | "users" | "quotas" | "policies";

/** Any value besides "always" and "never" is the option that asks for the kind. */
type Travel = {
  readonly plural: string;
  readonly backup: "always" | "users" | "broker-settings" | "never";
  readonly export: "always" | "never";
} & (
  | { readonly grantsAccess: true; readonly mirror: MirrorFlag | "never" }
  | { readonly grantsAccess: false; readonly mirror: MirrorFlag | "always" | "never" }
);

// biome-ignore format: one kind on each line
const table = {
  topic: { plural: "topics", grantsAccess: false, mirror: "always", backup: "always", export: "always" },
  topicSetting: { plural: "topic settings", grantsAccess: false, mirror: "always", backup: "always", export: "always" },
  offsets: { plural: "group offsets", grantsAccess: false, mirror: "always", backup: "always", export: "never" },
  groupConfig: { plural: "group configs", grantsAccess: false, mirror: "always", backup: "always", export: "never" },
  acl: { plural: "ACLs", grantsAccess: true, mirror: "acls", backup: "always", export: "always" },
  membership: { plural: "memberships", grantsAccess: true, mirror: "users", backup: "always", export: "never" },
  user: { plural: "users", grantsAccess: true, mirror: "users", backup: "users", export: "always" },
  quota: { plural: "quotas", grantsAccess: false, mirror: "quotas", backup: "always", export: "always" },
  topicPolicy: { plural: "topic policies", grantsAccess: false, mirror: "policies", backup: "always", export: "always" },
  maskingRule: { plural: "masking rules", grantsAccess: true, mirror: "policies", backup: "always", export: "always" },
  brokerSetting: { plural: "broker settings", grantsAccess: false, mirror: "never", backup: "broker-settings", export: "never" },
  subscription: { plural: "client metrics subscriptions", grantsAccess: false, mirror: "never", backup: "broker-settings", export: "never" },
  token: { plural: "delegation tokens", grantsAccess: true, mirror: "never", backup: "never", export: "never" },
} as const satisfies Record<string, Travel>;

export type KindName = keyof typeof table;
export const stateKinds: Readonly<Record<KindName, Travel>> = table;
export const KIND_NAMES = Object.keys(table) as readonly KindName[];

/** The kinds that a mirror or a backup carries, always or on request. */
export type CarriedBy<Carrier extends "mirror" | "backup"> = {
  [Name in KindName]: (typeof table)[Name][Carrier] extends "never" ? never : Name;
}[KindName];

export function isMirrored(kind: KindName, flags: Readonly<Record<MirrorFlag, boolean>>): boolean {
  const { mirror } = stateKinds[kind];
  return mirror === "always" || (mirror !== "never" && flags[mirror]);
}

/** "local": it describes this cluster's own nodes or running work, and means nothing in another cluster. */
type Holds = KindName | "local";

interface MetadataParts {
  readonly image: Record<Exclude<keyof MetadataImage, "configs">, Holds>;
  readonly configs: Record<ConfigResourceType, Holds>;
  readonly ownTopicSettings: Record<(typeof ownTopicRows)[number]["name"], Holds>;
  /** The names under which the cluster keeps state among the settings of all brokers. A test finds a missing one. */
  readonly prefixes: Record<string, Holds>;
}

export const metadataParts: MetadataParts = {
  image: {
    provenance: "local",
    features: "local",
    brokers: "local",
    controllers: "local",
    nextProducerId: "local",
    topicsById: "topic",
    topicsByName: "topic",
    topicsByMetricName: "topic",
    clientQuotas: "quota",
    acls: "acl",
    scramCredentials: "user",
    delegationTokens: "token",
  },
  configs: {
    topic: "topicSetting",
    group: "groupConfig",
    broker: "brokerSetting",
    clientMetrics: "subscription",
    brokerLogger: "local",
  },
  ownTopicSettings: { "odradek.mirror": "local", "odradek.mirror.stopped": "local", "odradek.owner": "topicSetting" },
  prefixes: {
    [TOPIC_POLICY_PREFIX]: "topicPolicy",
    [MASKING_RULE_PREFIX]: "maskingRule",
    [BROKER_HEALTH_PREFIX]: "local",
    [SESSIONS_ENDED_PREFIX]: "local",
    [MIRROR_SOURCE_PREFIX]: "local",
    "odradek.balancer.request": "local",
    "odradek.balancer.status": "local",
  },
};
