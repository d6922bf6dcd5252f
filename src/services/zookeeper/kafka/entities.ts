/** The znodes beneath /config: which entity a path names, and what may be shown of its settings. */
import { configResourceTypes } from "../../../../protocol/config-resources.ts";
import { listenerRow } from "../../../broker/config/input/known-keys.ts";
import { brokerConfigs } from "../../../broker/config/table.ts";
import { configOf, type MetadataImage, quotaEntityKey } from "../../../broker/metadata/image.ts";
import { isCopyResource } from "../../../broker/metadata/records/setting-copies.ts";

export type Entity =
  | { readonly kind: "topic" | "broker"; readonly name: string }
  /** By Kafka's entity type; a null name is the default. */
  | { readonly kind: "quota"; readonly names: ReadonlyMap<string, string | null> };

export const entityFolders: readonly string[] = ["brokers", "clients", "ips", "topics", "users"];

const DEFAULT_NAME = "<default>";
const quotaTypes: ReadonlyMap<string, string> = new Map([
  ["users", "user"],
  ["clients", "client-id"],
  ["ips", "ip"],
]);

/** As Kafka's Sanitizer. */
export function encodeName(name: string | null): string {
  if (name === null) return DEFAULT_NAME;
  const escaped = (character: string): string => `%${character.charCodeAt(0).toString(16).toUpperCase()}`;
  return encodeURIComponent(name.toWellFormed()).replace(/[!'()*~]/g, escaped);
}

/** Undefined unless `encodeName` gives that segment, so that an entity has one path. */
export function decodeName(segment: string): string | null | undefined {
  if (segment === DEFAULT_NAME) return null;
  try {
    const name = decodeURIComponent(segment);
    return encodeName(name) === segment ? name : undefined;
  } catch {
    return undefined;
  }
}

/** `segments` follow /config. Null if they name no entity. */
export function entityAt(segments: readonly string[]): Entity | null {
  const [folder = "", name = "", subfolder, client = ""] = segments;
  if (segments.length === 2 && folder === "topics") return { kind: "topic", name };
  if (segments.length === 2 && folder === "brokers") {
    if (name === DEFAULT_NAME) return { kind: "broker", name: "" };
    return /^(0|[1-9]\d*)$/.test(name) ? { kind: "broker", name } : null;
  }
  const isClientOfUser = segments.length === 4 && folder === "users" && subfolder === "clients";
  const type = quotaTypes.get(folder);
  const [first, second] = [decodeName(name), decodeName(client)];
  if (type === undefined || first === undefined || second === undefined) return null;
  const names = new Map([[type, first]]);
  if (isClientOfUser) return { kind: "quota", names: names.set("client-id", second) };
  return segments.length === 2 ? { kind: "quota", names } : null;
}

/** The type of a broker's setting, also beneath a listener's prefix; undefined for an unknown one. */
export function brokerSettingType(name: string): string | undefined {
  return (brokerConfigs.get(name) ?? listenerRow(name))?.type;
}

/** Without SCRAM credentials, passwords, and broker settings of unknown type, which could be passwords. */
export function visibleConfig(image: MetadataImage, entity: Entity): ReadonlyMap<string, string> {
  if (entity.kind === "quota") {
    const quotas = image.clientQuotas.get(quotaEntityKey(entity.names))?.quotas ?? [];
    return new Map([...quotas].map(([name, value]) => [name, String(value)]));
  }
  const values = configOf(image, configResourceTypes[entity.kind], entity.name);
  if (entity.kind === "topic") return values;
  return new Map([...values].filter(([name]) => (brokerSettingType(name) ?? "password") !== "password"));
}

/** The children of /config/FOLDER, except for topics. */
export function entityNames(image: MetadataImage, folder: string): string[] {
  if (folder === "brokers") {
    const brokers = [...image.configs.values()].filter((each) => each.resourceType === configResourceTypes.broker);
    return brokers.filter((each) => !isCopyResource(each)).map(({ resourceName }) => resourceName || DEFAULT_NAME);
  }
  const type = quotaTypes.get(folder) ?? "";
  const names = [...image.clientQuotas.values()]
    .filter(({ entity }) => entity.has(type) && (type === "user" || entity.size === 1))
    .map(({ entity }) => entity.get(type) ?? null);
  const withCredentials = type === "user" ? [...image.scramCredentials.values()].map(({ name }) => name) : [];
  return [...new Set([...names, ...withCredentials].map(encodeName))];
}

/** The children of /config/users/USER/clients. */
export function clientsOfUser(image: MetadataImage, user: string): string[] {
  return [...image.clientQuotas.values()]
    .filter(({ entity }) => entity.size === 2 && encodeName(entity.get("user") ?? null) === user)
    .map(({ entity }) => encodeName(entity.get("client-id") ?? null));
}
