/** What the images' scripts do before and after the broker starts. */
import type { Cancel, Ports } from "../../../base/ports.ts";
import { CreateTopics } from "../../../protocol/generated/create-topics.ts";
import type { StaticConfig } from "../../broker/config/static-config.ts";
import { allDirectories, isFormatted, refuseZooKeeperData } from "../../broker/identity/data-location.ts";
import { clusterOptions, openCluster, otherFilesIn } from "../../broker/identity/identity.ts";
import { ownContext } from "../../broker/metadata/controller/channel.ts";
import { type MetadataImage, NO_LEADER } from "../../broker/metadata/image.ts";
import type { Environment } from "../../common/config/sources.ts";
import { ConfigError } from "../../common/files/config-error.ts";
import { parseScramArgument } from "../../common/security/sasl/scram-argument.ts";
import type { RunningNode } from "../frame/running-node.ts";
import { scramArgument } from "./bitnami.ts";
import { createTopics, type TopicCreation } from "./create-topics.ts";
import type { Container } from "./environment.ts";
import { reportHealth } from "./health.ts";
import { dropPrivileges } from "./privileges.ts";
import { namedFiles } from "./readable.ts";
import { removeUnusedMountPoint } from "./volumes.ts";

/** Drops privileges, and formats if the environment has more to store than a start would. Returns the cluster id. */
export async function beforeStart(
  container: Container,
  config: StaticConfig,
  ports: Ports,
  beforeFormat: () => Promise<void>,
): Promise<string | null> {
  const { disk, logger, random } = ports;
  const { environment, defaultClusterId, initialControllers, scramUsers } = container;
  const configured = config.clusterId ?? container.clusterId;
  if (configured !== (container.clusterId ?? configured)) {
    throw new ConfigError("cluster.id and the cluster id in the environment name different clusters.");
  }
  refuseZooKeeperData(disk, config); // before its owner is changed
  const directories = allDirectories(config);
  removeUnusedMountPoint(directories);
  dropPrivileges(environment.ODRADEK_USER, directories, ports, namedFiles(config.originals));
  if (isFormatted(disk, config.metadataLogDir)) return configured;
  await beforeFormat();
  if (configured === null && defaultClusterId !== null) {
    logger.warn(`CLUSTER_ID is not set: using ${defaultClusterId}, the default of the apache/kafka image.`);
  }
  const clusterId = configured ?? defaultClusterId;
  const allowsOtherFiles = directories.some((path) => otherFilesIn(disk, path).length > 0);
  if (initialControllers === null && scramUsers.length === 0 && !allowsOtherFiles) return clusterId;
  const scramCredentials = scramUsers.map((user) => parseScramArgument(scramArgument(user), random));
  await openCluster({
    ...(await clusterOptions(config, ports, clusterId)),
    initialControllers,
    scramCredentials,
    allowsOtherFiles,
  });
  return clusterId;
}

/** Creates the topics and begins to report health. Returns the function to call at shutdown. */
export async function afterStart(
  { topics, environment }: Container,
  config: StaticConfig,
  ports: Ports,
  node: RunningNode,
): Promise<Cancel> {
  const { clock, logger } = ports;
  const context = ownContext(CreateTopics.versions[1]);
  const send: TopicCreation["send"] = (request) => node.services.controller.send(CreateTopics, request, context);
  let isStopped = false;
  const wanted = topics.map((topic) => {
    if (!config.isStandalone || topic.replicationFactor <= 1) return topic;
    logger.warn(`KAFKA_CREATE_TOPICS: using one replica for ${topic.name}, because this node is a cluster of its own.`);
    return { ...topic, replicationFactor: 1 };
  });
  await createTopics(wanted, { clock, logger, send, isStopped: () => isStopped });
  let stopReports: Cancel;
  const isStranded = (): boolean => node.formatted && !config.isController && hasOnlyLeaderless(node.services.image());
  const reportOnceUsable = (): void => {
    stopReports = isStranded() ? clock.after(1_000, reportOnceUsable) : reportHealthIfAsked(environment, ports);
  };
  if (isStranded()) {
    logger.warn(
      `Not healthy: broker ${config.nodeId} is new, and no partition has a leader. Start the brokers that are down. If ` +
        "this container replaces one, give it that broker's volume and KAFKA_BROKER_ID, or make ZooKeeper's container again too.",
    );
  }
  reportOnceUsable();
  return () => {
    isStopped = true;
    stopReports();
  };
}

function hasOnlyLeaderless({ topicsById }: MetadataImage): boolean {
  for (const { partitions } of topicsById.values()) {
    for (const { leader } of partitions.values()) if (leader !== NO_LEADER) return false;
  }
  return topicsById.size > 0;
}

/** For a server that takes no settings from the variables: only the image's user and its health check apply. */
export async function asContainerUser<Server extends { stop(): Promise<void> }>(
  environment: Environment,
  directories: readonly string[],
  ports: Ports,
  start: () => Promise<Server>,
): Promise<Server> {
  dropPrivileges(environment.ODRADEK_USER, directories, ports);
  const server = await start();
  const stopReports = reportHealthIfAsked(environment, ports);
  const stop = (): Promise<void> => {
    stopReports();
    return server.stop();
  };
  return { ...server, stop };
}

function reportHealthIfAsked({ ODRADEK_HEALTH_FILE: path }: Environment, { clock, logger }: Ports): Cancel {
  return path ? reportHealth(path, clock, logger) : () => {};
}
