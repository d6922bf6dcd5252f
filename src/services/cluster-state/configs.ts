/** The state that a cluster stores as dynamic configs, except that of topics. */

import { configResourceTypes } from "../../../protocol/config-resources.ts";
import { IncrementalAlterConfigs } from "../../../protocol/generated/incremental-alter-configs.ts";
import { MASKING_RULE_PREFIX, TOPIC_POLICY_PREFIX } from "../../broker/config/rows/own.ts";
import {
  type ConfigChanges,
  type ConfigEntry,
  type ConfigResourceType,
  configSources,
  describeConfigs,
  listConfigResources,
} from "../../client/admin/configs.ts";
import type { Client } from "../../client/client.ts";
import { ClientError, check, nullIfUnsupported } from "../../client/errors.ts";
import { readPolicies } from "../topic-policies/store.ts";
import { chunks, type SendChange, type StateKind, type WritableKind } from "./entries.ts";
import type { KindName } from "./kinds.ts";
import { metadataParts } from "./metadata-parts.ts";

export const RESOURCES_PER_REQUEST = 200;

/** A null value is one that the broker hides. */
export interface ResourceConfigs {
  readonly name: string;
  readonly settings: Record<string, string | null>;
}

/** The text is opaque here. It is null if the broker hides it. */
export interface NamedText {
  readonly name: string;
  readonly text: string | null;
}

/** All changes or none. */
export async function changeConfigs(
  send: SendChange,
  type: ConfigResourceType,
  resourceName: string,
  changes: ConfigChanges,
): Promise<void> {
  const configs = [...changes].map(([name, value]) => ({ name, value, configOperation: value === null ? 1 : 0 }));
  if (configs.length === 0) return;
  const resources = [{ resourceType: configResourceTypes[type], resourceName, configs }];
  (await send(IncrementalAlterConfigs, { resources, validateOnly: false })).responses.forEach(check);
}

/** The configs that an operator has set at one level. */
export function configsFrom(
  source: (typeof configSources)[number],
  entries: readonly ConfigEntry[],
): ResourceConfigs["settings"] {
  const prefixes = Object.keys(metadataParts.prefixes);
  return Object.fromEntries(
    entries
      .filter(({ configSource }) => configSources[configSource] === source)
      .filter(({ name }) => !prefixes.some((prefix) => name.startsWith(prefix)))
      .map(({ name, value }) => [name, value]),
  );
}

interface ResourceKind extends WritableKind<ResourceConfigs> {
  /** It needs no rights on the other resources. */
  readSome(client: Client, isWanted: (name: string) => boolean): Promise<ResourceConfigs[]>;
}

function resourceKind(kind: KindName, type: ConfigResourceType, source: (typeof configSources)[number]): ResourceKind {
  const readSome: ResourceKind["readSome"] = async (client, isWanted) => {
    const names = (await listConfigResources(client, type).catch(nullIfUnsupported)) ?? [];
    const found: ResourceConfigs[] = [];
    for (const some of chunks(names.filter(isWanted).sort(), RESOURCES_PER_REQUEST)) {
      for (const [name, entries] of await describeConfigs(client, type, some))
        found.push({ name, settings: configsFrom(source, entries) });
    }
    return found.filter(({ settings }) => Object.keys(settings).length > 0);
  };
  return {
    name: kind,
    idOf: ({ name }) => name,
    contentOf: ({ settings }) => JSON.stringify(Object.entries(settings).sort()),
    readSome,
    read: (client) => readSome(client, () => true),
    async apply(send, changes) {
      for (const { id, own, wanted } of changes) {
        const names = Object.keys({ ...own?.settings, ...wanted?.settings });
        const values = names.map((name) => [name, wanted?.settings[name] ?? null] as const);
        await changeConfigs(send, type, id, values);
      }
    },
  };
}

export const groupConfigKind = resourceKind("groupConfig", "group", "DYNAMIC_GROUP_CONFIG");
export const subscriptionKind = resourceKind("subscription", "clientMetrics", "DYNAMIC_CLIENT_METRICS_CONFIG");

const byNameAndText = { idOf: ({ name }: NamedText) => name, contentOf: ({ text }: NamedText) => text ?? "" };

/** One request has all changes: a masking rule that grants a view must not be stored without one that hides a field. */
function ruleKind(kind: KindName, prefix: string): WritableKind<NamedText> {
  return {
    name: kind,
    ...byNameAndText,
    read: async (client) => Array.from(await readPolicies(client, prefix), ([name, text]) => ({ name, text })),
    async apply(send, changes) {
      const hidden = changes.find(({ wanted }) => wanted?.text === null);
      if (hidden !== undefined) throw new ClientError(`The other cluster hides the value of ${prefix}${hidden.id}.`);
      const values = changes.map(({ id, wanted }) => [prefix + id, wanted?.text ?? null] as const);
      await changeConfigs(send, "broker", "", values);
    },
  };
}

export const topicPolicyKind = ruleKind("topicPolicy", TOPIC_POLICY_PREFIX);
export const maskingRuleKind = ruleKind("maskingRule", MASKING_RULE_PREFIX);

/** Without `min.insync.replicas`, which every controller sets by itself (KIP-966). */
export const brokerSettingEntries = (settings: ResourceConfigs["settings"]): NamedText[] =>
  Object.entries(settings).flatMap(([name, text]) => (name === "min.insync.replicas" ? [] : { name, text }));

/** Those of all brokers. The settings of a single broker belong to its machine. */
export const brokerSettingKind: StateKind<NamedText> = {
  name: "brokerSetting",
  ...byNameAndText,
  async read(client) {
    const entries = (await describeConfigs(client, "broker", [""])).get("") ?? [];
    return brokerSettingEntries(configsFrom("DYNAMIC_DEFAULT_BROKER_CONFIG", entries));
  },
};
