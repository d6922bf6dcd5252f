/** Serves the console. Its pages hold no cluster data: they call the HTTP API as the browser's user. */

import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import { noSuchRoute } from "../../common/http/errors.ts";
import { rootOf } from "./base-path.ts";

/** Each gets the same document, whose script reads the path. REST Proxy's routes serve the pages at their paths. */
const pagePaths = [
  "/",
  "/topics/*",
  "/balance",
  "/groups",
  "/groups/*",
  "/registry",
  "/registry/*",
  "/acls",
  "/audit",
  "/brokers/*",
  "/clients",
  "/connectors",
  "/connectors/*",
  "/mirrors",
  "/mirrors/*",
  "/users",
  "/quotas",
  "/transactions",
];

const assetTypes = { "main.js": "text/javascript", "main.css": "text/css", "icon.svg": "image/svg+xml" };

/** With Trusted Types required and no policy allowed, the browser refuses to turn any string into markup or script. */
const contentSecurityPolicy = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self'",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
  "require-trusted-types-for 'script'",
  "trusted-types 'none'",
].join("; ");

export async function consoleAssets(app: FastifyInstance): Promise<void> {
  const described = (summary: string) => ({ schema: { hide: true, summary } as object });
  for (const path of pagePaths) {
    app.get(path, described("A page of the console"), (request, reply) => {
      reply.header("vary", "Accept");
      if (wantsJson(request)) throw noSuchRoute();
      return sendPage(reply);
    });
  }
  for (const [name, type] of Object.entries(assetTypes)) {
    app.get(`/assets/${name}`, described("A file of the console"), (_request, reply) => sendFile(reply, name, type));
  }
}

export const sendPage = (reply: FastifyReply): Promise<FastifyReply> => sendFile(reply, "index.html", "text/html");

/** A browser that opens a page always names HTML. */
export const wantsPage = ({ headers: { accept = "" } }: FastifyRequest): boolean => /text\/html/i.test(accept);

/** An API client would take the page for a success. */
function wantsJson({ headers: { accept = "" } }: FastifyRequest): boolean {
  return /json/i.test(accept) && !/text\/html/i.test(accept);
}

async function sendFile(reply: FastifyReply, name: string, type: string): Promise<FastifyReply> {
  const { consoleBuild } = await import("./console-files.ts");
  reply.headers({
    "content-security-policy": contentSecurityPolicy,
    "x-content-type-options": "nosniff",
    "referrer-policy": "same-origin",
    "cache-control": "no-cache",
  });
  if ("files" in consoleBuild) {
    const text = consoleBuild.files[name] as string;
    const body =
      type === "text/html"
        ? text.replaceAll('"/assets/', `"${rootOf(reply.request.originalUrl, reply.server.basePath)}/assets/`)
        : text;
    return reply.type(`${type}; charset=utf-8`).send(body);
  }
  const advice = "The console could not be built. In a checkout it needs the development dependencies: run npm ci.";
  return reply.code(500).type("text/plain; charset=utf-8").send(`${advice}\n\n${consoleBuild.error}`);
}
