/** Wires the requests to the active controller: registration, heartbeats, directory assignments, producer ids. */

import type { Logger } from "../../base/ports.ts";
import { AllocateProducerIds } from "../../protocol/generated/allocate-producer-ids.ts";
import { isCordoned } from "../broker/config/cordoned.ts";
import { ControllerRegistrar } from "../broker/lifecycle/controller-registration.ts";
import { DirectoryAssignments } from "../broker/lifecycle/directory-assignments.ts";
import type { NodeHealth } from "../broker/lifecycle/health/node-health.ts";
import { Lifecycle } from "../broker/lifecycle/lifecycle.ts";
import type { LogReporter } from "../broker/lifecycle/log-reporter.ts";
import { GROUPS_FEATURE } from "../broker/metadata/acl-groups.ts";
import { comparisonFeatures, LISTS_READERS, PAUSES_PRODUCERS_LEVEL } from "../broker/metadata/candidates.ts";
import { ownContext } from "../broker/metadata/controller/channel.ts";
import { supportedFeatures, supports } from "../broker/metadata/features.ts";
import { LOST_DIRECTORY, type MetadataImage, type TopicImage, type VersionRange } from "../broker/metadata/image.ts";
import { MACHINE_FEATURE_PREFIX, machinesIn } from "../broker/metadata/machines.ts";
import { IGNORES_CASE_FEATURE } from "../broker/metadata/topic-names.ts";
import type { ReplicaManager } from "../broker/partition/replica-manager.ts";
import { ProducerIds } from "../broker/txn/producer-ids.ts";
import { machineNameAt } from "../common/config/machines.ts";
import { loggingAs } from "./components.ts";
import { previousBrokerEpoch } from "./directories.ts";
import type { DirectoryLoading } from "./directory-loading.ts";
import type { Foundation } from "./foundation.ts";

export function createLifecycle(
  parts: Foundation,
  loading: DirectoryLoading,
  health: NodeHealth,
  logs: LogReporter,
): Lifecycle {
  const { ports, config, identity, directories, listeners, metadata, clusterClock, onFatal } = parts;
  const { clock, random, logger } = loggingAs("lifecycle", ports);
  const ids = new Map(identity.directories.map(({ path, id }) => [path, id]));
  const isElsewhere = (id: number | null, image = metadata.publisher.image): boolean =>
    id === null || machinesIn(image)(id) !== machinesIn(image)(identity.nodeId);
  // Until this node has read its own registration, it cannot tell that the controller shares its machine.
  const isKnownElsewhere = (id: number | null): boolean =>
    metadata.publisher.image.brokers.has(identity.nodeId) && isElsewhere(id);
  let seemsAnotherToRun = false;
  // This listener comes before the one that loads the logs, which expires producer ids.
  metadata.publisher.subscribe(({ after }) => {
    const others = [...after.brokers.values()].filter(({ id }) => isElsewhere(id, after));
    const hasOtherVoter = metadata.raft.describe().voters.some(({ id }) => isElsewhere(id, after));
    seemsAnotherToRun = hasOtherVoter || others.some(({ fenced }) => !fenced);
    if (hasOtherVoter || others.length > 0) clusterClock.expectOtherClocks();
  });
  const lifecycle = new Lifecycle({
    nodeId: identity.nodeId,
    clusterId: identity.clusterId,
    clock,
    random,
    logger,
    channel: metadata.quickChannel,
    metadata: metadata.publisher,
    hasController: () => metadata.raft.hasLiveLeader,
    isController: config.static.isController,
    listeners: listeners.broker,
    // No metadata has been applied yet, so these are the values of the node's file.
    features: new Map([
      ...registeredFeatures(parts),
      ...comparisonFeatures(config.get("odradek.flush.before.ack"), config.get("min.insync.replicas")),
      [LISTS_READERS, { min: 0, max: PAUSES_PRODUCERS_LEVEL }],
      ...(directories.all.some(({ ignoresCase }) => ignoresCase)
        ? [[IGNORES_CASE_FEATURE, { min: 0, max: 1 }] as const]
        : []),
    ]),
    rack: config.get("broker.rack"),
    directories: directories.all.flatMap(({ path }) => ids.get(path) ?? []),
    cordonedDirectories: () => {
      if (!supports.cordonedDirectories(metadata.publisher.image.features.metadataVersion ?? 0)) return null;
      return directories.all.flatMap(({ path }) => (isCordoned(config, path) ? (ids.get(path) ?? []) : []));
    },
    health: () => health.report,
    pins: health.pins,
    logs,
    onClusterTime: (time) => clusterClock.received(time, isKnownElsewhere(metadata.raft.leader.leaderId)),
    awaitsClusterTime: () => clusterClock.isAwaited && seemsAnotherToRun,
    previousBrokerEpoch: previousBrokerEpoch(directories.all),
    heartbeatIntervalMs: Math.max(1, config.get("broker.heartbeat.interval.ms")), // 0 would starve the event loop
    registrationTimeoutMs: config.get("initial.broker.registration.timeout.ms"),
    // If the first controller after a blackout exited, the next one would lack its vote.
    awaitsQuorum: () =>
      config.static.isController &&
      !config.static.originals.has("initial.broker.registration.timeout.ms") &&
      !metadata.raft.hasLiveLeader,
    directoryFailureTimeoutMs: config.get("log.dir.failure.timeout.ms"),
    ready: loading.ready,
    onFatal,
  });
  config.onChange(["cordoned.log.dirs"], () => lifecycle.directoriesCordoned());
  if (!config.get("odradek.flush.before.ack")) {
    let isFirstImage = true;
    metadata.publisher.subscribe(({ after }) => {
      if (isFirstImage) warnOfLoss(parts, after, logger);
      isFirstImage = false;
    });
  }
  return lifecycle;
}

function registeredFeatures({ config, listeners, metadata }: Foundation): ReadonlyMap<string, VersionRange> {
  // The hosts for clients may be a router's, which several machines share.
  const forNodes = listeners.broker.find(({ name }) => name === config.static.interBrokerListenerName);
  const hosts = (forNodes === undefined ? listeners.controller : [forNodes]).map(({ host }) => host);
  const machine = config.get("odradek.machine")?.trim() || machineNameAt(hosts);
  const own = [MACHINE_FEATURE_PREFIX + machine, ...(metadata.authorizer === null ? [] : [GROUPS_FEATURE])];
  return new Map([...supportedFeatures(), ...own.map((name) => [name, { min: 0, max: 1 }] as const)]);
}

/** The controller elects a last leader again without knowing whether it fsyncs. */
function warnOfLoss({ directories, identity }: Foundation, image: MetadataImage, logger: Logger): void {
  const hasReplica = ({ partitions }: TopicImage): boolean =>
    [...partitions.values()].some(({ replicas }) => replicas.includes(identity.nodeId));
  if (directories.all.every(({ cleanShutdown }) => cleanShutdown)) return;
  if (![...image.topicsById.values()].some(hasReplica)) return;
  logger.warn(
    "The last shutdown was unclean, and odradek.flush.before.ack is false. Where no other replica is eligible, this " +
      "broker leads again (UNCLEAN leader election, records may be lost if the machine went down)",
  );
}

export function createRegistrar(parts: Foundation): ControllerRegistrar {
  const { ports, identity, listeners, metadata } = parts;
  const { clock, random, logger } = loggingAs("lifecycle", ports);
  return new ControllerRegistrar({
    nodeId: identity.nodeId,
    clock,
    random,
    logger,
    channel: metadata.quickChannel,
    listeners: listeners.controller,
    features: registeredFeatures(parts),
  });
}

export function createAssignments(
  parts: Foundation,
  lifecycle: Lifecycle,
  replicas: ReplicaManager,
): DirectoryAssignments {
  const { ports, identity, metadata } = parts;
  const ids = new Map(identity.directories.map(({ path, id }) => [path, id]));
  return new DirectoryAssignments({
    nodeId: identity.nodeId,
    clock: ports.clock,
    logger: loggingAs("lifecycle", ports).logger,
    channel: metadata.channel,
    brokerEpoch: () => lifecycle.brokerEpoch,
    directoryOf: (topic, partition) => {
      if (replicas.isCorrupt(topic, partition)) return LOST_DIRECTORY;
      const directory = replicas.moves.directoryOf(topic, partition);
      return directory === null ? null : (ids.get(directory.path) ?? null);
    },
  });
}

export function createProducerIds({ ports, identity, metadata }: Foundation, lifecycle: Lifecycle): ProducerIds {
  const version = AllocateProducerIds.versions[1];
  const allocate = async () => {
    const request = { brokerId: identity.nodeId, brokerEpoch: lifecycle.brokerEpoch };
    const response = await metadata.channel.send(AllocateProducerIds, request, ownContext(version));
    return { start: response.producerIdStart, length: response.producerIdLen };
  };
  return new ProducerIds({ clock: ports.clock, allocate, hasController: () => metadata.raft.hasLiveLeader });
}
