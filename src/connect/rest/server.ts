/** Starts the REST API of a worker: Apache's routes, on each of its listeners. */

import { version } from "../../../package.json";
import { KAFKA_RELEASE } from "../../../protocol/release.ts";
import type { ClientProperties } from "../../client/properties.ts";
import type { AuditTrail } from "../../common/audit/trail.ts";
import type { Environment } from "../../common/config/sources.ts";
import { CONTENT_TYPE, textOf } from "../../common/http/exposition.ts";
import { MemoryBudget } from "../../common/http/memory.ts";
import { processMetrics } from "../../common/http/process-metrics.ts";
import { TimeSlices } from "../../common/http/time-slices.ts";
import { BunClock } from "../../common/runtime/bun-clock.ts";
import type { LogLevel } from "../../common/runtime/logger.ts";
import { BunNet } from "../../common/runtime/net/bun-net.ts";
import type { Health, Herder } from "../herder/herder.ts";
import type { Log, TaskHealth } from "../worker/types.ts";
import { basicAuthOf } from "./basic-auth.ts";
import { comparisonRoutes } from "./comparisons.ts";
import { type PluginParts, pluginRoutes } from "./connector-plugins.ts";
import { connectorRoutes } from "./connectors.ts";
import { type IcebergParts, icebergRoutes } from "./iceberg.ts";
import { type Authentication, type BoundListener, listen } from "./listener.ts";
import { Loggers } from "./loggers.ts";
import { taskMetrics } from "./metrics.ts";
import { ok, RestError, type Routes } from "./routes.ts";
import { allowedHostsOf, type ContainerNetwork, ignoredSettingsIn, listenersOf } from "./settings.ts";

export interface RestOptions extends PluginParts, IcebergParts {
  readonly herder: Herder & { setClusterLogLevel?(namespace: string, level: string): Promise<void> };
  /** The worker's. */
  readonly properties: ClientProperties;
  readonly log: Log;
  readonly worker: PluginParts["worker"] & { taskHealth(): readonly TaskHealth[] };
  readonly audit?: AuditTrail;
  readonly logLevel: LogLevel;
  setLogLevel(level: LogLevel): void;
  /** For KAFKA_OPTS, which names the JAAS file. By default that of the process. */
  readonly environment?: Environment;
  readonly containerNetwork?: ContainerNetwork | undefined;
  /** For the listeners that have no authentication of their own. */
  readonly clusterLogins?: Authentication | undefined;
}

export interface RestServer {
  /** Of `listeners`, then of `admin.listeners`. */
  readonly urls: readonly string[];
  /** Applies a level that another worker has set for the whole group. */
  applyLogLevel(namespace: string, level: string): void;
  close(): Promise<void>;
}

const HEALTH_STATUS: Readonly<Record<Health["status"], number>> = { healthy: 200, starting: 503, unhealthy: 500 };
/** Prometheus has no login of the cluster. The metrics have names and numbers, and no text of a status. */
const LOCAL_READS = /^\/metrics$/;

/** @throws ConfigError, ListenError */
export async function startRest(options: RestOptions): Promise<RestServer> {
  const { herder, properties, log, containerNetwork, clusterLogins } = options;
  const basicAuth = basicAuthOf(properties, options.environment ?? process.env);
  const listeners = await listenersOf(
    properties,
    basicAuth !== null,
    containerNetwork !== undefined,
    clusterLogins !== undefined,
  );
  for (const { address } of listeners.filter(({ isOpen }) => isOpen)) {
    const risk = "A caller can reach any host that this worker reaches, and use any topic that it may";
    log("warn", `The REST API on port ${address.port} is open to the network without authentication. ${risk}`);
  }
  for (const name of ignoredSettingsIn(properties)) log("warn", `${name} is not supported, and has no effect`);

  const loggers = new Loggers(options.logLevel, options.setLogLevel);
  const admin = loggers.routes(async (namespace, level) => {
    if (herder.setClusterLogLevel !== undefined) await herder.setClusterLogLevel(namespace, level);
    else if (properties.string("config.storage.topic")) throw new RestError(400, "Set the level on each worker.");
  });
  const regular: Routes = {
    "GET /": () =>
      ok({ version: KAFKA_RELEASE, commit: `odradek-${version}`, kafka_cluster_id: herder.kafkaClusterId }),
    "GET /health": () => {
      const { status, message } = herder.health();
      return { status: HEALTH_STATUS[status], body: { status, message } };
    },
    "GET /metrics": async () => ({
      ...ok(textOf([...taskMetrics(options.worker.taskHealth(), Date.now()), ...(await processMetrics())])),
      type: CONTENT_TYPE,
    }),
    ...connectorRoutes(options),
    ...pluginRoutes(options),
    ...icebergRoutes(options),
    ...comparisonRoutes(options),
  };

  const clock = new BunClock();
  const shared = { clock, budget: new MemoryBudget(), slices: new TimeSlices(clock) };
  const parts = {
    net: new BunNet(),
    shared,
    allowedHosts: [...allowedHostsOf(properties, listeners), ...(containerNetwork ? [containerNetwork.hostNames] : [])],
    log,
    audit: options.audit,
  };
  const bound: BoundListener[] = [];
  const close = async (): Promise<void> => {
    for (const listener of bound) listener.close();
  };
  try {
    for (const listener of listeners) {
      const routes = { ...(listener.servesConnectors && regular), ...(listener.servesAdmin && admin) };
      const authentication = listener.authenticates ? basicAuth : (clusterLogins ?? null);
      const publicPaths = !listener.authenticates && listener.isLoopback ? LOCAL_READS : null;
      bound.push(await listen(listener, routes, { ...parts, authentication, publicPaths }));
    }
  } catch (failure) {
    await close();
    throw failure;
  }
  return { urls: bound.map(({ url }) => url), applyLogLevel: (name, level) => loggers.apply(name, level), close };
}
