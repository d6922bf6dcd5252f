/** Reads a user from its entry in the directory. No I/O. */
import type { Entry } from "ldapts";

export interface LdapUser {
  readonly dn: string;
  /** As the directory spells it. */
  readonly name: string;
  /** A posixGroup lists its members by these, whichever attribute names the principal. */
  readonly uids: readonly string[];
  /** Neither Active Directory nor POSIX lists a user among the members of its primary group. */
  readonly primaryGroupFilters: readonly string[];
  /** Changes with the password, if the directory shows when that was set. */
  readonly passwordVersion: string;
  /** OpenLDAP then rejects the right password just as a wrong one. The mark can outlast the lock. */
  readonly mayBeLocked: boolean;
  readonly mustChangePassword: boolean;
}

const PASSWORD_TIMES: readonly string[] = ["pwdChangedTime", "pwdLastSet"];
const LOCK_TIMES: readonly string[] = ["pwdAccountLockedTime", "pwdAccountTmpLockoutEnd", "pwdStartTime", "pwdEndTime"];
/** What `userOf` reads besides the name. */
export const USER_ATTRIBUTES: readonly string[] = [
  "uid",
  "gidNumber",
  "objectSid",
  "primaryGroupID",
  "pwdReset",
  ...PASSWORD_TIMES,
  ...LOCK_TIMES,
];

export function userOf(entry: Entry, attribute: string): LdapUser {
  const sid = primaryGroupSidOf(entry);
  const gids = valuesOf(entry, "gidNumber").filter((gid) => /^\d+$/.test(gid));
  return {
    dn: entry.dn,
    name: nameOf(entry, attribute),
    uids: valuesOf(entry, "uid"),
    primaryGroupFilters: [
      ...(sid === null ? [] : [`(objectSid=${sid})`]),
      ...gids.map((gid) => `(&(objectClass=posixGroup)(gidNumber=${gid}))`),
    ],
    passwordVersion: PASSWORD_TIMES.flatMap((each) => valuesOf(entry, each)).join(),
    mayBeLocked: LOCK_TIMES.some((each) => valuesOf(entry, each).length > 0),
    mustChangePassword: valuesOf(entry, "pwdReset").some((value) => value.toUpperCase() === "TRUE"),
  };
}

/**
 * Of several values, the one that the DN begins with, or else the first: servers append a new value. So every name logs
 * in as the same principal, and a further name does not change it.
 */
function nameOf(entry: Entry, attribute: string): string {
  const names = valuesOf(entry, attribute);
  const escaped = /^[^=]+=((?:\\.|[^\\,+])*)/.exec(entry.dn)?.[1] ?? "";
  const inDn = escaped.replace(
    /(?:\\[\da-f]{2})+|\\(.)/gi,
    (bytes, character?: string) => character ?? Buffer.from(bytes.replaceAll("\\", ""), "hex").toString(),
  );
  return names.find((name) => name.toLowerCase() === inDn.toLowerCase()) ?? names[0] ?? "";
}

/** A server spells the attribute's name in its own way. */
export function valuesOf(entry: Entry, attribute: string): string[] {
  const found = Object.entries(entry).filter(([name]) => name.toLowerCase() === attribute.toLowerCase());
  return found.flatMap(([, values]) => [values].flat()).filter((value) => typeof value === "string");
}

/** The user's SID, with `primaryGroupID` in place of its last part. */
function primaryGroupSidOf(entry: Entry): string | null {
  const [id = ""] = valuesOf(entry, "primaryGroupID");
  const sid = entry.objectSid;
  if (!/^\d+$/.test(id) || !Buffer.isBuffer(sid) || sid.length < 12 || sid.length % 4 !== 0) return null;
  const domain = Array.from({ length: (sid.length - 12) / 4 }, (_, index) => sid.readUInt32LE(8 + 4 * index));
  return ["S", sid[0], sid.readUIntBE(2, 6), ...domain, id].join("-");
}
