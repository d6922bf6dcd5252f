/**
 * What a node knows of its own directories, its links to leaders and its peers (ADR 46). It logs faults, and builds the
 * report that heartbeats carry to the controller. The controller decides what moves.
 */

import type { Cancel, Clock, Logger } from "../../../../base/ports.ts";
import { DiskError } from "../../../../base/ports.ts";
import type { LogDirectory } from "../../../../storage/log-dir/log-dir.ts";
import type { ScramLogin } from "../../config/sasl.ts";
import { type DirectoryState, type HealthReport, hasLateDisk, type LinkState } from "../../metadata/broker-health.ts";
import type { MetadataImage } from "../../metadata/image.ts";
import { countIndependent } from "../../metadata/machines.ts";
import type { FetchProgress } from "../../partition/follower/fetcher.ts";
import type { LeaderChannel } from "../../partition/follower/fetcher-options.ts";
import { CoordinatorCheck, type CoordinatorCheckOptions } from "./coordinator-check.ts";
import type { DiskWatch } from "./disk-watch.ts";
import { diskFaultCauses, STALE_LOGIN_FIX } from "./faults.ts";
import { HoldOff } from "./hold-off.ts";
import { LinkWatch } from "./link-watch.ts";
import { watchLogins } from "./login-watch.ts";
import { PeerWatch, SILENT_MS } from "./peer-watch.ts";
import { PinKeeper } from "./pin-keeper.ts";
import { TICK_MS, ticksIn } from "./ticks.ts";

/** A leader without a controller is cut off once its followers have been silent for this long. */
const CUT_OFF_MS = 2_000;
/** After a pause, a node has the metadata that it missed within this time, even if a fetch must time out first. */
const CATCH_UP_TICKS = ticksIn(5_000);
/** A broker doubts its metadata before its peers can have found it silent, even if its ticks come just after theirs. */
const DOUBT_MS = SILENT_MS - 2 * TICK_MS;

export interface WatchedDirectory {
  readonly path: string;
  /** Null if the directory failed before its id was read. */
  readonly id: string | null;
  readonly watch: DiskWatch;
  /** @throws DiskError */
  readonly space: () => { readonly totalBytes: number; readonly usableBytes: number };
  /** Null for a directory that holds only the metadata log. */
  readonly logs: Pick<LogDirectory, "offline" | "reserve"> | null;
}

export interface DirectoryHealth extends WatchedDirectory {
  readonly state: DirectoryState | "healthy";
}

export interface NodeHealthOptions {
  readonly nodeId: number;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly directories: readonly WatchedDirectory[];
  readonly image: () => MetadataImage;
  /** `odradek.step.aside.enable` */
  readonly stepsAside: () => boolean;
  /** `broker.session.timeout.ms` if the operator has raised a timeout for silent brokers, and otherwise null. */
  readonly longTimeoutMs: () => number | null;
  /** `broker.session.timeout.ms` */
  readonly sessionMs: number;
  readonly hasController: () => boolean;
  /** How much of its session a broker has left for certain when it notices that it has lost the controller. */
  readonly sessionLeftMs: number;
  readonly replicasOf: CoordinatorCheckOptions["replicasOf"];
  /** The progress of the fetches from each leader since the last call. */
  readonly pollFetches: () => ReadonlyMap<number, FetchProgress>;
  readonly connect: (brokerId: number) => LeaderChannel | null;
  /** Those with which this node authenticates to others. */
  readonly scramLogins: readonly ScramLogin[];
  /** Called after each tick, with whether `report` or the pins have changed. */
  readonly onTick: (hasChanged: boolean) => void;
}

interface Tracked extends WatchedDirectory {
  readonly holdOff: HoldOff;
  state: DirectoryHealth["state"];
}

export class NodeHealth {
  /** For the next heartbeat. Null if there is nothing to report, or the node may not step aside. */
  report: HealthReport | null = null;
  readonly pins: PinKeeper;
  readonly coordinators: CoordinatorCheck;
  readonly #options: NodeHealthOptions;
  readonly #directories: readonly Tracked[];
  readonly #links: LinkWatch;
  readonly #peers: PeerWatch;
  readonly #findStaleUser: (image: MetadataImage) => string | null;
  #unreachable: readonly number[] = [];
  #loggedStaleUser: string | null = null;
  #tickedMs = Number.POSITIVE_INFINITY;
  #ticksSincePause = Number.POSITIVE_INFINITY;
  #ticksSinceDoubt = Number.POSITIVE_INFINITY;
  #ticksWithoutController = 0;
  /** A shorter pause cannot cost this broker its leaderships. */
  #longPauseMs = SILENT_MS;
  #cancelTimer: Cancel = () => {};

  constructor(options: NodeHealthOptions) {
    this.#options = options;
    this.#directories = options.directories.map((each) => ({ ...each, holdOff: new HoldOff(), state: "healthy" }));
    const stepsAside = (): boolean => options.stepsAside() && options.longTimeoutMs() === null;
    this.pins = new PinKeeper({ ...options, stepsAside });
    this.coordinators = new CoordinatorCheck({ ...options, isInDoubt: () => this.mayLackMetadata });
    this.#links = new LinkWatch(options.connect);
    this.#peers = new PeerWatch(options.nodeId, options.connect);
    this.#findStaleUser = watchLogins(options.scramLogins);
  }

  /** The log directories and that of the metadata log. */
  get directories(): readonly DirectoryHealth[] {
    return this.#directories;
  }

  /** The ids of the brokers that this one has followed, and cannot reach. */
  get unreachable(): readonly number[] {
    return this.#unreachable;
  }

  /** The node's own SCRAM user, if the cluster does not accept its password. A single broker connects to no other. */
  get staleUser(): string | null {
    const image = this.#options.image();
    return image.brokers.size > 1 ? this.#findStaleUser(image) : null;
  }

  /** Whether this node authenticates to other brokers with that user's SCRAM password. */
  logsInAs(user: string): boolean {
    const { image, scramLogins } = this.#options;
    return image().brokers.size > 1 && scramLogins.some((login) => login.user === user);
  }

  /** False if stepping aside is off, or there is no other broker. */
  get mayStepAside(): boolean {
    return this.#options.stepsAside() && this.#options.image().brokers.size > 1;
  }

  /** Whether work in a log directory may have to wait for a long time. */
  get hasBlockedDirectory(): boolean {
    return this.#directories.some(
      ({ logs, watch, state }) => logs !== null && (watch.isWaiting || state === "full" || state === "stalled"),
    );
  }

  /** Whether this broker has just been paused for so long that others may lead its partitions, unknown to it. */
  get mayBeReplaced(): boolean {
    const wasPaused =
      this.#ticksSincePause < CATCH_UP_TICKS || this.#options.clock.ticksMs() - this.#tickedMs >= this.#longPauseMs;
    return wasPaused && this.mayStepAside;
  }

  /**
   * Whether this broker is or just was paused, out of touch with two machines, or without a controller for most of a
   * session. Only then can it have lost a leadership without reading that within milliseconds.
   */
  get mayLackMetadata(): boolean {
    const { clock, image } = this.#options;
    const isInDoubt = this.#ticksSinceDoubt < CATCH_UP_TICKS || clock.ticksMs() - this.#tickedMs >= TICK_MS + DOUBT_MS;
    return isInDoubt && image().brokers.size > 1;
  }

  /** Whether this broker hears neither from the controller nor from any other of these replicas that is unfenced. */
  isCutOffFrom(replicas: readonly number[], forWholeSession: boolean): boolean {
    const { hasController, image, nodeId, longTimeoutMs, sessionMs } = this.#options;
    if (hasController()) return false;
    const limitMs = forWholeSession ? sessionMs : (longTimeoutMs() ?? CUT_OFF_MS);
    const others = replicas.filter((id) => id !== nodeId && image().brokers.get(id)?.fenced === false);
    return others.length > 0 && others.every((id) => this.#peers.waitedMs(id) >= limitMs);
  }

  start(): void {
    this.#cancelTimer = this.#options.clock.after(TICK_MS, () => {
      this.start();
      this.#tick();
    });
  }

  stop(): void {
    this.#cancelTimer();
    this.#links.close();
    this.#peers.close();
    this.#tickedMs = Number.POSITIVE_INFINITY;
  }

  #tick(): void {
    const { image, pollFetches, onTick } = this.#options;
    for (const directory of this.#directories) this.#check(directory);
    this.#links.tick(image(), pollFetches(), this.#peers.patienceTicks);
    this.#watchPeers();
    const links = [...this.#links.states()];
    this.#noteUnreachable(links.flatMap(([id, state]) => (state === "unreachable" ? id : [])));
    this.#noteStaleUser();
    const before = this.report;
    this.report = this.#reportOf(links);
    const hasNewPins = this.pins.tick();
    onTick(hasNewPins || JSON.stringify(this.report) !== JSON.stringify(before));
  }

  #watchPeers(): void {
    const { clock, image, nodeId, longTimeoutMs } = this.#options;
    const nowMs = clock.ticksMs();
    const elapsedMs = nowMs - this.#tickedMs;
    this.#tickedMs = nowMs;
    this.#longPauseMs = Math.max(SILENT_MS, (longTimeoutMs() ?? 0) / 2);
    this.#ticksSincePause = elapsedMs >= this.#longPauseMs ? 0 : this.#ticksSincePause + 1;
    if (this.mayStepAside && image().brokers.get(nodeId)?.fenced === false) {
      const diskWaitMs = Math.max(0, ...this.#directories.map(({ watch }) => watch.oldestWriteMs));
      this.#peers.tick(image(), Math.max(0, elapsedMs - TICK_MS), diskWaitMs);
    } else this.#peers.close();
    this.#noteDoubt(elapsedMs - TICK_MS);
  }

  #noteDoubt(lateMs: number): void {
    const { image, hasController, sessionLeftMs } = this.#options;
    this.#ticksWithoutController = hasController() ? 0 : this.#ticksWithoutController + 1;
    const overdue = [...image().brokers.keys()].filter((id) => this.#peers.waitedMs(id) >= DOUBT_MS);
    const hasCause =
      lateMs >= DOUBT_MS ||
      countIndependent(image(), overdue) >= 2 ||
      this.#ticksWithoutController * TICK_MS > sessionLeftMs;
    this.#ticksSinceDoubt = hasCause ? 0 : this.#ticksSinceDoubt + 1;
  }

  #check(directory: Tracked): void {
    const { watch, holdOff, logs, state: before } = directory;
    watch.tick();
    if (logs !== null && logs.offline !== null) {
      directory.state = "healthy"; // an offline directory has a report of its own (KIP-858)
      return;
    }
    const isAtReserve = logs !== null && isAtItsReserve(logs, watch);
    const fault = isAtReserve && watch.fault !== "stalled" ? "full" : watch.fault;
    holdOff.tick(fault !== null);
    directory.state = fault ?? (holdOff.isHeld ? "recovering" : "healthy");
    if (directory.state === before) return;
    const { logger, nodeId } = this.#options;
    const subject = `${logs === null ? "Metadata log" : "Log"} directory ${directory.path} of node ${nodeId}`;
    // The reserve logs its own lines. Without them, a full disk gets one line, even if some writes fit.
    const isLogged = fault === "full" && (isAtReserve || before === "recovering");
    if (fault !== null && !isLogged) logger.error(`${subject} is ${fault}: ${diskFaultCauses[fault]}`);
    if (directory.state === "healthy") logger.info(`${subject} is healthy again`);
  }

  #noteUnreachable(now: readonly number[]): void {
    const { logger, nodeId } = this.#options;
    for (const id of now) {
      if (this.#unreachable.includes(id)) continue;
      logger.warn(`Broker ${nodeId} cannot reach broker ${id}, which leads some of its partitions`);
    }
    this.#unreachable = now;
  }

  #noteStaleUser(): void {
    const { staleUser } = this;
    if (staleUser !== null && staleUser !== this.#loggedStaleUser) {
      this.#options.logger.error(
        `This node's password for SCRAM user ${staleUser} is not the cluster's: new connections to other nodes will fail. ${STALE_LOGIN_FIX}`,
      );
    }
    this.#loggedStaleUser = staleUser;
  }

  #reportOf(links: readonly (readonly [number, LinkState])[]): HealthReport | null {
    const { image, longTimeoutMs } = this.#options;
    const peers = longTimeoutMs() === null ? [...this.#peers.states()] : [];
    const directories: Record<string, DirectoryState> = {};
    const strained: string[] = [];
    for (const { id, logs, state, watch } of this.#directories) {
      if (id === null || logs === null || logs.offline !== null) continue;
      if (state !== "healthy") directories[id] = state;
      if (watch.isStrained) strained.push(id);
    }
    const isWell = Object.keys(directories).length + strained.length + links.length + peers.length === 0;
    // Apache Kafka and earlier releases are always silent, so only an empty report shows that this disk is better.
    if ((isWell && !hasLateDisk(image())) || !this.mayStepAside) return null;
    return { directories, strained, links: Object.fromEntries(links), peers: Object.fromEntries(peers) };
  }
}

/** Local file systems answer statfs from memory. Others may not, so a disk with a late write is not asked. */
function isAtItsReserve({ reserve }: Pick<LogDirectory, "reserve">, watch: DiskWatch): boolean {
  try {
    if (!watch.isWaiting) reserve.check();
  } catch (error) {
    if (!(error instanceof DiskError)) throw error; // the next write takes a failing directory offline
  }
  return reserve.isFull;
}
