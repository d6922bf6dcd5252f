/** The settings of topics and brokers. */
import { configResourceTypes } from "../../../../protocol/config-resources.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import { DescribeConfigs } from "../../../../protocol/generated/describe-configs.ts";
import { IncrementalAlterConfigs } from "../../../../protocol/generated/incremental-alter-configs.ts";
import { brokerConfigs, isOwn, topicConfigs } from "../../../broker/config/table.ts";
import { isState } from "../../../broker/metadata/controller/configs.ts";
import type { AnyRow } from "../../../common/config/row.ts";
import { checkedFor } from "../../../common/http/errors.ts";
import type { SettingChanges, SettingForm } from "../admin-types.ts";
import type { Setting } from "../api-types.ts";
import type { Session } from "../kafka/session.ts";
import { name as nameSchema, oneOf, type Schema } from "../requests/schemas.ts";
import { plainValue, unitOf } from "../setting-units.ts";
import { pageOf, type Resource, route, searchQuery } from "./route.ts";

type Kind = "topic" | "broker";

interface Target {
  readonly kind: Kind;
  readonly name: string;
  /** A broker describes and validates its own settings. */
  readonly nodeId: number;
}

const operations = { set: 0, delete: 1 } as const;
/** By DescribeConfigs' ConfigSource. */
const sources: Readonly<Record<number, Setting["source"]>> = { 1: "topic", 2: "broker", 3: "cluster", 4: "file" };
const rows: Readonly<Record<Kind, ReadonlyMap<string, AnyRow>>> = { topic: topicConfigs, broker: brokerConfigs };

export const settingsOf = (type: string | string[]): Schema => ({
  type: "object",
  maxProperties: 1_000,
  propertyNames: nameSchema,
  additionalProperties: { ...nameSchema, type },
});

export const settings: Resource = async (app) => {
  const changes = { body: settingsOf(["string", "null"]), status: 204 } as const;

  const ofTopic = { summary: "List a topic's settings", query: searchQuery };
  route(app, "GET /api/v1/topics/:topic/settings", ofTopic, async ({ session, name, query }) =>
    pageOf(await describe(session, topicTarget(session, name)), query, (each) => each.name),
  );

  const changeTopic = {
    ...changes,
    summary: "Change a topic's settings; null removes one",
    authorize: (session: Session, topic: string) => session.require("ALTER_CONFIGS", "TOPIC", topic),
  };
  route(app, "PATCH /api/v1/topics/:topic/settings", changeTopic, ({ session, name, body }) =>
    alter(session, topicTarget(session, name), body),
  );

  const ofBroker = { summary: "List a broker's settings", query: searchQuery };
  route(app, "GET /api/v1/brokers/:broker/settings", ofBroker, async ({ session, name, query }) => {
    session.require("DESCRIBE_CONFIGS", "CLUSTER");
    return pageOf(await describe(session, brokerTarget(session, name)), query, (each) => each.name);
  });

  const changeBroker = {
    ...changes,
    summary: "Change a broker's settings, or the defaults of all brokers; null removes one",
    query: { scope: oneOf("broker", "cluster") },
    authorize: (session: Session) => session.require("ALTER_CONFIGS", "CLUSTER"),
  };
  route(app, "PATCH /api/v1/brokers/:broker/settings", changeBroker, ({ session, name, query, body }) => {
    const own = brokerTarget(session, name);
    return alter(
      session,
      query.scope === "cluster" ? { ...own, name: "", nodeId: session.services.nodeId } : own,
      body,
    );
  });
};

const topicTarget = ({ services }: Session, name: string): Target => ({ kind: "topic", name, nodeId: services.nodeId });

/** @throws KafkaError */
function brokerTarget({ image }: Session, name: string): Target {
  const nodeId = Number(name);
  if (String(nodeId) === name && image.brokers.has(nodeId)) return { kind: "broker", name, nodeId };
  throw new KafkaError("RESOURCE_NOT_FOUND", `Broker ${name} does not exist.`);
}

async function describe(session: Session, target: Target): Promise<Setting[]> {
  const { kind, name: resourceName, nodeId } = target;
  // Odradek's own settings are described only when they are named.
  const own = [...rows[kind].values()].flatMap(({ name, internal }) => (isOwn(name) && !internal ? name : []));
  const resources = [null, own].map((configurationKeys) => ({
    resourceType: configResourceTypes[kind],
    resourceName,
    configurationKeys,
  }));
  const request = { resources, includeSynonyms: kind === "broker", includeDocumentation: true };
  const { results } = await session.client.send(nodeId, DescribeConfigs, request);
  const entries = new Map(
    results.flatMap((each) => checkedFor(target.name, each).configs).map((each) => [each.name, each]),
  );
  // No topic has the empty name, so all its values are those that the broker gives to topics.
  const ofBrokers = session.services.config.topic("").values;
  return Array.from(
    entries.values().filter(({ name }) => kind === "topic" || !isState(name)),
    ({ name, value, configSource, isSensitive: sensitive, readOnly, documentation, synonyms }) => ({
      name,
      value,
      inherited:
        kind === "topic"
          ? (ofBrokers.get(name)?.text ?? null)
          : (synonyms.find((each) => each.name === name && each.source !== configSource)?.value ?? null),
      source: sources[configSource] ?? "default",
      sensitive,
      readOnly,
      documentation,
      ...formOf(kind, name),
    }),
  );
}

async function alter(session: Session, target: Target, changes: SettingChanges): Promise<null> {
  const { kind, name: resourceName, nodeId } = target;
  const configs = Object.entries(changes).map(([name, text]) =>
    text === null
      ? { name, value: null, configOperation: operations.delete }
      : { name, value: settingValue(kind, name, text), configOperation: operations.set },
  );
  const request = {
    resources: [{ resourceType: configResourceTypes[kind], resourceName, configs }],
    validateOnly: false,
  };
  checkedFor(target.name, (await session.client.send(nodeId, IncrementalAlterConfigs, request)).responses[0]);
  return null;
}

function formOf(kind: Kind, name: string): SettingForm {
  const row = rows[kind].get(name);
  const isInteger = row?.type === "int" || row?.type === "long";
  return {
    unit: isInteger ? unitOf(name) : null,
    choices: row?.type === "boolean" ? ["true", "false"] : (row?.oneOf ?? null),
    isList: row?.type === "list",
    isClusterWide: kind === "broker" && brokerConfigs.get(name)?.dynamic === "cluster-wide",
    isIgnored: row?.status === "accepted" || row?.status === "inapplicable",
  };
}

/** Turns `7d` or `10 GB` into the number that Kafka takes. @throws KafkaError */
export function settingValue(kind: Kind, name: string, text: string): string {
  const { unit } = formOf(kind, name);
  try {
    return unit === null ? text : plainValue(name, unit, text);
  } catch (cause) {
    throw cause instanceof RangeError ? new KafkaError("INVALID_CONFIG", cause.message) : cause;
  }
}
