/** Znode ACLs, with the schemes `world`, `digest` and `auth`. */
import { createHash } from "node:crypto";
import { type Acl, type Identity, isOpenAcl, isWorld, OPEN_ACL, permissions } from "../protocol/messages.ts";

export const ACL_ENTRIES_MAX = 1000;

export const userOf = (id: string): string => id.split(":", 1)[0] as string;

/** The identity that `addauth digest user:password` gives. */
export function digestIdentity(credentials: Uint8Array): Identity {
  const text = new TextDecoder().decode(credentials);
  return { scheme: "digest", id: `${userOf(text)}:${createHash("sha1").update(text).digest("base64")}` };
}

export const sameIdentity = (a: Identity, b: Identity): boolean => a.scheme === b.scheme && a.id === b.id;

/** Whether one entry grants one of the permissions in `wanted`. */
export function allows(acl: readonly Acl[], wanted: number, identities: readonly Identity[]): boolean {
  return acl.some(
    (entry) => (entry.perms & wanted) !== 0 && (isWorld(entry) || identities.some((own) => sameIdentity(own, entry))),
  );
}

/** The ACL to store: without duplicates, and with the caller's identities in place of `auth`. Null if it is invalid. */
export function resolveAcl(acl: readonly Acl[], identities: readonly Identity[]): readonly Acl[] | null {
  if (acl.length === 0 || acl.length > ACL_ENTRIES_MAX) return null;
  if (isOpenAcl(acl)) return OPEN_ACL;
  const resolved: Acl[] = [];
  for (const entry of new Map(acl.map((each) => [JSON.stringify(each), each])).values()) {
    if (entry.scheme === "auth" && identities.length > 0) {
      for (const identity of identities) resolved.push({ perms: entry.perms, ...identity });
    } else if (isWorld(entry) || (entry.scheme === "digest" && /^[^:]*:[^:]+:*$/.test(entry.id))) resolved.push(entry);
    else return null;
  }
  return resolved.length > ACL_ENTRIES_MAX ? null : resolved;
}

/** Only a client with the ADMIN permission sees password hashes. */
export function visibleAcl(acl: readonly Acl[], identities: readonly Identity[]): readonly Acl[] {
  if (allows(acl, permissions.ADMIN, identities)) return acl;
  return acl.map((entry) => (entry.scheme === "digest" ? { ...entry, id: `${userOf(entry.id)}:x` } : entry));
}
