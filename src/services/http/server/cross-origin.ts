/**
 * CORS for the pages of the origins in `odradek.http.allowed.origins`. No response has Access-Control-Allow-Credentials,
 * so a browser shows such a page nothing that it fetched with a cookie or a remembered password.
 */
import type { FastifyReply, FastifyRequest } from "fastify";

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
