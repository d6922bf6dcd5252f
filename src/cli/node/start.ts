/** `odradek start`: loads the configuration, starts a node, and shuts it down on a signal. */

import { ListenError, type Logger, type Ports } from "../../../base/ports.ts";
import { replaceFile } from "../../../storage/files/checkpoint.ts";
import { USERS_PENDING_FILE } from "../../../storage/files/own-files.ts";
import type { Services } from "../../broker/apis/handler/services.ts";
import type { StaticConfig } from "../../broker/config/static-config.ts";
import { refuseConfiguredDirectory } from "../../broker/identity/config-pointer.ts";
import { allDirectories, refuseZooKeeperData } from "../../broker/identity/data-location.ts";
import { makeDurableDirectory } from "../../broker/identity/format.ts";
import { isEmptyDirectory, otherFilesIn } from "../../broker/identity/identity.ts";
import { refuseImportedMember } from "../../broker/identity/imported.ts";
import { isLoopback } from "../../common/config/endpoints.ts";
import { jsonLine, type LogLevel, ROOT_COMPONENT } from "../../common/runtime/logger.ts";
import type { ContainerCluster } from "../../services/zookeeper/kafka/alone.ts";
import type { Container } from "../container/environment.ts";
import { sentenceOf } from "../frame/failure.ts";
import { startsSeveralNodes } from "../frame/machine-nodes.ts";
import type { RunningNode, StartNode, StartParts } from "../frame/running-node.ts";
import type { StartArguments } from "../frame/start-arguments.ts";
import { activityLines } from "./activity.ts";
import { openListeners, readyNode, startBlock } from "./ready-banner.ts";
import { readStartSettings, type StartSettings } from "./start-settings.ts";

/** Ctrl-C arrives twice, directly and through the launcher. Only a signal after this long counts as a second one. */
const SECOND_SIGNAL_AFTER_MS = 1000;

/** Resolves to the exit code, once the node has ended. */
export async function start(args: StartArguments, parts: StartParts): Promise<number> {
  const { ports, terminal, startNode } = parts;
  const signal = Promise.withResolvers<string>();
  const end = Promise.withResolvers<number>(); // without waiting for the node
  let isJson = false;
  let listeners: StaticConfig["listeners"] = [];
  /** The banner and a fatal error are printed at every log level. */
  const formatted = (level: LogLevel, text: string): string =>
    isJson ? jsonLine({ timeMs: ports.clock.nowMs(), level, component: ROOT_COMPONENT, message: text.trim() }) : text;
  let reported = false; // several components usually notice the same fatal error
  const onFatal = (failure: unknown) => {
    if (!reported) terminal.printError(formatted("error", describeFatal(failure, listeners)));
    reported = true;
    end.resolve(1);
  };
  let services: Services | null = null;
  let idleText = "The node is starting; the lines above say what it waits for";
  terminal.onQuitSignal?.((usage) => {
    const lines = services === null ? [idleText] : activityLines(services);
    terminal.print(formatted("info", `Received SIGQUIT. ${usage}\n${lines.map((line) => `    ${line}\n`).join("")}`));
  });
  let leaveZooKeeper = async (): Promise<void> => {};
  try {
    // Before the signal handlers exist, so that Ctrl-C ends a process that waits for a pipe.
    const settings = await settingsOf(args, parts);
    const { container } = settings;
    if (startsSeveralNodes(settings.config) && parts.startMachine !== undefined) {
      idleText = "This process only runs the machine's nodes; send the signal to one of its children";
      return await parts.startMachine(settings.config);
    }
    watchSignals(parts, signal.resolve, () => {
      ports.logger.warn("Exiting without a clean shutdown; the next startup will recover the logs");
      end.resolve(1);
    });
    isJson = settings.config.values.get("odradek.log.format")?.value === "json";
    if (isJson) ports.logger.setFormat?.("json");
    const cluster = await Promise.race([withQuorum(settings, ports), signal.promise]);
    if (typeof cluster === "string") return 0;
    const { config } = cluster;
    leaveZooKeeper = cluster.leave ?? leaveZooKeeper;
    if (args.file === null && container === null) refuseConfiguredDirectory(ports.disk, config.metadataLogDir);
    listeners = config.listeners;
    logWarnings(config, ports.logger);
    for (const warning of parts.script?.warnings ?? []) ports.logger.warn(warning);
    const options = { config, ports, clusterId: config.clusterId, onFatal, rereadSettings: settings.reread };
    const starting = container === null ? startNode(options) : startInContainer(container, cluster, options, startNode);
    const node = await Promise.race([starting, signal.promise, end.promise]);
    if (typeof node === "number") return node;
    if (typeof node === "string") return 0; // stopped during startup; the next startup recovers
    services = node.services;
    const controller = node.listeners.controller.filter(({ name }) =>
      config.listeners.some((each) => each.name === name),
    );
    const facts = { ...factsOf(config, parts), ...node, listeners: { broker: node.listeners.broker, controller } };
    logApacheLines(config.nodeId, settings, parts);
    terminal.print(formatted("info", startBlock(facts)));
    terminal.notifyReady?.(readyNode(facts));
    const asked = await Promise.race([signal.promise, end.promise]);
    if (typeof asked === "number") return asked;
    ports.logger.info(`Shutting down on ${asked}`);
    return await Promise.race([node.stop().then(() => 0), end.promise]);
  } catch (failure) {
    onFatal(failure);
    return 1;
  } finally {
    await leaveZooKeeper();
  }
}

/** Apache's last lines of a startup with ZooKeeper and with KRaft, for which scripts and Testcontainers wait. */
function logApacheLines(nodeId: number, { container, config }: StartSettings, { script, ports }: StartParts): void {
  if (container === null ? script !== undefined : config.zooKeeper !== null)
    ports.logger.info(`[KafkaServer id=${nodeId}] started (kafka.server.KafkaServer)`);
  if (script !== undefined)
    ports.logger.info(`[KafkaRaftServer nodeId=${nodeId}] Kafka Server started (kafka.server.KafkaRaftServer)`);
}

async function settingsOf(args: StartArguments, { readSettings, ports, terminal }: StartParts): Promise<StartSettings> {
  if (readSettings === undefined) return readStartSettings(args, ports.disk, terminal.workingDirectory);
  const config = await readSettings();
  return { config, container: null, joined: () => config };
}

type FoundCluster = Partial<ContainerCluster> & { readonly config: StaticConfig };

async function withQuorum(settings: StartSettings, ports: Ports): Promise<FoundCluster> {
  const { config, container } = settings;
  if (config.zooKeeper === null) return { config };
  refuseZooKeeperData(ports.disk, config); // before a container registers there, which would block the import
  refuseImportedMember(ports.disk, config.metadataLogDir);
  if (container === null) {
    // Formatting rejects a directory with other files, so the node must not join a cluster first.
    const directories = allDirectories(config);
    const isNew = directories.every((path) => isEmptyDirectory(ports.disk, path));
    if (isNew && directories.some((path) => otherFilesIn(ports.disk, path).length > 0)) return { config };
    const { findCluster } = await import("../../services/zookeeper/kafka/join.ts");
    return { config: await findCluster(settings, config.zooKeeper, ports) };
  }
  const [{ findClusterInContainer }, { isKnownHost }] = await Promise.all([
    import("../../services/zookeeper/kafka/alone.ts"),
    import("../container/stand-ins/names.ts"),
  ]);
  return findClusterInContainer(settings, config.zooKeeper, ports, isKnownHost);
}

async function startInContainer(
  container: Container,
  { importUsers }: FoundCluster,
  options: Parameters<StartNode>[0],
  startNode: StartNode,
): Promise<RunningNode> {
  const { afterStart, beforeStart } = await import("../container/lifecycle.ts");
  const { config, ports } = options;
  const { disk } = ports;
  // The broker stays new until it has imported the users, even if this startup fails after formatting.
  const pendingPath = `${config.metadataLogDir}/${USERS_PENDING_FILE}`;
  const clusterId = await beforeStart(container, config, ports, async () => {
    if (importUsers === undefined) return;
    await makeDurableDirectory(disk, config.metadataLogDir);
    await replaceFile(disk, pendingPath, "");
  });
  const files = config.isBroker ? container.applied : null;
  const apply = files && (await import("../container/apply-files.ts")).prepareApply(files, config, ports);
  const beforeServing = async (services: Services): Promise<void> => {
    // Only a new node waits for this, because the ZooKeeper of an older one may be gone.
    const isNew = disk.info(pendingPath) !== null;
    const imported = importUsers?.(services, isNew);
    if (!isNew) return void imported?.catch((failure) => ports.logger.error(sentenceOf(failure) ?? String(failure)));
    await imported;
    disk.unlink(pendingPath);
    await disk.syncDirectory(config.metadataLogDir);
  };
  const node = await startNode({ ...options, clusterId, beforeServing });
  const stopAndThrow = async (failure: unknown): Promise<never> => {
    await node.stop();
    throw failure;
  };
  const stopApplying = await apply?.(node.services).catch(stopAndThrow);
  const finish = await afterStart(container, config, ports, node);
  const stop = (): Promise<void> => {
    stopApplying?.();
    finish();
    return node.stop();
  };
  return { ...node, stop };
}

function describeFatal(failure: unknown, listeners: StaticConfig["listeners"]): string {
  const bug = () => `This is a bug in Odradek: ${failure instanceof Error ? failure.stack : String(failure)}`;
  const busyPort = failure instanceof ListenError && failure.code === "EADDRINUSE" ? failure.address.port : null;
  const busy = listeners.find(({ port }) => port === busyPort);
  const remedy = busy ? ` Stop that process, or change the port of ${busy.name} in the setting listeners.` : "";
  return `${sentenceOf(failure) ?? bug()}${remedy}\n`;
}

function watchSignals({ terminal, ports }: StartParts, first: (signal: string) => void, again: () => void): void {
  let firstMs = Infinity;
  terminal.onStopSignal((signal) => {
    const nowMs = ports.clock.ticksMs();
    if (nowMs - firstMs > SECOND_SIGNAL_AFTER_MS) again();
    firstMs = Math.min(firstMs, nowMs);
    first(signal);
  });
}

function logWarnings(config: StaticConfig, logger: Logger): void {
  for (const note of config.notes) logger.warn(note);
  const { metricsListener: metrics } = config;
  if (metrics !== null && !isLoopback(metrics.host)) {
    logger.warn(
      `The metrics on port ${metrics.port}, including topic names, are open to the network without authentication.`,
    );
  }
  const open = openListeners(config.listeners).map(({ name, port }) => `${name} (port ${port})`);
  if (open.length > 0) logger.warn(`Open to the network without authentication or encryption: ${open.join(", ")}.`);
}

function factsOf({ nodeId, logDirs, values }: StaticConfig, { terminal, mapped, program = "odradek" }: StartParts) {
  const createsTopics = values.get("auto.create.topics.enable")?.value !== false;
  return {
    version: terminal.version,
    nodeId,
    logDirs,
    mapped,
    program,
    createsTopics,
    readyMs: terminal.sinceBeginMs(),
  };
}
