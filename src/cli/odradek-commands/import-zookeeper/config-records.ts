/** The znodes beneath /config as metadata records: settings of topics and brokers, quotas and SCRAM credentials. */
import * as v from "valibot";
import { configResourceTypes } from "../../../../protocol/config-resources.ts";
import { acceptedDynamic } from "../../../broker/config/dynamic.ts";
import { topicConfigs } from "../../../broker/config/table.ts";
import { overrideIn, parseTopicSetting } from "../../../broker/config/topic-overrides.ts";
import { ipQuotas, userAndClientQuotas } from "../../../broker/metadata/controller/client-quotas.ts";
import { type MetadataRecord, record } from "../../../broker/metadata/records/record.ts";
import { ownTopicSettings } from "../../../broker/metadata/records/setting-copies.ts";
import type { Definition } from "../../../common/config/row.ts";
import { booleanOf, tryParse } from "../../../common/config/value.ts";
import { parseScramCredential } from "../../../services/zookeeper/kafka/config-writes.ts";
import { brokerSettingType, encodeName, entityAt } from "../../../services/zookeeper/kafka/entities.ts";
import { CommandFailed } from "../../frame/tool.ts";
import { invalidZnode, jsonAt, type OldCluster, someNames } from "./old-cluster.ts";
import type { Znodes } from "./znodes.ts";

type Settings = ReadonlyMap<string, string>;
/** Collects the owners of one note, so that a setting of a thousand topics gives one line. */
type Report = (sentence: string, owner: string) => void;

const text = v.pipe(v.union([v.string(), v.number(), v.boolean()]), v.transform(String), v.maxBytes(32_767));
const EntityData = v.object({ config: v.nullish(v.record(v.string(), text), {}) });

/** Without one of these, the broker's default could delete the topic's records. */
const KEEPS_RECORDS = /^cleanup\.policy$|retention|compaction/;
/** Under KRaft they must name the controller listener too, so they move into the node's file. */
export const LISTENER_SETTINGS: readonly string[] = [
  "listeners",
  "advertised.listeners",
  "listener.security.protocol.map",
];

export function settingsAt(znodes: Znodes, path: string): Map<string, string> {
  return new Map(Object.entries(jsonAt(znodes, path, EntityData)?.config ?? {}));
}

/** Kafka 4 has replaced `message.timestamp.difference.max.ms` with one limit for each direction. */
export function splitTimestampLimit(settings: Map<string, string>, prefix: "" | "log."): void {
  const limit = settings.get(`${prefix}message.timestamp.difference.max.ms`);
  if (limit === undefined) return;
  settings.delete(`${prefix}message.timestamp.difference.max.ms`);
  for (const side of ["before", "after"]) settings.getOrInsert(`${prefix}message.timestamp.${side}.max.ms`, limit);
}

/** The lowest value that Kafka 4 allows, if the text is a positive number below it. */
export function raisedToMinimum(row: Definition | undefined, value: string): string | null {
  const number = tryParse("long", value);
  return typeof number === "number" && number > 0 && number < (row?.min ?? 0) ? String(row?.min) : null;
}

/** The result depends only on the znodes, so that it is the same on every machine. @throws CommandFailed */
export function configRecords(znodes: Znodes, cluster: OldCluster, notes: string[]): MetadataRecord[] {
  const owners = new Map<string, string[]>();
  const report: Report = (sentence, owner) => void owners.getOrInsert(sentence, []).push(owner);
  const paths = [...znodes.keys()].filter((path) => path.startsWith("/config/")).sort();
  const records = paths.flatMap((path) => {
    const settings = settingsAt(znodes, path);
    if (settings.size === 0) return [];
    const usual = usualPathOf(path);
    const entity = usual !== path && settingsAt(znodes, usual).size > 0 ? null : entityAt(usual.split("/").slice(2));
    if (entity === null) report("These znodes name no user, client or broker of their own, and are left out", path);
    if (entity === null || (entity.kind === "topic" && !cluster.topics.has(entity.name))) return [];
    if (entity.kind === "quota") return userRecords(path, entity.names, settings, report);
    const kept = (entity.kind === "topic" ? topicSettings : brokerSettings)(entity.name, settings, report);
    const resource = { resourceType: configResourceTypes[entity.kind], resourceName: entity.name };
    return [...kept].map(([name, value]) => record("ConfigRecord", { ...resource, name, value }));
  });
  for (const [sentence, names] of owners) notes.push(`${sentence}: ${someNames(names)}.`);
  return records;
}

/**
 * Kafka URL-decodes the name of a user, a client or an address, however it is encoded. Its tools leave the colons of an
 * IPv6 address as they are, and did not encode a client id before 1.0.
 */
function usualPathOf(path: string): string {
  if (!/^\/config\/(users|clients|ips)\//.test(path)) return path;
  const reencoded = (segment: string): string =>
    segment === encodeName(null) ? segment : encodeName(decodeURIComponent(segment.replaceAll("+", " ")));
  try {
    return path.split("/").map(reencoded).join("/");
  } catch {
    return path; // it names no entity
  }
}

/** On a broker, the setting is the default of its topics. @throws CommandFailed */
export function refuseConfluentTier(settings: Settings, owner: string): void {
  if (booleanOf(settings.get("confluent.tier.enable")) !== true) return;
  throw new CommandFailed(
    `${owner} has confluent.tier.enable=true, so records may be only in Confluent's tiered storage, which Odradek ` +
      "cannot read. Copy the cluster with odradek mirror instead.",
  );
}

function topicSettings(topic: string, settings: Map<string, string>, report: Report): Settings {
  refuseConfluentTier(settings, `Topic ${topic}`);
  if (overrideIn(settings, "remote.storage.enable") === true) {
    throw new CommandFailed(
      `Topic ${topic} has records in the tiered storage of a Java plugin, which Odradek cannot read. Copy the ` +
        "cluster with odradek mirror instead, or delete the topic.",
    );
  }
  splitTimestampLimit(settings, "");
  const kept = new Map<string, string>();
  for (const [name, value] of settings) {
    // Confluent's schema validation would reject every record until the schemas are in Odradek's registry.
    const row = ownTopicSettings.has(name) ? undefined : topicConfigs.get(name);
    const parsed = parseTopicSetting(name, value)?.text ?? null;
    const raised = raisedToMinimum(row, value);
    if (row === undefined) report(`${name} is no topic setting of Kafka 4, and is left out`, topic);
    else if (parsed !== null) kept.set(name, parsed);
    else if (raised !== null) {
      kept.set(name, raised);
      report(`${name} is raised to ${raised}, the minimum of Kafka 4`, topic);
    } else if (KEEPS_RECORDS.test(name)) {
      throw invalidZnode(`/config/topics/${topic}`, `${name}=${JSON.stringify(value)} is invalid in Kafka 4`);
    } else report(`${name}=${value} is invalid in Kafka 4, and is left out`, topic);
  }
  return kept;
}

function brokerSettings(broker: string, settings: Map<string, string>, report: Report): Settings {
  const owner = broker === "" ? "the default of all brokers" : `broker ${broker}`;
  refuseConfluentTier(settings, `The znode /config/brokers/${broker || "<default>"}`);
  splitTimestampLimit(settings, "log.");
  for (const name of settings.keys()) {
    const type = brokerSettingType(name);
    if (type === undefined) report(`${name} is no broker setting of Kafka 4, and is left out`, owner);
    if (type === "password")
      report(`${name} is encrypted in ZooKeeper, so the value in the node's file applies`, owner);
    if (type === undefined || type === "password" || LISTENER_SETTINGS.includes(name)) settings.delete(name);
  }
  return acceptedDynamic(settings, broker === "" ? "cluster" : "broker", (name, why) => {
    if (/cleanup\.policy|retention/.test(name) && !/hours$|minutes$/.test(name)) {
      throw invalidZnode(`/config/brokers/${broker || "<default>"}`, why);
    }
    report(`The dynamic setting ${name} is left out (${why})`, owner);
  });
}

function userRecords(
  path: string,
  names: ReadonlyMap<string, string | null>,
  settings: Settings,
  report: Report,
): MetadataRecord[] {
  const user = names.size === 1 ? names.get("user") : null;
  const entity = [...names].map(([entityType, entityName]) => ({ entityType, entityName }));
  return [...settings].flatMap(([key, stored]) => {
    if (user && key.startsWith("SCRAM-")) {
      const credential = parseScramCredential(key, stored);
      if (credential === null) throw invalidZnode(path, `${key} needs salt, stored_key, server_key and iterations`);
      return record("UserScramCredentialRecord", { name: user, ...credential });
    }
    const value = tryParse("double", stored);
    const isQuota = (names.has("ip") ? ipQuotas : userAndClientQuotas).has(key);
    if (isQuota && typeof value === "number" && value > 0 && Number.isFinite(value)) {
      return record("ClientQuotaRecord", { entity, key, value, remove: false });
    }
    report(`${key} is no quota with a positive value, and is left out`, path);
    return [];
  });
}
