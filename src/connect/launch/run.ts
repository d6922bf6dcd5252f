/** Runs one worker: its tasks, its herder and its REST API, from startup to shutdown. */

import type { Logger } from "../../../base/ports.ts";
import { Client, type ClientPorts, type SocketClient } from "../../client/client.ts";
import { ClientProperties } from "../../client/properties.ts";
import type { LogLevel } from "../../common/runtime/logger.ts";
import type { RawConfig } from "../api/settings.ts";
import type { ComparisonParts } from "../compare/periodic.ts";
import { requestSnapshots } from "../compare/snapshot-requests.ts";
import type { HerderService } from "../herder/assemble.ts";
import { Catalog } from "../herder/catalog.ts";
import type { ConnectorFile } from "../herder/connect-herder.ts";
import { distributedHerder } from "../herder/distributed.ts";
import { standaloneHerder } from "../herder/standalone.ts";
import { workerAudit } from "../rest/audit.ts";
import { clusterLoginsOf } from "../rest/cluster-logins.ts";
import { type RestServer, startRest } from "../rest/server.ts";
import type { ContainerNetwork } from "../rest/settings.ts";
import { surroundingsOf } from "../worker/config/variables.ts";
import type { Log, TaskId, TaskListener } from "../worker/types.ts";
import { Worker } from "../worker/worker.ts";
import { distributedSettings, herderSettings } from "./settings.ts";

export interface RunOptions {
  readonly mode: "standalone" | "distributed";
  readonly properties: RawConfig;
  /** Of a standalone worker. */
  readonly connectors: readonly ConnectorFile[];
  readonly ports: ClientPorts;
  readonly workingDirectory: string;
  readonly logger: Logger;
  readonly logLevel: LogLevel;
  /** Stops the worker, also during its startup. */
  readonly signal: AbortSignal;
  readonly containerNetwork?: ContainerNetwork;
  readonly onReady?: (urls: readonly string[]) => void;
  readonly onTaskFailed?: (id: TaskId, trace: string) => void;
}

type Release = () => void | Promise<void>;

const CLIENT_DEFAULTS = { "bootstrap.servers": "localhost:9092" };
const RETRY_WARNING_INTERVAL_MS = 10_000;

/** Resolves when the worker has stopped after the signal. Rejects, also after stopping, if it cannot start or go on. */
export async function runWorker(options: RunOptions): Promise<void> {
  const { signal } = options;
  const releases: Release[] = [];
  const stopped = new Promise((wake) => signal.addEventListener("abort", wake, { once: true }));
  /** A stage of the startup that ends after the signal releases what it has acquired, and ends the startup. */
  const own = async (release: Release): Promise<void> => {
    if (signal.aborted) await release();
    else releases.push(release);
    signal.throwIfAborted();
  };
  try {
    if (!signal.aborted) await Promise.race([stopped, serve(options, own)]);
  } finally {
    for (const release of releases.reverse()) await release();
  }
}

async function serve(options: RunOptions, own: (release: Release) => Promise<void>): Promise<never> {
  const { mode, ports, workingDirectory, logger } = options;
  const log: Log = (level, message) => logger[level](message);
  let service: HerderService | undefined;
  let rest: RestServer | undefined;
  const offsetsLost = Promise.withResolvers<never>();
  offsetsLost.promise.catch(() => {}); // it is awaited only after the startup
  const worker: Worker = await Worker.create({
    properties: options.properties,
    mode,
    ports,
    workingDirectory,
    log,
    listener: taskListener(options, () => service),
    onOffsetsLost: offsetsLost.reject,
    requestSnapshots: (requests) => requestSnapshots(herder, requests),
    compareCopies: (sink) => compareCopies({ ...sink, herder, resolve }),
  });
  await own(() => worker.stop());
  const settings = herderSettings(worker.properties);
  const group = mode === "distributed" ? distributedSettings(worker.properties) : null;
  const properties = new ClientProperties(Object.entries({ ...CLIENT_DEFAULTS, ...worker.properties }));
  const connect = clientFactory(options, properties);

  const client = await connect();
  await own(() => client.close());
  const kafkaClusterId = (await client.retry(() => client.metadata([]))).clusterId ?? "";
  const clusterLogins = await clusterLoginsOf(client, connect);
  await own(() => clusterLogins?.close());
  client.close();

  const catalog = new Catalog(worker.plugins, settings.hasExactlyOnceSources);
  const common = { ...settings, kafkaClusterId, runner: worker, catalog, clock: ports.clock, logger };
  const onLogLevel = (namespace: string, level: string): void => rest?.applyLogLevel(namespace, level);
  service =
    group === null
      ? standaloneHerder(common, options.connectors)
      : await distributedHerder({ ...common, settings: group, properties, connect, onLogLevel });
  await own(service.stop);
  const isAudited = properties.boolean("odradek.audit.enable", false);
  const audit = workerAudit({ ...ports, logger }, isAudited ? await connect() : null);
  await own(audit.close);
  const { herder } = service;
  const resolve = async (name: string): ReturnType<Worker["resolvedConfig"]> =>
    worker.resolvedConfig(catalog.specOf(name, (await herder.connector(name)).config));
  rest = await startRest({
    clusterLogins,
    herder,
    resolvedConfig: resolve,
    audit: audit.trail,
    worker,
    plugins: worker.plugins,
    properties,
    log,
    containerNetwork: options.containerNetwork,
    logLevel: options.logLevel,
    setLogLevel: (level) => logger.setLevel?.(level),
  });
  await own(rest.close);
  await worker.start();
  await service.start();
  logger.info(`Kafka Connect started: ${mode} worker ${settings.workerId}, REST API at ${rest.urls.join(", ")}`);
  options.onReady?.(rest.urls);
  return Promise.race([service.failed, offsetsLost.promise]);
}

async function compareCopies(parts: ComparisonParts): Promise<void> {
  const { PeriodicComparison } = await import("../compare/periodic.ts");
  await new PeriodicComparison(parts).run();
}

function taskListener(options: RunOptions, service: () => HerderService | undefined): TaskListener {
  return {
    statusChanged: (id, status) => {
      service()?.supervisor.statusChanged(id, status);
      if (status.state === "FAILED") options.onTaskFailed?.(id, status.trace ?? "");
    },
    progressChanged: (id, progress) => service()?.supervisor.progressChanged(id, progress),
    topicUsed: (id, topic) => service()?.supervisor.topicUsed(id, topic),
  };
}

function clientFactory(
  { ports, workingDirectory, logger }: RunOptions,
  properties: ClientProperties,
): (overrides?: RawConfig) => Promise<SocketClient> {
  let warnedMs = -Infinity;
  const onRetry = (reason: string): void => {
    if (ports.clock.ticksMs() - warnedMs < RETRY_WARNING_INTERVAL_MS) return;
    warnedMs = ports.clock.ticksMs();
    logger.warn(`${reason} Retrying.`);
  };
  const surroundings = surroundingsOf(workingDirectory);
  const { readFile } = surroundings;
  return (overrides = {}) =>
    Client.create({ ports, properties: properties.with(Object.entries(overrides)), readFile, surroundings, onRetry });
}
