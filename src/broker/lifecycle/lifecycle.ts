/**
 * The broker's lifecycle in the cluster: registration, heartbeats, unfencing and controlled shutdown. As Kafka's
 * BrokerLifecycleManager, but a state change sends the next request at once.
 */

import { assert } from "../../../base/assert.ts";
import type { Cancel, Clock, Logger, Random } from "../../../base/ports.ts";
import { randomUuid } from "../../../base/uuid.ts";
import { errorName, KafkaError } from "../../../protocol/errors.ts";
import { BrokerHeartbeat, type BrokerHeartbeatResponse } from "../../../protocol/generated/broker-heartbeat.ts";
import { BrokerRegistration } from "../../../protocol/generated/broker-registration.ts";
import { addressConflict } from "../metadata/address-conflict.ts";
import { type HealthReport, healthRecordsIn } from "../metadata/broker-health.ts";
import type { ImageChanges } from "../metadata/changes.ts";
import { type ControllerChannel, ownContext } from "../metadata/controller/channel.ts";
import { HeartbeatWithHealth } from "../metadata/controller/heartbeat-message.ts";
import type { ClusterTime } from "../metadata/controller/node-clocks.ts";
import { supports } from "../metadata/features.ts";
import type { Endpoint, MetadataImage, VersionRange } from "../metadata/image.ts";
import type { PinKeeper } from "./health/pin-keeper.ts";
import type { LogReporter } from "./log-reporter.ts";

export type BrokerCondition = "starting" | "recovery" | "running" | "pendingControlledShutdown" | "shuttingDown";

/** The part of this node's metadata that the lifecycle needs. */
export interface AppliedMetadata {
  readonly appliedOffset: number;
  readonly image: MetadataImage;
  /** Resolves when the published image satisfies the predicate. */
  whenImage(holds: (image: MetadataImage) => boolean): Promise<void>;
}

export interface LifecycleOptions {
  readonly nodeId: number;
  readonly clusterId: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Need not wait for this node to apply the resulting records: slow metadata replay must not delay heartbeats. */
  readonly channel: ControllerChannel;
  readonly metadata: AppliedMetadata;
  /** Whether the quorum leader is responding. */
  readonly hasController: () => boolean;
  /** Whether this node also has the controller role. */
  readonly isController: boolean;
  /** The advertised listeners, with the ports that were bound. */
  readonly listeners: readonly Endpoint[];
  readonly features: ReadonlyMap<string, VersionRange>;
  readonly rack: string | null;
  /** The ids of the log directories. */
  readonly directories: readonly string[];
  /** Null if the finalized features do not support cordoning: the active controller may be of an earlier release. */
  readonly cordonedDirectories: () => readonly string[] | null;
  /** The faults of this broker's disks and links; null if there are none to report. */
  readonly health?: () => HealthReport | null;
  readonly pins?: Pick<PinKeeper, "unrecorded" | "responded">;
  readonly logs?: Pick<LogReporter, "next" | "isInPass">;
  /** Gets the time of each heartbeat response. Without it, heartbeats do not have this node's time. */
  readonly onClusterTime?: (clusterTime: ClusterTime | undefined) => void;
  /** Whether this node's clock has not been compared with another yet, although another node seems to run. */
  readonly awaitsClusterTime?: () => boolean;
  /** From `.kafka_cleanshutdown`; -1 after an unclean shutdown. */
  readonly previousBrokerEpoch: number;
  /** `broker.heartbeat.interval.ms` */
  readonly heartbeatIntervalMs: number;
  /** `initial.broker.registration.timeout.ms` */
  readonly registrationTimeoutMs: number;
  /** While this holds, and for one more timeout, a broker that cannot register does not give up. */
  readonly awaitsQuorum?: () => boolean;
  /** `log.dir.failure.timeout.ms` */
  readonly directoryFailureTimeoutMs: number;
  /** Resolves when this node has loaded its partitions and may serve. */
  readonly ready: Promise<void>;
  /** Called on an error that must stop the node. */
  readonly onFatal: (error: unknown) => void;
}

/** The heartbeat interval while a state change is expected at any moment. */
const FAST_HEARTBEAT_MS = 10;
/**
 * A broker that is also the active controller stays fenced until a second clock is known, or it would stamp and check
 * records by a clock that may be wrong. It waits for a little more than another broker's heartbeat interval.
 */
const TIME_WAIT = { intervalMs: 50, heartbeats: 50 };
/** The longest interval while there is a health report, which the controller acts on only once it is repeated. */
const REPORTING_HEARTBEAT_MS = 500;
/**
 * How long a controlled shutdown waits without an active controller, as when the rest of the cluster has already
 * stopped. A controller node has detected the leader's loss by then, and waits only for an election. A broker-only node
 * must first discover the new leader if the old leader's host is unreachable.
 */
const WITHOUT_CONTROLLER_MS = { controller: 2_000, broker: 8_000 };

export class Lifecycle {
  readonly incarnationId: string;
  private readonly options: LifecycleOptions;
  private current: BrokerCondition = "starting";
  private epoch = -1;
  private ready = false;
  private registered = false;
  private heartbeatsWithoutTime = 0;
  private inFlight = false;
  private sendsAgainAtOnce = false;
  private healthRecords: ReadonlyMap<number, unknown> | null = null;
  private cancelNext: Cancel = () => {};
  private cancelTimeout: Cancel = () => {};
  /** The failed directories, each with the cancel function of its `log.dir.failure.timeout.ms` timer. */
  private readonly offlineDirectories = new Map<string, Cancel>();
  private readonly running = Promise.withResolvers<void>();
  private readonly shutdownAllowed = Promise.withResolvers<void>();

  constructor(options: LifecycleOptions) {
    this.options = options;
    this.incarnationId = randomUuid(options.random);
  }

  get condition(): BrokerCondition {
    return this.current;
  }

  private get isInControlledShutdown(): boolean {
    return this.current === "pendingControlledShutdown";
  }

  /** The epoch of the current registration; -1 before the first. */
  get brokerEpoch(): number {
    return this.epoch;
  }

  /** Registers at once. Resolves when the controller has unfenced this broker and this node's image shows it. */
  start(): Promise<void> {
    const { clock, ready, registrationTimeoutMs, awaitsQuorum = () => false, onFatal } = this.options;
    const startTimeout = (): void => {
      const beganWithoutQuorum = awaitsQuorum();
      this.cancelTimeout = clock.after(registrationTimeoutMs, () => {
        if (this.registered || this.current === "shuttingDown") return;
        if (beganWithoutQuorum || awaitsQuorum()) startTimeout();
        else onFatal(new Error("Shutting down because we were unable to register with the controller quorum."));
      });
    };
    startTimeout();
    ready.then(() => {
      this.ready = true;
      if (this.registered) this.sendNext();
    }, onFatal);
    this.sendNext();
    return this.running.promise;
  }

  /**
   * Asks the controller to move this broker's leaderships. Resolves when the controller allows the shutdown, after
   * `timeoutMs`, or if there is no active controller.
   */
  async controlledShutdown(timeoutMs: number): Promise<void> {
    if (this.current === "running") {
      const { clock, logger } = this.options;
      this.current = "pendingControlledShutdown";
      logger.info("Beginning controlled shutdown");
      const cancel = clock.after(timeoutMs, () => this.shutdownAllowed.resolve());
      this.sendNext();
      this.skipShutdownWithoutController(0);
      await this.shutdownAllowed.promise;
      cancel();
    }
    this.stop();
  }

  private skipShutdownWithoutController(elapsedMs: number): void {
    const { clock, logger, hasController, isController } = this.options;
    if (this.current !== "pendingControlledShutdown") return;
    const timeoutMs = WITHOUT_CONTROLLER_MS[isController ? "controller" : "broker"];
    if (elapsedMs >= timeoutMs) {
      logger.info("Skipping controlled shutdown: no active controller");
      this.shutdownAllowed.resolve();
      return;
    }
    const checkIntervalMs = timeoutMs / 10;
    clock.after(checkIntervalMs, () =>
      this.skipShutdownWithoutController(hasController() ? 0 : elapsedMs + checkIntervalMs),
    );
  }

  /** Stops all requests to the controller. Any remaining leaderships move only when the broker's session expires. */
  stop(): void {
    this.current = "shuttingDown";
    this.cancelNext();
    this.cancelTimeout();
    for (const cancel of this.offlineDirectories.values()) cancel();
    this.shutdownAllowed.resolve();
  }

  /**
   * Reports a failed log directory, so that the controller elects new leaders for its partitions. They are unavailable
   * until then, so the broker shuts down if it cannot report the failure in time. A broker that is not registered yet
   * omits the directory from its registration.
   */
  directoryFailed(id: string): void {
    const { clock, directoryFailureTimeoutMs, onFatal } = this.options;
    if (!this.registered) {
      this.offlineDirectories.set(id, () => {});
      return;
    }
    const onTimeout = () => {
      onFatal(new Error(`Shutting down because couldn't communicate offline log dir ${id} with controllers`));
    };
    this.offlineDirectories.set(id, clock.after(directoryFailureTimeoutMs, onTimeout));
    this.sendNext();
  }

  /** `cordoned.log.dirs` changed. */
  directoriesCordoned(): void {
    if (this.registered) this.sendNext();
  }

  /** The health of this broker or of another has changed. */
  healthChanged(): void {
    if (this.registered) this.sendNext();
  }

  /** A partition without a leader has changed, so the controller may need the end of its log. */
  logsWanted(): void {
    if (this.registered) this.sendNext();
  }

  /** The quorum leader has changed or its connection has closed: sends a heartbeat at once. */
  controllerLost(): void {
    if (this.registered) this.sendNext();
  }

  /**
   * The metadata listener. A registration from before metadata.version 3.7-IV2 has no log directories (KIP-858), so the
   * broker registers again after that upgrade. As Kafka's BrokerRegistrationTracker.
   */
  changed({ after }: Pick<ImageChanges, "after">): void {
    const { nodeId, directories } = this.options;
    // A broker with a fault hands over only to those that have sent a heartbeat since.
    const records = healthRecordsIn(after);
    if (records !== this.healthRecords && records.size > 0) this.healthChanged();
    this.healthRecords = records;
    if (
      !this.registered ||
      this.isInControlledShutdown ||
      !supports.directoryAssignment(after.features.metadataVersion ?? 0)
    )
      return;
    const own = after.brokers.get(nodeId);
    const hasOnline = directories.some((id) => !this.offlineDirectories.has(id));
    if (own === undefined || own.epoch !== this.epoch || own.directories.length > 0 || !hasOnline) return;
    this.registered = false;
    this.sendNext();
  }

  /** Sends a registration or a heartbeat. If one is in flight, the next is sent as soon as it succeeds. */
  private sendNext(): void {
    if (this.current === "shuttingDown") return;
    if (this.inFlight) {
      this.sendsAgainAtOnce = true;
      return;
    }
    if (this.isInControlledShutdown && !this.registered) {
      this.stop(); // an unregistered broker needs no controlled shutdown
      return;
    }
    this.cancelNext();
    this.inFlight = true;
    const { registered } = this;
    const sent = registered ? this.heartbeat() : this.register();
    sent.then(
      (delayMs) => this.scheduleNext(delayMs),
      (error) => {
        this.sendsAgainAtOnce = false; // always back off after a failure
        if (!(error instanceof KafkaError)) this.options.onFatal(error);
        else this.handleError(error, registered);
        this.scheduleNext(this.options.heartbeatIntervalMs);
      },
    );
  }

  private handleError({ error, message }: KafkaError, registered: boolean): void {
    const { logger, nodeId } = this.options;
    if (error === "NOT_CONTROLLER")
      logger.warn(`Broker ${nodeId} cannot register or heartbeat: there is no active controller`);
    else if (error === "STALE_BROKER_EPOCH") this.handleStaleEpoch();
    else if (registered) logger.warn(`Heartbeat of broker ${nodeId} failed with ${error}: ${message}`);
    else logger.warn(`Unable to register broker ${nodeId} because the controller returned error ${error}`);
    if (error === "INVALID_REGISTRATION") {
      const conflict = addressConflict(this.options.metadata.image, nodeId, this.options.listeners);
      if (conflict !== null) logger.error(conflict);
    }
    // The only controller's disk is full, so it cannot record the shutdown or elect new leaders.
    if (this.isInControlledShutdown && error === "KAFKA_STORAGE_ERROR") this.stop();
  }

  /**
   * The broker was unregistered, another process has taken its id, or a delayed registration of an earlier process has
   * arrived. Only a new registration can tell these apart. A broker that is shutting down does not register again,
   * because the registration would outlive it.
   */
  private handleStaleEpoch(): void {
    const { logger, nodeId } = this.options;
    logger.warn(`Broker ${nodeId} is no longer registered${this.isInControlledShutdown ? "" : "; registering again"}`);
    this.registered = false;
    if (this.isInControlledShutdown) this.stop();
  }

  private scheduleNext(delayMs: number): void {
    this.inFlight = false;
    if (this.current === "shuttingDown") return;
    const afterMs = this.sendsAgainAtOnce ? 0 : delayMs;
    this.sendsAgainAtOnce = false;
    if (afterMs === 0) this.sendNext();
    else this.cancelNext = this.options.clock.after(afterMs, () => this.sendNext());
  }

  private async register(): Promise<number> {
    const { nodeId, clusterId, channel, listeners, features, rack, directories, logger } = this.options;
    const request = {
      brokerId: nodeId,
      clusterId,
      incarnationId: this.incarnationId,
      listeners: listeners.map(({ name, host, port, securityProtocol }) => ({ name, host, port, securityProtocol })),
      features: [...features].map(([name, { min, max }]) => {
        return { name, minSupportedVersion: min, maxSupportedVersion: max };
      }),
      rack,
      isMigratingZkBroker: false,
      logDirs: [...directories].filter((id) => !this.offlineDirectories.has(id)),
      previousBrokerEpoch: this.options.previousBrokerEpoch,
    };
    const version = BrokerRegistration.versions[1];
    const { errorCode, brokerEpoch } = await channel.send(BrokerRegistration, request, ownContext(version));
    throwIfError(errorCode);
    assert(brokerEpoch >= this.epoch, "the broker epoch never decreases");
    this.epoch = brokerEpoch;
    this.registered = true;
    this.cancelTimeout();
    logger.info(
      `Successfully registered broker ${nodeId} with broker epoch ${brokerEpoch}, incarnation ${this.incarnationId}`,
    );
    return 0;
  }

  private async heartbeat(): Promise<number> {
    const { nodeId, channel, metadata, cordonedDirectories } = this.options;
    const caughtUp = metadata.appliedOffset >= this.epoch;
    const cordoned = caughtUp ? cordonedDirectories() : null;
    const health = this.options.health?.() ?? null;
    const pins = this.options.pins?.unrecorded ?? null;
    const logs = this.current === "running" ? (this.options.logs?.next() ?? []) : [];
    const request = {
      brokerId: nodeId,
      brokerEpoch: this.epoch,
      currentMetadataOffset: metadata.appliedOffset,
      // As in Apache, the first heartbeat only reports the metadata offset and the cordoned directories.
      wantFence: !this.ready || this.current === "starting",
      wantShutDown: this.current === "pendingControlledShutdown",
      offlineLogDirs: [...this.offlineDirectories.keys()],
      // A broker does not know its dynamic settings until it has caught up.
      cordonedLogDirs: cordoned === null ? null : [...cordoned],
      ...(health === null ? {} : { health }),
      ...(pins === null ? {} : { pins }),
      ...(logs.length === 0 ? {} : { logs }),
      ...(this.options.onClusterTime === undefined ? {} : { nowMs: this.options.clock.nowMs() }),
    };
    const version = BrokerHeartbeat.versions[1];
    const response = await channel.send(HeartbeatWithHealth, request, ownContext(version));
    throwIfError(response.errorCode);
    this.options.onClusterTime?.(response.clusterTime);
    if (pins !== null) this.options.pins?.responded(response.knowsPins === true);
    for (const id of request.offlineLogDirs) this.offlineDirectories.get(id)?.();
    const delayMs = this.handleHeartbeatResponse(response);
    if (logs.length > 0 && this.options.logs?.isInPass === true) return 0;
    return health === null ? delayMs : Math.min(delayMs, REPORTING_HEARTBEAT_MS);
  }

  /** Handles a heartbeat response, and returns the delay until the next heartbeat. */
  private handleHeartbeatResponse({ isCaughtUp, isFenced, shouldShutDown }: BrokerHeartbeatResponse): number {
    const { heartbeatIntervalMs, logger, nodeId, metadata } = this.options;
    if (this.current === "pendingControlledShutdown") {
      if (!shouldShutDown) return FAST_HEARTBEAT_MS;
      this.stop();
      return 0;
    }
    if (this.current === "starting") {
      if (!isCaughtUp) return this.ready ? FAST_HEARTBEAT_MS : heartbeatIntervalMs; // ready triggers a heartbeat
      if (this.options.awaitsClusterTime?.() === true && ++this.heartbeatsWithoutTime < TIME_WAIT.heartbeats) {
        return TIME_WAIT.intervalMs;
      }
      this.current = "recovery";
      logger.info(`Broker ${nodeId} has caught up. Transitioning from STARTING to RECOVERY.`);
      return this.ready ? 0 : heartbeatIntervalMs;
    }
    if (this.current === "recovery" && !isFenced) {
      this.current = "running";
      logger.info(`Broker ${nodeId} has been unfenced. Transitioning from RECOVERY to RUNNING.`);
      this.running.resolve(metadata.whenImage((image) => image.brokers.get(nodeId)?.fenced === false));
    }
    return heartbeatIntervalMs;
  }
}

function throwIfError(errorCode: number): void {
  if (errorCode !== 0) throw new KafkaError(errorName(errorCode), "rejected by the controller");
}
