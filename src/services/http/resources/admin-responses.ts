/** The JSON schemas of the responses in admin-types.ts. */
import type * as Admin from "../admin-types.ts";
import type { Acl, Setting } from "../api-types.ts";
import {
  flag,
  integer,
  list,
  nothing,
  nullable,
  number,
  object,
  oneOf,
  page,
  type SchemaOf,
  text,
} from "./schema-of.ts";

const rate = nullable(number);
const rates = { bytesInPerSecond: rate, bytesOutPerSecond: rate };

export const topicActivity = {
  ...rates,
  sizeBytes: nullable(integer),
  recordsInPerSecond: rate,
  groups: nullable(integer),
};

const knownLag = object({ lag: integer, unknownPartitions: integer });

export const groupType = oneOf("classic", "consumer", "share", "streams");

export const stall = nullable(
  object<Admin.Stall>({ topic: text, partition: integer, offset: integer, sinceMs: integer, count: integer }),
);

export const setting = object<Setting>({
  name: text,
  value: nullable(text),
  inherited: nullable(text),
  source: oneOf("topic", "broker", "cluster", "file", "default"),
  sensitive: flag,
  readOnly: flag,
  documentation: nullable(text),
  unit: nullable(oneOf("bytes", "ms", "seconds", "minutes", "hours")),
  choices: nullable(list(text)),
  isList: flag,
  isClusterWide: flag,
  isIgnored: flag,
});

const maskedSample = object<Admin.MaskedSample>({
  partition: integer,
  offset: integer,
  key: nullable(text),
  value: nullable(text),
  headers: list(object({ key: text, value: nullable(text) })),
});

const maskedField = object<Admin.TopicMaskingRule["fields"][number]>(
  { path: text, remove: flag, replace: text, keepLast: integer },
  ["remove", "replace", "keepLast"],
);

const maskingRule = object<Admin.TopicMaskingRule>(
  { name: text, topics: text, viewers: list(text), show: list(text), fields: list(maskedField) },
  ["show"],
);

export const acl = object<Acl>({
  resourceType: text,
  resourceName: text,
  patternType: text,
  principal: text,
  host: text,
  operation: text,
  permission: text,
});

const user = object<Admin.User>({
  name: text,
  credentials: list(object({ mechanism: oneOf("SCRAM-SHA-256", "SCRAM-SHA-512"), iterations: integer })),
});

const entityName = nullable(text);
const quota = object<Admin.Quota>({
  entity: object<Admin.QuotaEntity>({ user: entityName, clientId: entityName, ip: entityName }, [
    "user",
    "clientId",
    "ip",
  ]),
  values: { json: { type: "object", additionalProperties: number.json } },
});

const client = object<Admin.ConnectedClient>(
  {
    clientId: text,
    principal: text,
    host: text,
    software: nullable(text),
    listener: text,
    brokers: list(integer),
    connections: integer,
    requestsPerSecond: rate,
    idleMs: integer,
    ...rates,
    mechanism: text,
  },
  ["mechanism"],
);

const sample = nullable(object<Admin.Sample>({ subject: text, text }));

export const adminResponses: {
  readonly [Key in keyof Admin.AdminRoutes]: SchemaOf<Admin.AdminRoutes[Key]["response"]>;
} = {
  "GET /api/v1/topics/:topic/groups": page(
    object<Admin.TopicGroup>(
      { id: text, type: groupType, lag: nullable(integer), lagSeconds: rate, knownLag, isMinimumAge: flag, stall },
      ["knownLag", "isMinimumAge"],
    ),
  ),
  "GET /api/v1/brokers/:broker/space": object({
    items: list(
      object<Admin.BrokerSpace>({
        paths: list(text),
        logBytes: integer,
        limitBytes: integer,
        limitedBy: oneOf("disk", "budget"),
        budgetBytes: nullable(integer),
        fullInMs: nullable(number),
        levelBytes: nullable(number),
        largestTopics: list(object({ topic: text, bytes: integer })),
        isWarning: flag,
        summary: text,
      }),
    ),
  }),
  "GET /api/v1/topics/:topic/retention-preview": object<Admin.RetentionPreview>({
    records: integer,
    bytes: integer,
    groups: list(object({ id: text, records: integer })),
    hasAllGroups: flag,
  }),
  "POST /api/v1/topics/:topic/purge": object({
    applied: flag,
    partitions: list(object({ partition: integer, startOffset: integer, records: integer })),
  }),
  "GET /api/v1/brokers/:broker/settings": page(setting),
  "PATCH /api/v1/brokers/:broker/settings": nothing,
  "POST /api/v1/topics/:topic/records/validate": object({ mismatch: nullable(integer) }),
  "GET /api/v1/topics/:topic/samples": object<Admin.Samples>({ key: sample, value: sample }),
  "GET /api/v1/cluster/stalled-groups": page(object<{ readonly id: string }>({ id: text })),
  "GET /api/v1/users": page(user),
  "PUT /api/v1/users/:user": nothing,
  "DELETE /api/v1/users/:user": nothing,
  "DELETE /api/v1/users/:user/sessions": nothing,
  "GET /api/v1/session/permissions": object({ operations: list(text) }),
  "DELETE /api/v1/session": nothing,
  "GET /api/v1/quotas": page(quota),
  "PATCH /api/v1/quotas": nothing,
  "GET /api/v1/clients": page(client),
  "GET /api/v1/acls/check": object<Admin.Access>(
    {
      allowed: flag,
      reason: oneOf("super-user", "acl", "no-acl", "no-matching-acl"),
      acl: nullable(acl),
      membership: oneOf("list", "token", "directory"),
      principal: text,
      groups: list(text),
      caveat: text,
      maskedView: object<Admin.MaskedView>({ sample: nullable(maskedSample), note: nullable(text) }),
    },
    ["membership", "principal", "groups", "caveat", "maskedView"],
  ),
  "GET /api/v1/topics/:topic/access": object<Admin.TopicAccess>({
    isMasked: flag,
    acls: nullable(list(acl)),
    maskingRules: nullable(list(maskingRule)),
  }),
  "POST /api/v1/acls/preset": object({ acls: list(acl), isChanged: flag }),
};
