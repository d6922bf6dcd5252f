/**
 * What Odradek stores in Apache Kafka's metadata records beyond their meaning there. Only tools load this file. The
 * records' own tagged fields are in protocol/own/tags.ts.
 */

import { EXCEPT_INTERNAL } from "../../../../protocol/acl-presets.ts";
import type { Extension, StoredExtension } from "../../../../protocol/own/extension.ts";
import { GROUP_PREFIX } from "../../../../protocol/principals.ts";
import { FACTOR_FLOOR_SETTING, GROWTH_SETTING } from "../../config/replication-defaults.ts";
import {
  BROKER_HEALTH_PREFIX,
  LEADER_PINS_PREFIX,
  MASKING_RULE_PREFIX,
  SESSIONS_ENDED_PREFIX,
  STATUS_STATE_PREFIX,
  TOPIC_POLICY_PREFIX,
  TRUST_PREFIX,
} from "../../config/rows/own.ts";
import type { topicRows } from "../../config/rows/topic.ts";
import { type TopicConfigName, topicConfigs } from "../../config/table.ts";
import { GROUPS_FEATURE } from "../acl-groups.ts";
import { FSYNCS, LISTS_READERS, REPORTS_LOG_ENDS, STATIC_MIN_INSYNC } from "../candidates.ts";
import { MACHINE_FEATURE_PREFIX } from "../machines.ts";
import { MIRROR_SOURCE_PREFIX } from "../state-topics.ts";
import { IGNORES_CASE_FEATURE } from "../topic-names.ts";
import { CANARY_SETTING, SETTING_COPY_PREFIX } from "./setting-copies.ts";

export interface OwnMetadata extends StoredExtension {
  /** A "feature" is in a node's registration, and is never finalized. */
  readonly kind: "topic setting" | "broker setting" | "feature" | "ACL";
}

type OwnTopicSetting = Exclude<TopicConfigName, (typeof topicRows)[number]["name"]>;

const validation = { since: "0.3", apache: "Accepts any record." } as const;
const mirror = { since: "0.3", apache: "Copies nothing, and lets producers write to the topic." } as const;

/** This table stops compiling when a topic setting that Apache Kafka lacks is missing. */
const topicSettings: Record<OwnTopicSetting, Pick<Extension, "since" | "apache">> = {
  "confluent.key.schema.validation": validation,
  "confluent.key.subject.name.strategy": validation,
  "confluent.value.schema.validation": validation,
  "confluent.value.subject.name.strategy": validation,
  "odradek.key.schema.validation": validation,
  "odradek.value.schema.validation": validation,
  "odradek.disk.budget.min.age.ms": { since: "0.9", apache: "Keeps records until their retention." },
  "odradek.mirror": mirror,
  "odradek.mirror.stopped": mirror,
  "odradek.owner": { since: "0.5", apache: "Applies the ACLs as to any other topic." },
  "odradek.restored.from": {
    since: "1.0",
    apache: "Does not show it, so an Iceberg sink stops at the topic's new id.",
  },
};

const earlier = "Keep it without effect.";
const ofTopic = { kind: "topic setting", fate: "restored", earlier } as const;
const ofBrokers = { kind: "broker setting", fate: "kept", apache: "Keeps it without effect.", earlier } as const;
const feature = {
  kind: "feature",
  fate: "dropped",
  apache: "Registers its own node without it, and keeps it for the other nodes.",
  earlier: "Do the same.",
} as const;

// biome-ignore format: the facts of an entry on one line, the sentences on the next
export const ownMetadata: readonly OwnMetadata[] = [
  ...Object.entries(topicSettings).map(([name, facts]) => (
    { name, ...facts, ...ofTopic, purpose: topicConfigs.get(name)?.doc ?? "" })),
  { name: CANARY_SETTING, since: "0.9", ...ofTopic, apache: "Drops it with the other own topic settings.",
    purpose: "Belongs to no real topic. A snapshot without it has passed through Apache Kafka." },
  { name: CANARY_SETTING, since: "0.9", ...ofBrokers,
    purpose: "The copy of that setting." },
  { name: `${SETTING_COPY_PREFIX}*`, since: "0.9", ...ofBrokers, earlier: "Keep it, but do not update it.",
    purpose: "The copy of an own topic setting, under a negative broker id." },
  { name: `${TOPIC_POLICY_PREFIX}*`, since: "0.5", ...ofBrokers,
    purpose: "A topic policy, as JSON." },
  { name: `${MASKING_RULE_PREFIX}*`, since: "0.7", ...ofBrokers,
    purpose: "A masking rule, as JSON." },
  { name: `${LEADER_PINS_PREFIX}*`, since: "0.9", ...ofBrokers,
    purpose: "A broker's leader pins, as JSON. They count only for the broker epoch in them." },
  { name: `${BROKER_HEALTH_PREFIX}*`, since: "0.5", ...ofBrokers,
    purpose: "The faults of a broker's disks and links, as JSON. They count only for the broker epoch in them." },
  { name: `${SESSIONS_ENDED_PREFIX}*`, since: "0.4", ...ofBrokers,
    purpose: "When a user's console sessions were last ended, and the key of password sessions." },
  { name: `${STATUS_STATE_PREFIX}*`, since: "1.0", ...ofBrokers,
    purpose: "A silence, a backup's schedule, or a finding that the webhook has received, as JSON." },
  { name: `${TRUST_PREFIX}*`, since: "0.9", ...ofBrokers,
    purpose: "The members, CAs and tokens of a cluster that `odradek init` has made.",
    apache: "Keeps it, but renews no certificate, and neither admits nor locks out a machine." },
  { name: `${MIRROR_SOURCE_PREFIX}*`, since: "0.3", ...ofBrokers,
    purpose: "The client properties of a mirror's source, as JSON." },
  { name: "odradek.balancer.request", since: "0.3", ...ofBrokers,
    purpose: "A command's order to the balancer, as JSON." },
  { name: "odradek.balancer.status", since: "0.3", ...ofBrokers,
    purpose: "The balancer's job, as JSON." },
  { name: GROWTH_SETTING, since: "0.9", ...ofBrokers,
    purpose: "Whether topics get more replicas as the cluster grows." },
  { name: FACTOR_FLOOR_SETTING, since: "0.9", ...ofBrokers,
    purpose: "Raises the default replication factors of a cluster that has grown.",
    apache: "Keeps it, but takes the default replication factors from its file." },
  { name: GROUPS_FEATURE, since: "0.4", ...feature,
    purpose: "The node enforces ACLs for groups of users." },
  { name: REPORTS_LOG_ENDS, since: "0.8", ...feature,
    purpose: "The broker reports the ends of its logs for elections." },
  { name: LISTS_READERS, since: "1.0", ...feature,
    purpose: "The broker serves DescribeReaders, and from level 2 on PauseProducers." },
  { name: FSYNCS, since: "0.8", ...feature,
    purpose: "Its highest level says whether the broker fsyncs before it acknowledges." },
  { name: STATIC_MIN_INSYNC, since: "0.8", ...feature,
    purpose: "Its highest level is `min.insync.replicas` of the broker's file." },
  { name: `${MACHINE_FEATURE_PREFIX}*`, since: "1.0", ...feature,
    purpose: "The rest of its name is the node's machine." },
  { name: IGNORES_CASE_FEATURE, since: "0.8", ...feature,
    purpose: "The file names of one of the broker's log directories ignore case." },
  { name: `${GROUP_PREFIX}*`, kind: "ACL", since: "0.4", fate: "kept", earlier,
    purpose: "As a principal, a group of users. As a user resource, a membership in that group.",
    apache: "Keeps it, but it matches no user: it neither allows nor denies." },
  { name: EXCEPT_INTERNAL, kind: "ACL", since: "0.5", fate: "kept", earlier,
    purpose: "A topic name, in which the `*` is literal. Presets store an ALLOW for it, which excludes the internal " +
      "topics from the ALLOW for all topics that has the same principal, host and operation.",
    apache: "Keeps it, but it matches no topic, so the ALLOW for all topics includes the internal ones." },
];
