/** What the caller may do, so that the console offers only that; and why, if it may do nothing. */

import type { Operation, ResourceType } from "../../../../protocol/acls.ts";
import { GROUP_PREFIX, isGroup, UNKNOWN_GROUPS } from "../../../../protocol/principals.ts";
import { namedGroupsIn } from "../../../broker/metadata/acl-groups.ts";
import { AUDIT_TOPIC } from "../../../common/audit/event.ts";
import { readsMasked } from "../../masking/views.ts";
import { hasRight } from "../../registry/access.ts";
import type { Permissions, PermissionsQuery } from "../admin-types.ts";
import type { Session } from "../kafka/session.ts";

const CONFIGS = ["DESCRIBE_CONFIGS", "ALTER_CONFIGS"] as const;
const candidates = {
  CLUSTER: ["DESCRIBE", "CREATE", "ALTER", ...CONFIGS],
  TOPIC: ["DESCRIBE", "READ", "WRITE", "CREATE", "DELETE", "ALTER", ...CONFIGS],
  GROUP: ["DESCRIBE", "READ", "DELETE", ...CONFIGS],
  TRANSACTIONAL_ID: ["DESCRIBE", "WRITE"],
} as const satisfies Partial<Record<ResourceType, readonly Operation[]>>;

/** The operations on a topic that a subject's rights follow. */
const subjectRights = { DESCRIBE: "read", WRITE: "register", DELETE: "delete", ALTER_CONFIGS: "configure" } as const;

export function operationsOn(session: Session, { resourceType, resourceName }: PermissionsQuery): string[] {
  if (resourceType !== "SUBJECT") {
    const operations = candidates[resourceType].filter((each) => session.may(each, resourceType, resourceName));
    return resourceType === "TOPIC" && readsMasked(session, resourceName) ? [...operations, "READ_MASKED"] : operations;
  }
  return Object.entries(subjectRights).flatMap(([each, right]) => (hasRight(session, right, resourceName) ? each : []));
}

export function permissionsOf(session: Session): Permissions {
  const { authorizer } = session.services;
  const somewhere = (type: keyof typeof candidates): string[] =>
    candidates[type].filter((each) => authorizer?.allowsSomewhere(session.caller, each, type) ?? true);
  return {
    cluster: candidates.CLUSTER.filter((each) => session.may(each, "CLUSTER")),
    auditLog: operationsOn(session, { resourceType: "TOPIC", resourceName: AUDIT_TOPIC }),
    topics: somewhere("TOPIC"),
    groups: somewhere("GROUP"),
    transactionalIds: somewhere("TRANSACTIONAL_ID"),
  };
}

/** Without case, a path as Keycloak's, a domain as AD FS's, or the rest of a distinguished name. */
function bareName(group: string): string {
  const name = group.slice(GROUP_PREFIX.length).trim().toLowerCase();
  return /^cn=([^,]+),/.exec(name)?.[1] ?? name.replace(/^.*[/\\]/, "").replace(/@.*$/, "");
}

/** For a caller that may do nothing. It names only those groups of the ACLs that resemble one of the caller's. */
export function noAccessCause(
  { caller, image, services }: Session,
  isSignedIn: boolean,
  isFromDirectory: boolean,
): string {
  const { principal, tokenGroups = [] } = caller;
  const claim = services.config.get("odradek.oauth.groups.claim");
  if (tokenGroups.includes(UNKNOWN_GROUPS)) {
    if (isFromDirectory)
      return "Not all of your groups could be read from the directory, so the deny ACLs of all groups apply to you. If you have too many, narrow odradek.ldap.group.base.dn or odradek.ldap.group.filter. odradek doctor --ldap-user shows the groups that were found.";
    return `The provider did not send your groups in the claim ${claim}. Entra ID leaves them out for a user with more than 200 (group overage): have it send only the groups that are assigned to the application, or use app roles. For any other cause, see the broker's log.`;
  }
  const groups = [...tokenGroups.filter(isGroup), ...(services.authorizer?.listedGroupsOf(principal) ?? [])];
  const named = namedGroupsIn(image);
  const ownByBareName = new Map(groups.filter((group) => !named.has(group)).map((group) => [bareName(group), group]));
  const similar = [...named].find((group) => !groups.includes(group) && ownByBareName.has(bareName(group)));
  if (similar !== undefined) {
    return `You are in ${ownByBareName.get(bareName(similar))}, but the ACLs name ${similar}. The names must be equal: change the ACLs, or the form in which the provider sends groups, such as Keycloak's "Full group path".`;
  }
  if (groups.length > 0)
    return `No ACL allows anything to ${principal} or to one of its groups, or a DENY overrides it.`;
  const hint = isSignedIn
    ? ` The provider sent no groups in the claim ${claim}: you have none, or odradek.oauth.groups.claim or odradek.sso.scopes is wrong.`
    : "";
  return `No ACL allows anything to ${principal}, or a DENY overrides it.${hint}`;
}
