/**
 * Starts one node from its settings and ports, in stages. Each stage puts what it acquires on a cleanup stack, which a
 * failed startup and a shutdown both unwind.
 */

import { unwind } from "../../base/cleanup.ts";
import type { Logger, Ports } from "../../base/ports.ts";
import type { AnyApi } from "../broker/apis/handler/api.ts";
import type { Services } from "../broker/apis/handler/services.ts";
import { apiByKey } from "../broker/apis/registry.ts";
import { usabilityWarnings } from "../broker/apis/responses/cluster-facts.ts";
import { LiveConfig } from "../broker/config/live.ts";
import { overriddenSettings } from "../broker/config/overridden.ts";
import type { StaticConfig } from "../broker/config/static-config.ts";
import { startupState } from "../broker/lifecycle/health/startup.ts";
import type { PartitionRegistration } from "../broker/metadata/image.ts";
import { startupResponse } from "../client/network/startup-probe.ts";
import { ConfigError } from "../common/files/config-error.ts";
import { earlyListeners } from "./access.ts";
import { type Foundation, layFoundation } from "./foundation.ts";
import type { BoundListeners } from "./listeners.ts";
import type { Node } from "./node.ts";
import { unservedIn } from "./unserved.ts";
import { wireNode } from "./wire-node.ts";

const ONLY_BROKER_SHUTDOWN_MS = 500;

export interface Broker {
  readonly nodeId: number;
  readonly clusterId: string;
  /** The data directory was empty and has been formatted. */
  readonly formatted: boolean;
  /** As advertised, with the ports that were bound. */
  readonly listeners: BoundListeners;
  /** The components of the node, for metrics and in-process API calls. */
  readonly services: Services;
  /** Controlled shutdown; resolves when everything is fsynced. */
  stop(): Promise<void>;
}

export interface BrokerOptions {
  readonly config: StaticConfig;
  readonly ports: Ports;
  /** For formatting empty directories; random where null. */
  readonly clusterId: string | null;
  /** The node cannot go on: end the process. */
  readonly onFatal: (error: unknown) => void;
  /** Other programs share the disk, so the node holds some space for its metadata log (see `SpareSpace`). */
  readonly keepsSpareSpace?: boolean;
  /** For the controller of a ZooKeeper endpoint: whether a broker has `auto.leader.rebalance.enable=false`. */
  readonly keepsLeaders?: (brokerId: number) => boolean;
  /** Until the node serves, its listeners tell `odradek status` what it waits for. */
  readonly explainsStartup?: boolean;
  /** Reads the node's file again, as the next startup would. @throws ConfigError */
  readonly rereadSettings?: (() => StaticConfig) | undefined;
  /** What the listeners serve, by API key. Default: the registry. */
  readonly apis?: ReadonlyMap<number, AnyApi>;
  /**
   * Starts another server before the logs are loaded. What it puts on the cleanup stack is closed first at shutdown.
   */
  readonly attach?: (foundation: Foundation, services: Services, cleanup: AsyncDisposableStack) => Promise<void>;
  /** Runs when the node has joined its cluster, while clients still wait at the gate. */
  readonly beforeServing?: (services: Services) => Promise<void>;
}

/**
 * Resolves when the node serves. Otherwise it rejects with the cause, after releasing every lock and port. A fatal
 * error during startup goes to `onFatal` at once, and rejects too.
 */
export async function startBroker(options: BrokerOptions): Promise<Broker> {
  const { ports, clusterId, keepsSpareSpace = false, keepsLeaders } = options;
  const config = new LiveConfig(options.config, ports.logger, ports.disk);
  followLogLevel(config, ports.logger);
  const cleanup = new AsyncDisposableStack();
  const fatal = Promise.withResolvers<{ readonly error: unknown }>();
  let hasFailed = false;
  const onFatal = (error: unknown): void => {
    if (hasFailed) return; // errors of the cleanup must not hide the cause
    fatal.resolve({ error });
    options.onFatal(error);
  };
  try {
    const foundation = await layFoundation(
      { config, ports, clusterId, onFatal, keepsSpareSpace, keepsLeaders },
      cleanup,
    );
    const checks = { rereadSettings: options.rereadSettings, rejectTieredLogs: () => rejectTieredLogs(foundation) };
    const { node, startServices } = await wireNode(foundation, options.apis ?? apiByKey, checks, cleanup);
    if (options.explainsStartup === true) {
      foundation.gate.respondEarly = (bytes) => startupResponse(bytes, () => startupState(node.services));
    }
    const isTiered = config.static.isBroker && config.get("remote.log.storage.system.enable");
    const tiering = isTiered ? await (await import("./tiering.ts")).createTiering(foundation, node, cleanup) : null;
    if (options.attach !== undefined) await options.attach(foundation, node.services, cleanup);
    const failure = await Promise.race([joinCluster(foundation, node), fatal.promise]);
    if (failure !== undefined) throw failure.error;
    if (tiering === null) rejectTieredLogs(foundation);
    if (options.beforeServing !== undefined) await options.beforeServing(node.services);
    const broker = serve(foundation, node, cleanup);
    tiering?.start();
    startServices();
    return broker;
  } catch (failure) {
    hasFailed = true;
    await unwind(cleanup).catch((error) => ports.logger.warn(`Cleanup after the failed startup failed: ${error}`));
    throw failure;
  }
}

/** Follows the settings, and `kafka-configs --entity-type broker-loggers`. */
function followLogLevel({ logLevels }: LiveConfig, logger: Logger): void {
  logger.setLevel?.(logLevels.threshold);
  logLevels.onChange(() => logger.setLevel?.(logLevels.threshold, logLevels.ownThresholds));
}

/** Resolves when the logs are loaded and the controller has unfenced the broker. */
async function joinCluster({ config, gate, metadata }: Foundation, node: Node): Promise<undefined> {
  node.health.start();
  metadata.raft.start();
  for (const name of earlyListeners(config)) gate.open(name); // the quorum needs them to elect a leader
  if (config.static.isController) node.registrar.start();
  await Promise.all([node.loading.done, config.static.isBroker ? node.lifecycle.start() : null]);
}

/**
 * Fails the startup if a replica is tiered while tiered storage is off: its remote records would look deleted. The
 * metadata decides, because a node with a new disk has no log of that replica until another one leads.
 */
function rejectTieredLogs({ config, metadata }: Foundation): void {
  const isOwn = ({ replicas }: PartitionRegistration): boolean => replicas.includes(config.static.nodeId);
  const tiered = metadata.publisher.image.topicsByName
    .values()
    .find(({ name, partitions }) => partitions.values().some(isOwn) && config.topic(name).get("remote.storage.enable"));
  if (tiered === undefined) return;
  throw new ConfigError(
    "You have to delete all topics with the property remote.storage.enable=true before disabling tiered storage " +
      `cluster-wide (topic ${tiered.name} has it)`,
  );
}

function serve(foundation: Foundation, { replicas, lifecycle, services }: Node, cleanup: AsyncDisposableStack): Broker {
  const { config, ports, gate, identity, listeners, audit } = foundation;
  if (config.static.isBroker) replicas.start();
  else replicas.startWithoutReplicas();
  for (const warning of usabilityWarnings(services)) ports.logger.warn(warning);
  for (const warning of unservedIn(services.image(), services)) ports.logger.warn(warning);
  for (const { message, command } of overriddenSettings(config))
    ports.logger.warn(`${message}. To apply it: ${command}`);
  gate.open();
  const stopWatching = ports.clock.loop?.start(ports.logger, () => config.get("odradek.event.loop.stall.ms"));
  ports.logger.info(`Kafka Server started (node ${identity.nodeId})`);
  const shutDown = async (): Promise<void> => {
    if (audit.queue !== null) {
      audit.flush();
      await audit.queue.drain();
    }
    if (config.static.isBroker && config.get("controlled.shutdown.enable")) {
      // The only broker has no leadership to move, and its controller is often stopped at the same time.
      const isOnly =
        config.static.zooKeeper !== null && !config.static.isController && services.image().brokers.size === 1;
      await services.health.pins.handOver();
      await lifecycle.controlledShutdown(isOnly ? ONLY_BROKER_SHUTDOWN_MS : config.get("controller.socket.timeout.ms"));
    }
    stopWatching?.();
    await unwind(cleanup);
    ports.logger.info("Stopped: shut down completed");
  };
  let stopping: Promise<void> | null = null;
  const stop = (): Promise<void> => {
    stopping ??= shutDown();
    return stopping;
  };
  const { nodeId, clusterId, formatted } = identity;
  return { nodeId, clusterId, formatted, listeners, services, stop };
}
