/** The kind of state that each part of the metadata holds. These tables stop compiling when a new part has none. */
import {
  BROKER_HEALTH_PREFIX,
  LEADER_PINS_PREFIX,
  MASKING_RULE_PREFIX,
  SESSIONS_ENDED_PREFIX,
  STATUS_STATE_PREFIX,
  TOPIC_POLICY_PREFIX,
  TRUST_PREFIX,
} from "../../broker/config/rows/own.ts";
import type { ownTopicRows } from "../../broker/config/rows/own-topic.ts";
import type { MetadataImage } from "../../broker/metadata/image.ts";
import { MIRROR_SOURCE_PREFIX } from "../../broker/metadata/state-topics.ts";
import type { ConfigResourceType } from "../../client/admin/configs.ts";
import type { KindName } from "./kinds.ts";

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
    aclsByName: "acl",
    aclsByPrincipal: "acl",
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
  ownTopicSettings: {
    "odradek.disk.budget.min.age.ms": "topicSetting",
    "odradek.mirror": "local",
    "odradek.mirror.stopped": "local",
    "odradek.owner": "topicSetting",
    "odradek.restored.from": "local",
  },
  prefixes: {
    [TOPIC_POLICY_PREFIX]: "topicPolicy",
    [MASKING_RULE_PREFIX]: "maskingRule",
    [BROKER_HEALTH_PREFIX]: "local",
    [LEADER_PINS_PREFIX]: "local",
    [SESSIONS_ENDED_PREFIX]: "local",
    [STATUS_STATE_PREFIX]: "local",
    "odradek.notifications.webhook.url": "local",
    "odradek.notifications.ping.url": "local",
    [TRUST_PREFIX]: "local",
    [MIRROR_SOURCE_PREFIX]: "local",
    "odradek.balancer.growth.enable": "local",
    "odradek.default.replication.factor.min": "local",
    "odradek.balancer.request": "local",
    "odradek.balancer.status": "local",
  },
};
