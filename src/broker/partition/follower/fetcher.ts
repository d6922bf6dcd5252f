/**
 * Replicates partitions from one leader into one log directory (Fetch, KIP-227, KIP-595), one request at a time.
 * Fetched records are fsynced before the next fetch, because the leader takes the fetch offset as durable. A partition
 * is left out of requests during disk work (a slow fsync, a truncation) and while it backs off after an error. A
 * request visits only the partitions that have changed since the last one. Corresponds to Kafka's
 * AbstractFetcherThread, ReplicaFetcherThread and RemoteLeaderEndPoint.
 */

import { exponentialBackoffMs } from "../../../../base/backoff.ts";
import { messageOf } from "../../../../base/message-of.ts";
import type { Cancel } from "../../../../base/ports.ts";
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
import { ownVersionsRequest } from "../../../../protocol/versions-request.ts";
import { FetchSessionHandler, keyOf, type SessionRequest } from "../../../client/network/fetch-session.ts";
import { BACKLOG_BYTES, isDistant } from "../../../client/network/long-links.ts";
import { PartitionMap } from "../partition-map.ts";
import type { Replica } from "../replica.ts";
import { type FetchState, fetchParamsOf, isThrottled } from "./fetch-state.ts";
import type { FetcherOptions } from "./fetcher-options.ts";
import { BACKOFF_MIN_MS, FollowerLogs } from "./follower-logs.ts";

/** "waiting": no response is due. "overdue": one is late, or the last request failed. */
export type FetchProgress = "responded" | "waiting" | "overdue";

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

export class Fetcher {
  private readonly options: FetcherOptions;
  private readonly session = new FetchSessionHandler();
  private readonly partitions = new PartitionMap<FetchState>();
  private readonly responseSize = new ResponseSize(DISTANT_RESPONSE_MS);
  private readonly responses = new RecentValues();
  private sentMs = 0;
  private nextRank = 0;
  private readonly logs: FollowerLogs;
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
  private cancelTimer: Cancel | null = null;
  private stepScheduled = false;
  /** The next fetch is waiting briefly for partitions with disk work. */
  private gathering = false;

  constructor(options: FetcherOptions) {
    this.options = options;
    this.logs = new FollowerLogs(options, {
      drop: (followed) => this.drop(followed),
      workFinished: () => {
        if (!this.gathering) this.stepSoon();
        // No other partition is left to wait for, so the fetch need not wait for the end of the turn either.
        else if (this.logs.busy.size === 0 && !this.stepScheduled) this.step();
      },
    });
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
      leaderEndOffset: null,
      isRequested: false,
      failures: 0,
      delayedUntilMs: Number.NEGATIVE_INFINITY,
      caughtUp: false,
      partitionChanged: () => void this.changed.add(followed),
      committed: (_bytes, failure) => this.logs.committed(followed, failure),
    };
    if (replaced !== undefined) this.drop(replaced);
    this.partitions.set(topicId, partition, followed);
    this.changed.add(followed);
    this.logs.prepare(followed);
    this.stepSoon();
  }

  /** Resolves when the fetcher's truncation of the log has finished; null if there is none. */
  remove(replica: Replica): Promise<void> | null {
    const followed = this.partitions.get(replica.topicId, replica.partition);
    if (followed === undefined || followed.replica !== replica) return this.ended;
    this.drop(followed);
    this.logs.busy.delete(followed);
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
    const { nodeId, quota } = this.options;
    let excessMs: number | undefined;
    for (const followed of this.session.isFull ? this.inFairOrder() : this.changed) {
      // Throttle only a replica that is outside the ISR and still catching up. `caughtUp` alone is not enough: each new
      // leader epoch resets it, such as the one that completes a reassignment.
      const isLimited = !followed.caughtUp && isThrottled(followed) && !followed.replica.role.isr.includes(nodeId);
      if (isLimited) excessMs ??= quota.excessMs;
      const readyMs = Math.max(followed.delayedUntilMs, isLimited ? nowMs + (excessMs as number) : nowMs);
      const isBusy = this.logs.busy.has(followed);
      if (!isBusy && readyMs > nowMs) nextMs = Math.min(nextMs, readyMs);
      const isReady = !isBusy && readyMs <= nowMs && this.logs.ensureDurable(followed);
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
    if (this.requestedCount > 0) this.sendFetch(ready, this.logs.busy.size > 0 || reportsSoon, nextMs - nowMs);
    else if (nextMs < Number.POSITIVE_INFINITY) this.stepAfter(nextMs - nowMs);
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
    let records: Uint8Array | null = null;
    let sizeBytes = 0;
    for (const { topicId, partitions } of response.responses) {
      for (const data of partitions) {
        sizeBytes += data.records?.length ?? 0;
        if ((data.records?.length ?? 0) > 0) records = data.records;
        const followed = this.partitions.get(topicId, data.partitionIndex);
        if (followed?.isRequested) this.handlePartition(followed, data);
        // The partition was removed or got a new leader epoch, so data that the session counts as delivered was
        // dropped. The leader does not count an error response as delivered.
        else if (data.errorCode === code("NONE")) this.session.failed();
      }
    }
    if (records !== null && sizeBytes >= DISCARDED_BYTES_MIN) this.options.channel.discard?.(records);
    this.responseSize.received(sizeBytes, this.options.clock.ticksMs() - this.sentMs);
    this.options.betweenFetches?.(sizeBytes >= BACKLOG_BYTES);
    if (this.closed) return;
    this.gathering = this.logs.busy.size > 0;
    if (this.gathering) this.stepAfter(GATHER_MS);
    else this.step();
  }

  private handlePartition(followed: FetchState, data: PartitionData): void {
    this.changed.add(followed);
    if ((data.records?.length ?? 0) > 0) followed.rank = this.nextRank++;
    this.logs.apply(followed, data);
  }

  /** A leader without a session fills its response in request order. */
  private inFairOrder(): FetchState[] {
    return this.partitions.values().sort((a, b) => a.rank - b.rank);
  }
}
