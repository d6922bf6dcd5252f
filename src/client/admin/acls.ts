/** Describing, creating and deleting ACLs. The numbers are those of `protocol/acls.ts`. */
import { ANY } from "../../../protocol/acls.ts";
import { CreateAcls } from "../../../protocol/generated/create-acls.ts";
import { DeleteAcls, type DeleteAclsFilter } from "../../../protocol/generated/delete-acls.ts";
import { type AclDescription, DescribeAcls } from "../../../protocol/generated/describe-acls.ts";
import type { Client } from "../client.ts";
import { check } from "../errors.ts";
import { askAny } from "./cluster.ts";

export interface ResourcePattern {
  readonly resourceType: number;
  readonly resourceName: string;
  readonly patternType: number;
}

export type AclEntry = AclDescription;
export type Acl = ResourcePattern & AclEntry;

/** Null matches anything. */
export function filterOf(resource: ResourcePattern | null, entry: AclEntry | null): DeleteAclsFilter {
  return {
    resourceTypeFilter: resource?.resourceType ?? ANY,
    resourceNameFilter: resource?.resourceName ?? null,
    patternTypeFilter: resource?.patternType ?? ANY,
    principalFilter: entry?.principal ?? null,
    hostFilter: entry?.host ?? null,
    operation: entry?.operation ?? ANY,
    permissionType: entry?.permissionType ?? ANY,
  };
}

/** Null asks for all ACLs. */
export async function describeAcls(client: Client, resource: ResourcePattern | null): Promise<Acl[]> {
  const response = await askAny(client, DescribeAcls, filterOf(resource, null));
  check(response);
  return response.resources.flatMap(({ acls, ...pattern }) => acls.map((entry) => ({ ...pattern, ...entry })));
}

export async function createAcls(
  client: Client,
  resource: ResourcePattern,
  entries: readonly AclEntry[],
): Promise<void> {
  const { patternType: resourcePatternType, ...name } = resource;
  const creations = entries.map((entry) => ({ ...name, resourcePatternType, ...entry }));
  (await askAny(client, CreateAcls, { creations })).results.forEach(check);
}

/** Without entries it deletes every ACL of the matching resources. */
export async function deleteAcls(
  client: Client,
  resource: ResourcePattern,
  entries: readonly AclEntry[],
): Promise<void> {
  const filters = (entries.length === 0 ? [null] : entries).map((entry) => filterOf(resource, entry));
  for (const result of (await askAny(client, DeleteAcls, { filters })).filterResults) {
    check(result);
    result.matchingAcls.forEach(check);
  }
}
