/** /auth/password: the console's sign-in page for users with a PLAIN, SCRAM or directory password. */
import type { FastifyReply, FastifyRequest } from "fastify";
import { KafkaError } from "../../../../protocol/errors.ts";
import { readContent } from "../../../common/http/body.ts";
import { HttpError, noSuchRoute, statusOf } from "../../../common/http/errors.ts";
import { rootOf } from "../base-path.ts";
import { httpActor } from "../requests/actor.ts";
import type { Resource } from "../resources/route.ts";
import { sendAuthPage } from "./page.ts";
import { returnPath } from "./return-url.ts";

const PATH = "/auth/password";
const FORM_BYTES_MAX = 8_192;

export const passwordRoutes: Resource = async (app, { settings, isReady }) => {
  const described = (summary: string) => ({ config: { isPublic: true }, schema: { hide: true, summary } });
  app.addHook("onRequest", async ({ method, headers }) => {
    if (app.authenticator.passwordSessions === null) throw noSuchRoute();
    // Otherwise another site could sign a browser in under an account of its choice.
    if (app.checkOrigin(headers) !== "own" || (method === "POST" && headers.origin === undefined))
      throw new HttpError(403, "INVALID_REQUEST", "Only the console's own page can sign in. Programs use Basic.");
  });
  app.addContentTypeParser(
    "application/x-www-form-urlencoded",
    async (request: FastifyRequest) => new URLSearchParams((await readContent(request, FORM_BYTES_MAX)).toString()),
  );

  app.get(PATH, described("The sign-in page for a password"), (_, reply) => sendForm(reply, "", null));

  app.post(PATH, described("Sign in with a password"), async (request, reply) => {
    const form = request.body instanceof URLSearchParams ? request.body : null;
    const [user, password] = [form?.get("username") ?? "", form?.get("password") ?? ""];
    try {
      if (!isReady()) throw new KafkaError("BROKER_NOT_AVAILABLE", "The node is starting or shutting down.");
      const actor = httpActor(request.raw, settings.listener.name);
      const cookies = await app.authenticator.signIn({ user, password }, actor, request.headers.origin as string);
      if (cookies === null) return sendForm(reply.code(403), user, "The name or the password is wrong.");
      const { next } = request.query as Record<string, unknown>;
      return reply.header("set-cookie", cookies).redirect(rootOf(PATH, app.basePath) + returnPath(next), 303);
    } catch (failure) {
      if (!(failure instanceof KafkaError)) throw failure;
      return sendForm(reply.code(statusOf(failure)), user, failure.message);
    }
  });
};

/** The form is sent to the page's own address, which has the page to return to. */
function sendForm(reply: FastifyReply, user: string, problem: string | null): FastifyReply {
  const form = `${problem === null ? "" : `<p role="alert">${Bun.escapeHTML(problem)}</p>`}
<form method="post">
<label for="username">Name</label>
<input id="username" name="username" value="${Bun.escapeHTML(user)}" autocomplete="username" autocapitalize="none" required autofocus>
<label for="password">Password</label>
<input id="password" name="password" type="password" autocomplete="current-password" required>
<button>Sign in</button>
</form>`;
  return sendAuthPage(reply, "Sign in", form);
}
