/** The pages under /auth. They need no script and no file of the console, which only a signed-in user gets. */
import { createHash } from "node:crypto";
import type { FastifyReply } from "fastify";

const STYLE = `
body { font: 16px/1.5 system-ui, sans-serif; max-width: 22rem; margin: 15vh auto 0; padding: 0 1rem }
input, button { display: block; box-sizing: border-box; width: 100%;
  margin: .25rem 0 1rem; padding: .5rem; font: inherit }
p[role=alert] { color: light-dark(#b3261e, #f2b8b5) }
`;

const headers = {
  "content-security-policy": `default-src 'none'; style-src 'sha256-${createHash("sha256").update(STYLE).digest("base64")}'; form-action 'self'; frame-ancestors 'none'`,
  // With no-referrer, a browser would send a form with the origin "null".
  "referrer-policy": "strict-origin",
};

/** Both `title` and `content` are HTML. */
export function sendAuthPage(reply: FastifyReply, title: string, content: string): FastifyReply {
  const page = `<!doctype html>
<html lang="en">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>${title} · Odradek</title>
<style>${STYLE}</style>
<main>
<h1>${title}</h1>
${content}
</main>
</html>`;
  return reply.headers(headers).type("text/html; charset=utf-8").send(page);
}
