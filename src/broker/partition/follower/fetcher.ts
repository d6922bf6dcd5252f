/**
 * Replicates partitions from one leader into one log directory (Fetch, KIP-227, KIP-595), one request at a time.
 * Fetched records are fsynced before the next fetch, because the leader takes the fetch offset as durable. A partition
 * is left out of requests during disk work (a slow fsync, a truncation) and while it backs off after an error. A
 * request visits only the partitions that have changed since the last one. Corresponds to Kafka's
 * AbstractFetcherThread, ReplicaFetcherThread and RemoteLeaderEndPoint.
 */

import { exponentialBackoffMs } from "../../../../base/backoff.ts";
import { messageOf } from "../../../../base/message-of.ts";
import { type Cancel, type Clock, DiskError, type Logger } from "../../../../base/ports.ts";
import { RecentValues } from "../../../../base/recent-values.ts";
import { ResponseSize } from "../../../../base/response-size.ts";
import { code, errorName, KafkaError } from "../../../../protocol/errors.ts";
import { ApiVersions } from "../../../../protocol/generated/api-versions.ts";
import {
  Fetch,
  type FetchRequest,
  type FetchResponse,
  type PartitionData,
} from "../../../../protocol/generated/fetch.ts";
import type { Message } from "../../../../protocol/message.ts";
import { ownVersionsRequest } from "../../../../protocol/versions-request.ts";
import type { CommitListener } from "../../../../storage/log/commit-ticket.ts";
import { BACKLOG_BYTES, isDistant } from "../../../client/network/long-links.ts";
import type { ChangeWatcher } from "../change-watchers.ts";
import { PartitionMap } from "../partition-map.ts";
import type { Replica } from "../replica.ts";
import type { ReplicationQuota } from "../replication-quota.ts";
import { appendFetched, BeginsEarlier, truncationOffset } from "./append.ts";
import { keepDiverged } from "./divergence.ts";
import { type Reset, resetAfterRemoteTier, resetToLeaderRange } from "./offset-reset.ts";
import { type FetchParams, FollowerSession, keyOf, type SessionRequest } from "./session.ts";

/** The connection to the leader, implemented by src/client/network's Channel. */
export interface LeaderChannel {
  readonly roundTripMs: number;
  /** A response has begun to arrive. */
  readonly isReceiving: boolean;
  /** Resolves with the response; rejects if none arrives. */
  send<Request, Response>(
    message: Message<Request, Response>,
    request: Request | ((version: number) => Request),
    versionMax?: number | null,
    options?: { readonly timeoutMs?: number; readonly waitMs?: number },
  ): Promise<Response>;
  /** Frees the memory of the response that contains `view`. No view of that response may be used afterwards. */
  discard?(view: Uint8Array): void;
  /** Closes the connection and rejects the requests in flight. The next request connects again. */
  reconnect(): void;
  close(): void;
}

/** Dynamic broker configs, read on each use. */
export interface FetcherSettings {
  /** `replica.fetch.wait.max.ms` */
  readonly waitMaxMs: number;
  /** `replica.fetch.min.bytes` */
  readonly minBytes: number;
  /** `replica.fetch.response.max.bytes` */
  readonly responseMaxBytes: number;
  /** `replica.fetch.max.bytes` */
  readonly partitionMaxBytes: number;
  /** The same for a distant leader: more, unless the operator has chosen a value. */
  readonly distantPartitionMaxBytes: number;
  /** `num.replica.fetchers` */
  readonly fetcherCount: number;
  /** `replica.fetch.backoff.ms`: the longest backoff after a partition error or a failed request. */
  readonly backoffMs: number;
  /** `replica.socket.timeout.ms` */
  readonly timeoutMs: number;
}

/** "waiting": no response is due. "overdue": one is late, or the last request failed. */
export type FetchProgress = "responded" | "waiting" | "overdue";

export interface FetcherOptions {
  readonly nodeId: number;
  readonly brokerEpoch: () => number;
  readonly leaderId: number;
  readonly channel: LeaderChannel;
  readonly settings: FetcherSettings;
  readonly quota: ReplicationQuota;
  readonly traffic: { replicationBytesIn: number; reassignmentBytesIn: number };
  readonly clock: Clock;
  readonly logger: Logger;
  /**
   * Called after each response and before the next request, when moving a partition to another fetcher loses
   * nothing.
   */
  readonly betweenFetches?: (hasBacklog: boolean) => void;
}

/** Most errors are brief, such as a leader that has not seen its election yet, so the first backoff is short. */
const BACKOFF_MIN_MS = 20;
/** This many consecutive failures take some seconds, so the error is unlikely to be transient. */
const WARN_AFTER_FAILURES = 10;
/** The shortest time between two warnings of one fetcher, however many partitions fail. */
const WARN_EVERY_MS = 60_000;
/** How long the next fetch waits for partitions with disk work before it goes without them. */
const GATHER_MS = 20;
/**
 * How long `interrupt` waits for the leader to end a parked fetch before it reconnects. Apache Kafka never ends one.
 */
const INTERRUPT_MS = 300;
/** A response of a distant leader should take about this long, because the in-sync partitions wait for it. */
const DISTANT_RESPONSE_MS = 1_000;
/** Uses topic ids, which every KRaft broker supports from 3.3 on. */
const FetchById: typeof Fetch = { ...Fetch, versions: [13, Fetch.versions[1]] };
const REPLICA_STATE_FROM = 15;
/** A response with fewer bytes of records is left to the garbage collector. */
const DISCARDED_BYTES_MIN = 4 << 10;

interface FetchState extends ChangeWatcher, CommitListener {
  readonly key: string;
  readonly replica: Replica;
  readonly leaderEpoch: number;
  /** It was removed from this fetcher, or replaced by a state with another leader epoch. */
  isDropped: boolean;
  /** A full request lists partitions by ascending rank. One that got records gets the highest. */
  rank: number;
  /**
   * The running truncation, which must finish before anything else changes the log; null if there is none. A pending
   * commit round is not tracked here. The next owner of the log need not wait for it: a leader counts records only once
   * they are durable, and a new fetcher fsyncs the log first.
   */
  disk: Promise<void> | null;
  /** From the last response. */
  leaderHighWatermark: number;
  leaderStartOffset: number;
  /** The last request included it, by name or through the session. */
  isRequested: boolean;
  failures: number;
  delayedUntilMs: number;
  /** The log had reached the leader's high watermark at the last response, so it is not throttled. */
  caughtUp: boolean;
}

export class Fetcher {
  private readonly options: FetcherOptions;
  private readonly session = new FollowerSession();
  private readonly partitions = new PartitionMap<FetchState>();
  private readonly responseSize = new ResponseSize(DISTANT_RESPONSE_MS);
  private readonly responses = new RecentValues();
  private sentMs = 0;
  private nextRank = 0;
  /** Partitions that are left out of requests during disk work or an offset reset. */
  private readonly busy = new Set<FetchState>();
  /** Partitions that the next request visits. All others are in the session, unchanged, and watch their replicas. */
  private readonly changed = new Set<FetchState>();
  /** The keys of partitions that the next request must remove from the fetch session, if they are in it. */
  private readonly leftOut = new Set<string>();
  private requestedCount = 0;
  /** When the leader will respond at the latest; null without a request in flight. */
  private dueMs: number | null = null;
  private isInterrupted = false;
  private closed = false;
  /** Set by `close`. */
  private ended: Promise<void> | null = null;
  private failures = 0;
  private hasResponded = false;
  private warnedMs = Number.NEGATIVE_INFINITY;
  private cancelTimer: Cancel | null = null;
  private stepScheduled = false;
  /** The next fetch is waiting briefly for partitions with disk work. */
  private gathering = false;

  constructor(options: FetcherOptions) {
    this.options = options;
  }

  get isIdle(): boolean {
    return this.partitions.size === 0;
  }

  get isDistant(): boolean {
    return isDistant(this.options.channel.roundTripMs);
  }

  /** The most records by which a partition was behind the high watermark of its last response. */
  get maxLag(): number {
    const lagOf = ({ leaderHighWatermark, replica }: FetchState) => leaderHighWatermark - replica.log.logEndOffset;
    return this.partitions.values().reduce((max, followed) => Math.max(max, lagOf(followed)), 0);
  }

  /** Responses per second. */
  get fetchRate(): number {
    return this.responses.perSecond(this.options.clock.ticksMs());
  }

  /** Whether another fetcher could continue the partition at once, and without truncating it as `add` may. */
  canHandOver({ topicId, partition, log }: Replica): boolean {
    const isKept = log.epochs.latest !== null || log.logEndOffset === log.highWatermark;
    return isKept && this.partitions.get(topicId, partition)?.disk === null;
  }

  /** The progress since the last call. */
  poll(): FetchProgress {
    const { hasResponded, dueMs } = this;
    this.hasResponded = false;
    if (hasResponded) return "responded";
    return this.failures > 0 || (dueMs !== null && this.options.clock.ticksMs() > dueMs) ? "overdue" : "waiting";
  }

  /** Starts fetching at the log end offset. The log is fsynced before the first fetch. */
  add(replica: Replica, leaderEpoch: number): void {
    const { topicId, partition } = replica;
    const replaced = this.partitions.get(topicId, partition);
    const followed: FetchState = {
      key: keyOf(topicId, partition),
      replica,
      leaderEpoch,
      isDropped: false,
      rank: this.nextRank++,
      disk: null,
      leaderHighWatermark: 0,
      leaderStartOffset: 0,
      isRequested: false,
      failures: 0,
      delayedUntilMs: Number.NEGATIVE_INFINITY,
      caughtUp: false,
      partitionChanged: () => void this.changed.add(followed),
      committed: (_bytes, failure) => this.committed(followed, failure),
    };
    if (replaced !== undefined) this.drop(replaced);
    this.partitions.set(topicId, partition, followed);
    this.changed.add(followed);
    const { log } = replica;
    // Without leader epochs divergence cannot be detected, so truncate to the high watermark.
    if (log.epochs.latest === null && log.logEndOffset > log.highWatermark) {
      this.startDiskWork(followed, log.truncateTo(log.highWatermark));
    } else this.ensureDurable(followed); // starts the fsync now if one is needed
    this.stepSoon();
  }

  /** Resolves when the fetcher's truncation of the log has finished; null if there is none. */
  remove(replica: Replica): Promise<void> | null {
    const followed = this.partitions.get(replica.topicId, replica.partition);
    if (followed === undefined || followed.replica !== replica) return this.ended;
    this.drop(followed);
    this.busy.delete(followed);
    return followed.disk;
  }

  private drop(followed: FetchState): void {
    followed.isDropped = true;
    this.partitions.delete(followed.replica.topicId, followed.replica.partition);
    this.changed.delete(followed);
    followed.replica.changes.delete(followed);
    this.setRequested(followed, false);
  }

  private setRequested(followed: FetchState, isRequested: boolean): void {
    if (followed.isRequested === isRequested) return;
    followed.isRequested = isRequested;
    this.requestedCount += isRequested ? 1 : -1;
    if (isRequested) this.leftOut.delete(followed.key);
    else this.leftOut.add(followed.key);
  }

  /** Resolves when the fetcher's truncations have finished. */
  close(): Promise<void> {
    this.closed = true;
    this.cancelTimer?.();
    this.options.channel.close();
    const disks = this.partitions.values().map(({ disk }) => disk);
    for (const followed of this.partitions.values()) this.drop(followed);
    this.ended ??= Promise.all(disks).then(() => {});
    return this.ended;
  }

  private stepSoon(): void {
    if (this.stepScheduled || this.closed) return;
    this.stepScheduled = true;
    this.options.clock.turnEnd(() => {
      this.stepScheduled = false;
      if (this.dueMs === null) this.step();
      else this.interrupt(this.dueMs);
    });
  }

  /**
   * Ends the fetch that is parked at the leader, because a partition that it lacks has become ready. An Odradek leader
   * responds as soon as another request arrives on the connection. With Apache Kafka only reconnecting helps. That
   * loses the fetch session, so it is done only if the remaining wait is long.
   */
  private interrupt(dueMs: number): void {
    const { channel, clock, settings } = this.options;
    const leftMs = dueMs - clock.ticksMs();
    if (this.closed || this.isInterrupted || leftMs <= GATHER_MS) return;
    this.isInterrupted = true;
    channel.send(ApiVersions, ownVersionsRequest, null, settings).catch(() => {}); // the fetch fails with it
    if (leftMs <= 2 * INTERRUPT_MS) return;
    this.cancelTimer = clock.after(INTERRUPT_MS, () => {
      if (!channel.isReceiving) channel.reconnect();
    });
  }

  /** Fetches all ready partitions, unless a request is in flight. */
  private step(): void {
    if (this.closed || this.dueMs !== null) return;
    this.cancelTimer?.();
    this.cancelTimer = null;
    this.gathering = false;
    const nowMs = this.options.clock.ticksMs();
    const ready: FetchState[] = [];
    let reportsSoon = false;
    let nextMs = Number.POSITIVE_INFINITY;
    const { nodeId } = this.options;
    const { excessMs } = this.options.quota;
    for (const followed of this.session.isFull ? this.inFairOrder() : this.changed) {
      // Throttle only a replica that is outside the ISR and still catching up. `caughtUp` alone is not enough: each new
      // leader epoch resets it, such as the one that completes a reassignment.
      const isLimited = !followed.caughtUp && isThrottled(followed) && !followed.replica.role.isr.includes(nodeId);
      const readyMs = Math.max(followed.delayedUntilMs, isLimited ? nowMs + excessMs : nowMs);
      const isBusy = this.busy.has(followed);
      if (!isBusy && readyMs > nowMs) nextMs = Math.min(nextMs, readyMs);
      const isReady = !isBusy && readyMs <= nowMs && this.ensureDurable(followed);
      this.setRequested(followed, isReady);
      if (isReady) ready.push(followed);
      // A DeleteRecords request may wait for the fetch that reports the new log start offset.
      const { replica } = followed;
      const isDeleting = isReady && replica.log.durableLogStartOffset < replica.log.logStartOffset;
      if (isDeleting) void replica.logStart.persist();
      reportsSoon ||= isDeleting;
      if (isReady && !isLimited && !isDeleting) {
        this.changed.delete(followed);
        followed.replica.changes.add(followed);
      } else this.changed.add(followed);
    }
    if (this.requestedCount > 0) this.sendFetch(ready, this.busy.size > 0 || reportsSoon, nextMs - nowMs);
    else if (nextMs < Number.POSITIVE_INFINITY) this.stepAfter(nextMs - nowMs);
  }

  /**
   * Whether the log end offset may be sent as the fetch offset, which the leader takes as durable. If not, this starts
   * an fsync and leaves the partition out of requests until that has ended.
   */
  private ensureDurable(followed: FetchState): boolean {
    const { replica } = followed;
    const isHeld = replica.heldOffset >= replica.log.logEndOffset;
    if (isHeld) return true;
    this.busy.add(followed);
    replica.log.persist().then(
      () => this.finishWork(followed),
      (cause: unknown) => this.finishWork(followed, cause),
    );
    return false;
  }

  private stepAfter(delayMs: number): void {
    this.cancelTimer?.();
    this.cancelTimer = this.options.clock.after(Math.ceil(delayMs), () => this.step());
  }

  private sendFetch(ready: readonly FetchState[], othersSoon: boolean, othersAfterMs: number): void {
    const { settings, channel, clock } = this.options;
    const { partitionMaxBytes } = settings;
    const { isDistant } = this;
    const wanted = ready.map((followed) =>
      fetchParamsOf(
        followed,
        isDistant && !isThrottled(followed) ? settings.distantPartitionMaxBytes : partitionMaxBytes,
      ),
    );
    const request = this.session.next(wanted, this.leftOut);
    this.leftOut.clear();
    // Partitions that are left out now must not wait behind a long poll.
    const maxWaitMs = Math.max(0, Math.floor(Math.min(settings.waitMaxMs, othersSoon ? GATHER_MS : othersAfterMs)));
    this.sentMs = clock.ticksMs();
    this.dueMs = this.sentMs + maxWaitMs;
    this.isInterrupted = false;
    const options = { timeoutMs: settings.timeoutMs, waitMs: maxWaitMs };
    channel
      .send(FetchById, (version) => this.request(request, maxWaitMs, version), null, options)
      .then(
        (response) => {
          this.dueMs = null;
          this.hasResponded = true;
          if (!this.closed) this.handleResponse(response);
        },
        (cause: unknown) => {
          this.dueMs = null;
          if (!this.closed) this.handleRequestFailure(cause);
        },
      );
  }

  private request(session: SessionRequest, maxWaitMs: number, version: number): FetchRequest {
    const { nodeId, brokerEpoch, settings } = this.options;
    const states = version >= REPLICA_STATE_FROM;
    return {
      clusterId: null,
      replicaId: states ? -1 : nodeId,
      replicaState: { replicaId: states ? nodeId : -1, replicaEpoch: states ? brokerEpoch() : -1 },
      maxWaitMs,
      minBytes: settings.minBytes,
      maxBytes: Math.min(settings.responseMaxBytes, this.isDistant ? this.responseSize.bytes : Infinity),
      isolationLevel: 0,
      sessionId: session.sessionId,
      sessionEpoch: session.sessionEpoch,
      topics: session.topics,
      forgottenTopicsData: session.forgotten,
      rackId: "",
    };
  }

  private handleRequestFailure(cause: unknown): void {
    const { logger, settings, leaderId } = this.options;
    this.session.failed();
    logger.debug(`Error sending fetch request to broker ${leaderId}: ${messageOf(cause)}`);
    // The channel has its own reconnect backoff. This one is for a leader that is reachable but fails.
    this.stepAfter(exponentialBackoffMs(BACKOFF_MIN_MS, this.failures++, settings.backoffMs));
  }

  private handleResponse(response: FetchResponse): void {
    if (!this.session.handleResponse(response)) {
      this.handleRequestFailure(new KafkaError(errorName(response.errorCode)));
      return;
    }
    this.failures = 0;
    this.responses.record(1, this.sentMs);
    let large: Uint8Array | null = null;
    let sizeBytes = 0;
    for (const { topicId, partitions } of response.responses) {
      for (const data of partitions) {
        sizeBytes += data.records?.length ?? 0;
        if ((data.records?.length ?? 0) >= DISCARDED_BYTES_MIN) large = data.records;
        const followed = this.partitions.get(topicId, data.partitionIndex);
        if (followed?.isRequested) this.handlePartition(followed, data);
        // The partition was removed or got a new leader epoch, so data that the session counts as delivered was
        // dropped. The leader does not count an error response as delivered.
        else if (data.errorCode === code("NONE")) this.session.failed();
      }
    }
    if (large !== null) this.options.channel.discard?.(large);
    this.responseSize.received(sizeBytes, this.options.clock.ticksMs() - this.sentMs);
    this.options.betweenFetches?.(sizeBytes >= BACKLOG_BYTES);
    if (this.closed) return;
    this.gathering = this.busy.size > 0;
    if (this.gathering) this.stepAfter(GATHER_MS);
    else this.step();
  }

  private handlePartition(followed: FetchState, data: PartitionData): void {
    this.changed.add(followed);
    try {
      if (data.errorCode !== code("NONE")) this.handlePartitionError(followed, data.errorCode);
      else if (data.divergingEpoch.endOffset >= 0) this.truncate(followed, data.divergingEpoch);
      else this.append(followed, data);
    } catch (cause) {
      this.failed(followed, cause);
    }
  }

  private append(followed: FetchState, data: PartitionData): void {
    const { replica, leaderEpoch } = followed;
    const { log } = replica;
    const { highWatermark, logStartOffset, records } = data;
    if (records !== null && records.length > 0) followed.rank = this.nextRank++;
    if (isThrottled(followed)) this.options.quota.record(records?.length ?? 0);
    const { traffic, nodeId } = this.options;
    traffic.replicationBytesIn += records?.length ?? 0;
    if (replica.role.addingReplicas?.includes(nodeId)) traffic.reassignmentBytesIn += records?.length ?? 0;
    followed.leaderHighWatermark = highWatermark;
    followed.leaderStartOffset = logStartOffset;
    log.producers.historyEndsAt(highWatermark); // lets producer state tell catch-up from new records
    try {
      if (records !== null && records.length > 0)
        appendFetched(log, records, leaderEpoch, logStartOffset, replica.flushesBeforeAck);
    } catch (cause) {
      // A full disk must not keep the log start offset from advancing, which is what frees it.
      if (cause instanceof KafkaError && cause.error === "KAFKA_STORAGE_ERROR") {
        replica.onLeaderFetchResponse(highWatermark, logStartOffset);
      }
      if (!(cause instanceof BeginsEarlier)) throw cause;
      // Append this batch now: the leader rejects a fetch below its log start offset.
      const kept = new Uint8Array(records as Uint8Array); // the response is discarded meanwhile
      const emptied = log.truncateFullyAndStartAt(cause.firstOffset);
      const appended = emptied.then(() => {
        appendFetched(log, kept, leaderEpoch);
        return log.sync();
      });
      this.startDiskWork(
        followed,
        appended.then(() => onDurable(followed)),
      );
      return;
    }
    if (replica.heldOffset >= log.logEndOffset) onDurable(followed);
    else this.commit(followed);
  }

  /** Leaves the partition out of requests until its next commit round, without a promise for each partition. */
  private commit(followed: FetchState): void {
    this.busy.add(followed);
    followed.replica.log.persistFor(followed, 0, false);
  }

  private committed(followed: FetchState, failure: unknown): void {
    let cause = failure;
    try {
      if (failure === null && this.isCurrent(followed)) onDurable(followed);
    } catch (error) {
      cause = error;
    }
    this.finishWork(followed, cause);
  }

  /** A leader without a session fills its response in request order. */
  private inFairOrder(): FetchState[] {
    return this.partitions.values().sort((a, b) => a.rank - b.rank);
  }

  /** Truncates to the diverging epoch. If this log lacks that epoch, the next response narrows it down further. */
  private truncate(followed: FetchState, leader: { readonly epoch: number; readonly endOffset: number }): void {
    const { replica } = followed;
    const { log } = replica;
    const offset = truncationOffset(log, leader);
    // Only a mirror's failback and an unclean election truncate records that were uploaded.
    const kept = replica.tier?.keptEndOffset(replica, offset) ?? offset;
    const copied = this.keepDiverged(followed, offset);
    if (copied === null) this.startDiskWork(followed, log.truncateTo(kept));
    else
      this.changeLog(
        followed,
        copied.then(() => () => log.truncateTo(kept)),
      );
  }

  private keepDiverged(followed: FetchState, offset: number): Promise<void> | null {
    return keepDiverged(followed.replica, this.options.nodeId, offset, () => this.isCurrent(followed));
  }

  /** Leaves the partition out of requests while a change is prepared and made. A new role waits only for the latter. */
  private changeLog(followed: FetchState, prepared: Promise<Reset>): void {
    this.busy.add(followed);
    prepared
      .then((change) => (this.isCurrent(followed) ? this.trackDiskWork(followed, change()) : null))
      .then(
        () => this.finishWork(followed),
        (cause: unknown) => this.finishWork(followed, cause),
      );
  }

  private handlePartitionError(followed: FetchState, errorCode: number): void {
    const { leaderId, logger } = this.options;
    const { name } = followed.replica;
    const error = errorName(errorCode);
    switch (error) {
      case "OFFSET_OUT_OF_RANGE":
      case "OFFSET_MOVED_TO_TIERED_STORAGE":
        this.changeLog(followed, this.prepareReset(followed, error === "OFFSET_MOVED_TO_TIERED_STORAGE"));
        return;
      case "FENCED_LEADER_EPOCH":
        logger.info(
          `${name}: Leader epoch ${followed.leaderEpoch} is fenced by broker ${leaderId}; waiting for a metadata update`,
        );
        this.drop(followed);
        return;
      default:
        this.failed(followed, new KafkaError(error));
    }
  }

  private prepareReset(followed: FetchState, isRemote: boolean): Promise<Reset> {
    const { replica, leaderEpoch } = followed;
    const { nodeId, channel, settings, logger } = this.options;
    const leader = { nodeId, channel, timeoutMs: settings.timeoutMs, replica, leaderEpoch };
    if (isRemote) return resetAfterRemoteTier(leader);
    return resetToLeaderRange(leader, logger, (offset) => this.keepDiverged(followed, offset));
  }

  private isCurrent(followed: FetchState): boolean {
    return !this.closed && !followed.isDropped;
  }

  /** Leaves the partition out of requests until the disk work has finished. */
  private startDiskWork(followed: FetchState, disk: Promise<unknown>): void {
    this.busy.add(followed);
    this.trackDiskWork(followed, disk).then(
      () => this.finishWork(followed),
      (cause: unknown) => this.finishWork(followed, cause),
    );
  }

  private trackDiskWork(followed: FetchState, disk: Promise<unknown>): Promise<unknown> {
    followed.disk = disk.then(
      () => {
        followed.disk = null;
      },
      () => {
        followed.disk = null; // `finishWork` handles the error
      },
    );
    return disk;
  }

  private finishWork(followed: FetchState, cause: unknown = null): void {
    this.busy.delete(followed);
    if (!this.isCurrent(followed)) return;
    followed.replica.changes.notify(); // consumers may be idle at an offset that was truncated
    if (cause !== null) this.failed(followed, cause);
    if (!this.gathering || this.busy.size === 0) this.stepSoon();
  }

  /** A disk error fails the partition and its log directory. Any other error is retried after a backoff. */
  private failed(followed: FetchState, cause: unknown): void {
    const { clock, logger, settings, leaderId } = this.options;
    const { name } = followed.replica;
    const message = messageOf(cause);
    if (cause instanceof DiskError) {
      logger.error(`Partition ${name} marked as failed by the replica fetcher: ${message}`);
      this.drop(followed);
      return;
    }
    const pauseMs = exponentialBackoffMs(BACKOFF_MIN_MS, followed.failures++, settings.backoffMs);
    followed.delayedUntilMs = clock.ticksMs() + pauseMs;
    logger.debug(`Error fetching ${name} from broker ${leaderId}, retrying in ${pauseMs} ms: ${message}`);
    const isCorrupt = cause instanceof KafkaError && cause.error === "CORRUPT_MESSAGE";
    if (isCorrupt || followed.failures >= WARN_AFTER_FAILURES) this.warn(name, message);
  }

  private warn(partition: string, reason: string): void {
    const { clock, logger, leaderId } = this.options;
    if (clock.ticksMs() - this.warnedMs < WARN_EVERY_MS) return;
    this.warnedMs = clock.ticksMs();
    logger.warn(`Replica fetcher: partition ${partition} cannot be copied from node ${leaderId}: ${reason}`);
  }
}

function onDurable(followed: FetchState): void {
  const { replica, leaderHighWatermark, leaderStartOffset } = followed;
  followed.failures = 0;
  followed.caughtUp = replica.log.logEndOffset >= leaderHighWatermark;
  replica.onLeaderFetchResponse(leaderHighWatermark, leaderStartOffset);
  replica.tier?.keepUp(replica);
}

function fetchParamsOf({ key, replica, leaderEpoch }: FetchState, maxBytes: number): FetchParams {
  const { log } = replica;
  return {
    key,
    topicId: replica.topicId,
    partition: replica.partition,
    fetchOffset: log.logEndOffset,
    logStartOffset: log.durableLogStartOffset,
    maxBytes,
    leaderEpoch,
    lastFetchedEpoch: log.epochs.latest?.epoch ?? -1,
    highWatermark: log.highWatermark,
  };
}

const isThrottled = ({ replica }: FetchState): boolean => replica.rules.isThrottled("follower", replica.partition);
