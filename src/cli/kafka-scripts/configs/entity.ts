/** What the configs command acts on. */
import type { ConfigResourceType } from "../../../client/admin/configs.ts";

export const entityTypes = [
  "topics",
  "clients",
  "users",
  "brokers",
  "broker-loggers",
  "ips",
  "client-metrics",
  "groups",
] as const;
export type EntityType = (typeof entityTypes)[number];

export interface Entity {
  readonly type: EntityType;
  /** "" is the default entity; undefined means every entity of the type. */
  readonly name: string | undefined;
}

/** The types that have configs. The others have quotas. */
export const resourceTypes = {
  topics: "topic",
  brokers: "broker",
  "broker-loggers": "brokerLogger",
  "client-metrics": "clientMetrics",
  groups: "group",
} as const satisfies Partial<Record<EntityType, ConfigResourceType>>;

export type ResourceEntityType = keyof typeof resourceTypes;

export function isResourceType(type: EntityType): type is ResourceEntityType {
  return type in resourceTypes;
}

/** A null value deletes. */
export type Changes = readonly (readonly [name: string, value: string | null])[];
