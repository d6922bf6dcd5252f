/**
 * The sessions of users who sign in with a password. The encrypted cookie holds their Basic credentials, which every
 * request checks again. So a changed password or group applies as it does to a program, and the key alone lets no
 * user in.
 */
import { randomBytes } from "node:crypto";
import { messageOf } from "../../../../base/message-of.ts";
import type { Services } from "../../../broker/apis/handler/services.ts";
import { operation } from "../../../broker/config/changes.ts";
import { SESSIONS_ENDED_PREFIX } from "../../../broker/config/rows/own.ts";
import { badRequest } from "../../../common/http/errors.ts";
import { SealedCookie, VALUE_LENGTH_MAX } from "./cookies.ts";
import { alterSettings, isOver, lastEnding, type SessionSpan, settingsIn } from "./endings.ts";

export interface PasswordSession extends SessionSpan {
  /** As in an Authorization header. */
  readonly credentials: string;
}

/**
 * A random key that all brokers share, so that a console behind a load balancer needs no setting. It has the prefix of
 * the endings, because older releases too hide those, keep them at an AlterConfigs, and leave them out of backups.
 */
const KEY_SETTING = `${SESSIONS_ENDED_PREFIX}key`;

export class PasswordSessions {
  readonly #services: Services;
  readonly #isTls: boolean;
  /** It becomes the cluster's key if there is none. Without a controller, its sessions are valid only at this node. */
  readonly #ownKey = `key-${randomBytes(32).toString("base64url")}`;
  readonly #ownCookie: SealedCookie<PasswordSession>;
  #shared: { readonly key: string; readonly cookie: SealedCookie<PasswordSession> } | undefined;

  constructor(services: Services, isTls: boolean) {
    this.#services = services;
    this.#isTls = isTls;
    this.#ownCookie = this.#cookieWith(this.#ownKey);
  }

  /** The Set-Cookie header that removes the cookie. */
  get removal(): string {
    return this.#ownCookie.header("", 0);
  }

  /** Returns the Set-Cookie header. `origin` is the page's, which can have TLS through a proxy. @throws HttpError */
  async begin(principal: string, credentials: string, origin: string): Promise<string> {
    const { clusterClock, image, logger } = this.#services;
    if (this.#sharedCookie() === null && this.#services.reachesController()) {
      const change = { name: KEY_SETTING, configOperation: operation.set, value: this.#ownKey };
      await alterSettings(this.#services, [change]).catch((failure) =>
        logger.warn(`Failed to store the key of console sessions; this one is valid only here: ${messageOf(failure)}`),
      );
    }
    const cookie = this.#sharedCookie() ?? this.#ownCookie;
    const expiresAtMs = clusterClock.nowMs() + this.#sessionMs;
    const value = await cookie.seal(
      { principal, credentials, expiresAtMs, after: lastEnding(image(), principal) },
      expiresAtMs,
    );
    if (value.length > VALUE_LENGTH_MAX) throw badRequest("The name and the password are too long for a cookie.");
    return cookie.header(value, this.#sessionMs) + (!this.#isTls && origin.startsWith("https:") ? "; Secure" : "");
  }

  /** The caller must still check its credentials. */
  async find(cookieHeader: string | undefined): Promise<PasswordSession | null> {
    const nowMs = this.#services.clusterClock.nowMs();
    const session =
      (await this.#sharedCookie()?.open(cookieHeader, nowMs)) ?? (await this.#ownCookie.open(cookieHeader, nowMs));
    return session === null || this.hasEnded(session) ? null : session;
  }

  hasEnded(session: PasswordSession): boolean {
    return isOver(this.#services, session, this.#sessionMs);
  }

  get #sessionMs(): number {
    return this.#services.config.get("odradek.sso.session.ms");
  }

  #sharedCookie(): SealedCookie<PasswordSession> | null {
    const key = settingsIn(this.#services.image()).get(KEY_SETTING);
    if (key === undefined) return null;
    if (this.#shared?.key !== key) this.#shared = { key, cookie: this.#cookieWith(key) };
    return this.#shared.cookie;
  }

  /** With a secret in the brokers' files, the metadata log alone does not open a cookie. */
  #cookieWith(key: string): SealedCookie<PasswordSession> {
    const { config, clusterId } = this.#services;
    const sessionSecret = `${key} ${config.get("odradek.sso.session.secret") ?? ""}`;
    const consoleUrl = { protocol: this.#isTls ? "https:" : "http:" };
    return new SealedCookie("password", { consoleUrl, issuer: "password", sessionSecret }, clusterId);
  }
}
