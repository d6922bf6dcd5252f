/** The gateway's application: its error responses, its routes and their OpenAPI document. */

import swagger, { type SwaggerTransform } from "@fastify/swagger";
import type { CleanupStack } from "../../../../base/cleanup-stack.ts";
import { version } from "../../../../package.json";
import { LeaderAge } from "../../../broker/lifecycle/health/leader-age.ts";
import type { Accept } from "../../../common/http/connections.ts";
import { bodyOf, HttpError, statusOf } from "../../../common/http/errors.ts";
import { sendGatewayError } from "../../registry/routes/failure.ts";
import { isRegistryUrl } from "../../registry/routes/urls.ts";
import type { GatewayParts } from "../listener.ts";
import { HistoryReader } from "../monitor/history-reader.ts";
import { registerRoutes } from "../resources/all.ts";
import { askToReconnect } from "../resources/records.ts";
import { proxyErrorMembers } from "../rest-proxy/errors.ts";
import { createApp, type SendError } from "./framework.ts";

const sendError: SendError = (error, request, reply) => {
  if (isRegistryUrl(request.url)) return sendGatewayError(error, request, reply);
  if (askToReconnect(error, request, reply)) return;
  if (error instanceof HttpError) reply.headers(error.headers);
  reply
    .code(statusOf(error))
    .type("application/json")
    .send({ ...bodyOf(error), ...proxyErrorMembers(request.url, error) });
};

export async function createServer(parts: GatewayParts, cleanup: CleanupStack): Promise<Accept> {
  const { clock, config } = parts.services;
  const { app, accept } = createApp(parts, sendError);
  const openapi = { openapi: "3.1.0", info: { title: "Odradek", version }, ...security };
  await app.register(swagger, { openapi, transform: withRecordsBody });
  const leaderAge = new LeaderAge(clock, () => parts.services.quorum());
  cleanup.defer(() => leaderAge.stop());
  registerRoutes(app, { ...parts, cleanup, leaderAge, history: new HistoryReader(parts) }, config.static.isBroker);
  await app.ready();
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
