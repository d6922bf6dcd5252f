/** Principals as rules, records and log lines have them: `type:name`, of which the name may hold colons. */

/** As a client is named that has not shown who it is. */
export const ANONYMOUS = "User:ANONYMOUS";
/** The only type that Kafka itself gives. */
export const USER_TYPE = "User";

/** Of Odradek's groups of principals, as in `Group:ops`. */
export const GROUP_PREFIX = "Group:";

export const isGroup = (principal: string): boolean => principal.startsWith(GROUP_PREFIX);

/**
 * The groups that a client's token names, as principals. A token that does not show all of them has
 * `UNKNOWN_GROUPS`, which matches the DENY of every group and no ALLOW.
 */
export type TokenGroups = readonly string[];
/** Has no colon, so no ACL can name it. */
export const UNKNOWN_GROUPS = "unknown groups";

/** How a client authenticated: with a password, certificate or OAuth token, or with a delegation token. */
export type AuthMethod = "anonymous" | "credentials" | "delegationToken";

export interface Principal {
  readonly principalType: string;
  readonly principalName: string;
}

/** Kafka parses no principal without a colon, and no client has one. */
export function isPrincipal(text: string): boolean {
  return text.includes(":");
}

export function principalOf(text: string): Principal {
  const colon = text.indexOf(":");
  return { principalType: text.slice(0, colon), principalName: text.slice(colon + 1) };
}

export function principalText({ principalType, principalName }: Principal): string {
  return `${principalType}:${principalName}`;
}

/** A list such as `User:a, User:b`, which Kafka would store as one principal that no client has. */
export const namesSeveral = (text: string): boolean => /:.*[\s,;](user|group)\s*:/is.test(text);

/** Of a user that `odradek users` or the HTTP API creates. Kafka's own API takes any name. */
export const isUserName = (name: string): boolean => /^\w[\w.@-]{0,99}$/.test(name);
export const USER_NAME_RULE = "Give one user name of at most 100 letters, digits, '.', '_', '@' and '-'.";
