/** The console's sessions: who the provider says a user is, kept in a cookie until it expires or is ended. */
import { isGroup, type TokenGroups, UNKNOWN_GROUPS } from "../../../../protocol/principals.ts";
import type { Services } from "../../../broker/apis/handler/services.ts";
import { namedGroupsIn } from "../../../broker/metadata/acl-groups.ts";
import { groupsIn } from "../../../common/security/sasl/token-groups.ts";
import { viewerGroupsOf } from "../../masking/views.ts";
import { SealedCookie, VALUE_LENGTH_MAX } from "./cookies.ts";
import { isOver, lastEnding, type SessionSpan } from "./endings.ts";
import { NamedGroups, type PackedGroups } from "./session-groups.ts";
import type { SsoSettings } from "./settings.ts";
import { type Claims, obstacleTo, principalIn, SignInError } from "./users.ts";

export interface SignedIn extends SessionSpan {
  readonly tokenGroups?: TokenGroups | undefined;
  /** Set if `tokenGroups` may lack groups that nothing names: a digest of all the groups that were named. */
  readonly namedGroups?: string;
  /** In place of a list of groups that is too long for the cookie. */
  readonly packed?: PackedGroups;
}

type SessionServices = Pick<Services, "clusterClock" | "image" | "clusterId" | "logger"> &
  Partial<Pick<Services, "authorizer">>;

export class Sessions {
  readonly cookie: SealedCookie<SignedIn>;
  readonly #settings: SsoSettings;
  readonly #services: SessionServices;
  #named: { inAcls: ReadonlySet<string>; inRules: readonly string[]; groups: NamedGroups } | undefined;

  constructor(settings: SsoSettings, services: SessionServices) {
    this.cookie = new SealedCookie("session", settings, services.clusterId);
    this.#settings = settings;
    this.#services = services;
  }

  /** Returns the Set-Cookie header. @throws SignInError */
  async begin(claims: Claims): Promise<{ principal: string; header: string }> {
    const { sessionMs, groupsClaim } = this.#settings;
    const principal = principalIn(claims, this.#settings);
    const expiresAtMs = this.#services.clusterClock.nowMs() + sessionMs;
    const tokenGroups = groupsIn(claims, groupsClaim, Infinity);
    const session = { principal, tokenGroups, expiresAtMs, after: lastEnding(this.#services.image(), principal) };
    const obstacle = this.#obstacleTo(session);
    if (obstacle !== null) throw new SignInError(obstacle, principal);
    for (const content of this.#formsOf(session)) {
      const value = await this.cookie.seal(content, expiresAtMs);
      if (value.length <= VALUE_LENGTH_MAX) return { principal, header: this.cookie.header(value, sessionMs) };
    }
    throw new SignInError("ACLs name more of your groups than a cookie can hold.", principal);
  }

  async find(cookieHeader: string | undefined): Promise<SignedIn | null> {
    const stored = await this.cookie.open(cookieHeader, this.#services.clusterClock.nowMs());
    const session = stored?.packed === undefined ? stored : this.#unpacked(stored, stored.packed);
    return session === null || this.hasEnded(session) ? null : session;
  }

  hasEnded(session: SignedIn): boolean {
    const { namedGroups } = session;
    if (isOver(this.#services, session, this.#settings.sessionMs) || this.#obstacleTo(session) !== null) return true;
    // A new ACL may deny one of the groups that the session lacks.
    return namedGroups !== undefined && namedGroups !== this.#namedGroups().digest;
  }

  *#formsOf(session: SignedIn): Generator<SignedIn> {
    yield session;
    for (const packed of this.#namedGroups().pack(session.tokenGroups ?? [])) {
      // A node of release 0.4 ignores `packed`. With unknown groups, it applies every group's DENY.
      yield { ...session, tokenGroups: [UNKNOWN_GROUPS], packed };
    }
  }

  #unpacked(stored: SignedIn, packed: PackedGroups): SignedIn | null {
    const named = this.#namedGroups();
    const tokenGroups = named.unpack(packed);
    return tokenGroups === null ? null : { ...stored, tokenGroups, namedGroups: named.digest };
  }

  #obstacleTo({ principal, tokenGroups = [] }: SignedIn): string | null {
    const { authorizer, image } = this.#services;
    const groups = [...tokenGroups, ...(authorizer?.listedGroupsOf(principal) ?? [])];
    return obstacleTo(principal, groups, this.#settings, image());
  }

  #namedGroups(): NamedGroups {
    const { allowedPrincipals, sessionSecret } = this.#settings;
    const [inAcls, inRules] = [namedGroupsIn(this.#services.image()), viewerGroupsOf(this.#services)];
    if (this.#named?.inAcls !== inAcls || this.#named.inRules !== inRules) {
      const names = [...inAcls, ...inRules, ...[...allowedPrincipals].filter(isGroup)];
      this.#named = { inAcls, inRules, groups: new NamedGroups(names, sessionSecret) };
    }
    return this.#named.groups;
  }
}
