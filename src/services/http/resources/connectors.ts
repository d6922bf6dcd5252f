/** /api/v1/connectors: what the console needs of Kafka Connect. */
import type { FastifyInstance } from "fastify";
import { compareText } from "../../../../base/compare-text.ts";
import { isLoopback } from "../../../common/config/endpoints.ts";
import { ConfigError } from "../../../common/files/config-error.ts";
import { parsePropertiesFile } from "../../../common/files/properties-file.ts";
import { badRequest, HttpError } from "../../../common/http/errors.ts";
import type { TicketSource, Workers } from "../connect/workers.ts";
import type { ConnectorSummary } from "../connect-types.ts";
import type { Session } from "../kafka/session.ts";
import { flag, name, object, text } from "../requests/schemas.ts";
import { type Resource, route } from "./route.ts";
import { applicationsOf } from "./stalls.ts";

/** Without a worker's address, the names and states in Connect's status topics are all that is known. */
async function reportedConnectors(session: Session): Promise<ConnectorSummary[]> {
  const unknown = { className: "", type: "unknown", error: null, group: null, lag: null, lagSeconds: null };
  return (await applicationsOf(session)).connectors
    .filter(({ statusTopic }) => session.may("DESCRIBE", "TOPIC", statusTopic))
    .map(({ name, state }) => ({ ...unknown, name, state, ownState: state, tasks: [], tables: [] }))
    .sort((a, b) => compareText(a.name, b.name));
}

export const connectors: Resource = async (app, { services, settings, monitor }) => {
  const urls = (): readonly string[] => services.config.get("odradek.connect.urls");
  let loaded: Promise<Workers> | undefined;
  /** Each route has checked its caller's ACLs. */
  const ticketFor: TicketSource = async (clusterId, request) => {
    if (clusterId !== services.clusterId) throw new Error("That is another cluster: set odradek.connect.user.info.");
    const { issueTicket } = await import("../connect/tickets.ts");
    return issueTicket(services, { principal: "User:odradek", mayAlterCluster: true }, request);
  };
  const workers = (): Promise<Workers> => {
    if (urls().length === 0)
      throw new HttpError(409, "INVALID_REQUEST", "Set odradek.connect.urls to Connect's workers.");
    loaded ??= import("../connect/workers.ts").then(
      ({ Workers }) => new Workers(urls(), services.config.get("odradek.connect.user.info"), ticketFor),
    );
    return loaded;
  };
  /** A connector acts with its worker's credentials, so it can do what only an administrator may. */
  const authorize = (session: Session): void => {
    session.require("ALTER", "CLUSTER");
    if (settings.authenticates || isLoopback(settings.address.host)) return;
    const message =
      "Connectors cannot be changed through an HTTP listener that is open to the network without authentication.";
    throw new HttpError(403, "CLUSTER_AUTHORIZATION_FAILED", message);
  };

  route(
    app,
    "GET /api/v1/connectors",
    { summary: "List connectors with their state, lag and last error" },
    async ({ session }) => {
      session.require("DESCRIBE", "CLUSTER");
      if (urls().length === 0) return { isConfigured: false, connectors: await reportedConnectors(session) };
      const { summariesOf } = await import("../connect/summaries.ts");
      return { isConfigured: true, connectors: await summariesOf(await workers(), session, monitor.timestamps) };
    },
  );

  route(app, "GET /api/v1/connector-plugins", { summary: "List connector classes" }, async ({ session }) => {
    session.require("DESCRIBE", "CLUSTER");
    const plugins = await (await workers()).call<{ class: string; type: string }[]>("GET", "/connector-plugins");
    return { plugins: plugins.map((plugin) => ({ className: plugin.class, type: plugin.type })) };
  });

  const create = {
    summary: "Create a connector from a config, the text of a properties file, or both",
    body: object({ name, config: { type: "object", additionalProperties: text }, properties: text }, ["name"]),
    authorize,
    status: 201,
  } as const;
  route(app, "POST /api/v1/connectors", create, async ({ body }) => {
    const { merged } = await import("../connect/configs.ts");
    const request = { name: body.name, config: merged(body.config ?? {}, settingsIn(body.properties ?? "")) };
    return { name: (await (await workers()).call<{ name: string }>("POST", "/connectors", request)).name };
  });

  const control = async (connector: string, method: string, action: string): Promise<null> => {
    await (await workers()).call(method, `/connectors/${segmentOf(connector)}/${action}`);
    return null;
  };
  const change = { authorize, status: 204 } as const;
  route(app, "POST /api/v1/connectors/:connector/pause", { ...change, summary: "Pause a connector" }, (call) =>
    control(call.name, "PUT", "pause"),
  );
  route(app, "POST /api/v1/connectors/:connector/resume", { ...change, summary: "Resume a connector" }, (call) =>
    control(call.name, "PUT", "resume"),
  );
  const restart = { ...change, summary: "Restart a connector and its tasks", query: { onlyFailed: flag } };
  route(app, "POST /api/v1/connectors/:connector/restart", restart, (call) =>
    control(call.name, "POST", `restart?includeTasks=true&onlyFailed=${call.query.onlyFailed ?? false}`),
  );
  configRoutes(app, workers, authorize);
};

function configRoutes(
  app: FastifyInstance,
  workers: () => Promise<Workers>,
  authorize: (session: Session) => void,
): void {
  const configs = () => import("../connect/configs.ts");
  const pathOf = (connector: string): string => `/connectors/${segmentOf(connector)}`;

  route(
    app,
    "GET /api/v1/connector-plugins/:plugin/settings",
    { summary: "List the settings of a connector class" },
    async ({ session, name }) => {
      session.require("DESCRIBE", "CLUSTER");
      return { settings: await (await configs()).pluginSettings(await workers(), segmentOf(name)) };
    },
  );

  route(
    app,
    "GET /api/v1/connectors/:connector/config",
    { summary: "A connector's config, with its secrets hidden" },
    async ({ session, name }) => {
      session.require("DESCRIBE_CONFIGS", "CLUSTER");
      return { config: await (await configs()).shownConfig(await workers(), `${pathOf(name)}/config`) };
    },
  );

  const config = { type: "object", additionalProperties: text };
  const replace = {
    summary: "Replace a connector's config; 409 if it is no longer the `previous` one",
    body: object({ config, properties: text, previous: config }, ["config"]),
    authorize,
    status: 204,
  } as const;
  route(app, "PUT /api/v1/connectors/:connector/config", replace, async ({ name, body }) => {
    const properties = settingsIn(body.properties ?? "");
    const { replaceConfig, requireUnchanged } = await configs();
    const path = `${pathOf(name)}/config`;
    if (body.previous !== undefined) await requireUnchanged(await workers(), path, body.previous);
    await replaceConfig(await workers(), path, body.config, properties);
    return null;
  });

  route(
    app,
    "DELETE /api/v1/connectors/:connector",
    { summary: "Delete a connector", authorize, status: 204 },
    async ({ name }) => {
      await (await workers()).call("DELETE", pathOf(name));
      return null;
    },
  );
}

function segmentOf(name: string): string {
  // A URL drops these segments.
  if (/^\.{1,2}$/.test(name)) throw badRequest(`No URL can name the connector ${name}.`);
  return encodeURIComponent(name);
}

function settingsIn(properties: string): Record<string, string> {
  try {
    return Object.fromEntries(parsePropertiesFile(Buffer.from(properties)).settings);
  } catch (cause) {
    throw cause instanceof ConfigError ? badRequest(`properties: ${cause.message}`) : cause;
  }
}
