/** The configs command for topics, brokers, loggers, groups and client metrics subscriptions. */

import { compareText } from "../../../../base/compare-text.ts";
import { describeCluster } from "../../../client/admin/cluster.ts";
import {
  alterConfigs,
  type ConfigEntry,
  configSources,
  describeConfigs,
  listConfigResources,
} from "../../../client/admin/configs.ts";
import { listGroups } from "../../../client/admin/groups.ts";
import { listTopics } from "../../../client/admin/topics.ts";
import type { Client } from "../../../client/client.ts";
import { nullIfUnavailable } from "../../../client/errors.ts";
import type { ToolContext } from "../../frame/context.ts";
import { CommandFailed } from "../../frame/tool.ts";
import { inIdOrder, inNameOrder } from "../common/java.ts";
import { type Changes, type ResourceEntityType, resourceTypes } from "./entity.ts";

/** Loggers have no such source: all of them are shown. */
const dynamicSources: Partial<Record<ResourceEntityType, (typeof configSources)[number]>> = {
  topics: "DYNAMIC_TOPIC_CONFIG",
  brokers: "DYNAMIC_BROKER_CONFIG",
  "client-metrics": "DYNAMIC_CLIENT_METRICS_CONFIG",
  groups: "DYNAMIC_GROUP_CONFIG",
};

export async function alterResource(
  client: Client,
  type: ResourceEntityType,
  name: string,
  changes: Changes,
): Promise<void> {
  if (type === "broker-loggers") {
    const loggers = (await describeConfigs(client, "brokerLogger", [name])).get(name) ?? [];
    const unknown = changes.map(([logger]) => logger).filter((logger) => !loggers.some((each) => each.name === logger));
    if (unknown.length > 0) throw new CommandFailed(`Invalid broker logger(s): ${unknown}`);
  }
  await alterConfigs(client, resourceTypes[type], name, changes);
}

export async function describeResources(
  client: Client,
  type: ResourceEntityType,
  name: string | undefined,
  options: { readonly all: boolean; readonly json: boolean },
  context: ToolContext,
): Promise<void> {
  const singular = type.slice(0, -1);
  if (type === "topics" && name !== undefined && !/^(?!\.\.?$)[\w.-]{1,249}$/.test(name)) {
    throw new CommandFailed(`'${name}' is not a valid topic name.`);
  }
  if (name && !options.all && !(await existingNames(client, type)).includes(name)) {
    const message = `The ${singular} '${name}' doesn't exist and doesn't have dynamic config.`;
    return options.json ? context.printJson([]) : context.print(message);
  }
  const names = name === undefined ? await existingNames(client, type) : [name];
  const described = describeConfigs(client, resourceTypes[type], names, true);
  const shown = async (entity: string): Promise<ConfigEntry[]> => {
    const source = options.all ? undefined : entity === "" ? "DYNAMIC_DEFAULT_BROKER_CONFIG" : dynamicSources[type];
    const entries = (await described)
      .get(entity)
      ?.filter(({ configSource }) => source === undefined || configSources[configSource] === source);
    return (entries ?? []).sort((left, right) => compareText(left.name, right.name));
  };
  if (options.json) {
    return context.printJson(
      await Promise.all(
        names.map(async (entity) => ({ type, name: entity || null, configs: (await shown(entity)).map(entryReport) })),
      ),
    );
  }
  for (const entity of names) {
    const scope = options.all ? "All" : "Dynamic";
    context.print(
      entity === ""
        ? `Default configs for ${type} in the cluster are:`
        : `${scope} configs for ${singular} ${entity} are:`,
    );
    for (const { name: key, value, isSensitive, synonyms } of await shown(entity)) {
      const chain = synonyms.map((each) => `${configSources[each.source] ?? "UNKNOWN"}:${each.name}=${each.value}`);
      context.print(`  ${key}=${value} sensitive=${isSensitive} synonyms={${chain.join(", ")}}`);
    }
  }
}

function entryReport({ name, value, isSensitive, readOnly, configSource, synonyms }: ConfigEntry): object {
  const named = synonyms.map((each) => ({ ...each, source: configSources[each.source] }));
  return { name, value, source: configSources[configSource], isSensitive, readOnly, synonyms: named };
}

async function existingNames(client: Client, type: ResourceEntityType): Promise<string[]> {
  switch (type) {
    case "topics":
      return inNameOrder(
        (await listTopics(client)).map(({ name }) => name),
        String,
      );
    case "brokers":
    case "broker-loggers":
      return [...inIdOrder((await describeCluster(client)).nodes.map(({ nodeId }) => nodeId)).map(String), ""];
    case "client-metrics":
      return listConfigResources(client, "clientMetrics");
    case "groups": {
      const groups = inNameOrder(
        (await listGroups(client)).map(({ groupId }) => groupId),
        String,
      );
      const configured = await listConfigResources(client, "group").catch(nullIfUnavailable);
      return [...new Set([...groups, ...(configured ?? [])])];
    }
  }
}
