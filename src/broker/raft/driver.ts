/**
 * Performs all I/O of a Raft replica. Events go through `core.step` one at a time, and their effects are performed
 * strictly in order, so a message is sent only after the writes that it relies on are fsynced. The appends of one turn
 * share one fsync. The leader counts toward the majority only for records that it has fsynced.
 */

import { assert, unreachable } from "../../../base/assert.ts";
import type { Cancel } from "../../../base/ports.ts";
import { METADATA_TOPIC_ID } from "../../../base/uuid.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { unlessDiskFull } from "../../../storage/files/disk-full.ts";
import { isUnreadable } from "../../../storage/files/unreadable.ts";
import { Log } from "../../../storage/log/log.ts";
import { CorruptLog } from "../../../storage/segment/corrupt-log.ts";
import { restore, step } from "./core.ts";
import { encodeEntries } from "./driver/batches.ts";
import { RaftClient } from "./driver/client.ts";
import { LogDiskSpace } from "./driver/disk-space.ts";
import { DisklessFetcher } from "./driver/diskless-fetcher.ts";
import { Fetcher } from "./driver/fetcher.ts";
import { Addresses, type HostAndPort, type RaftHost } from "./driver/host.ts";
import { type LeaderAndEpoch, Listeners, type RaftListener } from "./driver/listeners.ts";
import { ownKey, readHistories, reconcile, startLogAt, syncedEnd } from "./driver/load.ts";
import { Membership } from "./driver/membership.ts";
import {
  defaultRaftSettings,
  logSettings,
  type QuorumDescription,
  type RaftOptions,
  type RaftSettings,
} from "./driver/options.ts";
import { electionText, QUORUM_STATE_FILE, readElection, writeElection } from "./driver/quorum-store.ts";
import { MetadataRepair, setAsideCorruptLog } from "./driver/repair.ts";
import { afterRunning } from "./driver/running-timer.ts";
import { METADATA_TOPIC, RaftServer } from "./driver/server.ts";
import { Snapshots } from "./driver/snapshots.ts";
import { RaftStatistics } from "./driver/statistics.ts";
import { VoterRequests } from "./driver/voter-requests.ts";
import { awaitedVoters, RESTART_TIMEOUTS, restartOf } from "./restart.ts";
import type { Effect, Election, OffsetAndEpoch, Progress, RaftEvent, RaftState } from "./state.ts";
import { validateUpgrade } from "./voter-changes.ts";
import { isOnlyVoter, kraftVersionOf, latest, mayCampaign, sameReplica, votersOf } from "./voters.ts";

export { defaultRaftSettings, METADATA_TOPIC, type QuorumDescription, type RaftOptions, type RaftSettings };

type TimerEffect = Extract<
  Effect,
  { readonly do: "armElectionTimer" | "armFetchTimer" | "armCheckQuorumTimer" | "cancelTimer" }
>;

const shortensLog = (effect: Effect): boolean => effect.do === "truncateLog" || effect.do === "startLogAt";

/**
 * Followers lose a silent leader at the same moment, and would split the vote. So their timeouts are spread over this
 * last share of the fetch timeout. An early pre-vote is rejected until a majority has timed out.
 */
const STAGGER_SHARE = 0.05;
const CLEAN_INTERVAL_MS = 60_000;
/** The maximum batch size of KafkaRaftClient. */
const BATCH_BYTES_MAX = 8 << 20;
/** Upper bounds for the framing of a record and for a batch header. */
const RECORD_OVERHEAD_BYTES = 24;
const BATCH_OVERHEAD_BYTES = 61;

export class RaftDriver {
  private readonly options: RaftOptions;
  private readonly log: Log;
  private readonly snapshots: Snapshots;
  private readonly listeners: Listeners;
  private readonly unlock: () => void;
  /** Handles the requests of other replicas. */
  readonly server: RaftServer;
  readonly voterRequests: VoterRequests;
  readonly statistics = new RaftStatistics();
  /**
   * Whether a write to the log's disk is late now. A follower fetches only after its fsync, so a load that delays this
   * disk explains why it has no response, or why a leader gets no fetches.
   */
  hasLateWrite = false;
  private readonly client: RaftClient;
  private readonly membership: Membership;
  private readonly fetcher: Fetcher;
  private readonly diskless: DisklessFetcher;
  private readonly addresses: Addresses;
  private readonly asHost: RaftHost;
  private state: RaftState;
  private readonly diskSpace: LogDiskSpace;
  private readonly effects: Effect[] = [];
  private readonly idle: (() => void)[] = [];
  /**
   * Truncations that the core has decided, and those completed. An fsync that overlaps one must not be reported as
   * durable.
   */
  private readonly truncations = { decided: 0, done: 0 };
  private performing = false;
  /** The asynchronous effect in progress, which blocks the later ones. */
  private effectInProgress: Promise<unknown> = Promise.resolve();
  private syncing = false;
  private syncScheduled = false;
  private announced: LeaderAndEpoch;
  private cancelTimer: Cancel = () => {};
  readonly repair: MetadataRepair;
  private cancelRestartTimer: Cancel = () => {};
  private cancelClean: Cancel = () => {};
  private endQuorumEpochSent: Promise<void> = Promise.resolve();
  private started = false;
  private closed = false;

  /** Loads the log and the election state. The replica is inactive until `start`. */
  static async open(options: RaftOptions): Promise<RaftDriver> {
    const { disk, lockPath } = options;
    const lock = lockPath === null ? null : disk.lock(lockPath);
    if (lock === null && lockPath !== null) throw new Error(`${lockPath} is locked by another process.`);
    const load = (): Promise<RaftDriver> => RaftDriver.load(options, () => lock?.release());
    try {
      return await load().catch((failure: unknown) => setAsideCorruptLog(options, failure).then(load));
    } catch (error) {
      lock?.release();
      throw error;
    }
  }

  private static async load(given: RaftOptions, unlock: () => void): Promise<RaftDriver> {
    const { disk, clock, random, logger, path, settings, onFatal } = given;
    disk.makeDirectory(path);
    disk.makePrivate?.(path); // the log holds passwords and SCRAM keys
    // Also if the directory exists: an interrupted startup may have created it. A vote is durable only if its directory
    // is.
    await disk.syncDirectory(path.slice(0, path.lastIndexOf("/")) || "/");
    const election = readElection(disk, `${path}/${QUORUM_STATE_FILE}`);
    // The checkpoint may still be that of a log that was set aside.
    const isRepairing = election?.formerEnd !== undefined;
    const options = isRepairing ? { ...given, recoveryPoint: 0, committedOffset: 0 } : given;
    const snapshots = new Snapshots(options);
    const log = await Log.open({
      disk,
      clock,
      random,
      logger,
      path,
      topic: METADATA_TOPIC,
      partition: 0,
      settings: logSettings(settings),
      // As in Apache Kafka, every startup recovers the metadata log from its first segment, regardless of checkpoints.
      recoverAll: true,
      // Records below the earliest snapshot count as deleted, even if their segment still exists.
      logStartOffset: snapshots.earliestId?.offset ?? 0,
      recoveryPoint: options.recoveryPoint ?? 0,
      cleanShutdown: false,
      onDiskError: onFatal,
      isBadRange: isUnreadable,
    });
    await reconcile(log, snapshots);
    if (log.topicId === null) log.assignTopicId(METADATA_TOPIC_ID);
    const end = await syncedEnd(log, snapshots);
    const histories = readHistories(log, snapshots, options.staticVoters);
    const self = ownKey(options, histories);
    const state = restore({ self, endpoints: options.endpoints, election, log: end, ...histories });
    const hasPeers = options.canBecomeVoter !== false && (isRepairing || !isOnlyVoter(state));
    const restarted = hasPeers ? { ...state, restart: restartOf(election, end, settings.foundsWithAllVoters) } : state;
    return new RaftDriver(options, log, snapshots, restarted, unlock);
  }

  private constructor(options: RaftOptions, log: Log, snapshots: Snapshots, state: RaftState, unlock: () => void) {
    this.unlock = unlock;
    this.options = options;
    this.log = log;
    this.snapshots = snapshots;
    this.state = state;
    this.repair = new MetadataRepair(options, log, snapshots);
    this.listeners = new Listeners(log, snapshots);
    this.diskSpace = new LogDiskSpace(options);
    this.announced = { leaderId: state.leaderId, epoch: state.epoch };
    const addresses = new Addresses();
    const host = this.host();
    this.server = new RaftServer(host, addresses);
    this.client = new RaftClient(host, addresses);
    this.fetcher = new Fetcher(host, addresses, this.client, options.staticVoters, options.committedOffset);
    this.diskless = new DisklessFetcher(host, addresses, {
      position: () => this.listeners.aheadPosition,
      leader: () => this.leader,
      leaderFound: () => this.deliver(),
      committed: (batches) => this.listeners.deliverAhead(batches),
    });
    this.addresses = addresses;
    this.asHost = host;
    this.voterRequests = new VoterRequests(host, () => this.leaderAddress, this.client);
    this.membership = new Membership(host, this.client, () => this.leaderAddress, this.voterRequests);
  }

  private host(): RaftHost {
    const self = this;
    const { endpoints } = this.options;
    return {
      ...this.options,
      canBecomeVoter: this.options.canBecomeVoter ?? true,
      listenerName: this.options.listenerName ?? endpoints[0]?.name ?? "CONTROLLER",
      log: this.log,
      snapshots: this.snapshots,
      diskSpace: this.diskSpace,
      get state() {
        return self.state;
      },
      get isClosed() {
        return self.closed;
      },
      handle: (event) => this.handle(event),
      whenIdle: (run) => this.whenIdle(run),
    };
  }

  /** Call after registering the listeners. Delivers the current state to them, and starts the election timer. */
  start(): void {
    this.started = true;
    this.deliver();
    this.scheduleClean();
    this.membership.start();
    this.handle({ type: "started" });
    this.repair.scanner.start();
    this.armRestartTimer();
  }

  private armRestartTimer(): void {
    if (this.closed || this.state.restart?.startedEmpty !== false) return;
    const { clock, settings } = this.options;
    const waitMs = RESTART_TIMEOUTS * settings.electionTimeoutMs;
    this.cancelRestartTimer = clock.after(waitMs, () => {
      this.handle({ type: "restartTimeout" });
      this.armRestartTimer();
    });
  }

  /** One listener `mayRunAhead`: it goes on getting committed batches while the local log cannot be written. */
  register(listener: RaftListener, mayRunAhead = false): void {
    this.listeners.add(listener, mayRunAhead);
    this.deliver();
  }

  /** Call periodically, with whether a write to the log's disk is late. */
  setDiskWaiting(isWaiting: boolean): void {
    const isLeading = this.state.role.name === "leader" && !this.performing;
    const isBlocked = isWaiting || this.diskSpace.isFull;
    this.diskless.setRunning(isBlocked && !isLeading && !isOnlyVoter(this.state) && !this.closed);
  }

  /** For a leader whose disk has stalled. It resigns only if the other voters have committed without it. */
  resignIfOutrun(): void {
    const { role, log, epoch } = this.state;
    if (role.name !== "leader" || this.highWatermark <= log.durableOffset) return;
    this.options.logger.warn(`Resigning as the active controller: the disk of ${this.options.path} is stalled`);
    this.resign(epoch);
  }

  /** The latest known leader, which a stalled or full disk may have kept this replica from following. */
  get leader(): LeaderAndEpoch {
    const { announced, diskless } = this;
    const { epoch } = diskless.leader;
    const isLater = epoch > announced.epoch;
    const isMissed = epoch === announced.epoch && announced.leaderId === null && diskless.hasLiveLeader;
    return isLater || isMissed ? diskless.leader : announced;
  }
  /** True if this replica is the leader, or has fetched successfully since its last fetch timeout. */
  get hasLiveLeader(): boolean {
    const { role } = this.state;
    return role.name === "leader" || (role.name === "follower" && role.hasFetched) || this.diskless.hasLiveLeader;
  }
  /** The leader's controller listener; null if the leader or its address is unknown. */
  get leaderAddress(): HostAndPort | null {
    const { leaderId } = this.leader;
    return leaderId === null ? null : this.addresses.ofLeader(this.asHost, leaderId);
  }
  get highWatermark(): number {
    return this.state.highWatermark ?? 0;
  }
  get leaderHighWatermark(): number | null {
    return this.state.leaderHighWatermark;
  }
  /** The offset to checkpoint: everything below it is fsynced and will never be truncated. */
  get recoveryPoint(): number {
    // The final fsync at shutdown does not advance the high watermark, but the only voter's log is never truncated.
    const kept = this.closed && isOnlyVoter(this.state) ? this.log.logEndOffset : this.highWatermark;
    return Math.max(this.options.recoveryPoint ?? 0, Math.min(this.log.recoveryPoint, kept));
  }
  get endOffset(): number {
    return this.state.log.offset;
  }
  /** For the metrics. */
  get currentState(): RaftState {
    return this.state;
  }
  get needsSnapshot(): boolean {
    return this.repair.needsSnapshot;
  }
  get latestSnapshotId(): OffsetAndEpoch | null {
    return this.snapshots.latestId;
  }

  /** Appends one batch and returns its last offset. Listeners receive the batch once it is committed. */
  append(epoch: number, records: readonly Uint8Array[]): number {
    const { role, epoch: current } = this.state;
    if (role.name !== "leader" || current !== epoch || this.closed) {
      throw new KafkaError("NOT_CONTROLLER", "This node is no longer the leader of the metadata quorum.");
    }
    const bytes = records.reduce((sum, { length }) => sum + length + RECORD_OVERHEAD_BYTES, BATCH_OVERHEAD_BYTES);
    if (bytes > Math.min(BATCH_BYTES_MAX, this.options.settings.segmentBytes)) {
      throw new KafkaError("RECORD_LIST_TOO_LARGE");
    }
    if (!this.diskSpace.hasSpaceFor(bytes)) {
      const handsOver = !isOnlyVoter(this.state) && this.diskSpace.tryHandOver();
      const error = handsOver ? "NOT_CONTROLLER" : "KAFKA_STORAGE_ERROR"; // the controller resigns after the first
      throw new KafkaError(error, "The disk of the metadata log is full.");
    }
    this.handle({ type: "append", epoch, records });
    return this.state.log.offset - 1;
  }

  resign(epoch: number): void {
    this.handle({ type: "resign", epoch });
  }

  /** The reason why this kraft.version cannot be finalized, or null if it can. */
  validateUpgrade(level: number): string | null {
    return this.state.role.name === "leader"
      ? validateUpgrade(this.state, level)
      : "This node is not the leader of the metadata quorum.";
  }

  /** Appends the new kraft.version and the voter set. The caller has checked that all voters support it. */
  upgradeKraftVersion(epoch: number, level: number): void {
    this.handle({ type: "upgradeKraftVersion", epoch, level });
  }

  describe(): QuorumDescription {
    const { leaderId, epoch, highWatermark, role, self, log } = this.state;
    const nowMs = this.options.clock.nowMs();
    const voters = votersOf(this.state);
    // A static voter set has no directory ids, not even this node's.
    const key = voters.find((voter) => sameReplica(voter, self)) ?? self;
    const { id, directoryId } = key;
    const times = { lastFetchMs: nowMs, lastCaughtUpMs: nowMs, leaderEndOffset: log.offset };
    const own: Progress = { id, directoryId, endOffset: log.offset, ...times };
    const progress = role.name === "leader" ? [own, ...role.progress] : [];
    const kraftVersion = kraftVersionOf(this.state);
    return { leaderId, epoch, highWatermark, voters, progress, kraftVersion, awaitedVoters: awaitedVoters(this.state) };
  }

  async createSnapshot(
    id: OffsetAndEpoch,
    lastContainedLogTimeMs: number,
    records: Iterable<Uint8Array>,
  ): Promise<void> {
    const committed = Math.max(this.highWatermark, this.listeners.aheadPosition?.offset ?? 0);
    assert(id.offset <= committed, "a snapshot holds only what is committed");
    // A listener that has run ahead gets its snapshot the next time, when the log has caught up.
    if (this.closed || id.offset < this.log.logStartOffset || id.offset > this.highWatermark) return;
    // Use the voter set at the snapshot's end offset, which may not be the latest.
    const { voters, kraftVersion } = this.state;
    await this.snapshots.write(id, {
      lastContainedLogTimeMs,
      kraftVersion: latest(kraftVersion.filter((since) => since.offset < id.offset)).value,
      voters: latest(voters.filter((since) => since.offset < id.offset)).value,
      records,
    });
  }

  /** Resigns, notifies the other voters, and fsyncs and closes the log. */
  async close(): Promise<void> {
    if (this.closed) return;
    this.resign(this.state.epoch);
    await this.endQuorumEpochSent;
    if (this.closed) return;
    this.closed = true;
    this.cancelTimer();
    this.cancelRestartTimer();
    this.cancelClean();
    this.membership.close();
    this.fetcher.close();
    this.diskless.close();
    await this.repair.scanner.stop();
    await this.snapshots.close();
    await this.effectInProgress.catch(() => {}); // a failure was already passed to `onFatal`
    await this.log.close();
    this.unlock();
  }

  private handle(event: RaftEvent): void {
    if (this.closed) return;
    const before = this.state;
    const next = step(before, event);
    this.state = next.state;
    this.statistics.stepped(before, event, next.state, this.options.clock.ticksMs());
    this.truncations.decided += next.effects.filter(shortensLog).length;
    this.effects.push(...next.effects);
    if (this.repair.isUnfinished) this.idle.push(() => this.continueRepair());
    const isAskedAsVoter = event.type === "voteRequest" && event.to.id === this.state.self.id;
    if (isAskedAsVoter && !mayCampaign(this.state)) this.idle.push(() => this.client.replacedVoters.search());
    this.perform();
  }

  private continueRepair(): void {
    try {
      unlessDiskFull(() => this.repair.step(this.state));
    } catch (error) {
      this.options.onFatal(error);
    }
  }

  private whenIdle(run: () => void): void {
    this.idle.push(run);
    this.perform();
  }

  /**
   * Performs effects and then idle callbacks until none are left. An asynchronous effect resumes this when it
   * completes.
   */
  private perform(): void {
    while (!this.performing && !this.closed) {
      if (!this.performAll()) return;
      const run = this.idle.shift();
      if (run === undefined) break;
      run();
    }
    if (!this.performing && this.started && !this.closed) this.fetcher.pump();
  }

  /** Returns false if an effect is still in progress or has failed. */
  private performAll(): boolean {
    this.performing = true;
    for (let effect = this.effects.shift(); effect !== undefined; effect = this.effects.shift()) {
      let waits: Promise<unknown> | undefined;
      try {
        waits = this.performOne(effect);
      } catch (error) {
        this.options.onFatal(error);
        return false;
      }
      if (waits === undefined) continue;
      this.effectInProgress = waits;
      waits.then(
        () => {
          this.performing = false;
          this.perform();
        },
        (error) => this.options.onFatal(error),
      );
      return false;
    }
    this.performing = false;
    return true;
  }

  private persist(election: Election): Promise<void> {
    const { disk, path } = this.options;
    const ids = votersOf(this.state).map((voter) => voter.id);
    const text = electionText(election, kraftVersionOf(this.state), ids);
    return writeElection(disk, `${path}/${QUORUM_STATE_FILE}`, text);
  }

  private performOne(effect: Effect): Promise<unknown> | undefined {
    const { clock } = this.options;
    switch (effect.do) {
      case "persistElection":
        return this.diskSpace.write(
          () => this.persist(effect.election),
          () => this.closed,
          this.log.logEndOffset === 0,
        );
      case "append": {
        const { baseOffset, epoch, entries } = effect;
        assert(this.log.logEndOffset === baseOffset, "the log ends where the core thinks it does");
        const append = (): void => {
          this.log.append(encodeEntries(entries, baseOffset, epoch, clock.nowMs()), "raftLeader");
          this.scheduleSync();
          this.server.wake();
        };
        if (unlessDiskFull(append)) return undefined;
        return this.diskSpace.write(
          async () => append(),
          () => this.closed,
        );
      }
      case "truncateLog":
        return this.log.truncateTo(effect.endOffset).then(() => this.truncated());
      case "startLogAt":
        return startLogAt(effect.offset, this.log, this.snapshots).then(() => this.truncated());
      case "send":
        if (effect.message.type === "voteReply") this.server.voteReplied(effect.message);
        else this.client.requestVote(effect.to, effect.message);
        return undefined;
      case "beginQuorumEpoch":
        this.client.beginQuorumEpoch(effect.epoch);
        return undefined;
      case "endQuorumEpoch":
        this.endQuorumEpochSent = this.client.endQuorumEpoch(effect.epoch, effect.successors);
        return undefined;
      case "leaderChanged":
        this.announced = { leaderId: effect.leaderId, epoch: effect.epoch };
        if (effect.leaderId !== null) this.leaderElected(effect.leaderId, effect.epoch);
        this.voterRequests.leaderChanged();
        this.deliver();
        this.server.wake();
        return undefined;
      case "highWatermark":
        this.log.updateHighWatermark(effect.offset);
        this.voterRequests.committed(effect.offset);
        this.deliver();
        this.server.wake();
        return undefined;
      default:
        this.armTimer(effect);
        return undefined;
    }
  }

  private leaderElected(leaderId: number, epoch: number): void {
    const role = leaderId === this.state.self.id ? "Leader" : "FollowerState";
    this.options.logger.info(`Completed transition to ${role}(epoch=${epoch}, leader=${leaderId})`);
    this.client.election.leaderFound(leaderId);
  }

  /** The appends of this turn share one fsync. Appends during that fsync go into the next. */
  private scheduleSync(): void {
    if (this.syncScheduled) return;
    this.syncScheduled = true;
    this.options.clock.turnEnd(() => this.sync());
  }

  private sync(): void {
    if (this.syncing || this.closed) return;
    this.syncScheduled = false;
    const { decided, done } = this.truncations;
    if (decided > done) return; // the truncation fsyncs what remains, and later appends schedule their own
    this.syncing = true;
    const offset = this.log.logEndOffset;
    const synced = () => {
      this.syncing = false;
      if (this.syncScheduled) this.sync();
      if (decided === this.truncations.decided && offset > this.state.log.durableOffset)
        this.handle({ type: "durable", offset });
    };
    this.log
      .sync()
      .then(synced)
      .catch((error) => this.options.onFatal(error));
  }

  private truncated(): void {
    this.truncations.done++;
  }

  private deliver(): void {
    if (!this.started) return;
    const { role, leaderHighWatermark } = this.state;
    // Deliver nothing until the leader's high watermark is known: listeners need it to tell when they have caught up.
    const committed = leaderHighWatermark === null ? 0 : this.highWatermark;
    const ownFrom = role.name === "leader" ? role.epochStartOffset : null;
    try {
      this.listeners.deliver(committed, this.announced, ownFrom, this.leader);
    } catch (error) {
      // No snapshot can replace records that were never applied. The next startup fetches them again.
      if (error instanceof CorruptLog) this.options.onFatal(error);
      throw error;
    }
  }

  private armTimer(effect: TimerEffect): void {
    this.cancelTimer();
    const { clock, random, settings } = this.options;
    const isExcused = (): boolean => this.hasLateWrite;
    switch (effect.do) {
      case "armElectionTimer": {
        const timeoutMs = effect.delayMs ?? settings.electionTimeoutMs + random.below(settings.electionTimeoutMs);
        this.cancelTimer = clock.after(timeoutMs, () => this.handle({ type: "electionTimeout" }));
        return;
      }
      case "armFetchTimer": {
        const { leaderId, self } = this.state;
        const followers = votersOf(this.state).filter(({ id }) => id !== leaderId);
        const rank = Math.max(
          0,
          followers.findIndex(({ id }) => id === self.id),
        );
        const timeoutMs = Math.round(settings.fetchTimeoutMs * (1 - (STAGGER_SHARE * rank) / (followers.length || 1)));
        this.cancelTimer = afterRunning(clock, timeoutMs, isExcused, () => this.handle({ type: "electionTimeout" }));
        return;
      }
      case "armCheckQuorumTimer": {
        // As in Apache Kafka, longer than the fetch timeout, to allow for fetches in flight.
        const timeoutMs = settings.fetchTimeoutMs * 1.5;
        this.cancelTimer = afterRunning(clock, timeoutMs, isExcused, () => this.handle({ type: "checkQuorumTimeout" }));
        return;
      }
      case "cancelTimer":
        return;
      default:
        unreachable(effect);
    }
  }

  private scheduleClean(): void {
    this.cancelClean = this.options.clock.after(this.options.settings.cleanIntervalMs ?? CLEAN_INTERVAL_MS, () => {
      try {
        this.clean();
        this.scheduleClean();
      } catch (error) {
        this.options.onFatal(error);
      }
    });
  }

  /** Deletes the oldest snapshots that exceed the retention time or size, each with the log up to the next snapshot. */
  private clean(): void {
    for (;;) {
      const from = this.snapshots.nextStart(this.log.sizeBytes);
      if (from === null || from.offset > this.highWatermark) return;
      this.log.deleteBefore(from.offset);
      this.snapshots.deleteBefore(from);
    }
  }
}
