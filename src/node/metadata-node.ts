/**
 * The metadata side of one node: its raft, its controller and its published image. Broker and controller parts share
 * this raft and nothing else.
 */

import type { Clock, Net, Ports } from "../../base/ports.ts";
import { ZERO_UUID } from "../../base/uuid.ts";
import { AlterConfigs } from "../../protocol/generated/alter-configs.ts";
import { AlterUserScramCredentials } from "../../protocol/generated/alter-user-scram-credentials.ts";
import { CreateDelegationToken } from "../../protocol/generated/create-delegation-token.ts";
import { ExpireDelegationToken } from "../../protocol/generated/expire-delegation-token.ts";
import { IncrementalAlterConfigs } from "../../protocol/generated/incremental-alter-configs.ts";
import { RenewDelegationToken } from "../../protocol/generated/renew-delegation-token.ts";
import { AlterMirrorMetadata } from "../../protocol/own/messages/mirrors.ts";
import { RECOVERY_POINTS_FILE, readOffsets } from "../../storage/files/checkpoint.ts";
import { LogDamaged } from "../../storage/log/recover.ts";
import { LOCK_FILE } from "../../storage/log-dir/log-dir.ts";
import { isCorruption } from "../../storage/segment/corrupt-file.ts";
import { apiByKey } from "../broker/apis/registry.ts";
import { ingressSettings } from "../broker/config/ingress.ts";
import type { LiveConfig } from "../broker/config/live.ts";
import type { Identity } from "../broker/identity/identity.ts";
import { META_PROPERTIES_FILE } from "../broker/identity/meta-properties.ts";
import { QuorumPeers } from "../broker/internode/quorum-peers.ts";
import { awaitCurrentMetadata, awaitHighWatermark } from "../broker/internode/read-index.ts";
import type { ControllerGuard } from "../broker/metadata/controller/access.ts";
import { fenceStaleBroker } from "../broker/metadata/controller/broker-heartbeat.ts";
import { BrokerWatch } from "../broker/metadata/controller/broker-watch.ts";
import type { ControllerChannel } from "../broker/metadata/controller/channel.ts";
import { configRules } from "../broker/metadata/controller/config-rules.ts";
import { alterConfigs, type ConfigsView, incrementalAlterConfigs } from "../broker/metadata/controller/configs.ts";
import {
  createToken,
  expireToken,
  removeExpiredTokens,
  renewToken,
  type TokenRules,
} from "../broker/metadata/controller/delegation-tokens.ts";
import { balanceLeaders, electUncleanLeaders } from "../broker/metadata/controller/leader-balance.ts";
import { LocalChannel } from "../broker/metadata/controller/local-channel.ts";
import { metadataOperations, type Operations } from "../broker/metadata/controller/operations.ts";
import { QuorumChannel } from "../broker/metadata/controller/quorum-channel.ts";
import {
  type ControllerCall,
  type PeriodicTask,
  QuorumController,
} from "../broker/metadata/controller/quorum-controller.ts";
import { result } from "../broker/metadata/controller/result.ts";
import { alterScramCredentials } from "../broker/metadata/controller/scram-credentials.ts";
import type { ControllerState } from "../broker/metadata/controller/state.ts";
import { ElectionCounts } from "../broker/metadata/election-counts.ts";
import { machinesIn } from "../broker/metadata/machines.ts";
import { MetadataPublisher } from "../broker/metadata/publisher.ts";
import type { ControllerMutations } from "../broker/quota/controller-mutations.ts";
import type { HostAndPort } from "../broker/raft/driver/host.ts";
import type { RaftListener } from "../broker/raft/driver/listeners.ts";
import { METADATA_TOPIC, RaftDriver } from "../broker/raft/driver.ts";
import type { Endpoint, VoterSet } from "../broker/raft/state.ts";
import { isVoter } from "../broker/raft/voters.ts";
import type { Authorizer } from "../broker/security/acl/authorizer.ts";
import { probe } from "../client/network/probe.ts";
import type { AuditTrail } from "../common/audit/trail.ts";
import { scramKeys } from "../common/security/sasl/scram-keys.ts";
import { alterMirrorMetadata } from "../services/mirror/controller.ts";
import { writeTrust } from "../services/trust/controller.ts";
import { WriteTrust } from "../services/trust/messages.ts";
import { controllerGuard, createAuthorizer, tokenSecrets } from "./access.ts";
import { loggingAs } from "./components.ts";
import { controllerMutations, mutationQuotas } from "./quotas.ts";
import { controllerSettings, controllerTimes, raftSettings, snapshotSettings } from "./settings.ts";
import { withStopNotice } from "./stop-notice.ts";

export interface MetadataNode {
  readonly raft: RaftDriver;
  readonly peers: QuorumPeers;
  readonly controller: QuorumController;
  readonly publisher: MetadataPublisher;
  /** Responds once this node has applied the result. */
  readonly channel: ControllerChannel;
  /** Does not wait for that: applying a large change must not delay heartbeats. */
  readonly quickChannel: ControllerChannel;
  /** See `Services.whenMetadataIsCurrent`. */
  readonly whenCurrent: () => Promise<void>;
  readonly brokerWatch: BrokerWatch;
  readonly mutations: ControllerMutations;
  readonly elections: ElectionCounts;
  /** Null without `authorizer.class.name`. */
  readonly authorizer: Authorizer | null;
  /** Calls back when the active controller changes, or the connection to it closes. */
  onControllerLost(run: () => void): void;
}

export interface MetadataNodeOptions {
  readonly audit?: AuditTrail;
  readonly ports: Ports;
  /** See `ClusterClock`. */
  readonly heldJumpMs?: () => number;
  /** For connections to controllers, where their listener uses TLS. */
  readonly controllerNet?: Net;
  readonly config: LiveConfig;
  readonly identity: Identity;
  /** Of this node's controller, with the ports that were bound. */
  readonly endpoints: readonly Endpoint[];
  /** Whether a broker has turned the periodic election of preferred leaders off, as it could under ZooKeeper. */
  readonly keepsLeaders?: ((brokerId: number) => boolean) | undefined;
  readonly onFatal: (error: unknown) => void;
}

/** Loads the metadata log; nothing happens before `raft.start()`. */
export async function openMetadata(options: MetadataNodeOptions): Promise<MetadataNode> {
  const { ports, config, identity, onFatal } = options;
  const { clock, logger } = loggingAs("controller", ports);
  const peerPorts = loggingAs("raft", { ...ports, net: options.controllerNet ?? ports.net });
  const peers = new QuorumPeers(peerPorts, config, identity.nodeId);
  const raft = await openRaft(options, peers);
  const publisher = new MetadataPublisher({ clock, log: raft, settings: snapshotSettings(config), onFatal });
  const authorizer = createAuthorizer({ config, ports: loggingAs("security", ports), audit: options.audit, publisher });
  const guard = controllerGuard({ authorizer }, apiByKey);
  const mutations = controllerMutations(clock, config);
  const controller = openController(options, raft, guard, mutations);
  const elections = new ElectionCounts();
  if (config.static.isController) publisher.subscribe((changes) => elections.changed(changes));
  raft.register(controller);
  const [patient, quick] = controllerChannels(options, guard, { raft, peers, controller, publisher });
  const { nodeId } = identity;
  const { proxied = [], routed = [] } = ingressSettings(config.static) ?? {};
  const brokerWatch = new BrokerWatch({
    clock,
    logger,
    nodeId,
    controller,
    probe: (at) => probe(ports.net, clock, at),
    proxiedListeners: new Set([...proxied, ...routed]),
  });
  const listeners: (() => void)[] = [];
  const controllerLost = (): void => {
    for (const run of listeners) run();
  };
  peers.onControllerLost = () => controllerLost();
  const forPublisher: RaftListener = {
    committed: (batches) => publisher.committed(batches),
    snapshot: (snapshot) => publisher.snapshot(snapshot),
    leaderChanged: (changed) => {
      publisher.leaderChanged(changed);
      peers.controllerChanged();
      for (const each of [patient, quick]) each.leaderChanged();
      brokerWatch.leaderChanged(changed.leaderId);
      controllerLost();
    },
  };
  raft.register(forPublisher, true);
  const onControllerLost = (run: () => void): void => void listeners.push(run);
  const channels = { channel: patient, quickChannel: quick };
  return {
    raft,
    peers,
    controller,
    publisher,
    ...channels,
    whenCurrent: () =>
      awaitCurrentMetadata({
        network: peers.network,
        clock,
        reached: (offset) => publisher.reached(offset),
        leader: () => (raft.leader.leaderId === identity.nodeId ? raft.describe().highWatermark : raft.leaderAddress),
        limitMs: config.get("broker.session.timeout.ms"),
      }),
    brokerWatch,
    mutations,
    elections,
    authorizer,
    onControllerLost,
  };
}

async function openRaft(options: MetadataNodeOptions, peers: QuorumPeers): Promise<RaftDriver> {
  const { ports, config, identity, endpoints, onFatal } = options;
  const { clock, random, disk, logger } = loggingAs("raft", ports);
  const directory = identity.metadataDirectory.path;
  const committedOffset = recoveryPointIn(directory, ports);
  const raft = await RaftDriver.open({
    clusterId: identity.clusterId,
    disk,
    clock,
    random,
    logger,
    path: `${directory}/${METADATA_TOPIC}-0`,
    // A broker-only node truncates its copy of the log at a corruption, and fetches the rest again.
    recoveryPoint: config.static.isController ? committedOffset : 0,
    committedOffset,
    scanBytesPerSecond: () => config.get("odradek.scan.bytes.per.second"),
    lockPath: config.static.logDirs.includes(directory) ? null : `${directory}/${LOCK_FILE}`,
    self: { id: identity.nodeId, directoryId: identity.metadataDirectory.id },
    endpoints,
    staticVoters: config.static.quorumVoters.map(({ id, host, port }) => {
      const name = config.static.controllerListenerNames[0] as string;
      return { id, directoryId: ZERO_UUID, endpoints: [{ name, host, port }], kraftVersions: [0, 1] };
    }),
    canBecomeVoter: config.static.isController,
    settings: raftSettings(config),
    listenerName: config.static.controllerListenerNames[0] as string,
    network: peers.network,
    bootstrapServers: config.static.quorumBootstrapServers,
    onFatal: withStopNotice(onFatal, identity.nodeId, peers, { clock, logger }),
  }).catch((failure: unknown) => adviseSalvage(failure, [directory, ...config.static.logDirs]));
  try {
    refuseUnknownQuorum(raft.describe().voters, config, identity);
  } catch (failure) {
    await Promise.allSettled([raft.close()]);
    throw failure;
  }
  return raft;
}

/** A node with peers has set a corrupt log aside by now, so this one is the only controller. */
function adviseSalvage(failure: unknown, directories: readonly string[]): never {
  if (!(failure instanceof Error) || !isCorruption(failure)) throw failure;
  const cause =
    failure instanceof LogDamaged
      ? `${failure.path} is corrupt at byte ${failure.position}`
      : failure.message.replace(/\.$/, "");
  failure.message = `${cause}. To see what can be saved of the metadata, run: odradek salvage --metadata ${[...new Set(directories)].join(",")}`;
  throw failure;
}

type QuorumParts = Pick<MetadataNode, "raft" | "peers" | "controller" | "publisher">;

/** Two channels to the active controller: one waits until this node has applied the result, the other does not. */
function controllerChannels(
  { ports: { clock }, config, identity: { nodeId } }: MetadataNodeOptions,
  guard: ControllerGuard,
  { raft, peers, controller, publisher }: QuorumParts,
): [patient: QuorumChannel, quick: QuorumChannel] {
  const timeoutMs = () => config.get("controller.socket.timeout.ms");
  const leader = () => {
    const { leaderAddress } = raft;
    const { leaderId } = raft.leader;
    return leaderId === null || leaderAddress === null ? null : { nodeId: leaderId, ...leaderAddress };
  };
  const reached = (offset: number) => publisher.reached(offset);
  const shown = (by: HostAndPort) => awaitHighWatermark(by, { network: peers.network, clock, reached });
  const channel = (applied: (offset: number) => Promise<void>, timeoutMs: () => number) => {
    const local = new LocalChannel({ controller, clock, reached: applied, timeoutMs: timeoutMs(), guard });
    return new QuorumChannel({
      nodeId,
      local,
      sendRemote: peers.sendToController,
      awaitPublished: shown,
      leader,
      clock,
      timeoutMs,
    });
  };
  const patient = channel(reached, timeoutMs);
  // A heartbeat that got lost must not cost the session: there is time for another.
  const quickMs = () => Math.min(timeoutMs(), config.get("broker.session.timeout.ms") / 2);
  return [patient, channel(() => Promise.resolve(), quickMs)];
}

/** The checkpointed recovery point; 0 where nothing is known to be fsynced. */
function recoveryPointIn(directory: string, { disk, logger }: Ports): number {
  const path = `${directory}/${RECOVERY_POINTS_FILE}`;
  const points = readOffsets(disk, path);
  if (typeof points !== "string") return points?.get(`${METADATA_TOPIC}-0`) ?? 0;
  logger.warn(
    `Ignoring unreadable checkpoint ${path}; the metadata log is truncated at its first invalid batch: ${points}`,
  );
  return 0;
}

/** A node that knows no voters needs bootstrap servers, and a sole voter must have the voter's directory id. */
function refuseUnknownQuorum(voters: VoterSet, config: LiveConfig, identity: Identity): void {
  const { nodeId, metadataDirectory } = identity;
  const { path, id } = metadataDirectory;
  if (voters.length === 0 && config.static.quorumBootstrapServers.length === 0) {
    throw new Error(
      `${path} names no voters of the quorum: format it with --standalone or set controller.quorum.voters.`,
    );
  }
  const [only, ...others] = voters;
  if (only?.id !== nodeId || others.length > 0 || isVoter(voters, { id: nodeId, directoryId: id })) return;
  throw new Error(
    `${path} is directory ${id} of node ${nodeId}, but the voter of its quorum is node ${nodeId} with directory ` +
      `${only.directoryId}: it is a copy, or its ${META_PROPERTIES_FILE} was made anew.`,
  );
}

function openController(
  options: MetadataNodeOptions,
  raft: RaftDriver,
  guard: ControllerGuard,
  mutations: ControllerMutations,
): QuorumController {
  const { ports, config, identity, onFatal } = options;
  const { clock, random, logger } = loggingAs("controller", ports);
  const rules = configRules(config);
  const tokens = tokenRules(config);
  const inClusterTime = (state: ControllerState, call: ControllerCall): ControllerCall => ({
    ...call,
    nowMs: timeAt(state, clock).latestMs,
  });
  const operations: Operations = new Map([
    ...metadataOperations(),
    [AlterMirrorMetadata.key, alterMirrorMetadata],
    [WriteTrust.key, writeTrust],
    [AlterConfigs.key, (state, request, call) => alterConfigs(settingsView(state, call), request, rules, call.access)],
    [
      IncrementalAlterConfigs.key,
      (state, request, call) => incrementalAlterConfigs(settingsView(state, call), request, rules, call.access),
    ],
    [AlterUserScramCredentials.key, (state, request) => alterScramCredentials(state, request, scramKeys)],
    [
      CreateDelegationToken.key,
      (state, request, call) => createToken(state, request, tokens, inClusterTime(state, call)),
    ],
    [
      RenewDelegationToken.key,
      (state, request, call) => renewToken(state, request, tokens, inClusterTime(state, call)),
    ],
    [
      ExpireDelegationToken.key,
      (state, request, call) => expireToken(state, request, tokens, inClusterTime(state, call)),
    ],
  ]);
  return new QuorumController({
    nodeId: identity.nodeId,
    clusterId: identity.clusterId,
    clock,
    random,
    logger,
    log: raft,
    isVoter: (nodeId) => raft.describe().voters.some(({ id }) => id === nodeId),
    kraftVersion: () => raft.describe().kraftVersion,
    kraftUpgradeError: (level) => raft.validateUpgrade(level),
    upgradeKraftVersion: (epoch, level) => raft.upgradeKraftVersion(epoch, level),
    settings: controllerSettings(config),
    topicConfigs: rules,
    times: controllerTimes(config),
    minInsyncReplicas: config.get("min.insync.replicas"),
    bootstrap: identity.bootstrap,
    guard,
    mutationQuotas: mutationQuotas(mutations),
    operations,
    fenceStale: fenceStaleBroker,
    periodic: [...periodicElections(options), ...tokenExpiry(options, tokens, clock)],
    onFatal,
  });
}

function tokenRules(config: LiveConfig): TokenRules {
  return {
    secrets: tokenSecrets(config),
    lifetimeMsMax: config.get("delegation.token.max.lifetime.ms"),
    renewalMsMax: config.get("delegation.token.expiry.time.ms"),
  };
}

function timeAt({ heartbeats, image }: ControllerState, clock: Clock): { earliestMs: number; latestMs: number } {
  const ownMs = clock.nowMs();
  return clock.isShared === true
    ? { earliestMs: ownMs, latestMs: ownMs }
    : heartbeats.clocks.timeFor(ownMs, clock.ticksMs(), machinesIn(image));
}

/** Tokens that this node knows nothing of are kept as they are. */
function tokenExpiry(
  { config, heldJumpMs }: MetadataNodeOptions,
  { secrets }: TokenRules,
  clock: Clock,
): PeriodicTask[] {
  if (secrets === null) return [];
  const intervalMs = config.get("delegation.token.expiry.check.interval.ms");
  const expiryMs = (state: ControllerState): number => timeAt(state, clock).earliestMs - (heldJumpMs?.() ?? 0);
  return [{ intervalMs, decide: (state) => removeExpiredTokens(state, expiryMs(state)) }];
}

/** This node's own broker forwards requests too, without an Envelope. */
function settingsView({ image, nodeId }: ControllerState, { context }: ControllerCall): ConfigsView {
  return { image, nodeId, isForwarded: context.isForwarded === true || context.listenerKind === "broker" };
}

function periodicElections({ config, keepsLeaders }: MetadataNodeOptions): PeriodicTask[] {
  const decide: PeriodicTask["decide"] = (state) =>
    keepsLeaders && [...state.image.brokers.keys()].some(keepsLeaders) ? result([], false) : balanceLeaders(state);
  const balanceMs = config.get("leader.imbalance.check.interval.seconds") * 1_000;
  const balance = config.get("auto.leader.rebalance.enable") ? [{ intervalMs: balanceMs, decide }] : [];
  const uncleanMs = config.get("unclean.leader.election.interval.ms");
  return [...balance, { intervalMs: uncleanMs, decide: electUncleanLeaders }];
}
