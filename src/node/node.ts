/** The startup stage that builds the broker's components and subscribes them to the metadata. It does no I/O. */

import { configResourceTypes } from "../../protocol/config-resources.ts";
import { RequestMetrics } from "../broker/apis/handler/request-metrics.ts";
import type { Services } from "../broker/apis/handler/services.ts";
import { AutoTopicCreation } from "../broker/apis/topics/auto-topic-creation.ts";
import { InternalTopicCreation } from "../broker/apis/topics/internal-topic-creation.ts";
import { isCordoned } from "../broker/config/cordoned.ts";
import type { Component } from "../broker/config/log-levels.ts";
import { lostDirectoryIds } from "../broker/config/lost-directories.ts";
import { ownerOf } from "../broker/config/own-topics.ts";
import type { GroupCoordinatorService } from "../broker/groups/group-coordinator-service.ts";
import { followImage } from "../broker/groups/image.ts";
import { Peers } from "../broker/internode/peers.ts";
import { transactionVerifier } from "../broker/internode/transaction-verifier.ts";
import type { ControllerRegistrar } from "../broker/lifecycle/controller-registration.ts";
import type { DirectoryAssignments } from "../broker/lifecycle/directory-assignments.ts";
import type { NodeHealth } from "../broker/lifecycle/health/node-health.ts";
import { IsrUpdates } from "../broker/lifecycle/isr-updates.ts";
import type { Lifecycle } from "../broker/lifecycle/lifecycle.ts";
import { LogReporter } from "../broker/lifecycle/log-reporter.ts";
import { isDiskFault } from "../broker/metadata/broker-health.ts";
import { changesBetween } from "../broker/metadata/changes.ts";
import { configOf, type MetadataImage } from "../broker/metadata/image.ts";
import { topicRules } from "../broker/partition/configs/topic-settings.ts";
import { FetchSessions } from "../broker/partition/fetch/sessions.ts";
import { LocalPartitions } from "../broker/partition/local-partitions.ts";
import { ReplicaManager } from "../broker/partition/replica-manager.ts";
import type { TransactionVerifier } from "../broker/txn/verifier.ts";
import { tokenSecrets } from "./access.ts";
import { loggingAs } from "./components.ts";
import { DirectoryLoading } from "./directory-loading.ts";
import type { Foundation } from "./foundation.ts";
import { createGroups } from "./groups.ts";
import { createHealth } from "./health.ts";
import { createAssignments, createLifecycle, createProducerIds, createRegistrar } from "./membership.ts";
import { expectPeers } from "./peer-names.ts";
import { quotaParts } from "./quotas.ts";
import { replicationOptions } from "./replication.ts";
import { LazyRegistry } from "./schema-registry.ts";
import { cleanerSettings, taskTimes } from "./settings.ts";
import { createShareStates, type ShareStateParts, type ShareStates } from "./share.ts";
import { withTopicDefaults } from "./topic-defaults.ts";
import { createTransactions, type Transactions } from "./transactions.ts";
import { reportIgnoredDenials } from "./unserved.ts";

interface Partitions {
  readonly loading: DirectoryLoading;
  readonly health: NodeHealth;
  readonly lifecycle: Lifecycle;
  readonly logReporter: LogReporter;
  readonly registrar: ControllerRegistrar;
  readonly replicas: ReplicaManager;
  readonly assignments: DirectoryAssignments;
}

interface Coordinators extends Pick<Services, "producerIds" | "autoTopics"> {
  readonly verifier: TransactionVerifier;
  readonly groups: GroupCoordinatorService;
  readonly transactions: Transactions;
  readonly shareStates: ShareStates;
}

/** About the memory of one producer id in one partition. */
const PRODUCER_BYTES = 400;

export interface Components extends Partitions, Coordinators {
  /** Those that every node has. */
  readonly core: Omit<Services, "apis">;
  /** For the clients inside this node. */
  readonly peers: Peers;
}

export interface Node extends Omit<Components, "core"> {
  readonly services: Services;
}

/**
 * `whole` returns the node when its optional services exist too, which is before anything runs. The caller defers
 * closing the coordinators: they must close before the server, which needs `services`.
 */
export function assembleNode(foundation: Foundation, whole: () => Node, cleanup: AsyncDisposableStack): Components {
  const partitions = createPartitions(foundation, cleanup, (topic, partition) =>
    followLateReplica(foundation, node, topic, partition),
  );
  const peers = new Peers(foundation);
  cleanup.defer(() => peers.close());
  const coordinators = createCoordinators(foundation, partitions, async (batch): Promise<number> => {
    const { produceAsNode } = await import("../broker/internode/own-produce.ts");
    return produceAsNode(whole().services, peers, `broker-${foundation.identity.nodeId}-dead-letters`, batch);
  });
  cleanup.defer(() => coordinators.verifier.close());
  const schemas = new LazyRegistry(foundation, whole);
  cleanup.defer(() => schemas.stop());
  const node: Components = {
    ...partitions,
    ...coordinators,
    peers,
    core: { ...createServices(foundation, partitions, coordinators), schemas },
  };
  followMetadata(foundation, node);
  followDirectoryFailures(foundation, node);
  expectPeers(foundation);
  return node;
}

function createPartitions(
  foundation: Foundation,
  cleanup: AsyncDisposableStack,
  onLateReplica: (topic: string, partition: number) => void,
): Partitions {
  const { ports, peerPorts, config, identity, directories, metadata } = foundation;
  const { clock, random, logger } = loggingAs("replica", ports);
  const { publisher } = metadata;
  const { nodeId } = identity;
  const brokerEpoch = (): number => lifecycle.brokerEpoch;
  const proposals = new IsrUpdates({ nodeId, clock, logger, channel: metadata.quickChannel, brokerEpoch });
  const replication = replicationOptions({ ports: { ...peerPorts, logger }, config, nodeId, brokerEpoch, proposals });
  // Connect stores its connectors' settings in the clear. `publisher.image` lacks a change that is being applied.
  const holdsPasswords = (topic: string): boolean =>
    ownerOf(topic, config.stored(configResourceTypes.topic, topic)) === "connect";
  const protectLog = ({ topic, directory }: { readonly topic: string; readonly directory: string }): void => {
    if (holdsPasswords(topic)) ports.disk.makePrivate?.(directory);
  };
  const lostIds = lostDirectoryIds(config.get("odradek.lost.directory.ids"));
  if (lostIds.includes("*")) {
    logger.warn("Ignoring * in odradek.lost.directory.ids: missing logs are given up with odradek replicas give-up");
  }
  const replicas: ReplicaManager = new ReplicaManager({
    nodeId,
    isRegistered: (image) => image.brokers.get(nodeId)?.incarnationId === lifecycle.incarnationId,
    clock: foundation.clusterClock,
    random,
    logger,
    onProducerExpired: () => ports.work.released?.(PRODUCER_BYTES),
    directories: directories.all,
    directoryIds: new Map(identity.directories.map(({ path, id }) => [path, id])),
    lostDirectoryIds: lostIds,
    isCordoned: (path) => isCordoned(config, path),
    rulesFor: (topic) => topicRules(config.topic(topic), nodeId),
    logOpened: protectLog,
    flushBeforeAck: config.get("odradek.flush.before.ack") ? () => true : () => false, // it is not dynamic
    ...taskTimes(config),
    scanBytesPerSecond: () => config.get("odradek.scan.bytes.per.second"),
    cleaner: cleanerSettings(config),
    assignDirectory: (topicId, partition): Promise<void> => {
      assignments.moved(publisher.image, topicId, partition);
      return publisher.whenImage((image) => assignments.agrees(image, topicId, partition));
    },
    hasDiskFault: (path) => health.directories.some((each) => each.path === path && isDiskFault(each.state)),
    isDiskBlocked: () => health.hasBlockedDirectory,
    isCutOffFrom: (others, forWholeSession) => health.isCutOffFrom(others, forWholeSession),
    mayBeReplaced: () => health.mayBeReplaced,
    onLateReplica,
    replication,
  });
  const health: NodeHealth = createHealth(foundation, replicas, replication, () => lifecycle.healthChanged());
  cleanup.defer(() => health.stop());
  cleanup.defer(() => replicas.stop());
  // A Connect worker marks its topics after it has created them.
  cleanup.defer(
    config.onTopicChange((topic) => {
      if (topic === null || !holdsPasswords(topic)) return;
      for (const { log } of replicas.all()) if (log.topic === topic) protectLog(log);
    }),
  );
  const loading = new DirectoryLoading(directories.all, loggingAs("storage", ports).logger);
  cleanup.defer(() => loading.idle());
  const logReporter = new LogReporter(nodeId, (...asked) => replicas.logEnd(...asked));
  const lifecycle: Lifecycle = createLifecycle(foundation, loading, health, logReporter);
  const registrar = createRegistrar(foundation);
  const assignments: DirectoryAssignments = createAssignments(foundation, lifecycle, replicas);
  cleanup.defer(() => {
    registrar.stop();
    assignments.stop();
    proposals.stop();
  });
  return { loading, health, lifecycle, logReporter, registrar, replicas, assignments };
}

function createCoordinators(
  foundation: Foundation,
  { replicas, lifecycle }: Partitions,
  produceDeadLetters: ShareStateParts["produce"],
): Coordinators {
  const { peerPorts, config, identity, metadata } = foundation;
  const { publisher } = metadata;
  const image = (): MetadataImage => publisher.image;
  const writer = new LocalPartitions(replicas, image);
  const partsOf = (component: Component) => ({
    ports: loggingAs(component, { ...peerPorts, clock: foundation.clusterClock }),
    config,
    writer,
    publisher,
  });
  const producerIds = createProducerIds(foundation, lifecycle);
  const autoTopics = new AutoTopicCreation(config, metadata.channel, peerPorts.logger, peerPorts.clock);
  const transactions = createTransactions({ ...partsOf("transactions"), services: { image, producerIds } });
  const verifier = transactionVerifier({
    ...partsOf("transactions"),
    identity,
    image,
    onImage: (run) => publisher.subscribe(({ after }) => run(after)),
    partitionFor: (transactionalId) => transactions.coordinator.partitionFor(transactionalId),
  });
  const shareStates = createShareStates({
    ...partsOf("share"),
    services: { image, replicas, autoTopics, controller: metadata.channel },
    produce: produceDeadLetters,
  });
  const groups = createGroups({ ...partsOf("groups"), persister: shareStates.persister });
  return { producerIds, autoTopics, verifier, transactions, shareStates, groups };
}

function createServices(
  foundation: Foundation,
  { replicas, health, lifecycle }: Partitions,
  coordinators: Coordinators,
): Omit<Services, "schemas" | "apis"> {
  const { ports, config, identity, metadata } = foundation;
  const { clock, random, logger } = ports;
  const { raft, publisher } = metadata;
  const hasJoined = config.static.zooKeeper !== null && !config.static.isStandalone;
  const channel = hasJoined ? withTopicDefaults(metadata.channel, config) : metadata.channel;
  const { producerIds, autoTopics, verifier, transactions, shareStates, groups } = coordinators;
  const image = (): MetadataImage => publisher.image;
  return {
    clock,
    clusterClock: foundation.clusterClock,
    random,
    logger,
    nodeId: identity.nodeId,
    clusterId: identity.clusterId,
    startThread: ports.work.startThread,
    config,
    authorizer: metadata.authorizer,
    tokenSecrets: tokenSecrets(config),
    audit: foundation.audit,
    certificates: () => foundation.certificates.status(),
    image,
    kraftVersion: () => raft.describe().kraftVersion,
    quorum: () => raft.describe(),
    controllerId: () => publisher.leaderId,
    reachesController: () => raft.hasLiveLeader,
    whenControllerKnown: () => publisher.whenLeaderKnown(),
    whenMetadataIsCurrent: metadata.whenCurrent,
    raftReplica: raft,
    raftTraffic: metadata.peers.raftTraffic,
    controllerTimes: metadata.controller.times,
    raft: raft.server,
    raftVoters: raft.voterRequests,
    controller: channel,
    brokerWatch: metadata.brokerWatch,
    mutations: metadata.mutations,
    elections: metadata.elections,
    lifecycle,
    replicas,
    health,
    fetchSessions: new FetchSessions(clock, random, () => config.get("max.incremental.fetch.session.cache.slots")),
    verifier,
    producerIds,
    groups,
    transactions: transactions.coordinator,
    shareState: shareStates.coordinator,
    sharePersister: shareStates.persister,
    ...shareStates.led,
    autoTopics,
    internalTopics: new InternalTopicCreation(config, channel, clock),
    ...quotaParts(clock, config, image),
    requestMetrics: new RequestMetrics(config.static.metricsListener !== null),
  };
}

/** Metadata listeners run one after the other, in subscription order. */
function followMetadata({ ports, config, identity: { nodeId }, metadata }: Foundation, node: Components): void {
  const { publisher } = metadata;
  const { loading, replicas, groups, transactions, shareStates, lifecycle, registrar, assignments } = node;
  const ownConfig = (image: MetadataImage) => configOf(image, configResourceTypes.broker, String(nodeId));
  publisher.subscribe(({ before, after, changedConfigs }) => {
    config.apply((type, name) => configOf(after, type, name), changedConfigs);
    if (ownConfig(after) !== ownConfig(before)) config.written(); // also where the same values were written again
  });
  metadata.onControllerLost(() => lifecycle.controllerLost());
  for (const each of [registrar, lifecycle]) publisher.subscribe((changes) => each.changed(changes));
  if (metadata.authorizer !== null) publisher.subscribe(reportIgnoredDenials(loggingAs("security", ports).logger));
  publisher.subscribe(() => loading.begin());
  // The metadata may still assign partitions to this id, if the node was a broker too. Their logs stay as they are.
  if (!config.static.isBroker) return;
  publisher.subscribe((changes) => replicas.apply(changes));
  publisher.subscribe((changes) => {
    if (node.logReporter.changed(changes)) lifecycle.logsWanted();
  });
  publisher.subscribe((changes) => followImage(groups, nodeId, changes));
  for (const each of [transactions, shareStates, assignments]) publisher.subscribe((changes) => each.changed(changes));
}

/** Repeats the metadata change for the listeners that come after the replicas, and needed this one. */
function followLateReplica(
  { identity, metadata }: Foundation,
  node: Components,
  name: string,
  partition: number,
): void {
  const { image } = metadata.publisher;
  const topic = image.topicsByName.get(name);
  if (topic === undefined) return;
  const changedTopics = [{ before: topic, after: topic, partitions: [partition] }];
  const changes = { ...changesBetween(image, image), changedTopics };
  followImage(node.groups, identity.nodeId, changes);
  for (const each of [node.transactions, node.shareStates, node.assignments]) each.changed(changes);
}

function followDirectoryFailures({ directories, identity, onFatal }: Foundation, node: Components): void {
  directories.failures.handle((directory, error) => {
    node.replicas.directoryFailed(directory);
    for (const { path, id } of identity.directories) if (path === directory.path) node.lifecycle.directoryFailed(id);
    if (directories.all.every(({ offline }) => offline !== null)) onFatal(error);
  });
}
