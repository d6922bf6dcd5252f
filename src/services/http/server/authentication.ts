/**
 * Authenticates a request by running the SASL exchange, or reading the client certificate, of a Kafka listener; or by
 * the cookie of a console's session.
 */

import { isUtf8 } from "node:buffer";
import { createHash } from "node:crypto";
import type { IncomingMessage } from "node:http";
import { assert } from "../../../../base/assert.ts";
import type { Link } from "../../../../base/ports.ts";
import { sleep } from "../../../../base/sleep.ts";
import { ANONYMOUS, type TokenGroups } from "../../../../protocol/principals.ts";
import type { LoginRules } from "../../../broker/server/login.ts";
import { type Actor, failedLogin, OK } from "../../../common/audit/event.ts";
import { HttpError } from "../../../common/http/errors.ts";
import { FairQueue } from "../../../common/http/fair-queue.ts";
import { limits } from "../../../common/http/limits.ts";
import { socketOf } from "../../../common/http/socket.ts";
import { randomNonce } from "../../../common/security/sasl/nonce.ts";
import { plainClient } from "../../../common/security/sasl/plain.ts";
import {
  type DirectClient,
  type Mechanism,
  OTHER_MECHANISM,
  SaslError,
  UNKNOWN_USER,
} from "../../../common/security/sasl/sasl.ts";
import { scramClient } from "../../../common/security/sasl/scram-client.ts";
import type { ListenerParts } from "../listener.ts";
import { PasswordSessions } from "../sso/password-sessions.ts";
import { Sessions } from "../sso/sessions.ts";
import { isRead, signInRequired, unauthorized } from "./challenges.ts";

export interface Identity {
  readonly principal: string;
  readonly tokenGroups?: TokenGroups | undefined;
  /** When a live tail must end, by the wall clock: the token expires, or `connections.max.reauth.ms` has passed. */
  readonly expiresAtMs: number;
  /** Set for a session of the console, which can also be ended early. */
  readonly hasEnded?: () => boolean;
  readonly hasPassword?: boolean;
  /** Set for a session with too many groups to keep all their names. */
  readonly groupCount?: number | undefined;
  readonly isFromDirectory?: boolean | undefined;
  /** Whether the password, or the groups in the directory, have changed since. */
  readonly isRevoked?: (() => boolean) | undefined;
}

/** Why credentials were not accepted, for the log. */
interface Rejection {
  readonly cause: string;
  /** For the caller, if the credentials could not be checked. */
  readonly unavailable?: string | undefined;
}

const CACHED_MAX = 1_000;
/** For the audit log. */
const SIGN_IN_METHOD = "Password";

const takesPassword = (mechanism: Mechanism): mechanism is Exclude<Mechanism, "OAUTHBEARER" | "GSSAPI"> =>
  mechanism !== "OAUTHBEARER" && mechanism !== "GSSAPI";

/** All password checks wait as one principal, because a caller can claim any number of user names. */
const UNVERIFIED = "unverified";

export class Authenticator {
  /** Null unless the listener has the console, and a mechanism with passwords. */
  readonly passwordSessions: PasswordSessions | null;
  readonly #parts: ListenerParts;
  readonly #rules: LoginRules | undefined;
  readonly #principalOf: ((subject: string | null) => string) | undefined;
  readonly #sessions: Sessions | null;
  readonly #checks = new FairQueue({
    places: limits.passwordChecks,
    sparePlaces: 0,
    what: "concurrent password checks",
  });
  /** By the hash of the credentials, because SCRAM's key derivation is too slow for every request. */
  readonly #passwords = new Map<string, Promise<Identity | Rejection>>();
  /** The SCRAM credentials for which `#passwords` holds. */
  #credentials: unknown = null;

  constructor(parts: ListenerParts) {
    const { foundation, services, settings } = parts;
    this.#parts = parts;
    this.#sessions = settings.sso && new Sessions(settings.sso, services);
    this.#rules = foundation.boundPorts.loginOf(settings.listener.name);
    this.#principalOf = foundation.boundPorts.tlsOf(settings.listener.name)?.principalOf;
    const hasSignIn = settings.hasConsole && this.#rules?.mechanisms.some(takesPassword);
    this.passwordSessions = hasSignIn
      ? new PasswordSessions(services, settings.listener.protocol.endsWith("SSL"))
      : null;
  }

  /** The Set-Cookie headers that sign a browser out. */
  get cookieRemovals(): string[] {
    return [this.#sessions?.cookie.header("", 0), this.passwordSessions?.removal].filter((each) => each !== undefined);
  }

  /** Returns the Set-Cookie headers of a new session; null for wrong credentials. @throws HttpError */
  async signIn(
    { user, password }: { user: string; password: string },
    origin: Omit<Actor, "principal">,
    pageOrigin: string,
  ): Promise<string[] | null> {
    assert(this.#rules !== undefined && this.passwordSessions !== null, "the listener takes passwords");
    const credentials = Buffer.from(`${user}:${password}`).toString("base64");
    // Basic would take the rest of such a name as the beginning of the password.
    const checked = user.includes(":")
      ? { cause: "the user name has a colon" }
      : await this.#basic(this.#rules, credentials);
    const identity = await this.#accepted(checked, origin, SIGN_IN_METHOD);
    if (identity === null) return null;
    const { principal } = identity;
    const cookie = await this.passwordSessions.begin(principal, credentials, pageOrigin);
    this.#parts.services.audit?.noted({ ...failedLogin(origin, SIGN_IN_METHOD), principal, result: OK });
    // A session of single sign-on would take precedence.
    return this.#sessions === null ? [cookie] : [cookie, this.#sessions.cookie.header("", 0)];
  }

  /** `takesCookie` is false for a page of another origin, which must never act as the console's user. @throws HttpError */
  async authenticate(
    request: IncomingMessage,
    origin: Omit<Actor, "principal">,
    takesCookie: boolean,
    isSignOut: boolean,
  ): Promise<Identity> {
    const { link } = socketOf(request);
    const relayed = this.#parts.relayedBy?.(link);
    if (relayed !== undefined)
      return { principal: relayed.principal, tokenGroups: relayed.tokenGroups, expiresAtMs: Infinity };
    const header = request.headers.authorization;
    const rules = this.#rules;
    if (rules === undefined) return { principal: this.#certified(link, origin), expiresAtMs: Infinity };
    if (header === undefined && takesCookie && (this.#sessions ?? this.passwordSessions) !== null)
      return this.#signedIn(request, origin, rules, isSignOut);
    if (header === undefined) throw unauthorized(rules, "Authentication is required.");
    const [, scheme = "", credentials = ""] = /^(\w+) +([\w.~+/-]+=*)$/.exec(header) ?? [];
    let identity: Identity | Rejection = { cause: "the Authorization header is neither Basic nor Bearer" };
    if (scheme.toLowerCase() === "basic") identity = await this.#basic(rules, credentials);
    if (scheme.toLowerCase() === "bearer") identity = await this.#exchange(rules, "OAUTHBEARER", bearer(credentials));
    const accepted = await this.#accepted(identity, origin, scheme.toLowerCase() === "bearer" ? "Bearer" : "Basic");
    if (accepted === null) throw unauthorized(rules, "Authentication failed: invalid credentials.");
    return accepted;
  }

  /** Reports and delays a rejection, and then returns null. @throws HttpError if the credentials were not checked */
  async #accepted(
    identity: Identity | Rejection,
    origin: Omit<Actor, "principal">,
    method: string,
  ): Promise<Identity | null> {
    if ("principal" in identity) return identity;
    this.#report(origin, method, identity.cause);
    // A 401 would make the browser forget a password that may be right.
    if (identity.unavailable !== undefined)
      throw new HttpError(503, "SASL_AUTHENTICATION_FAILED", `${identity.unavailable}.`);
    await sleep(this.#parts.services.clock, this.#rules?.failureDelayMs ?? 0);
    return null;
  }

  #report(origin: Omit<Actor, "principal">, method: string, cause: string): void {
    const { services, settings } = this.#parts;
    services.audit?.noted(failedLogin(origin, method));
    services.failedLogins?.http.count(settings.listener.name);
    services.failedLogins?.http.log(`Failed authentication with ${origin.host} on the HTTP listener`, cause);
  }

  async #signedIn(
    request: IncomingMessage,
    origin: Omit<Actor, "principal">,
    rules: LoginRules,
    isSignOut: boolean,
  ): Promise<Identity> {
    const { cookie } = request.headers;
    const identity =
      (await this.#ofSingleSignOn(cookie)) ?? (await this.#ofPasswordSession(request, origin, rules, isSignOut));
    if (identity === null) throw signInRequired(request, this.#parts.settings, rules);
    // A browser adds the cookie to any site's request. It also names that site, which the origin check has accepted.
    if (!isRead(request) && request.headers.origin === undefined)
      throw new HttpError(403, "INVALID_REQUEST", "A change with a session's cookie needs an Origin header.");
    return identity;
  }

  async #ofSingleSignOn(cookie: string | undefined): Promise<Identity | null> {
    const sessions = this.#sessions;
    const session = await sessions?.find(cookie);
    if (!sessions || !session) return null;
    // `hasEnded` compares the expiry with the cluster's time, by which it was set.
    return {
      ...session,
      expiresAtMs: Infinity,
      groupCount: session.packed?.count,
      hasEnded: () => sessions.hasEnded(session),
    };
  }

  async #ofPasswordSession(
    request: IncomingMessage,
    origin: Omit<Actor, "principal">,
    rules: LoginRules,
    isSignOut: boolean,
  ): Promise<Identity | null> {
    const sessions = this.passwordSessions;
    const session = await sessions?.find(request.headers.cookie);
    if (!sessions || !session) return null;
    const checked = await this.#basic(rules, session.credentials);
    // Otherwise a user could not sign out while the directory is down, and the session would work again afterwards.
    const identity =
      "cause" in checked && checked.unavailable !== undefined && isSignOut
        ? { principal: session.principal, expiresAtMs: session.expiresAtMs }
        : await this.#accepted(checked, origin, SIGN_IN_METHOD);
    if (identity?.principal === session.principal)
      return { ...identity, hasPassword: true, hasEnded: () => sessions.hasEnded(session) };
    // An open page would go on sending the old password, until the directory locks the account.
    throw signInRequired(request, this.#parts.settings, rules, { "set-cookie": sessions.removal });
  }

  #certified(link: Link, origin: Omit<Actor, "principal">): string {
    try {
      return this.#principalOf?.(link.tls?.subject ?? null) ?? ANONYMOUS;
    } catch {
      this.#report(origin, "certificate", `no principal mapping rule applies to ${link.tls?.subject}`);
      throw new HttpError(401, "SASL_AUTHENTICATION_FAILED", "No principal mapping rule applies to the certificate.");
    }
  }

  async #basic(rules: LoginRules, encoded: string): Promise<Identity | Rejection> {
    const { services } = this.#parts;
    const { scramCredentials } = services.image();
    if (this.#credentials !== scramCredentials || this.#passwords.size >= CACHED_MAX) this.#passwords.clear();
    this.#credentials = scramCredentials;
    const key = createHash("sha256").update(encoded).digest("base64");
    const check = () => this.#checkPassword(rules, encoded);
    let identity: Identity | Rejection | null = null;
    try {
      identity = await this.#passwords.getOrInsertComputed(key, check);
    } finally {
      if (identity === null || "cause" in identity || identity.isFromDirectory) this.#passwords.delete(key);
    }
    if ("cause" in identity || identity.expiresAtMs > services.clock.nowMs()) return identity;
    this.#passwords.delete(key);
    return check();
  }

  async #checkPassword(rules: LoginRules, encoded: string): Promise<Identity | Rejection> {
    const bytes = Buffer.from(encoded, "base64");
    // Some clients, such as Python's requests, ignore the charset of the challenge.
    const [, user, password] = /^([^:\0]+):([^\0]+)$/.exec(bytes.toString(isUtf8(bytes) ? "utf8" : "latin1")) ?? [];
    if (user === undefined || password === undefined) return { cause: "the user name or the password is empty" };
    const { clock } = this.#parts.services;
    let rejection: Rejection | null = null;
    for (const mechanism of rules.mechanisms) {
      if (!takesPassword(mechanism)) continue;
      const nonce = randomNonce(this.#parts.services.random);
      const client =
        mechanism === "PLAIN" ? plainClient(user, password) : scramClient({ mechanism, user, password, nonce });
      const exchange = () => this.#exchange(rules, mechanism, client);
      // Only SCRAM costs CPU time. Logins that wait for a directory must not take the places of local users.
      const identity = await (mechanism === "PLAIN"
        ? exchange()
        : this.#checks.during(UNVERIFIED, exchange, { clock }));
      if ("principal" in identity) return identity;
      // The log gets the reason of the mechanism that knows the user.
      const knowsUser = identity.cause !== UNKNOWN_USER && !identity.cause.endsWith(OTHER_MECHANISM);
      if (rejection === null || (knowsUser && !rejection.unavailable)) rejection = identity;
    }
    return rejection ?? { cause: "the listener has no mechanism with passwords" };
  }

  async #exchange(rules: LoginRules, mechanism: Mechanism, client: DirectClient): Promise<Identity | Rejection> {
    if (!rules.mechanisms.includes(mechanism)) return { cause: `the listener does not enable ${mechanism}` };
    if (client.first.length > rules.requestBytesMax) return { cause: "the credentials are too long" };
    const server = rules.begin(mechanism);
    try {
      for (let token: Uint8Array | null = client.first; token !== null;) {
        const step = await server(token);
        if (step.type === "refused")
          return {
            cause: step.cause ?? step.message ?? "invalid credentials",
            unavailable: (step.isUnavailable && step.message) || undefined,
          };
        if (step.type === "challenge" && step.rejection !== undefined) return { cause: step.rejection };
        if (step.type === "authenticated") {
          const sessionEndMs = this.#parts.services.clock.nowMs() + (rules.sessionMs(mechanism) || Infinity);
          return {
            principal: `User:${step.user}`,
            tokenGroups: step.groups,
            isFromDirectory: step.isFromDirectory,
            isRevoked: step.isRevoked,
            expiresAtMs: Math.min(step.expiresAtMs ?? Infinity, sessionEndMs),
          };
        }
        token = await client.next(step.token);
      }
    } catch (failure) {
      if (!(failure instanceof SaslError)) throw failure;
    }
    return { cause: "invalid credentials" };
  }
}

/** RFC 7628: the server's only challenge is a rejection. */
function bearer(token: string): DirectClient {
  return { first: Buffer.from(`n,,\x01auth=Bearer ${token}\x01\x01`), next: async () => null };
}
