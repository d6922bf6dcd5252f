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

/**
 * The first backoff of a partition after a fetch error. It is short, because most errors are brief, such as that of a
 * leader that has not learned of its election yet.
 */
export const BACKOFF_MIN_MS = 20;
/**
 * A partition's fetch error is logged as a warning after this many failed fetches in a row, which with their backoffs
 * take some seconds.
 */
const WARN_AFTER_FAILURES = 10;
/** The shortest time between two warnings of one fetcher, however many partitions fail. */
const WARN_EVERY_MS = 60_000;

/** What `FollowerLogs` needs from the replica fetcher, which builds and sends the fetch requests. */
export interface FollowerLogsHost {
  /** Stops fetching the partition until it gets a new leader epoch. */
  drop(followed: FetchState): void;
  /** Called when a partition's disk work or offset reset has ended, so that it can be fetched again. */
  workFinished(): void;
}

export class FollowerLogs {
  /** The partitions that the fetcher leaves out of its fetch requests, because of disk work or an offset reset. */
  readonly busy = new Set<FetchState>();
  private readonly options: FetcherOptions;
  private readonly host: FollowerLogsHost;
  private warnedMs = Number.NEGATIVE_INFINITY;

  constructor(options: FetcherOptions, host: FollowerLogsHost) {
    this.options = options;
    this.host = host;
  }

  /** Truncates or fsyncs the partition's log, if that is needed before the follower's first fetch from this leader. */
  prepare(followed: FetchState): void {
    const { log } = followed.replica;
    // A log without leader epochs cannot be compared with the leader's, so it is truncated to the high watermark.
    if (log.epochs.latest === null && log.logEndOffset > log.highWatermark) {
      this.truncateFrom(followed, log.highWatermark, () => log.truncateTo(log.highWatermark));
    } else this.ensureDurable(followed); // starts an fsync now if the first fetch would have to wait for one
  }

  /**
   * Whether the follower may fetch from its log end offset. The leader takes a fetch offset as an acknowledgement that
   * all earlier records are durable. If they are not durable yet, this method starts an fsync, and the partition is not
   * fetched until the fsync has ended.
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
    // Batches below the leader's high watermark are old, so they do not postpone the expiration of their producer ids.
    log.producers.historyEndsAt(highWatermark);
    try {
      if (records !== null && records.length > 0) {
        if (replica.repairs?.mayAppend(replica, records.length) === false) {
          throw new KafkaError("KAFKA_STORAGE_ERROR", "the copy waits for free disk space");
        }
        if (replica.repairs?.isCopying(replica) === true) checkEpochOrder(records);
        appendFetched(log, records, leaderEpoch, logStartOffset, replica.flushesBeforeAck);
      }
    } catch (cause) {
      // If the append has failed for lack of disk space, the follower still adopts the leader's log start offset,
      // because that lets it delete segments and so free space.
      if (cause instanceof KafkaError && cause.error === "KAFKA_STORAGE_ERROR") {
        replica.onLeaderFetchResponse(highWatermark, logStartOffset);
      }
      if (!(cause instanceof BeginsEarlier)) throw cause;
      // The first fetched batch begins below this log's end. For example, this log is empty at offset 45, where the
      // leader's log starts, but the batch has 40 to 49. This log then restarts at 40. The batch is appended now,
      // because the leader would reject a fetch at 40.
      const kept = new Uint8Array(records as Uint8Array);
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
   * Called when the leader's log is corrupt at the fetch offset. A replica that is fetching its whole log again still
   * has its old log, and appends the batch at that offset from the old log if it can. The leader validates that batch's
   * leader epoch at the next fetch. Returns whether the old log has the batch.
   */
  private appendFormerBatch(followed: FetchState): boolean {
    const { replica, failures } = followed;
    // The follower fetches again before it uses its old log, because after one failed read, the leader serves the valid
    // batches that precede the corrupt one. If the ISR has other replicas, the follower retries longer, because one of
    // them may become the leader.
    if (failures < (replica.role.isr.length > 1 ? WARN_AFTER_FAILURES : 1)) return false;
    const bytes = replica.repairs?.formerBatch(replica) ?? null;
    if (bytes !== null) this.changeLog(followed, prepareFormerBatch(this.leaderOf(followed), bytes));
    return bytes !== null;
  }

  /**
   * If the replica is fetching its whole log again for a repair, tells the repair when the new log is complete. The new
   * log must reach the leader's log end offset, not only its high watermark, because a new leader's high watermark may
   * be below what is committed.
   */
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

  /**
   * Leaves the partition out of fetch requests until its appended records are durable. The log then calls the method
   * `committed`. A callback avoids allocating a promise for each partition and fetch.
   */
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

  /**
   * Truncates the log to the end of the diverging epoch in the leader's response. If this log lacks that epoch, it is
   * truncated to the end of an earlier one, and the next fetch response may ask for a further truncation.
   */
  private truncate(followed: FetchState, { divergingEpoch: leader, highWatermark }: PartitionData): void {
    const { replica } = followed;
    const { log } = replica;
    const offset = truncationOffset(log, leader);
    // If the offset is inside a segment that only tiered storage has in full, the log is truncated to that segment's
    // start. That happens only after an unclean election, or in a topic that is mirrored from another cluster.
    const kept = replica.tier?.keptEndOffset(replica, offset) ?? offset;
    const truncate = async (): Promise<void> => {
      await log.truncateTo(kept);
      // If this log now equals the leader's, an incremental fetch session sends nothing more for the partition. So
      // `caughtUp` is set here, or a repair that waits for the replica to catch up would never end.
      const isShared = (log.epochs.latest?.epoch ?? leader.epoch) === leader.epoch;
      followed.caughtUp = isShared && log.logEndOffset >= highWatermark;
    };
    this.truncateFrom(followed, offset, truncate);
  }

  /**
   * Runs `truncate`, which removes the follower's records from `offset` on. If those records may be committed, it first
   * saves them in a `-stray` directory.
   *
   * Example: the follower is in the ISR, its log ends at 100, and its high watermark is 90. After a clean election, a
   * truncation to 95 saves nothing. A truncation to 80, as after an unclean election, first saves the offsets 80 to 99.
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

  /**
   * Waits for `prepared`, which may query the leader, and then runs the log change that it resolves with. The partition
   * is not fetched meanwhile. A change of the partition's leader waits for a log change that is already running, but
   * not for `prepared`.
   */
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

  /** Leaves the partition out of fetch requests until `disk`, a truncation or other change of its log, has finished. */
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
    // This wakes the consumers' waiting fetches, because their offset may have been truncated away.
    followed.replica.changes.notify();
    if (cause === null) this.checkCopy(followed);
    else this.failed(followed, cause);
    this.host.workFinished();
  }

  /** After a disk error, the fetcher stops fetching the partition. Most other errors are retried after a backoff. */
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
      // The replica must fetch its whole log again, and waits for that repair. Until then, each fetch would only bring
      // the same records, which it cannot append.
      this.host.drop(followed);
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
 * Rejects fetched batches whose leader epochs decrease. The CRC does not cover a batch's leader epoch, so the leader
 * may not have noticed a corrupt one. A replica that is fetching its whole log again would otherwise store that batch,
 * and then delete its old log, in which the batch is valid.
 *
 * @throws KafkaError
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
