/** /auth: the steps of single sign-on, which a browser navigates to without credentials. */

import type { FastifyReply, FastifyRequest } from "fastify";
import { failedLogin, OK } from "../../../common/audit/event.ts";
import { noSuchRoute } from "../../../common/http/errors.ts";
import { Capacity, limits } from "../../../common/http/limits.ts";
import type { ListenerParts } from "../listener.ts";
import { httpActor } from "../requests/actor.ts";
import type { Resource } from "../resources/route.ts";
import { SealedCookie } from "./cookies.ts";
import { causeOf } from "./failures.ts";
import { sendAuthPage } from "./page.ts";
import type { Attempt, Provider } from "./provider.ts";
import { returnUrl } from "./return-url.ts";
import { Sessions } from "./sessions.ts";
import type { SsoSettings } from "./settings.ts";
import { SignInError } from "./users.ts";

/** From leaving for the provider to coming back. */
const ATTEMPT_MS = 900_000;
/**
 * For the session's cookie and the address to return to. The other headers take less than the rest of nginx's 4 KiB.
 */
const COOKIE_AND_LOCATION_MAX = 3_500;

export const ssoRoutes: Resource = async (app, parts) => {
  let flow: SignInFlow | undefined;
  const step = (url: string, summary: string, name: "begin" | "finish"): void => {
    app.get(url, { config: { isPublic: true }, schema: { hide: true, summary } }, (request, reply) => {
      if (parts.settings.sso === null) throw noSuchRoute();
      flow ??= new SignInFlow(parts.settings.sso, parts);
      return flow[name](request, reply);
    });
  };
  step("/auth/login", "Single sign-on: go to the provider", "begin");
  step("/auth/callback", "Single sign-on: return from the provider", "finish");
  const signedOut = { config: { isPublic: true }, schema: { hide: true, summary: "The page after signing out" } };
  app.get("/auth/signed-out", signedOut, ({ query }, reply) => {
    const hasSso = parts.settings.sso !== null;
    if (!hasSso && !app.authenticator?.passwordSessions) throw noSuchRoute();
    const text =
      "pending" in (query as object)
        ? "This browser is signed out. Your sessions in other browsers end when the cluster has an active controller again. If this broker restarts before that, they stay valid: sign in and out again."
        : "Your sessions of this console have ended.";
    return sendNotice(reply, "Signed out", text, hasSso);
  });
};

class SignInFlow {
  readonly #settings: SsoSettings;
  readonly #parts: ListenerParts;
  readonly #sessions: Sessions;
  readonly #attempt: SealedCookie<Attempt & { readonly next: string }>;
  readonly #calls = new Capacity(limits.passwordChecks, "concurrent sign-ins");
  #provider: Promise<Provider> | undefined;

  constructor(settings: SsoSettings, parts: ListenerParts) {
    this.#settings = settings;
    this.#parts = parts;
    this.#sessions = new Sessions(settings, parts.services);
    this.#attempt = new SealedCookie("login", settings, parts.services.clusterId);
  }

  async begin(request: FastifyRequest, reply: FastifyReply): Promise<FastifyReply> {
    const { next, prompt } = request.query as Record<string, unknown>;
    try {
      const { url, attempt } = await this.#ask((provider) => provider.begin(prompt === "login"));
      const content = { ...attempt, next: returnUrl(next, this.#settings.consoleUrl) };
      const value = await this.#attempt.seal(content, this.#parts.services.clusterClock.nowMs() + ATTEMPT_MS);
      return reply.header("set-cookie", this.#attempt.header(value, ATTEMPT_MS)).redirect(url.href);
    } catch (cause) {
      return this.#fail(request, reply, cause);
    }
  }

  async finish(request: FastifyRequest, reply: FastifyReply): Promise<FastifyReply> {
    const { services, settings, isReady } = this.#parts;
    const { cookie } = request.headers;
    try {
      if (!isReady()) throw new SignInError("The node is starting or shutting down.");
      const attempt = await this.#attempt.open(cookie, services.clusterClock.nowMs());
      if (attempt === null || attempt.state !== (request.query as Record<string, unknown>).state) {
        // Another tab has signed in meanwhile.
        if ((await this.#sessions.find(cookie)) !== null) return reply.redirect(this.#settings.consoleUrl.href);
        throw new SignInError(
          attempt === null
            ? `This sign-in has expired, or the browser did not send its cookie. Begin at ${this.#settings.consoleUrl}; every broker needs the same odradek.sso.session.secret.`
            : "This sign-in has expired, or was begun in another tab or browser.",
        );
      }
      const query = request.url.slice(request.url.indexOf("?"));
      const { principal, header } = await this.#sessions.begin(
        await this.#ask((provider) => provider.finish(query, attempt)),
      );
      services.audit?.noted({
        ...failedLogin(httpActor(request.raw, settings.listener.name), "OpenID Connect"),
        principal,
        result: OK,
      });
      const fits = header.length + attempt.next.length <= COOKIE_AND_LOCATION_MAX;
      reply.header("set-cookie", [header, this.#attempt.header("", 0)]);
      return reply.redirect(fits ? attempt.next : this.#settings.consoleUrl.href);
    } catch (cause) {
      return this.#fail(request, reply, cause);
    }
  }

  #ask<Result>(call: (provider: Provider) => Promise<Result>): Promise<Result> {
    const redirectUri = new URL("auth/callback", this.#settings.consoleUrl).href;
    const warn = (message: string): void => this.#parts.services.logger.warn(message);
    this.#provider ??= import("./provider.ts").then(({ Provider }) => new Provider(this.#settings, redirectUri, warn));
    const loaded = this.#provider;
    return this.#calls.during(async () => call(await loaded));
  }

  /** The page quotes nothing of the request, so that no link can put words on it. */
  #fail(request: FastifyRequest, reply: FastifyReply, cause: unknown): FastifyReply {
    const { services, settings } = this.#parts;
    const actor = httpActor(request.raw, settings.listener.name);
    const isKnown = cause instanceof SignInError;
    const principal = (isKnown && cause.principal) || null;
    services.audit?.noted({ ...failedLogin(actor, "OpenID Connect"), principal });
    services.failedLogins?.http.count(settings.listener.name);
    services.failedLogins?.http.log(`Failed single sign-on from ${actor.host}`, causeOf(cause).replace(/\.$/, ""));
    const text = isKnown
      ? cause.message
      : "The identity provider refused, or did not respond. The node's log has the cause.";
    return sendNotice(reply.code(isKnown ? 403 : 502), "Not signed in", text);
  }
}

/** Without single sign-on the link is relative, because a proxy may serve the console under a path of its own. */
function sendNotice(reply: FastifyReply, title: string, text: string, hasSso = true): FastifyReply {
  const { basePath, authenticator } = reply.server;
  const links = hasSso ? [`<a href="${basePath}/auth/login?prompt=login">Sign in</a>`] : [];
  if (authenticator?.passwordSessions) links.push(`<a href="password">${hasSso ? "Use a password" : "Sign in"}</a>`);
  return sendAuthPage(reply, title, [Bun.escapeHTML(text), ...links].map((each) => `<p>${each}</p>`).join("\n"));
}
