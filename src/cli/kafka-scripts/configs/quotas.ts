/** The configs command for users, clients and IP addresses: their quotas, and the SCRAM credentials of users. */
import { javaHash } from "../../../../base/java-hash.ts";
import { AlterClientQuotas } from "../../../../protocol/generated/alter-client-quotas.ts";
import { DescribeClientQuotas, type EntryData } from "../../../../protocol/generated/describe-client-quotas.ts";
import { askAny } from "../../../client/admin/cluster.ts";
import { describeCredentials, type UserCredentials } from "../../../client/admin/scram.ts";
import type { Client } from "../../../client/client.ts";
import { check } from "../../../client/errors.ts";
import { javaDouble } from "../../../common/numbers/java.ts";
import { isScramMechanism } from "../../../common/security/sasl/salted-credential.ts";
import type { ToolContext } from "../../frame/context.ts";
import { CommandFailed, ToolError } from "../../frame/tool.ts";
import { inNameOrder, inPresizedOrder } from "../common/java.ts";
import type { Changes, Entity } from "./entity.ts";
import { alterCredentials, credentialOf } from "./scram.ts";

/** In the order in which they are printed. */
const quotaTypes = {
  users: { entityType: "user", label: "user-principal" },
  clients: { entityType: "client-id", label: "client-id" },
  ips: { entityType: "ip", label: "ip" },
} as const;

const clientQuotas = ["producer_byte_rate", "consumer_byte_rate", "request_percentage", "controller_mutation_rate"];
const ipQuotas = ["connection_creation_rate"];
const matchTypes = { exact: 0, default: 1, any: 2 } as const;

function wireType({ type }: Entity): string {
  return quotaTypes[type as keyof typeof quotaTypes].entityType;
}

async function describeQuotas(client: Client, entities: readonly Entity[]): Promise<EntryData[]> {
  const components = entities.map((entity) => ({
    entityType: wireType(entity),
    matchType: matchTypes[entity.name === undefined ? "any" : entity.name === "" ? "default" : "exact"],
    match: entity.name || null,
  }));
  const response = await askAny(client, DescribeClientQuotas, { components, strict: true });
  check(response);
  return response.entries ?? [];
}

/** The user of a lone users entity, undefined for all users; null if credentials do not apply. */
export function credentialUser([first, second]: readonly Entity[]): string | undefined | null {
  return first?.type === "users" && first.name !== "" && second === undefined ? first.name : null;
}

export async function describeQuotaEntities(
  client: Client,
  entities: readonly Entity[],
  options: { readonly json: boolean },
  context: ToolContext,
): Promise<void> {
  const quotas = inPresizedOrder(await describeQuotas(client, entities), entityHash);
  if (!options.json) for (const entry of quotas) context.print(quotaLine(entry));
  const user = credentialUser(entities);
  const credentials = user === null ? [] : await describeCredentials(client, user);
  if (options.json) {
    const reports = quotas.map(({ entity, values }) => ({
      entity: Object.fromEntries(entity.map(({ entityType, entityName }) => [entityType, entityName])),
      values: Object.fromEntries(values.map(({ key, value }) => [key, value])),
    }));
    return context.printJson({ quotas: reports, scramCredentials: credentials });
  }
  printCredentials(credentials, options, context);
}

export function printCredentials(
  credentials: readonly UserCredentials[],
  { json }: { readonly json: boolean },
  context: ToolContext,
): void {
  if (json) {
    context.printJson({ quotas: [], scramCredentials: credentials });
    return;
  }
  for (const { user: name, mechanisms } of credentials) {
    const texts = mechanisms.map(({ mechanism, iterations }) => `${mechanism}=iterations=${iterations}`);
    context.print(`SCRAM credential configs for user-principal '${name}' are ${texts.join(", ")}`);
  }
}

function entityHash({ entity }: EntryData): number {
  return entity.reduce(
    (sum, { entityType, entityName }) => (sum + (javaHash(entityType) ^ javaHash(entityName ?? ""))) | 0,
    31,
  );
}

function quotaLine({ entity, values }: EntryData): string {
  const parts = Object.values(quotaTypes).flatMap(({ entityType, label }) =>
    entity
      .filter((part) => part.entityType === entityType)
      .map(({ entityName }) => (entityName === null ? `the default ${label}` : `${label} '${entityName}'`)),
  );
  const asApacheSends = inNameOrder(values, ({ key }) => key);
  const texts = inPresizedOrder(asApacheSends, ({ key }) => javaHash(key)).map(
    ({ key, value }) => `${key}=${javaDouble(value)}`,
  );
  return `Quota configs for ${parts.join(", ")} are ${texts.join(", ")}`;
}

/** A user's znode holds quotas and several credentials, which Kafka's APIs change in separate requests. */
export async function alterAsZnode(client: Client, entities: readonly Entity[], changes: Changes): Promise<void> {
  const { credentials = [], quotas = [] } = Object.groupBy(changes, ([name]) =>
    isScramMechanism(name) ? "credentials" : "quotas",
  );
  const user = credentialUser(entities);
  if (typeof user !== "string") return alterQuotaEntity(client, entities, changes);
  // An invalid credential must not leave the others changed.
  for (const [name, text] of credentials)
    if (text !== null && isScramMechanism(name)) credentialOf(user, name, text, client.ports.random);
  if (quotas.length > 0) await alterQuotaEntity(client, entities, quotas);
  for (const change of credentials) await alterCredentials(client, user, [change]);
}

export async function alterQuotaEntity(client: Client, entities: readonly Entity[], changes: Changes): Promise<void> {
  const user = credentialUser(entities);
  if (typeof user === "string" && changes.every(([key]) => isScramMechanism(key)))
    return alterCredentials(client, user, changes);
  const known = entities[0]?.type === "ips" ? ipQuotas : clientQuotas;
  const unknown = changes.map(([key]) => key).filter((key) => !known.includes(key));
  if (unknown.some(isScramMechanism))
    throw new ToolError("SCRAM credentials belong to one named user, and are changed apart from quotas.");
  if (unknown.length > 0)
    throw new ToolError(`Unknown quota ${unknown.join(", ")}; this entity has ${known.join(", ")}.`);
  const ops = changes.map(([key, text]) => {
    if (text !== null && (text === "" || Number.isNaN(Number(text))))
      throw new ToolError(`The quota ${key} must be a number, not '${text}'.`);
    return { key, value: Number(text), remove: text === null };
  });
  const [current] = await describeQuotas(client, entities);
  const unset = ops.filter(({ key, remove }) => remove && !current?.values.some((each) => each.key === key));
  if (unset.length > 0)
    throw new CommandFailed(`Cannot delete ${unset.map(({ key }) => key).join(", ")}: it is not set for this entity.`);
  const entity = entities.map((each) => ({ entityType: wireType(each), entityName: each.name || null }));
  (await askAny(client, AlterClientQuotas, { entries: [{ entity, ops }], validateOnly: false })).entries.forEach(check);
}
