/** The response to a request without valid credentials: a challenge for a program, and a sign-in page for a browser. */
import type { IncomingMessage } from "node:http";
import type { LoginRules } from "../../../broker/server/login.ts";
import { HttpError } from "../../../common/http/errors.ts";
import { rootOf } from "../base-path.ts";
import type { HttpSettings } from "../settings.ts";
import { loginUrl, returnPath } from "../sso/return-url.ts";

type ResponseHeaders = Readonly<Record<string, string>>;

export const isRead = ({ method }: IncomingMessage): boolean => method === "GET" || method === "HEAD";

export function unauthorized({ mechanisms }: LoginRules, message: string, more: ResponseHeaders = {}): HttpError {
  const challenges = mechanisms.map((each) =>
    each === "OAUTHBEARER" ? 'Bearer realm="Odradek"' : 'Basic realm="Odradek", charset="UTF-8"',
  );
  return new HttpError(401, "SASL_AUTHENTICATION_FAILED", message, {
    ...more,
    "www-authenticate": [...new Set(challenges)],
  });
}

/** For a listener with sessions. */
export function signInRequired(
  request: IncomingMessage & { readonly originalUrl?: string },
  { sso, basePath }: HttpSettings,
  rules: LoginRules,
  more: ResponseHeaders = {},
): HttpError {
  const { headers, url = "/", originalUrl = url } = request;
  // Browsers send the first only by HTTPS and to localhost. Accept does not tell: Java's HttpURLConnection names HTML.
  const isBrowser = ["sec-fetch-site", "upgrade-insecure-requests", "referer"].some((name) => name in headers);
  const wantsPage = isRead(request) && /text\/html/i.test(headers.accept ?? "") && (isBrowser || sso !== null);
  if (url === "/?login=password" || !(isBrowser || wantsPage))
    return unauthorized(rules, "Authentication is required.", more);
  // A challenge would make the browser ask for a password.
  if (!wantsPage) return new HttpError(401, "SASL_AUTHENTICATION_FAILED", "The session has ended.", more);
  const location =
    sso === null
      ? `${rootOf(originalUrl, basePath)}/auth/password?${new URLSearchParams({ next: returnPath(originalUrl) })}`
      : loginUrl(url, sso.consoleUrl);
  return new HttpError(302, "SASL_AUTHENTICATION_FAILED", "Sign in first.", { ...more, location });
}
