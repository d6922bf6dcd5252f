/** The application for requests that a container relays as Confluent's REST Proxy. */

import { KafkaError } from "../../../../protocol/errors.ts";
import type { Accept } from "../../../common/http/connections.ts";
import { SCHEMAS_TOPIC } from "../../registry/records.ts";
import type { ListenerParts } from "../listener.ts";
import { restProxy } from "../resources/rest-proxy.ts";
import { createApp } from "./framework.ts";
import { sendError } from "./send-error.ts";

export async function createServer(parts: ListenerParts, cleanup: AsyncDisposableStack): Promise<Accept> {
  const { app, accept } = createApp(parts, sendError);
  // Health checks of REST Proxy ask for this.
  app.get("/", async () => ({}));
  // The callers are anonymous, and a record in this topic changes or deletes any schema.
  app.addHook("onRequest", async ({ method, params }) => {
    if (method !== "POST" || (params as { topic?: string }).topic !== SCHEMAS_TOPIC) return;
    throw new KafkaError("TOPIC_AUTHORIZATION_FAILED", `REST Proxy does not produce to ${SCHEMAS_TOPIC}.`);
  });
  await app.register(restProxy, { ...parts, cleanup });
  await app.ready();
  return accept;
}
