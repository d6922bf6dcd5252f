/** Copies the ACLs of the mirror's topics, of its groups and of transactional ids. It removes only those it created. */

import { messageOf } from "../../../../base/message-of.ts";
import { EXCEPT_INTERNAL, rankOf } from "../../../../protocol/acl-presets.ts";
import { patternTypes, resourceTypes } from "../../../../protocol/acls.ts";
import { CreateAcls } from "../../../../protocol/generated/create-acls.ts";
import { DeleteAcls } from "../../../../protocol/generated/delete-acls.ts";
import { EVERY_GROUP, isGroupDenial, isMembership } from "../../../broker/metadata/acl-groups.ts";
import { type Acl, describeAcls } from "../../../client/admin/acls.ts";
import type { Client } from "../../../client/client.ts";
import { check } from "../../../client/errors.ts";
import { askController } from "../context.ts";
import { row } from "../state.ts";
import { patternOf } from "../validate.ts";
import type { Mirror } from "./mirror.ts";
import { isPromoted } from "./topics.ts";

const ACLS_PER_REQUEST = 1_000;

const keyOf = (acl: Acl): string =>
  JSON.stringify([
    acl.resourceType,
    acl.patternType,
    acl.resourceName,
    acl.principal,
    acl.host,
    acl.operation,
    acl.permissionType,
  ]);

export function chunks<Item>(items: readonly Item[]): Item[][] {
  const count = Math.ceil(items.length / ACLS_PER_REQUEST);
  return Array.from({ length: count }, (_, n) => items.slice(n * ACLS_PER_REQUEST, (n + 1) * ACLS_PER_REQUEST));
}

function appliesTo(topics: ReadonlySet<string>, { resourceType, patternType, resourceName }: Acl): boolean {
  if (resourceType !== resourceTypes.TOPIC) return false;
  if (patternType === patternTypes.PREFIXED) return [...topics].some((topic) => topic.startsWith(resourceName));
  return resourceName === "*" || resourceName === EXCEPT_INTERNAL ? topics.size > 0 : topics.has(resourceName);
}

/** `adopts`: after a switch, the ACLs that both clusters have count as created here, so that their removal follows. */
export async function followAcls(mirror: Mirror, source: Client, adopts = false): Promise<void> {
  const { context, name } = mirror;
  const topics = new Set(mirror.topics().map((topic) => topic.name));
  const groups = patternOf(mirror.row.settings.groups, "groups");
  const promoted = new Set([...context.state.all("topic", name).keys()].filter((topic) => isPromoted(mirror, topic)));
  const isWanted = (acl: Acl): boolean => {
    const { resourceType, patternType, resourceName } = acl;
    const isPrefix = patternType === patternTypes.PREFIXED;
    if (resourceType === resourceTypes.TRANSACTIONAL_ID) return true;
    if (resourceType === resourceTypes.GROUP) return isPrefix || resourceName === "*" || groups.matches(resourceName);
    return appliesTo(topics, acl);
  };
  const theirs = await describeAcls(source, null).catch((cause) => {
    throw new Error(`Cannot describe the source's ACLs: ${messageOf(source.explain(cause))}`);
  });
  const onSource = new Set(theirs.map(keyOf));
  const here = new Set([...context.image().acls.values()].map((acl) => keyOf(acl)));
  const created = context.state.all("acl", name);
  // DENY first and last, so that no state in between allows more than the source does.
  const added = theirs.filter((acl) => isWanted(acl) && !here.has(keyOf(acl))).sort((a, b) => rankOf(a) - rankOf(b));
  const removed = [...created.values()]
    .filter((acl) => !onSource.has(keyOf(acl)))
    // The source no longer decides who may use a promoted topic.
    .filter((acl) => appliesTo(topics, acl) || !appliesTo(promoted, acl))
    .sort((a, b) => rankOf(b) - rankOf(a));
  await context.state.write(
    (adopts ? theirs.filter(isWanted) : added)
      .filter((acl) => !created.has(keyOf(acl)))
      .map((acl) => row("acl", name, keyOf(acl), acl)),
  );
  for (const acls of chunks(added)) {
    const creations = acls.map(({ patternType, ...acl }) => ({ ...acl, resourcePatternType: patternType }));
    (await askController(context, CreateAcls, { creations })).results.forEach(check);
  }
  for (const acls of chunks(removed)) {
    const filters = acls.map((acl) => ({
      resourceTypeFilter: acl.resourceType,
      resourceNameFilter: acl.resourceName,
      patternTypeFilter: acl.patternType,
      principalFilter: acl.principal,
      hostFilter: acl.host,
      operation: acl.operation,
      permissionType: acl.permissionType,
    }));
    (await askController(context, DeleteAcls, { filters })).filterResults.forEach(check);
    await context.state.write(acls.map((acl) => row("acl", name, keyOf(acl), null)));
  }
  // Memberships are not copied: they would also grant what this cluster allows its own groups.
  const denied = new Set(theirs.filter((acl) => isWanted(acl) && isGroupDenial(acl)).map(({ principal }) => principal));
  const isDenied = (group: string): boolean => denied.has(group) || denied.has(EVERY_GROUP);
  const missing = theirs.find((acl) => isMembership(acl) && isDenied(acl.resourceName) && !here.has(keyOf(acl)));
  if (missing !== undefined) {
    const { principal, resourceName } = missing;
    throw new Error(`A copied DENY for ${resourceName} does not apply to ${principal}, which is not a member here.`);
  }
}
