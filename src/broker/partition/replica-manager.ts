/**
 * The replicas on this broker. Metadata updates create and delete them and change their roles, one update after the
 * other.
 */

import { assert } from "../../../base/assert.ts";
import { NameMap } from "../../../base/name-map.ts";
import { DiskError } from "../../../base/ports.ts";
import { inSlices, Slices, type Steps } from "../../../base/slices.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import type { MissingLog } from "../../../protocol/own/messages/give-up-logs.ts";
import { RecordValidator } from "../../../protocol/records/validate.ts";
import { LogCleaner } from "../../../storage/compaction/cleaner.ts";
import { isDiskFull } from "../../../storage/files/disk-full.ts";
import { logDirectoryName } from "../../../storage/files/names.ts";
import { CorruptionScanner } from "../../../storage/log/scanner.ts";
import type { LogDirectory } from "../../../storage/log-dir/log-dir.ts";
import type { LogEnd } from "../metadata/best-log.ts";
import { healthOf, healthRecordsIn, isKeptOutOfIsr } from "../metadata/broker-health.ts";
import { emptyImage, type MetadataImage, type TopicImage } from "../metadata/image.ts";
import type { TopicRules } from "./configs/topic-rules.ts";
import { DirectoryTasks } from "./directories/directory-tasks.ts";
import { LogMoves } from "./directories/log-moves.ts";
import { LogMissing, LogPlacement } from "./directories/log-placement.ts";
import { DiskWork, type TopicPartition } from "./disk-work.ts";
import { LingerWindow } from "./fetch/linger.ts";
import type { FetchProgress } from "./follower/fetcher.ts";
import { Fetchers } from "./follower/fetchers.ts";
import { DeletedSequences } from "./leader/first-sequences.ts";
import { logEndOf } from "./log-end.ts";
import { PeriodicTasks } from "./periodic-tasks.ts";
import type { RemoteTier } from "./remote-tier.ts";
import { RangeRepairs } from "./repair/ranges/range-repairs.ts";
import type { RepairedPartition } from "./repair/whole-copy/copy-files.ts";
import { CopyRepairs } from "./repair/whole-copy/copy-repairs.ts";
import { Replica } from "./replica.ts";
import type { ReplicaManagerOptions } from "./replica-manager-options.ts";
import type { ReplicaShared } from "./replica-shared.ts";
import type { ReplicationQuota } from "./replication-quota.ts";
import { type PartitionRole, withoutLead } from "./role.ts";
import { SyncPressure } from "./sync-pressure.ts";
import { NodeTraffic, Traffic } from "./traffic.ts";
import type { ParkedFetch } from "./waiters.ts";

/** The limit of unsynced bytes over all partitions; not tuned by measurement yet. */
const UNSYNCED_BYTES_MAX = 64 * 1024 * 1024;
/** Logs that are created or opened at the same time. */
const OPENING_MAX = 4;
/** Logs that are deleted at the same time, and share an fsync of their directory. */
const DELETING_MAX = 32;
const REPLICAS_PER_STEP = 16;

/** What a new image changes in the topics: the topic part of metadata's ImageChanges. */
export interface TopicChanges {
  readonly after: MetadataImage;
  readonly createdTopics: readonly TopicImage[];
  readonly deletedTopics: readonly TopicImage[];
  readonly changedTopics: readonly { readonly after: TopicImage; readonly partitions: readonly number[] }[];
}

export interface HostedReplicas {
  readonly id: string;
  readonly partitions: ReadonlyMap<number, Replica>;
  readonly traffic: Traffic;
}

interface HostedTopic extends HostedReplicas {
  readonly partitions: Map<number, Replica>;
  /** Partitions of this node whose log could not be opened, and why. */
  readonly broken: Map<number, DiskError | KafkaError>;
  readonly rules: () => TopicRules;
}

/** A log to delete. It has no replica if it could not be opened. */
interface Dropped extends TopicPartition {
  readonly replica: Replica | undefined;
}

type DropError = "UNKNOWN_TOPIC_OR_PARTITION" | "NOT_LEADER_OR_FOLLOWER";

export class ReplicaManager {
  readonly directories: readonly LogDirectory[];
  private readonly options: ReplicaManagerOptions;
  /** Produce responses wait while too many bytes are unsynced. */
  readonly pressure = new SyncPressure(UNSYNCED_BYTES_MAX);
  readonly validator = new RecordValidator();
  readonly leaderQuota: ReplicationQuota;
  readonly traffic = new NodeTraffic();
  readonly isrChanges = { shrinks: 0, expansions: 0, failures: 0 };
  readonly lingering: LingerWindow;
  /** The parked fetches of all followers. */
  readonly parkedFollowers = new Set<ParkedFetch>();
  /** Moves between log directories. */
  readonly moves: LogMoves;
  readonly repairs: CopyRepairs;
  readonly ranges: RangeRepairs;
  readonly scanner: CorruptionScanner;
  private readonly shared: ReplicaShared;
  private readonly cleaner: LogCleaner;
  private readonly placement: LogPlacement;
  private readonly byName = new NameMap<HostedTopic>();
  private readonly byId = new Map<string, HostedTopic>();
  private readonly deletedSequences = new DeletedSequences();
  private image: MetadataImage = emptyImage();
  private applying: Promise<void> = Promise.resolve();
  /** Metadata updates that are queued or being applied. */
  private busy = 0;
  private stopped = false;
  private readonly tasks: PeriodicTasks;
  private readonly directoryTasks: DirectoryTasks;
  private readonly fetchers: Fetchers;
  private readonly diskWork: DiskWork;
  /** Followers that take their next role when their truncation has finished. */
  private readonly truncating = new Set<Replica>();
  /** Until then the metadata may be stale, and no fetcher runs. */
  private started = false;
  /** The current update has made this broker the leader of a replicated partition. */
  private newlyLed = false;

  constructor(options: ReplicaManagerOptions) {
    this.options = options;
    this.lingering = new LingerWindow(options.clock);
    this.leaderQuota = options.replication.leaderQuota;
    this.directories = options.directories;
    this.cleaner = new LogCleaner({ ...options, settings: options.cleaner });
    this.moves = new LogMoves({
      ...options,
      quota: options.replication.moveQuota,
      online: (topic, partition) => this.online(topic, partition),
      assign: options.assignDirectory ?? (() => Promise.resolve()),
      pause: (replica) => this.fetchers.hold(replica),
      resume: (replica) => this.resumeFetching(replica),
    });
    this.scanner = new CorruptionScanner({
      ...options,
      logs: () => this.directories.flatMap(({ logList }) => logList),
    });
    this.repairs = this.createRepairs(options);
    this.ranges = this.createRangeRepairs(options);
    this.placement = new LogPlacement(options, this.moves);
    this.tasks = new PeriodicTasks(options.clock);
    this.directoryTasks = new DirectoryTasks({
      options,
      tasks: this.tasks,
      onlineDirectories: () => this.onlineDirectories(),
      retryAfterDiskFull: () => this.retryAfterDiskFull(),
      logFailure: (work) => this.logFailure(work),
    });
    this.diskWork = new DiskWork({
      clock: options.clock,
      // At startup every log must have its replica before `start` takes the others for strays.
      isBlocked: () => this.started && options.isDiskBlocked?.() === true,
      onLate: (topic, partition) => this.catchUp(topic, partition),
    });
    this.shared = {
      clock: options.clock,
      logger: options.logger,
      repairs: this.repairs,
      ranges: this.ranges,
      deletedSequences: this.deletedSequences,
      validator: this.validator,
      pressure: this.pressure,
      flushBeforeAck: options.flushBeforeAck,
      leader: {
        clock: options.clock,
        logger: options.logger,
        nodeId: options.nodeId,
        lagTimeMaxMs: options.replication.lagTimeMaxMs,
        brokerEpoch: options.replication.brokerEpoch,
        broker: (nodeId) => this.image.brokers.get(nodeId),
        isKeptOut: (role, nodeId, minInsync) =>
          healthOf(this.image, nodeId).links[options.nodeId] === "unreachable" ||
          isKeptOutOfIsr(this.image, role, nodeId, minInsync),
        isCutOffFrom: options.isCutOffFrom,
        mayBeReplaced: options.mayBeReplaced,
        proposals: options.replication.proposals,
        isrChanges: this.isrChanges,
      },
    };
    const { nodeId, clock, logger, replication } = options;
    const { brokerEpoch, fetching } = replication;
    this.fetchers = new Fetchers({ nodeId, clock, logger, brokerEpoch, traffic: this.traffic, ...fetching });
  }

  private createRepairs(options: ReplicaManagerOptions): CopyRepairs {
    return new CopyRepairs({
      ...options,
      image: () => this.image,
      replicaOf: (topicId, partition) => this.getById(topicId, partition),
      pause: (replica) => this.fetchers.hold(replica),
      resume: (replica) => this.resumeFetching(replica),
      isLeaderServing: (replica) => this.fetchers.isLeaderServing(replica, this.image),
      reportDirectory: (topicId, partition) => void options.assignDirectory?.(topicId, partition),
      reopen: (partition, isWanted, change) => this.reopen(partition, isWanted, change),
    });
  }

  private createRangeRepairs(options: ReplicaManagerOptions): RangeRepairs {
    return new RangeRepairs({
      ...options,
      fetching: options.replication.fetching,
      repairs: this.repairs,
      image: () => this.image,
      onRepaired: ({ topic, partition }) => this.catchUp(topic, partition),
    });
  }

  /** Undefined unless tiered storage is on. */
  get tier(): RemoteTier | undefined {
    return this.shared.tier;
  }

  useTier(tier: RemoteTier): void {
    this.shared.tier = tier;
  }

  get(topic: string, partition: number): Replica | undefined {
    return this.byName.get(topic)?.partitions.get(partition);
  }

  /** The topic's replicas on this broker, for many lookups within one turn. */
  hosted(topic: string): HostedReplicas | undefined {
    return this.byName.get(topic);
  }

  getById(topicId: string, partition: number): Replica | undefined {
    return this.byId.get(topicId)?.partitions.get(partition);
  }

  /** The counters of a topic with replicas here; other topics count only toward the broker's total. */
  readonly trafficOf = (topic: string): Traffic => this.byName.get(topic)?.traffic ?? this.traffic;

  *topicTraffic(): Iterable<readonly [topic: string, Traffic]> {
    for (const [topic, { partitions, traffic }] of this.byName) if (partitions.size > 0) yield [topic, traffic];
  }

  *all(): Iterable<Replica> {
    for (const { partitions } of this.byName.values()) yield* partitions.values();
  }

  /** Includes offline partitions. */
  get partitionCount(): number {
    let count = 0;
    for (const { partitions, broken } of this.byName.values()) count += partitions.size + broken.size;
    return count;
  }

  /** Counts the partitions whose log could not be opened. They have no replica. */
  get unloadedCount(): number {
    let count = 0;
    for (const { broken } of this.byName.values()) count += broken.size;
    return count;
  }

  /**
   * Returns the online replica.
   * @throws KAFKA_STORAGE_ERROR; NOT_LEADER_OR_FOLLOWER if the partition exists but is not hosted here (yet);
   * UNKNOWN_TOPIC_OR_PARTITION.
   */
  online(topic: string, partition: number): Replica {
    const replica = this.get(topic, partition);
    if (replica !== undefined) return replica;
    if (this.byName.get(topic)?.broken.has(partition)) throw new KafkaError("KAFKA_STORAGE_ERROR");
    const known = this.image.topicsByName.get(topic)?.partitions.has(partition) ?? false;
    const name = known ? "NOT_LEADER_OR_FOLLOWER" : "UNKNOWN_TOPIC_OR_PARTITION";
    throw new KafkaError(name, known ? `${topic}-${partition} has no replica on this broker` : null);
  }

  get fetching(): Pick<Fetchers, "maxLag" | "minFetchRate"> {
    return this.fetchers;
  }

  /** By leader: the progress of the fetches from it since the last call. */
  pollFetches(): ReadonlyMap<number, FetchProgress> {
    return this.fetchers.poll();
  }

  /** For a partition without a leader. Null until the replica has that epoch, because its log may change until then. */
  logEnd(topicId: string, partition: number, leaderEpoch: number): LogEnd | "offline" | null {
    if (this.repairs.isChangingLog(topicId, partition)) return null;
    const replica = this.getById(topicId, partition);
    if (replica !== undefined && (replica.leaderEpoch !== leaderEpoch || replica.isLeader)) return null;
    if (this.repairs.isUnfinishedCopy(topicId, partition)) return this.repairs.logEndOfCopy(topicId, partition);
    if (replica === undefined) return this.byId.get(topicId)?.broken.has(partition) === true ? "offline" : null;
    return replica.isFollower ? logEndOf(replica.log) : "offline";
  }

  /** Its log failed to load, is missing or is being copied again, so this replica cannot serve as leader. */
  isCorrupt(topic: string, partition: number): boolean {
    if (this.repairs.isLost(this.byName.get(topic)?.id ?? "", partition)) return true;
    if (this.get(topic, partition) !== undefined) return false;
    const name = logDirectoryName(topic, partition);
    const cause = this.byName.get(topic)?.broken.get(partition);
    if (cause instanceof LogMissing && cause.log.directoryId === null) return true;
    return this.onlineDirectories().some(({ corruptLogs }) => corruptLogs.has(name));
  }

  /** The replicas that are offline, because their logs are gone. */
  missingLogs(): MissingLog[] {
    const causes = this.byId.values().flatMap(({ broken }) => broken.values());
    return [...causes.flatMap((cause) => (cause instanceof LogMissing ? [cause.log] : []))];
  }

  /** Starts these logs empty, as far as they are still missing and may be given up. */
  giveUp(logs: readonly Pick<MissingLog, "topicId" | "partition">[]): Promise<void> {
    return this.betweenUpdates(async () => {
      const wanted = new Set(logs.map(({ topicId, partition }) => `${topicId} ${partition}`));
      const missing = this.missingLogs().flatMap(({ topicId, partition }) => {
        const topic = this.image.topicsById.get(topicId);
        if (topic === undefined || this.stopped || this.diskWork.isBusy(topic.name, partition)) return [];
        return wanted.has(`${topicId} ${partition}`) ? [{ topic, partition }] : [];
      });
      await this.diskWork.onLogs(missing, OPENING_MAX, "log creation", async ({ topic, partition }) => {
        await this.open(topic, partition, true);
        void this.options.assignDirectory?.(topic.id, partition);
        this.options.onLateReplica?.(topic.name, partition);
      });
    });
  }

  /**
   * Applies a metadata update after the earlier ones. Resolves when its logs exist and its roles are applied, except
   * for the partitions that wait for a blocked disk.
   */
  apply(changes: TopicChanges): Promise<void> | undefined {
    if (this.stopped) return; // the logs are being closed: no fetcher may start
    if (touchesNothing(changes) && this.busy === 0 && !changesBrokers(this.image, changes.after)) {
      this.image = changes.after;
      return;
    }
    return this.betweenUpdates(() => this.applyNow(changes));
  }

  /** Runs after the queued metadata updates, and holds back later ones: no role changes meanwhile. */
  betweenUpdates(work: () => Promise<void>): Promise<void> {
    this.busy++;
    const applied = this.applying.then(work).finally(() => {
      this.busy--;
    });
    this.applying = applied.catch(() => {});
    return applied;
  }

  /** The metadata is up to date: marks unassigned logs as stray, and starts fetchers and periodic tasks. */
  start(): void {
    this.markStrays();
    this.started = true;
    for (const replica of this.all()) if (replica.isFollower) this.fetchers.follow(replica, this.image);
    this.tasks.every(
      () => this.options.replication.lagTimeMaxMs() / 2,
      () => void this.eachReplica("ISR check", (replica) => replica.maybeShrinkIsr()),
    );
    this.directoryTasks.startAll();
    this.cleaner.start();
    this.repairs.start();
    this.ranges.start(this.all());
    this.scanner.start();
  }

  /** For a node that is only a controller. The checkpoints have the recovery point of its metadata log. */
  startWithoutReplicas(): void {
    for (const { path, logs } of this.directories) {
      if (logs.size === 0) continue;
      this.options.logger.warn(
        `${path} holds ${logs.size} partition(s), which are kept but not served: process.roles does not include broker`,
      );
    }
    this.directoryTasks.startCheckpoints();
  }

  /** Takes the partitions of a failed log directory offline until the broker restarts (KIP-112). */
  directoryFailed(directory: LogDirectory): void {
    for (const replica of this.all()) {
      if (directory.log(replica.topic, replica.partition) !== replica.log) continue;
      replica.stop("KAFKA_STORAGE_ERROR");
      void this.fetchers.unfollow(replica);
    }
  }

  /** Completes pending requests and stops the timers. The caller closes the log directories. */
  async stop(): Promise<void> {
    this.stopped = true;
    this.tasks.stop();
    await Promise.all([
      this.applying,
      this.cleaner.stop(),
      this.moves.stop(),
      this.repairs.stop(),
      this.ranges.stop(),
      this.scanner.stop(),
    ]);
    await this.diskWork.idle();
    await this.fetchers.close();
    await Promise.all(Array.from(this.all(), (replica) => replica.settle()));
    for (const replica of this.all()) replica.stop("NOT_LEADER_OR_FOLLOWER");
  }

  private async applyNow(changes: TopicChanges): Promise<void> {
    const before = this.image;
    this.image = changes.after;
    if (!this.started) await this.placement.adoptMarks(this.image);
    await this.remove(changes.deletedTopics);
    await this.host([
      ...changes.createdTopics.map((after) => ({ after, partitions: after.partitions.keys() })),
      ...changes.changedTopics,
    ]);
    if (changesBrokers(before, this.image)) {
      await Promise.all(this.fetchers.brokersChanged(this.image).map((each) => this.applyRoleAfterTruncation(each)));
      // Stop waiting for a follower that was just fenced or has stepped aside, even if its partition has not changed.
      await this.eachReplica("leader changes", (replica) => {
        if (replica.isLeader) replica.applyRole(replica.role);
      });
    }
    this.fetchers.closeIdle();
    if (this.newlyLed) this.wakeFollowers();
    this.repairs.step();
  }

  private resumeFetching(replica: Replica): void {
    this.fetchers.release(replica);
    const isHere = this.getById(replica.topicId, replica.partition) === replica;
    if (isHere && replica.isFollower && this.started && !this.stopped) this.fetchers.follow(replica, this.image);
  }

  /** See `RepairHost`. If `change` fails, the partition is offline until the next attempt. */
  private async reopen(
    { topicId, partition }: RepairedPartition,
    isWanted: () => boolean,
    change: () => Promise<void>,
  ): Promise<void> {
    let changed: Promise<void> = Promise.resolve();
    await this.betweenUpdates(async () => {
      const topic = this.image.topicsById.get(topicId);
      if (topic === undefined || this.stopped || this.diskWork.isBusy(topic.name, partition) || !isWanted()) return;
      const { partitions, broken } = this.hostedTopic(topic);
      const replica = partitions.get(partition);
      partitions.delete(partition);
      broken.set(partition, new KafkaError("KAFKA_STORAGE_ERROR"));
      replica?.stop("NOT_LEADER_OR_FOLLOWER");
      replica?.log.stopWaitingForSpace();
      const released = Promise.all([
        replica && this.fetchers.unfollow(replica),
        this.moves.cancel(topic.name, partition),
      ]);
      changed = released.then(change).then(() => this.open(topic, partition));
      const settled = changed.catch(() => {}); // the caller gets the failure
      await this.diskWork.onLogs([{ topic, partition }], 1, "replica repair", () => settled);
    });
    await changed;
  }

  /** Applies the current metadata to a partition that updates have skipped, because its disk was blocked. */
  private catchUp(name: string, partition: number): void {
    if (this.stopped) return;
    void this.betweenUpdates(async () => {
      const topic = this.image.topicsByName.get(name);
      if (topic === undefined || this.stopped) return;
      await this.host([{ after: topic, partitions: [partition] }]);
      if (this.newlyLed) this.wakeFollowers();
      this.options.onLateReplica?.(name, partition);
    });
  }

  private eachReplica(work: string, visit: (replica: Replica) => void): void | Promise<void> {
    return inSlices(this.options.clock, work, this.visits(visit));
  }

  /** Allocates little: see `OpenLogs`. */
  private *visits(visit: (replica: Replica) => void): Steps {
    let visited = 0;
    for (const { partitions } of this.byName.values()) {
      for (const replica of partitions.values()) {
        if (this.stopped) return;
        visit(replica);
        if (++visited % REPLICAS_PER_STEP === 0) yield;
      }
    }
  }

  /** Completes parked follower fetches, so that the next ones include the partitions that this broker now leads. */
  private wakeFollowers(): void {
    this.newlyLed = false;
    for (const parked of [...this.parkedFollowers]) parked.complete();
  }

  /** A follower restarts its fetching with each leader epoch. */
  private applyRole(replica: Replica, role: PartitionRole): Promise<void> | null {
    if (this.truncating.has(replica)) return null;
    const { leaderEpoch } = replica;
    const isNewEpoch = role.leaderEpoch !== leaderEpoch;
    if (isNewEpoch && this.fetchers.unfollow(replica) !== null) return this.applyRoleAfterTruncation(replica);
    this.applyRoleNow(replica, role, isNewEpoch);
    return null;
  }

  /** The previous fetcher is still truncating. No other may start until the latest role is applied. */
  private applyRoleAfterTruncation(replica: Replica): Promise<void> {
    const { topic, topicId, partition } = replica;
    let isLate = false;
    this.truncating.add(replica);
    const applied = this.fetchers.hold(replica).then(() => {
      this.fetchers.release(replica);
      this.truncating.delete(replica);
      const role = this.roleOf(topicId, partition);
      if (role === undefined || this.getById(topicId, partition) !== replica) return;
      this.applyRoleNow(replica, role, true);
      if (isLate) this.catchUp(topic, partition);
    });
    return this.diskWork.wait(applied, () => {
      isLate = true;
    });
  }

  private applyRoleNow(replica: Replica, role: PartitionRole, isNewEpoch: boolean): void {
    const wasLeader = replica.isLeader;
    replica.applyRole(role);
    if (replica.isLeader && !wasLeader && role.replicas.length > 1) this.newlyLed = true;
    if (this.started && isNewEpoch && replica.isFollower) this.fetchers.follow(replica, this.image);
  }

  private async host(topics: readonly { after: TopicImage; partitions: Iterable<number> }[]): Promise<void> {
    const settled: Promise<void>[] = [];
    const missing: TopicPartition[] = [];
    const dropped: TopicPartition[] = [];
    const { clock } = this.options;
    const slices = new Slices(clock, "leader changes");
    for (const { after: topic, partitions } of topics) {
      for (const partition of partitions) {
        if (slices.isOver()) await slices.next();
        const role = this.roleOf(topic.id, partition);
        if (role === undefined || this.diskWork.isBusy(topic.name, partition)) continue;
        const existing = this.byId.get(topic.id)?.partitions.get(partition);
        if (!role.replicas.includes(this.options.nodeId)) dropped.push({ topic, partition });
        else if (existing === undefined) missing.push({ topic, partition });
        else settled.push(this.applyRole(existing, role) ?? Promise.resolve());
      }
    }
    settled.push(
      this.dropAll(dropped, "NOT_LEADER_OR_FOLLOWER"),
      this.diskWork.onLogs(missing, OPENING_MAX, "log creation", ({ topic, partition }) => this.open(topic, partition)),
    );
    await Promise.all(settled);
  }

  private roleOf(topicId: string, partition: number): PartitionRole | undefined {
    const role = this.image.topicsById.get(topicId)?.partitions.get(partition);
    const { nodeId, isRegistered = () => true } = this.options;
    return role?.leader === nodeId && !isRegistered(this.image) ? withoutLead(role) : role;
  }

  /** A partition whose log cannot be opened goes offline; the others are not affected. */
  private async open(topic: TopicImage, partition: number, givesUp = false): Promise<void> {
    if (!this.image.topicsById.has(topic.id)) return; // it was deleted while the disk was blocked
    const hosted = this.hostedTopic(topic);
    try {
      const salvaging = this.ranges.load(topic, partition);
      if (salvaging !== null) await salvaging;
      const log = await this.placement.open(topic, partition, this.started, givesUp);
      this.options.logOpened?.(log);
      const replica = new Replica(log, topic.id, this.options.nodeId, hosted.rules, this.shared);
      if (!this.image.topicsById.has(topic.id)) return await this.deleteLog({ topic, partition, replica });
      hosted.partitions.set(partition, replica);
      hosted.broken.delete(partition);
      this.ranges.check(replica);
      const role = this.roleOf(topic.id, partition);
      if (role?.replicas.includes(this.options.nodeId)) await this.applyRole(replica, role);
    } catch (cause) {
      if (!(cause instanceof DiskError || cause instanceof KafkaError)) throw cause;
      this.options.logger.error(`Partition ${topic.name}-${partition} is offline: ${cause.message}`);
      hosted.broken.set(partition, cause);
    }
  }

  /** Creates the logs that could not be created because the disk was full. */
  private retryAfterDiskFull(): void {
    for (const { id, broken } of this.byId.values()) {
      const waiting = [...broken].flatMap(([n, cause]) => (isDiskFull(cause) ? [n] : []));
      if (waiting.length === 0) continue;
      const opened = this.applying.then(() => {
        const topic = this.image.topicsById.get(id);
        return topic === undefined || this.stopped ? undefined : this.host([{ after: topic, partitions: waiting }]);
      });
      this.applying = opened.catch(() => {});
      this.logFailure(opened);
    }
  }

  private hostedTopic(topic: TopicImage): HostedTopic {
    let hosted = this.byId.get(topic.id);
    if (hosted === undefined) {
      const rules = this.options.rulesFor(topic.name);
      hosted = { id: topic.id, partitions: new Map(), broken: new Map(), traffic: new Traffic(this.traffic), rules };
      this.byId.set(topic.id, hosted);
      this.byName.set(topic.name, hosted);
    }
    return hosted;
  }

  private markStrays(): void {
    const offline = new Set<string>();
    for (const [topic, { broken }] of this.byName)
      for (const n of broken.keys()) offline.add(logDirectoryName(topic, n));
    for (const directory of this.onlineDirectories()) {
      const { marks, logs, corruptLogs } = directory;
      // Such a log was deleted or moved just before a crash, or by a program that keeps no marks.
      for (const name of marks.names()) {
        if (!logs.has(name) && !corruptLogs.has(name) && !offline.has(name)) marks.remove(name);
      }
      for (const { topic, partition } of [...directory.logs.values()]) {
        if (this.get(topic, partition) !== undefined) continue;
        this.logFailure(directory.markStray(topic, partition));
      }
    }
  }

  private async remove(topics: readonly TopicImage[]): Promise<void> {
    const partitions = topics.flatMap((topic) =>
      Array.from(topic.partitions.keys(), (partition) => ({ topic, partition })),
    );
    await this.dropAll(partitions, "UNKNOWN_TOPIC_OR_PARTITION");
    for (const { id, name } of topics) {
      this.byId.delete(id);
      if (this.byName.get(name)?.id === id) this.byName.delete(name);
    }
  }

  /** Stops the replicas, and then deletes their logs. */
  private async dropAll(partitions: readonly TopicPartition[], error: DropError): Promise<void> {
    const dropped: Dropped[] = [];
    const slices = new Slices(this.options.clock, "log deletion");
    for (const { topic, partition } of partitions) {
      if (slices.isOver()) await slices.next();
      const hosted = this.byId.get(topic.id);
      const wasBroken = hosted?.broken.delete(partition) === true;
      const replica = hosted?.partitions.get(partition);
      if (error === "UNKNOWN_TOPIC_OR_PARTITION")
        this.deletedSequences.remember(logDirectoryName(topic.name, partition), replica?.log);
      if (replica === undefined && (!wasBroken || this.diskWork.isBusy(topic.name, partition))) continue;
      dropped.push({ topic, partition, replica });
      if (replica === undefined) continue;
      hosted?.partitions.delete(partition);
      replica.stop(error);
      replica.log.stopWaitingForSpace();
      void this.fetchers.unfollow(replica);
    }
    await this.diskWork.onLogs(dropped, DELETING_MAX, "log deletion", (each) => this.deleteLog(each));
  }

  /**
   * Deletes the log of a replica that the metadata has removed. Broker 1 does that when a reassignment from the brokers
   * 1, 2 and 3 to the brokers 2, 3 and 4 is complete.
   */
  private async deleteLog({ topic: { name: topic }, partition, replica }: Dropped): Promise<void> {
    if (replica !== undefined)
      await Promise.all([this.fetchers.unfollow(replica), this.moves.cancel(topic, partition)]);
    assert(!replica || this.getById(replica.topicId, partition) !== replica, "no request reaches a deleted log");
    const name = logDirectoryName(topic, partition);
    const directory = this.onlineDirectories().find((each) =>
      replica === undefined ? each.corruptLogs.has(name) : each.log(topic, partition) === replica.log,
    );
    try {
      await directory?.delete(topic, partition);
    } catch (cause) {
      if (!(cause instanceof DiskError)) throw cause; // the directory is offline now
    }
  }

  private onlineDirectories(): LogDirectory[] {
    return this.directories.filter((directory) => directory.offline === null);
  }

  /** For work that nothing awaits. A disk error also takes the directory offline, which is logged there. */
  private logFailure(work: Promise<void>): void {
    work.catch((cause: unknown) => this.options.logger.warn(`Background task of the replica manager failed: ${cause}`));
  }
}

const changesBrokers = (before: MetadataImage, after: MetadataImage): boolean =>
  before.brokers !== after.brokers || healthRecordsIn(before) !== healthRecordsIn(after);

const touchesNothing = ({ createdTopics, deletedTopics, changedTopics }: TopicChanges): boolean =>
  createdTopics.length === 0 && deletedTopics.length === 0 && changedTopics.length === 0;
