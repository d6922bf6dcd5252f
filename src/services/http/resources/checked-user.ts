/** The principal and groups that a named user would have after a login, as far as a broker can know them. */
import { principalOf, type TokenGroups, UNKNOWN_GROUPS, USER_TYPE } from "../../../../protocol/principals.ts";
import { namedGroupsIn } from "../../../broker/metadata/acl-groups.ts";
import { acceptsOAuth } from "../../../broker/server/listener-sasl.ts";
import type { AccessQuestion } from "../admin-types.ts";
import type { Session } from "../kafka/session.ts";
import { groupListIn } from "./group-list.ts";

export interface CheckedUser {
  readonly principal: string;
  readonly tokenGroups?: TokenGroups;
  readonly isFromDirectory?: boolean;
  /** Why the user may have other groups. */
  readonly caveat?: string;
}

const caveats = {
  token: "The groups of a token or of single sign-on are known only at a login, and count here only if you name them.",
  denied: "Its groups in the directory were not looked up: that needs Alter on the cluster.",
  unavailable: "Its groups in the directory are unknown, because the directory is unavailable.",
  unknown: "The directory has no user that can log in under this name.",
  incomplete: "Not all of its groups in the directory can be read, so the deny ACLs of every group apply to it.",
} as const;

/** With `groups`, the question is about a token, which gets no groups from the directory. */
export async function checkedUser(session: Session, { principal, groups = "" }: AccessQuestion): Promise<CheckedUser> {
  const given = groupListIn(groups, namedGroupsIn(session.image));
  if (given.length > 0) return { principal, tokenGroups: given };
  if (principalOf(principal).principalType !== USER_TYPE) return { principal };
  const { config } = session.services;
  const user = await fromDirectory(session, principal);
  if (!acceptsOAuth(config.static) && config.get("odradek.sso.issuer.url") === "") return user;
  return { ...user, caveat: `${user.caveat ?? ""} ${caveats.token}`.trim() };
}

async function fromDirectory(session: Session, principal: string): Promise<CheckedUser> {
  const { directory } = session.services;
  const { principalName } = principalOf(principal);
  if (directory === undefined || directory.isLocal(principalName)) return { principal };
  // As for `odradek doctor --ldap-user`: the search account may see more of the directory than the caller.
  if (principal !== session.caller.principal && !session.may("ALTER", "CLUSTER"))
    return { principal, caveat: caveats.denied };
  const found = await directory.lookUp(principalName);
  if (typeof found === "string") return { principal, caveat: caveats[found] };
  return {
    principal: `${USER_TYPE}:${found.user}`,
    tokenGroups: found.groups,
    isFromDirectory: true,
    ...(found.groups.includes(UNKNOWN_GROUPS) && { caveat: caveats.incomplete }),
  };
}
