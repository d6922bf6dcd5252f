/**
 * CORS for the pages of the origins in `odradek.http.allowed.origins`. No response has Access-Control-Allow-Credentials,
 * so a browser shows such a page nothing that it fetched with a cookie or a remembered password.
 */
import type { FastifyReply, FastifyRequest } from "fastify";
import { HttpError } from "../../../common/http/errors.ts";

const PREFLIGHT_SECONDS = 600;

/** On the raw response, so that errors and event streams have the headers too. */
export function allowReading(
  { headers: { origin } }: FastifyRequest,
  { raw }: FastifyReply,
  allowed: ReadonlySet<string>,
): void {
  if (origin === undefined || !allowed.has(origin)) return;
  raw.setHeader("access-control-allow-origin", origin);
  raw.setHeader("access-control-expose-headers", "Retry-After, WWW-Authenticate");
  raw.setHeader("vary", "Origin");
}

export function isPreflight({ method, headers }: FastifyRequest): boolean {
  return method === "OPTIONS" && headers["access-control-request-method"] !== undefined;
}

/**
 * A browser sends a POST without a preflight unless it has a type such as JSON, and a page can make it add the password
 * or the certificate of the console's user. The page could not read the response, but the change would be made. No
 * preflight allows those credentials.
 * @throws HttpError
 */
export function requirePreflighted({ method, headers }: FastifyRequest): void {
  if (method !== "POST" || /^application\/([\w.]+\+)?json\s*(;|$)/i.test(headers["content-type"] ?? "")) return;
  const message = "A POST from another origin needs Content-Type: application/json, even without a body.";
  throw new HttpError(415, "INVALID_REQUEST", message);
}

/** A preflight has no credentials. The request that follows is authenticated and authorized like any other. */
export function sendPreflight(reply: FastifyReply): FastifyReply {
  return reply
    .code(204)
    .headers({
      "access-control-allow-methods": "GET, HEAD, POST, PUT, PATCH, DELETE",
      "access-control-allow-headers":
        "Accept, Authorization, Cache-Control, Content-Encoding, Content-Type, Last-Event-ID, *",
      "access-control-max-age": PREFLIGHT_SECONDS,
    })
    .send();
}
