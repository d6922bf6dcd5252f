/**
 * Corrects or rejects the names in new ACLs, quotas and users that no client can match. Kafka's own APIs store them as
 * they are, so what exists already must still be addressed by its exact name.
 */
import { isIP } from "node:net";
import { EXCEPT_INTERNAL } from "../../../../protocol/acl-presets.ts";
import { type Operation, type ResourceType, supportedOperations, WILDCARD } from "../../../../protocol/acls.ts";
import { isGroup, isUserName, namesSeveral, USER_NAME_RULE } from "../../../../protocol/principals.ts";
import { javaHostText } from "../../../broker/server/host-text.ts";
import { badRequest } from "../../../common/http/errors.ts";
import { SCHEMAS_TOPIC } from "../../registry/records.ts";
import type { QuotaEntity } from "../admin-types.ts";
import type { Acl } from "../api-types.ts";

const PRINCIPAL = /^\s*(user|group)\s*:(.*)$/is;

/** A certificate's name, such as `CN=*`, may really end with a star. */
const looksLikePattern = (name: string): boolean => name.endsWith(WILDCARD) && !name.includes("=");

/** @throws HttpError, as do the others */
export function matchablePrincipal(text: string): string {
  const [, type, rest = ""] = PRINCIPAL.exec(text) ?? [];
  const name = rest.trim();
  if (type === undefined || name === "") {
    throw badRequest(`No client has the principal "${text}". Write User:NAME or Group:NAME.`);
  }
  if (namesSeveral(text)) throw badRequest(`"${text}" names several principals. Give one at a time.`);
  if (name !== WILDCARD && looksLikePattern(name)) {
    throw badRequest(`No client has the principal "${text}": a * stands only for a whole name.`);
  }
  return `${type.toLowerCase() === "user" ? "User" : "Group"}:${name}`;
}

export function matchableResource(type: string, text: string, isPrefix: boolean): string {
  const name = type === "USER" && PRINCIPAL.test(text) && !isPrefix ? matchablePrincipal(text) : text.trim();
  if (!isPrefix && (name === WILDCARD || name === EXCEPT_INTERNAL)) return name;
  if (type !== "USER" && name.endsWith(WILDCARD)) {
    const prefix = name.replace(/\*+$/, "");
    const remedy = prefix === "" ? "Use the literal name *, or no prefix." : `Use the prefix "${prefix}".`;
    throw badRequest(`"${name}" matches no other name: a * stands only for a whole name. ${remedy}`);
  }
  // The schema registry's subjects have ACLs under such names.
  if (type === "TOPIC" && !name.startsWith(`${SCHEMAS_TOPIC}:`) && /[^\w.-]/.test(name)) {
    throw badRequest(`"${name}" matches no topic: a topic's name has only letters, digits, ".", "_" and "-".`);
  }
  return name;
}

/** The controller checks a network. */
function matchableHost(text: string): string {
  const host = text.trim();
  if (host === WILDCARD || host.includes("/")) return host;
  if (isIP(host) === 0) throw badRequest(`The host "${text}" matches no client. Use an IP address, a network or *.`);
  return host.includes(".") ? host : javaHostText(host);
}

export function matchableAcl(acl: Acl): Acl {
  const { resourceType, operation } = acl;
  const resourceName = matchableResource(resourceType, acl.resourceName, acl.patternType === "PREFIXED");
  const supported = supportedOperations[resourceType as ResourceType];
  const isMembership = resourceType === "USER" && isGroup(resourceName);
  if (operation !== "ALL" && !isMembership && !supported.includes(operation as Operation)) {
    throw badRequest(`No request needs ${operation} on a ${resourceType}. Use ${supported.join(", ")} or ALL.`);
  }
  return { ...acl, resourceName, principal: matchablePrincipal(acl.principal), host: matchableHost(acl.host) };
}

export function matchableEntity(entity: QuotaEntity): QuotaEntity {
  const matchable = (part: string, text: string): string => {
    const [, type, rest = text] = (part === "user" && PRINCIPAL.exec(text)) || [];
    const name = rest.trim();
    if (type?.toLowerCase() === "group") throw badRequest("A quota applies to a user, and not to a group.");
    if (part === "user" && namesSeveral(`User:${name}`)) throw badRequest("A quota applies to one user.");
    if (name !== "" && name !== "<default>" && !looksLikePattern(name)) return name;
    throw badRequest(`No client matches "${text}". A quota takes one whole name, or no name for the default.`);
  };
  return Object.fromEntries(Object.entries(entity).map(([part, text]) => [part, text && matchable(part, text)]));
}

/** For a route about a user that may exist anywhere, such as in a directory. It takes a name or a principal. */
export function matchableUser(text: string): string {
  const principal = matchablePrincipal(PRINCIPAL.test(text) ? text : `User:${text}`);
  if (isGroup(principal)) throw badRequest(`"${text}" is a group. Name a user.`);
  return principal;
}

/** It is not corrected, because the corrected name may be that of another user. */
export function checkUserName(name: string): void {
  if (name !== name.trim()) throw badRequest(`The name "${name}" begins or ends with whitespace.`);
  if (PRINCIPAL.test(name)) throw badRequest(`"${name}" is a principal. Give only the user's name.`);
  if (name === WILDCARD) throw badRequest("In an ACL, * stands for every user, so it cannot be the name of one.");
  if (!isUserName(name)) throw badRequest(USER_NAME_RULE);
}
