/** The gateway's application: its routes and their OpenAPI document. */

import swagger, { type SwaggerTransform } from "@fastify/swagger";
import { version } from "../../../../package.json";
import type { Accept } from "../../../common/http/connections.ts";
import type { GatewayParts } from "../listener.ts";
import { nextLoadingTurn } from "../loading-turn.ts";
import { HistoryReader } from "../monitor/history-reader.ts";
import { registerRoutes } from "../resources/all.ts";
import { createApp } from "./framework.ts";
import { sendError } from "./send-error.ts";

export async function createServer(parts: GatewayParts, cleanup: AsyncDisposableStack): Promise<Accept> {
  const { clock, config } = parts.services;
  await nextLoadingTurn(clock);
  const { app, accept } = createApp(parts, sendError);
  const openapi = { openapi: "3.1.0", info: { title: "Odradek", version }, ...security };
  await app.register(swagger, { openapi, transform: withRecordsBody });
  await nextLoadingTurn(clock);
  registerRoutes(app, { ...parts, cleanup, history: new HistoryReader(parts) }, config.static.isBroker);
  await app.ready();
  await nextLoadingTurn(clock);
  return accept;
}

const security = {
  components: {
    securitySchemes: { basic: { type: "http", scheme: "basic" }, bearer: { type: "http", scheme: "bearer" } },
  },
  security: [{}, { basic: [] }, { bearer: [] }] as Record<string, string[]>[],
} as const;

const withRecordsBody: SwaggerTransform = ({ schema, url, route }) => {
  const body = route.config?.recordsBody;
  return { url, schema: body === undefined ? schema : { ...schema, body } };
};
