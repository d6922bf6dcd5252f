/**
 * One partition on this broker. As leader it validates and appends batches and advances the high watermark. Every
 * decision is synchronous, so the order of arrival is the order in the log. The high watermark covers what every ISR
 * member has fsynced, so consumers never see a record that a power loss could take back
 * (`odradek.flush.before.ack=false` counts the page cache instead, as Apache does). As follower it stores what its
 * fetcher brings (fetcher.ts), and serves consumers up to the leader's high watermark.
 */

import { assert } from "../../../base/assert.ts";
import type { RecordScan } from "../../../base/batch-scanner.ts";
import type { Lease } from "../../../base/lease.ts";
import { type Cancel, DiskError } from "../../../base/ports.ts";
import { type ErrorName, KafkaError } from "../../../protocol/errors.ts";
import type { EpochEnd } from "../../../storage/log/leader-epochs.ts";
import type { Log } from "../../../storage/log/log.ts";
import type { LogOwner } from "../../../storage/log/log-options.ts";
import { noTransaction, type TransactionFacts } from "../../../storage/producer-state/verification.ts";
import type { CorruptLog } from "../../../storage/segment/corrupt-log.ts";
import { RESTORE_PREFIX } from "../config/rows/own-topic.ts";
import { NO_LEADER, RECOVERING } from "../metadata/image.ts";
import { ChangeWatchers } from "./change-watchers.ts";
import type { TopicRules } from "./configs/topic-rules.ts";
import type { CopyLease } from "./copy-lease.ts";
import { ConsumerPositions, FAILOVER_MS, RECONNECT_MS } from "./fetch/consumer-positions.ts";
import { FsyncScheduler, type FsyncTarget } from "./fsync-scheduler.ts";
import { placeBatch } from "./leader/append-checks.ts";
import { CommitNotifier } from "./leader/commit-notifier.ts";
import { FirstSequences } from "./leader/first-sequences.ts";
import type { FollowerFetch } from "./leader/follower-progress.ts";
import { type IsrGrant, Leadership, type LedPartition } from "./leader/leadership.ts";
import { LogStart } from "./log-start.ts";
import { readableBytes } from "./readable-bytes.ts";
import type { RemoteTier } from "./remote-tier.ts";
import type { ReplicaRepairs, ReplicaShared } from "./replica-shared.ts";
import { leadsAloneAgain, noRole, type PartitionRole } from "./role.ts";
import { type CommitEvents, type FetchWaiters, OffsetQueue } from "./waiters.ts";

export interface Appended {
  readonly firstOffset: number;
  readonly lastOffset: number;
  /** -1 with CreateTime. */
  readonly logAppendTimeMs: number;
}

export class Replica implements LedPartition, FsyncTarget, LogOwner {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
  /** "orders-0" */
  readonly name: string;
  /** In a mirror topic: a consistent failover may undo the records from here on. 0 until the mirror has set it. */
  undoableFrom = 0;
  /** In a mirror topic: the source may have the records from here on, so retention keeps them. 0 until it is set. */
  sourceRetainsFrom = 0;
  /** Null unless a disk budget may delete records of the partition. */
  consumers: ConsumerPositions | null = null;
  /** Before this time, a consumer may be reading although `consumers` lacks it. */
  consumersKnownFromMs = -Infinity;
  /** Until then, the leader rejects producers, because an in-sync follower has reached its disk budget. */
  pausedUntilMs = -Infinity;
  /** AlterReplicaLogDirs may replace it with a copy in another log directory. */
  log: Log;
  readonly produces = new OffsetQueue();
  readonly logStart: LogStart;
  readonly fetches: FetchWaiters;
  /** Fetches of followers: they wait for new records, or for a high watermark that they do not know yet. */
  readonly followerFetches: FetchWaiters;
  readonly changes = new ChangeWatchers();
  private fsyncs: FsyncScheduler;
  /** A running count of the bytes that became visible to consumers; parked fetches compare it with an earlier value. */
  visibleBytes = 0;

  private readonly shared: ReplicaShared;
  private readonly nodeId: number;
  private readonly rulesNow: () => TopicRules;
  private readonly notifier: CommitNotifier;
  role: PartitionRole = noRole;
  private leading = false;
  /** The leader epoch in which this replica became the leader. Later epoch bumps leave it unchanged. */
  leadsSince = -1;
  /**
   * Like `leadsSince`, but also reset when a metadata update skips a leader epoch: updates are batched, so another
   * broker may have been the leader in the skipped epoch.
   */
  leadsAloneSince = -1;
  /** Null on a follower, and on a leader without followers. */
  private leadership: Leadership | null = null;
  /** The log end offset at the start of this leader epoch. Until the high watermark reaches it, "latest" is unknown. */
  epochStartOffset = 0;
  /** Of the last DeleteRecords, or the log start offset when this leader epoch began. Retention does not raise it. */
  requiredStartOffset = 0;
  copyLease: CopyLease | null = null;
  /** There has been an unclean election since this replica's log last matched a leader's. */
  followsUncleanElection = false;
  /** As of the last fetch response that this replica got as a follower. */
  leaderHighWatermark = 0;
  private failure: ErrorName | null = null;
  /** The end of the records that were acknowledged without waiting for the high watermark (acks=0 or 1). */
  private acknowledgedEnd = 0;
  private firstSequences: FirstSequences | null = null;
  private turnEndWanted = false;

  constructor(log: Log, topicId: string, nodeId: number, rulesNow: () => TopicRules, shared: ReplicaShared) {
    this.log = log;
    log.watchStart(this.changes);
    log.setOwner(this);
    this.topic = log.topic;
    this.topicId = topicId;
    this.partition = log.partition;
    this.name = `${log.topic}-${log.partition}`;
    this.nodeId = nodeId;
    this.rulesNow = rulesNow;
    this.shared = shared;
    this.notifier = new CommitNotifier(this, shared.clock);
    this.logStart = new LogStart(this, this.notifier);
    this.fetches = this.notifier.fetches;
    this.followerFetches = this.notifier.followerFetches;
    this.fsyncs = new FsyncScheduler(this, shared.pressure);
    if (this.rules.hasBudgetAge) this.watchConsumers();
  }

  /** The topic's settings as they are now. */
  get rules(): TopicRules {
    return this.rulesNow();
  }
  get flushesBeforeAck(): boolean {
    return this.shared.flushBeforeAck();
  }
  /** Null unless the topic uses tiered storage. */
  get tier(): RemoteTier | null {
    const { tier } = this.shared;
    return tier !== undefined && this.log.tiered.isEnabled ? tier : null;
  }
  get leaderEpoch(): number {
    return this.role.leaderEpoch;
  }
  get isLeader(): boolean {
    return this.leading && this.failure === null;
  }
  /** Also true while the partition has no leader. */
  get isFollower(): boolean {
    return !this.leading && this.failure === null;
  }
  /** Why nothing can be appended here; null if it can. */
  get unavailable(): ErrorName | null {
    return this.failure ?? (this.leading ? null : "NOT_LEADER_OR_FOLLOWER");
  }
  get replicaIds(): readonly number[] {
    return this.role.replicas;
  }
  get highWatermark(): number {
    return this.log.highWatermark;
  }
  get lastStableOffset(): number {
    return this.log.lastStableOffset;
  }
  get logEndOffset(): number {
    return this.log.logEndOffset;
  }
  /** The offset that counts toward the high watermark: the fsynced one, or the log end without `flush.before.ack`. */
  get heldOffset(): number {
    const { durableOffset, logEndOffset } = this.log;
    return durableOffset < logEndOffset && this.shared.flushBeforeAck() ? durableOffset : logEndOffset;
  }
  /** Where the high watermark would be if acknowledged records did not need this leader's fsync. */
  get highWatermarkAfterFsync(): number {
    const { acknowledgedEnd, highWatermark, leadership } = this;
    if (acknowledgedEnd <= highWatermark || !this.leading) return highWatermark;
    return Math.max(highWatermark, leadership === null ? acknowledgedEnd : leadership.committable(acknowledgedEnd));
  }
  /** Whether consumers cannot see some acknowledged records yet, only because this leader has not fsynced them. */
  get hasUnsyncedAcks(): boolean {
    return this.highWatermarkAfterFsync > this.highWatermark;
  }
  /** The ISR as this leader knows it, and each follower's progress. */
  get followers(): Leadership | null {
    return this.leadership;
  }

  /** Its broker is in a controlled shutdown, or nothing was appended since its clean shutdown. */
  get isRestartingCleanly(): boolean {
    const isStopping = this.shared.leader.broker(this.nodeId)?.inControlledShutdown === true;
    return isStopping || this.log.isAsAtCleanShutdown;
  }

  get repairs(): ReplicaRepairs | undefined {
    return this.shared.repairs;
  }

  get isPaused(): boolean {
    return this.pausedUntilMs > -Infinity && this.shared.clock.ticksMs() < this.pausedUntilMs;
  }

  /** Notes the positions of consumers from now on. */
  watchConsumers(): ConsumerPositions {
    if (this.consumers !== null) return this.consumers;
    const { clock } = this.shared;
    this.consumers = new ConsumerPositions(clock);
    if (this.logEndOffset > 0)
      this.consumersKnownFromMs = Math.max(this.consumersKnownFromMs, clock.ticksMs() + RECONNECT_MS);
    this.changes.notify(); // wakes the fetch sessions in which the partition is idle
    return this.consumers;
  }

  corruptionFound(error: CorruptLog): void {
    error.isReplicated =
      this.role.replicas.length > 1 || error.segmentOffset <= (this.tier?.lastCopiedOffset(this) ?? -1);
    if (this.failure === null) this.shared.ranges?.check(this);
  }

  compactsBelow(): number {
    const { mirror } = this.rules;
    return mirror === null || mirror.startsWith(RESTORE_PREFIX) ? Infinity : this.undoableFrom;
  }

  retainsFrom(): number {
    const { mirror } = this.rules;
    return mirror === null || mirror.startsWith(RESTORE_PREFIX) ? Infinity : this.sourceRetainsFrom;
  }

  keepsTombstonesFrom(): number {
    return this.leadership?.catchingUpFrom ?? Infinity;
  }

  /**
   * Applies the partition's metadata. A new leader epoch starts at the log end offset; the log is fsynced before
   * it counts toward the high watermark.
   */
  applyRole(role: PartitionRole): void {
    const before = this.role;
    // An AlterPartition response may arrive before the metadata update that contains it.
    if (role.partitionEpoch < before.partitionEpoch) return;
    this.changes.notify();
    const wasLeading = this.leading;
    this.setRole(role);
    if (this.failure !== null) return; // a failed replica commits nothing more, whatever the metadata says
    this.leading = role.leader === this.nodeId;
    if (this.leading) this.followsUncleanElection = false;
    else if (role.leaderRecoveryState === RECOVERING) this.followsUncleanElection = true;
    if (!this.leading) this.acknowledgedEnd = 0; // a follower may truncate
    if (!this.leading && wasLeading) this.fsyncs.release();
    if (this.leading && !wasLeading) this.leadsSince = role.leaderEpoch;
    const isNewEpoch = role.leaderEpoch !== before.leaderEpoch;
    // After a skipped epoch, followers may hold another leader's records in place of ours.
    const othersMayHaveLed = !wasLeading || role.leaderEpoch > before.leaderEpoch + 1;
    if (this.leading && othersMayHaveLed) this.leadsAloneSince = role.leaderEpoch;
    if (this.leading) this.lead(othersMayHaveLed, isNewEpoch);
    else this.endLeadership();
    if (isNewEpoch || wasLeading !== this.leading) {
      if (!this.leading) void this.resign();
      this.notifier.wakeFetches();
    } else this.wakeCandidates();
  }

  private setRole(role: PartitionRole): void {
    const { leader, isr } = this.role;
    const isNewPartition = leader === NO_LEADER && this.logEndOffset === 0;
    if (!isNewPartition && (leader !== role.leader || isr.some((id) => !role.isr.includes(id))))
      this.consumersKnownFromMs = this.shared.clock.ticksMs() + FAILOVER_MS;
    this.role = role;
  }

  /** Only a new fetch adds a follower to the ISR, so one that may now join must not stay parked. */
  private wakeCandidates(): void {
    if (this.role.isr.length < this.role.replicas.length) this.followerFetches.wakeAll();
  }

  /** Fails pending produces, whose records the next leader may lack, unless no other replica can become leader. */
  private async resign(): Promise<void> {
    if (this.role.leader === NO_LEADER) await this.settle();
    this.produces.passed(this.highWatermark);
    if (!this.leading) this.failWaiters("NOT_LEADER_OR_FOLLOWER");
  }

  private lead(isNewLeader: boolean, isNewEpoch: boolean): void {
    try {
      if (isNewLeader || isNewEpoch) {
        this.epochStartOffset = this.log.logEndOffset;
        this.requiredStartOffset = this.log.logStartOffset;
        this.noteEpoch();
      }
      if (this.role.replicas.length === 1) this.endLeadership();
      else {
        this.leadership ??= new Leadership(this, this.shared.leader);
        this.leadership.assign(isNewLeader, isNewEpoch);
      }
      this.advanceOrSync(); // a smaller ISR may let the high watermark advance
    } catch (cause) {
      if (!(cause instanceof DiskError)) throw cause;
      this.stop("KAFKA_STORAGE_ERROR");
    }
  }

  /**
   * At startup old metadata is replayed. Its epochs are in the log already, and assigning one again would remove the
   * later ones. The log of a mirror topic has only the source's epochs.
   */
  private noteEpoch(): void {
    if (this.rules.mirror !== null) return;
    const { epochs } = this.log;
    const { leaderEpoch } = this.role;
    if (leaderEpoch > (epochs.latest?.epoch ?? -1)) epochs.begin(leaderEpoch, this.epochStartOffset);
  }

  /** As `LeaderEpochs.endOffsetFor`, also where the leader's own epoch has no entry in the log, as in a mirror topic. */
  endOfEpoch(epoch: number): EpochEnd {
    const { epochs, logEndOffset } = this.log;
    const latest = epochs.latest?.epoch ?? -1;
    const isAfterLog = this.leading && epoch > latest && epoch <= this.leaderEpoch;
    if (!isAfterLog) return epochs.endOffsetFor(epoch, logEndOffset);
    return { epoch: latest < 0 ? epoch : latest, endOffset: logEndOffset };
  }

  private endLeadership(): void {
    this.leadership?.end();
    this.leadership = null;
  }

  /** The controller has committed a new ISR. The metadata update may arrive before or after this. */
  isrChanged({ isr, partitionEpoch }: IsrGrant): void {
    const isRejected = partitionEpoch === this.role.partitionEpoch;
    this.changes.notify();
    this.setRole({ ...this.role, isr, partitionEpoch });
    this.advanceOrSync();
    if (!isRejected) this.wakeCandidates();
    this.atTurnEnd();
  }

  /**
   * A follower fetches from an offset, so it has all records below.
   * @throws NOT_LEADER_OR_FOLLOWER for a stale broker epoch.
   */
  followerFetched(fetch: FollowerFetch): void {
    if (this.leadership === null) return;
    if (!this.leadership.progressOf(fetch.nodeId)?.matches(fetch)) this.changes.notify();
    this.leadership.fetched(fetch, this.log.logEndOffset);
    this.recheckWatermarks();
  }

  /** Proposes to remove lagging followers from the ISR. */
  maybeShrinkIsr(): void {
    this.leadership?.shrink();
    this.recheckWatermarks(); // stop waiting for a follower that was about to join and fell behind
  }

  /** Advances the high watermark to min(leader's, local durable offset); it never decreases. */
  onLeaderFetchResponse(leaderHighWatermark: number, leaderLogStartOffset: number): void {
    if (this.leading || this.failure !== null) return;
    this.followsUncleanElection = false;
    this.leaderHighWatermark = leaderHighWatermark;
    const { log } = this;
    const highWatermark = Math.min(leaderHighWatermark, this.heldOffset);
    if (highWatermark > log.highWatermark) this.raise(highWatermark);
    const start = Math.min(leaderLogStartOffset, log.highWatermark);
    if (start > log.logStartOffset) log.advanceLogStart(start, "leader");
    this.notifier.notify();
  }

  /** The partition was deleted or moved, or its directory is offline. Pending requests fail with the error. */
  stop(error: ErrorName): void {
    this.changes.notify();
    this.failure = error;
    this.leading = false;
    this.endLeadership();
    this.fsyncs.stop();
    this.notifier.stop();
    this.failWaiters(error);
    this.notifier.wakeFetches();
  }

  private failWaiters(error: ErrorName): void {
    this.produces.fail(error);
    this.logStart.deletions.fail(error);
    this.notifier.leadershipLost();
  }

  /** -1: no epoch. @throws NOT_LEADER_OR_FOLLOWER, FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH, KAFKA_STORAGE_ERROR. */
  check(currentLeaderEpoch: number, leaderOnly: boolean): void {
    if (this.failure !== null) throw new KafkaError(this.failure, `${this.name} is not available`);
    if (currentLeaderEpoch !== -1 && currentLeaderEpoch !== this.role.leaderEpoch) {
      const name = currentLeaderEpoch < this.role.leaderEpoch ? "FENCED_LEADER_EPOCH" : "UNKNOWN_LEADER_EPOCH";
      throw new KafkaError(name, `The leader epoch is ${this.role.leaderEpoch}, the request has ${currentLeaderEpoch}`);
    }
    if (leaderOnly && !this.leading) {
      throw new KafkaError("NOT_LEADER_OR_FOLLOWER", `Broker ${this.nodeId} is not the leader of ${this.name}`);
    }
  }

  /** For callers without a leader epoch. @throws as `check`. */
  checkLeader(): void {
    this.check(-1, true);
  }

  /**
   * Validates one batch, writes its offsets into it (in place if possible) and appends it. `highWatermark` says what is
   * committed. With acks=0 or 1 the batch is in the page cache on return, otherwise before it is committed.
   * @throws the errors of validation and of the producer checks; NOT_LEADER_OR_FOLLOWER, NOT_ENOUGH_REPLICAS,
   * RECORD_LIST_TOO_LARGE; DiskError.
   */
  append(
    bytes: Uint8Array,
    acks: number,
    origin: "client" | "coordinator",
    transaction = noTransaction,
    scan: RecordScan | null = null,
    nowMs: number = this.shared.clock.nowMs(),
    lease?: Lease,
  ): Appended {
    this.checkLeader();
    if (origin === "client" && this.leadership?.rejectsAsCutOff(acks) === true) {
      throw new KafkaError("NOT_LEADER_OR_FOLLOWER", "The leader reaches neither its followers nor the controller");
    }
    const endBefore = this.log.logEndOffset;
    let placed: ReturnType<typeof placeBatch>;
    try {
      placed = placeBatch(this, this.shared.validator, bytes, acks, origin, scan, nowMs, this.shared.clock);
    } catch (error) {
      if (endBefore === 0) this.firstSequences ??= new FirstSequences();
      this.firstSequences?.failedValidation(bytes, error);
      throw error;
    }
    if (placed === null) return { firstOffset: -1, lastOffset: -1, logAppendTimeMs: -1 };
    if ((endBefore === 0 || this.firstSequences !== null) && origin === "client") this.checkFirstSequence(placed.bytes);
    const held = placed.bytes === bytes ? lease : undefined; // a rewritten batch is not in the request
    const appended = this.store(placed.bytes, acks, origin, transaction, placed.logAppendTimeMs, held);
    const isRetry = appended.firstOffset < endBefore;
    assert(isRetry || appended.lastOffset === placed.lastOffset, "the log appends at the offsets that were assigned");
    return appended;
  }

  private checkFirstSequence(bytes: Uint8Array): void {
    if (this.shared.deletedSequences?.isContinuedBy(this.log, bytes)) return;
    this.firstSequences ??= new FirstSequences();
    this.firstSequences.check(this.log, bytes, this.shared.clock.ticksMs());
    if (this.firstSequences.isEmpty) this.firstSequences = null;
  }

  /** Appends a valid batch that has its offsets. */
  private store(
    bytes: Uint8Array,
    acks: number,
    origin: "client" | "coordinator",
    transaction: TransactionFacts,
    logAppendTimeMs: number,
    lease: Lease | undefined,
  ): Appended {
    const isAwaited = acks === -1 && this.shared.flushBeforeAck();
    const result = this.log.append(bytes, origin, transaction, isAwaited, lease);
    const { duplicate, firstOffset, lastOffset, timestamp } = result;
    if (acks !== -1) this.acknowledgedEnd = Math.max(this.acknowledgedEnd, lastOffset + 1);
    if (duplicate) return { firstOffset, lastOffset, logAppendTimeMs: timestamp };
    this.shared.tier?.appended();
    this.changes.notify();
    this.afterAppend(bytes.length, isAwaited);
    return { firstOffset, lastOffset, logAppendTimeMs };
  }

  /** The mirror has appended that many bytes to the leader's log, unchanged. */
  mirrored(sizeBytes: number): void {
    this.changes.notify();
    this.afterAppend(sizeBytes, true);
    this.tier?.keepUp(this);
  }

  /** The mirror has truncated the leader's log, or moved its start. */
  mirrorMoved(): void {
    this.acknowledgedEnd = Math.min(this.acknowledgedEnd, this.log.logEndOffset);
    this.requiredStartOffset = Math.min(this.requiredStartOffset, this.log.logStartOffset);
    this.epochStartOffset = Math.min(this.epochStartOffset, this.log.logEndOffset);
    this.changes.notify();
    this.notifier.wakeFetches();
  }

  /**
   * A request waits for the appended records. Their commit round starts at the end of this event loop turn, unless they
   * must first go to a follower.
   */
  wantCommit(): void {
    if (this.failure !== null || this.heldOffset >= this.log.logEndOffset) return;
    this.fsyncs.start(0, this.needsFollowers);
  }

  /** A follower gets records now. The leader fsyncs them while the follower does. */
  sentToFollower(): void {
    if (this.failure === null && this.heldOffset < this.log.logEndOffset) this.fsyncs.start();
  }

  /**
   * Whether a commit needs the fsync of a follower too. The leader's own then gains nothing by starting before the
   * records are sent, and can be shared with later appends.
   */
  private get needsFollowers(): boolean {
    return this.role.isr.length > 1;
  }

  /**
   * Fsyncs the log and advances the high watermark to its end, if no other replica is needed to commit. Called before a
   * clean shutdown and when the partition loses its leader. Apache would have committed these records on append.
   */
  async settle(): Promise<void> {
    if (!this.holdsAlone) return;
    const { log } = this;
    try {
      await log.sync();
    } catch (cause) {
      // The log directory handles a disk error. KafkaError: the disk is full, or the log was closed meanwhile.
      if (cause instanceof DiskError || cause instanceof KafkaError) return;
      if (this.failure !== null || log !== this.log) return;
      throw cause;
    }
    if (!this.holdsAlone) return;
    this.log.updateHighWatermark(this.log.durableOffset);
    this.changes.notify();
  }

  private get holdsAlone(): boolean {
    return this.failure === null && leadsAloneAgain(this.role, this.nodeId, this.rules.minInsyncReplicas);
  }

  /** Switches to a complete copy of the log in another directory, and fsyncs it. */
  moveTo(log: Log): void {
    assert(log.logEndOffset === this.log.logEndOffset, "a log moves with all its records");
    this.log = log;
    log.watchStart(this.changes);
    log.setOwner(this);
    this.changes.notify();
    this.fsyncs.stop(); // the old log is closed, and its errors are irrelevant
    this.fsyncs = new FsyncScheduler(this, this.shared.pressure);
    if (this.failure === null) this.fsyncs.start();
  }

  /**
   * Calls `events.committed` whenever the high watermark advances, in a later event loop turn than the append. The
   * subscription ends when it is cancelled, or with `events.lost` when this replica stops leading.
   */
  follow(events: CommitEvents): Cancel {
    return this.notifier.subscribe(events);
  }

  /**
   * @throws OFFSET_NOT_AVAILABLE while the high watermark has not reached the start of this leader's epoch: until
   * then an older leader's records may be missing from it. Also while corruption hides the last stable offset.
   */
  checkHighWatermarkKnown(): void {
    if (this.log.damage.undecidedFrom < Infinity)
      throw new KafkaError("OFFSET_NOT_AVAILABLE", `${this.name} is corrupt`);
    if (this.leading && this.epochStartOffset > this.highWatermark) {
      throw new KafkaError("OFFSET_NOT_AVAILABLE", `The high watermark is below ${this.epochStartOffset}`);
    }
  }

  private afterAppend(sizeBytes: number, isAwaited: boolean): void {
    if (!this.shared.flushBeforeAck()) {
      if (this.notifier.hasWaiters) this.atTurnEnd();
      this.advance(this.log.logEndOffset);
      return;
    }
    if (this.leadership !== null) this.atTurnEnd();
    this.fsyncs.start(sizeBytes, this.needsFollowers || (!isAwaited && !this.notifier.hasWaiters));
  }

  /** After a change of the ISR or of a follower's offsets. */
  private recheckWatermarks(): void {
    this.advance(this.heldOffset);
    this.logStart.completeDeletions();
  }

  private advanceOrSync(): void {
    this.recheckWatermarks();
    if (this.heldOffset < this.log.logEndOffset) this.fsyncs.start();
  }

  /** Notifies the parked fetches at the end of this event loop turn, once for all of its appends. */
  private atTurnEnd(): void {
    if (this.turnEndWanted) return;
    this.turnEndWanted = true;
    this.shared.clock.turnEnd(() => {
      this.turnEndWanted = false;
      if (this.failure !== null) return;
      this.followerFetches.progressed(); // followers fetch during the leader's fsync
      if (!this.shared.flushBeforeAck()) this.notifier.notify();
    });
  }

  synced(): void {
    this.advance(this.log.durableOffset, false);
    this.notifier.notify();
  }

  diskFailed(): void {
    this.stop("KAFKA_STORAGE_ERROR");
  }

  /** The leader has stored everything below `offset`: advances the high watermark as far as the ISR allows. */
  private advance(offset: number, notifiesLater = true): void {
    if (!this.leading || offset <= this.log.highWatermark) return;
    const committed = this.leadership === null ? offset : this.leadership.committable(offset);
    if (committed <= this.log.highWatermark) return;
    const after = this.raise(committed);
    if (notifiesLater) this.notifier.notifyAtTurnEnd();
    this.produces.passed(after, this.commitError);
  }

  /** The error for acks=all if the high watermark has passed the records but the ISR is below its minimum. */
  get commitError(): ErrorName | null {
    return this.leadership === null || this.leadership.hasMinInsync ? null : "NOT_ENOUGH_REPLICAS_AFTER_APPEND";
  }

  private raise(offset: number): number {
    const before = this.log.highWatermark;
    const after = this.log.updateHighWatermark(offset);
    assert(after >= before, "the high watermark never goes back");
    if (!this.fetches.isEmpty) this.visibleBytes += readableBytes(this, before, after);
    this.changes.notify();
    return after;
  }
}
