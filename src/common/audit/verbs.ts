/**
 * The one name of an action on every interface. `action` names the Kafka API or the route that was used; the verb is
 * Kafka's name for what was done, or a name of the same form where Kafka has no API for it.
 */
import type { Occurrence } from "./event.ts";

const API = "/api/v1";

/** The actions that have each verb, besides the Kafka API of that name. */
const actionsByVerb: Readonly<Record<string, readonly string[]>> = {
  Produce: [
    `POST ${API}/topics/:topic/records`,
    "POST /topics/:topic",
    "POST /topics/:topic/partitions/:partition",
    "POST /v3/clusters/:cluster/topics/:topic/records",
    "POST /kafka/v3/clusters/:cluster/topics/:topic/records",
  ],
  Fetch: [
    `GET ${API}/topics/:topic/records`,
    `GET ${API}/topics/:topic/search`,
    "GET /consumers/:group/instances/:instance/records",
    "ShareFetch",
  ],
  DescribeSchemaUsage: ["GET /schemas/usage", "GET /subjects/:subject/usage"],
  CheckAccess: [`GET ${API}/acls/check`],
  CreateTopics: [`POST ${API}/topics`],
  DeleteTopics: [`DELETE ${API}/topics/:topic`],
  CreatePartitions: [`POST ${API}/topics/:topic/partitions`],
  DeleteRecords: [`POST ${API}/topics/:topic/purge`],
  AlterPartitionReassignments: [`POST ${API}/topics/:topic/replication-factor`],
  AlterConfigs: [
    "IncrementalAlterConfigs",
    `PATCH ${API}/topics/:topic/settings`,
    `PATCH ${API}/brokers/:broker/settings`,
  ],
  DeleteGroups: [`DELETE ${API}/groups/:group`],
  OffsetCommit: ["AlterShareGroupOffsets", `POST ${API}/groups/:group/reset-offsets`],
  OffsetDelete: ["DeleteShareGroupOffsets"],
  CreateAcls: [`POST ${API}/acls`, `POST ${API}/acls/preset`],
  DeleteAcls: [`DELETE ${API}/acls`],
  AlterUserScramCredentials: [`PUT ${API}/users/:user`, `DELETE ${API}/users/:user`],
  AlterClientQuotas: [`PATCH ${API}/quotas`],
  Logout: [`DELETE ${API}/session`],
  EndSessions: [`DELETE ${API}/users/:user/sessions`],
  Balance: [
    `POST ${API}/balance`,
    `DELETE ${API}/balance`,
    ...["drain", "undrain", "remove"].map((step) => `POST ${API}/brokers/:id/${step}`),
  ],
  CreateMirror: [`POST ${API}/mirrors`],
  AlterMirror: [`PATCH ${API}/mirrors/:mirror`],
  DeleteMirror: [`DELETE ${API}/mirrors/:mirror`],
  PauseMirror: [`POST ${API}/mirrors/:mirror/pause`],
  ResumeMirror: [`POST ${API}/mirrors/:mirror/resume`],
  PromoteMirror: [`POST ${API}/mirrors/:mirror/promote`],
  CancelMirror: [`POST ${API}/mirrors/:mirror/cancel`],
  SwitchMirror: [`POST ${API}/mirrors/:mirror/switch`],
  FailoverMirror: [`POST ${API}/mirrors/:mirror/failover`],
  CreateConnector: [`POST ${API}/connectors`, "POST /connectors"],
  AlterConnector: [`PUT ${API}/connectors/:connector/config`, "PUT /connectors/*/config", "PATCH /connectors/*/config"],
  DeleteConnector: [`DELETE ${API}/connectors/:connector`, "DELETE /connectors/*"],
  PauseConnector: [`POST ${API}/connectors/:connector/pause`, "PUT /connectors/*/pause"],
  ResumeConnector: [`POST ${API}/connectors/:connector/resume`, "PUT /connectors/*/resume"],
  RestartConnector: [
    `POST ${API}/connectors/:connector/restart`,
    "POST /connectors/*/restart",
    "POST /connectors/*/tasks/*/restart",
  ],
  StopConnector: ["PUT /connectors/*/stop"],
  AlterConnectorOffsets: ["PATCH /connectors/*/offsets", "DELETE /connectors/*/offsets"],
  ResetConnectorTopics: ["PUT /connectors/*/topics/reset"],
  AlterLogLevel: ["PUT /admin/loggers/*"],
  RegisterSchema: ["POST /subjects/:subject/versions"],
  DeleteSchema: ["DELETE /subjects/:subject", "DELETE /subjects/:subject/versions/:version"],
  DeleteSchemaContext: ["DELETE /contexts/:context"],
  AlterRegistryConfig: ["PUT /config", "PUT /config/:subject", "DELETE /config", "DELETE /config/:subject"],
  AlterRegistryMode: ["PUT /mode", "PUT /mode/:subject", "DELETE /mode", "DELETE /mode/:subject"],
};

const verbs: ReadonlyMap<string, string> = new Map(
  Object.entries(actionsByVerb).flatMap(([verb, actions]) => actions.map((action) => [action, verb] as const)),
);

/** Undefined for a route that only describes something. HEAD runs the handler of GET. */
export const verbOfRoute = (route: string): string | undefined => verbs.get(route.replace(/^HEAD /, "GET "));

/** It needs only members that every release records, so it also names the events of older nodes and workers. */
export function verbOf({ verb, action, details = "" }: Pick<Occurrence, "verb" | "action" | "details">): string {
  if (verb !== undefined) return verb;
  // The commands of `odradek mirror` share one API, and those of the balancer are a setting.
  if (action === "AlterMirrors" && /^[a-z]+$/.test(details))
    return `${details.charAt(0).toUpperCase()}${details.slice(1)}Mirror`;
  if (action === "IncrementalAlterConfigs" && /^odradek\.balancer\.request=/.test(details)) return "Balance";
  return verbOfRoute(action) ?? action;
}
