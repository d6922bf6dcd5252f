/** Reads and changes the ACLs, quotas and SCRAM credentials of many users at a time. */
import { operations } from "../../../protocol/acls.ts";
import { code, KafkaError } from "../../../protocol/errors.ts";
import { AlterClientQuotas } from "../../../protocol/generated/alter-client-quotas.ts";
import { AlterUserScramCredentials } from "../../../protocol/generated/alter-user-scram-credentials.ts";
import { CreateAcls } from "../../../protocol/generated/create-acls.ts";
import { DeleteAcls } from "../../../protocol/generated/delete-acls.ts";
import { DescribeClientQuotas } from "../../../protocol/generated/describe-client-quotas.ts";
import { DescribeCluster } from "../../../protocol/generated/describe-cluster.ts";
import { supports } from "../../broker/metadata/features.ts";
import { type Acl, describeAcls } from "../../client/admin/acls.ts";
import { apiVersionsOf, askAny, findNode } from "../../client/admin/cluster.ts";
import { describeCredentials } from "../../client/admin/scram.ts";
import type { Client } from "../../client/client.ts";
import { check, failureOf, nullIfUnsupported } from "../../client/errors.ts";
import { isScramMechanism, saltedCredential } from "../../common/security/sasl/salted-credential.ts";
import { type ScramName, scramFacts } from "../../common/security/sasl/scram.ts";
import { aclText } from "./acls.ts";

const BROKER_ENDPOINTS = 1;

export interface UserState {
  readonly acls: Acl[];
  readonly quotas: Map<string, number>;
  /** The iterations of each credential. */
  readonly credentials: Map<ScramName, number>;
}

export interface Users {
  readonly byName: ReadonlyMap<string, UserState>;
  readonly hasAuthorizer: boolean;
  /** The ACLs and quotas that belong to no single user, for people. */
  readonly others: readonly string[];
}

export interface QuotaUpdate {
  readonly user: string;
  readonly ops: { key: string; value: number; remove: boolean }[];
}

export interface Credential {
  readonly user: string;
  readonly mechanism: ScramName;
}

export interface NewCredential extends Credential {
  readonly password: string;
  readonly iterations: number;
}

export const emptyUser = (): UserState => ({ acls: [], quotas: new Map(), credentials: new Map() });

export async function describeUsers(client: Client): Promise<Users> {
  const byName = new Map<string, UserState>();
  const userOf = (name: string): UserState => byName.getOrInsertComputed(name, emptyUser);
  const others: string[] = [];
  const acls = await describeAcls(client, null).catch((failure: unknown) => {
    if (failure instanceof KafkaError && failure.error === "SECURITY_DISABLED") return null;
    throw failure;
  });
  for (const acl of acls ?? []) {
    if (acl.principal.startsWith("User:")) userOf(acl.principal.slice("User:".length)).acls.push(acl);
    else others.push(`${aclText(acl)} of ${acl.principal}`);
  }
  const quotas = await askAny(client, DescribeClientQuotas, { components: [], strict: false });
  check(quotas);
  for (const { entity, values } of quotas.entries ?? []) {
    const user = entity.length === 1 && entity[0]?.entityType === "user" ? entity[0].entityName : null;
    if (user) for (const { key, value } of values) userOf(user).quotas.set(key, value);
    else
      others.push(
        `quotas of ${entity.map((each) => `${each.entityType} ${each.entityName ?? "<default>"}`).join(", ")}`,
      );
  }
  for (const { user, mechanisms } of await describeCredentials(client, undefined)) {
    for (const { mechanism, iterations } of mechanisms) {
      if (isScramMechanism(mechanism)) userOf(user).credentials.set(mechanism, iterations);
    }
  }
  return { byName, hasAuthorizer: acls !== null, others };
}

/** ACLs and credentials need this right, and their APIs cannot validate only. True if the broker does not tell. */
export async function mayAlterCluster(client: Client): Promise<boolean> {
  const response = await askAny(client, DescribeCluster, {
    includeClusterAuthorizedOperations: true,
    endpointType: BROKER_ENDPOINTS,
    includeFencedBrokers: false,
  }).catch(nullIfUnsupported);
  return response === null || (response.clusterAuthorizedOperations & (1 << operations.ALTER)) !== 0;
}

export async function supportsCidrHosts(client: Client): Promise<boolean> {
  const { finalizedFeatures } = await client.retry(async () => apiVersionsOf(client, await findNode(client)));
  return supports.cidrAcls(finalizedFeatures.find(({ name }) => name === "metadata.version")?.maxVersionLevel ?? 0);
}

export async function createAcls(client: Client, acls: readonly Acl[]): Promise<void> {
  const creations = acls.map(({ patternType, ...rest }) => ({ ...rest, resourcePatternType: patternType }));
  (await askAny(client, CreateAcls, { creations })).results.forEach(check);
}

export async function deleteAcls(client: Client, acls: readonly Acl[]): Promise<void> {
  const filters = acls.map((acl) => ({
    resourceTypeFilter: acl.resourceType,
    resourceNameFilter: acl.resourceName,
    patternTypeFilter: acl.patternType,
    principalFilter: acl.principal,
    hostFilter: acl.host,
    operation: acl.operation,
    permissionType: acl.permissionType,
  }));
  for (const result of (await askAny(client, DeleteAcls, { filters })).filterResults) {
    check(result);
    result.matchingAcls.forEach(check);
  }
}

/** Resolves with the failures, by user. */
export async function alterQuotas(
  client: Client,
  updates: readonly QuotaUpdate[],
  validateOnly: boolean,
): Promise<[user: string, failure: KafkaError][]> {
  const entries = updates.map(({ user, ops }) => ({ entity: [{ entityType: "user", entityName: user }], ops }));
  return (await askAny(client, AlterClientQuotas, { entries, validateOnly })).entries.flatMap((entry) => {
    const failure = failureOf(entry);
    return failure === null ? [] : [[entry.entity[0]?.entityName ?? "", failure]];
  });
}

/** A request may name a user only once. */
export async function setCredentials(client: Client, credentials: readonly NewCredential[]): Promise<void> {
  const upsertions = credentials.map(({ user, mechanism, password, iterations }) =>
    saltedCredential(user, mechanism, password, iterations, client.ports.random),
  );
  (await askAny(client, AlterUserScramCredentials, { deletions: [], upsertions })).results.forEach(check);
}

export async function deleteCredentials(client: Client, credentials: readonly Credential[]): Promise<void> {
  const deletions = credentials.map(({ user, mechanism }) => ({ name: user, mechanism: scramFacts[mechanism].id }));
  const { results } = await askAny(client, AlterUserScramCredentials, { deletions, upsertions: [] });
  results.filter(({ errorCode }) => errorCode !== code("RESOURCE_NOT_FOUND")).forEach(check);
}
