/**
 * Applies a leader's responses to the logs of one replica fetcher: appends, truncations and offset resets, and the
 * backoff of a partition after an error.
 */

import { assert } from "../../../../base/assert.ts";
import { exponentialBackoffMs } from "../../../../base/backoff.ts";
import { messageOf } from "../../../../base/message-of.ts";
import { DiskError } from "../../../../base/ports.ts";
import { code, errorName, KafkaError } from "../../../../protocol/errors.ts";
import type { PartitionData } from "../../../../protocol/generated/fetch.ts";
import { HEADER_SIZE, NO_LEADER_EPOCH, partitionLeaderEpoch, sizeBytes } from "../../../../protocol/records/batch.ts";
import { appendFetched, BeginsEarlier, truncationOffset } from "./append.ts";
import { MustBeCopied, needsLease, prepareFormerBatch, requestLease } from "./compaction-gaps.ts";
import { keepDiverged } from "./divergence.ts";
import { type FetchState, isThrottled } from "./fetch-state.ts";
import type { FetcherOptions } from "./fetcher-options.ts";
import {
  type FollowedLeader,
  leaderOffset,
  type Reset,
  resetAfterRemoteTier,
  resetToLeaderRange,
} from "./offset-reset.ts";

/** Most errors are brief, such as a leader that has not seen its election yet, so the first backoff is short. */
export const BACKOFF_MIN_MS = 20;
/** This many consecutive failures take some seconds, so the error is unlikely to be transient. */
const WARN_AFTER_FAILURES = 10;
/** The shortest time between two warnings of one fetcher, however many partitions fail. */
const WARN_EVERY_MS = 60_000;

/** The fetcher, which decides what is requested. */
export interface FollowerLogsHost {
  /** Stops fetching the partition in this leader epoch. */
  drop(followed: FetchState): void;
  /** A partition is no longer busy. */
  workFinished(): void;
}

export class FollowerLogs {
  /** Partitions that are left out of requests during disk work or an offset reset. */
  readonly busy = new Set<FetchState>();
  private readonly options: FetcherOptions;
  private readonly host: FollowerLogsHost;
  private warnedMs = Number.NEGATIVE_INFINITY;

  constructor(options: FetcherOptions, host: FollowerLogsHost) {
    this.options = options;
    this.host = host;
  }

  /** Starts the disk work that must precede the first fetch. */
  prepare(followed: FetchState): void {
    const { log } = followed.replica;
    // Without leader epochs divergence cannot be detected, so truncate to the high watermark.
    if (log.epochs.latest === null && log.logEndOffset > log.highWatermark) {
      this.truncateFrom(followed, log.highWatermark, () => log.truncateTo(log.highWatermark));
    } else this.ensureDurable(followed); // starts the fsync now if one is needed
  }

  /**
   * Whether the log end offset may be sent as the fetch offset, which the leader takes as durable. If not, this starts
   * an fsync and leaves the partition out of requests until that has ended.
   */
  ensureDurable(followed: FetchState): boolean {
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

  apply(followed: FetchState, data: PartitionData): void {
    try {
      this.applyOrFillIn(followed, data);
    } catch (cause) {
      this.failed(followed, cause);
    }
  }

  private applyOrFillIn(followed: FetchState, data: PartitionData): void {
    try {
      if (data.errorCode !== code("NONE")) this.handlePartitionError(followed, data.errorCode);
      else if (data.divergingEpoch.endOffset >= 0) this.truncate(followed, data);
      else this.append(followed, data);
    } catch (cause) {
      if (!isCorruption(cause) || !this.appendFormerBatch(followed)) throw cause;
    }
  }

  private append(followed: FetchState, data: PartitionData): void {
    const { replica, leaderEpoch } = followed;
    const { log } = replica;
    const { highWatermark, logStartOffset, records } = data;
    if (isThrottled(followed)) this.options.quota.record(records?.length ?? 0);
    const { traffic, nodeId, clock } = this.options;
    traffic.replicationBytesIn += records?.length ?? 0;
    if (replica.role.addingReplicas?.includes(nodeId)) traffic.reassignmentBytesIn += records?.length ?? 0;
    followed.leaderHighWatermark = highWatermark;
    followed.leaderStartOffset = logStartOffset;
    if (needsLease(followed, data, clock)) {
      this.changeLog(followed, requestLease(this.leaderOf(followed), followed, clock));
      return;
    }
    log.producers.historyEndsAt(highWatermark); // lets producer state tell catch-up from new records
    try {
      if (records !== null && records.length > 0) {
        if (replica.repairs?.mayAppend(replica, records.length) === false) {
          throw new KafkaError("KAFKA_STORAGE_ERROR", "the copy waits for free disk space");
        }
        if (replica.repairs?.isCopying(replica) === true) checkEpochOrder(records);
        appendFetched(log, records, leaderEpoch, logStartOffset, replica.flushesBeforeAck);
      }
    } catch (cause) {
      // A full disk must not keep the log start offset from advancing, which is what frees it.
      if (cause instanceof KafkaError && cause.error === "KAFKA_STORAGE_ERROR") {
        replica.onLeaderFetchResponse(highWatermark, logStartOffset);
      }
      if (!(cause instanceof BeginsEarlier)) throw cause;
      // This log is empty at offset 45, say, where the leader's log starts, but the leader's batch has 40 to 49. The
      // log restarts at 40. The batch is appended now, because the leader would reject a fetch at 40.
      const kept = new Uint8Array(records as Uint8Array); // the response is discarded meanwhile
      assert(log.logEndOffset <= Math.max(log.logStartOffset, logStartOffset), "the log has only deleted records");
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
    this.checkCopy(followed);
  }

  /**
   * The leader's log is corrupt at the fetch offset. If no other replica takes over, the batch may still be in the
   * files that this replica had before it was copied again. The next fetch has the leader check its epoch.
   */
  private appendFormerBatch(followed: FetchState): boolean {
    const { replica, failures } = followed;
    // After its first failed read, the leader serves the batches before the corrupt one.
    if (failures < (replica.role.isr.length > 1 ? WARN_AFTER_FAILURES : 1)) return false;
    const bytes = replica.repairs?.formerBatch(replica) ?? null;
    if (bytes !== null) this.changeLog(followed, prepareFormerBatch(this.leaderOf(followed), bytes));
    return bytes !== null;
  }

  /** A new leader's high watermark may be below what is committed, so a copy must reach its log end offset too. */
  private checkCopy(followed: FetchState): void {
    const { replica, leaderEndOffset } = followed;
    if (replica.repairs?.isCopying(replica) !== true || !followed.caughtUp || this.busy.has(followed)) return;
    if (leaderEndOffset === null) {
      const note =
        (offset: number): Reset =>
        async () => {
          followed.leaderEndOffset = offset;
        };
      this.changeLog(followed, leaderOffset(this.leaderOf(followed), "latest").then(note));
    } else if (replica.heldOffset >= leaderEndOffset) replica.repairs.copied(replica);
  }

  /** Leaves the partition out of requests until its next commit round, without a promise for each partition. */
  private commit(followed: FetchState): void {
    this.busy.add(followed);
    followed.replica.log.persistFor(followed, 0, false);
  }

  committed(followed: FetchState, failure: unknown): void {
    let cause = failure;
    try {
      if (failure === null && !followed.isDropped) onDurable(followed);
    } catch (error) {
      cause = error;
    }
    this.finishWork(followed, cause);
  }

  /** Truncates to the diverging epoch. If this log lacks that epoch, the next response narrows it down further. */
  private truncate(followed: FetchState, { divergingEpoch: leader, highWatermark }: PartitionData): void {
    const { replica } = followed;
    const { log } = replica;
    const offset = truncationOffset(log, leader);
    // Only a mirror's failback and an unclean election truncate records that were uploaded.
    const kept = replica.tier?.keptEndOffset(replica, offset) ?? offset;
    const truncate = async (): Promise<void> => {
      await log.truncateTo(kept);
      // If the logs are equal now, a fetch session has no further response that could end a copy.
      const isShared = (log.epochs.latest?.epoch ?? leader.epoch) === leader.epoch;
      followed.caughtUp = isShared && log.logEndOffset >= highWatermark;
    };
    this.truncateFrom(followed, offset, truncate);
  }

  /**
   * Runs the truncation, after a copy of the records from `offset` on has been set aside if they may be committed.
   *
   * Example: the follower is in the ISR, its log ends at 100, and its high watermark is 90. A truncation to 95 needs no
   * copy. One to 80, as after an unclean election, first copies the offsets 80 to 99 to a `-stray` directory.
   */
  private truncateFrom(followed: FetchState, offset: number, truncate: Reset): void {
    assert(!followed.replica.isLeader, "replication truncates only a follower");
    const copied = this.keepDiverged(followed, offset);
    const { log, rules } = followed.replica;
    const isExpendable = offset >= log.highWatermark || rules.mirror !== null;
    assert(copied !== null || isExpendable, "committed records are set aside before a follower truncates them");
    if (copied === null) this.startDiskWork(followed, truncate());
    else
      this.changeLog(
        followed,
        copied.then(() => truncate),
      );
  }

  private keepDiverged(followed: FetchState, offset: number): Promise<void> | null {
    return keepDiverged(followed.replica, this.options.nodeId, offset, () => !followed.isDropped);
  }

  /** Leaves the partition out of requests while a change is prepared and made. A new role waits only for the latter. */
  private changeLog(followed: FetchState, prepared: Promise<Reset>): void {
    this.busy.add(followed);
    prepared
      .then((change) => (followed.isDropped ? null : this.trackDiskWork(followed, change())))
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
        this.host.drop(followed);
        return;
      default:
        throw new KafkaError(error);
    }
  }

  private leaderOf({ replica, leaderEpoch }: FetchState): FollowedLeader {
    const { nodeId, channel, settings } = this.options;
    return { nodeId, channel, timeoutMs: settings.timeoutMs, replica, leaderEpoch };
  }

  private prepareReset(followed: FetchState, isRemote: boolean): Promise<Reset> {
    const { logger } = this.options;
    const leader = this.leaderOf(followed);
    if (isRemote) return resetAfterRemoteTier(leader);
    return resetToLeaderRange(leader, logger, (offset) => this.keepDiverged(followed, offset));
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
    if (followed.isDropped) return;
    followed.replica.changes.notify(); // consumers may be idle at an offset that was truncated
    if (cause === null) this.checkCopy(followed);
    else this.failed(followed, cause);
    this.host.workFinished();
  }

  /** A disk error fails the partition and its log directory. Any other error is retried after a backoff. */
  private failed(followed: FetchState, cause: unknown): void {
    const { clock, logger, settings, leaderId } = this.options;
    const { name } = followed.replica;
    const message = messageOf(cause);
    if (cause instanceof DiskError) {
      logger.error(`Partition ${name} marked as failed by the replica fetcher: ${message}`);
      this.host.drop(followed);
      return;
    }
    if (cause instanceof MustBeCopied) {
      this.host.drop(followed); // while it waits for its turn, each fetch would bring the same records
      return;
    }
    const pauseMs = exponentialBackoffMs(BACKOFF_MIN_MS, followed.failures++, settings.backoffMs);
    followed.delayedUntilMs = clock.ticksMs() + pauseMs;
    logger.debug(`Error fetching ${name} from broker ${leaderId}, retrying in ${pauseMs} ms: ${message}`);
    if (isCorruption(cause) || followed.failures >= WARN_AFTER_FAILURES) this.warn(name, message);
  }

  private warn(partition: string, reason: string): void {
    const { clock, logger, leaderId } = this.options;
    if (clock.ticksMs() - this.warnedMs < WARN_EVERY_MS) return;
    this.warnedMs = clock.ticksMs();
    logger.warn(`Replica fetcher: partition ${partition} cannot be copied from node ${leaderId}: ${reason}`);
  }
}

const isCorruption = (cause: unknown): boolean => cause instanceof KafkaError && cause.error === "CORRUPT_MESSAGE";

/**
 * The CRC does not cover a batch's leader epoch, and the leader may not have noticed a wrong one yet. A copy that took
 * it would replace former files in which the batch is valid. @throws KafkaError
 */
function checkEpochOrder(records: Uint8Array): void {
  let highest = NO_LEADER_EPOCH;
  for (let at = 0; at + HEADER_SIZE <= records.length; at += Math.max(HEADER_SIZE, sizeBytes(records, at))) {
    const epoch = partitionLeaderEpoch(records, at);
    if (epoch !== NO_LEADER_EPOCH && epoch < highest) {
      throw new KafkaError("CORRUPT_MESSAGE", `leader epoch ${epoch} follows epoch ${highest}`);
    }
    highest = Math.max(highest, epoch);
  }
}

function onDurable(followed: FetchState): void {
  const { replica, leaderHighWatermark, leaderStartOffset } = followed;
  followed.failures = 0;
  followed.caughtUp = replica.log.logEndOffset >= leaderHighWatermark;
  replica.onLeaderFetchResponse(leaderHighWatermark, leaderStartOffset);
  replica.tier?.keepUp(replica);
}
