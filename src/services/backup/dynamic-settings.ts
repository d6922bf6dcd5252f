/** The dynamic settings of brokers, groups and client metrics subscriptions in a backup. */

import { messageOf } from "../../../base/message-of.ts";
import { configResourceTypes } from "../../../protocol/config-resources.ts";
import { DescribeConfigs } from "../../../protocol/generated/describe-configs.ts";
import { inheritedText } from "../../broker/config/inherit.ts";
import { brokerConfigs, topicConfigs } from "../../broker/config/table.ts";
import { askNode, describeCluster } from "../../client/admin/cluster.ts";
import type { ConfigEntry } from "../../client/admin/configs.ts";
import { alterConfigs, type configSources, describeConfigs } from "../../client/admin/configs.ts";
import type { Client } from "../../client/client.ts";
import { check, nullIfUnsupported } from "../../client/errors.ts";
import { configsFrom, groupConfigKind, subscriptionKind } from "../cluster-state/configs.ts";
import { isDenied, isRejected } from "../cluster-state/entries.ts";
import type { DynamicSettings } from "./archive/format.ts";

type Resource = Pick<DynamicSettings, "type" | "name">;

/** They name the addresses, key stores and disks of the old machines, or belong to a reassignment there. */
const OF_OLD_MACHINES =
  /^(advertised\.)?listeners$|^listener\.security\.|(^|\.)(ssl|sasl)\.|^cordoned\.|\.throttled\.rate$/;
/** As a default, one of these could delete the records of a topic that is not part of the restore. */
const DELETES_RECORDS = /^log\.(local\.)?(retention|cleanup)\./;

export function resourceText({ type, name }: Resource): string {
  if (type === "broker") return name === "" ? "all brokers" : `broker ${name}`;
  return `${type === "group" ? "group" : "client metrics subscription"} ${name}`;
}

function sourceOf({ type, name }: Resource): (typeof configSources)[number] {
  if (type === "broker") return name === "" ? "DYNAMIC_DEFAULT_BROKER_CONFIG" : "DYNAMIC_BROKER_CONFIG";
  return type === "group" ? "DYNAMIC_GROUP_CONFIG" : "DYNAMIC_CLIENT_METRICS_CONFIG";
}

/** One broker lists Odradek's own settings only if the request names them. */
async function ownEntries(client: Client, resourceName: string): Promise<ConfigEntry[]> {
  const configurationKeys = [...brokerConfigs.keys()].filter((name) => name.startsWith("odradek."));
  const resources = [{ resourceType: configResourceTypes.broker, resourceName, configurationKeys }];
  const request = { resources, includeSynonyms: false, includeDocumentation: false };
  const { results } = await askNode(client, Number(resourceName), DescribeConfigs, request);
  results.forEach(check);
  return results.flatMap(({ configs }) => configs);
}

async function settingsOf(client: Client, resource: Resource): Promise<DynamicSettings["settings"]> {
  const { type, name } = resource;
  const entries = (await describeConfigs(client, type, [name])).get(name) ?? [];
  if (type === "broker" && name !== "") entries.push(...(await ownEntries(client, name)));
  return configsFrom(sourceOf(resource), entries);
}

export async function readDynamicSettings(client: Client, problems: string[]): Promise<DynamicSettings[]> {
  const { nodes } = await describeCluster(client, true).catch(
    async (failure) => nullIfUnsupported(failure) ?? describeCluster(client),
  );
  const resources: Resource[] = [{ type: "broker", name: "" }];
  for (const { nodeId, isFenced } of nodes.toSorted((a, b) => a.nodeId - b.nodeId)) {
    if (isFenced) problems.push(`The settings of broker ${nodeId} are missing: it is down.`);
    else resources.push({ type: "broker", name: String(nodeId) });
  }
  const all: DynamicSettings[] = [];
  for (const resource of resources) {
    const settings = await settingsOf(client, resource);
    if (Object.keys(settings).length > 0) all.push({ ...resource, settings });
  }
  for (const each of await groupConfigKind.read(client)) all.push({ type: "group", ...each });
  for (const each of await subscriptionKind.read(client)) all.push({ type: "clientMetrics", ...each });
  return all;
}

export interface SettingsPlanning {
  /** The cluster has topics besides those of this restore. */
  readonly hasOtherTopics: boolean;
  readonly problems: string[];
  notice(message: string): void;
}

/** The settings to add, each with a value. One that the cluster has stays. */
export async function planDynamicSettings(
  client: Client,
  backedUp: readonly DynamicSettings[],
  { hasOtherTopics, problems, notice }: SettingsPlanning,
): Promise<DynamicSettings[]> {
  const brokerIds = (await client.metadata([])).brokers.map(({ nodeId }) => String(nodeId));
  const plan: DynamicSettings[] = [];
  for (const { settings: wanted, ...resource } of backedUp) {
    const subject = resourceText(resource);
    if (resource.type === "broker" && resource.name !== "" && !brokerIds.includes(resource.name)) {
      problems.push(`The settings of ${subject} are not restored: no such broker runs here.`);
      continue;
    }
    const existing = await settingsOf(client, resource);
    const settings: Record<string, string> = {};
    for (const [name, value] of Object.entries(wanted).filter(([name, value]) => existing[name] !== value)) {
      const start = `Setting ${name} of ${subject} is not restored`;
      // The controller of a new cluster sets this one by itself (KIP-966), so its presence is no operator's choice.
      const raisesMinIsr = name === "min.insync.replicas" && !hasOtherTopics && Number(value) > Number(existing[name]);
      if (Object.hasOwn(existing, name) && !raisesMinIsr) notice(`${start}: this cluster has another value.`);
      else if (OF_OLD_MACHINES.test(name)) notice(`${start}: it belongs to the old machines.`);
      else if (value === null) problems.push(`${start}: it is a secret, which no backup has.`);
      else if (hasOtherTopics && DELETES_RECORDS.test(name)) {
        problems.push(`${start}: ${value} could delete records of the topics that this cluster already has.`);
      } else settings[name] = value;
    }
    if (Object.keys(settings).length > 0) plan.push({ ...resource, settings });
  }
  return plan;
}

/** The topic defaults that still hold after the plan. A restored topic must not inherit one that is about to change. */
export function unchangedDefaults(
  defaults: Readonly<Record<string, string>> | null,
  plan: readonly DynamicSettings[],
): Readonly<Record<string, string>> | null {
  const levels = plan.flatMap(({ type, settings }) =>
    type === "broker" ? [new Map(Object.entries(settings).map(([name, value]) => [name, value ?? ""]))] : [],
  );
  const changed = [...topicConfigs.values()].filter((row) => levels.some((each) => inheritedText(each, row) !== null));
  const kept = Object.entries(defaults ?? {}).filter(([name]) => !changed.some((row) => row.name === name));
  return defaults && Object.fromEntries(kept);
}

/** Resolves with the settings that were added. */
export async function restoreDynamicSettings(
  client: Client,
  plan: readonly DynamicSettings[],
  problems: string[],
): Promise<DynamicSettings[]> {
  const added: DynamicSettings[] = [];
  for (const { settings, ...resource } of plan) {
    const rejectionOf = (changes: [string, string | null][]): Promise<string | null> =>
      alterConfigs(client, resource.type, resource.name, changes).then(
        () => null,
        (failure) =>
          isRejected(failure) || (resource.type === "group" && isDenied(failure))
            ? messageOf(failure)
            : Promise.reject(failure),
      );
    // Together first, because some are valid only with another. Then one by one, so that a bad one costs only itself.
    const accepted = { ...settings };
    if ((await rejectionOf(Object.entries(settings))) !== null) {
      for (const [name, value] of Object.entries(settings)) {
        const rejection = await rejectionOf([[name, value]]);
        if (rejection === null) continue;
        delete accepted[name];
        problems.push(`Setting ${name} of ${resourceText(resource)} is not restored: ${rejection}`);
      }
    }
    if (Object.keys(accepted).length > 0) added.push({ ...resource, settings: accepted });
  }
  return added;
}
