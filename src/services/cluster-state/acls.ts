/** ACLs, and the memberships of groups, which a cluster stores as ACLs. */
import { EXCEPT_INTERNAL, rankOf } from "../../../protocol/acl-presets.ts";
import { nameIn, operations, patternTypes, permissionTypes, resourceTypes } from "../../../protocol/acls.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { CreateAcls } from "../../../protocol/generated/create-acls.ts";
import { DeleteAcls } from "../../../protocol/generated/delete-acls.ts";
import { isMembership } from "../../broker/metadata/acl-groups.ts";
import { type Acl, describeAcls, filterOf } from "../../client/admin/acls.ts";
import type { Client } from "../../client/client.ts";
import { check } from "../../client/errors.ts";
import { chunks, type SendChange, type WritableKind } from "./entries.ts";

/** Identifies an ACL among those of its principal. */
export function aclText(acl: Acl): string {
  const permission = nameIn(permissionTypes, acl.permissionType);
  const resource = `${nameIn(resourceTypes, acl.resourceType)}:${nameIn(patternTypes, acl.patternType)}`;
  const host = acl.host === "*" ? "" : ` from ${acl.host}`;
  return `ACL ${permission} ${nameIn(operations, acl.operation)}${host} on ${resource}:${acl.resourceName}`;
}

export function appliesTo(topics: ReadonlySet<string>, { resourceType, patternType, resourceName }: Acl): boolean {
  if (resourceType !== resourceTypes.TOPIC) return false;
  if (patternType === patternTypes.PREFIXED) return topics.values().some((topic) => topic.startsWith(resourceName));
  return resourceName === "*" || resourceName === EXCEPT_INTERNAL ? topics.size > 0 : topics.has(resourceName);
}

/** With the memberships. Null if the cluster has no authorizer. */
export function readAllAcls(client: Client): Promise<Acl[] | null> {
  return describeAcls(client, null).catch((failure: unknown) => {
    if (failure instanceof KafkaError && failure.error === "SECURITY_DISABLED") return null;
    throw failure;
  });
}

/** What restricts is created first and removed last, so that no state in between allows more. */
export async function addAcls(send: SendChange, added: readonly Acl[]): Promise<void> {
  for (const some of chunks(added.toSorted((a, b) => rankOf(a) - rankOf(b)))) {
    const creations = some.map(({ patternType, ...acl }) => ({ ...acl, resourcePatternType: patternType }));
    (await send(CreateAcls, { creations })).results.forEach(check);
  }
}

export async function removeAcls(send: SendChange, removed: readonly Acl[]): Promise<void> {
  for (const some of chunks(removed.toSorted((a, b) => rankOf(b) - rankOf(a)))) {
    for (const result of (await send(DeleteAcls, { filters: some.map((acl) => filterOf(acl, acl)) })).filterResults) {
      check(result);
      result.matchingAcls.forEach(check);
    }
  }
}

export const aclKind: WritableKind<Acl> = {
  name: "acl",
  idOf: ({ resourceType, patternType, resourceName, principal, host, operation, permissionType }) =>
    JSON.stringify([resourceType, patternType, resourceName, principal, host, operation, permissionType]),
  textOf: (acl) => `${aclText(acl)} of ${acl.principal}`,
  contentOf: () => "",
  read: async (client) => ((await readAllAcls(client)) ?? []).filter((acl) => !isMembership(acl)),
  async apply(send, changes) {
    const added = changes.flatMap(({ wanted }) => wanted ?? []);
    const removed = changes.flatMap(({ own }) => own ?? []);
    await addAcls(send, added);
    await removeAcls(send, removed);
  },
};

export const membershipKind: WritableKind<Acl> = {
  ...aclKind,
  name: "membership",
  textOf: ({ principal, resourceName }) => `${principal} in ${resourceName}`,
  read: async (client) => ((await readAllAcls(client)) ?? []).filter(isMembership),
};
